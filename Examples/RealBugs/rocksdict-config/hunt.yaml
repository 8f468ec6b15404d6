write: {line: "ADD {value}", yes: '^OK'}
read: {line: LIST, yes: '^OK'}
keep: acknowledged
settle: 2s
faults: [usual, power]
