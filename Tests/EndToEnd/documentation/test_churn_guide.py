"""The commands of docs/guide/churn-and-upgrades.md."""

import shutil

import pytest

from cluster import REPOSITORY, SUPPORT
from console_blocks import examples, matches


@pytest.mark.timeout(400)
def test_both_bugs_are_found(cluster, type_command):
    shutil.copytree(SUPPORT / "programs/gossip", cluster.directory, dirs_exist_ok=True)
    for command, shown in examples(REPOSITORY / "docs/guide/churn-and-upgrades.md"):
        printed = type_command(command, code=1)
        assert matches(printed, shown), printed
