"""Fixtures: a user's directory, and the check that a hunt leaves no copy of it behind."""

from collections.abc import Iterator
from pathlib import Path

import pytest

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
