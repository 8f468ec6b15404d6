"""What runs is what the files say: every verb that starts nodes applies an edit, or names it."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import urllib.request

import pytest
from control import Control
from edited import program
from eventually import eventually

ADVICE = "supervisor up --update"
NODES = ["node-1", "node-2", "node-3"]


def test_up_names_the_edits_and_update_applies_them(running):
    pids = running.cluster.pids()
    running.worker(env={"LEVEL": "debug"})
    running.write("templates/node/server.conf", "two")
    assert f"node-1 to node-3 are out of date because of changes to env.LEVEL and server.conf. To restart them: {ADVICE}\n" in running.say("up")
    assert running.cluster.pids() == pids
    assert running.out_of_date() == [["env.LEVEL", "server.conf"]] * 3
    assert running.cluster.do("status").count("out of date") == 3
    restarted, said = running.update()
    assert restarted == dict.fromkeys(NODES, ["env.LEVEL", "server.conf"])
    assert running.lines_with(said, "node-1 to node-3", "env.LEVEL", "server.conf") and ADVICE not in said
    assert (running.seen("LEVEL"), running.seen("conf")) == (["debug"] * 3, ["two"] * 3)
    assert running.cluster.status()["unapplied_configuration"] is None
    assert running.update().found_no_change


@pytest.mark.parametrize("command", ["up", "add", "start 2", "restart 1", "restart all --rolling", "restart 1 --json"])
def test_each_verb_that_starts_nodes_names_an_edit_once(running, command):
    running.say("stop", 2)
    running.worker(env={"LEVEL": "debug"})
    assert len(running.lines_with(running.say(*command.split()), "env.LEVEL", ADVICE)) == 1
    assert running.cluster.status()["unapplied_configuration"] == "cluster.yaml"


@pytest.mark.guards_data
def test_only_the_nodes_that_differ_restart_and_data_and_faults_stay(running):
    running.say("partition", 1, "2,3")
    running.write("node-2/data", "mine")
    running.configure(overrides={"node-2": {"env": {"LEVEL": "debug"}}})
    assert running.update().restarted == {"node-2": ["env.LEVEL"]}
    assert running.path("node-2/data").read_text() == "mine"
    assert running.cluster.status()["mesh"]["faults"]["partition"] == [["node-1"], ["node-2", "node-3"]]


def test_what_is_no_change_restarts_nobody(project):
    project.configure(lists={"peers": {"of": "others", "each": "{{name}}", "join": ","}})
    project.worker(command=["python3", "../server.py", "{{list.peers}}"])
    project.write("templates/node/peers.template", "{{list.peers}}")
    project.say("up")
    project.say("add", 2)
    project.say("remove", 2)
    pids = project.cluster.pids()
    project.write("cluster.yaml", "# a comment\n" + project.path("cluster.yaml").read_text())
    project.write("server.py", program(1))
    project.write("templates/node/.server.conf.swp", "an editor's")
    project.write("client.py", "print('not imported')")
    assert ADVICE not in project.say("up", UNRELATED="1")
    project.say("up", "--update", UNRELATED="1")
    assert project.cluster.pids() == pids and project.path("node-1/peers").read_text() == "node-2,node-3"
    project.say("restart", 1, "--update")
    assert project.path("node-1/peers").read_text() == "node-3,node-4,node-5"


def test_a_list_that_is_defined_anew_is_a_change(project):
    project.configure(lists={"peers": {"each": "{{name}}", "join": ","}})
    project.write("templates/node/server.conf.template", "{{list.peers}}")
    project.path("templates/node/server.conf").unlink()
    project.say("up")
    project.say("add")
    project.configure(lists={"peers": {"each": "{{number}}", "join": ","}})
    assert project.update().restarted == dict.fromkeys([*NODES, "node-4"], ["server.conf"])
    assert project.seen("conf") == ["1,2,3,4"] * 4


def test_policies_take_effect_without_a_restart(running):
    pids = running.cluster.pids()
    running.configure(name="other", restart={"policy": "never"}, logs={"max_size": 4096})
    assert f"cluster.yaml has changes to logs.max_size, name and restart.policy that are not applied yet. To apply them: {ADVICE}" in running.say("up")
    assert "applied the change to logs.max_size, name and restart.policy without a restart" in running.say("up", "--update")
    assert (running.cluster.pids(), running.cluster.status()["name"]) == (pids, "other")
    with running.path("node-2/node.log").open("a") as log:
        log.write("a line\n" * 2000)
    eventually(running.path("node-2/node.log.1").exists, "the log is rotated")
    running.say("kill", 1)
    eventually(lambda: running.cluster.node(1)["state"] == "failed", "node-1 is not restarted")


def test_a_new_health_check_reaches_running_nodes(running):
    pids = running.cluster.pids()
    running.configure(health={"ready": ["touch", "checked"]})
    running.say("up", "--update")
    eventually(running.path("node-1/checked").exists, "the check has run")
    assert running.cluster.pids() == pids


def test_built_in_nodes_get_a_new_heartbeat_and_a_new_topology(mesh):
    def configure(text):
        (mesh.directory / "cluster.yaml").write_text(f"base_port: {mesh.base_port}\n{text}")
        mesh.do("up", "--update")

    pids = mesh.pids()
    configure("health: {interval: 50ms, timeout: 2s}")
    assert mesh.pids() == pids
    os.kill(pids[0], signal.SIGSTOP)
    eventually(lambda: mesh.node(1)["restarts"] == 1, "the new timeout kills")
    assert mesh.pids()[1:] == pids[1:]
    configure("mesh: {topology: partial, degree: 3}")
    assert mesh.status()["mesh"]["degree"] == 3 and not set(mesh.pids()) & set(pids)


def test_a_larger_count_adds_and_a_smaller_one_names_remove(running):
    running.configure(nodes=4)
    running.say("up", "--update")
    running.configure(nodes=2)
    assert "supervisor remove node-3 node-4\n" in running.say("up", "--update")
    running.say("down", "--keep")
    assert "supervisor remove node-3 node-4\n" in running.say("up", 2)
    assert len(running.cluster.pids()) == 4


@pytest.mark.parametrize(("name", "member", "text"), [("server.conf", "conf", "{}"), (".env", "COLOUR", "COLOUR={}\n")])
@pytest.mark.guards_data
def test_a_copy_that_was_changed_stays_and_is_named(running, name, member, text):
    running.write(f"node-2/{name}", text.format("mine"))
    running.write(f"templates/node/{name}", text.format("blue"))
    assert f"node-2 keeps its own {name}" in running.say("up", "--update")
    assert running.path(f"node-2/{name}").read_text() == text.format("mine")
    assert running.seen(member)[::2] == ["blue", "blue"]
    running.path(f"node-2/{name}").unlink()
    restarted, said = running.update()
    assert restarted == {"node-2": [name]} and said.count(name) == 1
    assert running.seen(member) == ["blue"] * 3


def test_an_edit_of_a_nodes_own_env_restarts_that_node(running):
    running.write("node-3/.env", "COLOUR=green\n")
    assert running.update().restarted == {"node-3": [".env"]}
    assert running.seen("COLOUR") == ["red", "red", "green"]


@pytest.mark.guards_data
def test_files_leave_and_modes_change_with_the_template(running):
    running.write("templates/node/tool", "#!/bin/sh\n")
    running.say("up", "--update")
    running.write("node-3/server.conf", "mine")
    running.path("templates/node/server.conf").unlink()
    running.path("templates/node/tool").chmod(0o755)
    said = running.say("up", "--update")
    assert running.lines_with(said, "node-1", "server.conf") and running.lines_with(said, "node-3", "server.conf")
    assert running.seen("conf") == [None, None, "mine"]
    assert os.access(running.path("node-1/tool"), os.X_OK)
    running.path("templates/node/tool").chmod(0o700)
    restarted, said = running.update()
    assert restarted == dict.fromkeys(NODES, ["tool"])
    assert said.count("tool") == 1 and "server.conf" not in said
    assert running.path("node-1/tool").stat().st_mode & 0o777 == 0o700


@pytest.mark.guards_data
def test_a_file_becomes_a_folder_and_back(running):
    running.write("templates/node/thing", "file")
    running.say("up", "--update")
    running.path("templates/node/thing").unlink()
    running.write("templates/node/thing/inner", "folder")
    running.say("up", "--update")
    assert running.path("node-1/thing/inner").read_text() == "folder"
    shutil.rmtree(running.path("templates/node/thing"))
    running.write("templates/node/thing", "file")
    running.say("up", "--update")
    assert running.path("node-1/thing").read_text() == "file"


@pytest.mark.guards_data
def test_data_that_came_from_the_template_outlives_it(project):
    for name in ("0001.sst", "MANIFEST"):
        project.write(f"templates/node/data/{name}", "seed")
    project.say("up")
    project.write("node-1/data/MANIFEST", "more")
    project.write("node-2/data/0002.sst", "more")
    shutil.rmtree(project.path("templates/node/data"))
    said = project.say("up", "--update")
    assert "node-1 keeps its own" in said and project.lines_with(said, "node-2", "data/0001.sst")
    assert [project.path(f"node-{number}/data/0001.sst").exists() for number in (1, 2, 3)] == [True, True, False]
    assert "data/" not in project.say("up", "--update")


def test_an_update_without_a_restart_leaves_the_nodes_their_variables(project):
    project.worker(env={})
    project.say("up", LEVEL="inherited")
    project.configure(name="other")
    project.say("up", "--update")
    project.say("restart", "all")
    assert project.seen("LEVEL") == ["inherited"] * 3


def test_an_optional_file_may_go(project):
    project.write("local.sh", "export COLOUR=blue\n")
    project.worker(command=["sh", "-c", "[ -f ../local.sh ] && . ../local.sh; exec python3 ../server.py"])
    project.say("up")
    project.path("local.sh").unlink()
    project.say("up", "--update")
    assert project.seen("COLOUR") == ["red"] * 3


@pytest.mark.parametrize("how", ["running", "kept", "killed", "removed"])
def test_a_new_base_port_moves_the_nodes_onto_each_others_ports(mesh, how):
    mesh.do("send", '{"a":1}')
    mesh.wait_until_converged()
    if how == "removed":
        mesh.do("remove", 3, "--keep")
    if how in ("kept", "removed"):
        mesh.do("down", "--keep")
    if how == "killed":
        for pid in [mesh.status()["supervisor"]["pid"], *mesh.pids()]:
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: not mesh.processes(), "all have exited")
    mesh.base_port += 1
    (mesh.directory / "cluster.yaml").write_text(f"base_port: {mesh.base_port}\n")
    if how == "running":
        refused = mesh.run("add")
        assert refused.returncode == 1 and ADVICE in refused.stderr and not mesh.folder(4).exists()
    moved = mesh.run("up", *(["--update"] if how == "running" else []))
    assert moved.returncode == 0 and ADVICE not in moved.stderr, moved.stderr
    assert [node["port"] for node in mesh.status()["nodes"]] == [mesh.port(1), mesh.port(2), mesh.port(3)]
    assert json.loads((mesh.folder(2) / "known-peers.json").read_text()) == [mesh.address(1), mesh.address(3)]
    assert (mesh.status()["mesh"]["links"], mesh.restarts(), mesh.pool(3)) == (3, 0, [{"a": 1}])
    with urllib.request.urlopen(f"http://localhost:{mesh.base_port}/") as page:
        assert b"<html" in page.read()


@pytest.mark.parametrize(
    ("settings", "code", "words"),
    [
        ({"hosts": "separate"}, 1, "down --keep && supervisor"),
        ({"worker": {"command": ["node-worker"]}}, 1, "down --keep && supervisor"),
        ({"nodes": "many"}, 4, "cluster.yaml:1:"),
        ({"worker": {"command": ["no-such-program"]}}, 4, "not in the PATH"),
        ({"worker": {"command": ["../no-such-program"]}}, 4, "no-such-program, which does not exist"),
        ({"template": "nowhere"}, 4, "no such folder"),
    ],
)
def test_what_cannot_be_applied_is_refused_before_anything_happens(running, settings, code, words):
    pids = running.cluster.pids()
    running.write("templates/node/server.conf", "two")
    running.configure(**settings)
    for verb in (["up", "--update"], ["restart", "all", "--update"]):
        assert running.say(*verb, code=code).count(words) == 1
    assert running.cluster.pids() == pids and running.path("node-1/server.conf").read_text() == "one"


@pytest.mark.parametrize("gone", ["cluster.yaml", "templates", "server.py"])
def test_a_file_that_is_gone_leaves_the_nodes_running(running, gone):
    pids = running.cluster.pids()
    shutil.move(running.path(gone), running.path("away"))
    assert gone in running.say("up", "--update", code=4)
    assert running.cluster.pids() == pids


def test_a_port_that_is_taken_is_refused_while_the_old_nodes_run(running):
    pids, port = running.cluster.pids(), running.cluster.outsider_port()
    with socket.create_server(("127.0.0.1", port)):
        running.configure(overrides={"node-2": {"port": port}})
        assert str(port) in running.say("up", "--update", code=1)
    assert running.cluster.pids() == pids


def test_add_starts_what_the_files_say_or_refuses(running):
    running.worker(env={"LEVEL": "debug"})
    running.write("templates/node/.env", "COLOUR=blue\n")
    running.say("add")
    assert (running.seen("LEVEL"), running.seen("COLOUR")) == (["info"] * 3 + ["debug"], ["red"] * 3 + ["blue"])
    running.say("kill", 1)
    running.say("wait", "--formed")
    assert running.seen("LEVEL")[0] == "info", "a crash applies nothing"
    running.configure(nodes="many")
    running.say("add", code=4)
    assert "your changes have not been applied" in running.say("up")


def test_a_variable_changes_only_in_a_command_that_sets_it(project):
    project.worker(env={"LEVEL": "${WANTED:-info}"})
    project.say("up", WANTED="debug")
    project.say("add")
    assert project.seen("LEVEL") == ["debug"] * 4, "a second terminal does not lose a variable"
    assert ADVICE not in project.say("up")
    assert project.lines_with(project.say("up", WANTED="trace"), "env.LEVEL", ADVICE)
    project.say("up", "--update", WANTED="trace")
    assert project.seen("LEVEL") == ["trace"] * 4 and project.out_of_date() == [[]] * 4
    project.say("up", "--update")
    assert project.seen("LEVEL") == ["trace"] * 4
    project.say("up", "--update", WANTED="")
    assert project.seen("LEVEL") == ["info"] * 4


START_SCRIPT = '#!/bin/sh\nHERE="$(dirname "$0")"\nexec python3 "$HERE/server.py" >> ../output.json\n'
COMMANDS = [
    ["python3", "../server.py"],
    ["sh", "-c", "cd . && exec env A=1 python3 ../server.py"],
    ["../start.sh"],
    ["../shebang.py"],
    ["env", "PYTHONPATH=..", "sh", "../start.sh"],
]


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: " ".join(command))
def test_the_program_its_imports_and_its_interpreter_count(project, command):
    project.write("start.sh", START_SCRIPT, 0o755)
    project.write("shebang.py", "#!/usr/bin/env python3\nimport server\n", 0o755)
    project.configure(nodes=1)
    project.worker(command=command)
    project.say("up")
    assert project.update().found_no_change
    project.write("server.py", program(2))
    assert project.update().restarted == {"node-1": ["server.py"]}
    project.write("words.py", "WORD = 'second'\n")
    assert project.update().restarted == {"node-1": ["words.py"]}
    assert (project.seen("version"), project.seen("word")) == ([2], ["second"])
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", project.path(".venv")], check=True)
    path = f"{project.path('.venv/bin')}:{os.environ['PATH']}"
    assert project.lines_with(project.say("up", PATH=path), "python3", ADVICE)
    project.say("up", "--update", PATH=path)
    assert project.seen("python") == [str(project.path(".venv"))]


def test_a_variable_that_the_shell_of_a_node_reads_counts(project):
    project.worker(command=["sh", "-c", 'exec python3 ../server.py "$WANTED"'])
    project.say("up", 1, WANTED="a")
    assert project.update(1, WANTED="b").restarted == {"node-1": ["$WANTED"]}
    assert project.seen("arguments") == [["b"]]


def test_up_gives_failed_nodes_the_mended_settings(project):
    project.configure(restart={"policy": "never"})
    project.worker(command=["python3", "../sever.py"])
    project.say("up", code=1)
    project.worker(command=["python3", "../server.py"])
    project.say("up")


def test_kept_nodes_say_what_they_have_got(running):
    running.say("down", "--keep")
    running.worker(env={"LEVEL": "debug"})
    running.write("templates/node/server.conf", "two")
    assert running.lines_with(running.say("up", "--update"), "node-1 to node-3", "env.LEVEL", "server.conf")
    assert (running.seen("LEVEL"), running.seen("conf")) == (["debug"] * 3, ["two"] * 3)


def test_a_paused_node_stays_paused_and_is_named(running):
    running.say("pause", 2)
    running.write("server.py", program(2))
    assert running.lines_with(running.say("up", "--update"), "node-2", "server.py", f"supervisor resume all; {ADVICE}")
    assert running.seen("version") == [2, 1, 2]
    running.kill_daemon()
    assert "supervisor resume all" in running.say("up", "--update")
    assert json.loads(running.cluster.do("resume", "all", "--json"))["nodes"] == ["node-2"]


def test_the_next_daemon_knows_what_the_nodes_were_started_with(running):
    pids = running.cluster.pids()
    eventually(lambda: str(pids[2]) in running.path(".supervisor/state.json").read_text(), "the state is saved")
    running.kill_daemon()
    running.write("words.py", "WORD = 'second'\n")
    running.worker(env={"LEVEL": "debug"})
    assert running.lines_with(running.say("up"), "env.LEVEL", "words.py", ADVICE)
    assert running.cluster.pids() == pids


@pytest.mark.guards_data
def test_an_update_that_is_killed_is_finished_by_the_next(project):
    project.write("server.py", "import signal\nsignal.signal(signal.SIGTERM, signal.SIG_IGN)\n" + program(1))
    project.configure(stop={"timeout": "1m"})
    project.say("up")
    project.write("templates/node/server.conf", "two")
    project.say("up", "--update", "--no-wait")
    project.kill_daemon()
    project.configure(stop={"signal": "KILL"})
    assert project.lines_with(project.say("up", "--update"), "node-1 to node-3", "server.conf")
    assert project.seen("conf") == ["two"] * 3


@pytest.mark.guards_data
def test_a_move_that_is_killed_half_way_is_finished_by_the_next_update(project):
    deaf = "import os, signal\nif os.environ['NODE_ID'] == 'node-2': signal.signal(signal.SIGTERM, signal.SIG_IGN)\n"
    project.write("server.py", deaf + program(1))
    project.configure(stop={"timeout": "1m"})
    project.say("up")
    project.configure(base_port=project.cluster.base_port + 1)
    project.say("up", "--update", "--no-wait")
    state = project.path(".supervisor/state.json")
    eventually(lambda: json.loads(state.read_text())["nodes"][0]["port"] == project.cluster.port(2), "node-1 has moved")
    project.kill_daemon()
    project.configure(stop={"signal": "KILL"})
    project.say("up", "--update")
    assert project.seen("PORT") == [str(project.cluster.port(number)) for number in (2, 3, 4)]


def test_nodes_without_a_record_are_restarted_only_for_an_edit(running):
    running.say("restart", "all")
    pids = running.cluster.pids()
    running.kill_daemon()
    state = json.loads(running.path(".supervisor/state.json").read_text())
    for node in state["nodes"]:
        del node["configuration"], node["inputs"], node["dot_env"]
        record = running.path(f"{node['name']}/.supervisor-files")
        lines = record.read_text().splitlines(keepends=True)
        record.write_text("".join(line for line in lines if line.endswith(" server.conf\n")))
    running.write(".supervisor/state.json", json.dumps(state))
    running.say("up", "--update")
    assert running.cluster.pids() == pids
    running.write("templates/node/.env", "COLOUR=blue\n")
    running.say("up", "--update")
    assert running.seen("COLOUR") == ["blue"] * 3


def test_the_control_api_compares_and_updates(running):
    running.configure(overrides={"node-3": {"env": {"LEVEL": "${WANTED:-debug}"}}})
    with Control(running.cluster.directory) as control:
        assert [node["out_of_date"] for node in control.ask("POST", "/v1/compare")[1]["nodes"]] == [[], [], ["env.LEVEL"]]
        assert control.ask("POST", "/v1/nodes/3/restart?update=true", '{"enviroment":{}}')[0] == 400
        assert control.ask("POST", "/v1/compare", '{"environment":{"A=B":""}}')[0] == 400
        body = json.dumps({"up_to": "configured", "environment": os.environ | {"WANTED": "trace"}})
        assert control.ask("POST", "/v1/nodes?update=true", body)[1]["restarted"] == ["node-3"]
    running.say("wait", "--formed")
    assert running.seen("LEVEL") == ["info", "info", "trace"]


def test_another_file_is_not_taken_for_the_running_one(running):
    shutil.copy(running.path("cluster.yaml"), running.path("other.yaml"))
    assert "started with cluster.yaml, not with other.yaml" in running.say("up", "--update", "--file", "other.yaml", code=1)


def test_status_names_a_file_with_an_error(running):
    running.worker(evn={})
    assert "evn" in running.cluster.do("status")
