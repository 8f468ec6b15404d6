base_port: 16600
name: kept
nodes: 2
