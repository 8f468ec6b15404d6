"""CPython's own tests of system calls give the same results under `run` and in a hunt's copy as without the supervisor."""

import json
import subprocess

import pytest

from cluster import Cluster
from hosts import only_loopback

PYTHON = "/usr/bin/python3"
SECONDS = 1500
pytestmark = [pytest.mark.long, pytest.mark.timeout(2 * SECONDS)]

#: Runs its arguments at the write of the story, so that the suite gets the filter of that life.
NODE = """
import os, socket, subprocess, sys
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        request = client.recv(99)
        if b"v77" in request:
            subprocess.run(sys.argv[1:], stdin=subprocess.DEVNULL)
        if request:
            client.sendall(b"ok\\n")
"""
HUNT = f"""
write: {{line: "put {{value}}", yes: ok, timeout: {SECONDS}s}}
read: {{command: [echo, v0]}}
keep: ["true"]
settle: 100ms
"""
#: The faults come after the suite. They make the life suspend every call that it can.
STORY = "nodes 1\n0ms write v77 at node-1 and wait\n10ms disk-error node-1 for 10ms\n30ms power node-1 for 10ms\n"
#: Saves the outcomes of a module's tests. CPython's own runner writes no report once a test has failed.
RUNNER = """
import importlib, json, os, sys, tempfile, unittest
# The address of a Unix socket needs a short path.
folder = tempfile.TemporaryDirectory()
os.chdir(folder.name)
from test import support
support.use_resources = []
module = importlib.import_module("test." + sys.argv[1])
# Vsock does not stay inside a network namespace.
for name in [name for name in vars(module) if "VSOCK" in name and "Test" in name]:
    delattr(module, name)
# This test has a race of its own: one thread may close the socket before the other has asked for its address.
if sys.argv[1] == "test_socket":
    del module.NetworkConnectionAttributesTest.testSourceAddress
result = unittest.TextTestRunner(verbosity=2).run(unittest.defaultTestLoader.loadTestsFromModule(module))
outcomes = {kind: sorted({test.id() for test, _ in getattr(result, kind)}) for kind in ("errors", "failures", "skipped")}
with open(sys.argv[2], "w") as file:
    json.dump(outcomes | {"count": result.testsRun}, file)
"""


@pytest.mark.parametrize("module", ["test_eintr", "test_socket", "test_os", "test_subprocess"])
def test_the_results_are_the_same(tmp_path, module):
    def suite(name):
        return [PYTHON, str(tmp_path / "runner.py"), module, str(tmp_path / name)]

    def start(name, command):
        with (tmp_path / f"{name}.log").open("w") as log:
            return subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    (tmp_path / "runner.py").write_text(RUNNER)
    command = json.dumps([PYTHON, "../node.py", *suite("copy")])
    config = f"nodes: 1\ntemplate: none\nhealth: {{check: none}}\nworker: {{command: {command}}}\nallow_outside: {tmp_path}\n"
    cluster = Cluster(tmp_path / "mesh", config)
    (cluster.directory / "hunt").mkdir()
    for name, text in {"node.py": NODE, "hunt.yaml": HUNT, "hunt/1.story": STORY}.items():
        (cluster.directory / name).write_text(text)
    commands = {
        "plain": suite("plain"),
        "run": cluster.command("run", "--", *suite("run")),
        "copy": cluster.command("hunt", "again", "--times", 1),
    }
    processes = []
    try:
        for name, command in commands.items():
            with only_loopback():
                processes.append(start(name, command))
        for process in processes:
            process.wait(SECONDS)
    finally:
        for process in processes:
            process.terminate()
        cluster.close()
    plain, run, copy = (json.loads((tmp_path / name).read_text()) for name in commands)
    assert plain["count"] > 2 * len(plain["errors"] + plain["failures"] + plain["skipped"])
    assert run == plain
    assert copy == plain
