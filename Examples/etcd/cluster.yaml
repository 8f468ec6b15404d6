# A key-value store. A write succeeds once a majority of the nodes has it.
#
# Debian packages: etcd-server etcd-client
# Try: supervisor exec 1 etcdctl put greeting hello

name: etcd
nodes: 3
template: none   # the servers need no files
hosts: separate  # each node has an address and a name, as on a machine of its own

worker:
  command: [etcd]
  port: 2380
  ports: {client: 2379}
  env:
    ETCD_NAME: "{{name}}"
    ETCD_LISTEN_PEER_URLS: http://127.0.0.1:2380
    ETCD_INITIAL_ADVERTISE_PEER_URLS: http://{{name}}:2380
    ETCD_LISTEN_CLIENT_URLS: http://127.0.0.1:2379
    ETCD_ADVERTISE_CLIENT_URLS: http://{{host}}:2379   # where clients that discover the members go
    ETCD_INITIAL_CLUSTER: "{{list.members}}"
    ETCD_STRICT_RECONFIG_CHECK: "false"   # otherwise members cannot be added in the first seconds
    ETCDCTL_API: "3"   # for etcdctl; the default from etcd 3.4 on

lists:
  members: {each: "{{name}}=http://{{name}}:2380", join: ","}
  others: {of: others, each: "{{name}}:2379", join: ","}

health:
  ready: [etcdctl, endpoint, health]

mesh: {start: independent}   # a starting member expects to be refused by those that are not up yet

stop: {timeout: 1s}   # the last node would wait longer for another one to follow it as the leader

hooks:
  # The others must know of a new member before it starts, and it must know that it joins a cluster that exists.
  adding:
    - sh
    - -ec
    - |
      etcdctl --endpoints={{list.others}} member list | grep -q http://{{name}}:2380, ||
        etcdctl --endpoints={{list.others}} member add {{name}} --peer-urls=http://{{name}}:2380
      echo ETCD_INITIAL_CLUSTER_STATE=existing >> .env
  removed:
    - sh
    - -ec
    - |
      members=$(etcdctl --endpoints={{list.others}} member list)
      id=$(echo "$members" | grep http://{{name}}:2380, | cut -d, -f1)
      [ "$id" ] || exit 0   # an earlier attempt has removed it
      # If the leader has just left, the others first elect a new one.
      etcdctl --endpoints={{list.others}} --command-timeout=20s member remove $id
