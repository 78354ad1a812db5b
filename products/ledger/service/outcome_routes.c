/* outcome_routes.c: a transaction's outcome as JSON, and the routes that look one up. */
#include "products/ledger/service/ledger.h"

#include "statemachine/engine/changed_rows.h"
#include "statemachine/final.h"
#include "statemachine/references.h"
#include "statemachine/row_json.h"

/* ---- changed rows ---- */

/* They may have been stored under rules that this process no longer has. */
static bool are_readable(const struct dsdn_engine *e, struct dsdn_view changes)
{
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(e, &cnt);
    struct dsdn_changed_row row;
    size_t at = 0;
    while (dsdn_changed_row_next(e, changes, &at, &row))
        if (row.value.bytes && dsdn_value_check(tables, row.table, row.value.bytes, row.value.len, nullptr))
            return false;
    return at == changes.len;
}

static void write_row(struct dsdn_text *t, const struct dsdn_engine *e, const struct dsdn_changed_row *row)
{
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(e, &cnt);
    dsdn_text_open(t, '{');
    row_write_name(t, tables[row->table], row->key);
    dsdn_text_key(t, "row");
    if (!row->value.bytes ||
        dsdn_value_json(t, tables, row->table, row->key, row->value.bytes, row->value.len, nullptr))
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
}

void ledger_write_changes(const struct ledger *l, struct dsdn_text *t, struct dsdn_view changes)
{
    const struct dsdn_engine *e = dsdn_follow_engine(l->seq.follow);
    struct dsdn_changed_row row;
    dsdn_text_key(t, "changes");
    if (!are_readable(e, changes)) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '[');
    for (size_t at = 0; dsdn_changed_row_next(e, changes, &at, &row);) write_row(t, e, &row);
    dsdn_text_close(t, ']');
    if (!dsdn_changed_rows_are_cut(changes)) return;
    dsdn_text_key(t, "changes_truncated");
    dsdn_text_bool(t, true);
}

/* ---- outcomes ---- */

void ledger_write_outcome(const struct ledger *l, struct dsdn_text *t, const struct outcome_row *row)
{
    dsdn_text_member_u64(t, "sequence", row->sequence);
    dsdn_text_member_u64(t, "bundle", row->bundle);
    dsdn_text_member_u64(t, "rejected_events", row->rejected_cnt);
    if (row->rejected_cnt) serve_write_rejection(&l->seq, t, row->event, row->outcome);
}

/* The answers of one pass are mostly from one batch. */
void ledger_write_included(struct ledger *l, struct dsdn_text *t, const struct outcome_row *row)
{
    struct ledger_inclusion *last = &l->inclusion;
    if (last->next != row->sequence + 1 || last->rollbacks != l->seq.host.log.rollbacks)
        *last = (struct ledger_inclusion){row->sequence + 1, l->seq.host.log.rollbacks,
                                          dsdn_follow_included_height(l->seq.follow, row->sequence)};
    ledger_write_outcome(l, t, row);
    dsdn_text_key(t, "included_height");
    if (last->height)
        dsdn_text_u64(t, last->height);
    else
        dsdn_text_null(t);
}

bool ledger_has_recent_outcome(const struct ledger *l, const uint8_t id[32])
{
    const struct outcomes_view v = outcomes_view(l->outcomes);
    struct outcome_row row;
    return ledger_preconfirm_holds(l, id) ||
           (outcomes_find(&v, id, &row) && row.sequence >= dsdn_follow_settled(l->seq.follow));
}

void ledger_serve_transaction(void *self, struct dsdn_request *r)
{
    struct ledger *l = self;
    const struct outcomes_view v = outcomes_view(l->outcomes);
    struct outcome_row row;
    struct dsdn_text t;
    if (!outcomes_find(&v, r->values[0].id, &row)) {
        dsdn_answer_error(
            r, 404, "NOT_FOUND",
            "no outcome is known; to learn whether there can still be one, POST the transaction to /transactions");
        return;
    }
    ledger_begin_answer(&t);
    ledger_write_stamp(l, &t);
    dsdn_text_member_string(&t, "state", row.sequence < v.final ? "final" : "included");
    ledger_write_included(l, &t, &row);
    ledger_write_changes(l, &t, outcomes_changes(l->outcomes, row.sequence, row.bundle));
    ledger_end_answer(r, &t);
}

void ledger_serve_reference(void *self, struct dsdn_request *r)
{
    struct ledger *l = self;
    struct dsdn_reference_use use;
    struct dsdn_text t;
    if (!dsdn_reference_use_of(host_state(&l->seq.host), r->values[0].id, r->values[1].id, &use)) {
        serve_reference(self, r); /* says why there is none */
        return;
    }
    const struct outcome_row row = outcome_of_reference(&use);
    ledger_begin_answer(&t);
    dsdn_text_member_string(&t, "state",
                            use.sequence < dsdn_follow_final(l->seq.follow) ? "final" : "included");
    ledger_write_outcome(l, &t, &row);
    dsdn_text_member_hex(&t, "digest", use.digest, sizeof use.digest);
    ledger_write_changes(l, &t, outcomes_changes(l->outcomes, use.sequence, use.bundle));
    ledger_end_answer(r, &t);
}
