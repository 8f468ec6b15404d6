base_port: 12000
name: kept
nodes: 2
