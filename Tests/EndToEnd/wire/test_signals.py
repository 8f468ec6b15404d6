"""A signal interrupts only those calls of a program that it would interrupt without the wire."""

import json
import os
import platform
import pty
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT
from eventually import eventually
from processes import kill_and_wait

KERNEL = tuple(map(int, re.findall(r"\d+", platform.release())[:2]))
pytestmark = [
    pytest.mark.guards_data,
    pytest.mark.skipif(platform.machine() != "x86_64" or KERNEL >= (7, 4), reason="no signal guard here"),
]

SIGNALLED = [sys.executable, "-S", str(SUPPORT / "programs/signalled.py")]
SOURCES = ["timer", "children", "fork", "thread", "replaced", "debugger", "ignored", "waits"]
HANDLER = "signal.signal(signal.SIGALRM, lambda *_: None)"
TIMER = f"{HANDLER}; signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)"
#: Does what the C++ framework doctest does at a failed check, without leaving a core file.
BREAKS_IF_TRACED = (
    f"import resource, signal; resource.setrlimit(resource.RLIMIT_CORE, (0, 0)); {HANDLER}; "
    "is_traced = open('/proc/self/status').read().split('TracerPid:')[1].split()[0] != '0'; "
    "signal.raise_signal(signal.SIGTRAP) if is_traced else exit('1 check failed')"
)
#: Runs its first argument. The value v77 starts a timer, and is stored as often as the second argument says.
SERVER = """
import os, signal, socket, sys
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=512)
exec(sys.argv[1])
values = open("data").read().split() if os.path.exists("data") else []
while True:
    with server.accept()[0] as client:
        try:
            words = client.recv(99).decode().split()
            values += words[1:]
            if "v77" in words:
                signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
            for _ in range(int(sys.argv[2]) if "v77" in words else len(words[1:])):
                with open("data.new", "w") as file:
                    file.write(" ".join(values))
                os.replace("data.new", "data")
            client.sendall(" ".join(values * (words == ["list"]) + ["ok\\n"]).encode())
        except InterruptedError as error:
            print(error, flush=True)
            os._exit(1)
        except ConnectionError:
            pass
"""
HUNT = """
write: {line: "add {value}", yes: ok, timeout: 60s}
read: {line: list, yes: ok}
keep: ["true"]
never: {crash: true}
"""
CONNECTS = f"""
import os, signal, socket, sys
host, port = os.environ["SUPERVISOR_NODES"].rsplit(":", 1)
{TIMER}
for _ in range(int(sys.argv[1])):
    with socket.create_connection((host, int(port)), timeout=30) as client:
        client.sendall(b"list")
        assert client.makefile().read() == "ok\\n"
signal.setitimer(signal.ITIMER_REAL, 0)
"""


@pytest.fixture
def node(new_cluster):
    def make(command, config=""):
        usual = "nodes: 1\ntemplate: none\nmesh: {links: none}\n"
        return new_cluster(f"{usual}worker: {{command: {json.dumps(command)}}}\n{config}")

    return make


@pytest.fixture
def server(node):
    def make(setup="", config="", renames=1):
        cluster = node([sys.executable, "-S", "../server.py", setup or "pass", str(renames)], config)
        (cluster.directory / "server.py").write_text(SERVER)
        (cluster.directory / "hunt.yaml").write_text(HUNT)
        return cluster

    return make


def is_traced(pid):
    return "TracerPid:\t0\n" not in Path(f"/proc/{pid}/status").read_text()


@pytest.mark.parametrize("source", SOURCES)
def test_the_calls_of_a_node_are_undisturbed(node, source):
    config = "hosts: separate\npower_cuts: true\nrestart: {policy: never}\n" + "signal_guard: all\n" * (source == "thread")
    cluster = node(["sh", "-c", '"$@"; exit 1', "sh", *SIGNALLED, source, "300"], config)
    cluster.do("up", "--timeout", "55s")
    assert cluster.do("logs").endswith("undisturbed\n")


@pytest.mark.parametrize("source", SOURCES)
def test_the_calls_of_a_test_are_undisturbed(server, source, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    assert server().do("run", "--", *SIGNALLED, source, 300) == "undisturbed\n"


@pytest.mark.timeout(900)
@pytest.mark.parametrize("count", [2000, pytest.param(100_000, marks=pytest.mark.long)])
def test_every_connect_of_a_test_connects(server, count):
    server().do("run", "--", sys.executable, "-c", CONNECTS, count, timeout=800)


def test_a_failed_test_is_told_that_it_had_no_guard(server):
    cluster = server(config="signal_guard: off\n")
    # An interrupted call shows only when a later one arrives. On a busy machine, the timer could interrupt all later calls.
    ends_quietly = "import atexit, signal; atexit.register(signal.pthread_sigmask, signal.SIG_BLOCK, [signal.SIGALRM])"
    failed = cluster.run("run", "--", sys.executable, "-c", ends_quietly + CONNECTS, 1_000_000)
    assert failed.returncode != 0 and "failed with EINTR" in failed.stderr and "`signal_guard: off`" in failed.stderr
    assert "EINTR" not in cluster.run("run", "--", sys.executable, "-c", CONNECTS, 0).stderr


@pytest.mark.parametrize(("config", "renames", "code"), [("", 1000, 0), ("signal_guard: off\n", 1_000_000, 7)])
def test_a_hunt_accuses_nobody_of_an_interrupted_rename(server, config, renames, code):
    cluster = server(HANDLER, config, renames)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 1\n0ms write v77 at node-1 and wait\n500ms power node-1 for 10ms\n")
    hunt = cluster.run("hunt", "again", "--times", 1)
    assert hunt.returncode == code, hunt.stdout + hunt.stderr
    assert ("failed with EINTR" in hunt.stdout + hunt.stderr) == (code == 7)


@pytest.mark.parametrize(
    ("setup", "is_guarded"),
    [
        (TIMER, True),
        (HANDLER, False),
        ("signal.signal(signal.SIGTERM, lambda *_: sys.exit()); signal.signal(signal.SIGHUP, print)", False),
        (f"{TIMER}; signal.alarm(0); server.close(); os.execv(sys.executable, [sys.executable, sys.argv[0], 'print(1)', '1'])", False),
    ],
)
def test_only_a_program_that_signals_itself_is_kept_from_debuggers(server, setup, is_guarded):
    cluster = server(f"{setup}; print(1)")
    cluster.do("up")
    eventually(lambda: cluster.do("logs").endswith("1\n"), "the program has its handlers")
    assert is_traced(cluster.node(1)["pid"]) == is_guarded


#: Attaches to the process that its argument names, as a debugger does, or asks that executable for the first node's.
DEBUGGER = """
import ctypes, json, subprocess, sys
PTRACE_SEIZE = 0x4206
if sys.argv[1].isdigit(): pid = int(sys.argv[1])
else: pid = json.loads(subprocess.check_output([sys.argv[1], "status", "--json"]))["nodes"][0]["guarded_pid"]
sys.exit(ctypes.CDLL(None).ptrace(PTRACE_SEIZE, pid, None, None) != 0)
"""
REAPER = "signal.signal(signal.SIGCHLD, lambda *_: None)"


def test_status_names_the_way_by_which_a_debugger_gets_a_guarded_node(server):
    cluster = server(REAPER, "health: {ready: [grep, -q, handles, node.log]}\n")
    (cluster.directory / "server.py").write_text(SERVER.replace("exec(sys.argv[1])", "exec(sys.argv[1]); print('handles', flush=True)"))
    cluster.do("up")
    pid = cluster.node(1)["pid"]
    assert f"supervisor exec node-1 gdb -p {pid}" in cluster.do("status", 1)
    assert "gdb" not in cluster.do("status")
    assert subprocess.run([sys.executable, "-c", DEBUGGER, str(pid)], check=False).returncode == 1
    cluster.do("exec", 1, sys.executable, "-c", DEBUGGER, pid)
    assert cluster.node(1)["pid"] == pid and "gdb" not in cluster.do("status", 1)
    cluster.do("down")
    cluster.do("run", "--", sys.executable, "-c", DEBUGGER, SUPERVISOR)


def test_a_failed_test_hears_of_eintr_only_if_there_was_one(server):
    failed = server(config="signal_guard: off\n").run("run", "--", sys.executable, "-c", f"import signal; {HANDLER}; exit(3)")
    assert failed.returncode == 3 and "EINTR" not in failed.stderr


@pytest.mark.parametrize("wrapper", [[], ["sh", "-c", '"$@"; exit 1', "sh"]], ids=["directly", "below a script"])
def test_a_test_that_takes_the_guard_for_a_debugger_is_told_of_the_guard(server, wrapper):
    command = ["run", "--", *wrapper, sys.executable, "-c", BREAKS_IF_TRACED]
    said = server().run(*command).stderr
    assert "died of SIGTRAP while the supervisor was tracing it" in said and "`signal_guard: off`" in said
    assert "1 check failed" in server(config="signal_guard: off\n").run(*command).stderr


@pytest.mark.parametrize(
    "program",
    ["signal.raise_signal(signal.SIGTRAP)", f"{HANDLER}; signal.signal(signal.SIGTRAP, print); signal.raise_signal(signal.SIGTRAP); raise SystemExit(1)"],
    ids=["not traced", "caught"],
)
def test_the_guard_is_not_blamed_for_another_sigtrap(server, program):
    failed = server().run("run", "--", sys.executable, "-S", "-c", f"import resource, signal; resource.setrlimit(resource.RLIMIT_CORE, (0, 0)); {program}")
    assert failed.returncode != 0 and "signal_guard" not in failed.stderr


@pytest.mark.parametrize("wrapper", [[], ["sh", "-c", '"$@"; exit 1', "sh"]], ids=["directly", "below a script"])
def test_the_exit_of_a_node_that_takes_the_guard_for_a_debugger_names_the_guard(node, wrapper):
    cluster = node([*wrapper, sys.executable, "-c", BREAKS_IF_TRACED], "signal_guard: all\nrestart: {policy: never}\n")
    said = cluster.run("up").stderr
    assert "SIGTRAP while the supervisor was tracing it" in said and "`signal_guard: off`" in said


def test_a_passed_test_is_told_of_a_shortened_write(server):
    program = (
        "import os, signal; from subprocess import PIPE, Popen; signal.signal(signal.SIGIO, print); "
        "child = Popen(['cat'], stdin=PIPE, stdout=PIPE); Popen(['head', '-c1'], stdin=child.stdout, stdout=PIPE); "
        "os.write(child.stdin.fileno(), bytes(1 << 22))"
    )
    passed = server().run("run", "--", sys.executable, "-c", program)
    assert passed.returncode == 0 and "fewer bytes than it asked for" in passed.stderr


def test_a_write_that_tracing_has_shortened_is_named(server):
    cluster = server(
        "from subprocess import PIPE, Popen; signal.signal(signal.SIGIO, print); child = Popen(['cat'], stdin=PIPE, stdout=PIPE); "
        "Popen(['head', '-c1'], stdin=child.stdout, stdout=PIPE); os.write(child.stdin.fileno(), bytes(1 << 22))"
    )
    cluster.do("up")
    eventually(lambda: "fewer bytes than it asked for" in str(cluster.status()["interruptions"]), "status names the write")


def test_so_is_a_shortened_write_to_a_terminal(server):
    cluster = server(
        "from subprocess import PIPE, Popen; signal.signal(signal.SIGIO, print); screen, terminal = os.openpty(); "
        "Popen(['head', '-c1'], stdin=screen, stdout=PIPE); os.write(terminal, bytes(1 << 22))"
    )
    cluster.do("up")
    eventually(lambda: "fewer bytes than it asked for" in str(cluster.status()["interruptions"]), "status names the write")


def test_a_guarded_node_pauses_exits_and_outlives_its_daemon_like_any_other(server):
    cluster = server(f"{TIMER}; signal.signal(signal.SIGUSR1, lambda *_: os._exit(9)); print(os.getpid())")
    cluster.do("up")

    def guarded():
        pid = cluster.node(1)["pid"]
        return pid if cluster.do("logs").endswith(f" {pid}\n") and is_traced(pid) else None

    pid = eventually(guarded, "the node is guarded")
    cluster.do("pause", 1)
    # The timer's signal stays pending only while the process stands still.
    eventually(lambda: "ShdPnd:\t0000000000002000" in Path(f"/proc/{pid}/status").read_text(), "the node has stopped")
    cluster.do("resume", 1)
    os.kill(pid, signal.SIGUSR1)
    eventually(lambda: cluster.restarts() == 1, "the node has restarted")
    assert cluster.node(1)["last_exit"]["code"] == 9
    pid = eventually(guarded, "the next process is guarded")
    os.kill(int(Path(f"/proc/{pid}/stat").read_text().split()[3]), signal.SIGKILL)
    eventually(lambda: not is_traced(pid), "the guard has ended with the daemon")
    cluster.do("up")
    assert cluster.node(1)["pid"] == pid


@pytest.mark.parametrize("policy", ["on", "off"])
def test_a_takeover_is_blamed_only_if_it_has_ended_a_guard(server, policy):
    cluster = server("signal.signal(signal.SIGIO, print); print('EINTR')", f"signal_guard: {policy}\n")
    cluster.do("up")
    eventually(lambda: "EINTR" in cluster.do("logs"), "the program has its handler")
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    cluster.do("up")
    assert ("the daemon was restarted" in str(cluster.status()["interruptions"])) == (policy == "on")


def test_ctrl_z_stops_a_guarded_command_after_its_handler(server):
    program = f"""
import os, signal
{HANDLER}
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTSTP])
print("begun", flush=True)
signal.sigwait([signal.SIGTSTP])
signal.raise_signal(signal.SIGALRM)
print("handled", flush=True)
os.kill(os.getpid(), signal.SIGSTOP)
"""
    keyboard, terminal = pty.openpty()
    shell = ["env", "--default-signal", "setsid", "--ctty", "bash", "-mc", '"$@"; echo stopped; fg >&2', "bash"]
    command = server().command("run", "--", sys.executable, "-c", program)
    with subprocess.Popen(shell + command, stdin=terminal, stderr=terminal, stdout=subprocess.PIPE, text=True) as job:
        try:
            assert job.stdout.readline() == "begun\n"
            os.write(keyboard, b"\x1a")
            assert job.communicate(timeout=60)[0] == "handled\nstopped\n" and job.returncode == 0
        finally:
            os.close(keyboard)
            os.close(terminal)
