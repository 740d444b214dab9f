"""What calls report."""
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Literal, NamedTuple

EPOCH = datetime.fromtimestamp(0, timezone.utc)


class Pair(NamedTuple):
    key: str
    value: Any


@dataclass(frozen=True)
class IndexInfo:
    name: str
    prefix: str
    fields: list[str]  # a leading "-" means descending
    unique: bool
    sparse: bool
    where: str
    collation: str
    state: Literal["building", "ready", "failed"]
    entries: int  # an estimate
    documents_done: int  # while it is building
    documents_total: int
    message: str  # why it failed


@dataclass(frozen=True)
class BatchJobInfo:
    name: str  # generated if the job was given none
    description: str
    changed: int
    finished: bool


@dataclass(frozen=True)
class BackupInfo:
    number: int
    taken_us: int  # since 1970
    last_sequence: int
    files: int
    bytes: int
    new_bytes: int  # that no earlier backup had; set only by Database.backup()

    @property
    def taken(self) -> datetime:
        return EPOCH + timedelta(microseconds=self.taken_us)


@dataclass(frozen=True)
class Explanation:
    """A query's plan, and what happened when it ran."""

    text: str
    details: dict[str, Any]

    def __str__(self) -> str:
        return self.text
