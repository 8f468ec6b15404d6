"""The seal of a temporary cluster: what its processes can change and reach, and what the user is told."""

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

import pytest
from cluster import SUPERVISOR, SUPPORT

pytestmark = pytest.mark.guards_data

REFUSE = [sys.executable, str(SUPPORT / "programs/refuse.py")]
#: What to run the command behind, so that this is the best barrier that it finds.
BARRIERS = {"mounts": [], "landlock": [*REFUSE, "unshare"]}
both_barriers = pytest.mark.parametrize("barrier", BARRIERS)
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

NODE = """\
import os, socket, sys, time
from socket import AF_INET, AF_INET6, AF_UNIX, SOCK_DGRAM, SOCK_STREAM
def send(family, kind, address):
    with socket.socket(family, kind) as client:
        client.connect(address)
        client.send(b"written")
{code}
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
time.sleep(600)
"""
STORE = """\
import contextlib, http.server, os, sys
values = []
with contextlib.suppress(OSError):
    values = open(os.path.expanduser("~/values")).read().split()
class Store(http.server.BaseHTTPRequestHandler):
    def answer(self, text):
        self.send_response(200); self.send_header("Content-Length", str(len(text))); self.end_headers()
        self.wfile.write(text.encode())
    def do_PUT(self):
        values.append(self.path[1:])
        with contextlib.suppress(OSError):
            {save}
        self.answer("")
    def do_GET(self): self.answer("\\n".join(values))
    def log_message(self, *_): pass
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Store).serve_forever()
"""
#: A machine with a network card, and a second one whose commands begin with $far.
TWO_MACHINES = """
ip link set lo up
unshare -n sleep 60 > /dev/null 2>&1 & other=$!
trap 'kill $other' EXIT
until [ "$(readlink /proc/$other/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do :; done
export far="nsenter -t $other -n"
ip link add card type veth peer name far netns $other
ip address add 192.0.2.1/24 dev card; ip address add 2001:db8::1/64 dev card nodad; ip link set card up
$far ip address add 192.0.2.2/24 dev far; $far ip address add 2001:db8::2/64 dev far nodad; $far ip link set far up
"""


@pytest.fixture
def home(project, tmp_path):
    (tmp_path / "home/.cache").mkdir(parents=True)
    project.environment |= {"HOME": str(tmp_path / "home")}
    project.environment.pop("XDG_CACHE_HOME", None)
    return tmp_path / "home"


def runs(project, code, config=""):
    (project.directory / "node.py").write_text(NODE.format(code=code))
    command = json.dumps([sys.executable, "../node.py"])
    project.write("cluster.yaml", f"nodes: 1\nmesh: {{links: none}}\nworker: {{command: {command}}}\n{config}")


def call(project, *words, barrier="mounts", code=0):
    return "".join(project.finish(project.start(*BARRIERS[barrier], "supervisor", *words), code))


def run(project, script="true", **options):
    return call(project, "run", "--", "sh", "-ec", script, **options)


def follow_advice(project, output):
    for command in re.findall(r"create what is missing: (.*)", output):
        subprocess.run(command, shell=True, check=True)
    project.write("cluster.yaml", re.search(r"allow_outside: .*", output)[0] + "\n")


def is_untouched(server):
    server.setblocking(False)
    try:
        server.accept() if server.type == socket.SOCK_STREAM else server.recv(9)
    except BlockingIOError:
        return True
    return False


@both_barriers
@pytest.mark.parametrize(
    ("code", "path", "entry"),
    [
        ("open(path, 'w')", "orders", "~/orders"),
        ("os.unlink(path)", "orders", "~"),
        ("open(path, 'w')", "new", "~/new"),
        ("os.makedirs(path + '/deep')", "new", "~/new"),
    ],
)
def test_a_write_outside_is_refused_with_advice_that_works(project, home, barrier, code, path, entry):
    (home / "orders").write_text("mine")
    runs(project, f"path = os.path.expanduser('~/{path}')\ntry: {code}\nexcept OSError: sys.exit('no luck')")
    output = run(project, barrier=barrier, code=1)
    assert f"node-1 tried to write {home / path}" in output and (home / "orders").read_text() == "mine"
    assert sorted(entry.name for entry in home.iterdir()) == [".cache", "orders"]
    assert f'allow_outside: ["{entry}"]' in output
    follow_advice(project, output)
    assert "tried to" not in run(project, barrier=barrier)


def test_temporary_folders_and_caches_are_private(project, home):
    name = f"supervisor-test-{uuid.uuid4().hex}"
    paths = [f"{folder}/{name}" for folder in ("/tmp", "/var/tmp", "/dev/shm", home / ".cache")]
    (home / ".cache/old").write_text("cached")
    old = f"assert open('{home}/.cache/old').read() == 'cached'; open('{home}/.cache/old', 'w')"
    runs(project, f"{old}\nfor path in {paths}: open(path, 'x')")
    for _ in range(2):
        assert run(project) == ""
    assert not any(map(os.path.exists, paths)) and (home / ".cache/old").read_text() == "cached"


def test_landlock_leaves_shared_memory_and_caches_open(project, home):
    path = f"/dev/shm/supervisor-test-{uuid.uuid4().hex}"
    code = f"open('{path}', 'x'); os.unlink('{path}'); open('{home}/.cache/new', 'x'); import tempfile; tempfile.mkdtemp()"
    runs(project, code)
    assert run(project, barrier="landlock") == ""


@both_barriers
def test_named_data_in_tmp_is_copied(project, barrier):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        Path(folder, "state").write_text("old")
        runs(project, "assert open(sys.argv[1] + '/state').read() == 'old'; open(sys.argv[1] + '/state', 'w')")
        config = project.directory / "cluster.yaml"
        config.write_text(config.read_text().replace('node.py"', f'node.py", "{folder}"'))
        assert run(project, barrier=barrier) == ""
        assert Path(folder, "state").read_text() == "old"


def test_an_open_folder_of_the_project_is_the_real_one(project):
    (project.directory / "results").mkdir()
    runs(project, "open('../results/kept', 'x'); open('../lost', 'x')", "allow_outside: ./results\n")
    assert run(project) == ""
    assert (project.directory / "results/kept").exists() and not (project.directory / "lost").exists()


@both_barriers
@pytest.mark.parametrize("kind", ["tcp", "udp", "unix", "unix-datagram", "abstract"])
def test_a_server_outside_is_refused_with_advice_that_works(project, tmp_path, barrier, kind):
    family = socket.AF_INET if kind in ("tcp", "udp") else socket.AF_UNIX
    with socket.socket(family, socket.SOCK_DGRAM if kind in ("udp", "unix-datagram") else socket.SOCK_STREAM) as server:
        name = f"\0supervisor-test-{uuid.uuid4().hex}" if kind == "abstract" else str(tmp_path / "s")
        server.bind(("127.0.0.1", 0) if family == socket.AF_INET else name)
        if server.type == socket.SOCK_STREAM:
            server.listen()
        address = server.getsockname()
        runs(project, f"try: send({int(family)}, {int(server.type)}, {address!r})\nexcept ConnectionRefusedError: pass")
        output = run(project, barrier=barrier)
        target = f"localhost:{address[1]}" if family == socket.AF_INET else name.replace("\0", "@")
        assert f"node-1 tried to reach {target}" in output and is_untouched(server)
        follow_advice(project, output)
        assert "tried to" not in run(project, barrier=barrier) and not is_untouched(server)


def test_jobs_and_hooks_are_sealed_too(project):
    with socket.create_server(("127.0.0.1", 0)) as server:
        dial = [sys.executable, "-c", f"import socket; socket.socket().connect_ex({server.getsockname()})"]
        roles = {"db": {"hooks": {"ready": dial}}, "seed": {"command": dial, "job": "always"}}
        project.write("cluster.yaml", f"roles: {json.dumps(roles)}\nhooks: {json.dumps({'setup': dial})}\n")
        assert f"tried to reach localhost:{server.getsockname()[1]}" in run(project)
        assert is_untouched(server)


@both_barriers
def test_the_nodes_reach_what_the_test_listens_on(project, barrier):
    own = f"/tmp/supervisor-test-{uuid.uuid4().hex}"
    runs(project, "")
    (project.directory / "node.py").write_text(
        NODE.format(code="").replace(
            "time.sleep(600)", "while True: [send(*target) for target in eval(listener.accept()[0].recv(999) or '[]')]"
        )
    )
    project.write(
        "test.py",
        f"""\
import os, socket
tcp, udp = socket.create_server(("127.0.0.1", 0)), socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", 0))
unix = socket.create_server("{own}", family=socket.AF_UNIX)
try:
    targets = [(int(server.family), int(server.type), server.getsockname()) for server in (tcp, udp, unix)]
    socket.create_connection(os.environ["SUPERVISOR_NODES"].split(":")).send(repr(targets).encode())
    for server in tcp, udp, unix:
        server.settimeout(30)
        assert (server if server is udp else server.accept()[0]).recv(9) == b"written"
finally:
    os.unlink("{own}")
""",
    )
    assert run(project, "python3 test.py", barrier=barrier) == ""


def test_a_socket_in_tmp_is_the_copys_own_for_the_test_too(project, cluster):
    path = f"/tmp/supervisor-test-{uuid.uuid4().hex}"
    runs(
        project,
        f"""\
import threading
unix = socket.create_server("{path}", family=AF_UNIX)
def serve():
    while True: unix.accept()[0].send(os.getcwd().encode())
threading.Thread(target=serve).start()""",
    )
    project.write("ask.py", f"import socket; c = socket.socket(socket.AF_UNIX); c.connect('{path}'); print(c.recv(999))")
    try:
        cluster.do("up")
        assert run(project, "python3 ask.py; supervisor exec 1 -- python3 ../ask.py").count(str(project.temporary)) == 2
        # Landlock cannot give the copy a socket of that name, and must not let it take the real one.
        assert f"tried to write {path}" in run(project, barrier="landlock", code=1)
        assert str(project.temporary) not in project.finish(project.start("python3", "ask.py"))[0]
    finally:
        Path(path).unlink(missing_ok=True)


@pytest.mark.parametrize("way", ["os.kill(pid, 15)", "os.killpg(pid, 9)", "signal.pidfd_send_signal(os.pidfd_open(pid), 15)"])
def test_signals_reach_no_process_outside(project, cluster, way):
    runs(
        project,
        f"""\
import signal, subprocess
own = subprocess.Popen(["sleep", "600"], start_new_session=True)
pid = own.pid; {way}; assert own.wait() < 0
for pid in map(int, os.environ.get("VICTIMS", "").split()):
    try: {way}
    except ProcessLookupError: pass""",
    )
    with subprocess.Popen(["sleep", "600"], start_new_session=True) as bystander:
        try:
            # Start times have a resolution of 10 ms, and this command takes longer.
            cluster.do("up")
            pids = cluster.pids()
            project.environment["VICTIMS"] = f"{bystander.pid} {cluster.status()['nodes'][0]['pid']}"
            assert run(project).count("not allowed to send a signal") == 2
            assert bystander.poll() is None and cluster.pids() == pids
        finally:
            bystander.kill()


def test_landlock_guards_data_in_tmp_that_the_shell_names():
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top, tempfile.NamedTemporaryFile(dir="/tmp") as data:
        Path(top, "cluster.yaml").write_text("nodes: 1\nhooks: {setup: 'echo new > $DATA'}\n")
        command = [*BARRIERS["landlock"], SUPERVISOR, "-C", top, "run", "--", "true"]
        variables = os.environ | {"DATA": data.name, "TMPDIR": top, "HOME": top}
        result = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
        assert result.returncode == 1 and data.read() == b"" and f"tried to write {data.name}" in result.stderr


def hunt_store(project, save):
    project.write("store.py", STORE.format(save=save))
    project.write("cluster.yaml", f"nodes: 1\nworker: {{command: [{sys.executable}, ../store.py]}}\n")
    project.write("hunt.yaml", 'write: {http: "PUT /{value}"}\nread: {http: GET /}\nkeep: acknowledged\nsettle: 300ms\n')
    (project.directory / "hunt").mkdir()
    project.write("hunt/1.story", "nodes 1\n0ms write v1 at node-1 and wait\n10ms kill node-1 for 20ms\n")
    return ["hunt", "again", "1", "--times", "1"]


@both_barriers
def test_a_program_that_hides_a_refused_write_is_not_accused(project, home, barrier):
    hunt = hunt_store(project, "open(os.path.expanduser('~/values'), 'w').write(' '.join(values))")
    output = call(project, *hunt, barrier=barrier, code=4)
    assert f"tried to write {home}/values" in output and "breaks the promise" not in output


def test_a_program_that_works_without_other_machines_is_judged(project, home):
    hunt = hunt_store(project, "import socket; socket.create_connection(('192.0.2.9', 443))")
    # The machine has no route there, in case the seal fails.
    command = ["unshare", "-rn", "sh", "-c", 'ip link set lo up; exec "$@"', "-", "supervisor", *hunt]
    assert "tried to reach 192.0.2.9:443" in "".join(project.finish(project.start(*command), 1))


@needs_root
def test_other_machines_can_neither_reach_nor_be_reached(project):
    project.write(
        "node.py",
        """\
import os, select, socket
port = int(os.environ["PORT"])
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(("::", port))
tcp = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
while True:
    if select.select([tcp, udp], [], [])[0] == [udp]:
        udp.sendto(*udp.recvfrom(9))
        continue
    with tcp.accept()[0] as client:
        order = client.recv(999)
        try: client.send(str(eval(order) if order else "").encode())
        except OSError: client.send(b"failed")
""",
    )
    project.write(
        "ask.py",
        """\
import socket, sys
kind, host, port, order = sys.argv[1:]
client = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, getattr(socket, kind))
client.settimeout(0.5 if kind == "SOCK_DGRAM" else 20)
try:
    client.connect((host, int(port))); client.send(order.encode()); print(client.recv(99).decode())
except OSError:
    print("failed")
""",
    )
    project.write(
        "far.py",
        """\
import select, socket
servers = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(3)]
for server, port in zip(servers, (53, 7000, 7001)): server.bind(("192.0.2.2", port))
listeners = [socket.create_server(("192.0.2.2", port)) for port in (7000, 7001)]
print(flush=True)
while ready := select.select(servers, [], [], 60)[0]: ready[0].sendto(*ready[0].recvfrom(9))
""",
    )
    project.write(
        "test.sh",
        """\
first=${SUPERVISOR_NODES%,*}; port=${first##*:} OTHER=4002
ask() { python3 ask.py SOCK_STREAM 127.0.0.1 $port "$1"; }
echo $port > port; read _ < turn
for host in 192.0.2.1 2001:db8::1; do python3 ask.py SOCK_STREAM $host $port 1; done
for host in 192.0.2.1 2001:db8::1; do
    ask "(c := socket.create_connection(('$host', $OTHER), 20), c.send(b'2'), c.recv(9))[2]"
done
ask "socket.socket().connect_ex(('192.0.2.2', 7000))"
ask "socket.socket().connect_ex(('192.0.2.2', 7001))"
for target in 53 7000 7001; do
    ask "(s := socket.socket(type=2), s.settimeout(1), s.sendto(b'x', ('192.0.2.2', $target)), s.recv(9))[3]"
done
""",
    )
    worker = f"worker: {{command: [{sys.executable}, ../node.py]}}"
    (project.directory / "cluster.yaml").write_text(f'nodes: 2\n{worker}\nallow_outside: ["192.0.2.2:7001"]\n')
    script = f"""{TWO_MACHINES}
        mkfifo port turn started
        $far python3 far.py > started & server=$!
        trap 'kill $other $server' EXIT
        read _ < started
        supervisor run -- sh -e test.sh > inside & test=$!
        port=$(timeout 30 cat port)
        for host in 192.0.2.1 2001:db8::1; do for kind in SOCK_STREAM SOCK_DGRAM; do
            $far python3 ask.py $kind $host $port 1
        done; done
        echo > turn; wait $test; cat inside"""
    output, errors = project.finish(project.start("unshare", "-n", "bash", "-ec", script))
    assert output.split() == ["failed"] * 4 + ["1", "1", "b'2'", "b'2'", "101", "0", "b'x'", "failed", "b'x'"], errors
    assert 'allow_outside: ["192.0.2.2:7001", "192.0.2.2:7000"]' in errors


@pytest.mark.parametrize("verb", [["run", "--direct", "--", "true"], ["hunt"], ["check"]], ids=lambda verb: verb[0])
@pytest.mark.parametrize("gap", ["sockets", "files"])
def test_a_seal_with_a_gap_refuses_to_run_beside_the_real_cluster(project, cluster, verb, gap):
    runs(project, "", "wire: off\n" if gap == "sockets" else "")
    project.write("hunt.yaml", 'write: {http: "PUT /{value}"}\nread: {http: GET /}\nkeep: acknowledged\n')
    prefix = [*REFUSE, "unshare", *REFUSE, "landlock_create_ruleset=ENOSYS"] if gap == "files" else []
    errors = project.finish(project.start(*prefix, "supervisor", "run", "--", "true"))[1]
    assert errors.count("is not fully sealed") == 1
    cluster.do("up")
    errors = project.finish(project.start(*prefix, "supervisor", *verb), 4)[1]
    assert "could change your running cluster" in errors and "supervisor down --keep" in errors


@needs_root
@both_barriers
def test_an_ordinary_user_is_sealed(barrier):
    with tempfile.TemporaryDirectory(dir="/tmp") as top, socket.create_server(("127.0.0.1", 0)) as server:
        program, folder = shutil.copy(SUPERVISOR, top), Path(top, "project")
        for name in "project", ".cache":
            Path(top, name).mkdir()
        script = (
            f"touch ~/.cache/new; mktemp; touch ~/new; echo > /dev/tcp/127.0.0.1/{server.getsockname()[1]}; "
            f"exec {program} node-worker"
        )
        (folder / "node.sh").write_text(script)
        (folder / "cluster.yaml").write_text("nodes: 1\nworker: {command: [bash, ../node.sh]}\n")
        subprocess.run(["chown", "-R", "65534:65534", top], check=True)
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        environment = {"HOME": top, "PATH": "/usr/bin:/bin"}
        command = [*BARRIERS[barrier], *user, program, "run", "--", "true"]
        result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        assert result.returncode == 0 and f"write {top}/new" in result.stderr and "reach localhost" in result.stderr
        assert is_untouched(server) and not Path(top, "new").exists()
        assert Path(top, ".cache/new").exists() == (barrier == "landlock")


@pytest.mark.parametrize("entry", ["data", "5432", '"localhost:0"', '"http://example.com:80"', "[~]"])
def test_an_entry_that_is_neither_a_path_nor_an_address_is_refused(project, entry):
    project.write("cluster.yaml", f"allow_outside: {entry}\n")
    assert "expected a path such as ~/.m2" in run(project, code=4)
