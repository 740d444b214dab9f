"""The calls of bench/calls through sqlite3, which keeps its statements prepared."""
import json
import sqlite3
from collections.abc import Iterable
from json import loads
from pathlib import Path
from typing import Any

Entries = list[tuple[str, Any]]

# SQLite advises a table without rowid only for small rows.
LARGEST_CLUSTERED_ROW = 500
GET = "SELECT value FROM users WHERE key = ?"
SET = "UPDATE users SET value = ?2 WHERE key = ?1"
dumps = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode


class SqliteCalls:
    def __init__(self, file: Path, documents: Iterable[tuple[str, str]]) -> None:
        self.db = sqlite3.connect(file, isolation_level=None)
        self.execute = self.db.cursor().execute
        is_small = len(next(iter(documents))[1]) <= LARGEST_CLUSTERED_ROW
        self.db.executescript(f"""
            PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY;
            PRAGMA mmap_size = {1 << 36};
            CREATE TABLE users (key TEXT PRIMARY KEY, value TEXT) {"WITHOUT ROWID" * is_small};
            CREATE TABLE changes (sequence INTEGER PRIMARY KEY, key TEXT, value TEXT);
            BEGIN""")
        self.db.executemany("INSERT INTO users VALUES (?, ?)", documents)
        self.db.executescript("""
            CREATE UNIQUE INDEX by_email ON users (value ->> 'email');
            CREATE INDEX by_city ON users (value ->> 'city', value ->> 'score');
            ANALYZE; PRAGMA wal_checkpoint(TRUNCATE)""")

    def get(self, keys: list[str]) -> int:
        execute, total = self.execute, 0
        for key in keys:
            user = loads(execute(GET, (key,)).fetchone()[0])
            total += user["id"] + user["visits"]
        return total

    def get_many(self, lists: list[list[str]]) -> int:
        execute, total = self.execute, 0
        query = f"SELECT key, value FROM users WHERE key IN ({','.join('?' * len(lists[0]))})"
        for keys in lists:
            found = dict(execute(query, keys))
            for key in keys:
                total += loads(found[key])["id"]
        return total

    def find_one(self, emails: list[str]) -> int:
        execute, total = self.execute, 0
        for email in emails:
            _, text = execute("SELECT key, value FROM users WHERE value ->> 'email' = ?",
                              (email,)).fetchone()
            total += loads(text)["id"]
        return total

    def _read(self, clauses: str, parameters: Iterable[tuple[Any, ...]]) -> int:
        execute, total, query = self.execute, 0, f"SELECT key, value FROM users {clauses}"
        for each in parameters:
            for _, text in execute(query, each):
                total += loads(text)["id"]
        return total

    def page(self, cities: list[str]) -> int:
        return self._read("WHERE value ->> 'city' = ? ORDER BY value ->> 'score' DESC LIMIT 20",
                          zip(cities))

    def scan(self, times: list[str]) -> int:
        return self._read("", [()] * len(times))

    def filter(self, ages: list[int]) -> int:
        return self._read("WHERE value ->> 'age' = ?", zip(ages))

    def count(self, times: list[str]) -> int:
        return sum([self.execute("SELECT count(*) FROM users").fetchone()[0] for _ in times])

    def count_where(self, cities: list[str]) -> int:
        query = "SELECT count(*) FROM users WHERE value ->> 'city' = ?"
        return sum([self.execute(query, (city,)).fetchone()[0] for city in cities])

    def group(self, times: list[str]) -> int:
        query = "SELECT value ->> 'city', count(*), sum(value ->> 'score') FROM users GROUP BY 1"
        return sum([count + scores for _ in times for _, count, scores in self.execute(query)])

    def set(self, entries: Entries) -> None:
        execute = self.execute
        for key, user in entries:
            execute(SET, (key, dumps(user)))

    def batch(self, batches: list[Entries]) -> None:
        for entries in batches:
            self.execute("BEGIN")
            self.db.executemany(SET, [(key, dumps(user)) for key, user in entries])
            self.execute("COMMIT")

    def patch(self, keys: list[str]) -> None:
        execute = self.execute
        for key in keys:
            execute("UPDATE users SET value = json_set(value, '$.visits', value ->> 'visits' + 1) "
                    "WHERE key = ?", (key,))

    def transaction(self, keys: list[str]) -> None:
        execute = self.execute
        for key in keys:
            execute("BEGIN IMMEDIATE")
            user = loads(execute(GET, (key,)).fetchone()[0])
            user["visits"] += 1
            execute(SET, (key, dumps(user)))
            execute("COMMIT")

    modify = transaction

    def synced_transaction(self, keys: list[str]) -> None:
        self.execute("PRAGMA synchronous = FULL")
        self.transaction(keys)
        self.execute("PRAGMA synchronous = NORMAL")

    def fill_feed(self, entries: Entries) -> str:
        """The trigger exists only here, so that it does not slow the other writes."""
        self.db.executescript("""
            DELETE FROM changes;
            CREATE TRIGGER feed AFTER UPDATE ON users BEGIN
                INSERT INTO changes (key, value) VALUES (new.key, new.value);
            END""")
        self.set(entries)
        self.execute("DROP TRIGGER feed")
        return "0"

    def feed(self, filled: tuple[str, int]) -> int:
        rows = self.execute("SELECT * FROM changes WHERE sequence > ?", (int(filled[0]),))
        return sum([loads(text)["id"] for _, _, text in rows])
