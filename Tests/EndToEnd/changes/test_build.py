"""The hook `build`."""

import json
import signal
import subprocess

import pytest
from edited import program
from eventually import eventually

BUILD = "echo compiling; echo >> builds.txt; mkdir -p dist; python3 -m py_compile server.py && cp server.py words.py dist"


@pytest.fixture
def built(project):
    project.configure(hooks={"build": ["sh", "-c", BUILD]})
    project.worker(command=["python3", "../dist/server.py"])
    return project


def builds(project):
    return project.path("builds.txt").read_text().count("\n")


def test_up_and_restart_build_first_and_a_replaced_program_counts(built):
    result = built.cluster.run("up", "--json")
    assert "compiling\n" in result.stderr and len(json.loads(result.stdout)["nodes"]) == 3
    assert "found no change" in built.say("up", "--update"), "the build has written the same bytes again"
    built.write("server.py", program(2))
    assert "out of date: dist/server.py" in built.say("up")
    built.write("server.py", program(3))
    built.say("restart", "all", "--rolling")
    assert (built.seen("version"), builds(built)) == ([3] * 3, 4)


@pytest.mark.parametrize("verb", ["up", "up --update", "restart all", "start all --update", "run -- true", "check", "hunt"])
def test_a_failed_build_shows_its_words_and_leaves_the_nodes(built, verb):
    built.say("up")
    pids = built.cluster.pids()
    built.write("server.py", "def (")
    said = built.say(*verb.split(), code=1)
    assert "SyntaxError" in said and "the build failed (exit code 1)" in said
    assert built.cluster.pids() == pids


def test_a_failed_first_build_leaves_nothing(built):
    built.write("server.py", "def (")
    built.say("up", code=1)
    assert built.cluster.leftovers() == [] and built.cluster.processes() == []


def test_a_copy_is_built_once(built):
    built.say("run", "--", built.cluster.command()[0], "restart", "all")
    assert builds(built) == 1


def test_a_build_ends_with_its_time_or_with_ctrl_c(project):
    build = ["sh", "-c", "touch begun; sleep 600 & sleep 600"]
    project.configure(hooks={"build": build, "build_timeout": "200ms"})
    assert "raise hooks.build_timeout" in project.say("up", code=5)
    project.path("begun").unlink()
    project.configure(hooks={"build": build})
    with subprocess.Popen(project.cluster.command("up"), stderr=subprocess.PIPE) as up:
        eventually(project.path("begun").exists, "the build has begun")
        assert "waiting for the build of another command" in project.say("up", "--timeout", "200ms", code=5)
        up.send_signal(signal.SIGINT)
        up.communicate(timeout=20)
    assert up.returncode == 130 and project.cluster.processes() == []


def test_mistakes_in_the_hook_are_named(project):
    for build, code, words in [
        (["no-such-compiler"], 4, "cannot run hooks.build"),
        (["make", "{{port}}"], 4, "has no placeholders"),
        (project.cluster.command("up"), 1, "would run hooks.build again"),
    ]:
        project.configure(hooks={"build": build})
        assert words in project.say("up", code=code)
