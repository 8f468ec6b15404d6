"""Programs that run by hand, and fail because of the wire or the health probe; and programs that simply end."""

from __future__ import annotations

import subprocess
import sys

import pytest

from eventually import eventually
from examples import require

ONE_RESTART = "restart: {limit: {count: 1, within: 30s}}\n"
PRELUDE = "import ctypes, json, os, select, socket, sys, threading, time\nport = int(os.environ['PORT'])\n"
LISTEN = "listener = socket.create_server(('127.0.0.1', port))\n"


def python(own_program, program: str, config: str = ""):
    worker = f"worker: {{command: ['{sys.executable}', main.py]}}\nmesh: {{links: none}}\n"
    return own_program(worker + config, {"main.py": PRELUDE + program + "\n"})


# The wire

RING = "ctypes.CDLL(None).syscall(425, 8, ctypes.create_string_buffer(120))"
needs_ring = pytest.mark.skipif(
    subprocess.run([sys.executable, "-c", f"import ctypes; exit({RING} < 0)"]).returncode != 0, reason="no io_uring here"
)


@needs_ring
@pytest.mark.parametrize("end", ["sys.exit('cannot make the event loop')", "raise OSError(38, 'no ring')", "os._exit(1)"])
def test_a_refused_io_uring_is_named_in_whatever_words_the_program_fails(own_program, end):
    cluster = python(own_program, f"if {RING} < 0: {end}\n{LISTEN}select.select([], [], [])", ONE_RESTART)
    said = cluster.run("up", 2).stderr
    assert "it tried to use io_uring, which the supervisor blocks" in said and "`wire: off`" in said
    cluster.do("down")
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write("wire: off\n")
    cluster.do("up", 2)


def test_the_wire_is_not_blamed_for_a_call_that_was_never_made(own_program):
    assert "wire" not in python(own_program, "sys.exit('io_uring: not implemented')", ONE_RESTART).run("up", 2).stderr


def test_a_refusal_of_sudo_is_explained(own_program):
    cluster = python(own_program, """sys.exit('sudo: The "no new privileges" flag is set')""", ONE_RESTART)
    assert "sudo and other setuid programs do not work while `wire` is on" in cluster.run("up", 2).stderr


# The health probe

GREETED = "json.loads(listener.accept()[0].makefile().readline())"
QUICK = "health: {interval: 100ms, timeout: 2s}\n"


@pytest.mark.parametrize(
    "program",
    [
        f"threading.Thread(target=lambda: {GREETED}).start()\nthreading.Event().wait()",
        f"select.select([listener], [], [])\n{GREETED}",
        f"listener.settimeout(600)\n{GREETED}",
        f"listener.settimeout(600)\nthreading.Thread(target=lambda: {GREETED}).start()",
    ],
)
def test_a_program_that_waits_for_connections_gets_none_from_the_probe(own_program, program):
    cluster = python(own_program, LISTEN + program, QUICK)
    cluster.do("up", 1)
    eventually(lambda: cluster.node(1)["uptime_seconds"] > 2, "it was looked at many times")
    assert cluster.do("logs") == "" and cluster.restarts() == 0


def test_without_a_deadline_not_even_a_busy_program_gets_one(own_program):
    program = f"while not select.select([listener], [], [], 0)[0]: time.sleep(0.05)\n{GREETED}"
    cluster = python(own_program, LISTEN + program, "health: {interval: 100ms}\n")
    cluster.do("up", 1)
    eventually(lambda: cluster.node(1)["uptime_seconds"] > 4, "it was looked at many times")
    assert cluster.do("logs") == "" and cluster.restarts() == 0


def assert_probe_is_named_and_then_stays_away(cluster, error: str) -> None:
    cluster.run("up", 1)

    def has_recovered() -> bool:
        node = cluster.node(1)
        return node["restarts"] > 0 and node["state"] == "ready" and node["uptime_seconds"] > 3

    eventually(has_recovered, "the second process lasts", within=40)
    status = cluster.do("status")
    assert cluster.restarts() == 1 and error in cluster.do("logs")
    assert "health check, which had just connected to the program without sending anything" in status and "check: none" in status


@pytest.mark.parametrize("start", ["serve()", "threading.Thread(target=serve).start(); threading.Event().wait()"])
def test_a_program_that_the_probe_ends_or_cripples(own_program, start):
    serve = f"def serve():\n    while not select.select([listener], [], [], 0)[0]: time.sleep(0.05)\n    {GREETED}\n"
    cluster = python(own_program, LISTEN + serve + start, "health: {interval: 100ms, timeout: 3s}\n")
    assert_probe_is_named_and_then_stays_away(cluster, "JSONDecodeError")


BUSY_JAVASCRIPT = """
require('net').createServer((client) => client.on('end', () => JSON.parse('')).resume()).listen(process.env.PORT, '127.0.0.1');
(function work() { setImmediate(work); })();
"""


def test_the_same_in_javascript(own_program):
    require("node")
    cluster = own_program("worker: {command: [node, main.js]}\nhealth: {timeout: 1m}\n", {"main.js": BUSY_JAVASCRIPT})
    assert_probe_is_named_and_then_stays_away(cluster, "SyntaxError")


def test_the_probe_is_not_blamed_for_a_crash_before_the_first_accept(own_program):
    program = LISTEN + "while not select.select([listener], [], [], 0)[0]: time.sleep(0.05)\n1 / 0"
    said = python(own_program, program, QUICK + "restart: {policy: never}\n").run("up", 1).stderr
    assert "ZeroDivisionError" in said and "health check, which had just" not in said


# Ends without an error


def test_a_program_that_goes_into_the_background_is_told_so(own_program):
    detach = "done, ready = os.pipe()\nif os.fork(): os.read(done, 1); os._exit(0)\nos.setsid(); os.write(ready, b'.')\n"
    cluster = python(own_program, LISTEN + detach + "time.sleep(600)", ONE_RESTART)
    for said in (cluster.run("up", 2).stderr, cluster.do("status")):
        assert "went into the background" in said and "crash" not in said


def test_up_does_not_wait_for_a_program_that_has_ended_for_good(own_program):
    result = python(own_program, "print('done')", "restart: {policy: on-failure}\n").run("up", 2)
    assert result.returncode == 1 and "node-2 is stopped:\n    ended by itself" in result.stderr


def test_an_end_after_the_start_is_explained(own_program):
    program = LISTEN + "while not os.path.exists('../end'): select.select([], [], [], 0.05)"
    cluster = python(own_program, program, "restart: {policy: on-failure}\n")
    cluster.do("up", 1)
    (cluster.directory / "end").touch()
    cluster.do("wait", "--state", "stopped")
    assert cluster.node(1)["last_exit"]["summary"] == "ended by itself, without an error"
    assert "restart.policy" not in cluster.node(1)["last_exit"]["advice"]


def test_check_does_not_look_for_the_reason_of_code_0_in_the_log(cluster):
    cluster.folder(1).mkdir()
    (cluster.folder(1) / "main.py").write_text("print('settings read')\n")
    said = " ".join(cluster.run("check").stdout.split())
    assert "The program ends without an error." in said and "in the foreground" in said and "say why" not in said


@pytest.mark.parametrize(
    ("line", "config", "is_blamed"),
    [
        ("bind: Interrupted system call", "", True),
        ("Error: connect EINTR", "", True),
        ("cannot reintroduce the peer", "", False),
        ("bind: Interrupted system call", "wire: off\n", False),
    ],
)
def test_an_interrupted_call_is_explained_under_the_wire(own_program, line, config, is_blamed):
    worker = "restart: {policy: never}\nworker: {command: [sh, run.sh]}"
    cluster = own_program(config + worker, {"run.sh": f"echo '{line}'; exit 1"})
    cluster.run("up", 1)
    assert ("fails with EINTR" in cluster.node(1)["last_exit"].get("advice", "")) == is_blamed
