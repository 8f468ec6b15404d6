# The client's last argument is MariaDB's isolation level, and `keep` is the level that the hunt checks.
client: [/usr/bin/python3, client.py, "{name}", "repeatable read"]   # Debian's Python has the library
keep: serializable
