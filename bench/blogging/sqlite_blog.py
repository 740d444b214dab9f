"""The data layer of examples/blog/blog.py, on SQLite."""
import contextlib
import json
import re
import sqlite3
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

PAGE = 20
LEASE = timedelta(minutes=5)
Row = dict[str, Any]

SCHEMA = """
    PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA foreign_keys = ON;
    PRAGMA mmap_size = 2000000000; PRAGMA cache_size = -65536;
    CREATE TABLE IF NOT EXISTS users (id INTEGER PRIMARY KEY, name TEXT UNIQUE, address TEXT,
        mail TEXT UNIQUE);  -- the address in lower case, since NOCASE knows only ASCII
    CREATE TABLE IF NOT EXISTS follows (reader INT, author INT,
        PRIMARY KEY (reader, author)) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS articles (id INTEGER PRIMARY KEY, slug TEXT UNIQUE, author INT,
        title TEXT, tags TEXT, created TEXT, likes INT DEFAULT 0, body TEXT);
    CREATE INDEX IF NOT EXISTS newest ON articles (created);
    CREATE INDEX IF NOT EXISTS by_author ON articles (author, created);
    CREATE TABLE IF NOT EXISTS tags (tag TEXT, created TEXT,
        article INT REFERENCES articles ON DELETE CASCADE,
        PRIMARY KEY (tag, created, article)) WITHOUT ROWID;
    CREATE VIRTUAL TABLE IF NOT EXISTS titles USING fts5 (title);
    CREATE TABLE IF NOT EXISTS likes (reader INT, article INT REFERENCES articles ON DELETE CASCADE,
        PRIMARY KEY (reader, article)) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS likes_by_article ON likes (article);
    CREATE TABLE IF NOT EXISTS comments (id INTEGER PRIMARY KEY,
        article INT REFERENCES articles ON DELETE CASCADE, author INT, text TEXT);
    CREATE INDEX IF NOT EXISTS comments_by_article ON comments (article);
    CREATE TABLE IF NOT EXISTS jobs (id INTEGER PRIMARY KEY, article INT, due TEXT);
    CREATE INDEX IF NOT EXISTS due ON jobs (due);
"""


class Taken(Exception):
    """Its argument is the field whose value someone else has: name, mail or slug."""


def as_text(time: datetime) -> str:
    return time.astimezone(timezone.utc).isoformat(timespec="milliseconds")[:-6] + "Z"


class Blog:
    def __init__(self, file: str) -> None:
        self.db = sqlite3.connect(file, isolation_level=None, timeout=60)
        self.db.row_factory = sqlite3.Row
        self.db.executescript(SCHEMA)

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        self.db.execute("BEGIN IMMEDIATE")
        try:
            with self.db:
                yield
        except sqlite3.IntegrityError as error:
            if taken := re.match(r"UNIQUE constraint failed: \w+\.(\w+)", str(error)):
                raise Taken(taken[1]) from None
            raise

    def register(self, name: str, mail: str) -> Any:
        with self.transaction():
            return self.db.execute("INSERT INTO users (name, address, mail) VALUES (?, ?, ?)",
                                   (name, mail, mail.casefold())).lastrowid

    def log_in(self, mail: str) -> Any:
        user = self.db.execute("SELECT id FROM users WHERE mail = ?", (mail.casefold(),)).fetchone()
        return user["id"] if user else None

    def follow(self, reader: int, author: int) -> None:
        self.db.execute("INSERT OR IGNORE INTO follows VALUES (?, ?)", (reader, author))

    def post(self, author: int, slug: str, title: str, body: str, tags: list[str],
             now: datetime) -> Any:
        created = as_text(now)
        with self.transaction():
            article = self.db.execute(
                "INSERT INTO articles (slug, author, title, tags, created, body) "
                "VALUES (?, ?, ?, ?, ?, ?)",
                (slug, author, title, json.dumps(tags), created, body)).lastrowid
            self.db.executemany("INSERT OR IGNORE INTO tags VALUES (?, ?, ?)",
                                [(tag, created, article) for tag in tags])
            self.db.execute("INSERT INTO titles (rowid, title) VALUES (?, ?)", (article, title))
            self.db.execute("INSERT INTO jobs (article, due) VALUES (?, ?)", (article, created))
        return article

    def article(self, slug: str) -> Row | None:
        found = self.db.execute("SELECT * FROM articles WHERE slug = ?", (slug,)).fetchone()
        if found is None:
            return None
        comments = self.db.execute(
            "SELECT author, text FROM comments WHERE article = ? ORDER BY id", (found["id"],))
        return {**found, "tags": json.loads(found["tags"]), "comments": list(map(dict, comments))}

    def page(self, reader: int, number: int = 1, tag: str = "", author: int = 0, word: str = "",
             followed: bool = False, liked: bool = False) -> list[Row]:
        chosen = (
            "article AS id, created FROM tags WHERE tag = :tag" if tag else
            "id, created FROM articles WHERE " + (
                "author = :author" if author else
                "id IN (SELECT rowid FROM titles WHERE titles MATCH :word)" if word else
                "author IN (SELECT author FROM follows WHERE reader = :reader)" if followed else
                "id IN (SELECT article FROM likes WHERE reader = :reader)" if liked else "true"))
        rows = self.db.execute(f"""
            SELECT a.id, slug, a.author, title, tags, a.created, likes, name,
                EXISTS (SELECT 1 FROM likes WHERE reader = :reader AND article = a.id) AS liked,
                EXISTS (SELECT 1 FROM follows WHERE reader = :reader AND author = a.author)
                    AS followed
            FROM (SELECT {chosen} ORDER BY created DESC LIMIT {PAGE} OFFSET :skip) AS page
            JOIN articles AS a ON a.id = page.id JOIN users ON users.id = a.author
            ORDER BY page.created DESC""", {
                "reader": reader, "tag": tag, "author": author, "skip": (number - 1) * PAGE,
                "word": '"' + word.replace('"', '""') + '"'})
        return [{**row, "tags": json.loads(row["tags"])} for row in rows]

    def count(self, tag: str = "") -> Any:
        if not tag:
            return self.db.execute("SELECT count(*) FROM articles").fetchone()[0]
        return self.db.execute("SELECT count(*) FROM tags WHERE tag = ?", (tag,)).fetchone()[0]

    def top_tags(self) -> list[tuple[str, int]]:
        return [(tag, count) for tag, count in self.db.execute(
            "SELECT tag, count(*) AS n FROM tags GROUP BY tag ORDER BY n DESC, tag LIMIT 10")]

    def like(self, reader: int, article: int) -> bool:
        with self.transaction():
            is_new = self.db.execute("INSERT OR IGNORE INTO likes VALUES (?, ?)",
                                     (reader, article)).rowcount == 1
            if is_new:
                self.db.execute("UPDATE articles SET likes = likes + 1 WHERE id = ?", (article,))
        return is_new

    def comment(self, author: int, article: int, text: str) -> None:
        self.db.execute("INSERT INTO comments (article, author, text) VALUES (?, ?, ?)",
                        (article, author, text))

    def delete(self, article: int) -> None:
        with self.transaction():
            self.db.execute("DELETE FROM titles WHERE rowid = ?", (article,))
            self.db.execute("DELETE FROM articles WHERE id = ?", (article,))

    def take_job(self, now: datetime) -> tuple[int, int] | None:
        """Returns the oldest due job and its article. Unless it is finished, it is due again."""
        jobs = self.db.execute(
            "UPDATE jobs SET due = ? WHERE id = (SELECT id FROM jobs WHERE due <= ? ORDER BY due "
            "LIMIT 1) RETURNING id, article", (as_text(now + LEASE), as_text(now))).fetchall()
        return (jobs[0]["id"], jobs[0]["article"]) if jobs else None

    def finish_job(self, job: int) -> None:
        self.db.execute("DELETE FROM jobs WHERE id = ?", (job,))
