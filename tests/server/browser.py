"""Real Chromium, driven by Playwright through console/test/driver.cjs, and the fixtures of the
console's tests."""
import hashlib
import json
import os
import shutil
import subprocess
from pathlib import Path
from urllib.parse import urlencode

import pytest

ROOT = Path(__file__).resolve().parents[2]
# These return a locator, which stays in the driver.
LOCATING = {"getByRole", "getByLabel", "getByText", "locator", "filter", "first", "last", "nth"}


class Remote:
    """One of Playwright's objects. Keyword arguments become a call's object of options."""

    def __init__(self, send, steps):
        self._send = send
        self._steps = steps

    def __getattr__(self, name):
        return Remote(self._send, [*self._steps, name])

    def __call__(self, *arguments, **options):
        steps = [*self._steps, [*arguments, *([options] if options else [])]]
        return Remote(self._send, steps) if self._steps[-1] in LOCATING else self._send(steps)


class Tab:
    """A browser with one page, and the steps that a user takes on it."""

    def __init__(self):
        program = shutil.which("chromium")
        assert program, "chromium is missing; run scripts/dependencies test"
        modules = subprocess.check_output([ROOT / "scripts/node_packages", ROOT / "console/test"],
                                          text=True).strip()
        self._driver = subprocess.Popen(
            ["node", ROOT / "console/test/driver.cjs", program], encoding="utf-8",
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={**os.environ, "NODE_PATH": modules})
        self.page = Remote(self._send, ["page"])
        self.dialog = self.page.getByRole("dialog")

    def _send(self, steps):
        print(json.dumps(steps), file=self._driver.stdin, flush=True)
        line = self._driver.stdout.readline()
        assert line, "the driver has exited"
        reply = json.loads(line)
        assert "error" not in reply, reply["error"]
        return reply.get("result")

    def close(self):
        self._driver.communicate(timeout=60)

    def requests(self):
        return self._send(["requests"])

    def take_logs(self):
        """Returns the requests and the page's errors since the last call."""
        return [self._send([log, "splice", [0]]) for log in ("requests", "problems")]

    def go(self, fragment):
        self.page.evaluate(f"location.hash = {json.dumps(fragment)}")

    def role(self, role, name):
        return self.page.getByRole(role, name=name, exact=True)

    def click(self, name):
        self.role("button", name).press("Enter")

    def fill(self, label, text):
        self.page.getByLabel(label, exact=True).last().fill(text)

    def submit(self, verb):
        """Confirms the open dialog, and waits until it has gone."""
        self.dialog.getByRole("button", name=verb, exact=True).press("Enter")
        self.page.locator("dialog").waitFor(state="detached")

    def see(self, text, within=None):
        (within or self.page).getByText(text).first().waitFor()

    def press(self, *keys):
        for key in keys:
            self.page.keyboard.press(key)

    def rows(self, table):
        self.role("table", table).waitFor()
        rows = self.role("table", table).locator("tbody tr").allInnerTexts()
        return [[cell.strip() for cell in row.split("\t")] for row in rows]


@pytest.fixture(scope="module")
def browser():
    tab = Tab()
    yield tab
    tab.close()


@pytest.fixture
def visit(browser):
    """visit(port, view, PARAMETER=…) opens a view, and returns the Tab."""
    origins = []

    def open_view(port, view="overview", **parameters):
        origins.append(f"{port.url}/")
        browser.page.goto(origins[-1] + link(view, **parameters))
        return browser

    browser.page.setViewportSize(width=1280, height=720)
    yield open_view
    browser.page.goto("about:blank")
    requests, problems = browser.take_logs()
    assert problems == []
    assert [each for each in requests if not each["url"].startswith(tuple(origins))] == []


@pytest.fixture
def redis(admin):
    return admin.server.connect()


def link(view, **parameters):
    return f"#/{view}?{urlencode(parameters)}"


def listed_keys(tab):
    return tab.role("list", "Keys").locator(".stored").allTextContents()


def log_in(tab, user, password):
    tab.fill("User", user)
    tab.fill("Password", password)
    tab.click("Log in")


def users_file(folder, **rules):
    """Each user's password is "secret"."""
    digest = hashlib.sha256(b"secret").hexdigest()
    path = folder / "users"
    path.write_text("".join(f"user {name} on #{digest} {rule}\n" for name, rule in rules.items()))
    path.chmod(0o600)
    return path
