"""The commands of docs/guide/application.md, and the ledger that the page explains."""

import json
import secrets
import shutil
import sys
from subprocess import check_output
from urllib.request import urlopen

import pytest

from browser import CHROMIUM
from cluster import REPOSITORY
from console_blocks import blocks, examples, matches
from eventually import eventually
from examples import ENVIRONMENT
from feeds import Follower
from tab import tab

GUIDE = REPOSITORY / "docs/guide/application.md"
EXAMPLE = REPOSITORY / "Examples/ledger"


class Ledger:
    """The example, on ports of its own."""

    def __init__(self, cluster):
        self.cluster = cluster
        port = cluster.outsider_port()
        self.url = f"http://localhost:{port}"
        config = cluster.directory / "cluster.yaml"
        shutil.copytree(EXAMPLE, cluster.directory, dirs_exist_ok=True)
        config.write_text(config.read_text().replace("8000", str(port)) + f"base_port: {cluster.base_port}\n")

    def sign(self, *arguments):
        return json.loads(check_output([sys.executable, "pay.py", *map(str, arguments)], cwd=self.cluster.directory))

    def pay(self, *arguments):
        payment = self.sign(*arguments)
        self.cluster.do("send", json.dumps(payment))
        return payment

    def wait_for_balances(self, *expected):
        def are_right():
            with urlopen(f"{self.url}/balances", timeout=10) as answer:
                assert tuple(json.load(answer).values()) == expected
            return True

        eventually(are_right, f"the balances are {expected}")


@pytest.fixture
def ledger(cluster, monkeypatch):
    monkeypatch.setenv("PATH", ENVIRONMENT["PATH"])
    return Ledger(cluster)


@pytest.mark.parametrize(
    ("language", "files"), [("yaml", ["cluster.yaml"]), ("python", ["validate.py", "indexer.py"]), ("js", ["page/page.js"])]
)
def test_the_guide_quotes_the_example(language, files):
    for block, file in zip(blocks(GUIDE, language), files, strict=True):
        assert block in (EXAMPLE / file).read_text()


def test_the_commands_print_what_the_guide_shows(type_command):
    for command, shown in examples(GUIDE):
        if command.endswith("/balances"):
            eventually(lambda: matches(type_command(command), shown), command)
            assert list(json.loads(type_command(command)).values()) == [3, 2, -5]
        else:
            printed = type_command(command, code=1 if "rejected" in shown else 0)
            assert matches(printed, shown), f"{command}: {printed}"


def test_only_valid_payments_get_in_and_an_update_changes_the_rules(ledger):
    cluster = ledger.cluster
    cluster.do("up")
    payment = ledger.pay("alice", "bob", 5, "Grüße: 🍰")
    for change, reason in [
        ({"again": True}, "exactly the fields"),
        ({"signature": payment["signature"].upper()}, "'signature' must be"),
        ({"to": 7}, "'to' must be"),
        ({"amount": -5}, "'amount' must be"),
        ({"amount": "5"}, "'amount' must be"),
        ({"memo": None}, "'memo' must be"),
        ({"nonce": "0" * 32}, "the signature does not match"),
        ({"from": payment["to"]}, "the signature does not match"),
    ]:
        result = cluster.run("send", json.dumps(payment | change))
        assert result.returncode != 0 and reason in result.stderr, change
    cluster.do("send", json.dumps(payment))

    validator = cluster.directory / "validate.py"
    validator.write_text(validator.read_text().replace("1_000_000", "4"))
    cluster.do("up", "--update")
    assert "'amount' must be" in cluster.run("send", json.dumps(ledger.sign("alice", "bob", 5))).stderr
    with Follower(cluster.command("transactions", "-f")) as reader:
        assert reader.wait_for(1) == [payment]
        second = ledger.pay("alice", "bob", 4)
        assert reader.wait_for(2) == [payment, second]
    ledger.wait_for_balances(9, -9)


@pytest.mark.guards_data
def test_the_indexer_sends_the_token_resumes_and_rebuilds(ledger, tmp_path):
    cluster = ledger.cluster
    files = {name: tmp_path / name for name in ["MESH_SECRET_FILE", "CLIENT_TOKEN_FILE"]}
    for file in files.values():
        file.touch(mode=0o600)
        file.write_text(secrets.token_hex(32) + "\n")
    config = cluster.directory / "cluster.yaml"
    config.write_text(config.read_text().replace("    nodes: 3\n", f"    nodes: 3\n    env: {json.dumps(files, default=str)}\n"))
    cluster.do("up")
    ledger.pay("alice", "bob", 5)
    ledger.wait_for_balances(5, -5)

    cluster.do("kill", "indexer")
    cluster.do("wait")
    ledger.pay("alice", "bob", 1)
    ledger.wait_for_balances(6, -6)
    assert "rebuilding" not in cluster.do("logs", "indexer")

    cluster.do("remove", 1)
    cluster.do("restart", "indexer")
    ledger.pay("alice", "bob", 2)
    ledger.wait_for_balances(8, -8)
    assert "rebuilding" in cluster.do("logs", "indexer")


def wait_for_rows(page, table, *rows):
    cells = f"[...document.querySelectorAll('#{table} tr')].map(row => [...row.cells].map(cell => cell.textContent))"
    page.wait(f"JSON.stringify({cells}) === JSON.stringify({json.dumps(rows)})")


def wait_for_text(page, selector, text):
    page.wait(f"document.querySelector('{selector}')?.textContent.includes('{text}')")


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium")
def test_the_page_pays_shows_a_refusal_and_survives_down_and_up(ledger, tmp_path):
    ledger.cluster.do("up")
    lunch = ledger.pay("alice", "bob", 3, "lunch")
    alice, bob = lunch["from"][:8], lunch["to"][:8]
    memo = "<b>Grüße</b>"
    with tab(tmp_path / "profile") as page:
        page.open(ledger.url)
        wait_for_text(page, "#status", "Up to date")
        wait_for_rows(page, "payments", [alice, bob, "lunch", "3"])
        wait_for_rows(page, "balances", [bob, "3"], [alice, "-3"])

        for field, text in [("to", lunch["to"]), ("memo", memo)]:
            page.value(f"document.forms[0].elements.{field}.focus()")
            page.ask("Input.insertText", text=text)
        page.click("button")
        wait_for_text(page, "#answer", "Paid.")
        wait_for_rows(page, "payments", ["you", bob, memo, "5"], [alice, bob, "lunch", "3"])
        wait_for_rows(page, "balances", [bob, "8"], [alice, "-3"], ["you", "-5"])

        page.click("[name=forge]")
        page.click("button")
        wait_for_text(page, "#answer", "the signature does not match the payment")
        assert len(ledger.cluster.pool(1)) == 2

        ledger.cluster.do("down")
        wait_for_text(page, "#status", "Not connected")
        ledger.cluster.do("up")
        page.click("[name=forge]")
        page.click("button")
        wait_for_text(page, "#status", "Up to date")
        wait_for_rows(page, "payments", ["you", bob, memo, "5"])
        wait_for_rows(page, "balances", [bob, "5"], ["you", "-5"])
        assert page.problems == []
