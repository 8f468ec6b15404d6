"""The paths that a command is told to write: `hunt --junit`, `record`, `simulate --record` and `export --output`."""

from __future__ import annotations

import os
import stat
import subprocess

import pytest

from cluster import SUPERVISOR, Cluster

pytestmark = pytest.mark.guards_data

WRITERS = {
    "junit": lambda path: ["hunt", "again", "--times", "1", "--junit", path],
    "record": lambda path: ["record", "--force", path],
    "simulate": lambda path: ["simulate", "--nodes", "2", "--force", "--record", path],
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("output") / "mesh", "worker: {env: {SEEDS: ../seeds.txt}}\n")
    files = {
        "hunt.yaml": "keep: [test, -e, rules]  # the report goes to hunt/result.xml\n",
        "rules": "rules",
        "tool": "#!/bin/sh",
        "hunt/1.story": "nodes 1\n0ms write v1 at node-1\n",
        "hunt/1.json": "{}",
        "hunt/1.html": "page",
        "templates/node/notes.txt": "template",
        "seeds.txt": "seeds",
        "node.py": "program",
    }
    for name, text in files.items():
        (cluster.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (cluster.directory / name).write_text(text)
    (cluster.directory / "innocent.xml").symlink_to("cluster.yaml")
    try:
        cluster.do("up", 1)
        yield cluster
    finally:
        cluster.close()


def run(project, arguments, **options):
    options = {"stdout": subprocess.PIPE} | options
    return subprocess.run([SUPERVISOR, *arguments], cwd=project.directory, stderr=subprocess.PIPE, text=True, **options)


@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize(
    "path",
    "cluster.yaml hunt.yaml hunt/1.story hunt/1.json hunt/1.html innocent.xml node-1/../node-1/transactions.json"
    " .supervisor/lock templates/node/notes.txt seeds.txt node.py tool rules".split(),
)
def test_no_file_of_the_cluster_is_replaced(project, writer, path):
    before = (project.directory / path).read_bytes()
    result = run(project, WRITERS[writer](path))
    assert result.returncode == 2 and f"refusing to write to {path}, because" in result.stderr, result.stderr
    assert (project.directory / path).read_bytes() == before


@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize("exists", [True, False], ids=["to a file", "dangling"])
def test_a_link_is_written_through(project, tmp_path, writer, exists):
    target, link = tmp_path / "target", tmp_path / "link"
    link.symlink_to("target")
    if exists:
        target.write_text("old")
    assert run(project, WRITERS[writer](link)).returncode == 0
    assert link.is_symlink() and target.read_text().startswith("<")


@pytest.mark.parametrize("writer", WRITERS)
def test_a_missing_folder_is_named_before_the_work(project, writer):
    result = run(project, WRITERS[writer]("results/out"))
    # Exit code 1 of a hunt means a finding.
    assert (result.returncode, result.stdout) == (2 if writer == "junit" else 1, "") and "there is no folder" in result.stderr


def test_a_report_goes_into_a_pipe(project, tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)) as reader:
        assert run(project, WRITERS["junit"](pipe)).returncode == 0
        assert "<testsuite" in reader.read()
    assert "pipe or a device" in run(project, WRITERS["record"](pipe)).stderr
    assert stat.S_ISFIFO(pipe.stat().st_mode)


def test_a_report_on_standard_output_follows_the_other_output(project, tmp_path):
    with (tmp_path / "log").open("w") as log:
        assert run(project, WRITERS["junit"]("/dev/stdout"), stdout=log).returncode == 0
    assert "no promise broken" in (tmp_path / "log").read_text().partition("<testsuite")[0]
    assert (tmp_path / "log").read_text().endswith("</testsuite>\n")


def test_a_report_replaces_an_earlier_one_beside_the_stories(project):
    report = project.directory / "hunt/result.xml"
    report.write_text("old")
    assert run(project, WRITERS["junit"]("hunt/result.xml")).returncode == 0
    assert "<testsuite" in report.read_text()


def test_an_export_replaces_nothing(project, tmp_path):
    assert run(project, ["export", "systemd", "--output", tmp_path / "first"]).returncode == 0
    unit = next(path for path in (tmp_path / "first").iterdir() if path.is_file())
    (tmp_path / "second").mkdir()
    (tmp_path / "second" / unit.name).symlink_to(project.directory / "cluster.yaml")
    before = (project.directory / "cluster.yaml").read_text()
    for folder in tmp_path / "second", "cluster.yaml":
        assert run(project, ["export", "systemd", "--output", folder]).returncode == 1
    assert (project.directory / "cluster.yaml").read_text() == before
