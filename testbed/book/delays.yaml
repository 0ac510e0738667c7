# The delay that hosts see, in the README and in docs/results.md.
topology: linear,1
delays: [{ delay: 20ms }]
load: { rate: 300 }
move_every: 700ms
duration: 14s
compare:
  protocol: [elasticon, erc, erc-checkpoint, naive]
