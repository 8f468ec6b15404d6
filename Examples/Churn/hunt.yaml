write: {line: "add {value}", yes: ^ok}
read: {line: list, yes: ^ok}
keep: acknowledged
settle: 1s
