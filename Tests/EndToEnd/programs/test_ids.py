"""The hook `init` and `{{id}}`: nodes that make a key before their first start, and need the ids of their peers."""

from __future__ import annotations

import json
import shutil
import urllib.request
from collections.abc import Callable

import pytest

from cluster import REPOSITORY, Cluster
from control import Control
from eventually import eventually
from examples import ENVIRONMENT, copy_example, require
from hosts import only_loopback
from processes import command_line, kill_and_wait

MakeCluster = Callable[..., Cluster]

CONFIG = """
worker:
  command: [python3, ../server.py, "{{id}}", "{{list.others}}"]
  env: {OWN: "{{id}}"}
lists:
  others: {of: others, each: "{{id}}"}
mesh: {links: none}
hooks:
  init: [sh, ../init.sh]
"""
INIT = """
echo $NODE_ID >>../runs
echo making a key >&2
mkdir -p keys && cat /proc/sys/kernel/random/uuid >keys/1 && chmod 600 keys/1 && ln -sf keys/1 key
cp key ../public.$NODE_ID
cat key
"""
#: Exits unless all its sources agree on its id. Answers only requests for that id, with all ids and all queries so far.
SERVER = """
import http.server, json, os, sys
own = sys.argv[1]
known = sys.argv[1:]
for file in "key", f"../public.{os.environ['NODE_ID']}":
    assert open(file).read().strip() == own == os.environ["OWN"] == os.environ["FROM_FILE"]
assert os.path.islink("key") and os.stat("key").st_mode & 0o777 == 0o600

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, *values = self.path.split("?")
        known.extend(values)
        self.send_response(200 if path == "/" + own else 500)
        self.end_headers()
        self.wfile.write(json.dumps(known).encode())

http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
"""


@pytest.fixture
def make(new_cluster: MakeCluster) -> MakeCluster:
    def make(config: str = "", init: str = INIT) -> Cluster:
        cluster = new_cluster(CONFIG + config)
        (cluster.directory / "templates/node").mkdir(parents=True)
        (cluster.directory / "templates/node/peers.json.template").write_text("{{list.others}}")
        (cluster.directory / "templates/node/.env.template").write_text("FROM_FILE={{id}}\n")
        (cluster.directory / "server.py").write_text(SERVER)
        (cluster.directory / "init.sh").write_text(init)
        return cluster

    return make


def ids(cluster: Cluster) -> list[str | None]:
    return [node.get("id") for node in cluster.status()["nodes"]]


def runs(cluster: Cluster) -> list[int]:
    return [int(name[5:]) for name in (cluster.directory / "runs").read_text().split()]


def known_to(cluster: Cluster, number: int) -> set[str]:
    with urllib.request.urlopen(f"http://127.0.0.1:{cluster.port(number)}/{cluster.node(number)['id']}") as answer:
        return set(json.load(answer))


def peers_in_file(cluster: Cluster, number: int) -> list[str]:
    return json.loads((cluster.folder(number) / "peers.json").read_text())


@pytest.mark.guards_data
def test_ids_reach_every_text_and_last_as_long_as_the_folders(make: MakeCluster) -> None:
    cluster = make('  adding: [sh, -c, "echo {{id}} >../adding"]\n  removed: [sh, -c, "echo {{id}} >../removed"]\npower_cuts: true')
    (cluster.directory / "templates/node/plain").write_text("old")
    started = cluster.run("up")
    assert started.returncode == 0 and "init: making a key" in started.stderr
    first = ids(cluster)
    assert len(set(first)) == 3 and known_to(cluster, 1) == set(first)
    assert peers_in_file(cluster, 1) == first[1:]
    assert "ID" in started.stdout.split()

    cluster.do("kill", 1, "--power")
    cluster.do("wait", "--node", 1)
    cluster.do("add", 1)
    four = ids(cluster)
    assert four[:3] == first == peers_in_file(cluster, 4)
    cluster.do("remove", 4, "--keep")
    assert {(cluster.directory / hook).read_text().strip() for hook in ("adding", "removed")} == {four[3]}
    cluster.do("down", "--keep")
    assert [node["id"] for node in json.loads(cluster.run("status", "--json").stdout)["nodes"]] == first
    assert "out of date" not in cluster.run("up", 4).stderr
    assert ids(cluster) == four

    (cluster.folder(1) / "keys/1").write_text("damaged")
    (cluster.folder(1) / "keys/2").touch()
    (cluster.directory / "templates/node/plain").write_text("new")
    with Control(cluster.directory) as control:
        assert control.ask("POST", "/v1/reset")[0] == 200
    assert known_to(cluster, 1) == set(four) and peers_in_file(cluster, 1) == four[1:]
    assert not (cluster.folder(1) / "keys/2").exists()
    assert (cluster.folder(1) / "plain").read_text() == "new"
    assert runs(cluster) == [1, 2, 3, 4]
    cluster.do("down")
    assert cluster.leftovers() == []


@pytest.mark.parametrize("end", ["kill", "down"])
def test_an_interrupted_hook_runs_again_and_a_finished_one_does_not(make: MakeCluster, end: str) -> None:
    cluster = make(init=INIT + "if [ $NODE_ID = node-2 ] && mkdir ../once; then sleep 600; fi")
    cluster.do("up", "--no-wait")
    eventually((cluster.directory / "once").exists, "the hook runs in node-2")
    assert cluster.pids() == [None] * 3 and not (cluster.folder(1) / "peers.json").exists()
    assert cluster.node(1)["reason"] == "waits for the hook `init`"
    if end == "kill":
        kill_and_wait(cluster.status()["supervisor"]["pid"])
    else:
        cluster.do("down", "--keep")
    cluster.do("up")
    assert runs(cluster) == [1, 2, 2, 3]
    assert peers_in_file(cluster, 1) == ids(cluster)[1:]
    assert ["sleep", "600"] not in map(command_line, cluster.processes())


@pytest.mark.parametrize(
    ("script", "reason"),
    [("echo no entropy >&2; exit 3", "exit code 3; last output: no entropy"), ("echo id >&2", "it has to print the node's id")],
)
@pytest.mark.guards_data
def test_a_failed_hook_starts_no_node_and_deletes_nothing(make: MakeCluster, script: str, reason: str) -> None:
    cluster = make(init=f"if [ $NODE_ID = node-2 ] && mkdir mine; then {script}; exit; fi" + INIT)
    result = cluster.run("up")
    assert result.returncode == 1 and f"the hook `init` failed in node-2: {reason}" in result.stderr
    assert cluster.pids() == [None] * 3
    cluster.do("up")
    assert runs(cluster) == [1, 2, 3] and (cluster.folder(2) / "mine").exists()


@pytest.mark.parametrize("verb", ["up", "check", "hunt"])
def test_a_hook_that_hangs_is_named(make: MakeCluster, verb: str) -> None:
    result = make("  timeout: 200ms", init="sleep 600").run(verb)
    assert result.returncode != 0 and "the hook `init` failed in node-1: timed out after" in result.stderr


def test_a_node_without_an_id_does_not_disturb_the_others(make: MakeCluster) -> None:
    cluster = make(init="[ $NODE_ID != node-3 ] || exit 1" + INIT)
    cluster.do("up", 2)
    assert "the hook `init` failed in node-3" in cluster.run("add", 1).stderr
    cluster.do("restart", 1)
    cluster.do("wait", "--node", 1)
    assert known_to(cluster, 1) == set(ids(cluster)[:2])
    cluster.do("remove", 3)


@pytest.mark.guards_data
def test_the_hook_runs_in_older_nodes_only_with_permission(cluster: Cluster) -> None:
    cluster.do("up", 1)
    cluster.do("down", "--keep")
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write("\nhooks: {init: [sh, -c, 'echo new | tee key']}\n")
    record = cluster.folder(1) / ".supervisor-init"
    assert f"mkdir {record}" in cluster.run("up", 1).stderr
    assert not (cluster.folder(1) / "key").exists()
    record.mkdir()
    assert "node-2: has the same id as node-1" in cluster.run("up", 2).stderr
    assert ids(cluster) == ["new", "new"]


def test_the_keys_of_a_hunt_match_their_ids_in_every_life(make: MakeCluster) -> None:
    cluster = make(init="mkdir once || exit 1" + INIT)
    (cluster.directory / "hunt.yaml").write_text("""
write: {http: "GET /{id}?{value}"}
read: {command: [sh, -c, 'curl -sf "127.0.0.1:{port}/$OWN"']}
keep: [sh, -c, 'test "$(xargs <runs)" = "node-1 node-2 node-3"']
""")
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 3\n0ms write v1 at node-1\n")
    cluster.do("hunt", "again", "--times", 3, "--clusters", 1)
    assert not (cluster.directory / "runs").exists()


def odd_id(new_cluster: MakeCluster, config: str) -> Cluster:
    """Makes a cluster whose id, if a shell evaluates it, leaves a file."""
    cluster = new_cluster("template: none\nmesh: {links: none}\n" + config)
    (cluster.directory / "id").write_text("$(pwd>../evaluated)\n")
    return cluster


@pytest.mark.parametrize(
    "config",
    [
        "worker: {command: [bash, -lc, 'echo {{id}}; sleep 600']}\nhooks: {init: [cat, ../id]}",
        "worker: {command: [sleep, '600']}\nhooks: {init: [cat, ../id], ready: [sh, -c, 'echo {{id}}']}",
    ],
)
def test_an_id_that_would_be_code_is_refused(new_cluster: MakeCluster, config: str) -> None:
    cluster = odd_id(new_cluster, "health: {check: none}\n" + config)
    result = cluster.run("up", 1)
    assert result.returncode != 0 and "contains the character `$`, which the shell would treat as code" in result.stderr
    assert not (cluster.directory / "evaluated").exists()


def test_such_an_id_passes_as_a_variable_but_not_in_the_script_of_a_client(new_cluster: MakeCluster) -> None:
    cluster = odd_id(new_cluster, """
worker: {command: [sh, -c, 'echo "$ID" "$1" >got; exec sleep 600', sh, "{{id}}"], env: {ID: "{{id}}"}}
hooks: {init: [cat, ../id]}
health: {ready: [test, -s, got]}
""")
    (cluster.directory / "hunt.yaml").write_text("write: {command: [sh, -c, 'echo {id} {value}']}\nread: {command: [echo]}\n")
    cluster.do("up", 1)
    assert (cluster.folder(1) / "got").read_text().split() == ["$(pwd>../evaluated)"] * 2
    assert "the shell would treat as code" in cluster.run("send", "v1").stderr
    assert not (cluster.directory / "evaluated").exists()


def test_a_failed_hook_is_told_which_files_it_lacks(make: MakeCluster) -> None:
    said = make(init="cat peers.json").run("up", 2).stderr
    assert "Perhaps the hook needs peers.json, which the supervisor has not created yet" in said


def test_check_runs_the_hook_and_lets_its_files_differ(new_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", ENVIRONMENT["PATH"])
    cluster = copy_example("python", new_cluster)
    (cluster.directory / "cluster.yaml").write_text("""
worker: {command: [sh, -c, "grep -x {{id}} key && exec python3 ../node.py"]}
hooks: {init: [sh, -c, "echo key-{{number}} | tee key"]}
""")
    cluster.do("check")


def test_exports_refuse(make: MakeCluster) -> None:
    result = make().run("export", "systemd")
    assert result.returncode != 0 and result.stdout == "" and "hooks.init cannot be exported" in result.stderr


def test_syncthing_pairs_its_devices_by_their_ids(new_cluster: MakeCluster) -> None:
    require("syncthing")
    with only_loopback():
        cluster = new_cluster()
        shutil.copytree(REPOSITORY / "Tests/Support/programs/syncthing", cluster.directory, dirs_exist_ok=True)
        cluster.do("up", 2, "--timeout", "50s")
        eventually((cluster.folder(1) / "data").exists, "node-1 has made its folder")
        (cluster.folder(1) / "data/letter").write_text("hello")
        cluster.do("add", 1, "--timeout", "50s")
        for number in 2, 3:
            eventually((cluster.folder(number) / "data/letter").exists, f"node-{number} has the file", within=60)
