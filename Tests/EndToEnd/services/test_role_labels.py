"""Text for people names each node's role if the cluster has several. JSON keeps its names."""

import json
import os
import re
import signal
import subprocess
from contextlib import contextmanager

import pytest
from edited import Output
from eventually import eventually


@pytest.fixture(autouse=True)
def roles(shop):
    client = {"command": "python3 service.py db:6379", "after": "db"}
    db = {"command": "echo opened; exec python3 service.py", "port": 6379}
    shop.configure(roles={"db": db, "web": client, "mailer": client | {"nodes": 0}})


@contextmanager
def following(cluster, *words):
    output = Output(cluster.directory.parent / f"{words[0]}.txt")
    with output.file.open("wb") as file, subprocess.Popen(cluster.command(*words, "-f"), stdout=file, stderr=file) as process:
        try:
            yield output
        finally:
            process.kill()


def test_logs_messages_and_events_name_roles_also_without_a_daemon(shop, cluster):
    cluster.do("up")
    eventually(lambda: "db  → web  " in cluster.do("messages"), "the greeting")
    eventually(lambda: "reached" in cluster.do("logs"), "the link")
    assert json.loads(cluster.do("messages", "--json").splitlines()[0])["from"] == "node-1"
    cluster.do("partition", "db")
    cluster.do("down", "--keep")
    assert {"db  | opened", "web | reached db"} <= set(cluster.do("logs").splitlines())
    assert cluster.do("logs", "db").startswith("db | opened\n")
    events = cluster.do("events")
    assert "  web: ready" in events and "partitioned db | web" in events
    assert "node-2: ready" in cluster.do("events", "--json") and "node-2" in cluster.do("logs", "--json")


def test_a_new_node_gets_its_own_role_although_its_number_was_used(cluster):
    cluster.do("up")
    with following(cluster, "logs") as logs, following(cluster, "events", "--since", 0) as events:
        logs.expect("web | reached")
        events.expect("web: ready")
        cluster.do("remove", 2)
        events.expect("web: removed")
        cluster.do("add", "mailer")
        logs.expect("mailer | reached")
        events.expect("mailer: created")
    assert re.findall(r"(\S+): created", cluster.do("events")) == ["db", "node-2", "mailer"]


def test_the_only_role_is_named_too(shop, cluster):
    shop.configure(roles={"db": shop.settings["roles"]["db"]})
    cluster.do("up")
    assert cluster.do("logs") == "db | opened\n"


def test_a_failed_run_says_whose_log_it_shows(shop):
    assert "the log of db ends with:\n    opened" in shop.say("run", "--", "false", code=1)


def test_a_watch_says_who_has_crashed(shop, cluster):
    with shop.watching() as output:
        output.expect("web | reached")
        os.kill(cluster.node(2)["pid"], signal.SIGKILL)
        output.expect("web crashed")


def test_errors_use_labels_but_quote_the_user_unchanged(cluster):
    cluster.do("up")
    assert "cannot run the command in db: node-2: " in cluster.run("exec", "db", "node-2").stderr
    cluster.do("stop", "web")
    assert "web is stopped\nStart it with: supervisor start web" in cluster.run("attach", "web").stderr
    assert "the state of web is stopped, not ready" in cluster.run("wait", "--node", "web", "--timeout", "100ms").stderr
