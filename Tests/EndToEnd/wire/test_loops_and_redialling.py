"""What the supervisor finds out about a program from its connections and messages."""

from __future__ import annotations

import json
import socket
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import REPOSITORY, Cluster
from eventually import eventually
from examples import ENVIRONMENT, require
from puppets import Puppets
from tab import tab

RIGHT = (REPOSITORY / "Examples/node-js/node.js").read_text()
OLD_POOL = [{"old": 1}]


def changed(*replacements: tuple[str, str]) -> str:
    program = RIGHT
    for old, new in replacements:
        assert old in program
        program = program.replace(old, new)
    return program


#: Takes every copy of a transaction for a new one, except those that it had at its start.
LOOPING = changed(("pool.set(key, data)", "pool.set(pool.size, data)"))


@pytest.fixture
def lab(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """A node-1 of the user's own that lacks only its program."""
    require("node")
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    (cluster.directory / "cluster.yaml").unlink()
    folder = cluster.folder(1)
    folder.mkdir()
    (folder / ".env").write_text(f"PORT={cluster.port(1)}\n")
    (folder / "known-peers.json").write_text(json.dumps([cluster.address(1), cluster.address(3)]))
    (folder / "transactions.json").write_text(json.dumps(OLD_POOL))
    return cluster


def up(lab: Cluster, program: str) -> str:
    """Starts three nodes, and returns what `up` remarks."""
    (lab.folder(1) / "index.js").write_text(program)
    result = lab.run("up", 3)
    assert result.returncode == 0, result.stderr
    return result.stderr


def notes_with(cluster: Cluster, words: str) -> str:
    def found() -> str | None:
        notes = "\n".join(cluster.status()["notes"])
        return notes if words in notes else None

    return eventually(found, f"the status says: {words}")


def start_loop(lab: Cluster) -> str:
    up(lab, LOOPING)
    lab.do("send", '{"new":1}')
    return notes_with(lab, "endless loop: node-")


@pytest.mark.guards_data
def test_a_loop_is_named_and_slowed_and_the_pools_come_back(lab: Cluster) -> None:
    notes = start_loop(lab)
    assert "supervisor check --only 20" in notes and "supervisor restore" in notes
    assert "endless loop" in lab.do("events")
    eventually(lambda: "delayed 500 ms" in lab.do("messages", "-n", 20), "copies wait")
    assert len(lab.pool(1)) > 2 and lab.restarts() == 0
    (lab.folder(1) / "index.js").write_text(RIGHT)
    lab.do("restore")
    lab.wait_until_converged()
    assert [lab.pool(number) for number in (1, 2, 3)] == [OLD_POOL] * 3
    assert lab.status()["notes"] == []
    assert "nothing to restore" in lab.run("restore").stderr
    lab.do("down")
    assert lab.leftovers() == ["node-1"]


@pytest.mark.guards_data
def test_an_emptied_pool_of_node_1_comes_back_after_down(lab: Cluster) -> None:
    start_loop(lab)
    lab.do("down")
    (lab.folder(1) / "transactions.json").write_text("")
    lab.do("restore")
    assert lab.pool(1) == OLD_POOL


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here")
def test_the_page_names_a_loop(lab: Cluster, tmp_path: Path) -> None:
    start_loop(lab)
    with tab(tmp_path / "profile") as page:
        page.open(lab.do("ui").strip())
        page.wait("document.getElementById('findings')?.innerText.includes('endless loop')")


def test_a_held_dial_is_mentioned_once(lab: Cluster) -> None:
    # node-3 listens only when a dial has been held.
    late = f"""
        while (port === {lab.port(3)} && !fs.readFileSync('../.supervisor/events.jsonl', 'utf8').includes('delayed the connection'))
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
        const server ="""
    assert "--only 16" not in up(lab, changed(("const server =", late)))
    assert lab.do("events").count("supervisor check --only 16") == 1


def up_without_redialling(lab: Cluster, quirk: tuple[str, str]) -> None:
    sends_only_where_it_dialled = ("callers.set(connection, message.data.pop());", "")
    up(lab, changed(("links.delete(address);", ""), sends_only_where_it_dialled, quirk))
    eventually(lambda: lab.do("logs").count("linked with") == 6, "all have dialled all")


def test_a_program_that_does_not_dial_again_is_told_what_it_lost(lab: Cluster) -> None:
    # A pending upgrade must not count as HTTP, because no link is expected back between nodes that speak HTTP.
    accepts_slowly = ("port });", "port, verifyClient: (_, accept) => setTimeout(accept, 100, true) });")
    up_without_redialling(lab, accepts_slowly)
    lab.do("partition", "1,2", "3")
    lab.do("heal")
    lab.do("kill", 2)
    assert "when node-2 exited" in notes_with(lab, "the other direction, from node-2 to node-1, is open")
    said = lab.run("wait", "--timeout", "1s").stderr
    assert "node-1 lost its connection to node-3" in said and "in a partition, and has not dialled it since" in said
    assert "supervisor check --only 14" in said


def test_a_cluster_with_roles_is_not_sent_to_check(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    require("node")
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    (cluster.directory / "index.js").write_text(changed(("links.delete(address);", "")))
    roles = {"peer": {"nodes": 3, "command": "node ../index.js"}}
    (cluster.directory / "cluster.yaml").write_text(json.dumps({"base_port": cluster.base_port, "roles": roles}))
    cluster.do("up")
    eventually(lambda: cluster.do("logs").count("linked with") == 6, "all have dialled all")
    cluster.do("partition", "1,2", "3")
    cluster.do("heal")
    assert "supervisor check" not in notes_with(cluster, "has to reconnect")


def test_the_last_messages_of_a_connection_do_not_hide_its_loss(lab: Cluster) -> None:
    pings = "setInterval(() => openLinks().forEach((link) => send(link, 'PING', {})), 1);"
    up_without_redialling(lab, ("const server =", f"{pings} const server ="))
    lab.do("kill", 2)
    notes_with(lab, "the other direction, from node-2 to node-1, is open")


DIAL = "import socket; link = socket.create_connection(('127.0.0.1', ports[2])); kept.append(link); "


def test_a_link_outlasts_a_request_but_no_fault(cluster: Cluster) -> None:
    pair = Puppets(cluster)
    pair.run(1, DIAL + r"link.sendall(b'GET / HTTP/1.1\r\nHost: x\r\n\r\n'); link.shutdown(socket.SHUT_WR)")
    pair.run(2, r"with listener.accept()[0] as link: link.makefile().read(); link.sendall(b'HTTP/1.0 200 OK\r\n\r\nup')")
    eventually(lambda: "200 up" in cluster.do("messages"), "the connection has closed")
    assert pair.links() == 1
    cluster.do("link", 1, 2, "--down")
    assert pair.links() == 0


def test_an_unanswered_upgrade_leaves_no_link(cluster: Cluster) -> None:
    pair = Puppets(cluster)
    request = b"GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n"
    pair.run(1, DIAL + f"link.sendall({request!r}); link.shutdown(socket.SHUT_WR)")
    pair.run(2, "with listener.accept()[0] as link: link.makefile().read()")
    pair.run(1, "assert kept[0].recv(1) == b''")
    # `messages` waits for the wire's reports, including that of the close.
    cluster.do("messages")
    assert pair.links() == 0


def test_connections_do_not_keep_the_port_of_a_node_that_has_exited(untouched_ports: None, cluster: Cluster) -> None:
    def is_free() -> bool:
        with socket.socket() as plain:
            try:
                plain.bind(("127.0.0.1", cluster.port(2)))
            except OSError:
                return False
        return True

    pair = Puppets(cluster)
    pair.run(1, DIAL * 3)
    pair.run(2, "kept += [listener.accept()[0] for _ in range(3)]")
    pair.run(1, "import socket; kept[0].shutdown(socket.SHUT_WR)")
    closing = pair.start(1, "result = kept[1].recv(1).decode(); kept[1].close()")
    cluster.do("stop", 2)
    assert closing.result() == ""
    eventually(is_free, "a server without SO_REUSEADDR can listen")


@pytest.mark.guards_data
def test_a_node_that_has_only_stopped_sending_still_reads(cluster: Cluster) -> None:
    pair = Puppets(cluster)
    pair.run(1, DIAL)
    pair.run(2, "import socket; kept.append(listener.accept()[0]); kept[0].shutdown(socket.SHUT_WR)")
    pair.run(1, "assert kept[0].recv(1) == b''; kept[0].sendall(b'late'); kept[0].close()")
    assert pair.run(2, "result = kept[0].makefile().read()") == "late"
