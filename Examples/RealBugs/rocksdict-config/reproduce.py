"""Shows that a kill while rocksdict opens a database leaves one that `Rdict(path)` cannot open.

Exits with 0 if it does, and if the database survives the control, a kill just after the configuration has been written.
"""

import signal
import subprocess
import sys
import tempfile
from importlib.metadata import version
from pathlib import Path

CREATE = "db = Rdict('data'); db['key'] = 'value'; db.close()"
READ = "print(Rdict('data')['key'])"
READ_WITH_OPTIONS = "print(Rdict('data', Options())['key'])"
TIMEOUT_SECONDS = 60


def run(folder: str, code: str, *wrapper: str) -> subprocess.CompletedProcess[str]:
    command = [*wrapper, sys.executable, "-c", f"from rocksdict import Options, Rdict; {code}"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)


def can_read(folder: str, code: str) -> bool:
    result = run(folder, code)
    print(f"  {code}: {(result.stdout or result.stderr).splitlines()[-1]}")
    return result.stdout == "value\n"


def survives_kill(label: str, call: str, occurrence: int) -> bool:
    """Kills a reader just before one of its system calls on the configuration. Returns whether the database still opens."""
    with tempfile.TemporaryDirectory() as folder:
        run(folder, CREATE).check_returncode()
        config = Path(folder, "data/rocksdict-config.json").resolve()
        reader = run(folder, READ, "strace", "-P", str(config), "-e", f"inject={call}:signal=KILL:when={occurrence}")
        if reader.returncode != -signal.SIGKILL or "write(" not in reader.stderr:
            raise RuntimeError(f"the reader was not killed while it rewrote the configuration:\n{reader.stderr}")
        print(f"{label}: {config.name} has {config.stat().st_size} bytes")
        # The second attempt shows that a failed open does not repair the file.
        if can_read(folder, READ) or can_read(folder, READ):
            return True
        can_read(folder, READ_WITH_OPTIONS)
        return False


if __name__ == "__main__":
    print("rocksdict", version("rocksdict"))
    is_shown = not survives_kill("killed before the write", "write", 1)
    # The first close belongs to the read of the old configuration.
    is_control_clean = survives_kill("control, killed after the write", "close", 2)
    sys.exit(0 if is_shown and is_control_clean else 1)
