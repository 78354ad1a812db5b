/* tails.c: the tails of this run: when one is begun, named and dropped, and what it confirms.
 *
 *     begun --(nodes accept it)--> named in the spool --(commit)--> named by the head --(commit)--> dropped
 *
 * A tail gets every transaction after the one that names it.  So while one replaces another, both get them.
 */
#include "products/storage/buckets/tails_private.h"

#include "log/array.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    LATE_MS = 5000,          /* without progress, until a write waits for the log as well */
    CREATING_MS = 2000,      /* that a commit waits for a new tail, so that it can name that too */
    RETRY_MS = 60000,        /* after a replacement that was no better */
    UNSYNCED_MAX = 16 << 20, /* bytes on their way to the nodes */
    STEP_BYTES = 4 << 20,    /* that one step encrypts for a tail */
    KEPT_MAX = 256 << 20,    /* of all tails, until commits are due; nodes take four times as much */
    ENDS_TAIL = BUCKET_SET_DELETED | BUCKET_SET_WRITER,
    BEGINS_BUCKET = TRANSACTION_CREATES | TRANSACTION_CLAIMS,
};

struct mark {
    uint64_t serial, end;
};

struct own_tail {
    struct tail_writer *writer;
    struct tail_status status; /* as of the last step */
    uint64_t since;            /* the serial of the transaction that names it; 0: there is none yet */
    uint64_t until;            /* of the one that deletes the bucket or gives it away; 0: there is none */

    uint64_t taken;                 /* the serial of the last transaction that it has begun to send ... */
    const struct transaction *last; /* ... and that one, as long as the bucket has it */
    struct tail_sending sending;

    struct mark *marks; /* of the transactions that are sent and not trimmed, oldest first */
    size_t mark_cnt, mark_cap, synced_cnt;
    uint64_t synced;         /* the nodes have what was sent up to this serial */
    struct pack_set omitted; /* the unpublished serials of the users' writes that it has left out */
    uint64_t progress_ms, position;
    bool is_late, is_broken;
};

static const struct tail_place *place_of(const struct own_tail *t)
{
    return t && t->since ? tail_writer_place(t->writer) : nullptr;
}

static bool is_named(const struct own_tail *t, const struct bucket_settings *settings)
{
    return place_of(t) && tails_is_same(place_of(t), &settings->tail.place);
}

static bool is_failing(const struct own_tail *t)
{
    return t->is_broken || t->is_late || t->status.health == TAIL_STALLED;
}

static void drop(struct bucket *b, size_t slot)
{
    struct own_tail **tails = b->tailing.tails, *t = tails[slot];
    tail_writer_close(t->writer);
    tail_sending_end(&t->sending);
    free(t->marks);
    free(t->omitted.ids);
    free(t);
    if (slot == 0) tails[0] = tails[1];
    tails[1] = nullptr;
    b->space->changed = true;
}

static void discard(struct bucket *b, size_t slot)
{
    const struct tail_place *place = tail_writer_place(b->tailing.tails[slot]->writer);
    if (place) tail_discard(b->space->options.remote->tails, place);
    drop(b, slot);
}

void tails_free(struct bucket *b)
{
    tail_recovery_free(b);
    while (b->tailing.tails[0]) drop(b, 0);
}

/* ---- the head ---- */

/* Whether this run has replaced the tail, or has deleted the bucket.  Otherwise somebody has read the tail,
 * and the head may count transactions as published that the tail had left out. */
static bool is_superseded(const struct bucket *b, size_t slot)
{
    const struct own_tail *t = b->tailing.tails[slot];
    if (slot == 0 && is_named(b->tailing.tails[1], &b->commit.settings)) return true;
    for (const struct transaction *x = b->first; x != b->unpublished; x = x->next)
        if (x->header.serial > t->since && x->header.which & ENDS_TAIL && !x->lost) return true;
    return false;
}

void tails_follow_head(struct bucket *b)
{
    struct tailing *g = &b->tailing;
    const struct bucket_tail before = g->seen;
    g->seen = b->commit.settings.tail;
    for (size_t slot = 2; slot--;) {
        const struct own_tail *t = g->tails[slot];
        if (!place_of(t) || is_named(t, &b->commit.settings)) continue;
        if (t->since > b->published && !space_names_other_writer(b->space, &b->settings) &&
            (is_named(t, &b->settings) || is_named(g->tails[1], &b->settings) || b->cleared))
            continue;
        if (!is_superseded(b, slot)) g->fenced = b->space->serial;
        discard(b, slot);
    }
    bool has_ended = before.origin && !tails_is_same(&before.place, &g->seen.place);
    if (has_ended && g->has_read && before.origin != b->space->origins[0])
        tail_discard(b->space->options.remote->tails, &before.place);
}

bool bucket_head_names_other_writer(const struct bucket *b)
{
    return space_names_other_writer(b->space, &b->commit.settings);
}

int tails_check_fence(const struct bucket *b, struct dsdn_error *error)
{
    for (size_t slot = 0; slot < 2 && b->tailing.tails[slot]; slot++)
        if (b->tailing.tails[slot]->status.health == TAIL_FENCED)
            return dsdn_fail(
                error, DSDN_E_LOCKED,
                "another writer has begun to take over bucket %s; if it has given up, restart this gateway",
                b->settings.name);
    return DSDN_OK;
}

/* ---- beginning and replacing ---- */

struct need {
    struct space *space;
    const uint8_t *id;
    bool is_needed;
};

static void check_head(void *self, const struct bucket_id *id)
{
    struct need *n = self;
    struct bucket *b = n->space->buckets;
    while (b && !(b->ours && !memcmp(&b->id, id, sizeof *id))) b = b->next;
    n->is_needed |= !b || !b->known || b->stamp != n->space->stamp ||
                    !memcmp(b->commit.settings.tail.place.id, n->id, TAIL_ID_BYTES);
}

/* Other gateways of the space have tails too, so every head counts. */
static bool is_needed(void *self, const uint8_t id[TAIL_ID_BYTES])
{
    struct need n = {self, id, !space_log(self).live};
    const struct space_options *o = &n.space->options;
    for (const struct bucket *b = n.space->buckets; b; b = b->next)
        n.is_needed |= !memcmp(b->settings.tail.place.id, id, TAIL_ID_BYTES);
    if (!n.is_needed) o->remote->heads(o->remote->self, o->key->public_key, check_head, &n);
    return n.is_needed;
}

static void begin(struct bucket *b, size_t slot)
{
    struct space *s = b->space;
    struct tail_writer_options options = {
        .network = s->options.remote->tails, .is_needed = is_needed, .self = s};
    struct own_tail *t = calloc(1, sizeof *t);
    if (!t) return;
    tails_secret(s, options.secret);
    randombytes_buf(options.id, sizeof options.id);
    t->writer = tail_writer_open(&options);
    sodium_memzero(&options, sizeof options);
    if (!t->writer) {
        free(t);
        return;
    }
    t->progress_ms = s->now_ms;
    b->tailing.tails[slot] = t;
    s->changed = true;
}

static bool may_have_tail(struct bucket *b)
{
    static const struct bucket_writer nobody;
    return b->space->options.remote->tails && !b->settings.deleted &&
           memcmp(b->settings.writer.id, nobody.id, sizeof nobody.id) != 0 &&
           !bucket_check_writer(b, nullptr) && !tails_check_recovered(b, nullptr);
}

static void begin_if_due(struct bucket *b)
{
    const struct tailing *g = &b->tailing;
    const struct own_tail *t = g->tails[0];
    if (!g->is_wanted || g->tails[1] || b->space->now_ms < g->retry_ms) return;
    if (t && t->since && b->cleared > t->since) t = nullptr; /* the bucket has been created again */
    if (t && !((t->status.wants_replacement || t->is_broken) && is_named(t, &b->commit.settings))) return;
    if (may_have_tail(b)) begin(b, g->tails[0] ? 1 : 0);
}

/* Each replacement costs a commit. */
static bool is_worth_naming(const struct bucket *b, size_t slot)
{
    const struct own_tail *old = b->tailing.tails[0];
    return slot == 0 || b->cleared > old->since || is_failing(old) ||
           tail_writer_place(b->tailing.tails[1]->writer)->node_cnt > old->status.working_nodes;
}

static void name_if_placed(struct bucket *b, size_t slot)
{
    struct own_tail *t = b->tailing.tails[slot];
    const struct tail_place *place = tail_writer_place(t->writer);
    if (!may_have_tail(b)) {
        discard(b, slot);
    } else if (place && !is_worth_naming(b, slot)) {
        b->tailing.retry_ms = b->space->now_ms + RETRY_MS;
        discard(b, slot);
    } else if (place && !write_tail(b, place, &t->since, nullptr)) {
        b->wanted = t->taken = t->synced = t->since;
        t->last = b->last;
        b->space->changed = true;
    }
}

/* ---- sending ---- */

static const struct transaction *next_to_send(const struct bucket *b, const struct own_tail *t)
{
    if (t->until) return nullptr;
    const bool has_last = b->first && b->first->header.serial <= t->taken;
    return has_last ? t->last->next : b->first;
}

static void note_sent(struct own_tail *t, uint64_t end)
{
    t->is_broken |= !ARRAY_ADD(t->marks, t->mark_cnt, t->mark_cap, (struct mark){t->taken, end});
}

static void leave_out(struct own_tail *t, bool is_of_user)
{
    uint64_t end;
    t->is_broken |= (is_of_user && !pack_set_add(&t->omitted, t->taken)) || !tail_append_gap(t->writer, &end);
    if (!t->is_broken) note_sent(t, end);
}

static void take(struct bucket *b, struct own_tail *t, const struct transaction *x)
{
    const struct transaction_header *h = &x->header;
    t->last = x;
    t->taken = h->serial;
    if (h->which & ENDS_TAIL)
        t->until = h->serial;
    else if (h->flags & (TRANSACTION_UPKEEP | TRANSACTION_MOVES | BUCKET_PART) ||
             h->which & TRANSACTION_SETS_TAIL)
        leave_out(t, false);
    else if (h->serial <= b->published || h->which & BEGINS_BUCKET || !tail_sending_begin(&t->sending, b, x))
        leave_out(t, true);
}

static void send_some(struct bucket *b, struct own_tail *t)
{
    uint64_t unsynced = t->status.unsynced_bytes, end;
    for (size_t bytes = 0; !t->is_broken && unsynced + bytes < UNSYNCED_MAX;) {
        if (bytes >= STEP_BYTES) {
            b->space->changed = true;
            return;
        }
        if (!t->sending.left) {
            const struct transaction *x = next_to_send(b, t);
            if (!x) return;
            take(b, t, x);
            continue;
        }
        size_t len = tail_sending_next(&t->sending, b, t->writer, &end);
        bytes += len;
        if (len && t->sending.left) continue;
        tail_sending_end(&t->sending);
        if (len)
            note_sent(t, end);
        else
            leave_out(t, true);
    }
}

static void note_synced(struct bucket *b, struct own_tail *t)
{
    struct space *s = b->space;
    const uint64_t position = tail_synced(t->writer);
    const enum tail_health before = t->status.health;
    const bool was_late = t->is_late;
    tail_writer_status(t->writer, &t->status);
    for (; t->synced_cnt < t->mark_cnt && t->marks[t->synced_cnt].end <= position; t->synced_cnt++)
        t->synced = t->marks[t->synced_cnt].serial;
    if (position != t->position || (t->since && !t->status.unsynced_bytes)) t->progress_ms = s->now_ms;
    t->is_late = s->now_ms - t->progress_ms >= (t->since ? LATE_MS : CREATING_MS);
    s->changed |= position != t->position || before != t->status.health || was_late != t->is_late;
    t->position = position;
}

static void trim(struct bucket *b, struct own_tail *t)
{
    size_t cnt = 0;
    while (cnt < t->mark_cnt && t->marks[cnt].serial <= b->published) cnt++;
    if (!cnt) return;
    tail_trim(t->writer, t->marks[cnt - 1].end);
    memmove(t->marks, t->marks + cnt, (t->mark_cnt -= cnt) * sizeof *t->marks);
    t->synced_cnt -= MIN(cnt, t->synced_cnt);
}

/* Published ones are at BUCKET_LOG, unless they still lack copies. */
static void forget_omitted(const struct bucket *b, struct own_tail *t)
{
    struct pack_set *set = &t->omitted;
    size_t cnt = 0;
    while (!b->owed_cnt && b->first && cnt < set->cnt && set->ids[cnt] < b->first->header.serial) cnt++;
    if (!b->first && !b->owed_cnt) cnt = set->cnt;
    if (cnt) memmove(set->ids, set->ids + cnt, (set->cnt -= cnt) * sizeof *set->ids);
}

static void step_tail(struct bucket *b, size_t slot)
{
    struct own_tail *t = b->tailing.tails[slot];
    tail_writer_step(t->writer, b->space->now_ms);
    note_synced(b, t);
    if (!t->since) {
        name_if_placed(b, slot);
        return;
    }
    const uint64_t taken = t->taken, left = t->sending.left;
    trim(b, t);
    forget_omitted(b, t);
    send_some(b, t);
    if (t->taken != taken || t->sending.left != left) {
        tail_writer_step(t->writer, b->space->now_ms);
        note_synced(b, t);
        b->space->changed = true;
    }
    /* What it has confirmed may now be on too few nodes for a takeover. */
    if ((is_failing(t) || t->status.health == TAIL_FENCED) && b->wanted < t->synced) b->wanted = t->synced;
}

void tails_step(struct space *s)
{
    uint64_t kept = 0;
    for (struct bucket *b = s->buckets; b; b = b->next) {
        const struct tailing *g = &b->tailing;
        const bool is_busy = b->first || g->recovery || (g->tails[0] && (!g->tails[0]->since || g->tails[1]));
        if (!b->ours || !b->known || (is_busy && bucket_follow(b, nullptr))) continue;
        tail_recovery_step(b);
        begin_if_due(b);
        for (size_t slot = 2; slot--;)
            if (g->tails[slot]) step_tail(b, slot);
        kept += g->tails[0] ? g->tails[0]->status.kept_bytes : 0;
    }
    for (struct bucket *b = s->buckets; b && kept > KEPT_MAX; b = b->next) {
        const struct own_tail *t = b->tailing.tails[0];
        if (t && !b->attempt && b->wanted < t->synced) b->wanted = t->synced;
    }
}

/* ---- confirming ---- */

enum standing { NOT_ON_NODES, ON_THE_WAY, ON_NODES };

static bool omits(const struct bucket *b, const struct own_tail *t, uint64_t serial, enum confirm_scope scope)
{
    if (scope != CONFIRM_ALL) return pack_set_has(&t->omitted, serial);
    for (size_t i = t->omitted.cnt; i-- && (t->omitted.ids[i] > b->published || b->owed_cnt);)
        if (t->omitted.ids[i] <= serial) return true;
    return false;
}

static enum standing standing_in(const struct bucket *b, const struct own_tail *t, uint64_t serial,
                                 enum confirm_scope scope)
{
    if ((t->until && serial >= t->until) || omits(b, t, serial, scope)) return NOT_ON_NODES;
    if (serial <= t->synced) return ON_NODES;
    return is_failing(t) || serial <= b->published ? NOT_ON_NODES : ON_THE_WAY;
}

static enum standing standing_of(const struct bucket *b, uint64_t serial, enum confirm_scope scope)
{
    const struct own_tail *first = b->tailing.tails[0], *second = b->tailing.tails[1];
    if (!first || !b->last) return NOT_ON_NODES;
    if (!first->since) return is_failing(first) || !b->unpublished ? NOT_ON_NODES : ON_THE_WAY;
    serial = MIN(serial, b->last->header.serial); /* a higher one is of another bucket */
    if (!is_named(first, &b->commit.settings) || serial <= first->since) return NOT_ON_NODES;
    assert(!place_of(second) || second->since > first->since);
    enum standing standing = standing_in(b, first, serial, scope);
    if (!place_of(second) || serial <= second->since) return standing;
    return MIN(standing, standing_in(b, second, serial, scope));
}

int bucket_confirm(struct bucket *b, uint64_t serial, enum confirm_scope scope, enum bucket_level *level,
                   struct dsdn_error *error)
{
    struct space *s = b->space;
    int rc = bucket_follow(b, error);
    if (rc || (rc = bucket_check_writer(b, error))) return rc;
    if ((scope != CONFIRM_ALL || b->first) && serial && serial <= b->tailing.fenced)
        return dsdn_fail(error, DSDN_E_LOCKED, "another writer took over bucket %s meanwhile",
                         b->settings.name);
    if (*level != BUCKET_NODES) return space_reached(s, b, serial, *level, error);

    b->tailing.is_wanted |= scope != CONFIRM_ALL || b->unpublished;
    begin_if_due(b);
    const enum standing standing = standing_of(b, serial, scope);
    if (standing == ON_THE_WAY)
        return dsdn_fail(error, DSDN_E_AGAIN, "waiting for two nodes to sync the write");
    if (scope == CONFIRM_PART) {
        *level = BUCKET_SPOOL;
        if (standing == NOT_ON_NODES && !space_log(s).live)
            return dsdn_fail(error, DSDN_E_AGAIN, "neither the nodes nor the log can be reached");
    } else if (standing == NOT_ON_NODES) {
        rc = space_reached(s, b, serial, BUCKET_NODES, error);
        if (rc || !space_reached(s, b, serial, BUCKET_LOG, nullptr)) *level = BUCKET_LOG;
        return rc;
    }
    return space_reached(s, b, serial, BUCKET_SPOOL, error);
}

void tails_status(const struct space *s, struct tails_status *status)
{
    *status = (struct tails_status){.recovered = s->recovered};
    for (const struct bucket *b = s->buckets; b; b = b->next) {
        const struct own_tail *t = b->tailing.tails[0];
        if (tail_recovery_failure(b)) status->recovery = *tail_recovery_failure(b);
        if (!t) continue;
        status->kept_bytes += t->status.kept_bytes;
        if (t->status.health == TAIL_FENCED) {
            status->fenced++;
            (void)tails_check_fence(b, &status->trouble);
            continue;
        }
        const bool is_worse = !status->fenced && (is_failing(t) || !status->stalled);
        if (is_worse && t->status.trouble.code) status->trouble = t->status.trouble;
        if (is_failing(t))
            status->stalled++;
        else if (t->status.health == TAIL_DEGRADED)
            status->degraded++;
        else
            status->working++;
    }
}
