"""The programs that are exported, and how a client asks each of them."""

import json
import shutil
import socket
import urllib.request
from base64 import b64decode, b64encode
from pathlib import Path

from machine import FILES, guide, shell

SECONDS_TO_ANSWER = 10
#: A stop may take long under emulation.
STORE = "template: none\nstop: {timeout: 30s}\n"
PEERS = 'lists: {peers: {each: "{{host}}:{{port}}", join: ","}}\n'


def post(address, path, body, **fields):
    request = urllib.request.Request("http://%s:%d%s" % (*address, path), body and json.dumps(body).encode(), fields)
    with urllib.request.urlopen(request, timeout=SECONDS_TO_ANSWER) as answer:
        return json.load(answer)


class Program:
    #: The cluster's name, and that of the process that serves.
    name = "mesh"
    process = "python3"
    nodes = ["node-1", "node-2", "node-3"]
    newcomer = "node-4"
    #: The port for clients in a pod, if it is fixed; and its distance from the port of the mesh.
    fixed_port, distance = None, 0
    is_built_in = uses_udp = has_roles = saves_at_stop = has_dockerfile = False

    def configure(self):
        shutil.copytree(FILES, ".", dirs_exist_ok=True)
        Path("cluster.yaml").write_text(self.config)

    def grow(self, engine):
        """Edits cluster.yaml, so that it has another node and another value of COLOUR."""
        file = Path("cluster.yaml")
        file.write_text(file.read_text().replace("nodes: 3", "nodes: 4").replace("COLOUR: red", "COLOUR: green"))


class BuiltIn(Program):
    config = "nodes: 3\nworker: {env: {COLOUR: red}}\n"
    process = "node-worker"
    is_built_in = True

    def token(self):
        return {"Authorization": f"Bearer {Path('client-token').read_text().strip()}"}

    def write(self, address, value, has_token=True):
        post(address, "/broadcast", {"type": "TRANSACTION", "data": {"value": value}}, **(self.token() if has_token else {}))

    def read(self, address):
        return {transaction["value"] for transaction in post(address, "/transactions", None, **self.token())}


class Mixed(BuiltIn):
    config = "overrides: {node-2: {websocket: false}, node-3: {public: false}}\n"

    def peers(self, address):
        return post(address, "/status", None, **self.token())["peers"]


class Store(Program):
    saves_at_stop = True

    def write(self, address, value):
        with socket.socket(type=socket.SOCK_DGRAM if self.uses_udp else socket.SOCK_STREAM) as connection:
            connection.settimeout(SECONDS_TO_ANSWER)
            connection.connect(address)
            connection.send(f"{value}\n".encode())
            if not (answer := connection.recv(4096)):
                raise ConnectionError("no answer")
            return set(answer.decode().split())

    def read(self, address):
        return self.write(address, "")


class NodeJS(Store):
    """Each node has another list, and so a StatefulSet of its own."""

    process = "node"
    config = STORE + PEERS.replace("{each", "{of: others, each") + """
nodes: 3
worker: {command: [sh, ../start, node, ../store.js], env: {COLOUR: red, PEERS: "{{list.peers}}"}}
"""


class Python(Store):
    config = STORE.replace("30s", "30s, signal: INT") + PEERS + """
nodes: 3
worker:
  command: [../start, python3, ../store.py, tcp]
  stdin: true
  env: {COLOUR: red, PEERS: "{{list.peers}}", NEEDS_INPUT: "yes"}
"""


class OnlyUDP(Store):
    uses_udp = True
    config = STORE + PEERS + """
nodes: 3
worker: {command: [../start, python3, ../store.py, udp], env: {COLOUR: red, PEERS: "{{list.peers}}"}}
"""


class Apart(Store):
    """The nodes know no peers, so a node has a value only if it has its own volume."""

    config = STORE + 'nodes: 3\nworker: {command: [python3, ../store.py, tcp], env: {COLOUR: red, PEERS: ""}}\n'


class TwoRoles(Store):
    """The peers know only the hub, which is slow to start. No shell starts these programs."""

    nodes = ["hub-1", "peer-1", "peer-2", "peer-3"]
    newcomer = "peer-4"
    has_roles = True
    config = STORE + """
lists:
  hubs: {role: hub, each: "{{host}}:{{port}}", join: ","}
  peers: {role: peer, each: "{{host}}:{{port}}", join: ","}
worker: {command: [python3, ../store.py, tcp]}
health: {ready: [grep, -q, listening, state]}
roles:
  hub: {env: {COLOUR: red, PEERS: "{{list.peers}}", LOADS_FOR: "5"}}
  peer: {nodes: 3, after: [hub], env: {COLOUR: red, PEERS: "{{list.hubs}}", EARLIER: "{{list.hubs}}"}}
"""


class Seeded(TwoRoles):
    """The peers need the migration, whose first attempt fails. The seed fails if it runs a second time."""

    config = TwoRoles.config.replace("after: [hub]", "after: [hub, migrate, seed]") + """\
  migrate: {job: always, restart: {policy: on-failure}, command: [sh, -c, "[ -e tried ] || { : > tried; exit 1; }"]}
  seed: {job: once, after: [hub], command: [python3, -c, "import os; os.mkdir('seeded')"]}
"""


class Drafted(Store):
    """Three numbered services of a compose file. They dial each other by name, and run in the image of their Dockerfile."""

    nodes = ["peer-1", "peer-2", "peer-3"]
    newcomer = "peer-4"
    fixed_port = 7000
    has_dockerfile = True

    def configure(self):
        # The export for systemd asks for a project that all users can read.
        Path().chmod(0o755)
        shutil.copy(FILES / "store.py", ".")
        Path("Dockerfile").write_text('FROM base\nWORKDIR /app\nCOPY store.py .\nCMD ["python3", "store.py", "tcp"]\n')
        peers = {"PEERS": "peer1:7000,peer2:7000,peer3:7000"}
        services = {
            f"peer{number}": {"build": ".", "expose": [7000], "environment": peers, "volumes": [f"./logs{number}:/app/logs"], "stop_grace_period": "30s"}
            for number in (1, 2, 3)
        }
        Path("project.yaml").write_text(json.dumps({"services": services}))
        shell("supervisor init --from project.yaml && sed -i '/^ *todo:$/,/^$/d' cluster.yaml && grep 'nodes: 3' cluster.yaml")


class Configured(Store):
    """The nodes learn their peers only from a file with placeholders."""

    has_dockerfile = True
    config = PEERS + "template: settings\nstop: {timeout: 30s}\nworker: {command: [sh, run.sh]}\n"

    def configure(self):
        super().configure()
        Path().chmod(0o755)
        Path("settings").mkdir()
        shutil.copy(FILES / "store.py", "settings")
        script = '# {{name}} has 100% of $(its) "$OWN" text.\nexport PEERS={{list.peers}}\nexec python3 store.py tcp\n'
        Path("settings/run.sh.template").write_text(script)
        Path("Dockerfile").write_text("FROM base\nWORKDIR /app\nCOPY settings settings\n")


class Etcd(Program):
    name = process = "etcd"
    fixed_port, distance = 2379, 1000

    def configure(self):
        shell("supervisor init --example etcd")
        file = Path("cluster.yaml")
        file.write_text(file.read_text().replace("  env:\n", "  env:\n    COLOUR: red\n"))

    def grow(self, engine):
        super().grow(engine)
        file = Path("cluster.yaml")
        file.write_text(file.read_text().replace("  env:\n", "  env:\n    ETCD_INITIAL_CLUSTER_STATE: existing\n"))
        engine.run_in("node-1", guide("Change a running cluster"))

    def write(self, address, value):
        post(address, "/v3/kv/put", {"key": b64encode(value.encode()).decode()})

    def read(self, address):
        """Returns the node's own copy, which needs no leader."""
        found = post(address, "/v3/kv/range", {"key": "AA==", "range_end": "AA==", "serializable": True})
        return {b64decode(pair["key"]).decode() for pair in found.get("kvs", [])}


PROGRAMS = {"built-in": BuiltIn(), "node-js": NodeJS(), "python": Python(), "etcd": Etcd(), "roles": TwoRoles(), "udp": OnlyUDP()}
