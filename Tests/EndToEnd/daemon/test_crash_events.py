"""The member `crash` of events, which marks each exit that nobody has asked for."""

from __future__ import annotations

import json
import os
import signal

import pytest

from cluster import Cluster
from control import Control
from eventually import eventually

CONFIG = "health: {check: none}\nmesh: {links: none}\nworker: {command: [python3, node.py]}\n"
#: Ends in one way for each signal.
NODE = """
import os, signal, time
def fail(*_): raise TypeError("values are not lists")
signal.signal(signal.SIGUSR1, fail)
signal.signal(signal.SIGUSR2, lambda *_: os._exit(3))
signal.signal(signal.SIGHUP, lambda *_: os._exit(0))
print("waiting", os.getpid(), flush=True)
time.sleep(600)
"""


def events(cluster: Cluster, since: int = 0) -> list[dict]:
    with Control(cluster.directory) as control:
        control.request("GET", f"/v1/events?follow=false&since={since}")
        lines = control.getresponse().read().decode().splitlines()
    return [json.loads(line.removeprefix("data:")) for line in lines if line.startswith("data:")]


def crashes(cluster: Cluster, since: int = 0) -> list[str]:
    return [event["crash"] for event in events(cluster, since) if "crash" in event]


def end_by(cluster: Cluster, number: int) -> None:
    eventually(lambda: f"waiting {cluster.node(1)['pid']}" in cluster.do("logs"), "the program has its handlers")
    pid = cluster.node(1)["pid"]
    os.kill(pid, number)
    eventually(lambda: cluster.node(1)["pid"] != pid, "the daemon has seen the exit")


@pytest.mark.parametrize("policy", ["always", "never"])
def test_each_exit_that_nobody_has_asked_for_is_one_crash(own_program, policy):
    cluster = own_program(CONFIG + f"restart: {{policy: {policy}}}", {"node.py": NODE})
    for number in [signal.SIGUSR1, signal.SIGUSR2, signal.SIGHUP, signal.SIGKILL]:
        cluster.do("up", 1)
        end_by(cluster, number)
    assert crashes(cluster) == [
        "TypeError: values are not lists (node.py:3)", "exit code 3", "ended by itself, without an error", "killed by SIGKILL",
    ]


def test_requests_are_no_crashes_and_a_reset_marks_the_new_life(own_program):
    cluster = own_program(CONFIG, {"node.py": NODE})
    cluster.do("up", 1)
    with Control(cluster.directory) as control:
        for target in ["kill", "start", "kill?for=1000", "start", "restart", "stop", "start"]:
            assert control.ask("POST", f"/v1/nodes/1/{target}")[0] == 200
        assert crashes(cluster) == []
        end_by(cluster, signal.SIGUSR2)
        cursor = control.ask("POST", "/v1/reset")[1]["event_cursor"]
    assert (crashes(cluster), crashes(cluster, cursor)) == (["exit code 3"], [])
    later = [event["message"] for event in events(cluster, cursor) if event["event"] == "node_state"]
    assert later[0] == "node-1: started"
