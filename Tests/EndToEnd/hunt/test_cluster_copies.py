"""The copies of `hunt` and `check`: they work like the original, cannot change it, and leave nothing behind."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT
from data_checks import checking_data
from eventually import eventually
from processes import processes_of

REFUSE = [sys.executable, str(SUPPORT / "programs/refuse.py")]
#: What to run the command behind, so that this is the best barrier that it finds.
BARRIERS = {
    "mounts": [],
    "landlock": [*REFUSE, "unshare"],
    "none": [*REFUSE, "unshare", *REFUSE, "landlock_create_ruleset=ENOSYS"],
}
STORY = "nodes 1\n0ms write v1 at node-1\n"
HUNT = ["hunt", "again", "--times", "3", "--clusters", "2"]
CHECK = ["check", "--only", "3"]
both_verbs = pytest.mark.parametrize("verb", [HUNT, CHECK], ids=["hunt", "check"])


class Project:
    """A user's directory, whose nodes run a script and then the built-in node. Scripts report into `outside`."""

    def __init__(self, top: Path) -> None:
        self.folder, self.outside, self.scratch = top / "project", top / "outside", top / "scratch"
        for folder in self.folder, self.outside, self.scratch:
            folder.mkdir()
        self.prefix: list[str] = []
        self.environment = os.environ | {"TMPDIR": str(self.scratch), "OUTSIDE": str(self.outside), "NODE": str(SUPERVISOR)}
        self.write("hunt/1.story", STORY)
        self.write("cluster.yaml", "")

    def write(self, path: str, text: str) -> Path:
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        opening = f"allow_outside: {self.outside}\n" if path == "cluster.yaml" else ""
        (self.folder / path).write_text(opening + text)
        return self.folder / path

    def runs(self, script: str, config: str = "") -> None:
        self.write("node.sh", f'set -e\n{script}\nexec "$NODE" node-worker\n')
        self.write("cluster.yaml", f"worker: {{command: [sh, ../node.sh]}}\n{config}")

    def start(self, *arguments: str, **options) -> subprocess.Popen:
        command = [*self.prefix, SUPERVISOR, *arguments]
        return subprocess.Popen(command, cwd=self.folder, env=self.environment, text=True, **options)

    def run(self, *arguments: str) -> tuple[int, str]:
        """Returns the exit code and all output. The user's files must be as before."""
        before = self.files()
        with self.start(*arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            output = process.communicate()[0]
        with checking_data():
            assert self.files() == before, output
        return process.returncode, output

    def succeeds(self, *arguments: str) -> str:
        code, output = self.run(*arguments)
        assert code == 0, output
        return output

    def files(self) -> dict:
        paths = [path for path in self.folder.rglob("*") if path.relative_to(self.folder).parts[0] != "hunt"]
        return {path: (path.lstat().st_mtime_ns, path.lstat().st_mode, path.lstat().st_size) for path in paths}

    def reported(self, name: str) -> list[str]:
        path = self.outside / name
        return path.read_text().splitlines() if path.exists() else []


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path)
    yield project
    eventually(lambda: not list(project.scratch.iterdir()) and not processes_of(project.scratch), "the copies are gone")


@pytest.fixture(params=["mounts", "landlock"])
def protected(project, request):
    project.prefix = BARRIERS[request.param]
    project.runs("")
    if "not fully sealed" in project.succeeds(*CHECK):
        pytest.skip(f"this machine has no {request.param}")
    project.write("cluster.yaml", "")
    return project


@both_verbs
@pytest.mark.parametrize("barrier", BARRIERS)
@pytest.mark.guards_data
def test_data_beside_the_nodes_works_in_a_copy(project, barrier, verb):
    project.prefix = BARRIERS[barrier]
    project.write("data/state", "old\n")
    project.write("data/doomed", "")
    project.runs("grep -q old ../data/state; echo new >> ../data/state; rm -f ../data/doomed; mkdir -p ../more")
    output = project.succeeds(*verb)
    assert ("can change any file" in output) == (barrier == "none")


@pytest.mark.guards_data
def test_each_life_starts_from_the_same_state(project):
    for name in "changed", "deleted", "folder/deep/file", "sealed/file", "swapped":
        project.write(f"data/{name}", name)
    (project.folder / "data/link").symlink_to("changed")
    (project.folder / "data/sealed").chmod(0o555)
    project.runs("""
        cd ../data
        echo $(find . -printf '%p %m %y\\n' | sort) $(cat changed link sealed/file) >> "$OUTSIDE/seen"
        printf CHANGED > changed; rm -r deleted folder swapped link; mkdir swapped new; chmod 0 new
        touch "$(printf '\\351')$$"; mkdir .cache
        echo more >> sealed/file; ln -s sealed link
        cd ../node-1""")
    project.succeeds(*HUNT)
    seen = project.reported("seen")
    assert len(seen) >= 5 and len(set(seen)) == 1
    assert seen[0].endswith("changedchangedsealed/file")


@both_verbs
@pytest.mark.guards_data
def test_an_absolute_path_in_the_configuration_leads_to_the_copy(project, verb):
    project.write("data/state", "old\n")
    project.runs('grep -q old "$STATE"; echo new >> "$STATE"')
    project.write("cluster.yaml", f"worker: {{command: [sh, ../node.sh], env: {{STATE: {project.folder}/data/state}}}}\n")
    project.succeeds(*verb)


@both_verbs
@pytest.mark.guards_data
def test_data_that_lies_elsewhere_is_copied_too(project, verb):
    for name in "linked", "named":
        (project.folder.parent / name).mkdir()
        (project.folder.parent / name / "state").write_text("old\n")
    (project.folder / "data").symlink_to(project.folder.parent / "linked")
    project.runs('for file in ../data/state "$1"; do grep -q old $file; echo new >> $file; done')
    project.write("cluster.yaml", "worker: {command: [sh, ../node.sh, ../../named/state]}\n")
    project.succeeds(*verb)
    assert [(project.folder.parent / name / "state").read_text() for name in ("linked", "named")] == ["old\n"] * 2


@both_verbs
def test_a_refused_write_is_named_with_its_path(protected, verb):
    path = protected.write("data/state", "old\n")
    protected.runs(f"echo new > {path}")
    code, output = protected.run(*verb)
    assert code == 4 and f"node-1 tried to write {path}" in output and "relative path" in output, output


def test_a_refusal_without_a_path_accuses_nobody(protected):
    with protected.write("data/large.db", "").open("w") as file:
        file.truncate(100 << 20)
    protected.runs("(echo new >> ../data/large.db) 2>/dev/null || { echo attempt to write a readonly database; exit 1; }")
    code, output = protected.run(*HUNT)
    assert code == 4 and f"--copy {protected.folder}/data/large.db" in output, output


@pytest.mark.guards_data
def test_a_path_through_a_symbolic_link_leads_to_the_copy(protected):
    link = protected.folder.with_name("link")
    link.symlink_to("project")
    protected.write("data/state", "old\n")
    protected.runs('echo new > "$STATE"')
    protected.write("cluster.yaml", f"worker: {{command: [sh, ../node.sh], env: {{STATE: {link}/data/state}}}}\n")
    protected.succeeds(*HUNT)


def test_the_next_command_deletes_a_copy_that_was_killed_in_the_making(project):
    for number in range(3000):
        project.write(f"data/{number}", "")
    with project.start(*CHECK) as check:
        while not list(project.scratch.glob("*/snapshot")):
            assert check.poll() is None
        check.kill()
    project.succeeds(*CHECK)


def test_libraries_are_linked_and_can_be_copied_on_request(protected):
    path = protected.write("node_modules/store/state", "old\n")
    protected.runs('readlink ../node_modules >> "$OUTSIDE/link" || true; echo new >> ../node_modules/store/state')
    code, output = protected.run(*HUNT)
    assert code == 4 and str(path) in output and f"--copy {protected.folder}/node_modules" in output, output
    assert set(protected.reported("link")) == {f"{protected.folder}/node_modules"}
    protected.succeeds(*HUNT, "--copy", "node_modules/store")


@pytest.mark.guards_data
def test_hooks_and_judges_are_kept_out_too(protected):
    path = protected.write("data/state", "old\n")
    protected.write("spoil.sh", f"echo new > {path}")
    protected.write("hunt.yaml", "keep: [sh, spoil.sh]\nsettle: 100ms\n")
    code, output = protected.run(*HUNT)
    assert code == 4 and f"a command tried to write {path}" in output, output
    protected.write("hunt.yaml", "keep: acknowledged\n")
    protected.write("cluster.yaml", "hooks: {ready: [sh, ../spoil.sh]}\n")
    code, output = protected.run(*HUNT)
    assert code == 4 and f"a command tried to write {path}" in output, output


def test_a_judge_may_keep_notes_in_an_open_folder(protected):
    protected.write("note.sh", 'echo judged >> "$OUTSIDE/notes"')
    protected.write("hunt.yaml", "keep: [sh, note.sh]\nsettle: 100ms\n")
    with protected.start(*HUNT) as process:
        assert process.wait() == 0
    assert len(protected.reported("notes")) > 3


def test_a_program_that_could_not_write_is_not_accused(protected):
    path = protected.write("data/state", "old\n")
    protected.runs(f"echo new > {path} || true")
    assert f"node-1 tried to write {path}" in protected.succeeds(*HUNT)
    protected.write("hunt.yaml", """keep: [sh, -c, '! grep -q v77 "$HUNT_HISTORY"']\nsettle: 100ms\n""")
    protected.write("hunt/1.story", STORY.replace("v1", "v77"))
    code, output = protected.run(*HUNT)
    assert code == 4 and "breaks the promise" not in output, output


def test_caches_and_temporary_files_work(protected):
    """The home folder holds the project and no cache yet, and TMPDIR is above the project too."""
    protected.environment |= {"HOME": str(protected.folder.parent), "TMPDIR": str(protected.folder.parent)}
    protected.environment.pop("XDG_CACHE_HOME", None)
    protected.write("module.py", "")
    protected.runs(f"""
        mkdir -p "${{XDG_CACHE_HOME:-$HOME/.cache}}/compiler"
        rm "$(mktemp)"
        ls ../__pycache__ >> "$OUTSIDE/cached" || true
        (cd .. && PYTHONDONTWRITEBYTECODE= {sys.executable} -c 'import module')""")
    protected.succeeds(*HUNT)
    assert protected.reported("cached")


def test_a_temporary_folder_on_another_file_system_works(project):
    project.runs("""test ! -e ../made; touch ../made; for old in odd*; do test ! -e "$old"; done; touch "odd$(printf '\\351')" """)
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        project.environment["TMPDIR"] = folder
        project.succeeds(*HUNT)


def test_a_temporary_folder_within_the_project_works(protected):
    (protected.folder / "hunt/tmp").mkdir()
    protected.environment["TMPDIR"] = str(protected.folder / "hunt/tmp")
    protected.runs("echo new > ../state")
    protected.succeeds(*HUNT)
    assert list((protected.folder / "hunt/tmp").iterdir()) == []


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root to become another user")
@pytest.mark.parametrize("barrier", ["mounts", "landlock"])
@pytest.mark.guards_data
def test_an_ordinary_user_is_protected(barrier):
    top = Path(subprocess.check_output(["mktemp", "-d", "-p", "/tmp"], text=True).strip())
    try:
        project = Project(top)
        program = shutil.copy(SUPERVISOR, top)
        path = project.write("data/state", "old\n")
        project.runs(f"echo new > ../data/state; mkdir -p sealed/deep; chmod -R a-w sealed; echo new > {path} || true")
        subprocess.run(["chown", "-R", "65534:65534", top], check=True)
        project.environment["NODE"] = program
        # The shell drops the path of the executable, which this user may not be able to reach.
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "sh", "-c", f'exec {program} "$@"']
        project.prefix = [*BARRIERS[barrier], *user]
        assert f"node-1 tried to write {path}" in project.succeeds(*HUNT)
        assert list(project.scratch.iterdir()) == []
    finally:
        shutil.rmtree(top)


def is_running(pid: str) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("hunt.yaml", "keep: [sh, linger.sh]"),
        ("hunt.yaml", "write: {command: [sh, linger.sh, '{value}'], timeout: 60s}\nread: {command: [cat]}\nkeep: equal"),
        ("cluster.yaml", "hooks: {ready: [sh, ../linger.sh]}"),
    ],
    ids=["judge", "client", "hook"],
)
def test_commands_end_with_a_killed_hunt(project, file, text):
    project.write("linger.sh", 'setsid sleep 100 & printf "%s\\n" $! $$ >> "$OUTSIDE/pids"; exec env -i sleep 100')
    project.write(file, text)
    with project.start("hunt", "--clusters", "1") as hunt:
        eventually(lambda: project.reported("pids"), "the command runs")
        hunt.send_signal(signal.SIGKILL)
    eventually(lambda: not any(map(is_running, project.reported("pids"))), "the command and its child are gone")


def test_no_process_survives_its_life(project):
    project.runs("""
        for pid in $(cat "$OUTSIDE/pids"); do ! grep -qs 'S (sleeping)' /proc/$pid/status || echo $pid >> "$OUTSIDE/old"; done
        setsid sleep 100 & echo $! >> "$OUTSIDE/pids\"""")
    (project.outside / "pids").touch()
    project.succeeds("hunt", "again", "--times", "2", "--clusters", "1")
    assert len(project.reported("pids")) >= 4 and project.reported("old") == []


SHARING = """
import ctypes, mmap, os, signal, subprocess, sys
path = f"/dev/shm/{os.environ['MARK']}-{os.getpid()}"
if sys.argv[1] == "closed":
    signal.signal(signal.SIGTERM, lambda *_: (os.unlink(path), os._exit(0)))
    open(path, "w").close()
else:
    file = os.open(path, os.O_CREAT | os.O_RDWR)
    os.ftruncate(file, 4096)
    memory = mmap.mmap(file, 4096)
    print(ctypes.CDLL(None).shmget(0, 4096, 0o1600), file=open(os.environ["OUTSIDE"] + "/segments", "a"), flush=True)
subprocess.run([os.environ["NODE"], "node-worker"])
signal.pause()
"""


@both_verbs
@pytest.mark.parametrize("way", ["closed", "mapped"])
def test_no_shared_memory_is_left(project, way, verb):
    """A program that frees it when it is stopped, and one that cannot, because the story kills it."""
    mark = project.environment["MARK"] = f"supervisor-test-{uuid.uuid4().hex}"
    project.write("node.py", SHARING)
    project.write("cluster.yaml", f"worker: {{command: [{sys.executable}, ../node.py, {way}]}}\n")
    if way == "mapped":
        project.write("hunt/1.story", STORY + "1ms kill node-1 for 1ms\n")
    bystander = Path(f"/dev/shm/bystander-{mark}")
    try:
        with project.start(*verb) as process:
            eventually(lambda: list(project.scratch.glob(f"*/mesh{project.folder}/node-1")), "a life has begun")
            bystander.touch()
        assert process.returncode == 0 and bystander.exists()
        assert list(Path("/dev/shm").glob(f"{mark}-*")) == []
        segments = {line.split()[1] for line in Path("/proc/sysvipc/shm").read_text().splitlines()}
        assert not segments & set(project.reported("segments"))
    finally:
        for path in Path("/dev/shm").glob(f"*{mark}*"):
            path.unlink()
