"""The commands of docs/guide/glomers.md, in their order, with the change that the guide makes to the node."""

import re

import pytest

from cluster import REPOSITORY
from console_blocks import examples, shape

GUIDE = REPOSITORY / "docs/guide/glomers.md"


def matches(printed, shown):
    """In the guide, … stands for any text."""
    return re.search(".*".join(re.escape(shape(part)) for part in shown.split("…")), shape(printed), re.DOTALL)


@pytest.mark.timeout(300)
def test_the_bug_is_found_understood_and_mended(cluster, type_command):
    *before, (again, mended) = examples(GUIDE)
    for command, shown in before:
        printed = type_command(command, code=int(shown.startswith("✗")))
        assert matches(printed, shown), f"{command}: {printed}"
    node = cluster.directory / "node.py"
    mend = re.search(r"above the line `(.*?)`\n\n```python\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    node.write_text(node.read_text().replace(mend[1], f"{mend[2]}\n{mend[1]}"))
    assert matches(type_command(again), mended)
