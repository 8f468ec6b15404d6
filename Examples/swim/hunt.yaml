# For `supervisor hunt`: how to use a node, and what the nodes promise.
write: {http: "PUT /tags/{value}"}
read: {http: GET /members}
keep: acknowledged   # every member ends up seeing each tag that was acknowledged
settle: 1s
