"""The comparison accepts additions, and nothing else."""

from subprocess import CompletedProcess

import pytest

import transcript


@pytest.mark.parametrize(
    ("recorded", "stdout", "is_kept"),
    [
        ('{"a": 1}', '{\n"a": 1,\n"new": 2}', True),
        ('{"a": 1,\n "b": 2}', 'new\n{"a": 1, "b": 2}', True),
        ('{"a": 1,\n "b": 2}', '{"a": 1, "b": 3}', False),
        ('{"a": null}', "{}", False),
        ('{"a": true}', '{"a": 1}', False),
        ('["<number>", "…"]', '[0.5, "text"]', True),
        ('["<number>"]', "[null]", False),
        ('["…"]', "[null]", False),
        ("[1]", "[1, 2]", False),
        ("port … $P1", "port of node-1: 4001", True),
        ("port $P1", "port 40011", False),
        ("? 6", "", False),
        ("! warning", "warning", False),
    ],
)
def test_answer(recorded, stdout, is_kept):
    [call] = transcript.read(f"## name\n# a comment\n$ command\n{recorded}\n")["name"]
    missing = call.missing_from(CompletedProcess([], 0, stdout, ""), {"P1": "4001"})
    assert (not missing) == is_kept


def test_each_section_has_its_own_calls():
    sections = transcript.read("# a title\n\n## one\n$ a\n$ b\n\n## two\n$ c\n")
    assert {name: [call.command for call in calls] for name, calls in sections.items()} == {"one": ["a", "b"], "two": ["c"]}


def test_a_section_cannot_hide_another():
    with pytest.raises(AssertionError, match="two sections"):
        transcript.read("## one\n$ a\n## one\n$ b\n")
