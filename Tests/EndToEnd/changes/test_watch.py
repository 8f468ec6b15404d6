"""`up --watch` applies each save."""

import shutil
import subprocess

import pytest
from edited import program
from eventually import eventually


def test_it_begins_with_what_is_out_of_date_and_applies_each_kind_of_save(running):
    running.write("server.py", program(2))
    with running.watching() as output:
        output.expect("server.py")
        output.expect(f"{running.cluster.directory};")
        running.wait_for_starts(output, 3, version=2)
        saves = {
            "words.py": lambda: running.write("words.py", "WORD = 'second'\n"),
            ".env": lambda: running.write("templates/node/.env", "COLOUR=blue\n"),
            "env.LEVEL": lambda: running.worker(env={"LEVEL": "debug"}),
        }
        for count, (name, save) in enumerate(saves.items(), 2):
            save()
            running.wait_for_starts(output, 3 * count, version=2)
            assert running.lines_with(output.text, "node-1 to node-3", name)
            output.expect("3 nodes ready", count)
        assert [running.seen(member)[0] for member in ("word", "COLOUR", "LEVEL")] == ["second", "blue", "debug"]
        pids = running.cluster.pids()
        running.configure(nodes=4)
        output.expect("added node-4")
        running.wait_for_starts(output, 13, version=2)
        assert running.cluster.pids()[:3] == pids and output.text.count("version 2") == 13


def test_a_wrong_file_leaves_the_nodes_running_until_the_next_save(project):
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        pids = project.cluster.pids()
        project.write("cluster.yaml", "nodes: [\n")
        output.expect("waiting for the next save")
        assert project.cluster.pids() == pids and "cluster.yaml:" in output.text
        project.worker(env={"LEVEL": "debug"})
        output.expect("env.LEVEL")
        eventually(lambda: project.seen("LEVEL") == ["debug"] * 3, "the next save is applied")


def test_it_leaves_what_a_second_terminal_has_done(project):
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        project.say("remove", 3)
        project.say("stop", 2)
        project.write("templates/node/server.conf", "two")
        project.wait_for_starts(output, 4)
        assert [node["state"] for node in project.cluster.status()["nodes"]] == ["ready", "stopped"]
        project.say("start", 2)
        assert project.seen("conf") == ["two", "two"]


@pytest.mark.parametrize("remove", [shutil.rmtree, lambda path: path.rename(path.with_name("old"))], ids=["rm", "mv"])
def test_it_outlasts_folders_that_go_and_come(project, remove):
    def build(version):
        project.write("out/dist/words.py", "WORD = ''\n")
        project.write("out/dist/server.py", program(version))

    build(1)
    project.worker(command=["sh", "-c", "exec python3 ../out/dist/server.py"])
    with project.watching() as output:
        output.expect("version 1", 3)
        pids = project.cluster.pids()
        remove(project.path("out"))
        output.expect("out/dist/server.py")
        assert project.cluster.pids() == pids
        for version in (2, 3):
            build(version)
            output.expect(f"version {version}", 3)
        shutil.rmtree(project.path("templates"))
        output.expect("templates/node")
        project.write("templates/node/server.conf", "two")
        eventually(lambda: project.seen("conf") == ["two"] * 3, "the template is back")


def test_a_module_that_was_missing_arrives(project):
    project.configure(restart={"policy": "never"})
    project.write("server.py", "import lib.later\n" + program(1))
    project.write("lib/other.py", "")
    with project.watching() as output:
        output.expect("ModuleNotFoundError")
        project.write("lib/later.py", "")
        output.expect("version 1", 3)


def test_a_file_that_the_nodes_write_causes_no_endless_loop_of_restarts(project):
    project.configure(nodes=1)
    project.worker(command=["sh", "-c", "exec python3 ../server.py ../state.json"])
    project.write("server.py", "import os\nopen('../state.json', 'w').write(str(os.getpid()))\n" + program(1))
    with project.watching() as output:
        output.expect("no longer restarting for state.json")
        project.write("server.py", program(2))
        output.expect("version 2")


def test_a_deleted_folder_is_named_and_not_made_again(project):
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        shutil.rmtree(project.path("node-3"))
        output.expect("node-3: its folder was deleted")
        project.write("server.py", program(2))
        project.wait_for_starts(output, 2, version=2)
        assert not project.path("node-3").exists()


def test_it_follows_the_project_to_another_place(project):
    with project.watching() as output:
        output.expect("version 1", 3)
        project.cluster.directory = project.cluster.directory.rename(project.cluster.directory.with_name("moved"))
        output.expect("the cluster has moved")
        project.write("server.py", program(2))
        output.expect("version 2", 3)


def test_a_build_runs_for_sources_but_not_for_what_is_ignored_or_written(project):
    script = "echo >> builds.txt; cp server.py words.py dist; test ! -e broken.c"
    project.configure(hooks={"build": ["sh", "-c", script]})
    project.worker(command=["sh", "-c", "exec 9> ../{{name}}.txt; exec python3 ../dist/server.py"])
    project.write("dist/.keep", "")
    project.write(".gitignore", "/notes/\n")
    project.write("broken.c", "")
    with project.watching() as output:
        output.expect("exit code 1")
        project.path("broken.c").unlink()
        output.expect("version 1", 3)
        builds = project.path("builds.txt").read_text()
        project.write("notes/idea.py", "")
        project.write("server.py", program(2))
        output.expect("version 2", 3)
        project.write("server.py", program(3))
        output.expect("version 3", 3)
        assert project.path("builds.txt").read_text() == builds + "\n\n"


@pytest.mark.guards_data
def test_a_save_during_the_build_is_not_lost(project):
    script = "cp server.py words.py dist; while test -e .hold; do touch .held; sleep 0.01; done"
    project.configure(hooks={"build": ["sh", "-c", script]})
    project.worker(command=["python3", "../dist/server.py"])
    project.write("dist/.keep", "")
    with project.watching() as output:
        output.expect("version 1", 3)
        project.write(".hold", "")
        project.write("server.py", program(2))
        eventually(project.path(".held").exists, "the build has read the sources")
        project.write("words.py", "WORD = 'second'\n")
        project.path(".hold").unlink()
        eventually(lambda: project.seen("word") == ["second"] * 3, "the second save arrives")


GO = """package main

import ("fmt"; "net"; "os")

func main() {
	listener, _ := net.Listen("tcp", "127.0.0.1:"+os.Getenv("PORT"))
	fmt.Println("version", version)
	for { listener.Accept() }
}
"""


def test_it_follows_go_run_through_a_checkout(project):
    project.configure(nodes=1)
    project.worker(command=["go", "run", ".."])
    project.write("go.mod", "module example\n\ngo 1.18\n")
    project.write("main.go", GO)
    project.git("init")
    for version in (1, 2):
        project.write("version.go", f"package main\n\nconst version = {version}\n")
        project.git("add", ".")
        project.git("commit", "-m", "a version")
    with project.watching() as output:
        output.expect("version 2")
        project.git("checkout", "HEAD~")
        output.expect("version.go")
        output.expect("version 1")


def test_it_keeps_the_variables_of_an_update_in_a_second_terminal(project, monkeypatch):
    project.worker(env={"LEVEL": "${MODE:-dev}"})
    monkeypatch.setenv("MODE", "test")
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        monkeypatch.setenv("MODE", "prod")
        project.say("up", "--update")
        output.expect("were updated from another shell")
        project.write("server.py", program(2))
        output.expect("version 2", 3)
        eventually(lambda: project.seen("LEVEL") == ["prod"] * 3, "the value has stayed")
        assert "env.LEVEL" not in output.text


def test_a_new_file_that_git_tracks_is_no_data_and_a_deleted_program_is_built(project):
    project.configure(hooks={"build": ["sh", "-c", "mkdir -p dist; cp server.py dist/; cat words.py *.txt > dist/words.py"]})
    project.worker(command=["python3", "../dist/server.py"])
    project.write("empty.txt", "")
    project.write(".gitignore", "dist\n")
    subprocess.run(["git", "init", "-q"], cwd=project.cluster.directory, check=True)
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        project.write("new.txt", "WORD = 'new'\n")
        subprocess.run(["git", "add", "new.txt"], cwd=project.cluster.directory, check=True)
        eventually(lambda: project.seen("word") == ["new"] * 3, "it is built")
        project.path("dist").rename(project.cluster.directory.parent / "cleaned")
        eventually(project.path("dist/words.py").exists, "the program is built again")


@pytest.mark.parametrize("is_deleted", [True, False])
def test_it_says_why_the_cluster_has_ended(project, is_deleted):
    with project.watching() as output:
        project.wait_for_starts(output, 3)
        if is_deleted:
            project.path(".supervisor").rename(project.path("doomed"))
            shutil.rmtree(project.path("doomed"))
        else:
            project.say("down")
        output.expect(".supervisor was deleted" if is_deleted else "the cluster was taken down")


def test_it_begins_with_the_present_and_ends_with_the_last_words(running):
    running.say("down", "--keep")
    farewell = "import os, signal\nsignal.signal(signal.SIGTERM, lambda *_: (os.write(1, b'saved\\n'), os._exit(0)))\n"
    running.write("server.py", farewell + program(2))
    with running.watching() as output:
        output.expect("version 2", 3)
    assert "version 1" not in output.text and output.text.count("| saved") == 3


def test_a_healthy_node_is_heard_while_the_others_crash(project):
    project.write("app.py", "import no_such_module\n")
    project.configure(roles={"store": {}, "app": {"nodes": 2, "command": ["python3", "../app.py"]}})
    with project.watching() as output:
        output.expect("waiting for the next change")
        output.expect("store | version 1")
        with project.path("node-1/node.log").open("a") as log:
            log.write("a request\n")
        output.expect("store | a request")


def test_it_tells_of_a_failed_hook_and_of_a_killed_daemon(project):
    project.configure(hooks={"ready": ["false"]})
    with project.watching() as output:
        eventually(lambda: project.lines_with(output.text, "`ready`", "node-1", "exit code 1"), "the failure is shown")
        project.kill_daemon()
        output.expect("but the nodes are still running")


def test_a_save_starts_a_node_that_has_ended_by_itself(project):
    project.configure(nodes=1, restart={"policy": "on-failure"})
    project.write("server.py", "")
    with project.watching() as output:
        output.expect("node-1 exited")
        project.write("server.py", program(2))
        output.expect("version 2")


def test_the_mending_save_is_built_after_many_failures(project):
    project.configure(nodes=1, hooks={"build": ["sh", "-c", "! grep -q wrong parser.y"]})
    project.write("parser.y", "")
    with project.watching() as output:
        project.wait_for_starts(output, 1)
        for attempt in range(1, 7):
            project.write("parser.y", "wrong" * attempt)
            output.expect("exit code 1", attempt)
        project.write("parser.y", "right")
        output.expect("but did not change the program of any running node")


def test_a_tracked_file_that_a_node_has_open_for_writing_causes_no_build(project):
    project.configure(nodes=1, hooks={"build": "echo >> ../builds.txt"})
    project.worker(command=["sh", "-c", "exec 9>> ../dev.db; exec python3 ../server.py"])
    project.write("dev.db", "")
    project.git("init")
    project.git("add", "dev.db")
    with project.watching() as output:
        project.wait_for_starts(output, 1)
        project.write("dev.db", "a row")
        output.expect("ignoring changes to dev.db")
    assert project.path("../builds.txt").read_text() == "\n"
