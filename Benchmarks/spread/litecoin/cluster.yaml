# Litecoin's regtest. Each node dials the nodes 1, 2 and 4 places before it. Debian packages: litecoind
name: litecoin
nodes: 16
template: none
hosts: separate
network: {regions: world}
mesh: {start: in turn, links: connected}
worker:
  command: [sh, ../coin.sh, start, "{{number}}"]
  port: 19444
  ports: {rpc: 19443}
health:
  ready: [sh, ../coin.sh, ready, "{{name}}"]
hooks:
  ready: [sh, ../coin.sh, mine, "{{list.names}}"]
  timeout: 2m
lists:
  names: {each: "{{name}}"}
