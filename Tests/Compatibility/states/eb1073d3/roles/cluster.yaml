base_port: 14000
template: ["src:.", "!*.md", "shared:shared:link"]
lists: {peers: {role: db, each: "{{address}}", join: ","}}
worker: {env: {KNOWN_PEERS: "{{list.peers}}"}}
roles:
  db: {nodes: 2, keep_data: true}
  web: {}
  done: {job: once, after: db, command: echo done >>../runs}
  pending: {job: once, after: done, command: test -e ../allowed && echo pending >>../runs}
