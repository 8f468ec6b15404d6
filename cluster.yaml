# A local mesh of nodes. Every key is optional; the values here are the defaults.

name: mesh
nodes: 3                    # how many nodes `supervisor up` starts
base_port: 4000             # node N listens on base_port + N
hosts: shared               # separate: each node has an address of its own, so all may use the same ports
template: templates/node    # copied into each node-N; *.template files are rendered and lose that ending
# keep_data: true           # `down` keeps the nodes' folders, and `down --volumes` deletes them

worker:
  command: [node-worker]    # or your own program, such as [node, index.js], run in the node's folder
  env: {}                   # for every node, such as {LOG_LEVEL: debug}; stronger than its .env
  ports: []                 # names of further ports, such as [client]: {{port.client}} and PORT_CLIENT
  tty: false                # true: programs see a terminal, and write each line at once
  stdin: false              # true: programs read what you type in `supervisor attach`
  reports: false            # true: programs tell the supervisor their links, pools and messages

# maelstrom: broadcast      # the nodes speak Maelstrom's protocol, and take the requests of this workload

lists: {}                   # a text with a part for each node, for {{list.NAME}}

wire: on                    # observe the connections between programs of your own; off leaves them direct
ui: on                      # a page that shows the mesh, at base_port; {port: 8080} for another port, or off

restart:
  policy: always            # always, on-failure or never
  backoff: {first: 0s, initial: 100ms, factor: 2, max: 30s, jitter: 20%, reset_after: 10s}
  limit: {count: 5, within: 30s}    # more restarts than this: the node is `failed` until started by hand

stop: {signal: TERM, timeout: 5s}   # then KILL, to the whole process group

health: {check: auto, interval: 1s, timeout: 5s, startup: 30s}  # a changed limit kills, hung or not

hooks: {timeout: 30s}       # commands: `build`, `init`, `ready`, `adding`, `added`, `removed`

logs: {max_size: 10MiB, keep: 3}

mesh:
  known_peers: [1, 3]       # those that exist, else the lowest live ones
  topology: full            # partial: a node is linked with `degree` others only, however many there are
  degree: 8                 # of a partial mesh, 3 to 64
  durability: normal        # strict: synced to the disk before a transaction is acknowledged
  allowed_origins: []       # web pages that may talk to the nodes, such as https://example.org
  links: auto               # which links your programs make: full, connected (a star, for example) or none
  start: together           # or "in turn": each node when the one before it is ready

# network: {regions: world, uplink: 1MB/s}    # distances between the nodes, and how fast each one sends

overrides:                  # what differs for single nodes
  # node-4: {public: false, env: {LOG_LEVEL: debug}}
  # node-5: {websocket: false}
  # node-6: {command: [python3, other.py]}   # another program in this node
