"""The result lines of kvbench, for the scripts that make tables of them."""
import collections
import json
import statistics


def read(paths):
    """Yields the lines of these files."""
    for path in paths:
        with open(path, encoding="utf-8") as file:
            yield from map(json.loads, file)


def row_of(line):
    """`readrandom`; `readrandom:2` with two threads; `readrandom#2` the second time in a run."""
    threads, nth = line["threads"], line.get("nth", 1)
    return line["workload"] + f":{threads}" * (threads > 1) + f"#{nth}" * (nth > 1)


class Results:
    """Repetitions by tag, row and engine, each in the order in which they first came."""

    def __init__(self, lines):
        self.tags = collections.defaultdict(dict)
        for line in lines:
            engines = self.tags[line["tag"]].setdefault(row_of(line), {})
            engines.setdefault(line["engine"], []).append(line)

    def figures(self, tag, row, field):
        """{engine: [a figure for each repetition]}, of the engines that have any."""
        figures = {engine: [line[field] for line in lines if field in line]
                   for engine, lines in self.tags.get(tag, {}).get(row, {}).items()}
        return {engine: some for engine, some in figures.items() if some}

    def medians(self, tag, row, field):
        return {engine: statistics.median(some)
                for engine, some in self.figures(tag, row, field).items()}


def short(figure):
    """With three digits or so."""
    for unit, letter in (1e6, "M"), (1e3, "k"):
        if figure >= unit:
            return short(figure / unit) + letter
    return f"{figure:.{2 if figure < 10 else 1 if figure < 100 else 0}f}"


def print_table(title, heads, rows):
    """In Markdown; nothing without rows."""
    if rows := list(rows):
        print(f"**{title}**\n")
        for cells in heads, ["---"] + ["---:"] * (len(heads) - 1), *rows:
            print(f"| {' | '.join(cells)} |")
        print()
