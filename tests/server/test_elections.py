"""The tests' tolerance of elections hides no failure."""
import itertools

import pytest

import elections


def read_until_right(client, scripts, leaders):
    """Each attempt expects "right" from the next script."""
    def check():
        assert client("EVAL", scripts.pop(0), 0) == b"right"
    elections.tolerate(check, leaders)


RIGHT, WRONG, REFUSED = "return 'right'", "return 'wrong'", "return {err = 'TRYAGAIN no leader'}"


def test_a_refusal_during_an_election_is_repeated(client):
    scripts = [REFUSED, REFUSED, RIGHT]
    read_until_right(client, scripts, itertools.count().__next__)
    assert not scripts


@pytest.mark.parametrize("scripts", [[WRONG], [REFUSED, WRONG], ["return 'MOVED'"],
                                     ["return {err = 'ERR other'}"], [REFUSED] * 4])
def test_a_wrong_answer_fails_even_during_an_election(client, scripts):
    with pytest.raises(AssertionError):
        read_until_right(client, [*scripts, RIGHT], itertools.count().__next__)


def test_a_refusal_without_an_election_fails(client):
    with pytest.raises(AssertionError):
        read_until_right(client, [REFUSED, RIGHT], lambda: 1)
