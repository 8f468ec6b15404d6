"""The time of a log's lines: merged and selected by it, whatever wrote them and whether or not they name one."""

from __future__ import annotations

import json
import struct
import sys
import time
from collections.abc import Callable

import pytest

from cluster import SUPPORT, Cluster
from eventually import eventually

PROGRAMS = SUPPORT / "programs"
LOGGING, NODE_JS, PRINTING, ALSO_PRINTING = 1, 2, 3, 4
COMMANDS = {
    LOGGING: [sys.executable, str(PROGRAMS / "speaker.py")],
    NODE_JS: ["node", str(PROGRAMS / "speaker.js")],
    PRINTING: [sys.executable, str(PROGRAMS / "speaker.py"), "plain"],
    ALSO_PRINTING: [sys.executable, str(PROGRAMS / "speaker.py"), "plain"],
}


@pytest.fixture
def speakers(new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """Nodes that log in different ways, five and a half hours east of UTC."""
    monkeypatch.setenv("TZ", "XYZ-5:30")
    overrides = {f"node-{number}": {"command": command} for number, command in COMMANDS.items()}
    cluster = new_cluster(f"health: {{check: none}}\noverrides: {json.dumps(overrides)}\n")
    cluster.do("up", len(COMMANDS))
    return cluster


def say(cluster: Cluster, number: int, text: str) -> None:
    """Lets a node log a line, and waits until the daemon has seen it."""
    folder = cluster.folder(number)
    log, notes = folder / "node.log", folder / ".node.log.times"
    before = log.stat().st_size
    (folder / "new").write_text(text)
    (folder / "new").rename(folder / "say")

    def is_seen() -> bool:
        last = notes.read_bytes()[-24:] if notes.exists() else b""
        return len(last) == 24 and struct.unpack("qqq", last)[0] == log.stat().st_size > before

    eventually(is_seen, f"node-{number} has said {text}, and the daemon has seen it")
    # Times are compared by the millisecond.
    time.sleep(0.002)


def said(cluster: Cluster, *options: object) -> list[str]:
    return [line.split()[-1] for line in cluster.do("logs", *options).splitlines()]


@pytest.mark.guards_data
def test_lines_of_all_kinds_are_in_the_order_in_which_they_were_written(speakers: Cluster) -> None:
    turns = [PRINTING, LOGGING, ALSO_PRINTING, NODE_JS, PRINTING, NODE_JS, LOGGING, ALSO_PRINTING, PRINTING, LOGGING]
    words = [f"word-{index}" for index in range(len(turns))]
    for number, word in zip(turns, words):
        say(speakers, number, word)
    assert said(speakers) == words
    assert said(speakers, "--grep", "word-[135]$") == ["word-1", "word-3", "word-5"]
    times = [json.loads(line)["time"] for line in speakers.do("logs", "--json").splitlines()]
    assert times == sorted(times)
    shown = [line.split()[2] for line in speakers.do("logs", "--time").splitlines()]
    assert shown == [time[11:-1] for time in times]
    speakers.do("down", "--keep")
    assert said(speakers) == words, "without a daemon too"


def test_since_selects_lines_of_all_kinds(speakers: Cluster) -> None:
    for number in COMMANDS:
        say(speakers, number, "old")
    assert said(speakers, "--since", "1h") == ["old"] * len(COMMANDS)
    eventually(lambda: said(speakers, "--since", "1s") == [], "the lines are older than a second")

    def only_new_ones() -> bool:
        for number in COMMANDS:
            say(speakers, number, "new")
        return set(said(speakers, "--since", "1s")) == {"new"}

    eventually(only_new_ones, "new lines are selected, old ones are not")


@pytest.mark.guards_data
def test_a_stack_trace_stays_together(speakers: Cluster) -> None:
    say(speakers, LOGGING, "Traceback:\n  in-a\n  in-b\nerror")
    say(speakers, PRINTING, "later")
    assert said(speakers) == ["Traceback:", "in-a", "in-b", "error", "later"]
