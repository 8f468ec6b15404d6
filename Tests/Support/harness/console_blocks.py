"""Commands and their output, as the console blocks of a Markdown page show them."""

import re
from collections.abc import Iterator
from pathlib import Path


def blocks(page: Path, language: str) -> list[str]:
    """Returns the page's fenced blocks in this language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", page.read_text(), flags=re.MULTILINE | re.DOTALL)


def examples(page: Path) -> Iterator[tuple[str, str]]:
    """The commands of the page's console blocks, each with the output that the page shows."""
    for block in blocks(page, "console"):
        for example in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, _, output = example.partition("\n")
            yield command, output


def shape(output: str) -> str:
    """The output without what differs from run to run: numbers, and the width of columns."""
    without_numbers = re.sub(r"\d[\d.,]*( [kM]B)?", "0", output)
    return re.sub(r" +", " ", without_numbers).strip()


def matches(printed: str, shown: str) -> bool:
    """Returns whether the output contains what a page shows of it, where … stands for any text."""
    return bool(re.search(".*".join(re.escape(shape(part)) for part in shown.split("…")), shape(printed), re.DOTALL))
