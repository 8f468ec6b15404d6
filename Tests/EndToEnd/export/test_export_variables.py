"""An export refers to `${NAME}`, and the target gives the program the same texts as `up` does."""

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from examples import require

SECRET = 'in the shell 4f9a'
#: The value at the target, with all that could upset a shell or an engine.
SUPPLIED = """a "b' $HOME $(PORT) %h \\ ;*"""
CONFIG = """
nodes: 1
template: none
lists: {peers: {each: "u:${PW}@{{name}}", join: ","}}
health: {ready: [echo, "-p${PW}"]}
hooks: {ready: [login, "--password=${PW}"]}
worker:
  command: [echo, "${PW}", "a ${PW} $${PW}", "${LEVEL:-info}", "${PW:+-p ${PW}}", "${UNSET:-${PW}}", "{{list.peers}}"]
  env: {PW: "${PW}", URL: "pg://app:${PW}@db", LEVEL: fixed, MODE: "${MODE:-fast}"}
"""
WORDS = [SUPPLIED, f"a {SUPPLIED} ${{PW}}", "info", f"-p {SUPPLIED}", SUPPLIED, f"u:{SUPPLIED}@node-1"]
VARIABLES = {"PW": SUPPLIED, "URL": f"pg://app:{SUPPLIED}@db", "LEVEL": "fixed", "MODE": "fast"}


@pytest.fixture
def export(new_cluster, monkeypatch):
    monkeypatch.setenv("PW", SECRET)
    monkeypatch.setenv("MODE", SECRET)

    def export(engine, config=CONFIG):
        result = new_cluster(config, base_port=4000).run("export", engine, *["--image", "shop"] * (engine != "systemd"))
        assert result.returncode == 0, result.stderr
        assert SECRET not in result.stdout + result.stderr
        assert not re.search("[\U000f0000-\U000fffff]", result.stdout + result.stderr), "no mark is left"
        return result

    return export


def output(command, variables, **options):
    environment = {"PATH": "/usr/local/bin:/usr/bin:/bin", **variables}
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=True, **options).stdout


@pytest.mark.parametrize("engine", ["kubernetes", "compose", "systemd"])
def test_the_notes_name_the_variables_and_the_values_do_not_matter(export, engine, monkeypatch):
    result = export(engine)
    assert "LEVEL (optional), MODE (optional) and PW: the output refers to each variable" in result.stderr
    assert 'login --password="${PW}"' in result.stderr and "contains its value" not in result.stderr
    monkeypatch.setenv("PW", "another")
    monkeypatch.delenv("MODE")
    assert export(engine).stdout == result.stdout


def test_compose_fills_them_in(export, tmp_path):
    require("docker-compose")
    (tmp_path / "compose.yaml").write_text(export("compose").stdout)
    command = ["docker-compose", "--file", tmp_path / "compose.yaml", "config"]
    node = yaml.safe_load(output(command, {"PW": SUPPLIED}).replace("$$", "$"))["services"]["node-1"]
    assert node["entrypoint"] == ["echo", *WORDS] and VARIABLES.items() <= node["environment"].items()
    assert node["healthcheck"]["test"] == ["CMD", "echo", f"-p{SUPPLIED}"]
    with pytest.raises(subprocess.CalledProcessError):
        output(command, {})


@pytest.mark.parametrize("level", [None, "debug"])
def test_kubernetes_fills_them_in(export, tmp_path, level):
    text = export("kubernetes").stdout
    objects = {item["kind"]: item for item in yaml.safe_load_all(text)}
    container = objects["StatefulSet"]["spec"]["template"]["spec"]["containers"][0]
    secret, variables = {"PW": SUPPLIED, "LEVEL": level}, dict(objects["ConfigMap"]["data"])

    def expanded(text):
        return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables[found[1]] if found[1] else "$", text)

    for entry in container["env"]:
        if key := entry.get("valueFrom", {}).get("secretKeyRef"):
            assert key["name"] == "mesh-variables" and key.get("optional", False) == (key["key"] != "PW")
            variables |= {entry["name"]: secret[key["key"]]} if secret.get(key["key"]) else {}
        else:
            variables[entry["name"]] = expanded(entry.get("value", "1"))
    assert len({entry["name"] for entry in container["env"]}) == len(container["env"])
    assert [expanded(word) for word in container["command"][1:]] == [*WORDS[:2], level or "info", *WORDS[3:]]
    assert VARIABLES.items() <= variables.items()
    *shell, script = container["readinessProbe"]["exec"]["command"]
    assert output([*shell, script.replace("$$", "$")], variables) == f"-p{SUPPLIED}\n"
    assert "kubectl create secret generic mesh-variables --from-env-file variables.env" in text
    pytest.importorskip("kubernetes_validate")
    (tmp_path / "mesh.yaml").write_text(text)
    output([Path(sys.executable).parent / "kubernetes-validate", "--strict", tmp_path / "mesh.yaml"], {})


def test_systemd_fills_them_in(export, tmp_path):
    show = [sys.executable, "-c", "import json, os, sys; print(json.dumps([sys.argv[1:], dict(os.environ)]))"]
    text = export("systemd", CONFIG.replace("command: [echo", f"command: {json.dumps(show)[:-1]}")).stdout
    assert "EnvironmentFile=/etc/mesh/variables.env" in text and "install -D --mode 600 variables.env" in text

    def words(key):
        return [shlex.split(line.replace("$$", "$").replace("%%", "%")) for line in re.findall(f"(?m)^{key}=(.*)", text)]

    given = dict(entry.split("=", 1) for [entry] in words("Environment"))
    arguments, variables = json.loads(output(words("ExecStart")[0], given | {"PW": SUPPLIED}))
    assert arguments == WORDS and VARIABLES.items() <= variables.items()
    output(words("ExecStartPre")[0], {"PW": SUPPLIED})
    with pytest.raises(subprocess.CalledProcessError):
        output(words("ExecStartPre")[0], given)
    require("systemd-analyze")
    for name, unit in re.findall(r"(?ms)^# (mesh-[\w.-]+)\n(.*?)(?=^# mesh-|\Z)", text):
        (tmp_path / name).write_text(unit)
    assert output(["systemd-analyze", "verify", tmp_path / "mesh-node-1.service"], {}) == ""
