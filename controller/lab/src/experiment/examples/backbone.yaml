# Run it with: baton experiment run FILE
name: A continental backbone
# Or a file of the Topology Zoo, like Geant2012.graphml.
topology: abilene
nodes:
  - { at: Sunnyvale, capacity: 5000 }
  - { at: Kansas City, capacity: 5000 }
  - { at: New York, capacity: 5000 }
load: { kind: zipf, rate: 300 }
move_every: 250ms
compare:
  protocol: erc
duration: 15s
repetitions: 1
seed: 1
