# For `supervisor hunt`. Redis acknowledges a write before the replica has it, so this promise is more than Redis
# gives: a master that is cut off until its replica takes over loses writes.
write:
  line: SADD values {value}
  yes: '^:[01]$'
  no: ^-(MOVED|CLUSTERDOWN|LOADING)   # only the master of the key takes writes
# Every read ends at that master, so `send --trace`, `wait --converged` and `bench` do not show what each node holds.
read:
  command: [redis-cli, -c, --no-raw, -p, "{port}", smembers, values]   # -c follows the node to that master
  yes: '^ *1\) |^\(empty'
keep: acknowledged
life: 6s   # a replica takes over after 2 seconds at the earliest
settle: 20s
