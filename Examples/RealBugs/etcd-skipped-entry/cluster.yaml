name: etcd
template: none
worker:
  ports: [client]
  command: ["${ETCD_3_5_1:-etcd}", "--name={{name}}", --data-dir=data, "--initial-cluster={{list.all}}", --heartbeat-interval=30, --election-timeout=300,
    "--listen-peer-urls=http://127.0.0.1:{{port}}", "--initial-advertise-peer-urls=http://127.0.0.1:{{port}}",
    "--listen-client-urls=http://127.0.0.1:{{port.client}}", "--advertise-client-urls=http://127.0.0.1:{{port.client}}",
    --snapshot-count=100]
lists:
  all: {each: "{{name}}=http://127.0.0.1:{{port}}", join: ","}
mesh: {start: independent}
stop: {signal: KILL}
