"""`skips.py` finds the skipped tests in the output of `swift test`."""

import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("✔ Test aLineIsSkipped() passed after 0.001 seconds.", None),
        ('➜ Test hashes() skipped: "this processor has no instructions for SHA-256"', None),
        ('➜ Test hashes() skipped: "too slow"', "hashes(): too slow"),
        ("➜ Test hashes() skipped.", "hashes(): no reason given"),
        ('➜ Suite Hashing skipped: "too slow"', "Hashing: too slow"),
        ('➜ Test hashes() was cancelled after 0.001 seconds: "too slow"', "hashes(): too slow"),
    ],
)
def test_only_a_listed_reason_passes(tmp_path, line, complaint):
    log = tmp_path / "test.log"
    log.write_text(f"◇ Test run started.\n{line}\n✔ Test run with 2 tests passed after 0.001 seconds.\n")
    result = subprocess.run([ROOT / ".ci/skips.py", log], capture_output=True, text=True, check=False)
    if complaint is None:
        assert (result.returncode, result.stderr) == (0, "")
    else:
        assert result.returncode == 1 and result.stderr.endswith(f"  {complaint}\n")
