"""Power cuts, by hand and in a hunt. What a file has lost is read from the file, not from the supervisor's answer."""

import itertools
import json
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from control import Control
from eventually import eventually
from hunted import AGAIN, BROKEN, LOG, UNKNOWN
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data

#: Runs the Python that a client sends, and answers when that is done.
NODE = """
import ctypes, mmap, os, socket, subprocess, time
from os import O_APPEND, O_CREAT, O_RDWR
libc = ctypes.CDLL(None)
def put(path, text, flags=0):
    file = os.open(path, O_RDWR | O_CREAT | O_APPEND | flags)
    os.write(file, text.encode())
    return file
if not os.path.exists("settings"): put("settings", "from the first start")
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        if code := client.makefile().read():
            exec(code)
            client.sendall(b"done")
"""

#: Has a node write a value, and synchronises the node's file itself.
WRITING_CLIENT = """
import os, socket, sys
_, port, name, value = sys.argv
node = socket.create_connection(("127.0.0.1", int(port)))
node.sendall(f"put('settings', ' {value}')".encode())
node.shutdown(socket.SHUT_WR)
assert node.recv(4)
os.fsync(os.open(f"{name}/settings", os.O_RDONLY))
"""


@pytest.fixture
def config():
    return ""


@pytest.fixture
def cluster(new_cluster, config):
    command = json.dumps([sys.executable, "-S", "../node.py"])
    cluster = new_cluster(f"power_cuts: true\nmesh: {{links: none}}\nworker: {{command: {command}}}\n{config}")
    (cluster.directory / "node.py").write_text(NODE)
    cluster.do("up", 2)
    return cluster


def begin(cluster, code, node=1):
    client = socket.create_connection(("127.0.0.1", cluster.port(node)), timeout=30)
    client.sendall(code.encode())
    client.shutdown(socket.SHUT_WR)
    return client


def do(cluster, code, node=1):
    with begin(cluster, code, node) as client:
        assert client.recv(4) == b"done", cluster.logs()


def cut(cluster, *arguments):
    return json.loads(cluster.do("kill", *(arguments or [1]), "--power", "--for", "1h", "--json"))


def content(cluster, name, node=1):
    return (cluster.folder(node) / name).read_text()


def post(cluster, target):
    with Control(cluster.directory) as control:
        return control.ask("POST", f"/v1/{target}")


#: What a node does with the file FILE, and what the file holds after the cut.
WAYS = {
    "never": ("put(FILE, 'a')", ""),
    "fsync": ("os.fsync(put(FILE, 'a')); put(FILE, 'b')", "a"),
    "fdatasync": ("os.fdatasync(put(FILE, 'a')); put(FILE, 'b')", "a"),
    "reader": ("put(FILE, 'a'); os.fsync(os.open(FILE, os.O_RDONLY)); put(FILE, 'b')", "a"),
    "child": ("put(FILE, 'a'); subprocess.run(['sync', FILE], check=True); put(FILE, 'b')", "a"),
    "folder": ("put(FILE, 'a'); os.fsync(os.open('.', os.O_RDONLY))", ""),
    "renamed": ("os.fsync(put('new', 'a')); os.rename('new', FILE)", "a"),
    "renamed-early": ("os.fsync(put(FILE, 'a')); put('new', 'b'); os.rename('new', FILE)", ""),
    "rewritten": ("os.fsync(put(FILE, 'long')); put(FILE, 'b', os.O_TRUNC)", "long"),
    "in-place": ("os.fsync(put(FILE, 'abc')); os.pwrite(os.open(FILE, O_RDWR), b'X', 1)", "abc"),
    "mapped": ("f = put(FILE, 'abc'); os.fsync(f); mmap.mmap(f, 3)[1:2] = b'X'", "abc"),
    "msync": ("mmap.mmap(put(FILE, 'a'), 1).flush(); put(FILE, 'b')", "a"),
    "msync-elsewhere": ("put(FILE, 'a'); mmap.mmap(put('index', 'x'), 1).flush()", ""),
    "o-sync": ("put(FILE, 'a', os.O_SYNC)", "a"),
    "o-dsync-renamed": ("os.close(put('new', 'a', os.O_DSYNC)); os.rename('new', FILE)", "a"),
    "rwf-dsync": ("os.pwritev(put(FILE, ''), [b'a'], 0, os.RWF_DSYNC)", "a"),
    "relative": ("os.write(os.open('node-1/' + FILE, O_RDWR | O_CREAT, dir_fd=os.open('..', 0)), b'a')", ""),
    "inode-reused": ("os.close(put('old', 'x', os.O_SYNC)); os.unlink('old'); put(FILE, 'a')", ""),
}


def test_a_file_keeps_what_was_synchronised(cluster):
    for name, (code, _) in WAYS.items():
        do(cluster, f"FILE = {name!r}; {code}")
    do(cluster, "put('../beside', 'a')")
    do(cluster, "put('other', 'a')", node=2)
    result = cut(cluster)
    assert {name: content(cluster, name) for name in WAYS} == {name: kept for name, (_, kept) in WAYS.items()}
    assert (content(cluster, "settings"), content(cluster, "../beside")) == ("from the first start", "")
    assert content(cluster, "other", node=2) == "a"
    assert {"node": "node-1", "file": "node-1/fsync", "offset": 1, "bytes": 1, "torn": False, "text": "b"} in result["lost"]
    assert result["notes"] == []


#: Runs two functions on the same file at the same moment, for each of many files.
RACE = """
import threading
def race(one, other, count):
    for number in range(count):
        file, together = os.open(f"{number}.data", O_RDWR | O_CREAT | O_APPEND), threading.Barrier(2)
        os.write(file, b"old" * 700)
        os.fsync(file)
        thread = threading.Thread(target=lambda: (together.wait(), other(file)))
        thread.start()
        together.wait()
        one(file)
        thread.join()
        os.close(file)
def durable(file): os.pwritev(file, [b"x" * 1500], -1, os.RWF_DSYNC)
"""

#: What one thread does, what another does at the same time, and a condition for the file's content after the cut.
RACES = {
    "sync-during-a-durable-write": ("durable", "os.fsync", lambda text: text == "old" * 700 + "x" * 1500),
    "append-before-a-durable-append": ("durable", "lambda f: os.write(f, b'-' * 2000)", lambda text: "x" * 1500 in text),
    "sync-during-a-truncation": ("lambda f: (os.ftruncate(f, 0), durable(f))", "os.fsync", lambda text: text == "x" * 1500),
}


@pytest.mark.parametrize("name", RACES)
def test_another_thread_does_not_undo_a_synchronous_write(cluster, name):
    one, other, is_right = RACES[name]
    do(cluster, f"{RACE}race({one}, {other}, 300)")
    cut(cluster)
    assert [number for number in range(300) if not is_right(content(cluster, f"{number}.data"))] == []


def test_a_file_that_a_node_has_failed_to_open_is_not_its_own(cluster):
    do(cluster, "assert libc.open(b'late', O_RDWR) == -1")
    (cluster.folder(1) / "late").write_text("from a hook")
    assert cut(cluster)["lost"] == []
    assert content(cluster, "late") == "from a hook"


def test_a_sync_of_the_file_system_counts_too(cluster):
    do(cluster, "libc.syncfs(put('log', 'a')); put('log', 'b')")
    cut(cluster)
    assert content(cluster, "log") == "a"


def test_an_undone_truncation_is_not_called_a_loss_of_bytes(cluster):
    do(cluster, "f = put('log', 'abcdef'); os.fsync(f); os.ftruncate(f, 2)")
    said = cluster.do("kill", 1, "--power", "--for", "1h")
    assert said == "node-1/log gets back 4 bytes, because the power cut undoes a truncation that was not synced to disk\n"


def test_an_append_is_torn_and_the_rest_survives_the_next_cut(cluster):
    do(cluster, "os.fsync(put('log', 'one\\n')); put('log', 'second\\n')")
    said = cluster.do("kill", 1, "--power", "--torn", "50%", "--for", "1h")
    assert said == 'node-1/log is torn (only part of the appended data reached the disk), and loses 4 bytes that were not synced to disk ("ond\\n")\n'
    cluster.do("start", 1)
    do(cluster, "put('log', 'more')")
    cut(cluster)
    assert content(cluster, "log") == "one\nsec"


def test_a_tear_at_sectors_needs_an_append_across_a_boundary(cluster):
    sizes = {(0, 100): 0, (500, 12): 500, (500, 13): 512, (512, 512): 512, (510, 400): 512, (10, 4000): 2048}
    for old, added in sizes:
        do(cluster, f"FILE = '{old}+{added}'; os.fsync(put(FILE, 'a' * {old})); put(FILE, 'b' * {added})")
    assert post(cluster, "power/cut?nodes=1&for=3600&torn=0.5&sectors=true")[0] == 200
    assert {(old, added): len(content(cluster, f"{old}+{added}")) for old, added in sizes} == sizes


def test_a_pattern_keeps_some_of_the_overwritten_sectors(cluster):
    do(cluster, "os.fsync(put('pages', 'a' * 2048)); os.pwrite(os.open('pages', O_RDWR), b'b' * 1536, 512)")
    status, result = post(cluster, "power/cut?nodes=1&for=3600&pattern=10")
    assert (status, [loss["sectors"] for loss in result["lost"]]) == (200, [{"changed": 3, "kept": 2}])
    assert content(cluster, "pages") == "".join(letter * 512 for letter in "abab")


#: A store with its values in the file `data`. The first argument prepares it, and the second one stores `value`.
SMALL_STORE = """
import os, socket, sys
data = os.open("data", os.O_RDWR | os.O_CREAT)
exec(sys.argv[1])
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        for value in client.recv(99).split()[1:]:
            exec(sys.argv[2])
        client.sendall(b" ".join(os.pread(data, 1 << 16, 0).replace(b"\\0", b" ").split()) + b" ok\\n")
"""
#: Keeps the data in a file outside the project, which a node empties at its first start in a life.
OPEN_OUTSIDE = """
data = os.open(os.environ["OUTSIDE"], os.O_RDWR | os.O_CREAT | (0 if os.path.exists("started") else os.O_TRUNC))
open("started", "w").close()
"""
WRITE_AND_CUT = ["0ms write v1 at node-1 and wait", "1ms power for 1ms"]


def small_store(store, setup, write):
    store.write("node.py", SMALL_STORE)
    command = json.dumps([sys.executable, "-S", "../node.py", setup, write])
    store.write("cluster.yaml", f"template: none\nmesh: {{links: none}}\nworker: {{command: {command}}}\n")
    requests = "write: {line: 'add {value}', yes: ok, timeout: 15s}\nread: {line: list, yes: ok, timeout: 15s}\n"
    store.promises(requests=requests, settle="500ms")


class TestSynchronousDescriptors:
    """As LMDB does, the store opens its file a second time with O_DSYNC."""

    SETUP = "durable = os.open('data', os.O_WRONLY | os.O_DSYNC)"

    def test_they_protect_what_was_written_through_them(self, store):
        small_store(store, self.SETUP, "os.pwrite(durable, value, 512 * (int(value[1:]) % 97))")
        assert store.passes(*WRITE_AND_CUT, nodes=1) == []

    def test_they_protect_nothing_else(self, store):
        small_store(store, self.SETUP, "os.pwrite(data, value, 512 * (int(value[1:]) % 97))")
        assert any(step.startswith("node-1/data loses") for step in store.finding(*WRITE_AND_CUT, nodes=1)["steps"])


def test_a_story_chooses_the_sectors_and_its_finding_tells_them(store):
    """The store clears the only copy of its values while it writes the next one, and synchronises both together."""
    move = (
        "old = os.pread(data, 1024, 0); new = (old.replace(bytes(1), b'') + b' ' + value).ljust(512, bytes(1)); "
        "os.pwrite(data, bytes(512) + new if old[0] else new + bytes(512), 0); os.fsync(data)"
    )
    small_store(store, "os.ftruncate(data, 1024)", move)
    write = "10ms write v1 at node-1 and wait"
    store.passes("0ms power for 1ms before 1 sync data", write, nodes=1)
    outcomes = []
    for pattern in "01", "10":
        store.story(f"0ms power keeping sectors {pattern} for 1ms before 1 sync data", write, nodes=1)
        outcomes.append(store.run(*AGAIN, code=None))
    [broken] = [outcome for outcome in outcomes if "has lost" in outcome.stdout]
    assert "had overwritten 2 sectors of node-1/data since its last sync, and only 1 reached the disk" in broken.stdout


@pytest.mark.parametrize(
    ("setup", "reason"),
    [
        ("os.pwrite(data, b'x' * (65 << 20), 1 << 16)", "node-1/data keeps everything: it has more than 64"),
        ("data = os.open('../shared', os.O_RDWR | os.O_CREAT)", "shared keeps everything: several nodes write to it"),
        (OPEN_OUTSIDE, "it lies outside the cluster's directory"),
    ],
    ids=["large", "shared", "outside"],
)
def test_a_file_that_the_cut_cannot_reach_leaves_no_verdict(store, setup, reason, tmp_path_factory):
    store.environment["OUTSIDE"] = str(tmp_path_factory.mktemp("outside") / "data")
    small_store(store, setup, "os.pwrite(data, value, 512 * (int(value[1:]) % 97))")
    store.allow(Path(store.environment["OUTSIDE"]).parent)
    store.story(*WRITE_AND_CUT, nodes=2 if "shared" in setup else 1)
    assert reason in "".join(store.report(*AGAIN, code=UNKNOWN)["reasons"])


def test_an_engine_in_the_client_leaves_no_verdict(store):
    store.write("cluster.yaml", "template: none\nhealth: {check: none}\nworker: {command: [sleep, '600']}\n")
    write = "write: {command: [sh, -c, 'echo $0 >> $1/data', '{value}', '{name}']}\n"
    store.promises(requests=write + "read: {command: [cat, '{name}/data']}\n")
    store.story(*WRITE_AND_CUT, nodes=1)
    assert "node-1/data loses nothing, because only a client writes to it" in "".join(store.report(*AGAIN, code=UNKNOWN)["reasons"])


class TestTornJournal:
    """store.py cannot read a journal with a torn line."""

    def test_a_finding_says_that_its_tear_lies_inside_a_sector(self, store):
        store.promises(settle="100ms")
        for words, is_said in ("torn 80%", True), ("torn 80% at sectors", False):
            store.story("0ms write v1 at node-1 and wait", f"1ms power {words} for 1ms", nodes=1)
            assert ("in the middle of a sector" in store.run(*AGAIN, code=BROKEN).stdout) == is_said

    def test_a_cut_waits_for_the_record_that_crosses_a_sector(self, store):
        store.runs("flushes")
        store.promises(keep="[sh, -c, 'cp \"$HUNT_HISTORY\" \"$SEEN\"']", requests=LOG)
        store.environment["SEEN"] = str(store.folder.parent / "seen.json")
        store.allow(store.folder.parent)
        source = (store.folder / "store.py").read_text()
        store.write("store.py", source.replace("in journal]", 'in journal if line.endswith("\\n")]'))
        power = "0ms power torn 30% at sectors for 1ms before 1 sync * across sectors"
        store.passes(power, "10ms write 45 values at node-1 and wait", nodes=1)
        [fault] = json.loads(Path(store.environment["SEEN"]).read_text())["faults"]
        assert [(loss["offset"], loss["torn"]) for loss in fault["lost"]] == [(512, True)]

    @pytest.mark.long
    def test_a_search_tears_a_short_record(self, store):
        store.runs("flushes")
        store.promises(settle="1s")
        with store.start("hunt", "--nodes", 1, "--faults", "power", "--seed", 1) as hunt:
            assert any("journal is torn" in line for line in hunt.stdout)
            # Shrinking would take a minute, because each life waits for a node that cannot start.
            hunt.terminate()
            assert "in the middle of a sector" not in hunt.stdout.read()


#: What a node does with the file `f`, whose 10 bytes are synchronised, and its size after a cut that tears in the middle.
SIZINGS = {
    "os.ftruncate(f, 30); mmap.mmap(f, 0)[10:] = b'x' * 20": 10,
    "os.truncate(FILE, 30)": 10,
    "os.posix_fallocate(f, 10, 20)": 10,
    "os.pwrite(os.open(FILE, O_RDWR), b'x', 1 << 24)": 10,
    "os.ftruncate(f, 4)": 10,
    "os.ftruncate(f, 30); os.fsync(f); put(FILE, 'x' * 20)": 40,
    "os.ftruncate(f, 30); os.ftruncate(f, 10); put(FILE, 'x' * 20)": 20,
    "KEEP_SIZE = 1; libc.fallocate(f, KEEP_SIZE, 0, 9999); put(FILE, 'x' * 20)": 20,
}


def test_a_file_that_was_sized_is_not_torn(cluster):
    for name, code in enumerate(SIZINGS):
        do(cluster, f"FILE = '{name}'; f = put(FILE, 'a' * 10); os.fsync(f); {code}")
    cut(cluster, 1, "--torn", "50%")
    assert {code: len(content(cluster, str(name))) for name, code in enumerate(SIZINGS)} == SIZINGS


@pytest.mark.parametrize(
    "config", ["hooks: {added: [sync, ../node-1/hook]}\nhealth: {ready: [sh, -c, 'sync ../node-1/check; test -s settings']}"]
)
def test_the_syncs_of_commands_count(cluster):
    names = ["hook", "check", "exec", "background", "nobody"]
    do(cluster, f"for name in {names}: put(name, 'a')")
    cluster.do("add")
    cluster.do("exec", 1, "sync", "exec")
    later = "(until test -e go -o ! -e settings; do sleep 0.05; done; sync background && touch done) >/dev/null 2>&1 & exit 7"
    assert cluster.run("exec", 1, "sh", "-c", later).returncode == 7
    (cluster.folder(1) / "go").touch()
    eventually((cluster.folder(1) / "done").exists, "the process that has outlived `exec` can still synchronise")
    do(cluster, f"for name in {names}: put(name, 'b')")
    cut(cluster)
    assert [content(cluster, name) for name in names] == ["a", "a", "a", "a", ""]


def test_the_sync_of_a_client_counts(store):
    store.write("cluster.yaml", f"template: none\nworker: {{command: ['{sys.executable}', ../node.py]}}\n")
    store.write("node.py", NODE)
    store.write("write.py", WRITING_CLIENT)
    write = json.dumps([sys.executable, "write.py", "{port}", "{name}", "{value}"])
    store.write("hunt.yaml", f"write: {{command: {write}}}\nread: {{command: [cat, '{{name}}/settings']}}\nsettle: 1s\n")
    store.passes("0ms write v1 at node-1 and wait", "1ms power for 1ms", nodes=1)


def test_a_file_with_a_writer_outside_the_cluster_keeps_everything(cluster):
    names = ["closed", "open", "read"]
    do(cluster, f"for name in {names}: put(name, 'a'); put(name, 'b')")
    with open(cluster.folder(1) / "closed", "a") as file:
        file.write("c")
    with open(cluster.folder(1) / "open", "ab", buffering=0) as file, open(cluster.folder(1) / "read"):
        file.write(b"c")
        notes = cut(cluster)["notes"]
    assert [content(cluster, name) for name in names] == ["abc", "abc", ""]
    assert notes == [f"node-1/{name} keeps everything: a program other than node-1 has opened it for writing" for name in names[:2]]


def test_a_kill_neither_synchronises_nor_loses(cluster):
    do(cluster, "put('log', 'a')")
    cluster.do("kill", 1, "--for", "1h")
    cluster.do("start", 1)
    cluster.do("stop", 1)
    assert content(cluster, "log") == "a"
    cut(cluster)
    assert (content(cluster, "log"), cluster.node(1)["state"]) == ("", "stopped")


def test_a_restarted_node_finds_its_files_put_back(cluster):
    for node in 1, 2:
        do(cluster, "put('log', 'a')", node)
    cluster.do("kill", "all", "--power")
    cluster.do("up")
    for node in 1, 2:
        do(cluster, "assert open('log').read() == ''", node)


def test_a_sync_that_waits_for_a_slow_disk_has_saved_nothing(cluster):
    assert post(cluster, "nodes/1/disk?delay=1000")[0] == 200
    with begin(cluster, "os.fsync(put('log', 'a'))"):
        eventually(lambda: post(cluster, "nodes/1/disk?delay=1000")[1]["delayed"], "the sync waits")
        cut(cluster)
    assert content(cluster, "log") == ""


def test_a_process_that_has_left_the_group_dies_too(cluster):
    do(cluster, "put('../pid', str(subprocess.Popen(['/bin/sleep', '1000'], start_new_session=True, env={}).pid), os.O_SYNC)")
    cut(cluster)
    status = Path(f"/proc/{content(cluster, '../pid')}/stat")
    assert not status.exists() or ") Z " in status.read_text()


def test_what_cannot_be_followed_keeps_everything_and_is_named(cluster, tmp_path_factory):
    outside = tmp_path_factory.mktemp("outside") / "log"
    do(cluster, f"os.fsync(put('{outside}', 'a')); put('{outside}', 'b'); put('../shared', 'a')")
    do(cluster, "put('../shared', 'b')", node=2)
    assert cut(cluster)["notes"] == [
        "shared keeps everything: several nodes write to it",
        f"{outside} keeps everything: it lies outside the cluster's directory",
    ]
    assert (outside.read_text(), content(cluster, "../shared")) == ("ab", "ab")


def test_a_node_that_has_outlived_its_daemon_keeps_everything(cluster):
    do(cluster, "f = put('log', 'a')")
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    do(cluster, "os.fsync(f)")
    cluster.do("up")
    do(cluster, "put('log', 'b')")
    assert cut(cluster)["notes"] == ["the files of node-1 keep everything: an earlier daemon has started its process"]
    cluster.do("start", 1)
    do(cluster, "put('log', 'c')")
    cut(cluster)
    assert content(cluster, "log") == "ab"


def test_a_wrong_request_changes_nothing(cluster):
    do(cluster, "put('log', 'a')")
    for query, code in {"": 400, "nodes=1,9": 404, "nodes=1,": 404, "nodes=1&torn=1": 400, "nodes=1&keep=true": 400}.items():
        assert post(cluster, f"power/cut?{query}")[0] == code, query
    assert cluster.run("kill", 1, "--torn", "50%").returncode == 2
    assert (content(cluster, "log"), cluster.restarts()) == ("a", 0)


def test_a_cluster_has_to_be_started_for_it(new_cluster):
    cluster = new_cluster()
    cluster.do("up", 1)
    result = cluster.run("kill", 1, "--power")
    assert result.returncode == 1 and "`power_cuts: true`" in result.stderr
    assert cluster.restarts() == 0


@pytest.mark.long
def test_a_forgotten_sync_is_found_only_with_power_cuts(store):
    store.promises(settle="1s")
    assert "--faults usual,power" in store.run("hunt", "--nodes", 1, "--seconds", 10, "--seed", 1).stdout
    [story] = store.report("hunt", "--nodes", 1, "--faults", "power", "--seed", 1, code=BROKEN)["stories"]
    assert any(step.startswith("node-1/journal ") and "not synced to disk" in step for step in story["steps"]), story
    store.runs("flushes")
    store.promises()
    store.passes("0ms write v1 at node-1 and wait", "1ms power for 1ms", nodes=1)


def test_a_kill_and_a_power_cut_do_not_end_each_other(store):
    store.runs("flushes")
    store.promises(keep="[sh, -c, 'cp \"$HUNT_HISTORY\" \"$SEEN\"']", requests=LOG)
    store.environment["SEEN"] = str(store.folder.parent / "seen.json")
    store.allow(store.folder.parent)
    store.passes("0ms kill node-1 for 900ms", "10ms power for 10ms", "500ms read at node-1", nodes=1)
    [read] = json.loads(Path(store.environment["SEEN"]).read_text())["calls"]
    assert read["outcome"] == "refused"


def test_a_story_waits_for_an_answer(store):
    store.runs("flushes")
    store.promises(keep="[sh, -c, 'cp \"$HUNT_HISTORY\" \"$SEEN\"']", requests=LOG)
    store.environment["SEEN"] = str(store.folder.parent / "seen.json")
    store.allow(store.folder.parent)
    store.passes("0ms disk node-1 by 500ms for 5ms", "1ms write v1 at node-1 and wait", "2ms power for 1ms", nodes=1)
    history = json.loads(Path(store.environment["SEEN"]).read_text())
    [write], [cut] = history["calls"], [fault for fault in history["faults"] if fault["kind"] == "power"]
    assert write["outcome"] == "acknowledged" and write["ended"] <= cut["began"] and cut["lost"] == []


def built_in(store, durability):
    store.write("cluster.yaml", f"mesh: {{durability: {durability}}}\n")
    store.write("hunt.yaml", "settle: 20s\n" if durability == "strict" else "settle: 1s\n")


def test_the_built_in_node_survives_with_strict_durability(store):
    built_in(store, "strict")
    slow = [f"0ms disk node-{number} by 300ms for 1500ms" for number in (1, 2, 3)]
    store.story(*slow, "1ms write v1 at node-1 and wait", "1000ms write v2 at node-2", "1200ms power torn 50% for 10ms")
    assert store.report("hunt", "again", "--times", 2)["verdict"] == "not_broken"
    report = store.report("hunt", "--faults", "power", "--seconds", 3, "--seed", 1)
    assert report["faults"]["power"]


def test_the_built_in_node_acknowledges_no_write_that_a_slow_disk_has_not_synced(store):
    built_in(store, "normal")
    slow = [f"2000ms disk node-{number} by 10s for 100ms" for number in (1, 2, 3)]
    store.story("0ms write v1 at node-1 and wait", *slow, "2010ms write v2 at node-2 and wait", "2020ms power for 10ms")
    assert store.report(*AGAIN)["verdict"] == "not_broken"


@pytest.mark.skipif(not shutil.which("redis-server"), reason="needs redis-server")
@pytest.mark.parametrize(("policy", "kept"), [("always", "1"), ("no", "0")])
def test_redis_keeps_what_its_manual_says(new_cluster, policy, kept):
    command = f'[redis-server, --bind, 127.0.0.1, --port, "{{{{port}}}}", --appendonly, "yes", --appendfsync, "{policy}"]'
    cluster = new_cluster(f"power_cuts: true\ntemplate: none\nworker: {{command: {command}}}\n")
    cluster.do("up", 1)

    def ask(*words):
        return subprocess.check_output(["redis-cli", "-p", str(cluster.port(1)), *words], text=True).strip()

    assert ask("set", "a", "1") == "OK"
    cut(cluster)
    cluster.do("start", 1)
    assert ask("dbsize") == kept


SQLITE = """
import sqlite3
db = sqlite3.connect("data", isolation_level=None)
db.executescript("pragma journal_mode = {}; pragma synchronous = {}; create table if not exists kept (value)")
assert db.execute("pragma integrity_check").fetchall() == [("ok",)]
def count(): return db.execute("select count(*) from kept").fetchone()[0]
def commit(): db.execute("insert into kept values (randomblob(9000))")
"""
LMDB = """
import site; site.main()
import lmdb
db = lmdb.open("data", {})
with db.begin() as reader: assert [value for _, value in reader.cursor()] == [b"x" * 9000] * db.stat()["entries"]
def count(): return db.stat()["entries"]
def commit():
    with db.begin(write=True) as writer: writer.put(os.urandom(16), b"x" * 9000)
"""


@pytest.mark.parametrize(
    ("database", "syncs_per_commit"),
    [
        pytest.param(SQLITE.format("delete", "full"), 4, id="sqlite-delete"),
        pytest.param(SQLITE.format("truncate", "full"), 4, id="sqlite-truncate"),
        pytest.param(SQLITE.format("wal", "full; pragma wal_autocheckpoint = 1"), 4, id="sqlite-wal"),
        pytest.param(LMDB.format(""), 1, id="lmdb"),
        pytest.param(LMDB.format("writemap=True"), 2, id="lmdb-writemap"),
    ],
)
def test_a_database_keeps_its_commits_whichever_sync_the_cut_meets(cluster, database, syncs_per_commit):
    def delayed():
        return post(cluster, "nodes/1/disk?delay=0.1")[1]["delayed"]

    do(cluster, database)
    for commits, (sync, torn) in enumerate(itertools.product(range(syncs_per_commit), [[], ["--torn", "60%"]]), 1):
        do(cluster, "commit(); put('acknowledged', str(count()), os.O_SYNC | os.O_TRUNC)")
        delayed()
        with begin(cluster, "while True: commit()"):
            for _ in range(sync + 1):
                eventually(delayed, "the next sync waits")
            assert [note for note in cut(cluster, 1, *torn)["notes"] if "descriptors are synchronous" not in note] == []
        post(cluster, "nodes/1/disk?delay=0")
        cluster.do("start", 1)
        do(cluster, database + f"assert count() >= {content(cluster, 'acknowledged')} >= {commits}")


@pytest.mark.parametrize(
    ("careful", "careless", "kept"),
    [
        *[
            pytest.param(SQLITE.format(journal, "full"), SQLITE.format(journal, level), 1, id=f"sqlite-{journal}")
            for journal, level in [("delete", "off"), ("truncate", "off"), ("wal", "normal")]
        ],
        # Without `writemap`, LMDB opens its file a second time with O_DSYNC. Only a hunt tells the two descriptors apart.
        pytest.param(LMDB.format(""), LMDB.format("sync=False"), 2, id="lmdb"),
        pytest.param(LMDB.format("writemap=True"), LMDB.format("writemap=True, sync=False"), 1, id="lmdb-writemap"),
    ],
)
def test_a_database_loses_only_the_commit_without_syncs(cluster, careful, careless, kept):
    do(cluster, careful + "commit(); db.close()")
    do(cluster, careless + "commit(); assert count() == 2")
    cut(cluster)
    cluster.do("start", 1)
    do(cluster, careful + f"assert count() == {kept}, count()")


@pytest.mark.long
def test_the_summary_names_the_largest_loss_that_a_known_finding_has_covered(store):
    store.promises(settle="200ms", more="known: [hunt/1.story]\n")
    store.write("hunt.yaml", (store.folder / "hunt.yaml").read_text().replace("life: 50ms", "life: 2s"))
    store.story(*WRITE_AND_CUT, nodes=1)
    with store.start("hunt", "--nodes", 1, "--faults", "power", "--seconds", 15, "--seed", 1) as hunt:
        assert "the worst of these lost " in hunt.stdout.read()
