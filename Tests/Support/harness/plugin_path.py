"""Lets another pytest load the wheel's plugin from the repository. Packaging/test tries the wheel itself."""

from cluster import REPOSITORY

PLUGIN_VARIABLES = {
    "PYTHONPATH": str(REPOSITORY / "Packaging"),
    "PYTEST_PLUGINS": "mesh_supervisor.plugin",
    "PYTHONDONTWRITEBYTECODE": "1",
}
