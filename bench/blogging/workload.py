"""The blog's data and requests, for any of its data layers."""
import itertools
import random
import string
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

START = datetime(2026, 1, 1, tzinfo=timezone.utc)
TAGS = [f"tag{rank}" for rank in range(200)]
TAG_WEIGHTS = list(itertools.accumulate(1 / rank for rank in range(1, len(TAGS) + 1)))
VOCABULARY = ["".join(random.Random(n).choices(string.ascii_lowercase, k=7)) for n in range(2000)]
BODY_WORDS = 256  # 2 KB


class Site:
    """A data layer and the ids that it has given out. Equal calls have equal answers."""

    def __init__(self, blog: Any) -> None:
        self.blog = blog
        self.users: list[Any] = []
        self.articles: list[Any] = []
        self.followers = 0

    def load(self, users: int, articles: int, reactions: int) -> None:
        choose = random.Random(1)
        self.users = [self.blog.register(f"User {n}", mail_of(n)) for n in range(users)]
        self.followers = users // 5
        for reader in self.users[:self.followers]:
            for author in choose.sample(self.users, min(20, users // 2)):
                self.blog.follow(reader, author)
        for draft in drafts(choose, 0, articles):
            self.post(*draft)
        for n in range(reactions):
            self.blog.like(self.users[n % self.followers], choose.choice(self.articles))
            self.blog.comment(choose.choice(self.users), choose.choice(self.articles), f"Nice {n}")

    def post(self, author: int, *others: Any) -> None:
        self.articles.append(self.blog.post(self.users[author % len(self.users)], *others))

    def work_once(self) -> Any:
        """Returns the article of the job that it has done."""
        if job := self.blog.take_job(START + timedelta(days=1000)):
            self.blog.finish_job(job[0])
        return job and job[1]

    def requests(self, name: str, seed: int, count: int) -> list[Callable[[], Any]]:
        """Prepares `count` requests of a kind, so that running them costs only the data layer."""
        choose, blog = random.Random(seed), self.blog
        new = drafts(choose, len(self.articles), count)

        def request() -> Callable[[], Any]:
            user, article = choose.randrange(len(self.users)), choose.randrange(len(self.articles))
            reader, word = self.users[user % self.followers], choose.choice(VOCABULARY)
            if name == "post":
                draft = next(new)
                return lambda: self.post(*draft)
            mail, slug = mail_of(user).upper(), f"slug-{article}"
            author, chosen = self.users[user], self.articles[article]
            kinds: dict[str, Callable[[], Any]] = {
                "log in": lambda: blog.log_in(mail),
                "article": lambda: blog.article(slug),
                "newest": lambda: blog.page(reader),
                "page 501": lambda: blog.page(reader, min(501, len(self.articles) // 40)),
                "commonest tag": lambda: blog.page(reader, tag=TAGS[0]),
                "middling tag": lambda: blog.page(reader, tag=TAGS[50]),
                "one author": lambda: blog.page(reader, author=author),
                "followed": lambda: blog.page(reader, followed=True),
                "liked": lambda: blog.page(reader, liked=True),
                "word": lambda: blog.page(reader, word=word),
                "count all": blog.count,
                "count tag": lambda: blog.count(TAGS[0]),
                "top tags": blog.top_tags,
                "like": lambda: blog.like(author, chosen),
                "comment": lambda: blog.comment(author, chosen, "Well said"),
                "job": self.work_once,
            }
            return kinds[name]

        return [request() for _ in range(count)]

    def without_ids(self, answers: list[Any]) -> Any:
        """Replaces each id with its position, which is the same in all data layers."""
        users, articles = ({key: n for n, key in enumerate(keys)}
                           for keys in (self.users, self.articles))

        def plain(value: Any) -> Any:
            if isinstance(value, (list, tuple)):
                return [plain(each) for each in value]
            if not isinstance(value, dict):
                return value
            ids = {"author": users, "id": articles}
            return {name: ids[name][each] if name in ids else plain(each)
                    for name, each in value.items()}

        return plain(answers)

    def comparable(self, name: str, answers: list[Any]) -> Any:
        member = {"log in": "author", "job": "id"}.get(name)
        return self.without_ids([{member: each} if member else each for each in answers])


PAGES = ["newest", "commonest tag", "middling tag", "one author", "followed", "liked", "word"]
COUNTS = ["count all", "count tag", "top tags"]
READS = ["log in", "article", *PAGES, "page 501", *COUNTS]
WRITES = ["post", "like", "comment", "job"]


def mail_of(user: int) -> str:
    return f"Zoë.{user}@example.org"


def drafts(choose: random.Random, first: int, count: int) -> Iterator[tuple[Any, ...]]:
    for n in range(first, first + count):
        tags: set[str] = set()
        while len(tags) < 3:
            tags.add(choose.choices(TAGS, cum_weights=TAG_WEIGHTS)[0])
        yield (choose.getrandbits(30), f"slug-{n}", " ".join(choose.choices(VOCABULARY, k=6)),
               " ".join(choose.choices(VOCABULARY, k=BODY_WORDS)), sorted(tags),
               START + timedelta(seconds=n))
