name: commit
template: none
worker:
  command: [perl, ../node.pl]
  env: {NUMBER: "{{number}}", OTHERS: "{{list.others}}", BUG: "${BUG:-0}"}
lists:
  others: {of: others, each: "{{port}}", join: " "}
mesh: {links: full}
