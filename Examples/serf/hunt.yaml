# For `supervisor hunt`. Each agent has one tag, which it forgets when it is killed.
write:
  command: [serf, tags, "-rpc-addr={host}:{port.rpc}", -set, "last={value}"]
read:
  command: [serf, members, "-rpc-addr={host}:{port.rpc}"]
keep: equal   # all agents end up seeing the same tags
settle: 60s   # agents compare all that they know only now and then
