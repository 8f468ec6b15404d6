"""The schemas of cluster.yaml and hunt.yaml accept what the parsers accept, and refuse what they refuse."""

import functools
import json
import subprocess

import pytest
import yaml
from jsonschema import Draft7Validator

from cluster import REPOSITORY, SUPERVISOR
from hunted import WRONG_FILE, WRONG_USAGE

FILES = {"config": "cluster.yaml", "hunt": "hunt.yaml"}
WRITE = "write: {http: 'PUT /{value}'}\n"
ACCEPTED = {
    "config": [
        "",
        "worker:\nhooks:\nui:\nlists:\noverrides: {node-2: ~}",
        "wire: off\nui: on",
        "wire: 'off'\nui: 'on'",
        "nodes: ${N:-3}\nwire: ${W:-all}\nname: a${N-}\nui: ${U-off}\npower_cuts: ${P-false}\nstop: {timeout: '${T-1}s'}",
        "mesh: {known_peers: [1, '${N-2}'], start: in turn, allowed_origins: ['http://[::1]:80']}",
        "stop: {signal: SIGINT}\nlogs: {max_size: 4096}\nrestart: {backoff: {factor: 1.5, jitter: 0.5%, max: 1.5m}}",
        "hosts: separate\nworker: {command: [a, 1, yes, 1.5], env: {PORTS: 1}, ports: {client: 2379}}",
        "x-a: &a {command: a b, env: [A=1, B], directory: .}\nroles: {a: {<<: *a, job: always, x-b: 1}, b: {<<: *a, publish: 8004}}",
        "worker: {command: [a]}\nmaelstrom: {workload: kafka, latency: 0s}",
    ],
    "hunt": [
        "",
        "never:",
        "never: panic",
        "never: {crash: true}",
        "never: [500, 'a.*b', {crash: true}, {alike: 'E[0-9]+'}]",
        "faults: [usual, loss, drop, power]",
        "one_sender: {type: A, per: term}\nkeep: [./check, 1]",
        "from: ['${OLD-./old}', '{{port}}', 1]",
        "keep: unique\nwrite: {line: next, yes: 200, 'no': ERR, each: '.+', decode: base64}",
        WRITE + "read: {command: [a], no: [1], missing: none}",
        WRITE + "read: {http: GET /, headers: {X-Token: a, X-Number: 1}}",
        "client: [a, '{port}']\nkeep: serializable",
        "client: {command: [a], processes: 2, cas: true, timeout: 1s}\nkeep: register",
    ],
}
REFUSED = {
    "config": [
        "[]", "node: 3", "nodes: 0", "nodes: '3'", "nodes:", "name: A", "hosts: true", "wire: maybe", "ui: 80",
        "ui: {origins: [example.org]}", "power_cuts: 1", "worker: {command: ''}", "stop: {x-a: 1}", "worker: {command: []}",
        "worker: {env: {PORT: 1}}", "worker: {env: {A: ~}}", "worker: {ports: [A]}", "worker: {ports: ~}",
        "lists: {a: {of: all}}", "lists: {a: ~}", "stop: {timeout: 5}", "stop: {signal: STOP}", "logs: {max_size: 1}",
        "restart: {backoff: {maximum: 1s}}", "overrides: {first: {}}", "overrides: {node-1: {tty: true}}",
        "worker: {command: [a]}\nmaelstrom: {topology: line}",
    ],
    "hunt": [
        "kept: equal", "keep: all", "keys: 0", "settle: 10", "life: ${T-1s}", "faults: kill", "faults: [flood]",
        "one_sender: [{type: A}]", "from: ./old", "from: []", "never: [[a]]", "never: {crash: 1}", "never: {a: b}",
        "client: []", "client: {processes: 2}", "client: {command: [a], processes: 0}",
        *(WRITE + f"read: {read}" for read in [
            "", "{http: /kv}", "{http: GET /, command: [a]}", "{http: GET /, mismatch: a}", "{http: GET /, yes: [200]}",
        ]),
    ],
}


def run(folder, *words):
    return subprocess.run([SUPERVISOR, *words], cwd=folder, capture_output=True, text=True, check=False)


@functools.cache
def schema(verb):
    return json.loads(run("/", verb, "--schema").stdout)


def errors(verb, text):
    # The way through JSON turns the keys True and False into texts, as an editor does.
    document = json.loads(json.dumps(yaml.safe_load(text)))
    return [error.message for error in Draft7Validator(schema(verb)).iter_errors(document)]


def is_parsed(folder, verb, text):
    (folder / FILES[verb]).write_text(text)
    result = run(folder, "config") if verb == "config" else run(folder, "hunt", "again")
    assert result.returncode in (0, WRONG_FILE) or "there is no story" in result.stderr, result.stderr
    return result.returncode != WRONG_FILE


@pytest.mark.parametrize("verb", FILES)
def test_a_valid_schema_is_printed_beside_broken_files(tmp_path, verb):
    for name in FILES.values():
        (tmp_path / name).write_text("[")
    result = run(tmp_path, verb, "--schema")
    assert (result.returncode, result.stderr, json.loads(result.stdout)) == (0, "", schema(verb))
    Draft7Validator.check_schema(schema(verb))


@pytest.mark.parametrize("verb", FILES)
def test_every_example_is_valid(verb):
    files = [file for place in (".", "Examples/**", "Tests/**") for file in REPOSITORY.glob(f"{place}/{FILES[verb]}")]
    # These files are as earlier releases have stored them.
    files = [file for file in files if not file.is_relative_to(REPOSITORY / "Tests/Compatibility/states")]
    assert len(files) > 10
    assert {file: found for file in files if (found := errors(verb, file.read_text()))} == {}


@pytest.mark.parametrize("verb", FILES)
def test_parser_and_schema_agree(tmp_path, verb):
    for text in ACCEPTED[verb]:
        assert is_parsed(tmp_path, verb, text) and not errors(verb, text), text
    for text in REFUSED[verb]:
        assert not is_parsed(tmp_path, verb, text) and errors(verb, text), text


def test_an_editor_gets_description_words_and_default():
    policy = schema("config")["properties"]["restart"]["properties"]["policy"]
    assert "restarted" in policy["description"] and "never" in policy["anyOf"][0]["enum"] and policy["default"] == "always"
    assert schema("hunt")["properties"]["settle"]["default"] == "10s"


@pytest.mark.parametrize("words", [["again"], ["--seconds", "1"]])
def test_the_schema_does_not_pass_for_a_clean_hunt(tmp_path, words):
    assert run(tmp_path, "hunt", "--schema", *words).returncode == WRONG_USAGE
