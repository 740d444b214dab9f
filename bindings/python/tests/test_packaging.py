"""The package as pip installs it, outside the checkout."""
import os
import re
import runpy
import shutil
import subprocess
import sys
import tarfile
import zipfile

import pytest

import ashlar
from ashlar._libraries import LIBRARIES
from support import BUILD, ROOT, run

COMPILE_SECONDS = 2400
# Without PYTHONPATH, which leads to the build folder.
CLEAN = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check", "--no-cache-dir")


def example_of(readme):
    return re.search(r"```python\n(.*?)```", readme.read_text(), re.DOTALL)[1]


def install(source, folder):
    """Returns the Python of a new virtual environment that has only this package."""
    run(sys.executable, "-m", "venv", "--without-pip", folder / "venv")
    python = folder / "venv/bin/python"
    run(*PIP, "--python", python, "install", "--no-index", source, env=CLEAN, cwd=folder,
        timeout=COMPILE_SECONDS)
    return python


def check_example(python, folder):
    example = example_of(ROOT / "bindings/python/README.md")
    output = run(python, "-c", example, env=CLEAN, cwd=folder)
    assert output.splitlines() == re.findall(r"print\(.*  # (.*)", example)


def call_backend(hook, folder, **environment):
    return subprocess.run(
        [sys.executable, "-c", f"import ashlar_build; ashlar_build.{hook}({str(folder)!r})"],
        env={**CLEAN, "PYTHONPATH": str(ROOT / "bindings/python/build_backend"), **environment},
        capture_output=True, text=True, cwd=ROOT)


def build_wheel(folder, *options):
    run(*PIP, "wheel", "--no-index", "--no-build-isolation", "--config-settings",
        f"prebuilt={BUILD}", *options, ROOT, env=CLEAN, cwd=folder)
    [built] = folder.glob("*.whl")
    return built


@pytest.fixture(scope="module")
def wheel(tmp_path_factory):
    return build_wheel(tmp_path_factory.mktemp("wheel"))


def test_the_wheel_runs_the_readmes_example(wheel, tmp_path):
    python = install(wheel, tmp_path)
    check_example(python, tmp_path)
    assert run(python, "-c", "import importlib.metadata as m; print(m.version('ashlar'))",
               env=CLEAN, cwd=tmp_path) == f"{ashlar.__version__}\n"
    [extension] = tmp_path.glob("venv/**/site-packages/ashlar/_native*.so")
    assert "libashlar" not in run("ldd", extension)
    assert (extension.parent / "py.typed").exists() and (extension.parent / "_native.pyi").exists()


@pytest.mark.long
def test_only_a_wheel_that_carries_its_libraries_claims_manylinux(wheel, tmp_path):
    portable = build_wheel(tmp_path, "--config-settings", "portable=true")
    assert "-cp311-abi3-linux_" in wheel.name and "-cp311-abi3-manylinux_2_" in portable.name
    check_example(install(portable, tmp_path), tmp_path)
    [extension] = tmp_path.glob("venv/lib/*/site-packages/ashlar/_native.abi3.so")
    from_system = {name for name, file in re.findall(r"(\S+)\.so\S* => (.*)", run("ldd", extension))
                   if "/ashlar/bundled/" not in file}
    assert from_system <= {"libc", "libm", "libstdc++", "libgcc_s", "libpthread", "libdl"}
    for library in "isal lz4 zstd snappy simdjson re2 icu md tommath xxhash-dev".split():
        [licence] = extension.parent.glob(f"bundled/licenses/lib{library}*")
        assert "Copyright" in licence.read_text("utf-8")


@pytest.mark.parametrize("versions, platform", [
    ("GLIBC_2.4 GLIBC_2.34 GLIBCXX_3.4.9 GLIBCXX_3.4.30", "manylinux_2_35"),
    ("GLIBC_2.4 GLIBC_2.38", "manylinux_2_38"), ("GLIBC_ABI_DT_RELR", "manylinux_2_36"),
    ("GLIBC_2.34 CXXABI_1.3.15", "manylinux_2_39"), ("GLIBCXX_3.4.99", "linux")])
def test_the_platform_has_every_symbol_version(versions, platform):
    bundler = runpy.run_path(ROOT / "bindings/python/build_backend/ashlar_bundle.py")
    assert bundler["manylinux_for"](" Name: ".join(["", *versions.split()])) == platform


def test_a_library_missing_at_import_gives_the_install_line(wheel, tmp_path):
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(tmp_path)
    [extension] = tmp_path.glob("ashlar/_native*.so")
    extension.write_bytes(extension.read_bytes().replace(b"libisal.so", b"libgone.so"))
    result = subprocess.run([sys.executable, "-c", "import ashlar"], env=CLEAN, cwd=tmp_path,
                            capture_output=True, text=True)
    assert re.search(r"ImportError: ashlar .* libgone.so.*\n\n +sudo apt-get install libisal-dev ",
                     result.stderr)


def test_a_library_missing_at_build_gives_the_install_line(tmp_path):
    shim = tmp_path / "pkg-config"
    shim.write_text('#!/bin/sh\n[ "$2" != re2 ] && [ "$2" != snappy ]\n')
    shim.chmod(0o755)
    result = call_backend("build_wheel", tmp_path, PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert result.returncode == 1
    assert "    sudo apt-get install libsnappy-dev libre2-dev\n" in result.stderr


def test_an_old_tool_stops_the_build_by_name(tmp_path):
    (tmp_path / "cmake").write_text("#!/bin/sh\necho cmake version 3.25.1\n")
    (tmp_path / "cmake").chmod(0o755)
    result = call_backend("build_wheel", tmp_path, PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert result.returncode == 1
    assert "needs CMake 4.4 or later, but found CMake 3.25.1" in result.stderr


def test_the_install_lines_name_every_package():
    page = (ROOT / "docs/guides/INSTALL.md").read_text()
    section = page.split("\n## Python and Node packages\n")[1].split("\n## ")[0]
    lines = "".join(re.findall(r"^    (.*\n)", section, re.MULTILINE)).replace("\\\n", "")
    common = {"ninja-build", "pkg-config", "tao-pegtl-dev", "libssl-dev", *LIBRARIES.values()}
    for command, own in (("python3 -m venv", {"python3-dev", "python3-venv"}), ("npm pack", set())):
        earlier = re.findall(r"^apt-get install (.*)", lines[:lines.index(command)], re.MULTILINE)
        assert common | own <= set(" ".join(earlier).split())
    assert "pip install" in lines and "npm install" in lines


@pytest.mark.parametrize("page", ["README.md", "docs/guides/FIRST_APPLICATION.md",
                                  "docs/reference/PYTHON.md", "docs/reference/NODE.md",
                                  "bindings/python/README.md", "bindings/node/README.md"])
def test_other_pages_link_to_the_install_lines(page):
    text = (ROOT / page).read_text()
    assert "INSTALL.md#python-and-node-packages" in text and "apt-get install" not in text


def unpacked_sdist(folder):
    assert call_backend("build_sdist", folder).returncode == 0
    [sdist] = folder.glob("*.tar.gz")
    with tarfile.open(sdist) as archive:
        archive.extractall(folder)
    return folder / f"ashlar-{ashlar.__version__}"


def test_the_sdist_has_the_files_that_cmake_reads(tmp_path):
    unwanted = (f"-DASHLAR_{part}=OFF" for part in ("TESTS", "TOOLS", "EXAMPLES", "INSTALL"))
    run("cmake", "-S", unpacked_sdist(tmp_path), "-B", tmp_path / "build", *unwanted)


@pytest.mark.long
def test_installing_the_sdists_files_from_a_git_url(tmp_path):
    """One compilation checks both: the repository holds exactly the files of the sdist."""
    source = unpacked_sdist(tmp_path)
    git = ("git", "-C", source, "-c", "user.name=Test", "-c", "user.email=test@example.com")
    for arguments in ["init"], ["add", "."], ["commit", "-m", "Import"]:
        run(*git, *arguments)
    python = install(f"git+file://{source}", tmp_path)
    shutil.rmtree(source)
    check_example(python, tmp_path)


@pytest.mark.long
def test_the_types_as_a_user_sees_them(wheel, tmp_path):
    python = install(wheel, tmp_path)
    (tmp_path / "use.py").write_text(example_of(ROOT / "bindings/python/README.md") + """
reveal_type(db.keys())
reveal_type(db.raw.get("k"))
reveal_type(db.transact(lambda tx: tx.increment("n")))
""")
    output = run(sys.executable, "-m", "mypy", "--strict", "--python-executable", python, "use.py",
                 env=CLEAN, cwd=tmp_path)
    assert re.findall('type is "(.*)"', output.replace("builtins.", "")) in (
        ["list[str]", optional, "int"] for optional in ("Union[bytes, None]", "bytes | None"))
