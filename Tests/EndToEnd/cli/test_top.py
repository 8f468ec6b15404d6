"""`supervisor top` in a real terminal: tmux interprets what it draws, and a shell gets the terminal back."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from eventually import eventually

pytestmark = pytest.mark.skipif(shutil.which("tmux") is None, reason="there is no tmux here")

PROMPT = "prompt>"
SHELLS = {"bash": "bash --norc --noprofile", "dash": "dash", "zsh": "zsh -f"}


class Window:
    """A shell in a terminal of tmux."""

    def __init__(self, socket: Path, directory: Path, shell: str = "bash", columns: int = 80, rows: int = 24) -> None:
        self._tmux = ["tmux", "-S", str(socket), "-f", "/dev/null"]
        command = f"env -u TMUX PS1='{PROMPT} ' PATH={SUPERVISOR.parent}:{os.environ['PATH']} {SHELLS[shell]}"
        size = ["-x", str(columns), "-y", str(rows)]
        subprocess.run([*self._tmux, "new-session", "-d", *size, "-c", str(directory), command], check=True)
        self.waits_for(PROMPT)

    def _ask(self, *command: str) -> str:
        return subprocess.run([*self._tmux, *command], capture_output=True, text=True, check=True).stdout

    def press(self, *keys: str) -> None:
        """Keys as tmux names them: `j`, `Enter`, `C-z`."""
        self._ask("send-keys", *keys)

    def enter(self, command: str) -> None:
        self._ask("send-keys", "-l", command)
        self.press("Enter")

    def lines(self) -> list[str]:
        return self._ask("capture-pane", "-p").split("\n")[:-1]

    def waits_for(self, *texts: str) -> list[str]:
        """Waits until the window shows all these texts, and returns its lines."""

        def shown() -> list[str]:
            lines = self.lines()
            missing = [text for text in texts if not any(text in line for line in lines)]
            assert not missing, f"{missing} is not in\n" + "\n".join(lines)
            return lines

        return eventually(shown, "the window")

    def resize(self, columns: int, rows: int) -> None:
        self._ask("resize-window", "-x", str(columns), "-y", str(rows))

    def state(self, name: str) -> str:
        """A variable of tmux, such as `alternate_on`."""
        return self._ask("display-message", "-p", f"#{{{name}}}").strip()

    def top(self) -> int:
        """The process of `supervisor top`."""
        command = ["pgrep", "--parent", self.state("pane_pid"), "--exact", "supervisor"]
        return int(subprocess.run(command, capture_output=True, text=True, check=True).stdout)

    def is_as_before(self) -> None:
        """Asserts that the shell has a usable terminal, with the lines that were there before."""
        # A prompt alone may be an old one. The prompt below this command's output shows that the shell has read all keys.
        # Here and below, the quotes keep a command from looking like its output.
        mark = uuid.uuid4().hex[:8]
        self.enter(f"echo {mark}''.")
        eventually(lambda: "\n".join(self.lines()).rstrip().endswith(f"{mark}.\n{PROMPT}"), "a new prompt")
        self.enter("stty -a | tr ' ' '\\n' | grep -x -e '-*echo' -e '-*icanon' | paste -sd ,; echo d''one")
        lines = self.waits_for("done")
        assert "icanon,echo" in lines, lines
        assert any(line.startswith(f"{PROMPT} stty -a") for line in lines), lines
        assert "before" in lines, lines
        assert (self.state("alternate_on"), self.state("cursor_flag"), self.state("wrap_flag")) == ("0", "1", "1")

    def close(self) -> None:
        subprocess.run([*self._tmux, "kill-server"], check=False)


@pytest.fixture
def open_window(tmp_path: Path) -> Iterator[Callable[..., Window]]:
    windows: list[Window] = []

    def make(cluster: Cluster, **options: object) -> Window:
        windows.append(Window(tmp_path / f"tmux-{len(windows)}", cluster.directory, **options))
        return windows[-1]

    yield make
    for window in windows:
        window.close()


@pytest.mark.parametrize("nodes", [10, 190])
def test_it_fits_every_window(cluster: Cluster, open_window: Callable[..., Window], nodes: int) -> None:
    cluster.do("up", nodes, "--timeout", "60s")
    window = open_window(cluster)
    window.enter("supervisor top")
    for columns, rows in [(80, 24), (200, 60), (40, 8), (80, 24)]:
        window.resize(columns, rows)

        def is_filled() -> bool:
            lines = window.lines()
            assert len(lines) == rows and lines[-1].endswith("q quit"), "\n".join(lines)
            assert "formed" in lines[0] and "NODE" in lines[1] and lines[2].startswith("▸ node-1 "), "\n".join(lines)
            return True

        eventually(is_filled, f"a drawing of {columns} × {rows}")
    window.press("End")
    window.waits_for(f"▸ node-{nodes} ")
    window.press("q")
    window.waits_for(PROMPT)


def test_each_key_does_what_the_help_says(mesh: Cluster, open_window: Callable[..., Window]) -> None:
    window = open_window(mesh)
    window.enter("echo before; supervisor top")
    window.waits_for("▸ node-1", "── messages ──")
    mesh.do("send", '{"hello":"top"}')
    window.waits_for("TRANSACTION", '{"hello":"top"}')
    window.press("j")
    window.waits_for("▸ node-2")
    window.press("Up")
    window.waits_for("▸ node-1")
    window.press("Down")
    window.press("l")
    window.waits_for("── log of node-2 ──", "info")
    window.press("m")
    window.waits_for("── messages ──")
    window.press("m")
    window.waits_for("── messages of node-2 ──")
    window.press("x")
    window.waits_for("killed node-2", "last exit: SIGKILL")
    eventually(lambda: mesh.node(2)["state"] == "ready", "node-2 after it was killed")
    before = mesh.node(2)["pid"]
    window.press("r")
    window.waits_for("restarted node-2")
    assert mesh.node(2)["pid"] != before
    window.press("p")
    window.waits_for("paused node-2", "node-2  paused")
    window.press("p")
    window.waits_for("resumed node-2", "node-2  ready")
    window.press("s")
    window.waits_for("▾STATE")
    window.press("/")
    window.press("3")
    window.waits_for("▸ node-3", "/3", '1 node with "3"')
    window.press("Escape")
    window.waits_for("  node-1  ready")
    window.press("?")
    window.waits_for("restart the chosen node")
    window.press("Space")
    window.waits_for("▸ node-")
    window.press("q")
    window.waits_for(PROMPT)
    window.is_as_before()


@pytest.mark.parametrize("shell", SHELLS)
def test_the_shell_gets_its_terminal_back(mesh: Cluster, open_window: Callable[..., Window], shell: str) -> None:
    if shutil.which(shell) is None:
        pytest.skip(f"there is no {shell} here")
    window = open_window(mesh, shell=shell)
    window.enter("echo before; supervisor top")
    window.waits_for("▸ node-1")
    window.press("C-z")
    window.waits_for("before")
    window.is_as_before()
    window.enter("clear; echo before; fg")
    window.waits_for("▸ node-1")
    os.kill(window.top(), signal.SIGKILL)
    window.waits_for("before")
    window.is_as_before()
    for end in (signal.SIGTERM, None):
        window.enter("clear; echo before; supervisor top")
        window.waits_for("▸ node-1")
        if end:
            os.kill(window.top(), end)
        else:
            window.press("C-c")
        window.waits_for("before")
        window.is_as_before()


def test_it_outlives_the_daemon_but_not_the_cluster(mesh: Cluster, open_window: Callable[..., Window]) -> None:
    window = open_window(mesh)
    window.enter("supervisor top")
    window.waits_for("● formed")
    os.kill(mesh.status()["supervisor"]["pid"], signal.SIGKILL)
    window.waits_for("no daemon is running; start it again with: supervisor up", "node-3")
    mesh.do("up")
    window.waits_for("● formed", "node-3  ready")
    mesh.down()
    window.waits_for("the cluster was taken down", PROMPT)


def test_without_a_terminal_it_says_what_it_needs(mesh: Cluster, open_window: Callable[..., Window]) -> None:
    result = mesh.run("top")
    assert result.returncode == 2
    assert "top needs a terminal that can redraw its window\n" in result.stderr
    assert "supervisor status" in result.stderr
    window = open_window(mesh, columns=120)
    window.enter(f"TERM=dumb {shlex.join(mesh.command('top'))}; echo code $?")
    window.waits_for("; TERM=dumb says that this one cannot", "code 2")


def test_without_messages_it_says_why(new_cluster: Callable[..., Cluster], open_window: Callable[..., Window]) -> None:
    cluster = new_cluster("wire: off\nworker:\n  command: [sleep, '1000']\n")
    cluster.do("up", 1, "--no-wait")
    window = open_window(cluster)
    window.enter("supervisor top")
    window.waits_for("node-1", "wire: off", "q quit")
