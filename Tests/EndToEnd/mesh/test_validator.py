"""`mesh.validate`: a program of the user's decides which transactions get in."""

import json
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest
from websockets.exceptions import WebSocketException

from control import Control
from eventually import eventually
from feeds import PortRoutes, data_of, id_of
from growing import orders
from http_node import post
from peers import dial
from transactions import handshake, message
from worker import Worker

pytestmark = pytest.mark.guards_data

# Rejects what has the field `bad`, notes each request in `seen`, and misbehaves as the field `do` says.
VALIDATOR = """
import json, os, sys, time
for line in sys.stdin:
    request = json.loads(line)
    data = request["data"]
    with open("seen", "a") as seen:
        print(request["id"], file=seen)
    verdict = json.dumps({"id": request["id"], "accept": "bad" not in data, "reason": data.get("bad")})
    if data.get("do") == "crash":
        sys.exit("out of luck")
    if data.get("do") == "throw":
        sys.exit("TypeError: no luck\\n    at check (validate.js:1)\\n\\nNode.js v22")
    while data.get("do") == "hang" and not os.path.exists("go"):
        time.sleep(0.01)
    odd = {"babble": "hello", "omit": '{"accept":true}', "flood": "x" * 200_000, "repeat": verdict + "\\n" + verdict}
    print(odd.get(data.get("do"), verdict), flush=True)
"""
CONFIG = "template: ['validate.py:.']\nmesh:\n  validate: python3 validate.py\n"


@pytest.fixture
def make(new_cluster):
    def make(config=CONFIG):
        cluster = new_cluster(config)
        (cluster.directory / "validate.py").write_text(VALIDATOR)
        return cluster

    return make


@pytest.fixture
def mesh(make):
    cluster = make()
    cluster.do("up", 3)
    return cluster


def submit(cluster, data, number=1):
    return post(cluster.address(number), "/broadcast", {"type": "TRANSACTION", "data": data})


def answers(client, count):
    """Returns the code of each ERROR, and the text of each SUCCESS."""
    received = [json.loads(client.recv(30))["data"] for _ in range(count)]
    return [data.get("code", data["info"]) for data in received]


def seen(cluster, number):
    path = cluster.folder(number) / "seen"
    return path.read_text().split() if path.exists() else []


class TestVerdicts:
    def test_a_transaction_is_checked_once_where_it_enters(self, mesh):
        for _ in range(2):
            assert submit(mesh, {"good": 1}, 2)[0] == 200
        mesh.eventually_all_store([{"good": 1}])
        assert [seen(mesh, number) for number in (1, 2, 3)] == [[], [id_of({"good": 1})], []]

    def test_a_rejection_reaches_its_sender_and_is_counted(self, mesh):
        info = "the validator has rejected the transaction: no way"
        assert submit(mesh, {"bad": "no way"}) == (422, {"type": "ERROR", "data": {"code": "rejected", "info": info}})
        result = mesh.run("send", '{"bad":"\\u001b[2Jno"}', "--node", 1)
        assert result.returncode == 1 and "has rejected" in result.stderr and "\x1b" not in result.stderr
        mesh.eventually_all_store([])
        assert [node.get("rejected") for node in mesh.status()["nodes"]] == [2, None, None]
        assert "rejected 2" in mesh.do("status")
        assert json.loads(PortRoutes(mesh, 1).get("/status")[1])["rejected"] == 2
        assert b"node_transactions_rejected_total 2\n" in PortRoutes(mesh, 1).get("/metrics")[1]
        with Control(mesh.directory) as control:
            control.request("GET", "/metrics")
            assert b'supervisor_node_rejected_total{node="node-1"} 2' in control.getresponse().read()

    def test_answers_keep_their_order_through_a_flood(self, mesh):
        submit(mesh, {"old": 1})
        kinds = [({"bad": "no"}, "rejected"), ({}, "stored"), (None, "not_an_object"), ("old", "already stored")]
        chosen = random.Random(1).choices(kinds, k=8_000)

        def send_all(client):
            for number, (data, _) in enumerate(chosen):
                client.send(message({"old": 1} if data == "old" else None if data is None else data | {"n": number}))

        with dial(mesh.address(1)) as client, ThreadPoolExecutor() as pool:
            sending = pool.submit(send_all, client)
            assert answers(client, len(chosen)) == [answer for _, answer in chosen]
            sending.result()
        good = [{"n": number} for number, (_, answer) in enumerate(chosen) if answer == "stored"]
        mesh.eventually_all_store([{"old": 1}, *good])

    def test_a_client_may_leave_before_the_verdict(self, mesh):
        with dial(mesh.address(1)) as client:
            client.send(message({"do": "hang"}))
        (mesh.folder(1) / "go").touch()
        mesh.eventually_all_store([{"do": "hang"}])


class TestOtherWaysIn:
    @pytest.mark.parametrize("is_native", [False, True], ids=["naive", "native"])
    def test_a_peer_of_another_kind_is_checked(self, mesh, is_native):
        # The peer repeats what a member says about itself.
        member = post(mesh.address(2), "/handshake", json.loads(handshake()))[1]
        assert "validates" in member["node"]
        native = member | {"data": [], "node": member["node"] | {"id": "other", "address": None}}
        with dial(mesh.address(1)) as peer:
            peer.send(json.dumps(native) if is_native else handshake())
            peer.send(message({"bad": "no"}))
            peer.send(json.dumps({"type": "TRANSACTION", "missed": True, "data": {"bad": "never"}}))
            peer.send(message({"good": 1}))
            mesh.eventually_all_store([{"good": 1}])

    def test_the_pool_of_a_built_in_node_from_outside_is_checked(self, mesh, tmp_path):
        outsider = Worker(tmp_path)
        outsider.file.write_text('[{"bad":"no"},{"good":1}]')
        try:
            outsider.start(KNOWN_PEERS=mesh.address(1))
            eventually(lambda: any(node.get("rejected") for node in mesh.status()["nodes"]), "a node rejects one")
            mesh.eventually_all_store([{"good": 1}])
        finally:
            outsider.kill()


class TestFailures:
    @pytest.mark.parametrize(
        ("action", "said"),
        [("crash", "out of luck"), ("throw", "TypeError"), ("babble", "hello"), ("omit", '"id"'), ("flood", "not a JSON object")],
    )
    def test_a_broken_validator_lets_nothing_in_and_is_replaced(self, mesh, action, said):
        status, answer = submit(mesh, {"do": action})
        assert (status, answer["data"]["code"]) == (503, "not_stored")
        assert said in mesh.node(1)["problems"][0] and said in mesh.do("status")
        eventually(lambda: submit(mesh, {"good": 1})[0] == 200, "the next validator accepts one")
        mesh.eventually_all_store([{"good": 1}])
        assert mesh.restarts() == 0

    def test_a_surplus_verdict_is_not_taken_for_the_next_transaction(self, mesh):
        with dial(mesh.address(1)) as client:
            client.send(message({"do": "repeat"}))
            client.send(message({"bad": "no"}))
            assert answers(client, 2) in (["stored", "not_stored"], ["stored", "rejected"])
        mesh.eventually_all_store([{"do": "repeat"}])

    def test_gossip_and_readers_go_on_while_it_hangs(self, mesh):
        with dial(mesh.address(1)) as client:
            client.send(message({"do": "hang"}))
            submit(mesh, {"good": 1}, 2)
            eventually(lambda: data_of(PortRoutes(mesh, 1).feed()) == [{"good": 1}], "node-1 serves the other one")
            eventually(lambda: "is slow" in str(mesh.node(1).get("problems")), "status says that it is slow")
            assert answers(client, 1) == ["not_stored"]
        assert "has not answered" in mesh.node(1)["problems"][0]
        eventually(lambda: submit(mesh, {"good": 2})[0] == 200, "the next validator accepts one")

    def test_a_killed_node_leaves_no_validator(self, make):
        cluster = make("mesh: {validate: 'sleep 1000 | cat'}\n")
        cluster.do("up", 1)

        def sleepers():
            commands = {pid: Path(f"/proc/{pid}/cmdline") for pid in cluster.processes()}
            with suppress(FileNotFoundError, ProcessLookupError):
                return {pid for pid, path in commands.items() if path.read_bytes().startswith(b"sleep")}

        first = eventually(sleepers, "the validator runs")
        cluster.do("kill", 1)
        eventually(lambda: (now := sleepers()) and not now & first, "only the new validator runs")


class TestPlaces:
    @pytest.mark.parametrize("config", [CONFIG, "mesh: {validate: [python3, ../validate.py]}\n"], ids=["template", "project"])
    def test_an_update_delivers_an_edit(self, make, config):
        cluster = make(config)
        cluster.do("up", 2)
        (cluster.directory / "validate.py").write_text(VALIDATOR.replace('"bad" not in', '"worse" not in'))
        assert cluster.node(1)["out_of_date"]
        cluster.do("up", "--update")
        assert [submit(cluster, data, 2)[0] for data in ({"worse": 1}, {"bad": 1})] == [422, 200]

    def test_an_update_adds_a_validator_and_keeps_what_is_stored(self, make):
        cluster = make("template: ['validate.py:.']\n")
        cluster.do("up", 2)
        submit(cluster, {"bad": "early"})
        (cluster.directory / "cluster.yaml").write_text(f"base_port: {cluster.base_port}\n{CONFIG}")
        cluster.do("up", 3, "--update")
        assert submit(cluster, {"bad": "late"})[0] == 422
        cluster.eventually_all_store([{"bad": "early"}])

    def test_it_runs_in_a_temporary_cluster(self, make):
        script = """for data in '{}' '{"bad":1}'; do
            curl -s --noproxy '*' -o /dev/null -w '%{http_code} ' "${MESH_NODES%%,*}/broadcast" \
                -d "{\\"type\\":\\"TRANSACTION\\",\\"data\\":$data}"
        done"""
        assert make().do("run", "--", "sh", "-c", script).split() == ["200", "422"]

    def test_it_runs_in_a_node_without_a_supervisor(self, tmp_path):
        (tmp_path / "validate.py").write_text(VALIDATOR)
        node = Worker(tmp_path)
        try:
            node.start(VALIDATE="python3 validate.py", PATH=os.environ["PATH"])
            assert [node.submit(data)[0] for data in ({"bad": 1}, {"good": 1})] == [422, 200]
            assert node.pool() == [{"good": 1}]
        finally:
            node.kill()

    @pytest.mark.parametrize(
        ("config", "said"),
        [
            ("mesh: {validate: [no-such-program]}\n", "no-such-program"),
            ("mesh: {validate: [cat]}\nworker: {command: [sleep, '9']}\n", "only with the built-in node"),
        ],
    )
    def test_up_refuses_one_that_would_never_run(self, make, config, said):
        result = make(config).run("up")
        assert result.returncode != 0 and "mesh.validate" in result.stderr and said in result.stderr


@pytest.mark.parametrize("seed", [1, 2])
def test_power_cuts_on_all_nodes_lose_nothing_acknowledged_and_let_nothing_rejected_in(make, seed):
    """Each client keeps a random number of transactions in flight, and the power fails after a random number of answers."""
    cluster = make(CONFIG + "power_cuts: true\n")
    cluster.do("up", 3)
    draw = random.Random(seed)
    acknowledged = set()

    def write(number, first, window, enough, wanted):
        with suppress(WebSocketException, OSError), dial(cluster.address(number)) as client:
            for start in range(first, first + 1_000_000, window):
                batch = [data | ({"bad": "no"} if data["order"] % 5 == 0 else {}) for data in orders(start, start + window)]
                for data in batch:
                    client.send(message(data))
                for data in batch:
                    if answers(client, 1) == ["stored"]:
                        acknowledged.add(data["order"])
                if len(acknowledged) >= wanted:
                    enough.set()

    for cut in range(4):
        enough, wanted = threading.Event(), len(acknowledged) + draw.randint(1, 1_500)
        with ThreadPoolExecutor(3) as pool:
            first = {number: (3 * cut + number) * 1_000_000 for number in (1, 2, 3)}
            writers = [pool.submit(write, number, first[number], draw.choice([1, 20, 200]), enough, wanted) for number in first]
            is_reached = enough.wait(60)
            cluster.do("kill", "all", "--power", *draw.choice([[], ["--torn", "50%"]]))
        assert is_reached and [writer.result() for writer in writers] == [None] * 3
        cluster.wait_until_converged()
        for number in (1, 2, 3):
            stored = cluster.pool(number)
            assert acknowledged - {data["order"] for data in stored} == set(), f"lost in cut {cut}"
            assert [data for data in stored if "bad" in data] == []
