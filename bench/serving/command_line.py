"""What the server's benchmarks share: argument types, their programs, and the way they end."""
import argparse
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable

from serving.wire import Failure

ROOT = pathlib.Path(__file__).resolve().parents[2]
INSTALL_PEERS = ("    micromamba create -y -p /tmp/peers -c conda-forge valkey-server kvrocks\n"
                 f"    {sys.argv[0]} --peers /tmp/peers/bin")


def list_of(choices: Iterable[str]) -> Callable[[str], list[str]]:
    """A parser for a comma-separated selection, which it returns in the order of `choices`."""
    known = list(choices)

    def parse(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError("choose from " + ",".join(known))
        return [name for name in known if name in text.split(",")]
    return parse


def positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError("give a whole number above 0")
    return int(text)


def mebibytes(text: str) -> int:
    if not (match := re.fullmatch(r"([1-9]\d*)([MG])", text)):
        raise argparse.ArgumentTypeError("give a size such as 256M or 1G")
    return int(match[1]) * (1024 if match[2] == "G" else 1)


def find_peer(name: str, folder: str | None) -> str:
    if not (path := shutil.which(name, path=folder)):
        raise Failure(f"{name} is not in {folder or 'PATH'}. To install it:\n{INSTALL_PEERS}")
    return path


def build_server() -> str:
    for command in (["scripts/dependencies", "build"], ["cmake", "--preset", "release"],
                    ["cmake", "--build", "build/release", "--target", "ashlar_server_program"]):
        subprocess.run(command, cwd=ROOT, stdout=sys.stderr, check=True)
    return str(ROOT / "build/release/tools/ashlar-server")


def run_main(main: Callable[[], None]) -> None:
    # Unwinds, so that the servers are stopped and their data is removed.
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))
    try:
        main()
    except (Failure, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"{sys.argv[0]}: {error}")
