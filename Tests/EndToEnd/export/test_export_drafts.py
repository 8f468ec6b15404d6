"""The export of a draft has the names that its programs dial, and keeps their data in its volumes."""

import os
import subprocess

import pytest
import yaml
from cluster import SUPERVISOR
from drafted import draft, peers
from edited import Project


@pytest.fixture
def project(cluster):
    return Project(cluster)


def export(project, engine):
    result = project.cluster.run("export", engine, "--image", "peer", *["--volumes", "none"] * (engine == "kubernetes"))
    assert result.returncode == 0, result.stderr
    return list(yaml.safe_load_all(result.stdout)), result.stderr


@pytest.mark.parametrize("settings", [{}, {"container_name": "raft-#"}], ids=["service", "container"])
def test_each_dialled_name_resolves(project, settings):
    draft(project, peers(project, **settings))
    objects, _ = export(project, "kubernetes")
    selectors = {one["metadata"]["name"]: one["spec"]["selector"] for one in objects if one["kind"] == "Service"}
    [compose], _ = export(project, "compose")
    for number in 1, 2, 3:
        assert selectors[f"peer{number}"] == selectors[f"peer-{number}"]
        assert f"peer{number}" in compose["services"][f"peer-{number}"]["networks"]["default"]["aliases"]


def test_services_that_are_named_like_nodes_get_no_advice_to_rename_them(project):
    addresses = "node-1:80,node-2:80,node-3:80"
    draft(project, {f"node-{number}": {"build": ".", "command": f"serve {addresses}"} for number in (1, 2, 3)})
    assert "node-" not in export(project, "compose")[1].partition("ports:")[0]


@pytest.mark.guards_data
def test_a_start_takes_new_files_from_the_image_and_keeps_those_that_the_node_has_changed(project, tmp_path):
    image, volume = tmp_path / "image", tmp_path / "volume"
    for name in "state.json", "lib/a b.py", "package.json":
        project.write(name, "")
    draft(project, peers(project, command="true", volumes=["./data#:/app/db"]))
    [compose], _ = export(project, "compose")
    service = compose["services"]["peer-1"]
    assert "working_dir" not in service
    command = [word.replace("$$", "$").replace("cd /data", f"cd {volume}") for word in service["entrypoint"]]

    def start(version):
        for name in "state.json", "lib/a b.py", "node_modules/ws.js":
            (image / name).parent.mkdir(parents=True, exist_ok=True)
            (image / name).write_text(version)
        subprocess.run(command, cwd=image, check=True, env=os.environ | {"SUPERVISOR": str(SUPERVISOR)})
        return [(volume / name).read_text() for name in ("state.json", "lib/a b.py", "node_modules/ws.js")]

    volume.mkdir()
    assert start("one") == ["one", "one", "one"]
    assert (volume / "db").is_dir()
    (volume / "state.json").write_text("mine")
    assert start("two") == ["mine", "two", "two"]
