# A value is a user event, which each agent's handler appends to a file.
write: {command: [serf, event, "-rpc-addr={host}:{port.rpc}", -coalesce=false, value, "{value}"]}
read: {command: [cat, "{name}/values"], missing: [1]}
settle: 30s
