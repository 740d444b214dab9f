"""The programs and Python sessions of the manual print what their pages show."""
import doctest
import os
import re
import shlex
import shutil
import sys

import pytest

from call_runners import OWN_RUNTIME
from support import BUILD, ROOT, run

GUIDES = ROOT / "docs/guides"


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)


def built(name):
    if not (BUILD / name).exists():
        pytest.skip(f"needs {name}")
    return BUILD / name


def run_cpp(source, folder):
    if os.environ.get("LD_PRELOAD"):
        pytest.skip("the example is not linked with a sanitizer")
    (folder / "main.cc").write_text(source)
    run("g++", "-std=c++26", "-freflection", "-Wall", "-Werror", f"-I{ROOT}/include", "main.cc",
        built("libashlar.so"), f"-Wl,-rpath,{BUILD}", cwd=folder)
    return run(folder / "a.out", cwd=folder)


def run_python(source, folder):
    return run(sys.executable, "-W", "error", "-c", source, cwd=folder)


def run_js(source, folder):
    addon = built("bindings/node/ashlar.node")
    modules = run(ROOT / "scripts/node_packages", ROOT / "bindings/node/test").splitlines()[-1]
    (folder / "node_modules").mkdir()
    (folder / "node_modules/ashlar").symlink_to(ROOT)
    (folder / "main.mjs").write_text(source)
    return run("node", "main.mjs", cwd=folder,
               env={**os.environ, "ASHLAR_NODE_ADDON": str(addon), "NODE_PATH": modules})


RUNNERS = {"cpp": run_cpp, "python": run_python, "js": run_js}
SESSIONS = [page for page in sorted(ROOT.glob("docs/*/*.md")) if blocks(page, "pycon")]


def shows(shown, printed):
    """In a page, "…" stands for any text within one line."""
    return re.fullmatch(".*".join(map(re.escape, shown.split("…"))), printed) is not None


class Checker(doctest.OutputChecker):
    def check_output(self, want, got, optionflags):
        return shows(want, got)


@pytest.mark.parametrize("language", RUNNERS)
def test_the_first_application(language, tmp_path):
    page = GUIDES / "FIRST_APPLICATION.md"
    [source], [output], [check] = (blocks(page, each) for each in (language, "text", "console"))
    assert RUNNERS[language](source, tmp_path) == output
    arguments, _, shown = check.removeprefix("$ ashlar ").partition("\n")
    assert shows(shown, run(BUILD / "tools/ashlar", *shlex.split(arguments), cwd=tmp_path,
                            env=OWN_RUNTIME))


def test_the_service(tmp_path):
    page = GUIDES / "SERVICE.md"
    *header, main, test = blocks(page, "cpp")
    shown = re.findall(r"^[^$\n].*\n", "".join(blocks(page, "console")), re.MULTILINE)
    (tmp_path / "box_office.h").write_text("\n".join(header))
    assert shown == [run_cpp(main, tmp_path), run(tmp_path / "a.out", cwd=tmp_path),
                     run_cpp(test, tmp_path)]


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("page", SESSIONS, ids=lambda page: page.stem)
def test_a_session(page, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    text = "\n".join(blocks(page, "pycon"))
    session = doctest.DocTestParser().get_doctest(text, {}, page.name, None, 0)
    result = doctest.DocTestRunner(Checker(), verbose=False).run(session, clear_globs=False)
    session.globs["db"].close()
    assert result.attempted and not result.failed


def test_the_example_of_a_test(tmp_path):
    [source] = blocks(GUIDES / "SCHEMA.md", "python")
    (tmp_path / "test_blog.py").write_text(source)
    shutil.copy(ROOT / "examples/blog/blog.py", tmp_path)
    assert "2 passed" in run(sys.executable, "-m", "pytest", "--basetemp=temporary", cwd=tmp_path)


@pytest.mark.parametrize("page, language", [("README.md", "cpp"), ("docs/reference/NODE.md", "js")])
def test_a_program_prints_what_its_comments_say(page, language, tmp_path):
    source = "".join(blocks(ROOT / page, language))
    shown = re.findall(r"(?:std::cout|console\.log).*; +// (.*)", source)
    assert shown and RUNNERS[language](source, tmp_path).splitlines() == shown
