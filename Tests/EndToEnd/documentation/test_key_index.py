"""The indexes of cluster.yaml and hunt.yaml list exactly the keys of the schemas, and the parsers accept their examples."""

from __future__ import annotations

import json
import re
import subprocess
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import pytest

from cluster import REPOSITORY, SUPERVISOR

COLUMNS = ["key", "type", "default", "example", "meaning"]

#: The other settings that an example needs, by a pattern for its key. The first pattern that matches applies.
CLUSTER_SETTINGS: dict[str, dict[str, Any]] = {
    "roles.NAME.*": {"hosts": "separate", "worker": {"command": ["./server"]}, "roles": {"db": {}}},
    "lists.NAME.*": {"roles": {"db": {}}, "lists": {"example": {"each": "{{name}}"}}},
    "maelstrom*": {"worker": {"command": ["./server"]}, "maelstrom": {"workload": "txn-list-append"}},
    "mesh.validate": {},
    "*.nat": {"hosts": "separate"},
    "worker.hostname": {"hosts": "separate", "worker": {"command": ["./server"]}},
    "worker.port": {"hosts": "separate", "worker": {"command": ["./server"]}},
    "*": {"worker": {"command": ["./server"]}},
}

WRITE = {"http": "PUT /{key}", "body": "{value}"}
READ = {"http": "GET /{key}"}
CAS = {"http": "PUT /{key}/{from}", "body": "{value}"}
HUNT_SETTINGS: dict[str, dict[str, Any]] = {
    "write": {"read": {"http": "GET /"}},
    "read": {"write": {"http": "PUT /{value}"}},
    "write.each": {"write": WRITE, "keep": "unique"},
    "write.decode": {"write": {**WRITE, "each": ".+"}, "keep": "unique"},
    "read.decode": {"write": WRITE, "read": {**READ, "each": ".+"}},
    "cas*": {"write": {**WRITE, "role": "db"}, "read": READ, "cas": CAS, "keep": "register"},
    "client*": {"client": {"command": ["./client"]}, "keep": "register"},
    "commands.*": {"commands": {"example": {"http": "POST /compact"}}},
    "one_sender.*": {"one_sender": {"type": "APPEND", "per": "term"}},
    "never.alike": {"never": ["panic", {}]},
    "from_role": {"from": ["./old"]},
    "*": {"write": WRITE, "read": READ},
}
#: The cluster beside hunt.yaml has the roles and the port that the examples name.
HUNTED_CLUSTER = "worker: {command: [./server], ports: [client]}\nroles: {db: {}, peer: {}}\n"


@dataclass(frozen=True)
class Index:
    page: str
    #: The command that prints the schema.
    command: str

    def rows(self) -> list[dict[str, str]]:
        """Returns the rows of all tables that have the columns of an index."""
        rows = []
        text = (REPOSITORY / "docs/reference" / self.page).read_text()
        for table in re.findall(r"(?:^\|.*\n)+", text, flags=re.MULTILINE):
            header, _, *body = (cells(line) for line in table.splitlines())
            if header == COLUMNS:
                rows += [dict(zip(COLUMNS, row, strict=True)) for row in body]
        return rows

    def examples(self) -> dict[str, str]:
        return {code(row["key"]): code(row["example"]) for row in self.rows()}


CLUSTER = Index("cluster-yaml.md", "config")
HUNT = Index("hunt-yaml.md", "hunt")
each_index = pytest.mark.parametrize("index", [CLUSTER, HUNT], ids=lambda index: index.page)


def cells(line: str) -> list[str]:
    return [cell.strip().replace(r"\|", "|") for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def code(cell: str) -> str:
    match = re.fullmatch(r"`([^`]+)`", cell)
    assert match, f"expected one text in backquotes: {cell}"
    return match[1]


def run(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([SUPERVISOR, *words], cwd=folder, capture_output=True, text=True, check=False)


def keys_of(schema: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """Yields each key with its full path. The keys of a list's items are written like keys of the list itself."""
    for alternative in [*schema.get("anyOf", []), *schema.get("oneOf", []), *schema.get("allOf", [])]:
        yield from keys_of(alternative, prefix)
    if "items" in schema:
        yield from keys_of(schema["items"], prefix)
    children = dict(schema.get("properties", {}))
    if isinstance(schema.get("additionalProperties"), dict):
        children["NAME"] = schema["additionalProperties"]
    for name, child in children.items():
        yield prefix + name
        yield from keys_of(child, f"{prefix}{name}.")


def settings_for(key: str, table: dict[str, dict[str, Any]]) -> dict[str, Any]:
    """Returns a copy of the first settings whose pattern matches the key."""
    return json.loads(json.dumps(next(settings for pattern, settings in table.items() if fnmatchcase(key, pattern))))


def parent_of(key: str, settings: dict[str, Any]) -> tuple[dict[str, Any], str]:
    """Returns the mapping that holds the key, and the key's last part. Creates missing mappings, and enters a list's last item."""
    *parents, last = key.replace("overrides.NAME", "overrides.node-2").replace("NAME", "example").split(".")
    for name in parents:
        child = settings.setdefault(name, {})
        settings = child[-1] if isinstance(child, list) else child
    return settings, last


def file_with(key: str, example: str, settings: dict[str, Any]) -> str:
    """Returns the settings with the example as the key's value. The example is inserted as text, as a reader would."""
    parent, last = parent_of(key, settings)
    parent[last] = "EXAMPLE"
    return json.dumps(settings).replace('"EXAMPLE"', example)


@each_index
def test_the_index_has_the_keys_of_the_schema(tmp_path: Path, index: Index) -> None:
    in_schema = set(keys_of(json.loads(run(tmp_path, index.command, "--schema").stdout)))
    listed = Counter(code(row["key"]) for row in index.rows())
    # A name that the user chooses needs no row of its own, but the keys below it do.
    missing = sorted(key for key in in_schema - listed.keys() if not key.endswith(".NAME"))
    unknown = sorted(listed.keys() - in_schema)
    repeated = [key for key, count in listed.items() if count > 1]
    assert {"missing": missing, "unknown": unknown, "repeated": repeated} == {"missing": [], "unknown": [], "repeated": []}


@each_index
def test_no_cell_is_empty(index: Index) -> None:
    assert [row["key"] for row in index.rows() if not all(row.values())] == []


def test_each_key_of_cluster_yaml_links_to_its_explanation() -> None:
    assert [row["key"] for row in CLUSTER.rows() if "](" not in row["meaning"]] == []


def test_config_accepts_each_example(tmp_path: Path) -> None:
    (tmp_path / ".env").touch()
    refused = []
    for key, example in CLUSTER.examples().items():
        (tmp_path / "cluster.yaml").write_text(file_with(key, example, settings_for(key, CLUSTER_SETTINGS)))
        result = run(tmp_path, "config")
        # The purpose of `todo` is that the file is refused, with a message that repeats the entry.
        is_understood = example.strip("[]") in result.stderr if key.endswith("todo") else result.returncode == 0
        if not is_understood:
            refused.append(f"{key}: {result.stderr}")
    assert not refused, "".join(refused)


def test_hunt_accepts_each_example(tmp_path: Path) -> None:
    (tmp_path / "cluster.yaml").write_text(HUNTED_CLUSTER)
    refused = []
    for key, example in HUNT.examples().items():
        settings = settings_for(key, HUNT_SETTINGS)
        request, last = parent_of(key, settings)
        # A request has only one form, so the example replaces `http`. Two of the forms need `yes`.
        form = "websocket" if last == "path" else last
        if form in ("line", "websocket", "command") and "http" in request:
            request.update({form: request.pop("http") + request.pop("body", ""), "yes": "OK"})
        (tmp_path / "hunt.yaml").write_text(file_with(key, example, settings))
        # `hunt again` reads hunt.yaml, and then stops because the folder has no story.
        result = run(tmp_path, "hunt", "again")
        if "no story" not in result.stderr:
            refused.append(f"{key}: {result.stderr}")
    assert not refused, "".join(refused)
