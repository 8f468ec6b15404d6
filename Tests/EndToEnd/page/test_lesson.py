"""The lesson, as a teacher gives it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import Cluster
from lesson import SAVED, STEPS, lesson_in, save, sentence, start
from tab import PHONE, Tab, tab

BACK, AGAIN, NEXT = (f"#caption nav button:nth-child({place})" for place in (1, 2, 3))
#: Small, because drawing is most of the work.
WINDOW = (640, 560, 0.5)


@pytest.fixture
def page(tmp_path: Path) -> Iterator[Tab]:
    if CHROMIUM is None:
        pytest.skip("no Chromium here: apt-get install chromium, or set CHROMIUM")
    with tab(tmp_path / "profile") as opened:
        yield opened
        assert opened.problems == []


@pytest.mark.guards_data
def test_the_verb_leaves_the_users_things_alone_and_finds_its_folder_again(mesh: Cluster) -> None:
    (mesh.directory / "lesson").mkdir()
    pids = mesh.pids()
    with lesson_in(mesh) as lesson:
        assert lesson.directory == mesh.directory / "lesson-2"
        (lesson.directory / "my-node.py").write_text("# edited")
        assert mesh.do("lesson", "--no-open") == lesson.do("lesson") == lesson.url + "\n"
        assert (lesson.directory / "my-node.py").read_text() == "# edited"
    assert mesh.pids() == pids
    assert list((mesh.directory / "lesson").iterdir()) == []


# The page draws every step, which takes 90 s on a busy machine, and the halves of a cut mesh may need 45 s to meet again.
# The limit also leaves a step that hangs the time to fail by itself, with the text of the page.
@pytest.mark.timeout(360)
@pytest.mark.long
def test_the_whole_lesson_by_keys_and_mouse_with_a_new_cluster_in_the_middle(cluster: Cluster, page: Tab, tmp_path: Path) -> None:
    said: dict[int, str] = {}

    def says(step: int, pattern: str) -> None:
        said[step] = sentence(page, step)
        assert re.search(pattern, said[step])

    with lesson_in(cluster) as lesson:
        page.open(lesson.url.replace("#", "&speed=10#"), WINDOW)
        start(page)
        says(1, r"9 processes .* \d+ links")
        for free_play in [("pause", 2), ("stop", 4), ("remove", 6), ("link", 1, 3, "--down")]:
            lesson.do(*free_play)
        page.press("ArrowRight")
        says(2, r"all 9 nodes in \d hops")
        page.click(NEXT)
        says(3, r"\d hops took [\d.]+ s")
        page.press("PageDown")
        lesson.do("down")
        page.wait("document.getElementById('caption').textContent.includes('when the mesh is back')")
        lesson.do("up", "--no-wait")
        says(4, "Node 5 is dead .* other 8")
        assert (lesson.node(5)["pid"], lesson.pool(5)) == (None, [])
        page.click(NEXT)
        says(5, "Node 5 .* caught up")
        lesson.eventually_all_store([{"from": "Ada", "to": "Ben", "coin": 1}])
        page.press("ArrowRight")
        says(6, "4 nodes .* Ben, and 5 .* Cleo")
        assert sorted(lesson.pool(number)[-1]["to"] for number in range(1, 10)) == ["Ben"] * 4 + ["Cleo"] * 5
        page.click(NEXT)
        says(7, "all 9 nodes had both")
        page.press("ArrowRight")
        says(8, "Despite [1-9] lost")
        page.press("ArrowRight")
        says(9, "Node 10 runs your own program.* holds 5 of 5")
        assert len(lesson.pool(10)) == 5
        (lesson.directory / "my-node.py").write_text("mistake")
        page.click(AGAIN)
        assert "NameError" in sentence(page, 9)
        file = save(page, tmp_path)
    page.open(file.as_uri(), WINDOW)
    start(page)
    for step, text in said.items():
        assert sentence(page, step) == text
        page.press("ArrowRight")


def test_the_lesson_changes_nothing_until_the_teacher_starts_it(cluster: Cluster, page: Tab) -> None:
    with lesson_in(cluster) as lesson:
        lesson.wait_until_converged()
        pids = lesson.pids()
        page.open(lesson.url, WINDOW)
        page.wait("document.getElementById('converged').textContent === 'Converged' && location.search === '?lesson=0'")
        assert page.text("#caption span").endswith("Who is in charge?")
        page.value("lesson.playing")
        assert lesson.pids() == pids


def test_the_lesson_asks_before_it_changes_the_users_mesh(mesh: Cluster, page: Tab) -> None:
    mesh.do("send", '{"mine":1}')
    page.open(mesh.do("ui").strip().replace("#", "?lesson&speed=10#"), WINDOW)
    page.click("#consent[open] button")
    page.click("#lesson")
    assert len(mesh.pids()) == 3
    page.click("#consent[open] #agree")
    start(page)
    page.press("ArrowRight")
    page.press("ArrowRight")
    page.click(BACK)
    assert "all 9 nodes in 1 hop " in sentence(page, 2)
    assert mesh.pool(1)[0] == {"mine": 1}
    page.click("#lesson")
    page.wait("document.getElementById('caption').hidden && !location.search.includes('lesson')")


def test_the_lesson_in_the_docs_is_whole_and_small(page: Tab) -> None:
    assert SAVED.stat().st_size < 1_000_000
    page.open(SAVED.as_uri(), PHONE)
    start(page)
    assert "formed a mesh" in sentence(page, 1)
    assert page.count("#steps li") == STEPS
