"""`supervisor record`, `simulate --record` and `send --trace`: what happened, as a file and as a tree."""

from __future__ import annotations

import json
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import SUPERVISOR, Cluster
from eventually import eventually
from examples import ENVIRONMENT, copy_example
from tab import tab
from transactions import transaction

FAILED, WRONG_USAGE, NO_CLUSTER, TIMED_OUT = 1, 2, 3, 5

#: What would run, or end the file's own script, if it were taken for markup.
HOSTILE = "</script><script>document.title = 'caught'</script><img src=x onerror=alert(1)><!-- "


def recorded(file: Path) -> dict:
    """The run in a saved page."""
    return json.loads(re.search(r'<script type="application/json" id="run">(.*?)</script>', file.read_text())[1])


@contextmanager
def following(cluster: Cluster, file: Path, *options: object) -> Iterator[subprocess.Popen[str]]:
    """`record --follow`, from when it sees everything."""
    command = cluster.command("record", "--follow", file, *options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as recorder:
        try:
            assert any(line.startswith("recording to") for line in recorder.stderr)
            yield recorder
        finally:
            recorder.kill()


class TestRecord:
    def test_it_saves_what_is_known(self, new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
        cluster = new_cluster("worker: {env: {TOKEN: hunter2}}  # hunter2\n")
        cluster.do("up", 3)
        cluster.run("messages")
        cluster.do("partition", 1, "2,3")
        cluster.do("heal")
        data = transaction() | {"note": HOSTILE}
        cluster.do("send", json.dumps(data))
        cluster.wait_until_converged()
        cluster.do("record", tmp_path / "run.html")
        run = recorded(tmp_path / "run.html")
        assert "hunter2" not in (tmp_path / "run.html").read_text()
        assert "# env: left out" in run["config"]
        assert [node["name"] for node in run["status"]["nodes"]] == ["node-1", "node-2", "node-3"]
        partitions = [event["partition"] for event in run["events"] if event["event"] == "faults"]
        assert partitions == [[["node-1"], ["node-2", "node-3"]], []]
        sent = [json.loads(message["text"]) for message in run["messages"] if message.get("type") == "TRANSACTION"]
        assert data in [message["data"] for message in sent]
        assert {line["node"] for line in run["logs"]} == {"node-1", "node-2", "node-3"}

    def test_without_messages_it_says_so(self, mesh: Cluster, tmp_path: Path) -> None:
        result = mesh.run("record", tmp_path / "run.html")
        assert (result.returncode, "nobody watched" in result.stderr) == (0, True)
        assert any("nobody watched" in note for note in recorded(tmp_path / "run.html")["notes"])

    @pytest.mark.guards_data
    def test_it_replaces_a_file_only_if_told(self, mesh: Cluster, tmp_path: Path) -> None:
        file = tmp_path / "run.html"
        file.write_text("mine")
        result = mesh.run("record", file)
        assert (result.returncode, "--force" in result.stderr, file.read_text()) == (FAILED, True, "mine")
        mesh.do("record", "--force", file)
        assert recorded(file)["name"]

    def test_what_a_killed_daemon_has_left_is_saved(self, mesh: Cluster, tmp_path: Path) -> None:
        pid = mesh.status()["supervisor"]["pid"]
        subprocess.run(["kill", "-KILL", str(pid)], check=True)
        mesh.do("record", tmp_path / "run.html")
        run = recorded(tmp_path / "run.html")
        assert run["events"] and run["logs"]

    @pytest.mark.parametrize("options", [[], ["--follow", "--timeout", "100ms"]], ids=["known", "followed"])
    def test_a_mesh_whose_messages_cannot_be_seen_is_saved_without(
        self, new_cluster: Callable[..., Cluster], tmp_path: Path, options: list[str]
    ) -> None:
        cluster = new_cluster("wire: off\nworker:\n  command: [sleep, '1000']\n")
        cluster.do("up", 1, "--no-wait")
        cluster.do("record", tmp_path / "run.html", *options)
        run = recorded(tmp_path / "run.html")
        assert run["events"] and run["messages"] == []
        assert len(run["notes"]) == 1 and "wire: off" in run["notes"][0]

    def test_without_a_cluster_there_is_nothing_to_save(self, cluster: Cluster, tmp_path: Path) -> None:
        assert cluster.run("record", tmp_path / "run.html").returncode == NO_CLUSTER
        assert not (tmp_path / "run.html").exists()


class TestFollowing:
    def test_it_saves_at_ctrl_c(self, mesh: Cluster, tmp_path: Path) -> None:
        with following(mesh, tmp_path / "run.html") as recorder:
            data = transaction()
            mesh.do("send", json.dumps(data), "--node", 1)
            mesh.do("kill", 2)
            recorder.send_signal(signal.SIGINT)
            assert recorder.wait(timeout=20) == 0, recorder.stderr.read()
        run = recorded(tmp_path / "run.html")
        sent = [message for message in run["messages"] if message.get("type") == "TRANSACTION"]
        assert {message["to"] for message in sent} >= {"node-2", "node-3"}
        # How things were before, and what has changed.
        states = [event["state"] for event in run["events"] if event.get("node") == "node-2" and "state" in event]
        assert states[0] == "ready" and len(states) > 1

    def test_it_saves_when_the_cluster_is_taken_down(self, mesh: Cluster, tmp_path: Path) -> None:
        with following(mesh, tmp_path / "run.html") as recorder:
            mesh.do("down")
            assert recorder.wait(timeout=20) == 0, recorder.stderr.read()
        run = recorded(tmp_path / "run.html")
        assert run["events"][-1]["message"] == "the cluster is down"
        assert {node["state"] for node in run["status"]["nodes"]} <= {"stopped"}

    def test_it_saves_after_a_timeout(self, mesh: Cluster, tmp_path: Path) -> None:
        with following(mesh, tmp_path / "run.html", "--timeout", "100ms") as recorder:
            assert recorder.wait(timeout=20) == 0, recorder.stderr.read()
        assert recorded(tmp_path / "run.html")["events"]


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")
class TestInABrowser:
    def test_a_saved_run_opens_from_disk_and_texts_stay_texts(self, mesh: Cluster, tmp_path: Path) -> None:
        mesh.run("messages")
        mesh.do("send", json.dumps({"note": HOSTILE}))
        mesh.wait_until_converged()
        mesh.do("record", tmp_path / "run.html")
        with tab(tmp_path / "profile") as page:
            page.open((tmp_path / "run.html").as_uri())
            page.wait("document.querySelectorAll('[data-node]').length === 3")
            page.wait("document.querySelector('#panel').textContent.includes('onerror')")
            assert page.value("document.title") != "caught"
            assert page.count("img") == 0
            assert "cluster.yaml" in page.text("#panel")
            assert page.problems == []

    def test_a_story_is_told_step_by_step(self, mesh: Cluster, tmp_path: Path) -> None:
        file = tmp_path / "run.html"
        mesh.do("stop", 3)
        mesh.do("record", file)
        run = recorded(file)
        stop = next(event["time"] for event in run["events"] if event.get("state") == "stopping")
        steps = [(stop, HOSTILE), (stop, "node-3 stops"), (run["saved"], "the others go on")]
        written = json.dumps([dict(zip(["time", "text"], step)) for step in steps]).replace("<", "\\u003c")
        file.write_text(file.read_text().replace('"steps":[]', f'"steps":{written}'))
        with tab(tmp_path / "profile") as page:
            def stands_after(number: int, state: str) -> None:
                page.wait(f"document.querySelector('#caption small')?.textContent === '{number} of 3' && !player.playing")
                page.wait(f"document.querySelector('[data-node=node-3][data-state={state}]')")
                assert page.text("#caption span") == steps[number - 1][1]

            page.open(file.as_uri() + "?speed=5")
            page.click("#caption .primary")
            assert [page.count(part) for part in ["#steps li", "#timeline i"]] == [3, 3]
            stands_after(1, "ready")
            page.press("ArrowRight")
            stands_after(2, "stopped")
            page.click("#caption .primary")
            stands_after(3, "stopped")
            page.click("#caption button")
            stands_after(2, "stopped")
            page.press("ArrowLeft")
            stands_after(1, "ready")
            assert page.problems == []

    @pytest.mark.parametrize("options", [["--nodes", 6], ["--chaos", "--seed", 12]], ids=["load", "chaos"])
    def test_so_does_a_simulated_one(self, tmp_path: Path, options: list[object]) -> None:
        command = [str(SUPERVISOR), "simulate", *map(str, options), "--record", str(tmp_path / "run.html")]
        result = subprocess.run(command, check=True, capture_output=True, text=True, timeout=60)
        assert f"saved the run as {tmp_path / 'run.html'}" in result.stderr
        with tab(tmp_path / "profile") as page:
            page.open((tmp_path / "run.html").as_uri())
            page.wait("document.querySelectorAll('[data-node]').length > 1")
            page.rest(1)
            assert page.problems == []


class TestTrace:
    def trace(self, cluster: Cluster, *options: object) -> dict:
        return json.loads(cluster.do("send", "--trace", "--json", json.dumps(transaction()), *options))

    def test_it_shows_who_had_it_from_whom(self, mesh: Cluster) -> None:
        mesh.do("link", 1, 2, "--delay", "50ms")
        spread = {step["node"]: step for step in self.trace(mesh, "--node", 1)["spread"]}
        assert spread.keys() == {"node-1", "node-2", "node-3"}
        assert (spread["node-1"]["from"], spread["node-3"]["from"]) == (None, "node-1")
        assert spread["node-2"]["after_seconds"] > 0

    def test_it_does_not_wait_for_what_is_cut_off(self, mesh: Cluster) -> None:
        mesh.do("partition", "1,2", 3)
        trace = self.trace(mesh, "--node", 1)
        assert [step["node"] for step in trace["spread"]] == ["node-1", "node-2"]
        assert [node["node"] for node in trace["unreachable"]] == ["node-3"]

    def test_it_names_those_that_lack_the_transaction(self, mesh: Cluster) -> None:
        for other in (1, 2):
            mesh.do("link", other, 3, "--loss", "100%")
        result = mesh.run("send", "--trace", "--node", 1, "--timeout", "3s")
        assert (result.returncode, "node-3 lacks" in result.stderr) == (TIMED_OUT, True), result.stderr

    def test_a_delayed_message_counts_once_it_has_arrived(self, mesh: Cluster) -> None:
        for other in (1, 2):
            mesh.do("link", other, 3, "--delay", "9s")
        result = mesh.run("send", "--trace", "--node", 1, "--timeout", "1s")
        assert (result.returncode, "node-3 lacks" in result.stderr) == (TIMED_OUT, True), result.stderr

    def test_a_message_to_a_killed_node_gives_no_time(self, mesh: Cluster) -> None:
        mesh.do("link", 1, 2, "--delay", "4s")
        mesh.do("link", 3, 2, "--delay", "4s")
        with subprocess.Popen(mesh.command("send", "--trace", "--node", 1), stdout=subprocess.PIPE, text=True) as trace:
            eventually(lambda: mesh.pool(3), "the transaction is on its way")
            mesh.do("kill", 2)
            assert "have it after 4.0" not in trace.stdout.read()

    def test_a_node_that_is_killed_before_the_answer_gives_no_time(self, mesh: Cluster) -> None:
        mesh.do("link", 1, 2, "--delay", "4s")
        mesh.do("link", 3, 2, "--delay", "4s")
        pool = mesh.folder(1) / "transactions.json"
        size = pool.stat().st_size
        with subprocess.Popen(mesh.command("send", "--trace", "--node", 1), stdout=subprocess.PIPE, text=True) as trace:
            # Only a sync lies between the write and the answer, so `eventually` would look too late.
            while pool.stat().st_size == size:
                assert trace.poll() is None
            trace.send_signal(signal.SIGSTOP)
            try:
                mesh.do("kill", 2)
            finally:
                trace.send_signal(signal.SIGCONT)
            output = trace.stdout.read()
        assert "have it after" in output and "have it after 4.0" not in output

    def test_an_old_transaction_does_not_spread_again(self, mesh: Cluster) -> None:
        text = json.dumps(transaction())
        mesh.do("send", text)
        assert "had it before" in mesh.do("send", "--trace", text)

    def test_it_works_for_programs_of_your_own(
        self, new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        for name, value in ENVIRONMENT.items():
            monkeypatch.setenv(name, value)
        cluster = copy_example("python", new_cluster)
        cluster.do("up", 3)
        assert {step["node"] for step in self.trace(cluster)["spread"]} == {"node-1", "node-2", "node-3"}

    def test_it_follows_one_transaction(self, cluster: Cluster) -> None:
        assert cluster.run("send", "--trace", "-").returncode == WRONG_USAGE


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium")
def test_the_page_of_a_failed_run_knows_the_client(cluster, tmp_path):
    script = f"curl -s ${{SUPERVISOR_NODES%%,*}}/status; {SUPERVISOR} partition client,1 2,3; exit 1"
    cluster.run("run", "--client-faults", "--output", tmp_path / "runs", "--", "sh", "-c", script)
    with tab(tmp_path / "profile") as page:
        page.open((tmp_path / "runs/1/run.html").as_uri())
        page.wait("document.body.innerText.includes('Partitioned client 1 | 2 3')")
