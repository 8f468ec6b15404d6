"""What a test leaves in its copy reaches the user: crashes, the reports of sanitizers, and coverage."""

import json
import subprocess
import sys

import pytest

#: Does what a client tells it, and exits in order at SIGTERM.
NODE = """
import os, signal, socket, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit(exec(os.environ.get("AT_STOP", ""))))
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with listener.accept()[0] as link:
        exec(link.recv(999))
"""
CRASH = """echo 1/0 > /dev/tcp/${SUPERVISOR_NODES/://}
    until supervisor status --json | jq -e '.nodes[0].restarts > 0' >/dev/null; do :; done"""


def use(project, *command, nodes=1):
    project.write("node.py", NODE)
    words = json.dumps(command or [sys.executable, "../node.py"])
    project.write("cluster.yaml", f"nodes: {nodes}\ntemplate: none\nmesh: {{links: none}}\nworker: {{command: {words}}}\n")


@pytest.mark.parametrize(("options", "end", "code"), [([], "", 1), (["--allow-crashes"], "", 0), ([], "exit 9", 9), (["--fail-on-crash", "-q"], "", 1)])
@pytest.mark.guards_data
def test_a_crash_is_named_and_its_log_kept(project, options, end, code):
    use(project)
    errors = project.run(f"{CRASH}; {end}", *options, code=code)[1]
    assert "node-1 has crashed: ZeroDivisionError" in errors
    assert "Traceback" in (project.directory / "failed-runs/1/node-1.log").read_text()


@pytest.mark.parametrize(("options", "code"), [([], 7), (["--allow-crashes"], 0)])
def test_a_log_that_was_not_searched_is_no_pass(project, options, code):
    use(project)
    project.write("cluster.yaml", "logs: {max_size: 4KiB, keep: 0}\n")
    flood = """echo 'print("SUMMARY: AddressSanitizer: leak" + "\\nfiller" * 200_000, flush=True)' > /dev/tcp/${SUPERVISOR_NODES/://}
        until supervisor logs | grep -q filler && ! supervisor logs --lines 999999 | grep -q SUMMARY; do :; done"""
    errors = project.run(flood, *options, code=code)[1]
    assert ("a crash may have gone unnoticed" in errors) == (code == 7)


def test_a_crash_outlasts_a_down_of_the_command(project):
    use(project)
    assert "node-1 has crashed" in project.run(f"{CRASH}; supervisor down", code=1)[1]


@pytest.mark.parametrize(
    ("ending", "code"),
    [("os.abort()", 1), ("os._exit(139)", 1), ("os._exit(3)", 7), ("os._exit(0)", 0), ("os.kill(os.getpid(), 9)", 0)],
)
def test_the_kind_of_exit_decides_the_exit_code(project, ending, code):
    use(project)
    assert "node-1 has crashed" in project.run(CRASH.replace("1/0", f"'{ending}'"), code=code)[1]


@pytest.mark.parametrize(
    ("shell", "script", "code"), [("bash", "{} | cat", 7), ("bash", "{}; echo ended", 1), ("sh", "{}; echo ended", 1)]
)
def test_a_shell_does_not_hide_a_crash(project, shell, script, code):
    use(project, shell, "-c", script.format(f"{sys.executable} ../node.py"))
    project.run(CRASH.replace("1/0", "'os.kill(os.getpid(), 11)'"), code=code)


@pytest.mark.parametrize("end", ["", "supervisor heal"])
def test_a_fault_without_an_effect_is_no_pass(project, end):
    use(project, nodes=2)
    script = f"""supervisor link 1 2 --message-loss 100%
        second=${{SUPERVISOR_NODES##*:}}
        first=${{SUPERVISOR_NODES%%,*}}
        echo "peer = socket.create_connection(('127.0.0.1', $second)); peer.sendall(b'# hello\\\\n')" > /dev/tcp/${{first/://}}
        until supervisor status | grep -q 'does not fit'; do :; done
        {end}"""
    assert "your test set a fault that does not fit the traffic" in project.run(script, code=7)[1]


def test_what_the_command_has_asked_for_is_no_crash(project):
    use(project)
    assert project.run("exec 2>&1; supervisor kill 1; supervisor wait; supervisor restart 1", "--fail-on-crash")[1] == ""
    assert not (project.directory / "failed-runs").exists()


@pytest.mark.parametrize(("script", "count"), [("true", ""), ("supervisor stop 1", ""), ("supervisor restart 1", " 2 times")])
def test_a_crash_while_stopping_counts(project, script, count):
    use(project)
    project.environment["AT_STOP"] = "os.abort()"
    errors = project.run(script, "--fail-on-crash", code=1)[1]
    assert f"node-1 has crashed{count}: SIGABRT while stopping" in errors
    assert ("may not have saved" in errors) == (script != "true")


def test_down_warns_of_a_crash_while_stopping(project):
    use(project)
    project.environment["AT_STOP"] = "os.abort()"
    assert "node-1 crashed while stopping" in project.run("supervisor down --keep")[1]


@pytest.mark.parametrize(("sanitizer", "quote"), [("undefined", "signed integer overflow"), ("address", "leaked in 1 allocation")])
def test_the_report_of_a_sanitizer_counts(project, sanitizer, quote):
    project.write(
        "node.c",
        """#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
static void leak(void) { memset(malloc(99), 1, 99); }
int main(int count, char **words) {
    sigset_t stop;
    sigemptyset(&stop), sigaddset(&stop, SIGTERM), sigprocmask(SIG_BLOCK, &stop, 0);
    leak();
    count += 2147483647;
    fclose(fopen("ready", "w"));
    return sigwait(&stop, &count);
}""",
    )
    subprocess.run(["gcc", f"-fsanitize={sanitizer}", "-o", "node", "node.c"], cwd=project.directory, check=True)
    use(project, "../node")
    project.write("cluster.yaml", "health: {ready: [test, -e, ready]}\n")
    errors = project.run("true", code=1)[1]
    assert "node-1 has reported a bug" in errors and quote in errors
    assert quote in (project.directory / "failed-runs/1/node-1.log").read_text()


@pytest.mark.parametrize("is_outside", [False, True], ids=["in the node's command", "around run"])
@pytest.mark.guards_data
def test_pythons_coverage_arrives(project, is_outside):
    if is_outside:
        use(project)
        project.write(".coveragerc", "[run]\npatch = subprocess\ninclude = */node.py\n")
        project.write("outer.py", "import subprocess\nsubprocess.run(['supervisor', 'run', '--', 'true'], check=True)\n")
        assert project.finish(project.start("coverage", "run", "outer.py"))[1].count("node") == 0
    else:
        use(project, sys.executable, "-m", "coverage", "run", "../node.py")
        assert project.run("true")[1] == ""
    report = project.finish(project.start("sh", "-c", "coverage combine -q && coverage report"))[0]
    assert [line.split()[0] for line in report.splitlines() if ".py" in line] == ["node.py"]


@pytest.mark.guards_data
def test_files_named_as_those_of_go_arrive_again_and_again(project):
    use(project)
    (project.directory / "cover").mkdir()
    at_stop = "[open(os.environ['GOCOVERDIR'] + name, 'w') for name in ('/covmeta.1f', f'/covcounters.1f.{os.getpid()}')]"
    project.environment |= {"GOCOVERDIR": str(project.directory / "cover"), "AT_STOP": at_stop}
    assert project.run("true")[1] == project.run("true")[1] == ""
    assert len(list(project.directory.glob("cover/*"))) == 3


def test_nodes_coverage_names_the_users_sources(project):
    project.write("node.js", "process.on('SIGTERM', () => process.exit()); require('net').createServer().listen(process.env.PORT)")
    use(project, "node", "../node.js")
    project.environment["NODE_V8_COVERAGE"] = str(project.directory / "coverage/tmp")
    assert project.run("true")[1] == ""
    (data,) = project.directory.glob("coverage/tmp/coverage-*.json")
    assert f"file://{project.directory}/node.js" in [script["url"] for script in json.loads(data.read_text())["result"]]


@pytest.mark.guards_data
def test_a_file_that_a_variable_names_is_not_lost_in_silence(project):
    use(project)
    project.environment |= {"PROFILE": str(project.directory / "cpu.out"), "AT_STOP": "open(os.environ['PROFILE'], 'w')"}
    errors = project.run("true")[1]
    assert f"{project.directory}/cpu.out is lost" in errors and "allow_outside" in errors
    project.environment["PROFILE"] = f"/tmp/{project.temporary.parent.name}.out"
    assert f"{project.environment['PROFILE']} is lost" in project.run("true")[1]


def test_a_refused_write_of_gcov_is_named_with_a_cure_that_works(project):
    project.write("node.c", "#include <stdlib.h>\nint main(void) { return system(\"touch ready\"); }")
    subprocess.run(["gcc", "--coverage", "-o", "node", "node.c"], cwd=project.directory, check=True)
    use(project, "sh", "-c", "../node; touch ended; exec sleep 600")
    project.write("cluster.yaml", "health: {ready: [test, -e, ended]}\n")
    errors = project.run("true")[1]
    assert f"tried to write {project.directory}/node.gcda" in errors and 'allow_outside: ["."]' in errors
    project.write("cluster.yaml", 'allow_outside: ["."]\n')
    assert project.run("true")[1] == ""
    assert (project.directory / "node.gcda").exists()


def test_a_token_that_the_nodes_inherit_is_masked(project):
    project.write("node.sh", "echo $DEPLOY_TOKEN $KEYBOARD; touch ended; exec sleep 600")
    use(project, "sh", "../node.sh")
    project.write("cluster.yaml", "health: {ready: [test, -e, ended]}\n")
    project.environment |= {"DEPLOY_TOKEN": "ghp_Inherit3d999", "KEYBOARD": "de_CH1x.UTF8"}
    assert "*** de_CH1x.UTF8" in project.run("false", code=1)[1]
    saved = [path.read_text() for path in project.directory.glob("failed-runs/1/**/*") if path.is_file()]
    assert saved and not any("Inherit3d999" in text for text in saved)
