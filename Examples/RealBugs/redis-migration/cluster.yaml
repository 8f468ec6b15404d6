# Three masters without replicas, so no failover; every write is synced before its answer.
name: redis-migration
template: none
worker:
  ports: [bus]
  command: ["${REDIS_8_8:-redis-server}", --bind 127.0.0.1, "--port {{port}}", "--cluster-port {{port.bus}}", --cluster-enabled yes,
    --appendonly yes, --appendfsync always]
lists:
  nodes: {each: "127.0.0.1:{{port}}"}
stop: {signal: KILL}
hooks:
  ready:
    - sh
    - -ec
    - |
      redis-cli -p 4001 cluster addslotsrange 0 5460; redis-cli -p 4002 cluster addslotsrange 5461 10922; redis-cli -p 4003 cluster addslotsrange 10923 16383
      for n in 1 2 3; do redis-cli -p 400$n cluster set-config-epoch $n; done
      redis-cli -p 4001 cluster meet 127.0.0.1 4002 5002; redis-cli -p 4001 cluster meet 127.0.0.1 4003 5003; redis-cli -p 4002 cluster meet 127.0.0.1 4003 5003
      for n in 1 2 3; do until redis-cli -p 400$n cluster info | grep -q cluster_state:ok; do sleep 0.2; done; done
