"""The calls of bench/calls through the asyncio interface, awaited one at a time."""
import functools
from typing import Any

import ashlar.aio

from .blocking_calls import count_visit

Entries = list[tuple[str, Any]]


async def visit(key: str, tx: ashlar.aio.Transaction) -> None:
    user: Any = await tx.get(key)
    user["visits"] += 1
    await tx.set(key, user)


class AsyncioCalls:
    def __init__(self, db: ashlar.aio.Database) -> None:
        self.db: Any = db

    async def get(self, keys: list[str]) -> int:
        db, total = self.db, 0
        for key in keys:
            user = await db.get(key)
            total += user["id"] + user["visits"]
        return total

    async def get_many(self, lists: list[list[str]]) -> int:
        db, total = self.db, 0
        for keys in lists:
            for user in await db.get_many(keys):
                total += user["id"]
        return total

    async def find_one(self, emails: list[str]) -> int:
        db, total = self.db, 0
        for email in emails:
            _, user = await db.find_one("user:", {"email": email})
            total += user["id"]
        return total

    async def page(self, cities: list[str]) -> int:
        db, total = self.db, 0
        for city in cities:
            async for _, user in db.find("user:", {"city": city}, sort="-score", limit=20):
                total += user["id"]
        return total

    async def scan(self, times: list[str]) -> int:
        db, total = self.db, 0
        for _ in times:
            async for _, user in db.items("user:"):
                total += user["id"]
        return total

    async def filter(self, ages: list[int]) -> int:
        db, total = self.db, 0
        for age in ages:
            async for _, user in db.find("user:", {"age": age}):
                total += user["id"]
        return total

    async def count(self, times: list[str]) -> int:
        return sum([await self.db.count("user:") for _ in times])

    async def count_where(self, cities: list[str]) -> int:
        return sum([await self.db.count_where("user:", {"city": city}) for city in cities])

    async def group(self, times: list[str]) -> int:
        db, total = self.db, 0
        for _ in times:
            async for row in db.group("user:", by="city", sum="score"):
                total += row["count"] + row["sum_score"]
        return total

    async def set(self, entries: Entries) -> None:
        db = self.db
        for key, user in entries:
            await db.set(key, user)

    async def batch(self, batches: list[Entries]) -> None:
        for entries in batches:
            await self.db.update(entries)

    async def patch(self, keys: list[str]) -> None:
        db = self.db
        for key in keys:
            await db.patch(key, {"$inc": {"visits": 1}})

    async def transaction(self, keys: list[str]) -> None:
        for key in keys:
            await self.db.transact(functools.partial(visit, key))

    async def modify(self, keys: list[str]) -> None:
        for key in keys:
            await self.db.modify(key, count_visit)

    async def synced_transaction(self, keys: list[str]) -> None:
        for key in keys:
            await self.db.transact(functools.partial(visit, key), durability="disk")

    async def feed(self, filled: tuple[str, int]) -> int:
        total = 0
        async with self.db.changes("user:", after=filled[0]) as feed:
            for _ in range(filled[1]):
                for change in (await anext(feed)).changes:
                    total += change.value["id"]
        return total
