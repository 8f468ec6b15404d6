"""`supervisor run`: a command with a temporary cluster."""

import json
import os
import pty
import re
import shutil
import signal
import sys
from urllib.request import urlopen

import pytest

from cluster import REPOSITORY
from eventually import eventually

#: Answers with its folder and with the port that it believes it has.
SERVER = """
import http.server, os, signal, socket, socketserver
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(f"HTTP/1.0 200 OK\\r\\n\\r\\n{os.getcwd()} {os.environ['PORT']}".encode())
signal.signal(signal.SIGUSR1, lambda *_: (print("asked to stop", flush=True), os._exit(0)))
host = os.environ.get("LISTEN", "127.0.0.1")
socketserver.TCPServer.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
socketserver.TCPServer.allow_reuse_address = True
socketserver.TCPServer((host, int(os.environ["PORT"])), Handler).serve_forever()
"""
PEERS = "lists: {peers: {each: '{{port}}'}}\n"
HOLD = "echo $SUPERVISOR_CLUSTER $SUPERVISOR_NODES; read -r _ || true"


def use_server(project, more="", worker=""):
    project.write("server.py", SERVER)
    command = f"[{sys.executable}, -S, ../server.py]"
    project.write("cluster.yaml", f"nodes: 2\nmesh: {{links: none}}\nworker: {{command: {command}{worker}}}\n{more}\n")


def get(address):
    with urlopen(f"http://{address}/", timeout=20) as answer:
        return answer.read().decode().split()


def test_verbs_and_socket_reach_the_copy_from_anywhere(project, mesh):
    script = """cd /; supervisor add >&2; supervisor partition 1 2-6 >&2
        curl -sf --unix-socket $SUPERVISOR_SOCKET localhost/v1/status | jq -c .; echo $SUPERVISOR_NODES
        supervisor -C $OLDPWD status --json | jq '.nodes | length'; supervisor down"""
    status, addresses, own_count = project.run(script, "5")[0].splitlines()
    status = json.loads(status)
    assert status["mesh"]["links_cut"] == 5
    assert addresses.split(",") == [f"127.0.0.1:{node['port']}" for node in status["nodes"][:5]]
    assert own_count == "3"
    assert mesh.status()["mesh"]["links"] == 3


@pytest.mark.guards_data
def test_a_verb_after_the_run_spares_the_users_cluster(project, mesh):
    project.environment["SUPERVISOR_CLUSTER"] = project.run("echo $SUPERVISOR_CLUSTER")[0].strip()
    assert "is gone" in project.finish(project.start("supervisor", "down"), code=3)[1]
    assert mesh.status()["mesh"]["formed"]


def test_nested_run_and_hunt_start_from_the_project(project):
    project.write("1.story", "nodes 2\n0ms pause node-2 for 50ms\n1ms write v1 at node-1\n")
    count = "supervisor status --json | jq '.nodes | length'"
    script = f"supervisor run -- {count}; {count}; supervisor hunt again 1.story --times 1 >&2"
    assert project.run(script, "1")[0] == "3\n1\n"


@pytest.mark.parametrize("setting", ["hosts: shared", "hosts: separate", "wire: off"])
@pytest.mark.guards_data
def test_eight_run_and_fail_at_once_beside_the_users_cluster(project, cluster, setting):
    use_server(project, setting, ", port: 8080" if "separate" in setting else "")
    if setting != "wire: off":
        cluster.do("up")
    runs = [project.start_script(f"{HOLD}; exit 9", "--timeout=90s") for _ in range(8)]
    for directory, addresses in [run.stdout.readline().split() for run in runs]:
        assert [get(address)[0] for address in addresses.split(",")] == [f"{directory}/node-{n}" for n in (1, 2)]
    for run in runs:
        print(file=run.stdin, flush=True)
    named = {project.finish(run, code=9)[1].split()[-1] for run in runs}
    assert len(named) == 8
    assert named == {str(page.parent) for page in project.directory.glob("failed-runs/*/run.html")}


@pytest.mark.parametrize(
    ("setting", "worker", "options", "is_translated"),
    [
        ("", "", [], True),
        ("", ", env: {LISTEN: '::1'}", [], True),
        ("", "", ["--free-ports"], False),
        (PEERS, "", [], False),
        (PEERS + "overrides: {node-1: {port: 8080}}", "", [], True),
        ("hosts: separate", "", [], False),
        ("wire: off", "", [], False),
    ],
)
def test_addresses_hold_after_restart_add_and_in_exec(project, setting, worker, options, is_translated):
    use_server(project, setting, worker)
    script = f"""supervisor restart 1 >&2; supervisor add >&2
        supervisor exec 2 sh -c 'curl -sf localhost:$PORT' | grep -q $SUPERVISOR_CLUSTER/node-2
        supervisor status --json | jq -j '.nodes[2] | "\\(.host):\\(.port) "'; {HOLD}"""
    run = project.start_script(script, *options)
    added, directory, addresses = run.stdout.readline().split() or project.finish(run)
    for number, address in enumerate([*addresses.split(","), added], 1):
        folder, port = get(address)
        assert folder == f"{directory}/node-{number}"
        assert address.endswith(f":{port}") != is_translated
    project.finish(run)


def test_restart_policy_and_stop_signal_are_the_users(project):
    use_server(project, "restart: {policy: never}\nstop: {signal: USR1}")
    script = "supervisor kill 1; supervisor wait --node 1 --state failed; supervisor stop 2; supervisor logs 2"
    assert "asked to stop" in project.run(script)[0]


@pytest.mark.skipif(not shutil.which("etcdctl"), reason="etcd is not installed")
@pytest.mark.parametrize("source", [REPOSITORY / "Examples/etcd", REPOSITORY / "Examples/RealBugs/etcd-serializable"], ids=["separate", "shared"])
@pytest.mark.guards_data
def test_the_minority_of_etcd_catches_up(project, source):
    shutil.copy(source / "cluster.yaml", project.directory)
    script = """IFS=, read -r one _ three <<<$SUPERVISOR_NODES_CLIENT; export ETCDCTL_API=3
        supervisor partition 1,2 3 >&2
        until etcdctl --endpoints=$one --command-timeout=1s put k v >&2; do :; done
        echo "cut off: $(etcdctl --endpoints=$three get k --consistency=s)"
        supervisor heal >&2
        until etcdctl --endpoints=$three --command-timeout=1s get k --print-value-only; do :; done"""
    assert project.run(script)[0] == "cut off: \nv\n"


@pytest.mark.skipif(not shutil.which("redis-server"), reason="Redis is not installed")
def test_the_redirects_of_redis_lead_to_the_copy(project):
    shutil.copy(REPOSITORY / "Examples/redis-cluster/cluster.yaml", project.directory)
    script = "for key in a b c; do redis-cli -c -u redis://${SUPERVISOR_NODES%%,*} incr $key; done"
    assert project.run(script)[0] == "1\n" * 3


def test_streams_descriptors_and_arguments_are_the_commands(project):
    line = """supervisor run 1 --timeout 1m sh -c 'cat; echo "$@" >&7; echo error >&2' sh -- --help 7>&1"""
    assert project.finish(project.start("bash", "-c", line), stdin="input\n") == ("input\n-- --help\n", "error\n")
    assert os.listdir(project.directory) == ["cluster.yaml"]


@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        (["--", "no-such-command"], 127, "command not found"),
        (["npm test"], 127, "supervisor run -- npm test"),
        (["make && make test"], 127, "supervisor run -- sh -c 'make && make test'"),
        (["DEBUG=1", "make"], 127, "-- env DEBUG=1 make"),
        (["--", "./cluster.yaml"], 126, "not an executable"),
        (["--", "sh", "-c", "kill -9 $$"], 137, "sh exited with 137"),
        (["--", "sh", "-c", "supervisor down; exit 8"], 8, "No logs were kept"),
        (["--", "sh", "-c", "kill -9 $(supervisor status --json | jq .supervisor.pid); exit 8"], 8, "run.html are in"),
        (["--output", "cluster.yaml", "--", "sh", "-c", "exit 8"], 8, "Cannot keep the logs"),
        (["--", "supervisor", "ui"], 1, "has no live page"),
        (["3"], 2, "did you mean up?"),
        (["0", "--", "true"], 2, "from 1 to"),
    ],
)
def test_exit_codes(project, words, code, text):
    assert text in project.finish(project.start("supervisor", "run", *words), code)[1]


@pytest.mark.guards_data
def test_a_plain_script_gets_its_arguments_and_variables_byte_for_byte(project):
    project.write("plain", 'printf %s "$1$LATIN" | od -An -tx1')
    (project.directory / "plain").chmod(0o755)
    line = "LATIN=$'\\xe4' supervisor run 1 -- ./plain $'\\xff'"
    assert project.finish(project.start("bash", "-c", line))[0].split() == ["ff", "e4"]
    assert project.run("supervisor exec 1 $PWD/plain a", "1")[0].split() == ["61"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount /proc")
def test_a_process_that_proc_hides_does_not_end_the_search_for_leftovers(project):
    script = """mount -t proc -o hidepid=1 proc /proc
        setpriv --regid 61200 --clear-groups --bounding-set=-all --inh-caps=-all \\
            supervisor run 1 -- sh -c 'trap "" TERM; sleep 600 >&- 2>&- & echo $!'"""
    left = project.finish(project.start("unshare", "--mount", "sh", "-ec", script))[0].strip()
    assert not os.path.exists(f"/proc/{left}")


def test_ctrl_z_does_not_stop_a_job_without_a_shell(project):
    keyboard, terminal = pty.openpty()
    command = "env --default-signal setsid --ctty supervisor run 1 -- sh -c".split() + ["echo begun; read -r _"]
    run = project.start(*command, stdin=terminal)
    try:
        assert run.stdout.readline() == "begun\n"
        os.write(keyboard, b"\x1a\n")
        assert run.wait(60) == 0
    finally:
        run.kill()
        os.close(keyboard)
        os.close(terminal)


def test_a_failure_shows_and_keeps_the_logs_and_the_page(project):
    errors = project.run("""supervisor send '{"said":"hello"}'; supervisor wait --converged; exit 42""", code=42)[1]
    folder = project.directory / "failed-runs/1"
    assert errors.endswith(f" {folder}\n")
    for node in ("node-1", "node-2", "node-3"):
        shown = re.search(f"the log of {node} ends with:\n    (.+)", errors)[1]
        assert shown in (folder / f"{node}.log").read_text()
    page = json.loads(re.search(r'id="run">([^<]*)', (folder / "run.html").read_text())[1])
    assert "hello" in json.dumps(page["messages"])


@pytest.mark.parametrize(("end", "timeout", "code"), [("exit 3", "60s", 1), ("exec sleep 600", "2s", 5)])
def test_a_cluster_that_never_forms(project, end, timeout, code):
    project.write("cluster.yaml", f"restart: {{policy: never}}\nworker: {{command: [sh, -c, 'echo no luck; {end}']}}\n")
    output, errors = project.run("echo ran", "1", "--timeout", timeout, code=code)
    assert output == ""
    assert "the command has not run" in errors and "no luck" in errors
    assert "no luck" in (project.directory / "failed-runs/1/node-1.log").read_text()


@pytest.mark.parametrize(("kill", "before"), [(None, ""), (os.kill, ""), (os.killpg, ""), (os.kill, "supervisor down")])
def test_nothing_outlives_it(project, kill, before):
    script = f"""{before}
        (env -i setsid sh -c 'trap "" TERM; echo detached; sleep 600' &); sleep 600 & read -r _ || true"""
    run = project.start_script(script, start_new_session=True)
    assert run.stdout.readline() == "detached\n"
    if kill:
        kill(run.pid, signal.SIGKILL)
        project.wait_until_nothing_is_left()
    project.finish(run, -signal.SIGKILL if kill else 0)
    project.wait_until_nothing_is_left()


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_a_signal_reaches_the_command_while_the_cluster_runs(project, name):
    script = f"trap 'supervisor wait && exit 33' {name}; echo ready; sleep 600 & wait"
    run = project.start("env", "--default-signal", "supervisor", "run", "--", "bash", "-c", script)
    run.stdout.readline()
    run.send_signal(signal.Signals[name])
    project.finish(run, 33)


def test_a_server_under_a_wrapper_gets_sigterm(project):
    script = """(trap : TERM; sh -c 'trap "echo cleaned; exit" TERM; echo ready; while :; do sleep 600 & wait; done'; :) &
        read -r _ || true"""
    run = project.start_script(script)
    assert run.stdout.readline() == "ready\n"
    assert project.finish(run)[0] == "cleaned\n"


def test_the_keys_of_a_terminal(project):
    project.write(
        "keys.py",
        """from signal import *
pthread_sigmask(SIG_BLOCK, [SIGINT, SIGCONT])
print("got", input("line? "))
sigwait([SIGCONT])
print("resumed")
print("sender", sigwaitinfo([SIGINT]).si_pid, "again", sigtimedwait([SIGINT], 0.2))
exit(130)
""",
    )
    keyboard, terminal = pty.openpty()
    command = "env --default-signal HISTFILE= setsid --ctty bash --norc -i".split()
    shell = project.start(*command, stdin=terminal, stdout=terminal, stderr=terminal)

    def press(keys, expected):
        os.write(keyboard, keys.encode())
        shown = b""
        while expected.encode() not in shown:
            shown += os.read(keyboard, 4096)

    try:
        press("supervisor run -- python3 keys.py\n", "line? ")
        press("hello\n", "got hello")
        press("\x1a", "Stopped")
        press("fg\n", "resumed")
        press("\x03", "sender 0 again None")
        press("echo code $?\n", "code 130")
    finally:
        os.close(keyboard)
        os.close(terminal)
        eventually(lambda: shell.poll() is not None, "the shell exits")
    assert not (project.directory / "failed-runs").exists()
