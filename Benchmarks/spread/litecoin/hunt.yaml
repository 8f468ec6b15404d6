# A value is a transaction with the value as its data. A node has it once it is in the node's mempool.
write: {command: [sh, coin.sh, write, "{name}", "{value}"], timeout: 10s}
read: {command: [sh, coin.sh, read, "{name}"]}
settle: 60s
