"""`supervisor check` on right programs, and on programs with one mistake each: every rule finds its own and no other."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster import REPOSITORY, SUPERVISOR, Cluster
from eventually import eventually
from examples import ENVIRONMENT, copy_example
from processes import describe, free_base_port, processes_of

RIGHT = (REPOSITORY / "Examples/node-js/node.js").read_text()

TIMED_OUT, INTERRUPTED = 5, 130

#: Checks at a time; each runs one node most of the time, and three at its end.
PARALLEL = 4

ON_CLOSE = "  link.on('close', () => {\n"
LIST = "[...openLinks().keys(), ownAddress]"
ON_ERROR = "  link.on('error', (error) => console.log(`no link with ${address}: ${error.code || error.message}`));\n"
ON_CONNECTION_ERROR = "  connection.on('error', (error) => console.log('lost a connection:', error.message));\n"

#: For each rule, a mistake that a learner makes: what to replace in the right program, and by what.
MISTAKES: dict[int, list[tuple[str, str]]] = {
    2: [("const links", "read('settings.json');\nconst links")],
    3: [("host: 'localhost', port }", "host: 'localhost', port: process.env.NODE_ID === 'node-2' ? port + 50 : port }")],
    4: [("host: 'localhost', port }", "host: 'localhost', port: process.env.NODE_ID === 'node-3' ? port + 50 : port }")],
    5: [("  if (type === 'HANDSHAKE') data.forEach(dial);\n", "")],
    6: [(LIST, "[...openLinks().keys()]")],
    7: [(LIST, "[ownAddress]")],
    8: [("const pool", "const named = new Set();\nconst pool"), (LIST, "[...named.add(address), ownAddress]")],
    9: [("const links", "fs.writeFileSync(`${port}.txt`, '');\nconst links")],
    10: [(LIST, "[...[...openLinks().keys()].slice(-2), ownAddress]")],
    11: [("address === ownAddress || ", "")],
    12: [("links.has(address)", "openLinks().has(address)")],
    13: [
        ("const pool", "const named = new Set();\nconst pool"),
        (LIST, "[...named.add(address), ownAddress]"),
        (ON_CLOSE, "  link.on('close', (code) => {\n    if (code === 1000) named.delete(address);\n"),
    ],
    14: [
        ("  link.on('open', () => {\n", "  let wasOpen = false;\n  link.on('open', () => {\n    wasOpen = true;\n"),
        (ON_CLOSE, ON_CLOSE + "    if (wasOpen) return;\n"),
    ],
    15: [("const links", "fs.writeFileSync('running', '', { flag: 'wx' });\nconst links")],
    16: [(ON_ERROR, "")],
    17: [("if (type === 'TRANSACTION') store(data)", "else setImmediate(() => data.forEach(dial))")],
    18: [("[...pool.values()]", "[...pool.values(), data]")],
    19: [("openLinks().forEach(", "[...openLinks().values()].slice(0, 1).forEach(")],
    20: [("if (pool.has(key)) return;", "if (pool.has(key)) return openLinks().forEach((link) => send(link, 'TRANSACTION', data));")],
    21: [("function receive({ type, data }) {\n", "function receive({ type, data }) {\n  if (type === 'WEATHER') process.exit(1);\n")],
    22: [("      console.log(`ignored ${text}: ${error.message}`);\n", "      process.exit(1);\n")],
    23: [("(text) => {\n", "(text, isBinary) => {\n    if (isBinary) process.exit(1);\n")],
    24: [("host: 'localhost', port }", "host: 'localhost', port, maxPayload: 65536 }"), (ON_CONNECTION_ERROR, "")],
    25: [(ON_CONNECTION_ERROR, "  connection.on('close', (code) => code === 1000 || process.exit(1));\n")],
    26: [("  openLinks().forEach((link) => send", "  setImmediate(() => links.forEach((link) => send"), ("data));\n}\n\nconst server", "data)));\n}\n\nconst server")],
}


#: Copied once, because pytest changes the environment while other threads run checks.
INHERITED = os.environ | ENVIRONMENT


def check(directory: Path, *options: str) -> subprocess.CompletedProcess[str]:
    """Runs `check` in a cluster directory, and makes sure that it leaves nothing behind."""
    temporary = directory / "temporary"
    temporary.mkdir(exist_ok=True)
    result = subprocess.run(
        [SUPERVISOR, "-C", directory, "check", *options], env=INHERITED | {"TMPDIR": str(temporary)},
        capture_output=True, text=True, timeout=120, check=False,
    )
    assert list(temporary.iterdir()) == [], result.stderr
    assert not (left := processes_of(temporary)), describe(left)
    return result


def results(result: subprocess.CompletedProcess[str]) -> dict[int, str]:
    """What `check --json` says of each rule."""
    assert result.stdout, result.stderr
    return {rule["number"]: rule["result"] for rule in json.loads(result.stdout)["rules"]}


def write_program(directory: Path, program: str, config: str = "") -> None:
    directory.mkdir(exist_ok=True)
    (directory / "node.js").write_text(program)
    (directory / "cluster.yaml").write_text(f"worker: {{command: [node, ../node.js]}}\n{config}")


def mistaken_program(number: int) -> str:
    program = RIGHT
    for right, wrong in MISTAKES[number]:
        assert program.count(right) == 1, f"the right program contains {program.count(right)} times: {right}"
        program = program.replace(right, wrong)
    return program


@pytest.fixture(scope="module")
def mistaken(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[int, Future]]:
    """The checks of all wrong programs, a few at a time, since most of a check is waiting."""
    with ThreadPoolExecutor(PARALLEL) as pool:
        checks = {}
        for number in MISTAKES:
            directory = tmp_path_factory.mktemp(f"rule-{number}")
            write_program(directory, mistaken_program(number))
            checks[number] = pool.submit(check, directory, "--json")
        yield checks
        pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("number", MISTAKES)
@pytest.mark.sampled
def test_each_mistake_is_found_by_its_rule_and_by_no_other(mistaken: dict[int, Future], number: int) -> None:
    result = mistaken[number].result()
    broken = [rule for rule, outcome in results(result).items() if outcome == "broken"]
    assert broken == [number], result.stdout
    assert result.returncode == 1


def test_a_wrong_list_of_known_peers_is_found(tmp_path: Path) -> None:
    write_program(tmp_path, RIGHT, "template: template\n")
    (tmp_path / "template").mkdir()
    files = {
        ".env.template": "PORT={{port}}\n",
        "known-peers.json": '["ws://localhost:4001","ws://localhost:4002"]',
        "transactions.json": "[]",
    }
    for name, text in files.items():
        (tmp_path / "template" / name).write_text(text)
    outcomes = results(check(tmp_path, "--json"))
    assert [rule for rule, outcome in outcomes.items() if outcome == "broken"] == [1]


@pytest.mark.parametrize("peers", [[], [8001, 8003], [4003]])
def test_known_peers_are_judged_as_the_user_has_written_them(tmp_path: Path, peers: list[int]) -> None:
    folder = tmp_path / "node-1"
    folder.mkdir()
    (folder / "index.js").write_text(RIGHT)
    (folder / "transactions.json").write_text("[]")
    text = json.dumps([f"ws://localhost:{port}" for port in peers], separators=(",", ":"))
    (folder / "known-peers.json").write_text(text)
    result = check(tmp_path, "--only", "1")
    assert result.returncode == 1
    assert 'contains ["ws://localhost:4001","ws://localhost:4003"]\n' in result.stdout
    assert f"got         {text}\n" in result.stdout


def test_every_rule_has_a_program_that_breaks_it(tmp_path: Path) -> None:
    rules = json.loads(check(tmp_path, "--list", "--json").stdout)
    assert [rule["number"] for rule in rules] == [1, *MISTAKES]


def test_the_built_in_node_keeps_every_rule(tmp_path: Path) -> None:
    result = check(tmp_path, "--json")
    assert set(results(result).values()) == {"kept"}, result.stdout


@pytest.mark.parametrize("name", ["node-js", "python", "go"])
def test_the_examples_keep_every_rule(name: str, new_cluster: Callable[..., Cluster]) -> None:
    cluster = copy_example(name, new_cluster)
    result = check(cluster.directory, "--json")
    assert set(results(result).values()) == {"kept"}, result.stdout


def test_a_broken_rule_is_explained(tmp_path: Path) -> None:
    write_program(tmp_path, mistaken_program(16))
    result = check(tmp_path, "--only", "16")
    assert result.returncode == 1
    for text in ("✗ 16", "expected", "ECONNREFUSED", "socket.on('error'"):
        assert text in result.stdout
    assert "supervisor check --only 16" in result.stderr


def test_a_program_that_does_not_start_is_shown_with_its_last_lines(tmp_path: Path) -> None:
    write_program(tmp_path, "throw new Error('no such luck')")
    result = check(tmp_path, "--only", "6")
    assert result.returncode == 1
    assert "no such luck" in result.stdout
    assert "rule 2" in result.stderr


@pytest.mark.parametrize(
    ("program", "words"),
    [
        ("throw new Error('no such luck')", "The program exits."),
        (RIGHT.replace("Number(process.env.PORT)", "{port}"), "listens on {port}, not on its PORT"),
        ("require('node:net').createServer().listen(process.env.PORT)", "does not speak WebSocket"),
    ],
    ids=["crash", "fixed port", "no WebSocket"],
)
@pytest.mark.sampled
def test_why_a_node_accepts_no_connection_is_told(tmp_path: Path, program: str, words: str) -> None:
    port = str(free_base_port())
    write_program(tmp_path, program.replace("{port}", port))
    output = check(tmp_path, "--only", "2").stdout
    assert words.replace("{port}", port) in output
    assert ("hint        Listen on localhost, on the port" in output) == ("{port}" in words)


@pytest.mark.parametrize(
    ("sent", "words"),
    [
        ("JSON.stringify({ type: 'handshake', data })", 'the type "handshake", not "HANDSHAKE"'),
        ("String(data)", "The message is not JSON"),
        ("JSON.stringify({ data })", 'The message has no "type"'),
        ("JSON.stringify({ type, data: data[0] })", "not a list of addresses"),
    ],
    ids=["type", "JSON", "no type", "data"],
)
def test_what_is_wrong_with_a_handshake_is_told(tmp_path: Path, sent: str, words: str) -> None:
    write_program(tmp_path, RIGHT.replace("JSON.stringify({ type, data })", sent))
    output = check(tmp_path, "--only", "5").stdout
    assert words in " ".join(output.split())


def test_long_messages_are_cut(tmp_path: Path) -> None:
    program = mistaken_program(20).replace("function receive(", "function receive(message) {\n  console.log(JSON.stringify(message));\n  take(message);\n}\n\nfunction take(")
    write_program(tmp_path, program)
    output = check(tmp_path, "--only", "20").stdout
    assert '{"type":"TRANSACTION"' in output
    assert max(map(len, output.splitlines())) < 220


def test_a_running_node_is_checked_at_its_address(mesh: Cluster) -> None:
    pids = mesh.pids()
    outcomes = results(check(mesh.directory, "--address", mesh.address(2), "--json"))
    assert "broken" not in outcomes.values()
    assert outcomes[5] == outcomes[19] == "kept"
    assert outcomes[15] == "skipped"
    assert mesh.pids() == pids


def test_a_check_ends_in_time(tmp_path: Path) -> None:
    assert check(tmp_path, "--timeout", "1ms").returncode == TIMED_OUT


def test_an_interrupted_check_leaves_nothing_behind(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    temporary = tmp_path_factory.mktemp("temporary")
    with subprocess.Popen(
        [SUPERVISOR, "-C", tmp_path, "check"], env=os.environ | {"TMPDIR": str(temporary)}, stdout=subprocess.PIPE
    ) as process:
        eventually(lambda: list(temporary.glob(f"supervisor-check-*/mesh{tmp_path}/node-1/node.log")), "a node runs")
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=20) == INTERRUPTED
    assert list(temporary.iterdir()) == []
    assert not (left := processes_of(temporary)), describe(left)


def test_the_mesh_of_a_killed_check_ends_by_itself(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    temporary = tmp_path_factory.mktemp("temporary")
    with subprocess.Popen([SUPERVISOR, "-C", tmp_path, "check"], env=os.environ | {"TMPDIR": str(temporary)}) as process:
        eventually(lambda: list(temporary.glob(f"supervisor-check-*/mesh{tmp_path}/node-1/node.log")), "a node runs")
        process.kill()
    eventually(lambda: not list(temporary.iterdir()) and not processes_of(temporary), "the mesh is gone")
