/* follow_queue.c: the direct bundles that wait for a batch, in bounded room.
 *
 * The queue holds what is behind queue_from in the heights below queue_next.  As long as there is room,
 * queue_next is the next height to read.  When what waits fills the room, it stays behind: heights go on
 * being read for their batches, and are read again for their direct bundles once a batch has to be judged
 * that reaches so far.  If that is more than there is room for, the queue is sifted meanwhile: what this one
 * batch passes over (strangers without means, copies) goes, and for any other batch the heights are read once
 * more.
 *
 * So it takes a batch of the authority to have heights read again; nothing that strangers post can. */
#include "statemachine/follow/follow_internal.h"

static size_t used(const struct dsdn_follow *f)
{
    return dsdn_direct_queue_bytes(&f->queue);
}

bool dsdn_follow_full(const struct dsdn_follow *f)
{
    const struct dsdn_cursor head = follow_cursor(f->engine);
    return f->primary && f->read_to != DSDN_HEIGHT_NONE &&
           (f->queue_next <= f->read_to || follow_before(&head, &f->queue_from));
}

/* ---- room ---- */

/* The cursor behind which all batches that are not judged for good begin. */
static struct dsdn_cursor judged_up_to(const struct dsdn_follow *f)
{
    struct dsdn_applied_facts facts;
    struct dsdn_cursor cursor = f->settled_cursor;
    for (size_t i = 0; i < f->applied_end - f->applied_first; i++) {
        if (!dsdn_sequencer_facts(f->s, f->root.next + i, &facts) || facts.provisional) break;
        cursor = f->applied[f->applied_first + i].cursor;
    }
    return cursor;
}

/* The state that the batch waited for follows; NULL: it is gone, and the batch with it. */
static int state_of_wait(struct dsdn_follow *f, const struct dsdn_engine **e, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(f->engine));
    int rc = DSDN_OK;
    *e = f->engine;
    if (f->wait.next < head->sequence) {
        rc = dsdn_follow_past(f, f->wait.next, error);
        *e = f->scratch;
    }
    if (!rc && !dsdn_equal32(dsdn_head(dsdn_engine_state(*e))->batch_hash, f->wait.prev)) *e = NULL;
    return rc;
}

/* Too much, read for one batch: what it passes over goes. */
static int sift(struct dsdn_follow *f, const struct dsdn_cursor *read, bool *gone, struct dsdn_error *error)
{
    const struct dsdn_engine *e;
    int rc = state_of_wait(f, &e, error);
    *gone = !e;
    if (rc || !e) return rc;
    rc = dsdn_direct_sift(e, &f->queue, &f->wait.origin, f->wait.time_ms, &f->selection, error);
    if (rc) return rc;
    f->wait.sifted = true;
    f->wait.decided = f->selection.full;
    f->wait.left = used(f);
    f->queue_from = *read;
    return DSDN_OK;
}

/* What judged batches have behind them goes first, and is read again if a rollback needs it.  If that is not
 * enough, this height is the first that is left out. */
static int make_room(struct dsdn_follow *f, const struct dsdn_cursor *read, struct dsdn_error *error)
{
    if (used(f) <= f->options.direct_bytes) return DSDN_OK;
    if (f->wait.on && read->height <= f->wait.origin.height) {
        bool gone = false;
        int rc = used(f) / 2 < f->wait.left ? DSDN_OK : sift(f, read, &gone, error);
        if (rc || !gone) return rc;
    } else {
        struct dsdn_cursor cursor = judged_up_to(f);
        dsdn_direct_queue_drop(&f->queue, &cursor);
        if (follow_before(&f->queue_from, &cursor)) f->queue_from = cursor;
        if (used(f) <= f->options.direct_bytes) return DSDN_OK;
    }
    dsdn_direct_queue_cut(&f->queue, read->height);
    f->shut = f->full = true;
    f->fetching = false;
    return DSDN_OK;
}

/* ---- blobs ---- */

/* Of the room a half is for the bundles themselves, and all of it for those that a batch wants now; what the
 * applied head has behind it nobody wants. */
int dsdn_follow_queue_add(struct dsdn_follow *f, const struct dsdn_da_height *h,
                          const struct dsdn_da_blob *blob, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_cursor place = {h->height, blob->index}, head = follow_cursor(f->engine);
    bool queued = h->height == f->queue_next, again = f->fetch == h->height;
    if (!again && (!queued || f->shut)) return DSDN_OK;
    size_t room = again ? f->options.direct_bytes : f->options.direct_bytes / 2;
    bool wanted = follow_before(&head, &place) && used(f) + blob->len <= room;
    int rc = dsdn_direct_queue_add(&f->queue, f->options.catalogue, f->genesis.hash, h->height, blob->index,
                                   blob->bytes, blob->len, f->options.keep_direct && wanted, f->keys, &why);
    if (rc == DSDN_E_NO_MEMORY) {
        if (error) *error = why;
        return rc;
    }
    return rc || !queued ? DSDN_OK /* what can never be eligible is passed over like garbage */
                         : make_room(f, &place, error);
}

void dsdn_follow_queue_begin(struct dsdn_follow *f, uint64_t height)
{
    f->shut = false;
    if (height == f->queue_next) dsdn_direct_queue_cut(&f->queue, height); /* of an attempt that failed */
}

int dsdn_follow_queue_end(struct dsdn_follow *f, uint64_t height, struct dsdn_error *error)
{
    struct follow_wait *w = &f->wait;
    int rc = DSDN_OK;
    if (height != f->queue_next) return DSDN_OK;
    if (!f->shut && ++f->queue_next > f->read_to) f->fetching = f->full = f->told_full = false;
    bool here = w->on ? f->shut || w->decided || f->queue_next > w->origin.height : !f->fetching;
    /* Complete again is what was before, so the sequencer asks again: first for the batch that this was read
     * for, then for those that were put off meanwhile. */
    for (bool due = w->on; !rc && here && f->put_off; due = false, here = !w->on) {
        w->on = f->put_off = false;
        w->due = due;
        dsdn_sequencer_complete(f->s, DSDN_SOURCE_PRIMARY, f->want - 1);
        rc = dsdn_follow_act(f, error);
        w->due = false;
    }
    return rc;
}

/* ---- selecting ---- */

/* The queue begins anew behind the cursor. */
static void begin_at(struct dsdn_follow *f, const struct dsdn_cursor *cursor)
{
    uint64_t from = cursor->blob_index == DSDN_CURSOR_END ? cursor->height + 1 : cursor->height;
    dsdn_direct_queue_cut(&f->queue, 0);
    f->queue_from = *cursor;
    f->queue_next = from > f->start ? from : f->start;
    f->shut = true; /* in the middle of a height: it comes again */
    f->wait = (struct follow_wait){.on = false};
}

void dsdn_follow_queue_moved(struct dsdn_follow *f)
{
    const struct dsdn_cursor head = follow_cursor(f->engine);
    if (!f->primary) return;
    /* What is read for one batch stays until that is judged, which may take a rollback to its parent. */
    if (!f->wait.on && !f->wait.due && follow_before(&head, &f->queue_from)) begin_at(f, &head);
    if (f->queue_next <= f->read_to && used(f) <= f->options.direct_bytes / 2) f->fetching = true;
}

bool dsdn_follow_queue_ready(struct dsdn_follow *f, const struct dsdn_engine *e,
                             const struct dsdn_origin *origin, uint64_t time_ms)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(e));
    const struct dsdn_cursor cursor = follow_cursor(e);
    struct follow_wait *w = &f->wait;
    if (f->read_to == DSDN_HEIGHT_NONE || origin->height > f->read_to) return false;
    bool same = w->time_ms == time_ms && w->origin.height == origin->height &&
                w->origin.time_ms == origin->time_ms && dsdn_equal32(w->prev, head->batch_hash);
    bool covered = !follow_before(&cursor, &f->queue_from) || (same && w->sifted);
    if (covered && origin->height < f->queue_next) return true;
    /* Where the budget ends the selection, nothing behind it is needed. */
    if (covered && !dsdn_direct_select(e, &f->queue, origin, time_ms, &f->selection, NULL) &&
        f->selection.full)
        return true;
    f->put_off = true;
    if (!same && (w->on || w->due)) return false; /* one after the other, or none would ever be done */
    if (!covered) begin_at(f, &cursor);
    if (origin->height < f->queue_next) return true;
    if (!same || !w->sifted)
        *w = (struct follow_wait){.next = head->sequence, .origin = *origin, .time_ms = time_ms};
    memcpy(w->prev, head->batch_hash, 32);
    w->on = f->fetching = true;
    return false;
}
