name: counter
template: none
hosts: separate
worker:
  command: [perl, ../node.pl]
  port: 7400
  ports: {gossip: 7401}
  env: {SELF: "{{host}}", OTHERS: "{{list.others}}", BUG: "${BUG:-none}"}
lists:
  others: {of: others, each: "{{host}}", join: " "}
hooks:
  removed: [perl, ../node.pl, --leave]
mesh: {links: none}
