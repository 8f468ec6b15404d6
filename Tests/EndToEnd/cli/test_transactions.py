"""`supervisor transactions`."""

import json
import subprocess

import pytest

from eventually import eventually
from feeds import Follower, PortRoutes, id_of
from growing import fill, orders
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data


def listed(cluster, *options):
    return [json.loads(line) for line in cluster.do("transactions", *options).splitlines()]


def send(cluster, transactions, *options):
    cluster.do("send", "-", *options, stdin="\n".join(map(json.dumps, transactions)))


def test_it_prints_all_or_the_last_transactions(mesh):
    assert listed(mesh) == []
    send(mesh, orders(5_000))
    mesh.wait_until_converged()
    assert listed(mesh) == orders(5_000)
    assert listed(mesh, "-n", 2) == orders(4_998, 5_000)
    assert listed(mesh, "-n", 0) == []
    assert listed(mesh, "--json", "--node", 2) == PortRoutes(mesh, 2).feed()


def test_it_looks_up_an_id(mesh):
    printed_id = mesh.do("send", '{"price":1.50}').strip()
    assert mesh.do("transactions", printed_id) == '{"price":1.50}\n'
    missing = mesh.run("transactions", id_of({"never": "sent"}))
    assert (missing.returncode, missing.stdout) == (1, "") and "none of the 3 ready nodes has" in missing.stderr
    assert mesh.run("transactions", printed_id[:8]).returncode == 2
    assert mesh.run("transactions", printed_id, "-f").returncode == 2


def test_send_copies_its_output_exactly(mesh, new_cluster):
    pool = [{"id": 2**70 + 1}, {"type": "TRANSACTION", "data": {"looks like": "a message"}}, {"text": "line\nbreak \u001b"}]
    fill(mesh, {1: pool})
    other = new_cluster(name="other")
    other.do("up", 1)
    other.do("send", "-", stdin=mesh.do("transactions", "--node", 1))
    assert other.pool(1) == pool


def test_it_says_so_if_the_named_node_does_not_run(mesh):
    mesh.do("stop", 2)
    result = mesh.run("transactions", "--node", 2, "-f")
    assert result.returncode == 1 and "node-2 is stopped" in result.stderr


@pytest.mark.parametrize("options", [[], ["--node", 1]])
def test_following_goes_on_with_another_node_after_remove(mesh, options):
    # The nodes get these in different orders.
    mesh.do("partition", 1, "2,3")
    send(mesh, orders(10), "--node", 1)
    send(mesh, orders(10, 20), "--node", 2)
    with Follower(mesh.command("transactions", "-f", *options)) as follower:
        follower.wait_for(10)
        mesh.do("heal")
        mesh.do("remove", 1)
        send(mesh, orders(20, 30))
        follower.wait_for(30)
        mesh.do("down")
        assert follower.process.wait(20) == 0
        assert sorted(follower.printed(), key=lambda data: data["order"]) == orders(30)
        assert "node-1 no longer gets all transactions; continuing with node-" in follower.errors()


def test_following_leaves_a_node_that_has_fallen_behind(mesh):
    mesh.do("partition", 1, "2,3")
    send(mesh, orders(1), "--node", 1)
    with Follower(mesh.command("transactions", "-f")) as follower:
        follower.wait_for(1)
        send(mesh, orders(1, 3), "--node", 2)
        assert follower.wait_for(3) == orders(3)


def test_it_reads_the_largest_pool_and_warns_of_a_split(mesh):
    assert mesh.run("transactions").stderr == ""
    mesh.do("partition", 1, "2,3")
    send(mesh, orders(2), "--node", 2)
    eventually(lambda: listed(mesh) == orders(2), "node-2 has reported its pool")
    assert "other nodes may have transactions that are not shown" in mesh.run("transactions").stderr


@pytest.mark.parametrize(("options", "said"), [([], "the output is incomplete"), (["-f"], "may lack its last transactions")])
def test_it_fails_if_down_comes_before_it_has_printed_everything(mesh, options, said):
    fill(mesh, {1: orders(30_000)})
    command = mesh.command("transactions", "--node", 1, *options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        assert reader.stdout.readline()
        mesh.do("down")
        assert len(reader.stdout.readlines()) < 29_999
        assert reader.wait(20) == 3 and said in reader.stderr.read()


def test_following_waits_for_a_named_node_that_was_stopped(mesh):
    send(mesh, orders(3))
    mesh.wait_until_converged()
    with Follower(mesh.command("transactions", "-f", "-n", 1, "--node", 2)) as follower:
        follower.wait_for(1)
        mesh.do("stop", 2)
        send(mesh, orders(3, 5))
        mesh.do("start", 2)
        assert follower.wait_for(3) == orders(2, 5)
        assert "continuing" not in follower.errors()


def test_following_fails_if_the_daemon_is_killed(mesh):
    send(mesh, orders(1))
    with Follower(mesh.command("transactions", "-f")) as follower:
        follower.wait_for(1)
        kill_and_wait(mesh.status()["supervisor"]["pid"])
        assert follower.process.wait(20) != 0
