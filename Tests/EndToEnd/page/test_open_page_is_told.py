"""The user learns when only the key protects the page."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable

import pytest

from cluster import Cluster


@pytest.mark.parametrize(("config", "is_told"), [("", False), ("ui: {origins: ['https://lab.example']}", True)])
def test_ui_says_that_others_may_reach_the_page(new_cluster: Callable[..., Cluster], config: str, is_told: bool) -> None:
    cluster = new_cluster(config)
    cluster.do("up", 1)
    screen, terminal = os.openpty()
    try:
        subprocess.run(cluster.command("ui"), stdout=terminal, stderr=terminal, check=True)
        os.write(terminal, b"the end")
        shown = b""
        while not shown.endswith(b"the end"):
            shown += os.read(screen, 4096)
    finally:
        os.close(screen)
        os.close(terminal)
    assert (b"only the key" in shown) == is_told
