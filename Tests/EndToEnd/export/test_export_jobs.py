"""The command of an exported job tells Compose whether the job has succeeded."""

import os
import signal
import subprocess
from pathlib import Path

import pytest
import yaml


def exported_command(new_cluster, job):
    cluster = new_cluster(f"template: none\nroles: {{seed: {job}}}", base_port=4000)
    service = yaml.safe_load(cluster.do("export", "compose", "--image", "shop:1"))["services"]["seed-1"]
    return [word.replace("$$", "$") for word in service["entrypoint"]]


def test_a_job_with_once_runs_until_it_has_succeeded(new_cluster, tmp_path):
    words = exported_command(new_cluster, "{job: once, command: [mkdir, first/second]}")
    command = [word.replace("/data", str(tmp_path)) for word in words]
    assert subprocess.run(command, cwd=tmp_path, check=False).returncode == 1
    (tmp_path / "first").mkdir()
    assert [subprocess.run(command, cwd=tmp_path, check=False).returncode for _ in range(2)] == [0, 0]
    assert (tmp_path / "first/second").exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, for a namespace of processes")
def test_a_stopped_script_has_not_succeeded(new_cluster):
    command = exported_command(new_cluster, "{job: always, command: 'echo; exec sleep 60'}")
    with subprocess.Popen(["unshare", "--pid", "--kill-child", *command], stdout=subprocess.PIPE) as engine:
        try:
            engine.stdout.readline()
            os.kill(int(Path(f"/proc/{engine.pid}/task/{engine.pid}/children").read_text()), signal.SIGTERM)
            assert engine.wait() == 1
        finally:
            engine.kill()
