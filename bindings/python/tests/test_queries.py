"""Queries, partial updates, indexes and backups."""
import time
from datetime import datetime, timedelta, timezone

import pytest

import ashlar
from support import MODE


def keys_of(cursor):
    return [key for key, _ in cursor]


@pytest.mark.parametrize("where", ["age > 18", {"age": {"$gt": 18}}, '{"age": {"$gt": 18}}'])
def test_find_takes_text_or_a_dict(users, where):
    assert list(users.find("user:", where, sort="-age", fields="name")) == [
        ("user:3", {"name": "Carol"}), ("user:1", {"name": "Alice"})]
    assert users.count_where("user:", where) == 2


def test_find_options(users):
    assert keys_of(users.find({"age": 40})) == ["pet:1"]
    assert keys_of(users.find(where="age < 41", sort="age", skip=1, limit=1)) == ["user:1"]
    assert keys_of(users.find("user:", sort=["city", "-name"])) == ["user:3", "user:1", "user:2"]
    assert dict(users.find("pet:", without=["age"])) == {"pet:1": {"name": "Tom"}}
    assert list(users.find(limit=0)) == []


@pytest.mark.parametrize("order", [{"age": -1}, {"age": "desc", "name": 1}, [("age", -1), "name"]])
def test_mongodbs_orders_keep_their_direction(users, order):
    assert keys_of(users.find("user:", sort=order)) == ["user:3", "user:1", "user:2"]
    users.create_index("by_age", "user:", order)
    assert users.indexes()[0].fields[0] == "-age"
    assert users.delete_where("user:", {}, sort=order, limit=1) == 1 and "user:3" not in users


def test_a_dict_is_not_taken_for_its_keys(users):
    with pytest.raises(TypeError):
        users.find("user:", fields={"age": 0})
    with pytest.raises(ashlar.InvalidArgumentError, match="direction"):
        users.find("user:", sort={"age": 0})


def test_a_filter_in_place_of_the_prefix_is_refused(users):
    for text in "age > 18", "age=30", 'city in ("Rome")', "not a.b exists", '{"age": 30}':
        with pytest.raises(ashlar.InvalidArgumentError, match="where="):
            users.count_where(text)
        users.find(text, {})
    for prefix in "user:", "user:a=1", "year=2024/", "{user1}:", "Alice in Paris", "<p>":
        users.find(prefix)


def test_a_wrong_query_raises_at_the_call(users):
    with pytest.raises(ashlar.InvalidArgumentError, match="column 7"):
        users.find("user:", "age > and")
    for wrong in (lambda: users.find("user:", 5), lambda: users.find({}, {}),
                  lambda: users.delete_where("user:", None)):
        with pytest.raises(TypeError):
            wrong()


def test_pagination(users):
    first = users.find("user:", sort="age", limit=1)
    assert keys_of(first) == ["user:2"]
    with users.find("user:", sort="age", after=first.resume_token()) as second:
        assert next(second)[0] == "user:1"
    assert keys_of(users.find("user:", sort="age", after=second.resume_token())) == ["user:3"]


def test_distinct_and_group(users):
    assert list(users.distinct("user:", "city")) == ["Paris", "Rome"]
    assert list(users.group("user:", "age > 18", by="city", sum="age", avg="age", min="age",
                            max=["name"])) == [
        {"city": "Paris", "count": 2, "sum_age": 75, "avg_age": 37.5, "min_age": 30,
         "max_name": "Carol"}]


def test_update_where_and_delete_where(users):
    assert users.update_where("user:", {"city": "Paris"}, {"$inc": {"age": 1}}) == 2
    assert users.delete_where("user:", "age > 18", sort="-age", limit=1) == 1
    assert [user["age"] for user in users.values("user:")] == [31, 17]


def test_parts_of_a_document(users):
    users.patch("user:1", {"city": None})
    users.patch("user:1", {"$set": {"address.zip": "75001"}, "$inc": {"age": 1}})
    assert users["user:1"] == {"name": "Alice", "age": 31, "address": {"zip": "75001"}}
    assert users.get_path("user:1", "address.zip") == "75001"
    assert users.get_path("user:1", "city", "unknown") == "unknown"
    with pytest.raises(ashlar.NotFoundError):
        users.patch("user:9", {"age": 1})


def test_upserts(db):
    db.patch("visits", {"$inc": {"n": 1}}, upsert=True)
    assert db.update_where("user:", {"_id": "7"}, {"$set": {"age": 1}}, upsert=True) == 1
    assert dict(db) == {"user:7": {"_id": "7", "age": 1}, "visits": {"n": 1}}


def test_sorting_with_a_collation(db):
    db.update({name: {"name": name} for name in ("Zoe", "adam", "Émile")})
    assert keys_of(db.find(sort="name", collation="en")) == ["adam", "Émile", "Zoe"]


def test_indexes(users):
    users.create_index("by_name", "user:", ["name", "-age"], unique=True, where={"city": "Paris"})
    users.rebuild_index("by_name")
    [index] = users.indexes()
    assert (index.name, index.prefix, index.state) == ("by_name", "user:", "ready")
    assert index.unique and [field[0] == "-" for field in index.fields] == [False, True]
    plan = users.explain("user:", {"name": "Alice", "city": "Paris"}, plan="index by_name")
    assert "by_name" in str(plan) and "by_name" in str(plan.details)
    with pytest.raises(ashlar.DuplicateError, match="user:1"):
        users["user:4"] = users["user:1"]
    assert users.verify() == []
    users.drop_index("by_name")
    with pytest.raises(ashlar.NotFoundError):
        users.drop_index("by_name")


def test_exist_ok_keeps_only_the_same_index(users):
    for wait in False, True, True:
        users.create_index("i", b"user:", ["name", "-age"], where={"city": "Paris"}, wait=wait,
                           exist_ok=True)
        assert not wait or users.indexes()[0].state == "ready"
    with pytest.raises(ashlar.InvalidArgumentError, match="already"):
        users.create_index("i", "user:", ["name", "-age"], exist_ok=True)
    for _ in range(2):
        with pytest.raises(ashlar.DuplicateError):
            users.create_index("by_city", "user:", "city", unique=True, exist_ok=True)


@pytest.mark.modes("guest")
def test_backup_and_restore(users, tmp_path):
    backups, before = tmp_path / "backups", dict(users)
    first = users.backup(backups)
    assert abs(first.taken - datetime.now(timezone.utc)) < timedelta(hours=1)
    users["later"] = 1
    users.backup(backups)
    users.checkpoint(tmp_path / "copy")
    assert [backup.number for backup in ashlar.list_backups(backups)] == [1, 2]
    assert ashlar.verify_backups(backups) == []
    assert ashlar.restore_backup(backups, tmp_path / "first", number=first.number).number == 1
    ashlar.restore_backup(backups, tmp_path / "latest")
    for name, expected in ("first", before), ("latest", dict(users)), ("copy", dict(users)):
        with ashlar.open(tmp_path / name) as restored:
            assert dict(restored) == expected


def test_a_restore_that_may_lack_commits_is_refused(tmp_path):
    def restore(**options):
        return ashlar.restore_backup(tmp_path / "backups", tmp_path / "copy", **options)

    with ashlar.open(tmp_path / "db", log_archive=tmp_path / "log") as db:
        db.backup(tmp_path / "backups")
        db["b"] = 1
    ashlar.restore_backup(tmp_path / "backups", tmp_path / "all", log_archive=tmp_path / "log")
    assert ashlar.open(tmp_path / "all").keys() == ["b"]
    with pytest.raises(ashlar.InvalidArgumentError, match="may end before") as caught:
        restore(until=datetime.now(), log_archive=tmp_path / "log")
    assert not list(tmp_path.glob("copy*"))
    restore(until=datetime.fromisoformat(str(caught.value).split()[-1]),
            log_archive=tmp_path / "log")
    assert ashlar.open(tmp_path / "copy").keys() == ["b"]


def test_a_restore_among_several_databases_needs_a_number(tmp_path):
    for name in "ab":
        with ashlar.open(tmp_path / name) as db:
            db[name] = 1
            db.backup(tmp_path / "backups")
    with pytest.raises(ashlar.InvalidArgumentError, match="(?s)several databases.*the number 1"):
        ashlar.restore_backup(tmp_path / "backups", tmp_path / "copy")
    ashlar.restore_backup(tmp_path / "backups", tmp_path / "copy", number=1)
    assert ashlar.open(tmp_path / "copy").keys() == ["a"]


def test_restore_to_a_point_in_time(tmp_path):
    with ashlar.open(tmp_path / "db", log_archive=tmp_path / "log") as db:
        db.backup(tmp_path / "backups")
        db["kept"] = 1
        until = datetime.now()
        time.sleep(0.01)
        db["mistake"] = 1
    ashlar.restore_backup(tmp_path / "backups", tmp_path / "restored", until=until,
                          log_archive=tmp_path / "log")
    assert ashlar.open(tmp_path / "restored").keys() == ["kept"]


@pytest.mark.modes("guest", "server")
def test_a_reader_beside_the_writer(users):
    users.sync()
    with ashlar.open(users.path, read_only=True) as reader:
        users["later"] = 1
        assert len(reader) == len(reader.snapshot()) == 4 and reader.is_outdated()
    # The first write of a guest also raises the format version.
    assert users.statistics()["commits"] == 2 + (MODE == "guest")
