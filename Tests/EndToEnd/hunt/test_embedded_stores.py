"""A hunt with power cuts agrees with the manuals of SQLite and LMDB on which of their settings are safe."""

import shutil
import sys

import pytest

from cluster import SUPPORT
from hunted import BROKEN, UNKNOWN

pytestmark = pytest.mark.long

#: Without a journal on the disk a crash may corrupt the database, and without syncs a power cut may do so in any mode
#: (sqlite.org/pragma.html, on `journal_mode` and `synchronous`).
SQLITE = {
    f"sqlite-{journal}-{synchronous}": journal not in ("memory", "off") and synchronous == "full"
    for journal in ("delete", "truncate", "persist", "wal", "memory", "off")
    for synchronous in ("off", "full")
}
#: With MDB_NOSYNC a crash of the system may undo the last transactions (lmdb.h, on `mdb_env_open`).
LMDB = {"lmdb": True, "lmdb-nosync": False}


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("engine", "is_safe"), (SQLITE | LMDB).items())
def test_only_the_safe_settings_pass(store, engine, is_safe):
    shutil.copytree(SUPPORT / "programs/embedded", store.folder, dirs_exist_ok=True)
    # Without this key, the hunt would wait for a slow recovery before it confirms a finding.
    store.write("hunt.yaml", (store.folder / "hunt.yaml").read_text() + "settle: 10s\n")
    store.environment |= {"ENGINE": engine, "PYTHON": sys.executable}
    with store.start("hunt", "--faults", "kill,power", "--seconds", 60, "--seed", 1) as hunt:
        said = ""
        for line in hunt.stdout:
            said += line
            if line.startswith("  the whole story is in"):
                # Shrinking would take another minute.
                hunt.terminate()
        code = hunt.wait()
    is_refused = code == UNKNOWN or code == BROKEN and "✗ run" in said
    assert code == 0 if is_safe else is_refused, said
