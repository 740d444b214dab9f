"""A database that Python, Node, C or the program wrote reads the same in all four."""
import ctypes
import json
import os

import pytest

import ashlar
from support import BUILD, ROOT, run

PROGRAM = BUILD / "tools/ashlar"
ADDON = BUILD / "bindings/node/ashlar.node"
LIBRARY = BUILD / "libashlar.so"

DOCUMENTS = {
    "user:1": {"name": "Alice", "age": 30, "tags": ["a", None, True], "score": 1.5},
    "user:é😀": {"name": "Zoë \"Z\"\n", "age": 41},
    "text": "plain",
    "large": ["x" * 5000],
}
TEXTS = {key: json.dumps(value, separators=(",", ":"), ensure_ascii=False)
         for key, value in DOCUMENTS.items()}
EXPIRING = "text"
TTL_SECONDS = 86400


def run_program(*words):
    # A sanitized program has its own copy of the runtime that Python preloads.
    return run(PROGRAM, *words, env={**os.environ, "LD_PRELOAD": ""})


class Python:
    needs = BUILD

    def write(self, folder):
        with ashlar.open(folder) as db:
            for key, value in DOCUMENTS.items():
                db.set(key, value, ttl=TTL_SECONDS if key == EXPIRING else None)

    def read(self, folder):
        with ashlar.open(folder) as db:
            assert dict(db) == DOCUMENTS
            return {key: db.raw[key].decode() for key in db}


class Node:
    needs = ADDON

    def run(self, folder, body):
        script = f"""
            const [folder, documents] = process.argv.slice(1);
            require({json.dumps(str(ROOT / "bindings/node/lib"))})
                .open(folder, {{ valueEncoding: "json" }})
                .then(async (db) => {{ {body}; await db.close(); }});
        """
        # The addon's JavaScript needs abstract-level, which Node's own tests install.
        modules = run(ROOT / "scripts/node_packages", ROOT / "bindings/node/test").splitlines()[-1]
        return run("node", "-e", script, folder, json.dumps(DOCUMENTS),
                   env={**os.environ, "ASHLAR_NODE_ADDON": str(ADDON), "NODE_PATH": modules})

    def write(self, folder):
        self.run(folder, f"""
            for (const [key, value] of Object.entries(JSON.parse(documents))) {{
              await db.put(key, value, key === "{EXPIRING}" ? {{ ttl: {TTL_SECONDS}000 }} : {{}});
            }}""")

    def read(self, folder):
        return dict(json.loads(self.run(folder, """
            const entries = await db.iterator().all();
            console.log(JSON.stringify(entries.map(([key, value]) => [key, JSON.stringify(value)])))
        """)))


class C:
    """In this process, beside the extension's own copy of the engine."""

    needs = LIBRARY

    class WriteOptions(ctypes.Structure):
        _fields_ = [("durability", ctypes.c_int), ("ttl_ms", ctypes.c_int64)]

    def call(self, name, *arguments):
        assert getattr(ctypes.CDLL(LIBRARY), f"ashlar_{name}")(*arguments) == 0

    def open(self, folder):
        db = ctypes.c_void_p()
        self.call("open", bytes(folder), None, ctypes.byref(db))
        return db

    def sized(self, text):
        return text.encode(), ctypes.c_size_t(len(text.encode()))

    def write(self, folder):
        db = self.open(folder)
        for key, text in TEXTS.items():
            options = self.WriteOptions(ttl_ms=TTL_SECONDS * 1000 if key == EXPIRING else 0)
            self.call("set", db, *self.sized(key), *self.sized(text), ctypes.byref(options))
        self.call("close", db)

    def read(self, folder):
        db, texts = self.open(folder), {}
        for key in TEXTS:
            value = ctypes.c_char_p()
            self.call("get", db, None, *self.sized(key), ctypes.byref(value), None)
            texts[key] = value.value.decode()
            ctypes.CDLL(LIBRARY).ashlar_free(value)
        self.call("close", db)
        return texts


class Program:
    needs = PROGRAM

    def write(self, folder):
        for key, text in TEXTS.items():
            ttl = ["--ttl", f"{TTL_SECONDS}s"] if key == EXPIRING else []
            run_program(folder, "set", key, text, *ttl)

    def read(self, folder):
        return {key: run_program(folder, "get", key).removesuffix("\n") for key in TEXTS}


LANGUAGES = {"python": Python(), "node": Node(), "c": C(), "program": Program()}


def built(name):
    if not LANGUAGES[name].needs.exists():
        pytest.skip(f"{LANGUAGES[name].needs} was not built")
    return LANGUAGES[name]


@pytest.fixture(scope="module", params=LANGUAGES)
def written(request, tmp_path_factory):
    """Each writer also has to maintain an index that Python created."""
    folder = tmp_path_factory.mktemp(request.param)
    with ashlar.open(folder) as db:
        db.create_index("by_age", "user:", "age")
    built(request.param).write(folder)
    return folder


@pytest.mark.parametrize("reader", LANGUAGES)
def test_every_language_reads_the_same_bytes(written, reader):
    assert built(reader).read(written) == TEXTS


def test_expiry_and_index_entries_are_shared(written):
    with ashlar.open(written) as db:
        assert db.ttl(EXPIRING) == pytest.approx(TTL_SECONDS, abs=3600)
        assert list(dict(db.find("user:", "age > 35", plan="index by_age"))) == ["user:é😀"]
        assert db.verify() == []


def test_the_program_and_python_agree_on_large_integers(tmp_path):
    built("program")
    run_program(tmp_path, "set", "theirs", '{ "n": 1234567890123456789012345 }')
    with ashlar.open(tmp_path) as db:
        db["ours"] = db["theirs"]["n"] + 1
    assert run_program(tmp_path, "get", "ours") == "1234567890123456789012346\n"
