# A message broker. What a client sends to one node reaches the subscribers at all nodes.
#
# Debian packages: nats-server curl
# Or: install curl, and NATS 2.9 or newer. Debian 11 has no package nats-server
# Try: curl http://127.0.0.1:6001/routez

name: nats
nodes: 3
template: none   # the servers need no files

worker:
  ports: [client, monitor]   # of node-1: 5001 and 6001
  command:
    - nats-server
    - --name={{name}}
    - --addr=127.0.0.1
    - --port={{port.client}}
    - --http_port={{port.monitor}}
    - --cluster_name=nats
    - --cluster=nats://127.0.0.1:{{port}}
    - --routes={{list.routes}}

lists:
  routes: {of: known, each: "nats://127.0.0.1:{{port}}", join: ","}
