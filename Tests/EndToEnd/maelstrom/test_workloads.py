"""The checkers of `supervisor maelstrom test`: each passes a right node, and catches the bugs that are planted in it."""

import json
import os
import re
import sys

import pytest

from cluster import REPOSITORY, SUPERVISOR
from glomers import GREETED, WORKLOADS, command, program, report, run
from processes import processes_of

PARTITIONS = ["--nemesis", "partition", "--nemesis-interval", 0.2, "--seed", 1]
BUSY = ["--rate", 1000, "--concurrency", "3n", "--time-limit", 3]
ONE_PROCESSOR = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
#: The lines of a kafka node that is right if it is alone, except that it does not answer `commit_offsets`.
ONE_LOG = """\
logs = globals().setdefault("logs", {})
if body["type"] == "send": log = logs.setdefault(body["key"], []); log.append([len(log), body["msg"]]); reply(offset=len(log) - 1)
if body["type"] == "poll": reply(msgs={key: logs.get(key, [])[start:] for key, start in body["offsets"].items()})
if body["type"] == "list_committed_offsets": reply(offsets={})
"""


@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.guards_data
def test_a_right_node_is_valid(tmp_path, workload):
    document = report(tmp_path, workload, *PARTITIONS, "--concurrency", "2n", "--latency", 2, "--latency-dist", "exponential")
    assert (document["valid"], document["page"], bool(document["faults"])) == (True, None, True), document
    assert all(tally["count"] for tally in document["requests"].values())
    assert (tmp_path / document["logs"] / "n2.log").read_text() == "I am n2 of ['n0', 'n1', 'n2']\n"
    assert run(tmp_path, [SUPERVISOR, "hunt", "judge", document["history"]]).returncode == 0
    assert (processes_of(tmp_path), list((tmp_path / "scratch").iterdir())) == ([], [])


@pytest.mark.parametrize(("workload", "bug", "options", "reason", "is_ours"), [
    ("echo", "shouts", [], r'returns "HELLO (\d+)" for "hello \1"', False),
    ("unique-ids", "no-prefix", [], r"the id \d+ is given out twice: first by n\d, and later by n\d", False),
    ("broadcast", "sends-once", PARTITIONS, r"lacks? the value \d+, which n\d had acknowledged", True),
    ("broadcast", "invents", [], r"has the value 77777, which no client has written", True),
    ("g-set", "doubles", [], r"has the value \d+ twice", True),
    ("g-counter", "stale-read", ["--node-count", 15, "--rate", 300], r"reports a count of \d+, although the acknowledged", False),
    ("pn-counter", "one-maximum", ["--seed", 1], r"reports a count of -?\d+, although", False),
    ("lin-kv", "sequential", BUSY, r"answers a read with|rejects a compare-and-set|lets \d replace", None),
    ("lin-kv", "false-mismatch", BUSY, r"answers a read with|rejects a compare-and-set", None),
    ("kafka", "overwrites", BUSY, r"has the value \d+ at offset \d+ of key \d+, but n\d+ had reported the value \d+ at that offset", False),
    ("kafka", "doubles", [], r"and n\d has reported it at offset", False),
    ("kafka", "skips", [], r"skips a message\. .* It leaves out offset", False),
    ("kafka", "reverses", [], r"returns offset \d+ of key \d+ after offset", False),
    ("kafka", "loses", ["--key-count", 1, "--time-limit", 3], r"no node returns the message \d+, which", False),
    ("kafka", "commits-ahead", BUSY, r"lists offset \d+ of key \d+ as committed", True),
    ("txn-rw-register", "interleaves", [*BUSY, "--node-count", 1, "--concurrency", 12, "--key-count", 2, "--max-txn-length", 8,
                                        "--consistency-models", "read-uncommitted"], r"\(anomaly G0\)", None),
    ("txn-rw-register", "aborts", BUSY, r"\(anomaly G1a\)", False),
    ("txn-rw-register", "dirty", BUSY, r"\(anomaly G0\)|\(anomaly G1[bc]\)", False),
    ("txn-list-append", "overwrites", BUSY, "contradictory reads|lost append", None),
    ("txn-list-append", "cached", [*BUSY, "--consistency-models", "serializable,strict-serializable"], "stale read", False),
])
@pytest.mark.sampled
def test_a_planted_bug_is_caught(tmp_path, workload, bug, options, reason, is_ours):
    document = report(tmp_path, workload, *options, bug=bug)
    assert document["valid"] is False and re.search(reason, document["reason"]), document
    assert is_ours in (None, document["beyond_maelstrom"] is not None)
    assert all(witness["bodies"] for witness in document["witnesses"]) and document["witnesses"]
    assert (tmp_path / document["page"]).is_file()
    judged = run(tmp_path, [SUPERVISOR, "hunt", "judge", document["history"]])
    assert judged.returncode == 1 and document["reason"] in judged.stdout


@pytest.mark.parametrize("padding", [0, 60_000], ids=["a short log", "a rotated log"])
def test_the_log_of_a_failure_ends_with_the_request_that_it_is_about(tmp_path, padding):
    """The one client asks as fast as the node answers. Requests 5 and 20 get the same id, and a flood follows in the log."""
    binary = program(tmp_path, GREETED + f"""\
number = body["msg_id"]
os.write(2, b"request %d\\n" % number)
if number == 21: os.write(2, (b"x" * {padding} + b"\\n") * 250)
reply(id=5 if number == 20 else number)""")
    output = run(tmp_path, command("unique-ids", binary, "--node-count", 1, "--rate", 5000, "--time-limit", 2)).stdout
    assert [int(number) for number in re.findall(r"request (\d+)\n", output)] == [1, 2, 3, 4, 5, 16, 17, 18, 19, 20], output
    assert re.findall(r"([\d.]+ s)  client ←", output) == re.findall(r"n0's log at (.*):", output)
    page = (tmp_path / "store/latest/finding.html").read_text()
    assert [int(number) for number in re.findall(r'"request (\d+)"', page)] == list(range(1, 21))


def test_read_uncommitted_allows_what_read_committed_forbids(tmp_path):
    assert report(tmp_path, "txn-rw-register", "--node-count", 1, "--consistency-models", "read-uncommitted", bug="aborts")["valid"]


@pytest.mark.guards_data
def test_kills_and_pauses_reach_the_processes(tmp_path):
    document = report(tmp_path, "kafka", "--nemesis", "kill,pause", "--nemesis-interval", 0.3, "--time-limit", 3, "--seed", 1)
    assert document["valid"] and {"is killed", "is paused"} == {*re.findall("is killed|is paused", str(document["faults"]))}
    assert "".join(log.read_text() for log in (tmp_path / document["logs"]).iterdir()).count("I am") > 3


def test_availability_counts_errors(tmp_path):
    options = ["--node-count", 1, "--consistency-models", "read-uncommitted", "--time-limit", 2]
    assert report(tmp_path, "txn-rw-register", *options, "--availability", 0.5, bug="aborts")["valid"]
    document = report(tmp_path, "txn-rw-register", *options, "--availability", "total", bug="aborts")
    assert document["broken"] == "availability" and "although all had to succeed" in document["reason"]


def test_a_type_of_request_that_always_fails_is_not_valid(tmp_path):
    binary = program(tmp_path, GREETED + 'reply(value=0) if body["type"] == "read" else reply(type="error", code=10)')
    result = run(tmp_path, command("g-counter", binary))
    assert result.returncode == 1 and result.stdout.startswith("✗ not valid: no `add` request has succeeded")


def test_a_commit_that_always_fails_is_not_valid(tmp_path):
    binary = program(tmp_path, GREETED + ONE_LOG + 'if body["type"] == "commit_offsets": reply(type="error", code=10)')
    result = run(tmp_path, command("kafka", binary, "--node-count", 1))
    assert result.returncode == 1 and result.stdout.startswith("✗ not valid: no `commit_offsets` request has succeeded")


@pytest.mark.parametrize(("workload", "lines", "reason"), [
    ("txn-rw-register", 'reply(txn=body["txn"])', "after its own write"),
    ("lin-kv", 'reply() if body["type"] == "write" else reply(type="error", code=20)', "answers a read with|rejects a compare-and-set"),
    ("kafka", ONE_LOG + 'if body["type"] == "commit_offsets": reply()', "`list_committed_offsets` never returned an offset above 0"),
], ids=["transactions", "registers", "commits"])
def test_a_node_that_keeps_nothing_is_not_valid(tmp_path, workload, lines, reason):
    options = [*BUSY, "--node-count", 1, "--max-writes-per-key", 1000, "--seed", 1]
    result = run(tmp_path, command(workload, program(tmp_path, GREETED + lines), *options))
    assert result.returncode == 1 and re.search(reason, result.stdout) and "Here the supervisor is stricter than Maelstrom" in result.stdout, result


@pytest.mark.parametrize(("topology", "published"), [("tree4", 11.99), ("grid", 27.81)])
def test_messages_agree_with_maelstroms_tutorial(tmp_path, topology, published):
    """Half of the tutorial's requests are broadcasts, and each takes a fixed number of messages however slow the machine is.

    TutorialFigureTests compares the latencies, in simulated time.
    """
    binary = REPOSITORY / "Examples/glomers/node.py"
    options = ["--node-count", 25, "--topology", topology, "--latency", 100, "--seed", 1, "--json", "--", "-S", binary]
    document = json.loads(run(tmp_path, command("broadcast", sys.executable, *options)).stdout)
    broadcasts, reads = (document["requests"][kind]["count"] for kind in ("broadcast", "read"))
    assert document["valid"] and document["messages"] == round(2 * published) * broadcasts
    assert document["messages_per_request"] == pytest.approx(document["messages"] / (broadcasts + reads + 25), abs=0.01)


def test_a_poll_that_ignores_its_offset_is_not_repeated(tmp_path):
    lines = ONE_LOG.replace("[start:]", "[:1]") + 'if body["type"] == "commit_offsets": reply()'
    document = json.loads(run(tmp_path, command("kafka", program(tmp_path, GREETED + lines), "--node-count", 1, "--json")).stdout)
    assert "the poll asked only for messages from offset 1" in document["reason"]
    assert {len(read["bodies"]) for read in json.loads((tmp_path / document["history"]).read_text())["after"]} == {2}


@pytest.mark.parametrize("workload", ["unique-ids", "g-counter"])
def test_a_test_without_requests_is_unknown(tmp_path, workload):
    assert report(tmp_path, workload, "--rate", 0)["valid"] is None


def test_a_tiny_rate_makes_one_request(tmp_path):
    assert report(tmp_path, "echo", "--rate", 1e-30)["requests"]["echo"]["count"] == 1


def test_an_echo_is_not_due_from_a_killed_node(tmp_path):
    document = report(tmp_path, "echo", "--nemesis", "kill", "--nemesis-interval", 0.3, "--time-limit", 2, "--seed", 1)
    assert document["valid"] and document["requests"]["echo"]["succeeded"] < document["requests"]["echo"]["count"]


def test_messages_are_counted_without_those_of_clients(tmp_path):
    """Each echo goes to lin-tso and back, to a peer, and from there to the client, in the client's name."""
    binary = program(tmp_path, GREETED + """\
if body["type"] == "echo" and me == "n0": reply(echo=body["echo"]); send("lin-tso", {"type": "ts", "msg_id": 1})
elif body["type"] == "echo": send("n0", body, source=message["src"])""")
    document = json.loads(run(tmp_path, command("echo", binary, "--json")).stdout)
    assert document["valid"] and 0 <= 2 * document["requests"]["echo"]["count"] - document["messages"] <= 2 * 3


def test_latency_delays_messages_between_nodes_and_shows_in_the_stable_latencies(tmp_path):
    document = report(tmp_path, "broadcast", "--latency", 300, "--topology", "line", "--time-limit", 2)
    assert document["valid"] and document["stable_latency_seconds"]["max"] > 0.3


@pytest.mark.guards_data
def test_a_constant_latency_keeps_the_order_of_messages(tmp_path):
    """n0 sends itself a burst for each request, and answers when the last message has arrived."""
    binary = program(tmp_path, GREETED + """\
if body["type"] == "echo":
    asked, expected = message, 0
    for number in range(300): send(me, {"type": "count", "number": number, "padding": "x" * number})
    continue
assert body == {"type": "count", "number": expected, "padding": "x" * expected}
expected += 1
if expected == 300: message, body = asked, asked["body"]; reply(echo=body["echo"])""")
    result = run(tmp_path, command("echo", binary, "--node-count", 1, "--latency", 5))
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize(("pause", "valid"), [("", None), ("time.sleep(0.2); ", False)], ids=["at work", "mostly asleep"])
@pytest.mark.guards_data
@pytest.mark.sampled
def test_nodes_that_are_still_at_work_are_not_accused(tmp_path, pause, valid):
    """The node forgets each value, and keeps three messages to itself under way. It has one processor."""
    binary = program(tmp_path, f"""\
if body["type"] == "topology": [send(me, {{"type": "ping"}}) for _ in range(3)]
if body["type"] == "ping": {pause}sum(range(100_000)); send(me, body)
elif body["type"] == "read": reply(messages=[])
else: reply()""")
    result = run(tmp_path, ONE_PROCESSOR + command("broadcast", binary, "--json", "--node-count", 1, "--time-limit", 2, "--seed", 1))
    document = json.loads(result.stdout)
    assert (document["valid"], result.returncode) == (valid, 7 if valid is None else 1) and "no node has the value 0," in document["reason"]
    assert ("lower --rate" in (document["advice"] or "")) == (valid is None)


@pytest.mark.guards_data
def test_a_node_that_computes_in_silence_is_not_accused(tmp_path):
    """From outside, this loop looks like a node that works through old messages before it gets to the final read."""
    binary = program(tmp_path, GREETED + 'while body["msg_id"] > 1: pass\nreply(**{"value": 0} if body["type"] == "read" else {})')
    result = run(tmp_path, ONE_PROCESSOR + command("g-counter", binary, "--node-count", 1, "--rate", 1e-30))
    assert result.returncode == 7 and "still at work" in result.stdout and "endless loop" in result.stdout, result


def test_a_spinning_thread_does_not_excuse_a_lost_value(tmp_path):
    binary = program(tmp_path, """\
def spin():
    while True: pass
if body["type"] == "init": import threading; threading.Thread(target=spin, daemon=True).start()
reply(**{"messages": []} if body["type"] == "read" else {})""")
    result = run(tmp_path, ONE_PROCESSOR + command("broadcast", binary, "--node-count", 1, "--time-limit", 2, "--seed", 1))
    assert result.returncode == 1 and "no node has the value 0," in result.stdout, result


def test_the_count_of_messages_waits_for_a_slow_wire_process(tmp_path):
    """The node sends a message during the final read. The daemon, and then the wire process, stop before they can report it."""
    binary = program(tmp_path, GREETED + """\
from pathlib import Path
from signal import SIGCONT, SIGSTOP
if body["type"] == "ping": continue
if body["msg_id"] == 1: total = body.get("delta", 0); reply(**{"value": 0} if body["type"] == "read" else {}); continue
daemon = os.getppid()
children = Path(f"/proc/{daemon}/task/{daemon}/children").read_text().split()
[wire] = [int(pid) for pid in children if Path(f"/proc/{pid}/cmdline").read_text().endswith("wire\\0")]
os.kill(daemon, SIGSTOP); send(me, {"type": "ping"}); reply(value=total); next(sys.stdin); time.sleep(0.5)
os.kill(wire, SIGSTOP); os.kill(daemon, SIGCONT); time.sleep(6); os.kill(wire, SIGCONT)""")
    result = run(tmp_path, command("g-counter", binary, "--json", "--node-count", 1, "--rate", 1e-30))
    assert (result.returncode, json.loads(result.stdout)["messages"]) == (0, 1), result
    assert "has not answered yet" in result.stderr


@pytest.mark.guards_data
def test_a_slow_daemon_does_not_use_up_the_time_of_a_final_read(tmp_path):
    """The node stops the daemon for longer than a client waits. It answers each read late, but in time."""
    binary = program(tmp_path, GREETED + """\
import signal, threading
if body["msg_id"] == 1:
    time.sleep(0.5); os.kill(os.getppid(), signal.SIGSTOP); threading.Timer(7, os.kill, [os.getppid(), signal.SIGCONT]).start()
if body["type"] == "add": total = body["delta"]; reply()
else: time.sleep(0.3); reply(value=globals().get("total", 0))""")
    result = run(tmp_path, command("g-counter", binary, "--node-count", 1, "--rate", 1e-30))
    [read] = json.loads((tmp_path / "store/latest/history.json").read_text())["after"]
    assert result.returncode == 0 and '"in_reply_to": 2' in json.dumps(read), read


@pytest.mark.guards_data
def test_a_log_that_is_being_rotated_is_saved_without_a_gap(tmp_path):
    binary = program(tmp_path, """\
def chatter():
    for number in range(1 << 30): os.write(2, b"%09d%s\\n" % (number, b"x" * 100_000)); time.sleep(0.001)
if body["type"] == "init": import threading; threading.Thread(target=chatter, daemon=True).start()
""" + GREETED + 'reply(echo=body["echo"])')
    result = run(tmp_path, command("echo", binary, "--node-count", 1))
    assert result.returncode == 0 and result.stderr == "", result
    [log] = (tmp_path / "store/latest/node-logs").iterdir()
    numbers = [int(line[:9]) for line in log.read_bytes().split(b"\n")[1:-1]]
    assert numbers == list(range(numbers[0], numbers[-1] + 1))
