name: beanstalkd
nodes: 1
template: none
worker:
  # -f0 syncs after each write. -s keeps the log files small, so that the server soon begins a new one.
  command: [beanstalkd, -l, 127.0.0.1, -p, "{{port}}", -b, ., -f0, -s, "16384"]
