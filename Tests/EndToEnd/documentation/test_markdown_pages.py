"""The Markdown pages: links lead somewhere, and the commands of the guides print what the pages show."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import REPOSITORY as ROOT
from cluster import Cluster
from console_blocks import examples, shape
from eventually import eventually
from examples import shell_output

PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted(ROOT.glob("docs/**/*.md"))]
MAX_WORDS = 2500


def without_code(page: Path) -> str:
    """The text without fenced blocks, where brackets and # mean something else."""
    return re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)


def anchors(page: Path) -> set[str]:
    """The anchors of the page's headings, as GitHub makes them."""
    seen: Counter[str] = Counter()
    found = set()
    for heading in re.findall(r"^#+ +(.*)$", without_code(page), flags=re.MULTILINE):
        slug = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def broken_links(page: Path) -> Iterator[str]:
    for link in re.findall(r"\]\(([^)\s]+)\)", without_code(page)):
        if re.match(r"[a-z]+:", link):
            continue
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not target.exists():
            yield f"{link}: no such file"
        elif anchor and anchor not in anchors(target):
            yield f"{link}: no such heading"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_lead_somewhere(page: Path) -> None:
    assert list(broken_links(page)) == []


def test_every_page_is_linked() -> None:
    """A page that no other page links to is a page that nobody finds."""
    linked = {
        (page.parent / link.partition("#")[0]).resolve()
        for page in PAGES
        for link in re.findall(r"\]\(([^)\s]+)\)", without_code(page))
    }
    pages = {page.resolve() for page in PAGES if page != ROOT / "README.md"}
    assert sorted(str(page.relative_to(ROOT)) for page in pages - linked) == []


def test_no_page_is_too_long() -> None:
    """Counts as `wc -w` does. A longer page has more than one topic."""
    words = {str(page.relative_to(ROOT)): len(page.read_text().split()) for page in PAGES}
    assert {name: count for name, count in words.items() if count > MAX_WORDS} == {}


def test_sources_name_pages_that_exist() -> None:
    named = {
        (name, str(file.relative_to(ROOT)))
        for folder in ("Sources", "Tests", "Benchmarks", "Examples", "Fuzz")
        for file in (ROOT / folder).rglob("*")
        if file.is_file() and file.suffix in {".swift", ".py", ".js", ".c", ".h", ""}
        for name in re.findall(r"\bdocs/[\w/-]+\.md\b", file.read_text(errors="replace"))
    }
    assert [place for place in sorted(named) if not (ROOT / place[0]).exists()] == []


def test_pages_name_sources_that_exist() -> None:
    swift = {file.name for folder in ("Sources", "Tests", "Examples") for file in (ROOT / folder).rglob("*.swift")}
    missing = [
        f"{page.relative_to(ROOT)}: {name}"
        for page in PAGES
        for name in re.findall(r"`((?:Sources|Tests|Benchmarks|Examples|Fuzz)/[^\s`]+|[\w+]+\.swift)", page.read_text())
        if not (ROOT / name).exists() and name not in swift
    ]
    assert missing == []


def save_files(page: Path, cluster: Cluster) -> None:
    """Writes what the page tells its readers to save: a block of code after the words "save this as" and a name."""
    named_blocks = re.compile(r"[Ss]ave this as `([^`]+)`.*\n\n```\w+\n((?:.*\n)*?)```$", flags=re.MULTILINE)
    for name, text in named_blocks.findall(page.read_text()):
        path = cluster.directory / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    if cluster.folder(1).exists():
        # The reader's node-1 needs no cluster.yaml. Its other files, which the page makes by commands, get the test's ports.
        (cluster.directory / "cluster.yaml").unlink()
        (cluster.folder(1) / ".env").write_text(f"PORT={cluster.port(1)}\n")
        (cluster.folder(1) / "known-peers.json").write_text(json.dumps([cluster.address(1), cluster.address(3)]))
        (cluster.folder(1) / "transactions.json").write_text("[]\n")


@pytest.mark.parametrize(
    ("name", "nodes"),
    [
        ("README.md", 3),
        ("docs/guide/first-mesh.md", 0),
        ("docs/guide/faults.md", 0),
        ("docs/guide/your-own-node.md", 0),
        ("docs/guide/messages.md", 3),
        ("docs/guide/check.md", 0),
    ],
)
def test_commands_print_what_the_page_shows(cluster: Cluster, name: str, nodes: int) -> None:
    save_files(ROOT / name, cluster)
    if nodes:
        cluster.do("up", nodes)

    def prints(command: str, shown: str) -> bool:
        output = shell_output(command, cluster.directory)
        assert not shown or shape(output) == shape(shown), command
        return True

    for command, shown in examples(ROOT / name):
        # Only a terminal is told the address, because it contains a key.
        shown = re.sub(r"^watch it: .*\n", "", shown, flags=re.MULTILINE)
        if command.startswith("supervisor messages"):
            # A node may store a transaction before it passes it on, so the last messages may still be under way.
            eventually(lambda: prints(command, shown), "the messages are there")
        else:
            prints(command, shown)
