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
    cluster.kill(2)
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
