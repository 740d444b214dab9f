"""The system libraries that the extension links, and what to say if one is missing.

The build backend runs this file too, so it imports nothing from the package.
"""
import contextlib
import re
from collections.abc import Iterable, Iterator

# pkg-config module: package. Unlike the run-time packages, the -dev packages have the same names in
# every release of Debian and Ubuntu.
LIBRARIES = {
    "libisal": "libisal-dev",
    "libxxhash": "libxxhash-dev",
    "libmd": "libmd-dev",
    "libtommath": "libtommath-dev",
    "liblz4": "liblz4-dev",
    "libzstd": "libzstd-dev",
    "snappy": "libsnappy-dev",
    "simdjson": "libsimdjson-dev",
    "re2": "libre2-dev",
    "icu-i18n": "libicu-dev",
}


def install_advice(packages: Iterable[str]) -> str:
    return f"On Debian or Ubuntu, run:\n\n    sudo apt-get install {' '.join(packages)}\n"


@contextlib.contextmanager
def explaining_missing_libraries() -> Iterator[None]:
    try:
        yield
    except ImportError as error:
        library = re.match(r"lib[\w+-]+\.so[.\d]*(?=: )", str(error))
        if library is None:
            raise
        # The loader names only the first one that is missing, so the advice covers all.
        raise ImportError(
            f"ashlar cannot load the system library {library[0]}. "
            f"{install_advice(LIBRARIES.values())}\n"
            "If these are installed, the wheel was built for another release of the distribution: "
            "install ashlar from source, or a wheel from scripts/binding_packages.",
            name=error.name, path=error.path) from error
