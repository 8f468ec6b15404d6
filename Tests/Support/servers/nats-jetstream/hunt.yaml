write: {line: "SUB r.{value} {value}\r\nPUB s.{value} r.{value} 0\r\n\r\n", port: client, yes: '"seq": ?[1-9]'}
read:
  line: "SUB q.{name} 1\r\nPUB $JS.API.STREAM.INFO.S q.{name} 23\r\n{\"subjects_filter\":\">\"}\r\n"
  port: client
  yes: '"state"'
  each: '"s\.(v[0-9]+)"'
keep: acknowledged
