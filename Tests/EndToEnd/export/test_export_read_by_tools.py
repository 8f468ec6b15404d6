"""Kubernetes, Compose, systemd and the servers of the examples read an export as it was meant."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable

import pytest
import yaml

from cluster import REPOSITORY, Cluster

MakeCluster = Callable[..., Cluster]
IMAGE = "--image", "server:1"
WORDS = ["y", "N", "yes", "No", "on", "OFF", "null", "true"]
TEXTS = WORDS + ["~", "", "012", "0o17", "0b1", "1_000", "1e3", "12:30", "2026-01-01", "$HOME $$ $(PORT) %h", "a\r\nb \u2028 c"]


def example(name: str) -> str:
    return (REPOSITORY / "Examples" / name / "cluster.yaml").read_text()


class Kubectl(yaml.CSafeLoader):
    """Reads YAML 1.1 as kubectl does, which knows more booleans and numbers than PyYAML."""


Kubectl.add_implicit_resolver("typed", re.compile(r"^([yYnN]|0o\d+|\d+e\d+)$"), None)
Kubectl.add_constructor("typed", lambda loader, node: ("not a string", node.value))


def objects(cluster: Cluster, kind: str, *options: str) -> list[dict]:
    text = cluster.do("export", "kubernetes", *IMAGE, *(options or ["--volumes", "none"]))
    return [item for item in yaml.load_all(text, Kubectl) if item["kind"] == kind]


def container(nodes: dict) -> dict:
    return nodes["spec"]["template"]["spec"]["containers"][0]


def expanded(text: str, variables: dict[str, str]) -> str:
    """What Kubernetes makes of `$$` and `$(NAME)`."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


def pods(cluster: Cluster, *options: str) -> list[str]:
    return [
        f"{nodes['metadata']['name']}-{nodes['spec']['ordinals']['start'] + index}"
        for nodes in objects(cluster, "StatefulSet", *options)
        for index in range(nodes["spec"]["replicas"])
    ]


class TestTexts:
    VARIABLES = {word: word for word in WORDS} | {f"V{index}": text for index, text in enumerate(TEXTS)}

    def cluster(self, new_cluster: MakeCluster, overrides: dict | None = None) -> Cluster:
        worker = {"command": ["server", *TEXTS], "env": self.VARIABLES}
        return new_cluster(f"worker: {json.dumps(worker)}\noverrides: {json.dumps(overrides or {})}")

    def test_kubernetes_passes_them_on_unchanged(self, new_cluster: MakeCluster) -> None:
        assert self.VARIABLES.items() <= objects(self.cluster(new_cluster), "ConfigMap")[0]["data"].items()
        # Variables that differ between nodes are in the StatefulSet.
        cluster = self.cluster(new_cluster, {"node-3": {"env": dict.fromkeys(self.VARIABLES, "other")}})
        node = container(objects(cluster, "StatefulSet")[0])
        variables = {item["name"]: expanded(item.get("value", ""), {"PORT": "1"}) for item in node["env"]}
        assert self.VARIABLES.items() <= variables.items()
        assert [expanded(word, {"PORT": "1"}) for word in node["command"]] == ["server", *TEXTS]

    def test_compose_passes_them_on_unchanged(self, new_cluster: MakeCluster) -> None:
        node = yaml.load(self.cluster(new_cluster).do("export", "compose", "--image", "a$b"), Kubectl)["services"]["node-1"]
        assert {name: text.replace("$", "$$") for name, text in self.VARIABLES.items()}.items() <= node["environment"].items()
        assert node["image"] == "a$$b"

    @pytest.mark.parametrize(("name", "namespace"), [("no", "2026"), ("y", "1e3"), ("null", "2026-01-01"), ("false", "012")])
    def test_names_stay_texts(self, new_cluster: MakeCluster, name: str, namespace: str) -> None:
        def leaves(value: object) -> list:
            inner = [*value, *value.values()] if isinstance(value, dict) else value
            return [leaf for item in inner for leaf in leaves(item)] if isinstance(inner, list) else [value]

        def export(name: str, namespace: str) -> list:
            cluster = new_cluster(f"name: '{name}'\nworker: {{ports: ['{name}']}}", base_port=4000)
            return leaves(list(yaml.load_all(cluster.do("export", "kubernetes", "--namespace", namespace), Kubectl)))

        usual, odd = export("lab", "space"), export(name, namespace)
        assert sorted(type(leaf).__name__ for leaf in odd) == sorted(type(leaf).__name__ for leaf in usual)
        assert (odd.count(name), odd.count(namespace)) == (usual.count("lab"), usual.count("space"))

    def test_systemd_gets_each_on_one_line(self, new_cluster: MakeCluster) -> None:
        cluster = new_cluster('worker: {command: [server, "$A %h"], env: {A: "$A %h\\r\\nB"}}\nstop: {timeout: 0s}')
        (cluster.directory / "templates/node").mkdir(parents=True, exist_ok=True)
        (cluster.directory / "templates/node/.env").write_text("log.level=debug\n")
        result = cluster.run("export", "systemd")
        lines = result.stdout.splitlines()
        assert 'ExecStart=server "$$A %%h"' in lines and 'Environment="A=$A %%h\\x0d\\nB"' in lines
        assert "TimeoutStopSec=1ms" in lines, "zero would wait for ever"
        assert "log.level: not exported" in result.stderr and "log.level" not in result.stdout


class TestVolumes:
    CLUSTERS = {
        "default": "",
        "one known peer": "mesh: {known_peers: [1]}",
        "first is special": "overrides: {node-1: {env: {A: b}}}",
        "second is special": "overrides: {node-2: {env: {A: b}}}",
        "some are private": "overrides: {node-3: {public: false}, node-5: {public: false}}",
        **{name: re.sub(r"\nnodes: \d", "", example(name)) for name in ["backup", "etcd", "nats", "redis-cluster", "serf"]},
    }

    @pytest.mark.parametrize("config", CLUSTERS.values(), ids=CLUSTERS)
    def test_pods_keep_their_names_at_every_size(self, new_cluster: MakeCluster, config: str) -> None:
        largest = pods(new_cluster(f"nodes: 12\n{config}"))
        for count in range(1, 8):
            assert pods(new_cluster(f"nodes: {count}\n{config}")) == largest[:count]

    @pytest.mark.guards_data
    def test_the_pods_of_an_earlier_export_keep_their_names(self, new_cluster: MakeCluster) -> None:
        cluster = new_cluster(example("nats").replace("nodes: 3", "nodes: 5"))
        earlier = ["node-b-1", "node-c-2", "node-d-3", "node-4", "node-5"]
        assert pods(cluster, "--volumes", "\n".join(f"persistentvolumeclaim/data-{pod}" for pod in earlier)) == earlier


class TestPods:
    def test_every_change_of_a_setting_restarts_them_and_growth_does_not(self, new_cluster: MakeCluster) -> None:
        def template(config: str, dot_env: str = "") -> str:
            cluster = new_cluster(config, base_port=4000)
            (cluster.directory / "templates/node").mkdir(parents=True, exist_ok=True)
            (cluster.directory / "templates/node/.env").write_text(dot_env)
            return json.dumps(objects(cluster, "StatefulSet")[0]["spec"]["template"])

        changes = ["", "mesh: {durability: strict}", "mesh: {known_peers: [1, 2]}", "worker: {env: {A: b}}", "worker: {command: [a]}"]
        assert len({*map(template, changes), template("", "A=c")}) == len(changes) + 1
        assert template("nodes: 5") == template("")

    def test_the_service_of_a_private_role_selects_its_pods(self, new_cluster: MakeCluster) -> None:
        cluster = new_cluster("roles: {store: {command: [a]}, gateway: {command: [b], ports: [http], public: false}}")
        service, nodes = objects(cluster, "Service")[-1], objects(cluster, "StatefulSet")[-1]
        assert service["metadata"]["name"] == "gateway"
        assert service["spec"]["selector"].items() <= nodes["spec"]["template"]["metadata"]["labels"].items()

    def test_a_probe_knows_the_name_of_its_node(self, new_cluster: MakeCluster) -> None:
        cluster = new_cluster("""worker: {command: [server]}\nhealth: {ready: [printf, '%s|', "it's {{name}}", '$A', '']}""")
        command = container(objects(cluster, "StatefulSet")[0])["readinessProbe"]["exec"]["command"]
        # In a probe, Kubernetes expands the variables that come from the pod's fields to nothing.
        command = [expanded(word, {"POD_INDEX": ""}) for word in command]
        assert subprocess.check_output(command, env={"POD_INDEX": "2"}, text=True) == "it's node-2|$A||"

    def test_a_program_without_health_check_is_not_probed(self, new_cluster: MakeCluster) -> None:
        node = container(objects(new_cluster("worker: {command: [server]}\nhealth: {check: none}"), "StatefulSet")[0])
        assert not {"livenessProbe", "readinessProbe"} & set(node)


class TestServers:
    @pytest.mark.parametrize("target", [["kubernetes", *IMAGE, "--volumes", "none"], ["compose", *IMAGE], ["systemd", "--hosts", "a,b,c,d,e,f"]])
    def test_the_protected_mode_of_redis_is_named_until_it_is_dealt_with(self, new_cluster: MakeCluster, target: list[str]) -> None:
        for option, is_named in [("", True), ("--protected-mode no", False), ("--requirepass x", False)]:
            cluster = new_cluster(example("redis-cluster").replace("--appendonly yes", option or "--appendonly yes"))
            assert ("protected mode" in cluster.run("export", *target).stderr) == is_named

    def test_redis_on_this_machine_needs_no_note(self, new_cluster: MakeCluster) -> None:
        assert "protected" not in new_cluster(example("redis-cluster")).run("export", "systemd").stderr

    def test_clients_reach_the_first_port_of_redis(self, new_cluster: MakeCluster) -> None:
        clients = objects(new_cluster(example("redis-cluster"), base_port=4000), "Service")[1]
        assert [port["port"] for port in clients["spec"]["ports"]] == [4000, 5000]

    @pytest.mark.parametrize(
        ("config", "words"),
        [
            (example("nats"), ["--addr=0.0.0.0", "--cluster=nats://0.0.0.0:4002", "--routes=nats://node-1:4001,nats://node-3:4003"]),
            (example("serf"), ["-bind=node-2", "-retry-join=node-1"]),
            ("worker: {command: [server, --listen, '127.0.0.1:{{port}}', --me, '127.0.0.1:{{port}}']}", ["0.0.0.0:4002", "node-2:4002"]),
        ],
        ids=["nats", "serf", "value in a word of its own"],
    )
    def test_servers_listen_for_other_hosts(self, new_cluster: MakeCluster, config: str, words: list[str]) -> None:
        services = yaml.safe_load(new_cluster(config, base_port=4000).do("export", "compose", *IMAGE))["services"]
        assert set(words) <= set(services["node-2"]["entrypoint"])

    def test_ports_without_hosts_are_named(self, new_cluster: MakeCluster) -> None:
        notes = new_cluster(example("backup")).run("export", "compose", *IMAGE).stderr
        assert "OTHERS has ports of other nodes without their hosts" in notes
