"""The Markdown pages: their links lead somewhere, and the files that they name exist."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import REPOSITORY as ROOT

MANUAL = sorted(ROOT.glob("docs/**/*.md"))
FINDINGS = sorted(folder / "README.md" for folder in ROOT.glob("Examples/RealBugs/*") if folder.is_dir())
PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", ROOT / "Examples/README.md", ROOT / "Packaging/README.md", *MANUAL, *FINDINGS]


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


def test_each_unreported_finding_has_a_script() -> None:
    unreported = [page for page in FINDINGS if "We know no report" in page.read_text()]
    assert unreported
    assert [page.parent.name for page in unreported if not page.with_name("reproduce.py").exists()] == []
