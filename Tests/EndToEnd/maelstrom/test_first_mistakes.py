"""What `supervisor maelstrom test` says to a program that breaks the protocol, and to a wrong command line."""

import json
import os
import re
import signal
import subprocess
import sys

import pytest

from cluster import SUPERVISOR, SUPPORT
from eventually import eventually
from glomers import GREETED, NODE, ONE_SET, command, environment, program, run
from processes import processes_of

ECHO = GREETED + 'reply(echo=body["echo"])'
INIT_OK = '{"type": "init_ok", "in_reply_to": 1}'
#: Each test would take an hour if the mistake did not end it.
LONG = ["--time-limit", 3600, "--node-count", 1]


@pytest.mark.parametrize(("lines", "sentence"), [
    (f'send(message["src"], {INIT_OK}, end="")', r"without a line end"),
    (GREETED + 'send(message["src"], {"type": "echo_ok"}, end="")', r"without a line end"),
    (f'send(message["src"], {INIT_OK}, flush=False)', r"has not answered the request `init`[^\n]*\n.*flush"),
    ("pass", r"has not answered the request `init`"),
    ('print("starting up", flush=True)', r"not a message: starting up\n.*standard error"),
    ("print({'src': me}, flush=True)", r"not JSON .*double quotes"),
    ('print(json.dumps(message, indent=1), flush=True)', r"in the middle of a message"),
    (f'send(message["src"], {INIT_OK}, end=""); reply()', r"extra text after a message, on the same line"),
    (f"print(json.dumps({INIT_OK}), flush=True)", r"a message without src"),
    ('print(json.dumps({"src": me, "dest": me, "body": {}, "msg_id": 1}), flush=True)', r"msg_id outside its body"),
    (f'send("c77", {INIT_OK})', r"whose `dest` is not a known node"),
    ('send("seqkv", {})', r"whose `dest` is not a known node[^\n]*\n.*seq-kv"),
    (f'send(message["src"], {INIT_OK}, source="me")', r"whose `src` is not a known node"),
    ('send("seq-kv", {}, source="lin-kv")', r"whose `src` is a service"),
    ("os.dup2(2, 1); reply()", r"has closed or redirected its standard output"),
    ('reply(type="init")', r"does not have the type `init_ok`"),
    ('reply(type="error", code=10)', r"does not have the type `init_ok`[^\n]*\n.*needs a handler for init"),
    ("reply(in_reply_to=0)", r"the `init` request with msg_id 1, but the reply has in_reply_to 0"),
    (GREETED + 'send(message["src"], {"type": "echo_ok", "echo": 1})', r"the `echo` request with msg_id 1, but the reply lacks in_reply_to"),
    (GREETED + 'reply(echo=body["echo"], in_reply_to=1)', r"the `echo` request with msg_id 2, but the reply has in_reply_to 1"),
    (GREETED + 'reply(text=body["echo"])', r'lacks the field `echo`[^\n]*\n.*"echo": VALUE'),
    (GREETED + 'reply(echo=body["echo"], more=1)', r"the unexpected field `more`"),
    (GREETED + 'body["nothing"]', r"has crashed: KeyError: 'nothing' \(node.py:\d+\)[\s\S]*Traceback"),
    ("reply(); break", r"has ended by itself"),
    ('os.write(1, b"x" * (9 << 20)); time.sleep(3600)', r"a line of more than"),
    (GREETED + 'while True: send(me, {"padding": "x" * (1 << 20)})', r"sends faster than n0 reads"),
])
def test_a_mistake_ends_the_test_with_a_sentence(tmp_path, lines, sentence):
    result = run(tmp_path, command("echo", program(tmp_path, lines), *LONG))
    assert result.returncode == 1 and result.stdout.startswith("✗ not valid: n0 "), result.stdout + result.stderr
    assert re.search(sentence, result.stdout), result.stdout
    assert processes_of(tmp_path) == []


@pytest.mark.parametrize(("kind", "code"), [("init", 0), ("topology", 1)])
def test_only_init_ok_may_have_further_members(tmp_path, kind, code):
    lines = f'if body["type"] == "{kind}": reply(more=1); continue\n' + GREETED + ONE_SET
    result = run(tmp_path, command("broadcast", program(tmp_path, lines), "--node-count", 1))
    assert (result.returncode, "has the unexpected field `more`" in result.stdout) == (code, bool(code)), result


@pytest.mark.parametrize(("workload", "lines", "words"), [
    ("echo", 'reply(echo=body["echo"], in_reply_to=float(body["msg_id"]))', "the request `echo` with a reply that has the number 1.0 in the field `in_reply_to`"),
    ("broadcast", ONE_SET.replace("[int(line)", "[float(line)"), "the request `read` with a reply that has the number 0.0 in the field `messages`"),
    ("unique-ids", "reply(id=float(time.monotonic_ns() % 10**15))", None),
])
def test_a_whole_number_has_no_fraction_unless_it_is_an_id(tmp_path, workload, lines, words):
    result = run(tmp_path, command(workload, program(tmp_path, GREETED + lines), "--node-count", 1))
    assert result.returncode == bool(words), result.stdout + result.stderr
    assert words is None or f"n0 has answered {words}. Maelstrom treats" in result.stdout, result.stdout


def test_a_flood_of_delayed_messages_is_bounded(tmp_path):
    binary = program(tmp_path, GREETED + 'while True: send(me, {"padding": "x" * (1 << 20)})')
    result = run(tmp_path, command("echo", binary, *LONG, "--latency", 60_000))
    assert result.returncode == 1 and "n0 sends faster than the network delivers" in result.stdout, result.stdout + result.stderr


@pytest.mark.parametrize("lines", [
    "print(flush=True)\n" + ECHO,
    GREETED + 'reply(echo=body["echo"]); reply(echo=body["echo"]); send(message["src"], {"type": "gossip"})',
    GREETED + 'print(json.dumps({"src": me, "dest": message["src"], "body": body | {"type": "echo_ok", "in_reply_to": body["msg_id"]}})'
    """.replace('"type"', '"type": "echo", "type"'), end="\\r\\n", flush=True)""",
    'if body["type"] == "init": time.sleep(3)\n' + ECHO,
    'if body["type"] == "init": send("seq-kv", {"type": "write", "msg_id": 1}); sys.stdin.readline()\n' + ECHO,
    GREETED + 'import select; print(" ", end="", flush=True); select.select([], [], [], 0.6); reply(echo=body["echo"])',
    'if body["type"] == "init": os.popen("sleep 1 &").read()\n' + ECHO,
], ids=["blank lines", "messages that answer nothing", "a key twice, and CRLF", "a slow start", "a service before init_ok",
        "a line in two parts", "a wait for another pipe"])
def test_what_maelstrom_accepts_is_no_mistake(tmp_path, lines):
    result = run(tmp_path, command("echo", program(tmp_path, lines)))
    assert result.returncode == 0 and result.stdout.startswith("✓ valid"), result.stdout + result.stderr


def wrapped(folder, lines, preparation=""):
    path = folder / "wrapper"
    path.write_text(f"#!/bin/sh\n{preparation}\n{program(folder, lines)}\nexit\n")
    path.chmod(0o755)
    return path


@pytest.mark.parametrize("preparation", ["version=$(sleep 1 &)", "mkfifo named; (sleep 1 >named &); cat named"])
def test_a_wrapper_that_waits_for_a_pipe_of_its_own_is_not_accused(tmp_path, preparation):
    result = run(tmp_path, command("echo", wrapped(tmp_path, ECHO, preparation)))
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.skipif([int(part) for part in re.findall(r"\d+", os.uname().release)] < [5, 16], reason="this kernel may hide what a thread waits for")
def test_a_silent_program_is_recognised_behind_a_wrapper(tmp_path):
    result = run(tmp_path, command("echo", wrapped(tmp_path, "pass"), *LONG))
    assert "has read the request and is waiting for more input" in result.stdout, result.stdout + result.stderr


def test_a_request_that_is_never_answered_is_named(tmp_path):
    result = run(tmp_path, command("echo", program(tmp_path, GREETED)))
    assert result.returncode == 1 and "has not answered the request `echo` (no reply within 5" in result.stderr


@pytest.mark.parametrize(("text", "mode", "sentence"), [
    (None, 0, "does not exist"),
    ("#!/bin/sh\n", 0o644, "chmod +x ./node"),
    ("print(1)\n", 0o755, "#!/usr/bin/env python3"),
    ("#!/bin/sh\r\n", 0o755, "CRLF"),
])
def test_a_program_that_cannot_be_executed(tmp_path, text, mode, sentence):
    if text is not None:
        (tmp_path / "node").write_text(text)
        (tmp_path / "node").chmod(mode)
    result = run(tmp_path, command("echo", "./node", *LONG))
    assert result.returncode == 1 and sentence in result.stdout + result.stderr, result


@pytest.mark.parametrize(("words", "sentence"), [
    ("demo", "`maelstrom demo` is not supported"),
    ("serve --host 127.0.0.2", "not on 127.0.0.2"),
    ("serve -w echo", "--workload belongs to `maelstrom test`"),
    ("test --bin x --port 1", "--port belongs to `maelstrom serve`"),
    ("test -w echo", "missing option: --bin"),
    ("test --bin x --test-count 0", "--test-count takes a whole number of at least 1"),
    ("test --bin x --nodes n1,n3", "names that count up from n0 or n1"),
    ("test --bin x --nodes ,", "names that count up from n0 or n1"),
    ("test --bin x --node n1", "write --nodes n1,n2,n3"),
    ("test --bin x -w txn-list-append --consistency-models causal", "cannot check the consistency model `causal`"),
    ("test --bin x -w txn-rw-register", "default consistency model is strict-serializable, but the supervisor cannot check"),
    ("test --bin x -w txn-rw-register --consistency-models serializable", "cannot check the consistency model `serializable`"),
    ("test --bin x --nemesis clock", "one or more of partition,kill,pause"),
    ("test --bin x --concurrency n", "written as 4 or 2n"),
    ("test --bin x --rate nan", "--rate takes a number"),
    ("test --bin x --availability 2", "--availability takes a number from 0 to 1"),
])
def test_what_is_not_supported_is_refused_by_name(tmp_path, words, sentence):
    result = run(tmp_path, [SUPERVISOR, "maelstrom", *words.split()])
    assert result.returncode == 2 and sentence in result.stderr and not (tmp_path / "store").exists(), result.stderr


def test_the_en_dash_of_challenge_6c_does_not_switch_partitions_off(tmp_path):
    result = run(tmp_path, command("txn-rw-register", NODE, "--json", "txn-rw-register", "\N{EN DASH}-nemesis", "partition"))
    assert "cut off" in json.loads(result.stdout)["faults"][0] and "--nemesis was typed with a typographic dash" in result.stderr


def test_a_word_that_goes_to_the_program_is_shown(tmp_path):
    result = run(tmp_path, command("echo", program(tmp_path, ECHO), "--nemesis", "partition", "kill"))
    assert result.returncode == 0 and re.search(r"arguments +kill \(passed to your program\)", result.stdout), result.stdout


def test_nodes_count_from_1_without_node_count_and_their_logs_can_be_followed(tmp_path):
    result = run(tmp_path, [SUPERVISOR, "maelstrom", "test", "-w", "echo", "--bin", NODE, "--time-limit", "1", "--log-stderr", "echo"])
    assert result.returncode == 0 and "n5 | I am n5 of ['n1', 'n2', 'n3', 'n4', 'n5']" in result.stderr


def test_it_needs_no_interception(tmp_path):
    refusing = [sys.executable, SUPPORT / "programs/refuse.py", "seccomp"]
    assert run(tmp_path, [*refusing, *command("broadcast", NODE, "--nemesis", "partition", "broadcast")]).returncode == 0


@pytest.mark.guards_data
def test_the_users_own_store_stays(tmp_path):
    (tmp_path / "store/latest").mkdir(parents=True)
    document = json.loads(run(tmp_path, command("echo", NODE, "--json", "echo")).stdout)
    assert document["logs"].startswith("store/echo/") and list((tmp_path / "store/latest").iterdir()) == []


def test_files_that_cannot_be_saved_do_not_change_the_verdict(tmp_path):
    (tmp_path / "store").write_text("mine")
    result = run(tmp_path, command("echo", NODE, "echo"))
    assert (result.returncode, "cannot save" in result.stderr, (tmp_path / "store").read_text()) == (0, True, "mine")


def test_a_failure_of_the_supervisor_is_no_verdict(tmp_path):
    result = run(tmp_path, command("echo", program(tmp_path, GREETED + "os.kill(os.getppid(), 9)"), *LONG))
    assert (result.returncode, result.stdout) == (7, "") and "cannot tell whether your program is correct" in result.stderr, result.stdout + result.stderr
    eventually(lambda: processes_of(tmp_path) == [], "the end of the cluster")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_a_test_that_is_ended_leaves_nothing_running(tmp_path, number):
    words = command("broadcast", NODE, *LONG, "--log-stderr", "broadcast")
    with subprocess.Popen(words, cwd=tmp_path, env=environment(tmp_path), stderr=subprocess.PIPE, text=True) as process:
        assert "I am n0" in process.stderr.readline()
        process.send_signal(number)
        assert process.wait() == (130 if number == signal.SIGINT else -number)
    eventually(lambda: processes_of(tmp_path) == [] and list((tmp_path / "scratch").iterdir()) == [], "the end of the cluster")
    assert (tmp_path / "store/latest/node-logs/n0.log").exists() == (number == signal.SIGINT)
