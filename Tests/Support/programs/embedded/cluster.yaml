name: embedded
nodes: 1
template: none
worker:
  command: ["${PYTHON:-/usr/bin/python3}", ../node.py, "${ENGINE:-sqlite}"]
