name: aof
nodes: 1
template: none
worker:
  command: [redis-server, --bind, 127.0.0.1, --port, "{{port}}", --appendonly, "yes", --appendfsync, everysec]
