# A BitTorrent swarm on libtorrent. A file that you put into one node's folder `share` reaches all others.
#
# Debian packages: python3-libtorrent
# Try: cp /bin/bash node-1/share/ && supervisor logs --follow

name: bittorrent
template: none
hosts: separate   # libtorrent takes one peer from each address
worker:
  command: [/usr/bin/python3, -u, ../peer.py, "{{list.known}}"]   # Debian's Python has the library
  port: 6881   # TCP and uTP for the files, UDP for the DHT
lists:
  known: {of: known, each: "{{host}}"}
