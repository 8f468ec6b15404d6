"""After a `down` that keeps only some nodes, no hook overwrites their data, and the new nodes have their files."""

import re
import shlex
import socket

import pytest

pytestmark = pytest.mark.guards_data

SERVER = {"command": "sleep 600", "health": {"check": "none"}}
DB = SERVER | {"keep_data": True}
WEB = SERVER | {"command": "sleep 700", "after": "db", "hooks": {"ready": "echo samples on {{port}} > ../node-1/rows"}}


@pytest.fixture
def filled(project):
    project.configure(worker={}, roles={"db": DB, "web": WEB})
    project.say("up")
    project.write("node-1/rows", "mine")
    project.say("down")
    return project


def rows(project):
    return project.path("node-1/rows").read_text().strip()


def test_the_hook_of_a_role_does_not_run_again_but_its_advice_works(filled):
    said = filled.say("up")
    assert rows(filled) == "mine"
    filled.say(*shlex.split(re.search(r"anyway, type: supervisor (exec .*)", said)[1]))
    assert rows(filled) == f"samples on {filled.cluster.port(2)}"


def test_neither_a_branch_nor_a_rename_nor_a_lost_state_runs_the_hook(filled):
    filled.configure(roles={"db": DB})
    filled.say("up")
    filled.configure(roles={"db": DB, "site": WEB})
    filled.say("up", "--update")
    filled.say("down")
    filled.path(".supervisor/state.json").unlink()
    filled.say("up", "--recover")
    assert rows(filled) == "mine"


def test_the_hook_runs_again_only_after_down_with_volumes(filled):
    filled.configure(roles={"db": DB, "more": WEB | {"command": "sleep 800", "after": []}})
    assert "supervisor exec more" in filled.say("up")
    assert rows(filled) == "mine"
    filled.say("down", "--volumes")
    filled.configure(roles={"db": DB, "web": WEB})
    filled.say("up")
    assert rows(filled).startswith("samples")


@pytest.mark.parametrize(("db", "verb"), [(SERVER, "down"), (DB, "down --volumes")])
def test_the_hook_does_not_run_over_the_data_in_a_directory(project, db, verb):
    project.path("data").mkdir()
    project.configure(worker={}, hooks={"ready": "echo samples > rows"}, roles={"db": db | {"directory": "data"}})
    project.say("up")
    project.write("data/rows", project.path("data/rows").read_text() + "mine")
    project.say(*verb.split())
    assert "supervisor exec db" in project.say("up")
    assert project.path("data/rows").read_text() == "samples\nmine"


@pytest.mark.parametrize("db", [DB, SERVER])
def test_the_hook_of_the_cluster_does_not_run_over_a_folder_that_is_taken_back(project, db):
    project.configure(worker={}, hooks={"ready": "echo samples > rows"}, roles={"db": db})
    project.say("up")
    project.write("node-1/rows", "mine")
    project.say("remove", 1, "--keep")
    project.say("down")
    said = project.say("up")
    assert rows(project) == "mine"
    project.say(*shlex.split(re.search(r"supervisor (exec .*)", said)[1]))
    assert rows(project) == "samples"


@pytest.mark.parametrize("db", [DB, SERVER])
def test_a_hook_that_has_failed_runs_again_unless_data_is_kept(project, db):
    project.configure(worker={}, roles={"db": db, "web": WEB | {"hooks": {"ready": "test -e ../open && touch seeded"}}})
    project.say("up", code=1)
    project.write("open", "")
    assert ("supervisor exec web" in project.say("up")) == (db is DB)
    assert project.path("node-2/seeded").exists() == (db is SERVER)


def follow_advice_to_open(project, said):
    entry = re.search(r'add "?(\S+?)"? to `allow_outside`', said)[1]
    project.configure(allow_outside=[entry])
    project.say("up", "--update")


@pytest.mark.parametrize("ending", ["", "; true"], ids=["shown", "hidden"])
@pytest.mark.parametrize("keys", [{}, {"wire": "off"}], ids=str)
def test_a_hook_that_runs_again_reaches_no_other_server(project, ending, keys):
    port = project.cluster.outsider_port()
    dial = f"python3 -c 'import socket; socket.create_connection((\"127.0.0.1\", {port}))'{ending}"
    project.configure(worker={}, roles={"web": SERVER | {"hooks": {"ready": dial}}}, **keys)
    with socket.create_server(("127.0.0.1", port)) as server:
        server.setblocking(False)
        project.say("up")
        server.accept()[0].close()
        project.say("down")
        said = project.say("up", code=1)
        with pytest.raises(BlockingIOError):
            server.accept()
        follow_advice_to_open(project, said)
        server.accept()[0].close()


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_hook_that_runs_again_changes_no_file_of_the_project(project, is_deleted):
    project.configure(worker={}, hooks={"ready": "echo samples > ../data/rows"}, roles={"web": SERVER})
    project.path("data").mkdir()
    project.say("up")
    project.write("data/rows", "mine")
    project.say("down")
    said = project.say("up", code=1)
    assert project.path("data/rows").read_text() == "mine"
    if is_deleted:
        project.path("data/rows").unlink()
        said = project.say("up", code=1)
    follow_advice_to_open(project, said)
    assert project.path("data/rows").read_text() == "samples\n"
    assert not list(project.path(".supervisor").glob("seal.*"))


@pytest.mark.parametrize("has_ids", [False, True])
def test_new_nodes_get_the_files_of_setup_back(project, has_ids):
    hooks = {"setup": 'for node in node-*; do echo "$node $$" > "$node/key"; done'}
    if has_ids:
        hooks["init"] = "echo id$$ | tee id"
        project.write("templates/node/me.template", "{{id}}")
    project.configure(worker={}, hooks=hooks, roles={"db": DB, "web": SERVER | {"command": "cat key && exec sleep 700", "nodes": 2}})

    def files():
        names = ["key"] + ["id", "me"] * has_ids
        return [project.path(f"node-{number}/{name}").read_text() for number in (1, 2, 3) for name in names]

    project.say("up")
    before = files()
    for _ in range(2):
        project.write("node-2/cache", "old")
        project.say("down")
        assert "`setup`" not in project.say("up")
        assert files() == before
        assert not project.path("node-2/cache").exists()
    project.say("down")
    project.say("down", "--volumes")
    assert project.cluster.leftovers() == []


def test_up_says_when_the_files_of_setup_are_gone(project):
    project.configure(worker={}, hooks={"setup": "touch node-2/key"}, roles={"db": DB, "web": SERVER | {"command": "sleep 700"}})
    project.say("up")
    project.say("remove", 2)
    assert "web will not have the files that the hook `setup` created" in project.say("up")
