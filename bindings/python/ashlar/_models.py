"""Dataclasses and pydantic's models as dicts, in a form from which their classes rebuild them."""
import collections
import dataclasses
import json
from collections.abc import Callable
from typing import Any

from ._types import is_instance

MASK = "**********"  # what pydantic writes for a secret


def is_model(value: object) -> bool:
    return (is_instance(value, "pydantic.main", "BaseModel")
            or is_instance(value, "pydantic.v1.main", "BaseModel"))


def is_dataclass(value: object) -> bool:
    return dataclasses.is_dataclass(value) and not isinstance(value, type)


def dumps(value: Any, **options: bool) -> tuple[Any, Any]:
    """Returns the members as Python objects, and in pydantic's JSON form."""
    if is_dataclass(value):
        members = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        return members, members
    if hasattr(value, "model_dump"):
        return value.model_dump(**options), value.model_dump(mode="json", **options)
    return value.dict(), json.loads(value.json())


def input_names(name: str, field: Any, config: Any) -> list[str]:
    """Returns the keys from which pydantic reads a field."""
    if not isinstance(config, dict):  # pydantic 1
        return [name, field.alias] if config.allow_population_by_field_name else [field.alias]
    alias = field.validation_alias or field.alias
    if alias is None or config.get("validate_by_alias") is False:
        return [name]
    paths = [getattr(each, "path", [each]) for each in getattr(alias, "choices", [alias])]
    by_name = config.get("populate_by_name") or config.get("validate_by_name")
    return ([name] if by_name else []) + [path[0] for path in paths if len(path) == 1]


def parses_json(field: Any) -> bool:
    """Whether pydantic 1 reads the field, or a part of it, only from JSON text."""
    parts = getattr(field, "sub_fields", None) or ()
    return getattr(field, "parse_json", False) or any(map(parses_json, parts))


def has_default_value(field: Any, value: object) -> bool:
    factory = field.default_factory
    default = factory() if factory in (list, dict, set) else field.default
    return factory in (None, list, dict, set) and (value == default) is True


def is_excluded(field: Any) -> bool:
    """Otherwise pydantic omits a field only because it dumps a subclass as the declared class."""
    return (hasattr(field, "field_info")  # pydantic 1 dumps the actual class
            or bool(field.exclude or getattr(field, "exclude_if", None)))


def undeclared_attributes(record: Any) -> list[str]:
    """Returns the data that subclasses without @dataclass add to a dataclass."""
    names: list[str] = []
    for kind in type(record).__mro__:
        if "__dataclass_fields__" in vars(kind):
            break
        if not dataclasses.is_dataclass(kind):
            continue  # a mixin
        names += (name for name, hint in vars(kind).get("__annotations__", {}).items()
                  if "ClassVar" not in str(hint) and hasattr(record, name))
        if "__init__" in vars(kind):
            names += (name for name in getattr(record, "__dict__", ())
                      if not hasattr(getattr(kind, name, None), "__get__"))
    return [name for name in names
            if name not in record.__dataclass_fields__ and not name.startswith("_")]


@dataclasses.dataclass
class ModelWalk:
    """Walks a value beside its two dumps, and reports what its class could not read back."""

    convert: Callable[[Any, Any], Any]  # takes the two dumps of what is no container
    report_loss: Callable[[str, str], None]  # takes the field, and what happens to it
    may_rename: bool

    def form(self, value: Any, own: Any, as_json: Any, place: str = "") -> Any:
        """`value` is None where a serializer has changed the structure."""
        if getattr(type(value), "__pydantic_root_model__", False):
            value = value.root
        elif getattr(type(value), "__custom_root_type__", False):
            value = value.__root__
            own = own.get("__root__", own) if isinstance(own, dict) else own
        if isinstance(own, dict) and isinstance(as_json, dict) and len(own) == len(as_json):
            return self.members(value, own, as_json, place)
        sequences = (list, tuple, collections.deque)
        if isinstance(own, sequences) and isinstance(as_json, sequences):
            is_parallel = isinstance(value, sequences) and len(value) == len(own)
            originals = value if is_parallel else [None] * len(own)
            return list(map(self.form, originals, own, as_json, [place] * len(own)))
        if (hasattr(own, "get_secret_value") and as_json in (MASK, str(own))
                and as_json != own.get_secret_value()):
            self.report_loss(place, "is a secret, of which pydantic gives only a mask")
        return self.convert(own, as_json)

    def members(self, value: Any, own: dict[Any, Any], as_json: dict[Any, Any],
                place: str) -> dict[Any, Any]:
        is_record = is_model(value) or is_dataclass(value)
        values = dict(value) if isinstance(value, dict) else {}
        keys = self.stored_keys(value, own, values) if is_record else {}
        form = {}
        for (name, member), (key, json_member) in zip(own.items(), as_json.items()):
            field = f"{type(value).__name__}.{name}" if is_record else place
            original = values.get(name, getattr(value, name, None) if is_record else None)
            if (key := keys.get(name, key)) in form:
                self.report_loss(field, f"shares the key {key!r} with another field")
            form[key] = self.form(original, member, json_member, field)
        return form

    def stored_keys(self, record: Any, own: dict[Any, Any],
                    values: dict[Any, Any]) -> dict[str, str]:
        """Returns the keys to rename. Adds the fields to `values`, under their dumped keys."""
        kind, keys = type(record), {}
        fields = first_attribute(kind, "__pydantic_fields__", "model_fields", "__fields__")
        config = first_attribute(kind, "model_config", "__pydantic_config__", "__config__")
        if getattr(getattr(kind, "__pydantic_decorators__", None), "model_serializers", None):
            return {}  # the class has a form of its own
        others = list(getattr(record, "__pydantic_extra__", None) or ())
        if is_dataclass(record):
            for name in undeclared_attributes(record):
                self.report_loss(f"{kind.__name__}.{name}", "is not a field without @dataclass")
            others += (each.name for each in dataclasses.fields(record) if each.name not in fields)
        for name in others:
            if name not in own and len(own) < len(fields) + len(others):
                self.report_loss(f"{kind.__name__}.{name}", "is left out by pydantic")
        for name, field in fields.items():
            alias = getattr(field, "serialization_alias", None)
            key = alias if alias and alias in own and name not in own else name
            accepted = input_names(name, field, config)
            value = values[key] = getattr(record, name, None)
            if self.may_rename and key in own and value is not None and parses_json(field):
                self.report_loss(f"{kind.__name__}.{name}", "is read only from JSON text")
            if key in own and key in accepted:
                continue
            if key in own and accepted and self.may_rename:
                keys[key] = accepted[0]
            elif not has_default_value(field, value) or key not in own and not is_excluded(field):
                self.report_loss(f"{kind.__name__}.{name}",
                                 "is read only from an alias" if key in own
                                 else "is left out by pydantic")
        return keys


def first_attribute(kind: type, *names: str) -> Any:
    return next((getattr(kind, name) for name in names if hasattr(kind, name)), {})
