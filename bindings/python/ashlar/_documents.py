"""Queries and partial updates of JSON values.

The extension module takes a query as a tuple, which may end after its second member: prefix, where,
sort, fields, without, limit, skip, after, plan, collation, upsert and upsert_key.
"""
from __future__ import annotations

import collections
import functools
import numbers
from collections.abc import Callable, Mapping
from typing import Any

from ._errors import InvalidArgumentError, NotFoundError
from ._native import Cursor
from ._records import Explanation, Pair
from ._store import Store
from ._types import Direction, Duration, Fields, Filter, Key, Order, flag

# Aggregate::Kind in ashlar/query.h.
COUNT, SUM, AVERAGE, MINIMUM, MAXIMUM = range(5)
SIGNS: dict[Direction, str] = {1: "", "asc": "", -1: "-", "desc": "-"}


def paths(fields: Fields | None) -> tuple[str, ...]:
    if fields is None or isinstance(fields, str):
        return () if fields is None else (fields,)
    if isinstance(fields, Mapping):
        raise TypeError("fields are a str or a list of str, not a dict")
    return tuple(fields)


def signed(path: str, direction: Direction) -> str:
    if isinstance(direction, bool) or direction not in SIGNS:
        raise InvalidArgumentError(f"the direction of {path!r} must be 1, -1, 'asc' or 'desc'")
    if not isinstance(path, str):
        raise TypeError(f"a field is a str, not {type(path).__name__}")
    if path.startswith("-"):
        raise InvalidArgumentError(f"{path!r} has two directions; write {path[1:]!r}, or "
                                   f"$[{path!r}] if the minus sign is part of the name")
    return SIGNS[direction] + path


def ordered_paths(order: Order | None) -> tuple[str, ...]:
    """Returns paths with a leading minus sign for descending order."""
    if order is None or isinstance(order, str):
        return () if order is None else (order,)
    if isinstance(order, (set, frozenset)) and len(order) > 1:
        raise TypeError('a set has no order; write ["city", "-age"] or {"age": -1}')
    fields = order.items() if isinstance(order, Mapping) else order
    return tuple(signed(*field) if isinstance(field, tuple) else field for field in fields)


def hashable(value: Any) -> Any:
    if isinstance(value, dict):
        return tuple((name, hashable(value[name])) for name in sorted(value))
    return tuple(map(hashable, value)) if isinstance(value, list) else value


def is_scalar(value: object) -> bool:
    return value is None or isinstance(value, (str, numbers.Number))


def holds(value: Any, part: object) -> bool:
    """A lambda such as `d.setdefault("tags", [])` returns a part of the document, not a new one."""
    parts = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return value is part or any(holds(each, part) for each in parts)


def changing_query(prefix: Key, where: Filter | None, sort: Order | None, limit: int | None,
                   upsert: bool = False, upsert_key: Key = "") -> tuple[Any, ...]:
    if where is None or isinstance(where, str) and not where.strip():
        raise (TypeError if where is None else InvalidArgumentError)(
            "a filter is required; {} matches every document")
    return (prefix, where, ordered_paths(sort) or None, None, None, limit, 0, None, "", "",
            flag("upsert", upsert), upsert_key)


def uses_batches(query: tuple[Any, ...], in_batches: bool, job: str | None,
                 progress: object) -> bool:
    if not flag("in_batches", in_batches) and (job is not None or progress is not None):
        raise InvalidArgumentError("job and progress need in_batches=True")
    if in_batches and query[2:] != changing_query("", {}, None, None)[2:]:
        raise InvalidArgumentError("in_batches takes no sort, limit or upsert")
    if not isinstance(job, str | None):
        raise TypeError(f"job must be a str, not {type(job).__name__}")
    if job == "":
        raise InvalidArgumentError("the job's name is empty")
    if progress is not None and not callable(progress):
        raise TypeError("progress must be callable")
    return in_batches


class Documents(Store[str, Any]):
    """A store of JSON values. Filters are text, such as "age > 30", or dicts in MongoDB's style.

    The first argument of a query is a key prefix. A dict in its place filters all keys.
    """

    _stores_decimals_as_text = False

    @functools.cached_property
    def raw(self) -> Store[bytes, bytes]:
        """The same data, with keys and values as bytes."""
        view: Store[bytes, bytes] = Store()
        view._view(self, True)
        return view

    def _order(self, prefix: Key | Filter, sort: Order) -> tuple[str, ...]:
        """The extension module calls this for a query that has a sort order."""
        order = ordered_paths(sort)
        if self._stores_decimals_as_text:
            self._refuse_decimal_text(prefix, order)
        return order

    def _refuse_decimal_text(self, prefix: Key | Filter, order: tuple[str, ...]) -> None:
        """Searches further only if the field's first value is a number in text."""
        prefix = "" if isinstance(prefix, Mapping) else prefix
        for name in (each.lstrip("+-") for each in order if isinstance(each, str)):
            first = not name.startswith("$") and self.find_one(prefix, {name: {"$ne": None}})
            value = first and self.get_path(first.key, name)
            if (isinstance(value, str) and value.lstrip("-").replace(".", "", 1).isdigit()
                    and self.find_one(prefix, {name: {"$regex": r"^-?\d+\.\d+$"}}, fields=())):
                raise InvalidArgumentError(
                    f"{name!r} holds decimals as text, in which 9.50 is above 20; store them with "
                    f"exact_decimals=True, or write {'$.' + name!r} to order them as text")

    def find(self, prefix: Key | Filter = "", where: Filter | None = None, *,
             sort: Order | None = None, limit: int | None = None, skip: int = 0,
             fields: Fields | None = None, without: Fields | None = None, after: str | None = None,
             plan: str = "", collation: str = "") -> Cursor[tuple[str, Any]]:
        """Iterate over the (key, document) pairs that match.

        `sort="-age"` or `sort={"age": -1}` sorts in descending order, and `collation` is an ICU
        locale for it. `fields` and `without` select parts of documents. `after` takes an earlier
        cursor's resume_token().
        """
        return self._find(
            (prefix, where, sort, fields, without, limit, skip, after, plan, collation))

    def find_one(self, prefix: Key | Filter = "", where: Filter | None = None, *,
                 sort: Order | None = None, fields: Fields | None = None,
                 without: Fields | None = None) -> Pair | None:
        """Return the first pair of find(), which has `key` and `value`, or None."""
        found = self._find_one((prefix, where, sort, fields, without))
        return None if found is None else tuple.__new__(Pair, found)  # faster than Pair()

    def explain(self, prefix: Key | Filter = "", where: Filter | None = None, *,
                sort: Order | None = None, limit: int | None = None, skip: int = 0,
                plan: str = "", collation: str = "") -> Explanation:
        """Run find() to its end, and describe the plan and the types of the query's fields."""
        return Explanation(*self._explain(
            (prefix, where, sort, None, None, limit, skip, None, plan, collation)))

    def count_where(self, prefix: Key | Filter = "", where: Filter | None = None) -> int:
        """Return the number of documents that match."""
        return self._count_where((prefix, where))

    def count_by(self, prefix: Key, field: str, where: Filter | None = None, *,
                 sort: Order | None = None, limit: int | None = None,
                 skip: int = 0) -> collections.Counter[Any]:
        """Count the documents for each value of a field, or each element of its arrays.

        Documents without the field count under None. Inner lists and dicts become tuples.
        `sort="-count", limit=10` gives the ten most common values.
        """
        counts: collections.Counter[Any] = collections.Counter()
        for value, count in self._count_by((prefix, where, sort, None, None, limit, skip), field):
            value = value if isinstance(value, str) else hashable(value)
            counts[value] = counts.get(value, 0) + count  # in Python, True is 1
        return counts

    def distinct(self, prefix: Key, field: str, where: Filter | None = None, *,
                 sort: Order | None = None, limit: int | None = None, skip: int = 0) -> Cursor[Any]:
        """Iterate over the different values of a field, in order."""
        return self._distinct((prefix, where, sort, None, None, limit, skip), field)

    def group(self, prefix: Key | Filter = "", where: Filter | None = None, *,
              by: Fields | None = None, sum: Fields | None = None, avg: Fields | None = None,
              min: Fields | None = None, max: Fields | None = None, sort: Order | None = None,
              limit: int | None = None, skip: int = 0) -> Cursor[dict[str, Any]]:
        """Iterate over one dict per group: the `by` fields, "count", "sum_FIELD" and so on.

        `sort` names such members, and `limit` and `skip` count groups.
        """
        wanted = {SUM: sum, AVERAGE: avg, MINIMUM: min, MAXIMUM: max}
        aggregates = [(kind, path) for kind in wanted for path in paths(wanted[kind])]
        if self._stores_decimals_as_text:
            self._refuse_decimal_text(prefix, paths(min) + paths(max))
        return self._group((prefix, where, sort, None, None, limit, skip), paths(by),
                           ((COUNT, ""), *aggregates))

    def update_where(self, prefix: Key, where: Filter, update: str | Mapping[str, Any], *,
                     sort: Order | None = None, limit: int | None = None, upsert: bool = False,
                     upsert_key: Key = "", in_batches: bool = False, job: str | None = None,
                     progress: Callable[[int], object] | None = None) -> int:
        """Change the matching documents atomically, and return their number.

        `update` is a merge patch, or has operators such as $set and $inc. With `upsert`, a document
        is inserted if none matches: at `upsert_key`, or else at the prefix followed by its _id.

        `in_batches` changes any number of documents, each once, in many commits. After an
        interruption the same call resumes. A `job` with a name is remembered, and never runs twice.
        `progress` gets the number changed so far; an exception from it stops the job.
        """
        query = changing_query(prefix, where, sort, limit, upsert, upsert_key)
        if uses_batches(query, in_batches, job, progress):
            return self._change_in_batches(query, False, update, job or "", progress)
        return self._update_where(query, update)

    def update_one(self, prefix: Key, where: Filter, update: str | Mapping[str, Any], *,
                   sort: Order | None = None, upsert: bool = False,
                   upsert_key: Key = "") -> Pair | None:
        """Change the first match atomically, and return its new pair, or None."""
        query = changing_query(prefix, where, sort, None, upsert, upsert_key)
        found = self._update_one(query, update)
        return None if found is None else Pair(*found)

    def delete_where(self, prefix: Key, where: Filter, *, sort: Order | None = None,
                     limit: int | None = None, in_batches: bool = False, job: str | None = None,
                     progress: Callable[[int], object] | None = None) -> int:
        """Delete the matching documents atomically, and return their number.

        The last three arguments are those of update_where().
        """
        query = changing_query(prefix, where, sort, limit)
        if uses_batches(query, in_batches, job, progress):
            return self._change_in_batches(query, True, None, job or "", progress)
        return self._delete_where(query)

    def get_path(self, key: Key, path: str, default: Any = None) -> Any:
        """Return the part of a document at a path such as "address.city", or `default`."""
        return self._get_path(key, path, default)

    def patch(self, key: Key, update: str | Mapping[str, Any], *, upsert: bool = False,
              ttl: Duration | None = None) -> None:
        """Change one document atomically, with an `update` as for update_where().

        With `upsert`, an absent key counts as {}, and gets the `ttl`.
        """
        self._patch(key, update, flag("upsert", upsert), ttl)

    def modify(self, key: Key, change: Callable[[Any], object]) -> Any:
        """Change one document atomically, keep its TTL, and return it.

        `change` alters its argument, or returns a new value. After a conflict it runs again.
        """
        if not callable(change):
            raise TypeError("modify() takes a function; patch() takes a dict")
        stored, document = self._read(key)
        if stored is None:
            raise NotFoundError(f"no such key: {key!r}")
        before = self._encode(document)
        result = change(document)
        if result is not None and is_scalar(document):
            document = result
        elif not is_scalar(result) and not holds(document, result):
            if self._encode(document) != before or type(result) is not type(document):
                raise TypeError("the function of modify() must either change its argument, or "
                                f"return a new {type(document).__name__}")
            document = result
        if (after := self._encode(document)) != before:
            self._rewrite(key, stored, before, after)
        return document
