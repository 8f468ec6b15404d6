from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from cluster import Cluster


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    """A directory with free ports. The cluster in it ends with the test."""
    with closing(Cluster(tmp_path / "mesh")) as cluster:
        yield cluster
