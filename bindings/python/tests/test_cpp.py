"""The C++ tests that take ASHLAR_TARGET, on a guest, a server and a gateway."""
import pytest

from call_runners import OWN_RUNTIME
from support import BUILD, run
from targets import Target

PROGRAMS = {"application_header_test": ["--gtest_filter=Documents.*"],
            "plain_structs_test": ["--gtest_filter=Structs.*"],
            "threaded_tests": ["--gtest_filter=Each/Lifetimes.*/2"]}


@pytest.mark.parametrize("mode", ["guest", "server", "gateway"])
def test_documents_and_lifetimes(mode, tmp_path):
    if not all((BUILD / "tests" / name).exists() for name in PROGRAMS):
        pytest.skip(f"needs {' and '.join(PROGRAMS)}")
    with Target(tmp_path, mode) as target:
        for name, arguments in PROGRAMS.items():
            output = run(BUILD / "tests" / name, *arguments,
                         env={**OWN_RUNTIME, "ASHLAR_TARGET": str(target.name)})
            assert "[  PASSED  ] 0 tests" not in output
