"""Uses each library of an installed portable wheel: check.py FOLDER TLS_URL CERTIFICATE."""
import importlib
import re
import subprocess
import sys
from pathlib import Path

import ashlar

NAMES = ["Adam", "Ärger", "Zoe"]  # in German order, which is not that of their bytes
GUEST = "import ashlar, sys; ashlar.connect(sys.argv[1]).increment('visits')"


def check_folder(folder, compression):
    with ashlar.connect(folder, compression=compression) as db:
        db.update({f"text:{n}": "stone " * 50 for n in range(10000)})
        db.update({f"user:{name}": {"name": name} for name in NAMES})
        db.compact()
        subprocess.run([sys.executable, "-c", GUEST, folder], check=True)
        assert db["visits"] == 1
    with ashlar.open(folder) as db:
        assert 0 < sum(tier["bytes"] for tier in db.statistics()["tiers"]) < 1_000_000
        assert db.verify() == [] and db["text:7"] == "stone " * 50
        assert [user["name"] for _, user in db.find("user:", sort="name", collation="de")] == NAMES
        assert db.count_where("user:", {"name": {"$regex": "^Z.e$"}}) == 1


def main(folder, url, certificate):
    for compression in "lz4", "snappy", "zstd":
        check_folder(Path(folder, compression), compression)
    loaded = set(re.findall(r"/bundled/lib(\w+)", Path("/proc/self/maps").read_text()))
    assert loaded >= {"isal", "lz4", "zstd", "snappy", "simdjson", "re2", "icudata"}, loaded
    assert url.startswith("rediss://")
    with ashlar.connect(url, tls_ca_file=certificate) as db:
        db["python"] = sys.version
        assert db["python"] == sys.version
    # Python's own module must accept the OpenSSL that Ashlar has loaded.
    print("ok: Python", sys.version.split()[0], importlib.import_module("ssl").OPENSSL_VERSION)


main(*sys.argv[1:])
