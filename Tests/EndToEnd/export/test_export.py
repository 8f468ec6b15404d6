"""`supervisor export`: what it prints is valid where it is used, and says what it leaves out."""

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

WRONG_USAGE, WRONG_CONFIGURATION = 2, 4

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
        text = exported.do("export", "kubernetes", "--namespace", "lab", *image(exported))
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
    options = image(exported)
    if target == "systemd":
        options = ["--hosts", "node-1,node-2,node-3"] if "hosts: separate" in exported.do("config") else []
    first, second = (exported.run("export", target, *options) for _ in range(2))
    assert (first.stdout, first.stderr) == (second.stdout, second.stderr)
    # The notes on roles advise placeholders.
    notes = first.stderr.replace("{{", "") if "roles:" in first.stderr else first.stderr
    assert not re.search(r"\{\{|[\uE000-\uF8FF\U00100000-\U0010FFFF]|9000000", first.stdout + notes)


def environments(cluster: Cluster) -> dict[str, dict[str, str]]:
    """The variables of each node in the export for Compose."""
    services = yaml.safe_load(cluster.do("export", "compose", *image(cluster)))["services"]
    return {name: service["environment"] for name, service in services.items()}


class TestContent:
    def test_nodes_know_each_other_by_host_name(self, new_cluster: Callable[..., Cluster]) -> None:
        node = environments(new_cluster(base_port=4000))["node-2"]
        assert node["ADVERTISE"] == "ws://node-2:4002"
        assert node["KNOWN_PEERS"] == "ws://node-1:4001,ws://node-3:4003"

    def test_nodes_with_other_settings_get_a_set_of_their_own(self, new_cluster: Callable[..., Cluster]) -> None:
        text = new_cluster("nodes: 5\noverrides: {node-5: {public: false}}", base_port=4000).do("export", "kubernetes")
        sets = [document for document in yaml.safe_load_all(text) if document["kind"] == "StatefulSet"]
        assert [(item["metadata"]["name"], item["spec"]["replicas"], item["spec"]["ordinals"]["start"]) for item in sets] == [
            ("node", 4, 1),
            ("node-b", 1, 5),
        ]

    def test_clients_in_kubernetes_may_use_full_names(self, cluster: Cluster) -> None:
        *_, nodes = yaml.safe_load_all(cluster.do("export", "kubernetes"))
        variables = {item["name"]: item.get("value") for item in nodes["spec"]["template"]["spec"]["containers"][0]["env"]}
        for name in ("mesh-client", "mesh", "node-$(POD_INDEX).mesh"):
            assert f"{name}.$(POD_NAMESPACE).svc.cluster.local" in variables["ALLOWED_HOSTS"].split(",")

    def test_units_find_their_secrets_with_systemd_247(self, cluster: Cluster) -> None:
        units = cluster.do("export", "systemd", "--hosts", "a,b,c")
        assert "MESH_SECRET_FILE=/run/credentials/%n/mesh-secret" in units and "%d" not in units

    def test_placeholders_of_a_program_lead_to_the_other_hosts(self, new_cluster: Callable[..., Cluster]) -> None:
        node = environments(new_cluster(CLUSTERS["etcd"], base_port=4000))["node-2"]
        assert node["ETCD_INITIAL_CLUSTER"] == ",".join(f"node-{n}=http://node-{n}:400{n}" for n in (1, 2, 3))
        assert node["ETCD_ADVERTISE_CLIENT_URLS"] == "http://node-2:5002"
        assert node["ETCD_LISTEN_CLIENT_URLS"] == "http://0.0.0.0:5002"

    def test_a_port_may_be_that_of_the_node_before(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster(
            """worker: {command: [server, "127.0.0.1:{{port - 1}}", "{{port + 500}}", "localhost:4003", "localhost:5432"]}""",
            base_port=4000,
        )
        arguments = "--image", "server:1"
        services = yaml.safe_load(cluster.do("export", "compose", *arguments))["services"]
        assert services["node-2"]["entrypoint"] == ["server", "node-1:4001", "4502", "node-3:4003", "localhost:5432"]
        *_, node = yaml.safe_load_all(cluster.do("export", "kubernetes", *arguments))
        assert node["spec"]["template"]["spec"]["containers"][0]["command"][2] == "4500"

    def test_variables_in_the_template_are_exported(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster(base_port=4000)
        (cluster.directory / "templates/node").mkdir(parents=True)
        (cluster.directory / "templates/node/.env.template").write_text("PORT={{port}}\nLOG_LEVEL=debug\n")
        assert environments(cluster)["node-1"]["LOG_LEVEL"] == "debug"


class TestNotes:
    def test_a_plain_cluster_has_none(self, new_cluster: Callable[..., Cluster]) -> None:
        for target in ("kubernetes", "compose", "systemd"):
            assert new_cluster(base_port=4000).run("export", target).stderr == ""

    def test_values_that_may_be_secret_are_named(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster("worker: {env: {API_KEY: abc, INSECURE: 'true', REQUIRE_TOKEN: 'true'}}")
        result = cluster.run("export", "compose")
        assert "API_KEY: the output contains its value" in result.stderr
        assert "REQUIRE_TOKEN" not in result.stderr
        assert "INSECURE" in result.stderr and "INSECURE" not in result.stdout

    def test_nodes_on_several_hosts_can_prove_the_secret(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster("overrides: {node-2: {websocket: false}, node-3: {command: [server]}}", base_port=4000)
        result = cluster.run("export", "compose", "--image", "server:1")
        assert "websocket: true for node-2" in result.stderr
        assert "node-3: the built-in nodes refuse your program unless it proves the mesh's secret" in result.stderr
        node = yaml.safe_load(result.stdout)["services"]["node-2"]["environment"]
        assert node["ADVERTISE"] == "ws://node-2:4002" and "WEBSOCKET" not in node

    def test_what_is_left_out_is_named(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster(
            """
worker: {command: [server, --address=localhost], tty: true}
hooks: {ready: [join, "{{port}}"], removed: [leave]}
restart: {policy: never, limit: {count: 1}}
logs: {keep: 1}
mesh: {links: none}
""",
            base_port=4000,
        )
        notes = cluster.run("export", "kubernetes", "--image", "server:1").stderr
        assert "worker.command contains localhost" in notes
        assert "hooks.ready: run its command yourself when all nodes are ready, in node-1: join 4000" in notes
        assert "hooks.removed" in notes
        assert "without its files known-peers.json and transactions.json" in notes
        assert "logs, restart.policy, restart.limit and mesh.links: not exported" in notes


class TestMistakes:
    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            (["kubernets"], "did you mean kubernetes?"),
            (["compose", "--hosts", "a,b,c"], "--hosts has no meaning for compose"),
            (["systemd", "--hosts", "a,b"], "--hosts names 2 hosts, but cluster.yaml has 3 nodes"),
            (["systemd", "--hosts", "a,b c,d"], 'not "b c"'),
            (["kubernetes", "--namespace", "My_Space"], 'not "My_Space"'),
        ],
        ids=lambda value: value[0] if isinstance(value, list) else "",
    )
    def test_wrong_usage_is_explained(self, cluster: Cluster, arguments: list[str], message: str) -> None:
        result = cluster.run("export", *arguments)
        assert (result.returncode, result.stdout) == (WRONG_USAGE, "")
        assert message in result.stderr

    def test_a_program_of_your_own_needs_an_image(self, new_cluster: Callable[..., Cluster]) -> None:
        result = new_cluster("worker: {command: [python3, ../node.py]}").run("export", "compose")
        assert result.returncode == WRONG_USAGE
        assert "supervisor export compose --image IMAGE" in result.stderr

    def test_a_name_that_kubernetes_refuses(self, new_cluster: Callable[..., Cluster]) -> None:
        result = new_cluster("name: 3d").run("export", "kubernetes")
        assert result.returncode == WRONG_CONFIGURATION
        assert "begin with a letter" in result.stderr

    @pytest.mark.guards_data
    def test_files_are_never_overwritten(self, cluster: Cluster) -> None:
        cluster.do("export", "systemd", "--output", cluster.directory / "units")
        result = cluster.run("export", "systemd", "--output", cluster.directory / "units")
        assert result.returncode == 1
        assert "nothing was written" in result.stderr
