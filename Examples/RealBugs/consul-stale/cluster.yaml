# With its default timing, Consul takes about ten seconds to elect a leader.
name: consul
hosts: separate
template: none
worker:
  port: 8301
  ports: {http: 8500}
  command: ["${CONSUL:-consul}", agent, -server, -bootstrap-expect=3, -data-dir=data, "-node={{name}}", "-bind={{host}}",
    "{{list.joins}}", -retry-interval=1s, -hcl=disable_update_check=true]
lists:
  joins: {of: known, each: "-retry-join={{host}}"}
