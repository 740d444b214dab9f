"""examples/blog gives SQLite's answers, in Python and C++, on every target and in a browser."""
import contextlib
import inspect
import json
import multiprocessing
import os
import re
import shutil
import subprocess
import sys
from datetime import timedelta

import pytest

import ashlar
from call_runners import OWN_RUNTIME
from support import BUILD, ROOT, TIMEOUT_SECONDS
from targets import Target

sys.path += [str(ROOT / "examples/blog"), str(ROOT / "bench")]
import blog  # noqa: E402
from blogging import sqlite_blog  # noqa: E402
from blogging.workload import READS, START, WRITES, Site, mail_of  # noqa: E402
from browser import Tab  # noqa: E402

RUNNER = BUILD / "examples/blog_runner"
TAKEN = (blog.Taken, sqlite_blog.Taken)
WORKERS = 4
pytestmark = pytest.mark.filterwarnings("error::UserWarning")


class CppBlog:
    def __init__(self, process):
        self._process = process

    def __getattr__(self, name):
        def call(*arguments, **options):
            given = inspect.signature(getattr(blog.Blog, name)).bind(0, *arguments, **options)
            print(json.dumps([name, given.arguments], default=lambda t: int(t.timestamp() * 1000)),
                  file=self._process.stdin, flush=True)
            reply = json.loads(self._process.stdout.readline())
            if "taken" in reply:
                raise blog.Taken(reply["taken"])
            return reply["result"]

        return call


@pytest.fixture(params=["holder", "guest", "server", "gateway"])
def place(request, tmp_path):
    with Target(tmp_path, request.param) as prepared:
        yield prepared


def taken_field(call, *arguments):
    with pytest.raises(TAKEN) as raised:
        call(*arguments)
    return str(raised.value)


def answers_of(site):
    site.load(users=20, articles=120, reactions=40)
    site.blog.post(site.users[0], "bare", "Café", "", [], START - timedelta(days=1))
    bare = site.blog.article("bare")["id"]
    site.articles.append(bare)
    answers = [taken_field(site.blog.register, "User 1", "new@example.org"),
               taken_field(site.blog.register, "New", mail_of(1).upper()),
               taken_field(site.blog.post, site.users[0], "slug-1", "Again", "", [], START),
               site.blog.log_in("nobody@example.org"), site.blog.article("none"),
               site.without_ids(site.blog.page(site.users[0], word="CAFE"))]
    for seed, name in enumerate(READS + WRITES + READS):
        answers.append(site.comparable(name, [each() for each in site.requests(name, seed, 3)]))
    reader = site.users[0]
    doomed = site.blog.page(reader, liked=True)[0]
    site.blog.comment(reader, doomed["id"], "Soon gone")
    assert site.blog.like(reader, doomed["id"]) is False
    site.blog.delete(doomed["id"])
    return [*answers, site.blog.article(doomed["slug"]), site.blog.count(),
            site.without_ids(site.blog.page(reader, liked=True))], doomed["id"]


@pytest.mark.parametrize("language", ["python", "cpp"])
def test_the_answers_are_sqlites(place, tmp_path, language):
    expected, _ = answers_of(Site(sqlite_blog.Blog(tmp_path / "sqlite.db")))
    assert expected[:3] == ["name", "mail", "slug"] and len(expected[5]) == 1
    if language == "python":
        answers, deleted = answers_of(Site(blog.Blog(place.open())))
    else:
        if not RUNNER.exists():
            pytest.skip(f"needs {RUNNER}")
        with subprocess.Popen([RUNNER, place.name], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True, env=OWN_RUNTIME) as process:
            answers, deleted = answers_of(Site(CppBlog(process)))
            assert process.communicate(timeout=TIMEOUT_SECONDS) == ("", "")
    assert answers == expected
    assert [key for key in place.open() if deleted in key] == []


def work(name, users, article, worker):
    """Returns the numbers of the addresses that it has registered, and its jobs' articles."""
    with ashlar.connect(name) as db:
        site, registered, done = Site(blog.Blog(db)), [], []
        for n, user in enumerate(users):
            with contextlib.suppress(blog.Taken):
                site.blog.register(f"New {worker} {n}", mail_of(100 + n))
                registered.append(n)
            site.blog.like(user, article)
            site.blog.page(user)
        while (job := site.work_once()) is not None:
            done.append(job)
        return registered, done


def test_four_workers(place):
    site = Site(blog.Blog(place.open()))
    site.load(users=20, articles=100, reactions=0)
    with multiprocessing.get_context("spawn").Pool(WORKERS) as pool:
        results = pool.starmap(work, [(place.name, site.users, site.articles[0], worker)
                                      for worker in range(WORKERS)])
    assert sorted(n for registered, _ in results for n in registered) == list(range(20))
    assert sorted(job for _, done in results for job in done) == site.articles
    assert site.blog.article("slug-0")["likes"] == 20


def test_the_data_layer_is_shorter_than_sqlites():
    ours, theirs = (len(inspect.getsource(layer).split()) for layer in (blog, sqlite_blog))
    assert ours < theirs


@pytest.mark.skipif(not shutil.which("chromium"), reason="needs chromium")
def test_the_pages_in_a_browser(tmp_path):
    title = '<img src=x onerror="document.title=1"> & <b>Café</b>'
    environment = {**os.environ, "BLOG_DATABASE": str(tmp_path / "db")}
    command = [sys.executable, "-m", "flask", "--app", "app", "run", "--port", "0"]
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(subprocess.Popen(
            command, cwd=ROOT / "examples/blog", env=environment, text=True,
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        stack.callback(server.terminate)
        url = next(found[0] for line in server.stderr if (found := re.search(r"http://\S+", line)))
        stack.enter_context(pytest.MonkeyPatch.context()).setenv("LD_PRELOAD", "")
        tab = stack.enter_context(contextlib.closing(Tab()))
        tab.page.goto(url)
        tab.fill("Address", "zoe@example.org")
        tab.fill("Name, if you are new", "<i>Zoë</i>")
        tab.click("Log in")
        for label, text in ("Title", title), ("Tags", "Tea, Cake"), ("Text", "<script>1</script>"):
            tab.page.getByRole("textbox", name=label, exact=True).fill(text)
        tab.click("Post")
        tab.see("0 likes")
        assert tab.page.locator("h1").textContent() == title
        tab.fill("Your comment", "<u>Good</u>")
        tab.click("Comment")
        tab.see("<u>Good</u>")
        tab.click("Like")
        tab.see("1 likes")
        for query in "word=CAFE", "tag=tea", "liked":
            tab.page.goto(f"{url}/?{query}")
            assert tab.page.locator("h2").allTextContents() == [title]
            assert tab.page.locator("article img, article b, article i").count() == 0
        tab.role("link", title).click()
        tab.click("Delete")
        tab.see("0 articles")
        assert tab.page.title() == "Blog" and tab.take_logs()[1] == []
