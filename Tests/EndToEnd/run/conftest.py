"""A project with a TMPDIR of its own, in which nothing may be left."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from plugin_path import PLUGIN_VARIABLES
from processes import kill, processes_of


class Project:
    def __init__(self, cluster, temporary):
        self.directory = cluster.directory
        self.temporary = temporary
        path = f"{SUPERVISOR.parent}:{Path(sys.executable).parent}:{os.environ['PATH']}"
        self.environment = os.environ | PLUGIN_VARIABLES | {"TMPDIR": str(temporary), "PATH": path}

    def write(self, name, text):
        """Appends to a file."""
        with (self.directory / name).open("a") as file:
            file.write(text)

    def start(self, *command, **options):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return subprocess.Popen(command, cwd=self.directory, env=self.environment, text=True, **pipes | options)

    def start_script(self, script, *arguments, **options):
        return self.start("supervisor", "run", *arguments, "--", "bash", "-ec", script, **options)

    @staticmethod
    def finish(process, code=0, stdin=""):
        output, errors = process.communicate(stdin, timeout=100)
        assert process.returncode == code, output + errors
        return output, errors

    def run(self, script, *arguments, code=0):
        result = self.finish(self.start_script(script, *arguments), code)
        assert not self.leftovers()
        return result

    def leftovers(self):
        return [*self.temporary.glob("supervisor-*-*"), *processes_of(self.temporary)]

    def wait_until_nothing_is_left(self):
        eventually(lambda: not self.leftovers() and not processes_of(self.directory), "nothing is left")


@pytest.fixture
def project(cluster, tmp_path):
    project = Project(cluster, tmp_path / "temporary")
    project.temporary.mkdir()
    yield project
    leftovers = project.leftovers()
    kill(processes_of(project.temporary))
    assert not leftovers
