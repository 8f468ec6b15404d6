"""Several kinds of node in one cluster, and the hook `setup`."""

import json
import os
import shutil
import signal
import subprocess

import pytest
import yaml

from cluster import REPOSITORY
from eventually import eventually

#: Notes its start and its stop beside cluster.yaml, with its arguments.
SERVER = """
import os, signal, socket, sys

def note(word):
    with open("../notes", "a") as notes:
        print(word, os.environ["NODE_ID"], *sys.argv[1:], file=notes)

signal.signal(signal.SIGTERM, lambda *_: sys.exit(note("stop")))
note("start")
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    listener.accept()[0].close()
"""


def server(*arguments, **keys):
    return {"command": ["python3", "../server.py", *arguments], **keys}


def shell(script):
    return ["sh", "-c", script]


def configure(cluster, **keys):
    (cluster.directory / "server.py").write_text(SERVER)
    common = {"base_port": cluster.base_port, "template": "none", "mesh": {"links": "none"}}
    (cluster.directory / "cluster.yaml").write_text(json.dumps(common | keys))


def swarm(**peer):
    return {"tracker": server("tracker"), "peer": server("peer", "{{index}}", nodes=2, after=["tracker"]) | peer}


def notes(cluster):
    return (cluster.directory / "notes").read_text().splitlines()


def roles(cluster):
    return [(node["number"], node["role"], node["index"]) for node in cluster.status()["nodes"]]


def refusal(cluster, *arguments):
    result = cluster.run(*arguments)
    assert result.returncode != 0
    return result.stderr


def api(cluster, path, *options):
    command = ["curl", "-s", "--unix-socket", ".supervisor/control.sock", f"http://localhost{path}", *options]
    return subprocess.run(command, cwd=cluster.directory, capture_output=True, text=True, check=True).stdout


@pytest.fixture
def running(cluster):
    configure(cluster, roles=swarm())
    cluster.do("up")
    return cluster


def test_roles_start_in_order_and_stop_in_reverse(running):
    assert running.do("status").split()[:2] == ["NODE", "NAME"]
    running.do("down")
    said = notes(running)
    assert (said[0], said[-1]) == ("start node-1 tracker", "stop node-1 tracker")
    assert sorted(said[1:3]) == ["start node-2 peer 1", "start node-3 peer 2"]


def test_a_cluster_without_roles_shows_none(cluster):
    assert "ROLE" not in cluster.do("up", 1)
    assert not {"role", "index", "waits_for"} & set(cluster.node(1))
    assert "role=" not in api(cluster, "/metrics")


def test_a_node_keeps_its_role_for_life(running):
    running.do("add", "tracker")
    running.do("add", "peer", 2)
    running.do("remove", "node-2")
    running.do("add", "tracker")
    expected = [(1, "tracker", 1), (2, "tracker", 3), (3, "peer", 2), (4, "tracker", 2), (5, "peer", 3), (6, "peer", 4)]
    assert roles(running) == expected
    os.kill(running.status()["supervisor"]["pid"], signal.SIGKILL)
    running.do("up")
    assert roles(running) == expected
    running.do("down", "--keep")
    running.do("up")
    assert roles(running) == expected


def test_commands_without_a_role_say_what_to_type(running):
    configure(running, roles=swarm() | {"relay": server("relay", nodes=2)})
    running.do("up")
    assert "supervisor add peer" in refusal(running, "add")
    assert "supervisor add peer" in refusal(running, "up", 6)
    assert "did you mean peer?" in refusal(running, "add", "peers")
    assert "supervisor remove peer-2" in refusal(running, "remove", "peer")
    assert "by its name" in api(running, "/v1/nodes/peer", "-X", "DELETE")
    assert len(roles(running)) == 5


def test_a_role_stands_for_its_nodes(running):
    running.do("stop", "peer")
    assert [node["state"] for node in running.status()["nodes"]] == ["ready", "stopped", "stopped"]
    started = json.loads(api(running, "/v1/nodes/peer/start", "-X", "POST"))
    assert [node["name"] for node in started["nodes"]] == ["node-2", "node-3"]
    assert "tracker | peer-1,peer-2" in running.run("partition", "tracker", "peer").stderr
    assert json.loads(api(running, "/v1/nodes", "-d", '{"role":"peer"}'))["nodes"] == ["node-4"]
    assert 'role="tracker"' in api(running, "/metrics")


def test_a_link_may_end_at_a_role_of_one_node(running):
    running.do("messages", "--link", "tracker-2")
    assert '"peer-1"' in refusal(running, "messages", "--link", "peer-1")


def test_a_role_waits_for_the_hook_of_an_earlier_one(cluster):
    both = swarm()
    both["tracker"]["hooks"] = {"ready": shell("test -e ../mended && echo hook >> ../notes")}
    configure(cluster, roles=both, allow_outside=["./notes"])
    assert "the hook `ready` failed" in refusal(cluster, "up", "--timeout", "1h")
    assert "waits for the hook `ready` of tracker" in refusal(cluster, "restart", "peer", "--timeout", "1h")
    assert cluster.node(2)["waits_for"] == ["node-1"] and "waits for" in cluster.do("status")
    (cluster.directory / "mended").touch()
    cluster.do("up")
    assert notes(cluster)[:2] == ["start node-1 tracker", "hook"]
    cluster.do("stop", "tracker")
    cluster.do("restart", "peer")
    assert notes(cluster).count("hook") == 1


@pytest.mark.guards_data
def test_an_edit_restarts_only_its_role_and_deletes_nothing(running):
    before = running.pids()
    configure(running, roles=swarm(env={"A": "b"}) | {"relay": server("relay")})
    running.do("up", "--update")
    after = running.pids()
    assert after[0] == before[0] and not set(after[1:]) & set(before)
    assert roles(running)[3] == (4, "relay", 1)
    configure(running, roles=swarm(env={"A": "b"}) | {"proxy": server("proxy")})
    assert "supervisor remove relay" in running.run("up", "--update").stderr
    assert running.pids()[:4] == after and roles(running)[4] == (5, "proxy", 1)


def test_kept_nodes_get_the_roles_of_their_programs(cluster):
    configure(cluster, worker=server("peer"), overrides={"node-2": server("tracker")})
    cluster.do("up")
    (cluster.folder(2) / "data").touch()
    cluster.do("down", "--keep")
    other = {"command": ["python3", "../other.py"], "nodes": 3}
    for wrong in {"a": other}, {"a": other, "b": {"command": ["env", *server("peer")["command"]]}}:
        configure(cluster, roles=wrong)
        assert "nothing was changed" in refusal(cluster, "up")
    configure(cluster, roles=swarm())
    cluster.do("up")
    assert roles(cluster) == [(1, "peer", 1), (2, "tracker", 1), (3, "peer", 2)]
    assert (cluster.folder(2) / "data").exists()


def test_the_hook_init_of_a_role_concerns_only_its_nodes(running):
    init = {"hooks": {"init": shell("echo key")}}
    running.do("down", "--keep")
    configure(running, roles=swarm() | {"signer": server(**init)})
    running.do("up")
    assert [node["id"] for node in running.status()["nodes"]] == ["node-1", "node-2", "node-3", "key"]
    configure(running, roles=swarm(**init) | {"signer": server(**init)})
    assert "added or removed the hook `init` of the role `peer`" in refusal(running, "up", "--update")
    running.do("down", "--keep")
    advice = refusal(running, "up").partition("To create it, type: ")[2].splitlines()[0]
    subprocess.run(shell(advice), cwd=running.directory, check=True)
    running.do("up")
    assert [node["id"] for node in running.status()["nodes"]] == ["node-1", "key", "key", "key"]


@pytest.mark.guards_data
def test_setup_does_not_allow_a_later_init_to_overwrite_keys(cluster):
    configure(cluster, nodes=1, worker=server(), hooks={"setup": ["true"]})
    cluster.do("up")
    cluster.do("down", "--keep")
    configure(cluster, nodes=1, worker=server(), hooks={"setup": ["true"], "init": shell("echo key")})
    assert "created before you added the hook `init`" in refusal(cluster, "up")


class TestSetup:
    @pytest.fixture
    def project(self, cluster):
        hooks = {
            "init": shell("echo id-$NODE_ID"),
            "setup": shell("test ! -e broken && echo setup {{list.ids}} >> notes && touch node-1/key genesis"),
        }
        configure(cluster, nodes=2, worker=server(), hooks=hooks, lists={"ids": {"each": "{{id}}", "join": ","}})
        return cluster

    @pytest.mark.guards_data
    def test_it_runs_once_with_the_ids_and_its_files_stay(self, project):
        project.do("up")
        project.do("add")
        project.do("down", "--keep")
        project.do("up")
        project.do("remove", "all", "--keep")
        project.do("up")
        project.do("down")
        assert [line for line in notes(project) if "setup" in line] == [notes(project)[0]] == ["setup id-node-1,id-node-2"]
        assert (project.directory / "genesis").exists()

    def test_no_node_starts_until_it_has_succeeded(self, project):
        (project.directory / "broken").touch()
        assert "setup" in refusal(project, "up")
        assert not (project.directory / "notes").exists()
        (project.directory / "broken").unlink()
        project.do("up")
        assert len(notes(project)) == 3

    @pytest.mark.guards_data
    def test_a_copy_runs_it_too_and_a_reset_keeps_its_files(self, project):
        reset = "curl -sf --unix-socket .supervisor/control.sock -X POST http://localhost/v1/reset"
        script = f'cd "$SUPERVISOR_CLUSTER" && {reset} && ls node-1/key genesis && grep -c setup notes'
        assert project.do("run", "--", *shell(script)).endswith("genesis\nnode-1/key\n1\n")
        assert not (project.directory / "genesis").exists()


@pytest.fixture
def example(cluster):
    shutil.copytree(REPOSITORY / "Examples/tracker", cluster.directory, dirs_exist_ok=True)
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write(f"base_port: {cluster.base_port}\n")
    return cluster


def test_a_value_is_sent_only_to_a_role_that_takes_writes(example):
    example.do("up")
    assert "only to the role `peer`" in refusal(example, "send", "--node", "tracker")


def test_a_test_that_reads_the_files_of_setup_does_not_reach_the_users_cluster(cluster):
    (cluster.directory / "ask.py").write_text(
        "import sys, urllib.request\nprint(urllib.request.urlopen(f'http://{sys.argv[1]}/home').read().decode())"
    )
    worker = {"command": shell("pwd > home && exec python3 -m http.server 8080"), "port": 8080}
    hooks = {"setup": shell("echo {{list.all}} > address")}
    configure(cluster, nodes=1, hosts="separate", worker=worker, hooks=hooks, lists={"all": {"each": "{{host}}:8080", "join": ""}})
    cluster.do("up")
    ask = ["python3", cluster.directory / "ask.py", (cluster.directory / "address").read_text().strip()]
    own = str(cluster.folder(1))
    assert subprocess.run(ask, capture_output=True, text=True, check=True).stdout.strip() == own
    answer = cluster.do("run", "--", *ask).strip()
    assert answer.endswith("/node-1") and answer != own


class TestHunt:
    def again(self, cluster, *steps):
        (cluster.directory / "a.story").write_text("\n".join(["nodes 4", *steps, ""]))
        return json.loads(cluster.run("hunt", "again", cluster.directory / "a.story", "--times", 1, "--json", timeout=120).stdout)

    def test_requests_go_to_their_role_while_another_has_faults(self, example):
        report = self.again(example, "0ms join peer", "10ms kill tracker for 100ms", "20ms write v1 at newcomer and wait")
        assert report["verdict"] == "not_broken" and report["stories"][0]["writes"] >= 1

    @pytest.mark.parametrize("is_typed", [True, False])
    def test_only_the_named_role_is_upgraded(self, example, is_typed):
        script = example.directory / "tracker.py"
        (example.directory / "old.py").write_text(script.read_text().replace("new peer", "old tracker"))
        words = ["python3", "../old.py", "{{port}}"]
        with (example.directory / "hunt.yaml").open("a") as file:
            file.write("never: old tracker\n" + ("" if is_typed else f"from: {json.dumps(words)}\nfrom_role: tracker\n"))
        typed = ["--from", f"tracker: {' '.join(words)}"] if is_typed else []
        story = example.directory / "a.story"
        story.write_text("nodes 4\n0ms write v1 at peer and wait\n10ms upgrade node-1\n")
        said = example.run("hunt", "again", story, "--times", 1, *typed, timeout=120).stdout
        assert "tracker has logged: old tracker localhost" in said

    def test_a_leave_that_no_life_could_have_is_refused(self, example):
        assert "too few nodes with the role tracker" in refusal(example, "hunt", "--faults", "leave:tracker", "--seconds", 1)

    def test_a_finding_names_the_roles(self, example):
        peer = example.directory / "peer.py"
        peer.write_text(peer.read_text().replace('open("values.txt", "a+")', 'open("values.txt", "w+")'))
        (example.directory / "hunt.yaml").write_text((REPOSITORY / "Examples/tracker/hunt.yaml").read_text() + "settle: 1s\n")
        kills = [f"10ms kill node-{number} for 100ms" for number in (2, 3, 4)]
        report = self.again(example, "0ms write v1 at peer and wait", *kills)
        assert report["verdict"] == "broken" and "(peer)" in " ".join(report["stories"][0]["steps"])


class TestExport:
    IMAGE = "--image", "swarm:1"

    def test_compose_names_the_nodes_after_their_roles(self, example):
        services = yaml.safe_load(example.do("export", "compose", *self.IMAGE))["services"]
        assert list(services) == ["tracker-1", "peer-1", "peer-2", "peer-3"]
        assert services["peer-2"]["entrypoint"][2:] == ["peer-2", str(example.port(3)), f"tracker-1:{example.port(1)}"]
        assert list(services["peer-2"]["depends_on"]) == ["tracker-1"]

    def test_systemd_keeps_the_order_on_one_host_and_says_that_it_cannot_across_hosts(self, example):
        result = example.run("export", "systemd")
        assert "After=network-online.target swarm-tracker-1.service\n" in result.stdout and "after:" not in result.stderr
        assert "after: systemd cannot wait for a node on another host" in example.run("export", "systemd", "--hosts", "a,a,a,b").stderr


class TestFirstAttempts:
    def test_up_names_the_failed_centre_of_a_star_without_waiting_for_links(self, cluster):
        hub = SERVER.replace("listener.accept()[0].close()", "held.append(listener.accept())")
        spoke = SERVER.replace("while True:", f"link = socket.create_connection(('127.0.0.1', {cluster.port(1)}))\nwhile True:")
        configure(cluster, mesh={}, roles={
            "hub": {"command": ["python3", "-c", "import os; assert not os.path.exists('../broken'); held = []" + hub]},
            "spoke": {"command": ["python3", "-c", spoke], "nodes": 2, "after": ["hub"]},
        })
        cluster.do("up")
        (cluster.directory / "broken").touch()
        cluster.do("kill", "hub")
        eventually(lambda: cluster.status()["nodes"][0]["state"] == "failed", "the hub has failed")
        message = refusal(cluster, "up", "--timeout", "1h")
        assert "hub failed" in message and "supervisor start hub" in message

    def test_a_program_without_a_port_gets_advice(self, cluster):
        configure(cluster, roles={"server": server(), "logger": {"command": ["sleep", "1000"]}})
        assert "listens on no port, give it `health: {check: none}`" in refusal(cluster, "up", "--timeout", "2s")

    def test_a_mistyped_port_in_a_list_gets_a_suggestion(self, cluster):
        configure(cluster, roles={"hub": server(ports=["chunk"])}, lists={"hubs": {"role": "hub", "each": "{{port.chunks}}"}})
        assert "did you mean port.chunk?" in refusal(cluster, "config")

    def test_config_warns_of_a_mistake_in_the_template_of_a_role(self, cluster):
        configure(cluster, roles=swarm(template="peer"))
        (cluster.directory / "peer").mkdir()
        (cluster.directory / "peer/settings.template").write_text("{{dir}}")
        result = cluster.run("config")
        assert result.returncode == 0 and "peer/settings.template:1" in result.stderr

    def test_an_update_names_the_files_that_lack_an_added_node(self, cluster):
        lists = {"shards": {"role": "shard", "each": "{{name}}", "join": ","}}
        configure(cluster, roles={"proxy": server(template="proxy"), "shard": server()}, lists=lists)
        (cluster.directory / ".gitignore").write_text("notes\n")  # the nodes write this file
        (cluster.directory / "proxy").mkdir()
        (cluster.directory / "proxy/shards.template").write_text("{{list.shards}}")
        cluster.do("up")
        cluster.do("add", "shard")
        news = cluster.run("up", "--update").stderr
        assert "proxy still has the old list of nodes in `shards`" in news and "supervisor restart proxy --update" in news
        assert "found no change" not in news
        cluster.do("restart", "node-1", "--update")
        assert (cluster.directory / "node-1/shards").read_text() == "node-2,node-3"
        assert "found no change" in cluster.run("up", "--update").stderr
