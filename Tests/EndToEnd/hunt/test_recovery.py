"""The hunt reaches snapshots and recovery: bursts, kills of several nodes, faults at calls on files, and an operator's commands."""

import json
import os
import re
import shutil
import subprocess
import sys

import pytest

from cluster import SUPERVISOR, SUPPORT
from hunted import AGAIN, BROKEN, UNKNOWN, WRONG_FILE, WRONG_USAGE

REQUESTS = 'write: {line: "ADD {value}", yes: ^OK, timeout: 15s}\nread: {line: LIST, yes: ^OK, timeout: 15s}\n'
COMPACT = "commands: {compact: {line: COMPACT, yes: ^OK, timeout: 15s}}\n"
#: Keeps all values but one of a burst.
WEBSOCKET_SERVER = """
import os
from websockets.sync.server import serve
values = []
def answer(client):
    print("a client", flush=True)
    for message in client:
        values.extend(value for value in message.split()[1:] if value != "v100007")
        client.send(" ".join(["OK", *(values if message == "LIST" else [])]))
serve(answer, "127.0.0.1", int(os.environ["PORT"])).serve_forever()
"""


@pytest.fixture
def journal(store):
    """Returns a function that makes the store's folder that of programs/journal/journal.py."""

    def prepare(threshold, *modes, more=""):
        shutil.copy(SUPPORT / "programs/journal/journal.py", store.folder)
        command = json.dumps([sys.executable, "-S", "../journal.py", str(threshold), *modes])
        store.write("cluster.yaml", f"nodes: 1\ntemplate: none\nworker: {{command: {command}}}\n")
        store.promises(requests=REQUESTS, settle="100ms", more=more)
        return store

    return prepare


class TestBursts:
    def test_a_burst_is_one_step_and_its_clients_keep_their_connections(self, journal):
        store = journal(1000, "drops-one")
        story = store.finding("0ms write 1200 values at node-1 and wait", nodes=1)
        assert re.fullmatch(r"clients write 1200 values at node-1 in .*, all acknowledged", story["steps"][0])
        assert (len(story["steps"]), story["writes"]) == (2, 1200)
        assert sum(call.get("burst", False) for call in store.history()["calls"]) == 1200
        assert (store.folder / story["page"]).read_text().count('"kind":"write"') < 5
        assert (store.folder / story["folders"] / "node-1/node.log").read_text().count("connection") < 600

    def test_a_server_that_closes_each_connection_gets_all_writes(self, journal):
        store = journal(300, "drops-one", "closes")
        store.finding("0ms write 400 values at node-1 and wait", nodes=1)
        outcomes = [call["outcome"] for call in store.history()["calls"]]
        assert outcomes.count("acknowledged") == 400 and len(outcomes) < 410

    @pytest.mark.parametrize("keep", ["acknowledged", "ordered", "register", "counter", "unique"])
    def test_a_right_store_keeps_each_promise_through_a_burst(self, store, keep):
        store.promises(keep)
        store.passes("0ms write 60 values at node-1", "1ms pause node-2 for 20ms", "5ms read at node-3" * (keep != "unique"))

    def test_a_read_that_shows_one_page_accuses_nobody(self, journal):
        store = journal(10_000, "pages")
        store.story("0ms write 250 values at node-1 and wait", nodes=1)
        assert "every read returned exactly 100 values" in store.run(*AGAIN, code=UNKNOWN).stderr

    def test_a_read_that_is_too_large_accuses_nobody(self, journal):
        store = journal(10_000)
        source = (store.folder / "journal.py").read_text()
        store.write("journal.py", source.replace("*shown]", "*shown, 'x' * 5_000_000 * (len(shown) > 50)]"))
        store.story("0ms write 60 values at node-1 and wait", nodes=1)
        assert "a read at node-1 is too large for the hunt" in store.run(*AGAIN, code=UNKNOWN).stderr

    def test_a_read_whose_last_lines_are_slow_accuses_nobody(self, journal):
        store = journal(10_000, "stalls")
        store.promises(requests=REQUESTS.replace("LIST, yes: ^OK, timeout: 15s", "LIST, yes: ^OK, timeout: 4s"), settle="100ms")
        store.passes("0ms write 333 values at node-1 and wait", nodes=1)

    def test_a_read_that_a_burst_has_made_slow_accuses_nobody(self, journal):
        store = journal(10_000)
        source = (store.folder / "journal.py").read_text().replace("def add(value):", "def add(value):\n    time.sleep(0.03)")
        store.write("journal.py", source.replace("if shown and", "time.sleep(2.1 * (len(shown) > 50))\n            if shown and"))
        store.promises(requests=REQUESTS.replace("LIST, yes: ^OK, timeout: 15s", "LIST, yes: ^OK, timeout: 2s"), settle="100ms")
        store.passes("0ms write 150 values at node-1 and wait", nodes=1)

    def test_clients_keep_their_websockets(self, store):
        store.write("server.py", WEBSOCKET_SERVER)
        store.write("cluster.yaml", f"template: none\nworker: {{command: [{sys.executable}, ../server.py]}}\n")
        store.promises(requests=REQUESTS.replace("line:", "websocket:"), settle="100ms")
        story = store.finding("0ms write 1200 values at node-1 and wait", nodes=1)
        assert story["steps"][0].endswith("all acknowledged")
        assert 0 < (store.folder / story["folders"] / "node-1/node.log").read_text().count("a client") < 600

    def test_of_several_rounds_the_one_with_the_lost_write_is_told(self, journal):
        steps = journal(60, "drops-one").finding("rounds 3", "0ms write 25 values at node-1 and wait", nodes=1)["steps"]
        assert steps[0].startswith("in round 3 of 3, clients write 25 values")
        assert steps[1:-1] == ["the other rounds have the same steps"]

    @pytest.mark.parametrize("never", ["", "never: {crash: true}\n"])
    @pytest.mark.long
    def test_rounds_end_with_the_one_from_which_the_node_does_not_recover(self, journal, never):
        store = journal(10_000, more=never)
        store.write("journal.py", (store.folder / "journal.py").read_text().replace("def compact", "assert len(values) < 50\ndef compact"))
        store.story("rounds 20", "0ms write 30 values at node-1 and wait", "1ms kill for 20ms", nodes=1)
        steps = store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"]
        assert steps[0].startswith("in round 2 of 20, clients write 30 values") and len(steps) <= 5
        assert len(store.history()["faults"]) == 2

    @pytest.mark.long
    def test_a_search_reaches_the_first_snapshot_and_shrinks_the_burst(self, journal):
        store = journal(120, "drops-one")
        [story] = store.report("hunt", "--faults", "pause", "--clusters", 2, code=BROKEN)["stories"]
        assert story["faults"] == 0 and 100 < story["writes"] < 250


class TestCallsOnFiles:
    BURST = "10ms write 30 values at node-1 and wait"

    @pytest.mark.parametrize("file", ["snapshot.new", "./snapshot.new"])
    def test_a_kill_just_before_a_rename(self, journal, file):
        store = journal(10, "clears-first")
        story = store.finding(f"0ms kill node-1 for 1ms before 1 rename {file}", self.BURST, nodes=1)
        assert story["steps"][1].startswith("during the burst, node-1 is killed just before it renames snapshot.new, and starts again")

    def test_a_write_that_the_fault_interrupts_is_named(self, journal):
        store = journal(3, "clears-first")
        writes = [f"1{n}ms write v{n} at node-1 and wait" for n in range(1, 4)]
        steps = store.finding("0ms kill for 1ms before 1 rename snapshot.new", *writes, nodes=1)["steps"]
        assert re.search(r"while the write of v\d is still in progress, node-1 is killed", "\n".join(steps))

    def test_after_that_rename_nothing_is_lost(self, journal):
        store = journal(10, "clears-first")
        store.passes("0ms kill caller for 1ms after 1 rename *.new", self.BURST, nodes=1)

    @pytest.mark.parametrize(("moment", "code"), [("before", 0), ("after", BROKEN)])
    def test_an_open_that_truncates(self, journal, moment, code):
        store = journal(10, "in-place")
        store.story(f"0ms kill for 1ms {moment} 1 truncate snapshot", self.BURST, nodes=1)
        assert store.report(*AGAIN, code=code)["verdict"] != "unknown"

    @pytest.mark.parametrize(("moment", "loses"), [("before", True), ("after", False)])
    def test_a_power_cut_at_a_sync(self, journal, moment, loses):
        """The journal is never synchronised, so either cut is a breach."""
        store = journal(10)
        steps = store.finding(f"0ms power node-1 for 1ms {moment} 1 sync snapshot.new", self.BURST, nodes=1)["steps"]
        assert any("node-1/snapshot.new" in step for step in steps) == loses

    def test_a_call_that_takes_a_while(self, journal):
        steps = journal(10, "in-place").finding("0ms kill for 1ms after 1 truncate snapshot taking 30ms", self.BURST, nodes=1)["steps"]
        assert "just after it truncates snapshot (the disk has held such calls for 30 ms)" in steps[1]

    def test_a_call_that_never_comes_is_told(self, journal):
        store = journal(10)
        store.story("0ms kill node-1 for 1ms before 1 unlink snapshot", self.BURST, nodes=1)
        assert store.report(*AGAIN, code=UNKNOWN)["reasons"] == [
            "one of the story's faults was never triggered, because the program did not make the call that triggers it (`1 unlink snapshot`)"
        ]

    @pytest.mark.long
    def test_a_search_learns_the_call_and_aims_at_it(self, journal):
        store = journal(4, "clears-first", more="volume: 0\n")
        [story] = store.report("hunt", "--faults", "kill", "--clusters", 2, code=BROKEN)["stories"]
        assert re.search("just (before it renames snapshot.new|after it truncates journal)", "\n".join(story["steps"]))


class TestFailingDisk:
    STORY = "0ms disk-error node-1 for 20ms", "1ms write v1 at node-1 and wait"

    def test_a_node_may_exit(self, journal):
        assert journal(10, more="never: {crash: true}\n").passes(*self.STORY, nodes=1) == []

    def test_a_node_may_not_acknowledge_what_it_loses(self, journal):
        story = journal(10, "ignores-errors").finding(*self.STORY, nodes=1)
        assert story["steps"][-1].endswith("no node has v1, which node-1 had acknowledged")


class TestCommands:
    def test_a_search_runs_them(self, journal):
        store = journal(10_000, "drops-one", more=COMPACT + "faults: [pause]\n")
        [story] = store.report("hunt", "--clusters", 2, code=BROKEN)["stories"]
        assert "an operator runs `compact` at node-1" in story["steps"]

    def test_one_that_always_fails_ends_the_hunt(self, journal):
        store = journal(10, more="commands: {tidy: {line: TIDY, yes: ^OK, no: ^UNKNOWN}}\n")
        assert "even without faults, the command `tidy` (defined under `commands`) fails\nnode-1: UNKNOWN" in store.run("hunt", code=WRONG_FILE).stderr

    def test_a_story_needs_its_command(self, journal):
        store = journal(10, more=COMPACT)
        store.story("0ms command defragment node-1", nodes=1)
        assert "`commands` in hunt.yaml does not define `defragment`; it defines only `compact`" in store.run(*AGAIN, code=WRONG_FILE).stderr


class TestFindings:
    def test_all_nodes_are_killed_together(self, store):
        store.promises(more="never: restarted\n")
        source = (store.folder / "store.py").read_text()
        store.write("store.py", source.replace("\nlistener = ", "\nif has_restarted:\n    print('restarted', flush=True)\nlistener = "))
        store.story("0ms kill for 1ms")
        steps = store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"]
        assert steps[0].startswith("all nodes are killed, and start again")

    def test_a_story_ends_at_its_crash_and_tells_it_once(self, journal):
        store = journal(10, more="never: {crash: true}\n")
        store.write("journal.py", (store.folder / "journal.py").read_text().replace("def add(value):", "def add(value):\n    value == 'v7' and os._exit(3)"))
        store.story("0ms write v7 at node-1 and wait", "600000ms write v8 at node-1 and wait", nodes=1)
        steps = store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"]
        assert steps == ["a client writes v7 to node-1, which does not acknowledge it", "node-1 has crashed: exit code 3"]
        assert "v8" not in [call.get("value") for call in store.history()["calls"]]

    @pytest.mark.guards_data
    def test_new_evidence_is_saved_beside_the_old(self, journal):
        store = journal(10_000, "drops-one", more=COMPACT)
        steps = "0ms write v1 at node-1 and wait", "1ms command compact node-1"
        folders = store.folder / store.finding(*steps, nodes=1)["folders"]
        assert (folders / "node-1/snapshot").read_text() == "v0" and "command compact" in (folders / "README.txt").read_text()
        (folders / "mine.txt").touch()
        page = (store.folder / "hunt/1.html").read_bytes()
        assert store.finding(*steps, nodes=1)["folders"] == "hunt/1.2.nodes"
        assert (folders / "mine.txt").exists() and (store.folder / "hunt/1.html").read_bytes() == page

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small disk")
    @pytest.mark.guards_data
    def test_folders_that_would_fill_the_disk_leave_room_for_the_story(self, journal):
        store = journal(10_000, "drops-one", more=COMPACT)
        store.write("journal.py", "open('bulk', 'w').write('x' * 2**21)\n" + (store.folder / "journal.py").read_text())
        (store.folder / "hunt").mkdir()
        script = """mount -t tmpfs -o size=1m none hunt
            printf 'nodes 1\\n0ms write v1 at node-1 and wait\\n1ms pause node-1 for 1ms\\n9ms command compact node-1\\n' > hunt/1.story
            "$0" hunt again 1 --shrink --json; ls hunt >&2"""
        command = ["unshare", "-m", "sh", "-c", script, SUPERVISOR]
        result = subprocess.run(command, cwd=store.folder, env=store.environment, capture_output=True, text=True, check=False)
        [story] = json.loads(result.stdout)["stories"]
        assert (story["faults"], story["folders"]) == (1, None) and "folders were not kept" in result.stderr
        assert result.stderr.endswith("1.story\n2.html\n2.json\n2.story\n")

    @pytest.mark.long
    def test_shrinking_a_saved_story_does_not_mistake_a_late_value_for_a_lost_one(self, journal):
        store = journal(10_000, "drops-one")
        store.promises(requests=REQUESTS, settle="6s", more=COMPACT)
        source = (store.folder / "journal.py").read_text().replace("values[value] = None", "values[value] = time.time() + 3 * (value == 'v1')")
        store.write("journal.py", source.replace("list(values)", "[value for value in values if values[value] < time.time()]"))
        store.story("0ms write v1 at node-1 and wait", "50ms command compact node-1", nodes=1)
        output = store.run("hunt", "again", "1", "--shrink", code=BROKEN).stdout
        assert set(re.findall(r"([\d.]+) s (?:later|after all faults have ended)", output)) == {"6"}

    def test_a_saved_story_is_shrunk_into_a_new_one(self, journal):
        store = journal(10_000, "drops-one", more=COMPACT)
        store.story(*[f"{n}ms write v{n} at node-1 and wait" for n in range(1, 15)], "20ms pause node-1 for 5ms", "50ms command compact node-1", nodes=1)
        assert "Shorten it:    supervisor hunt again 1 --shrink" in store.run(*AGAIN, code=BROKEN).stderr
        before = (store.folder / "hunt/1.story").read_text()
        [story] = store.report("hunt", "again", "1", "--shrink", code=BROKEN)["stories"]
        assert (story["file"], story["faults"]) == ("hunt/2.story", 1) and story["writes"] < 2
        assert (store.folder / "hunt/1.story").read_text() == before
        assert "--shrink takes one story" in store.run("hunt", "again", "--shrink", code=WRONG_USAGE).stderr
