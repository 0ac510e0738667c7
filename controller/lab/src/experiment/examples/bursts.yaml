# Run it with: baton experiment run FILE
name: Meta-Migration's tail against the number of candidates
topology: ring,6
nodes: 6
delays:
  - { delay: 2ms }
capacity: 150
# In each period, a switch has a burst with this probability. A burst needs a whole node.
load: { kind: bursts, rate: 330, share: 0.33, factor: 30, every: 1s }
move_every: 100ms
compare:
  candidates: [1, 2, 4]
duration: 20s
repetitions: 2
seed: 1
