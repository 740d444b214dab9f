"""Random sequences of what happens to an operator's backups, beside a writer.

After each step, whatever has exited with 0 and without a warning must match the model, and the
bucket must still restore every earlier state that --keep has not let go. ASHLAR_SEED chooses the
sequence.
"""
import collections
import itertools
import os
import random
import shutil
import time

import pytest

from followers import UPLOAD, ashlar, fill_disk, listed, restore_as_advised
from replicas import ask, offset, repeating, wait_for_link
from servers import wait_until

STEPS = min(int(os.environ.get("ASHLAR_STEPS", 9)), 120)
SEED = os.environ.get("ASHLAR_SEED", "1")
Uploaded = collections.namedtuple("Uploaded", "subfolder base time state")


class Day:
    """The key `state` gets a new number with each write, so it names a database's whole state."""

    def __init__(self, primary, source, proxy, follow, disk, scratch):
        self.primary, self.source, self.proxy, self.follow = primary, source, proxy, follow
        self.folder, self.filler = disk / "backups", disk / "filler"
        self.scratch, self.bucket = scratch, scratch / "bucket"
        self.chance = random.Random(f"{SEED} {proxy is None}")
        self.numbers = itertools.count(1)
        self.keep, self.follows, self.is_offline, self.is_empty = 3, True, False, False
        self.in_folder = set()  # the states that a restore may call the newest
        self.moments = []  # a time, and the states that the databases had then
        self.away = set()  # the state of the database whose volume is missing
        self.image = None
        self.uploaded = {}  # with the lowest --keep since

    def change_folder(self, change):
        self.filler.unlink(missing_ok=True)
        if self.folder.exists():
            change()

    def remove(self, pattern):
        for path in self.folder.glob(pattern):
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def clear_folder(self):
        self.change_folder(lambda: self.remove("[!.]*"))

    def remove_commits(self):
        self.change_folder(lambda: self.remove("commits"))

    def remove_shared(self):
        self.change_folder(lambda: self.remove("shared"))

    def remove_a_base(self):
        bases = sorted(self.folder.glob("0*[0-9]"))
        if bases:
            shutil.rmtree(self.chance.choice(bases))
            self.in_folder = None  # as the operator has wished

    def damage_a_file(self):
        files = [path for path in sorted(self.folder.glob("*/**/*"))
                 if path.is_file() and path.stat().st_size and path.name != "IDLE"]
        if files:
            with self.chance.choice(files[-8:]).open("r+b") as file:
                byte = file.read(1)
                file.seek(0)
                file.write(bytes([byte[0] ^ 1]))

    def fill_or_free_disk(self):
        self.filler.unlink() if self.filler.exists() else fill_disk(self.filler)

    def take_image(self):
        shutil.rmtree(self.scratch / "image", ignore_errors=True)
        shutil.copytree(self.folder, self.scratch / "image")
        self.image = [self.in_folder]

    def roll_folder_back(self):
        self.filler.unlink(missing_ok=True)
        shutil.rmtree(self.folder)
        shutil.copytree(self.scratch / "image", self.folder)
        [self.in_folder] = self.image

    def swap_database(self):
        """The first time an empty one takes its place."""
        self.away = {self.state_of(self.primary)}
        self.primary.stop()
        away = self.scratch / "away"
        self.primary.dir.rename(self.scratch / "leaving")
        if away.exists():
            away.rename(self.primary.dir)
        (self.scratch / "leaving").rename(away)
        self.is_empty = not self.primary.dir.exists()
        self.primary.start()

    def cut_or_mend_link(self):
        self.proxy.is_open = not self.proxy.is_open
        self.proxy.cut()
        wait_for_link(self.source, "up" if self.proxy.is_open else "down")

    def cut_or_mend_bucket(self):
        self.is_offline = not self.is_offline

    def alter_command(self):
        self.keep, self.follows = self.chance.choice([1, 2, 3]), self.chance.random() < 0.6

    def repeat_command(self):
        pass

    def steps(self):
        """Each comes once before any comes again."""
        steps = [self.clear_folder, self.remove_commits, self.remove_shared, self.remove_a_base,
                 self.damage_a_file, self.fill_or_free_disk, self.take_image, self.roll_folder_back,
                 self.cut_or_mend_link if self.proxy else self.swap_database,
                 self.cut_or_mend_bucket, self.alter_command, self.repeat_command]
        while True:
            yield from self.chance.sample(steps, len(steps))
            if self.filler.exists():
                yield self.fill_or_free_disk

    @staticmethod
    def state_of(server):
        return int(ask(server, "GET", "state") or 0)

    def write(self):
        if not self.is_empty:
            assert ask(self.primary, "SET", "state", next(self.numbers)) == "OK"
        time.sleep(0.02)

    def back_up(self):
        upload = "exit 1" if self.is_offline else f"{UPLOAD} {self.bucket}"
        options = ["--keep", self.keep, "--after", upload]
        if self.follows:
            options += ["--follow", "--every", self.chance.choice(["1s", "1d"])]
        self.write()
        if self.chance.random() < 0.3:
            ask(self.source, "ASH.COMPACT")
        with repeating(self.write):
            if self.follows:
                follower = self.follow(self.source.dir, *options, folder=self.folder,
                                       log=self.scratch / f"log{next(self.numbers)}")
            time.sleep(0.4)
        is_cut = self.proxy and not self.proxy.is_open
        wait_until(lambda: is_cut or offset(self.source) == offset(self.primary))
        time.sleep(0.3 if is_cut else 0)
        now = time.time()
        self.moments.append((now, {self.state_of(self.primary), *self.away}))
        if self.follows:
            if not is_cut and not self.filler.exists():
                follower.catch_up()
            else:
                time.sleep(1.5)
            code, text = follower.stop(), follower.log.read_text()
        else:
            done = ashlar(self.source.dir, "backup", self.folder, *options, code=None)
            code, text = done.returncode, done.stderr
        print(code, text)
        state = self.state_of(self.source)
        if not self.filler.exists():
            assert code == 0 or self.is_offline or (is_cut and "behind its primary" in text)
            self.in_folder = {state}
        else:
            self.in_folder = {state} if code == 0 and "warning" not in text else None
        if self.is_empty:
            self.in_folder = None
        self.is_empty = False
        self.uploaded = {each: min(keep, self.keep) for each, keep in self.uploaded.items()}
        if code == 0 and not is_cut and not self.filler.exists():
            self.note_upload(state)

    def note_upload(self, state):
        subfolder = self.bucket / (self.folder / ".upload-name").read_text().strip()
        database = listed("number", subfolder)[-1]["database"]
        for base in reversed(listed("number", subfolder)):
            uploaded = Uploaded(subfolder, (base["number"], base["database"]), time.time(), state)
            if self.restored_from_bucket(uploaded) == state:
                self.uploaded[uploaded] = self.keep
                return
        pytest.fail(f"{subfolder} lacks state {state} of database {database}")

    def restore(self, folder, *options):
        """Returns the state, or None after a failure; and whether it was refused at first."""
        done = restore_as_advised(folder, self.scratch / "restored", *options)
        print("restore", *options, done.stdout, done.stderr)
        if not (self.scratch / "restored").exists():
            return None, True
        state = ashlar(self.scratch / "restored", "get", "state", code=None).stdout
        return int(state or 0), done.returncode != 0

    def restored_from_bucket(self, uploaded):
        return self.restore(uploaded.subfolder, "--backup", uploaded.base[0],
                            "--to", f"@{uploaded.time:.3f}")[0]

    def check_folder(self):
        state, has_warned = self.restore(self.folder)
        assert has_warned or self.in_folder is None or state in self.in_folder
        if ashlar("backups", self.folder, "--verify", code=None).returncode == 0:
            assert state is not None
        for moment, states in self.moments[-3:]:
            state, has_warned = self.restore(self.folder, "--to", f"@{moment:.3f}")
            assert has_warned or state in states

    def check_bucket(self):
        for uploaded, keep in list(self.uploaded.items()):
            if self.restored_from_bucket(uploaded) == uploaded.state:
                continue
            number, database = uploaded.base
            later = [base for base in listed("number", uploaded.subfolder)
                     if base["database"] == database and base["number"] > number]
            assert len(later) >= keep, f"the bucket has lost {uploaded}"
            del self.uploaded[uploaded]


@pytest.mark.parametrize("is_replica", [False, True], ids=["primary", "replica"])
def test_success_means_that_the_data_is_there(server, start_proxy, start_replica, follow,
                                              small_disk, tmp_path, is_replica):
    proxy = start_proxy(server) if is_replica else None
    source = start_replica(proxy) if is_replica else server
    day = Day(server, source, proxy, follow, small_disk, tmp_path)
    day.back_up()
    day.take_image()
    for step in itertools.islice(day.steps(), STEPS):
        print("====", step.__name__)
        step()
        day.check_folder()
        day.back_up()
        day.check_folder()
        day.check_bucket()
