"""A learner's hour: the commands of docs/guide/course.md, word for word, with the mistakes that its headings name."""

from __future__ import annotations

import re
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest

from cluster import REPOSITORY, SUPPORT, Cluster
from eventually import eventually
from learner import Learner
from peers import NODE_ENVIRONMENT

GUIDE = (REPOSITORY / "docs/guide/course.md").read_text()

#: For each heading of the guide, how the learner's program differs from the solution.
ATTEMPTS = {
    "A misspelt name": {"new WebSocketServer": "new WebsocketServer"},
    "A HANDSHAKE before the connection is open": {"    greet(socket);\n  });": "  });\n  greet(socket);"},
    "An object in place of text": {"JSON.stringify(message)": "message"},
    "JSON encoded twice": {"JSON.stringify(message)": "JSON.stringify(JSON.stringify(message))"},
    "A type in lower case": {"'HANDSHAKE'": "'handshake'"},
    "No handler for errors": {"socket.on('error'": "// socket.on('error'"},
    "A closed connection that stays in the list": {"linked.delete(address);": ""},
    "An endless loop": {"if (pool.some": "// if (pool.some"},
    "After the repair": {},
    "Pass the course's tests": {},
}


def sections() -> Iterator[tuple[str, list[list[str]]]]:
    """Yields the headings that have commands. Each command is followed by the lines that the guide shows of its output."""
    for section in re.split(r"^#+ ", GUIDE, flags=re.MULTILINE):
        if console := "".join(re.findall(r"^```console\n(.*?)^```$", section, flags=re.MULTILINE | re.DOTALL)):
            steps = re.split(r"^\$ ", console, flags=re.MULTILINE)[1:]
            yield section.partition("\n")[0], [step.splitlines() for step in steps]


def prints(learner: Learner, command: str, shown: list[str]) -> bool:
    """Asserts that the output has these lines in this order, where … stands for any text."""
    code, output = learner.type(command)
    lines = iter(output.splitlines())
    for line in shown:
        pattern = ".*".join(map(re.escape, line.split("…")))
        assert any(re.fullmatch(pattern, printed) for printed in lines), f"{command} does not print {line}:\n{output}"
    assert code == int(any(line.startswith("supervisor: ") for line in shown)), f"{command}:\n{output}"
    return True


@pytest.mark.timeout(300)
@pytest.mark.long
def test_a_learners_hour(new_cluster: Callable[..., Cluster]) -> None:
    learner = Learner(new_cluster)
    cluster = learner.cluster
    assert [heading for heading, _ in sections()] == list(ATTEMPTS)
    for heading, steps in sections():
        learner.save(ATTEMPTS[heading])
        for command, *shown in steps:
            if command == "supervisor status":
                eventually(lambda: prints(learner, command, shown), "the status is as in the guide")
            else:
                prints(learner, command, shown)
    assert len(cluster.pool(1)) == 1, "the loop has left nothing in the pool"

    checks = subprocess.run(
        ["node", SUPPORT / "programs/teaching-network.js", cluster.directory, str(cluster.base_port)],
        env=NODE_ENVIRONMENT, capture_output=True, text=True, timeout=60, check=False,
    )
    assert checks.stdout.count("ok: ") == 10, checks.stdout + checks.stderr
    prints(learner, "supervisor down", [])
    assert cluster.leftovers() == ["node-1"]


def test_a_crash_in_check_names_no_temporary_file(new_cluster: Callable[..., Cluster]) -> None:
    learner = Learner(new_cluster)
    learner.save({"./files.js": "./files"})
    _, output = learner.type("supervisor check")
    assert "Cannot find module './files' imported from ./index.js" in output


def test_check_copies_no_pool_that_is_half_written(new_cluster: Callable[..., Cluster]) -> None:
    learner = Learner(new_cluster)
    pool = learner.cluster.folder(1) / "transactions.json"
    with subprocess.Popen(learner.cluster.command("check", "--only", 2), env=learner.environment) as check:
        while check.poll() is None:
            for text, seconds in (("", 0.15), ("[]", 0.03)):
                pool.write_text(text)
                time.sleep(seconds)
    assert check.returncode == 0
