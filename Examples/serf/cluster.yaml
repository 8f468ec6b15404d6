# An agent that tells every node who else is there and who has failed.
#
# Debian packages: serf
# Try: serf members -rpc-addr=127.0.0.1:5001

name: serf
nodes: 3
template: none   # the servers need no files

worker:
  ports: [rpc]   # for commands such as `serf members`: 5001 for node-1
  command:
    - serf
    - agent
    - -node={{name}}
    - -bind=127.0.0.1:{{port}}
    - -rpc-addr=127.0.0.1:{{port.rpc}}
    - "{{list.joins}}"   # an argument for each node that is known at the start
    - -retry-interval=1s
    - -profile=local

lists:
  joins: {of: known, each: "-retry-join=127.0.0.1:{{port}}"}
