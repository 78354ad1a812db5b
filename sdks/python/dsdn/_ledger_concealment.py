"""A salted hash that stands for a value in an event, so that the value can be erased.

tests/concealed.json has the vectors that all languages share.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import NamedTuple, TypedDict

from ._ledger_wire import LedgerError, binary, invalid, is_unicode, tagged_hash

_SALT_BYTES = 32


class Opening[Value: (str, bytes)](TypedDict):
    """Whoever has it can check the value against its hash."""

    salt: str
    value: Value


class Concealed[Value: (str, bytes)](NamedTuple):
    hash: str
    opening: Opening[Value]


def _hash_of(salt: object, value: object) -> str:
    content = value.encode() if is_unicode(value) else value
    if not isinstance(content, (bytes, bytearray)):
        raise invalid("the value", "must be Unicode text or bytes")
    return tagged_hash(b"dsdn/concealed/1", binary(salt, "the salt", _SALT_BYTES) + content).hex()


def conceal[Value: (str, bytes)](value: Value) -> Concealed[Value]:
    """Put the hash into an event, and keep the opening where it can be deleted."""
    salt = os.urandom(_SALT_BYTES).hex()
    return Concealed(_hash_of(salt, value), {"salt": salt, "value": value})


def reveal[Value: (str, bytes)](hash: str | bytes, opening: Opening[Value]) -> Value:
    """Gives the opening's value, or fails with BAD_OPENING."""
    expected, members = binary(hash, "the hash", 32).hex(), dict(opening) if isinstance(opening, Mapping) else {}
    if _hash_of(members.get("salt"), members.get("value")) != expected:
        raise LedgerError("BAD_OPENING", f"this is not the opening of {expected}")
    return opening["value"]
