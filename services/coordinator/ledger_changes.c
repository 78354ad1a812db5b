#include "services/coordinator/ledger_changes.h"

#include "services/coordinator/ledger.h"
#include "views/event.h"

#include <stdlib.h>

#define GONE_TEXT                                                                                            \
    "the changes after this cursor are not kept; read the rows again, and go on from their cursor"

enum { CURSOR, FINAL }; /* parameters of the route */
enum { KEPT_BATCHES = 1 << 16, KEPT_BYTES = 1 << 30, MESSAGE_MAX = 256 << 20, SILENT_MS = 15000 };

static struct change_cursor cursor_at(const struct dsdn_state *s)
{
    return change_cursor_of(dsdn_head(s)->sequence, dsdn_head(s)->batch_hash);
}

static struct change_cursor newest(const struct coordinator *c)
{
    return cursor_at(host_state(&c->host));
}

void ledger_write_position(const struct coordinator *c, struct dsdn_text *t)
{
    char text[CURSOR_TEXT_CAP];
    dsdn_text_member_string(t, "cursor", change_cursor_text(newest(c), text));
    dsdn_text_member_u64(t, "next", newest(c).next);
}

int ledger_changes_open(struct coordinator *c, struct dsdn_error *error)
{
    struct change_files *files = &c->ledger->changes.files;
    *files = (struct change_files){.files_max = KEPT_BATCHES, .bytes_max = KEPT_BYTES};
    if (snprintf(files->dir, sizeof files->dir, "%s/changes", c->options->host.data) >=
        (int)sizeof files->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    return change_files_open(files, error);
}

/* ---- the message of a batch ---- */

static int write_transaction(struct dsdn_text *t, const struct dsdn_state *s,
                             const struct dsdn_prepared *batch, const struct dsdn_prepared_bundle *b,
                             struct dsdn_error *error)
{
    uint8_t id[32];
    int rc = DSDN_OK;
    dsdn_bundle_message(batch->batch.header.genesis, &b->bundle, id);
    for (uint32_t op = b->first_op; !rc && op < b->first_op + b->op_cnt; op++) {
        struct shown event;
        event_show(&event, batch->catalogue, batch, op, dsdn_head(s)->event_count - batch->op_cnt);
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "transaction", id, sizeof id);
        rc = event_json(t, &event, error);
        dsdn_text_close(t, '}');
    }
    return rc;
}

static void write_change(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_old_value *old)
{
    uint8_t value_hash[32] = {0};
    const uint32_t row = ledger_find_row(s, old->table, old->key);
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, old->table, row, value_hash);
    if (dsdn_equal32(value_hash, old->value_hash)) return;
    dsdn_text_open(t, '{');
    ledger_write_row(t, s, old->table, old->key);
    dsdn_text_close(t, '}');
}

static int write_batch(struct dsdn_text *t, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_old_value *touched = NULL;
    uint32_t touched_cnt = 0;
    int rc = dsdn_engine_changes(e, &touched, &touched_cnt, error);
    change_message_begin(t, "batch", cursor_at(s));
    dsdn_text_member_u64(t, "sequence", batch->batch.header.sequence);
    dsdn_text_member_u64(t, "time_ms", batch->batch.header.time_ms);
    ledger_write_rules(t, s);
    dsdn_text_key(t, "events");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; !rc && i < batch->bundle_cnt; i++)
        if (batch->bundles[i].bundle.kind != DSDN_BUNDLE_AUTHORITY)
            rc = write_transaction(t, s, batch, &batch->bundles[i], error);
    if (rc) return rc;
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "changes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < touched_cnt; i++)
        if (ledger_is_own_table(s, touched[i].table)) write_change(t, s, &touched[i]);
    dsdn_text_close(t, ']');
    return DSDN_OK;
}

static void tell_storing(struct coordinator *c, int rc, const struct dsdn_error *why)
{
    struct dsdn_trouble *storing = &c->ledger->changes.storing;
    if (rc)
        dsdn_trouble_on(c->lines, storing, "changes", why->message,
                        "check the disk; subscribers must read the rows again");
    else
        dsdn_trouble_off(c->lines, storing, "changes");
}

/* After a restart, the batches that are not final come again. */
void ledger_changes_add(struct coordinator *c, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct change_files *files = &c->ledger->changes.files;
    const struct change_cursor from =
        change_cursor_of(batch->batch.header.sequence, batch->batch.header.prev);
    const struct change_cursor to = cursor_at(dsdn_engine_state(e));
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct change_message kept;
    struct dsdn_text message;
    if (change_files_find(files, from, &kept) && change_cursor_equal(kept.to, to)) return;
    dsdn_text_init(&message, MESSAGE_MAX, 0);
    int rc = write_batch(&message, e, batch, &why);
    if (!rc) rc = change_files_add(files, from, to, &message, &why);
    dsdn_text_free(&message);
    tell_storing(c, rc, &why);
}

/* ---- listeners ---- */

struct change_listener {
    struct coordinator *coordinator;
    struct change_listener *next, *previous;
    struct dsdn_request *request;
    struct change_message message; /* the last that was begun; `to` is the listener's cursor */
    uint64_t sent;                 /* of it */
    bool only_final, greets;
};

enum outlook { FOLLOWS, WAITS, AHEAD, GONE };

static enum outlook look(const struct change_listener *l, struct change_message *m)
{
    const struct coordinator *c = l->coordinator;
    const struct change_cursor at = l->message.to, head = newest(c);
    if (change_cursor_equal(at, head)) return WAITS;
    if (!change_files_find(&c->ledger->changes.files, at, m)) return at.next > head.next ? AHEAD : GONE;
    const uint64_t end = l->only_final ? dsdn_follow_settled(c->follow) : head.next;
    return m->to.next < at.next || m->to.next <= end ? FOLLOWS : WAITS;
}

/* An empty line keeps proxies from closing the connection. */
static ssize_t greet(struct change_listener *l, char *out)
{
    if (!l->greets) return DSDN_STREAM_WAIT;
    l->greets = false;
    *out = '\n';
    return 1;
}

/* A listener that cannot go on learns the reason when it connects again. */
static ssize_t read_changes(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct change_listener *l = r->state;
    (void)at;
    if (l->sent == l->message.len) {
        struct change_message next;
        const enum outlook outlook = look(l, &next);
        if (outlook != FOLLOWS) return outlook == WAITS ? greet(l, out) : DSDN_STREAM_END;
        l->message = next;
        l->sent = 0;
    }
    size_t len = change_files_read(&l->coordinator->ledger->changes.files, &l->message, l->sent, out, cap);
    l->sent += len;
    return len ? (ssize_t)len : DSDN_STREAM_BREAK;
}

static void on_silence(struct dsdn_request *r)
{
    ((struct change_listener *)r->state)->greets = true;
    dsdn_request_more(r);
    dsdn_request_after(r, SILENT_MS, on_silence);
}

static void on_gone(struct dsdn_request *r)
{
    struct change_listener *l = r->state;
    struct ledger_changes *changes = &l->coordinator->ledger->changes;
    *(l->previous ? &l->previous->next : &changes->listeners) = l->next;
    if (l->next) l->next->previous = l->previous;
    changes->listener_cnt--;
    free(l);
}

static void join(struct ledger_changes *changes, const struct change_listener *asked, struct dsdn_request *r)
{
    struct change_listener *l = ledger_request_state(r, sizeof *l, on_gone);
    if (!l) return;
    *l = *asked;
    l->next = changes->listeners;
    if (l->next) l->next->previous = l;
    changes->listeners = l;
    changes->listener_cnt++;
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_header(r, "X-Accel-Buffering", "no"); /* nginx would collect the messages */
    dsdn_answer_stream(r, 200, "text/event-stream", DSDN_STREAM_OPEN, read_changes);
    on_silence(r);
}

/* The header comes first: a browser that reconnects sends it along with the original URL. */
static bool read_cursor(const struct coordinator *c, struct dsdn_request *r, struct change_cursor *cursor)
{
    const char *text = dsdn_request_header(r, "Last-Event-ID");
    if (!text || !*text) text = r->values[CURSOR].text;
    *cursor = text ? change_cursor_of(0, c->genesis.hash) : newest(c);
    if (!text || strcmp(text, "0") == 0 || change_cursor_parse(text, cursor)) return true;
    dsdn_answer_error(r, 400, "PARAMETER", "cursor must be 0, or come from /changes, /rows, /row or /ledger");
    return false;
}

void ledger_serve_changes(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    struct change_listener asked = {.coordinator = c, .request = r};
    struct change_message first;
    if (!read_cursor(c, r, &asked.message.to) || !ledger_read_flag(r, FINAL, &asked.only_final)) return;
    const enum outlook outlook = look(&asked, &first);
    if (outlook == GONE)
        dsdn_answer_error(r, 410, "CURSOR_GONE", GONE_TEXT);
    else if (outlook == AHEAD)
        dsdn_answer_error(r, 503, "CURSOR_AHEAD", "this server's log has not reached the cursor");
    else if (c->ledger->changes.listener_cnt >= dsdn_server_stats(r->server).connections_max / 2)
        dsdn_answer_error(r, 503, "UNAVAILABLE", "subscribers have half of this server's connections");
    else
        join(&c->ledger->changes, &asked, r);
}

void ledger_changes_turn(struct coordinator *c)
{
    struct ledger_changes *changes = &c->ledger->changes;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_follow_status log;
    dsdn_follow_status(c->follow, &log);
    if (log.rollbacks != changes->rollbacks) /* no batch may have taken the place of the others yet */
        tell_storing(c, change_files_roll_back(&changes->files, newest(c), &why), &why);
    else if (log.next == changes->next && log.settled == changes->settled)
        return;
    changes->next = log.next;
    changes->settled = log.settled;
    changes->rollbacks = log.rollbacks;
    for (const struct change_listener *l = changes->listeners; l; l = l->next) dsdn_request_more(l->request);
}
