"""A program's calls on files return the same whatever we intercept, until its disk fails."""

import json
import socket
import sys
from contextlib import closing

import pytest

from cluster import SUPPORT, Cluster
from control import Control

pytestmark = pytest.mark.guards_data

COMMAND = json.dumps([sys.executable, "-S", str(SUPPORT / "programs/file_calls.py")])
CONFIG = f"nodes: 1\ntemplate: none\nmesh: {{links: none}}\nworker: {{command: {COMMAND}}}\n"
#: The targets and single calls of file_calls.py that a failing disk refuses. All others behave as without it.
ERRORS = {
    **dict.fromkeys(["empty", "watched", "nameless", "sparse", "half reserved"], "ENOSPC"),
    **dict.fromkeys(["short append", "O_APPEND", "RWF_APPEND", "RWF_SYNC at the end", "zero range"], "ENOSPC"),
    **dict.fromkeys(["synchronous", "RWF_DSYNC in place", "fsync", "fdatasync", "msync", "asynchronous sync"], "EIO"),
}


def ask(cluster, expression):
    with socket.create_connection(("127.0.0.1", cluster.port(1)), 120) as link, link.makefile() as answer:
        link.sendall(f"{expression}\n".encode())
        text = answer.read()
    assert text, cluster.logs()
    return json.loads(text)


def post(cluster, target):
    with Control(cluster.directory) as control:
        status, answer = control.ask("POST", f"/v1/{target}")
    assert status == 200, answer


def assert_same(expected, found):
    assert {name: (one, found[name]) for name, one in expected.items() if one != found[name]} == {}


@pytest.fixture(scope="module")
def unobserved(tmp_path_factory):
    with closing(Cluster(tmp_path_factory.mktemp("off") / "mesh", CONFIG + "wire: off\n")) as cluster:
        cluster.do("up")
        transcript = ask(cluster, "transcript()")
    assert len(transcript) > 300
    return transcript


@pytest.mark.parametrize(
    ("config", "reset"),
    [("wire: off", None), ("power_cuts: true", None), ("", "files=true"), ("", "errors=true")],
    ids=["off", "power", "traps", "errors"],
)
def test_every_call_returns_the_same_even_under_a_timer(new_cluster, unobserved, config, reset):
    cluster = new_cluster(f"{CONFIG}{config}\n")
    cluster.do("up")
    if reset:
        post(cluster, f"reset?{reset}")
    assert_same(unobserved, ask(cluster, "transcript()"))
    assert_same(unobserved, ask(cluster, "transcript(timer_seconds=0.001)"))


def test_a_failing_disk_refuses_every_write_that_needs_space_or_a_sync(new_cluster, unobserved):
    cluster = new_cluster(CONFIG)
    cluster.do("up")
    post(cluster, "reset?errors=true")
    ask(cluster, "prepare()")
    post(cluster, "nodes/1/disk?fail=true")
    found = ask(cluster, "write_all()")

    def expected(name):
        usual, error = unobserved[name], ERRORS.get(name.split(":")[0])
        if name.startswith("FICLONE") and (usual["result"] == 0 or found[name]["result"] == "ENOSPC"):
            error = "ENOSPC"  # only some file systems can clone
        # A write through mapped memory cannot be refused.
        return usual | {"result": error, "after": usual["after" if name == "msync" else "before"]} if error else usual

    assert_same({name: expected(name) for name in found}, found)
    assert ask(cluster, "call('syncfs', source)") == "EIO"
    assert ask(cluster, "socket.socket(type=socket.SOCK_DGRAM).sendto(b'a', server.getsockname())") == 1
    assert ask(cluster, "WAYS['write'](TARGETS['watched'](), 1)") == "ENOSPC"
    post(cluster, "nodes/1/disk?fail=false")
    assert ask(cluster, "WAYS['write'](new(), 1)") == 1
