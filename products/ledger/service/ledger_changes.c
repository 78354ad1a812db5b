#include "products/ledger/service/ledger_changes.h"

#include "products/ledger/service/change_message.h"
#include "products/ledger/service/change_selections.h"
#include "products/ledger/service/ledger.h"
#include "statemachine/final.h"

#include <stdlib.h>

#define GONE_TEXT                                                                                            \
    "the changes after this cursor are not kept; read the rows again, and go on from their cursor"

enum { CURSOR, FINAL, TABLE_NAME, SELECT }; /* parameters of the route */
enum { KEPT_BATCHES = 1 << 16, KEPT_BYTES = 1 << 30, MESSAGE_MAX = 256 << 20, HEARTBEAT_MS = 15000 };

static struct change_cursor cursor_at(const struct dsdn_state *s)
{
    return change_cursor_of(dsdn_head(s)->sequence, dsdn_head(s)->batch_hash);
}

struct change_cursor ledger_cursor(const struct ledger *ledger)
{
    return cursor_at(host_state(&ledger->seq.host));
}

int ledger_changes_open(struct ledger *ledger, struct dsdn_error *error)
{
    struct change_files *files = &ledger->changes.files;
    *files = (struct change_files){.files_max = KEPT_BATCHES, .bytes_max = KEPT_BYTES};
    if (snprintf(files->dir, sizeof files->dir, "%s/changes", ledger->seq.options->host.data) >=
        (int)sizeof files->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    return change_files_open(files, error);
}

/* ---- storing ---- */

static void tell_storing(struct ledger *ledger, int rc, const struct dsdn_error *why)
{
    struct dsdn_trouble *storing = &ledger->changes.storing;
    if (rc)
        dsdn_trouble_on(ledger->seq.lines, storing, "changes", host_shown(&ledger->seq.host, *why).message,
                        "check the disk; subscribers must read the rows again");
    else
        dsdn_trouble_off(ledger->seq.lines, storing, "changes");
}

struct storing {
    struct change_files *files;
    struct change_cursor from, to;
    const struct dsdn_engine *e;
    const struct dsdn_prepared *batch;
    struct dsdn_error why;
    int rc;
};

static void store_message(void *storing)
{
    struct storing *s = storing;
    struct dsdn_buffer index = {0};
    struct dsdn_text message;
    dsdn_text_init(&message, MESSAGE_MAX, 0);
    change_message_begin(&message, "batch", s->to);
    s->rc = change_message_write(&message, &index, s->e, s->batch, &s->why);
    if (!s->rc)
        s->rc = change_files_add(s->files, s->from, s->to, &message,
                                 (struct dsdn_view){index.bytes, index.len}, &s->why);
    dsdn_buffer_free(&index);
    dsdn_text_free(&message);
}

/* After a restart, the newest batches come again. */
void ledger_changes_add(struct ledger *ledger, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct ledger_changes *changes = &ledger->changes;
    const struct change_cursor from =
        change_cursor_of(batch->batch.header.sequence, batch->batch.header.prev);
    struct storing s = {&changes->files, from,   cursor_at(dsdn_engine_state(e)), e, batch,
                        DSDN_ERROR_INIT, DSDN_OK};
    struct change_message kept;
    if (change_files_find(s.files, from, &kept) && change_cursor_equal(kept.to, s.to)) return;
    changes->writing = &from;
    if (batch->batch.len >= LEDGER_SLICE_BYTES)
        ledger_hand_over(ledger, store_message, &s);
    else
        store_message(&s);
    changes->writing = NULL;
    tell_storing(ledger, s.rc, &s.why);
}

/* ---- listeners ---- */

struct change_listener {
    struct ledger *ledger;
    struct change_listener *next, *previous;
    struct dsdn_request *request;
    struct change_cursor cursor; /* after the last message that was begun */
    struct change_selections selections;
    bool only_final;
    bool heartbeat_due;
    bool ends; /* once it has all messages, because the server is cut off */

    /* What is being sent: */
    struct dsdn_buffer pieces; /* of struct dsdn_view, which point into the next two */
    struct change_file file;
    struct dsdn_text heartbeat;
    size_t pieces_sent;
};

enum outlook { FOLLOWS, WAITS, AHEAD, GONE, NO_MEMORY };

static void unload(struct change_listener *l)
{
    change_file_unmap(&l->file);
    dsdn_buffer_free(&l->pieces);
    dsdn_text_free(&l->heartbeat);
    l->pieces_sent = 0;
}

static enum outlook load_whole(struct change_listener *l, struct dsdn_view text)
{
    return dsdn_buffer_add(&l->pieces, (const uint8_t *)&text, sizeof text, NULL) ? NO_MEMORY : FOLLOWS;
}

static enum outlook outlook_of(int rc)
{
    if (!rc) return FOLLOWS;
    return rc == DSDN_E_NO_MEMORY ? NO_MEMORY : GONE;
}

/* The selection is read again for each batch, since upgrades and rollbacks change the tables. */
static enum outlook load_excerpt(struct change_listener *l)
{
    const struct selection_query query = ledger_selection_query(l->request);
    struct selection selection;
    const int rc =
        ledger_read_selection(l->ledger, l->request->values[TABLE_NAME].text, &query, &selection, NULL);
    return outlook_of(rc ? rc : change_message_excerpt(&l->file, &selection, &l->pieces, NULL));
}

static enum outlook load_message(struct change_listener *l)
{
    const struct ledger *ledger = l->ledger;
    const struct change_files *files = &ledger->changes.files;
    const struct change_cursor at = l->cursor, head = ledger_cursor(ledger);
    struct change_message m;
    const struct change_cursor *writing = ledger->changes.writing;
    if (change_cursor_equal(at, head) || (writing && change_cursor_equal(at, *writing))) return WAITS;
    if (!change_files_find(files, at, &m)) return at.next > head.next ? AHEAD : GONE;
    const bool is_batch = m.to.next > at.next;
    if (is_batch && m.to.next > (l->only_final ? dsdn_follow_final(ledger->seq.follow) : head.next))
        return WAITS;
    if (!change_file_map(files, &m, &l->file)) return NO_MEMORY;
    l->cursor = m.to;
    if (is_batch && l->selections.entries.root)
        return outlook_of(change_selections_begin(&l->selections, &l->file, &l->pieces));
    return is_batch && l->request->values[TABLE_NAME].given ? load_excerpt(l) : load_whole(l, l->file.text);
}

/* It is a comment, so that no reader takes it for a message.  The first has an ID, which is all that a
 * browser remembers.  It never ends the stream: a client with one URL would connect again and again. */
static enum outlook load_heartbeat(struct change_listener *l, bool is_first)
{
    struct dsdn_text *t = &l->heartbeat;
    char cursor[CURSOR_TEXT_CAP];
    l->heartbeat_due = false;
    l->ends = !is_first && ledger_staleness(l->ledger);
    dsdn_text_init(t, LEDGER_STAMP_MAX + CURSOR_TEXT_CAP, 0);
    if (is_first) dsdn_text_format(t, "id: %s\n", change_cursor_text(l->cursor, cursor));
    dsdn_text_format(t, ": state ");
    dsdn_text_open(t, '{');
    ledger_write_stamp(l->ledger, t);
    dsdn_text_close(t, '}');
    dsdn_text_put(t, "\n\n", 2);
    return t->failed ? NO_MEMORY : load_whole(l, (struct dsdn_view){(const uint8_t *)t->bytes, t->len});
}

static size_t copy_pieces(struct change_listener *l, char *out, size_t cap)
{
    struct dsdn_view *pieces = (void *)l->pieces.bytes;
    size_t len = 0;
    while (len < cap && l->pieces_sent < l->pieces.len / sizeof *pieces) {
        struct dsdn_view *piece = &pieces[l->pieces_sent];
        const size_t part = piece->len < cap - len ? piece->len : cap - len;
        memcpy(out + len, piece->bytes, part);
        len += part;
        *piece = (struct dsdn_view){piece->bytes + part, piece->len - part};
        l->pieces_sent += !piece->len;
    }
    return len;
}

/* A listener that cannot go on learns the reason when it connects again. */
static ssize_t read_changes(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct change_listener *l = r->state;
    size_t len = copy_pieces(l, out, cap);
    while (len < cap && l->selections.parts_left) {
        l->pieces.len = l->pieces_sent = 0;
        if (change_selections_continue(&l->selections, l->ledger, &l->file, &l->pieces))
            return DSDN_STREAM_BREAK;
        len += copy_pieces(l, out + len, cap - len);
    }
    if (len) return (ssize_t)len;
    unload(l);
    const enum outlook outlook = l->heartbeat_due ? load_heartbeat(l, at == 0) : load_message(l);
    if (outlook == FOLLOWS) return (ssize_t)copy_pieces(l, out, cap);
    return outlook == WAITS && !l->ends ? DSDN_STREAM_WAIT : DSDN_STREAM_END;
}

static void wake(struct dsdn_request *r)
{
    ((struct change_listener *)r->state)->heartbeat_due = true;
    dsdn_request_more(r);
    dsdn_request_after(r, HEARTBEAT_MS, wake);
}

static void on_gone(struct dsdn_request *r)
{
    struct change_listener *l = r->state;
    struct ledger_changes *changes = &l->ledger->changes;
    *(l->previous ? &l->previous->next : &changes->listeners) = l->next;
    if (l->next) l->next->previous = l->previous;
    changes->listener_cnt--;
    unload(l);
    change_selections_free(&l->selections);
    free(l);
}

/* The listener takes the selections over. */
static void join(struct ledger_changes *changes, struct change_listener *asked, struct dsdn_request *r)
{
    struct change_listener *l = ledger_request_state(r, sizeof *l, on_gone);
    if (!l) return;
    *l = *asked;
    asked->selections = (struct change_selections){.parts_left = 0};
    l->next = changes->listeners;
    if (l->next) l->next->previous = l;
    changes->listeners = l;
    changes->listener_cnt++;
    dsdn_answer_header(r, "X-Accel-Buffering", "no"); /* nginx would collect the messages */
    dsdn_answer_stream(r, 200, "text/event-stream", DSDN_STREAM_OPEN, read_changes);
    wake(r);
}

/* The header comes first: a browser that reconnects sends it along with the original URL. */
static bool read_cursor(const struct ledger *ledger, struct dsdn_request *r, struct change_cursor *cursor)
{
    const char *text = dsdn_request_header(r, "Last-Event-ID");
    if (!text || !*text) text = r->values[CURSOR].text;
    *cursor = text ? change_cursor_of(0, ledger->seq.genesis.hash) : ledger_cursor(ledger);
    if (!text || strcmp(text, "0") == 0 || change_cursor_parse(text, cursor)) return true;
    dsdn_answer_error(r, 400, "PARAMETER", "cursor must be 0, or come from /changes, /rows, /row or /ledger");
    return false;
}

static int read_selections(struct change_listener *l, struct dsdn_error *error)
{
    const struct selection_query query = ledger_selection_query(l->request);
    const char *table = l->request->values[TABLE_NAME].text, *select = l->request->values[SELECT].text;
    struct selection s;
    if (!table && !selection_is_asked(&query))
        return select ? change_selections_parse(&l->selections, l->ledger, select, error) : DSDN_OK;
    if (select) return dsdn_fail(error, DSDN_E_USAGE, "select excludes table, index, prefix, from and to");
    return change_selection_read(l->ledger, table, &query, &s, error);
}

static enum outlook try_first_message(struct change_listener copy)
{
    const enum outlook outlook = load_message(&copy);
    unload(&copy);
    return outlook;
}

void ledger_serve_changes(void *self, struct dsdn_request *r)
{
    struct ledger *ledger = self;
    struct change_listener asked = {.ledger = ledger, .request = r};
    if (!read_cursor(ledger, r, &asked.cursor) || !ledger_read_flag(r, FINAL, &asked.only_final)) return;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const bool is_valid = !read_selections(&asked, &why);
    const enum outlook outlook = is_valid ? try_first_message(asked) : WAITS;
    if (!is_valid)
        ledger_answer_failure(ledger, r, &why);
    else if (outlook == GONE)
        dsdn_answer_error(r, 410, "CURSOR_GONE", GONE_TEXT);
    else if (outlook == AHEAD)
        dsdn_answer_error(r, 503, "CURSOR_AHEAD", "this server's log has not reached the cursor");
    else if (ledger->changes.listener_cnt >= dsdn_server_stats(r->server).connections_max / 2)
        dsdn_answer_error(r, 503, "UNAVAILABLE", "subscribers have half of this server's connections");
    else
        join(&ledger->changes, &asked, r);
    change_selections_free(&asked.selections);
}

void ledger_changes_turn(struct ledger *ledger)
{
    struct ledger_changes *changes = &ledger->changes;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_follow_status log;
    const bool stale = ledger_staleness(ledger) != NULL;
    const uint64_t final = dsdn_follow_final(ledger->seq.follow);
    dsdn_follow_status(ledger->seq.follow, &log);
    if (log.rollbacks != changes->rollbacks) /* no batch may have taken the place of the others yet */
        tell_storing(ledger, change_files_roll_back(&changes->files, ledger_cursor(ledger), &why), &why);
    else if (log.next == changes->next && final == changes->final && stale == changes->stale)
        return;
    changes->stale = stale;
    changes->next = log.next;
    changes->final = final;
    changes->rollbacks = log.rollbacks;
    for (const struct change_listener *l = changes->listeners; l; l = l->next) wake(l->request);
}
