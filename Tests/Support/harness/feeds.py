"""Clients that read transactions: from a node's port, from the control socket, and through `supervisor transactions -f`."""

import hashlib
import http.client
import json
import subprocess
import tempfile
from contextlib import closing, contextmanager
from urllib.parse import urlencode

from control import Control
from eventually import eventually


def id_of(data):
    """The id of a transaction that has only integers and ASCII texts."""
    return hashlib.sha256(json.dumps(data, sort_keys=True, separators=(",", ":")).encode()).hexdigest()


def data_of(entries):
    return [entry["data"] for entry in entries]


class PortRoutes:
    """The routes for reading at one node's port."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.number = number

    def connect(self):
        return http.client.HTTPConnection("localhost", self.cluster.port(self.number), timeout=20)

    def target(self, path, query):
        return f"{path}?{urlencode(query)}"

    def error_code(self, document):
        return document["data"]["code"]

    @contextmanager
    def open(self, path, headers=None, **query):
        """Yields the response as soon as its head has arrived."""
        with closing(self.connect()) as connection:
            connection.request("GET", self.target(path, query), headers=headers or {})
            with connection.getresponse() as response:
                yield response

    def get(self, path, **query):
        """Returns the status and the body."""
        with self.open(path, **query) as response:
            return response.status, response.read()

    def feed(self, **query):
        """Returns the entries of a feed that ends by itself."""
        status, body = self.get("/feed", **query)
        assert status == 200, body
        return [json.loads(line) for line in body.splitlines()]

    def refusal(self, path, **query):
        """Returns the status and the error code."""
        status, body = self.get(path, **query)
        return status, self.error_code(json.loads(body))


class SocketRoutes(PortRoutes):
    """The same routes at the control socket. Without a number, the daemon chooses the node."""

    def connect(self):
        return Control(self.cluster.directory)

    def target(self, path, query):
        return super().target(f"/v1{path}", query if self.number is None else query | {"node": self.number})

    def error_code(self, document):
        return document["error"]["code"]


def next_entries(response, count):
    """Reads so many lines of a feed."""
    return [json.loads(response.readline()) for _ in range(count)]


def next_event(response):
    """Reads the fields of one server-sent event."""
    fields = {}
    while line := response.readline().decode().rstrip("\n"):
        name, _, value = line.partition(": ")
        fields[name] = value
    return fields


class Follower:
    """A program that prints one transaction on each line, and runs until it is closed."""

    def __init__(self, command, directory=None):
        self._output = tempfile.NamedTemporaryFile("a")
        self._errors = tempfile.NamedTemporaryFile("a")
        self.process = subprocess.Popen(command, cwd=directory, stdout=self._output, stderr=self._errors)

    def printed(self):
        with open(self._output.name) as output:
            return [json.loads(line) for line in output if line.endswith("\n")]

    def errors(self):
        with open(self._errors.name) as errors:
            return errors.read()

    def wait_for(self, count):
        """Waits until the program has printed so many transactions, and returns all that it has printed."""

        def has_enough():
            assert len(self.printed()) >= count, f"it has printed {len(self.printed())}; {self.errors()}"
            return True

        eventually(has_enough, f"the reader prints {count} transactions")
        return self.printed()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self._output.close()
        self._errors.close()
