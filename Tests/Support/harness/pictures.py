#!/usr/bin/env python3
"""Makes the pictures of the README and the guide: python Tests/Support/harness/pictures.py [SCENE…], after a release build.

Each picture shows one moment of a real mesh, so they look alike each time and never quite the same. The script needs Chromium,
tmux, pngquant, serf, litecoind, and the ports that the guide uses.
"""

from __future__ import annotations

import base64
import html
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from contextlib import closing
from pathlib import Path

from cluster import REPOSITORY, SUPERVISOR, Cluster
from eventually import eventually
from lesson import lesson_in, sentence, start
from tab import PROJECTOR, Tab, tab

FOLDER = REPOSITORY / "docs/pictures"
SIZE = (1100, 640, 1.5)

#: The escape codes that `top` uses, as CSS.
TERMINAL_STYLES = {
    "1": "font-weight: bold", "2": "color: #8b949e", "7": "background: #3a4350", "39": "color: inherit",
    "31": "color: #ff7b72", "32": "color: #56d364", "33": "color: #e3b341",
    "34": "color: #79c0ff", "35": "color: #d2a8ff", "36": "color: #56d4dd",
}

#: Each node is linked with few others, so that a transaction needs several steps.
SPARSE = "mesh:\n  topology: partial\n  degree: 3\n"


def main() -> None:
    scenes = {
        "wave": take_wave, "mesh": take_mesh, "program": take_program, "finding": take_finding, "upgrade": take_upgrade,
        "lesson": take_lesson, "regions": take_regions, "spread": take_spread, "write-skew": take_write_skew,
    }
    if unknown := set(sys.argv[1:]) - set(scenes):
        sys.exit(f"there is no scene {unknown.pop()}; choose from {', '.join(scenes)}")
    for name in sys.argv[1:] or scenes:
        with tempfile.TemporaryDirectory() as folder, tab(Path(folder) / "profile", "--hide-scrollbars") as page:
            with closing(Cluster(Path(folder) / "mesh", base_port=4000)) as cluster:
                scenes[name](page, cluster)


def save(page: Tab, name: str, down_to: str | None = None) -> None:
    """Saves the window, or its part down to the end of an element. A palette keeps the file small."""
    file = FOLDER / f"{name}.png"
    height = page.value(f"document.querySelector('{down_to}').getBoundingClientRect().bottom" if down_to else "innerHeight")
    clip = {"x": 0, "y": 0, "width": page.value("innerWidth"), "height": height, "scale": 1}
    file.write_bytes(base64.b64decode(page.ask("Page.captureScreenshot", clip=clip)["data"]))
    subprocess.run(["pngquant", "--force", "--strip", "--nofs", "--output", file, "128", file], check=True)


def open_page(page: Tab, cluster: Cluster, nodes: int, size: tuple[int, int, float] = SIZE) -> None:
    cluster.do("up", nodes)
    page.open(cluster.do("ui").strip().replace("#", "?theme=light#"), size)
    page.wait(f"document.querySelectorAll('[data-node][data-state=ready]').length === {nodes}")


def send(page: Tab, node: int, reaches: str) -> None:
    page.value(f"source.act('send', {{ node: 'node-{node}' }})")
    page.wait(f"document.querySelector('.items small')?.textContent === '{reaches}'")


def take_wave(page: Tab, cluster: Cluster) -> None:
    """A transaction that has reached about half of the nodes."""
    (cluster.directory / "cluster.yaml").write_text(SPARSE)
    open_page(page, cluster, 9)
    send(page, 4, "9/9")
    page.rest(2)
    page.value("source.act('send', { node: 'node-1' })")
    page.wait("mesh.waves.length === 2 && document.querySelector('.items small').textContent === '9/9'")
    page.value(
        "(() => { const wave = mesh.waves.at(-1), times = [...wave.stored.values()].sort((a, b) => a - b);"
        " player.pause(); player.seek(Math.min(film.positionOf(times[4]) + 0.4, film.positionOf(times[5]) - 0.01)); })()"
    )
    page.rest(0.5)
    save(page, "wave", down_to="aside")


def take_regions(page: Tab, cluster: Cluster) -> None:
    """A transaction on its way round the world, and the panel of a node behind a NAT."""
    (cluster.directory / "cluster.yaml").write_text(
        SPARSE + "hosts: separate\nnetwork: {regions: world, uplink: 1MB/s}\noverrides:\n  node-4: {public: false}\n"
        "  node-5: {nat: symmetric}\n  node-6: {nat: port-restricted, region: sydney, uplink: 100KB/s}\n"
    )
    open_page(page, cluster, 24, (1300, 860, 1.5))
    page.rest(3)
    send(page, 1, "24/24")
    page.value(
        "(() => { const times = [...mesh.waves[0].stored.values()].sort((a, b) => a - b);"
        " player.pause(); player.seek(film.positionOf(times[10] + 1)); select({ node: 'node-6' }); })()"
    )
    page.rest(1)
    save(page, "regions", down_to="aside")


def take_spread(page: Tab, cluster: Cluster) -> None:
    """Three programs on one page. This takes some minutes, and needs an idle machine."""
    file = cluster.directory / "spread.html"
    for program in ["built-in", "serf", "litecoin"]:
        folder = shutil.copytree(REPOSITORY / "Benchmarks/spread" / program, cluster.directory.parent / program)
        bench = [SUPERVISOR, "bench", "broadcast", "--rate", "1", "--size", "200", "--seconds", "60", "--output", file]
        beside = ["--beside", file] if file.exists() else []
        subprocess.run([SUPERVISOR, "-C", folder, "run", "--timeout", "3m", "--", *bench, *beside], check=True)
    page.open(file.as_uri(), (1100, 1000, 1.5))
    page.wait("document.querySelector('.curve')")
    save(page, "spread", down_to="body")


def take_mesh(page: Tab, cluster: Cluster) -> None:
    """Step 1 of the guide, after its transaction."""
    open_page(page, cluster, 3)
    page.rest(1)
    cluster.do("send", '{"hello":"world"}')
    page.wait("document.querySelector('.items small')?.textContent === '3/3'")
    page.rest(3)
    save(page, "mesh")


def init_example(cluster: Cluster) -> None:
    (cluster.directory / "cluster.yaml").unlink()
    cluster.do("init", "--example", "backup")


def put(value: str) -> None:
    urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:5001/values/{value}", method="PUT"), timeout=10).close()


def take_program(page: Tab, cluster: Cluster) -> None:
    """Steps 3 and 4 of the guide: the example on the page, under a partition, and in `top`."""
    init_example(cluster)
    open_page(page, cluster, 3)
    page.click('[data-node="node-1"]')
    page.rest(2)
    put("hello")
    page.wait("document.querySelector('aside').textContent.includes('70 B')")
    save(page, "program")
    screen = top_screen(cluster)
    page.press("Escape")
    cluster.do("partition", "1,2", "3")
    page.rest(2)
    put("apart")
    page.rest(2)
    save(page, "partition", down_to="aside")

    file = cluster.directory / "top.html"
    file.write_text(terminal_page(screen))
    page.open(file.as_uri(), (940, 280, 1.5))
    page.wait("document.querySelector('body > pre')")
    save(page, "top")


def top_screen(cluster: Cluster) -> str:
    """Returns what `top` shows in a terminal, with its escape codes."""
    def tmux(*command: str) -> str:
        return subprocess.check_output(["tmux", "-u", "-S", cluster.directory / "tmux", "-f", "/dev/null", *command], text=True)

    tmux("new-session", "-d", "-x", "100", "-y", "12", "env", "-u", "NO_COLOR", *cluster.command("top"))
    try:
        eventually(lambda: "%" in tmux("capture-pane", "-p"), "top shows processor time")
        put("again")
        eventually(lambda: tmux("capture-pane", "-p").count("again") == 2, "top shows both copies")
        return tmux("capture-pane", "-p", "-e")
    finally:
        tmux("kill-server")


def terminal_page(screen: str) -> str:
    spans, styles = [], []
    for codes, text in re.findall(r"\x1b\[([\d;]*)m([^\x1b]*)", "\x1b[0m" + screen):
        for code in codes.split(";"):
            styles = [] if code == "0" else [*styles, TERMINAL_STYLES.get(code, "")]
        spans.append(f'<span style="{";".join(styles)}">{html.escape(text)}</span>')
    return (
        '<!doctype html><meta charset="utf-8"><body style="margin: 20px; background: #161b22; color: #e6edf3">'
        f'<pre style="margin: 0; font: 15px/20px monospace">{"".join(spans)}</pre>'
    )


def take_finding(page: Tab, cluster: Cluster) -> None:
    """Plays the story that step 5 of the guide tells. A new search could find another, which the text would not fit."""
    init_example(cluster)
    save_finding(page, cluster, "finding", "0ms kill follower-1 for 20ms\n5ms write v9 at follower-1", "node-2 lacks v9")


def take_upgrade(page: Tab, cluster: Cluster) -> None:
    """The finding of the guide on upgrades."""
    shutil.copytree(REPOSITORY / "Examples/Churn", cluster.directory, dirs_exist_ok=True)
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("${BUG:-none}", "renames-field"))
    steps = "version old: perl ../node.pl --old\n0ms upgrade node-1\n5ms write v7 at node-1"
    save_finding(page, cluster, "upgrade", steps, "node-2 and node-3 lack v7", height=1000)


def save_finding(
    page: Tab, cluster: Cluster, name: str, steps: str, breach: str, height: int = SIZE[1], nodes: int = 3, **cropping: str
) -> None:
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text(f"nodes {nodes}\n{steps}\n")
    result = cluster.run("hunt", "again", 1)
    assert breach in result.stdout, result.stdout + result.stderr
    page.open((cluster.directory / "hunt/1.html").as_uri() + "?theme=light", (SIZE[0], height, SIZE[2]))
    page.rest(2)
    save(page, name, **cropping)


def take_write_skew(page: Tab, cluster: Cluster) -> None:
    """The finding of the guide on isolation."""
    shutil.copytree(REPOSITORY / "Examples/postgres", cluster.directory, dirs_exist_ok=True)
    steps = "0ms txn read k1 append k2 at node-1 50 times\n0ms txn read k2 append k1 at node-1 50 times"
    save_finding(page, cluster, "write-skew", steps, "write skew", nodes=1, down_to="#anomaly")


def take_lesson(page: Tab, cluster: Cluster) -> None:
    """The lesson's sixth step, in which two groups have heard of different transactions."""
    with lesson_in(cluster) as lesson:
        page.open(lesson.url, PROJECTOR)
        start(page)
        for step in range(1, 6):
            sentence(page, step)
            page.press("ArrowRight")
        sentence(page, 6)
        page.rest(3)
        save(page, "lesson")


if __name__ == "__main__":
    main()
