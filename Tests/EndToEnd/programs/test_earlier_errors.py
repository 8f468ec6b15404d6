"""A report of a failure quotes only the run that has failed."""

from collections.abc import Callable

import pytest
from cluster import Cluster


@pytest.mark.parametrize("keys", ["job: always", "restart: {policy: never}", "nodes: 2, restart: {policy: never}"])
def test_the_error_of_an_earlier_run_is_not_shown_again(new_cluster: Callable[..., Cluster], keys: str) -> None:
    cluster = new_cluster(f'template: none\nroles: {{app: {{command: "cat ../error; exit 255", {keys}}}}}\n')
    for error, earlier in (("unknown revision", "two heads"), ("two heads", "unknown revision"), ("", "two heads")):
        (cluster.directory / "error").write_text(error and f"FAILED: {error}\n")
        result = cluster.run("up")
        assert result.returncode != 0 and error in result.stderr and earlier not in result.stderr
        status = cluster.run("status")
        assert earlier not in status.stdout + status.stderr
