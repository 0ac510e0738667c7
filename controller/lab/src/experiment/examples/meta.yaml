# Run it with: baton experiment run FILE
name: Meta-Migration against a fixed target
topology: linear,1
nodes: 4
delays:
  - { delay: 10ms }
delay_log: false
# In each move, a node is four times slower with a probability of one tenth.
slowdowns: { share: 0.1, factor: 4 }
load: { kind: poisson, rate: 100 }
move_every: 100ms
compare:
  candidates: [1, 3]
duration: 30s
repetitions: 1
seed: 1
