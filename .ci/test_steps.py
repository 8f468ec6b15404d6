"""A step that fails ends the run, also from the background."""

import subprocess
from pathlib import Path

import pytest


def run(folder, steps):
    script = f'set -euo pipefail; logs=.; source "$0"; trap summarise EXIT; {steps}'
    command = ["bash", "-c", script, Path(__file__).with_name("steps.sh")]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("then", [";", "& join_steps;", "& wait; step second"])
def test_failure_ends_the_run_with_its_output(tmp_path, then):
    result = run(tmp_path, f"step first sh -c 'echo the cause; exit 3' {then} touch later")
    assert result.returncode == 1
    assert result.stdout.endswith("\nthe cause\n")
    assert not (tmp_path / "later").exists()


def test_summary_has_an_early_failure_of_a_unit_test(tmp_path):
    result = run(tmp_path, "step test sh -c 'echo Test early recorded an issue; seq 100; exit 1'")
    assert "Test early recorded an issue" in result.stdout.partition("in all")[2]


def test_summary_has_all_steps_and_the_unsteady_tests(tmp_path):
    result = run(tmp_path, "step first true & step second true; join_steps; echo test_shaky >unsteady")
    assert result.returncode == 0
    assert {"first", "second", "test_shaky"} <= set(result.stdout.partition("in all")[2].split())
