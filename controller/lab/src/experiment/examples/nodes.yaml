# Run it with: baton experiment run FILE
name: Response time against the number of nodes
topology: abilene
# Or k-center, which shortens the longest delay.
placement: k-median
first_owners: nearest
capacity: 400
load: { kind: poisson, rate: 300 }
compare:
  nodes: [1, 2, 3, 5]
  policy: none
duration: 4s
repetitions: 3
seed: 1
