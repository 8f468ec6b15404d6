"""`up` with roles and `start` run a part of the cluster, and `kill --signal` only sends a signal.

Which nodes each command chooses is tested in Tests/Unit/Cluster/PlanningTests.
"""

import json

import pytest
from control import Control
from eventually import eventually


def server(name, **keys):
    return {"command": f"echo {name} >> ../starts; touch open; exec sleep 600", "health": {"ready": "test -e open"}} | keys


@pytest.fixture
def parts(project):
    roles = {"db": server("db"), "web": server("web", after="db", nodes=2), "mail": server("mail")}
    project.configure(worker={}, template="none", roles=roles)
    return project


def states(project):
    return [node["state"] for node in project.cluster.status()["nodes"]]


def test_up_starts_the_named_roles_and_the_rest_stays_stopped(parts):
    parts.configure(roles=parts.settings["roles"] | {"mail": {"command": ["not-installed"]}})
    parts.say("up", "web")
    parts.say("wait")
    assert states(parts) == ["ready", "ready", "ready", "stopped"]
    parts.kill_daemon()
    parts.say("up", "db")
    assert states(parts) == ["ready", "ready", "ready", "stopped"]
    parts.configure(roles=parts.settings["roles"] | {"mail": server("mail")})
    parts.say("up")
    assert parts.path("starts").read_text().split() == ["db", "web", "web", "mail"]


@pytest.mark.parametrize("words", [["wbe"], ["2", "3"]])
def test_up_refuses_other_words_before_it_makes_anything(parts, words):
    parts.say("up", *words, code=2)
    assert not parts.path(".supervisor").exists()


def test_start_brings_up_what_a_role_comes_after(parts):
    parts.say("up")
    parts.say("stop", "all")
    for number in range(1, 5):
        parts.path(f"node-{number}/open").unlink()
    parts.write("starts", "")
    assert json.loads(parts.cluster.do("start", "web", "--json"))["nodes"] == ["node-1", "node-2", "node-3"]
    assert states(parts) == ["ready", "ready", "ready", "stopped"]
    assert parts.path("starts").read_text().split() == ["db", "web", "web"]


def test_start_names_the_job_that_it_has_run(parts):
    parts.configure(roles={"db": server("db"), "migrate": {"job": "always", "command": "true"}, "web": server("web", after="migrate")})
    parts.say("up", "db")
    assert json.loads(parts.cluster.do("start", "web", "--json"))["nodes"] == ["node-2", "node-3"]


def test_start_does_not_run_a_job_that_cluster_yaml_has_changed_to_once(parts):
    roles = {"db": server("db"), "seed": {"job": "always", "command": "touch ../seeded"}, "web": server("web", after="seed")}
    parts.configure(roles=roles)
    parts.say("up", "db")
    roles["seed"]["job"] = "once"
    parts.configure(roles=roles)
    parts.say("start", "web")
    assert states(parts) == ["ready", "stopped", "ready"]
    parts.say("up")
    assert not parts.path("seeded").exists()
    parts.say("start", "seed")
    assert parts.path("seeded").exists()


def test_the_hooks_of_roles_run_although_others_are_left_out(parts):
    hooks = {"hooks": {"ready": "touch hooked", "removed": "touch ../removed"}}
    parts.configure(roles={name: role | hooks for name, role in parts.settings["roles"].items()})
    parts.say("up", "web")
    parts.say("remove", 3)
    parts.say("start", "mail")
    parts.say("wait")
    assert [parts.path(name).exists() for name in ("node-2/hooked", "removed", "node-4/hooked")] == [True] * 3


def test_the_control_api_starts_roles(parts):
    parts.say("up", "db")
    with Control(parts.cluster.directory) as control:
        assert control.ask("POST", "/v1/nodes", '{"roles":["mail"]}')[0] == 400
        assert control.ask("POST", "/v1/nodes", '{"up_to":"configured","roles":["male"]}')[0] == 400
        assert control.ask("POST", "/v1/nodes", '{"up_to":"configured","roles":["mail"]}')[1]["nodes"] == ["node-4"]


def test_a_signal_reaches_only_the_main_process_and_is_no_fault(parts):
    command = "sleep 600 & trap 'echo $! >> signals' HUP; touch open; while :; do wait; done"
    parts.configure(roles={"web": server("web", command=command)})
    parts.say("up")
    signals = parts.path("node-1/signals")
    for count, name in enumerate(["HUP", "sighup", "1"], start=1):
        parts.say("kill", "--signal", name, "web")
        eventually(lambda count=count: signals.exists() and len(signals.read_text().split()) == count, "the signal has come")
    assert int(signals.read_text().split()[0]) in parts.cluster.processes(), "the child still runs"
    node = parts.cluster.node(1)
    assert (node["state"], node["restarts"], node["last_exit"]) == ("ready", 0, None)

    for words in ["NOPE"], ["0"], ["STOP"], ["HUP", "--for", "1s"], ["HUP", "--power"]:
        parts.say("kill", "web", "--signal", *words, code=2)
    parts.say("stop", "web")
    parts.say("kill", "--signal", "HUP", "web", code=1)
    parts.say("stop", "all")
    parts.say("kill", "--signal", "HUP", "all", code=1)


@pytest.mark.parametrize("command", ["COLOUR=red sh ../server.sh", "cd . && sh ../server.sh; true", "sh ../wrapper.sh"])
def test_a_signal_passes_a_shell_that_only_waits_for_the_server(parts, command):
    parts.write("server.sh", "trap 'touch reloaded' HUP; touch open; while :; do sleep 600 & wait; done")
    parts.write("wrapper.sh", "sh ../server.sh; true")
    parts.configure(roles={"web": server("web", command=command)})
    parts.say("up")
    parts.say("kill", "--signal", "HUP", "web")
    eventually(parts.path("node-1/reloaded").exists, "the server has got the signal")
    assert parts.cluster.node(1)["last_exit"] is None


def test_all_means_the_running_nodes_and_an_exit_after_a_signal_needs_no_explanation(parts):
    command = "trap 'exit 0' TERM; touch open; sleep 600 & wait"
    parts.configure(roles=parts.settings["roles"] | {"db": server("db", command=command)})
    parts.say("up", "db")
    assert json.loads(parts.cluster.do("kill", "--signal", "TERM", "all", "--json"))["nodes"] == ["node-1"]
    eventually(lambda: parts.cluster.node(1)["last_exit"], "the server has exited")
    assert "summary" not in parts.cluster.node(1)["last_exit"]


def test_an_exit_is_explained_even_after_an_earlier_reload(parts):
    command = "trap 'touch reloaded' HUP; mkfifo end; touch open; cat end & until wait; do :; done"
    parts.configure(roles={"db": server("db", command=command, restart={"policy": "never"})})
    parts.say("up")
    parts.say("kill", "--signal", "HUP", "db")
    eventually(parts.path("node-1/reloaded").exists, "the server has got the signal")
    parts.path("node-1/end").write_text("")
    eventually(lambda: parts.cluster.node(1)["last_exit"], "the server has exited")
    assert "summary" in parts.cluster.node(1)["last_exit"]


def test_stopped_built_in_nodes_do_not_make_wait_fail(parts):
    parts.configure(roles=parts.settings["roles"] | {"peer": {"command": ["node-worker"], "nodes": 2}})
    parts.say("up", "web")
    parts.say("wait")
    assert states(parts) == ["ready"] * 3 + ["stopped"] * 3


def test_wait_passes_after_up_has_run_only_a_job(parts):
    parts.configure(roles=parts.settings["roles"] | {"check": {"job": "always", "command": "touch ../checked"}})
    parts.say("up", "check")
    parts.say("wait")
    assert parts.path("checked").exists()
    parts.say("start", "db")
    parts.say("stop", "db")
    parts.say("wait", "--timeout", "100ms", code=5)


def test_a_signal_stops_at_the_first_script_that_traps_it(parts):
    parts.write("wrapper.sh", "trap 'touch reloaded' HUP; sleep 600 & touch open; until wait; do :; done")
    parts.configure(roles={"web": server("web", command="bash ../wrapper.sh; true")})
    parts.say("up")
    parts.say("kill", "--signal", "HUP", "web")
    eventually(parts.path("node-1/reloaded").exists, "the script has got the signal")


def test_restart_brings_up_what_a_role_needs_for_its_first_run(parts):
    seed = {"job": "once", "command": "touch ../seeded", "after": "db"}
    parts.configure(roles={"db": server("db"), "seed": seed, "web": server("web", after="seed")})
    parts.say("up", "db")
    parts.say("restart", "all")
    assert states(parts) == ["ready", "stopped", "ready"]
    assert not parts.path("seeded").exists()


def test_an_update_does_not_run_a_migration_without_its_database(parts):
    migrate = {"job": "always", "command": "test -e ../node-1/open", "after": "db"}
    parts.configure(roles={"db": server("db"), "migrate": migrate, "web": server("web", after="migrate")})
    parts.say("up")
    parts.say("stop", "db")
    parts.path("node-1/open").unlink()
    parts.say("restart", "web", "--update")
    assert states(parts) == ["ready", "stopped", "ready"]


def test_up_gives_no_advice_that_would_start_the_roles_that_it_has_left_out(parts):
    parts.say("up", "db")
    parts.configure(roles=parts.settings["roles"] | {"mail": server("post")})
    assert "mail" not in parts.cluster.run("up", "db").stderr
    parts.say("up")
    assert "post" in parts.path("starts").read_text().split()
