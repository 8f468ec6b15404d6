#!/usr/bin/env python3
"""Writes docs/reference/commands.md from the help of the executable in $SUPERVISOR, or of the release build.

    python Tests/Support/harness/command_reference.py

The parts of a help text are recognised by their order and indentation, not by their words. Sources/Supervisor/Help/Help.swift
defines that layout.
"""

from __future__ import annotations

import json
import re
import subprocess
from dataclasses import dataclass
from enum import Enum

from cluster import REPOSITORY, SUPERVISOR

PAGE = REPOSITORY / "docs/reference/commands.md"
MARK = "<!-- Generated from the help texts by Tests/Support/harness/command_reference.py. Do not edit. -->"

INTRODUCTION = """\
This page lists every command of `supervisor`, with its options and examples. `supervisor help up` prints the entry for `up` in \
your terminal. For an explanation of the everyday commands, read [Running a cluster](running.md).

In a usage line, a word in capitals stands for a value that you supply. Square brackets mark an optional part, and `…` marks a \
part that you can repeat. The default value of an option is given in parentheses."""

NAMING_NODES = """\
Where a usage line says `NODE`, you can write:

| you write | it selects |
|---|---|
| `node-3` or `3` | the node with the number 3 |
| `2-5` | the nodes 2 to 5 |
| `all` | all nodes |
| a role, such as `worker` | all nodes that have this [role](roles.md) |
| a name, such as `worker-2` | the node that has this [name](services.md#the-name-of-a-node) |

Some commands, such as `exec` and `attach`, need exactly one node."""

EXIT_CODE_NOTES = """\
`run` and `exec` exit with the exit code of the command that they run.

`wait` also exits with 5, without waiting for the timeout, if failed nodes keep the mesh from forming. `send -` exits with 6 if \
only some of its input lines were accepted.

If you give `--help` together with other arguments, the command prints its help, does nothing else, and exits with 2."""

#: The pages that explain a topic, each with the commands whose entries link to it.
TOPICS = {
    "[Running a cluster](running.md)": "up add status down remove wait logs exec start stop restart",
    "[Apply changes to a running cluster](changes.md)": "up start restart",
    "[Keep your data](data.md)": "down remove",
    "[Monitoring](monitoring.md)": "status events",
    "[Configuration](configuration.md)": "init config",
    "[All keys of cluster.yaml](cluster-yaml.md)": "config",
    "[From a compose file or a Procfile](../guide/from-compose.md)": "init",
    "[See it](../guide/3-see-it.md)": "ui top messages record",
    "[Teaching](../guide/teach.md)": "lesson",
    "[An application on the mesh](../guide/application.md)": "send transactions",
    "[Programs of your own](programs.md)": "attach",
    "[Endless loops](programs.md#endless-loops)": "restore",
    "[Faults](faults.md)": "kill pause resume partition link heal",
    "[Power cuts](power.md)": "kill",
    "[NAT](network.md#nat)": "rebind",
    "[Run tests against a temporary cluster](run.md)": "run",
    "[The course](../guide/course.md)": "check",
    "[The hunt](hunt.md)": "hunt",
    "[hunt.yaml](hunt-yaml.md)": "hunt",
    "[Maelstrom's protocol](maelstrom.md)": "maelstrom",
    "[Measuring](measuring.md)": "bench simulate",
    "[Export](export.md)": "export",
}


class LayoutError(Exception):
    """The help no longer has the layout that this script reads."""


class Kind(Enum):
    """What a paragraph of the help contains. The letters let a regular expression describe the order of the paragraphs."""

    TEXT = "T"
    USAGE = "U"
    COMMANDS = "C"
    OPTIONS = "O"
    EXIT_CODES = "X"
    EXAMPLES = "E"


#: The left column of each kind of list, with its indentation.
LEFT_COLUMNS = {
    Kind.COMMANDS: r"  [a-z][a-z-]*",
    Kind.OPTIONS: r"  (?:-\w, |    )--[a-z][a-z0-9-]*(?: \S+)?",
    Kind.EXIT_CODES: r"  \d+",
    Kind.EXAMPLES: r"  [a-z]+(?: \S+)+",
}


@dataclass
class Paragraph:
    kind: Kind
    lines: list[str]
    #: The left and right column of a list, whose title is the first line.
    rows: list[tuple[str, str]]

    @property
    def text(self) -> str:
        return " ".join(self.lines)


# Reading the help


def output_of(*arguments: str) -> str:
    return subprocess.run([SUPERVISOR, *arguments], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=True).stdout


def parse_list(lines: list[str]) -> Paragraph:
    """Parses a title above two columns. The right column may continue, or begin, on lines that are indented further."""
    patterns = {kind: re.compile(rf"({left})(?:  +(.+))?") for kind, left in LEFT_COLUMNS.items()}
    kind = next((kind for kind, pattern in patterns.items() if pattern.fullmatch(lines[1])), None)
    if kind is None:
        raise LayoutError(f"unknown kind of list: {lines[1]!r}")
    # An option without a letter is itself indented by six spaces.
    continuation = " " * (7 if kind is Kind.OPTIONS else 6)
    rows: list[tuple[str, str]] = []
    for line in lines[1:]:
        if match := patterns[kind].fullmatch(line):
            rows.append((match[1].strip(), match[2] or ""))
        elif line.startswith(continuation):
            left, right = rows[-1]
            rows[-1] = (left, f"{right} {line.strip()}".strip())
        else:
            raise LayoutError(f"unexpected line under {lines[0]!r}: {line!r}")
    if not all(right for _, right in rows):
        raise LayoutError(f"a row under {lines[0]!r} has no description")
    return Paragraph(kind, lines, rows)


def parse_paragraph(text: str) -> Paragraph:
    lines = text.splitlines()
    if any(line.startswith(" ") for line in lines):
        if len(lines) < 2 or not re.fullmatch(r"\S.*:", lines[0]):
            raise LayoutError(f"indented lines without a title: {text!r}")
        return parse_list(lines)
    # A second line lists the other names of the command.
    is_usage = re.fullmatch(r"\w+: supervisor .*\[[A-Z]+…\].*(\n[\w ]+: [a-z, -]+)?", text)
    return Paragraph(Kind.USAGE if is_usage else Kind.TEXT, lines, [])


def parse_help(text: str, order: str) -> list[Paragraph]:
    """Splits a help text into paragraphs, whose kinds have to match the regular expression `order`."""
    paragraphs = [parse_paragraph(part) for part in text.strip("\n").split("\n\n")]
    found = "".join(paragraph.kind.value for paragraph in paragraphs)
    if not re.fullmatch(order, found):
        raise LayoutError(f"the paragraphs of {paragraphs[0].text!r} have the kinds {found}, but {order} was expected")
    return paragraphs


def of_kind(kind: Kind, paragraphs: list[Paragraph]) -> list[Paragraph]:
    return [paragraph for paragraph in paragraphs if paragraph.kind is kind]


# Writing Markdown


def markdown(text: str) -> str:
    """Formats options as code, and escapes the characters that Markdown would interpret outside of code."""
    parts = text.split("`")
    for index in range(0, len(parts), 2):
        escaped = re.sub(r"[\\*<\[]|(?<!\w)_", r"\\\g<0>", parts[index])
        parts[index] = re.sub(r"(?<![^\s(])(--[a-z][a-z0-9-]*|-[a-zA-Z]\b)", r"`\1`", escaped)
    return "`".join(parts)


def table(heading: str, rows: list[tuple[str, str]]) -> str:
    """Returns a table whose left cells are Markdown already, and whose right cells are text from the help."""
    cells = [(heading, "description"), ("---", "---"), *((left, markdown(right)) for left, right in rows)]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in cells)


def option_table(options: Paragraph) -> str:
    return table("option", [(f"`{option}`", description) for option, description in options.rows])


def usage_block(usage: Paragraph) -> str:
    return f"```text\n{usage.lines[0].partition(': ')[2]}\n```"


def entry(name: str, paragraphs: list[Paragraph], note_on_nodes: str) -> list[str]:
    """Returns the blocks of one command's entry."""
    purpose, usage, *rest = paragraphs
    blocks = [f"### {name}", markdown(purpose.text), "**Usage**", usage_block(usage)]
    for line in usage.lines[1:]:
        blocks += [f"You can also type `supervisor {alias}`." for alias in line.partition(": ")[2].split(", ")]
    blocks += [markdown(paragraph.text) for paragraph in of_kind(Kind.TEXT, rest) if paragraph.text != note_on_nodes]
    if any(paragraph.text == note_on_nodes for paragraph in rest):
        blocks.append("[Naming nodes](#naming-nodes) lists the ways to write `NODE`.")

    blocks.append("**Options**")
    options = [option_table(paragraph) for paragraph in of_kind(Kind.OPTIONS, rest)]
    blocks += options or ["This command has only the [options of every command](#options-of-every-command)."]

    examples = "\n\n".join(f"# {meaning}\n{command}" for command, meaning in rest[-1].rows)
    blocks += ["**Examples**", f"```sh\n{examples}\n```"]
    if links := [link for link, commands in TOPICS.items() if name in commands.split()]:
        blocks.append(f"See also: {', '.join(links)}.")
    return blocks


def page() -> str:
    """Returns the text of the whole page."""
    overview = parse_help(output_of("help"), order="TUC+TOXE+")
    groups = {group.lines[0].removesuffix(":"): group.rows for group in of_kind(Kind.COMMANDS, overview)}
    note_on_nodes = of_kind(Kind.TEXT, overview)[-1].text
    helps = {name: parse_help(output_of("help", name), order="TUT*O?ET") for rows in groups.values() for name, _ in rows}

    # Each help ends with the same reference to the options of every command, which the page leaves out.
    if len({paragraphs[-1].text for paragraphs in helps.values()}) != 1:
        raise LayoutError("the last paragraph is no longer the same in the help of every command")
    if unknown := {name for commands in TOPICS.values() for name in commands.split()} - helps.keys():
        raise LayoutError(f"TOPICS has commands that the help does not list: {sorted(unknown)}")

    blocks = [MARK, "# Commands", INTRODUCTION, usage_block(overview[1]), "## All commands"]
    for title, rows in groups.items():
        blocks += [f"**{title}**", table("command", [(f"[`{name}`](#{name})", purpose) for name, purpose in rows])]
    blocks += ["## Naming nodes", NAMING_NODES]
    blocks += ["## Options of every command", option_table(of_kind(Kind.OPTIONS, overview)[0])]
    blocks += ["## Exit codes", table("code", of_kind(Kind.EXIT_CODES, overview)[0].rows), EXIT_CODE_NOTES]
    for title, rows in groups.items():
        blocks.append(f"## {title}")
        for name, _ in rows:
            blocks += entry(name, helps[name][:-1], note_on_nodes)

    # The default image of `export` contains the version. Without this, every release would change the page.
    version: str = json.loads(output_of("version", "--json"))["version"]
    return "\n\n".join(blocks).replace(f":{version}", ":VERSION") + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
