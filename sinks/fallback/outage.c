#include "sinks/fallback/outage.h"

enum {
    FEW = 10,  /* batches that the primary lacks: new ones wait for the end */
    SAVE_MS = 20000,
    UNREAD = 2 /* heights that a follower at the head may lack */
};

void dsdn_outage_init(struct dsdn_outage *o, const struct dsdn_outage_options *options, uint64_t now_ms)
{
    *o = (struct dsdn_outage){.options = *options, .waiting_ms = now_ms};
    dsdn_monitor_init(&o->monitor, &options->monitor, now_ms);
}

uint64_t dsdn_outage_pending(const struct dsdn_outage_facts *f)
{
    return f->next > f->included ? f->next - f->included : 0;
}

bool dsdn_outage_away(const struct dsdn_outage *o)
{
    return dsdn_monitor_away(&o->monitor);
}

bool dsdn_outage_certifies(const struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    /* A process that was down when the outage began learns of it only from the layers, and needs them to catch up. */
    bool may_have_missed = !o->start.over && f->saw_certified && f->now_ms - f->worked_ms >= o->monitor.options.warning_ms;
    return dsdn_outage_away(o) || dsdn_outage_pending(f) || f->late || may_have_missed;
}

bool dsdn_outage_saves(const struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    const struct dsdn_monitor_options *layers = &o->options.monitor;
    if (!layers->quorum && !layers->emergency) return false;
    return dsdn_outage_away(o) || !o->late_ms || f->now_ms - o->late_ms < SAVE_MS;
}

static bool resume(struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    if (o->start.over || !f->has_read_all) return false;
    if (!o->start.head && f->head && f->read >= f->head) o->start.head = f->read;
    const bool is_pending = dsdn_outage_pending(f), cannot_post = (f->refusals || f->lacks_node) && !f->others_post;
    o->start.over = o->start.head && f->read > o->start.head && !is_pending;
    return is_pending && (cannot_post || !f->shows_no_outage) && dsdn_monitor_resume(&o->monitor, f->now_ms);
}

bool dsdn_outage_look(struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    struct dsdn_monitor_facts facts = {.now_ms = f->now_ms,
                                       .worked_ms = f->worked_ms,
                                       .refused = (f->refusals > DSDN_OUTAGE_REFUSALS || f->lacks_node) && !f->others_post,
                                       .quorum_works = f->quorum_works,
                                       .pending = dsdn_outage_pending(f)};
    bool changed = resume(o, f) || dsdn_monitor_look(&o->monitor, &facts);
    if (!f->late || !o->late_ms) o->late_ms = f->late ? f->now_ms : 0;
    if (!f->has_batch || f->next != o->back.newest) o->waiting_ms = f->now_ms;
    if (changed) {
        o->back.next = f->next;
        o->back.brought = o->reconciled;
    }
    if (changed || f->next != o->back.newest) {
        o->back.newest = f->next;
        o->back.newest_ms = f->now_ms;
    }
    return changed;
}

/* Once the primary is back new batches may not come faster than it gets the old ones, or it would lack some
 * for ever: at most one for two that it got, and none when it lacks only few.  It may fail again, so they do
 * not wait for it for longer than it may be silent. */
bool dsdn_outage_offers(const struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    if (f->late) return true;
    if (!dsdn_outage_away(o)) return false;
    if (o->monitor.status != DSDN_PRIMARY_RECOVERING) return true;
    uint64_t pending = dsdn_outage_pending(f);
    bool few = pending <= FEW || pending <= o->options.batches / 2;
    bool many = 2 * (f->next - o->back.next) > o->reconciled - o->back.brought + FEW;
    return (!few && !many) || f->now_ms - o->back.newest_ms >= o->monitor.options.warning_ms;
}

/* Whether the primary takes batches only posting can tell.  What it has already may be in heights that were
 * not read yet. */
uint32_t dsdn_outage_brings(const struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    uint64_t pending = dsdn_outage_pending(f);
    bool away = f->now_ms - f->worked_ms >= o->monitor.options.warning_ms || f->read + UNREAD < f->head;
    if (away || f->lacks_node || o->posting || f->read < o->posted_height || f->now_ms < o->again_ms) return 0;
    return pending < o->options.batches ? (uint32_t)pending : o->options.batches;
}

bool dsdn_outage_publishes(const struct dsdn_outage *o, const struct dsdn_outage_facts *f)
{
    if (dsdn_outage_pending(f)) return false;
    /* Where no layer certifies anything there is nothing else to try a node with that refused batches. */
    bool works = f->now_ms - f->worked_ms < o->monitor.options.warning_ms;
    bool is_stuck = f->has_batch && f->now_ms - o->waiting_ms >= SAVE_MS;
    return !dsdn_outage_away(o) || (works && (is_stuck || f->refusals > DSDN_OUTAGE_REFUSALS));
}

void dsdn_outage_posting(struct dsdn_outage *o, uint32_t batches)
{
    o->posting = batches;
}

void dsdn_outage_posted(struct dsdn_outage *o, uint64_t height, uint64_t now_ms)
{
    o->posted_height = height;
    if (height) {
        o->reconciled += o->posting;
        o->failed = 0;
    } else {
        o->again_ms = now_ms + o->options.pause_ms;
        if (++o->failed > o->options.retries) {
            o->given_up += o->posting;
            o->failed = 0;
        }
    }
    o->posting = 0;
}

/* ---- with log and certificates ---- */

uint32_t dsdn_outage_blobs(const struct dsdn_shelf *shelf, struct dsdn_store *store, uint64_t from,
                           uint32_t cnt, size_t bytes_max, struct dsdn_buffer *buffers,
                           struct dsdn_view *blobs)
{
    size_t bytes = 0;
    uint32_t i = 0;
    for (; i < cnt && !dsdn_shelf_blob(shelf, store, from + i, &buffers[i], NULL); i++) {
        bytes += buffers[i].len;
        if (i && bytes > bytes_max) break;
        blobs[i] = (struct dsdn_view){buffers[i].bytes, buffers[i].len};
    }
    return i;
}

void dsdn_outage_let_go(struct dsdn_outage *o, uint64_t settled, uint64_t durable,
                        const struct dsdn_shelf *shelf, struct dsdn_signer_file *signer)
{
    if (o->let_go < settled) o->let_go = settled;
    for (; o->let_go < durable; o->let_go++) {
        const struct dsdn_signed *lock = dsdn_signer_find(signer, o->let_go);
        if (lock && dsdn_shelf_find(shelf, o->let_go, lock->lock.hash).len)
            dsdn_signer_certified(signer, o->let_go);
    }
}
