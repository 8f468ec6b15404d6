"""The keys of a cluster with a database, a job, workers and a web page reach each engine, or get a note."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
import yaml

SHOP = """
hosts: separate
template: none
worker: {directory: ., env_file: .env}
roles:
  db: {command: redis-server --protected-mode no, port: 6379, directory: "{{name}}", hostname: store}
  migrate: {command: python3 migrate.py, job: always, after: [db]}
  web: {command: ./serve, directory: web, nodes: 2, port: 8000, publish: ["8004:8000"], after: [migrate]}
  mail_worker: {command: celery worker, nodes: 2, health: {check: none}, after: [migrate]}
"""
ENGINES = ["compose", "kubernetes", "systemd"]


@pytest.fixture
def export(new_cluster):
    def export(engine, config=SHOP, variables="PASSWORD=hunter2\n"):
        cluster = new_cluster(config, base_port=4000)
        (cluster.directory / ".env").write_text(variables)
        (cluster.directory / "web").mkdir(exist_ok=True)
        (cluster.directory / "web/serve").write_text("#!/bin/sh\n")
        options = ["--image", "shop:1"] if engine != "systemd" else ["--hosts", "a,b,c,d,e,f"] * ("separate" in config)
        result = cluster.run("export", engine, *options)
        assert result.returncode == 0, result.stderr
        return result

    return export


def services(result):
    return yaml.safe_load(result.stdout)["services"]


def specs(result, kind):
    return {item["metadata"]["name"]: item["spec"] for item in yaml.safe_load_all(result.stdout) if item["kind"] == kind}


def container(spec):
    return spec["template"]["spec"]["containers"][0]


def unit(result, name):
    return set(re.split(rf"# (?:\w/)?mesh-{name}\n", result.stdout)[1].split("\n\n# ")[0].splitlines())


class TestPublish:
    def test_further_nodes_take_the_next_ports_of_the_loopback(self, export):
        assert "127.0.0.1:8005:8000" in services(export("compose"))["web-2"]["ports"]
        assert "kubectl port-forward pod/web-2 8005:8000" in export("kubernetes").stdout
        units = export("systemd")
        assert "ListenStream=127.0.0.1:8005" in unit(units, "port.8005.socket")
        assert "ExecStart=/lib/systemd/systemd-socket-proxyd 127.0.0.1:8000" in unit(units, "port.8005.service")
        assert "Wants=mesh-web-2.service mesh-port.8005.socket" in units.stdout

    def test_it_follows_the_port_that_a_pod_has(self, export):
        assert "pod/node-2 8005:4000" in export("kubernetes", "worker: {command: [server], publish: 8004}").stdout

    def test_the_note_on_that_port_leaves_out_roles_with_their_own(self, export):
        assert "are 4000 in roles without `port`" in export("kubernetes").stderr

    def test_no_port_is_taken_twice(self, export):
        nodes = services(export("compose", SHOP.replace("8004", "4001")))
        assert (nodes["web-1"]["ports"][0], nodes["db-1"]["ports"][0]) == ("127.0.0.1:4001:8000", "127.0.0.1::6379")
        units = export("systemd", SHOP.replace("8004", "8000")).stdout
        assert "port.8000" not in units and "port.8001" in units


class TestJobs:
    def job(self, keys=""):
        return f"template: none\nroles: {{seed: {{command: 'echo; sleep 60', job: always, {keys}}}, web: {{command: [b], after: seed}}}}"

    def test_compose_waits_for_success(self, export):
        result = export("compose")
        nodes = services(result)
        assert nodes["migrate-1"]["restart"] == "no" and "ports" not in nodes["migrate-1"]
        assert nodes["web-1"]["depends_on"]["migrate-1"] == {"condition": "service_completed_successfully"}
        assert "for node in db-1 web-1 " in result.stdout

    def test_systemd_waits_for_success(self, export):
        units = export("systemd", self.job())
        assert {"Type=oneshot", "RemainAfterExit=yes", "Restart=no"} <= unit(units, "seed-1.service")
        assert "Requires=mesh-seed-1.service" in unit(units, "web-1.service")

    def test_kubernetes_has_a_job_for_each_node(self, export):
        result = export("kubernetes", self.job("nodes: 2"))
        assert {name: job["backoffLimit"] for name, job in specs(result, "Job").items()} == {"seed-1": 0, "seed-2": 0}
        assert specs(result, "Job")["seed-2"]["template"]["metadata"]["labels"]["apps.kubernetes.io/pod-index"] == "2"
        assert list(specs(result, "StatefulSet")) == ["web"] and "seed" not in specs(result, "Service")
        assert specs(result, "PodDisruptionBudget")["mesh"]["selector"]["matchExpressions"]
        assert "later roles do not wait for a Job" in result.stderr and "restart.policy" not in result.stderr

    def test_kubernetes_retries_a_job_that_cannot_wait(self, export):
        result = export("kubernetes")
        assert specs(result, "Job")["migrate-1"]["backoffLimit"] == 6 and "6 retries" in result.stderr

    def test_under_compose_a_job_with_once_runs_until_it_has_succeeded(self, export, tmp_path):
        config = "template: none\nroles: {seed: {job: once, command: [mkdir, first/second]}}"
        entrypoint = services(export("compose", config))["seed-1"]["entrypoint"]
        command = [word.replace("$$", "$").replace("/data", str(tmp_path)) for word in entrypoint]
        assert subprocess.run(command, cwd=tmp_path, check=False).returncode == 1
        (tmp_path / "first").mkdir()
        assert [subprocess.run(command, cwd=tmp_path, check=False).returncode for _ in range(2)] == [0, 0]
        assert (tmp_path / "first/second").exists()

    def test_no_engine_is_told_to_repeat_a_job_with_once(self, export):
        config = self.job().replace("job: always", "job: once")
        done = "/var/lib/private/mesh/seed-1/.supervisor-done"
        assert {f"ConditionPathExists=!{done}", f"ExecStartPost=touch {done}"} <= unit(export("systemd", config), "seed-1.service")
        manifest = export("kubernetes", config).stdout
        assert "kubectl delete job" not in manifest and "Do not delete job/seed-1" in manifest

    @pytest.mark.parametrize("engine", ENGINES)
    def test_the_notes_say_how_each_kind_differs(self, export, engine):
        once, always = (export(engine, SHOP.replace("job: always", f"job: {kind}")).stderr for kind in ("once", "always"))
        assert "also runs in a new deployment with a restored store" in once
        assert ("with `always`" in always) == (engine != "compose")

    def test_retries_have_an_end(self, export):
        config = self.job("restart: {policy: on-failure, limit: {count: 3}}")
        assert services(export("compose", config))["seed-1"]["restart"] == "on-failure:3"
        assert specs(export("kubernetes", config), "Job")["seed-1"]["backoffLimit"] == 3
        assert {"StartLimitIntervalSec=infinity", "StartLimitBurst=4"} <= unit(export("systemd", config), "seed-1.service")

    @pytest.mark.skipif(os.geteuid() != 0, reason="needs root, for a namespace of processes")
    def test_a_stopped_script_has_not_succeeded(self, export):
        config = self.job().replace("sleep", "exec sleep")
        command = [word.replace("$$", "$") for word in services(export("compose", config))["seed-1"]["entrypoint"]]
        with subprocess.Popen(["unshare", "--pid", "--kill-child", *command], stdout=subprocess.PIPE) as engine:
            try:
                engine.stdout.readline()
                os.kill(int(Path(f"/proc/{engine.pid}/task/{engine.pid}/children").read_text()), signal.SIGTERM)
                assert engine.wait() == 1
            finally:
                engine.kill()


class TestDirectory:
    def test_it_begins_where_the_files_of_the_cluster_are(self, export):
        nodes = services(export("compose"))
        assert [nodes[name]["working_dir"] for name in ("db-1", "migrate-1", "web-1")] == ["/data", "/", "/web"]
        assert nodes["web-1"]["entrypoint"][0] == "sh", "web/serve is a start script"
        assert container(specs(export("kubernetes"), "StatefulSet")["web"])["workingDir"] == "/web"
        assert {"WorkingDirectory=/opt/mesh/web", "ExecStart=/opt/mesh/web/serve"} <= unit(export("systemd"), "web-1.service")

    def test_pods_may_have_one_each(self, export):
        sets = specs(export("kubernetes", "nodes: 2\nworker: {command: [a], directory: 'site{{number}}'}"), "StatefulSet")
        assert [container(spec)["workingDir"] for spec in sets.values()] == ["/site1", "/site2"]

    @pytest.mark.parametrize("engine", ENGINES)
    def test_a_note_says_that_it_keeps_no_data(self, export, engine):
        notes = export(engine).stderr
        assert "the working directory of migrate-1, web-1" in notes and "folder starts empty" not in notes


class TestVariableFiles:
    @pytest.mark.parametrize(("engine", "key"), list(zip(ENGINES, ["env_file", "secretRef", "EnvironmentFile"], strict=True)))
    def test_no_value_is_copied(self, export, engine, key):
        result = export(engine, SHOP.replace("celery worker", "'celery ${PASSWORD}'"))
        assert key in result.stdout and "hunter2" not in result.stdout + result.stderr and "PASSWORD" not in result.stderr
        result = export(engine, SHOP.replace("celery worker", "[celery, '${PASSWORD}']"))
        assert "hunter2" not in result.stdout + result.stderr and re.search(r"celery.*\$[({]PASSWORD", result.stdout)

    def test_a_bare_name_gets_a_note_unless_a_file_of_its_own_role_sets_it(self, export):
        config = SHOP.replace(", env_file: .env", "").replace("hostname: store", "env_file: .env, env: [SHOP_A]")
        notes = export("compose", config.replace("job: always", "job: always, env: [SHOP_B]"), "SHOP_A=1\nSHOP_B=2\n").stderr
        assert "SHOP_B: not exported" in notes and "SHOP_A" not in notes

    def test_env_overrides_a_file_and_a_file_overrides_the_defaults(self, export):
        config, variables = SHOP.replace("env_file", "env: {A: own}, env_file"), "A=file\nHOST=0.0.0.0\n"
        environment = services(export("compose", config, variables))["db-1"]["environment"]
        assert environment["A"] == "own" and "HOST" not in environment
        assert "configMapRef" in container(specs(export("kubernetes", config, variables), "StatefulSet")["db"])["envFrom"][-1]
        assert "A in .env: systemd prefers this file" in export("systemd", config, variables).stderr

    def test_lines_that_change_their_meaning_are_named(self, export):
        variables = 'A="quoted"\nB=pa$word\nC=localhost:6379\n'
        assert "A and B in .env: kubectl takes quotes" in export("kubernetes", variables=variables).stderr
        notes = export("compose", variables=variables).stderr
        assert "B in .env: Compose also replaces" in notes and "C in .env: the export does not rewrite addresses" in notes


class TestNames:
    def test_compose_resolves_those_of_up(self, export):
        nodes = services(export("compose"))
        assert nodes["mail-worker-2"]["networks"]["default"]["aliases"] == ["mail_worker", "mail_worker-2"]
        assert (nodes["db-1"]["hostname"], nodes["db-1"]["networks"]["default"]["aliases"]) == ("store", ["db", "store"])

    def test_the_other_engines_name_those_that_they_lack(self, export):
        result = export("kubernetes")
        assert {"web", "web-2", "store"} <= set(specs(result, "Service"))
        assert "mail_worker: this name does not resolve" in result.stderr and "give the pod's name" in result.stderr
        notes = export("systemd").stderr
        assert "db, store, web, mail_worker" in notes and "hostname: not exported" in notes
