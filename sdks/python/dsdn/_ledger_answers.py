"""Checks the answers that an auditor has signed (docs/reference/ledger-clients.md#signed-answers).

A result is made from the signed body alone. The auditor signs the answer to any question, so the question in that body must be the
caller's own. It is compared by its meaning, because the back end that has asked may encode it otherwise. Any form that the server might
read differently is refused. The age is that of the last block that the auditor has read, by the local clock.
"""

from __future__ import annotations

import json
import math
import re
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypedDict
from urllib.parse import unquote

from ._ledger_select import KeyColumn, Query, RowKey, key_text, selection_query, table_path
from ._ledger_wire import Json, LedgerError, binary, invalid, is_unicode, tagged_hash, verifies

MAX_AGE_S = 300.0
_FORMAT = "dsdn-answer-1"
_CLOCK_BEHIND_MAX_S = 300
_KEY_PARAMETERS = ("key", "prefix", "from", "to")
_NEUTRAL_PARAMETERS = ("_", "limit", "proof", "state")  # the body says whether there is more, and which state it is from
_ESCAPED = re.compile(r"([\w.~!*'()/-]|%[0-9a-fA-F]{2})*", re.ASCII)


class Evidence(TypedDict):
    """An auditor's signed answer, which can be stored as JSON."""

    format: str
    key: str
    signature: str
    body: str


@dataclass(frozen=True)
class _Vouched:
    """The state that an auditor vouches for. It was the newest at the time `as_of_ms`."""

    cursor: str
    next: int
    as_of_ms: int


@dataclass(frozen=True)
class VouchedRow(_Vouched):
    row: Json | None
    evidence: Evidence = field(repr=False)


@dataclass(frozen=True)
class VouchedRows(_Vouched):
    """The evidence has one item for each page."""

    rows: list[Json]
    evidence: list[Evidence] = field(repr=False)


class Trust(NamedTuple):
    genesis: str
    vouched_by: bytes
    max_age: float


class Question(NamedTuple):
    path: str
    query: Query


class Answer(NamedTuple):
    body: Json
    evidence: Evidence

    @property
    def cursor(self) -> str:
        return str(self.body["cursor"])

    @property
    def after(self) -> str | None:
        return str(self.body["after"]) if self.body["more"] else None


def _bad(problem: str) -> LedgerError:
    return LedgerError("BAD_ANSWER", f"the answer {problem}")


def trust_of(genesis: object, vouched_by: object, max_age: object) -> Trust:
    key = binary(vouched_by, "vouched_by", 32)
    if genesis is None:
        raise invalid("vouched_by", "needs genesis, because the same key may vouch for other ledgers")
    if isinstance(max_age, bool) or not isinstance(max_age, (int, float)) or not max_age > 0:
        raise invalid("max_age", "must be a positive number of seconds, or math.inf")
    return Trust(binary(genesis, "genesis", 32).hex(), key, max_age)


def evidence_of(header: str | None, body: bytes) -> Evidence:
    if not header:
        raise _bad("is not signed: ask the auditor's server, and let its proxy pass the header Dsdn-Answer")
    return {"format": _FORMAT, "key": header[:64], "signature": header[64:], "body": body.decode(errors="replace")}


def _unescaped(encoded: str) -> str:
    if not _ESCAPED.fullmatch(encoded):
        raise ValueError
    return unquote(encoded, errors="strict")


def _meaning_of(path: str, parameters: Iterable[Sequence[str]]) -> object:
    def parts(text: str) -> list[str]:
        return [_unescaped(part) for part in text.split("/")]

    selecting = [(name, value) for name, value in parameters if name not in _NEUTRAL_PARAMETERS]
    return parts(path), sorted((name, parts(value) if name in _KEY_PARAMETERS else [value]) for name, value in selecting)


def _asks_for(target: object, question: Question) -> bool:
    """The random `_` of a client's own request shows that the answer was signed for it."""
    route, _, search = str(target).partition("?")
    try:
        parameters = [[_unescaped(part) for part in pair.split("=")] for pair in search.split("&")] if search else []
        if "_" in question.query and dict(parameters).get("_") != question.query["_"]:
            return False
        return _meaning_of(route, parameters) == _meaning_of(question.path, question.query.items())
    except ValueError:
        return False


def _signed_by(given: object, auditor: bytes) -> Answer:
    members = given if isinstance(given, Mapping) else {}
    key, signature, body = str(members.get("key")), str(members.get("signature")), members.get("body")
    if (
        members.get("format") != _FORMAT
        or not re.fullmatch("[0-9a-fA-F]{64} [0-9a-fA-F]{128}", f"{key} {signature}")
        or not is_unicode(body)
    ):
        raise _bad(f"does not have the form {_FORMAT}")
    if key.lower() != auditor.hex():
        raise _bad(f"names the key {key}, and not {auditor.hex()}")
    if not verifies(auditor, tagged_hash(b"dsdn/answer/1", body.encode()), bytes.fromhex(signature)):
        raise _bad("has a wrong signature")
    try:
        parsed = json.loads(body)
    except ValueError:
        raise _bad("is not JSON") from None
    return Answer(parsed if isinstance(parsed, dict) else {}, {"format": _FORMAT, "key": key, "signature": signature, "body": body})


def checked_answer(evidence: object, question: Question, trust: Trust) -> Answer:
    answer = _signed_by(evidence, trust.vouched_by)
    body = answer.body
    if body.get("genesis") != trust.genesis:
        raise _bad(f"is about another ledger than {trust.genesis}")
    if not _asks_for(body.get("question"), question):
        raise _bad("is to another question")
    if body.get("preconfirmed") or body.get("stale") or not isinstance(body.get("cursor"), str) or type(body.get("as_of_ms")) is not int:
        raise _bad("is not from a current state on Celestia")
    age = time.time() - body["as_of_ms"] / 1000
    if age > trust.max_age:
        raise LedgerError("OLD_ANSWER", f"the answer is {math.ceil(age)} seconds old, and max_age is {trust.max_age:g}")
    if -age > _CLOCK_BEHIND_MAX_S and trust.max_age != math.inf:
        raise LedgerError("OLD_ANSWER", f"the answer's age is unknown, because this machine's clock is {math.ceil(-age)} seconds behind")
    return answer


def row_question(table: str, key: RowKey) -> Question:
    return Question(table_path("row", table), {"key": key_text(key)})


def page_question(table: str, query: Query, after: str | None) -> Question:
    return Question(table_path("rows", table), query if after is None else query | {"after": after})


def vouched_row(answer: Answer) -> VouchedRow:
    body = answer.body
    return VouchedRow(body["cursor"], body["next"], body["as_of_ms"], body["row"], answer.evidence)


def vouched_rows(pages: list[Answer]) -> VouchedRows:
    """The pages are of one state."""
    first, rows = pages[0].body, [entry["row"] for page in pages for entry in page.body["rows"]]
    return VouchedRows(first["cursor"], first["next"], first["as_of_ms"], rows, [page.evidence for page in pages])


def check_row(
    evidence: Evidence, table: str, key: RowKey, *, genesis: str, vouched_by: str | bytes, max_age: float = MAX_AGE_S
) -> VouchedRow:
    """Gives the row if the evidence is the auditor's recent answer to this question, and fails otherwise. It makes no request."""
    return vouched_row(checked_answer(evidence, row_question(table, key), trust_of(genesis, vouched_by, max_age)))


def check_rows(
    evidence: Sequence[Evidence],
    table: str,
    *,
    index: str | None = None,
    prefix: RowKey = (),
    from_: KeyColumn | None = None,
    to: KeyColumn | None = None,
    genesis: str,
    vouched_by: str | bytes,
    max_age: float = MAX_AGE_S,
) -> VouchedRows:
    """The same for all pages of a selection."""
    trust, query = trust_of(genesis, vouched_by, max_age), selection_query(index, prefix, from_, to)
    if not isinstance(evidence, (list, tuple)) or not evidence:
        raise _bad("is not a list of pages")
    pages: list[Answer] = []
    for each in evidence:
        if pages and pages[-1].after is None:
            raise _bad("goes on after its last page")
        pages.append(checked_answer(each, page_question(table, query, pages[-1].after if pages else None), trust))
        if pages[-1].cursor != pages[0].cursor:
            raise _bad("has pages of different states")
    if pages[-1].after is not None:
        raise _bad("lacks its last page")
    return vouched_rows(pages)
