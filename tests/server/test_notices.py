"""Each package has the notices of the libraries that its sources include or import."""
import json
import os
import pathlib
import re
import runpy
import shutil

import pytest

from programs import ROOT, bare_environment, run_program

# The system's headers, and those that only declare the functions of a shared library.
WITHOUT_CODE = re.compile(r"libc6|linux-libc|lib(isal|lz4|zstd|snappy|ssl|edit|md|tommath)-|zlib")
SERVER_ONLY = re.compile(r"/(server|commands|replication|raft|cluster|web)/"
                         r"|/net/(event_loop|listener|socket|stream_accept|asio)")


def owners(paths):
    lines = run_program("dpkg-query", "--search", *{path.resolve() for path in paths})
    return {line.split(":")[0] for line in lines.splitlines()}


def included_packages(folder, without=None):
    names = set()
    for file in (ROOT / folder).rglob("*"):
        path = str(file.relative_to(ROOT))
        if re.search(r"(?<!_test)\.(h|cc)$", path) and not (without and re.search(without, path)):
            names.update(re.findall(r"#include <(?!gtest|gmock)(.*)>", file.read_text("utf-8")))
    headers = (pathlib.Path("/usr/include", name) for name in names)
    return {name for name in owners(filter(pathlib.Path.is_file, headers))
            if not WITHOUT_CODE.match(name)}


@pytest.fixture(scope="module")
def build():
    folder = pathlib.Path(os.environ["ASHLAR_SERVER"]).resolve().parents[1]
    if not shutil.which("dpkg-query") or not (folder / "CPackConfig.cmake").exists():
        pytest.skip("needs a build that can make Debian packages")
    return folder


@pytest.fixture(scope="module")
def staged(build, tmp_path_factory):
    """The files that CPack adds to each component."""
    folder = tmp_path_factory.mktemp("staged")
    for component in "library", "development", "program", "server":
        (folder / component).mkdir()
    script = tmp_path_factory.mktemp("script") / "stage.cmake"
    script.write_text(f'include("{build}/CPackConfig.cmake")\n'
                      "include(${CPACK_PRE_BUILD_SCRIPTS})\n")
    run_program("cmake", f"-DCPACK_TEMPORARY_DIRECTORY={folder}", "-P", script, env=os.environ)
    return folder


def notices(component):
    return {file.name for file in component.glob("usr/share/doc/*/third-party/*")}


def test_debian_packages_cover_the_included_headers(staged):
    engine = included_packages("src", SERVER_ONLY)
    assert "libxxhash-dev" in engine
    assert engine <= notices(staged / "library") & notices(staged / "development")
    assert engine | included_packages("tools", "/server/") <= notices(staged / "program")
    assert included_packages("src") | included_packages("tools") <= notices(staged / "server")


def test_the_server_covers_go_packages_and_the_console(build, staged):
    needed = set()
    if (build / "tools/libashlar_raft.so").exists():
        go = bare_environment(GO111MODULE="off", GOPATH="/usr/share/gocode", HOME=staged)
        sources = run_program("env", "-C", ROOT / "src/raft/bridge", "/usr/bin/go", "list", "-deps",
                              "-f", "{{if .DepOnly}}{{.Dir}}/{{index .GoFiles 0}}{{end}}", env=go)
        needed |= owners(map(pathlib.Path, sources.split()))
    if (build / "console/files/console.js").exists():
        needed |= set(json.loads((ROOT / "console/package.json").read_text())["dependencies"])
    assert needed - {"esbuild"} <= notices(staged / "server")


def test_the_tarball_has_the_licences_that_its_notices_cite(staged):
    runpy.run_path(ROOT / "scripts/packages_tarball")["complete_notices"](staged / "program/usr")
    notice = staged / "program/usr/share/doc/ashlar/third-party/libsimdjson-dev"
    assert "TERMS AND CONDITIONS" in notice.read_text("utf-8")


@pytest.mark.usefixtures("build")
def test_the_wheel_and_the_npm_package_cover_the_included_headers():
    bundler = runpy.run_path(ROOT / "bindings/python/build_backend/ashlar_bundle.py")
    # These are bundled as shared libraries, each with its notice.
    linked = {"libsimdjson-dev", "libre2-dev", "libicu-dev"}
    assert included_packages("src", SERVER_ONLY) - linked <= set(bundler["COMPILED_IN"])
