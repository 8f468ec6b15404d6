write: {line: "ADD {value}", yes: ^OK}
read: {line: LIST, yes: ^OK}
commands:
  compact: {line: COMPACT, yes: ^OK, timeout: 10s}
faults: [kill, power, disk-error, command]
never: {crash: true}
