"""`retry` forgives two tests that fail once and guard no data, and the skips on a list, and nothing else."""

import subprocess
import sys
from pathlib import Path

import pytest

HARNESS = Path(__file__).resolve().parents[1] / "Tests/Support/harness"
PYTEST_FILE = """
import os, pathlib, pytest
from cluster import Cluster
from data_checks import checking_data

def is_first(name="shaky"):
    mark = pathlib.Path(name)
    is_new = not mark.exists()
    mark.touch()
    return is_new

def read_pool():
    cluster = Cluster(pathlib.Path("mesh"), base_port=4000)
    cluster.folder(1).mkdir(exist_ok=True)
    (cluster.folder(1) / "transactions.json").write_text("[]")
    return cluster.pool(1)

def test_steady():
    assert is_first("steady"), "a test that had passed ran again"
    assert read_pool() == []
"""


@pytest.fixture
def retry(tmp_path):
    """Runs `retry` on some tests, and returns its exit code, its complaint and the list of unsteady tests."""

    def run(code):
        (tmp_path / "test_it.py").write_text(PYTEST_FILE + code)
        (tmp_path / "pytest.ini").write_text(f"[pytest]\npythonpath = {HARNESS}\naddopts = -p data_checks\n")
        command = [Path(__file__).with_name("retry"), ".", sys.executable, "-m", "pytest", "--numprocesses", "1"]
        # By default, pytest deletes the folders of earlier runs when it exits, which takes minutes after an end-to-end suite.
        command.append(f"--basetemp={tmp_path}/temporary")
        result = subprocess.run(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, check=False)
        assert "Traceback" not in result.stderr
        return result.returncode, result.stderr, (tmp_path / "unsteady").read_text()

    return run


def test_passes(retry):
    assert retry("") == (0, "", "")


def test_fails_once(retry):
    code, _, unsteady = retry("def test_shaky():\n    with checking_data(): print('answer', 6 * 7)\n    assert not is_first()")
    assert code == 0
    assert unsteady.startswith("==> unsteady: test_it.test_shaky\n")
    assert "assert not True" in unsteady and "answer 42" in unsteady


@pytest.mark.parametrize(
    "code",
    [
        "def test_fails_twice(): assert False",
        "def test_is_skipped_next(): assert not is_first(); pytest.skip()",
        "def test_crashes_once(): is_first() and os._exit(1)",
        "assert not is_first(), 'cannot be collected'",
        "del test_steady",
    ],
)
def test_fails(retry, code):
    exit_code, _, unsteady = retry(code)
    assert (exit_code, unsteady) == (1, "")


@pytest.mark.parametrize(
    "code",
    [
        "@pytest.mark.guards_data\ndef test_shaky(): assert not is_first()",
        "def test_shaky(): assert read_pool() or not is_first()",
        "@pytest.fixture\ndef pool(): yield; assert read_pool() or not is_first()\ndef test_shaky(pool): pass",
        "def test_shaky():\n    with checking_data(): assert not is_first()",
    ],
    ids=["marker", "pool", "pool at the teardown", "block"],
)
def test_a_test_that_guards_data_gets_no_second_attempt(retry, code):
    exit_code, complaint, unsteady = retry(code)
    assert (exit_code, unsteady) == (1, "")
    assert complaint.endswith("no second attempt: test_it.test_shaky\n")


def shaky_tests(*names):
    return "".join(f"def test_{name}(): assert not is_first('{name}')\n" for name in names)


def test_only_two_tests_of_a_whole_run_may_need_a_second_attempt(retry, tmp_path):
    assert retry(shaky_tests("first", "second"))[:2] == (0, "")
    (tmp_path / "steady").unlink()
    exit_code, complaint, unsteady = retry(shaky_tests("third"))
    assert exit_code == 1
    assert "3 tests needed a second attempt" in complaint
    assert unsteady.count("==> unsteady: ") == 3


def test_a_skip_for_a_listed_reason_passes(retry):
    assert retry("def test_ring(): pytest.skip('no io_uring here')") == (0, "", "")


@pytest.mark.parametrize(
    "code",
    [
        "def test_it(): pytest.skip('there is no Redis')",
        "@pytest.mark.skipif(True, reason='there is no Redis')\ndef test_it(): pass",
        "@pytest.mark.xfail(reason='there is no Redis')\ndef test_it(): assert False",
    ],
)
def test_a_skip_for_another_reason_fails(retry, code):
    exit_code, complaint, _ = retry(code)
    assert exit_code == 1
    assert complaint.endswith("test_it.test_it: there is no Redis\n")


def test_a_skipped_file_fails(retry, tmp_path):
    (tmp_path / "test_other.py").write_text("import pytest\npytest.importorskip('no_such_module')")
    exit_code, complaint, _ = retry("")
    assert exit_code == 1
    assert "test_other" in complaint and "no_such_module" in complaint
