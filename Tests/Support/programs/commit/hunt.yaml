write: {line: "add {value}", yes: ^ok, no: ^refused}
read: {line: list, yes: ^ok}
keep: acknowledged
settle: 1s
