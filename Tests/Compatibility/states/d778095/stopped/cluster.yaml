base_port: 15600
name: kept
nodes: 2
