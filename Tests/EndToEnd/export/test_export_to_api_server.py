"""A real Kubernetes API server accepts the exports. It runs without controllers and kubelets, so no pod starts."""

import json
import re
import secrets
import shlex
import subprocess
from contextlib import contextmanager

import pytest

from cluster import REPOSITORY
from eventually import eventually
from processes import free_base_port

PROGRAMS = REPOSITORY / ".build/kubernetes/bin"
pytestmark = [pytest.mark.long, pytest.mark.skipif(not (PROGRAMS / "kube-apiserver").exists(), reason="no kube-apiserver: Tests/Support/install")]

CLUSTERS = {
    "plain": "nodes: 3",
    "mixed": "nodes: 5\noverrides: {node-3: {env: {A: 'no'}}, node-4: {websocket: false}, node-5: {public: false}}",
    "variables": 'worker: {command: [server, "${PW}", "${LEVEL:-info}"], env: {PW: "${PW}", URL: "pg://a:${PW}@db"}}',
    "partial": "nodes: 20\nmesh: {topology: partial, degree: 4}",
    **{
        name: (REPOSITORY / "Examples" / name / "cluster.yaml").read_text()
        for name in ["backup", "etcd", "nats", "redis-cluster", "serf"]
    },
}


@contextmanager
def running(program, folder, *options):
    with subprocess.Popen([PROGRAMS / program, *options], cwd=folder, env={}) as process:
        try:
            yield
        finally:
            process.kill()


def write_credentials(folder, port):
    """Writes the server's key and tokens, and a kubeconfig that knows only this server."""
    token = secrets.token_hex()
    subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key", "2048"], check=True)
    (folder / "tokens.csv").write_text(f"{token},test,test,system:masters\n")
    server = {"server": f"https://127.0.0.1:{port}", "certificate-authority": "apiserver.crt"}
    config = {
        "clusters": [{"name": "test", "cluster": server}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    (folder / "kubeconfig").write_text(json.dumps(config))


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    """Starts etcd and an API server on the loopback, and returns a function that runs kubectl against them."""
    folder = tmp_path_factory.mktemp("kubernetes")
    port = free_base_port() + 1
    store = f"http://127.0.0.1:{port + 1}"
    write_credentials(folder, port)

    def run(*arguments, stdin=""):
        # The empty environment keeps kubectl away from the developer's own clusters.
        command = [PROGRAMS / "kubectl", "--kubeconfig", folder / "kubeconfig", *arguments]
        return subprocess.run(command, input=stdin, env={"HOME": folder}, capture_output=True, text=True, timeout=60, check=False)

    etcd = [f"--listen-client-urls={store}", f"--advertise-client-urls={store}", f"--listen-peer-urls=http://127.0.0.1:{port + 2}"]
    api_server = [
        f"--etcd-servers={store}",
        f"--secure-port={port}",
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none",  # the reconciler refuses a loopback address
        "--cert-dir=.",
        "--token-auth-file=tokens.csv",
        "--service-account-issuer=test",
        "--service-account-key-file=accounts.key",
        "--service-account-signing-key-file=accounts.key",
    ]
    with running("etcd", folder, *etcd), running("kube-apiserver", folder, *api_server):
        eventually(lambda: run("get", "--raw", "/readyz").stdout == "ok", "the API server is ready", within=90)
        yield run


def apply(kubectl, text):
    return kubectl("apply", "--validate=strict", "--warnings-as-errors", "--filename=-", stdin=text)


@pytest.mark.parametrize("name", CLUSTERS)
def test_an_export_is_accepted_and_so_is_its_update(new_cluster, kubectl, name):
    """Most fields of a StatefulSet cannot change, which only a server that has the first export can tell."""
    kubectl("create", "namespace", name).check_returncode()
    ten_more_nodes = re.sub(r"(?m)(?<=^nodes: )\d+", lambda count: str(int(count[0]) + 10), CLUSTERS[name])
    volumes = "none"
    for config, image, outcome in [(CLUSTERS[name], "node:1", "created"), (ten_more_nodes, "node:2", "configured")]:
        text = new_cluster(config, base_port=4000).do("export", "kubernetes", "--namespace", name, "--image", image, "--volumes", volumes)
        result = apply(kubectl, text)
        assert result.returncode == 0, result.stderr
        assert f"statefulset.apps/node {outcome}" in result.stdout
        sets = re.findall(r"kind: StatefulSet\nmetadata:\n  name: (\S+).*?replicas: (\d+).*?start: (\d+)", text, re.DOTALL)
        volumes = " ".join(f"data-{set_name}-{int(start) + index}" for set_name, count, start in sets for index in range(int(count)))


def test_a_node_can_leave_its_set_and_return(new_cluster, kubectl):
    kubectl("create", "namespace", "strategy").check_returncode()
    options = "--namespace", "strategy", "--volumes", "data-node-1 data-node-2 data-node-3"
    for config, strategy in [("", "RollingUpdate"), ("overrides: {node-3: {env: {A: b}}}", "OnDelete"), ("", "RollingUpdate")]:
        result = apply(kubectl, new_cluster(config, base_port=4000).do("export", "kubernetes", *options))
        assert result.returncode == 0, result.stderr
        assert kubectl("get", "--namespace=strategy", "statefulset/node", "--output=jsonpath={.spec.updateStrategy.type}").stdout == strategy


def test_the_comments_make_the_secret_and_let_a_job_change(new_cluster, kubectl, tmp_path):
    kubectl("create", "namespace", "jobs").check_returncode()
    variables = tmp_path / ".env"
    variables.write_text("A=b\n")
    roles = "{db: {}, migrate: {job: always, after: db}}"
    cluster = new_cluster(f"hosts: separate\nworker: {{command: a, env_file: {json.dumps(str(variables))}}}\nroles: {roles}")
    first, second = (cluster.do("export", "kubernetes", "--namespace", "jobs", "--image", image) for image in ("a:1", "a:2"))
    create, delete = map(shlex.split, re.findall(r"(?m)^#   kubectl (.*)", first))
    kubectl(*create).check_returncode()
    assert f"secretRef: {{name: {create[3]}}}" in first
    apply(kubectl, first).check_returncode()
    assert "field is immutable" in apply(kubectl, second).stderr
    kubectl(*delete).check_returncode()
    assert "job.batch/migrate-1 created" in apply(kubectl, second).stdout


def test_a_job_with_once_is_created_only_by_the_command_in_the_comment(new_cluster, kubectl):
    kubectl("create", "namespace", "seeds").check_returncode()
    cluster = new_cluster("template: none\nroles: {seed: {job: once, command: [load]}}")
    first, second = (cluster.do("export", "kubernetes", "--namespace", "seeds", "--image", image) for image in ("a:1", "a:2"))
    apply(kubectl, first).check_returncode()
    assert kubectl("get", "jobs", "--namespace", "seeds", "--output", "name").stdout == ""
    [command] = [line.split()[2:] for line in first.splitlines() if line.startswith("#   kubectl create job")]
    assert kubectl(*command).stdout == "job.batch/seed-1 created\n"
    apply(kubectl, second).check_returncode()


def test_the_server_refuses_a_misspelt_field(new_cluster, kubectl):
    text = new_cluster(base_port=4000).do("export", "kubernetes")
    assert 'unknown field "spec.replica"' in apply(kubectl, text.replace("replicas:", "replica:")).stderr
