"""An export behaves as the cluster does under `up`, or says what differs. Tests/Environments/engines runs the real engines."""

import json
import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest
import yaml

from cluster import REPOSITORY
from eventually import eventually

IMAGE = "--image", "server:1"
HARDENING = "runAsUser", "readOnlyRootFilesystem", "read_only", "cap_drop", "user:", "SystemCallFilter", "ProtectHome"
TARGETS = [["kubernetes", *IMAGE], ["compose", *IMAGE], ["systemd"]]


@pytest.fixture
def make(new_cluster):
    def make(command=("server",), worker=None, **keys):
        keys = {"template": "none", "worker": {"command": list(command), **(worker or {})}, **keys}
        return new_cluster("".join(f"{key}: {json.dumps(value)}\n" for key, value in keys.items()), base_port=4000)

    return make


def service(cluster):
    return yaml.safe_load(cluster.do("export", "compose", *IMAGE))["services"]["node-2"]


def sets(cluster):
    return [item["spec"] for item in yaml.safe_load_all(cluster.do("export", "kubernetes", *IMAGE)) if item["kind"] == "StatefulSet"]


def container(cluster):
    return sets(cluster)[0]["template"]["spec"]["containers"][0]


def notes(cluster, target="compose"):
    return cluster.run("export", target, *IMAGE * (target != "systemd")).stderr


class TestAddresses:
    @pytest.mark.parametrize(
        ("written", "exported"),
        [
            ("s --listen @ --advertise @", "s --listen 0.0.0.0:4002 --advertise node-2:4002"),
            ("s --listen \\\n  '@' --peer=@", "s --listen \\\n  '0.0.0.0:4002' --peer=node-2:4002"),
            ("BIND=@ ADVERTISED_LISTENERS=@ s", "BIND=0.0.0.0:4002 ADVERTISED_LISTENERS=node-2:4002 s"),
            ("echo listening; s @", "echo listening; s node-2:4002"),
            ("s --set listen=@,advertise=@", "s --set listen=node-2:4002,advertise=node-2:4002"),
        ],
    )
    def test_each_address_of_a_script_has_its_own_use(self, make, written, exported):
        assert service(make(["sh", "-c", written.replace("@", "127.0.0.1:{{port}}")]))["entrypoint"][-1] == exported

    @pytest.mark.parametrize(("option", "is_noted"), [("--address", True), ("--advertise", False), ("--listen", False)])
    def test_an_unclear_use_gets_a_note(self, make, option, is_noted):
        text = notes(make(["server", option, "127.0.0.1:{{port}}"]))
        assert ("its use is unclear; write 0.0.0.0 where the program listens, and {{host}}" in text) == is_noted

    def test_the_common_port_of_pods_gets_a_note(self, make):
        assert "PORT is 4000 in every pod" in notes(make(), "kubernetes")


class TestStop:
    # It blocks the signals and then waits for them, because a handler's exception is lost while Python finalises a file.
    SERVER = """
import os, signal, time
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})
open("started", "w").write(input())
signal.sigwait({signal.SIGINT, signal.SIGTERM})
while os.getppid() != 1:
    time.sleep(0.01)
open("saved", "w").close()
"""

    @pytest.mark.skipif(os.geteuid() != 0, reason="needs root, for a namespace of processes")
    @pytest.mark.parametrize("name", ["TERM", "INT"])
    @pytest.mark.guards_data
    def test_a_server_saves_after_its_start_script_has_exited(self, make, name):
        cluster = make(["../start"], stop={"signal": name})
        folder = cluster.directory / "data"
        folder.mkdir()
        (cluster.directory / "server.py").write_text(self.SERVER)
        script = cluster.directory / "start"
        # In the foreground, a shell would hold back SIGINT until its child has exited.
        script.write_text("#!/bin/bash\ntrap exit INT TERM\nenv --default-signal python3 ../server.py <&0 &\nwait\n")
        script.chmod(0o755)
        command = [word.replace("$$", "$") for word in service(cluster)["entrypoint"]]
        with subprocess.Popen(["unshare", "--pid", "--kill-child", *command], cwd=folder, stdin=subprocess.PIPE, text=True) as engine:
            try:
                print("typed", file=engine.stdin, flush=True)
                eventually(lambda: (folder / "started").exists() and (folder / "started").read_text() == "typed", "it has started")
                os.kill(int(Path(f"/proc/{engine.pid}/task/{engine.pid}/children").read_text()), signal.SIGTERM)
                assert engine.wait() == 0 and (folder / "saved").exists()
            finally:
                engine.kill()

    def test_outside_a_container_the_command_only_runs_the_program(self, make):
        command = [word.replace("$$", "$") for word in service(make(["sh", "-c", "echo $$"]))["entrypoint"]]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert int(process.stdout.read()) == process.pid

    @pytest.mark.parametrize(
        ("command", "has_shell"),
        [("env A=1 ../start.sh", True), ("npm start", True), ("nice bash -ec server", True), ("server --shell bash", False)],
    )
    def test_only_a_command_that_needs_a_shell_gets_one(self, make, command, has_shell):
        assert (service(make(command.split()))["entrypoint"][0] == "sh") == has_shell

    def test_a_plain_program_needs_no_shell_and_is_not_process_1(self, make):
        cluster = make(stop={"signal": "INT"})
        assert (service(cluster)["entrypoint"], service(cluster)["init"], service(cluster)["stop_signal"]) == (["server"], True, "SIGINT")
        assert sets(cluster)[0]["template"]["spec"]["shareProcessNamespace"]
        assert "build the image with STOPSIGNAL SIGINT" in notes(cluster, "kubernetes")


class TestHealth:
    def test_a_slow_program_is_killed_only_after_the_limits_of_the_user(self, make):
        assert not {"startupProbe", "livenessProbe"} & set(container(make()))
        probes = container(make(health={"startup": "300s", "timeout": "12s"}))
        for kind, seconds in [("startupProbe", 300), ("livenessProbe", 12)]:
            assert seconds <= (probes[kind]["failureThreshold"] - 1) * probes[kind]["periodSeconds"] < seconds + 5
        assert "TimeoutStartSec=infinity" in make().do("export", "systemd")

    def test_the_built_in_node_may_load_a_large_pool(self, make):
        node = container(make(["node-worker"]))
        assert "limits" not in node["resources"]
        assert node["startupProbe"]["failureThreshold"] * node["startupProbe"]["periodSeconds"] > 3600

    @pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM], ids=["tcp", "udp"])
    def test_the_check_of_a_script_finds_its_port(self, make, cluster, kind):
        port = cluster.port(1)
        _, *check = service(make(["../start.sh"], {"port": port}, hosts="separate"))["healthcheck"]["test"]
        with socket.socket(type=kind) as server:
            # A connection of an earlier test may still have this port.
            server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            assert subprocess.call(check) != 0
            server.bind(("127.0.0.1", port))
            if kind == socket.SOCK_STREAM:
                server.listen()
            assert subprocess.call(check) == 0

    def test_a_check_that_an_engine_lacks_gets_a_note(self, make):
        assert "Compose cannot tell when a node is ready" in notes(make())
        text = notes(make(health={"startup": "1m", "timeout": "1m"}))
        assert "health.startup: not exported" in text and "health.timeout: not exported" in text

    def test_a_note_says_which_part_of_a_setting_is_exported(self, make):
        cluster = make(health={"startup": "1m", "ready": ["check"]}, restart={"backoff": {"initial": "2s"}})
        assert service(cluster)["healthcheck"]["start_period"] == "60s" and "health.startup: Compose marks" in notes(cluster)
        assert "RestartSec=2s" in cluster.do("export", "systemd") and "restart.backoff: only `initial`" in notes(cluster, "systemd")


class TestUpdates:
    def test_kubernetes_leaves_sets_alone_that_would_all_restart_at_once(self, make):
        cluster = make(["server", "{{number}}"])
        assert [spec["updateStrategy"]["type"] for spec in sets(cluster)] == ["OnDelete"] * 3
        assert "does not restart these pods" in notes(cluster, "kubernetes")
        assert not any("updateStrategy" in spec for spec in sets(make(nodes=5, overrides={"node-5": {"env": {"A": "b"}}})))

    def test_a_setting_that_cannot_be_changed_later_gets_a_note(self, make):
        assert "mesh.start: Kubernetes refuses to add or remove this" in notes(make(mesh={"start": "in turn"}), "kubernetes")


@pytest.mark.parametrize("target", TARGETS, ids=lambda target: target[0])
class TestPrograms:
    def test_only_the_built_in_node_is_hardened(self, make, target):
        assert [word for word in HARDENING if word in make().do("export", *target)] == []
        assert [word for word in HARDENING if word in make(["node-worker"]).do("export", *target)] != []

    def test_the_place_of_the_files_is_named(self, make, target):
        assert "../ leads to" in make(["python3", "../node.py"]).run("export", *target).stderr
        assert "../" not in make().run("export", *target).stderr


def test_the_image_of_built_in_nodes_among_others_gets_a_note(make):
    cluster = make(["node-worker"], overrides={"node-3": {"command": ["server"]}})
    assert "node-1 and node-2: no registry has the built-in node's image node-worker:" in notes(cluster, "kubernetes")


class TestWarnings:
    def test_a_password_in_a_command(self, make):
        assert "--requirepass: the output contains its value" in notes(make(["sh", "-c", "redis-server --requirepass x"]))

    @pytest.mark.parametrize(("pool", "is_noted"), [('[{"genesis": 1}]', True), ("[\n]\n", False)])
    def test_the_first_transactions_of_a_template(self, cluster, pool, is_noted):
        (cluster.directory / "templates/node").mkdir(parents=True, exist_ok=True)
        (cluster.directory / "templates/node/transactions.json").write_text(pool)
        assert ("without its files transactions.json" in notes(cluster)) == is_noted

    def test_variables_that_a_script_expects_from_your_shell(self, make):
        script = 'for peer in $KNOWN_PEERS; do server "${KEY}" $ZONE $GIVEN $PORT $HOME $peer $1; done'
        cluster = make(["sh", "-c", script], {"env": {"GIVEN": "a"}}, health={"ready": ["sh", "-c", "check $PROBE"]})
        assert "KEY, ZONE and PROBE: used in a shell command" in notes(cluster) and "peer," not in notes(cluster)
        assert "shell command" not in notes(make(["server", "$KEY"]))

    def test_a_program_in_the_folder_of_a_node(self, make):
        assert "./start.sh: the node's folder starts empty" in notes(make(["./start.sh"]))

    @pytest.mark.parametrize(("each", "is_noted"), [("{{port}}", True), ("127.0.0.1:{{port}}", False)])
    def test_a_hook_with_ports_of_other_hosts(self, make, each, is_noted):
        cluster = make(hooks={"ready": ["join", "{{list.all}}"]}, lists={"all": {"each": each, "join": " "}})
        assert ("first add each node's host" in notes(cluster)) == is_noted

    def test_the_hook_of_the_redis_example_names_every_host(self, new_cluster):
        cluster = new_cluster((REPOSITORY / "Examples/redis-cluster/cluster.yaml").read_text(), base_port=4000)
        assert "redis://node-6:4006" in notes(cluster) and "first add each node's host" not in notes(cluster)

    def test_a_server_outside_the_cluster(self, make):
        assert "If it dials another server, write that server's host" in notes(make(["server", "--db", "127.0.0.1:5432"]))

    @pytest.mark.parametrize(("program", "is_noted"), [("server", True), ("etcd", False)])
    def test_where_to_listen_is_said_only_to_unknown_programs(self, make, program, is_noted):
        assert ("has to listen on 0.0.0.0" in notes(make([program]))) == is_noted

    def test_an_earlier_export_for_other_hosts(self, make, tmp_path):
        cluster, output = make(), ["--output", str(tmp_path / "units")]
        assert "earlier export" not in cluster.run("export", "systemd", *output).stderr
        later = cluster.run("export", "systemd", "--hosts", "a,b,c", *output)
        assert "units/mesh-nodes.target: left from an earlier export" in later.stderr

    def test_a_main_node_that_does_not_exist(self, make):
        assert "--main: there is no node-9" in make().run("export", "kubernetes", *IMAGE, "--main", "node-9").stderr
