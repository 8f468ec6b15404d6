import pytest
from cluster import REPOSITORY
from edited import Project


@pytest.fixture
def project(cluster) -> Project:
    return Project(cluster)


@pytest.fixture
def shop(project) -> Project:
    """A project with separate hosts, whose roles run `service.py` in the project's own folder."""
    project.write("service.py", (REPOSITORY / "Tests/Support/programs/service.py").read_text())
    project.configure(hosts="separate", template="none", mesh={}, worker={"directory": ".", "command": "python3 service.py"})
    return project
