"""`retry` forgives a test that fails once, and nothing else."""

import subprocess
import sys
from pathlib import Path

import pytest

PYTEST_FILE = """
import os, pathlib, pytest

def is_first(name="shaky"):
    mark = pathlib.Path(name)
    is_new = not mark.exists()
    mark.touch()
    return is_new

def test_steady():
    assert is_first("steady"), "a test that had passed ran again"
"""

#: Stands in for `swift test`, which would have to compile. It writes the first report, or the second if the filter fits.
SWIFT = """
import pathlib, re, sys
first, second, _, path, *again = sys.argv[1:]
if again:
    assert re.search(again[-1], "Module.Suite/shaky(seed:)") and not re.search(again[-1], "Module.Suite/shaky()")
report = second if again else first
pathlib.Path(path.replace(".xml", "-swift-testing.xml")).write_text(report)
sys.exit("<failure" in report)
"""
FAILURE = '<failure message="first\x1b output" />'


def swift_report(content="", errors=0):
    return f"""<testsuites><testsuite errors="{errors}" failures="{content.count('<failure')}">
        <testcase classname="Module.Suite" name="shaky(seed:)">{content}</testcase></testsuite></testsuites>"""


@pytest.fixture
def retry(tmp_path):
    """Runs `retry`, and returns its exit code and the list of unsteady tests."""

    def run(*arguments):
        command = [Path(__file__).with_name("retry"), ".", *arguments]
        result = subprocess.run(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, check=False)
        assert "Traceback" not in result.stderr
        return result.returncode, (tmp_path / "unsteady").read_text()

    return run


@pytest.fixture
def retry_pytest(retry, tmp_path):
    def run(code):
        (tmp_path / "test_it.py").write_text(PYTEST_FILE + code)
        return retry("pytest", sys.executable, "-m", "pytest", "--numprocesses", "1", "--dist", "loadfile")

    return run


def test_pytest_passes(retry_pytest):
    assert retry_pytest("") == (0, "")


def test_pytest_fails_once(retry_pytest):
    code, unsteady = retry_pytest("def test_shaky(): print('answer', 6 * 7); assert not is_first()")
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
def test_pytest_fails(retry_pytest, code):
    assert retry_pytest(code) == (1, "")


def test_swift_fails_once(retry):
    result = retry("swift", sys.executable, "-c", SWIFT, swift_report(FAILURE), swift_report())
    assert result == (0, "==> unsteady: Module.Suite.shaky(seed:)\nfirst output\n\n")


@pytest.mark.parametrize(
    "reports",
    [
        pytest.param([swift_report(FAILURE), swift_report(FAILURE)], id="twice"),
        pytest.param(["<testsuites>", swift_report()], id="crash"),
        pytest.param([swift_report(FAILURE, errors=1), swift_report()], id="failure outside any test"),
    ],
)
def test_swift_fails(retry, reports):
    assert retry("swift", sys.executable, "-c", SWIFT, *reports) == (1, "")


def test_command_fails_once_and_then_runs_alone(retry):
    code, unsteady = retry("whole", "sh", "-c", "! flock --shared --nonblock unsteady echo others may run")
    assert code == 0
    assert "\nothers may run\n" in unsteady


def test_command_fails_twice(retry):
    assert retry("whole", "false") == (1, "")
