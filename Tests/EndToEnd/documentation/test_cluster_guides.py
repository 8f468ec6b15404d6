"""The guides whose nodes have hosts of their own. They look up names, so they run in a network with only a loopback."""

import re

import pytest

from cluster import REPOSITORY
from console_blocks import examples, shape
from eventually import eventually
from examples import require

SAVED_FILE = re.compile(r"[Ss]ave this as `([^`]+)`:\n\n```\w+\n(.*?)^```$", flags=re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize(("name", "program"), [("any-cluster.md", "etcd"), ("separate-hosts.md", "python3")])
def test_commands_print_what_the_guide_shows(cluster, type_command, name, program):
    require(program)
    page = REPOSITORY / "docs/guide" / name
    for file, text in SAVED_FILE.findall(page.read_text()):
        (cluster.directory / file).write_text(text)

    def prints(command, shown):
        printed = type_command(command)
        assert not shown or shape(printed) == shape(shown), command
        return True

    for command, shown in examples(page):
        if command.startswith(("supervisor exec", "supervisor messages")):
            # A request is lost if the leader was cut off, and the next datagram may not have been sent yet.
            eventually(lambda: prints(command, shown), command)
        else:
            prints(command, shown)


def test_the_description_of_nats_forms_a_mesh(cluster, type_command):
    require("nats-server")
    guide = (REPOSITORY / "docs/guide/any-cluster.md").read_text()
    (cluster.directory / "cluster.yaml").write_text(re.search(r"```yaml\n(name: nats\n.*?)```", guide, re.DOTALL)[1])
    assert "3 of 3 links" in type_command("supervisor up")
    assert "4001/tcp 5001/tcp" in type_command("supervisor status --ports")
