"""`init --from` translates a compose file or a Procfile."""

import json
import re
import socket

import pytest
from eventually import eventually


@pytest.fixture
def fresh(shop):
    """A project without cluster.yaml, whose program lies in the folder `app`."""
    shop.path("cluster.yaml").unlink()
    shop.write("app/service.py", shop.path("service.py").read_text())
    return shop


def greeting(port):
    with socket.create_connection(("127.0.0.1", port), 10) as client:
        return client.makefile().readline().split()


def test_a_compose_file_in_another_folder_runs_once_its_gaps_are_deleted(fresh):
    port = fresh.cluster.port(10)
    fresh.write("app/Dockerfile", 'FROM python\nWORKDIR /srv\nCOPY . .\nCMD ["python3", "/srv/service.py"]\n')
    fresh.write("deploy/.env", f"OUTER={port}\nWORD=secret\n")
    fresh.write(
        "deploy/compose.yaml",
        """\
x-app: &app {build: ../app}
services:
  leader: {<<: *app, ports: ["$OUTER:7100"]}
  seed:
    <<: *app
    command: sh -c 'echo "$$SEEN" > seeded'
    environment: ["SEEN=$WORD $${WORD} {{port}}"]
  worker:
    <<: *app
    command: python3 service.py leader:7100
    environment: {PORTLESS: 1}
    depends_on: {seed: {condition: service_completed_successfully}, leader: {condition: service_started}}
""",
    )
    result = json.loads(fresh.cluster.do("init", "--from", "deploy/compose.yaml", "--json"))
    assert [gap["role"] for gap in result["gaps"]] == [None, "the_leader", "seed", "worker"]
    assert "seed will get variables from .env that Compose did not pass on (OUTER and WORD)" in result["gaps"][0]["text"]
    assert "`supervisor add seed`" in result["gaps"][2]["text"] and "`job: always`" in result["gaps"][2]["text"]
    refusal = fresh.say("up", code=4)
    assert all(gap["text"] in refusal for gap in result["gaps"])
    assert not fresh.path("node-1").exists()

    draft = fresh.path("cluster.yaml").read_text()
    assert "secret" not in draft
    fresh.write("cluster.yaml", re.sub(r" *todo:\n( +- .*\n)+", "", draft) + f"base_port: {fresh.cluster.base_port}\n")
    fresh.say("up")
    assert "seed" not in [node["role"] for node in fresh.cluster.status()["nodes"]]
    fresh.say("add", "seed")
    assert greeting(port) == ["leader", str(fresh.path("node-1"))]
    assert fresh.path("node-3/seeded").read_text() == "secret ${WORD} {{port}}\n"
    eventually(lambda: "reached leader" in fresh.cluster.do("logs", "worker"), "the worker has reached the leader")


def test_a_procfile_runs_as_it_is(fresh):
    port = fresh.cluster.port(1)
    fresh.write("app/.env", f"PORT={port}\nWORD=one\n")
    fresh.write("app/Procfile", "# shop\r\nrelease: echo $WORD > released\r\nweb: cat released && echo $PORT && python3 service.py\r\n")
    assert "2 roles and 0 `todo` items" in fresh.say("init", "--from", "app/Procfile")
    assert "PORT cannot be set" not in fresh.say("up")
    assert greeting(port)[1] == str(fresh.path("app"))
    assert fresh.path("app/released").read_text() == "one\n"


def test_a_database_that_is_added_to_the_draft_of_a_procfile_works_in_its_own_folder(fresh):
    fresh.write(".env", f"PORT={fresh.cluster.port(1)}\n")
    fresh.write("Procfile", "release: sh seed.sh\nweb: sleep 600\n")
    assert "1 `todo` item" in fresh.say("init", "--from", "Procfile")
    draft = re.sub(r" *todo:\n( +- .*\n)+", "", fresh.path("cluster.yaml").read_text())
    fresh.write("cluster.yaml", draft + "  db: {command: touch rows; exec sleep 700, health: {ready: test -e rows}, keep_data: true}\n")
    fresh.say("up")
    assert [node["role"] for node in fresh.cluster.status()["nodes"]] == ["web", "db"]
    assert fresh.path("node-2/rows").exists()


def test_nothing_is_overwritten(fresh):
    fresh.write("Procfile", "web: true\n")
    fresh.write("cluster.yaml", "# mine\n")
    assert "--file draft.yaml" in fresh.say("init", "--from", "Procfile", code=1)
    assert "up --file draft.yaml" in fresh.say("init", "--from", "Procfile", "--file", "draft.yaml")
    assert fresh.path("cluster.yaml").read_text() == "# mine\n"


def test_bad_input_writes_nothing(fresh):
    fresh.write("compose.yaml", "services:\n  db: redis\n")
    assert "compose.yaml:2:3: the service 'db' is a string" in fresh.say("init", "--from", "compose.yaml", code=1)
    assert "there is no file" in fresh.say("init", "--from", "app", code=1)
    assert "cannot be combined with" in fresh.say("init", "--from", "compose.yaml", "--example", "etcd", code=2)
    assert not fresh.path("cluster.yaml").exists()


@pytest.mark.parametrize("name", ["docker-compose.yml", "Procfile"])
def test_a_plain_init_names_the_option(cluster, name):
    (cluster.directory / "cluster.yaml").unlink()
    (cluster.directory / name).touch()
    assert f"into roles in cluster.yaml with: rm cluster.yaml && supervisor init --from {name}" in cluster.run("init").stderr
