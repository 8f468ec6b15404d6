"""The commands of docs/guide/churn-and-upgrades.md."""

import shutil

import pytest

from cluster import REPOSITORY
from console_blocks import examples, matches


@pytest.mark.timeout(400)
@pytest.mark.long
def test_both_bugs_are_found(cluster, type_command):
    shutil.copytree(REPOSITORY / "Examples/Churn", cluster.directory, dirs_exist_ok=True)
    for command, shown in examples(REPOSITORY / "docs/guide/churn-and-upgrades.md"):
        printed = type_command(command, code=1)
        assert matches(printed, shown), printed
