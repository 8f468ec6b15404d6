"""A job runs to its end before the roles after it."""

import pytest
from eventually import eventually

pytestmark = pytest.mark.guards_data

MIGRATION = """\
import os, signal, socket, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
socket.create_connection(("db", 6379)).recv(99)
print("migrate", file=open("order.log", "a"))
while os.path.exists("hold.tmp"): time.sleep(0.01)
"""


@pytest.fixture(autouse=True)
def roles(shop):
    shop.write("migrate.py", MIGRATION)
    migrate = {"job": "always", "command": "python3 migrate.py", "after": "db"}
    web = {"command": "echo web >> order.log; exec python3 service.py db:6379", "after": "migrate"}
    shop.configure(roles={"db": {"port": 6379}, "migrate": migrate, "web": web})


def order(shop):
    """Returns what has started since the last call."""
    shop.path("order.log").touch()
    words = shop.path("order.log").read_text().split()
    shop.write("order.log", "")
    return words


def test_a_job_that_is_done_stays_done(shop):
    roles = shop.settings["roles"]
    shop.configure(roles=roles | {"migrate": roles["migrate"] | {"job": "once"}}, allow_outside=".")
    assert " done " in shop.cluster.do("up")
    assert order(shop) == ["migrate", "web"]
    shop.kill_daemon()
    for verb in ["up", "up --update", "wait --node all", "stop all", "start all", "down --keep", "up", "add web"]:
        shop.say(*verb.split())
    assert order(shop) == ["web"] * 3
    assert "crash" not in shop.cluster.do("events", "--json")


def test_a_failed_job_holds_back_the_later_roles_until_it_is_mended(shop):
    shop.write("migrate.py", "raise SystemExit('no such column')")
    said = shop.say("up", code=6)
    assert "the job migrate did not succeed (exit code 1)" in said and "no such column" in said
    assert (order(shop), shop.cluster.restarts()) == ([], 0)
    shop.write("migrate.py", MIGRATION)
    shop.say("up")
    assert order(shop) == ["migrate", "web"]


def test_a_job_that_exits_with_0_at_its_stop_signal_is_not_done(shop):
    shop.write("hold.tmp", "")
    shop.say("up", "--no-wait")
    eventually(lambda: shop.path("order.log").exists() and shop.path("order.log").read_text(), "the job runs")
    assert " running " in shop.cluster.do("status")
    shop.say("down", "--keep")
    shop.path("hold.tmp").unlink()
    shop.say("up")
    assert order(shop) == ["migrate", "migrate", "web"]


def test_a_job_gets_no_faults(shop):
    shop.say("up")
    assert "migrate is a job" in shop.say("partition", "migrate", code=1)
    shop.say("link", "db", "all", "--delay", "1ms")
    shop.say("partition", "db")
    assert shop.cluster.status()["mesh"]["faults"]["partition"] == [["node-1"], ["node-3"]]
    shop.say("start", "migrate")
    shop.say("kill", "all")
    assert shop.cluster.node(2)["done"]


def test_run_waits_for_the_job_and_takes_its_end_for_no_crash(shop):
    assert shop.cluster.do("run", "--fail-on-crash", "--", "printenv", "SUPERVISOR_NODES").count(":") == 2
    assert order(shop) == []


def test_a_role_that_ends_is_told_of_jobs(shop):
    shop.configure(roles={"seed": {"command": "echo seeded"}})
    assert "add `job: once` or `job: always` to the role seed" in shop.say("up", code=1)
