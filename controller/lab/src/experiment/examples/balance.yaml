# Run it with: baton experiment run FILE
name: Policies under a moving hot spot
topology: fat-tree,4
link_delay: 500us
nodes: 3
# Packet-ins a second that a node can answer.
capacity: 700
load: { kind: hot-spot, rate: 1200, share: 0.3, every: 10s }
faults:
  - { at: 22s, kill: 2, for: 2s }
compare:
  # Others are nearest, threshold, elasticon, and a function of yours, like mine.py.
  policy: [none, built-in]
duration: 30s
repetitions: 1
seed: 1
