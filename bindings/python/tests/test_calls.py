"""tests/calls/cases.jsonl gives the same outcomes in every language, on every target."""
import json
import re

import pytest

import ashlar
import call_runners as runners
from support import ROOT
from targets import Target

FOLDER = ROOT / "tests/calls"
CASES = [json.loads(line) for line in (FOLDER / "cases.jsonl").read_text().splitlines()]
LACKING = json.loads((FOLDER / "lacking.json").read_text())
# The runner, what it needs, and whether it also runs each call in a transaction.
LANGUAGES = {"python": (runners.python, FOLDER, True),
             "asyncio": (runners.with_asyncio, FOLDER, True),
             "cpp": (runners.cpp, runners.NATIVE_RUNNER, True),
             "header": (runners.header, runners.NATIVE_RUNNER, True),
             "node": (runners.node, runners.ADDON, True),
             "c": (runners.c, runners.NATIVE_RUNNER, False),
             "cli": (runners.cli, runners.PROGRAM, False)}
# Python composes these of calls that have cases.
COMPOSED = {"batch", "clear", "modify", "pop", "raw", "setdefault", "update", "values"}
# Only a server writes what it reads; test_keys.py has its cases.
WITHOUT_CASES = {"get_collection"}


def is_excused(language, case):
    """lacking.json names "CALL", "CALL ARGUMENT", "CALL ARGUMENT=ELEMENT" or "CALL ARGUMENT=[]"."""
    call, given = case["call"], case["arguments"]
    names = {call, *(f"{call} {name}" for name in given),
             *(f"{call} {name}={each}" for name, value in given.items()
               if isinstance(value, list) for each in value or ["[]"])}
    return not names.isdisjoint(LACKING.get(language, ()))


def is_right(case, outcome):
    if "matches" in case:
        return re.search(case["matches"], str(outcome.get("result")))
    if "index" in case and outcome.get("index", case["index"]) != case["index"]:
        return False
    name = "error" if "error" in case else "result"
    return name in outcome and (json.dumps(outcome[name], sort_keys=True)
                                == json.dumps(case[name], sort_keys=True))


@pytest.fixture(scope="module", params=["exclusive", "guest", "server", "gateway"])
def shared_target(request, tmp_path_factory):
    with Target(tmp_path_factory.mktemp(request.param), request.param) as prepared:
        yield prepared


@pytest.mark.parametrize("language, in_transaction", [
    (name, joins) for name, (*_, may_join) in LANGUAGES.items() for joins in {False, may_join}])
def test_cases(shared_target, language, in_transaction):
    runner, needs, _ = LANGUAGES[language]
    if not needs.exists():
        pytest.skip(f"needs {needs}")
    with shared_target.call(ashlar) as db:
        for index in db.indexes():
            db.drop_index(index.name)
        db.clear()
    # Python runs the cases that a language lacks, since later ones build on them.
    wrong, start = [], 0
    while start < len(CASES):
        lacks = is_excused(language, CASES[start])
        end = next((at for at in range(start, len(CASES))
                    if is_excused(language, CASES[at]) != lacks), len(CASES))
        outcomes = (runners.python if lacks else runner)(shared_target, CASES[start:end],
                                                         in_transaction)
        wrong += [(case, outcome) for case, outcome in zip(CASES[start:end], outcomes, strict=True)
                  if not lacks and not is_right(case, outcome)]
        start = end
    assert not wrong, "\n".join(f"{case}\n    gave {outcome}" for case, outcome in wrong)


@pytest.mark.parametrize("language, in_transaction", [
    (name, joins) for name, (*_, may_join) in LANGUAGES.items() for joins in {False, may_join}
    if name != "cli"])
def test_cases_in_memory(tmp_path, language, in_transaction):
    runner, needs, _ = LANGUAGES[language]
    if not needs.exists():
        pytest.skip(f"needs {needs}")
    # Python cannot reach the database of another process to run what a language lacks. A case that
    # builds on such a call must give what it gives on a folder.
    cases = [case for case in CASES if not is_excused(language, case)]
    in_memory, on_folder = (runner(Target(tmp_path, mode), cases, in_transaction)
                            for mode in ("memory", "exclusive"))
    assert not [(case, outcome) for case, outcome, usual
                in zip(cases, in_memory, on_folder, strict=True)
                if not is_right(case, outcome) and (language != "c" or outcome != usual)]


def test_every_call_has_a_case_and_every_excuse_is_used():
    public = {name for name in dir(ashlar.Documents) if not name.startswith("_")}
    assert public - {case["call"] for case in CASES} == COMPOSED | WITHOUT_CASES
    for excuses in LACKING.values():
        assert {excuse.split()[0] for excuse in excuses} <= {case["call"] for case in CASES}
