name: hashicorp-raft
template: none
worker:
  ports: [client]
  command: [../raft-list, "127.0.0.1:{{port}}", "{{list.all}}"]
  env: {COMPACT: "4"}   # entries between snapshots, and kept behind one; the defaults are 8192 and 10240
lists:
  all: {each: "127.0.0.1:{{port}}"}
stop: {signal: KILL}
hooks:
  build: [env, GO111MODULE=off, GOPATH=/usr/share/gocode, go, build, -o, raft-list, main.go]
