# A gossip network of your own, in 90 lines of JavaScript.
#
# Debian packages: nodejs node-ws
# Or: install Node.js, then run `npm install`
# Try: supervisor send '{"hello":"world"}'

name: node-js
worker:
  command: [node, ../node.js]   # run in the folder of each node, such as node-1
