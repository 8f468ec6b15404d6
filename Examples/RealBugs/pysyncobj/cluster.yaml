name: pysyncobj
template: none
worker:
  ports: [client]
  command: ["${PYSYNCOBJ:-python3}", ../node.py, "127.0.0.1:{{port}}", "{{list.others}}"]
lists:
  others: {of: others, each: "127.0.0.1:{{port}}"}
stop: {signal: KILL}
