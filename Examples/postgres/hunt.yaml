# For `supervisor hunt`. PostgreSQL's repeatable read is snapshot isolation, which allows write skew, so this promise is
# more than it gives. To prevent the write skew, change the client's last argument to "serializable".
client: [/usr/bin/python3, client.py, "{name}", "{host}", "{port}", "repeatable read"]   # Debian's Python has the library
keep: serializable
