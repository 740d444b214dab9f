"""The calls of bench/calls through the blocking interface."""
import functools
from typing import Any

import ashlar

Entries = list[tuple[str, Any]]


def count_visit(user: Any) -> None:
    user["visits"] += 1


def visit(key: str, tx: ashlar.Transaction) -> None:
    user: Any = tx.get(key)
    user["visits"] += 1
    tx.set(key, user)


class BlockingCalls:
    def __init__(self, db: ashlar.Database) -> None:
        self.db: Any = db

    def get(self, keys: list[str]) -> int:
        db, total = self.db, 0
        for key in keys:
            user = db.get(key)
            total += user["id"] + user["visits"]
        return total

    def get_many(self, lists: list[list[str]]) -> int:
        db, total = self.db, 0
        for keys in lists:
            for user in db.get_many(keys):
                total += user["id"]
        return total

    def find_one(self, emails: list[str]) -> int:
        db, total = self.db, 0
        for email in emails:
            _, user = db.find_one("user:", {"email": email})
            total += user["id"]
        return total

    def page(self, cities: list[str]) -> int:
        db, total = self.db, 0
        for city in cities:
            for _, user in db.find("user:", {"city": city}, sort="-score", limit=20):
                total += user["id"]
        return total

    def scan(self, times: list[str]) -> int:
        db, total = self.db, 0
        for _ in times:
            for _, user in db.items("user:"):
                total += user["id"]
        return total

    def filter(self, ages: list[int]) -> int:
        db, total = self.db, 0
        for age in ages:
            for _, user in db.find("user:", {"age": age}):
                total += user["id"]
        return total

    def count(self, times: list[str]) -> int:
        return sum([self.db.count("user:") for _ in times])

    def count_where(self, cities: list[str]) -> int:
        return sum([self.db.count_where("user:", {"city": city}) for city in cities])

    def group(self, times: list[str]) -> int:
        db, total = self.db, 0
        for _ in times:
            for row in db.group("user:", by="city", sum="score"):
                total += row["count"] + row["sum_score"]
        return total

    def set(self, entries: Entries) -> None:
        db = self.db
        for key, user in entries:
            db.set(key, user)

    def batch(self, batches: list[Entries]) -> None:
        for entries in batches:
            self.db.update(entries)

    def patch(self, keys: list[str]) -> None:
        db = self.db
        for key in keys:
            db.patch(key, {"$inc": {"visits": 1}})

    def transaction(self, keys: list[str]) -> None:
        for key in keys:
            self.db.transact(functools.partial(visit, key))

    def modify(self, keys: list[str]) -> None:
        for key in keys:
            self.db.modify(key, count_visit)

    def synced_transaction(self, keys: list[str]) -> None:
        for key in keys:
            self.db.transact(functools.partial(visit, key), durability="disk")

    def fill_feed(self, entries: Entries) -> str:
        with self.db.changes("user:") as feed:
            self.set(entries)
            return str(feed.token)

    def feed(self, filled: tuple[str, int]) -> int:
        total = 0
        with self.db.changes("user:", after=filled[0]) as feed:
            for _ in range(filled[1]):
                for change in next(feed).changes:
                    total += change.value["id"]
        return total
