"""One cluster whose update is interrupted at one step, and what the next update makes of it."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from pathlib import Path

from cluster import Cluster
from eventually import eventually

from .scenarios import is_recorded
from .tracing import KILL, Trace

#: The project's files. From one version to the next, a file is edited, added and deleted, and one becomes a folder.
VERSIONS = {
    1: {"app.py": "one", "old.py": "one", "lib/words.py": "one", "lib/old.txt": "one", "thing": "a file"},
    2: {"app.py": "two", "lib/words.py": "two", "lib/new.txt": "two", "thing/inner": "a folder"},
    3: {"app.py": "three", "old.py": "one", "lib/words.py": "one", "thing": "a file again"},
}
#: The node notes which version of its files it was started with. It writes the note outside its folder first, because the
#: folder may be compared at that moment.
COMMAND = 'echo "$LEVEL" $(cat app.py lib/words.py) > "../$NODE_ID.new"; mv "../$NODE_ID.new" started; exec sleep 600'
NODES = (1, 2)
NOT_FROM_THE_PROJECT = {".env", ".supervisor-id", ".supervisor-files", "node.log", "started", "rows"}


class InterruptedUpdate:
    """A context manager. Node 1 is running and node 2 is stopped, because their files are copied at different times."""

    def __init__(self):
        self._directory = tempfile.TemporaryDirectory(prefix="update-")
        self._log = Path(self._directory.name) / "trace.log"
        self._cluster = Cluster(Path(self._directory.name) / "mesh", "")
        self._trace = None

    def steps(self):
        """Returns the steps that the daemon takes in the update."""
        self._begin(None, KILL)
        self._cluster.do("up", "--update")
        eventually(lambda: is_recorded(self._cluster), "what runs is recorded")
        return self._trace.steps()

    def interrupt(self, step, fault):
        self._begin(step, fault)
        self._cluster.run("up", "--update")
        # A step that has not come in this run must not hit the next update.
        self._trace.close()
        self._trace = None

    def recover(self, version):
        self._check_out(version)
        update = self._cluster.run("up", "--update")
        assert update.returncode == 0, update.stderr
        assert "keeps its own" not in update.stderr + self._cluster.do("events"), "a copy was taken for the node's work"
        files = VERSIONS[version]
        for number in NODES:
            folder = self._cluster.folder(number)
            found = {str(path.relative_to(folder)): path.read_text() for path in folder.rglob("*") if path.is_file()}
            copies = {path: text.strip() for path, text in found.items() if path not in NOT_FROM_THE_PROJECT}
            assert copies == files, f"node-{number} has {copies}"
            assert found["rows"] == "mine", f"node-{number} has lost its data"
            assert os.readlink(folder / "shared") == f"../shared-{version}", f"node-{number} has the old link"
            start = f"{version} {files['app.py']} {files['lib/words.py']}\n"
            eventually(lambda: (folder / "started").read_text() == start, f"node-{number} has started with {start}")  # noqa: B023
        assert [node["out_of_date"] for node in self._cluster.status()["nodes"]] == [[], []]

    def _begin(self, step, fault):
        self._check_out(1)
        self._cluster.do("up")
        for number in NODES:
            (self._cluster.folder(number) / "rows").write_text("mine")
        self._cluster.do("stop", 2)
        self._check_out(2)
        self._trace = Trace.attach(self._cluster.status()["supervisor"]["pid"], self._log, step, fault)

    def _check_out(self, version):
        project = self._cluster.directory
        shutil.rmtree(project / "src", ignore_errors=True)
        for path, text in VERSIONS[version].items():
            (project / "src" / path).parent.mkdir(parents=True, exist_ok=True)
            (project / "src" / path).write_text(text + "\n")
        settings = {
            "base_port": self._cluster.base_port,
            "nodes": len(NODES),
            "template": ["src:.", f"shared-{version}:shared:link"],
            "worker": {"command": COMMAND, "env": {"LEVEL": version}},
            "health": {"ready": "test -e started"},
            "mesh": {"links": "none"},
        }
        (project / "cluster.yaml").write_text(json.dumps(settings))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self._cluster.close()
        finally:
            if self._trace:
                self._trace.close()
            self._directory.cleanup()
