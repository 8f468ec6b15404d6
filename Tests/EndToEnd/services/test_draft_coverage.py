"""A draft translates or names each key of the Compose Specification and each instruction of a Dockerfile."""

import json

import pytest

#: For each mapping of a service: where it stands, the keys that a comment names, and those that are gaps.
UNTRANSLATED = [
    (
        "KEYS",
        """annotations attach blkio_config cap_drop cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota
        cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset develop init ipc label_file labels logging mem_limit
        mem_reservation mem_swappiness memswap_limit networks oom_kill_disable oom_score_adj pid pids_limit platform
        pull_policy pull_refresh_after read_only security_opt shm_size storage_opt ulimits""",
        """cap_add configs credential_spec device_cgroup_rules devices dns dns_opt dns_search domainname extends
        external_links extra_hosts gpus group_add isolation mac_address models network_mode post_start pre_start pre_stop
        privileged provider runtime secrets sysctls tmpfs use_api_socket user userns_mode uts volumes_from""",
    ),
    (
        "build: {KEYS}",
        """additional_contexts cache_from cache_to entitlements extra_hosts isolation labels network no_cache
        no_cache_filter platforms privileged provenance pull sbom secrets shm_size ssh tags ulimits""",
        "",
    ),
    ("deploy: {KEYS}", "endpoint_mode labels mode placement resources rollback_config update_config", ""),
    ("deploy: {restart_policy: {KEYS}}", "delay max_attempts window", ""),
    ("depends_on: {b: {KEYS}}", "restart", ""),
    ("env_file: [{KEYS}]", "", ""),
    ("healthcheck: {KEYS}", "interval retries start_interval start_period timeout", ""),
    ("networks: {n: {KEYS}}", "driver_opts gw_priority priority", "interface_name ipv4_address ipv6_address link_local_ips mac_address"),
    ("ports: [{KEYS}]", "app_protocol mode name", ""),
    ("volumes: [{KEYS}]", "bind consistency image read_only tmpfs volume", ""),
]

#: The other keys of a service, and a part of the draft for each.
SETTINGS = [
    ("image: redis", "redis-server"),
    ("entrypoint: a, command: b", "command: [a, b]"),
    ("container_name: c", "hostname: c"),
    ("hostname: h", "hostname: h"),
    ("networks: {n: {aliases: [c]}}", "hostname: c"),
    ("links: [b]", "after: [b]"),
    ("depends_on: {b: {condition: service_completed_successfully}}", "job: once"),
    ("depends_on: {b: {condition: service_healthy}}", "has no health check for b"),
    ("depends_on: {b: {condition: new}}", "this condition is not supported"),
    ("scale: 2", "nodes: 2"),
    ("deploy: {replicas: 2}", "nodes: 2"),
    ("profiles: [p]", "nodes: 0"),
    ("restart: always", "policy: always"),
    ("deploy: {restart_policy: {condition: none}}", "policy: never"),
    ("stop_signal: SIGHUP", "signal: HUP"),
    ("stop_grace_period: 3s", "timeout: 3s"),
    ("tty: on", "tty: true"),
    ("stdin_open: true", "stdin: true"),
    ("expose: [81]", "port: 81"),
    ("ports: [{target: 80, published: 8080, host_ip: 10.0.0.1}]", "only at localhost"),
    ("ports: [{target: 80, published: 8080, protocol: udp}]", "UDP ports cannot be published"),
    ("env_file: [{path: .env, format: raw}]", "check its values"),
    ("env_file: [{path: none, required: false}]", "if you create it"),
    ("healthcheck: {test: ping}", "put its command in `health.ready`"),
    ("working_dir: /w, volumes: [{type: bind, source: ., target: /w}]", 'directory: "."'),
    ("volumes: ['.:/w:ro']", "`ro` is left out"),
    ("volumes: ['~/d:/w']", "use that path instead"),
    ("scale: 2, volumes: ['d:/w']", "share the folder volumes/d"),
    ("build: {dockerfile: none}", "none cannot be read"),
    ("build: {dockerfile_inline: FROM x, target: t}", "has no stage t"),
    ("environment: {A: '$V ${V} ${V-a} ${V:-$V} ${V+a} ${V:+a} $$V'}", '"${V} ${V} ${V-a} ${V:-${V}} ${V+a} ${V:+a} $V"'),
    ("environment: {A: '${V?a} ${V:?a}'}", '"${V?a} ${V:?a}"'),
    ("environment: {A: '${EMPTY:?a}'}", "EMPTY is not set in .env"),
    ("environment: {A: '${V/a/b}'}", "does not expand this kind"),
    ("environment: [A=1, FROM_SHELL]", "- FROM_SHELL"),
    ("environment: {A: $NESTED}", "your shell cannot override ${V} inside .env"),
    ("expose: [$NESTED]", "port: 81"),
    ("scale: $V", "setting it in your shell has no effect"),
    ("hostname: a$UNSET", "UNSET is not set in .env"),
]

INSTRUCTIONS = [
    ("ARG I=redis\nFROM $I", "redis-server"),
    ("FROM x\nARG A=1 GIVEN=1\nENV B=$A-$GIVEN-c", "B: 1-2-c"),
    ("ARG A=a\nFROM x\nARG A\nENV B $A", "B: a"),
    ("FROM x\nARG SECRET=a\nENV B=$SECRET", "`ENV B=$SECRET`, which uses a build argument"),
    ("FROM x\nWORKDIR /w\nCOPY Dockerfile .\nADD .env .\nCMD [\"a\", \"/w/Dockerfile\", \"/w/.env\"]", "[a, ./Dockerfile, ./.env]"),
    ('FROM x AS s\nCMD ["a"]\nFROM s\nENTRYPOINT ["b"]', "command: [b]"),
    ('FROM x\nSHELL ["bash", "-c"]\nCMD a', '[bash, "-c", a]'),
    ('FROM x\nCMD ["a"]\nRUN python3 <<EOF\nfrom a import b\nEOF', "command: [a]"),
    ("FROM x\nEXPOSE 81", "port: 81"),
    ("FROM x\nCOPY port.env .env\nEXPOSE 81 82", "port: 82"),
    ("FROM x\nEXPOSE $P", "`EXPOSE $P`"),
    ("FROM x\nHEALTHCHECK --interval=1s \\\n CMD [ -e ok ]", 'ready: [sh, "-c", "[ -e ok ]"]'),
    ("FROM x\nHEALTHCHECK CMD a\nHEALTHCHECK NONE", "has no health check"),
    ("FROM x\nSTOPSIGNAL SIGINT", "signal: INT"),
    ("FROM x\nSTOPSIGNAL SIGWINCH", "has `STOPSIGNAL SIGWINCH`"),
    ("FROM x\nLABEL a=b\nMAINTAINER c\nUSER u", "Dockerfile: `USER u`."),
    ('FROM x\nVOLUME /v\nCMD ["a", "/v/log"]', '"none:v"'),
    ("FROM x\nONBUILD CMD a", "has `ONBUILD CMD a`"),
    ("FROM x\nNEW a", "has `NEW a`"),
    ("# escape=`\nFROM x", "has `# escape="),
]


@pytest.fixture
def draft(cluster):
    """Returns the text of the draft for a file, and its gaps."""

    def translate(text, beside=None, name="compose.yaml"):
        (cluster.directory / "cluster.yaml").unlink()
        for path, contents in {name: text, ".env": "V=1\nEMPTY=\nNESTED=8${V}\n", **(beside or {})}.items():
            (cluster.directory / path).write_text(contents)
        gaps = json.loads(cluster.do("init", "--from", name, "--json"))["gaps"]
        return (cluster.directory / "cluster.yaml").read_text(), "\n".join(gap["text"] for gap in gaps)

    return translate


def services(first, second="image: b"):
    return f"services:\n  a: {{{first}}}\n  b: {{{second}}}\n"


@pytest.mark.parametrize(
    ("template", "named", "missing"),
    [pytest.param(services(place), named, missing, id=place) for place, named, missing in UNTRANSLATED]
    + [
        pytest.param("{services: {a: {}}, KEYS}", "name networks secrets configs models", "include", id="file"),
        pytest.param("{services: {a: {}}, volumes: {v: {KEYS}}}", "name driver labels", "driver_opts external", id="volume"),
    ],
)
def test_an_untranslated_key_is_named_and_an_unknown_one_is_a_gap(draft, template, named, missing):
    missing = [*missing.split(), "memory_of_tomorrow"]
    text, gaps = draft(template.replace("KEYS", ", ".join(f"{key}: z" for key in named.split() + missing)))
    comment = text.partition("# Left out: ")[2].partition(".\n")[0]
    assert set(named.split()) <= {path.split(".")[-1] for path in comment.split(", ")}
    assert [key for key in missing if f"has `{key}: z`" not in gaps] == []


def test_each_other_key_reaches_the_draft(draft):
    for setting, expected in SETTINGS:
        text, gaps = draft(services(setting))
        assert expected in text, setting
        assert "left out of the new cluster.yaml" not in gaps, setting


def test_each_instruction_reaches_the_draft(draft):
    compose = services("build: {args: [GIVEN=2, SECRET=$V]}", "depends_on: {a: {condition: service_healthy}}")
    for dockerfile, expected in INSTRUCTIONS:
        assert expected in draft(compose, {"Dockerfile": dockerfile, "port.env": "PORT=82"})[0], dockerfile


@pytest.mark.parametrize(
    ("name", "neighbour", "contents", "expected"),
    [
        ("compose.yaml", "docker-compose.override.yml", "", "docker-compose.override.yml was not read"),
        ("compose.yaml", ".env", "COMPOSE_FILE=a:b", ".env sets COMPOSE_FILE"),
        ("compose.yaml", ".env", "COMPOSE_NEW=1", "Left out from .env: COMPOSE_NEW"),
        ("Procfile", ".foreman", "", ".foreman was not read"),
        ("Procfile", ".env", "OVERMIND_PORT=1", ".env sets OVERMIND_PORT"),
    ],
)
def test_settings_in_other_files_are_named(draft, name, neighbour, contents, expected):
    assert expected in draft("web: {image: a}", {neighbour: contents}, name)[0]


def test_a_named_volume_warns_of_down(draft):
    text, gaps = draft(services("image: redis, volumes: ['d:/data']"))
    assert "does not mount" not in gaps
    assert "keep_data: true" in text.partition("roles:")[2]
    assert "down --keep" in text.partition("roles:")[0]


def test_a_required_service_needs_an_active_profile(draft):
    compose = services("profiles: [p]", "depends_on: [a]")
    assert "a has `nodes: 0`" in draft(compose)[1]
    assert "nodes" not in draft(compose, {".env": "COMPOSE_PROFILES=o,p"})[0]
    assert "`nodes: 0`" not in draft(services("profiles: [p]", "depends_on: {a: {required: false}}"))[1]


def test_only_equal_builds_share_a_gap(draft):
    for second, count in [("image: 'i:latest'", 1), ("build: {context: .}", 1), ("build: {target: s}", 2), ("build: {args: [A=1]}", 2)]:
        text, gaps = draft(services("build: ., image: i", second), {"Dockerfile": 'FROM x AS s\nCMD ["serve"]\nFROM s'})
        assert gaps.count("Run the build steps") == count, second
        assert text.count("command: [serve]") == 2, second


def test_an_extended_mapping_keeps_its_other_keys(draft):
    assert draft(services("deploy: {replicas: 2}", "extends: a, deploy: {mode: replicated}"))[0].count("nodes: 2") == 2


def test_a_disabled_check_gets_no_advice(draft):
    assert "health.ready" not in draft(services("healthcheck: {test: a, disable: true}"))[0]


def test_a_role_with_its_own_signal_keeps_the_grace_period_of_compose(draft, cluster):
    draft("services: {a: {command: serve, expose: [81], stop_signal: INT}}")
    assert json.loads(cluster.do("config", "--json"))["roles"]["a"]["stop"]["timeout"] == "10s"


def test_a_bare_name_that_a_file_sets_too_is_a_gap(draft):
    compose = "services: {a: {command: a, env_file: a.env, environment: [DB]}}"
    assert "Compose leaves it unset" in str(draft(compose, {"a.env": "DB=production"}))
