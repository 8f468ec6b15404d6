base_port: 11100
name: kept
nodes: 2
