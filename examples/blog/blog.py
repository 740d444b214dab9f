"""The data layer of a small social blog. blog.h is the same in C++."""
from datetime import datetime, timedelta
from typing import Any

import ashlar

PAGE = 20
LEASE = timedelta(minutes=5)
Row = dict[str, Any]


class Taken(Exception):
    """Its argument is the field whose value someone else has: name, mail or slug."""


class Blog:
    def __init__(self, db: ashlar.Database) -> None:
        self.db = db
        db.create_index("name", "user:", "name", unique=True, exist_ok=True)
        db.create_index("mail", "user:", "mail", unique=True, collation="nocase", exist_ok=True)
        db.create_index("slug", "article:", "slug", unique=True, exist_ok=True)
        db.create_index("newest", "article:", "-created", exist_ok=True)
        for field in "author", "tags", "words":
            db.create_index(field, "article:", [field, "-created"], exist_ok=True)
        db.create_index("likes", "like:", "article", exist_ok=True)
        db.create_index("due", "job:", "due", exist_ok=True)

    def register(self, name: str, mail: str) -> str:
        try:
            return self.db.add("user:", {"name": name, "mail": mail})
        except ashlar.DuplicateError as error:
            raise Taken(error.index) from None

    def log_in(self, mail: str) -> str | None:
        user = self.db.find_one("user:", {"mail": {"$ieq": mail}})
        return user.key if user else None

    def follow(self, reader: str, author: str) -> None:
        self.db.patch(f"follows:{reader}", {"$addToSet": {"authors": author}}, upsert=True)

    def post(self, author: str, slug: str, title: str, body: str, tags: list[str],
             now: datetime) -> str:
        try:
            with self.db.transaction() as tx:
                article = tx.add("article:", {
                    "slug": slug, "author": author, "title": title, "tags": tags, "created": now,
                    "likes": 0, "words": ashlar.words(title), "body": body})
                tx.add("job:", {"article": article, "due": now})
            return article
        except ashlar.DuplicateError as error:
            raise Taken(error.index) from None

    def article(self, slug: str) -> Row | None:
        if (found := self.db.find_one("article:", {"slug": slug}, without="words")) is None:
            return None
        comments = list(self.db.values(f"comment:{found.key}/"))
        return {**found.value, "id": found.key, "comments": comments}

    def page(self, reader: str, number: int = 1, tag: str = "", author: str = "", word: str = "",
             followed: bool = False, liked: bool = False) -> list[Row]:
        follows = (self.db.get(f"follows:{reader}") or {}).get("authors", [])
        where: Row = (
            {"tags": tag} if tag else
            {"author": author} if author else
            {"words": {"$all": ashlar.words(word)}} if word else
            {"author": {"$in": follows}} if followed else
            {"$key": {"$in": [like["article"] for like in self.db.values(f"like:{reader}/")]}}
            if liked else {})
        found = list(self.db.find("article:", where, sort="-created", without=["body", "words"],
                                  skip=(number - 1) * PAGE, limit=PAGE))
        related = self.db.get_many([row["author"] for _, row in found]
                                   + [f"like:{reader}/{key}" for key, _ in found])
        for (key, row), user, like in zip(found, related, related[len(found):]):
            row.update(id=key, name=user and user["name"], liked=like is not None,
                       followed=row["author"] in follows)
        return [row for _, row in found]

    def count(self, tag: str = "") -> int:
        return self.db.count_where("article:", {"tags": tag} if tag else {})

    def top_tags(self) -> list[tuple[str, int]]:
        counts = self.db.count_by("article:", "tags")
        del counts[None]  # the articles without a tag
        return counts.most_common(10)

    def like(self, reader: str, article: str) -> bool:
        def once(tx: ashlar.Transaction) -> bool:
            if is_new := tx.insert(f"like:{reader}/{article}", {"article": article}):
                tx.patch(article, {"$inc": {"likes": 1}})
            return is_new

        return self.db.transact(once)

    def comment(self, author: str, article: str, text: str) -> None:
        self.db.add(f"comment:{article}/", {"author": author, "text": text})

    def delete(self, article: str) -> None:
        def with_related(tx: ashlar.Transaction) -> None:
            tx.delete(article)
            tx.delete_where(f"comment:{article}/", {})
            tx.delete_where("like:", {"article": article})

        self.db.transact(with_related)

    def take_job(self, now: datetime) -> tuple[str, str] | None:
        """Returns the oldest due job and its article. Unless it is finished, it is due again."""
        job = self.db.update_one("job:", {"due": {"$lte": now}}, {"due": now + LEASE}, sort="due")
        return (job.key, job.value["article"]) if job else None

    def finish_job(self, job: str) -> None:
        self.db.delete(job)
