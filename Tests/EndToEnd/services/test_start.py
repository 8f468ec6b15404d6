"""`up` succeeds when the cluster works, and each program starts where and as cluster.yaml says."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from cluster import Cluster
from eventually import eventually

LINKED = {"db": {"port": 6379}, "web": {"command": "python3 service.py db:6379", "after": "db"}}


def test_a_node_that_nobody_calls_is_a_remark_on_request_unless_links_are_demanded(shop):
    shop.configure(roles=LINKED | {"dashboard": {}})
    result = shop.cluster.run("up")
    assert result.returncode == 0 and shop.cluster.status()["mesh"]["idle"] == 1
    remark = re.search(r"dashboard .*", shop.say("wait"))[0]
    assert remark in shop.cluster.do("status", "dashboard")
    assert remark not in result.stdout + shop.cluster.do("status")
    assert "connected" not in result.stdout + result.stderr
    shop.configure(mesh={"links": "connected"})
    assert "dashboard" in shop.say("up", "--update", "--timeout", "4s", code=5)
    assert not shop.cluster.status()["mesh"]["formed"]


def test_a_worker_without_a_port_gets_the_advice_that_cures_it(shop):
    worker = LINKED["web"] | {"env": {"PORTLESS": 1}}
    shop.configure(roles=LINKED | {"worker": worker})
    shop.say("up", "--no-wait")
    eventually(lambda: "add `health: {check: none}` to the role worker" in shop.cluster.do("events"), "the advice")
    assert "check: none" in shop.say("up", "--timeout", "2s", code=5)
    worker["health"] = {"check": "none"}
    shop.configure()
    shop.say("up", "--update")


def test_a_failed_node_ends_the_wait_for_the_others(shop):
    shop.configure(roles={"db": {"command": "echo bad option; exit 1", "restart": {"policy": "never"}}, "web": {"command": "sleep 600"}})
    said = shop.say("up", "--timeout", "10m", code=6)
    assert "bad option" in said and "still starting: web" in said


@pytest.mark.guards_data
def test_a_directory_is_used_by_hooks_and_exec_and_never_deleted(shop):
    shop.configure(roles={"web": {"directory": "web", "command": "./start", "hooks": {"ready": "touch hooked"}}})
    assert "there is no such folder" in shop.say("up", code=4)
    shop.write("web/start", "#!/bin/sh\nexec python3 ../service.py\n", mode=0o755)
    shop.say("run", "--", "true")
    assert not shop.path("web/hooked").exists()
    shop.say("up")
    assert shop.cluster.do("exec", "web", "ls").split() == ["hooked", "start"]
    shop.write("service.py", "")
    assert shop.out_of_date() == [["service.py"]]
    shop.say("down")
    assert shop.path("web/hooked").exists()


def test_a_directory_that_a_clean_build_replaces_restarts_its_node(shop):
    shop.configure(hooks={"build": "rm -rf dist; mkdir dist; cp service.py dist"}, roles={"web": {"directory": "dist"}})
    shop.say("up")
    pids = shop.cluster.pids()
    assert "the working folder `dist`" in shop.say("up", "--update")
    assert shop.cluster.pids() != pids


def test_a_list_in_a_shell_command_needs_single_quotes(shop):
    lists = {"all": {"each": "{{name}}", "join": ";"}}
    shop.configure(lists=lists, roles={"web": {"command": "echo --peers={{list.all}} && exec python3 service.py"}})
    assert "put the placeholder in single quotes" in shop.say("up", code=4)
    shop.configure(lists=lists, roles={"web": {"command": "echo '--peers={{list.all}}' && exec python3 service.py"}})
    shop.say("up")


def test_variables_come_from_files_that_the_state_does_not_repeat(shop):
    shop.configure(roles={"web": {"env_file": "web.env", "env": ["C=env", "E=${A}${C}"], "sources": []}})
    shop.worker(env_file=".env")
    assert "env_file cannot be read" in shop.say("up", code=4)
    shop.write(".env", "A=first\nB=first\nC=first\nPORT=1\nTOKEN=hidden#{{port}}\n")
    shop.write("web.env", "B=second\nD=${A}#$B$UNSET$$B\\$B # costs \\$5\n")
    assert "line 4 of .env is skipped" in shop.cluster.do("up")
    values = shop.cluster.do("exec", 1, "printenv", "A", "B", "C", "D", "E", "TOKEN").split()
    assert values == ["first", "second", "env", "first#second$UNSET$B$B", "firstenv", "hidden#{{port}}"]
    assert "hidden" not in shop.path(".supervisor/state.json").read_text()
    shop.write("web.env", "B=third\n")
    pids = shop.cluster.pids()
    assert "web.env" in shop.say("up", "--update")
    assert shop.cluster.pids() != pids


def test_a_name_that_a_shell_drops_gets_a_warning(shop):
    shop.write(".env", "discovery.type=single\n")
    shop.worker(env_file=".env")
    shop.configure(roles={"web": {}})
    assert ".env sets the variable discovery.type. A shell allows only letters" in shop.cluster.do("up")
    assert "discovery.type in .env: a shell in front" in shop.say("export", "compose", "--image", "shop")


AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]


@pytest.mark.parametrize("mode", [0o755, 0o700])
def test_another_user_has_the_same_rights_in_a_copy(mode):
    if not shutil.which("setpriv") or subprocess.run([*AS_NOBODY, "true"]).returncode:
        pytest.skip("only root can change its user")
    with tempfile.TemporaryDirectory(dir="/tmp") as top:
        os.chmod(top, mode)
        cluster = Cluster(Path(top, "app"), "nodes: 1\nworker: {command: sleep 600}\nhealth: {check: none}\n")
        (cluster.directory / "data").mkdir(mode=0o700)
        os.chown(cluster.directory / "data", 65534, 65534)
        script = 'touch "$SUPERVISOR_CLUSTER/data/row" && echo stored; test -w "$SUPERVISOR_SOCKET" || echo private'
        command = cluster.command("run", "--", *AS_NOBODY, "sh", "-c", script)
        result = subprocess.run(command, env=os.environ | {"TMPDIR": "/tmp"}, capture_output=True, text=True, timeout=60)
        cluster.close()
    assert result.stdout.split() == ["stored"] * (mode == 0o755) + ["private"], result.stderr
