"""Which cluster `bench broadcast` measures: a temporary one, the running one, or that of `run`."""

import json
import signal
import sys

import pytest

from eventually import eventually
from examples import ENVIRONMENT, copy_example

FAILED, USAGE, NO_CLUSTER = 1, 2, 3
SHORT = ("--seconds", "1", "--rate", "10")

# A register in a file, which all nodes share.
REGISTER = """
nodes: 2
template: none
worker: {command: [sleep, "600"]}
health: {ready: ["true"]}
mesh: {links: none}
"""
REQUESTS = """
write: {command: [sh, -c, "echo {value} > value"]}
read: {command: [cat, value]}
keep: register
"""


def start(project, *options):
    return project.start("supervisor", "bench", "broadcast", *options)


def bench(project, *options, code=0):
    """Returns the report of a short run, and what the command has said besides."""
    output, errors = project.finish(start(project, *SHORT, "--json", *options), code)
    assert not project.leftovers()
    return json.loads(output) if output else None, errors


@pytest.mark.parametrize("options", [[], ["--poll", "10ms"], ["--churn", "0%/min"]])
@pytest.mark.guards_data
def test_the_running_mesh_gives_only_its_size(cluster, project, options):
    cluster.do("up", 4)
    cluster.do("send", '{"text": "mine"}')
    cluster.wait_until_converged()
    pids = cluster.pids()
    report, said = bench(project, *options)
    assert report["sent"] > report["lost"] == 0 and report["spread"]["nodes"] == 4
    assert "temporary cluster with node-1 to node-4" in said and "faults" not in said
    assert ("--in-place" in said) == ("--churn" not in options)
    assert [cluster.pool(number) for number in (1, 2, 3, 4)] == [[{"text": "mine"}]] * 4
    assert cluster.pids() == pids


def test_no_cluster_has_to_run_and_only_the_pages_stay(project):
    first, _ = bench(project)
    second, said = bench(project, "--beside", first["page"])
    assert (second["page"], second["spread"]["label"]) == ("spread-2.html", first["spread"]["label"])
    assert "running cluster" not in said
    assert {file.name for file in project.directory.iterdir()} == {"cluster.yaml", "spread-1.html", "spread-2.html"}
    bench(project, "--in-place", code=NO_CLUSTER)


def test_faults_apply_only_in_place(mesh, project):
    mesh.do("partition", 3)
    report, said = bench(project, "--from", "1")
    assert report["lost"] == 0 and report["spread"]["network"] is None
    assert "faults that you have set do not apply" in said and "--in-place" in said
    report, said = bench(project, "--from", "1", "--in-place", code=FAILED)
    assert report["lost"] == len(mesh.pool(1)) > 0 and report["spread"]["network"] == "with faults"
    assert "temporary" not in said


@pytest.mark.guards_data
def test_a_register_is_replaced_only_in_place(cluster, project):
    project.write("cluster.yaml", REGISTER)
    project.write("hunt.yaml", REQUESTS)
    cluster.do("up")
    cluster.do("send", "v1")
    assert bench(project)[0]["sent"] > 0
    assert (project.directory / "value").read_text() == "v1\n"
    bench(project, "--in-place")
    assert (project.directory / "value").read_text() != "v1\n"


def test_the_commands_of_built_in_nodes_find_their_files(project):
    project.write("hunt.yaml", 'write: {command: [sh, put.sh, "{value}"]}\nread: {command: [cat, values]}\n')
    project.write("put.sh", 'echo "$1" >> values\n')
    assert bench(project, "--poll", "10ms")[0]["sent"] > 0
    assert not (project.directory / "values").exists()


@pytest.mark.parametrize("more", ["", "hosts: separate\n", "overrides: {node-3: {public: false}}\n"])
@pytest.mark.guards_data
@pytest.mark.sampled
def test_the_bench_joins_programs_that_announce_the_ports_of_the_running_cluster(new_cluster, monkeypatch, more):
    monkeypatch.setenv("PATH", ENVIRONMENT["PATH"])
    cluster = copy_example("python", new_cluster)
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write(f"\n{more}")
    cluster.do("up", 3)
    words = ["bench", "broadcast", *SHORT, "--json"]
    for command in words, ["run", 3, "--", cluster.command()[0], *words, "--output", cluster.directory / "run.html"]:
        report = json.loads(cluster.do(*command))
        assert report["watched"] == ["node-1", "node-2", "node-3"] and report["stored_on_all"] == 10
    assert [cluster.pool(number) for number in (1, 2, 3)] == [[]] * 3


def test_roles_are_those_of_the_temporary_cluster(project):
    project.write("cluster.yaml", "roles: {gateway: {}, peer: {nodes: 2}}\n")
    assert bench(project, "--from", "peer")[0]["from"] == ["node-2", "node-3"]
    assert bench(project, "--from", "peer-2")[0]["from"] == ["node-3"]
    assert "That cluster has no node-4" in bench(project, "--from", "4", code=FAILED)[1]
    assert '"nobody" is not a node' in bench(project, "--from", "nobody", code=USAGE)[1]


def test_the_cluster_of_run_is_measured_with_its_faults(project):
    short = " ".join(SHORT)
    script = f"""
        supervisor link all all --delay 1ms >&2
        supervisor bench broadcast {short} --json | jq -r .spread.network
        supervisor bench broadcast {short} --churn 0%/min --json | jq -r .spread.network
        supervisor bench broadcast --copy . || echo $?
        supervisor wait --converged >&2
        supervisor status --json | jq '.nodes[0].transactions'
    """
    assert project.run(script)[0].splitlines() == ["with faults", "null", str(USAGE), "10"]
    assert (project.directory / "spread-2.html").exists()


def test_the_program_is_built_first_and_copy_makes_a_folder_writable(project):
    ready = "[sh, -c, 'test -f ../built && touch ../node_modules/used']"
    project.write("cluster.yaml", REGISTER.replace('["true"]', ready) + "hooks: {build: [touch, built]}\n")
    project.write("hunt.yaml", REQUESTS)
    (project.directory / "node_modules").mkdir()
    project.write("node_modules/library", "")
    report, _ = bench(project, "--copy", "node_modules")
    assert report["sent"] > 0
    assert (project.directory / "built").exists() and not (project.directory / "node_modules/used").exists()
    assert "--copy names /no/such" in bench(project, "--copy", "/no/such", code=USAGE)[1]


@pytest.mark.parametrize("option", [("--churn", "50%/min"), ("--copy", ".")])
def test_what_needs_a_temporary_cluster_is_refused_in_place(mesh, project, option):
    assert "leave out" in bench(project, "--in-place", *option, code=USAGE)[1]
    assert mesh.pool(1) == []


def test_a_cluster_that_does_not_start_is_explained(project):
    project.write("cluster.yaml", f"worker: {{command: [{sys.executable}, -c, 'exit(\"no licence\")']}}\n")
    project.write("cluster.yaml", "restart: {policy: never}\n")
    said = bench(project, code=FAILED)[1]
    assert "nothing was measured" in said and "no licence" in said


def test_lost_values_lead_to_in_place(project):
    project.write("cluster.yaml", REGISTER)
    write = 'write: {command: [sh, -c, "echo {value} >> values-{port}"]}\n'
    project.write("hunt.yaml", write + 'read: {command: [sh, -c, "cat values-{port} || true"]}\nsettle: 200ms\n')
    report, said = bench(project, code=FAILED)
    assert report["lost"] > 0 and "repeat the command with --in-place" in said


@pytest.mark.parametrize("end", [signal.SIGINT, signal.SIGHUP, signal.SIGKILL])
def test_built_in_nodes_run_undisturbed_and_end_with_the_bench(project, end):
    with start(project, "--seconds", "600", "--rate", "50") as running:
        try:
            pools = f"*/mesh{project.directory}/node-3/transactions.json"
            [pool] = eventually(
                lambda: [file for file in project.temporary.glob(pools) if "bench" in file.read_text()], "the load"
            )
            status, _ = project.finish(project.start("supervisor", "-C", pool.parents[1], "status", "--json"))
            assert json.loads(status).get("wire_pid") is None
            messages, _ = project.finish(project.start("supervisor", "-C", pool.parents[1], "messages", "-n", "all"))
            assert "HANDSHAKE" not in messages, "the nodes report no message until somebody asks"
        finally:
            running.send_signal(end)
        output, _ = running.communicate(timeout=60)
    assert ("of the planned 600 s" in output) == (end == signal.SIGINT)
    project.wait_until_nothing_is_left()
