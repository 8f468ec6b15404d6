"""The hook `build`."""

import json
import os
import pty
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


def test_up_and_restart_build_first_and_a_replaced_program_counts(built, monkeypatch):
    monkeypatch.delenv("PYTEST_CURRENT_TEST")
    result = built.cluster.run("up", "--json")
    assert "compiling\n" in result.stderr and len(json.loads(result.stdout)["nodes"]) == 3
    assert built.update().found_no_change, "the build has written the same bytes again"
    built.write("server.py", program(2))
    assert built.lines_with(built.say("up"), "dist/server.py", "supervisor up --update")
    built.write("server.py", program(3))
    built.say("restart", "all", "--rolling")
    assert (built.seen("version"), builds(built)) == ([3] * 3, 4)


@pytest.mark.parametrize("verb", ["up", "up --update", "restart all", "start all --update", "run -- true", "check", "hunt"])
def test_a_failed_build_shows_its_words_and_leaves_the_nodes(built, verb):
    built.say("up")
    pids = built.cluster.pids()
    built.write("server.py", "def (")
    said = built.say(*verb.split(), code=4 if verb == "hunt" else 1)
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
        assert "waiting for another supervisor command to finish its build" in project.say("up", "--timeout", "200ms", code=5)
        up.send_signal(signal.SIGINT)
        up.communicate(timeout=20)
    assert up.returncode == 130 and project.cluster.processes() == []


def test_mistakes_in_the_hook_are_named(project):
    for build, code, words in [
        (["no-such-compiler"], 4, "cannot run hooks.build"),
        (["make", "{{port}}"], 4, "cannot use placeholders"),
        (project.cluster.command("up"), 1, "would run hooks.build again"),
    ]:
        project.configure(hooks={"build": build})
        assert words in project.say("up", code=code)


def test_status_knows_of_a_failed_build_until_one_succeeds(built):
    built.say("up")
    built.write("server.py", "def (")
    built.say("up", "--update", code=1)
    assert "the latest build has failed (exit code 1)" in built.cluster.do("status")
    built.write("server.py", program(1))
    built.say("up", "--update")
    assert built.cluster.status()["notes"] == []


@pytest.mark.parametrize(("keys", "code"), [(b"secret\n", 0), (b"\x03", 130)])
def test_a_build_can_ask_for_a_password(project, keys, code):
    ask = 'exec < /dev/tty; stty -echo; echo Pass"word:"; read -r word; test "$word" = secret'
    project.configure(hooks={"build": ["sh", "-c", ask]})
    terminal, inner = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", *project.cluster.command("up")], stdin=inner, stdout=inner, stderr=inner) as up:
        os.close(inner)
        seen = b""
        while b"Password:" not in seen:
            seen += os.read(terminal, 4096)
        os.write(terminal, keys)
        assert up.wait(timeout=60) == code
    os.close(terminal)
