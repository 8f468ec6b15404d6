"""Hunts in real servers with known anomalies, and in programs with planted bugs."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import PIPE, STDOUT
from typing import Any

from cluster import REPOSITORY, SUPERVISOR, SUPPORT

REAL_BUGS = REPOSITORY / "Examples/RealBugs"
#: The programs that have a bug of membership and one of mixed versions.
CHANGING = {
    "standby": SUPPORT / "programs/standby",
    "counter": SUPPORT / "programs/counter",
    "gossip": REPOSITORY / "Examples/Churn",
}

#: What Debian lacks, or has only with the cure. Tests/Soak/real-bugs --help says how to install it.
INSTALLED = {
    name: str(REPOSITORY / ".build" / path)
    for name, path in (
        ("OLD_ETCD", "etcd-3.4.16/bin/etcd"),
        ("ETCD_3_5_1", "etcd-3.5.1/etcd"),
        ("CONSUL", "consul/bin/consul"),
        ("REDIS_8_8", "redis-8.8.0/bin/redis-server"),
        ("PYSYNCOBJ", "findings/bin/python3"),
        ("ROCKSDICT", "findings/bin/python3"),
    )
}


@dataclass
class Timeline:
    """What a hunt has printed, and when. Times are in seconds, and None for what has not happened."""

    #: From the start of the command.
    breach: float | None = None
    #: These count from the breach.
    story: float | None = None
    counted: float | None = None
    end: float | None = None
    faults: int = 0
    writes: int = 0
    #: The numbered sentences of the latest story, without the last, which tells the breach.
    steps: int = 0
    breaches: int = 0
    lives: int = 0
    #: The strategies that have led to the breach, and from there to the story.
    found_by: list[str] = field(default_factory=list)
    shrunk_by: list[str] = field(default_factory=list)
    output: str = ""

    def read(self, line: str, now: float) -> None:
        self.output += f"{now:5.1f} {line}"
        if line.startswith(("✗", "withdrawn")):
            self.breach = now if line.startswith("✗") else None
            self.story = self.counted = None
        elif self.breach is None:
            return
        elif line.startswith("found by:"):
            self.found_by = line.split()[2:]
        elif line.startswith("shrunk by:"):
            self.shrunk_by = line.split()[2:]
        elif match := re.match(r"  (?:a better story: )?\d+ faults? → (\d+), \d+ (?:write|transaction)s? → (\d+)", line):
            self.story = self.story or now - self.breach
            self.faults, self.writes = map(int, match.groups())
        elif match := re.match(r" +(\d+)  \S", line):
            self.steps = int(match[1]) - 1
        elif match := re.match(r"  breaks it (\d+) of (\d+)", line):
            self.counted = now - self.breach
            self.breaches, self.lives = map(int, match.groups())

    @property
    def is_reliable(self) -> bool:
        return self.counted is not None and self.lives > 1 and self.breaches >= 0.8 * self.lives

    def __str__(self) -> str:
        times = {"breach": self.breach, "story": self.story, "counted": self.counted, "end": self.end}
        text = ", ".join(f"{name} {seconds:.0f} s" for name, seconds in times.items() if seconds is not None)
        story = f"; {self.faults} faults, {self.writes} writes, {self.breaches} of {self.lives}" if self.counted else ""
        return (text + story) or "not found"


@dataclass(frozen=True)
class Server:
    name: str
    #: The programs and files that have to be installed.
    needs: tuple[str, ...] = ()
    #: The text in its YAML files that causes the anomaly, and the one that cures it; None if nothing does.
    cure: tuple[str, str] | None = None
    #: Its folder, unless that is in Examples/RealBugs.
    source: Path | None = None
    #: The value of BUG that plants the bug.
    bug: str = ""
    build: str = ""
    #: How long a hunt may take to find the anomaly.
    search_seconds: int = 60
    #: Further options for each hunt, also of the cure.
    options: tuple[str, ...] = ()
    #: How much later the short story and the end may come, because the anomaly needs a burst.
    burst_seconds: int = 0
    #: False if only one crash in many shows the anomaly, so that no short story repeats it.
    repeats: bool = True
    #: Further variables for cluster.yaml.
    variables: tuple[tuple[str, str], ...] = ()

    def missing(self) -> list[str]:
        return [need for need in self.needs if not (shutil.which(need) or Path(need).is_file())]

    @contextmanager
    def started(self, options: list[str], is_cured: bool = False, without: str = "") -> Iterator[subprocess.Popen[str]]:
        with tempfile.TemporaryDirectory() as root:
            folder = Path(shutil.copytree(self.source or REAL_BUGS / self.name, Path(root, self.name)))
            if is_cured and self.cure:
                for file in folder.glob("*.yaml"):
                    file.write_text(file.read_text().replace(*self.cure))
            if self.build:
                subprocess.run(self.build.split(), cwd=folder, check=True)
            variables = os.environ | INSTALLED | dict(self.variables)
            variables |= {"BUG": "" if is_cured else self.bug, "SUPERVISOR_HUNT_WITHOUT": without}
            errors = PIPE if "--json" in options else STDOUT
            command = [str(SUPERVISOR), "hunt", *self.options, *options]
            with subprocess.Popen(command, cwd=folder, env=variables, stdout=PIPE, stderr=errors, text=True) as process:
                yield process

    def hunt_cure(self, seed: int, seconds: int, *options: str) -> dict[str, Any]:
        """Returns the report of one hunt in the cured program."""
        with self.started(["--json", "--seed", str(seed), "--seconds", str(seconds), *options], is_cured=True) as process:
            output, errors = process.communicate()
        if not output:
            raise RuntimeError(f"{self.name}: the hunt exited with {process.returncode}\n{errors}")
        report: dict[str, Any] = json.loads(output)
        return report

    def hunt(self, seed: int, until: str = "end", without: str = "") -> Timeline:
        """Hunts until a time of the timeline is known, without the strategies that are named."""
        timeline = Timeline()
        is_interrupted = False
        with self.started(["--seed", str(seed), "--seconds", str(self.search_seconds)], without=without) as process:
            start = time.monotonic()
            for line in process.stdout or []:
                timeline.read(line, time.monotonic() - start)
                if getattr(timeline, until) is not None and not is_interrupted:
                    is_interrupted = True
                    process.send_signal(signal.SIGINT)
        # A hunt that is interrupted while it waits for a slow recovery has not confirmed its finding.
        is_unconfirmed = is_interrupted and "so they may only be slow" in timeline.output
        if process.returncode not in ((0, 7) if timeline.breach is None else (130, -signal.SIGINT) if is_unconfirmed else (1,)):
            raise RuntimeError(f"{self.name}: the hunt exited with {process.returncode}\n{timeline.output}")
        if timeline.breach is not None and not is_interrupted:
            timeline.end = time.monotonic() - start - timeline.breach
        return timeline


SERVERS = [
    Server("beanstalkd-clock", ("beanstalkd",), ("[usual, power]", "[kill, power]"), search_seconds=120),
    Server("consul-stale", (INSTALLED["CONSUL"],), ("&stale", "&consistent")),
    Server("etcd-serializable", ("etcd", "curl"), ('"serializable":true', '"serializable":false')),
    Server("etcd-single-node", ("etcd", "curl", INSTALLED["OLD_ETCD"]), ("${OLD_ETCD:-etcd}", "etcd")),
    Server(
        "mariadb-isolation",
        ("/usr/sbin/mariadbd", "/usr/lib/python3/dist-packages/pymysql/__init__.py"),
        ('"repeatable read"]', "serializable]"),
        source=REPOSITORY / "Examples/MariaDB",
    ),
    Server("nats-jetstream", ("nats-server",), search_seconds=300, burst_seconds=300),
    Server("redis-everysec", ("redis-server", "redis-cli"), ("appendfsync, everysec", "appendfsync, always")),
    Server("redis-migration", (INSTALLED["REDIS_8_8"], "redis-cli"), search_seconds=300, burst_seconds=300),
    Server("redis-sentinel", ("redis-server", "redis-cli", "redis-sentinel")),
    Server("rocksdict-config", (INSTALLED["ROCKSDICT"],), search_seconds=300),
    Server(
        "zookeeper-stale-read",
        ("java", "/usr/share/java/zookeeper.jar"),
        ("localSessionsEnabled=true", "localSessionsEnabled=false"),
    ),
    *(
        Server(
            f"pysyncobj-{faults}",
            (INSTALLED["PYSYNCOBJ"],),
            source=REAL_BUGS / "pysyncobj",
            search_seconds=300,
            options=("--faults", faults),
            burst_seconds=300,
        )
        for faults in ("cut", "kill")
    ),
    Server("hashicorp-raft", ("go", "/usr/share/gocode/src/github.com/hashicorp/raft-boltdb/bolt_store.go"), search_seconds=300),
    Server("etcd-skipped-entry", (INSTALLED["ETCD_3_5_1"],), ("${ETCD_3_5_1:-etcd}", "etcd"), search_seconds=1200, repeats=False),
]
CHURN = ("--faults", "usual,join,leave,wipe")
FROM_OLD_PERL = ("--from", "perl ../node.pl --old")
PLANTED = [
    Server("backup", source=REPOSITORY / "Examples/backup"),
    Server("swim", source=REPOSITORY / "Examples/swim"),
    Server("commit", ("perl",), source=SUPPORT / "programs/commit", bug="1"),
    Server("register", ("cc",), source=SUPPORT / "programs/register", bug="1", build="cc -pthread -o node node.c"),
    *(
        Server(bug, source=SUPPORT / "programs/raft", bug=bug, search_seconds=120)
        for bug in ("forgets-vote", "counts-retries", "votes-twice")
    ),
    *(
        Server(bug, (language,), source=CHANGING[folder], bug=bug, search_seconds=90, options=options)
        for folder, language, bug, options in (
            ("standby", "python3", "snapshot-gap", CHURN),
            ("counter", "perl", "fences-all", CHURN),
            ("gossip", "perl", "keeps-cursor", CHURN),
            ("gossip", "perl", "renames-field", FROM_OLD_PERL),
            ("standby", "python3", "drops-tail", ("--from", "python3 -S ../node.py --old")),
            ("counter", "perl", "no-way-back", (*FROM_OLD_PERL, "--faults", "usual,downgrade")),
        )
    ),
    *(
        Server(bug, source=SUPPORT / "programs/journal", bug=bug, search_seconds=90, burst_seconds=60)
        for bug in ("drops-one", "clears-first")
    ),
]
#: These have no known anomaly, and have to pass.
CONTROLS = [
    *(
        Server(engine, needs, source=SUPPORT / "programs/embedded", variables=(("ENGINE", engine),))
        for engine, needs in (("sqlite", ()), ("sqlite-wal", ()), ("lmdb", ("/usr/lib/python3/dist-packages/lmdb/__init__.py",)))
    ),
    Server("etcd-churn", ("etcd", "etcdctl"), source=REPOSITORY / "Examples/etcd", options=("--faults", "usual,join,leave")),
    *(
        Server(name, (old,), source=source, options=("--from", old, "--faults", "usual,downgrade"))
        for name, source, old in (
            ("etcd-upgrade", REPOSITORY / "Examples/etcd", INSTALLED["OLD_ETCD"]),
            ("built-in-upgrade", SUPPORT / "programs/built-in", str(REPOSITORY / ".build/earlier/node-worker")),
        )
    ),
]
PROGRAMS = {program.name: program for program in SERVERS + PLANTED}


def program(word: str) -> Server:
    """Returns the program with this name, or the one in FOLDER or FOLDER:BUG."""
    for server in SERVERS + PLANTED + CONTROLS:
        if server.name == word:
            return server
    folder, _, bug = word.partition(":")
    if not Path(folder).is_dir():
        raise ValueError(word)
    return Server(Path(folder).name, source=Path(folder), bug=bug)
