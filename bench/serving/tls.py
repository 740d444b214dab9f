"""Throughput over TLS beside Valkey's, each with its default ciphers."""
import dataclasses
import functools
import pathlib
import subprocess

from serving import paired
from serving.engines import Setup, temporary_engine
from serving.report import print_table
from serving.throughput import load

GOALS = {"get-50-16": (0.9, 1.2)}


def make_certificate(folder: pathlib.Path) -> pathlib.Path:
    """Returns one file with a self-signed certificate and its key."""
    path = folder / "tls.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", path, "-out", path],
                   check=True, capture_output=True)
    return path


def run(setup: Setup, durability: str, tests: list[str]) -> None:
    setup = dataclasses.replace(setup, certificate=make_certificate(setup.folder))
    with (temporary_engine(setup, "ashlar", durability) as ashlar,
          temporary_engine(setup, "valkey", durability) as valkey):
        for engine in ashlar, valkey:
            engine.start()
            load(engine)
        rows = [paired.compare(setup, test, [functools.partial(paired.take_sample, engine)
                                             for engine in (ashlar, valkey)], GOALS.get(test))
                for test in tests]
    print_table(paired.title(f"With TLS, durability {durability}", setup),
                paired.heads("Ashlar", "Valkey"), rows)
