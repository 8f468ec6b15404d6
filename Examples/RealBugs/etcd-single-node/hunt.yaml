# etcd-io/etcd#14370: a lone member answers before its log has the write.
write: {http: POST /v3/kv/put, port: client, body: '{"key":"{value.base64}","value":"{value.base64}"}'}
read:
  http: POST /v3/kv/range
  port: client
  body: '{"key":"dg==","range_end":"dw=="}'
  each: '"value":"([^"]+)"'
  decode: base64
keep: acknowledged
settle: 4s
faults: [usual, power]
