"""Exports of built-in nodes with a validator, and of their clients."""

import json
import os
import subprocess

import pytest
import yaml

from cluster import SUPERVISOR
from eventually import eventually
from http_node import post

IMAGE = "--image", "app:1"
ROLES = "roles:\n  site: {command: [serve]}\n  peer: {nodes: 2, command: [node-worker]}\n"
VALIDATOR = """
import json, sys
for line in sys.stdin:
    print(json.dumps({"id": json.loads(line)["id"], "accept": "bad" not in line}), flush=True)
"""


@pytest.fixture
def application(new_cluster):
    return new_cluster(ROLES, base_port=4000)


def test_a_client_in_compose_gets_the_members_and_only_the_token(application):
    services = yaml.safe_load(application.do("export", "compose", *IMAGE))["services"]
    site = services["site-1"]
    assert site["environment"]["MESH_NODES"] == "http://peer-1:4002,http://peer-2:4003"
    assert (site["environment"]["CLIENT_TOKEN_FILE"], site["secrets"]) == ("/run/secrets/client-token", ["client-token"])
    assert "site" not in services["peer-1"]["environment"]["KNOWN_PEERS"]


def test_a_client_in_kubernetes_gets_the_members_and_only_the_token(application):
    documents = list(yaml.safe_load_all(application.do("export", "kubernetes", *IMAGE)))
    pod = next(item for item in documents if item["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    common = next(item for item in documents if item["kind"] == "ConfigMap")["data"]
    variables = common | {entry["name"]: entry.get("value") for entry in pod["containers"][0]["env"]}
    assert variables["MESH_NODES"] == "http://peer-1.mesh:4000,http://peer-2.mesh:4000"
    assert variables["CLIENT_TOKEN_FILE"] == pod["containers"][0]["volumeMounts"][1]["mountPath"] + "/client-token"
    assert pod["volumes"][0]["secret"]["items"] == [{"key": "client-token", "path": "client-token"}]


@pytest.mark.parametrize("hosts", [[], ["--hosts", "a.example,b.example,c.example"]], ids=["one host", "three hosts"])
def test_a_client_under_systemd_gets_the_members_and_a_token_if_there_is_one(application, hosts):
    application.do("export", "systemd", "--output", application.directory / "units", *hosts)
    [unit] = [path.read_text() for path in (application.directory / "units").rglob("*site-1.service")]
    first, second = ("b.example", "c.example") if hosts else ("localhost", "localhost")
    assert f"MESH_NODES=http://{first}:4002,http://{second}:4003" in unit
    assert ("LoadCredential=client-token" in unit, "mesh-secret" in unit) == (bool(hosts), False)


@pytest.mark.parametrize(("template", "folder"), [("['validate.py:.']", "."), ("files", "files")], ids=["list", "folder"])
def test_a_container_runs_its_validator(new_cluster, tmp_path, template, folder):
    """Runs the exported command in the project, which stands for the image, with other paths for the volume and the node."""
    cluster = new_cluster(f"template: {template}\nmesh: {{validate: python3 validate.py}}\n")
    (cluster.directory / folder).mkdir(exist_ok=True)
    (cluster.directory / folder / "validate.py").write_text(VALIDATOR)
    assert "mesh.validate" in cluster.run("export", "compose").stderr
    result = cluster.run("export", "compose", *IMAGE)
    assert "COPY --from=node-worker" in result.stderr and "validate.py;" not in result.stderr
    service = yaml.safe_load(result.stdout)["services"]["node-1"]
    assert (service["image"], service["secrets"]) == ("app:1", ["mesh-secret", "client-token"])
    volume = tmp_path / "volume"
    volume.mkdir()
    text = json.dumps(service["entrypoint"]).replace("$$", "$").replace("/data", str(volume))
    command = json.loads(text.replace("/node-worker", str(SUPERVISOR.with_name("node-worker"))))
    variables = {name: service["environment"][name] for name in ("PORT", "VALIDATE")} | {"PATH": os.environ["PATH"]}

    def status(data):
        try:
            return post(cluster.address(1), "/broadcast", {"type": "TRANSACTION", "data": data})[0]
        except ConnectionRefusedError:
            return None

    with subprocess.Popen(command, cwd=cluster.directory, env=variables, stdout=subprocess.DEVNULL) as node:
        try:
            assert (eventually(lambda: status({"good": 1}), "the node answers"), status({"bad": "x"})) == (200, 422)
        finally:
            node.kill()
