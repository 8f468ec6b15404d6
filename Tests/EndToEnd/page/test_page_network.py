"""Roles, regions, NATs and the wave of a polled value on the page, and the page that `bench broadcast` saves."""

import json
import re
import signal
import subprocess

import pytest

from browser import CHROMIUM
from eventually import eventually
from growing import fill, orders
from tab import DESKTOP, PHONE, tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")

CONFIG = """
nodes: 4
template: none
hosts: separate
worker:
  command: [python3, ../node.py, "{{list.others}}"]
  port: 7000
lists:
  others: {of: others, each: "{{host}}", join: " "}
mesh: {links: none}
overrides:
  node-1: {region: frankfurt}
  node-2: {region: sao-paulo, nat: symmetric, uplink: 100KB/s}
  node-3: {region: sydney, public: false}
"""

#: Keeps the last value that it has heard of. Only node-1 sends, so its datagrams reach only node-4.
NODE = """
import os, select, socket, sys
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", 7000))
door, value = socket.create_server(("", 7000)), b"nothing"
sockets = [udp, door]
while True:
    for ready in select.select(sockets, [], [], 0.2)[0]:
        if ready is door:
            sockets.append(door.accept()[0])
        elif ready is udp:
            value = udp.recv(999)
        elif words := ready.recv(999).split():
            value = words[1] if words[0] == b"put" else value
            ready.sendall(b"ok " + value + b"\\n")
        else:
            sockets.remove(ready)
    for host in sys.argv[1].split() if os.environ["NODE_ID"] == "node-1" else []:
        udp.sendto(value, (host, 7000))
"""

REGIONS = "[...document.querySelectorAll('.region')].map((name) => name.textContent).join()"
ALL_REGIONS = f"{REGIONS} === 'Frankfurt,Sydney,São Paulo,No region'"


@pytest.fixture
def world(new_cluster):
    cluster = new_cluster(CONFIG)
    (cluster.directory / "node.py").write_text(NODE)
    (cluster.directory / "hunt.yaml").write_text('write: {line: "put {value}", yes: ^ok}\nread: {line: get, yes: ^ok}\n')
    cluster.do("up")
    return cluster


@pytest.fixture
def page(tmp_path):
    with tab(tmp_path / "profile") as opened:
        yield opened
        assert opened.problems == []


def test_the_page_shows_roles_and_adds_to_the_selected_one(new_cluster, page):
    cluster = new_cluster("roles: {hub: {}, peer: {nodes: 2}}")
    cluster.do("up")
    shown = "[...document.querySelectorAll('.node .role')].map((role) => role.textContent).join()"
    page.open(cluster.do("ui").strip())
    page.wait(f"{shown} === 'hub,peer,peer'")
    page.click("[data-node=node-1]")
    page.wait("document.querySelector('[data-fact=role]')?.textContent.includes('hub')")
    page.click("#add")
    page.click("#roles :focus")
    page.wait(f"{shown} === 'hub,peer,peer,hub'")


def test_the_legend_explains_the_band_of_a_role(new_cluster, page):
    cluster = new_cluster("roles: {hub: {}, peer: {nodes: 2}}")
    cluster.do("up")
    page.open(cluster.do("ui").strip())
    page.wait("document.querySelector('.band') && byId('legend').innerText === 'nodes of the role peer'")


def test_a_live_page_shows_no_factor_of_speed_while_it_stretches_a_moment(mesh, page):
    page.open(mesh.do("ui").strip())
    page.wait("byId('formed')?.textContent === 'Formed'")
    page.click("#send")
    page.wait("/^close-up of [0-9.]+ m?s$/.test(byId('pace').textContent)")
    assert page.value("byId('speed').selectedOptions[0].textContent") == "auto"


def test_the_page_shows_how_far_a_node_has_caught_up(cluster, page):
    cluster.do("up", 2)
    cluster.do("link", 1, 2, "--rate", "10kB/s")
    fill(cluster, {1: orders(10_000)})
    page.open(cluster.do("ui").strip())
    page.wait("/2 catching up [0-9]+%/.test(document.body.innerText)")
    cluster.do("heal")
    page.wait("document.body.innerText.includes('Converged')")


def test_the_live_page_shows_the_network_and_a_value(world, page):
    page.open(world.do("ui").strip())
    page.wait(ALL_REGIONS)
    page.wait("byId('legend').innerText === 'behind a NAT\\nprivate'")
    assert page.count(".wall:not([d=''])") == 2

    page.wait("byId('panel').textContent.includes('node-3 missed a datagram from node-1')")
    reason = page.value("select({ message: mesh.messages.find(({ to }) => to === 'node-3') }), view.message.reason")
    eventually(lambda: reason in page.text("[data-fact=fate]"), "the panel gives the reason")
    assert page.count("[data-impaired], #heal:enabled") == 0

    world.do("send")
    page.wait("byId('converged').textContent === 'Seen on 2 of 4'")
    page.wait("[...document.querySelectorAll('.filled')].map((node) => node.textContent).join() === '1,4'")

    page.click("[data-node=node-2]")
    page.wait("document.querySelector('[data-fact=NAT]')")
    facts = [page.text(f"[data-fact={name}] dd") for name in ["region", "uplink", "NAT", "gateway"]]
    assert facts == ["São Paulo", "100 kB/s", "symmetric", world.node(2)["gateway"]]
    page.click("[data-action=rebind]")
    page.wait("byId('notice').textContent.includes('has forgotten its mappings')")


def test_a_value_that_nobody_has_read_is_not_missing(world, page, tmp_path):
    for _ in range(9):
        world.do("send")
    world.do("record", tmp_path / "run.html")
    for address in [world.do("ui").strip(), (tmp_path / "run.html").as_uri()]:
        page.open(address)
        page.wait(f"location.protocol === '{address[:4]}:' && (source.isLive || player.seek(film.end), mesh.waves.length === 9)")
        page.wait("document.querySelectorAll('.items [class^=wave]').length === SHOWN_WAVES")
        assert page.text(".items small") == "unknown" and "Seen on" not in page.text("#converged")
        marks = "[...document.querySelectorAll('.items [class^=wave]')].map((mark) => getComputedStyle(mark).backgroundColor)"
        assert page.value(f"new Set({marks}).size === SHOWN_WAVES")


def test_a_recording_knows_the_region_of_a_removed_node(world, page, tmp_path):
    file = tmp_path / "run.html"
    with subprocess.Popen(world.command("record", "--follow", file), stderr=subprocess.PIPE) as recorder:
        try:
            recorder.stderr.readline()
            world.do("remove", 3)
        finally:
            recorder.send_signal(signal.SIGINT)
            recorder.communicate(timeout=30)
    page.open(file.as_uri() + "?speed=0")
    page.wait(ALL_REGIONS)


def test_runs_of_any_speed_share_a_chart(cluster, page, tmp_path):
    file = tmp_path / "spread.html"
    cluster.do("bench", "broadcast", "--seconds", 1, "--rate", 10, "--output", file)
    before, document, after = re.split(r'(?<=id="run">)([^<]*)', file.read_text())
    [real] = json.loads(document)["runs"]
    unfinished = real | {"half_seconds": None, "ninety_seconds": None, "all_seconds": None}
    slow = unfinished | {"label": "slow", "curve": [[900, 0.4]], "never_share": 0.9999, "warnings": ["It was late."]}
    empty = unfinished | {"label": "a long name " * 9, "curve": []}
    file.write_text(before + json.dumps({"runs": [real, real, slow, empty]}) + after)

    for device in [DESKTOP, PHONE]:
        page.open(f"{file.as_uri()}?{device[0]}", device)
        page.wait(f"location.search === '?{device[0]}' && document.querySelectorAll('.curve').length === 4")
        assert "logarithmic" in page.text("#axis")
        assert not re.search("NaN|undefined|Infinity", page.value("document.querySelector('main').innerHTML"))
        assert "slow: It was late." in page.text("#warnings")
        assert "not reached99.9 %" in page.text("tr.hue-2")
        assert "(run 2)" in page.text(".name.hue-1")
        assert page.value("""[...document.querySelectorAll('.name')].map((name) => name.getBoundingClientRect())
            .every((a, i, all) => a.left >= 0 && a.right <= innerWidth
              && all.slice(0, i).every((b) => a.left > b.right || b.left > a.right || Math.abs(a.top - b.top) > 16))""")
        assert page.value("document.documentElement.scrollWidth <= innerWidth")
