"""Addresses, datagrams and their faults outlast the daemon, the wire process, an upgrade and `down --keep`."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from cluster import SUPPORT, Cluster
from eventually import eventually
from hosts import LINKLESS, Hosts, only_loopback
from processes import command_line, kill_and_wait

#: A port that cluster.yaml does not declare.
UNDECLARED = 7100


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


def start(cluster, kind):
    """Starts three nodes, and cuts off node-3. Each has sent a datagram, so the wire process receives their calls."""
    hosts = Hosts(cluster, 3, f"hosts: {kind}\n{LINKLESS}")
    for node in hosts:
        node(f"serve('0.0.0.0', {UNDECLARED + node.number})")
        node.send(hosts.nodes[node.number % 3], "first")
    assert [node.texts() for node in hosts] == [["first"]] * 3
    hosts.do("partition 3")
    return hosts


@pytest.fixture(params=["shared", "separate"])
def hosts(request, cluster):
    return start(cluster, request.param)


@pytest.fixture
def separate(cluster):
    return start(cluster, "separate")


def assert_cut_and_addresses_hold(hosts, undeclared=True):
    one, two, three = hosts
    one.send(three, "cut")
    one.send(two, "inside")
    assert two.take() == [["inside", *one.address]]
    assert three.rest_from(three) == []
    for ports in [(two.port, three.port), *([(UNDECLARED + 2, UNDECLARED + 3)] * undeclared)]:
        assert (one.ask(two.host, ports[0]), one.ask(three.host, ports[1])) == (f"node-2 {one.host}", "ECONNREFUSED")
    if one.host != two.host:
        assert one("socket.gethostbyname('node-2')") == two.host


def kill_wire(hosts):
    """Kills the wire process, and waits for the next."""
    kill_and_wait(hosts.cluster.wire_process())
    eventually(lambda: any(command_line(pid)[-1:] == ["wire"] for pid in hosts.cluster.processes()), "a new wire process")


def test_without_a_daemon_faults_hold_and_new_ports_are_learnt(hosts):
    one, _, three = hosts
    pids = hosts.cluster.pids()
    hosts.kill_daemon()
    assert_cut_and_addresses_hold(hosts)
    three("serve('0.0.0.0', 7200)")
    assert one.ask(three.host, 7200) == "ECONNREFUSED"
    hosts.up()
    assert_cut_and_addresses_hold(hosts)
    assert one.ask(three.host, 7200) == "ECONNREFUSED"
    assert 7200 in [socket["port"] for socket in hosts.cluster.node(3)["listens"]]
    hosts.do("heal")
    assert one.ask(three.host, 7200) == f"node-3 {one.host}"
    assert hosts.cluster.pids() == pids


@pytest.mark.guards_data
def test_delayed_datagrams_outlast_the_daemon(separate):
    one, two, _ = separate
    separate.do("link 1 2 --delay 1m")
    one.send(two, "before")
    separate.kill_daemon()
    one.send(two, "meanwhile")
    separate.up()
    assert two.rest_from(two) == []
    separate.do("heal")
    assert two.take(2) == [["before", *one.address], ["meanwhile", *one.address]]


def test_in_a_flood_no_sender_hangs_and_nothing_crosses_the_cut(hosts):
    one, _, three = hosts
    pids = hosts.cluster.pids()

    def await_progress():
        sent = one("flood.sent")
        eventually(lambda: one("flood.sent") > sent + 300, "the flood goes on")

    one(f"flood = Flood({three.address})")
    for _ in range(2):
        await_progress()
        kill_wire(hosts)
        await_progress()
        hosts.kill_daemon()
        await_progress()
        hosts.up()
    assert one("flood.stop()") == 0, "threads hang"
    assert set(one("list(flood.errors)")) <= {"ECONNREFUSED"}
    assert_cut_and_addresses_hold(hosts)
    assert hosts.cluster.pids() == pids


def test_a_flood_without_a_cut_goes_on_when_the_wire_process_is_killed(hosts):
    one, two, _ = hosts
    hosts.do("heal")
    one(f"flood = Flood({two.address})")
    for _ in range(3):
        sent = one("flood.sent")
        eventually(lambda: one("flood.sent") > sent + 300, "the flood goes on")
        kill_wire(hosts)
    assert one("flood.stop(), list(flood.errors)") == [0, []]
    assert set(two("waiting(inbox)")) == {"flood"}


def test_after_both_were_killed_the_nodes_start_again_at_their_addresses(separate):
    cluster, addresses = separate.cluster, [node.address for node in separate]
    pids, daemon = cluster.pids(), cluster.status()["supervisor"]["pid"]
    os.kill(daemon, signal.SIGSTOP)
    kill_and_wait(cluster.wire_process())
    kill_and_wait(daemon)
    assert separate.nodes[0](f"error_of(lambda: inbox.sendto(b'x', {addresses[2]}))") == "ENOSYS"
    separate.up()
    assert [node.address for node in separate] == addresses and not set(cluster.pids()) & set(pids)
    assert_cut_and_addresses_hold(separate, undeclared=False)


def test_addresses_stay_after_down_keep_and_in_a_moved_directory(separate, tmp_path):
    addresses, config = [node.address for node in separate], (separate.cluster.directory / "cluster.yaml").read_text()
    separate.do("down --keep")
    separate.cluster.directory.rename(tmp_path / "moved")
    separate.cluster.directory = tmp_path / "moved"
    separate.up()
    assert [node("HOST, PORT") for node in separate] == [list(address) for address in addresses]
    separate.do("partition 3")
    assert_cut_and_addresses_hold(separate, undeclared=False)

    # The old place would choose the same addresses.
    successor = Cluster(tmp_path / "mesh")
    try:
        (successor.directory / "cluster.yaml").write_text(config)
        successor.do("up", 1)
        assert successor.node(1)["host"] != addresses[0][0]
    finally:
        successor.close()


def test_an_upgrade_of_the_daemon_keeps_nodes_ports_and_faults(separate):
    cluster, status = separate.cluster, separate.cluster.status()
    separate.kill_daemon()
    command = [sys.executable, SUPPORT / "programs/old_daemon.py"]
    with subprocess.Popen(command, cwd=cluster.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as old:
        try:
            json.dump(status, old.stdin)
            old.stdin.close()
            assert old.stdout.readline() == "ready\n"
            separate.up()
        finally:
            old.kill()
    assert cluster.pids() == [node["pid"] for node in status["nodes"]]
    assert_cut_and_addresses_hold(separate)


def test_a_copied_directory_cannot_take_the_addresses_of_a_running_cluster(separate, new_cluster):
    separate.do("down --keep")
    copy = new_cluster(name="copy")
    shutil.copytree(separate.cluster.directory, copy.directory, dirs_exist_ok=True, ignore=shutil.ignore_patterns("orders"))
    separate.up()
    result = copy.run("up")
    assert result.returncode != 0 and "another running cluster already uses the address of node-1" in result.stderr, result.stderr
