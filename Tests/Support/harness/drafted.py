"""Projects with a compose file, whose services run `logging_peer.py`."""

from __future__ import annotations

import json
import re
import socket

from cluster import REPOSITORY
from edited import Project

DOCKERFILE = 'FROM python:3.11-slim\nWORKDIR /app\nCOPY . .\nCMD ["python3", "peer.py"]\n'
HUNT = 'write: {line: "put {value}", yes: ^ok}\nread: {line: get, yes: ^has}\n'


def peers(project: Project, *, linked: bool = True, **settings: object) -> dict[str, dict]:
    """Returns the services peer1 to peer3. In the settings, `#` stands for a service's number."""
    services = {}
    for number in 1, 2, 3:
        others = ",".join(f"peer{other}:8000" for other in (1, 2, 3) if other != number)
        service = {"build": ".", "ports": [f"{project.cluster.port(10 + number)}:8000"]}
        service |= json.loads(json.dumps(settings).replace("#", str(number)))
        if linked:
            service["environment"] = {"PEERS": others} | service.get("environment", {})
        services[f"peer{number}"] = service
    return services


def draft(project: Project, services: dict[str, dict], dockerfile: str = DOCKERFILE, **top: object) -> str:
    """Writes the project and its draft, deletes the gaps as the guide does, and returns what `init` has said."""
    project.path("cluster.yaml").unlink()
    project.write("peer.py", (REPOSITORY / "Tests/Support/programs/logging_peer.py").read_text())
    project.write("Dockerfile", dockerfile)
    project.write("compose.yaml", json.dumps({"services": services} | top))
    said = project.say("init", "--from", "compose.yaml")
    text = re.sub(r" *todo:\n( +- .*\n)+", "", project.path("cluster.yaml").read_text())
    project.write("cluster.yaml", text + f"base_port: {project.cluster.base_port}\n")
    return said


def ask(project: Project, number: int, line: str) -> list[str]:
    """Sends a line to a peer, and returns the words of its answer that follow the first."""
    with socket.create_connection(("127.0.0.1", project.cluster.port(10 + number)), 10) as client:
        client.sendall(f"{line}\n".encode())
        return client.makefile().readline().split()[1:]
