"""bench/calls runs every call in Python and asyncio, and gets SQLite's answers."""
import re
import sys

from support import BUILD, ROOT, run


def test_every_call_gives_the_answers_of_sqlite():
    output = run(sys.executable, ROOT / "bench/calls", "--build", BUILD, "--languages", "python",
                 "asyncio", "--sizes", "300", "--seconds", "0.001", "--slices", "3")
    ratios = re.findall(r"^\| (\w+) \|.*\| \d+\.\d\d \|$", output, re.MULTILINE)
    assert len(set(ratios)) == 16 and len(ratios) == 4 * 16  # two languages and two shapes
