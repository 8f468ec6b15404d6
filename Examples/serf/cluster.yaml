# An agent that tells every node who else is there and who has failed.
#
# Debian packages: serf
# Try: supervisor exec 1 serf members

name: serf
nodes: 3
template: none   # the servers need no files
hosts: separate  # each node has an address and a name, as on a machine of its own

worker:
  command: [serf, agent, "-node={{name}}", "-bind={{host}}", "{{list.joins}}", -retry-interval=1s, -profile=local]
  port: 7946   # UDP for gossip, TCP for joining
  ports: {rpc: 7373}   # for commands such as `serf members`

lists:
  joins: {of: known, each: "-retry-join={{host}}"}   # an argument for each node that is known at the start
