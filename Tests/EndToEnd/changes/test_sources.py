"""Which files a node depends on: those under `sources`, or a guess that names what it has left out."""

import os
import subprocess

import pytest
from edited import program
from eventually import eventually


def warning(project, **variables):
    """Runs an update that has to leave a restart to the user, and returns what it says."""
    update = project.update(**variables)
    assert update.restarted == {} and "supervisor restart" in update.said and not update.found_no_change
    return update.said


@pytest.mark.parametrize("has_git", [False, True])
def test_any_other_source_that_has_changed_is_named_until_a_restart(project, has_git):
    if has_git:
        project.git("init")
    project.write(".gitignore", "/notes\n")
    project.write("pages/old.txt", "")
    project.say("up")
    project.write("notes/idea.py", "")
    assert project.update().found_no_change
    project.write("pages/new.txt", "")
    project.path("pages/old.txt").unlink()
    for _ in range(2):
        said = warning(project)
        assert "pages/new.txt and pages/old.txt have changed" in said
        assert "`sources`" in said and "supervisor restart all" in said
    project.say("restart", "all")
    assert project.update().found_no_change_for_certain


def test_a_tracked_file_is_a_source_whatever_its_name_and_the_ignores(project):
    project.git("init")
    project.write("seed/first.db", "")
    project.git("add", "seed")
    project.write(".gitignore", "seed\n")
    project.say("up")
    project.write("seed/first.db", "edited")
    assert "seed/first.db" in warning(project)


def test_a_file_that_a_sparse_checkout_leaves_out_is_not_deleted(project):
    project.write("notes/todo.txt", "text")
    for words in ["init"], ["add", "."], ["commit", "-m", "first"], ["sparse-checkout", "set", "templates"]:
        project.git(*words)
    project.say("up")
    project.write("server.log", "This changes the folder around notes.")
    assert "todo.txt" not in project.say("up", "--update")


def test_the_ignores_of_a_repository_in_the_home_folder_hide_no_source(project):
    home = project.cluster.directory.parent
    subprocess.run(["git", "init", "-q", home], check=True)
    project.write("../.gitignore", "*\n")
    project.write("page.txt", "")
    project.say("up", HOME=str(home))
    project.write("page.txt", "edited")
    assert "page.txt" in warning(project, HOME=str(home))


def test_a_submodule_counts_with_the_files_that_it_tracks(project):
    project.git("init")
    project.write("lib/seed.db", "")
    for words in ["init"], ["add", "."], ["commit", "-m", "a seed"]:
        project.git("-C", "lib", *words)
    project.git("add", "lib")
    project.say("up")
    project.write("lib/seed.db", "edited")
    assert "lib/seed.db" in warning(project)


def test_a_tracked_file_that_has_become_a_folder_is_no_submodule(project):
    project.git("init")
    project.write("out", "")
    project.write(".gitignore", "ignored.txt\n")
    project.git("add", "out")
    project.say("up")
    project.path("out").unlink()
    project.write("out/ignored.txt", "")
    said = warning(project)
    assert "out" in said.split() and "ignored.txt" not in said


def test_a_folder_of_the_command_that_is_too_large_to_search_is_named(project):
    project.write("classes/deep/App.class", "")
    for number in range(10_000):
        project.path(f"classes/{number}.txt").touch()
    project.worker(command=["python3", "../server.py", "../classes"])
    project.say("up", 1)
    update = project.update(1)
    assert f"the large folder {project.path('classes')}" in update.said and not update.found_no_change


def test_sources_replace_the_guess_for_the_cluster_or_a_role(project):
    project.write("../lib/table.csv", "")
    project.configure(sources=["../lib", "!*.md", "typo"], roles={"app": {}, "store": {"sources": []}})
    project.say("up")
    project.write("words.py", "WORD = 'second'\n")
    project.write("../lib/README.md", "")
    restarted, said = project.update()
    assert restarted == {} and "words.py" not in said and "README.md" not in said
    assert '"typo" in `sources` matches no file' in said
    with project.watching() as output:
        output.expect("watching cluster.yaml, templates/node, ../lib and typo")
        app, store = project.cluster.pids()
        project.write("../lib/new/table.csv", "")
        output.expect("../lib/new/table.csv")
        eventually(lambda: project.cluster.node(1)["pid"] not in (app, None), "the app has a new process")
        assert project.cluster.node(2)["pid"] == store


@pytest.mark.parametrize(("sources", "words"), [(["!*.md"], "begins with an exclusion"), (["*.{c,h}"], "with braces")])
def test_a_pattern_that_cannot_work_is_refused(project, sources, words):
    project.configure(sources=sources)
    assert words in project.say("config", code=4)


def test_a_file_in_the_command_counts_whatever_its_ending_unless_the_node_has_made_it(project):
    project.write("Caddyfile", "one")
    project.write("server.py", "import os\nopen('../state.bin', 'w').write(str(os.getpid()))\n" + program(1))
    project.configure(nodes=1)
    project.worker(command=["python3", "../server.py", "--config=../Caddyfile", "../state.bin"])
    project.say("up")
    project.write("Caddyfile", "two")
    assert project.update().restarted == {"node-1": ["Caddyfile"]}
    assert project.update().restarted == {}


def test_a_package_of_a_workspace_counts(project):
    project.write("shared/package.json", '{"exports": {".": {"require": "./main.js"}}}')
    project.write("shared/main.js", "")
    project.path("node_modules/@shop").mkdir(parents=True)
    project.path("node_modules/@shop/shared").symlink_to("../../shared")
    project.write("api.js", "require('@shop/shared'); require('net').createServer().listen(process.env.PORT)")
    project.worker(command=["node", "../api.js"])
    project.say("up", 1)
    project.write("shared/main.js", "// edited")
    assert project.update(1).restarted == {"node-1": ["shared/main.js"]}


def test_a_loaded_library_counts_by_its_content(project):
    project.write("version.c", "int version(void) { return 1; }")
    project.write("words.py", "import ctypes\nWORD = ctypes.CDLL('../libversion.so').version()\n")
    project.configure(nodes=1, hooks={"build": ["cc", "-shared", "-o", "libversion.so", "version.c"]})
    project.say("up")
    assert project.update().found_no_change
    project.write("version.c", "int version(void) { return 2; }")
    assert project.update().restarted == {"node-1": ["libversion.so"]}
    assert project.seen("word") == [2]


def test_the_watch_covers_the_repository_around_the_cluster(project):
    top = project.cluster.directory.parent
    subprocess.run(["git", "init", "-q", top], check=True)
    project.write("../.gitignore", "watch.txt\nwords.py\n")
    project.write("../src/words.in", "WORD = 1\n")
    (top / "src/circle").symlink_to("..")
    project.configure(hooks={"build": ["cp", "../src/words.in", "words.py"]})
    with project.watching() as output:
        output.expect(f"{top};")
        project.wait_for_starts(output, 3)
        project.write("../src/words.in", "WORD = 22\n")
        eventually(lambda: project.seen("word") == [22] * 3, "the nodes run the new build")


def test_an_inherited_variable_is_named_before_and_when_it_changes(project):
    project.worker(env={})
    project.say("up", LEVEL="one")
    said = warning(project, LEVEL="two", TMUX_PANE="%2")
    assert "In your current shell, LEVEL has a new value" in said and "restart all --update" in said
    project.say("restart", "all", "--update", LEVEL="two")
    assert project.seen("LEVEL") == ["two"] * 3
    project.write("server.py", program(2))
    assert "LEVEL" not in project.say("up", "--update")
    assert project.seen("LEVEL") == ["two"] * 3
    project.write("server.py", program(3))
    assert "which differ from the earlier ones: LEVEL has a new value" in project.say("up", "--update", LEVEL="three")


def test_moved_and_linked_folders_count(project):
    for name in ("../linked/a.txt", "../moved/b.txt"):
        project.write(name, "")
    project.path("lib").symlink_to("../linked")
    project.git("init")
    project.say("up")
    assert project.update().found_no_change
    project.write("../linked/a.txt", "edited")
    project.path("../moved").rename(project.path("pages"))
    for _ in range(2):
        assert project.lines_with(warning(project), "lib/a.txt", "pages/b.txt")


def test_a_file_that_the_first_node_creates_at_once_is_an_output_of_all(project):
    project.worker(command=["sh", "-c", 'echo $$ > "$0"; exec python3 ../server.py', "../state.bin"])
    project.say("up")
    assert project.update().restarted == {}


def test_an_edit_that_keeps_size_and_time_is_a_change(running):
    before = running.path("server.py").stat()
    running.write("server.py", program(2))
    os.utime(running.path("server.py"), ns=(before.st_atime_ns, before.st_mtime_ns))
    assert running.update().restarted["node-1"] == ["server.py"]


def test_a_new_daemon_says_that_it_cannot_compare_variables(running):
    running.kill_daemon()
    running.say("up")
    assert "variables of node-1 to node-3 were not checked" in running.say("up", "--update")


def test_sources_include_a_folder_that_is_only_named_like_a_node(project):
    project.write("conf/node-1/app.json", "1")
    project.configure(sources=["conf"])
    project.say("up")
    project.write("conf/node-1/app.json", "2")
    assert project.update().restarted["node-1"] == ["conf/node-1/app.json"]


def test_a_folder_that_the_start_script_makes_is_no_change(project):
    project.worker(command="mkdir -p data; cd data; exec python3 ../../server.py")
    project.say("up", 1)
    assert project.out_of_date() == [[]]


def test_a_node_that_starts_before_the_build_of_an_edit_stays_out_of_date(project):
    project.write("page.in", "one")
    project.configure(sources=["page.in"], hooks={"build": "cp page.in page.html"})
    project.say("up", 1)
    project.write("page.in", "two")
    project.say("stop", 1)
    project.say("start", 1)
    assert project.update(1).restarted == {"node-1": ["page.in"]}
    assert project.out_of_date() == [[]]


def test_a_node_that_is_added_before_the_build_of_an_edit_is_out_of_date(project):
    project.write("page.in", "one")
    project.configure(sources=["page.in"], hooks={"build": "cp page.in page.html"})
    project.say("up", 1)
    project.write("page.in", "two")
    project.say("add")
    assert project.out_of_date() == [["page.in"]] * 2
    project.say("up", 2, "--update")
    assert project.out_of_date() == [[]] * 2


#: Reads its source, and the first time also stands in for a user who then saves.
SAVING_BUILD = "cp page.in page.html; sleep 0.05; grep -q two page.in || echo two > page.in"


def test_a_source_that_changes_during_a_build_is_built_too(project):
    project.write("page.in", "one")
    project.configure(sources=["page.in"], hooks={"build": SAVING_BUILD})
    assert "page.in changed during the build" in project.say("up", 1)
    assert project.path("page.html").read_text() == "two\n"


def test_the_watch_starts_no_node_before_it_has_built_a_save_made_during_its_first_build(project):
    project.write("page.in", "one")
    project.configure(sources=["page.in"], hooks={"build": SAVING_BUILD + "; ls -d node-* > seen || true"})
    with project.watching() as output:
        output.expect("version 1")
        assert (project.path("page.html").read_text(), project.path("seen").read_text()) == ("two\n", "")


def test_the_watch_deletes_the_compiled_code_of_a_saved_python_module(project):
    project.write("__pycache__/words.any.pyc", "")
    with project.watching() as output:
        output.expect("version 1", 3)
        project.write("words.py", "WORD = 'other'\n")
        output.expect("version 1", 6)
        assert not project.path("__pycache__/words.any.pyc").exists()


def test_a_variable_of_the_shell_that_does_not_arrive_is_named(project):
    project.write("app.env", "DATABASE=real\n")
    project.configure(roles={"app": {"env_file": "app.env"}})
    project.say("up")
    said = project.say("up", "--update", DATABASE="test")
    assert "your shell and `env_file` both set DATABASE" in said
    assert "supervisor restart" not in said
    assert project.lines_with(project.say("restart", "all", "--update", DATABASE="test"), "`env_file`", "DATABASE")


def test_a_wildcard_is_followed_and_a_word_that_cannot_be_is_named(project):
    project.write("lib/app.jar", "one")
    project.worker(command="exec python3 ../server.py '../lib/*' $HOME/plugins/extra.jar")
    project.say("up", 1)
    update = project.update(1)
    assert "cannot do that for $HOME/plugins/extra.jar" in update.said and not update.found_no_change
    for name in "lib/app.jar", "lib/new.jar":
        project.write(name, "two")
        assert project.update(1).restarted == {"node-1": [name]}


@pytest.mark.parametrize("name", ["state.json", "state.yaml"])
def test_a_state_file_that_a_variable_names_restarts_no_node(project, name):
    project.worker(command='echo $$ > "$STATE"; exec python3 ../server.py', env={"STATE": f"../{name}"})
    project.say("up", 1)
    update = project.update(1)
    assert update.found_no_change and f"Changes to {name} are ignored" in update.said


def test_a_file_that_a_failed_node_has_lacked_is_not_its_output(project):
    project.configure(nodes=1, restart={"policy": "never"})
    project.worker(command="cat ../peers.json && exec python3 ../server.py")
    project.say("up", code=1)
    project.write("peers.json", "[]")
    project.say("up")
    project.write("peers.json", "[1]")
    assert project.out_of_date() == [["peers.json"]]
