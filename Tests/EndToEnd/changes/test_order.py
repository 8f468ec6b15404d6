"""Stopping and updating lose nothing that an app saves to its store, or that a node has written to its files."""

import json
import shutil
import sqlite3
from contextlib import closing

import pytest
from control import Control
from edited import program
from eventually import eventually

pytestmark = pytest.mark.guards_data

#: Notes its start and its stop. The app ends only once the file `hold` is gone, and the store `hold-store`.
NODE = """\
import os, signal, socket, sys, time, words
def note(event):
    with open("../order.log", "a") as file: print(sys.argv[1], event, file=file)
def stop(*_):
    note("stops")
    while os.path.exists("../hold" if sys.argv[1] == "app" else "../hold-store"): time.sleep(0.01)
    note("ends")
    os._exit(0)
signal.signal(signal.SIGTERM, stop)
note("starts")
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True: server.accept()[0].close()
"""
STOPS = ["app stops", "app ends", "store stops", "store ends"]
STARTS = ["store starts", "app starts"]


@pytest.fixture
def shop(project):
    project.write("server.py", NODE)
    roles = {name: {"command": ["python3", "../server.py", name]} for name in ("store", "app")}
    roles["app"]["after"] = ["store"]
    project.configure(roles=roles, stop={"timeout": "1m"})
    project.say("up")
    project.write("order.log", "")
    yield project
    for name in ("hold", "hold-store"):
        project.path(name).unlink(missing_ok=True)


def order(shop):
    return shop.path("order.log").read_text().splitlines()


@pytest.mark.parametrize("verb", ["up --update", "restart all", "restart store app --update", "stop all", "remove 1 2", "down"])
def test_each_verb_stops_the_app_before_its_store(shop, verb):
    shop.write("words.py", "# edited")
    shop.say(*verb.split())
    if verb == "stop all":
        shop.say("start", "all")
    assert order(shop) == STOPS + ([] if verb in ("remove 1 2", "down") else STARTS)


def test_a_second_update_waits_for_the_app_that_the_first_is_stopping(shop):
    shop.write("hold", "")
    for name in ("app", "store"):
        shop.settings["roles"][name]["env"] = {"LEVEL": "debug"}
        shop.configure()
        assert "supervisor up --update" not in shop.say("up", "--update", "--no-wait")
    assert [node["state"] for node in shop.cluster.status()["nodes"]] == ["ready", "stopping"]
    shop.path("hold").unlink()
    eventually(lambda: len(order(shop)) == 6, "both have started")
    assert order(shop) == STOPS + STARTS


@pytest.mark.parametrize("verb", ["stop all", "down"])
def test_a_store_that_is_exiting_for_a_restart_comes_back_for_the_last_write(shop, verb):
    shop.write("hold-store", "")
    shop.settings["roles"]["store"]["env"] = {"LEVEL": "debug"}
    shop.configure()
    shop.say("up", "--update", "--no-wait")
    shop.say(*verb.split(), "--timeout", "2s", code=5)
    shop.path("hold-store").unlink()
    eventually(lambda: len(order(shop)) == 7, "both have ended")
    assert order(shop) == ["store stops", "store ends", "store starts"] + STOPS


def test_a_list_of_nodes_is_understood_whole_and_answered_for_each(shop):
    shop.say("pause", 1)
    with Control(shop.cluster.directory) as control:
        assert [control.ask("POST", f"/v1/nodes/{names}/stop")[0] for names in ("1,9", "1,", "1,node-1", "1,app")] == [404, 400, 400, 400]
        first, second = control.ask("POST", "/v1/nodes/1,node-2/start")[1]["nodes"]
    assert (first["error"]["code"], second["state"], order(shop)) == ("conflict", "ready", [])


def test_a_file_is_compared_only_when_the_node_has_ended(shop):
    shop.write("hold", "")
    shop.write("templates/node/server.conf", "two")
    shop.say("up", "--update", "--no-wait")
    assert shop.path("node-1/server.conf").read_text() == "one"
    shop.write("node-2/server.conf", "saved at the stop")
    shop.path("hold").unlink()
    notes = shop.lines_with(shop.say("up", "--update"), "app", "server.conf", "supervisor up --update")
    assert notes or shop.lines_with(shop.cluster.do("events", "--json"), '"warning"', '"node-2"', "server.conf")
    assert [shop.path(f"node-{number}/server.conf").read_text() for number in (1, 2)] == ["two", "saved at the stop"]


def test_a_database_whose_rows_are_in_its_journal_stays(project):
    def run(path, statement):
        with closing(sqlite3.connect(project.path(path))) as database:
            database.execute("pragma journal_mode=wal")
            return database.execute(statement).fetchall()

    run("templates/node/app.db", "create table orders(name)")
    insert = "import sqlite3\ndb = sqlite3.connect('app.db')\ndb.execute('insert into orders values (1)')\ndb.commit()\n"
    project.write("server.py", insert + program(1))
    project.say("up", 1)
    run("templates/node/app.db", "create table customers(name)")
    project.write("server.py", program(2))
    assert project.lines_with(project.say("up", 1, "--update"), "node-1", "app.db", "supervisor up --update")
    assert run("node-1/app.db", "select * from orders") == [(1,)]


@pytest.mark.parametrize("folder", ["data/", ""])
def test_the_files_of_leveldb_stay_with_their_journal(project, folder):
    project.write(f"templates/node/{folder}CURRENT", "one")
    project.say("up")
    project.write(f"node-1/{folder}000003.log", "a write")
    project.write(f"templates/node/{folder}CURRENT", "two")
    assert project.lines_with(project.say("up", "--update"), "node-1", f"{folder}CURRENT", "supervisor up --update")
    assert [project.path(f"node-{number}/{folder}CURRENT").read_text() for number in (1, 2)] == ["one", "two"]


def test_a_kept_cluster_without_its_file_gets_no_built_in_nodes(shop):
    shop.say("down", "--keep")
    shop.path("cluster.yaml").unlink()
    assert "cluster.yaml is gone" in shop.say("up", code=4)
    assert len(json.loads(shop.path(".supervisor/state.json").read_text())["nodes"]) == 2
    shop.configure()
    shop.say("up")


def test_a_log_with_a_number_is_no_journal(project):
    project.write("templates/node/app/index.html", "one")
    project.say("up", 1)
    project.write("node-1/app/4001.log", "a line")
    project.write("templates/node/app/index.html", "two")
    project.say("up", 1, "--update")
    assert project.path("node-1/app/index.html").read_text() == "two"


#: Notes each start in a file, and each stop in Redis.
SAVING_APP = """\
import os, signal, socket, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open("starts", "a") as file: print(os.getpid(), file=file)
signal.sigwait([signal.SIGTERM])
store = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
store.sendall(b"RPUSH stops pid%d\\r\\n" % os.getpid())
assert store.recv(99).startswith(b":")
"""


@pytest.mark.long
@pytest.mark.timeout(600)
@pytest.mark.skipif(not shutil.which("redis-server"), reason="there is no Redis here")
def test_redis_gets_every_last_write_through_a_hundred_saves_commits_and_checkouts(project):
    store = {
        "command": ["redis-server", "../store.conf", "--port", "{{port}}", "--appendonly", "yes"],
        "health": {"ready": ["sh", "-c", "redis-cli -p $PORT ping | grep -q PONG"]},
    }
    app = {"command": ["python3", "../app.py", str(project.cluster.port(1))], "after": ["store"], "health": {"check": "none"}}
    project.configure(roles={"store": store, "app": app})
    texts = {"app.py": SAVING_APP, "store.conf": ""}
    for name, text in texts.items():
        project.write(name, text)
    project.git("init")
    with project.watching() as output:
        output.expect("store | ")
        project.say("wait")
        for turn in range(100):
            pids = project.cluster.pids()
            if turn % 4 == 3:
                project.git("checkout", "-b", f"branch-{turn}", "HEAD~")
            else:
                for name in [["store.conf"], ["app.py"], texts][turn % 4]:
                    project.write(name, f"{texts[name]}# {turn}\n")
                project.git("add", *texts)
                project.git("commit", "-m", "a save")
            eventually(lambda: project.cluster.pids() != pids or not any(project.out_of_date()), "the save has arrived")
            if turn % 4:
                project.say("wait", "--formed")
    starts = project.path("node-2/starts").read_text().split()
    stored = b"".join(file.read_bytes() for file in project.path("node-1").rglob("*.aof")).split()
    assert starts and [pid for pid in starts if f"pid{pid}".encode() not in stored] == [], output.text
