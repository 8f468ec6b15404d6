# A SQL database with a client in Python. At repeatable read, `supervisor hunt` finds a write skew.
#
# Debian packages: postgresql python3-psycopg2
# Try: supervisor exec 1 psql -c 'select count(*) from lists'

name: postgres
nodes: 1
template: none   # server.sh creates the files

worker:
  command: [sh, ../server.sh, start]
  env: {PGHOST: 127.0.0.1, PGPORT: "{{port}}", PGUSER: postgres, PGDATABASE: postgres, PGPASSFILE: pgpass}   # for psql

hooks:
  init: [sh, ../server.sh, init]   # a hunt runs this once, and begins each life with the files that it has created

health:
  ready: [sh, ../server.sh, ready]   # the port is already open while the server recovers

stop: {signal: INT}   # after TERM, the server would wait for its clients to disconnect
