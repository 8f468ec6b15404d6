base_port: 13100
name: kept
nodes: 2
