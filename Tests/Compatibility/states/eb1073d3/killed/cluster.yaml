base_port: 17000
name: kept
nodes: 2
