"""Fixtures: a user's directory, and the check that a hunt leaves no copy of it behind."""

import json
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import SUPPORT
from eventually import eventually
from hunted import Store
from processes import processes_of


@pytest.fixture
def scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Where the hunt keeps its clusters; nothing may stay there."""
    folder = tmp_path / "scratch"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    yield folder
    eventually(lambda: not list(folder.iterdir()) and not processes_of(folder), "the clusters are gone")


@pytest.fixture
def folder(tmp_path: Path, scratch: Path) -> Path:
    (tmp_path / "project").mkdir()
    return tmp_path / "project"


@pytest.fixture
def store(folder: Path) -> Store:
    """The right store, with the promise `acknowledged`."""
    store = Store(folder)
    store.runs()
    store.promises()
    return store


@pytest.fixture
def lists(store):
    """Returns a function that makes the store's folder that of programs/lists.py, with its client."""

    def prepare(mode, keep=None, code="", more="", settle="20s", **settings):
        shutil.copy(SUPPORT / "programs/lists.py", store.folder)
        server = json.dumps([sys.executable, "-S", "../lists.py", "serve", mode])
        store.write("cluster.yaml", f"nodes: 1\ntemplate: none\nworker: {{command: {server}}}\n")
        client = {"command": [sys.executable, "-S", "lists.py", "ask", "{port}", code], "timeout": "15s"} | settings
        store.promises(keep or mode, f"client: {json.dumps(client)}\n", settle, more)
        return store

    return prepare
