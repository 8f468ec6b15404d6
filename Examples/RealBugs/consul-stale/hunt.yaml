# With ?stale, any server answers from its own data (Consul's manual, "Consistency Modes").
write: {http: "PUT /v1/kv/{key}", port: http, body: "{value}"}
read: {http: "GET /v1/kv/{key}?raw&stale", port: http, missing: [404]}
keep: register
