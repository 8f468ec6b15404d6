"""The parts of what stands beside this folder. Tests/Support/harness drives the cluster and finds its processes."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Support/harness"))
