"""Commands and their output, as the console blocks of a Markdown page show them."""

import re
from collections.abc import Iterator
from pathlib import Path


def examples(page: Path) -> Iterator[tuple[str, str]]:
    """The commands of the page's console blocks, each with the output that the page shows."""
    for block in re.findall(r"^```console\n(.*?)^```$", page.read_text(), flags=re.MULTILINE | re.DOTALL):
        for example in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, _, output = example.partition("\n")
            yield command, output


def shape(output: str) -> str:
    """The output without what differs from run to run: numbers, and the width of columns."""
    without_numbers = re.sub(r"\d[\d.,]*( [kM]B)?", "0", output)
    return re.sub(r" +", " ", without_numbers).strip()
