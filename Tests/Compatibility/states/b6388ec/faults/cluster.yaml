base_port: 10000
name: kept
nodes: 2
