"""What operations return."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import Any, TypeVar

from ._library import Error, Json

T = TypeVar("T")


def build(kind: type[T], result: Json) -> T:
    """Ignores fields that a newer library has added."""
    record: Any = kind
    return kind(**{field.name: result.get(field.name) for field in fields(record)})


@dataclass(frozen=True)
class File:
    id: str
    name: str
    size: int
    public: bool


@dataclass(frozen=True)
class Entry:
    """A key or a folder in a bucket, a single file, or a bucket. What does not apply to its type is None."""

    type: str
    name: str
    key: str | None
    id: str | None
    size: int | None
    time_ms: int | None
    etag: str | None
    state: str | None


@dataclass(frozen=True)
class Summary:
    """The numbers of files that were changed in a bucket or a folder, and of the bytes that were copied."""

    bucket: str
    url: str | None
    copied: int
    bytes: int
    deleted: int
    unchanged: int
    conflicts: int


@dataclass(frozen=True)
class Result:
    """The end of a workload. `log` is its standard error, and `exit_code` is None if it did not exit."""

    output: bytes
    log: bytes
    exit_code: int | None
    steps: int
    failure: Error | None


@dataclass(frozen=True)
class Deployment:
    """`url` is that of a public site. `output` and `log` are those of a batch project's run."""

    name: str
    id: str
    intent: dict[str, str]
    url: str | None
    workload: str | None
    output: bytes
    log: bytes
