"""What the tests share besides fixtures."""
import os
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import ashlar

ROOT = Path(__file__).resolve().parents[3]
BUILD = Path(os.environ.get("ASHLAR_BUILD", ROOT / "build/dev")).resolve()
# What the fixture `db` is: exclusive, guest, server or gateway.
MODE = os.environ.get("ASHLAR_MODE", "exclusive")
open_in_mode = ashlar.open if MODE == "exclusive" else ashlar.connect
# Multiplies the examples and rounds.
SCALE = int(os.environ.get("ASHLAR_SCALE", "1"))
# Reached only if something hangs.
TIMEOUT_SECONDS = 300

sys.path.append(str(ROOT / "tests/server"))
os.environ.setdefault("ASHLAR_SERVER", str(BUILD / "tools/ashlar-server"))


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    result = subprocess.run(command, capture_output=True, text=True,
                            **{"timeout": TIMEOUT_SECONDS, **options})
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def python_command(script, *arguments):
    # Development mode checks the allocator, and that it is only used with the GIL.
    return [sys.executable, "-X", "dev", "-W", "ignore::DeprecationWarning", "-c",
            textwrap.dedent(script), *map(str, arguments)]


def run_python(script, *arguments, stderr=""):
    """Returns the output of a script that must succeed and write exactly `stderr` to stderr."""
    result = subprocess.run(python_command(script, *arguments), capture_output=True, text=True,
                            timeout=TIMEOUT_SECONDS)
    assert (result.returncode, result.stderr) == (0, stderr)
    return result.stdout


def in_threads(*functions):
    """Runs them at the same time and returns their results."""
    with ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(each) for each in functions]]
