"""The wheel's fixture `cluster`, in a pytest of the user's."""

import os
import signal

import pytest

TESTS = """
import pytest
from urllib.request import urlopen
from mesh_supervisor import SupervisorError

@pytest.mark.cluster(nodes=4)
def test_verbs(cluster):
    assert len(cluster.nodes) == 4 and cluster.status()["name"] == "mine" and cluster.socket.is_socket()
    node = cluster.node(2)
    for verb, state in [(cluster.stop, "stopped"), (cluster.start, "ready"), (cluster.pause, "paused"), (cluster.resume, "ready")]:
        verb(2)
        cluster.eventually(lambda: cluster.status()["nodes"][1]["state"] == state)
    answers = [True, False]
    assert cluster.eventually(lambda: answers.pop() or pytest.fail("not yet"))
    cluster.kill(node)
    cluster.wait()
    assert cluster.status()["nodes"][1]["restarts"] == 1
    assert b'"node-2"' in urlopen(f"http://{node.address}/status").read()
    with pytest.raises(SupervisorError, match="there is no node-9"):
        cluster.stop(9)

def test_fails(cluster):
    cluster.eventually(lambda: 1 / 0, timeout=0.1)

@pytest.mark.xfail
def test_is_known_to_fail(cluster):
    assert False

@pytest.mark.cluster(directory="wrong")
def test_never_starts(cluster):
    pass
"""


def test_reports_under_xdist(project):
    for folder in ("tests", "wrong"):
        (project.directory / folder).mkdir()
    project.write("cluster.yaml", "name: mine\n")
    project.write("wrong/cluster.yaml", "nodez: 3\n")
    project.write("tests/test_mine.py", TESTS)
    report = project.finish(project.start("pytest", "-n2", "--strict-markers", "--junitxml=report.xml"), code=1)[0]
    assert "1 failed, 1 passed, 1 xfailed, 1 error" in report, report
    assert "its last call raised ZeroDivisionError" in report and "nodez" in report
    (folder,) = project.directory.glob("failed-runs/*")
    assert sorted(os.listdir(folder)) == ["node-1.log", "node-2.log", "node-3.log", "run.html"]
    assert (folder / "node-3.log").read_text().splitlines()[0] in report
    assert str(folder) in report and str(folder) in (project.directory / "report.xml").read_text()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGINT])
def test_the_cluster_ends_with_pytest_although_a_fork_lives_on(project, number):
    test = "import os\ndef test(cluster):\n    print('forked') if os.fork() else os.chdir('/')\n    input()\n    os._exit(0)\n"
    project.write("test_mine.py", test)
    process = project.start("env", "--default-signal", "pytest", "-qs")
    assert process.stdout.readline() == "forked\n"
    assert project.leftovers()
    process.send_signal(number)
    project.wait_until_nothing_is_left()
    process.communicate("\n")


def run_tests(project, text, *options, code):
    project.write("test_mine.py", text)
    return project.finish(project.start("pytest", "-Werror", *options), code)[0]


CRASHING = """
import os, signal, pytest, mesh_supervisor

def crash(cluster):
    os.kill(cluster.status()["nodes"][0]["pid"], signal.SIGKILL)
    cluster.eventually(lambda: cluster.status()["nodes"][0]["restarts"])

def test_lenient(cluster): crash(cluster)

@pytest.mark.cluster(fail_on_crash=True)
@pytest.mark.cluster(1, options="--output artifacts")
def test_strict(cluster): crash(cluster)

@pytest.fixture(scope="module")
def shared():
    with mesh_supervisor.Cluster() as cluster:
        yield cluster

@pytest.mark.cluster(fail_on_crash=True)
def test_guilty(shared): crash(shared)
def test_innocent(shared): pass
"""


@pytest.mark.parametrize("workers", ["-n0", "-n1"])
def test_a_crash_is_shown_for_its_test_and_fails_it_on_request(project, workers):
    report = run_tests(project, CRASHING, workers, code=1)
    assert "2 failed, 2 passed in" in report, report
    assert "test_mine.py::test_lenient\n  node-1 has crashed" in report
    assert "FAILED test_mine.py::test_strict" in report and "FAILED test_mine.py::test_guilty" in report
    kept = {str(log.parent.relative_to(project.directory)) for log in project.directory.glob("*/*/node-1.log")}
    assert kept == {"failed-runs/test_lenient-1", "artifacts/test_strict-1", "failed-runs/test_guilty-1"}


def test_a_warning_of_run_is_shown_once_although_the_tests_pass(project):
    project.write("cluster.yaml", "nodes: 1\nwire: off\nworker: {env: {A: b}}\n")
    report = run_tests(project, "def test_1(cluster): pass\ndef test_2(cluster): pass\n", "-qq", code=0)
    assert report.count("is not fully sealed") == 1 and "test_1 and 1 more" in report


def test_mocks_do_not_cost_the_report(project):
    tests = """
import pytest
def test_first(cluster, monkeypatch):
    for name in ["subprocess.run", "subprocess.Popen", "time.sleep", "json.loads", "tempfile.mkdtemp"]:
        monkeypatch.setattr(name, None)
    cluster.eventually(lambda: not cluster.status(), timeout=0.1)
def test_second(): pass
"""
    report = run_tests(project, tests, code=1)
    assert "1 failed, 1 passed" in report and "did not hold" in report and "run.html are in" in report


def test_a_failure_inside_with_keeps_the_logs_and_pwd_is_the_project(project):
    project.write("cluster.yaml", "nodes: 1\nworker: {env: {HERE: '${PWD}'}}\n")
    (project.directory / "tests").mkdir()
    project.write(
        "tests/test_mine.py",
        """import pytest, mesh_supervisor
@pytest.fixture(scope="module")
def seeded():
    with mesh_supervisor.Cluster(directory="..") as cluster:
        assert cluster.command("exec", 1, "printenv", "HERE").strip() == str(cluster.project)
        raise KeyError("no seed")
        yield
def test(seeded): pass
""",
    )
    report = project.finish(project.start("bash", "-c", "cd tests; pytest"), 1)[0]
    assert "KeyError: 'no seed'" in report and "the log of node-1 ends with" in report
    assert (project.directory / "failed-runs/test-1/node-1.log").exists()


def test_eventually_never_passes_on_a_condition_that_did_not_hold(project):
    tests = """
import asyncio, concurrent.futures, freezegun, itertools, signal, pytest
from mesh_supervisor import Cluster

async def no(): return False

@pytest.mark.parametrize("condition", [
    no, lambda: no(), lambda: all(no() for _ in "ab"), lambda: (False for _ in "a"), lambda: map(bool, [0]),
    lambda: "a".isdigit, concurrent.futures.Future,
])
def test_promises(condition):
    with pytest.raises(TypeError):
        Cluster.eventually(condition)

def test_async():
    calls = itertools.count()
    async def third(): return next(calls) == 2
    assert asyncio.run(Cluster.eventually_async(third, timeout=60))
    with pytest.raises(AssertionError, match="returned False"):
        asyncio.run(Cluster.eventually_async(no, timeout=0.1))

def test_frozen():
    with freezegun.freeze_time("2020-01-01"), pytest.raises(AssertionError):
        Cluster.eventually(lambda: False, timeout=0.1)

@pytest.mark.timeout(600)
def test_time_limit():
    calls = itertools.count()
    with pytest.raises(pytest.fail.Exception, match="Timeout"):
        Cluster.eventually(lambda: next(calls) or signal.raise_signal(signal.SIGALRM))
"""
    assert "10 passed" in run_tests(project, tests, code=0)


def test_a_signal_handler_that_is_older_than_the_fixture_interrupts_no_connect(project):
    project.write("cluster.yaml", "nodes: 1\ntemplate: none\nworker: {command: [python3, -m, http.server, '{{port}}']}\n")
    project.write(
        "test_timer.py",
        """
import signal, socket
signal.signal(signal.SIGALRM, lambda *_: None)

def test_connects(cluster):
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
    with socket.create_server(("127.0.0.1", 0)) as server:
        for _ in range(2000):
            with socket.create_connection(server.getsockname()) as client:
                client.getpeername()
                server.accept()[0].close()
    signal.setitimer(signal.ITIMER_REAL, 0)
""",
    )
    project.finish(project.start("pytest", "test_timer.py"))
