"""Exports of built-in nodes with a validator."""

import json
import os
import subprocess

import pytest
import yaml

from cluster import SUPERVISOR
from eventually import eventually
from http_node import post

IMAGE = "--image", "app:1"
VALIDATOR = """
import json, sys
for line in sys.stdin:
    print(json.dumps({"id": json.loads(line)["id"], "accept": "bad" not in line}), flush=True)
"""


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
    variables = {name: service["environment"][name] for name in ("PORT", "VALIDATE")} | {"PATH": f"{SUPERVISOR.parent}:{os.environ['PATH']}"}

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
