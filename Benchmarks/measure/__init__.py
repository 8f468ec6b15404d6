"""The parts of Benchmarks/run. Tests/Support/harness finds ports and processes."""

import sys
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
SUPPORT = REPOSITORY / "Tests/Support"

sys.path.insert(0, str(SUPPORT / "harness"))
