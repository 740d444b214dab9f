"""The workers of examples/blog as clients of the soak test. They need the Python package."""
import collections
import contextlib
import itertools
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

import ashlar

sys.path.append(str(Path(__file__).resolve().parents[2] / "examples/blog"))
import blog  # noqa: E402

WORKERS = 4
KEPT_ARTICLES = 20  # of each worker


class BlogWorkers(contextlib.AbstractContextManager):
    """Each round of a worker posts, likes, comments, reads pages, runs a job and deletes."""

    def __init__(self, ports, round_seconds):
        self.url = "redis://" + ",".join(f"127.0.0.1:{port}" for port in ports)
        self.round_seconds = round_seconds
        self.is_over = threading.Event()
        self.posted, self.finished, self.likes = [], [], []
        with self.connected() as site:
            self.pinned = self.post(site, site.register("editor", "editor@example.org"), "pinned")
        self.pool = ThreadPoolExecutor(WORKERS)
        self.runs = [self.pool.submit(self.work, f"worker{number}") for number in range(WORKERS)]

    def __exit__(self, *_):
        self.is_over.set()
        self.pool.shutdown()

    @contextlib.contextmanager
    def connected(self):
        with ashlar.connect(self.url) as db:
            yield blog.Blog(db)

    def post(self, site, author, slug):
        while True:
            with contextlib.suppress(ashlar.ConflictError):  # a split or a failover has ended it
                article = site.post(author, slug, f"About {slug}", "x" * 2000, ["soak"],
                                    datetime.now(UTC))
                self.posted.append(article)
                return article

    def run_job(self, site):
        if taken := site.take_job(datetime.now(UTC)):
            self.finished.append(taken[1])
            site.finish_job(taken[0])
        return taken

    def work(self, name):
        with self.connected() as site:
            user, own = site.register(name, f"{name}@example.org"), collections.deque()
            for number in itertools.count():
                slug = f"{name}-{number}"
                own.appendleft(self.post(site, user, slug))
                if len(own) > KEPT_ARTICLES:
                    site.delete(own.pop())
                assert site.like(user, own[0]) and not site.like(user, own[0])
                assert site.like(slug, self.pinned)
                self.likes.append(slug)
                site.comment(user, own[0], slug)
                assert site.article(slug)["comments"] == [{"author": user, "text": slug}]
                assert site.log_in(f"{name.upper()}@example.org") == user
                page = [(row["id"], row["name"], row["likes"], row["liked"])
                        for row in site.page(user, author=user)]
                assert page == [(article, name, 1, True) for article in own], page
                self.run_job(site)
                if self.is_over.wait(self.round_seconds):
                    return len(own)

    def finish(self):
        self.is_over.set()
        kept = sum(run.result() for run in self.runs)
        with self.connected() as site:
            while self.run_job(site):
                pass
            assert sorted(self.finished) == sorted(self.posted), "a job was lost or repeated"
            assert site.article("pinned")["likes"] == len(self.likes)
            assert [site.count("soak"), site.db.count("comment:"), site.db.count("like:")] == [
                kept + 1, kept, kept + len(self.likes)]
        print(f"the blog's {len(self.likes)} rounds were right", flush=True)
