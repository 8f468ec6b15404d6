write: {role: peer, http: "POST /", body: "{value}"}
read: {role: peer, http: "GET /"}
keep: acknowledged
