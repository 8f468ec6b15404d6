# OpenDHT; all nodes join through node-1. Debian packages: dhtnode
# The nodes share a host, because OpenDHT replaces a loopback address in an answer by that of the sender. With
# `hosts: separate`, they would reach only node-1.
name: opendht
nodes: 100
template: none
network: {regions: world}
mesh: {known_peers: [1]}
worker:
  command: [dhtnode, --service, --port, "{{port}}", --bootstrap, "127.0.0.1:4001", --proxyserver, "{{port.http}}"]
  ports: [http]
hooks:
  ready: [sleep, "15"]   # the routing tables have to fill
