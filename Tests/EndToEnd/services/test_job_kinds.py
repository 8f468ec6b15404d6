"""`job: once` runs only in the `up` that creates the cluster, and `job: always` at every `up`. changes/test_week.py searches for further cases.

JobRulesTests has the table of which command runs which job.
"""

import contextlib
import re
import shutil
import socket

import pytest
from control import Control
from eventually import eventually

pytestmark = pytest.mark.guards_data

SERVER = {"command": "sleep 600", "health": {"check": "none"}}
SEED = 'echo seed >> "$RUNS"; [ ! -e "$RUNS.fails" ] && echo samples > "$STORE/rows"\n'


class Shop:
    """A database, a migration, a seed and a web server. The programs note their starts outside the project."""

    def __init__(self, project):
        self.project, self.say, self.path = project, project.say, project.path
        self.journal = project.cluster.directory.parent / "runs"
        self.failure = self.journal.with_suffix(".fails")
        self.journal.touch()
        self.store = "node-1"
        self.roles = {
            "db": SERVER | {"keep_data": True},
            "migrate": {"job": "always", "command": 'echo migrate >> "$RUNS"', "after": "db"},
            "seed": {"job": "once", "command": "sh ../seed.sh", "after": "migrate"},
            "web": {"command": "sh ../web.sh", "health": {"ready": "test -e started"}, "after": "seed", "sources": ["web.sh"]},
        }
        project.write("seed.sh", SEED)
        project.write("web.sh", 'echo web >> "$RUNS"; touch started; exec sleep 600\n')
        self.save()

    def save(self):
        variables = {"RUNS": str(self.journal), "STORE": f"{self.project.cluster.directory}/{self.store}"}
        self.project.configure(worker={"env": variables}, template="none", roles=self.roles, allow_outside=str(self.journal))

    def change(self, role, **keys):
        self.roles[role] = {key: value for key, value in (self.roles.get(role, {}) | keys).items() if value is not None}
        self.save()

    def keep_data_in(self, folder):
        self.store = folder
        self.path(folder).mkdir(exist_ok=True)
        self.change("db", directory=folder)

    def runs(self):
        """Returns what has started since the last call."""
        words = self.journal.read_text().split() if self.journal.exists() else []
        self.journal.write_text("")
        return words

    def fill(self):
        self.say("up")
        assert self.runs() == ["migrate", "seed", "web"]
        self.project.write(f"{self.store}/rows", "mine")

    @property
    def rows(self):
        return self.path(f"{self.store}/rows").read_text().strip()

    def follow_advice(self, said):
        self.say(*re.search(r": supervisor (start .*)", said)[1].split())


@pytest.fixture
def shop(project):
    return Shop(project)


def test_no_edit_runs_the_seed_again_and_status_names_the_edit(shop):
    shop.fill()
    assert "supervisor start seed" not in shop.project.cluster.do("status")
    shop.project.write("seed.sh", SEED + "# second\n")
    assert "the job `seed` has been edited (changes to seed.sh)" in shop.project.cluster.do("status")
    shop.change("seed", command='sh ../seed.sh; echo new >> "$RUNS"', env={"LEVEL": "debug"})
    for verb in "up --update", "restart all", "restart all --update", "restart 1-4", "stop all", "start all", "down", "up":
        shop.say(*verb.split())
    assert "seed" not in shop.runs()
    seed = shop.project.cluster.node(3)
    assert (seed["job_kind"], seed["out_of_date"], seed["edited"][0]) == ("once", [], "command")
    shop.follow_advice(shop.project.cluster.do("status"))
    assert shop.runs() == ["migrate", "seed", "new"]
    assert "supervisor start seed" not in shop.project.cluster.do("status")


def test_restart_all_leaves_the_job_out_as_soon_as_the_file_says_once(shop):
    shop.change("seed", job="always")
    shop.fill()
    shop.change("seed", job="once")
    shop.say("restart", "all")
    shop.say("up", "--update")
    assert shop.rows == "mine"


@pytest.mark.parametrize("marked", [True, None])
def test_only_down_with_volumes_lets_the_seed_run_again(shop, marked):
    shop.change("db", keep_data=marked)
    shop.fill()
    shop.say("down")
    assert ("supervisor start seed" in shop.say("up")) == (not marked)
    assert shop.runs() == ["migrate", "web"]
    shop.say("down")
    shop.say("down", "--volumes")
    assert not shop.path(".supervisor").exists()
    shop.fill()


def test_an_up_that_has_made_no_nodes_has_not_created_the_cluster(shop):
    shop.change("db", command=["no-such-program"])
    shop.say("up", code=4)
    shop.change("db", command="sleep 600")
    shop.fill()


@pytest.mark.parametrize("verbs", [["start all"], ["down", "up"]], ids=str)
def test_a_failed_seed_and_the_later_roles_wait_until_it_is_named(shop, verbs):
    shop.failure.touch()
    shop.say("up", code=6)
    shop.failure.unlink()
    shop.project.write("node-1/rows", "mine")
    for verb in verbs:
        shop.project.cluster.run(*verb.split())
    assert (shop.rows, shop.project.cluster.node(3)["pending"]) == ("mine", True)
    assert "web" not in shop.runs()
    shop.follow_advice(shop.say("up", code=1))
    shop.say("wait")
    assert (shop.rows, shop.runs()) == ("samples", ["migrate", "seed", "web"])


def test_the_advice_to_go_on_without_a_failed_seed_works(shop):
    shop.failure.touch()
    shop.say("up", code=6)
    for command in re.search(r"without the job.*: (supervisor .*)", shop.say("up", code=1))[1].split(" && "):
        shop.say(*command.split()[1:])
    assert shop.runs().count("seed") == 1 and shop.project.cluster.node(4)["state"] == "ready"


@pytest.mark.parametrize("verb", ["up", "start migrate"])
def test_a_seed_that_the_first_up_has_not_reached_waits_too(shop, verb):
    shop.change("migrate", command='test ! -e "$RUNS.fails"')
    shop.failure.touch()
    shop.say("up", code=6)
    shop.failure.unlink()
    shop.project.write("node-1/rows", "mine")
    assert "supervisor start seed" in shop.say(*verb.split())
    shop.say("wait")
    assert (shop.runs(), shop.rows) == (["web"], "mine")


def test_a_seed_does_not_start_after_the_first_up_has_timed_out(shop):
    shop.change("migrate", command='while [ -e "$RUNS.fails" ]; do sleep 0.01; done')
    shop.failure.touch()
    said = shop.say("up", "--timeout", "2s", code=5)
    shop.failure.unlink()
    eventually(lambda: shop.project.cluster.node(2)["done"], "the migration has ended")
    assert shop.project.cluster.node(3)["state"] == "stopped"
    shop.follow_advice(said)
    assert shop.rows == "samples"


def test_a_kept_cache_does_not_hide_the_old_data_of_the_database(shop):
    shop.keep_data_in("data")
    shop.change("db", keep_data=None)
    shop.change("cache", **SERVER | {"command": "sleep 700", "keep_data": True})
    shop.project.write("data/rows", "mine")
    assert str(shop.path("data/rows")) in shop.say("up")
    assert (shop.runs(), shop.rows) == (["migrate", "web"], "mine")


@pytest.mark.parametrize("is_edited", [False, True])
def test_the_files_that_git_could_restore_are_not_taken_for_data(shop, is_edited):
    shop.change("db", directory=".", keep_data=None)
    shop.project.write("logo.png", "a picture")
    shop.project.git("init")
    shop.project.git("add", ".")
    if is_edited:
        shop.project.write("logo.png", "another picture")
    shop.say("up")
    assert ("seed" in shop.runs()) == (not is_edited)


def test_git_clean_leaves_kept_data_alone(shop):
    shop.fill()
    shop.say("down")
    shop.project.git("init")
    shop.project.git("clean", "-fd")
    assert shop.rows == "mine"


def test_a_replaced_database_is_told_of_its_seed_and_the_old_one_is_not(shop):
    shop.fill()
    shop.say("remove", 1, "--force")
    for _ in range(2):
        assert "supervisor start seed" in shop.say("up")
    assert "skipped" in shop.project.cluster.do("status")
    shop.say("start", "seed")
    shop.say("undelete")
    assert "supervisor start seed" not in shop.say("up")
    assert shop.rows == "mine"


def test_a_renamed_database_has_its_seed_until_it_is_replaced(shop):
    shop.change("db", keep_data=None)
    shop.fill()
    shop.roles["store"] = shop.roles.pop("db")
    shop.change("migrate", after="store")
    assert "supervisor start seed" not in shop.say("up", "--update")
    shop.change("cache", **SERVER)
    assert "supervisor start seed" not in shop.say("up", "--update")
    shop.say("remove", "store")
    for _ in range(2):
        assert "supervisor start seed" in shop.say("up")


def test_a_copy_runs_the_seed_also_after_a_reset_but_a_real_reset_does_not(shop):
    shop.change("db", keep_data=None)
    shop.change("seed", command="echo samples > ../node-1/rows")
    shop.say("up")
    reset = 'cd "$SUPERVISOR_CLUSTER"; cat node-1/rows; curl -sfo /dev/null --unix-socket "$SUPERVISOR_SOCKET" -X POST localhost/v1/reset; cat node-1/rows'
    assert shop.project.cluster.do("run", "--", "sh", "-ec", reset) == "samples\n" * 2
    with Control(shop.project.cluster.directory) as control:
        assert control.ask("POST", "/v1/reset")[0] == 200
    assert not shop.path("node-1/rows").exists()


@pytest.mark.parametrize("ending", ["", "; true"], ids=["shown", "hidden"])
@pytest.mark.parametrize("keys", [{}, {"wire": "off"}, {"hosts": "separate"}], ids=str)
def test_a_seed_that_points_at_another_server_fails_until_it_is_named(shop, ending, keys):
    port = shop.project.cluster.outsider_port()
    shop.project.configure(**keys)
    shop.change("seed", command=f"python3 -c 'import socket; socket.create_connection((\"127.0.0.1\", {port}))'{ending}")
    with socket.create_server(("127.0.0.1", port)) as server:
        server.setblocking(False)
        said = shop.say("up", code=6)
        assert f"localhost:{port}" in said and "web" not in shop.runs()
        with pytest.raises(BlockingIOError):
            server.accept()
        shop.follow_advice(said)
        server.accept()[0].close()


def test_a_seed_reaches_its_own_nodes_but_no_socket_beside_them(shop):
    dial = "python3 -c 'import socket, sys; print(socket.socket(socket.AF_UNIX).connect_ex(sys.argv[1]))'"
    serve = "import socket, time; s = socket.socket(socket.AF_UNIX); s.bind('db.sock'); s.listen(); time.sleep(600)"
    shop.change("db", command=["python3", "-c", serve], health={"ready": "test -S db.sock"})
    shop.change("seed", command=f"{dial} ../node-1/db.sock; {dial} ../other.sock")
    with socket.socket(socket.AF_UNIX) as other, contextlib.chdir(shop.project.cluster.directory):
        other.bind("other.sock")
        other.listen()
        shop.say("up", code=6)
    assert shop.path("node-3/node.log").read_text().split() == ["0", "111"]


@pytest.mark.parametrize("file", ["app.db", "../other/app.db"])
def test_a_seed_changes_no_file_outside_the_nodes(shop, file):
    shop.project.write(file, "mine")
    shop.change("seed", command=f"echo samples > {file}", directory=".")
    said = shop.say("up", code=6)
    assert shop.path(file).read_text() == "mine"
    shop.follow_advice(said)
    assert shop.path(file).read_text() == "samples\n"
    assert not list(shop.path(".supervisor").glob("seal.*"))


def test_job_true_is_refused_and_down_still_works(shop):
    shop.fill()
    shop.change("seed", job=True)
    said = shop.say("up", "--update", code=4)
    assert "`once`" in said and "`always`" in said
    shop.say("down")
    assert (shop.runs(), shop.rows, shop.project.cluster.processes()) == ([], "mine", [])


def test_a_new_job_does_not_run_on_an_old_store_until_it_is_named(shop):
    shop.fill()
    shop.change("more", job="once", command='echo more >> "$RUNS"')
    said = shop.say("up")
    assert shop.runs() == ["migrate"]
    shop.follow_advice(said)
    assert shop.runs() == ["more"]


@pytest.mark.parametrize(
    ("folder", "keys"),
    [
        ("data", {"directory": "data"}),
        (".", {"directory": "."}),
        ("data", {"command": "env DIR=../data sleep 600"}),
        ("data/node-1", {"env": {"DIR": "../data/{{name}}"}}),
    ],
    ids=["directory", "project", "argument", "variable"],
)
def test_data_outside_the_folder_of_the_node_is_not_seeded(shop, folder, keys):
    shop.store = folder
    shop.path(folder).mkdir(exist_ok=True, parents=True)
    shop.change("db", keep_data=None, **keys)
    shop.project.write(f"{folder}/rows", "mine")
    assert "the temporary cluster does not run the job `seed`" in shop.say("run", "--", "true")
    said = shop.say("up")
    assert f"because db may already have data, such as {shop.path(folder) / 'rows'}" in said
    assert shop.rows == "mine"
    shop.follow_advice(said)
    assert shop.rows == "samples"


@pytest.mark.parametrize("place", ["script", "settings", "template", "executable"])
def test_data_that_only_another_file_leads_to_is_not_seeded(shop, place):
    shop.store = "data"
    shop.path("data").mkdir()
    shop.project.write("start.sh", "DIR=../data; exec sleep 600\n")
    shop.project.write("db.conf", f"dir {shop.path('data')}\n")
    shop.project.write("database/db.conf.template", "dir ../data/{{name}}\n")
    keys = {
        "script": {"command": "sh ../start.sh"},
        "settings": {"command": "env SETTINGS=../db.conf sleep 600"},
        "template": {"template": "database"},
        "executable": {"directory": "data"},
    }
    shop.change("db", keep_data=None, **keys[place])
    shop.project.write("data/rows", "mine")
    shop.path("data/rows").chmod(0o777 if place == "executable" else 0o644)
    said = shop.say("up")
    assert str(shop.path("data/rows")) in said and "supervisor start seed" in said
    assert shop.rows == "mine"


def test_a_server_that_becomes_a_job_stops_and_does_not_run(shop):
    shop.change("task", **SERVER | {"command": 'echo task >> "$RUNS"; exec sleep 700', "after": "web"})
    shop.say("up")
    eventually(lambda: "task" in shop.runs(), "the server has started")
    shop.change("task", job="once", health=None)
    shop.say("up", "--update")
    assert (shop.runs(), shop.project.cluster.node(5)["pid"]) == (["migrate"], None)


def test_a_seed_that_ends_without_a_daemon_is_not_repeated(shop):
    shop.change("seed", command='echo seed >> "$RUNS"; while [ -e "$RUNS.fails" ]; do sleep 0.01; done')
    shop.failure.touch()
    shop.say("up", "--no-wait")
    eventually(lambda: "seed" in shop.runs(), "the seed has begun")
    pid = shop.project.cluster.node(3)["pid"]
    shop.project.kill_daemon()
    shop.failure.unlink()
    eventually(lambda: pid not in shop.project.cluster.processes(), "the seed has ended")
    assert "supervisor start seed" in shop.say("up", code=1)
    assert shop.runs() == ["migrate"]


def test_jobs_wait_for_a_new_store_that_needs_the_hook_adding(shop):
    shop.project.configure(hooks={"adding": "true"})
    shop.change("db", command="touch open; exec sleep 600", health={"ready": "test -e open"})
    shop.change("migrate", command='test -e "$STORE/open" && echo migrate >> "$RUNS"')
    shop.fill()
    shop.say("down", "--keep")
    shutil.rmtree(shop.path("node-1"))
    shop.say("up")
    assert shop.runs() == ["migrate", "web"]


@pytest.mark.parametrize(
    ("verb", "runs"),
    [
        ("up", ["migrate"]),
        ("restart web --update", ["migrate", "web"]),
        ("restart web --update --rolling", ["migrate", "web"]),
        ("restart db --update", []),
        ("start web --update", []),
    ],
)
def test_when_a_migration_runs(shop, verb, runs):
    shop.fill()
    shop.say(*verb.split())
    eventually(lambda: len(shop.journal.read_text().split()) >= len(runs), "the programs have started")
    assert shop.runs() == runs


def test_an_update_ends_although_the_migration_changes_a_source_at_each_run(shop):
    shop.change("migrate", command='echo migrate >> "$RUNS"; echo $$ >> ../schema.py')
    shop.change("web", sources=["schema.py"], command="echo $$ >> ../schema.py; touch started; exec sleep 600")
    shop.say("up")
    shop.runs()
    shop.say("up", "--update")
    assert shop.runs().count("migrate") in (1, 2)


def test_a_save_runs_the_migration_only_before_a_later_role(shop):
    shop.change("other", command="sh ../other.sh", health={"check": "none"})
    shop.project.write("other.sh", "echo first; exec sleep 700\n")
    with shop.project.watching() as output:
        eventually(lambda: shop.journal.exists() and "web" in shop.journal.read_text(), "the cluster is up")
        output.expect("first")
        shop.runs()
        shop.project.write("seed.sh", SEED + "# second\n")
        shop.project.write("other.sh", "echo second; exec sleep 700\n")
        output.expect("second")
        assert shop.runs() == []
        shop.project.write("web.sh", 'echo web >> "$RUNS"; echo third; exec sleep 600\n')
        output.expect("third")
        assert shop.runs() == ["migrate", "web"]


def test_down_says_so_if_it_has_kept_all_folders(shop):
    shop.change("web", keep_data=True)
    shop.fill()
    assert "kept all folders, because of `keep_data`" in shop.say("down")


def test_run_with_a_role_for_a_command_points_to_exec(shop):
    assert "supervisor exec migrate ls -l" in shop.say("run", "migrate", "ls", "-l", code=127)
