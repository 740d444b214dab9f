"""Queries and partial updates of JSON values."""
from __future__ import annotations

import functools
from collections.abc import Mapping
from typing import Any, NamedTuple

from ._native import Cursor
from ._records import Explanation
from ._store import Store
from ._types import Fields, Filter, Key

# Aggregate::Kind in ashlar/query.h.
COUNT, SUM, AVERAGE, MINIMUM, MAXIMUM = range(5)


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
    return (fields,) if isinstance(fields, str) else tuple(fields or ())


class Documents(Store[str, Any]):
    """A store of JSON values. Filters are text, such as "age > 30", or dicts in MongoDB's style.

    The first argument of a query is a key prefix. A dict in its place filters all keys.
    """

    @functools.cached_property
    def raw(self) -> Store[bytes, bytes]:
        """The same data, with keys and values as bytes."""
        return self._raw_view()

    def _text(self, argument: Filter | None) -> Key:
        if argument is None:
            return ""
        if isinstance(argument, str):
            return argument
        if isinstance(argument, Mapping):
            return self._encode(dict(argument))
        raise TypeError(f"expected str or dict, not {type(argument).__name__}")

    def _query(self, prefix: Key | Filter, where: Filter | None, **options: Any) -> Query:
        if not isinstance(prefix, Mapping):
            return Query(prefix, self._text(where), **options)
        if where is not None:
            raise TypeError("a query takes one filter, after the key prefix")
        return Query("", self._text(prefix), **options)

    def find(self, prefix: Key | Filter = "", where: Filter | None = None, *,
             sort: Fields | None = None, limit: int | None = None, skip: int = 0,
             fields: Fields | None = None, without: Fields | None = None, after: str | None = None,
             plan: str = "", collation: str = "") -> Cursor[tuple[str, Any]]:
        """Iterate over the (key, document) pairs that match.

        `sort="-age"` sorts in descending order, and `collation` is an ICU locale for it. `fields`
        and `without` select parts of documents. `after` takes an earlier cursor's resume_token().
        """
        return self._find(self._query(
            prefix, where, sort=paths(sort), limit=limit, skip=skip, fields=paths(fields),
            without=paths(without), after=after or "", plan=plan, collation=collation))

    def explain(self, prefix: Key | Filter = "", where: Filter | None = None, *,
                sort: Fields | None = None, limit: int | None = None, skip: int = 0,
                plan: str = "", collation: str = "") -> Explanation:
        """Run find() to its end, and describe the plan."""
        return Explanation(*self._explain(self._query(
            prefix, where, sort=paths(sort), limit=limit, skip=skip, plan=plan,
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
                     sort: Fields | None = None, limit: int | None = None, upsert: bool = False,
                     upsert_key: Key = "") -> int:
        """Change the matching documents atomically, and return their number.

        `update` is a merge patch, or has operators such as $set and $inc. With `upsert`, a document
        is inserted if none matches: at `upsert_key`, or else at the prefix followed by its _id.
        """
        query = self._changing_query(prefix, where, sort, limit)
        return self._update_where(query._replace(upsert=upsert, upsert_key=upsert_key),
                                  self._text(update))

    def delete_where(self, prefix: Key, where: Filter, *, sort: Fields | None = None,
                     limit: int | None = None) -> int:
        """Delete the matching documents atomically, and return their number."""
        return self._delete_where(self._changing_query(prefix, where, sort, limit))

    def _changing_query(self, prefix: Key, where: Filter | None, sort: Fields | None,
                        limit: int | None) -> Query:
        if where is None:
            raise TypeError("a filter is required; {} matches every document")
        return self._query(prefix, where, sort=paths(sort), limit=limit)

    def get_path(self, key: Key, path: str, default: Any = None) -> Any:
        """Return the part of a document at a path such as "address.city", or `default`."""
        return self._get_path(key, path, default)

    def patch(self, key: Key, update: str | Mapping[str, Any], *, upsert: bool = False) -> None:
        """Change one document atomically, with an `update` as for update_where().

        With `upsert`, an absent key counts as {}.
        """
        self._patch(key, self._text(update), upsert)
