name: standby
template: none
worker:
  command: [python3, -S, ../node.py]
  env: {OTHERS: "{{list.others}}", BUG: "${BUG:-none}"}
lists:
  others: {of: others, each: "{{port}}", join: ","}
hooks:
  adding: [python3, -S, ../node.py, --join]
  removed: [python3, -S, ../node.py, --leave]
mesh: {links: none}
