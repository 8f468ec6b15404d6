# A gossip network of your own, in 120 lines of Python.
#
# Debian packages: python3 python3-websockets
# Or: install Python, then run `pip install 'websockets>=10'`
# Try: supervisor send '{"hello":"world"}'

name: python
worker:
  command: [python3, ../node.py]   # run in the folder of each node, such as node-1
