"""Nodes that speak Maelstrom's protocol under `up` and `hunt`."""

import json
import socket
import sys

import pytest

from eventually import eventually
from glomers import GREETED, NODE, ONE_SET, WORKLOADS, program
from processes import kill_and_wait


@pytest.fixture
def piped(new_cluster):
    def make(workload, bug="", more=""):
        command = json.dumps([sys.executable, "-S", str(NODE), workload, bug])
        return new_cluster(f"template: none\nworker: {{command: {command}}}\nmaelstrom: {workload}\n{more}")

    return make


def ask(cluster, node, **body):
    return json.loads(cluster.do("send", json.dumps(body), "--node", node))


def held(cluster, node):
    return sorted(ask(cluster, node, type="read")["messages"])


def messages(cluster):
    return [json.loads(line) for line in cluster.do("messages", "--json").splitlines()]


@pytest.mark.parametrize("wire", ["on", "off", "all"])
@pytest.mark.guards_data
def test_faults_meet_the_messages(piped, wire):
    cluster = piped("broadcast", "sends-once", f"wire: {wire}\n")
    cluster.do("up", 3)
    assert [node["maelstrom_id"] for node in cluster.status()["nodes"]] == ["n0", "n1", "n2"]
    cluster.do("partition", "1", "2,3")
    ask(cluster, 2, type="broadcast", message=7)
    eventually(lambda: held(cluster, 3) == [7], "the value to arrive")
    assert [(one["to"], one["type"], one.get("lost", False)) for one in messages(cluster)] == [("node-1", "merge", True), ("node-3", "merge", False)]
    cluster.do("heal")
    cluster.do("link", 2, 1, "--duplicate", "100%", "--delay", "50ms")
    cluster.do("link", 2, 3, "--drop", "merge")
    ask(cluster, 2, type="broadcast", message=8)
    eventually(lambda: held(cluster, 1) == [8], "the value to arrive")
    assert held(cluster, 3) == [7]
    assert [(one["to"], one.get("duplicated", False)) for one in messages(cluster)[2:]] == [("node-1", True), ("node-3", False)]


def test_a_restarted_node_is_greeted_again(piped):
    cluster = piped("broadcast")
    cluster.do("up", 3)
    cluster.do("send")
    eventually(lambda: held(cluster, 3) == [1], "the value to arrive")
    cluster.do("kill", 2)
    cluster.do("wait", "--node", "all")
    eventually(lambda: held(cluster, 2) == [1], "the value to arrive")
    assert (cluster.folder(2) / "node.log").read_text().count("I am n1") == 2


@pytest.mark.parametrize("workload", WORKLOADS)
def test_send_has_a_sample_for_each_workload(piped, workload):
    cluster = piped(workload)
    cluster.do("up", 1)
    [reply] = json.loads(cluster.do("send", "--json"))["replies"]
    assert reply["type"].endswith("_ok")


@pytest.mark.parametrize("workload", WORKLOADS)
def test_a_value_is_followed_where_reads_can_show_it(piped, workload):
    cluster = piped(workload)
    cluster.do("up", 2)
    if workload in ("echo", "unique-ids", "txn-rw-register"):
        assert "cannot tell whether the nodes have converged" in cluster.run("wait", "--converged").stderr
        return
    assert "read from 2 of 2" in cluster.do("send", "--trace")
    cluster.do("wait", "--converged")


def test_what_does_not_fit_these_nodes_is_refused(piped):
    cluster = piped("lin-kv")
    cluster.do("up", 2)
    for arguments, sentence in [
        (["send", '{"amount": 5}'], "expects the body of a Maelstrom request, with a string in the field `type`"),
        (["send", '{"type": "read", "key": 1}'], "has answered with an error"),
        (["send", "--trace", '{"type": "read", "key": 1}'], "--trace cannot follow this request"),
        (["bench", "broadcast", "--churn", "50%/min"], "does not let nodes join or leave"),
        (["check"], "your nodes speak Maelstrom's protocol"),
        (["export", "compose"], "cannot be exported"),
    ]:
        result = cluster.run(*arguments)
        assert result.returncode != 0 and sentence in result.stderr, result
    assert [(one["from"], one["to"]) for one in messages(cluster)] == [("node-1", "lin-kv"), ("lin-kv", "node-1")]
    cluster.do("add")
    assert "supervisor restart all" in str(cluster.status()["notes"])
    cluster.do("restart", "all")
    assert cluster.status()["notes"] == []


def test_lines_that_fail_are_counted_as_requests(piped):
    cluster = piped("broadcast")
    cluster.do("up", 1)
    result = cluster.run("send", "-", stdin='{"type": "read"}\n{"amount": 5}\n')
    assert result.returncode == 6 and "1 of 2 requests failed" in result.stderr, result


def talk(cluster, node, text):
    with socket.create_connection(("127.0.0.1", cluster.port(node)), timeout=30) as link:
        link.sendall(text.encode())
        link.shutdown(socket.SHUT_WR)
        return [json.loads(line) for line in link.makefile()]


def test_the_port_takes_requests_as_lines_even_without_a_daemon(piped):
    cluster = piped("broadcast")
    cluster.do("up", 2)
    pids = cluster.pids()
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    [reply] = talk(cluster, 1, '{"type": "broadcast", "message": 5}\n')
    assert (reply["src"], reply["body"]["type"]) == ("n0", "broadcast_ok")
    [refusal] = talk(cluster, 1, 'POST / HTTP/1.1\r\n\r\n{"type": "broadcast", "message": 6}\n')
    assert "error" in refusal
    cluster.do("up", 2)
    eventually(lambda: held(cluster, 2) == [5], "the value to arrive")
    assert cluster.pids() == pids


def test_nodes_that_outlive_the_wire_process_are_restarted(new_cluster, tmp_path):
    binary = program(tmp_path, GREETED + 'reply(echo=body["echo"])')
    binary.write_text(binary.read_text() + "time.sleep(3600)\n")
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: echo\n")
    cluster.do("up", 2)
    before = cluster.pids()
    kill_and_wait(cluster.wire_process())
    eventually(lambda: all(node["state"] == "ready" and node["pid"] not in before for node in cluster.status()["nodes"]), "new processes")
    assert ask(cluster, 2, type="echo", echo=1)["echo"] == 1


def test_messages_that_have_arrived_do_not_count_as_a_flood(new_cluster, tmp_path):
    """A message of 1 MiB circles until it has carried more than may wait at a time."""
    binary = program(tmp_path, GREETED + """\
if body.get("round", 0) < 150: send(me, {"type": "circle", "round": body.get("round", 0) + 1, "padding": "x" * (1 << 20)})
else: print("done", file=sys.stderr)
if "msg_id" in body: reply()""")
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: {{workload: echo, latency: 1ms}}\n")
    cluster.do("up", 1)
    cluster.do("send")
    eventually(lambda: "done" in (cluster.folder(1) / "node.log").read_text(), "the last round")


def test_a_mistake_is_a_warning_and_stops_a_hunt(new_cluster, tmp_path):
    binary = program(tmp_path, 'print("hello", flush=True)')
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: echo\n")
    cluster.do("up", 1, "--no-wait")
    eventually(lambda: "node-1 has written a line to standard output that is not a message: hello" in cluster.do("events"), "the warning")
    result = cluster.run("hunt")
    assert result.returncode != 0 and "not a message: hello" in result.stderr


def test_a_topology_ok_of_the_wrong_shape_is_named_and_leaves_the_node_ready(new_cluster, tmp_path):
    binary = program(tmp_path, 'if body["type"] == "topology": reply(more=1); continue\n' + GREETED + ONE_SET)
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: broadcast\n")
    cluster.do("up", 2)
    eventually(lambda: "has the unexpected field `more`" in cluster.do("events"), "the warning")
    result = cluster.run("hunt", "--json", "--faults", "pause", "--seconds", 1, "--clusters", 1, timeout=120)
    assert "has the unexpected field `more`" in str(json.loads(result.stdout)["notes"]), result


def test_a_hunt_does_not_pass_a_store_that_keeps_nothing(new_cluster, tmp_path):
    binary = program(tmp_path, GREETED + 'reply(txn=body["txn"])')
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: txn-rw-register\n")
    (cluster.directory / "hunt.yaml").write_text("settle: 1s\nfaults: [pause]\n")
    result = cluster.run("hunt", "--clusters", 1, "--seed", 1, timeout=120)
    assert result.returncode == 4 and "even without faults" in result.stderr, result


@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.guards_data
@pytest.mark.sampled
def test_a_hunt_does_not_accuse_a_right_node(piped, workload):
    result = piped(workload).run("hunt", "--json", "--seconds", 3, "--clusters", 1, "--seed", 1, timeout=120)
    report = json.loads(result.stdout or "{}")
    assert report.get("broken") is False and report["writes"] and "kill" not in report["faults"], result


@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.guards_data
@pytest.mark.sampled
def test_a_write_that_the_hunt_repeats_does_not_count_against_the_node(piped, workload):
    """The first attempt times out at the paused node, which carries it out after the second."""
    cluster = piped(workload)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 3\n0ms pause node-3 for 20ms\n1ms write v6 at node-3 and wait 30s for a leader")
    result = cluster.run("hunt", "again", "--times", 1)
    assert result.returncode == 0, result


def test_a_hunt_reaches_a_counter_that_talks_only_when_it_is_read(new_cluster, tmp_path):
    binary = program(tmp_path, GREETED + """\
os.makedirs("../data", exist_ok=True)
if body["type"] == "add": open("../data/sum", "a").write("x" * body["delta"]); reply()
if body["type"] == "read": [send(node, {"type": "hello"}) for node in ("n0", "n1", "n2")]; reply(value=os.path.getsize("../data/sum"))""")
    cluster = new_cluster(f"template: none\nworker: {{command: [{binary}]}}\nmaelstrom: g-counter\n")
    result = cluster.run("hunt", "--json", "--faults", "cut", "--seconds", 3, "--clusters", 1, "--seed", 1, timeout=120)
    assert json.loads(result.stdout or "{}").get("faults", {}).get("cut"), result


def test_a_hunt_advises_no_fault_that_maelstrom_never_makes(piped):
    result = piped("kafka").run("hunt", "--faults", "cut", "--seconds", 2, "--clusters", 1, "--seed", 1, timeout=120)
    assert result.returncode == 7 and "set `faults: [pause]` in hunt.yaml" in result.stderr, result


@pytest.mark.long
def test_a_hunt_shrinks_a_lost_broadcast(piped):
    cluster = piped("broadcast", "sends-once")
    (cluster.directory / "hunt.yaml").write_text("settle: 1s\nfaults: [cut]\n")
    report = json.loads(cluster.run("hunt", "--json", "--clusters", 2, "--seed", 1, timeout=240).stdout)
    [story] = report["stories"]
    assert (story["promise"], story["faults"], story["writes"]) == ("acknowledged", 1, 1)
    assert f"{story['file']} breaks a rule that is stricter than Maelstrom's. Maelstrom may overlook a value that only some nodes lack" in report["notes"]


@pytest.mark.parametrize(("workload", "bug", "steps", "sentence"), [
    ("pn-counter", "one-maximum", ["0ms write v1 at node-1 and wait", "300ms write v3 at node-1"], "add -2. The answer is: acknowledged"),
    ("kafka", "doubles", None, "even without faults"),
    ("kafka", "skips", [f"{n}ms write v{n} at node-1 and wait" for n in (1, 2, 3)], "It leaves out offset 10 of key 1, which has the value 1"),
    ("lin-kv", "false-mismatch", ["0ms cas v1 at node-1 and wait", "1ms read at node-1"], "fails although the key has the expected value"),
])
def test_a_story_is_judged_by_the_workloads_checker(piped, workload, bug, steps, sentence):
    cluster = piped(workload, bug)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt.yaml").write_text("settle: 1s\n")
    (cluster.directory / "hunt/1.story").write_text("\n".join(["nodes 3", *(steps or ["0ms read at node-1"])]))
    result = cluster.run("hunt", "again", "--times", 1)
    assert result.returncode != 0 and sentence in result.stdout + result.stderr, result
    assert "stricter than Maelstrom's" not in result.stderr
