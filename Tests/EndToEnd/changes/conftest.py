from typing import NamedTuple

import pytest
from control import Control
from edited import Output, Project

#: No field of any JSON output has this verdict, so the tests have to read it from the text.
NO_CHANGE = "found no change"


class Update(NamedTuple):
    """The result of `up --update`."""

    #: The nodes that have a new process, each with the changes that it has received.
    restarted: dict[str, list[str]]
    said: str

    @property
    def found_no_change(self) -> bool:
        """Whether the command has told the user that everything is up to date."""
        return NO_CHANGE in self.said

    @property
    def found_no_change_for_certain(self) -> bool:
        """Whether the command has said so without adding that it may have missed a change."""
        return NO_CHANGE in self.said.splitlines()


class ChangingProject(Project):
    def update(self, *words: object, **variables: str) -> Update:
        """Runs `up --update` on a running cluster."""
        before = self._pids()
        said = self.say("up", *words, "--update", **variables)
        restarted = [name for name, pid in self._pids().items() if pid != before.get(name)]
        if not restarted:
            return Update({}, said)
        with Control(self.cluster.directory) as control:
            changes = {node["name"]: node["changed"] for node in control.ask("POST", "/v1/compare")[1]["nodes"]}
        return Update({name: changes[name] for name in restarted}, said)

    def _pids(self) -> dict[str, int | None]:
        # The command `status` would compare the files, and so find an edit before the update does.
        with Control(self.cluster.directory) as control:
            return {node["name"]: node["pid"] for node in control.status()["nodes"]}

    def wait_for_starts(self, output: Output, count: int, version: int = 1) -> None:
        """Waits until the watch has shown `count` starts of this version of the program, and the nodes are ready."""
        output.expect(f"version {version}", count)
        self.say("wait")

    @staticmethod
    def lines_with(text: str, *facts: str) -> list[str]:
        """Returns the lines that contain all of these names, keys or commands."""
        return [line for line in text.splitlines() if all(fact in line for fact in facts)]


@pytest.fixture
def project(cluster) -> ChangingProject:
    return ChangingProject(cluster)


@pytest.fixture
def running(project) -> ChangingProject:
    project.say("up")
    return project
