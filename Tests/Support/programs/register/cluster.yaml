# Build: cc -pthread -o node node.c
name: register
template: none
worker:
  command: [../node]
  env: {NUMBER: "{{number}}", BUG: "${BUG:-0}"}
mesh: {links: none}
