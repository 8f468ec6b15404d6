"""What people's scripts for Maelstrom type and read: results.edn, the links in store/, further options, and `serve`."""

import json
import re
import subprocess
import sys
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from browser import CHROMIUM
from cluster import SUPERVISOR
from glomers import GREETED, NODE, command, program, report, run
from tab import tab

ECHO = GREETED + 'reply(echo=body["echo"])'


def parsed(edn):
    """Returns maps as dictionaries, lists as lists, and all other values as their text."""
    stack = [[]]
    for word in re.findall(r"[{}()]|[^\s,{}()]+", edn):
        if word in "{(":
            stack.append([])
        elif word in ")}":
            items = stack.pop()
            stack[-1].append(items if word == ")" else dict(zip(items[::2], items[1::2], strict=True)))
        else:
            stack[-1].append(word)
    [[value]] = stack
    return value


def test_results_have_the_figures_in_maelstroms_keys_and_lines(tmp_path):
    document = report(tmp_path, "broadcast", "--latency", 200)
    text = (tmp_path / "store/broadcast/latest/results.edn").read_text()
    results, lines = parsed(text), text.splitlines()
    servers, workload = results[":net"][":servers"], results[":workload"]
    assert float(servers[":msgs-per-op"]) == pytest.approx(document["messages_per_request"], abs=0.01)
    assert int(results[":net"][":clients"][":msg-count"]) == 2 * (int(results[":stats"][":count"]) + 2 * 3)
    assert list(workload[":stable-latencies"]) == ["0", "0.5", "0.95", "0.99", "1"]
    assert int(workload[":stable-latencies"]["1"]) == pytest.approx(1000 * document["stable_latency_seconds"]["max"], abs=1)
    assert (int(workload[":stable-count"]), workload[":lost"]) == (document["requests"]["broadcast"]["count"], [])
    assert lines[21].startswith(" :net {:all {") and lines[29].split() == [":msgs-per-op", servers[":msgs-per-op"] + "},"]
    assert lines[-1] == " :valid? true}"
    assert (tmp_path / "store/current/jepsen.log").read_text().endswith(f"\n✓ valid: {document['reason']}\n")


@pytest.mark.parametrize(("lines", "rate", "verdict"), [(GREETED + "reply(echo=1)", 9, "false"), ("1 / 0", 9, "false"), (ECHO, 0, ":unknown")])
def test_results_end_with_the_verdict(tmp_path, lines, rate, verdict):
    run(tmp_path, command("echo", program(tmp_path, lines), "--rate", rate))
    text = (tmp_path / "store/latest/results.edn").read_text()
    assert text.endswith(f"\n :valid? {verdict}}}\n") and parsed(text)[":workload"][":valid?"] != "true"


@pytest.mark.parametrize(("options", "names"), [("n1", ["n1"]), ("n0,n1", ["n0", "n1"]), ("a,b --node-count 1", ["n0"])])
def test_nodes_can_be_named(tmp_path, options, names):
    words = [SUPERVISOR, "maelstrom", "test", "-w", "echo", "--bin", NODE, "echo", "--time-limit", "1", "--nodes", *options.split()]
    assert run(tmp_path, words).returncode == 0
    assert (tmp_path / f"store/echo/latest/node-logs/{names[0]}.log").read_text() == f"I am {names[0]} of {names}\n"


@pytest.mark.parametrize(("count", "code", "tests"), [(2, 0, 2), (9, 1, 3)])
def test_a_series_ends_at_its_count_or_its_first_failure(tmp_path, count, code, tests):
    (tmp_path / "store/echo").mkdir(parents=True)
    binary = program(tmp_path, f'assert sum(name != "latest" for name in os.listdir("{tmp_path}/store/echo")) < 2\n' + ECHO)
    result = run(tmp_path, command("echo", binary, "--test-count", count, "--seed", 5, "--node-count", 1))
    assert (result.returncode, len(set(re.findall(r"logs +(store/echo/.*)", result.stdout)))) == (code, tests), result
    assert "--test-count" not in result.stdout and ("--seed 7" in result.stdout) == bool(code)


def test_a_script_behind_a_link_finds_its_files_and_an_interpreter_keeps_its_name(tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "node").symlink_to(program(tmp_path / "build", 'assert sys.argv[0].endswith("build/node.py")\n' + ECHO))
    (tmp_path / "mine").symlink_to(sys.executable)
    assert run(tmp_path, command("echo", "./node")).returncode == 0
    assert run(tmp_path, command("echo", "./mine", program(tmp_path, 'assert sys.executable.endswith("mine")\n' + ECHO))).returncode == 0


@pytest.mark.guards_data
def test_a_link_beside_its_script_keeps_its_name_and_the_users_link_in_the_store_stays(tmp_path):
    (tmp_path / "echo").symlink_to(program(tmp_path, 'assert sys.argv[0].endswith("/echo")\n' + ECHO))
    (tmp_path / "store").mkdir()
    (tmp_path / "store/current").symlink_to("../mine")
    assert run(tmp_path, command("echo", "./echo")).returncode == 0
    assert (tmp_path / "store/current").readlink().name == "mine"


@pytest.mark.parametrize("ending", ["os._exit(3)", "None"], ids=["exits", "stays"])
@pytest.mark.guards_data
def test_what_a_node_logs_on_sigterm_is_saved(tmp_path, ending):
    lines = f'import signal; signal.signal(signal.SIGTERM, lambda *_: [os.write(2, b"profile\\n"), {ending}])\n'
    result = run(tmp_path, command("echo", program(tmp_path, lines + ECHO)))
    assert (result.returncode, (tmp_path / "store/latest/node-logs/n2.log").read_text()) == (0, "profile\n"), result


@contextmanager
def serving(folder):
    with subprocess.Popen([SUPERVISOR, "maelstrom", "serve", "-p", "0"], cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().strip()
        finally:
            process.terminate()


def get(url, path, method="GET", **fields):
    with closing(HTTPConnection(urlsplit(url).netloc, timeout=60)) as connection:
        connection.request(method, path, headers=fields)
        response = connection.getresponse()
        return response.status, response.read().decode()


def store(folder, files):
    for name, text in files.items():
        (folder / "store" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "store" / name).write_text(text)


def test_serve_lists_the_tests_of_earlier_releases_and_of_maelstrom(tmp_path):
    with serving(tmp_path) as url:
        assert "0 tests" in get(url, "/")[1]
        store(tmp_path, {
            "echo/20260101T100000.000Z/history.json": json.dumps({"calls": [], "breach": {"text": "n0 returns <b>"}}),
            "echo/20260101T100000.000Z/finding.html": "the page",
            "echo/20260101T090000.000Z-77/history.json": json.dumps({"calls": []}),
            "kafka/20260101T103000.000+0230/results.edn": "{:net {:valid? true},\n :valid? :unknown}\n",
            "kafka/20260101T070000.000Z/summary.json": '{"verdict": "val',
            "kafka/20260101T060000.000Z/results.edn": "{:net {:all 1,\n       :valid? true}",
            "kafka/notes.txt": "",
        })
        page = get(url, "/")[1]
        assert re.findall(r"<b class=(\w+)", page) == ["invalid", "missing", "unknown", "missing", "missing"]
        assert "n0 returns &lt;b>" in page and "08:00:00 UTC" in page
        assert {get(url, link)[0] for link in re.findall('<a href="(.*?)"', page)} == {200}


def test_serve_hands_out_the_store_and_nothing_else(tmp_path):
    store(tmp_path, {"a b.log": "x" * (20 << 20), "../private": "mine"})
    (tmp_path / "store/link").symlink_to("../private")
    with serving(tmp_path) as url:
        assert len(get(url, "/files/a%20b.log")[1]) == 20 << 20
        assert {get(url, f"/files/{name}")[0] for name in ("../private", "%2e%2e/private", "link", "nothing")} == {404}
        assert (get(url, "/", Host="localhost.example")[0], get(url, "/", "DELETE")[0]) == (403, 405)
        second = run(tmp_path, [SUPERVISOR, "maelstrom", "serve", "--port", str(urlsplit(url).port)])
        assert second.returncode == 1 and "is taken" in second.stderr


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")
def test_a_browser_gets_from_the_list_to_the_page_of_a_failure(tmp_path):
    document = report(tmp_path, "echo", bug="shouts")
    with serving(tmp_path) as url, tab(tmp_path / "profile") as page:
        page.open(url)
        for link in ("li a", ".action a"):
            page.wait(f"document.querySelector('{link}')")
            assert document["reason"] in page.text("main")
            page.open(page.value(f"document.querySelector('{link}').href"))
        page.wait("document.querySelector('#steps li')")
        assert (page.text("#breach"), page.problems) == (document["reason"], [])
