"""Fixtures: a cluster in a temporary directory, ended in any case, and never left behind."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from api_description import APIDescription
from cluster import SUPERVISOR, Cluster, MakeCluster
from control import Control
from processes import untouched_base_port

#: Files that take long although they have few tests.
SLOW_FILES = {
    "test_several_hosts.py",
    "test_example_nodes.py",
    "test_naive_node.py",
    "test_hunt.py",
    "test_verdicts.py",
    "test_lesson.py",
    "test_layout_and_projector.py",
    "test_races.py",
    "test_same_calls.py",
}


def pytest_sessionstart() -> None:
    if not SUPERVISOR.is_file():
        pytest.exit(f"no executable at {SUPERVISOR}: swift build -c release, or set SUPERVISOR", returncode=2)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Samples the tables of cases. Puts long files first, so that no worker begins one when the others are about to finish."""
    cases: Counter[str] = Counter()
    for item in items:
        if item.get_closest_marker("sampled") and not item.get_closest_marker("long"):
            test = item.nodeid.partition("[")[0]
            if cases[test] % 3:
                item.add_marker("long")
            cases[test] += 1
    counts = Counter(item.path for item in items if not item.get_closest_marker("long"))
    items.sort(key=lambda item: (item.path.name not in SLOW_FILES, -counts[item.path]))


@pytest.fixture(scope="session", autouse=True)
def api_description(tmp_path_factory: pytest.TempPathFactory) -> APIDescription:
    """Makes every test check the daemon's answers against the OpenAPI description.

    The description comes from a cluster of its own, because a test's daemon may be suspended, or out of connections.
    """
    with closing(Cluster(tmp_path_factory.mktemp("api"))) as cluster, Control(cluster.directory) as control:
        cluster.do("up", 1)
        description = APIDescription(control.ask("GET", "/v1/openapi.json")[1])
    Control.check = description.check
    return description


@pytest.fixture
def new_cluster(tmp_path: Path) -> Iterator[Callable[..., Cluster]]:
    """Makes clusters with a configuration of the test's own; all of them are ended after it."""
    clusters: list[Cluster] = []

    def make(config: str = "", name: str = "mesh", base_port: int | None = None) -> Cluster:
        clusters.append(Cluster(tmp_path / name, config, base_port))
        return clusters[-1]

    yield make
    for cluster in clusters:
        cluster.close()


@pytest.fixture
def cluster(new_cluster: Callable[..., Cluster]) -> Cluster:
    """An empty cluster directory; nothing runs in it yet."""
    return new_cluster()


@pytest.fixture
def mesh(cluster: Cluster) -> Cluster:
    """Three nodes, formed."""
    cluster.do("up", 3)
    return cluster


@pytest.fixture
def own_program(new_cluster: Callable[..., Cluster]) -> MakeCluster:
    """Makes a cluster whose template holds the given files besides its .env."""

    def make(config: str, files: dict[str, str]) -> Cluster:
        cluster = new_cluster(f"template: template\n{config}")
        template = cluster.directory / "template"
        template.mkdir()
        (template / ".env.template").write_text("PORT={{port}}\nNAME={{name}}\n")
        for name, text in files.items():
            (template / name).write_text(text)
        return cluster

    return make


@pytest.fixture
def untouched_ports(monkeypatch: pytest.MonkeyPatch) -> None:
    """Gives the test's clusters ports that even a server without SO_REUSEADDR can bind."""
    monkeypatch.setattr("cluster.free_base_port", untouched_base_port)
