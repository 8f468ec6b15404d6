# A private IPFS network of kubo nodes. A file that you add at one node, you can read at any other.
# Install: conda install -c conda-forge kubo
# Try: supervisor exec 3 ipfs cat $(echo hello | supervisor exec 1 ipfs add -q)
name: ipfs
template: none
hooks: {init: [sh, -c, "test -e repo/config || ipfs init --profile test >/dev/null && ipfs id -f '<id>'"],   # no public peers
  ready: [sh, -ec, "for peer in {{list.dials}}; do ipfs swarm connect $peer; done"]}   # kubo would wait some seconds
lists: {peers: {of: others, each: '{"ID": "{{id}}", "Addrs": ["/ip4/127.0.0.1/tcp/{{port}}"]}', join: ","},
  dials: {of: others, each: "/ip4/127.0.0.1/tcp/{{port}}/p2p/{{id}}", join: " "}}
worker:
  ports: [api]
  env: {IPFS_PATH: repo, IPFS_TELEMETRY: "off", PEERS: "[{{list.peers}}]",
    OWN: '{"Swarm": ["/ip4/127.0.0.1/tcp/{{port}}"], "API": "/ip4/127.0.0.1/tcp/{{port.api}}"}'}
  command: [sh, -c, 'ipfs config --json Addresses "$OWN" && ipfs config --json Peering.Peers "$PEERS" && exec ipfs daemon']
health: {ready: [ipfs, "--api=/ip4/127.0.0.1/tcp/{{port.api}}", swarm, peers]}
