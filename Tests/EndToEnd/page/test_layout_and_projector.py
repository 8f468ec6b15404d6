"""The picture of the mesh: where nodes stand, what the headline says, and the view for a projector."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import Cluster
from tab import PHONE, PROJECTOR, tab

IS_PROJECTED = "document.documentElement.classList.contains('projector')"
START_LESSON = "document.documentElement.classList.add('lesson')"

#: A projector at 200 % zoom.
ZOOMED = (960, 540, 2)


@pytest.mark.long
def test_layout_headline_and_legend() -> None:
    script = Path(__file__).with_name("picture.test.js")
    result = subprocess.run(["node", script], capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")
def test_an_address_a_key_and_a_lesson_choose_the_projector_view(cluster: Cluster, tmp_path: Path) -> None:
    cluster.do("up", 3)
    address = cluster.do("ui").strip()
    with tab(tmp_path / "profile") as page:
        def visit(query: str, device: tuple[int, int, float]) -> None:
            page.open(address.replace("#", f"?{query}#"), device)
            page.wait(f"location.search === '?{query}' && document.querySelector('#legend li')")

        def in_sight() -> list[str]:
            return page.value("['legend', 'panel'].filter((id) => byId(id).offsetHeight)")

        visit("projector", PROJECTOR)
        assert in_sight() == ["legend"]
        assert page.value("['legend', 'counts', 'clock'].every((id) => parseFloat(getComputedStyle(byId(id)).fontSize) >= 30)")
        page.press("P")
        assert in_sight() == ["panel"]
        page.value(START_LESSON)
        assert not page.value(IS_PROJECTED), "the viewer's choice holds"

        for query, device in [("wide", PROJECTOR), ("narrow", PHONE)]:
            visit(query, device)
            page.value(START_LESSON)
            assert page.value(IS_PROJECTED) == (device == PROJECTOR)
            assert "legend" in in_sight()

        visit("zoomed", ZOOMED)
        assert page.value("['filter', 'help-button'].every((id) => byId(id).getBoundingClientRect().right <= innerWidth)")
        assert page.problems == []
