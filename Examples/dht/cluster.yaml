# OpenDHT, a distributed hash table over UDP. What you put at one node, you can get at any other.
#
# On separate hosts each node finds only node-1, because OpenDHT replaces the loopback addresses in an answer by that of
# its sender. For a large table, start from Benchmarks/spread/opendht in the supervisor's repository.
#
# Debian packages: dhtnode curl
# Try: supervisor exec 1 curl -s -d '{"data":"aGVsbG8="}' localhost:8000/key/greeting

name: dht
template: none
hosts: separate   # dhtnode listens on all addresses, which then are only its own
worker:
  command: [dhtnode, --service, --port, "{{port}}", --bootstrap, "node-1:{{port}}", --proxyserver, "{{port.http}}"]
  port: 4222
  ports: {http: 8000}
health:
  ready: [curl, -sf, "localhost:{{port.http}}/node/info"]
