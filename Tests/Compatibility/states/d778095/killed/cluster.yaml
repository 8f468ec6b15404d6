base_port: 17600
name: kept
nodes: 2
