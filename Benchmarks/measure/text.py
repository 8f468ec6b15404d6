"""How fast the payload of a WebSocket message is checked and masked."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator

from . import REPOSITORY
from .report import Figure

SOURCES = ["Benchmarks/text/main.swift", "Sources/Network/WebSocket/UTF8Validator.swift", "Sources/Network/WebSocket/MaskingKey.swift"]


def text(runs: int) -> Iterator[Figure]:
    taken: dict[str, list[float]] = {}
    with tempfile.TemporaryDirectory(prefix="text-") as directory:
        program = f"{directory}/text"
        headers = "-ISources/Base/CIntrinsics/include"
        for command in (
            ["clang", "-O2", headers, "-c", "Sources/Base/CIntrinsics/utf8.c", "-o", f"{program}.o"],
            ["swiftc", "-O", "-wmo", "-package-name", "text", headers, *SOURCES, f"{program}.o", "-o", program],
        ):
            subprocess.run(command, cwd=REPOSITORY, check=True)
        for _ in range(runs):
            for line in subprocess.check_output([program], text=True).splitlines():
                rate, what = line.split(maxsplit=1)
                taken.setdefault(what, []).append(float(rate))
    for what, samples in taken.items():
        yield Figure(what, "supervisor", "GB/s", tuple(samples))
