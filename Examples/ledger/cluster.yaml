# An application on the built-in nodes: signed payments, a validator, balances in SQLite and a web page.
#
# Debian packages: python3 python3-cryptography
# Or: install Python, then run `pip install cryptography`
# Try: python3 pay.py alice bob 5 lunch | supervisor send -

name: ledger

roles:
  peer:      # node-1 to node-3
    nodes: 3
    command: [node-worker]
    template: ["validate.py:."]
  indexer:   # node-4
    after: [peer]
    command: [python3, indexer.py, "{{port}}"]
    template: ["indexer.py:.", "page:page"]
    port: 8000

mesh:
  validate: [python3, validate.py]
  allowed_origins: ["http://localhost:8000"]   # lets the page talk to the nodes
