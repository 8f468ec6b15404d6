"""`other-systems` finds code that compiles here, but not with older or newer headers."""

import json
import re
import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).resolve().with_name("other-systems")


def check(folder, *arguments):
    return subprocess.run([SCRIPT, *arguments], cwd=folder, capture_output=True, text=True, check=False)


def check_c_file(folder, code):
    (folder / "Sources").mkdir()
    (folder / "Sources/one.c").write_text(code)
    return check(folder, "c-files")


def test_a_call_of_glibc_2_34_passes(tmp_path):
    result = check_c_file(tmp_path, "#include <unistd.h>\nvoid run(void) { closefrom(3); }")
    assert (result.returncode, result.stderr) == (0, "")


@pytest.mark.parametrize(
    ("code", "complaint"),
    [
        ("#include <sys/pidfd.h>", "one.c does not compile for glibc 2.34"),
        ("#include <linux/landlock.h>\nint right = LANDLOCK_ACCESS_FS_REFER;", "one.c does not compile for glibc 2.34"),
        ("int pidfd_open(int, int);\nint run(void) { return pidfd_open(1, 0); }", "one.c.o uses pidfd_open"),
    ],
    ids=["header", "constant", "own declaration"],
)
def test_a_c_file_that_needs_a_newer_system_fails(tmp_path, code, complaint):
    result = check_c_file(tmp_path, code)
    assert result.returncode == 1 and complaint in result.stderr


@pytest.mark.parametrize(("function", "exit_code"), [("epoll_wait", 0), ("epoll_pwait2", 1)])
def test_the_objects_of_swift_files_are_checked(tmp_path, function, exit_code):
    (tmp_path / "Loop.build").mkdir()
    code = f"int {function}(void);\nint run(void) {{ return {function}(); }}"
    subprocess.run(["gcc", "-x", "c", "-c", "-", "-o", tmp_path / "Loop.build/Loop.swift.o"], input=code, text=True, check=True)
    result = check(tmp_path, "symbols", ".")
    assert result.returncode == exit_code
    assert (f"Loop.swift.o uses {function}" in result.stderr) == (exit_code == 1)


def test_a_folder_without_objects_fails(tmp_path):
    result = check(tmp_path, "symbols", ".")
    assert result.returncode == 1 and "found no object files" in result.stderr


@pytest.mark.parametrize(
    ("call", "failing"),
    [("epoll_wait(0, events, 1, 0)", []), ("epoll_wait(0, nil, 1, 0)", ["2.39"]), ("pidfd_open(1, 0)", ["2.34", "2.39"])],
)
def test_swift_files_are_checked_against_the_oldest_and_the_newest_headers(tmp_path, call, failing):
    (tmp_path / "module.modulemap").write_text('module CLinux { header "linux.h" export * }')
    (tmp_path / "linux.h").write_text("#include <sys/epoll.h>")
    (tmp_path / "Loop.swift").write_text(f"import CLinux\nfunc wait(events: UnsafeMutablePointer<epoll_event>) {{ {call} }}")
    target = {"moduleName": "Loop", "sources": ["Loop.swift"], "importPath": ".", "otherArguments": []}
    (tmp_path / "description.json").write_text(json.dumps({"swiftCommands": {"Loop": target}}))
    result = check(tmp_path, "swift-files", ".")
    assert re.findall(r"Loop does not compile for glibc (\S+)", result.stderr) == failing
    assert result.returncode == (1 if failing else 0)
