"""The runners of tests/calls/cases.jsonl. Each returns the outcomes of the cases."""
import asyncio
import collections
import inspect
import json
import os
import re
import subprocess

import ashlar
from support import BUILD, ROOT, TIMEOUT_SECONDS, run

PROGRAM = BUILD / "tools/ashlar"
NATIVE_RUNNER = BUILD / "tests/call_runner"
ADDON = BUILD / "bindings/node/ashlar.node"
# A sanitized program has its own copy of the runtime that Python preloads.
OWN_RUNTIME = {**os.environ, "LD_PRELOAD": ""}


def node_environment():
    modules = run(ROOT / "scripts/node_packages", ROOT / "bindings/node/test").splitlines()[-1]
    return {**os.environ, "ASHLAR_NODE_ADDON": str(ADDON), "NODE_PATH": modules}


def in_process(command, environment, target, cases, in_transaction):
    output = run(*command, target.function, target.name, *["transaction"] * in_transaction,
                 input="".join(json.dumps(case) + "\n" for case in cases), env=environment)
    return [json.loads(line) for line in output.splitlines()]


def cpp(*arguments):
    return in_process([NATIVE_RUNNER, "cpp"], OWN_RUNTIME, *arguments)


def header(*arguments):
    return in_process([NATIVE_RUNNER, "header"], OWN_RUNTIME, *arguments)


def c(*arguments):
    return in_process([NATIVE_RUNNER, "c"], OWN_RUNTIME, *arguments)


def node(*arguments):
    return in_process(["node", ROOT / "bindings/node/test/call_runner.js"], node_environment(),
                      *arguments)


def rounded(seconds):
    return seconds and round(seconds / 50) * 50


async def finished(result):
    if hasattr(result, "to_list"):
        result = result.to_list()
    result = await result if inspect.isawaitable(result) else result
    return list(result) if isinstance(result, ashlar.Cursor) else result


async def python_result(store, call, arguments):
    if call == "expire":
        arguments = {"key": arguments["key"], "when": arguments["ttl"]}
    if call in ("new_id", "words"):
        return getattr(ashlar, call)(*arguments.values())
    result = await finished(getattr(store, call)(**arguments))
    if isinstance(result, collections.Counter):
        return list(result.items())
    shown = {"ttl": rounded, "explain": lambda plan: plan.details["plan"],
             "indexes": lambda indexes: [index.name for index in indexes]}
    return shown[call](result) if call in shown else result


async def python_outcome(db, call, arguments, in_transaction):
    joins = in_transaction and hasattr(ashlar.Transaction, call)
    store = await finished(db.transaction()) if joins else db
    try:
        result = await python_result(store, call, arguments)
        if joins:
            await finished(store.commit())
        return {"result": json.loads(json.dumps(result))}
    except ashlar.Error as error:
        code = re.sub("(?<=.)([A-Z])", r" \1", type(error).__name__).lower().removesuffix(" error")
        return {"error": code, "index": getattr(error, "index", "")}
    except (AttributeError, TypeError):
        return {"lacks": True}
    finally:
        if joins:
            await finished(store.rollback())


async def python_outcomes(module, target, cases, in_transaction):
    db, outcomes = await finished(target.call(module)), []
    for case in cases:
        outcomes.append(await python_outcome(db, case["call"], case["arguments"], in_transaction))
    await finished(db.close())
    return outcomes


def python(*arguments):
    return asyncio.run(python_outcomes(ashlar, *arguments))


def with_asyncio(*arguments):
    return asyncio.run(python_outcomes(ashlar.aio, *arguments))


def listed(fields):
    return ", ".join(fields)


def query_words(a):
    """`a` has the arguments of a case, and "" for the others."""
    where = a["where"] if isinstance(a["where"], str) else json.dumps(a["where"])
    clauses = {"order by": listed(a["sort"]), "select": listed(a["fields"]), "by": listed(a["by"]),
               "limit": a["limit"], "skip": a["skip"]}
    return [a["prefix"], a["field"], "where", where, a["update"] and json.dumps(a["update"]),
            *(f"{word} {operand}" for word, operand in clauses.items() if operand)]


def cli_command(call, a):
    """Returns the words of the command, and what turns its lines into the result."""
    def first(name):
        return lambda rows: rows[0][name]

    def pairs(rows):
        return [list(row.values()) for row in rows]

    key, value, ttl = a["key"], json.dumps(a["value"]), a["ttl"] and f"--ttl={a['ttl']}s"
    scan = [a["reverse"] and "--reverse", a["limit"] and f"--limit={a['limit']}"]
    query = " ".join(query_words(a))
    return {
        "set": (["set", key, value, ttl], None),
        "insert": (["cas", key, value, "--absent"], first("stored")),
        "get": (["get", key], lambda rows: rows[0].get("value")),
        "exists": (["exists", key], first("exists")),
        "delete": (["del", key], None),
        "delete_range": (["delrange", a["start"], a["stop"]], None),
        "increment": (["increment", key, a["amount"]], first("value")),
        "compare_and_set": (["cas", key, a["expected"], a["desired"]], first("stored")),
        "ttl": (["ttl", key], lambda rows: rows[0]["ttl_ms"] and rounded(rows[0]["ttl_ms"] / 1000)),
        "expire": (["expire", key, f"{a['ttl']}s"], None),
        "persist": (["persist", key], None),
        "keys": (["keys", a["prefix"], *scan], lambda rows: [row["key"] for row in rows]),
        "items": (["prefix", a["prefix"], *scan], pairs),
        "range": (["range", a["start"], a["stop"]], pairs),
        "count": (["count", a["prefix"]], first("count")),
        "get_path": (["getpath", key, a["path"]],
                     lambda rows: None if isinstance(rows[0], dict) else rows[0]),
        "patch": (["update", key, "where true", json.dumps(a["update"]),
                   a["upsert"] and f"upsert key {key}"], None),
        "find": (["find", query], pairs),
        "find_one": (["find", query, "limit 1"], lambda rows: next(iter(pairs(rows)), None)),
        "count_where": (["count", query], first("count")),
        "count_by": (["countby", query], pairs),
        "distinct": (["distinct", query], list),
        "group": (["group", query], list),
        "explain": (["explain", query], first("plan")),
        "update_where": (["update", query], first("updated")),
        "delete_where": (["delete", query], first("deleted")),
        "create_index": (["index create", json.dumps(a["name"]), "on", a["prefix"], "fields",
                          listed(a["fields"]), a["unique"] and "unique",
                          a["collation"] and f"collation {a['collation']}"], None),
        "drop_index": (["index drop", a["name"]], None),
        "indexes": (["index list"], lambda rows: [row["name"] for row in rows]),
    }.get(call, (None, None))


def cli_outcome(target, call, arguments):
    words, convert = cli_command(call, collections.defaultdict(str, arguments))
    if words is None:
        return {"lacks": True}
    words = [*words[0].split(), *(str(word) for word in words[1:] if word)]
    done = subprocess.run([PROGRAM, "--json", target.name, *words], capture_output=True, text=True,
                          env=OWN_RUNTIME, timeout=TIMEOUT_SECONDS)
    rows = [json.loads(line) for line in done.stdout.splitlines()
            + re.findall("^{.*", done.stderr, re.MULTILINE)]
    failed = done.returncode and rows and isinstance(rows[0], dict) and "error" in rows[0]
    if failed and not call.startswith("get"):
        return {"error": rows[0]["code"]}
    return {"result": convert and convert(rows)}


def cli(target, cases, _):
    return [cli_outcome(target, case["call"], case["arguments"]) for case in cases]
