"""Every difference between Redis 7.0 and Redis 8 that the tests meet.

Ashlar answers as Redis 7.0 does. With a newer redis-server as the reference, each @difference
translates between the two, so that replies are still compared exactly. It gets a command and
ask(COMMAND…), which runs one on the reference, and returns the reply of Redis 7.0. The few inputs
that cannot be translated are tested only with Redis 7.0.

Where Ashlar follows a later correction, a @correction keeps Redis 7.0 out of the comparison.
"""
import collections
import functools
import re
import subprocess

from client import Error, Typed
from stream_groups import fields_of

DIFFERENCES = collections.defaultdict(list)
CORRECTIONS = collections.defaultdict(list)

NEW_COMMANDS = re.compile(
    rb"V[A-Z]+|ar[a-z]+|hp?(expire(at|time)?|ttl)|hpersist|hgetdel|h[gs]etex|hotkeys.*|waitaof|"
    rb"delex|digest|increx|msetex|trimslots|x(ackdel|cfgset|delex|idmprecord|nack)|"
    rb"client\|(no-touch|setinfo)|cluster\|(myshardid|migration|slot-stats|syncslots)")

# Places in a command's entry in the reply of COMMAND.
ARITY, CATEGORIES, TIPS, KEYS, SUBCOMMANDS = 1, 6, 7, 8, 9
OLD_DECLARATIONS = [
    ("zrank zrevrank", ARITY, 3),
    ("command|getkeys command|getkeysandflags", ARITY, -4),
    ("wait", CATEGORIES, ["@slow", "@connection"]),
    ("acl|deluser acl|save acl|setuser client|setname config|resetstat config|rewrite", TIPS, []),
    ("latency|reset", TIPS, [b"request_policy:all_nodes", b"response_policy:all_succeeded"]),
    ("msetnx", TIPS, [b"request_policy:multi_shard", b"response_policy:agg_min"]),
    ("randomkey", TIPS, [b"request_policy:all_shards", b"nondeterministic_output"]),
    ("scan", TIPS, [b"nondeterministic_output", b"request_policy:special"]),
]
OLD_FLAGS_OF_FIRST_KEY = {b"sinterstore": ["RW", "update"], b"xread": ["RO", "access"],
                          b"xreadgroup": ["RO", "access"]}

OLD_WORDING = [
    (r"ACL failure in script: User .* command",
     "The user executing the script can't run this command or subcommand"),
    (r"ACL failure in script: No permissions to access a key",
     "The user executing the script can't access at least one of the keys mentioned in the "
     "command arguments"),
    (r"ACL failure in script: No permissions to access a channel",
     "The user executing the script can't publish to the channel mentioned in the command"),
    (r"NOPERM User \S+ has", "NOPERM this user has"),
    (r"No permissions to access a (key|channel)",
     r"this user has no permissions to access one of the \1s used as arguments"),
    (r"Unbalanced 'xread' (.*) an ID(, '\+',)? or", r"Unbalanced XREAD \1 an ID or"),
    (r"Invalid log level", "Invalid debug level"),
]

# Scores and numeric arguments with the fewest digits.
CHANGED_IN_SCRIPTS = [b"'z', 0.1", b"'l', 0, 0.1"]


class Incomparable(Exception):
    """The reference cannot show what Redis 7.0 does. The command has changed nothing there."""


@functools.cache
def reference_version():
    """(major, minor) of the redis-server on PATH."""
    text = subprocess.check_output(["redis-server", "--version"], text=True)
    return tuple(map(int, re.search(r" v=(\d+)\.(\d+)", text).groups()))


def is_newer():
    return reference_version() > (7, 0)


def as_version_7(client):
    """A function that runs a command on a connection to the reference."""
    def ask(*command):
        words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
        run = client
        for translate in table.get(words[0].upper(), []) + table[b"*"]:
            run = functools.partial(translate, run)
        return run(*words)
    table = DIFFERENCES if is_newer() else CORRECTIONS
    return ask


def difference(names, table=DIFFERENCES):
    def register(translate):
        for name in names.encode().split():
            table[name].append(translate)
    return register


correction = functools.partial(difference, table=CORRECTIONS)


def map_leaves(change, reply):
    if isinstance(reply, list):
        return [map_leaves(change, element) for element in reply]
    if isinstance(reply, Typed):
        return Typed(reply[0], map_leaves(change, reply[1]))
    return change(reply)


def without_text(pattern, reply):
    return map_leaves(
        lambda leaf: re.sub(pattern, b"", leaf) if isinstance(leaf, bytes) else leaf, reply)


def without_fields(pattern, reply):
    if isinstance(reply, Typed):
        return Typed("%", [field for field in reply[1] if not re.match(pattern, field[0])])
    if isinstance(reply, list):
        return [part for field in zip(reply[::2], reply[1::2])
                if not re.match(pattern, field[0]) for part in field]
    return reply


@difference("ZADD ZINCRBY ZSCORE ZMSCORE ZRANGE ZREVRANGE ZRANGEBYSCORE ZREVRANGEBYSCORE ZUNION "
            "ZINTER ZDIFF ZPOPMIN ZPOPMAX ZMPOP BZPOPMIN BZPOPMAX BZMPOP ZRANDMEMBER ZSCAN")
def scores_have_the_fewest_digits_instead_of_17(ask, *command):
    def lengthen(leaf):
        if isinstance(leaf, bytes):
            return lengthen(leaf.decode("latin-1")).encode("latin-1")
        is_number = type(leaf) is str and re.fullmatch(r"-?\d+(\.\d+)?(e[-+]\d+)?", leaf)
        # The tests' only members that this would change are the limits of 64-bit integers.
        return "%.17g" % float(leaf) if is_number and "922337203685477580" not in leaf else leaf
    return map_leaves(lengthen, ask(*command))


@difference("GEOPOS GEOSEARCH GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO")
def coordinates_have_the_fewest_digits_instead_of_17_decimals(ask, *command):
    def lengthen(leaf):
        text = f"{float(leaf):.17f}".rstrip("0").rstrip(".")
        return text.encode() if isinstance(leaf, bytes) else text
    reply = ask(*command)
    for row in reply if isinstance(reply, list) else []:
        point = row[-1] if isinstance(row, list) and command[0].upper() != b"GEOPOS" else row
        if isinstance(point, list):
            point[:] = map_leaves(lengthen, point)
    return reply


@difference("ZRANK ZREVRANK")
def ranks_take_the_option_withscore(ask, *command):
    return ask(*command, *[b"surplus"] * (len(command) == 4))


@difference("INFO")
def the_key_space_counts_expiring_fields(ask, *command):
    return without_text(rb",subexpiry=0", ask(*command))


@difference("XINFO")
def streams_report_idempotent_producers(ask, *command):
    reply = ask(*command)
    is_stream = [word.upper() for word in command[1:2]] == [b"STREAM"]
    return without_fields(rb"idmp-|pids-|iids-", reply) if is_stream else reply


@difference("OBJECT")
def small_lists_and_sets_are_listpacks(ask, *command):
    reply = ask(*command)
    if reply != b"listpack":
        return reply
    return {"list": b"quicklist", "set": b"hashtable"}.get(ask("TYPE", command[2]), reply)


@correction("BITCOUNT BITPOS")
def bit_ranges_are_checked_before_the_key(ask, *command):
    is_count = command[0].upper() == b"BITCOUNT"
    bounds = b"".join(word + b"," for word in command[2 if is_count else 3:])
    valid = rb"(?i)|N,N,(bit,|byte,)?" + (b"" if is_count else b"|N,")
    valid = valid.replace(b"N", rb"(0|-?[1-9]\d*)")
    fits = all(-2 ** 63 <= int(number) < 2 ** 63 for number in re.findall(rb"-?\d+", bounds))
    if not (fits and re.fullmatch(valid, bounds)) and ask("TYPE", command[1]) != "string":
        raise Incomparable
    return ask(*command)


@difference("BITCOUNT")
def the_unit_of_an_empty_range_is_checked(ask, *command):
    bounds = [int(word) for word in command[2:4] if re.fullmatch(rb"-\d+", word)]
    is_empty = len(command) == 5 and len(bounds) == 2 and bounds[0] > bounds[1]
    return ask(*command[:4]) if is_empty else ask(*command)


@difference("ZRANGE ZRANGESTORE ZRANGEBYSCORE ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX")
def a_negative_offset_counts_from_the_end_of_a_large_set(ask, *command):
    return ask(*(b"1000000" if (before, word) == (b"LIMIT", b"-1") and place > 4 else word
                 for place, (before, word) in enumerate(zip([b"", *command], command))))


@difference("SORT SORT_RO")
def an_empty_string_is_no_number(ask, *command):
    reply = ask(*command)
    if isinstance(reply, Error) and ask("TYPE", *command[1:2]) == "list":
        if b"" in ask("LRANGE", command[1], 0, -1):
            raise Incomparable
    return reply


@correction("XSETID")
def the_last_id_may_not_precede_a_deleted_one(ask, *command):
    def numbers(text):
        return [*map(int, text.split(b"-")), 0][:2]
    info = ask("XINFO", "STREAM", *command[1:2])
    is_id = re.fullmatch(rb" *\+?\d+(- *\+?\d+)?", b"".join(command[2:3]))
    if is_id and not isinstance(info, Error):
        if numbers(command[2]) < numbers(fields_of(info)[b"max-deleted-entry-id"]):
            raise Incomparable
    return ask(*command)


@correction("EVAL")
def scripts_may_call_blocking_commands(ask, *command):
    if re.search(rb"'(blpop|bzpopmin|wait)'", b"".join(command[1:2])):
        raise Incomparable
    return ask(*command)


@difference("ACL")
def users_start_with_the_flag_sanitize_payload(ask, *command):
    def without_flag(reply):
        if isinstance(reply, Typed):
            return Typed(reply[0], without_flag(reply[1]))
        if isinstance(reply, list):
            return [without_flag(each) for each in reply if each != b"sanitize-payload"]
        return reply
    reply = ask(*command)
    # In Redis 7.0 the rule `reset` sets the flag, which the tests do with the user v.
    return reply if b"v" in command else without_flag(without_text(rb" sanitize-payload", reply))


@difference("ACL")
def there_are_more_commands_and_categories(ask, *command):
    reply = ask(*command)
    if command[1:2] == (b"CAT",) and isinstance(reply, list):
        return [name for name in reply if not NEW_COMMANDS.fullmatch(name)]
    return reply


@difference("COMMAND")
def commands_are_declared_differently(ask, *command):
    def restore(entries):
        kept = [entry for entry in entries if not NEW_COMMANDS.fullmatch(entry[0])]
        for entry in kept:
            for names, field, value in OLD_DECLARATIONS:
                if entry[0].decode() in names.split():
                    entry[field] = value
            if entry[0] in OLD_FLAGS_OF_FIRST_KEY:
                entry[KEYS][0][-5] = OLD_FLAGS_OF_FIRST_KEY[entry[0]]
            entry[SUBCOMMANDS] = restore(entry[SUBCOMMANDS])
        return kept
    reply = ask(*command)
    has_entries = command[1:2] in [(), (b"INFO",)] and isinstance(reply, list) and all(reply)
    return restore(reply) if has_entries else reply


@difference("*")
def errors_are_worded_differently(ask, *command):
    def reword(leaf):
        if isinstance(leaf, Error):
            for new, old in OLD_WORDING:
                leaf = Error(re.sub(new, old, leaf))
        elif isinstance(leaf, bytes) and command[:2] == (b"ACL", b"DRYRUN"):
            return re.sub(rb"^User \S+ has", b"This user has", leaf)
        return leaf
    return map_leaves(reword, ask(*command))


@difference("EVAL")
def some_scripts_have_other_results(ask, *command):
    if any(part in script for part in CHANGED_IN_SCRIPTS for script in command[1:2]):
        raise Incomparable
    return ask(*command)


def comparable_numbers(words):
    """Redis 8 parses numbers without strtod(), which treats these differently."""
    changed = ("", " 1", " 2", "0x10", "1e999") if is_newer() else ()
    return [word for word in words if word not in changed]


def checks_key_permissions_again_in_exec():
    """Redis 8.8 runs a queued command on a key that its transaction has just forbidden."""
    return not is_newer()


def checks_types_again_when_it_wakes_a_client():
    """A blocked command is run again, and fails if another of its keys has changed its type."""
    return is_newer()


def allows_blocking_commands_in_scripts():
    return is_newer()


def takes_field_options_in_any_order():
    """Ashlar parses the HEXPIRE family as Redis 8.8 does. Redis 8.0 wants FIELDS last."""
    return reference_version() >= (8, 8)
