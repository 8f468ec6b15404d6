# The key `foo` is in slot 12182, which an operator moves about with atomic slot migration.
write: {line: "SADD foo {value}", yes: '^:[01]', no: '^-(MOVED|CLUSTERDOWN|LOADING)'}
read: {line: "SMEMBERS foo\r\nPING", yes: '^\+PONG', no: '^-'}
keep: acknowledged
settle: 10s
faults: [usual, power, command]
commands:
  import: {line: CLUSTER MIGRATION IMPORT 12182 12182, yes: '^[0-9a-f]{40}|already the owner'}
  rewrite: {line: BGREWRITEAOF, yes: '^\+'}
