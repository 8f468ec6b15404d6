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


def dump_edited_package(folder, old, new):
    """Evaluates a copy of Package.swift in which one condition is replaced."""
    manifest = (ROOT / "Package.swift").read_text()
    assert manifest.count(old) == 1
    (folder / "Package.swift").write_text(manifest.replace(old, new))
    return subprocess.run(["swift", "package", "dump-package"], cwd=folder, capture_output=True, text=True, check=False)


def test_another_system_than_linux_gets_one_message(tmp_path):
    result = dump_edited_package(tmp_path, "#if !os(Linux)", "#if os(Linux)")
    errors = re.findall(r"Package.swift:\d+:\d+: error: (.*)", result.stderr)
    assert result.returncode != 0
    assert len(errors) == 1 and "needs Linux" in errors[0]
    section = re.search(r"section '(\w+)' of README.md", errors[0])[1]
    advice = (ROOT / "README.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    assert "Windows" in advice and "Mac" in advice


def test_a_compiler_that_we_have_not_tested_gets_no_private_option(tmp_path):
    result = dump_edited_package(tmp_path, "#if compiler(<6.4)", "#if false")
    assert result.returncode == 0
    assert "unsafeFlags" in result.stdout and "-Xfrontend" not in result.stdout


def test_the_package_and_the_pages_ask_for_the_same_swift():
    version = re.match(r"// swift-tools-version: (\S+)", (ROOT / "Package.swift").read_text())[1]
    for page in "README.md", "CONTRIBUTING.md", "docs/guide/1-a-mesh.md":
        assert re.search(r"Swift (\d+\.\d+)", (ROOT / page).read_text())[1] == version, page
