"""No verb, edit or advice costs the data of a store. changes/test_week.py searches for further cases."""

import glob
import os
import re
import socket
import sys

import pytest
import yaml
from cluster import REPOSITORY
from control import Control
from eventually import eventually
from processes import kill

pytestmark = pytest.mark.guards_data

SERVER = {"command": "sleep 600", "health": {"check": "none"}}


def change(project, role, **keys):
    project.configure(roles=project.settings["roles"] | {role: project.settings["roles"].get(role, {}) | keys})


def rename(project, old, new):
    project.configure(roles=yaml.safe_load(re.sub(rf"\b{old}\b(?!\.)", new, yaml.safe_dump(project.settings["roles"], sort_keys=False))))


def is_intact(project):
    return project.path("node-1/rows").read_text() == "mine"


@pytest.fixture
def filled(project):
    project.write("seed.sh", "echo samples > ../node-1/rows\n")
    project.write(".env", "COLOUR=red\n")
    seed = {"job": "once", "command": "sh ../seed.sh", "after": ["db", "cache"], "env_file": ".env"}
    project.configure(worker={}, roles={"db": SERVER | {"keep_data": True}, "cache": SERVER | {"command": "sleep 700"}, "seed": seed})
    project.say("up")
    assert project.path("node-1/rows").read_text() == "samples\n"
    project.write("node-1/rows", "mine")
    return project


def test_marked_data_and_its_job_outlast_down_but_not_volumes(filled):
    assert "kept the folders of db and seed because of `keep_data`, and deleted the others" in filled.say("down")
    assert not filled.path("node-2").exists()
    filled.say("up")
    filled.say("down", "--volumes", "--keep", code=2)
    assert is_intact(filled)
    filled.say("down", "--volumes")
    assert filled.cluster.leftovers() == []
    assert "running the job `seed` for the first time" in filled.say("up")


def test_verbs_and_routes_refuse_to_delete_it(filled):
    assert "supervisor remove db --force" in filled.say("remove", 1, code=1)
    with Control(filled.cluster.directory) as control:
        assert [control.ask(*call)[0] for call in [("DELETE", "/v1/nodes/1"), ("POST", "/v1/reset")]] == [409, 409]
        assert control.ask("POST", "/v1/down")[1]["kept"] == ["node-1", "node-3"]
    eventually(lambda: not filled.cluster.processes(), "the daemon has exited")
    filled.say("remove", 1, code=1)
    assert is_intact(filled)
    filled.say("remove", 1, "--force")
    assert filled.cluster.processes() == []
    assert "supervisor start seed" in filled.say("up")


@pytest.mark.parametrize("roles", [{"db": SERVER}, {"other": SERVER | {"command": "tail -f /dev/null"}}], ids=["key", "role"])
def test_the_mark_holds_on_a_branch_without_it(filled, roles):
    own = filled.settings["roles"]
    filled.configure(roles=roles)
    for verb in "up --update", "down", "up", "down", "down":
        filled.say(*verb.split())
    filled.configure(roles=own)
    filled.say("up")
    assert is_intact(filled)
    change(filled, "db", keep_data=False)
    filled.say("down")
    assert filled.cluster.leftovers() == []


def test_a_new_mark_needs_no_update(filled):
    change(filled, "cache", keep_data=True)
    filled.say("down")
    assert filled.path("node-2").exists()


def test_with_a_misspelt_key_the_old_marks_hold_and_the_rest_can_be_undeleted(filled):
    filled.write("node-2/rows", "cached")
    own = filled.settings["roles"]
    change(filled, "cache", kep_data=True)
    filled.say("down")
    assert is_intact(filled)
    filled.configure(roles=own)
    filled.say("undelete")
    assert filled.path("node-2/rows").read_text() == "cached"


def test_a_role_without_any_file_is_renamed_too(project):
    project.path("data").mkdir()
    project.configure(worker={}, roles={"db": SERVER | {"directory": "data"}})
    project.say("up")
    rename(project, "db", "store")
    assert "the role db was renamed to store" in project.say("up", "--update")
    rename(project, "store", "third")
    change(project, "third", command="sleep 600 -- 1")
    said = project.say("up", "--update", code=1)
    assert "the role `store` is gone from cluster.yaml" in said and "should get the old data" in said
    assert len(project.cluster.pids()) == 1


def test_a_role_is_renamed_once_it_keeps_its_host_name(project):
    roles = {"db": SERVER | {"keep_data": True}, "web": SERVER | {"command": "sleep 700"}}
    project.configure(hosts="separate", worker={"hostname": "{{role}}-{{index}}"}, roles=roles)
    project.say("up")
    rename(project, "db", "store")
    assert 'set `hostname: "db-{{index}}"` in the role `store`' in project.say("up", "--update", code=1)
    change(project, "store", hostname="db-{{index}}")
    assert "`down`" not in project.say("up", "--update"), "no role will move at the next `down`"
    assert [node["role"] for node in project.cluster.status()["nodes"]] == ["store", "web"]


def test_only_the_roles_that_down_deletes_are_said_to_move(project):
    web = SERVER | {"command": "sleep 700"}
    project.configure(worker={}, roles={"db": SERVER | {"keep_data": True}, "web": web})
    project.say("up")
    project.configure(roles={"cache": SERVER | {"command": "sleep 800"}} | project.settings["roles"])
    notes = [line for line in project.say("up", "--update").splitlines() if "`down`" in line]
    old_port = project.cluster.node(2)["port"]
    moves = [set(re.findall(r"\b(?:cache|db|web|\d+)\b", note)) - {str(old_port)} for note in notes]
    project.say("down")
    project.say("up")
    assert moves == [{"web", str(node["port"])} for node in project.cluster.status()["nodes"] if node["role"] == "web"]


def test_folders_that_were_set_aside_are_not_seeded_again(filled):
    for verb in "remove all --keep", "down", "up", "up --update":
        filled.say(*verb.split())
    assert is_intact(filled)


def test_a_failed_job_on_request_neither_runs_nor_fails_up(filled):
    change(filled, "task", job="once", nodes=0, command="echo >> runs; false")
    filled.say("add", "task", code=1)
    for verb in "up --update", "start all", "restart all":
        filled.say(*verb.split())
    assert filled.path("node-4/runs").read_text() == "\n"


def test_a_renamed_role_with_another_command_does_not_start_empty(filled):
    rename(filled, "db", "store")
    change(filled, "store", command="sleep 800")
    assert set(re.findall(r"/\S*/node-\d", filled.say("up", "--update", code=1))) == {str(filled.path("node-1"))}
    change(filled, "store", **SERVER)
    filled.say("up", "--update")
    assert (filled.cluster.do("exec", "store", "cat", "rows"), len(filled.cluster.pids())) == ("mine", 3)


def test_data_that_is_written_only_at_the_stop_is_not_left_behind(project):
    command = "trap 'echo mine > dump; exit' TERM; touch ../$PORT.pid; sleep 600 & wait"
    project.configure(roles={"db": {"command": command, "health": {"ready": "test -e ../$PORT.pid"}}})
    project.say("up")
    project.path("data").mkdir()
    change(project, "db", directory="data")
    assert "but its data (dump) is still in" in project.say("up", "--update", code=1)
    project.path("node-1/dump").rename(project.path("data/dump"))
    project.say("up")


@pytest.mark.parametrize("entries", [["none:data"], ["other:data:link"], ["none:logs"]], ids=str)
def test_data_behind_a_link_is_not_left_behind(project, entries):
    project.configure(worker={}, roles={"db": SERVER | {"keep_data": True, "template": ["store:data:link", "lib:lib:link"]}})
    project.write("lib/words.py", "WORD = 1\n")
    project.say("up")
    project.write("node-1/data/rows", "mine")
    pids = project.cluster.pids()
    change(project, "db", template=entries)
    assert "store/rows" in project.say("up", "--update", code=1)
    assert project.cluster.pids() == pids
    project.path("store").rename(project.path("other"))
    project.say("up", "--update")


def test_a_server_gets_the_code_that_a_job_has_generated(project):
    project.write("words.in", "WORD = 1\n")
    generate = {"job": "always", "command": "sleep 0.5; cp ../words.in ../words.py", "sources": ["words.in"]}
    project.configure(roles={"generate": generate, "web": {"after": "generate"}})
    project.say("up")
    project.write("words.in", "WORD = 22\n")
    project.say("up", "--update")
    assert '"word": 22' in project.path("node-2/seen.json").read_text()


def test_up_does_not_deny_what_it_has_applied(filled):
    filled.say("stop", "cache")
    change(filled, "cache", command="sleep 800")
    assert "supervisor up --update" not in filled.say("up")
    assert filled.cluster.status()["unapplied_configuration"] is None


@pytest.mark.parametrize("has_daemon", [True, False])
def test_a_copy_on_separate_hosts_reaches_no_real_node_and_names_other_servers(shop, has_daemon):
    published, outside = shop.cluster.port(50), shop.cluster.outsider_port()
    shop.configure(roles={"web": {}, "db": {"nodes": 0, "port": 6379, "publish": [f"{published}:6379"]}})
    shop.say("up")
    shop.say("add", "db")
    shop.write("dial.py", f"import socket\nfor port in {published}, {outside}: print(socket.socket().connect_ex(('127.0.0.1', port)))")
    change(shop, "dial", job="always", command="python3 dial.py")
    if not has_daemon:
        shop.kill_daemon()
    with socket.create_server(("127.0.0.1", outside)):
        result = shop.cluster.run("run", "--", "sh", "-c", 'cat "$SUPERVISOR_CLUSTER/node-2/node.log"')
    assert result.stdout.split() == ["111", "111"]
    assert str(published) in result.stderr and f"localhost:{published}" not in result.stderr
    assert f"localhost:{outside}" in result.stderr


def test_a_copy_names_the_files_of_a_running_server(shop):
    shop.configure(roles={"db": {"command": "exec 9>> app.db; exec python3 service.py"}})
    shop.say("up")
    assert f"node-1 of your cluster is writing {shop.path('app.db')}" in shop.say("run", "--", "true")


def psql(shop, role, statement):
    return shop.cluster.do("exec", role, "psql", "-h", "localhost", "-U", "app", "shop", "-Atc", statement)


@pytest.fixture
def postgresql(shop, monkeypatch):
    """The role of the guide, with its name."""
    monkeypatch.setenv("PATH", ":".join([os.path.dirname(sys.executable), os.environ["PATH"], *glob.glob("/usr/lib/postgresql/*/bin")]))
    # PostgreSQL runs as another user, who has to pass through pytest's private folders.
    for folder in shop.path("node-1").parents:
        if "pytest-of-" in str(folder):
            folder.chmod(folder.stat().st_mode | 0o001)
    return yaml_of_guide("### PostgreSQL")


def yaml_of_guide(heading):
    block = (REPOSITORY / "docs/guide/from-compose.md").read_text().partition(heading)[2].split("```")[1]
    return yaml.safe_load(block.removeprefix("yaml"))


ALEMBIC_ENV = """\
from alembic import context
from sqlalchemy import create_engine
with create_engine("postgresql+pg8000://app@db/shop").begin() as connection:
    context.configure(connection=connection)
    context.run_migrations()
"""


def revision(number, statement):
    earlier = repr(str(number - 1)) if number > 1 else None
    return f"from alembic import op\nrevision, down_revision = '{number}', {earlier}\ndef upgrade(): op.execute({statement!r})\n"


@pytest.mark.long
def test_the_jobs_of_the_guide_apply_a_pulled_migration_and_keep_a_row(shop, postgresql):
    shop.write("alembic.ini", "[alembic]\nscript_location = migrations\n")
    shop.write("migrations/env.py", ALEMBIC_ENV)
    shop.write("migrations/versions/1.py", revision(1, "create table orders (item text)"))
    shop.write(".env", "LOG_LEVEL=info\n")
    shop.configure(worker={"env_file": ".env"}, roles=postgresql | yaml_of_guide("## Migrations and seeds"))
    shop.say("up")
    psql(shop, "db", "insert into orders values ('mine')")
    edits = [
        lambda: shop.write(".env", "LOG_LEVEL=debug\n"),
        lambda: shop.configure(sources=["*.py"]),
        lambda: rename(shop, "seed", "samples"),
    ]
    for edit in edits:
        edit()
        for verb in "up --update", "restart all", "down", "up":
            shop.say(*verb.split())
    shop.write("migrations/versions/2.py", revision(2, "alter table orders add price int default 7"))
    shop.say("up")
    assert psql(shop, "db", "select * from orders") == "sample|7\nmine|7\n"


@pytest.mark.long
def test_a_row_in_the_postgresql_of_the_guide_survives_everything(shop, postgresql):
    seed = {"job": "once", "after": "db", "command": "psql -h db -U app shop -c 'drop table if exists t; create table t (a int)'"}
    shop.configure(worker={}, roles=postgresql | {"seed": seed})
    shop.say("up")
    psql(shop, "db", "insert into t values (7)")
    shop.say("down")
    shop.say("up")
    rename(shop, "db", "store")
    shop.say("up", "--update")
    for roles in {"web": SERVER}, shop.settings["roles"]:
        shop.configure(roles=roles)
        for verb in "up --update", "down", "up":
            shop.say(*verb.split())
    shop.say("run", "--", "true")
    server = shop.path("node-1/pg/data/postmaster.pid").read_text().split()[0]
    eventually(lambda: kill(shop.cluster.processes()) or not shop.cluster.processes(), "all processes have exited")
    # PostgreSQL takes a zombie for a running server, and the machine's process 1 may be slow to reap it.
    eventually(lambda: not os.path.exists(f"/proc/{server}"), "the server has been reaped")
    shop.say("up")
    assert psql(shop, "store", "select * from t") == "7\n"
