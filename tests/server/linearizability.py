"""Checks that a history of operations on independent keys is linearizable.

A key is a list or a register, and every written value is unique. An operation that was certainly
not executed is left out of the history, so its value must never be seen. One whose outcome is
unknown is open: it may take effect at any time after its start, or never.
"""
import collections
import dataclasses
import itertools
import math

OPEN = math.inf


@dataclasses.dataclass(frozen=True)
class Operation:
    """kind      value   result
    "append"  added   the list's new length
    "range"           the list, as a tuple
    "get"             the register's value, None at first
    "set"     new
    "cas"     new     the value before; it writes if that is `expected`
    """
    key: str
    kind: str
    start: float
    end: float  # OPEN if it has no result
    value: object = None
    result: object = None
    expected: object = None


class Violation(AssertionError):
    pass


def check(history):
    """Raises Violation unless each key's operations have a linearization."""
    by_key = collections.defaultdict(list)
    for operation in history:
        if operation.end != OPEN or operation.kind not in ("range", "get"):
            by_key[operation.key].append(operation)
    for operations in by_key.values():
        is_list = operations[0].kind in ("append", "range")
        (check_list if is_list else check_register)(operations)


def check_list(operations):
    """Reads and replies fix the place of each operation, so no search is needed."""
    appends = {each.value: each for each in operations if each.kind == "append"}
    reads = [each for each in operations if each.kind == "range"]
    longest = max((read.result for read in reads), key=len, default=())
    for read in reads:
        if read.result != longest[:len(read.result)]:
            raise Violation(f"two reads disagree: {read} and {longest}")
    if len(set(longest)) != len(longest):
        raise Violation(f"an append has run twice: {longest}")
    for value in longest:
        if value not in appends:
            raise Violation(f"{value} was read, but was refused or never sent")
    placed = place_appends(appends, longest)
    check_real_time([(2 * place - 1, append) for place, append in placed.items()] +
                    [(2 * len(read.result), read) for read in reads])


def place_appends(appends, longest):
    """The appends that have run, by their place from 1."""
    placed = {place: appends[value] for place, value in enumerate(longest, 1)}
    seen = {value: place for place, value in enumerate(longest, 1)}
    for append in appends.values():
        if append.end == OPEN:
            continue
        other = placed.setdefault(append.result, append)
        if other is not append or seen.get(append.value, append.result) != append.result:
            raise Violation(f"an acknowledged append was lost or moved: {append}; see {other}")
    # Open appends fill the places that nobody has seen. The oldest are the least constrained.
    unseen = iter(sorted((each for each in appends.values()
                          if each.end == OPEN and each.value not in seen),
                         key=lambda each: each.start))
    for place in range(1, max(placed, default=0)):
        if place not in placed:
            placed[place] = next(unseen, None)
            if placed[place] is None:
                raise Violation(f"no append can have made element {place} of {appends}")
    return placed


def check_real_time(ranked):
    """No operation may end before one of a lower rank starts."""
    latest = None
    ranked.sort(key=lambda pair: pair[0])
    for _, pairs in itertools.groupby(ranked, key=lambda pair: pair[0]):
        operations = [operation for _, operation in pairs]
        for operation in operations:
            if latest is not None and operation.end < latest.start:
                raise Violation(f"{latest} does not reflect the earlier {operation}")
        latest = max(operations + [latest or operations[0]], key=lambda each: each.start)


def observed_writes(operations):
    """Leaves out the open writes that nobody has seen, which can be taken as never executed.
    The others have run, so an open cas among them has met its expected value."""
    unseen = {each.value: each for each in operations if each.end == OPEN}
    kept = [each for each in operations if each.end != OPEN]
    for operation in kept:
        if operation.kind != "set" and (write := unseen.pop(operation.result, None)):
            kept.append(dataclasses.replace(write, result=write.expected))
    return sorted(kept, key=lambda each: each.start)


def check_register(operations):
    """Wing and Gong's search, which remembers the configurations that it has tried."""
    operations = observed_writes(operations)
    observers = collections.defaultdict(int)  # bit sets, by value
    for i, operation in enumerate(operations):
        if operation.kind != "set":
            observers[operation.result] |= 1 << i
    stack, tried, furthest = [(0, None)], set(), (0, None)
    while stack:
        done, state = stack.pop()
        if done.bit_count() == len(operations):
            return
        furthest = max(furthest, (done, state), key=lambda pair: pair[0].bit_count())
        for i in candidates(operations, done):
            each = operations[i]
            writes = each.kind == "set" or (each.kind == "cas" and each.expected == state)
            following = (done | 1 << i, each.value if writes else state)
            # A value never returns, so it must stay until all who have seen it are done.
            is_early = writes and observers[state] & ~following[0]
            fits = each.kind == "set" or each.result == state
            if fits and not is_early and following not in tried:
                tried.add(following)
                stack.append(following)
    done, state = furthest
    stuck = [operations[i] for i in candidates(operations, done)]
    late = [each for i, each in enumerate(operations) if (observers[state] & ~done) >> i & 1]
    raise Violation(f"the register holds {state}, and none of these can follow: {stuck}; "
                    f"these see that value later: {late}")


def candidates(operations, done):
    """The operations that start before every remaining one has ended."""
    first_end = OPEN
    for i in range((~done & (done + 1)).bit_length() - 1, len(operations)):
        if operations[i].start > first_end:
            return
        if not done >> i & 1:
            first_end = min(first_end, operations[i].end)
            yield i
