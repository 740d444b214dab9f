"""The checker of histories, on known cases and against a search of all orders."""
import dataclasses
import itertools
import random

import pytest

from linearizability import OPEN, Operation, Violation, check


def append(start, end, value, length=None):
    return Operation("list", "append", start, end, value, length)


def read(start, end, values):
    return Operation("list", "range", start, end, result=tuple(values))


def put(start, end, value):
    return Operation("register", "set", start, end, value)


def get(start, end, value):
    return Operation("register", "get", start, end, result=value)


def cas(start, end, expected, value, before=None):
    return Operation("register", "cas", start, end, value, before, expected)


LEGAL = {
    "concurrent appends": [append(0, 5, "a", 2), append(1, 2, "b", 1), read(3, 4, "b")],
    "an open append runs late": [append(0, OPEN, "a"), read(1, 2, ""), read(3, 4, "a")],
    "an open append never runs": [append(0, OPEN, "a"), append(1, 2, "b", 1), read(3, 4, "b")],
    "an open append runs unread": [append(0, OPEN, "a"), append(1, 2, "b", 2)],
    "an open read says nothing": [append(0, 1, "a", 1), Operation("list", "range", 2, OPEN)],
    "an open set runs late": [put(0, OPEN, "a"), put(1, 2, "b"), get(3, 4, "b"), get(5, 6, "a")],
    "one cas of two wins": [cas(0, 3, None, "a"), cas(1, 2, None, "b", "a"), get(4, 5, "a")],
    "keys are independent": [append(0, 1, "a", 1), get(2, 3, None)],
}

ILLEGAL = {
    "a lost append": [append(0, 1, "a", 1), append(2, 3, "b", 1), read(4, 5, "b")],
    "a stale range": [append(0, 1, "a", 1), read(2, 3, "")],
    "a range goes back": [append(0, OPEN, "a"), read(1, 2, "a"), read(3, 4, "")],
    "a refused append has run": [read(0, 1, "a")],
    "an append runs twice": [append(0, OPEN, "a"), read(1, 2, "aa")],
    "a read from the future": [read(0, 1, "a"), append(2, 3, "a", 1)],
    "split brain": [append(0, OPEN, "a"), append(0, OPEN, "b"), read(1, 4, "a"), read(2, 3, "b")],
    "a length from nowhere": [append(0, 1, "a", 2)],
    "a stale get": [put(0, 1, "a"), put(2, 3, "b"), get(4, 5, "a")],
    "a refused set has run": [get(0, 1, "a")],
    "an open set runs twice": [put(0, OPEN, "a"), get(1, 2, "a"), put(3, 4, "b"), get(5, 6, "a")],
    "both cas win": [cas(0, 3, None, "a"), cas(1, 2, None, "b")],
}


@pytest.mark.parametrize("name", LEGAL)
def test_a_legal_history_passes(name):
    check(LEGAL[name])


@pytest.mark.parametrize("name", ILLEGAL)
def test_an_illegal_history_fails(name):
    with pytest.raises(Violation):
        check(ILLEGAL[name])


def execute(operation, state):
    """Returns the result and the next state."""
    if operation.kind == "append":
        return len(state) + 1, (*state, operation.value)
    if operation.kind == "set":
        return None, operation.value
    wins = operation.kind == "cas" and operation.expected == state
    return state, operation.value if wins else state


def is_linearization(order, state):
    for operation in order:
        result, state = execute(operation, state)
        if operation.end != OPEN and result != operation.result:
            return False
    return all(first.start <= second.end for first, second in itertools.combinations(order, 2))


def simulate(generator, kinds, state, count):
    """A legal history: operation i takes effect at time i."""
    history = []
    for i in range(count):
        operation = Operation("key", generator.choice(kinds), i - 3 * generator.random(),
                              i + 3 * generator.random(), i,
                              expected=generator.choice([state, generator.randrange(i + 1)]))
        is_open = generator.random() < 0.2
        result, following = execute(operation, state)
        if not is_open or generator.random() < 0.5:
            state = following
        history.append(dataclasses.replace(operation, **{"end": OPEN} if is_open else
                                           {"result": result}))
    return history


MODELS = pytest.mark.parametrize(
    "kinds, empty", [(("append", "range"), ()), (("get", "set", "cas"), None)],
    ids=["list", "register"])


@MODELS
def test_the_checker_agrees_with_a_search_of_all_orders(kinds, empty):
    generator = random.Random(1)
    verdicts = []
    for _ in range(600):
        history = simulate(generator, kinds, empty, 5)
        victim = history.pop(generator.randrange(5))
        if generator.random() < 0.7:
            shift = generator.uniform(-6, 6)
            history.append(dataclasses.replace(victim, start=victim.start + shift,
                                               end=victim.end + shift))
        # An open operation that never runs may as well come last.
        is_legal = any(is_linearization(order, empty) for order in itertools.permutations(history))
        verdicts.append(is_legal)
        if is_legal:
            check(history)
        else:
            with pytest.raises(Violation):
                check(history)
    assert 50 < sum(verdicts) < 550


@MODELS
def test_a_long_history_passes(kinds, empty):
    check(simulate(random.Random(2), kinds, empty, 1000))
