write: {line: add, yes: ^ok, no: ^refused}
read: {line: total, yes: ^ok}
keep: counter
settle: 1s
