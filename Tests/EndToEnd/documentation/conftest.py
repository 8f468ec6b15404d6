"""What the tests of the guides share."""

import subprocess

import pytest

from examples import shell_output


@pytest.fixture
def type_command(cluster):
    """Returns a function that runs a command line in the reader's empty folder, in a network with only a loopback, and returns its output."""
    (cluster.directory / "cluster.yaml").unlink()
    hold = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec cat"]
    with subprocess.Popen(hold, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            pytest.skip("this user may not make a network namespace")

        def run(command, code=0):
            return shell_output(command, cluster.directory, code, ("nsenter", f"--net=/proc/{holder.pid}/ns/net"))

        yield run
