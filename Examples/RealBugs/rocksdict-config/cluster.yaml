name: rocksdict
nodes: 1
template: none
worker:
  command: ["${ROCKSDICT:-python3}", ../node.py]
