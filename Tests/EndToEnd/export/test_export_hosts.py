"""Exports of `{{host}}` and of clusters with `hosts: separate`."""

import re

import pytest
import yaml

from cluster import REPOSITORY

IMAGE = "--image", "server:1"
WRONG_USAGE = 2

#: `{{host}}` in every place that takes placeholders.
EVERYWHERE = """
worker:
  command: [server, "{{host}}", "{{list.peers}}"]
  env: {SELF: "{{host}}:{{port}}"}
lists:
  peers: {each: "{{host}}:{{port}}", join: ","}
health: {ready: [ping, "{{host}}"]}
hooks: {ready: [join, "{{host}}"]}
"""


def example(name):
    return (REPOSITORY / "Examples" / name / "cluster.yaml").read_text()


def services(cluster):
    return yaml.safe_load(cluster.do("export", "compose", *IMAGE))["services"]


def objects(cluster, kind):
    documents = yaml.safe_load_all(cluster.do("export", "kubernetes", *IMAGE))
    return {item["metadata"]["name"]: item["spec"] for item in documents if item["kind"] == kind}


def container(cluster):
    (nodes,) = objects(cluster, "StatefulSet").values()
    found = nodes["template"]["spec"]["containers"][0]
    return found | {"env": {item["name"]: item.get("value") for item in found["env"]}}


@pytest.mark.parametrize("hosts", ["shared", "separate"])
class TestHostPlaceholder:
    @pytest.fixture
    def cluster(self, new_cluster, hosts):
        cluster = new_cluster(f"hosts: {hosts}\n{EVERYWHERE}", base_port=4000)
        (cluster.directory / "templates/node").mkdir(parents=True)
        (cluster.directory / "templates/node/.env.template").write_text("FROM_FILE={{host}}\n")
        return cluster

    def test_compose(self, cluster, hosts):
        node = services(cluster)["node-2"]
        assert node["entrypoint"] == ["server", "node-2", "node-1:4001,node-2:4002,node-3:4003"]
        assert (node["environment"]["SELF"], node["environment"]["FROM_FILE"]) == ("node-2:4002", "node-2")
        assert node["environment"].get("HOST") == {"shared": None, "separate": "node-2"}[hosts]
        assert node["healthcheck"]["test"] == ["CMD", "ping", "node-2"]
        assert "in node-1: join node-1" in cluster.run("export", "compose", *IMAGE).stderr

    def test_kubernetes(self, cluster, hosts):
        node, domain = container(cluster), {"shared": ".mesh", "separate": ""}[hosts]
        assert node["command"] == ["server", f"node-$(POD_INDEX){domain}", ",".join(f"node-{n}{domain}:4000" for n in (1, 2, 3))]
        assert node["env"]["FROM_FILE"] == f"node-$(POD_INDEX){domain}"
        assert node["readinessProbe"]["exec"]["command"] == ["sh", "-c", f'exec ping "node-$$POD_INDEX{domain}"']

    def test_systemd(self, cluster):
        assert "ExecStart=server b a:4001,b:4002,c:4003\n" in cluster.do("export", "systemd", "--hosts", "a,b,c")


class TestSharedHosts:
    def test_the_host_stays_localhost_on_one_machine(self, new_cluster):
        units = new_cluster(EVERYWHERE, base_port=4000).do("export", "systemd")
        assert "ExecStart=server localhost localhost:4001,localhost:4002,localhost:4003\n" in units

    def test_the_port_says_whose_host_is_meant(self, new_cluster):
        cluster = new_cluster('worker: {command: [server, "{{host}}:{{port - 1}}", "{{host}}:4003", "{{host}}:80"]}', base_port=4000)
        assert services(cluster)["node-2"]["entrypoint"] == ["server", "node-1:4001", "node-3:4003", "node-2:80"]


class TestSeparateHosts:
    def test_written_ports_stay_as_they_are(self, new_cluster):
        command = '[server, "{{port}}", "{{port + 1}}", "{{port.admin}}", "localhost:4003", "{{address}}"]'
        cluster = new_cluster(f"hosts: separate\nworker: {{port: 4001, ports: {{admin: 4002}}, command: {command}}}", base_port=4000)
        words = ["server", "4001", "4002", "4002", "localhost:4003"]
        node = services(cluster)["node-2"]
        assert node["entrypoint"] == [*words, "ws://node-2:4001"]
        assert (node["environment"]["PORT"], node["environment"]["PORT_ADMIN"]) == ("4001", "4002")
        assert container(cluster)["command"] == [*words, "ws://node-$(POD_INDEX):4001"]

    def test_each_node_is_published_at_other_ports_for_tcp_and_udp(self, new_cluster):
        cluster = new_cluster(example("swim"), base_port=4000)
        assert [node["ports"] for node in services(cluster).values()] == [
            [f"127.0.0.1:400{n}:7946", f"127.0.0.1:400{n}:7946/udp"] for n in (1, 2, 3)
        ]
        assert "7946 at 4001" in cluster.run("export", "compose", *IMAGE).stderr

    def test_the_names_resolve_on_kubernetes_whatever_the_pods_are_called(self, new_cluster):
        cluster = new_cluster("name: swim\nhosts: separate\nworker: {command: [server]}\noverrides: {node-3: {env: {A: b}}}")
        assert list(objects(cluster, "StatefulSet")) == ["node", "node-b"]
        service = objects(cluster, "Service")["node-3"]
        assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
        assert service["selector"] == {"app.kubernetes.io/instance": "swim", "apps.kubernetes.io/pod-index": "3"}
        notes = cluster.run("export", "kubernetes", *IMAGE).stderr
        assert "swim-client carries only TCP" in notes and "give such a program health.ready" in notes

    def test_systemd_says_which_names_do_not_resolve(self, new_cluster):
        result = new_cluster(example("swim")).run("export", "systemd", "--hosts", "node-1,b,c")
        assert re.search("^node-2 and node-3: the hosts do not know these names", result.stderr, re.MULTILINE)
        assert "Environment=HOST=b\n" in result.stdout

    @pytest.mark.parametrize(("options", "reason"), [([], "all on this machine"), (["--hosts", "a,b,a"], "repeats a host")])
    def test_systemd_refuses_two_nodes_on_one_machine(self, new_cluster, options, reason):
        result = new_cluster(example("swim")).run("export", "systemd", *options)
        assert (result.returncode, result.stdout) == (WRONG_USAGE, "")
        assert reason in result.stderr and "supervisor export compose" in result.stderr

    def test_a_port_of_root_gets_a_note(self, new_cluster):
        cluster = new_cluster("hosts: separate\nworker: {command: [server], port: 80}")
        assert "port 80: the nodes do not run as root" in cluster.run("export", "kubernetes", *IMAGE).stderr

    def test_etcd_keeps_its_ports_and_takes_clients(self, new_cluster):
        node = services(new_cluster(example("etcd")))["node-2"]["environment"]
        assert node["ETCD_INITIAL_CLUSTER"] == ",".join(f"node-{n}=http://node-{n}:2380" for n in (1, 2, 3))
        assert node["ETCD_LISTEN_CLIENT_URLS"] == "http://0.0.0.0:2379"
        assert node["ETCD_ADVERTISE_CLIENT_URLS"] == "http://node-2:2379"

    def test_etcd_keeps_the_client_addresses_of_the_user(self, new_cluster):
        plain = "".join(line for line in example("etcd").splitlines(keepends=True) if "_CLIENT_URLS" not in line)
        cluster = new_cluster(plain.replace("[etcd]", "[etcd, --listen-client-urls=http://0.0.0.0:9]"))
        assert "ETCD_LISTEN_CLIENT_URLS" not in services(cluster)["node-2"]["environment"]
