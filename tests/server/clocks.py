"""Wrong clocks for single server processes."""
import glob
import os

import pytest

needs_preloading = pytest.mark.skipif("ASHLAR_SANITIZED" in os.environ,
                                      reason="sanitizers allow no preloading")


class Clock:
    """Shifts the wall clock of the servers that are started with `environment`."""

    def __init__(self, folder, seconds):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        assert libraries, "install libfaketime"
        self.file = folder / "clock"
        self.environment = {
            **os.environ, "LD_PRELOAD": libraries[0], "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0", "FAKETIME_DISABLE_SHM": "1"}
        self.shift(seconds)

    def shift(self, seconds):
        self.file.with_suffix(".new").write_text(f"{seconds:+}")
        self.file.with_suffix(".new").rename(self.file)
