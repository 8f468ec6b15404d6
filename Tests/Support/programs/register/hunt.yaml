write: {line: '{"type":"WRITE","value":"{value}"}', yes: VALUE, timeout: 500ms}
read: {line: '{"type":"READ"}', yes: VALUE, timeout: 500ms}
keep: register
settle: 1s
