name: raft
nodes: 5
template: none
worker:
  command: [python3, ../node.py]
  ports: [client]
  env:
    NODE: "{{name}}"
    OTHERS: "{{list.others}}"
    BUG: "${BUG:-}"
    PACE: "${PACE:-1}"
lists:
  others: {of: others, each: "{{name}}={{port}}", join: ","}
