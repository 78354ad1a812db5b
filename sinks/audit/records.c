#include "sinks/audit/private.h"

#include "log/hash.h"
#include "roles/receipts/suspicion.h"

#include <stdio.h>
#include <time.h>

#define YEAR_10000_MS UINT64_C(253402300800000)

/* ---- the members that records share ---- */

static void put_time(struct dsdn_text *t, uint64_t ms)
{
    char text[64];
    struct tm utc;
    time_t seconds = (time_t)(ms / 1000);
    size_t len = ms < YEAR_10000_MS && gmtime_r(&seconds, &utc) ? strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc) : 0;
    if (len)
        snprintf(text + len, sizeof text - len, ".%03uZ", (unsigned)(ms % 1000));
    else
        snprintf(text, sizeof text, "%llu", (unsigned long long)ms);
    dsdn_text_member_string(t, "time", text);
}

struct dsdn_text *audit_record_open(struct dsdn_audit_records *r, enum dsdn_audit_type type, const char *action)
{
    const struct dsdn_sys_row_head *head = dsdn_head(r->watch.state);
    struct dsdn_text *t = &r->text;
    dsdn_text_clear(t);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "record", r->tip.records);
    dsdn_text_member_u64(t, "batch", head->sequence - 1);
    put_time(t, head->time_ms);
    dsdn_text_member_string(t, "type", dsdn_audit_type_name(type));
    dsdn_text_member_string(t, "action", action);
    return t;
}

static void put_event(const struct audit_cause *c)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[c->op->event];
    struct dsdn_text *t = &c->records->text;
    char place[64];
    uint32_t bundle, index;
    dsdn_prepared_position(c->batch, (uint32_t)(c->op - c->batch->ops), &bundle, &index);
    snprintf(place, sizeof place, "%llu.%u.%u", (unsigned long long)c->batch->batch.header.sequence, bundle, index);
    dsdn_text_member_string(t, "cause", desc->name);
    dsdn_text_member_string(t, "event", place);
    dsdn_text_key(t, "author");
    if (c->batch->bundles[bundle].bundle.kind == DSDN_BUNDLE_AUTHORITY)
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, c->batch->bundles[bundle].bundle.author, 32);
    if (c->outcome) dsdn_text_member_string(t, "outcome", dsdn_outcome_name(DSDN_OUTCOME_NUMBER(c->outcome)));
    if (DSDN_OUTCOME_CODE(c->outcome)) dsdn_text_member_string(t, "code", dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(c->outcome)));
}

void audit_record_cause(const struct audit_cause *c)
{
    const char *name = "batch";
    if (c->op) {
        put_event(c);
        return;
    }
    for (const struct dsdn_deadline_kind *d = dsdn_catalogue.deadlines; d->name; d++)
        if (audit_cause_is_deadline(c, d->kind)) name = d->name;
    dsdn_text_member_string(&c->records->text, "cause", name);
}

void audit_record_payload(const struct audit_cause *c)
{
    struct dsdn_text *t = &c->records->text;
    if (!c->op) return;
    dsdn_text_key(t, "payload");
    /* The engine has decoded it, and a failure of the text shows when the record is closed. */
    (void)dsdn_json_write_payload(t, &dsdn_event_table.events[c->op->event], c->op->version, c->op->payload, c->op->len, NULL);
}

int audit_record_close(struct dsdn_audit_records *r, struct dsdn_error *error)
{
    struct dsdn_text *t = &r->text;
    struct dsdn_audit_line line;
    dsdn_text_member_hex(t, "prev", r->tip.hash, 32);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    int rc = dsdn_text_status(t, error);
    if (rc) return rc;
    if (!dsdn_audit_line_parse((struct dsdn_view){(const uint8_t *)t->bytes, t->len - 1}, &line))
        return dsdn_fail(error, DSDN_E_MALFORMED, "audit record %llu cannot be read back", (unsigned long long)r->tip.records);
    dsdn_sha256(line.text.bytes, line.text.len, r->tip.hash);
    r->tip.records++;
    return r->take(r->self, &line, error);
}

/* ---- self_dealing, user_delete and fallback: one record for one event ---- */

static int record_event(const struct audit_cause *c, enum dsdn_audit_type type, const char *action, const uint8_t subject[32])
{
    dsdn_text_member_hex(audit_record_open(c->records, type, action), "subject", subject, 32);
    audit_record_cause(c);
    audit_record_payload(c);
    return audit_record_close(c->records, c->error);
}

/* The payload is left out, because its proof has up to 14 KiB. */
static int record_refutation(const struct audit_cause *c)
{
    dsdn_text_member_hex(audit_record_open(c->records, DSDN_AUDIT_COMPUTE_CHALLENGE, "refuted"), "subject", c->op->payload, 32);
    audit_record_cause(c);
    return audit_record_close(c->records, c->error);
}

static int record_suspicion(const struct audit_cause *c)
{
    struct dsdn_ev_receipt_signed e;
    if (!dsdn_decode_receipt_signed(c->op->payload, c->op->payload + c->op->len, c->op->version, &e)) return DSDN_OK;
    const char *relation = dsdn_self_dealing_suspicion(c->records->watch.state, e.node, e.payer);
    if (!relation) return DSDN_OK;
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_SELF_DEALING, "suspected");
    dsdn_text_member_hex(t, "subject", e.node, 32);
    audit_record_cause(c);
    dsdn_text_member_string(t, "relation", relation);
    audit_record_payload(c);
    return audit_record_close(c->records, c->error);
}

/* The subject of an accepted event is the first field of its payload. */
static int record_events(const struct audit_cause *c)
{
    if (!c->op) return DSDN_OK;
    if (c->outcome == DSDN_UNMET(SELF_DEALING)) return record_event(c, DSDN_AUDIT_SELF_DEALING, "refused", c->op->author);
    if (c->outcome) return DSDN_OK;
    switch (c->op->event) {
    case dsdn_EVENT_delete_requested: return record_event(c, DSDN_AUDIT_USER_DELETE, "requested", c->op->payload);
    case dsdn_EVENT_fallback_activated: return record_event(c, DSDN_AUDIT_FALLBACK, "activated", c->op->payload);
    case dsdn_EVENT_fallback_deactivated: return record_event(c, DSDN_AUDIT_FALLBACK, "deactivated", c->op->payload);
    case dsdn_EVENT_entry_refuted: return record_refutation(c);
    case dsdn_EVENT_receipt_signed: return record_suspicion(c);
    default: return DSDN_OK;
    }
}

/* ---- committee_rotation and compute_challenge: one record for one row ---- */

static int record_rotation(const struct audit_cause *c, const struct dsdn_sys_row_head *before, const struct dsdn_sys_row_head *after)
{
    if (before->authority_epoch == after->authority_epoch && dsdn_equal32(before->authority, after->authority)) return DSDN_OK;
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_COMMITTEE_ROTATION, c->op ? "replaced" : "handed_over");
    dsdn_text_member_hex(t, "subject", after->authority, 32);
    audit_record_cause(c);
    dsdn_text_member_decimal(t, "epoch", after->authority_epoch);
    dsdn_text_member_hex(t, "previous", before->authority, 32);
    return audit_record_close(c->records, c->error);
}

static int record_game(const struct audit_cause *c, const struct dsdn_row_game *before, const struct dsdn_row_game *after)
{
    if (before && after && before->seat == after->seat) return DSDN_OK;
    const struct dsdn_row_game *g = before ? before : after;
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_COMPUTE_CHALLENGE, !before ? "opened" : after ? "continued" : "closed");
    dsdn_text_member_hex(t, "subject", g->game, 32);
    audit_record_cause(c);
    dsdn_text_member_hex(t, "workload", g->workload, 32);
    dsdn_text_member_hex(t, "challenger", g->challenger, 32);
    dsdn_text_member_hex(t, "defender", g->node, 32);
    dsdn_text_member_decimal(t, "bond", g->bond);
    if (before) dsdn_text_member_decimal(t, "defender_slashed", audit_record_slashed(c, g->node));
    if (before && after) dsdn_text_member_hex(t, "next_defender", after->node, 32);
    return audit_record_close(c->records, c->error);
}

static int record_vote(const struct audit_cause *c, const struct dsdn_row_task_dispute *before, const struct dsdn_row_task_dispute *after)
{
    if (before && after) return DSDN_OK;
    const struct dsdn_row_task_dispute *d = before ? before : after;
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_COMPUTE_CHALLENGE, before ? "vote_closed" : "vote_opened");
    dsdn_text_member_hex(t, "subject", d->workload, 32);
    audit_record_cause(c);
    dsdn_text_member_decimal(t, "bond", d->bond);
    dsdn_text_member_decimal(t, "power", d->power);
    dsdn_text_member_decimal(t, "wrong", d->wrong);
    dsdn_text_member_decimal(t, "right", d->right);
    return audit_record_close(c->records, c->error);
}

static int record_rows(const struct audit_cause *c, uint32_t table)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < c->change_cnt; i++) {
        const struct dsdn_watch_change *row = &c->changes[i];
        if (row->table != table) continue;
        rc = table == dsdn_TABLE_game           ? record_game(c, row->before, row->after)
             : table == dsdn_TABLE_task_dispute ? record_vote(c, row->before, row->after)
                                                : record_rotation(c, row->before, row->after);
    }
    return rc;
}

/* ---- batches ---- */

int dsdn_audit_records_sync(struct dsdn_audit_records *r, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(r->watch.state);
    struct dsdn_text *t = audit_record_open(r, DSDN_AUDIT_DA_SYNC, "reached");
    dsdn_text_member_hex(t, "subject", head->batch_hash, 32);
    dsdn_text_member_string(t, "cause", "batch");
    dsdn_text_member_decimal(t, "events", head->event_count);
    dsdn_text_member_decimal(t, "height", head->origin_height);
    dsdn_text_member_hex(t, "transcript", head->transcript, 32);
    return audit_record_close(r, error);
}

static int record_cause(const struct audit_cause *c)
{
    int rc = audit_record_stakes(c);
    if (!rc) rc = record_events(c);
    if (!rc) rc = audit_record_governance(c);
    if (!rc) rc = audit_record_manifests(c);
    if (!rc) rc = record_rows(c, dsdn_sys_TABLE_head);
    if (!rc) rc = record_rows(c, dsdn_TABLE_task_dispute);
    return rc ? rc : record_rows(c, dsdn_TABLE_game);
}

int dsdn_audit_records_batch(struct dsdn_audit_records *r, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    struct dsdn_watched watched;
    int rc = dsdn_watch_take(&r->watch, &watched, error);
    size_t at = 0;
    for (uint32_t op = 0; !rc && (op < batch->op_cnt || at < watched.change_cnt);) {
        struct audit_cause c = {.records = r, .batch = batch, .error = error};
        const struct dsdn_watch_step *step = at < watched.change_cnt ? &watched.steps[watched.changes[at].step] : NULL;
        if (step && step->events == op) {
            c.step = step;
            c.changes = &watched.changes[at];
            for (; at < watched.change_cnt && watched.changes[at].step == c.changes->step; at++) c.change_cnt++;
        }
        if (!c.step || c.step->kind == DSDN_STEP_EVENT) {
            c.outcome = batch->outcomes[op];
            c.op = &batch->ops[op++];
        }
        rc = record_cause(&c);
    }
    bool due = batch->batch.header.sequence % (uint64_t)DSDN_SETTING(r->watch.state, attest_every) == 0;
    return rc || !due ? rc : dsdn_audit_records_sync(r, error);
}

int dsdn_audit_records_begin(struct dsdn_audit_records *r, struct dsdn_engine *engine, const struct dsdn_audit_tip *tip,
                             dsdn_audit_take *take, void *self, struct dsdn_error *error)
{
    static const uint32_t tables[] = {dsdn_sys_TABLE_head,        dsdn_sys_TABLE_validator, dsdn_TABLE_stake,
                                      dsdn_TABLE_delegation_pool, dsdn_TABLE_proposal,      dsdn_TABLE_game,
                                      dsdn_TABLE_manifest,        dsdn_TABLE_block,         dsdn_TABLE_task_dispute};
    if (dsdn_engine_catalogue(engine) != &dsdn_catalogue)
        return dsdn_fail(error, DSDN_E_USAGE, "only logs of a DSDN network have an audit log, and this one has the catalogue \"%s\"",
                         dsdn_engine_catalogue(engine)->name);
    *r = (struct dsdn_audit_records){.tip = *tip, .take = take, .self = self};
    dsdn_text_init(&r->text, DSDN_AUDIT_LINE_MAX, 0);
    return dsdn_watch_begin(&r->watch, engine, tables, sizeof tables / sizeof *tables, error);
}

void dsdn_audit_records_free(struct dsdn_audit_records *r)
{
    dsdn_watch_free(&r->watch);
    dsdn_text_free(&r->text);
}
