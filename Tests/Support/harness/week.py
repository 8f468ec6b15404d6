"""Plays a user's week on a store, three jobs and two servers, and checks after each step that it has cost no data.

The model knows only what the user knows: their files, what they have typed, what the supervisor has printed, and a
journal that their programs write.

The migration has `job: always`, and the jobs that overwrite the store have `job: once`. The user also restores backups,
loses folders, takes the store out of the file for a while, uses `up --watch`, and undoes deletions. Rows may move into the
bin, but only `down --volumes` and the user's own `rm` may erase them.
"""

from __future__ import annotations

import json
import os
import random
import re
import shutil
import signal
import subprocess
from pathlib import Path

from cluster import Cluster
from edited import shell
from eventually import eventually
from processes import command_line, kill
from sudden_death import killed_at_rename

#: Each program notes its start: what it runs, which store it finds, and whether that store is serving.
PRELUDE = """\
note() {
    grep -q ^sleep "/proc/$(cat "$OUT/store/.pid")/cmdline" && store=up || store=down
    echo "$1 KIND $NODE_ID VERSION,$WORD,$COLOUR $(cat "$OUT/store/.id" || echo none) $store" >> "$OUT/journal"
} 2> /dev/null
"""
JOB = 'note begins\nwhile [ -d "$OUT/hold-KIND" ]; do sleep 0.02; done\n%s\nnote ends\n'
OVERWRITE = '[ $store = down ] || true > "$OUT/store/rows"'
PROGRAMS = {
    "db": """\
exec 9> .lock; flock -n 9 || note twice
[ -e rows ] || { true > rows; echo $$ > .id; }
echo $$ > .pid; ln -sfn "$PWD" "$OUT/store"
note begins; sleep 0.05; exec sleep 600
""",
    "migrate": JOB % "",
    "seed": JOB % OVERWRITE,
    "refill": JOB % OVERWRITE,
    "web": "note begins; exec sleep 600\n",
    "extra": "note begins; exec sleep 600\n",
}
JOBS = {"migrate", "seed", "refill"}
JOB_KINDS = {"migrate": "always", "seed": "once", "refill": "once"}
AFTER = {"migrate": "db", "seed": "migrate", "refill": "db", "web": "seed"}
VERBS = (
    "up|up|up|up --update|up --update|up --update|down|down --keep|down --volumes|down --remove-orphans|add {web}|"
    "add {refill}|stop {node}|stop all|start {node}|start all|restart {node}|restart {node} --update|restart all|"
    "kill {node}|pause {node}|resume all|remove {node}|remove {node} --keep|remove {node} --force|run -- true|add {refill}"
).split("|")
EDITS = "comment value code command rename rename order role branch directory path sources page".split()
MAX_ADVICE_DEPTH = 3
#: The seed may have been renamed, for example to seed_14.
HELD_BACK = "not running the job `seed"
BIN = ".supervisor/bin/*/node-*"


class Week:
    def __init__(self, cluster: Cluster, seed: int, is_marked: bool) -> None:
        self.cluster, self.chance, self.is_marked = cluster, random.Random(seed), is_marked
        self.top, self.out = cluster.directory, cluster.directory.parent / "out"
        (self.out / "bin").mkdir(parents=True)
        shutil.copy("/bin/sh", self.out / "bin/sh")
        (self.out / "journal").touch()
        self.variables = shell() | {"OUT": str(self.out)}
        self.names = {kind: kind for kind in PROGRAMS}
        self.kinds = ["db", "migrate", "seed", "refill", "web"]
        self.versions, self.words = dict.fromkeys(PROGRAMS, 0), dict.fromkeys(PROGRAMS, 0)
        self.keys: dict[str, dict[str, object]] = {kind: {} for kind in PROGRAMS}
        self.colour = self.comment = self.lines_read = 0
        self.story: list[str] = []
        #: The rows that have to exist, by the id of their store.
        self.rows: dict[str, list[str]] = {}
        #: The code that each node has last started with.
        self.code: dict[str, str] = {}
        self.requested: set[str] = set()
        self.may_start_empty = True
        #: Whether the next `up` creates the cluster.
        self.is_new = True
        self.store = ""
        #: The stores that have had their seed, or of which the supervisor has said that it does not seed them.
        self.seeded: set[str] = set()
        #: The store of the latest backup, the folder that it came from, and its rows.
        self.backup: tuple[str, Path, list[str]] | None = None

    def play(self, steps: int) -> None:
        self.save()
        self.type("up")
        weights = {self.edit: 9, self.command: 9, self.crash: 2, self.save_during_job: 1}
        weights |= {self.back_up_or_restore: 3, self.delete_folder: 2, self.work_without_store: 1, self.watch: 1}
        weights |= {self.undelete: 2, self.regret_deletion: 3}
        for _ in range(steps):
            self.chance.choices(list(weights), list(weights.values()))[0]()
        self.type("up --update")

    def require(self, holds: object, promise: str) -> None:
        assert holds, "\n".join([promise, *self.story])

    # What the user does

    def write(self, name: str, text: str) -> None:
        if not (self.top / name).exists() or (self.top / name).read_text() != text:
            (self.top / name).write_text(text)

    def save(self) -> None:
        roles = {}
        for kind in self.kinds:
            self.write(f"{kind}.sh", (PRELUDE + PROGRAMS[kind]).replace("KIND", kind).replace("VERSION", str(self.versions[kind])))
            role = {"command": ["env", f"WORD={self.words[kind]}", "sh", f"../{kind}.sh"], "env_file": ".env"}
            role |= {"job": JOB_KINDS[kind]} if kind in JOBS else {"health": {"check": "none"}}
            role |= {"nodes": {"web": 2, "refill": 0}.get(kind, 1)} | self.keys[kind]
            if AFTER.get(kind) in self.kinds:
                role["after"] = [self.names[AFTER[kind]]]
            if kind == "db":
                role["health"] = {"ready": 'until grep -qs ^sleep "/proc/$(cat .pid)/cmdline"; do sleep 0.01; done'}
                role |= {"keep_data": True} if self.is_marked else {}
            roles[self.names[kind]] = role
        common = {"base_port": self.cluster.base_port, "template": "none", "mesh": {"links": "none"}, "allow_outside": str(self.out)}
        self.write("cluster.yaml", f"# {self.comment}\n{json.dumps(common | {'roles': roles})}")
        self.write(".env", f"# {self.comment}\nCOLOUR={self.colour}\n")

    def edit(self, choices: list[str] = EDITS) -> None:
        serial, kind = len(self.story), self.chance.choice([*self.kinds, "db"])
        what = self.chance.choice(choices)
        self.story.append(f"edit: {what} ({kind})")
        match what:
            case "comment":
                self.comment = serial
            case "value":
                self.colour = serial
            case "code":
                self.versions[kind] = serial
            case "command":
                self.words[kind] = serial
            case "rename":
                self.names[kind] = f"{kind}_{serial}"
            case "order":
                self.chance.shuffle(self.kinds)
            case "role":
                self.kinds = [one for one in self.kinds if one != "extra"] + ["extra"] * ("extra" not in self.kinds)
            case "branch":
                kinds, self.kinds = self.kinds, ["web"]
                self.save()
                self.command()
                self.kinds = kinds
                self.story.append("edit: back from the branch")
            case "directory":
                (self.top / f"data{serial}").mkdir()
                self.keys["db"]["directory"] = f"data{serial}"
            case "path":
                self.variables["PATH"] = self.chance.choice(["", f"{self.out}/bin:"]) + os.environ["PATH"]
            case "sources":
                self.keys[kind]["sources"] = [f"{kind}.sh"]
            case "page":
                (self.top / "page.html").write_text(str(serial))
        self.save()

    def command(self) -> None:
        self.type(self.chance.choice(VERBS).format(node=self.chance.randint(1, 5), **self.names))

    def regret_deletion(self) -> None:
        self.type(self.chance.choice(["down", f"remove {self.names['db']} --force"]))
        if self.chance.random() < 0.7:
            self.type("up")
        self.undelete()

    def undelete(self) -> None:
        entries = json.loads(self.cluster.do("undelete", "--list", "--json"))["entries"]
        if not entries:
            return
        entry = self.chance.choice([entries[0], *entries])
        returning = {file.read_text().strip() for file in Path(entry["path"]).glob("*/.id")}
        verb = "undelete" if entry is entries[0] else f"undelete {entry['number']}"
        daemon = json.loads(self.cluster.run("status", "--json").stdout or "{}").get("supervisor")
        self.may_start_empty = True
        if daemon and self.chance.random() < 0.5:
            count = self.chance.randint(1, 14)
            self.story.append(f"kill -9 of the daemon at rename {count}")
            with killed_at_rename(daemon["pid"], count):
                self.run(verb)
            self.requested.add("migrate")
            self.type("up")
            self.require(returning <= set(self.stores()) or returning <= set(self.stores(BIN)), "a store is half restored")
        elif self.run(verb)[0] == 0:
            self.require(returning <= set(self.stores()), "the store has not come back")
        self.check("undelete")
        # The node that has given way may have been the store.
        self.may_start_empty = True

    def crash(self) -> None:
        victims = self.cluster.processes()
        if victims and self.chance.random() < 0.5:
            victims = [self.chance.choice(victims)]
        self.story.append(f"kill -9 of {len(victims)} processes")
        subprocess.run(["kill", "-STOP", *map(str, victims)], capture_output=True, check=False)
        kill(victims)
        eventually(lambda: not set(victims) & set(self.cluster.processes()), "the killed processes have exited")
        self.check("kill")

    def save_during_job(self) -> None:
        if self.type("up --update") != 0 or any(node["state"] == "paused" for node in self.nodes()):
            return
        (self.out / "hold-migrate").mkdir()
        for kind in "migrate", self.chance.choice(["migrate", "db"]):
            self.versions[kind] = len(self.story)
            self.story.append(f"edit: code ({kind}), while migrate cannot finish")
            self.save()
            self.run("up --update --no-wait")
            eventually(lambda: any(line[:2] == ["begins", "migrate"] for line in self.journal()), "the migration runs")
        (self.out / "hold-migrate").rmdir()
        self.run("up --update")
        self.check("up")

    def stop_everything(self) -> None:
        self.run("down --keep")
        eventually(lambda: not self.cluster.processes(), "the daemon has exited")
        self.check("down")

    def back_up_or_restore(self) -> None:
        self.stop_everything()
        saved = self.out / "backup"
        if self.backup is None:
            if self.store in self.seeded and self.store in self.stores():
                self.story.append("back up the store")
                shutil.copytree(self.stores()[self.store], saved)
                self.backup = (self.store, self.stores()[self.store], list(self.rows.get(self.store, [])))
            return
        store, folder, rows = self.backup
        self.backup = None
        if folder.name.startswith("node-") != ("directory" not in self.keys["db"]):
            return shutil.rmtree(saved)
        self.story.append("delete the whole cluster, and restore the backup")
        self.run("down --volumes")
        eventually(lambda: not self.cluster.processes(), "the daemon has exited")
        for old in [*self.top.glob("node-*"), *self.stores().values()]:
            shutil.rmtree(old, ignore_errors=True)
        target = self.top / str(self.keys["db"].get("directory", folder.name))
        shutil.rmtree(target, ignore_errors=True)
        saved.rename(target)
        self.store, self.rows, self.may_start_empty, self.is_new = store, {store: rows}, False, True
        # A folder records the name that its role had, so after a rename it would come back as the node of a deleted role.
        if recorded := re.search(r"^role (\S+)", "".join(file.read_text() for file in target.glob(".supervisor-id")), re.MULTILINE):
            self.names["db"] = recorded[1]
        self.save()
        self.type("up --recover" if recorded else "up")

    def delete_folder(self) -> None:
        self.stop_everything()
        folders = {kind: self.top / f"node-{number}" for number, kind in self.folders().items()}
        victim = self.chance.choice([*folders, "state"])
        self.story.append(f"delete the folder of {victim}")
        shutil.rmtree(folders.get(victim, self.top / ".supervisor"), ignore_errors=True)
        self.forget_erased_rows()
        self.may_start_empty |= victim == "db"
        self.is_new |= victim == "state" and not folders
        if victim == "state":
            # Without the state, the supervisor cannot notice a rename or a new `directory`, so the user takes these back.
            self.keys["db"].pop("directory", None)
            if (place := self.stores().get(self.store)) and not place.name.startswith("node-"):
                self.keys["db"]["directory"] = place.name
            for kind, folder in folders.items():
                self.names[kind] = (folder / ".supervisor-id").read_text().split()[-2]
            self.save()
        self.type("up --recover" if victim == "state" else "up")

    def work_without_store(self) -> None:
        kinds, self.kinds = self.kinds, [kind for kind in self.kinds if kind != "db"]
        self.story.append("edit: take the store out of the file")
        self.save()
        for _ in range(3):
            self.type(self.chance.choice(["up", "up --update", "down", "restart all"]))
        self.kinds = kinds
        self.story.append("edit: put the store back")
        self.save()

    def watch(self) -> None:
        if self.type("up --update") != 0 or any(node["state"] == "paused" for node in self.nodes()):
            return
        output = self.out / "watch.log"
        self.story.append("$ supervisor up --watch")
        with output.open("w") as file:
            watch = subprocess.Popen(self.cluster.command("up", "--watch"), env=self.variables, stdout=file, stderr=file)
        try:
            eventually(lambda: "Ctrl-C" in output.read_text() and ["ends", "migrate"] in [line[:2] for line in self.journal()], "the watch runs")
            self.check("up")
            for _ in range(2):
                self.edit(["comment", "value", "code", "command", "sources", "page"])
                self.versions["web"] = len(self.story)
                self.save()
                code = f"{self.versions['web']},{self.words['web']},{self.colour}"
                eventually(lambda code=code: any(line[1] == "web" and line[3] == code for line in self.journal()), "web has the save")
                self.require(["ends", "migrate"] in [line[:2] for line in self.journal()], "web restarts without its migration")
                self.check("watch")
        finally:
            watch.send_signal(signal.SIGINT)
            watch.wait()
            self.story.append(output.read_text())
        eventually(lambda: not self.cluster.processes(), "the daemon has exited")
        self.check("watch")

    def run(self, verb: str) -> tuple[int, str]:
        # The programs of a copy get a journal of their own.
        variables = self.variables | ({"OUT": str(self.out / "bin")} if verb.startswith("run") else {})
        result = subprocess.run(self.cluster.command(*verb.split()), env=variables, capture_output=True, text=True, check=False)
        self.story.append(f"$ supervisor {verb}\n{result.stderr}(exit {result.returncode})")
        return result.returncode, result.stderr

    def type(self, verb: str, advice: str | None = None, depth: int = 0) -> int:
        """Types a verb. If it is advice, the user accepts only the consequences that its line names."""
        name, *words = verb.split()
        chosen = {kind for number, kind in self.folders().items() if {"all", number, f"node-{number}"} & set(words)}
        chosen |= {re.split("[_-]", word)[0] for word in words} & set(PROGRAMS)
        if name in ("start", "restart", "add") and verb != "start all":
            chosen = chosen - ({"refill", "seed"} if "all" in words else set()) | {word.split("_")[0] for word in words}
            self.requested |= {job for job in chosen & JOBS if advice is None or re.search(f"runs the job.*{job}", advice)}
        was_new, known_stores = self.is_new, set(self.stores())
        code, said = self.run(verb)
        is_allowed = not self.is_marked or "--volumes" in words or "--force" in words
        if code == 0 and name in ("down", "remove") and "--keep" not in words and (advice is None or "data" in advice):
            self.may_start_empty |= (name == "down" or "db" in chosen) and (is_allowed or not self.rows)
            if "--volumes" in words:
                self.forget_erased_rows()
                self.is_new = True
        self.may_start_empty |= name == "undelete"
        self.may_start_empty |= name == "remove" and "--keep" in words and "db" in chosen
        ended = self.check("update" if name != "up" and "--update" in words else name)
        # The supervisor knows a store by its node's folder, also if the role has got another `directory` meanwhile.
        if re.search(r"db\S* starts with the data that was kept", said) and "directory" in self.keys["db"]:
            self.seeded.add(self.store)
        if name == "up" and code == 0 and "seed" in self.kinds and "db" in self.kinds:
            self.check_work_of_up(ended, said, needs_seed=was_new and self.store not in known_stores)
        if HELD_BACK in said:
            self.seeded.add(self.store)
        if depth < MAX_ADVICE_DEPTH:
            self.follow_advice(verb, said, depth + 1)
        return code

    def forget_erased_rows(self) -> None:
        self.rows = {store: rows for store, rows in self.rows.items() if store in self.stores() | self.stores(BIN)}

    def follow_advice(self, verb: str, said: str, depth: int) -> None:
        """Follows one line of advice, because the lines of a message are often alternatives."""
        if "leave it out" in said and "--keep" not in said:
            self.type(verb.split()[0], said, depth)
        lines = [line for line in said.splitlines() if re.search(r": supervisor [a-z]", line) and "Usage" not in line]
        # Most deletions are meant.
        lines = [line for line in lines if not line.endswith(": supervisor undelete") or self.chance.random() < 0.2]
        if not lines:
            return
        line = self.chance.choice(lines)
        for command in re.findall(r"supervisor ([^;&]+)", line[line.index(": supervisor ") :]):
            position = len(self.story)
            code = self.type(command.strip(), line, depth)
            # Advice may uncover the next problem, which then needs advice of its own.
            answer = self.story[position]
            self.require(code == 0 or code != 2 and ": supervisor " in answer, "advice was refused")
            self.require(line not in answer, "advice has not ended the complaint")
        if "move the files" in line and self.store in self.stores():
            target = self.top / str(self.keys["db"]["directory"])
            source = self.stores()[self.store]
            for name in "rows", ".id":
                (source / name).rename(target / name)
            self.type("up --update", line, depth)

    # What the user sees

    def nodes(self) -> list[dict]:
        return json.loads(self.cluster.run("status", "--json").stdout or "{}").get("nodes", [])

    def folders(self) -> dict[str, str]:
        """The kind of program in each node's folder, by the node's number."""
        state = self.top / ".supervisor/state.json"
        nodes = json.loads(state.read_text())["nodes"] if state.exists() else []
        return {str(node["number"]): node["role"].split("_")[0] for node in nodes}

    def stores(self, folders: str = "*") -> dict[str, Path]:
        return {file.read_text().strip(): file.parent for file in self.top.glob(f"{folders}/.id")}

    def journal(self) -> list[list[str]]:
        return [line.split() for line in (self.out / "journal").read_text().splitlines()[self.lines_read :]]

    def settled_nodes(self) -> list[dict]:
        """Waits until each server sleeps and each job has ended, unless it waits for another node."""
        nodes: list[dict] = []

        def is_settled(node: dict) -> bool:
            if node["state"] == "ready":
                return command_line(node["pid"])[:1] == ["sleep"]
            return node["state"] not in ("starting", "stopping", "backoff") or bool(node.get("waits_for"))

        def are_settled() -> bool:
            nodes[:] = self.nodes()
            self.require(all(map(is_settled, nodes)), "the cluster does not come to rest")
            return True

        eventually(are_settled, "the cluster comes to rest")
        return nodes

    def check(self, verb: str) -> set[str]:
        """Checks what has happened since the last call, and returns the jobs that have ended."""
        nodes, lines = self.settled_nodes(), self.journal()
        self.lines_read += len(lines)
        self.story += ["    " + " ".join(line) for line in lines]
        self.check_starts(lines, is_ordered=verb == "up" and "db" in self.kinds)
        self.check_jobs(lines, verb)
        # A request stays open while its job waits for another node, or for the next `up`.
        self.requested -= {line[1] for line in lines} | {node["role"].split("_")[0] for node in nodes if node.get("done")} - {"refill"}
        self.is_new &= not nodes
        stores = self.stores() | self.stores(BIN)
        for store, rows in self.rows.items():
            self.require(store in stores and (stores[store] / "rows").read_text().split() == rows, "rows are lost")
        is_compared = "your changes have not been applied" not in self.cluster.run("status").stdout
        for node in nodes:
            kind = node.get("role", "").split("_")[0]
            if node["state"] != "ready" or kind not in self.kinds or node["role"] != self.names[kind]:
                continue
            is_current = self.code[node["name"]] == f"{self.versions[kind]},{self.words[kind]},{self.colour}"
            self.require(is_current or node["out_of_date"] or not is_compared, "a node that is up to date runs old code")
            if kind == "db":
                self.rows.setdefault(self.store, []).append(str(len(self.story)))
                (stores[self.store] / "rows").write_text(" ".join(self.rows[self.store]))
        return {line[1] for line in lines if line[0] == "ends"}

    def check_work_of_up(self, ended: set[str], said: str, needs_seed: bool) -> None:
        self.require("migrate" in ended, "`up` has not run the migration")
        has_old_data = "may already have data" in said or "with the data that was kept" in said
        self.require("seed" in ended or not needs_seed or has_old_data, "a new cluster has not got its seed")
        is_told = HELD_BACK in said and ": supervisor start " in said
        self.require(self.store in self.seeded or is_told, "the store lacks its seed, and nobody has said so")

    def check_starts(self, lines: list[list[str]], is_ordered: bool) -> None:
        for index, (event, kind, node, code, store, state) in enumerate(lines):
            self.require(event != "twice", "two stores run on the same files")
            self.code[node] = code
            if kind == "db":
                self.require(store == self.store or self.may_start_empty, "the store starts without its data")
                self.store, self.may_start_empty = store, False
            elif is_ordered and kind != "extra":
                self.require(state == "up", "a node runs before its store is ready")
                is_early = kind == "web" and any(later[1] in ("migrate", "seed") for later in lines[index:])
                self.require(not is_early, "a server starts before its jobs are done")

    def check_jobs(self, lines: list[list[str]], verb: str) -> None:
        for job in JOBS:
            events = [line[0] for line in lines if line[1] == job]
            self.require(events.count("begins") == events.count("ends"), "a job was cut short")
        runs = [(kind, store, state) for event, kind, _, _, store, state in lines if event == "ends"]
        for job, store, state in runs:
            if job == "migrate":
                has_reason = verb in ("up", "update", "watch", "undelete") or store not in self.seeded
                has_reason |= verb == "add" and any(line[1] == "db" for line in lines)
            else:
                has_reason = job == "seed" and self.is_new and verb == "up"
            self.require(has_reason or job in self.requested, f"the job {job} has run without a reason")
            if job == "seed" and state == "up":
                self.seeded.add(store)
            if job != "migrate" and state == "up" and store in self.rows:
                self.rows[store] = []
