"""Every call that the manual shows gets the recorded answer."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import transcript
from cluster import SUPERVISOR
from data_checks import note_data_check

HERE = Path(__file__).parent
SECTIONS = [
    pytest.param(path, calls, id=f"{path.stem}/{name}")
    for path in sorted(HERE.glob("calls/*.txt"))
    for name, calls in transcript.read(path.read_text()).items()
]


@pytest.mark.parametrize(("path", "calls"), SECTIONS)
def test_calls(cluster, path, calls):
    variables = {f"P{number}": str(cluster.port(number)) for number in range(10)} | {"PWD": str(cluster.directory)}
    environment = variables | {
        "PATH": f"{SUPERVISOR.parent}:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "PROMISES": str(HERE),
    }
    for call in calls:
        result = subprocess.run(
            ["bash", "-c", f'. "$PROMISES/prelude.sh"\n{call.command}'],
            cwd=cluster.directory, env=environment, input="", capture_output=True, text=True, check=False,
        )
        if missing := call.missing_from(result, variables):
            if re.search(r"--converged|transactions", call.command) or "promise is broken" in result.stderr:
                note_data_check()
            report = [f"{path}:{call.line}: {call.command}", "expected:", *missing, f"got exit code {result.returncode}:"]
            pytest.fail("\n".join([*report, result.stdout, result.stderr]), pytrace=False)
