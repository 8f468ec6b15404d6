"""docs/reference/commands.md is what Tests/Support/harness/command_reference.py would write today, and lacks no option."""

from __future__ import annotations

import re

import pytest

from command_reference import PAGE, LayoutError, output_of, page, parse_help

STALE = (
    "docs/reference/commands.md is out of date; after a release build, run "
    ".build/test-venv/bin/python Tests/Support/harness/command_reference.py"
)
EVERY_COMMAND = "Options of every command"
HELP = """\
Show the logs.

Usage: supervisor logs [OPTION…]

Options:
  -f, --follow      show new lines
      --since TIME  only recent lines, also with
                    --follow

Example:
  supervisor logs -f
      follow all nodes
"""


def test_the_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), STALE


def test_every_option_of_the_completions_is_in_the_table_of_its_command() -> None:
    """The completions come from the parser's declarations without passing through the help, so they reveal a lost option."""
    offered = set()
    completion = r"^complete -c supervisor (?:-n '__fish_seen_subcommand_from ([\w-]+)[^']*' )?-l (\S+)(?: -s (\w))?"
    script = output_of("completions", "fish")
    for command, name, letter in re.findall(completion, script, flags=re.MULTILINE):
        offered.add((command or EVERY_COMMAND, f"-{letter}, --{name}" if letter else f"--{name}"))
    assert len(offered) == script.count(" -l "), "the test has not understood every line of the completions"

    listed = set()
    for section in re.split(r"^##+ ", PAGE.read_text(encoding="utf-8"), flags=re.MULTILINE):
        heading = section.partition("\n")[0]
        listed |= {(heading, option) for option in re.findall(r"^\| `((?:-\w, )?--[\w-]+)", section, flags=re.MULTILINE)}
    assert listed == offered, STALE
    assert {("hunt", "--shrink"), ("bench", "--churn"), ("maelstrom", "-w, --workload"), (EVERY_COMMAND, "--json")} <= listed


def test_wrapped_descriptions_are_joined() -> None:
    _, _, options, examples = parse_help(HELP, order="TUOE")
    assert options.rows == [("-f, --follow", "show new lines"), ("--since TIME", "only recent lines, also with --follow")]
    assert examples.rows == [("supervisor logs -f", "follow all nodes")]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        pytest.param("Usage: supervisor logs [OPTION…]\n\n", "", id="no usage"),
        pytest.param("Options:\n", "", id="no title"),
        pytest.param("  -f, --follow", "  --follow, -f", id="another kind of list"),
        pytest.param("      --since TIME", "  --since TIME", id="another indentation"),
        pytest.param("      follow all nodes\n", "", id="no description"),
    ],
)
def test_another_layout_of_the_help_is_refused(old: str, new: str) -> None:
    with pytest.raises(LayoutError):
        parse_help(HELP.replace(old, new), order="TUOE")
