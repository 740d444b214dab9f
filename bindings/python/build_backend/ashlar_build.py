"""The build backend (PEP 517): compiles the extension with CMake, and writes wheels and sdists.

It needs only the standard library, so pip can use it without a package index. Compiling needs
GCC 16 and CMake 4.4.

`--config-settings prebuilt=FOLDER` packages the extension of that CMake build folder instead of
compiling one. `--config-settings portable=true` adds the libraries that the extension links.
CMAKE_BUILD_PARALLEL_LEVEL limits the number of compiler processes.
"""
import base64
import hashlib
import io
import os
import re
import runpy
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import tomllib
import zipfile
from pathlib import Path
from typing import Any

import ashlar_bundle

ROOT = Path(__file__).resolve().parents[3]
PACKAGE = ROOT / "bindings/python/ashlar"
EXTENSION = "_native" + (sysconfig.get_config_var("EXT_SUFFIX") if "t" in sys.abiflags
                         else ".abi3.so")
SDIST_CONTENT = ["CMakeLists.txt", "LICENSE", "pyproject.toml", "cmake", "include", "src",
                 "bindings/python"]
# The release preset, for the library and the binding alone.
CMAKE_SETTINGS = {
    "CMAKE_BUILD_TYPE": "Release", "CMAKE_UNITY_BUILD": "ON", "CMAKE_UNITY_BUILD_BATCH_SIZE": "0",
    "ASHLAR_PRECOMPILE": "ON", "ASHLAR_PYTHON": "ON", "Python3_EXECUTABLE": sys.executable,
    **{f"ASHLAR_{part}": "OFF" for part in ("TESTS", "TOOLS", "SERVER", "NODE", "EXAMPLES",
                                            "INSTALL")},
}
MB_PER_COMPILER = "1024"

Settings = dict[str, Any] | None


def version() -> str:
    found = re.search(r"project\(ashlar VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())
    if found is None:
        sys.exit("ashlar: CMakeLists.txt states no version")
    return found[1]


def wheel_tag(system: str = "linux") -> str:
    platform = re.sub("[-.]", "_", sysconfig.get_platform()).replace("linux", system)
    if ".abi3." in EXTENSION:
        return f"cp311-abi3-{platform}"
    python = f"cp{sys.version_info.major}{sys.version_info.minor}"
    return f"{python}-{python}{sys.abiflags}-{platform}"


def metadata() -> bytes:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    headers = [
        ("Metadata-Version", "2.1"), ("Name", project["name"]), ("Version", version()),
        ("Summary", project["description"]), ("License", project["license"]["text"]),
        ("Requires-Python", project["requires-python"]),
        *(("Classifier", classifier) for classifier in project["classifiers"]),
        ("Description-Content-Type", "text/markdown")]
    head = "".join(f"{name}: {value}\n" for name, value in headers)
    return f"{head}\n".encode() + Path(ROOT, project["readme"]).read_bytes()


def dist_info(tag: str) -> dict[str, bytes]:
    wheel = ("Wheel-Version: 1.0\nGenerator: ashlar_build\nRoot-Is-Purelib: false\n"
             f"Tag: {tag}\n")
    return {"METADATA": metadata(), "WHEEL": wheel.encode(),
            "LICENSE": (ROOT / "LICENSE").read_bytes()}


def succeeds(*command: str, text: str = "") -> bool:
    if shutil.which(command[0]) is None:
        return False
    # Newer releases of RE2 have a dependency graph that pkgconf takes seconds to walk.
    environment = {**os.environ, "PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH": "3"}
    return subprocess.run(command, input=text.encode(), capture_output=True,
                          env=environment).returncode == 0


def require_system_packages(needs_tls: bool) -> None:
    """Names all that is missing at once; CMake would stop at the first."""
    libraries = runpy.run_path(str(PACKAGE / "_libraries.py"))
    compiler = os.environ.get("CXX", "c++").split()
    is_present = {
        "ninja-build": any(map(shutil.which, ("ninja", "make"))),
        "pkg-config": shutil.which("pkg-config") is not None,
        "python3-dev": Path(sysconfig.get_path("include"), "Python.h").exists(),
        "tao-pegtl-dev": succeeds(*compiler, "-E", "-xc++", "-",
                                  text="#include <tao/pegtl/version.hpp>\n"),
        "libssl-dev": not needs_tls or succeeds("pkg-config", "--exists", "libssl >= 3"),
        **{package: succeeds("pkg-config", "--exists", module)
           for module, package in libraries["LIBRARIES"].items()},
    }
    if missing := [package for package, present in is_present.items() if not present]:
        sys.exit("ashlar cannot be built: system packages are missing. "
                 + libraries["install_advice"](missing))


def compiler_processes() -> str:
    return os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or subprocess.check_output(
        ["sh", str(ROOT / "cmake/build_jobs"), MB_PER_COMPILER], text=True).strip()


def compile_extension(needs_tls: bool) -> Path:
    """Returns the build folder."""
    if subprocess.run(["sh", str(ROOT / "cmake/check_tools"), "c++", "cmake"]).returncode != 0:
        sys.exit(1)
    require_system_packages(needs_tls)
    folder = ROOT / "build" / f"wheel-{wheel_tag()}"
    generator = "Ninja" if shutil.which("ninja") else "Unix Makefiles"
    # pip builds in a new folder each time; with these, ccache finds its earlier results.
    environment = {**os.environ, "CCACHE_BASEDIR": str(ROOT), "CCACHE_NOHASHDIR": "1"}
    definitions = [f"-D{name}={value}" for name, value in CMAKE_SETTINGS.items()]
    for arguments in (
            ["--fresh", "-S", str(ROOT), "-B", str(folder), "-G", generator, *definitions],
            ["--build", str(folder), "--target", "ashlar_python", "-j", compiler_processes()]):
        if subprocess.run(["cmake", *arguments], env=environment).returncode != 0:
            sys.exit("ashlar: the build failed; see CMake's output above")
    return folder


def is_portable(settings: Settings) -> bool:
    value = str((settings or {}).get("portable", "false"))
    if value not in ("true", "false"):
        sys.exit(f"ashlar: the setting portable is '{value}'; it may be true or false")
    return value == "true"


def with_libraries(extension: Path) -> tuple[str, dict[str, bytes]]:
    """Returns the tag and the native files of a portable wheel."""
    with tempfile.TemporaryDirectory() as folder:
        binaries = ashlar_bundle.bundle(extension, Path(folder))
        files = {f"ashlar/{file.relative_to(folder)}": file.read_bytes()
                 for file in sorted(Path(folder).rglob("*")) if file.is_file()}
        return wheel_tag(ashlar_bundle.platform_of(binaries)), files


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def prepare_metadata_for_build_wheel(metadata_directory: str,
                                     config_settings: Settings = None) -> str:
    folder = Path(metadata_directory, f"ashlar-{version()}.dist-info")
    folder.mkdir()
    for name, content in dist_info(wheel_tag()).items():
        (folder / name).write_bytes(content)
    return folder.name


def build_wheel(wheel_directory: str, config_settings: Settings = None,
                metadata_directory: str | None = None) -> str:
    if portable := is_portable(config_settings):
        ashlar_bundle.require_tools()
    build = Path((config_settings or {}).get("prebuilt") or compile_extension(portable))
    extension = build / "bindings/python/ashlar" / EXTENSION
    if not extension.exists():
        sys.exit(f"ashlar: {extension} is missing; build the target ashlar_python for this Python")
    sources = [file for file in sorted(PACKAGE.iterdir())
               if file.suffix in (".py", ".pyi", ".typed")]
    info = f"ashlar-{version()}.dist-info"
    tag, native = (with_libraries(extension) if portable
                   else (wheel_tag(), {f"ashlar/{EXTENSION}": extension.read_bytes()}))
    files = {f"ashlar/{file.name}": file.read_bytes() for file in sources} | native
    files.update({f"{info}/{name}": content for name, content in dist_info(tag).items()})
    record = "".join(record_line(name, content) for name, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    wheel = Path(wheel_directory, f"ashlar-{version()}-{tag}.whl")
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            member = zipfile.ZipInfo(name)
            member.external_attr = 0o100644 << 16
            archive.writestr(member, content, zipfile.ZIP_DEFLATED)
    return wheel.name


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    def without_caches(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        member.uid = member.gid = 0
        member.uname = member.gname = ""
        return None if re.search(r"/(__pycache__|\.)", member.name) else member

    top = f"ashlar-{version()}"
    sdist = Path(sdist_directory, f"{top}.tar.gz")
    with tarfile.open(sdist, "w:gz", format=tarfile.PAX_FORMAT) as archive:
        for name in SDIST_CONTENT:
            archive.add(ROOT / name, f"{top}/{name}", filter=without_caches)
        content = metadata()
        member = tarfile.TarInfo(f"{top}/PKG-INFO")
        member.size = len(content)
        archive.addfile(member, io.BytesIO(content))
    return sdist.name
