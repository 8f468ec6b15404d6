"""Version 0.29.0 rounded long whole numbers before it computed an id."""

import hashlib

import pytest

import state_folder

pytestmark = pytest.mark.guards_data


def test_the_id_that_a_user_has_saved_still_finds_the_transaction(cluster):
    state_folder.unpack(state_folder.STATES / "eb1073d3/stopped", cluster)
    cluster.do("up")
    saved = hashlib.sha256(b'{"amount":12345678901234567000}').hexdigest()
    assert cluster.do("transactions", saved) == '{"amount":12345678901234567890}\n'
