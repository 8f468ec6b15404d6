# Only the leader answers a request for the stream's messages, so the read looks into each replica's own files.
write: {line: "SUB r.{value} {value}\r\nPUB s.{value} r.{value} 1\r\n;\r\n", port: client, yes: '"seq": ?[1-9]'}
read: {command: [sh, -c, 'cat {name}/data/jetstream/*/streams/S/msgs/*.blk | grep -aoP "s\.\Kv[0-9]+(?=;)"']}
keep: acknowledged
