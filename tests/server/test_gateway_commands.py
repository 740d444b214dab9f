"""The random comparisons with Redis of each family, through the gateway of 8 shards.

Their keys have no hash tags. The long suite has every variant of each, and more steps.
"""
import inspect
import itertools

import pytest

import test_geo
import test_hashes
import test_hyperloglogs
import test_keys
import test_large_strings
import test_lists
import test_sets
import test_sorted_sets
import test_stream_groups
import test_streams
import test_strings
import test_transactions
from differential import STEPS, Pair
from gateways import gateways, shared_cluster  # noqa: F401
from test_keys import bytewise_collation  # noqa: F401

SHORT_STEPS, LONG_STEPS = 60, 2000


def compare_large_strings(pair):
    pair.run(test_large_strings.step)


COMPARISONS = [
    test_strings.test_strings_match_redis, test_strings.test_bitmaps_match_redis,
    test_strings.test_bit_fields_match_redis, compare_large_strings,
    test_keys.test_key_commands_match_redis, test_keys.test_sort_matches_redis,
    test_hashes.test_random_commands_match_redis, test_sets.test_random_commands_match_redis,
    test_lists.test_random_commands, test_sorted_sets.test_random_commands_agree_with_redis,
    test_geo.test_random_commands_agree_with_redis, test_streams.test_random_commands,
    test_stream_groups.test_random_commands]
LONG_COMPARISONS = [
    test_strings.test_lcs_matches_redis, test_keys.test_sort_of_large_collections_matches_redis,
    test_hyperloglogs.test_hyperloglogs_match_redis, test_lists.test_bad_arguments,
    test_sorted_sets.test_bad_arguments_and_wrong_types_agree_with_redis,
    test_streams.test_bad_arguments, test_stream_groups.test_bad_arguments,
    test_transactions.test_random_transactions_match_redis]


def variants(test):
    """The arguments of each case that the test's `parametrize` marks give it."""
    cases = [{}]
    for mark in getattr(test, "pytestmark", []):
        names = mark.args[0].split(", ")
        cases = [{**case, **dict(zip(names, values if len(names) > 1 else [values]))}
                 for case in cases for values in mark.args[1]]
    return cases


def cases():
    short = [(test, len(variants(test)) - 1, SHORT_STEPS, []) for test in COMPARISONS]
    long = [(test, variant, LONG_STEPS, pytest.mark.long)
            for test in COMPARISONS + LONG_COMPARISONS for variant in range(len(variants(test)))]
    for (test, variant, steps, marks), protocol in zip(short + long, itertools.cycle([2, 3])):
        name = f"{test.__module__}-{test.__name__}-{variant}-{steps}-resp{protocol}"
        yield pytest.param(test, variants(test)[variant], steps, protocol, marks=marks,
                           id=name.replace("test_", ""))


@pytest.mark.parametrize("test, arguments, most_steps, protocol", cases())
def test_replies_match_redis(request, redis_server, test, arguments, most_steps, protocol):
    cluster = request.getfixturevalue("gateways")
    takes_signless_pair = "both" in inspect.signature(test).parameters

    class LimitedPair(test_sorted_sets.SignlessPair if takes_signless_pair else Pair):
        def run(self, step, steps=STEPS):
            super().run(step, min(steps, most_steps))

    test(LimitedPair(cluster.nodes[protocol - 1].gateway(protocol), redis_server.connect(protocol)),
         **arguments)
