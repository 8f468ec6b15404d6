#!/usr/bin/env python3
"""Fails if a test was skipped for a reason that .ci/allowed-skips does not list.

As a command, it checks the output of `swift test` in a file. .ci/retry uses it as a module, for the tests in Python.
"""

from __future__ import annotations

import argparse
import re
import sys
from pathlib import Path

ALLOWED_SKIPS = Path(__file__).with_name("allowed-skips")
#: Swift Testing prints a symbol and then `Test name() skipped: "reason"`, or `skipped.` if the test gives no reason.
SWIFT_SKIP = re.compile(r'^\S+ +(?:Test|Suite) (.+?) (?:skipped|was cancelled after \S+ seconds)(?:: "(.*)"|\.)$', re.MULTILINE)


def check(reasons: dict[str, str]) -> None:
    """Exits with an error unless every reason is allowed. The keys are the names of the skipped tests."""
    lines = ALLOWED_SKIPS.read_text().splitlines()
    allowed = {line for line in lines if line and not line.startswith("#")}
    complaints = [f"  {name}: {reason or 'no reason given'}" for name, reason in reasons.items() if reason not in allowed]
    if complaints:
        sys.exit("\n".join(["These tests were skipped for a reason that is not in .ci/allowed-skips:", *complaints]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("log", type=Path, help="a file with the output of `swift test`")
    output = parser.parse_args().log.read_text(errors="replace")
    check(dict(SWIFT_SKIP.findall(output)))


if __name__ == "__main__":
    main()
