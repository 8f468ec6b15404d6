"""The live and the recorded page of a cluster with several roles, a job and a published port."""

import pytest
from browser import CHROMIUM
from tab import tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")


@pytest.fixture
def page(shop, cluster, tmp_path):
    client = {"command": "python3 service.py db:6379", "after": "migrate"}
    web = client | {"port": 8000, "publish": [f"{cluster.port(50)}:8000"]}
    migrate = {"job": "always", "command": "while [ -e hold.tmp ]; do sleep 0.1; done", "after": "db"}
    shop.configure(roles={"web": web, "migrate": migrate, "db": {"port": 6379}, "cache": {}, "mailer": client | {"nodes": 0}})
    cluster.do("up")
    with tab(tmp_path / "profile") as opened:
        opened.ask("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])
        opened.open(cluster.do("ui").strip())
        # Nobody calls the cache, so the page must not call the mesh formed.
        opened.wait("byId('formed').textContent === '3 nodes ready'")
        yield opened
        assert opened.problems == []


def test_roles_stand_in_their_order_also_in_a_recording(page, cluster, tmp_path):
    def check():
        page.wait("document.querySelector('.named [data-node=node-2][data-state=done] .role-name')?.textContent === 'migrate'")
        web, migrate, db = (page.place(f"[data-node=node-{number}]")[0] for number in (1, 2, 3))
        assert db < migrate < web
        assert page.value("[...diagram.lanes.keys()].map(nodeNumber)") == [3, 4, 2, 1]
        page.click("[data-node=node-1]")
        page.wait("document.querySelector('#panel h2').textContent === 'web'")
        assert page.text("[data-fact=node] dd") == "node-1"
        assert page.text("[data-fact=published] dd") == f"localhost:{cluster.port(50)}"

    check()
    cluster.do("record", tmp_path / "run.html")
    page.open((tmp_path / "run.html").as_uri())
    page.wait("!source.isLive")
    page.value("player.seek(film.end)")
    check()


def test_a_job_runs_again_but_joins_no_partition(page, shop, cluster):
    shop.write("hold.tmp", "")
    page.click("[data-node=node-2]")
    page.click("[data-action=start]")
    page.wait("byId('formed').textContent === 'migrate running'")
    shop.path("hold.tmp").unlink()
    page.value("cutOff(['node-2'])")
    assert "job" in page.text("#notice")
    page.value("cutOff(['node-1', 'node-2'])")
    page.wait("byId('formed').textContent === 'Partitioned web | db, cache' && document.querySelector('.tear')")
    assert cluster.status()["mesh"]["faults"]["partition"] == [["node-1"], ["node-3", "node-4"]]
    page.press("Escape")
    page.wait("byId('panel').textContent.includes('partitioned web | db, cache')")
    assert [word for word in ("node-", "pool", "transaction", "converge") if word in page.value("document.body.innerText").lower()] == []


def test_add_offers_a_role_without_nodes(page):
    page.click("#add")
    page.click("#roles [data-role=mailer]")
    page.wait("document.querySelector('[data-node=node-5][data-state=ready] .role-name')?.textContent === 'mailer'")


def test_add_offers_the_role_with_several_nodes_first_and_shows_notes(page):
    page.value("act('add', { role: 'cache' })")
    page.wait("mesh.labelOf('node-5') === 'cache-2'")
    page.value("""{
        const real = fetch;
        window.fetch = (path, options) => (path === '/v1/nodes' ? Response.json({ notes: ['node-1 has an old list'], labelled_notes: ['web has an old list'] }) : real(path, options));
    }""")
    page.click("#add")
    page.click("#roles [data-role=cache]:first-child")
    page.wait("byId('notice').textContent === 'web has an old list'")


def test_the_lanes_label_a_rare_message(page):
    page.value("source.reports.message({ from: 'node-1', to: 'node-3', time: new Date().toISOString(), type: 'POST', text: 'POST /vote {}' })")
    page.wait("diagram.labels.some(({ text }) => text === 'POST /vote')")


def test_the_lanes_follow_a_jump_in_one_frame(page):
    page.ask("Emulation.setEmulatedMedia", features=[])
    page.wait("!reducedMotion.matches")
    for position in ("film.end - 100", "film.end"):
        assert 0 < page.value(f"diagram.show(momentAt({position}), 0.01), diagram.x({position}) / diagram.width") < 1


def test_the_clock_follows_the_daemon_and_not_late_messages(page):
    assert page.value("""{
        const before = source.clock, data = JSON.stringify({ from: 'node-1', to: 'node-3', time: new Date(Date.now() - 27_000) });
        source.stream.dispatchEvent(new MessageEvent('message', { data }));
        source.clock === before;
    }""")
    page.value("{ const real = Date.now; Date.now = () => real() - 3_600_000; }")
    page.wait("Math.round(source.clock / 3_600_000) === 1")


def test_marked_data_cannot_be_removed(page, shop):
    shop.configure(keep_data=True)
    shop.say("up", "--update")
    page.click("[data-node=node-3]")
    page.wait("document.querySelector('[data-fact=data] dd')?.textContent.startsWith('protected')")
    assert page.value("document.querySelector('[data-action=remove]').disabled")
