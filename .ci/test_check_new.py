"""New JavaScript and Python files are linted and their types checked; older ones are left alone."""

import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]

BAD_STYLE = "debugger;\n"
BAD_TYPE = "console.log(Math.abs('one'));\n"
NO_ANNOTATIONS = "def double(number):\n    return 2 * number\n"
NODE, PYTHON = "#!/usr/bin/env node\n", "#!/usr/bin/env python3\n"


@pytest.fixture
def check(tmp_path):
    """Checks a repository with these files, and returns the last line of the errors, or None if it passes."""

    def run(new, older=None):
        older = older or {}
        for name, text in {**new, **older, ".ci/older-files": "\n".join(older)}.items():
            if text is not None:
                (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / name).write_text(text)
        subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
        result = subprocess.run([ROOT / ".ci/check-new"], cwd=tmp_path, capture_output=True, text=True, check=False)
        print(result.stdout, result.stderr)
        return result.stderr.splitlines()[-1] if result.returncode else None

    return run


BAD_FILES = [
    ("biome", "style.js", BAD_STYLE),
    ("biome", "script", NODE + BAD_STYLE),
    ("biome", "Tests/style.js", BAD_STYLE),
    ("tsc", "type.js", BAD_TYPE),
    ("tsc", "typed-script", NODE + BAD_TYPE),
    ("mypy", "module.py", NO_ANNOTATIONS),
    ("mypy", "tool", PYTHON + NO_ANNOTATIONS),
]


@pytest.mark.parametrize(("tool", "name", "text"), BAD_FILES, ids=[f"{tool}-{name}" for tool, name, _ in BAD_FILES])
def test_a_bad_new_file_fails(check, tool, name, text):
    assert check({name: text}) == f"check-new: failed: {tool} {name}"


def test_bad_older_files_pass(check):
    assert check({}, older={name: text for _, name, text in BAD_FILES}) is None


def test_the_types_of_tests_are_not_checked(check):
    assert check({"Tests/a.js": BAD_TYPE, "a.test.js": BAD_TYPE, "Tests/a.py": NO_ANNOTATIONS, "test_a.py": NO_ANNOTATIONS}) is None


def test_an_older_file_that_a_new_one_imports_is_not_checked(check):
    older = {"old.js": NODE + BAD_STYLE + BAD_TYPE + "exports.one = 1;\n", "old.py": NO_ANNOTATIONS + "one: int = ''\n"}
    new = {
        "new.js": "'use strict';\nrequire('node:fs').writeSync(require('./old.js').one, require('ws').name);\n",
        "new.py": "import old\n\nprint(old.double(old.one))\n",
    }
    assert check(new, older) is None


@pytest.mark.parametrize(("member", "verdict"), [("length", None), ("size", "check-new: failed: tsc page/new.js")])
def test_a_new_script_of_the_page_sees_the_names_of_the_older_ones(check, tmp_path, member, verdict):
    (page,) = ROOT.glob("Sources/**/mesh.html")
    shutil.copytree(page.parent, tmp_path / "page")
    script = f"'use strict';\n\nfunction showLength() {{\n  document.title = String(LESSON_OPENING.{member});\n}}\n"
    assert check({"page/new.js": script}, older={f"page/{file.name}": None for file in page.parent.glob("*.js")}) == verdict


def test_the_list_names_only_files_that_exist(check):
    assert check({}, older={"gone.py": None}).endswith("do not exist; move or delete their lines: gone.py")
