# Run it with: baton experiment run FILE
# Other examples: baton experiment example --help
name: ERC against ElastiCon
topology: tree,2,2
nodes: 3
# One way, between any two places. As in the papers, the replicated log has no delay.
delays:
  - { delay: 10ms }
delay_log: false
load: { kind: poisson, rate: 300 }
move_every: 200ms
compare:
  protocol: [erc, elasticon]
duration: 8s
repetitions: 2
seed: 1
