# A key-value store. Three nodes share the keys, and three more take over from those that fail.
#
# Debian packages: redis-server redis-tools
# Or: install Redis 7 or newer. Older versions do not work
# Try: redis-cli -c -p 4001 set greeting hello

name: redis-cluster
nodes: 6
template: none   # the servers need no files

worker:
  ports: [bus]   # for what the nodes say to each other: 5001 for node-1
  command:
    # Only to explain why an older Redis fails: it lacks --cluster-port.
    - sh
    - -c
    - |
      case $(redis-server --version) in *" v="[1-6].*) echo "this example needs Redis 7 or newer"; exit 1; esac
      exec redis-server "$@"
    - sh
    - --bind 127.0.0.1
    - --port {{port}}
    - --cluster-port {{port.bus}}
    - --cluster-enabled yes
    - --cluster-node-timeout 2000
    - --appendonly yes
    - --repl-diskless-sync-delay 0   # replicas copy their master at once, not after 5 seconds

lists:
  nodes: {each: "127.0.0.1:{{port}}@{{port.bus}}"}
  others: {of: others, each: "redis://127.0.0.1:{{port}}", join: " "}

hooks:
  # Makes a cluster of the nodes of the first `supervisor up`, and waits until each takes writes.
  ready:
    - sh
    - -ec
    - |
      redis-cli --cluster create "$@" --cluster-replicas 1 --cluster-yes
      for node in redis://127.0.0.1:{{port}} {{list.others}}; do
        until redis-cli -u $node cluster info | grep -q cluster_state:ok; do sleep 0.05; done
      done
    - sh
    - "{{list.nodes}}"
  # Adds a node as a replica.
  added: [redis-cli, --cluster, add-node, "127.0.0.1:{{port}}@{{port.bus}}", "127.0.0.1:{{port - 1}}", --cluster-slave]
  # Makes the others forget a node, unless it is a master, which has keys.
  removed:
    - sh
    - -ec
    - |
      redis-cli -p {{port}} role | grep -q slave || { echo "{{name}} is a master; remove a replica"; exit 1; }
      id=$(redis-cli -p {{port}} cluster myid)
      for node in {{list.others}}; do redis-cli -u $node cluster forget $id; done
