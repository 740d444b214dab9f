"""Copies a native module with the shared libraries that it links, and their licences.

    python3 ashlar_bundle.py MODULE FOLDER

Each library gets a name of its own, so that it never replaces, nor is replaced by, another version
in the same process. OpenSSL is not linked: the module loads the host's, which knows the host's
certificate authorities and gets its security updates.
"""
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

# The folder beside the module. bindings/node/build.js has the same name.
BUNDLED = "bundled"
# Packages whose code is in the module itself.
COMPILED_IN = ["libxxhash-dev", "tao-pegtl-dev"]
# Every manylinux system has these (PEP 600).
SYSTEM_LIBRARY = re.compile(r"(lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+)|ld-linux.*)\.so")
# By minor version of glibc: the newest symbol versions that such systems have, as in Ubuntu 22.04
# and 24.04.
CXX_RUNTIMES = {
    35: {"GLIBCXX": (3, 4, 30), "CXXABI": (1, 3, 13), "GCC": (12, 0, 0)},
    39: {"GLIBCXX": (3, 4, 33), "CXXABI": (1, 3, 15), "GCC": (14, 0, 0)},
}


def require_tools() -> None:
    if not all(map(shutil.which, ("patchelf", "readelf", "dpkg-query"))):
        sys.exit("ashlar: a portable package is built on Debian or Ubuntu, after:\n\n"
                 "    sudo apt-get install patchelf binutils\n")


def output_of(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True,
                            env={**os.environ, "LC_ALL": "C"})
    if result.returncode != 0:
        sys.exit(f"ashlar: {' '.join(map(str, command))} failed: {result.stderr}")
    return result.stdout


def libraries_of(module: Path) -> dict[str, Path]:
    """Returns the file of each library to bundle by its SONAME, including indirect ones."""
    listing = output_of("ldd", module)
    if missing := re.findall(r"(\S+) => not found", listing):
        sys.exit(f"ashlar: {module} needs {', '.join(missing)}, which this machine lacks")
    return {name: Path(file).resolve() for name, file in re.findall(r"(\S+) => (.*) \(0x", listing)
            if not SYSTEM_LIBRARY.match(name)}


def private_name(soname: str, library: Path) -> str:
    digest = hashlib.sha256(library.read_bytes()).hexdigest()
    return soname.replace(".so", f"-{digest[:8]}.so", 1)


def relink(binary: Path, names: dict[str, str], search_path: str) -> None:
    needed = [name for name in output_of("patchelf", "--print-needed", binary).split()
              if name in names]
    if not needed:
        return
    replacements = [word for name in needed for word in ("--replace-needed", name, names[name])]
    output_of("patchelf", *replacements, binary)
    # A RUNPATH would hide the interpreter's RPATH, which leads to conda's OpenSSL and libstdc++.
    output_of("patchelf", "--force-rpath", "--set-rpath", search_path, binary)


def package_of(library: Path) -> str:
    owner = output_of("dpkg-query", "--search", f"*/{library.parent.name}/{library.name}")
    return owner.split(":")[0]


def licence_of(package: str) -> str:
    """Returns the Debian package's copyright file, with the texts that it cites."""
    file = Path("/usr/share/doc", package, "copyright")
    if not file.exists():
        sys.exit(f"ashlar: {package} cannot be bundled without its licence, {file}")
    notice = file.read_text("utf-8")
    cited = map(Path, sorted(set(re.findall(r"/usr/share/common-licenses/[\w.-]*\w", notice))))
    texts = [f"\n===== {text} =====\n\n{text.read_text('utf-8')}"
             for text in cited if text.exists()]
    return "".join([notice, *texts])


def bundle(module: Path, folder: Path) -> list[Path]:
    """Fills `folder`, and returns the binaries in it."""
    require_tools()
    libraries = libraries_of(module)
    names = {soname: private_name(soname, library) for soname, library in libraries.items()}
    licences = folder / BUNDLED / "licenses"
    licences.mkdir(parents=True)
    binaries = [shutil.copyfile(module, folder / module.name)]
    relink(binaries[0], names, f"$ORIGIN/{BUNDLED}")
    for soname, library in libraries.items():
        copy = shutil.copyfile(library, folder / BUNDLED / names[soname])
        output_of("patchelf", "--set-soname", copy.name, copy)
        relink(copy, names, "$ORIGIN")
        binaries.append(copy)
    for package in {*COMPILED_IN, *map(package_of, libraries.values())}:
        (licences / f"{package}.txt").write_text(licence_of(package), "utf-8")
    return binaries


def manylinux_for(symbol_versions: str) -> str:
    """Returns the oldest platform that has the versions which `readelf --version-info` lists."""
    def newest(family: str) -> tuple[int, ...]:
        found = re.findall(rf"Name: {family}_([\d.]+)", symbol_versions)
        return max((tuple(map(int, version.split("."))) for version in found), default=(0, 0))

    glibc = max(newest("GLIBC")[1], 36 if "GLIBC_ABI_DT_RELR" in symbol_versions else 0)
    for minor, runtime in CXX_RUNTIMES.items():
        if all(newest(family) <= version for family, version in runtime.items()):
            return f"manylinux_2_{max(glibc, minor)}"
    return "linux"


def platform_of(binaries: list[Path]) -> str:
    return manylinux_for(output_of("readelf", "--version-info", "--wide", *binaries))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    bundle(Path(sys.argv[1]), Path(sys.argv[2]))
