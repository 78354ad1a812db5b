/* messages.c: the subjects, bodies and order of the messages in a NATS stream. */
#include "services/mirror/publisher.h"

#include "statemachine/row_json.h"
#include "views/event.h"
#include "views/names.h"

#include <stdio.h>
#include <stdlib.h>

enum { SUBJECT_CAP = 256, KEY_TEXT_MAX = 4096 };

/* True if the stream has the next message already, which is then skipped. */
static bool skip(struct publisher *p)
{
    if (nats_position_sequence(&p->at) > p->stream.last) return false;
    p->at.index++;
    return true;
}

static struct dsdn_text *open_body(struct publisher *p)
{
    dsdn_text_clear(&p->body);
    dsdn_text_open(&p->body, '{');
    return &p->body;
}

/* An event that anybody can submit must not stop the stream, so a body that is too large is sent without its contents. */
static bool too_large(const struct publisher *p)
{
    return p->body.failed == DSDN_E_TOO_LARGE || p->body.len + 1 > p->stream.body_max;
}

static void note_omitted(struct publisher *p)
{
    dsdn_text_key(&p->body, "omitted");
    dsdn_text_bool(&p->body, true);
    p->counts.omitted++;
}

static int send_body(struct publisher *p, const char *subject, struct dsdn_error *error)
{
    char id[NATS_ID_CAP];
    bool last = p->at.kind != NATS_CHANGE && p->at.kind != NATS_STATE_ROW;
    dsdn_text_close(&p->body, '}');
    nats_position_write(&p->at, id);
    int rc = dsdn_text_status(&p->body, error);
    if (!rc && !p->sending) rc = publisher_mark(p, true, error);
    if (!rc) rc = nats_stream_send(&p->stream, subject, id, p->body.bytes, p->body.len, last, error);
    p->at.index++;
    p->counts.messages += !rc;
    return rc;
}

static void name_subject(const struct publisher *p, const char *kind, const char *name, char subject[SUBJECT_CAP])
{
    char *at = stpcpy(stpcpy(subject, p->stream.options.name), kind);
    *(char *)mempcpy(at, name, strnlen(name, 128)) = 0;
}

/* ---- events and rows ---- */

static int send_event(struct publisher *p, const struct dsdn_prepared *batch, uint32_t op, uint64_t first, struct dsdn_error *error)
{
    char subject[SUBJECT_CAP];
    struct shown e;
    event_show(&e, dsdn_engine_catalogue(p->feed.engine), batch, op, first);
    if (event_json(open_body(p), &e, NULL) == DSDN_E_MALFORMED || too_large(p)) {
        event_place_json(open_body(p), &e);
        note_omitted(p);
    }
    name_subject(p, ".event.", e.desc->name, subject);
    return send_body(p, subject, error);
}

static void open_row(struct publisher *p, const struct dsdn_table_desc *desc, const uint8_t *key, struct dsdn_text *scratch)
{
    struct dsdn_text *t = open_body(p);
    dsdn_text_key(t, "seq");
    if (p->at.kind == NATS_CHANGE)
        dsdn_text_decimal(t, p->at.next - 1, false);
    else
        dsdn_text_null(t);
    dsdn_text_member_string(t, "table", desc->name);
    dsdn_text_clear(scratch);
    dsdn_key_text(scratch, desc, key);
    dsdn_text_member_string(t, "key", scratch->len ? scratch->bytes : "");
}

static int send_row(struct publisher *p, uint32_t table, const uint8_t *key, struct dsdn_text *scratch, struct dsdn_error *error)
{
    char subject[SUBJECT_CAP];
    const struct dsdn_state *s = dsdn_engine_state(p->feed.engine);
    const struct dsdn_table *t = &s->tables[table];
    uint32_t row = dsdn_table_find(t, key, t->desc->key_len, t->row_size, dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
    open_row(p, t->desc, key, scratch);
    dsdn_text_key(&p->body, "row");
    if (row == DSDN_NO_ROW) {
        dsdn_text_null(&p->body);
    } else {
        size_t begin = p->body.len;
        dsdn_row_json(&p->body, s, table, row);
        names_row(&p->body, begin, dsdn_table_columns(t->desc));
    }
    if (too_large(p)) {
        open_row(p, t->desc, key, scratch);
        note_omitted(p);
    }
    name_subject(p, ".row.", t->desc->name, subject);
    int rc = dsdn_text_status(scratch, error);
    return rc ? rc : send_body(p, subject, error);
}

/* Rows are sent by table and key, an order that does not depend on how the state was built. */
struct row_key {
    const uint8_t *key;
    uint32_t table, len;
};

static int compare_keys(const void *a, const void *b)
{
    const struct row_key *x = a, *y = b;
    if (x->table != y->table) return x->table < y->table ? -1 : 1;
    return memcmp(x->key, y->key, x->len);
}

/* Frees the keys. */
static int send_rows(struct publisher *p, struct row_key *keys, size_t cnt, struct dsdn_error *error)
{
    struct dsdn_text scratch;
    int rc = DSDN_OK;
    dsdn_text_init(&scratch, KEY_TEXT_MAX, 0);
    qsort(keys, cnt, sizeof *keys, compare_keys);
    for (size_t i = 0; !rc && i < cnt; i++)
        if ((!i || compare_keys(&keys[i - 1], &keys[i]) != 0) && !skip(p)) rc = send_row(p, keys[i].table, keys[i].key, &scratch, error);
    dsdn_text_free(&scratch);
    free(keys);
    return rc;
}

static int send_changes(struct publisher *p, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(p->feed.engine);
    const struct dsdn_old_value *changes;
    uint32_t cnt;
    int rc = dsdn_engine_changes(p->feed.engine, &changes, &cnt, error);
    if (rc) return rc;
    struct row_key *keys = malloc(((size_t)cnt + 1) * sizeof *keys);
    if (!keys) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the changes of a batch");
    for (uint32_t i = 0; i < cnt; i++) keys[i] = (struct row_key){changes[i].key, changes[i].table, s->tables[changes[i].table].desc->key_len};
    return send_rows(p, keys, cnt, error);
}

static int send_table(struct publisher *p, uint32_t table, struct dsdn_error *error)
{
    const struct dsdn_table *t = &dsdn_engine_state(p->feed.engine)->tables[table];
    struct dsdn_text scratch;
    uint32_t *rows;
    int rc = dsdn_table_sorted(t, &rows, error);
    if (rc) return rc;
    dsdn_text_init(&scratch, KEY_TEXT_MAX, 0);
    for (uint32_t i = 0; !rc && i < t->live_cnt; i++)
        if (!skip(p)) rc = send_row(p, table, dsdn_row_at(t, rows[i], t->row_size), &scratch, error);
    dsdn_text_free(&scratch);
    free(rows);
    return rc;
}

/* ---- groups of messages ---- */

static const struct dsdn_sys_row_head *open_group(struct publisher *p, enum nats_kind kind)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->feed.engine));
    p->at.kind = kind;
    p->at.index = 0;
    p->at.next = head->sequence;
    memcpy(p->at.hash, head->sequence ? head->batch_hash : head->genesis, NATS_HASH_LEN);
    return head;
}

static int close_group(struct publisher *p, enum nats_kind kind, const char *name, struct dsdn_error *error)
{
    char subject[SUBJECT_CAP];
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->feed.engine));
    struct dsdn_text *t = open_body(p);
    dsdn_text_member_decimal(t, kind == NATS_BATCH ? "seq" : "next", head->sequence - (kind == NATS_BATCH));
    dsdn_text_member_hex(t, "hash", head->sequence ? head->batch_hash : head->genesis, 32);
    dsdn_text_member_decimal(t, "time_ms", head->time_ms);
    dsdn_text_member_decimal(t, "event_count", head->event_count);
    dsdn_text_member_hex(t, "genesis", head->genesis, 32);
    name_subject(p, name, "", subject);
    p->at.kind = kind;
    int rc = skip(p) ? DSDN_OK : send_body(p, subject, error);
    p->at.link += p->at.index;
    p->link_next = p->at.next;
    memcpy(p->link_hash, p->at.hash, NATS_HASH_LEN);
    p->at.index = 0;
    return rc;
}

int publish_state(struct publisher *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    open_group(p, NATS_STATE_ROW);
    for (uint32_t table = 0; !rc && table < dsdn_engine_state(p->feed.engine)->table_cnt; table++) rc = send_table(p, table, error);
    return rc ? rc : close_group(p, NATS_START, ".start", error);
}

int publish_batch(struct publisher *p, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    uint64_t first = open_group(p, NATS_CHANGE)->event_count - batch->op_cnt;
    int rc = DSDN_OK;
    for (uint32_t op = 0; !rc && op < batch->op_cnt; op++)
        if (!skip(p)) rc = send_event(p, batch, op, first, error);
    if (!rc) rc = send_changes(p, error);
    return rc ? rc : close_group(p, NATS_BATCH, ".batch", error);
}

int publish_rollback(struct publisher *p, struct dsdn_error *error)
{
    open_group(p, NATS_ROLLBACK);
    p->at.index = p->stream.last - p->at.link;
    p->counts.rollbacks++;
    return close_group(p, NATS_ROLLBACK, ".rollback", error);
}
