"""Mistakes and habits from other databases that would lose data."""
import datetime
import time

import pytest

import ashlar


@pytest.mark.parametrize("duration", [3600, datetime.timedelta(hours=1)])
def test_a_duration_does_not_depend_on_a_frozen_clock(db, monkeypatch, duration):
    db.set("a", 1)
    with monkeypatch.context() as frozen:
        frozen.setattr(time, "time", lambda: 1000.0)
        db.expire("a", duration)
    assert 3500 < db.ttl("a") < 3601


@pytest.mark.parametrize("value", [7, "text", [1], None])
def test_a_merge_patch_does_not_replace_what_is_no_object(db, value):
    db.set("user:1", {})
    db.set("user:next", value)
    for update in {"plan": "free"}, {}:
        with pytest.raises(ashlar.InvalidArgumentError, match="user:next"):
            db.update_where("user:", {}, update)
        with pytest.raises(ashlar.InvalidArgumentError, match="not an object"):
            db.patch("user:next", update)
    assert (db["user:1"], db["user:next"]) == ({}, value)
