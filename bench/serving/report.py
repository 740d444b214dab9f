"""Progress on standard error, and tables on standard output."""
import sys
from collections.abc import Iterable, Sequence


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def print_table(title: str, heads: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    print(f"**{title}**\n")
    for cells in heads, ["---"] + ["---:"] * (len(heads) - 1), *rows:
        print(f"| {' | '.join(cells)} |")
    print(flush=True)


def ratio_range(ours: Iterable[float], theirs: Iterable[float]) -> str:
    """The lowest and highest ratio of a run to the peer's run next to it."""
    ratios = [own / other for own, other in zip(ours, theirs, strict=True)]
    return f"{min(ratios):.2f}–{max(ratios):.2f}"
