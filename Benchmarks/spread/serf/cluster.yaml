# Serf with its timings for a wide-area network. Debian packages: serf
name: serf
nodes: 16
template: none
hosts: separate
network: {regions: world}
mesh: {known_peers: [1]}
worker:
  command: [serf, agent, "-node={{name}}", "-bind={{host}}", "{{list.joins}}", -retry-interval=1s, -profile=wan,
            "-event-handler=user=cat >> values"]
  port: 7946
  ports: {rpc: 7373}
lists:
  joins: {of: known, each: "-retry-join={{host}}"}
