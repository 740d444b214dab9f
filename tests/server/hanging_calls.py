"""A name server and a file system that hang."""
import os
import pathlib
import subprocess


class Hangs:
    """See hanging_calls.c. As a context manager, it makes the calls hang."""

    def __init__(self, folder):
        library, self.file = folder / "hanging_calls.so", folder / "hangs"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library,
                        pathlib.Path(__file__).with_name("hanging_calls.c")], check=True)
        self.environment = {**os.environ, "LD_PRELOAD": str(library),
                            "ASHLAR_HANGS": str(self.file)}

    def __enter__(self):
        self.file.touch()

    def __exit__(self, *_):
        self.file.unlink()
