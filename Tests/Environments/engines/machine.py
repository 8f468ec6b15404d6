"""The guest, as the tests see it from inside: its shell, its processes, and the commands that a user would read."""

import re
import subprocess
import time
from contextlib import suppress
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[3]
FILES = Path(__file__).with_name("files")


def shell(script, inside=()):
    """Runs commands until one fails, and returns their output."""
    print(f"$ {script}", flush=True)
    result = subprocess.run([*inside, "bash", "-ec", script], capture_output=True, text=True, timeout=900, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def eventually(probe, what, within=400):
    """Waits until a probe returns true. It pauses longer than the harness does, because emulation makes each probe dear."""
    deadline, failure = time.monotonic() + within, "still false"
    while time.monotonic() < deadline:
        try:
            if result := probe():
                return result
        except (AssertionError, OSError) as error:
            failure = error
        time.sleep(2)
    raise AssertionError(f"{what}: not within {within} s ({failure})")


def guide(heading):
    """Returns the first commands under a heading of the guide."""
    text = (REPOSITORY / "docs/guide/deploying.md").read_text()
    return re.search(rf"^## {heading}\n.*?```sh\n(.*?)```", text, re.MULTILINE | re.DOTALL)[1]


def comment(file, words):
    """Returns the commands below the comment of an export that has these words; empty if there is none."""
    found = re.search(rf"^# .*{words}.*\n((?:#   .*\n)+)", Path(file).read_text(), re.MULTILINE)
    return re.sub(r"(?m)^#   ", "", found[1]) if found else ""


def servers(program):
    """Returns the pid and the variables of each node's server, whichever engine runs it."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            words = (process / "cmdline").read_text().split("\0")
            if Path(words[0]).name == program.process and "--check" not in words:
                variables = dict(entry.split("=", 1) for entry in (process / "environ").read_text().split("\0") if entry)
                found[variables.get("NODE_ID")] = int(process.name), variables
    return found
