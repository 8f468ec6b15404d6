# A cluster of nodes on this machine. Every key is optional, and the values here are the defaults.

name: mesh
nodes: 3                    # how many nodes `supervisor up` starts
base_port: 4000             # node N listens on the port base_port + N
hosts: shared               # "separate" gives each node its own IP address, so that all can use the same ports
template: templates/node    # copied into each node-N folder; in *.template files, {{port}} and the like are filled in
# keep_data: true           # `down` then keeps the nodes' folders; `down --volumes` still deletes them

worker:                     # the program that each node runs in its folder
  command: [node-worker]    # or your own program, such as [node, index.js]
  env: {}                   # variables for every node, such as {LOG_LEVEL: debug}; they override the node's .env
  ports: []                 # names of extra ports; [client] gives each node {{port.client}} and PORT_CLIENT
  tty: false                # true runs the program in a terminal, so that it does not buffer its output
  stdin: false              # true lets you type to the program with `supervisor attach`
  reports: false            # true if your program reports its links, transactions and messages to the supervisor

# maelstrom: broadcast      # for a program that speaks Maelstrom's protocol: the workload that it implements

lists: {}                   # lists with an entry for each node, such as all addresses; use one as {{list.NAME}}

wire: on                    # lets the supervisor watch and break your programs' connections; off leaves them alone
ui: on                      # serves a web page of the cluster on base_port; or write {port: 8080}, or off

restart:                    # what happens when a node exits
  policy: always            # restart it always, on-failure or never
  # The delay before a restart. It grows with each crash in a row.
  backoff: {first: 0s, initial: 100ms, factor: 2, max: 30s, jitter: 20%, reset_after: 10s}
  limit: {count: 5, within: 30s}    # a node that needs more restarts stays down until you start it

stop: {signal: TERM, timeout: 5s}   # how to stop a node; after the timeout, its processes are killed

# A node is reported if it fails the health check for `timeout`, or is not ready after `startup`.
# With the values below, your own program is killed only if it is really stuck, and not if it is merely slow.
# If you change `timeout` or `startup`, the program is always killed when that time is over.
health: {check: auto, interval: 1s, timeout: 5s, startup: 30s}

hooks: {timeout: 30s}       # your own commands for certain moments: build, init, ready, adding, added, removed

logs: {max_size: 10MiB, keep: 3}    # start a new log file at this size, and keep this many old ones

mesh:                       # how the nodes connect to each other
  known_peers: [1, 3]       # the nodes that a new node contacts first; if they do not exist, the lowest running ones
  topology: full            # full connects every pair of nodes; partial connects each node to `degree` others
  degree: 8                 # only for a partial mesh; from 3 to 64
  durability: normal        # strict makes every node sync a transaction to disk before anybody can read it
  # validate: [python3, validate.py]    # a program in the template that accepts or rejects each transaction
  allowed_origins: []       # web pages that may talk to the nodes, such as https://example.org
  links: auto               # the connections that `up` waits for: auto, full, connected (such as a star) or none
  start: together           # or "in turn", which starts each node when the previous one is ready

# network: {regions: world, uplink: 1MB/s}    # simulates the distances between nodes, and limits their bandwidth

overrides:                  # different settings for single nodes
  # node-4: {public: false, env: {LOG_LEVEL: debug}}
  # node-5: {websocket: false}
  # node-6: {command: [python3, other.py]}   # this node runs another program
