# Redis manual, Persistence: everysec may lose the latest writes. While an fsync is slow, even write() is put off.
write: {line: "SADD s {value}", yes: '^:[01]', no: '^-(READONLY|LOADING)'}
read: {command: [redis-cli, -e, -p, "{port}", smembers, s]}
keep: acknowledged
settle: 1s
faults: [usual, power]
