# Each value has its own key, and so its own nodes that store it. A read is a look-up.
write: {http: "POST /key/{key}", port: http, body: '{"data":"{value.base64}"}', timeout: 15s}
read: {http: "GET /key/{key}", port: http, each: '"data":"([^"]+)"', decode: base64, timeout: 15s}
settle: 15s
