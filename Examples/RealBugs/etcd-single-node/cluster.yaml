name: etcd
nodes: 1
template: none
worker:
  ports: [client]
  command:
    - "${OLD_ETCD:-etcd}"
    - --name={{name}}
    - --data-dir=data
    - --listen-peer-urls=http://127.0.0.1:{{port}}
    - --initial-advertise-peer-urls=http://127.0.0.1:{{port}}
    - --listen-client-urls=http://127.0.0.1:{{port.client}}
    - --advertise-client-urls=http://127.0.0.1:{{port.client}}
    - --initial-cluster={{list.all}}
lists:
  all: {each: "{{name}}=http://127.0.0.1:{{port}}", join: ","}
health:
  ready: [curl, -sf, "http://127.0.0.1:{{port.client}}/health"]
mesh: {start: independent}
stop: {signal: KILL}
