"""The commands of docs/guide/internet.md."""

import pytest

from cluster import REPOSITORY
from console_blocks import blocks, examples, matches
from eventually import eventually

GUIDE = REPOSITORY / "docs/guide/internet.md"


@pytest.mark.timeout(300)
@pytest.mark.long
def test_the_commands_print_what_the_guide_shows(cluster, type_command):
    (cluster.directory / "cluster.yaml").write_text(blocks(GUIDE, "yaml")[0])
    try:
        for command, shown in examples(GUIDE):
            if " logs" in command or " messages" in command:
                eventually(lambda: matches(type_command(command), shown), f"{command} shows {shown}")
            else:
                printed = type_command(command)
                print(printed)
                # On a busy machine, milliseconds may become seconds.
                assert matches(printed.replace(" ms", " s"), shown.replace(" ms", " s")), command
    finally:
        for state in cluster.directory.glob("*/.supervisor/control.sock"):
            type_command(f"supervisor -C {state.parents[1].name} down")
