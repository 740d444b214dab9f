"""Dataclasses and pydantic's models come back as they were, or are refused."""
import dataclasses
import enum
import pathlib
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import pytest

import ashlar

pydantic = pytest.importorskip("pydantic")
pytestmark = pytest.mark.filterwarnings("error::UserWarning")
needs_version_2 = pytest.mark.skipif(pydantic.VERSION < "2", reason="needs pydantic 2")
Field = pydantic.Field
DUE = datetime(2026, 5, 4, 11, tzinfo=timezone(timedelta(hours=-4)))
STANDARD = "2026-05-04T15:00:00.000Z"
State = enum.Enum("State", {"READY": "ready"})


@dataclasses.dataclass
class Job:
    due: datetime
    more: object = None


def model(**fields):
    return pydantic.create_model("Model", **fields)


def holders(inner):
    """The model itself, and models that hold it in each kind of container."""
    kind = type(inner)
    return [inner, model(one=(kind, ...))(one=inner), model(all=(list[kind], ...))(all=[inner]),
            model(by=(dict[int, tuple[kind]], ...))(by={1: (inner,)})]


def test_a_dataclass_is_stored_with_standard_times(db):
    db["job"] = Job(DUE, [Job(DUE), {"id": UUID(int=0)}, State.READY, {DUE}, date(2026, 5, 4)])
    assert db["job"] == {"due": STANDARD, "more": [
        {"due": STANDARD, "more": None}, {"id": str(UUID(int=0))}, "ready", [STANDARD],
        "2026-05-04"]}
    assert db.count_where({"due": {"$lte": DUE - timedelta(hours=3)}}) == 0
    for member, advice in [(DUE.replace(tzinfo=None), "time zone"), (Decimal(1), "exact_decimals"),
                           (pydantic.SecretStr("x"), "get_secret_value")]:
        with pytest.raises(TypeError, match=f"field 'more'.*{advice}"):
            db["job"] = Job(DUE, member)


def test_a_model_comes_back(db):
    inner = model(due=(datetime, Field(alias="dueAt")), name=(str, Field("", alias="userName")),
                  id=(UUID, ...), home=(pathlib.Path, ...), tags=(set[str], ...),
                  state=(State, ...),
                  cache=(list[int], Field(default_factory=list, exclude=True)))(
        dueAt=DUE, userName="Ann", id=UUID(int=1), home="/a", tags={"a", "b"}, state="ready")
    for value in holders(inner):
        db["k"] = value
        assert type(value)(**db["k"]) == value
        assert f'"dueAt":"{STANDARD}"'.encode() in db.raw["k"]


@pytest.mark.parametrize("field, reason", [
    ((pydantic.SecretStr, ...), "secret"), ((pydantic.SecretBytes, ...), "secret"),
    ((str, Field("", exclude=True)), "left out")])
def test_a_field_that_would_be_lost_is_refused(db, field, reason):
    for value in holders(model(password=field)(password="hunter2")):
        with pytest.raises(TypeError, match=f"Model.password is .*{reason}"):
            db["k"] = value
        with pytest.raises(TypeError, match=f"Model.password is .*{reason}"):
            ashlar.encode_common(value)
    assert "k" not in db


def test_a_json_field_comes_back_or_is_refused(db):
    text = '{"a": 1}'
    for kind, given in (pydantic.Json, text), (list[pydantic.Json], [text]):
        for value in holders(model(data=(kind, ...))(data=given)):
            if pydantic.VERSION < "2":
                with pytest.raises(TypeError, match="Model.data is read only from JSON text"):
                    db["k"] = value
            else:
                db["k"] = value
                assert type(value)(**db["k"]) == value
            assert "{'a': 1}" in str(ashlar.encode_common(value))


def test_the_hook_keeps_its_form(tmp_path):
    kind = model(due=(datetime, ...), name=(str, Field("", alias="userName")))
    with ashlar.open(tmp_path, encode=ashlar.encode_common) as db:
        db["k"] = kind(due=DUE)
        with pytest.raises(TypeError, match="Model.name.*alias"):
            db["k"] = kind(due=DUE, userName="Ann")
        assert db["k"] == {"due": DUE.isoformat(), "name": ""}


def test_a_model_may_choose_its_form(db):
    class Login(pydantic.BaseModel):
        name: str = Field(alias="userName")
        password: pydantic.SecretStr

        if pydantic.VERSION < "2":
            class Config:
                allow_population_by_field_name = True
                json_encoders = {pydantic.SecretStr: pydantic.SecretStr.get_secret_value}
        else:
            model_config = {"populate_by_name": True}

            @pydantic.field_serializer("password", when_used="json")
            def reveal(self, password):
                return password.get_secret_value()

    login = db["k"] = Login(name="Ann", password="hunter2")
    assert db["k"] == ashlar.encode_common(login) == {"name": "Ann", "password": "hunter2"}


def test_a_root_model_is_stored_as_its_root(db):
    db["k"] = (model(__root__=(list[datetime], ...))(__root__=[DUE]) if pydantic.VERSION < "2"
               else pydantic.RootModel[list[datetime]]([DUE]))
    assert db["k"] == [STANDARD]


@needs_version_2
def test_the_aliases_and_computed_fields_of_pydantic_2(db):
    @pydantic.dataclasses.dataclass
    class Point:
        x: int = Field(0, alias="X")

    class Row(pydantic.BaseModel, extra="forbid", serialize_by_alias=True):
        a: int = Field(0, serialization_alias="out")
        b: int = Field(0, validation_alias="in")
        c: int = Field(0, validation_alias=pydantic.AliasChoices(pydantic.AliasPath("p", 0), "C"))
        point: Point

        @pydantic.computed_field
        def total(self) -> int:
            return self.a + self.b

    for value in holders(Row(**{"a": 1, "in": 2, "C": 3, "point": Point(X=4)})):
        db["k"] = value
        assert type(value)(**db["k"]) == value
    db["k"] = Point(X=4)
    assert db["k"] == {"X": 4}
    with pytest.raises(TypeError, match="Model.n is read only from an alias"):
        db["k"] = model(n=(int, Field(0, validation_alias=pydantic.AliasPath("p", 0))))(p=[1])


@needs_version_2
def test_the_fields_of_a_subclass_are_not_dropped(db):
    @dataclasses.dataclass
    class Plain:
        a: int = 0

    parent = model(a=(int, 0))
    child = pydantic.create_model("Child", __base__=parent, b=(int, 0))
    loose = type("Child", (parent,), {"model_config": {"extra": "allow"}})
    plain_child = dataclasses.make_dataclass("Child", [("b", int, 0)], bases=(Plain,))
    for declared, member in [(parent, child(b=1)), (parent, child()), (parent, loose(b=1)),
                             (Plain, plain_child(b=1))]:
        for kind, given in [(declared, member), (declared | None, member),
                            (list[declared], [member]), (dict[str, declared], {"k": member})]:
            value = model(member=(kind, ...))(member=given)
            for store in ashlar.encode_common, lambda each: db.set("k", each):
                try:
                    stored = store(value) or db["k"]
                except TypeError as error:
                    assert "Child.b is left out" in str(error)
                else:
                    assert "'b': " in str(stored)
    db["k"] = model(member=(pydantic.SerializeAsAny[parent], ...))(member=child(b=1))
    assert db["k"] == {"member": {"a": 0, "b": 1}}
