"""Secrets from `${NAME}`, an `env_file` and the headers of hunt.yaml are masked in all that people share."""

import json
import re
import sys

import pytest
import yaml

from browser import CHROMIUM
from cluster import Cluster
from hunted import AGAIN, BROKEN, Store
from lesson import save
from tab import tab

#: All secrets contain this text, which no encoding changes.
CORE = "7f3k9"
PASSWORD = f'pw{CORE}"<&/ x'
PROGRAM = """
import html, http.server, json, os, sys, urllib.parse
class Store(http.server.BaseHTTPRequestHandler):
    def answer(self, text):
        self.send_response(200); self.send_header("Content-Length", str(len(text))); self.end_headers(); self.wfile.write(text.encode())
    def do_PUT(self):
        values.append(self.path.split("/")[-1])
        self.answer("." * 192 + sys.argv[1])
    def do_GET(self): self.answer(" ".join(values))
    def log_message(self, *_): print("token", self.headers.get("Authorization", "").split()[-1:], flush=True)
values = []
open("settings", "wb").write(b"\\0\\xff" + sys.argv[1].encode() + b"\\0")
for encode in str, json.dumps, html.escape, urllib.parse.quote_plus:
    print("password", encode(sys.argv[1]))
print("database", urllib.parse.urlsplit(os.environ["DATABASE_URL"]).password, "level", os.environ["LOG_LEVEL"], flush=True)
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Store).serve_forever()
"""
CONFIG = f"""
nodes: 1
template: none
mesh: {{links: none}}
worker:
  command: [{sys.executable}, ../app.py, "${{DB_PASSWORD}}"]
  env: {{URL: "${{DATABASE_URL}}", LEVEL: "${{LOG_LEVEL}}"}}
  env_file: secrets.env
"""
LOGGED = "database *** level info"


def fill(folder):
    (folder / "app.py").write_text(PROGRAM)
    (folder / "secrets.env").write_text(f"DATABASE_URL=postgres://app:db{CORE}@db/shop\nLOG_LEVEL=info\n")


def leaks(folder):
    return [file.name for file in folder.rglob("*") if file.is_file() and CORE.encode() in file.read_bytes()]


def logs(page):
    run = json.loads(re.search(r'id="run">(.*?)</script>', page.read_text())[1])
    return [line["line"] for line in run["logs"]]


@pytest.fixture(autouse=True)
def password(monkeypatch):
    monkeypatch.setenv("DB_PASSWORD", PASSWORD)


@pytest.fixture
def app(new_cluster) -> Cluster:
    cluster = new_cluster(CONFIG)
    fill(cluster.directory)
    return cluster


@pytest.fixture
def forgetful(folder) -> Store:
    store = Store(folder)
    fill(folder)
    store.write("cluster.yaml", CONFIG)
    write = f'write: {{http: "PUT /{{value}}", headers: {{Authorization: Bearer h{CORE}}}, timeout: 15s}}'
    store.write("hunt.yaml", f"{write}\nread: {{http: GET /, timeout: 15s}}\nsettle: 1s\n")
    return store


@pytest.mark.parametrize("form", [[], ["--json"]])
def test_config_masks_them_unless_you_ask(app, form):
    result = app.run("config", *form)
    worker = yaml.safe_load(result.stdout)["worker"]
    assert worker["command"][-1] == "***" and worker["env"] == {"URL": "postgres://app:***@db/shop", "LEVEL": "info"}
    assert "--show-secrets" in result.stderr
    assert yaml.safe_load(app.do("config", "--show-secrets", *form))["worker"]["command"][-1] == PASSWORD


def test_an_error_does_not_quote_one(new_cluster):
    result = new_cluster("nodes: ${DB_PASSWORD}").run("config")
    assert "***" in result.stderr and CORE not in result.stderr


def test_a_finding_has_none_and_is_found_again(forgetful):
    forgetful.finding("0ms write v1 at node-1 and wait", "10ms kill node-1 for 20ms", nodes=1)
    result = forgetful.run(*AGAIN, "--junit", "hunt/result.xml", code=BROKEN)
    hunt = forgetful.folder / "hunt"
    assert CORE not in result.stdout + result.stderr and leaks(hunt) == []
    assert LOGGED in logs(hunt / "1.html") and "token ['******']" in next(hunt.rglob("node.log")).read_text()
    [settings] = (hunt / "1.nodes").rglob("settings")
    assert settings.read_bytes() == b"\0\xff" + b"*" * len(PASSWORD) + b"\0"


@pytest.mark.long
def test_a_search_prints_and_saves_none(forgetful):
    result = forgetful.run("hunt", "--faults", "kill", "--clusters", 1, "--seconds", 10, "--json", code=BROKEN)
    assert json.loads(result.stdout)["broken"]
    assert CORE not in result.stdout + result.stderr and leaks(forgetful.folder / "hunt") == []


@pytest.mark.long
def test_a_story_refers_to_a_secret_in_the_old_command(forgetful):
    forgetful.environment["DB_PASSWORD"] = f"pw{CORE}"
    old = f"{sys.executable} ../app.py pw{CORE} old"
    forgetful.run("hunt", "--faults", "upgrade", "--from", old, "--clusters", 1, "--seconds", 10, code=BROKEN)
    assert leaks(forgetful.folder / "hunt") == []
    assert "../app.py ${DB_PASSWORD} old" in (forgetful.folder / "hunt/1.story").read_text()
    assert CORE not in forgetful.run(*AGAIN, code=BROKEN).stdout


def test_a_failed_run_has_none(forgetful):
    result = forgetful.run("run", "--", "false", code=1)
    kept = forgetful.folder / "failed-runs"
    assert LOGGED in result.stderr and CORE not in result.stderr and leaks(kept) == []
    assert LOGGED in logs(kept / "1/run.html") and "level info" in (kept / "1/node-1.log").read_text()


@pytest.mark.parametrize("is_running", [True, False])
def test_a_recording_from_another_shell_has_none(app, tmp_path, monkeypatch, is_running):
    app.do("up")
    if not is_running:
        app.do("down", "--keep")
    monkeypatch.delenv("DB_PASSWORD")
    app.do("record", tmp_path / "run.html")
    assert LOGGED in logs(tmp_path / "run.html") and CORE not in (tmp_path / "run.html").read_text()


@pytest.mark.skipif(not CHROMIUM, reason="no Chromium")
def test_the_recording_that_the_page_saves_has_none(app, tmp_path):
    app.do("up")
    (tmp_path / "saved").mkdir()
    with tab(tmp_path / "profile") as page:
        page.open(app.do("ui").strip())
        page.wait("document.querySelector('#counts').textContent.includes('1')")
        file = save(page, tmp_path / "saved")
    assert LOGGED in logs(file) and CORE not in file.read_text()
