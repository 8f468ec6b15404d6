"""docs/lesson.html is what Tests/Support/harness/lesson.py would write today, but for the run that it holds."""

import json
import re

from lesson import MARK, SAVED

RUN = re.compile(r'(?<=<script type="application/json" id="run">)[^<]*')
STALE = "docs/lesson.html is out of date; after a release build, run .build/test-venv/bin/python Tests/Support/harness/lesson.py"


def test_it_has_the_code_of_the_page(cluster):
    cluster.do("simulate", "--nodes", 3, "--transactions", 1, "--record", cluster.directory / "fresh.html")
    fresh = MARK + (cluster.directory / "fresh.html").read_text()
    # pytest would need minutes to show how two such texts differ.
    is_current = RUN.sub("", SAVED.read_text()) == RUN.sub("", fresh)
    assert is_current, STALE


def test_it_has_the_steps_of_the_lesson():
    """Each saved sentence consists of words from the code of its step. Numbers, units and plurals differ from run to run."""
    text = SAVED.read_text()
    saved = json.loads(RUN.search(text)[0])["steps"]
    steps = re.search(r"^const LESSON_STEPS = \[\{$(.*?)^\}\];$", text, flags=re.MULTILINE | re.DOTALL)[1].split("\n}, {\n")
    assert len(saved) == len(steps), STALE
    for step, code in zip(saved, steps):
        assert [word for word in re.findall(r"[A-Za-z]{3,}", step["text"]) if word.removesuffix("s") not in code] == [], STALE
