"""The reference has the signature of every call."""
import inspect
import re

import ashlar
from support import ROOT

REFERENCE = (ROOT / "docs/reference/PYTHON.md").read_text()
# What the reference calls an instance of each class. Other classes go by their own names.
RECEIVERS = {"Handle": "db", "Store": "db", "Documents": "db", "Database": "db", "Batch": "batch",
             "Transaction": "tx", "Snapshot": "snapshot", "Cursor": "cursor", "ChangeFeed": "feed"}


def parameters(function):
    """Returns them as the reference writes them: with defaults, without types and `self`."""
    return str(inspect.Signature([
        each.replace(annotation=each.empty)
        for each in inspect.signature(function).parameters.values() if each.name != "self"]))


def public_calls(module):
    """Yields the name in the reference, and the function."""
    for name in module.__all__:
        member = getattr(module, name)
        if inspect.isroutine(member):
            yield f"ashlar.{name}", member
        for base in getattr(member, "__mro__", ()):
            if base.__module__.startswith("ashlar"):
                for method, function in vars(base).items():
                    if not method.startswith("_") and callable(function):
                        yield f"{RECEIVERS.get(base.__name__, base.__name__)}.{method}", function


def documented_calls():
    text = "".join(re.findall(r"```text\n(.*?)```", REFERENCE, re.DOTALL))
    return {" ".join(call.split()) for call in re.findall(r"^[\w.]+\([^)]*\)", text, re.MULTILINE)}


def test_the_reference_has_exactly_the_public_calls():
    assert documented_calls() == {name + parameters(call) for name, call in public_calls(ashlar)}


def test_asyncio_has_the_same_parameters():
    calls = {name.replace(".aclose", ".close") + parameters(call)
             for name, call in public_calls(ashlar.aio)}
    assert [call for call in calls - documented_calls() if f"`await {call}`" not in REFERENCE] == []
