"""What the tests of the guides share."""

import os
import re
import subprocess

import pytest

from cluster import SUPERVISOR
from examples import ENVIRONMENT


@pytest.fixture
def type_command(cluster):
    """Returns a function that runs a command line in the reader's empty folder, in a network with only a loopback, and returns its output."""
    (cluster.directory / "cluster.yaml").unlink()
    environment = os.environ | {"PATH": f"{SUPERVISOR.parent}:{ENVIRONMENT['PATH']}"}
    hold = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec cat"]
    with subprocess.Popen(hold, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            pytest.skip("this user may not make a network namespace")

        def run(command, code=0):
            result = subprocess.run(
                ["nsenter", f"--net=/proc/{holder.pid}/ns/net", "bash", "-c", command],
                cwd=cluster.directory,
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                timeout=60,
                check=False,
            )
            assert result.returncode == code, f"{command}: {result.stdout}"
            # etcdctl reports each attempt that has failed, such as one during an election.
            return re.sub(r'^\{"level":"warn".*\n', "", result.stdout, flags=re.MULTILINE)

        yield run
