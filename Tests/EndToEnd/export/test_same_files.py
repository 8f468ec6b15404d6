"""A node has the same files under `up`, after an update and in each export."""

import ast
import json
import os
import random
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from cluster import SUPERVISOR

ENGINES = "compose", "kubernetes", "systemd"
BYTES = [b"men\xfc", b"caf\xc3\xa9", b"cafe\xcc\x81", b"\xcc\x81accent", b"\xf4\x8f\xbb\xbc", b"two\nlines", b"end\r"]
NAMES = [*map(os.fsdecode, BYTES), "4913", " a b ", "-rf", "it's", "$x", "*", "a:b", "{{x}}", "\\", "文" * 80, "x.template", ".hidden"]


class Node:
    """A cluster of one node, and the volumes of its exports. The project stands for the image and for /opt/mesh."""

    def __init__(self, new_cluster, tmp_path, template):
        settings = {"nodes": 1, "template": template, "worker": {"command": ["sleep", "600"]}, "health": {"check": "none"}}
        settings |= {"restart": {"policy": "never"}, "mesh": {"links": "none"}}
        self.cluster = new_cluster("".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items()))
        self.project = self.cluster.directory
        self.volumes = {engine: tmp_path / engine for engine in ENGINES}
        for volume in self.volumes.values():
            volume.mkdir()
        self.folders = [self.cluster.folder(1), *self.volumes.values()]

    def write(self, **files):
        for name, text in files.items():
            (self.project / name).parent.mkdir(parents=True, exist_ok=True)
            (self.project / name).write_text(text)

    def command(self, engine):
        """Returns the command of the exported node, and the variables that hold the texts of files."""
        text = self.cluster.do("export", engine, *["--image", "app"] * (engine != "systemd"))
        if engine == "systemd":
            words = shlex.split(re.search(r"(?m)^ExecStart=(.*)", text)[1])
            settings = [ast.literal_eval(f'"{line}"') for line in re.findall(r'(?m)^Environment="?(TEMPLATE.*?)"?$', text)]
            variables = dict(setting.replace("%%", "%").split("=", 1) for setting in settings)
        elif engine == "compose":
            service = yaml.safe_load(text)["services"]["node-1"]
            words, variables = service["entrypoint"], {name: value.replace("$$", "$") for name, value in service["environment"].items()}
        else:
            items = {item["kind"]: item for item in yaml.safe_load_all(text)}
            words, variables = items["StatefulSet"]["spec"]["template"]["spec"]["containers"][0]["command"], items["ConfigMap"]["data"]
        script = re.sub(r"cd (/data|/var/lib/private/mesh/node-1)", f"cd {self.volumes[engine]}", words[2].replace("$$", "$"))
        texts = {name: value for name, value in variables.items() if name.startswith("TEMPLATE_FILE")}
        return ["sh", "-c", script.replace("/opt/mesh", str(self.project)), "sh", "env"], texts

    def start(self, engine, image=None, before=()):
        command, variables = self.command(engine)
        variables = variables | {"PATH": f"{SUPERVISOR.parent}:{os.environ['PATH']}", "PORT": str(self.cluster.port(1))}
        result = subprocess.run([*before, *command], cwd=image or self.project, env=variables, capture_output=True, text=True, check=False)
        assert "TEMPLATE_FILE" not in result.stdout
        return result

    def update(self):
        """Returns the files that the node has everywhere."""
        self.cluster.do("up")
        self.cluster.do("restart", "node-1", "--update")
        for engine in ENGINES:
            result = self.start(engine)
            assert result.returncode == 0, result.stderr
            assert files_in(self.volumes[engine]) == files_in(self.cluster.folder(1)), engine
        return files_in(self.cluster.folder(1))


@pytest.fixture
def node(new_cluster, tmp_path):
    return lambda template: Node(new_cluster, tmp_path, template)


def files_in(folder, above=()):
    """Returns the contents and the right to run of each file, and None for each folder. Follows the links that lead anywhere new."""
    found = {}
    for path in folder.iterdir():
        if re.match(r"\.supervisor|\.?node[-.]|cluster.yaml|\.env", path.name) or not path.exists():
            continue
        if path.is_file():
            found[path.name] = path.read_bytes(), os.access(path, os.X_OK)
        elif not any(outer.is_relative_to(path.resolve()) for outer in (*above, folder.resolve())):
            found[path.name] = None
            found |= {f"{path.name}/{name}": file for name, file in files_in(path, (*above, folder.resolve())).items()}
    return found


def remove(path):
    shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink(missing_ok=True)


def edit(root, chance):
    """Creates, changes or deletes something in a project, or puts something of another kind in its place."""
    folders = sorted(Path(folder) for folder, _, _ in os.walk(root))
    folder = chance.choice(folders)
    known = sorted(os.listdir(folder))
    path = folder / (chance.choice(known) if known and chance.random() < 0.3 else chance.choice([*NAMES, "local.db"]))
    remove(path)
    kind = chance.choices(["file", "folder", "link", "nothing"], [6, 3, 2, 1])[0]
    if kind == "file":
        path.write_bytes(chance.randbytes(chance.randrange(20)))
        path.chmod(chance.choice([0o644, 0o755]))
    elif kind == "folder":
        path.mkdir()
    elif kind == "link":
        target = chance.choice(folders) / chance.choice([".", *NAMES])
        path.symlink_to(os.path.relpath(target, folder))


def is_excluded(name):
    return "local.db" in name.split("/") or name.split("/")[:2] == ["src", "4913"]


@pytest.mark.guards_data
@pytest.mark.parametrize("seed", [*range(3), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 60))])
def test_generated_projects(node, seed):
    chance, node = random.Random(seed), node([".:.", "!*.db", "!./src/4913", "none:data"])
    node.write(**{"src/main.py": "", "data/queue/first": "pay 10", "data/queue/local.db": ""})
    for _ in range(3):
        for _ in range(25):
            edit(node.project / "src", chance)
        expected = {name: file for name, file in files_in(node.project).items() if not is_excluded(name)}
        assert node.update() == expected

    files = sorted(name for name, file in expected.items() if file and name.startswith("src/"))
    chance.shuffle(files)
    changed, deleted = files[:2], files[2:4]
    for folder in node.folders:
        for name in changed:
            (folder / name).write_text("mine")
        for name in [*deleted, "data/queue"]:
            remove(folder / name)
    assert not {*deleted, "data/queue"} & set(node.update())
    for _ in range(25):
        edit(node.project / "src", chance)
    found = node.update()
    assert [found[name][0] for name in changed] == [b"mine"] * len(changed) and "data/queue" not in found


def test_a_template_folder_gives_its_plain_files(node):
    node = node("files")
    node.write(**{"files/conf/a.conf": "one", "files/.git/HEAD": "main"})
    assert node.update()["conf/a.conf"][0] == b"one"
    node.write(**{"files/conf/a.conf": "two"})
    assert set(node.update()) == {"conf", "conf/a.conf", ".git", ".git/HEAD"}
    assert (node.volumes["compose"] / "conf/a.conf").read_text() == "two"


def test_a_template_folder_gives_its_files_with_placeholders(node):
    node = node("files")
    node.write(**{"files/conf/a.conf.template": "id = {{number}}\n\t'100%' \"$HOME\" $(id) \\ é\n", "files/run.sh.template": "#!/bin/sh\n"})
    (node.project / "files/run.sh.template").chmod(0o755)
    found = node.update()
    assert found["conf/a.conf"][0].startswith(b"id = 1\n") and found["run.sh"] == (b"#!/bin/sh\n", True)
    for folder in node.folders:
        (folder / "run.sh").write_text("mine")
    node.write(**{"files/conf/a.conf.template": "id = {{number + 1}}", "files/run.sh.template": "new"})
    found = node.update()
    assert (found["conf/a.conf"][0], found["run.sh"][0]) == (b"id = 2", b"mine")


def test_a_copy_that_stands_for_a_mount_replaces_the_files_of_the_image(node):
    node = node([".:.", "prod:conf", "./!bang:."])
    node.write(**{"conf/app.conf": "dev", "prod/app.conf": "prod", "!bang": ""})
    assert node.update()["conf/app.conf"][0] == b"prod"


def test_an_image_has_the_files_at_their_targets(node, tmp_path):
    node = node(["web:.", "!./web/tests", "target/*.jar:app.jar", "conf/*.ini:etc", "only-in-first-stage:.", "*.lock:."])
    node.write(**{"web/web/a.py": "", "target/app-1.jar": "", "conf/a.ini": "", "only-in-first-stage": ""})
    for name in "web/a.py", "tests/t.py", "app.jar", "etc/a.ini", "etc/new.ini", "node_modules/ws.js":
        (tmp_path / "image" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "image" / name).touch()
    assert "only-in-first-stage and *.lock" in node.start("compose", tmp_path / "image").stderr
    found = {name for name, file in files_in(node.volumes["compose"]).items() if file}
    assert found == {"web/a.py", "app.jar", "etc/a.ini", "etc/new.ini", "node_modules/ws.js"}
    assert (node.volumes["compose"] / "node_modules").is_symlink()


@pytest.mark.guards_data
def test_a_volume_of_an_export_of_0_29_gets_new_code_and_keeps_its_data(node):
    node = node([".:.", "none:data"])
    node.write(**{"main.py": "two", "state.json": "two", "data/first": "two"})
    volume = node.volumes["compose"]
    for folder in volume, volume / ".supervisor-given":
        (folder / "data").mkdir(parents=True)
        for name in "main.py", "state.json", "data/first":
            (folder / name).write_text("one")
    (volume / "state.json").write_text("mine")
    (volume / "data/first").unlink()
    assert node.start("compose").returncode == 0
    assert files_in(volume) == {"main.py": (b"two", False), "state.json": (b"mine", False), "data": None}


@pytest.mark.guards_data
@pytest.mark.parametrize("call", ["write", "mkdir", "rename"])
@pytest.mark.skipif(not shutil.which("strace"), reason="strace is not installed")
def test_a_first_start_that_is_killed_is_completed_by_the_next(node, call):
    node = node([".:.", "none:data"])
    node.write(**{"main.py": "code", "lib/a.py": "code", "data/first": "pay 10"})
    calls = {"write": "write", "mkdir": "?mkdir,mkdirat", "rename": "?rename,renameat"}[call]
    command, volume = node.command("compose"), node.volumes["compose"]
    node.command = lambda _: command
    for count in range(1, 100):
        killed = node.start("compose", before=["strace", "-f", "-o", "/dev/null", "-e", f"inject={calls}:signal=KILL:when={count}"])
        node.write(**{"main.py": f"a new image {count}"})
        assert node.start("compose").returncode == 0
        assert files_in(volume) == files_in(node.project)
        if killed.returncode == 0:
            break
        shutil.rmtree(volume)
        volume.mkdir()
    assert 2 < count < 99


def test_what_is_left_out_is_named(node):
    node = node([".:."])
    node.write(**{"notes~": "", ".cache/CACHEDIR.TAG": "", "hunt/main.go": "", "node.log": "", ".git/HEAD": ""})
    os.mkfifo(node.project / "pipe")
    (node.project / "nowhere").symlink_to("missing")
    (node.project / "circle").symlink_to(".")
    for result in node.cluster.run("config"), node.cluster.run("up"), node.start("compose"):
        named = set(re.split(r"[ ,\n]", result.stdout + result.stderr))
        assert named >= {"notes~", ".cache", "hunt", "node.log", "pipe", "nowhere", "circle"} and ".git" not in named
    assert files_in(node.cluster.folder(1)) == {}
