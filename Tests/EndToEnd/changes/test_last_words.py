"""What a program does at its very end is neither cut short nor lost."""

import subprocess

import pytest

pytestmark = pytest.mark.guards_data

THREADED = """
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static sigset_t stop;
static pthread_t first;
static void *serve(void *unused) {
    int number, script = getppid();
    pthread_join(first, 0);
    fclose(fopen("serving", "w"));
    sigwait(&stop, &number);
    while (kill(script, 0) == 0) usleep(1000);
    usleep(300000); // Saving takes a while.
    fclose(fopen("saved", "w"));
    exit(0);
}
int main(void) {
    pthread_t thread;
    first = pthread_self();
    sigaddset(&stop, SIGTERM);
    sigprocmask(SIG_BLOCK, &stop, 0);
    pthread_create(&thread, 0, serve, 0);
    pthread_exit(0);
}
"""


@pytest.mark.parametrize("script", ["../server; echo ended", "setsid ../server; echo ended"])
def test_stop_waits_for_a_server_whose_first_thread_has_exited(project, script):
    subprocess.run(["cc", "-pthread", "-o", project.path("server"), "-x", "c", "-"], input=THREADED, text=True, check=True)
    project.configure(health={"ready": ["test", "-e", "serving"]}, stop={"timeout": "20s"})
    project.worker(command=["sh", "-c", script])
    project.say("up", 1)
    project.say("stop", 1)
    assert project.path("node-1/saved").exists()


@pytest.mark.parametrize("wire, size", [("on", 8_000_000), ("off", 900_000)])
def test_node_js_keeps_its_last_line_after_a_long_one(project, wire, size):
    project.write("dump.js", f"console.error('x'.repeat({size})); console.error('the reason'); process.exit(1)")
    project.configure(restart={"policy": "never"}, wire=wire)
    project.worker(command=["node", "../dump.js"])
    project.say("up", 1, code=1)
    assert project.path("node-1/node.log").read_text()[-13:] == "x\nthe reason\n"


def test_a_last_line_without_its_end_is_not_joined_to_the_next_start(project):
    project.configure(restart={"limit": {"count": 1}})
    project.worker(command=["sh", "-c", "printf 'the reason'; exit 1"])
    project.say("up", 1, code=1)
    assert project.path("node-1/node.log").read_text() == "the reason\n" * 2


def test_a_program_can_make_its_output_blocking_again(project):
    script = "import fcntl, os; fcntl.fcntl(1, fcntl.F_SETFL, os.O_NONBLOCK); os.set_blocking(1, True); print(os.get_blocking(1)); exit(1)"
    project.configure(restart={"policy": "never"})
    project.worker(command=["python3", "-c", script])
    project.say("up", 1, code=1)
    assert project.path("node-1/node.log").read_text() == "True\n"
