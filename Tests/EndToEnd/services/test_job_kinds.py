"""`job: once` runs only on a new store, and `job: always` at every `up`. changes/test_week.py searches for further cases."""

import os
import re
import shutil

import pytest
from control import Control
from eventually import eventually
from processes import kill

pytestmark = pytest.mark.guards_data

SERVER = {"command": "sleep 600", "health": {"check": "none"}}
SEED = 'echo seed >> "$RUNS"; [ ! -e "$RUNS.fails" ] && echo samples > "$STORE/rows"\n'


class Shop:
    """A database, a migration, a seed and a web server. The programs note their starts outside the project."""

    def __init__(self, project):
        self.project, self.say, self.path = project, project.say, project.path
        self.journal = project.cluster.directory.parent / "runs"
        self.failure = self.journal.with_suffix(".fails")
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
    assert "edited" not in shop.project.cluster.do("status")
    shop.project.write("seed.sh", SEED + "# second\n")
    assert "the job `seed` has been edited (changes to seed.sh)" in shop.project.cluster.do("status")
    shop.change("seed", command='sh ../seed.sh; echo new >> "$RUNS"', env={"LEVEL": "debug"})
    for verb in "up --update", "restart all", "restart all --update", "stop all", "start all", "down", "up":
        shop.say(*verb.split())
    assert "seed" not in shop.runs()
    seed = shop.project.cluster.node(3)
    assert (seed["job_kind"], seed["out_of_date"], seed["edited"][0]) == ("once", [], "command")
    shop.follow_advice(shop.project.cluster.do("status"))
    assert shop.runs() == ["migrate", "seed", "new"]
    assert "edited" not in shop.project.cluster.do("status")


def test_restart_all_leaves_the_job_out_as_soon_as_the_file_says_once(shop):
    shop.change("seed", job=True)
    shop.fill()
    shop.change("seed", job="once")
    shop.say("restart", "all")
    shop.say("up", "--update")
    assert shop.rows == "mine"


@pytest.mark.parametrize("verb", ["up", "start all"])
def test_the_seed_runs_until_it_has_succeeded(shop, verb):
    shop.failure.touch()
    shop.say("up", code=6)
    shop.say("down")
    shop.roles = {{"seed": "samples"}.get(name, name): role for name, role in shop.roles.items()}
    shop.change("web", after="samples")
    shop.say("up", code=6)
    assert shop.project.cluster.node(3)["pending"]
    shop.failure.unlink()
    shop.say(*verb.split())
    assert shop.rows == "samples"
    assert not shop.path("node-1/.supervisor-pending-jobs").exists()


def test_a_requested_run_that_fails_is_not_repeated(shop):
    shop.fill()
    shop.failure.touch()
    shop.say("start", "seed", code=1)
    shop.failure.unlink()
    shop.say("start", "all")
    shop.say("down")
    assert "not running the job `seed`, because db has run before" in shop.say("up")
    assert shop.rows == "mine"
    assert "skipped" in shop.project.cluster.do("status")


def test_a_new_store_gets_the_seed_again(shop):
    shop.fill()
    shop.say("remove", 1, "--force")
    assert "running the job `seed` again, because db starts with a new folder" in shop.say("add", "db")
    eventually(lambda: shop.project.cluster.node(3)["done"], "the seed is done")
    assert (shop.runs(), shop.rows) == (["migrate", "seed"], "samples")


def test_a_new_job_does_not_run_on_an_old_store_until_it_is_named(shop):
    shop.fill()
    shop.change("more", job="once", command='echo more >> "$RUNS"')
    said = shop.say("up")
    assert shop.runs() == ["migrate"]
    shop.follow_advice(said)
    assert shop.runs() == ["more"]


@pytest.mark.parametrize("way", ["replace", "overlay", "directory"])
def test_a_backup_is_not_seeded_although_the_store_before_it_still_needed_the_seed(shop, tmp_path, way):
    if way == "directory":
        shop.keep_data_in("data")
    shop.fill()
    shop.say("down")
    shutil.copytree(shop.path(shop.store), tmp_path / "backup")
    shop.say("down", "--volumes")
    shop.path("data/rows").unlink(missing_ok=True)
    shop.failure.touch()
    shop.say("up", code=6)
    shop.say("down")
    shop.failure.unlink()
    if way != "overlay":
        shutil.rmtree(shop.path(shop.store))
    shutil.copytree(tmp_path / "backup", shop.path(shop.store), dirs_exist_ok=True)
    if way != "directory":
        assert " up --recover" in shop.say("up", code=1)
        shop.say("down", "--keep")
    assert "not running the job `seed`" in shop.say("up", *["--recover"] * (way != "directory"))
    assert shop.rows == "mine"


def test_a_job_that_waits_looks_at_its_store_again(shop):
    shop.change("db", health={"ready": "test -e ../open"})
    shop.say("up", "--no-wait")
    shop.path("node-1/.supervisor-pending-jobs").unlink()
    shop.project.write("node-1/rows", "mine")
    shop.project.write("open", "")
    shop.say("wait")
    assert (shop.runs(), shop.rows) == (["migrate", "web"], "mine")


def test_a_store_in_a_directory_finds_it_empty_and_keeps_its_need_through_down(shop):
    shop.keep_data_in("data")
    shop.change("db", keep_data=None, command='[ -e schema ] || { [ -z "$(ls -A)" ] && echo 1 > schema; }; exec sleep 600')
    shop.change("db", health={"ready": "test -s schema"})
    shop.failure.touch()
    shop.say("up", code=6)
    shop.say("down")
    shop.failure.unlink()
    shop.say("up")
    assert sorted(os.listdir(shop.path("data"))) == ["rows", "schema"]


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
    shop.fill()
    with Control(shop.project.cluster.directory) as control:
        assert control.ask("POST", "/v1/reset")[0] == 200
    assert "the temporary cluster does not run the job `seed`" in shop.say("run", "--", "true")
    shop.say("down")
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
    shop.fill()
    shop.path("data/rows").chmod(0o777 if place == "executable" else 0o644)
    shop.say("down")
    assert "not running the job `seed`" in shop.say("up")
    assert shop.rows == "mine"


def test_the_files_that_git_could_restore_are_not_taken_for_data(shop):
    shop.store = "."
    shop.change("db", directory=".", keep_data=None)
    shop.project.write("logo.png", "a picture")
    shop.project.git("init")
    shop.project.git("add", ".")
    shop.fill()
    shop.project.git("add", "rows")
    shop.project.write("rows", "mine, and newer")
    shop.say("down")
    shop.say("up")
    assert shop.rows == "mine, and newer"


def test_a_reset_and_a_copy_begin_with_the_seed(shop):
    shop.change("db", keep_data=None)
    shop.change("seed", command="echo samples > ../node-1/rows")
    shop.change("migrate", command="true")
    shop.project.write("web.sh", "touch started; exec sleep 600\n")
    shop.say("up")
    shop.project.write("node-1/rows", "mine")
    assert shop.project.cluster.do("run", "--", "sh", "-c", 'cat "$SUPERVISOR_CLUSTER/node-1/rows"') == "samples\n"
    with Control(shop.project.cluster.directory) as control:
        assert control.ask("POST", "/v1/reset")[0] == 200
    assert shop.rows == "samples"


def test_a_job_without_after_belongs_to_the_roles_with_keep_data(shop):
    shop.change("seed", after=None)
    shop.change("web", after=["migrate", "seed"])
    shop.say("up")
    shop.project.write("node-1/rows", "mine")
    assert "kept the folders of db, migrate and seed because of `keep_data`, and deleted the others" in shop.say("down")
    assert "the job `seed`" not in shop.say("up")
    assert shop.rows == "mine"
    shop.say("remove", 1, "--force")
    shop.say("up")
    assert shop.rows == "samples"


def test_a_server_that_becomes_a_job_stops_and_does_not_run(shop):
    shop.change("task", **SERVER | {"command": 'echo task >> "$RUNS"; exec sleep 700', "after": "web"})
    shop.say("up")
    eventually(lambda: "task" in shop.runs(), "the server has started")
    shop.change("task", job="once", health=None)
    shop.say("up", "--update")
    assert (shop.runs(), shop.project.cluster.node(5)["pid"]) == (["migrate"], None)


def test_a_seed_that_is_killed_with_the_daemon_runs_again(shop):
    shop.change("seed", command='echo seed >> "$RUNS"; while [ -e "$RUNS.fails" ]; do sleep 0.01; done')
    shop.failure.touch()
    shop.say("up", "--no-wait")
    eventually(lambda: "seed" in shop.runs(), "the seed has begun")
    eventually(lambda: kill(shop.project.cluster.processes()) or not shop.project.cluster.processes(), "all processes have exited")
    shop.failure.unlink()
    shop.say("up")
    assert shop.runs() == ["migrate", "seed", "web"]


def test_a_seed_that_ends_without_a_daemon_is_not_repeated(shop):
    shop.change("seed", command='echo seed >> "$RUNS"; while [ -e "$RUNS.fails" ]; do sleep 0.01; done')
    shop.failure.touch()
    shop.say("up", "--no-wait")
    eventually(lambda: "seed" in shop.runs(), "the seed has begun")
    pid = shop.project.cluster.node(3)["pid"]
    shop.project.kill_daemon()
    shop.failure.unlink()
    eventually(lambda: pid not in shop.project.cluster.processes(), "the seed has ended")
    assert "supervisor start seed" in shop.say("up")
    assert shop.runs() == ["migrate", "web"]


@pytest.mark.parametrize(("file", "marked"), [("app.db", None), ("rows", "web"), ("rows", "seed")])
def test_a_new_cache_does_not_make_the_seed_overwrite_another_store(shop, file, marked):
    shop.change("db", keep_data=None)
    shop.change("seed", command=f"echo samples > {file}", directory=".")
    if marked:
        shop.change(marked, keep_data=True)
    shop.say("up")
    assert shop.path(file).read_text() == "samples\n"
    shop.project.write(file, "mine")
    shop.say("down")
    assert "not running the job `seed`" in shop.say("up")
    assert shop.path(file).read_text() == "mine"


def test_jobs_wait_for_a_new_store_that_needs_the_hook_adding(shop):
    shop.project.configure(hooks={"adding": "true"})
    shop.change("db", command="touch open; exec sleep 600", health={"ready": "test -e open"})
    shop.change("migrate", command='test -e "$STORE/open" && echo migrate >> "$RUNS"')
    shop.fill()
    shop.say("down", "--keep")
    shutil.rmtree(shop.path("node-1"))
    shop.say("up")
    assert shop.runs() == ["migrate", "seed", "web"]


def test_a_role_that_has_waited_for_a_skipped_seed_still_waits_for_the_migration(shop):
    shop.failure.touch()
    shop.say("up", code=6)
    shop.path("node-1/.supervisor-pending-jobs").unlink()
    shop.say("up")
    started = re.findall(r"(migrate: done|web: started)", shop.project.cluster.do("events"))
    assert started == ["migrate: done", "migrate: done", "web: started"]


@pytest.mark.parametrize(
    ("verb", "runs"),
    [
        ("up", ["migrate"]),
        ("up --update", ["migrate"]),
        ("restart web --update", ["migrate", "web"]),
        ("restart web --update --rolling", ["migrate", "web"]),
        ("restart web", ["web"]),
        ("restart db --update", []),
        ("start web --update", []),
        ("add web", ["web"]),
    ],
)
def test_when_a_migration_runs(shop, verb, runs):
    shop.fill()
    shop.say(*verb.split())
    eventually(lambda: len(shop.journal.read_text().split()) >= len(runs), "the programs have started")
    assert shop.runs() == runs


def test_an_update_ends_although_the_migration_changes_a_source_at_each_run(shop):
    shop.change("migrate", command="echo $$ >> ../schema.py")
    shop.change("web", sources=["schema.py"], command="echo $$ >> ../schema.py; touch started; exec sleep 600")
    shop.say("up")
    assert shop.say("up", "--update").count("running the job `migrate`") <= 2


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


def test_job_true_beside_kept_data_is_told_of_the_alternatives_once(shop):
    shop.change("seed", job=True)
    (line,) = [line for line in shop.say("up").splitlines() if "`job: true`" in line]
    assert "`seed` has `job: true`, so it runs again whenever you edit it" in line and "`job: once`" in line and "`job: always`" in line
    assert "`job: true`" not in shop.say("up")


def test_a_plain_up_names_the_files_that_job_true_may_need(shop):
    shop.change("migrate", job=True)
    shop.fill()
    shop.say("down")
    shop.project.write("migrations/2.sql", "two")
    said = shop.say("up")
    assert "migrations/2.sql has changed; the supervisor cannot tell whether migrate uses it" in said
    assert "to `sources` in the role `migrate`" in said


def test_down_says_so_if_it_has_kept_all_folders(shop):
    shop.change("web", keep_data=True)
    shop.fill()
    assert "kept all folders, because of `keep_data`" in shop.say("down")


def test_recover_says_that_keep_data_protects_a_folder(shop):
    shop.fill()
    shop.say("down", "--keep")
    shutil.rmtree(shop.path(".supervisor"))
    said = shop.say("up", "--recover")
    assert "recovered node-1 (role db) with its data. Because of `keep_data`, `down` will not delete its folder" in said
    assert "recovered node-4 (role web) with its data. As usual, `down` deletes this data" in said


def test_a_job_is_offered_before_the_servers(shop):
    shop.change("migrate", job=True)
    shop.change("web", sources=None)
    shop.fill()
    shop.project.write("migrations/2.sql", "two")
    assert re.findall(r"supervisor restart (\w+)", shop.say("up", "--update"))[0] == "migrate"


def test_the_advice_for_the_servers_runs_no_job(shop):
    shop.change("migrate", job=True)
    shop.fill()
    shop.change("migrate", command='echo migrate >> "$RUNS"; true')
    shop.change("web", env={"LEVEL": "debug"})
    said = shop.say("start", "web")
    shop.say(*re.search(r"To restart only the nodes that are not jobs: supervisor (.*)", said)[1].split())
    assert shop.runs() == ["web"]


def test_run_with_a_role_for_a_command_points_to_exec(shop):
    assert "supervisor exec migrate ls -l" in shop.say("run", "migrate", "ls", "-l", code=127)


def test_another_word_is_refused(shop):
    shop.change("seed", job="twice")
    assert "roles.seed.job is 'twice'; expected once, always, true or false" in shop.say("up", code=4)
