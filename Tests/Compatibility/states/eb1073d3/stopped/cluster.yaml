base_port: 15000
name: kept
nodes: 2
