"""`supervisor export`: what it prints is valid where it is used."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from cluster import REPOSITORY, SUPERVISOR, Cluster
from examples import require

#: Clusters that have little in common.
CLUSTERS = {
    "default": "",
    "mixed": """
nodes: 5
worker: {env: {GREETING: 'a $b $(C) %h "quoted" {{name}}'}}
overrides:
  node-3: {env: {LOG_LEVEL: debug}}
  node-4: {websocket: false}
  node-5: {public: false}
""",
    "partial": "nodes: 20\nmesh: {topology: partial, degree: 4}\n",
    "etcd": """
name: etcd
template: none
worker:
  command: [etcd]
  ports: [client]
  env:
    ETCD_LISTEN_CLIENT_URLS: http://127.0.0.1:{{port.client}}
    ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:{{port.client}}
    ETCD_INITIAL_CLUSTER: "{{list.members}}"
lists:
  members: {each: "{{name}}=http://127.0.0.1:{{port}}", join: ","}
health:
  ready: [etcdctl, "--endpoints=127.0.0.1:{{port.client}}", endpoint, health]
""",
    "separate": (REPOSITORY / "Examples/etcd/cluster.yaml").read_text(),
    "services": """
hosts: separate
template: none
worker: {command: etcd, directory: ., env_file: .env}
roles:
  db: {port: 2379, hostname: store}
  migrate: {job: always, after: db, restart: {policy: on-failure}, env_file: .env}
  web: {port: 8000, publish: "8004:8000", after: migrate}
""",
}


@pytest.fixture(params=CLUSTERS)
def exported(request: pytest.FixtureRequest, new_cluster: Callable[..., Cluster]) -> Cluster:
    cluster = new_cluster(CLUSTERS[request.param], base_port=4000)
    (cluster.directory / ".env").write_text("A=b\n")
    return cluster


def image(cluster: Cluster) -> list[str]:
    """The option that a program of the user's own needs."""
    return ["--image", "etcd:3"] if "etcd" in cluster.do("config") else []


def check(*command: str | Path, folder: Path) -> None:
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


class TestValidity:
    def test_kubernetes(self, exported: Cluster) -> None:
        pytest.importorskip("kubernetes_validate", reason="kubernetes-validate is not installed: Tests/Support/install")
        text = exported.do("export", "kubernetes", "--namespace", "lab", "--volumes", "none", *image(exported))
        (exported.directory / "mesh.yaml").write_text(text)
        check(Path(sys.executable).parent / "kubernetes-validate", "--strict", "mesh.yaml", folder=exported.directory)
        assert {document["metadata"]["namespace"] for document in yaml.safe_load_all(text)} == {"lab"}

    def test_compose(self, exported: Cluster) -> None:
        require("docker-compose")
        (exported.directory / "compose.yaml").write_text(exported.do("export", "compose", *image(exported)))
        check("docker-compose", "--file", "compose.yaml", "config", "--quiet", folder=exported.directory)

    @pytest.mark.parametrize("hosts", ["one", "several"])
    def test_systemd(self, exported: Cluster, hosts: str) -> None:
        require("systemd-analyze")
        require("etcd")
        config = yaml.safe_load(exported.do("config"))
        if hosts == "one" and config.get("hosts") == "separate":
            pytest.skip("one machine cannot run separate hosts")
        count = config.get("nodes") or len(config["roles"])
        names = ",".join(f"host-{number}.example" for number in range(count))
        exported.do("export", "systemd", "--output", exported.directory / "units", *(["--hosts", names] * (hosts == "several")))
        units = sorted((exported.directory / "units").rglob("*.*"))
        services = [unit for unit in units if unit.suffix == ".service" and "-port." not in unit.name]
        assert len(services) == count
        installed = 'mount --bind "$0" /usr/local/sbin && exec systemd-analyze verify "$@"'
        for folder in {unit.parent for unit in services}:
            check("unshare", "--mount", "--map-root-user", "sh", "-c", installed, SUPERVISOR.parent, *folder.iterdir(), folder=folder)


@pytest.mark.parametrize("target", ["kubernetes", "compose", "systemd"])
def test_the_output_is_stable_and_contains_no_placeholder(exported: Cluster, target: str) -> None:
    options = image(exported) + ["--volumes", "none"] * (target == "kubernetes")
    if target == "systemd":
        options = ["--hosts", "node-1,node-2,node-3"] if "hosts: separate" in exported.do("config") else []
    first, second = (exported.run("export", target, *options) for _ in range(2))
    assert (first.stdout, first.stderr) == (second.stdout, second.stderr)
    # The notes on roles advise placeholders.
    notes = first.stderr.replace("{{", "") if "roles:" in first.stderr else first.stderr
    assert not re.search(r"\{\{|[\uE000-\uF8FF\U00100000-\U0010FFFF]|9000000", first.stdout + notes)


class TestMistakes:
    @pytest.mark.guards_data
    def test_files_are_never_overwritten(self, cluster: Cluster) -> None:
        cluster.do("export", "systemd", "--output", cluster.directory / "units")
        result = cluster.run("export", "systemd", "--output", cluster.directory / "units")
        assert result.returncode == 1
        assert "nothing was written" in result.stderr
