"""Fixtures for tests of the `ashlar` program, which the variable ASHLAR_PROGRAM names."""

import os
import pty
import subprocess
import tty

import pytest

TIMEOUT_SECONDS = 300


class Program:
    """Runs the program in a scratch folder. Calling it runs `ashlar db WORD...`."""

    def __init__(self, folder):
        self.path = os.path.abspath(os.environ["ASHLAR_PROGRAM"])
        self.folder = folder
        self.environment = {**os.environ, "HOME": str(folder), "NO_COLOR": "1"}

    def __call__(self, *words, **options):
        return self.run("db", *words, **options)

    def run(self, *words, stdin=b"", code=0):
        """Runs `ashlar WORD...` and checks its exit code, unless `code` is None.

        The result has the bytes in `stdout` and `stderr`, and the text in `out` and `err`.
        """
        done = subprocess.run(
            [self.path, *map(str, words)], cwd=self.folder, env=self.environment,
            input=stdin.encode() if isinstance(stdin, str) else stdin,
            capture_output=True, timeout=TIMEOUT_SECONDS, check=False)
        done.out = done.stdout.decode(errors="replace")
        done.err = done.stderr.decode(errors="replace")
        assert code is None or done.returncode == code, done.err
        return done

    def on_terminal(self, *words):
        """Returns the bytes that `ashlar db WORD...` writes to a terminal, messages included."""
        ours, theirs = pty.openpty()
        tty.setraw(theirs)
        with subprocess.Popen([self.path, "db", *map(str, words)], cwd=self.folder,
                              env=self.environment, stdin=subprocess.DEVNULL, stdout=theirs,
                              stderr=theirs):
            os.close(theirs)
            shown = b""
            try:
                while chunk := os.read(ours, 65536):
                    shown += chunk
            except OSError:  # Linux reports the end of a terminal as EIO.
                pass
        os.close(ours)
        return shown


@pytest.fixture
def ashlar(tmp_path):
    return Program(tmp_path)
