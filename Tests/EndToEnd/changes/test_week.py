"""No sequence of verbs, edits, crashes and advice costs a user their data. WEEKS sets the number of seeds of the long run."""

import os

import pytest
from week import Week

pytestmark = [pytest.mark.guards_data, pytest.mark.timeout(300)]

QUICK = 6
SEEDS = [*range(QUICK), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(QUICK, int(os.environ.get("WEEKS", "200"))))]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_week_costs_no_data(cluster, seed):
    Week(cluster, seed, is_marked=seed % 2 == 1).play(steps=20)
