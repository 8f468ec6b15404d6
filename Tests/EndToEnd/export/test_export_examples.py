"""The exports of examples have the addresses that their servers need."""

import yaml

from cluster import REPOSITORY

COMPOSE = "export", "compose", "--image", "server:1"


def example(name):
    return (REPOSITORY / "Examples" / name / "cluster.yaml").read_text()


def environment(cluster):
    return yaml.safe_load(cluster.do(*COMPOSE))["services"]["node-2"]["environment"]


def test_etcd_keeps_its_ports_and_takes_clients(new_cluster):
    node = environment(new_cluster(example("etcd")))
    assert node["ETCD_INITIAL_CLUSTER"] == ",".join(f"node-{n}=http://node-{n}:2380" for n in (1, 2, 3))
    assert node["ETCD_LISTEN_CLIENT_URLS"] == "http://0.0.0.0:2379"
    assert node["ETCD_ADVERTISE_CLIENT_URLS"] == "http://node-2:2379"


def test_etcd_keeps_the_client_addresses_of_the_user(new_cluster):
    plain = "".join(line for line in example("etcd").splitlines(keepends=True) if "_CLIENT_URLS" not in line)
    cluster = new_cluster(plain.replace("[etcd]", "[etcd, --listen-client-urls=http://0.0.0.0:9]"))
    assert "ETCD_LISTEN_CLIENT_URLS" not in environment(cluster)


def test_the_hook_of_redis_names_every_host(new_cluster):
    notes = new_cluster(example("redis-cluster"), base_port=4000).run(*COMPOSE).stderr
    assert "redis://node-6:4006" in notes and "first add each node's host" not in notes
