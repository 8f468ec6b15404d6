"""An export behaves as the cluster does under `up`, or says what differs. Tests/Environments/engines runs the real engines."""

import json
import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest
import yaml

from eventually import eventually

IMAGE = "--image", "server:1"


@pytest.fixture
def make(new_cluster):
    def make(command=("server",), worker=None, **keys):
        keys = {"template": "none", "worker": {"command": list(command), **(worker or {})}, **keys}
        return new_cluster("".join(f"{key}: {json.dumps(value)}\n" for key, value in keys.items()), base_port=4000)

    return make


def service(cluster):
    return yaml.safe_load(cluster.do("export", "compose", *IMAGE))["services"]["node-2"]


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


class TestHealth:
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


class TestWarnings:
    def test_an_earlier_export_for_other_hosts(self, make, tmp_path):
        cluster, output = make(), ["--output", str(tmp_path / "units")]
        assert "earlier export" not in cluster.run("export", "systemd", *output).stderr
        later = cluster.run("export", "systemd", "--hosts", "a,b,c", *output)
        assert "units/mesh-nodes.target: left from an earlier export" in later.stderr
