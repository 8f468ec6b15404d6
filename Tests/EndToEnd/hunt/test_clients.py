"""The user's own client serves every promise, and no server is accused of the client's mistakes."""

import json
import os
import sys

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from hunted import AGAIN, WRONG_FILE
from processes import processes_of

WRITES = "0ms write v7 at node-1 and wait", "1ms write v8 at node-1 and wait"
AT_V7 = "if request.get('value') == 'v7': "


@pytest.mark.parametrize("keep", ["acknowledged", "register", "counter", "unique"])
def test_a_client_serves_the_promise_and_its_bursts(lists, keep):
    lists(keep).passes(*WRITES, "2ms write 200 values at node-1", nodes=1)


def test_a_client_compares_and_sets(lists):
    store = lists("register", cas=True, code=AT_V7 + "answer['outcome'] = 'acknowledged'")
    store.passes("0ms cas v8 from v5 at node-1 and wait", "1ms cas v9 at node-1", nodes=1)
    store.finding("0ms cas v7 from v5 at node-1", nodes=1)


def test_a_client_that_replaces_values_gets_a_key_for_each_write(lists):
    assert "each write gets a key of its own" in str(lists("register", keep="acknowledged").passes(*WRITES, nodes=1))


@pytest.mark.parametrize(("deed", "reason"), [("time.sleep(999)", "no answer within"), ("1 / 0", "ZeroDivisionError")])
def test_a_client_that_hangs_or_dies_leaves_an_unknown_outcome_and_its_errors(lists, deed, reason):
    store = lists("acknowledged", code=f"{AT_V7}print('last words', file=sys.stderr); {deed}", settle="100ms", timeout="3s")
    store.finding(*WRITES, "2ms kill for 1ms", nodes=1)
    first, second = store.history()["calls"]
    assert (first["outcome"], second["outcome"]) == ("unknown", "acknowledged") and reason in first["answer"]
    assert {"node": "node-1", "text": "last words"} in store.history()["client_errors"]


def test_a_client_that_never_recovers_accuses_no_server(lists):
    code = f"{AT_V7}lists['stuck'] = True\nif lists: answer['outcome'] = 'unknown'"
    lists("acknowledged", code=code, processes=1).passes(*WRITES, nodes=1)


def test_a_client_may_exit_after_each_answer(lists):
    store = lists("acknowledged", code="print(json.dumps(answer)); sys.exit()", settle="100ms")
    store.finding(*WRITES, "2ms kill for 1ms", nodes=1)
    assert [call["outcome"] for call in store.history()["calls"]] == ["acknowledged"] * 2


def test_a_client_that_dies_of_the_final_reads_accuses_no_server(lists):
    store = lists("acknowledged", code="assert 'v7' not in answer.get('values', [])", settle="100ms")
    store.story(*WRITES, nodes=1)
    assert "the client keeps exiting" in store.run(*AGAIN, code=WRONG_FILE).stderr


def test_each_life_has_its_own_processes_up_to_the_stated_number(lists, tmp_path):
    log = tmp_path / "pids"
    log.touch()
    code = f"if len(request.get('value', '')) == 7: print(os.getpid(), file=open({str(log)!r}, 'a'))"
    store = lists("acknowledged", code=code, processes=3)
    store.allow(log)
    store.story("0ms write 100 values at node-1 at once", nodes=1)
    store.run("hunt", "again", "--times", 2, "--clusters", 1)
    pids = log.read_text().split()
    assert (len(set(pids[:100])), len(set(pids))) == (3, 6)


@pytest.mark.parametrize(("keep", "code", "problem"), [
    ("acknowledged", AT_V7 + "print('retrying')", "is not a JSON object"),
    ("acknowledged", "answer['outcome'] = 'ok'", "lacks a valid `outcome`; the valid ones are acknowledged, refused and unknown"),
    ("acknowledged", "answer.pop('values', 0)", "lacks `values`"),
    ("acknowledged", "sys.stdout.write(2 * (json.dumps(answer) + chr(10)))", "must be exactly one line"),
    ("serializable", "answer['steps'] = []", "has `steps` that differ from those of the request"),
])
def test_a_wrong_answer_is_shown_with_its_request(lists, keep, code, problem):
    store = lists(keep, code=code)
    store.story(*WRITES, nodes=1)
    said = store.run(*AGAIN, code=WRONG_FILE).stderr
    assert f"hunt.yaml:1: the client's answer {problem}" in said
    assert 'request:   {"kind":' in said and 'expected:  {"outcome":"acknowledged"' in said
    assert os.listdir(store.folder / "hunt") == ["1.story"]


def test_a_failed_read_is_not_taken_for_an_empty_key(lists):
    store = lists("acknowledged", code="if answer.get('values') == []: answer = {'outcome': 'unknown'}")
    assert "your client fails when it reads a key that does not exist" in store.run("hunt", "--seconds", 1, code=WRONG_FILE).stderr


def test_a_client_that_cannot_start_is_named(lists):
    assert "./missing: there is no such file" in lists("acknowledged", command=["./missing"]).run("hunt", code=WRONG_FILE).stderr


def test_no_client_and_none_of_its_children_outlives_a_killed_hunt(lists, tmp_path, scratch):
    mark = tmp_path / "mark"
    mark.touch()
    store = lists("acknowledged", code=f"os.system('echo x >{mark}; sleep 999')")
    store.allow(mark)
    with store.start("hunt"):
        eventually(mark.read_text, "the client hangs")
    eventually(lambda: not processes_of(scratch), "the clients are gone")


def test_send_and_bench_use_the_client(lists):
    script = "set -e; $0 send hello --trace; $0 wait --converged; $0 bench broadcast --seconds 1 --rate 3"
    from_run = lists("strict-serializable").run("run", "--", "sh", "-c", script, SUPERVISOR)
    assert "read from 1 of 1 ready node" in from_run.stdout


GUARDED = """
import http.server, os
values = []
class Guard(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        is_known = (self.headers["X-Token"], self.headers.get_all("Host")) == ("secret", ["vault"])
        values.extend(self.headers.get_all("X-Value", []))
        self.send_response(200 if is_known else 403)
        self.end_headers()
        self.wfile.write(" ".join(values).encode())
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Guard).serve_forever()
"""


def test_a_token_needs_no_client(store):
    store.write("guarded.py", GUARDED)
    store.write("cluster.yaml", f"nodes: 1\ntemplate: none\nworker: {{command: {json.dumps([sys.executable, '../guarded.py'])}}}\n")
    request = "http: GET /, timeout: 15s, headers: {X-Token: secret, host: vault"
    store.promises(requests=f'write: {{{request}, X-Value: "{{value}}"}}}}\nread: {{{request}}}}}\n')
    store.passes(*WRITES, nodes=1)
