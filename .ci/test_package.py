"""What keeps the README's commands working with a later compiler, and with Swift Build."""

import json
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def test_the_package_has_no_setting_that_a_later_swift_would_trip_over(tmp_path):
    command = ["swift", "package", "--scratch-path", tmp_path, "dump-package"]
    package = json.loads(subprocess.check_output(command, cwd=ROOT))
    settings = json.dumps([target["settings"] for target in package["targets"]])
    assert "nostart-stop-gc" in settings
    assert re.findall(r"treatAllWarnings|treatWarning|warnings-as-errors|whole-module-optimization", settings) == []


def test_the_guides_ask_the_build_system_for_the_folder_of_the_executables():
    pages = [ROOT / "README.md", *ROOT.glob("docs/guide/*.md")]
    assert [page.name for page in pages if ".build/release" in page.read_text()] == []
