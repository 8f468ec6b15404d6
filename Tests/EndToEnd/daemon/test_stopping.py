"""`stop.timeout` belongs to all processes of a node, however its first one has started them."""

from __future__ import annotations

import json
import re
import resource
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from eventually import eventually
from processes import command_line, kill_and_wait

#: Keeps a diary outside the cluster's directory, where a copy may write too. After the stop signal it saves, which takes until the file `go` exists.
SERVER = """
import os, signal, socket, time
home = os.environ["DIARY"]
def note(text):
    with open(home + "/diary", "a") as diary: diary.write(text + "\\n")
def stop(*_):
    note("asked")
    while not os.path.exists(home + "/go"): time.sleep(0.01)
    time.sleep(0.1)
    print("goodbye", flush=True)
    note("saved")
    os._exit(0)
signal.signal(signal.SIGTERM, stop)
with open(home + "/pid", "w") as file: file.write(str(os.getpid()))
note("started")
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True: server.accept()[0].close()
"""

#: Start scripts that die of the stop signal at once.
WRAPPERS = {
    "child": "$SERVER; :",
    "own group": "bash -c 'set -m; $SERVER & wait'; :",
    "own session, no marker": "env -u SUPERVISOR_NODE setsid $SERVER & wait",
    "no parent": "setsid --fork $SERVER; exec sleep 1000",
    "no marker": "env -u SUPERVISOR_NODE $SERVER; :",
}

Start = Callable[..., Cluster]


@pytest.fixture
def wrapped(new_cluster: Callable[..., Cluster], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Makes a cluster of one server behind a start script."""
    monkeypatch.setenv("DIARY", str(tmp_path))
    opening = f"allow_outside: {tmp_path}\n"

    def make(script: str = WRAPPERS["child"], timeout: str = "50s") -> Cluster:
        command = json.dumps(["sh", "-c", script.replace("$SERVER", f"{sys.executable} ../server.py")])
        cluster = new_cluster(f"nodes: 1\ntemplate: none\nworker: {{command: {command}}}\nstop: {{timeout: {timeout}}}\n" + opening)
        (cluster.directory / "server.py").write_text(SERVER)
        return cluster

    yield make
    (tmp_path / "go").touch()


def diary(cluster: Cluster) -> list[str]:
    return (cluster.directory.parent / "diary").read_text().split()


def let_save(cluster: Cluster) -> None:
    (cluster.directory.parent / "go").touch()


def server(cluster: Cluster) -> int:
    return int((cluster.directory.parent / "pid").read_text())


@contextmanager
def while_saving(cluster: Cluster, *verb: str) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a verb until the start script is dead, and the server is saving."""
    script = cluster.node(1)["pid"]
    with subprocess.Popen(cluster.command(*verb)) as command:
        try:
            eventually(lambda: "asked" in diary(cluster) and not command_line(script), "only the server is left")
            assert cluster.node(1)["state"] == "stopping"
            yield command
        finally:
            let_save(cluster)


@pytest.mark.parametrize("script", WRAPPERS.values(), ids=WRAPPERS.keys())
@pytest.mark.guards_data
def test_a_successor_starts_only_when_the_server_has_saved(wrapped: Start, script: str) -> None:
    cluster = wrapped(script)
    cluster.do("up")
    with while_saving(cluster, "restart", "1") as command:
        assert diary(cluster) == ["started", "asked"]
    assert command.returncode == 0
    assert diary(cluster) == ["started", "asked", "saved", "started"]
    assert "goodbye" in cluster.do("logs")


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
@pytest.mark.parametrize("before", ["status", "pause all"])
def test_no_sigcont_follows_the_stop_signal(wrapped: Start, tmp_path: Path, before: str) -> None:
    """LeakSanitizer suspends the threads of a program that exits, and waits for ever if a SIGCONT discards its SIGSTOP."""
    cluster = wrapped("exec $SERVER")
    trace = ["strace", "-f", "-o", str(tmp_path / "trace"), "-e", "trace=kill,pidfd_send_signal", "-e", "signal=none"]
    let_save(cluster)
    with subprocess.Popen([*trace, *cluster.command("up")], stdout=subprocess.PIPE) as tracer:
        try:
            tracer.stdout.readline()
            cluster.do(*before.split())
            cluster.do("stop", 1)
        finally:
            cluster.down()
    signals = re.findall(r"SIG(?:CONT|TERM)", (tmp_path / "trace").read_text())
    assert signals[-2:] == ["SIGCONT", "SIGTERM"] and diary(cluster) == ["started", "asked", "saved"]


def test_an_adopted_server_is_stopped_as_it_was_started(wrapped: Start) -> None:
    cluster = wrapped()
    cluster.do("up")
    eventually(lambda: "start_ticks" in (cluster.directory / ".supervisor/state.json").read_text(), "it is recorded")
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("stop: {", "stop: {signal: HUP, "))
    cluster.do("up")
    let_save(cluster)
    cluster.do("restart", 1)
    assert diary(cluster) == ["started", "asked", "saved", "started"]
    cluster.do("stop", 1)
    assert cluster.node(1)["last_exit"]["signal"].endswith("HUP"), "its successor follows the file"


@pytest.mark.parametrize("verb", ["stop 1", "remove 1", "down", "down --keep"])
@pytest.mark.guards_data
def test_a_verb_returns_when_the_server_has_saved(wrapped: Start, verb: str) -> None:
    cluster = wrapped()
    cluster.do("up")
    let_save(cluster)
    cluster.do(*verb.split())
    assert diary(cluster) == ["started", "asked", "saved"]


@pytest.mark.guards_data
def test_run_lets_the_server_save(wrapped: Start) -> None:
    cluster = wrapped()
    let_save(cluster)
    cluster.do("run", "--", "true")
    assert diary(cluster) == ["started", "asked", "saved"]


@pytest.mark.guards_data
def test_the_hunt_s_restart_lets_the_server_save(wrapped: Start) -> None:
    cluster = wrapped(f"PORT=0 $SERVER & until grep -qs . $DIARY/diary; do sleep 0.05; done; {SUPERVISOR} node-worker; :")
    let_save(cluster)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 1\n1s restart node-1\n3s write v1 at node-1\n")
    cluster.do("hunt", "again", "--times", 1)
    assert "asked saved started" in " ".join(diary(cluster))


@pytest.mark.parametrize("script", [WRAPPERS["child"], WRAPPERS["no parent"]])
def test_the_timeout_kills_what_is_left(wrapped: Start, script: str) -> None:
    cluster = wrapped(script, timeout="300ms")
    cluster.do("up")
    assert "may not have saved its data" in cluster.run("stop", 1).stderr
    assert not command_line(server(cluster))
    assert "node-1: killed: did not exit within 300 ms" in cluster.do("events")


@pytest.mark.parametrize("verb", [["restart", "1"], ["down", "--keep"]])
def test_other_verbs_warn_of_the_timeout(wrapped: Start, verb: list[str]) -> None:
    cluster = wrapped(timeout="300ms")
    cluster.do("up")
    assert "raise stop.timeout" in cluster.run(*verb).stderr


def test_kill_ends_the_wait(wrapped: Start) -> None:
    cluster = wrapped()
    cluster.do("up")
    with while_saving(cluster, "stop", "1") as command:
        cluster.do("kill", 1)
        assert command.wait() == 0
    assert diary(cluster) == ["started", "asked"]


def test_a_parent_decides_when_its_detached_child_stops(wrapped: Start) -> None:
    cluster = wrapped("setsid $SERVER & trap 'sleep 0.3; echo parent >> $DIARY/diary; exit' TERM; wait")
    cluster.do("up")
    let_save(cluster)
    cluster.do("stop", 1)
    assert diary(cluster) == ["started", "parent", "asked", "saved"]


@pytest.mark.parametrize("script", [WRAPPERS[name] for name in ["child", "own session, no marker", "no parent"]])
def test_a_crash_of_the_script_takes_the_server_along_at_once(wrapped: Start, script: str) -> None:
    cluster = wrapped(script)
    cluster.do("up")
    old = server(cluster)
    kill_and_wait(cluster.node(1)["pid"])
    eventually(lambda: diary(cluster) == ["started", "started"], "a successor starts")
    assert not command_line(old)


def test_pause_reaches_a_detached_server(wrapped: Start) -> None:
    cluster = wrapped(WRAPPERS["no parent"])
    cluster.do("up")
    status = Path(f"/proc/{server(cluster)}/status")
    cluster.do("pause", 1)
    eventually(lambda: "(stopped)" in status.read_text(), "the server is suspended")
    cluster.do("resume", 1)
    eventually(lambda: "(stopped)" not in status.read_text(), "the server runs again")


@pytest.mark.parametrize(
    ("script", "verb", "next_verb"),
    [("child", "stop", "up"), ("child", "restart", "up"), ("child", "stop", "down"), ("no marker", "stop", "down")],
)
@pytest.mark.guards_data
def test_the_next_daemon_waits_too(wrapped: Start, script: str, verb: str, next_verb: str) -> None:
    cluster = wrapped(WRAPPERS[script])
    cluster.do("up")
    daemon, state = cluster.status()["supervisor"]["pid"], cluster.directory / ".supervisor/state.json"
    with while_saving(cluster, verb, "1"):
        if verb == "stop":
            eventually(lambda: json.loads(state.read_text())["nodes"][0]["intent"] == "stopped", "the stop is recorded")
        kill_and_wait(daemon)
        with subprocess.Popen(cluster.command(next_verb)) as command:
            eventually(lambda: cluster.run("events").stdout.count("node-1: stopping") == 2, "the stop goes on")
            let_save(cluster)
    assert command.returncode == 0
    # Only a restart is not recorded, so that the signal comes again.
    entries = ["started", "asked"] + ["asked"] * (verb == "restart") + ["saved"] + ["started"] * (next_verb == "up")
    assert diary(cluster) == entries


@pytest.mark.guards_data
def test_down_with_few_open_files_waits_too(wrapped: Start) -> None:
    cluster = wrapped()
    cluster.do("up")
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    let_save(cluster)
    subprocess.run(
        cluster.command("down"), check=True, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (30, 30))
    )
    assert diary(cluster) == ["started", "asked", "saved"]


@pytest.mark.parametrize("script", [WRAPPERS["child"], WRAPPERS["own group"]])
@pytest.mark.guards_data
def test_a_daemon_that_loses_its_folder_waits_too(wrapped: Start, script: str) -> None:
    cluster = wrapped(script)
    cluster.do("up")
    let_save(cluster)
    shutil.rmtree(cluster.directory / ".supervisor")
    eventually(lambda: not cluster.processes(), "the cluster has ended")
    assert diary(cluster) == ["started", "asked", "saved"]
