# UDP hole punching in Python: two peers behind NATs, and a rendezvous that is also their relay.
#
# Debian packages: python3
# Try: supervisor logs

name: punch
nodes: 3
template: none   # the nodes need no files
hosts: separate   # a NAT needs an address for each node

worker:
  command: [python3, ../peer.py]   # run in the folder of each node, such as node-2
  port: 7400
  env:
    RENDEZVOUS: "{{list.rendezvous}}"

mesh:
  known_peers: [1]
lists:
  rendezvous: {of: known, each: "{{host}}", join: " "}

overrides:
  node-1: {command: [python3, ../rendezvous.py]}
  node-2: {nat: port-restricted}
  node-3: {nat: port-restricted}   # with symmetric, the peers need the relay
