# One node of MariaDB with a client in Python, for the table in docs/guide/isolation.md.
#
# Debian packages: mariadb-server-core python3-pymysql

name: mariadb
nodes: 1
template: none   # server.sh creates the files

worker:
  command: [sh, ../server.sh, start]

hooks:
  init: [sh, ../server.sh, init]

health:
  ready: [/usr/bin/python3, -Sc, "import socket; socket.socket(socket.AF_UNIX).connect('data/socket')"]   # the server opens no port

stop: {signal: KILL}
