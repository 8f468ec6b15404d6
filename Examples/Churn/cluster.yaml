name: gossip
template: none
worker:
  command: [perl, ../node.pl]
  ports: [gossip]
  env: {OTHERS: "{{list.others}}", BUG: "${BUG:-none}"}
lists:
  others: {of: others, each: "{{port.gossip}}", join: " "}
mesh: {links: none}
