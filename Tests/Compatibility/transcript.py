"""Reads a list of calls, and compares answers with the recorded ones. README.md describes the format."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from string import Template
from subprocess import CompletedProcess


@dataclass
class Call:
    line: int
    command: str
    exit_code: int = 0
    stdout: list[str] = field(default_factory=list)
    stderr: list[str] = field(default_factory=list)

    def missing_from(self, result: CompletedProcess[str], variables: dict[str, str]) -> list[str]:
        """Returns the parts of the recorded answer that `result` lacks."""
        missing = [] if result.returncode == self.exit_code else [f"exit code {self.exit_code}"]
        for patterns, output in (self.stdout, result.stdout), (self.stderr, result.stderr):
            filled = [Template(pattern).safe_substitute(variables) for pattern in patterns]
            missing += [pattern for pattern in filled if not _occurs(pattern, output)]
        return missing


def read(text: str) -> dict[str, list[Call]]:
    """Returns the calls of each section, by the section's name."""
    sections: dict[str, list[Call]] = {}
    for entry in re.finditer(r"^(## |[^#\n]).*(\n .*)*", text, re.MULTILINE):
        match entry[0].partition(" "):
            case "##", _, name:
                assert name not in sections, f"two sections have the name {name}"
                calls = sections[name] = []
            case "$", _, command:
                calls.append(Call(text.count("\n", 0, entry.start()) + 1, command.replace("\n  ", "\n")))
            case "?", _, code:
                calls[-1].exit_code = int(code)
            case "!", _, pattern:
                calls[-1].stderr.append(pattern)
            case _:
                calls[-1].stdout.append(entry[0])
    return sections


def matches(pattern: object, value: object) -> bool:
    """Whether a JSON value is the recorded one, apart from new members."""
    match pattern, value:
        case dict(), dict():
            return all(name in value and matches(member, value[name]) for name, member in pattern.items())
        case list(), list():
            return len(pattern) == len(value) and all(map(matches, pattern, value))
        case "<number>", _:
            return type(value) in (int, float)
        case str(), str():
            return bool(re.fullmatch(re.escape(pattern).replace("…", ".*"), value, re.DOTALL))
        case (bool(), _) | (_, bool()):
            return pattern is value  # in Python, True == 1
        case _:
            return pattern == value


def _occurs(pattern: str, output: str) -> bool:
    # The output is either one document, or has one a line.
    return any(matches(_parsed(pattern), _parsed(part)) for part in [output, *output.splitlines()])


def _parsed(text: str) -> object:
    try:
        return json.loads(text)
    except json.JSONDecodeError:
        return text
