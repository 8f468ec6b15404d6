"""The commands of docs/guide/glomers.md, in their order, with the change that the guide makes to the node."""

import re

import pytest

from cluster import REPOSITORY
from console_blocks import examples, matches

GUIDE = REPOSITORY / "docs/guide/glomers.md"


@pytest.mark.timeout(300)
@pytest.mark.long
def test_the_bug_is_found_understood_and_mended(cluster, type_command):
    mend = re.search(r"above the line `(.*?)`\n\n```python\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    node, failed = cluster.directory / "node.py", None
    for command, shown in examples(GUIDE):
        if command == failed:
            node.write_text(node.read_text().replace(mend[1], f"{mend[2]}\n{mend[1]}"))
        if shown.startswith("✗"):
            failed = command
        printed = type_command(command, code=int(shown.startswith("✗")))
        assert matches(printed, shown), f"{command}: {printed}"
    assert mend[2] in node.read_text()
