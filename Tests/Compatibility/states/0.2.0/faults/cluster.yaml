base_port: 19000
name: kept
nodes: 2
