"""A test cannot reach the user's own cluster, whatever address its nodes give it."""

import errno
import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from cluster import REPOSITORY, SUPERVISOR

#: Tells a client the port that it believes it has, over TCP and UDP, and leaves a file for each write.
NODE = """
import os, socket, threading
port = int(os.environ["PORT"])
def answer(request):
    if request == b"write": open("written", "w").close()
    return f"{port} {os.getcwd()}".encode()
def datagrams(server):
    while True:
        request, client = server.recvfrom(99)
        server.sendto(answer(request), client)
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", port))
threading.Thread(target=datagrams, args=[udp], daemon=True).start()
listener = socket.create_server(("127.0.0.1", port))
while True:
    with listener.accept()[0] as link:
        if request := link.recv(99): link.sendall(answer(request))
"""
#: Asks a node for its port, writes there, and returns the folder of the node that has answered.
CLIENT = """
import os, socket, sys
def ask(port, request, kind=socket.SOCK_STREAM):
    with socket.socket(type=kind) as link:
        link.settimeout(30)
        link.connect(("127.0.0.1", int(port)))
        link.send(request)
        return link.recv(999).decode().split(" ", 1)
def follow(port, kind=socket.SOCK_STREAM):
    return ask(ask(port, b"leader", kind)[0], b"write", kind)[1]
if __name__ == "__main__":
    port = os.environ["SUPERVISOR_NODES"].split(",")[0].split(":")[1]
    print(follow(port), follow(port, socket.SOCK_DGRAM))
"""
needs_redis = pytest.mark.skipif(not shutil.which("redis-server"), reason="Redis is not installed")


@pytest.fixture
def redirecting(project):
    project.write("node.py", NODE)
    project.write("client.py", CLIENT)
    project.write("cluster.yaml", f"nodes: 1\nmesh: {{links: none}}\nworker: {{command: [{sys.executable}, -S, ../node.py]}}\n")
    return project


def is_written(project):
    return (project.directory / "node-1/written").exists()


def run_pytest(project, tests, *wrapper, code=0):
    project.write("test_mine.py", tests)
    return project.finish(project.start(*wrapper, "pytest", "-q", "-Werror"), code)[0]


@pytest.mark.parametrize("is_up", [True, False])
@pytest.mark.guards_data
def test_a_redirect_leads_to_the_copy(redirecting, cluster, is_up):
    if is_up:
        cluster.do("up")
    folders = redirecting.run("python3 client.py; echo $SUPERVISOR_CLUSTER/node-1")[0].split()
    assert len(folders) == 3 and len(set(folders)) == 1
    assert not is_written(redirecting)


def test_direct_translates_nothing(redirecting, cluster):
    cluster.do("up")
    redirecting.run("python3 client.py", "--direct")
    assert is_written(redirecting)


def test_a_node_that_only_the_users_cluster_has_is_refused(redirecting, cluster):
    cluster.do("up", "2")
    port = cluster.status()["nodes"][1]["port"]
    errors = redirecting.run(f"! python3 -c 'import client; client.follow({port})'")[1]
    assert "ConnectionRefusedError" in errors and f"port {port} was refused" in errors


def test_io_uring_is_refused_only_beside_the_users_cluster(redirecting, cluster):
    # Without parameters, a kernel that has io_uring answers with EFAULT.
    redirecting.write("ring.py", "import ctypes; ctypes.CDLL(None, use_errno=True).syscall(425, 1, 0); print(ctypes.get_errno())")
    plain = subprocess.run([sys.executable, redirecting.directory / "ring.py"], capture_output=True, text=True).stdout
    assert redirecting.run("python3 ring.py") == (plain, "")
    cluster.do("up")
    output, errors = redirecting.run("python3 ring.py")
    assert int(output) == errno.ENOSYS and "is not allowed to use io_uring while your own cluster" in errors


def test_the_command_keeps_its_own_ports_and_the_machines(redirecting, cluster):
    cluster.do("up")
    redirecting.write(
        "own.py",
        """import socket
server = socket.create_server(("127.0.0.1", 0))
port = server.getsockname()[1]
server.close()
server = socket.create_server(("127.0.0.1", port))
assert f":{port:04X} " in open("/proc/net/tcp").read()
assert socket.create_connection(("localhost", port)).getpeername() == ("127.0.0.1", port)
""",
    )
    assert redirecting.run("python3 own.py") == ("", "")


def test_verbs_below_the_filter_intercept_their_own_nodes(redirecting, cluster):
    cluster.do("up")
    script = """umask 027; ulimit -Sn 1099; mkdir below; cd below
        echo input | supervisor -C .. run -- bash -c 'python3 ../client.py; cat; umask; ulimit -Sn; pwd >&7' 7>&1
        supervisor exec 1 sh -c 'exit 7' || echo $?; echo $SUPERVISOR_CLUSTER"""
    output, errors = redirecting.run(script)
    inner, _, *rest, outer = output.split()
    assert rest == ["input", "0027", "1099", str(redirecting.directory / "below"), "7"]
    assert not inner.startswith(outer) and errors == "" and not is_written(redirecting)


@pytest.mark.parametrize("name", ["TERM", "KILL"])
def test_a_signal_ends_a_verb_below_the_filter(redirecting, name):
    script = f"""mkfifo events; supervisor status --watch --json >events & exec <events; read -r _
        kill -{name} $!; cat >/dev/null; wait $! || echo $?"""
    assert redirecting.run(script)[0] == f"{128 + signal.Signals['SIG' + name]}\n"


def test_a_socket_belongs_to_the_test_while_the_supervisor_holds_a_duplicate(redirecting):
    # The process that answers the fixture's calls is younger than pytest, and has each socket for a moment.
    tests = """
import socket
from client import ask

def test_answers(cluster):
    for _ in range(500):
        ask(cluster.node(1).port, b"leader", socket.SOCK_DGRAM)
"""
    assert "1 passed" in run_pytest(redirecting, tests)


@pytest.mark.parametrize("wrapper", [[], ["supervisor", "run", "--"]], ids=["plain", "below run"])
@pytest.mark.guards_data
def test_the_fixture_leads_python_and_its_children_to_their_copy(redirecting, cluster, wrapper):
    cluster.do("up")
    tests = """
import concurrent.futures, os, socket, subprocess, sys, pytest, mesh_supervisor
from client import follow

early = concurrent.futures.ThreadPoolExecutor(1)
early.submit(int).result()
before = dict(os.environ)

@pytest.mark.parametrize("round", [1, 2])
def test_one(cluster, round):
    node = cluster.node(1)
    assert follow(node.port) == follow(node.port, socket.SOCK_DGRAM) == str(node.directory)
    assert early.submit(follow, node.port).result() == str(node.directory)
    assert subprocess.check_output([sys.executable, "client.py"], text=True).split() == [str(node.directory)] * 2

def test_two_at_once(cluster):
    with mesh_supervisor.Cluster() as second:
        for node in [cluster.node(1), second.node(1)] * 2:
            assert follow(node.port) == str(node.directory)
    assert os.environ["SUPERVISOR_CLUSTER"] == str(cluster.directory)

def test_afterwards():
    assert os.environ.get("SUPERVISOR_CLUSTER") == before.get("SUPERVISOR_CLUSTER")
"""
    assert "4 passed" in run_pytest(redirecting, tests, *wrapper)
    assert not is_written(redirecting)


@pytest.mark.guards_data
def test_a_script_of_a_test_acts_on_the_copy(project, mesh):
    tests = "import os\ndef test(cluster):\n    assert os.system('supervisor remove 3') == 0 and len(cluster.nodes) == 2\n"
    run_pytest(project, tests)
    assert len(mesh.status()["nodes"]) == 3


@pytest.mark.guards_data
def test_a_verb_without_the_variables_of_its_test_spares_the_users_cluster(project, mesh):
    down = 'env -i "$(command -v supervisor)" down'
    assert "would act on your own cluster" in project.run(down, code=1)[1]
    run_pytest(project, f"import os\ndef test(cluster):\n    assert os.system({down!r}) != 0\n")
    assert mesh.status()["mesh"]["formed"]


@pytest.mark.guards_data
def test_what_a_test_leaves_running_does_not_reach_the_users_cluster(redirecting, cluster):
    cluster.do("up")
    tests = """
import subprocess, sys, client
def test_leaves_a_child(cluster):
    global child
    announced = client.ask(cluster.node(1).port, b"leader")[0]
    script = f"import client; input(); client.follow({announced})"
    child = subprocess.Popen([sys.executable, "-c", script], stdin=-1, stderr=-1)

def test_after_the_cluster():
    assert b"ConnectionRefusedError" in child.communicate(b"\\n")[1]
"""
    run_pytest(redirecting, tests)
    assert not is_written(redirecting)


def test_the_fixture_refuses_where_it_cannot_translate(redirecting, cluster):
    redirecting.write("conftest.py", "import sys\nsys.modules['ctypes'] = None\n")
    tests = "import pytest\ndef test(cluster): pass\n@pytest.mark.cluster(options=['--direct'])\ndef test_insists(cluster): pass\n"
    assert "2 passed" in run_pytest(redirecting, tests)
    cluster.do("up")
    report = run_pytest(redirecting, "", code=1)
    assert "1 passed, 1 error" in report and "could change your running cluster" in report and "down --keep" in report


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
@pytest.mark.guards_data
def test_a_program_that_cannot_be_read_does_not_reach_the_users_cluster(redirecting):
    redirecting.write("hidden.py", "import ctypes, runpy\nctypes.CDLL(None).prctl(4, 0)\nrunpy.run_path('client.py', run_name='__main__')\n")
    script = f"""{SUPERVISOR} up >&2; trap '{SUPERVISOR} down >&2' EXIT
        {SUPERVISOR} run -- python3 client.py >/dev/null; ! {SUPERVISOR} run -- python3 hidden.py; ! test -e node-1/written"""
    without_rights = ["setpriv", "--bounding-set=-sys_ptrace,-sys_admin", "--inh-caps=-all"]
    errors = redirecting.finish(redirecting.start(*without_rights, "bash", "-ec", script))[1]
    assert "cannot see which addresses it connects to" in errors


def test_names_of_separate_hosts_lead_to_the_copy(project):
    project.write("cluster.yaml", "hosts: separate\nnodes: 2\nworker: {command: [sleep, '600']}\nhealth: {check: none}\nmesh: {links: none}\n")
    found, nodes = project.run("python3 -c 'import socket; print(socket.gethostbyname(\"node-2\"))'; echo $SUPERVISOR_NODES")[0].split()
    assert nodes.split(",")[1].startswith(found + ":")


def beside_own_cluster(project, cluster, ask_own, tests):
    cluster.do("up", "--timeout", "90s")
    before = cluster.do("exec", "1", "sh", "-c", ask_own)
    assert "1 passed" in run_pytest(project, tests)
    assert cluster.do("exec", "1", "sh", "-c", ask_own) == before


@needs_redis
@pytest.mark.guards_data
def test_redis_cluster_beside_the_users(project, cluster):
    # A port in cluster.yaml keeps `run` from moving the nodes.
    port = cluster.base_port + 1
    project.write("cluster.yaml", (REPOSITORY / "Examples/redis-cluster/cluster.yaml").read_text().replace("name: redis-cluster", f"name: redis-{port}"))
    tests = """
import pytest, redis
@pytest.mark.cluster(options=["--timeout=90s"])
def test(cluster):
    with redis.RedisCluster("127.0.0.1", cluster.node(1).port) as client:
        client.flushall()
        assert all(client.set(key, "test") for key in "abcdef")
        assert client.get("mine") is None
"""
    beside_own_cluster(project, cluster, "redis-cli -c -p $PORT set mine 1 nx >/dev/null; for key in mine a b c; do redis-cli -c -p $PORT get $key; done", tests)


@needs_redis
@pytest.mark.guards_data
def test_sentinel_beside_the_users(project, cluster):
    master = cluster.base_port + 1
    project.write(
        "cluster.yaml",
        f"""nodes: 2
template: none
mesh: {{links: none}}
worker: {{command: [redis-server, --port, "{{{{port}}}}"]}}
overrides:
  node-2:
    command: [sh, -c, "echo sentinel monitor main 127.0.0.1 {master} 1 > s.conf; exec redis-server s.conf --sentinel --port {{{{port}}}}"]
""",
    )
    tests = """
import redis
def test(cluster):
    sentinel = redis.Sentinel([("127.0.0.1", cluster.node(2).port)])
    with sentinel.sentinels[0], sentinel.master_for("main") as master, redis.Redis(port=cluster.node(1).port) as own:
        master.flushall()
        master.set("a", "test")
        assert own.keys() == [b"a"]
"""
    beside_own_cluster(project, cluster, "redis-cli -p $PORT set mine $$ nx >/dev/null; redis-cli -p $PORT mget mine a", tests)


@pytest.mark.skipif(not shutil.which("etcdctl"), reason="etcd is not installed")
@pytest.mark.guards_data
def test_etcd_beside_the_users(project, cluster):
    shutil.copy(REPOSITORY / "Examples/etcd/cluster.yaml", project.directory)
    tests = """
import json, subprocess
def etcdctl(endpoint, *words):
    return subprocess.check_output(["etcdctl", "--endpoints", endpoint, "-w", "json", *words])
def test(cluster):
    members = json.loads(etcdctl(cluster.node(1).address_of("client"), "member", "list"))["members"]
    urls = sorted(url for member in members for url in member["clientURLs"])
    assert urls == [f"http://{node.address_of('client')}" for node in cluster.nodes]
    for url in urls:
        etcdctl(url, "put", "a", "test")
"""
    beside_own_cluster(project, cluster, "etcdctl get --prefix ''", tests)


def test_a_copy_that_never_gets_ready_names_the_translation(project, cluster):
    wait = """until grep -q ":$(printf %04X $PORT) 00000000:0000 0A" /proc/net/tcp; do sleep 0.1; done"""
    project.write("node.py", NODE)
    project.write("cluster.yaml", f"nodes: 1\nmesh: {{links: none}}\nworker: {{command: [python3, ../node.py]}}\nhealth: {{ready: [sh, -c, {json.dumps(wait)}]}}\n")
    assert "ss, lsof and /proc/net" in project.run("true", "--timeout=3s", code=5)[1]
    project.run("true", "--free-ports")


@pytest.mark.skipif(os.geteuid() != 0, reason="a network of its own needs root")
def test_a_server_on_another_machine_is_named(redirecting):
    dial = "import socket\ndatabase = socket.socket()\ndatabase.setblocking(False)\ndatabase.connect_ex(('10.77.0.2', 5432))\n"
    (redirecting.directory / "node.py").write_text(dial + NODE)
    # The route leads into the loopback, so that the node's packets cannot leave this network.
    script = "ip link set lo up && ip route add 10.77.0.0/24 dev lo && exec supervisor run -- true"
    errors = redirecting.finish(redirecting.start("unshare", "--net", "sh", "-c", script))[1]
    assert "node-1 tried to reach 10.77.0.2:5432" in errors
