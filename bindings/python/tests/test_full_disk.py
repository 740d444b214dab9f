"""Whenever the disk fills, every key can be deleted, by any call and on every target."""
import contextlib
import functools
import random
import subprocess

import pytest

import ashlar
from support import MODE, SCALE
from targets import MODES, Target

pytestmark = pytest.mark.modes(*MODES)


def delete_singly(db, keys):
    for key in keys:
        del db[key]


def delete_in_transactions(db, keys):
    for start in range(0, len(keys), 20):
        db.transact(functools.partial(delete_singly, keys=keys[start:start + 20]))


CALLS = {
    "singly": delete_singly,
    "transactions": delete_in_transactions,
    "query": lambda db, _: db.delete_where("k:", "n >= 0"),
    "job": lambda db, _: db.delete_where("k:", "n >= 0", in_batches=True),
    "range": lambda db, _: db.delete_range("k:", "k;"),
}


@pytest.fixture
def disk(tmp_path):
    """It has plenty of room, until `fill` takes all of it."""
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100g", "tmpfs", tmp_path],
                      capture_output=True).returncode != 0:
        pytest.skip("needs the right to mount")
    yield tmp_path
    subprocess.run(["umount", "--lazy", tmp_path], check=True)


def fill(disk):
    used = subprocess.check_output(["df", "--output=used", "-k", disk], text=True).split()[1]
    size = int(used) + 64  # background work may go on
    while subprocess.run(["mount", "-o", f"remount,size={size}k", disk],
                         capture_output=True).returncode != 0:
        size += 1024
    with contextlib.suppress(OSError), open(disk / "other", "wb", buffering=0) as other:
        while True:
            other.write(bytes(4096))


@pytest.mark.parametrize("seed", range(SCALE))
@pytest.mark.parametrize("call", CALLS)
def test_deleting_every_key_succeeds(disk, call, seed):
    chance = random.Random(f"{call} {seed}")
    documents = {f"k:{chance.randrange(10**5)}": {"n": n, "text": chance.randbytes(20).hex()}
                 for n in range(chance.choice((900, 2000)))}
    with Target(disk, durability="disk") as target:
        db = target.open()
        if chance.random() < 0.3:
            db.create_index("n", "k:", ["n"])
        db.update(documents)
        if chance.random() < 0.7:
            db.compact()
        reopens = MODE in ("exclusive", "holder") and chance.random() < 0.5
        if reopens:
            db.close()
        fill(disk)
        db = target.open() if reopens else db
        with pytest.raises(ashlar.NoSpaceError):
            for _ in range(1000):
                db[key := f"k:{len(documents)}!"] = {"n": 0, "text": chance.randbytes(30_000).hex()}
                documents[key] = None
        CALLS[call](db, chance.sample(list(documents), len(documents)))
        assert db.count() == 0
