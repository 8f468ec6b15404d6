# OpenDHT; all nodes join through node-1. Debian packages: dhtnode
name: opendht
nodes: 100
template: none
hosts: separate
network: {regions: world}
mesh: {known_peers: [1]}
worker:
  command: [dhtnode, --service, --port, "{{port}}", --bootstrap, "node-1:{{port}}", --proxyserver, "{{port.http}}"]
  port: 4222
  ports: {http: 8000}
