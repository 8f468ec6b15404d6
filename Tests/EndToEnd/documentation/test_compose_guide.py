"""The commands of docs/guide/from-compose.md."""

import shutil

import pytest

from cluster import REPOSITORY
from console_blocks import blocks, examples, matches

PAGE = REPOSITORY / "docs/guide/from-compose.md"


@pytest.mark.skipif(not all(map(shutil.which, ["redis-server", "nats-server"])), reason="needs redis-server and nats-server")
def test_a_compose_file_leads_to_a_partition(cluster, type_command):
    compose, role, _, peers, *_ = blocks(PAGE, "yaml")
    (cluster.directory / "compose.yaml").write_text(compose)
    (cluster.directory / "peers.yaml").write_text(peers)
    for command, shown in examples(PAGE):
        printed = type_command(command)
        assert matches(printed, shown), printed
        if "--from compose" in command:
            assert matches(type_command("cat cluster.yaml"), role)


def test_a_plain_up_names_the_option_unless_the_file_is_an_export(type_command):
    assert "init --from" not in type_command("supervisor export compose > compose.yaml && supervisor up 1 && supervisor down")
    assert "init --from compose.yaml" in type_command("echo services: > compose.yaml && supervisor up 1 && supervisor down")


def test_the_command_that_deletes_the_gaps_deletes_nothing_else(cluster, type_command):
    service = "{command: serve, environment: {URL: 'postgres://todo:todo@db', OTHER: kept}}"
    (cluster.directory / "compose.yaml").write_text(f"services: {{app: {service}}}")
    [deletion] = {command for command, _ in examples(PAGE) if command.startswith("sed")}
    assert "OTHER: kept" in type_command(f"rm -f cluster.yaml && supervisor init --from compose.yaml && {deletion} && supervisor config")
