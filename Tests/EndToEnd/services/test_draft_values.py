"""A drafted node gets the values that `docker-compose config` prints, or a gap names the variable."""

import json
import random
import re
import shutil
import subprocess

import pytest
import yaml

pytestmark = pytest.mark.skipif(shutil.which("docker-compose") is None, reason="no docker-compose here")

#: Each variable is set in some of these places, and used in one of these forms and positions.
SOURCES = ["shell", ".env", "env_file", "Dockerfile", "environment"]
FORMS = ["${N}", "$N", "${N:-default}", "${N-default}"]
POSITIONS = ["argument", "script", "variable", "itself", "list"]

#: Saves its arguments and its variables.
PROGRAM = """\
import json, os, sys, time
json.dump({"arguments": sys.argv[1:], "variables": dict(os.environ)}, open("seen.new", "w"))
os.rename("seen.new", "seen.json")
open("ready", "w").close()
time.sleep(600)
"""


class Case:
    """Three numbered services that use one variable."""

    def __init__(self, seed):
        generator = random.Random(seed)
        self.position = POSITIONS[seed % len(POSITIONS)]
        self.sources = [source for source in SOURCES if generator.random() < 0.4]
        self.use = generator.choice(FORMS).replace("N", "NAME", 1)
        self.shell = {"NAME": "of-shell"} if "shell" in self.sources else {}

    def line(self, source):
        return f"NAME=of-{source}\n" if source in self.sources else ""

    def service(self):
        service = {"build": ".", "env_file": ["app.env"], "command": ["python3", "program.py"]}
        service["environment"] = {"NAME": "of-environment"} if "environment" in self.sources else {}
        if self.position == "argument":
            service["command"].append(f"a:{self.use}")
        elif self.position == "script":
            service["command"] = ["sh", "-c", f"exec python3 program.py a:{self.use}"]
        elif self.position == "list":
            service["environment"]["PEERS"] = ",".join(f"node{number}:{self.use}" for number in (1, 2, 3))
        else:
            service["environment"]["NAME" if self.position == "itself" else "OTHER"] = self.use
        return service

    def write(self, project):
        project.path("cluster.yaml").unlink()
        project.write("program.py", PROGRAM)
        project.write(".env", self.line(".env"))
        project.write("app.env", self.line("env_file"))
        variable = "ENV " + self.line("Dockerfile") if "Dockerfile" in self.sources else ""
        project.write("Dockerfile", f"FROM python\nWORKDIR /app\nCOPY program.py .\n{variable}")
        project.write("compose.yaml", json.dumps({"services": {f"node{number}": self.service() for number in (1, 2, 3)}}))


def view_of_compose(project, case):
    """Returns the arguments and the variables of node1's program."""
    environment = {"PATH": "/usr/bin:/bin"} | case.shell
    command = [shutil.which("docker-compose"), "--file", "compose.yaml", "config"]
    printed = subprocess.run(command, cwd=project.cluster.directory, env=environment, capture_output=True, check=True).stdout
    service = yaml.safe_load(printed)["services"]["node1"]
    return " ".join(service["command"]).partition("program.py")[2].split(), service.get("environment", {})


def compare(project, seed):
    case = Case(seed)
    case.write(project)
    arguments, variables = view_of_compose(project, case)
    gaps = [gap["text"] for gap in json.loads(project.cluster.do("init", "--from", "compose.yaml", "--json"))["gaps"]]
    if any("uses NAME, which the service also sets itself" in gap for gap in gaps):
        assert {"env_file", "Dockerfile", "environment"} & set(case.sources), "only the service's own value can be in the way"
        return
    text = re.sub(r" *todo:\n( +- .*\n)+", "", project.path("cluster.yaml").read_text())
    assert "nodes: 3" in text
    text = text.replace("health: {check: none}", "health: {ready: test -e ready}")
    project.write("cluster.yaml", text + f"base_port: {project.cluster.base_port}\nmesh: {{links: none}}\n")
    project.say("up", **case.shell)
    seen = json.loads(project.path("node-1/seen.json").read_text())
    assert seen["arguments"] == arguments, vars(case)
    assert {name: seen["variables"].get(name) for name in variables} == variables, vars(case)


# In seed 206, both the shell and .env set the variable of a script.
@pytest.mark.parametrize("seed", [*range(20), 206])
@pytest.mark.sampled
def test_a_value_is_that_of_compose_or_a_gap(project, seed):
    compare(project, seed)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(20, 300))
def test_many_more_values(project, seed):
    compare(project, seed)
