"""A server that greets each client with its host name and its folder, and then echoes. It keeps a link to each HOST:PORT."""

import os
import socket
import sys
import threading
import time


def serve(client):
    with client:
        client.sendall(f"{socket.gethostname()} {os.getcwd()}\n".encode())
        while data := client.recv(1 << 16):
            client.sendall(data)


def keep_link(host, port):
    while True:
        try:
            with socket.create_connection((host, int(port))) as link:
                print("reached", host, flush=True)
                while link.recv(99):
                    pass
        except OSError as error:
            print("lost", host, error, flush=True)
        time.sleep(0.1)


for address in sys.argv[1:]:
    threading.Thread(target=keep_link, args=address.split(":")).start()
if "PORTLESS" not in os.environ:
    server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
    while True:
        threading.Thread(target=serve, args=[server.accept()[0]]).start()
