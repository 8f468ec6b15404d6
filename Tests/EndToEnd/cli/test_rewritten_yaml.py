"""cluster.yaml and hunt.yaml mean the same after a script has loaded and saved them with PyYAML."""

from __future__ import annotations

import json
from collections.abc import Callable

import pytest
import yaml

from cluster import REPOSITORY, Cluster

STYLES = {
    "block": {},
    "mixed": {"default_flow_style": None, "allow_unicode": True, "indent": 4},
    "flow": {"default_flow_style": True, "explicit_start": True, "explicit_end": True},
    "narrow": {"width": 10, "sort_keys": False},
}
LONG = "echo one - two & three * four [five] {six} 'seven' \"eight\" | nine > ten ! eleven % twelve ? thirteen --- ... " * 2
CONFIGS = {
    "init": (REPOSITORY / "cluster.yaml").read_text(),
    "switched off": "wire: off\nui: off\nworker:\nhooks:\nname: '1e3'\n",
    "texts": "worker: " + json.dumps(
        {"command": ["sh", "-c", LONG.strip(), LONG, "a\n\n b\n", "é€😀\t\x1b\u2028", "", "yes", "012", "1_000", "~", "2026-01-01", "12:30"]},
        ensure_ascii=True,
    ).replace("\\ud83d\\ude00", "😀"),
    "shared": "worker: {command: &c [a, b], env: &e {A: b}}\noverrides: {node-2: &o {command: *c, env: *e}, node-3: *o}\n",
    **{file.parent.name: file.read_text() for file in sorted(REPOSITORY.glob("Examples/*/cluster.yaml"))},
}


def config(cluster: Cluster, text: str) -> dict:
    (cluster.directory / "cluster.yaml").write_text(text)
    return json.loads(cluster.do("config", "--json"))


@pytest.mark.parametrize("text", CONFIGS.values(), ids=CONFIGS)
def test_cluster_yaml_means_the_same(cluster: Cluster, text: str) -> None:
    meant = config(cluster, text)
    for source in (text, cluster.do("config")):
        for style in STYLES.values():
            assert config(cluster, yaml.safe_dump(yaml.safe_load(source), **style)) == meant


def test_the_expressions_yes_and_no_of_hunt_yaml_still_count(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster()
    text = "write: {command: [echo, 'refused {value}'], yes: stored, no: refused}\nread: {command: [echo]}\nsettle: 100ms\n"
    (cluster.directory / "hunt.yaml").write_text(yaml.safe_dump(yaml.safe_load(text)))
    result = cluster.run("hunt", "--seconds", 1, "--clusters", 1, timeout=120)
    assert "unknown key" not in result.stderr and "refused v" in result.stderr
