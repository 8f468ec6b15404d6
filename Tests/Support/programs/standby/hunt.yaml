write: {line: '{"type":"WRITE","values":["{value}"]}', yes: OK, no: REFUSED}
read: {line: '{"type":"READ"}', yes: LOG}
keep: acknowledged
settle: 1500ms
