"""Each node of a draft has its own disk, like a container. The tests ask the program what it has."""

import os
import shutil

import pytest
from drafted import DOCKERFILE, ask, draft, peers
from eventually import eventually

pytestmark = pytest.mark.guards_data

#: The settings of the three peers, whether their data outlasts `down`, and whether they share it.
DISKS = {
    "no volume": ({}, False, False),
    "an absolute path in the working directory": ({"environment": {"LOG": "/app/wal.log"}}, False, False),
    "an anonymous volume": ({"volumes": ["/data"], "environment": {"LOG": "/data/wal.log"}}, False, False),
    "a named volume": ({"volumes": ["data#:/data"], "environment": {"LOG": "/data/wal.log"}}, True, False),
    "a named volume and a relative path": ({"volumes": ["data#:/app/db"], "environment": {"LOG": "db/wal.log"}}, True, False),
    "a bind mount": ({"volumes": ["./data#:/data"], "environment": {"LOG": "/data/wal.log"}}, True, False),
    "a bind mount and a relative path": ({"volumes": ["./db/#:/app/db"], "environment": {"LOG": "db/wal.log"}}, True, False),
    "a bind mount as the working directory": ({"volumes": ["./data#:/data"], "working_dir": "/data", "command": "python3 /app/peer.py"}, True, False),
    "a volume inside the mounted project": ({"volumes": [".:/app", "data#:/app/db"], "environment": {"LOG": "db/wal.log"}}, True, False),
    "a volume beside the mounted project": ({"volumes": [".:/app", "data#:/data"], "environment": {"LOG": "/data/wal.log"}}, True, False),
    "a path in a script": ({"volumes": ["data#:/data"], "command": "sh -c 'LOG=/data/wal.log exec python3 /app/peer.py'"}, True, False),
    "the mounted project with a hidden folder": ({"volumes": [".:/app", "/app/.venv"]}, True, True),
    "the mounted project": ({"volumes": [".:/app"]}, True, True),
    "one bind mount for all": ({"volumes": ["./db:/app/db"], "environment": {"LOG": "db/wal.log"}}, True, True),
    "one named volume for all": ({"volumes": ["db:/data"], "environment": {"LOG": "/data/wal.log"}}, True, True),
}


@pytest.mark.parametrize("name", DISKS)
def test_nodes_keep_and_share_what_their_containers_would(project, name):
    settings, outlasts_down, is_shared = DISKS[name]
    assert "1 role" in draft(project, peers(project, linked=False, **settings))
    project.write("cluster.yaml", project.path("cluster.yaml").read_text() + "mesh: {links: none}\n")
    project.say("up", 4)
    ask(project, 1, "put v1")
    assert [ask(project, number, "get") for number in (2, 4)] == [["v1"] if is_shared else []] * 2
    assert project.out_of_date() == [[]] * 4

    project.say("kill", "peer1")
    project.say("wait")
    assert ask(project, 1, "get") == ["v1"]
    project.say("down")
    project.say("up", 4)
    assert [ask(project, number, "get") for number in (1, 2)] == [["v1"] * outlasts_down, ["v1"] * is_shared]


def files(project, node=1):
    folder = project.cluster.folder(node)
    paths = (path.relative_to(folder) for path in folder.rglob("*") if not path.is_dir())
    return {str(path) for path in paths if not path.name.startswith((".supervisor", "node.log", ".node.log", ".env", "wal.log"))}


@pytest.fixture
def bare(project):
    """A project without the files of the fixture."""
    shutil.rmtree(project.path("templates"))
    for name in "server.py", "words.py":
        project.path(name).unlink()
    return project


def test_a_node_gets_what_the_dockerfile_copies(bare):
    for name in "src/a.py", "src/a.md", "src/keep.md", "src/deep/b.log", "conf/site.conf.template", "secret.txt", "one.txt":
        bare.write(name, "{{not a placeholder}}")
    bare.write(".dockerignore", "# notes\n*/*.md\n!src/keep.md\n**/*.log\n")
    copies = "COPY peer.py o*.txt ./\nCOPY --chown=app src lib\nCOPY conf /etc/site\nCOPY one.txt lib\nRUN mkdir -p snapshots"
    said = draft(bare, peers(bare), DOCKERFILE.replace("COPY . .", copies))
    assert "based on python:3.11-slim" in said
    bare.say("up")
    assert files(bare) == {"peer.py", "one.txt", "lib/one.txt", "lib/a.py", "lib/keep.md", "etc/site/site.conf.template"}
    assert bare.path("node-1/snapshots").is_dir()


def test_the_ignore_file_beside_a_dockerfile_begins_at_the_context(project):
    for name in "app/main.py", "app/dev.db", "app/docker/dev.db":
        project.write(name, "")
    project.write("app/docker/Dockerfile.dockerignore", "*.db\n**/*.dockerignore")
    project.configure(nodes=1, template=["app:.", "!app/docker/Dockerfile.dockerignore:app"])
    project.say("up")
    assert files(project) - {"seen.json"} == {"main.py", "docker/dev.db"}


def test_a_wildcard_with_the_extension_of_its_target_stands_for_one_file(project):
    project.configure(nodes=1, template=["target/*.jar:app.jar", "target/*.jar:lib"])
    assert "target/*.jar" in project.say("up", code=4)
    project.write("target/shop-1.jar", "one")
    project.say("up")
    assert files(project) - {"seen.json"} == {"app.jar", "lib/shop-1.jar"}
    project.write("target/shop-2.jar", "two")
    assert "target/shop-1.jar and target/shop-2.jar" in project.say("up", "--update", code=4)
    project.path("target/shop-1.jar").unlink()
    project.say("up", "--update")
    assert project.path("node-1/app.jar").read_text() == "two"


def test_a_node_changes_neither_the_users_home_nor_a_read_only_mount(bare):
    bare.write("samples/orders.csv", "mine")
    bare.write("samples/load.py", "")
    draft(bare, peers(bare, volumes=["./samples:/app/in:ro"]))
    bare.say("up")
    bare.say("exec", "peer2", "sh", "-c", "echo node > in/orders.csv; cd /; echo node > ~/state")
    assert bare.path("samples/orders.csv").read_text() == "mine"
    assert bare.path("node-2/root/state").read_text() == "node\n"


def test_each_node_gets_a_copy_of_its_own_read_only_mount(bare):
    outside = bare.path("../certificates")
    for number in 1, 2, 3:
        bare.write(f"conf/{number}.ini", f"id {number}")
    bare.write("../certificates/ca.pem", "ca")
    assert "1 role" in draft(bare, peers(bare, volumes=["./conf/#.ini:/app/peer.ini:ro", "../certificates:/app/tls:ro"]))
    bare.say("up")
    assert [bare.path(f"node-{number}/peer.ini").read_text() for number in (1, 2, 3)] == ["id 1", "id 2", "id 3"]
    assert bare.cluster.do("run", "--", "sh", "-c", "cd $SUPERVISOR_CLUSTER/node-2 && cat peer.ini tls/ca.pem") == "id 2ca"
    bare.say("exec", "peer1", "sh", "-c", "echo node | tee peer.ini tls/ca.pem")
    assert (bare.path("conf/1.ini").read_text(), (outside / "ca.pem").read_text()) == ("id 1", "ca")

    bare.write("conf/2.ini", "edited")
    bare.say("up", "--update")
    assert bare.path("node-2/peer.ini").read_text() == "edited"
    assert "conf/4.ini" in bare.say("add", code=4)
    bare.write("conf/4.ini", "id 4")
    bare.say("add")
    assert bare.path("node-4/peer.ini").read_text() == "id 4"


def test_an_external_volume_outlasts_down_with_volumes(bare):
    volumes = {f"data{number}": {"external": True} for number in (1, 2, 3)}
    draft(bare, peers(bare, volumes=["data#:/data"], environment={"LOG": "/data/wal.log"}), volumes=volumes)
    bare.say("up")
    ask(bare, 1, "put v1")
    bare.say("down", "--volumes")
    bare.say("up")
    assert ask(bare, 1, "get") == ["v1"]


def test_the_files_of_the_cluster_and_the_dependencies_are_not_copied(bare):
    for name in "node_modules/ws/index.js", ".venv/pyvenv.cfg", "target/CACHEDIR.TAG", "hunt.yaml", "hunt/1.story", "node.log":
        bare.write(name, "")
    bare.write(".dockerignore", "node_modules\n.venv\n")
    bare.git("init")
    os.symlink(".", bare.path("loop"))
    os.symlink("nowhere", bare.path("dangling"))
    draft(bare, peers(bare))
    bare.say("up", 3)
    bare.say("add")
    assert files(bare, 4) == {"peer.py", "Dockerfile", "compose.yaml", ".dockerignore"}
    for name in "node_modules", ".venv", "target":
        assert bare.path(f"node-4/{name}").resolve() == bare.path(name)


@pytest.mark.parametrize(("manifest", "installed"), [("package.json", "node_modules/ws.js"), ("pyproject.toml", ".venv/pyvenv.cfg")])
def test_a_manifest_brings_its_dependencies(project, manifest, installed):
    for name in manifest, installed:
        project.write(f"app/{name}", "")
    project.configure(nodes=1, template=[f"app/{manifest}:."])
    project.say("up")
    assert project.path(f"node-1/{installed}").samefile(project.path(f"app/{installed}"))


def test_add_says_that_a_new_node_finds_old_data(bare):
    draft(bare, peers(bare, volumes=["./data#:/app/data"], environment={"LOG": "data/log"}))
    bare.say("up")
    assert "already contains files" not in bare.say("add")
    ask(bare, 4, "put v1")
    bare.say("remove", "peer4")
    assert "peer4 starts with existing data. It uses your folder data4, which already contains files" in bare.say("add")


def test_an_update_delivers_edits_and_keeps_what_a_node_has_written(bare):
    bare.write("state.json", "{}")
    bare.write("old.py", "")
    draft(bare, peers(bare))
    bare.say("up")
    bare.write("node-1/state.json", "mine")
    ask(bare, 1, "put v1")

    bare.write("output.log", "no node needs a restart for this")
    assert "restarted" not in bare.say("up", "--update")
    bare.write("state.json", "[]")
    bare.write("lib/new.py", "")
    bare.write("package.json", "{}")
    bare.write("node_modules/ws/index.js", "")
    bare.path("old.py").unlink()
    said = bare.say("up", "--update")
    assert "restarted" in said and "cannot tell whether" not in said
    assert [bare.path(f"node-{number}/state.json").read_text() for number in (1, 2)] == ["mine", "[]"]
    assert "lib/new.py" in files(bare) and "old.py" not in files(bare)
    assert bare.path("node-1/node_modules/ws/index.js").exists()
    assert ask(bare, 1, "get") == ["v1"]


@pytest.mark.parametrize("volumes", [[], ["./lib:/app/lib"]], ids=["copied", "mounted"])
def test_a_watch_delivers_edits(bare, volumes):
    bare.write("lib/words.py", "WORD = 'one'")
    bare.write("main.py", "import lib.words, peer\nprint('word', lib.words.WORD, flush=True)\npeer.main()")
    draft(bare, peers(bare, command="python3 -B main.py", volumes=volumes))
    with bare.watching() as output:
        output.expect("word one", 3)
        bare.write("lib/words.py", "WORD = 'second'")
        output.expect("word second", 3)


def test_an_update_leaves_no_compiled_code_of_the_old_module(project):
    project.configure(nodes=1, template=["server.py:.", "words.py:."], worker={"command": "python3 server.py"})
    project.say("up")
    # Python trusts this file, as it trusts an ordinary one after an edit of the same size within the same second.
    project.say("exec", 1, "--", "python3", "-m", "compileall", "-f", "--invalidation-mode", "unchecked-hash", "words.py")
    project.write("words.py", "WORD = 'two'\n")
    project.say("up", "--update")
    assert project.seen("word") == ["two"]


def test_an_update_replaces_a_copied_database_but_nothing_in_a_volume(bare):
    for name in "places.db", "data/users.json":
        bare.write(name, "one")
    draft(bare, peers(bare, volumes=["data#:/app/data"]))
    bare.say("up")
    for name in "places.db", "data/users.json":
        bare.write(name, "two")
    bare.say("up", 4, "--update")
    assert [bare.path(name).read_text() for name in ("node-1/places.db", "node-1/data/users.json", "node-4/data/users.json")] == ["two", "one", "two"]


def test_data_behind_a_link_is_not_a_source(bare):
    bare.write("start.sh", "echo $$ >> data/starts; cat data/starts; echo {} > data/state.json; exec python3 peer.py")
    draft(bare, peers(bare, command="sh start.sh", volumes=["./data#:/app/data"]))
    bare.say("up")
    bare.say("restart", "all")
    assert bare.out_of_date() == [[]] * 3
    assert "data1" not in bare.say("up", "--update")


def test_a_mounted_file_that_the_program_has_replaced_outlasts_down(bare):
    for number in 1, 2, 3:
        bare.write(f"state{number}.json", "old")
    assert "saves by replacing the whole file" in draft(bare, peers(bare, volumes=["./state#.json:/app/state.json"]))
    bare.say("up")
    bare.say("exec", "peer1", "sh", "-c", "echo new > next && mv next state.json")
    bare.say("down")
    bare.say("up")
    assert bare.cluster.do("exec", "peer1", "cat", "state.json") == "new\n"


def test_a_copied_dotenv_is_only_a_file(bare):
    bare.write(".env", "ONLY_FOR_DOTENV=1\nODD=a#b\n")
    draft(bare, peers(bare))
    assert "ODD" not in bare.say("up")
    assert "ONLY_FOR_DOTENV=1" in bare.path("node-1/.env").read_text()
    assert "ONLY_FOR_DOTENV" not in bare.cluster.do("exec", 1, "env")


@pytest.mark.parametrize(
    "dockerfile",
    [
        'FROM golang:1.22 AS builder\nWORKDIR /src\nCOPY . .\nFROM alpine\nWORKDIR /app\nCOPY --from=builder /src/server .\nCMD ["./server"]',
        'FROM golang:1.22\nFROM scratch\nCOPY --from=0 /go/bin/server /usr/local/bin/\nCMD ["server"]',
        'FROM golang:1.22\nWORKDIR /app\nCOPY . .\nRUN go build -o server\nCMD ["/app/server"]',
    ],
)
def test_a_built_program_comes_from_the_project(bare, dockerfile):
    bare.write(".dockerignore", "server\n")
    said = draft(bare, peers(bare), dockerfile)
    assert "golang:1.22" in said and "has to create `server`" in said
    assert "`template` copies `server`, which does not exist" in bare.say("up", code=4)
    bare.write("server", "#!/usr/bin/env python3\n" + bare.path("peer.py").read_text(), 0o755)
    bare.say("up")
    ask(bare, 1, "put v1")
    eventually(lambda: ask(bare, 3, "get") == ["v1"], "the value has spread")


def test_a_deleted_data_folder_is_created_again_but_a_missing_file_is_an_error(bare):
    for number in 1, 2, 3:
        bare.write(f"conf/{number}.yaml", f"id: {number}")
    draft(bare, peers(bare, volumes=["./data#:/app/data", "./conf/#.yaml:/app/node.yaml"], environment={"LOG": "data/log"}))
    bare.say("up")
    assert bare.path("node-2/node.yaml").read_text() == "id: 2"
    shutil.rmtree(bare.path("data1"))
    bare.say("restart", "peer1")
    ask(bare, 1, "put v1")
    assert bare.path("data1/log").read_text() == "v1\n"
    assert "conf/4.yaml does not exist" in bare.say("add", code=1)


def test_a_changed_link_is_replaced_and_the_linked_data_stays(project):
    project.configure(nodes=1, template=["one:data:link"])
    project.say("up")
    project.write("node-1/data/file", "")
    project.configure(template=["two:data:link"])
    project.say("up", "--update")
    assert project.path("node-1/data").resolve() == project.path("two")
    project.configure(template=["none:data"])
    project.say("up", "--update")
    assert project.path("node-1/data").is_dir() and not project.path("node-1/data").is_symlink()
    project.configure(template=["one:data/deep:link"])
    project.say("up", "--update")
    project.say("down")
    assert project.path("one/file").exists()


@pytest.mark.parametrize(
    ("template", "message"),
    [
        (["src"], "expected SOURCE:TARGET"),
        (["src:../out"], "inside the node's folder"),
        (["n:n{{number}}"], "Only SOURCE may contain placeholders"),
        (["n{{number}}:."], "`n1`, which does not exist"),
        (["{{nme}}:data:link"], "nme"),
        (["a:.env:link"], "expected SOURCE:TARGET"),
        (["data:data:link", "words.py:data/"], "and the other creates `data"),
    ],
)
def test_a_wrong_list_is_refused(project, template, message):
    project.configure(template=template)
    assert message in project.say("up", code=4)
    assert not project.path("data").exists()


def test_the_advice_for_a_large_project_works(project):
    project.write("models/huge.bin", "")
    os.truncate(project.path("models/huge.bin"), 300 << 20)
    project.configure(nodes=1, template=[".:."])
    said = project.say("up", code=4)
    assert '"!models"' in said and '"models:models:link"' in said
    project.configure(template=[".:.", "!models", "models:models:link"])
    project.say("up")
    assert project.path("node-1/models/huge.bin").exists()
