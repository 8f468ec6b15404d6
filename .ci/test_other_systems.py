"""`other-systems` finds code that needs a newer glibc or newer kernel headers than those of RHEL 9."""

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
