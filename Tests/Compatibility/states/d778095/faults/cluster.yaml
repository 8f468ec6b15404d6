base_port: 18600
name: kept
nodes: 2
