"""`.ci/long` chooses the steps that a change concerns."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
EXPORT = "Sources/Tools/Export/Export.swift"


def listed(root, *arguments):
    """Returns the steps that would run, each with the paths that it guards."""
    lines = subprocess.check_output([root / ".ci/long", "--list", *arguments], text=True).splitlines()
    return {line.split()[0]: line.split()[1:] for line in lines}


def git(root, *arguments):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments], cwd=root, check=True)


def write(root, path, text="changed"):
    (root / path).parent.mkdir(parents=True, exist_ok=True)
    (root / path).write_text(text)


def write_script(root, path, script):
    write(root, path, f"#!/bin/sh\n{script}\n")
    (root / path).chmod(0o755)


@pytest.fixture
def repository(tmp_path):
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    write(tmp_path, EXPORT, "old")
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "add", ".")
    git(tmp_path, "commit", "--quiet", "--message", "Begin")
    return tmp_path


def test_each_step_guards_paths_that_exist():
    steps = listed(ROOT)
    assert {"engines", "findings", "fuzz", "real-bugs", "upgrade"} <= set(steps) and all(steps.values())
    assert [path for paths in steps.values() for path in paths if not (ROOT / path).exists()] == []


def test_a_change_that_no_step_guards_runs_none(repository):
    write(repository, "CONTRIBUTING.md")
    assert listed(repository, "HEAD") == {}


def test_edited_committed_new_and_moved_files_count(repository):
    write(repository, EXPORT)
    assert list(listed(repository, "HEAD")) == ["engines", "drafts", "guides"]
    git(repository, "commit", "--quiet", "--all", "--message", "Change")
    write(repository, "Fuzz/new")
    assert list(listed(repository, "HEAD")) == ["fuzz"]
    assert list(listed(repository, "HEAD~")) == ["fuzz", "engines", "drafts", "guides"]
    git(repository, "mv", EXPORT, "elsewhere")
    assert list(listed(repository, "HEAD")) == ["fuzz", "engines", "drafts", "guides"]


def test_an_unknown_word_runs_nothing(repository):
    result = subprocess.run([repository / ".ci/long", "fuzz", "fuz"], capture_output=True, text=True, check=False)
    assert (result.returncode, result.stdout) == (2, "")
    assert "'fuz' is neither a step nor a commit" in result.stderr


@pytest.mark.parametrize(
    ("script", "word"),
    [("true", "passed"), ("exit 3", "FAILED"), ("echo 'skipped: no root'", "FAILED"), ("echo 'SKIPPED [1] a'", "FAILED")],
)
def test_a_step_that_fails_or_skips_fails_the_run_after_the_others(repository, monkeypatch, script, word):
    for path in "bin/swift", "Tests/Support/install", "Tests/Conformance/run":
        write_script(repository, path, "true")
    write_script(repository, "Fuzz/run", script)
    monkeypatch.setenv("PATH", str(repository / "bin"), prepend=":")
    result = subprocess.run([repository / ".ci/long", "fuzz", "conformance"], check=False)
    times = [line.split()[1:3] for line in (repository / ".build/ci-long/times").read_text().splitlines()]
    assert times[2:] == [["fuzz", word], ["conformance", "passed"], ["processes", "passed"]]
    assert result.returncode == (word == "FAILED")


@pytest.mark.parametrize("code", [0, 1])
def test_each_finding_is_reproduced_even_after_one_has_failed(repository, monkeypatch, code):
    for path in "bin/swift", "bin/ip", "Tests/Support/install":
        write_script(repository, path, "true")
    write_script(repository, "bin/unshare", 'shift; exec "$@"')
    write_script(repository, ".build/findings/bin/python3", 'exec sh "$@"')
    write(repository, "Examples/RealBugs/first/reproduce.py", f"exit {code}")
    write(repository, "Examples/RealBugs/second/reproduce.py", "touch reproduced")
    monkeypatch.setenv("PATH", str(repository / "bin"), prepend=":")
    assert subprocess.run([repository / ".ci/long", "findings"], check=False).returncode == code
    assert (repository / "reproduced").exists()


def test_the_old_release_is_built_until_a_build_succeeds(repository, monkeypatch):
    script = (repository / ".ci/long").read_text()
    write(repository, ".ci/long", re.sub(r"old_release=\w+", "old_release=HEAD", script))
    write(repository, EXPORT, "new")
    write_script(repository, "Tests/Support/install", "true")
    write_script(repository, "Tests/Compatibility/upgrade", 'cat "$1/supervisor" "$1/node-worker" >upgraded')
    monkeypatch.setenv("PATH", str(repository / "bin"), prepend=":")

    def run_with_build(commands):
        write_script(repository, "bin/swift", f'[ "$4" = --package-path ] || exit 0\ncd "$5" && {commands}')
        return subprocess.run([repository / ".ci/long", "upgrade"], check=False).returncode

    build = f"mkdir -p .build/release && tee .build/release/supervisor <{EXPORT} >.build/release/node-worker"
    assert run_with_build(f"{build} && false") == 1
    assert not (repository / "upgraded").exists()
    assert run_with_build(build) == 0
    assert (repository / "upgraded").read_text() == "oldold"
    assert run_with_build("false") == 0
