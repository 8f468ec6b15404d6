"""What `mesh.validate` costs: the throughput with a validator that accepts everything, beside that without one."""

from __future__ import annotations

import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from . import REPOSITORY
from .compiling import compiled
from .dissemination import throughput
from .load import in_turns
from .meshes import SupervisorMesh
from .report import Figure

VALIDATORS = REPOSITORY / "Benchmarks/validators"


def _validated_by(language: str, *words: str | Path) -> type[SupervisorMesh]:
    class ValidatedMesh(SupervisorMesh):
        program = f"supervisor with a validator in {language}"
        settings = f"mesh: {{validate: {json.dumps([str(word) for word in words])}}}"

    return ValidatedMesh


def validator(nodes: int, runs: int) -> Iterator[Figure]:
    with tempfile.TemporaryDirectory(prefix="validator-") as folder:
        if (program := compiled("validator", VALIDATORS / "accept.c", Path(folder))) is None:
            return
        validated = [_validated_by("C", program), _validated_by("Python", sys.executable, VALIDATORS / "accept.py")]
        contenders = [throughput(SupervisorMesh, nodes), *(throughput(kind, nodes) for kind in validated)]
        yield from in_turns(contenders, runs, baseline=SupervisorMesh.program)
