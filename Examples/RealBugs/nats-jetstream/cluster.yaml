name: nats-jetstream
template: none
worker:
  ports: [client]
  command: [nats-server, "--name={{name}}", --addr=127.0.0.1, "--port={{port.client}}", --jetstream, --store_dir=data,
    --cluster_name=nats, "--cluster=nats://127.0.0.1:{{port}}", "--routes={{list.routes}}"]
lists:
  routes: {of: others, each: "nats://127.0.0.1:{{port}}", join: ","}
mesh: {start: independent}
stop: {signal: KILL}
hooks:
  ready: [python3, ../stream.py, "{{port.client}}"]
