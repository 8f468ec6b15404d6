# Two roles in Python: peers learn of each other from a tracker, and then fetch each other's values.
#
# Debian packages: python3
# Try: supervisor add peer && supervisor send --trace

name: swarm
template: none   # the nodes need no files

roles:
  tracker:   # node-1
    command: [python3, ../tracker.py, "{{port}}"]
  peer:      # node-2 to node-4
    nodes: 3
    after: [tracker]
    command: [python3, ../peer.py, "{{host}}", "{{port}}", "{{list.trackers}}"]

lists:
  trackers: {role: tracker, each: "{{host}}:{{port}}", join: ","}
