base_port: 19100
name: kept
nodes: 2
