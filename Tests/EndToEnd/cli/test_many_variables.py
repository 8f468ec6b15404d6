"""The cost of a configuration grows in proportion to the number of its variables.

The tests count instructions, which do not depend on how busy the machine is.
"""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from cluster import REPOSITORY, SUPERVISOR, Cluster

VALGRIND = REPOSITORY / ".build/valgrind/bin/valgrind"

WORKER = "template: none\nworker:\n  command: [sleep, infinity]\n"
SERVICE = "services:\n  app:\n    build: .\n    command: app\n"
DRAFT = "init --from compose.yaml"
#: A command and its files. A line with `#` is repeated for each variable, with the variable's number in place of the `#`.
CASES = {
    "env_file": ("config", {"cluster.yaml": WORKER + "  env_file: vars", "vars": "A=1\nV#=${A}"}),
    "env as a list": ("config", {"cluster.yaml": WORKER + "  env:\n  - V#=x"}),
    "env of a role": ("config", {"cluster.yaml": WORKER + "roles:\n  app:\n    env:\n      V#: x"}),
    "exported secrets": ("export systemd", {"cluster.yaml": WORKER + "  env:\n    SECRET#: x\nnodes: 1"}),
    "exported references": (
        "export systemd",
        {"cluster.yaml": WORKER + "  env_file: vars\n  env:\n    W#: ${V#}\nnodes: 1", "vars": "V#=x#"},
    ),
    "environment of a service": (DRAFT, {"compose.yaml": SERVICE + "    environment:\n      V#: x"}),
    "gaps of a service": (DRAFT, {"compose.yaml": SERVICE + "    env_file: vars\n    environment:\n      W#: $V#", "vars": "V#=x"}),
    "Dockerfile": (DRAFT, {"compose.yaml": SERVICE, "Dockerfile": "FROM scratch\nARG A=1\nENV V#=$A"}),
}


def repeated(text: str, count: int) -> str:
    return re.sub(r".*#.*", lambda line: "\n".join(line[0].replace("#", str(number)) for number in range(count)), text)


@pytest.fixture(scope="module")
def stripped(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The executable without its debugging information, which valgrind would read at each start."""
    path = tmp_path_factory.mktemp("stripped") / "supervisor"
    subprocess.run(["objcopy", "--strip-debug", SUPERVISOR, path], check=True)
    return path


@pytest.mark.long
@pytest.mark.skipif(not VALGRIND.exists(), reason="no valgrind here: run Tests/Support/install")
@pytest.mark.parametrize(("arguments", "files"), CASES.values(), ids=CASES)
def test_the_cost_is_linear(stripped: Path, tmp_path: Path, arguments: str, files: dict[str, str]) -> None:
    def instructions(count: int) -> int:
        folder = tmp_path / f"with-{count}"
        folder.mkdir()
        for name, text in files.items():
            (folder / name).write_text(repeated(text, count))
        command = [VALGRIND, "--tool=cachegrind", stripped, *arguments.split()]
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stderr
        return int(re.search(r"I +refs: +([\d,]+)", result.stderr)[1].replace(",", ""))

    # Differences cancel the cost of starting. Their ratio is 2 for linear work, and 4 for quadratic work.
    small, medium, large = map(instructions, (150, 300, 600))
    assert (large - medium) / (medium - small) < 2.15


def test_the_daemon_finds_every_edited_variable(cluster: Cluster) -> None:
    """A comparison in quadratic time would keep the daemon from answering at this size."""
    count = 30_000
    config = cluster.directory / "cluster.yaml"
    text = config.read_text() + repeated(WORKER + "  env:\n    VARIABLE_#: old", count)
    config.write_text(text)
    cluster.do("up", 1, "--no-wait")
    config.write_text(text.replace(": old", ": new"))
    assert len(cluster.node(1)["out_of_date"]) == count
