base_port: 16000
name: kept
nodes: 2
