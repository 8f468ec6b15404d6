"""Runs what `supervisor export compose` has written, each service on a host of its own. Run by test_several_hosts.py.

Takes the place of the container engine: `localhost` is the service's own, other services are known by their names, and
`/data` and `/run/secrets` are folders of the service.
"""

from __future__ import annotations

import json
import subprocess
import sys
import urllib.request
from pathlib import Path

import yaml

from eventually import eventually
from network import Host, NameServer, Network

WORKER, MANIFEST = sys.argv[1], yaml.safe_load(Path("compose.yaml").read_text())


def main() -> None:
    secrets = Path("secrets").resolve()
    secrets.mkdir()
    for secret in MANIFEST["secrets"].values():
        subprocess.run(f"openssl rand -hex 32 > {secrets / Path(secret['file']).name}", shell=True, check=True)
    services = MANIFEST["services"]
    hosts = {name: Host(f"10.77.0.{number}") for number, name in enumerate(services, 1)}
    Network(list(hosts.values()))
    NameServer(next(iter(hosts.values()))).names.update({name: host.address for name, host in hosts.items()})
    nodes = []
    try:
        for name, service in services.items():
            Path(name).mkdir()
            settings = {key: value.replace("/run/secrets", str(secrets)) for key, value in service["environment"].items()}
            nodes.append(hosts[name].run(lambda name=name, env=settings: subprocess.Popen([WORKER, name], env=env, stdout=sys.stderr)))

            def is_healthy(name: str = name, settings: dict = settings, test: list = service["healthcheck"]["test"]) -> bool:
                assert test == ["CMD", "/node-worker", "--check", "/data"]
                check = hosts[name].run(lambda: subprocess.run([WORKER, "--check", name], env=settings, check=False))
                return check.returncode == 0

            eventually(is_healthy, f"{name} is healthy")
        public = next(name for name, service in services.items() if "ports" in service)
        port = services[public]["environment"]["PORT"]

        def peers() -> list[str]:
            return json.load(urllib.request.urlopen(f"http://localhost:{port}/status", timeout=5))["peers"]

        eventually(lambda: len(hosts[public].run(peers)) == len(services) - 1, "the nodes are linked")
        print(public, "is linked with", *hosts[public].run(peers))
    finally:
        for node in nodes:
            node.kill()
            node.wait()


if __name__ == "__main__":
    main()
