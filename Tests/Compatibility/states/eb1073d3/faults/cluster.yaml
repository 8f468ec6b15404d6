base_port: 18000
name: kept
nodes: 2
