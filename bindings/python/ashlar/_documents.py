"""Queries and partial updates of JSON values."""
from __future__ import annotations

import functools
import re
import warnings
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from ._errors import InvalidArgumentError
from ._native import Cursor
from ._records import Explanation
from ._store import Store
from ._types import Direction, Fields, Filter, Key, Order

# Aggregate::Kind in ashlar/query.h.
COUNT, SUM, AVERAGE, MINIMUM, MAXIMUM = range(5)
SIGNS: dict[Direction, str] = {1: "", "asc": "", -1: "-", "desc": "-"}
# A JSON object, or a field and an operator. A prefix such as "year=2024/" ends with a separator.
LOOKS_LIKE_FILTER = re.compile(
    r'\s*(\{\s*"|(not |\()*[\w$.\[\]-]+'
    r"(\s*[!<>=]| (not )?(in ?\(|between |exists|is |contains |matches |starts with |i?like )))"
    r"(?!.*[:/=]$)")


class Query(NamedTuple):
    """The order of the fields is known to native/queries.cc."""

    prefix: Key
    where: Key
    sort: tuple[str, ...] = ()
    limit: int | None = None
    skip: int = 0
    fields: tuple[str, ...] = ()
    without: tuple[str, ...] = ()
    after: str = ""
    plan: str = ""
    collation: str = ""
    upsert: bool = False
    upsert_key: Key = ""


def paths(fields: Fields | None) -> tuple[str, ...]:
    if isinstance(fields, Mapping):
        raise TypeError("fields are a str or a list of str, not a dict")
    return (fields,) if isinstance(fields, str) else tuple(fields or ())


def ordered_paths(order: Order | None) -> tuple[str, ...]:
    """Returns paths with a leading minus sign for descending order."""
    def signed(path: str, direction: Direction) -> str:
        if direction not in SIGNS:
            raise InvalidArgumentError(f"the direction of {path!r} must be 1, -1, 'asc' or 'desc'")
        return SIGNS[direction] + path

    if isinstance(order, str):
        return (order,)
    fields = order.items() if isinstance(order, Mapping) else order or ()
    return tuple(signed(*field) if isinstance(field, tuple) else field for field in fields)


def uses_batches(query: Query, in_batches: bool, job: str | None, progress: object) -> bool:
    if not in_batches and (job is not None or progress is not None):
        raise InvalidArgumentError("job and progress need in_batches=True")
    if in_batches and query != Query(query.prefix, query.where):
        raise InvalidArgumentError("in_batches takes no sort, limit or upsert")
    if job == "":
        raise InvalidArgumentError("the job's name is empty")
    if progress is not None and not callable(progress):
        raise TypeError("progress must be callable")
    return in_batches


class Documents(Store[str, Any]):
    """A store of JSON values. Filters are text, such as "age > 30", or dicts in MongoDB's style.

    The first argument of a query is a key prefix. A dict in its place filters all keys.
    """

    @functools.cached_property
    def raw(self) -> Store[bytes, bytes]:
        """The same data, with keys and values as bytes."""
        return self._raw_view()

    def _text(self, argument: Filter | None, is_filter: bool = True) -> Key:
        if argument is None:
            return ""
        if isinstance(argument, str):
            return argument
        if isinstance(argument, Mapping):
            return (self._encode_filter if is_filter else self._encode)(dict(argument))
        raise TypeError(f"expected str or dict, not {type(argument).__name__}")

    def _query(self, prefix: Key | Filter, where: Filter | None, **options: Any) -> Query:
        if where is None and isinstance(prefix, str) and LOOKS_LIKE_FILTER.match(prefix):
            warnings.warn(f"{prefix!r} is taken as a key prefix. If it is a filter, pass it as "
                          "where=...; if not, add where={}", stacklevel=3)
        if not isinstance(prefix, Mapping):
            return Query(prefix, self._text(where), **options)
        if where is not None:
            raise TypeError("a query takes one filter, after the key prefix")
        return Query("", self._text(prefix), **options)

    def find(self, prefix: Key | Filter = "", where: Filter | None = None, *,
             sort: Order | None = None, limit: int | None = None, skip: int = 0,
             fields: Fields | None = None, without: Fields | None = None, after: str | None = None,
             plan: str = "", collation: str = "") -> Cursor[tuple[str, Any]]:
        """Iterate over the (key, document) pairs that match.

        `sort="-age"` or `sort={"age": -1}` sorts in descending order, and `collation` is an ICU
        locale for it. `fields` and `without` select parts of documents. `after` takes an earlier
        cursor's resume_token().
        """
        return self._find(self._query(
            prefix, where, sort=ordered_paths(sort), limit=limit, skip=skip, fields=paths(fields),
            without=paths(without), after=after or "", plan=plan, collation=collation))

    def explain(self, prefix: Key | Filter = "", where: Filter | None = None, *,
                sort: Order | None = None, limit: int | None = None, skip: int = 0,
                plan: str = "", collation: str = "") -> Explanation:
        """Run find() to its end, and describe the plan."""
        return Explanation(*self._explain(self._query(
            prefix, where, sort=ordered_paths(sort), limit=limit, skip=skip, plan=plan,
            collation=collation)))

    def count_where(self, prefix: Key | Filter = "", where: Filter | None = None) -> int:
        """Return the number of documents that match."""
        return self._count_where(self._query(prefix, where))

    def distinct(self, prefix: Key, field: str, where: Filter | None = None) -> Cursor[Any]:
        """Iterate over the different values of a field, in order."""
        return self._distinct(self._query(prefix, where), field)

    def group(self, prefix: Key | Filter = "", where: Filter | None = None, *,
              by: Fields | None = None, sum: Fields | None = None, avg: Fields | None = None,
              min: Fields | None = None, max: Fields | None = None) -> Cursor[dict[str, Any]]:
        """Iterate over one dict per group: the `by` fields, "count", "sum_FIELD" and so on."""
        wanted = {SUM: sum, AVERAGE: avg, MINIMUM: min, MAXIMUM: max}
        aggregates = [(kind, path) for kind in wanted for path in paths(wanted[kind])]
        return self._group(self._query(prefix, where), paths(by), ((COUNT, ""), *aggregates))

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
        query = self._changing_query(prefix, where, sort, limit)._replace(
            upsert=upsert, upsert_key=upsert_key)
        text = self._text(update, is_filter=False)
        if uses_batches(query, in_batches, job, progress):
            return self._change_in_batches(query, text, job or "", progress)
        return self._update_where(query, text)

    def delete_where(self, prefix: Key, where: Filter, *, sort: Order | None = None,
                     limit: int | None = None, in_batches: bool = False, job: str | None = None,
                     progress: Callable[[int], object] | None = None) -> int:
        """Delete the matching documents atomically, and return their number.

        The last three arguments are those of update_where().
        """
        query = self._changing_query(prefix, where, sort, limit)
        if uses_batches(query, in_batches, job, progress):
            return self._change_in_batches(query, None, job or "", progress)
        return self._delete_where(query)

    def _changing_query(self, prefix: Key, where: Filter | None, sort: Order | None,
                        limit: int | None) -> Query:
        if where is None:
            raise TypeError("a filter is required; {} matches every document")
        return self._query(prefix, where, sort=ordered_paths(sort), limit=limit)

    def get_path(self, key: Key, path: str, default: Any = None) -> Any:
        """Return the part of a document at a path such as "address.city", or `default`."""
        return self._get_path(key, path, default)

    def patch(self, key: Key, update: str | Mapping[str, Any], *, upsert: bool = False) -> None:
        """Change one document atomically, with an `update` as for update_where().

        With `upsert`, an absent key counts as {}.
        """
        self._patch(key, self._text(update, is_filter=False), upsert)
