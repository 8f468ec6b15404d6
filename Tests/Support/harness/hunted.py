"""A user's directory in which tests hunt in programs/store.py, and the reports that a hunt leaves."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from cluster import SUPERVISOR, SUPPORT
from data_checks import note_data_check

Document = dict[str, Any]

BROKEN, WRONG_USAGE, WRONG_FILE, UNKNOWN = 1, 2, 4, 7
AGAIN = ["hunt", "again", "--times", "1"]


def request(role: str, target: str, *more: str) -> str:
    """Returns a line of hunt.yaml for an HTTP request, with a timeout that suits a busy machine."""
    keys = ", ".join([f'http: "{target}"', "timeout: 15s", *more])
    return f"{role}: {{{keys}}}\n"


ADD = request("write", "PUT /log/{value}")
LOG = ADD + request("read", "GET /log/all")
KEYS = request("write", "PUT /{key}/{value}") + request("read", "GET /{key}/last")
#: The requests with which each promise is checked.
REQUESTS = {
    "acknowledged": LOG,
    "equal": LOG,
    "ordered": LOG,
    "register": KEYS + request("cas", "PUT /{key}/{value}/{from}", "mismatch: [409]"),
    "counter": ADD + request("read", "GET /log/count"),
    "unique": ADD,
}


class Store:
    """A directory with store.py. Its cluster never runs; only the hunt's copies do."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.environment = dict(os.environ)
        shutil.copy(SUPPORT / "programs/store.py", folder)

    def write(self, path: str, text: str) -> None:
        (self.folder / path).parent.mkdir(exist_ok=True)
        (self.folder / path).write_text(text)

    def allow(self, path: Path | str) -> None:
        """Opens a path to the copies. Call this after cluster.yaml is written."""
        config = self.folder / "cluster.yaml"
        text = config.read_text()
        if text.startswith("{"):
            config.write_text(json.dumps(json.loads(text) | {"allow_outside": str(path)}))
        else:
            config.write_text(f"{text}\nallow_outside: {path}\n")

    def runs(self, *modes: str) -> None:
        command = json.dumps([sys.executable, "-S", "../store.py", "{{number}}", "{{list.ports}}", *modes])
        lists = 'lists: {ports: {each: "{{port}}", join: ","}}'
        self.write("cluster.yaml", f"template: none\nmesh: {{links: none}}\nworker: {{command: {command}}}\n{lists}\n")

    def promises(self, keep: str = "acknowledged", requests: str = "", settle: str | None = "20s", more: str = "") -> None:
        """Writes hunt.yaml. A right program needs the long `settle` on a busy machine; a wrong one would wait it out."""
        # A measured `life` would grow with the load of the machine.
        times = "life: 50ms\n" + (f"settle: {settle}\n" if settle else "")
        self.write("hunt.yaml", f"{requests or REQUESTS[keep]}keep: {keep}\n{times}{more}")

    def story(self, *steps: str, nodes: int = 3, number: int = 1) -> None:
        self.write(f"hunt/{number}.story", "\n".join([f"nodes {nodes}", *steps, ""]))

    @contextmanager
    def start(self, *arguments: object) -> Iterator[subprocess.Popen[str]]:
        """Starts a command with both outputs in `stdout`, and kills it if it outlasts the block."""
        command = [str(SUPERVISOR), *map(str, arguments)]
        with subprocess.Popen(
            command, cwd=self.folder, env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, *arguments: object, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command, which has to exit with `code` unless that is None."""
        command = [str(SUPERVISOR), *map(str, arguments)]
        result = subprocess.run(command, cwd=self.folder, env=self.environment, capture_output=True, text=True, check=False)
        if result.returncode == BROKEN and code != BROKEN:
            note_data_check()
        assert code in (None, result.returncode), f"exit code {result.returncode}\n{result.stdout}{result.stderr}"
        return result

    def report(self, *arguments: object, code: int = 0) -> Document:
        report: Document = json.loads(self.run(*arguments, "--json", code=code).stdout)
        return report

    def passes(self, *steps: str, nodes: int = 3) -> list[str]:
        """Runs a story that has to break no promise, and returns the hunt's notes."""
        self.story(*steps, nodes=nodes)
        report = self.report(*AGAIN)
        assert report["verdict"] == "not_broken", report
        notes: list[str] = report["notes"]
        return notes

    def finding(self, *steps: str, nodes: int = 3) -> Document:
        """Runs a story that has to break a promise, and returns its entry in the report.

        Checks that the saved history shows the same breach to `hunt judge`, with the same witnesses.
        """
        self.story(*steps, nodes=nodes)
        report = self.report(*AGAIN, code=BROKEN)
        assert (report["verdict"], report["broken"], report["reasons"]) == ("broken", True, [])
        story: Document = report["stories"][0]
        [judged] = self.report("hunt", "judge", story["history"], code=BROKEN)["histories"]
        assert judged["promise"] == story["promise"] and judged["text"] in story["steps"][-1], (judged, story)
        marked = self.witnesses()
        assert marked and sorted(judged["witnesses"], key=str) == sorted(marked, key=str), (judged, marked)
        return story

    def history(self) -> Document:
        """Returns the newest history of story 1. Each breach under `hunt again` adds one, such as 1.2.json."""
        files = [self.folder / "hunt/1.json", *self.folder.glob("hunt/1.*.json")]
        history: Document = json.loads(max(files, key=lambda file: (len(file.name), file.name[:-5])).read_text())
        return history

    def witnesses(self) -> list[Document]:
        """Returns the calls that the saved history marks, without their marks."""
        history = self.history()
        marked = [call for call in history["calls"] + history["after"] if call.get("witness")]
        return [{name: value for name, value in call.items() if name not in ("witness", "burst")} for call in marked]

    def junit(self, path: str = "result.xml") -> dict[str, tuple[str, str]]:
        """Returns the result and the message of each test case, after checking what Jenkins' junit-10.xsd requires."""
        suite = ElementTree.parse(self.folder / path).getroot()
        assert suite.tag == "testsuite" and suite.get("name")
        for attribute, found in ("tests", "testcase"), ("failures", "*/failure"), ("errors", "*/error"), ("skipped", "*/skipped"):
            assert suite.get(attribute) == str(len(suite.findall(found))), attribute
        return {case.attrib["name"]: (case[0].tag, case[0].attrib["message"]) if len(case) else ("passed", "") for case in suite}
