"""Values of types that JSON lacks. The extension's encoder calls this module for each."""
import datetime
import enum
import sys
from typing import Any

from ._errors import InvalidArgumentError
from ._models import ModelWalk, dumps, is_dataclass, is_model
from ._types import MISSING, EncodeHook, is_instance

# Purpose in native/json.h.
VALUE, FILTER, UPDATE = range(3)
ORDERING_OPERATORS = frozenset({"$gt", "$gte", "$lt", "$lte", "$min", "$max"})


def model_form(own: Any, as_json: Any) -> Any:
    """Takes pydantic's JSON form only for the types that have no form here."""
    if isinstance(own, dict) and isinstance(as_json, dict) and len(own) == len(as_json):
        return dict(zip(as_json, map(model_form, own.values(), as_json.values())))
    if isinstance(own, (list, tuple)) and isinstance(as_json, list):
        return list(map(model_form, own, as_json))
    return as_json if common_form(own) is own else own


def common_form(value: Any) -> Any:
    """Returns `value` itself if it has none."""
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if is_instance(value, "decimal", "Decimal") or is_instance(value, "uuid", "UUID"):
        return str(value)
    if isinstance(value, enum.Enum):
        return value if value is MISSING else value.value
    if is_dataclass(value):
        return dumps(value)[0]
    if is_model(value):
        return model_form(*dumps(value))
    if isinstance(value, (set, frozenset)):
        try:
            return sorted(value)
        except (TypeError, ArithmeticError):  # a Decimal may be NaN
            return sorted(value, key=repr)
    return value.tolist() if is_instance(value, "numpy", "ndarray") else value


def member_form(own: Any, as_json: Any) -> Any:
    """Converts a member of a dataclass or model without a hook.

    It leaves to substitute() what has a standard form, or would not compare rightly as text.
    """
    if (isinstance(own, (float, datetime.datetime)) or is_dataclass(own) or is_model(own)
            or is_instance(own, "decimal", "Decimal")):
        return own
    if (form := common_form(own)) is own:
        return as_json
    return list(map(member_form, form, form)) if isinstance(form, list) else member_form(form, form)


def record_form(value: Any, path: list[str | int]) -> Any:
    """Returns the form of a dataclass or model without a hook."""
    def refuse(field: str, reason: str) -> None:
        raise refusal(value, path, f"{field} {reason}, and would not be read back: store a dict")

    return ModelWalk(member_form, refuse, True).form(value, *dumps(value, round_trip=True))


def refuse_loss(field: str, reason: str) -> None:
    raise TypeError(f"{field} {reason}, and would not be read back: store a dict")


def encode_common(value: Any) -> Any:
    """An `encode` hook for common types. They are read back in their stored form.

    Dates and times become ISO 8601 text, Decimal and UUID text, a dataclass or pydantic model a
    dict, an Enum its value, a set a sorted list, and a numpy array a list. For Decimal as a
    number, which filters and sorts need, pass exact_decimals=True to open().
    """
    walk = ModelWalk(lambda member, _: member, refuse_loss, False)
    if is_model(value) or hasattr(value, "__pydantic_fields__") and is_dataclass(value):
        own, as_json = dumps(value)
        walk.form(value, own, as_json)
        return model_form(own, as_json)
    if is_dataclass(value):
        walk.stored_keys(value, dumps(value)[0], {})
    if (form := common_form(value)) is value:
        raise TypeError(f"encode_common() does not convert {type_name(value)}")
    return form


def type_name(value: object) -> str:
    kind = type(value)
    return f"{kind.__module__}.{kind.__name__}".removeprefix("builtins.").removeprefix("__main__.")


def describe_field(path: list[str | int]) -> str:
    field = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path)
    return f" (field {field.removeprefix('.')!r})" if path else ""


def refusal(value: object, path: list[str | int], advice: str) -> TypeError:
    return TypeError(f"a value of type {type_name(value)} cannot be stored as JSON"
                     f"{describe_field(path)}; {advice}")


def advice_for(value: Any) -> str:
    if is_instance(value, "decimal", "Decimal"):
        return ("pass exact_decimals=True to connect() or open(), or for text "
                "encode=ashlar.encode_common")
    if isinstance(value, datetime.datetime):
        return ("give it a time zone, as datetime.now(timezone.utc) does, or pass "
                "encode=ashlar.encode_common to connect() or open()")
    if hasattr(value, "get_secret_value"):
        return "store its get_secret_value() if the database may hold it in clear text"
    if common_form(value) is not value:
        return "convert it, or pass encode=ashlar.encode_common to connect() or open()"
    if isinstance(value, (bytes, bytearray, memoryview)) or is_instance(value, "array", "array"):
        return "use db.raw to store bytes"
    return "convert it, or pass an `encode` hook to connect() or open()"


def decimal_type() -> type:
    import decimal  # here, because most programs do not need it

    return decimal.Decimal


def decimal_digits(value: Any, path: list[str | int], purpose: int) -> str:
    """Returns a Decimal as a JSON number."""
    decimal = sys.modules["decimal"].Decimal
    if not value.is_finite():
        raise InvalidArgumentError(f"JSON has no NaN or infinity{describe_field(path)}")
    if purpose == FILTER and decimal(repr(float(value))) != value and not (
            value.as_tuple().exponent == 0 and -2**63 <= value < 2**64):
        raise InvalidArgumentError(
            f"the Decimal{describe_field(path)} has more digits than a filter compares; round it "
            "to 15 significant digits, or pass float(value)")
    return str(decimal(value))


def comparison_advice(value: Any, form: object, is_ordered: bool) -> str:
    """Returns "" if the stored form compares as the value does."""
    if isinstance(form, (int, float)) or is_instance(form, "decimal", "Decimal"):
        return ""
    if is_instance(value, "decimal", "Decimal"):
        return ("pass exact_decimals=True to connect() or open() and store the values again, or "
                "pass the stored form to compare that")
    if isinstance(value, datetime.time) and value.utcoffset() and value.isoformat() in str(form):
        return "convert all times to UTC"
    keeps_order = (isinstance(value, (datetime.date, datetime.time))
                   or is_instance(value, "uuid", "UUID"))
    return "encode it as a number, or pass that form" if is_ordered and not keeps_order else ""


def substitute(value: Any, hook: EncodeHook | None, path: list[str | int], purpose: int) -> Any:
    """Returns what to store in place of the value at `path` in its document."""
    if is_instance(value, "numpy", "generic") and value.dtype.kind in "biuf":
        return float(value) if value.dtype.kind == "f" else value.item()
    if value is MISSING:
        raise refusal(value, path, "it stands for an absent key only in compare_and_set()")
    if hook is None:
        if isinstance(value, datetime.datetime) and value.tzinfo and value.utcoffset() is not None:
            in_utc = value.astimezone(datetime.timezone.utc).isoformat(timespec="milliseconds")
            return in_utc.replace("+00:00", "Z")  # as JavaScript writes it
        if is_dataclass(value) or is_model(value):
            return record_form(value, path)
        raise refusal(value, path, advice_for(value))
    try:
        replacement = hook(value)
    except TypeError as error:
        raise refusal(value, path, f"the `encode` hook raised {error!r}") from error
    except Exception as error:
        error.add_note(f"while encoding a value of type {type_name(value)}{describe_field(path)}")
        raise
    if replacement is value:
        raise refusal(value, path, "the `encode` hook returned it unchanged")
    is_ordered = purpose != VALUE and any(step in ORDERING_OPERATORS for step in path)
    if (purpose == FILTER or is_ordered) and (
            advice := comparison_advice(value, replacement, is_ordered)):
        raise InvalidArgumentError(
            f"a value of type {type_name(value)}{describe_field(path)} is stored as a "
            f"{type_name(replacement)}, which does not compare as the value does; {advice}")
    return replacement
