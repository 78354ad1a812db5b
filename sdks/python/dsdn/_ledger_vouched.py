"""The client of an auditor's server. Whatever it returns is signed.

So it has no schema, no streams, no preconfirmed state and no outcomes of transactions. Those need a client of their own.
"""

from __future__ import annotations

import builtins
import os
import time
from dataclasses import dataclass

from ._ledger_answers import (
    Answer,
    Question,
    Trust,
    VouchedRow,
    VouchedRows,
    checked_answer,
    evidence_of,
    page_question,
    row_question,
    vouched_row,
    vouched_rows,
)
from ._ledger_http import Servers, pause_s
from ._ledger_select import PAGE_ROWS_MAX, KeyColumn, Query, RowKey, limit_query, selection_query
from ._ledger_wire import Json, LedgerError, invalid


@dataclass(frozen=True)
class VouchedPage(VouchedRows):
    """`after` leads to the next page, and is None on the last."""

    after: str | None


class VouchedLedger:
    """It only reads, and checks an auditor's signature of all that it returns. Several threads may use it."""

    def __init__(self, servers: Servers, trust: Trust) -> None:
        self._servers, self._trust, self._pid = servers, trust, os.getpid()

    def _ask(self, question: Question) -> Answer:
        def check(signature: str | None, body: bytes, sent: Query) -> Json:
            return checked_answer(evidence_of(signature, body), Question(question.path, sent), self._trust)._asdict()

        if self._pid != os.getpid():
            self._servers.after_fork()
            self._pid = os.getpid()
        return Answer(**self._servers.get(question.path, question.query, check=check))

    def row(self, table: str, key: RowKey) -> Json | None:
        return self.read(table, key).row

    def read(self, table: str, key: RowKey) -> VouchedRow:
        """The same, with its evidence."""
        return vouched_row(self._ask(row_question(table, key)))

    def page(
        self,
        table: str,
        *,
        index: str | None = None,
        prefix: RowKey = (),
        from_: KeyColumn | None = None,
        to: KeyColumn | None = None,
        limit: int = 100,
        after: str | None = None,
    ) -> VouchedPage:
        """Fails with CURSOR_GONE if the state is not that of the previous page, whose `after` begins with its cursor."""
        cursor, slash, position = (after or "").partition("/")
        if after is not None and not (cursor and slash):
            raise invalid("after", "must be that of the previous page")
        page = self._ask(page_question(table, selection_query(index, prefix, from_, to) | limit_query(limit), position if cursor else None))
        if cursor and cursor != page.cursor:
            raise LedgerError("CURSOR_GONE", "the state has changed since the previous page; begin again")
        return VouchedPage(**vars(vouched_rows([page])), after=None if page.after is None else f"{page.cursor}/{page.after}")

    def rows(
        self, table: str, *, index: str | None = None, prefix: RowKey = (), from_: KeyColumn | None = None, to: KeyColumn | None = None
    ) -> builtins.list[Json]:
        """All selected rows, from one state."""
        return self.list(table, index=index, prefix=prefix, from_=from_, to=to).rows

    def list(
        self, table: str, *, index: str | None = None, prefix: RowKey = (), from_: KeyColumn | None = None, to: KeyColumn | None = None
    ) -> VouchedRows:
        """The same, with their evidence."""
        query, since = selection_query(index, prefix, from_, to) | limit_query(PAGE_ROWS_MAX), time.monotonic()
        while not (pages := self._pages_of_one_state(table, query)):
            if self._servers.is_late(since):
                raise LedgerError("UNAVAILABLE", "a new batch always came before the last page; select fewer rows")
            time.sleep(pause_s(since))
        return vouched_rows(pages)

    def _pages_of_one_state(self, table: str, query: Query) -> builtins.list[Answer]:
        """Empty: the state has changed meanwhile."""
        pages = [self._ask(page_question(table, query, None))]
        while pages[-1].after is not None:
            pages.append(self._ask(page_question(table, query, pages[-1].after)))
            if pages[-1].cursor != pages[0].cursor:
                return []
        return pages
