"""A small file that stands for a huge text is refused, within little memory."""

import resource
import subprocess
from collections.abc import Callable

import pytest
from cluster import Cluster

WRONG_CONFIGURATION = 4
MEMORY_BYTES = 200 << 20
OWN = "template: none\nmesh: {links: none}\nhealth: {check: none}\n"


def doubling(count: int, form: str = "${{A{0}}}") -> str:
    """Returns an env file whose last variable has 10 * 2**count bytes."""
    return "A0=0123456789\n" + "".join(f"A{line + 1}={form.format(line) * 2}\n" for line in range(count))


def capped(cluster: Cluster, *arguments: str) -> subprocess.CompletedProcess[str]:
    def cap() -> None:
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))

    return subprocess.run(
        cluster.command(*arguments), capture_output=True, text=True, timeout=60, check=False, preexec_fn=cap
    )


def listing(each: str, rest: str) -> str:
    return f"{OWN}nodes: 1000\nlists: {{all: {each}}}\nworker: {{env_file: .env, {rest}}}\n"


ALIASES = "x-0: &a0 [a, a]\n" + "".join(f"x-{n + 1}: &a{n + 1} [*a{n}, *a{n}, *a{n}, *a{n}]\n" for n in range(25))
CASES = {
    "braces": ("worker: {env_file: .env}", doubling(40)),
    "bare names": ("worker: {env_file: .env}", doubling(40, "$A{0}")),
    "defaults": ("worker: {env_file: .env}", doubling(40, "${{UNSET:-${{A{0}}}}}")),
    "one variable": ("worker: {env_file: .env}", "A=1\n" + "A=${A}${A}\n" * 40),
    "one file many times": (f"worker: {{env_file: [{', '.join(['.env'] * 40)}]}}", "A=${A:-1}${A:-1}\n"),
    "uses in cluster.yaml": (f"worker: {{env_file: .env, env: {{A: '{'${A12}' * 10_000}'}}}}", doubling(12)),
    "aliases": (ALIASES, ""),
    "list": (listing("{each: '${A12}${A12}${A12}'}", "command: [app, '{{list.all}}']"), doubling(12)),
    "separator": (listing("{each: a, join: '${A12}${A12}${A12}'}", "command: [app, '{{list.all}}']"), doubling(12)),
    "lists in variables": (
        listing("{each: '{{address}}'}", f"env: {{B: '{'{{list.all}}' * 100}'}}, command: [app, '{'{{env.B}}' * 200}']"),
        "",
    ),
}


@pytest.mark.parametrize(("config", "variables"), CASES.values(), ids=CASES.keys())
def test_config_refuses_it(new_cluster: Callable[..., Cluster], config: str, variables: str) -> None:
    cluster = new_cluster(config + "\n")
    (cluster.directory / ".env").write_text(variables)
    result = capped(cluster, "config")
    assert result.returncode == WRONG_CONFIGURATION and "more than" in result.stderr, result.stderr


def test_a_running_cluster_can_still_be_seen_and_stopped(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster(OWN + "nodes: 1\nworker: {command: sleep 600, env_file: .env}\n")
    (cluster.directory / ".env").write_text(doubling(3))
    assert capped(cluster, "up").returncode == 0
    (cluster.directory / ".env").write_text(doubling(40))
    message = ".env:15: the variables expand to more than 256KiB"
    assert message in capped(cluster, "up", "--update").stderr
    assert capped(cluster, "status").returncode == 0
    assert message in capped(cluster, "restart", "1").stderr
    assert capped(cluster, "down", "--keep").returncode == 0
    assert capped(cluster, "down").returncode == 0
    assert not cluster.leftovers()


@pytest.mark.parametrize(
    ("name", "text", "variables"),
    [
        ("Procfile", "web: app", doubling(40)),
        ("compose.yaml", "services: {web: {image: a, command: app}}", doubling(40)),
        ("compose.yaml", f"services: {{web: {{image: a, command: '{'$A12' * 10_000}'}}}}", doubling(12)),
    ],
    ids=["Procfile", "compose file", "uses in a compose file"],
)
def test_init_refuses_it(cluster: Cluster, name: str, text: str, variables: str) -> None:
    (cluster.directory / name).write_text(text + "\n")
    (cluster.directory / ".env").write_text(variables)
    result = capped(cluster, "init", "--file", "draft.yaml", "--from", str(cluster.directory / name))
    assert result.returncode == 1 and "expand to more than" in result.stderr, result.stderr
