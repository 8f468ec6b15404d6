"""The command of an exported job tells the engine whether the job has succeeded."""

import os
import re
import shlex
import signal
import subprocess
from pathlib import Path

import pytest
import yaml


def exported_command(new_cluster, job):
    cluster = new_cluster(f"template: none\nroles: {{seed: {job}}}", base_port=4000)
    service = yaml.safe_load(cluster.do("export", "compose", "--image", "shop:1"))["services"]["seed-1"]
    return [word.replace("$$", "$") for word in service["entrypoint"]]


@pytest.mark.parametrize(("failures", "code", "attempts"), [(0, 0, 1), (2, 0, 3), (3, 7, 3)])
def test_under_systemd_a_job_retries_within_one_start(new_cluster, tmp_path, failures, code, attempts):
    script = f"echo >> attempts; [ $(wc -l < attempts) -gt {failures} ] || exit 7"
    job = "{job: always, command: [sh, job.sh], restart: {policy: on-failure, limit: {count: 2}}}"
    (tmp_path / "job.sh").write_text(script)
    units = new_cluster(f"template: none\nroles: {{migrate: {job}}}").do("export", "systemd")
    [start] = re.findall("^ExecStart=(.*)", units, re.MULTILINE)
    assert subprocess.run(shlex.split(start.replace("$$", "$")), cwd=tmp_path, check=False).returncode == code
    assert (tmp_path / "attempts").read_text() == "\n" * attempts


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
