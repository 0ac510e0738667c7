# The comparison of protocols in docs/results.md.
topology: linear,1
load: { kind: poisson, rate: 300 }
move_every: 150ms
duration: 9s
compare:
  protocol: [erc, erc-early, erc-precopy, erc-checkpoint, elasticon, direct]
  delays: [[{ delay: 0ms }], [{ delay: 4ms }]]
