"""The tables of docs/reference/monitoring.md list exactly the states, events and metrics that the running product offers."""

from __future__ import annotations

import re

from api_description import APIDescription
from cluster import REPOSITORY, Cluster
from control import Control
from feeds import PortRoutes

PAGE = REPOSITORY / "docs/reference/monitoring.md"


def names_in_column(title: str) -> set[str]:
    """Returns the names in backticks from the table column with this title. A mention elsewhere on the page is ignored."""
    for table in re.findall(r"(?:^\|.*\n)+", PAGE.read_text(), flags=re.MULTILINE):
        titles, _, *rows = [[cell.strip() for cell in line.split("|")] for line in table.splitlines()]
        if title in titles:
            return {name for row in rows for name in re.findall(r"`(\w+)`", row[titles.index(title)])}
    raise AssertionError(f"{PAGE.name} has no table with the column {title}")


def metric_names(exposition: bytes) -> set[str]:
    """Reads the TYPE lines, because a metric has one even while it has no samples."""
    return set(re.findall(r"^# TYPE (\S+)", exposition.decode(), flags=re.MULTILINE))


def test_it_lists_every_node_state(api_description: APIDescription) -> None:
    states = api_description.document["components"]["schemas"]["NodeState"]["enum"]
    assert names_in_column("state") == set(states)


def test_it_lists_every_kind_and_code_of_event(api_description: APIDescription) -> None:
    fields = api_description.document["components"]["schemas"]["Event"]["properties"]
    assert names_in_column("kind") == set(fields["event"]["enum"])
    assert names_in_column("code") == set(fields["code"]["enum"])


def test_it_lists_every_metric_of_the_daemon_and_the_built_in_node(mesh: Cluster) -> None:
    with Control(mesh.directory) as control:
        control.request("GET", "/metrics")
        of_daemon = metric_names(control.getresponse().read())
    of_node = metric_names(PortRoutes(mesh, 1).get("/metrics")[1])
    assert names_in_column("metric") == of_daemon | of_node
