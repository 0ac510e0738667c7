# Run it with: baton experiment run FILE
name: An elastic pool over a day's load
topology: torus,4,6
nodes: 6
capacity: 50
# The run is one day. For real hours, write `duration: 24h`, and add --virtual-time.
load: { kind: day, rate: 110, factor: 10 }
compare:
  policy: [built-in, elasticon]
  # With 6, the pool never shrinks.
  min_nodes: [3, 6]
duration: 48s
repetitions: 1
seed: 1
