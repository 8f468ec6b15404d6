name: journal
nodes: 1
template: none
worker:
  command: [python3, -S, ../journal.py, "1000", "${BUG:-none}"]
