"""`up N`, `add` and the names of nodes, for the user's own programs."""

import json
import os
import re
import signal

import pytest
from eventually import eventually

# Dials each address once, and never again.
DIALS_ONCE = """\
import os, socket, sys
server = socket.create_server(("", int(os.environ["PORT"])))
links = [socket.create_connection((host, 7100)) for host in sys.argv[1:]]
while True:
    links.append(server.accept()[0])
"""


@pytest.fixture
def folded(shop):
    """Three numbered services behind a gateway, translated from a compose file."""
    names = ["peer0", "peer1", "peer2"]
    addresses = [f"{name}:{7100 + number}" for number, name in enumerate(names)]
    services = {"gateway": {"build": ".", "command": addresses, "expose": [7000], "depends_on": names}}
    for number, name in enumerate(names):
        services[name] = {
            "build": ".",
            "container_name": f"raft-{number}",
            "command": addresses[:number] + addresses[number + 1 :],
            "environment": {"ID": number, "STATE": "/data/state"},
            "ports": [f"{shop.cluster.port(10) + number}:{7100 + number}"],
            "volumes": [f"${{PWD}}/data/{name}:/data"],
        }
    shop.path("cluster.yaml").unlink()
    shop.write("Dockerfile", 'FROM python\nWORKDIR /app\nCOPY service.py .\nENTRYPOINT ["python3", "service.py"]\n')
    shop.write("compose.yaml", json.dumps({"services": services}))
    result = json.loads(shop.cluster.do("init", "--from", "compose.yaml", "--json"))
    assert (len(result["roles"]), len(result["gaps"])) == (2, 1)
    draft = re.sub(r" *todo:\n( +- .*\n)+", "", shop.path("cluster.yaml").read_text())
    shop.write("cluster.yaml", draft + f"base_port: {shop.cluster.base_port}\n")
    return shop


def labels(project):
    return [node["label"] for node in project.cluster.status()["nodes"]]


def test_a_folded_role_grows_and_one_command_tells_the_others(folded):
    assert folded.path("data/peer2").is_dir()
    folded.say("up", 4)
    assert labels(folded) == ["gateway", "raft-0", "raft-1", "raft-2", "raft-3"]
    assert "the role peer already has 4 nodes" in folded.say("up", 3, code=1)

    [advice] = re.findall(r"may lose data that is only in memory\): supervisor (restart .*)", folded.say("add"))
    assert advice == "restart gateway raft-0 raft-1 raft-2 raft-3 --update --rolling"
    assert folded.cluster.do("exec", "peer4", "printenv", "ID", "PORT", "STATE").split() == ["4", "7104", "./data/state"]
    assert folded.path("node-6/data").resolve() == folded.path("data/peer4") and folded.path("data/peer4").is_dir()
    folded.say(*advice.split())
    eventually(lambda: "reached peer4" in folded.cluster.do("logs", "raft-0"), "the first node knows the newcomer")
    assert "supervisor restart" not in folded.say("up", "--update")
    assert advice in folded.say("remove", "peer4")


def test_removing_a_node_that_nobody_knows_needs_no_restart(folded):
    folded.say("up")
    folded.say("add")
    [line] = folded.say("remove", "raft-3").splitlines()
    assert "raft-3" in line and "raft-3" not in labels(folded)


def test_verbs_take_and_print_the_name_of_a_node(folded):
    folded.say("up")
    assert "raft-1 | gateway,raft-0,raft-2" in folded.say("partition", "peer1")
    assert "raft-0 – gateway" in folded.say("link", "raft-0", "gateway", "--down")
    assert "raft-2" in folded.say("stop", "raft-2")
    assert re.search(r"node-4 +raft-2 +peer +stopped", folded.cluster.do("status"))
    assert "node-" not in folded.cluster.do("events")
    assert json.loads(folded.cluster.do("start", "raft-2", "--json"))["nodes"] == ["node-4"]
    assert "neither a node nor a role" in folded.say("remove", "peer-3", code=2)


def test_single_roles_accept_their_size_and_warn_of_a_twin(shop):
    roles = {name: {"port": 7100, "env": {"ID": name}, "publish": [f"{shop.cluster.port(10) + n}:7100"]} for n, name in enumerate("ab")}
    shop.configure(roles=roles, mesh={"links": "none"})
    shop.say("up", 2)
    shop.say("up", 2)
    assert "supervisor add b" in shop.cluster.run("add").stderr
    said = shop.say("add", "b")
    assert "b-2 starts with the same command and variables as b-1" in said and "{{index}}" in said


def test_a_host_name_that_is_another_nodes_number_never_harms_the_wrong_node(shop):
    shop.configure(roles={"web": {}, "node": {"hostname": "node-{{index}}", "nodes": 2}}, mesh={"links": "none"})
    shop.say("up")
    assert labels(shop) == ["web", "node_1", "node_2"]
    assert re.search(r"`node-2`.*\b3\b", shop.say("status", "node-2"))
    pids = shop.cluster.pids()
    for verb in "kill", "stop", "restart", "start", "pause", "partition":
        assert "node number 2, or it could mean node number 3, whose host name is `node-2`; nothing was changed" in shop.say(verb, "node-2", code=2)
    shop.say("kill", "node-2..node-3", code=2)
    assert shop.cluster.pids() == pids
    shop.say("restart", 2)
    assert "supervisor remove 3" in shop.say("remove", "node-2", code=2)
    shop.say("remove", "node_2")
    assert labels(shop) == ["web", "node"]


def test_workers_are_no_twins(shop):
    shop.configure(roles={"db": {"port": 7100}, "worker": {"port": 7100, "nodes": 2}}, mesh={"links": "none"})
    shop.say("up")
    assert "{{index}}" not in shop.say("add")
    assert labels(shop) == ["db", "worker-1", "worker-2", "worker-3"]


def test_a_second_worker_without_a_port_is_no_twin(shop):
    worker = {"command": "sleep 600", "health": {"check": "none"}}
    shop.configure(roles={"db": {"port": 7100}, "worker": worker}, mesh={"links": "none"})
    shop.say("up")
    assert "{{index}}" not in shop.say("add", "worker")


def test_a_new_order_that_changes_ports_is_reported(shop):
    fixed = {"port": shop.cluster.port(10)}
    shop.configure(hosts="shared", roles={"web": {}, "db": fixed}, mesh={"links": "none"})
    shop.say("up")
    shop.configure(roles={"db": fixed, "web": {}})
    said = shop.say("up", "--update")
    assert f"after the next `down` and `up`, web will get the port {shop.cluster.port(2)}" in said
    assert not re.search(r"\bdb\b", said)


@pytest.fixture
def star(shop):
    """Two peers that dial a hub only when they start."""
    shop.write("once.py", DIALS_ONCE)
    shop.configure(roles={"hub": {"command": "python3 once.py", "port": 7100}, "peer": {"command": "python3 once.py hub", "nodes": 2}})
    shop.say("up")
    return shop


@pytest.mark.parametrize(
    ("commands", "event"),
    [([], "crashed"), (["kill hub"], "was killed"), (["kill hub --for 100ms"], "was killed"), (["pause hub", "kill hub"], "was killed")],
)
def test_a_mesh_that_a_crash_has_split_is_not_formed(star, commands, event):
    first_pid = star.cluster.node(1)["pid"]
    for command in commands:
        star.say(*command.split())
    if not commands:
        os.kill(first_pid, signal.SIGKILL)
    eventually(lambda: (hub := star.cluster.node(1))["pid"] != first_pid and hub["state"] == "ready", "the hub is back")
    # Without the crash, the mesh would count as formed after two seconds.
    note = re.search(rf"split\. After hub {event}.*", star.say("wait", "--timeout", "3s", code=5))[0]
    assert note in star.cluster.do("status")
    star.say("restart", "peer")
    star.say("wait")
    assert star.cluster.status()["notes"] == []


def test_wait_names_the_lost_links_of_a_split_that_it_accepts(star):
    star.say("restart", "hub")
    assert "the links hub – peer-1 and hub – peer-2 were lost" in star.say("wait")
    assert star.cluster.status()["mesh"]["lost_links"] == [["node-1", "node-2"], ["node-1", "node-3"]]
    star.say("restart", "peer")
    assert "hub" not in star.say("wait")
    assert "lost_links" not in star.cluster.status()["mesh"]


def test_up_fails_while_ready_nodes_keep_crashing_and_forgets_a_mended_error(shop):
    shop.write("late.sh", "sleep 1.5; echo 'Error: no state'; exit 1")
    shop.configure(roles={"a": {}, "b": {}}, worker={"command": "sh ../late.sh"}, health={"check": "none"})
    said = shop.say("up", code=1)
    assert "Error: no state" in said and "supervisor logs a" in said
    # An edit of late.sh could reach a node through its next restart, and the update would then leave that node alone.
    shop.configure(worker={"command": "exec sleep 600"}, mesh={"links": "none"})
    printed = shop.cluster.do("up", "--update")
    assert "no state" not in printed and printed.strip().splitlines()[-1].startswith("node-2"), "nothing follows the table"


def test_wait_and_a_second_up_notice_a_crash_loop_that_began_earlier(shop):
    shop.write("late.sh", "[ -e ../mended ] && exec sleep 600; sleep 1.5; echo 'Error: no state'; exit 1")
    shop.configure(
        roles={"a": {}}, worker={"command": "sh ../late.sh"}, health={"check": "none"}, mesh={"links": "none"}, restart={"limit": {"count": 100, "within": "30s"}}
    )
    shop.say("up")
    eventually(lambda: [loop["crashes"] for loop in shop.cluster.status()["mesh"].get("crash_loops", {}).values()] == [2], "the loop is reported")
    assert not shop.cluster.status()["mesh"]["formed"]
    assert "1 node keeps crashing" in shop.say("wait", "--timeout", "1s", code=5)
    said = shop.say("up", "--timeout", "1s", code=1)
    assert "Error: no state" in said and "supervisor logs a" in said
    shop.write("mended", "")
    shop.say("wait")
    assert "crash_loops" not in shop.cluster.status()["mesh"]


def test_send_does_not_quote_the_built_in_protocol_to_another_program(shop):
    shop.write("once.py", DIALS_ONCE.replace("links.append(server.accept()[0])", 'server.accept()[0].sendall(b"HTTP/1.1 200 OK\\r\\n\\r\\n")'))
    shop.configure(roles={"hub": {"command": "python3 once.py", "port": 7100}})
    shop.say("up")
    said = shop.say("send", "{}", code=1)
    assert "does not speak the protocol of the built-in node" in said and "101" not in said


def test_a_folded_role_is_exported_with_the_values_of_each_node(folded):
    exported = folded.cluster.do("export", "compose", "--image", "raft")
    for number in range(3):
        assert f"raft-{number}" in exported and f"{folded.cluster.port(10) + number}:{7100 + number}" in exported


def test_an_env_file_uses_its_port_and_serves_only_its_role(shop):
    shop.write("web.env", "PORT=7100\nURL=http://web:$PORT/${PORT:-1}\n")
    shop.configure(roles={"web": {"port": 7100, "env_file": "web.env"}, "db": {"env": {"A": "${URL:-none}"}}}, mesh={"links": "none"})
    assert "`URL` is used here, but only the role web gets it" in shop.cluster.do("up")
    assert shop.cluster.do("exec", "web", "printenv", "URL") == "http://web:7100/7100\n"
