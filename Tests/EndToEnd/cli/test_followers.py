"""Commands that follow a cluster: what they tell, when they end, and how a client resumes."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Callable

import pytest

from cluster import Cluster
from eventually import eventually

#: Crashes on any request.
SERVER = """
import os, socket
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    if server.accept()[0].recv(9): raise ValueError("the reason")
"""


@pytest.mark.parametrize("command", ["logs -f --grep nothing", "events -f", "messages -f", "status --watch --json"])
@pytest.mark.parametrize("connect", [os.pipe, lambda: [end.detach() for end in socket.socketpair()]], ids=["pipe", "socket"])
def test_a_follower_with_nothing_to_say_ends_with_its_reader(cluster: Cluster, command: str, connect: Callable) -> None:
    cluster.do("up", 1)
    reader, writer = connect()
    with subprocess.Popen(cluster.command(*command.split(), "--timeout", "20s"), stdout=writer) as follower:
        os.close(writer)
        if command.startswith("status"):
            os.read(reader, 1)
        os.close(reader)
    assert follower.returncode == -signal.SIGPIPE


def test_up_in_the_foreground_stops_its_cluster_when_the_reader_has_gone(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("worker: {command: [sleep, '1000']}\nhealth: {check: none}\n")
    with subprocess.Popen(cluster.command("up", 1, "--foreground"), stdout=subprocess.PIPE) as up:
        try:
            up.stdout.close()
            assert up.wait(30) == 1
        finally:
            up.kill()
    assert "its nodes and their data are kept" in cluster.run("status").stderr


@pytest.mark.parametrize("option", ["--foreground", "--watch"])
def test_up_tells_of_each_crash_and_of_giving_up(own_program: Callable[..., Cluster], option: str) -> None:
    config = f"worker: {{command: ['{sys.executable}', server.py]}}\nmesh: {{links: none}}\n"
    cluster = own_program(config + "restart: {limit: {count: 1, within: 100s}}\n", {"server.py": SERVER})
    shown = cluster.directory.parent / "shown"
    with shown.open("w") as file, subprocess.Popen(cluster.command("up", 2, option), stdout=file, stderr=file) as up:
        try:
            eventually(lambda: "following" in shown.read_text(), "it follows")
            for count in (1, 2):
                cluster.do("wait", "--node", 2)
                with socket.create_connection(("127.0.0.1", cluster.port(2))) as client:
                    client.sendall(b"x")
                eventually(lambda: shown.read_text().count("node-2 crashed: exit code 1; ") == count, "the crash is told")
            eventually(lambda: "node-2: failed: gave up after 1 restart" in shown.read_text(), "the end is told")
        finally:
            up.terminate()
    assert shown.read_text().count("\n    ValueError: the reason") == 2


def stream(cluster: Cluster, name: str, after: int) -> list[dict]:
    path = os.path.realpath(cluster.directory / ".supervisor/control.sock")
    request = ["-H", f"Last-Event-ID: {after}", f"http://localhost/v1/{name}?follow=false"]
    text = subprocess.check_output(["curl", "-s", "--unix-socket", path, *request], text=True, timeout=60)
    return [json.loads(line.removeprefix("data: ")) for line in text.splitlines() if line.startswith("data: ")]


def needs_attributes(cluster: Cluster) -> None:
    try:
        os.setxattr(cluster.directory, "user.test", b"")
    except OSError:
        pytest.skip("the file system has no extended attributes")


@pytest.mark.guards_data
def test_events_resume_after_down_although_the_new_cluster_has_more(mesh: Cluster) -> None:
    needs_attributes(mesh)
    mesh.do("down")
    mesh.do("up", 1)
    last = stream(mesh, "events", 0)[-1]["cursor"]
    mesh.do("down")
    mesh.do("up", 5)
    gap, *events = stream(mesh, "events", last)
    assert gap["event"] == "warning" and gap["message"].startswith(f"events {last + 1} to ")
    assert events[0] == stream(mesh, "events", 0)[0]


@pytest.mark.guards_data
def test_messages_resume_after_down(mesh: Cluster) -> None:
    def send() -> list[dict]:
        stream(mesh, "messages", 0)
        mesh.do("send", '{"n":1}')
        return eventually(lambda: stream(mesh, "messages", 0), "messages are recorded")

    needs_attributes(mesh)
    last = send()[-1]["cursor"]
    mesh.do("down")
    mesh.do("up", 3)
    assert send()[0] in stream(mesh, "messages", last)


def test_an_id_that_was_never_given_out_gets_a_warning_and_all_there_is(mesh: Cluster) -> None:
    assert stream(mesh, "messages", 9999)[0]["event"] == "warning"
    warning, first, *_ = stream(mesh, "events", 9999)
    assert (warning["event"], first["cursor"]) == ("warning", 1)
    mesh.do("down", "--keep")
    warning, first, *_ = mesh.do("events", "--since", 9999).splitlines()
    assert "the id 9999 is from an earlier cluster" in warning and "the supervisor is running" in first
