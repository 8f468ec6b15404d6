import pytest
from edited import Project


@pytest.fixture
def project(cluster) -> Project:
    return Project(cluster)


@pytest.fixture
def running(project) -> Project:
    project.say("up")
    return project
