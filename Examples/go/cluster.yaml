# A gossip network of your own, in Go without libraries.
#
# Debian packages: golang-go
# Build: go build   # needs Go 1.18 or newer
# Try: supervisor send '{"hello":"world"}'

name: go
worker:
  command: [../gossip]   # built by `go build`; run in the folder of each node, such as node-1
