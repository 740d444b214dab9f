"""update and delete with --in-batches, and jobs."""
import json
import pathlib
import random
import re
import shlex
import signal
import subprocess
import time

GUIDE = pathlib.Path(__file__).parents[2] / "docs/guides/BULK_CHANGES.md"
USERS = 60_000
ADD = ["update", "user:", "where", "true", "increment", "n", "--in-batches"]


def import_users(ashlar, folder="db", count=USERS):
    lines = (f'{{"key": "user:{i}", "value": {{"id": {i}}}}}\n' for i in range(count))
    (ashlar.folder / "users.jsonl").write_text("".join(lines))
    ashlar.run(folder, "import", "users.jsonl")


def changed_so_far(ashlar):
    return sum(json.loads(line)["changed"]
               for line in ashlar("jobs", "--json", code=None).out.splitlines())


def start_job(ashlar, *words):
    """Returns once it has changed more documents, or has ended."""
    before = changed_so_far(ashlar)
    process = subprocess.Popen([ashlar.path, "db", *ADD, *words], cwd=ashlar.folder, text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    while process.poll() is None and changed_so_far(ashlar) <= before:
        time.sleep(0.001)
    return process


def test_the_guide(ashlar):
    import_users(ashlar, "shop")
    guide = GUIDE.read_text().replace("250000", str(USERS))
    steps = re.findall(r"^ {7}\$ ashlar (.*)\n((?: {7}[^$].*\n)*)", guide, re.MULTILINE)
    assert len(steps) == 7
    for command, output in steps:
        assert ashlar.run(*shlex.split(command)).out == re.sub(r"(?m)^ +", "", output)
    assert ashlar.run("shop", "count").out == f"{USERS}\n"


def test_a_job_survives_signals(ashlar):
    import_users(ashlar)
    refused = ashlar.run("--memory", "16M", "db", *ADD[:-1], code=None)
    assert refused.returncode != 0 and "--in-batches" in refused.err
    for number in signal.SIGINT, signal.SIGKILL, signal.SIGKILL, signal.SIGTERM, signal.SIGKILL:
        process = start_job(ashlar, "--job", "j")
        time.sleep(random.random() / 200)
        process.send_signal(number)
        out, err = process.communicate()
        if number != signal.SIGKILL and not out:
            assert f"has updated {changed_so_far(ashlar)} documents" in err
    first = start_job(ashlar, "--job", "j")  # it shares the folder
    assert ashlar(*ADD, "--job", "j", "--json").out == f'{{"updated": {USERS}}}\n'
    assert first.communicate()[0] == f"{USERS} updated\n"
    assert ashlar("count", "user:", "where", "n = 1").out == f"{USERS}\n"


def test_an_export_carries_an_unfinished_job(ashlar):
    import_users(ashlar, count=1000)
    ashlar("set", "user:500", '{"n": "text"}')
    assert "key 'user:500'" in ashlar(*ADD, code=2).err
    ashlar("export", "all.jsonl")
    ashlar.run("copy", "import", "all.jsonl")
    ashlar.run("copy", "set", "user:500", "{}")
    resumed = ashlar.run("copy", *ADD)
    assert resumed.out == "1000 updated\n" and "in an earlier run" in resumed.err
    assert ashlar.run("copy", "delete", '""', "where", "n = 1", "--in-batches").out == (
        "1000 deleted\n")
    assert ashlar.run("copy", "count", code=None).out == "0\n"


def stop_job(ashlar, command):
    """Leaves the job that has passed the users 0 to 4."""
    users = ({"n": "text" if i == 5 else 0, "region": i % 2} for i in range(10))
    lines = (json.dumps({"key": f"user:{i}", "value": user}) for i, user in enumerate(users))
    (ashlar.folder / "users.jsonl").write_text("\n".join(lines))
    ashlar("import", "users.jsonl")
    assert "key 'user:5'" in ashlar("update", command, "--in-batches", code=2).err
    ashlar("set", "user:5", '{"n": 0, "region": 1}')
    return json.loads(ashlar("jobs", "--json").out)["name"]


def test_a_stopped_update_is_not_repeated(ashlar):
    command = "user: where region = 1 increment n"
    name = stop_job(ashlar, command)
    for repeat in [[command, "--in-batches", "--job", "again"], [command],
                   ["user: where region = 1 and n < 9 increment n", "--in-batches"],
                   ["user:3 where true increment n by 1.0", "--in-batches"],
                   ['"" where true set seen = true, increment $.n', "--in-batches"]]:
        message = ashlar("update", *repeat, code=2).err
        assert "to resume it" in message and f"jobs --remove {name}" in message
    for other in ["user: where region = 0 increment n by 1", "user:8 where true increment m",
                  "user: where true increment l", "user: where true set seen = true"]:
        ashlar("update", other, "--in-batches")
    assert ashlar("update", command, "--in-batches").out == "5 updated\n"
    assert ashlar("count", "user:", "where", "n = 1").out == "10\n"


def test_a_job_that_marks_its_documents_is_not_repeated(ashlar):
    stop_job(ashlar, "user: where done is missing set done = true, increment n")
    assert "unfinished job" in ashlar("update", "user:1 where true increment n", code=2).err


def test_nothing_runs_ahead_of_a_stopped_job(ashlar):
    command, ahead = "user: where true increment n", "user: where n != 1 increment n"
    stop_job(ashlar, command)
    for words in [ahead], [ahead, "--in-batches", "--job", "rest"]:
        assert "would make this change again" in ashlar("update", *words, code=2).err
    ashlar(stdin=f"begin\nupdate {ahead}\ncommit\n", code=2)
    ashlar("update", command, "--in-batches")
    assert ashlar("count", "user:", "where", "n = 1").out == "10\n"


def test_a_job_that_changes_what_it_filters_is_known_until_it_is_removed(ashlar):
    name = stop_job(ashlar, f'user: where n != 1 and n != "{"long" * 60}" increment n')
    assert "unfinished job" in ashlar(*ADD, code=2).err
    ashlar("jobs", "--remove", name)
    assert ashlar(*ADD).out == "10 updated\n"


def test_mistakes(ashlar):
    import_users(ashlar, count=1)
    assert "no clause" in ashlar(*ADD, "limit", "1", code=2).err
    assert "needs --in-batches" in ashlar(*ADD[:-1], "--job", "j", code=2).err
    assert "transaction" in ashlar(stdin=f"begin\n{' '.join(ADD)}\n", code=2).err
    assert "no job 'j'" in ashlar("jobs", "--remove", "j", code=None).err
    assert ashlar("delete", "user:", "where", "n = 1", "--in-batches", code=1).out == "0 deleted\n"
    assert ashlar("jobs", code=1).out == ""
