# etcd-io/etcd#13766: a member that is killed under load skips an entry for ever.
write: {http: POST /v3/kv/put, port: client, body: '{"key":"{value.base64}","value":"{value.base64}"}'}
read:
  http: POST /v3/kv/range
  port: client
  body: '{"key":"dg==","range_end":"dw=="}'
  each: '"value":"([^"]+)"'
  decode: base64
keep: acknowledged
faults: [kill]
never: {crash: true}
