# SWIM membership over UDP, in 140 lines of Python. It has a bug for `supervisor hunt` to find.
#
# Debian packages: python3 curl
# Try: supervisor exec 1 curl http://localhost:7946/members

name: swim
nodes: 3
template: none   # the nodes need no files
hosts: separate   # each node has an address of its own, in the variable HOST

worker:
  command: [python3, ../node.py]   # run in the folder of each node, such as node-1
  port: 7946   # on every node: UDP for the members, TCP for clients
  env:
    NAME: "{{name}}"
    SEEDS: "{{list.earlier}}"

lists:
  earlier: {of: earlier, each: "{{host}}", join: " "}   # a new member joins through these
