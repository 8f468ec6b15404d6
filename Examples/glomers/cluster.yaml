# A broadcast for Gossip Glomers, in Maelstrom's protocol. It passes the challenges up to 3b, and fails 3c.
#
# Debian packages: python3
# Try: supervisor send '{"type": "broadcast", "message": 7}'

name: glomers
nodes: 5
template: none   # the nodes need no files

worker:
  command: [../node.py]   # run in the folder of each node, such as node-1

maelstrom: broadcast   # the nodes speak on standard input and output, and take the requests of this workload
