"""The commands of docs/guide/isolation.md."""

import shutil

import pytest

from cluster import REPOSITORY
from console_blocks import examples, matches


@pytest.mark.timeout(400)
@pytest.mark.long
@pytest.mark.skipif(not shutil.which("psql"), reason="there is no PostgreSQL")
def test_the_write_skew_is_found_and_cured(cluster, type_command):
    (cluster.directory / "cluster.yaml").unlink(missing_ok=True)
    for command, shown in examples(REPOSITORY / "docs/guide/isolation.md"):
        printed = type_command(command, code=1 if command == "supervisor hunt" else 0)
        # The steps of the transactions differ from hunt to hunt.
        for line in shown.splitlines():
            assert "transaction A" in line or "transaction B" in line or matches(printed, line.split("node-1")[0]), printed
