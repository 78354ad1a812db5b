/* publish.c: decides when a bucket gets a commit, and submits packs and heads.
 *
 * Everything follows from the state of the log: a transaction that is lost, overtaken or rolled back is simply made again. */
#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/mirror.h"

enum {
    QUIET_MS = 1000,
    QUIET_COMMITS = 5, /* that a quiet second may cause in a row */
    GATHER_MS = 300,   /* that a declaration waits for the other packs of its commit to be hashed */
    LOOK_MS = 100,
    RETRY_MS = 1000,
    BUILD_RETRY_MS = 5000,
    BUILD_DOUBLINGS = 9,    /* of that time, for attempts that have wasted ... */
    WASTED_BYTES = 1 << 20, /* ... so much */
    OVERDUE_MS = 60000,     /* that a head waits for the last copies once most are stored */
    BACKOFF_MAX_MS = 60000,
};

/* ---- commits ---- */

/* A commit costs fees, so one that nobody waits for uses up credit, which returns with time.  credit_ms is when all of it is back. */
static bool is_due(struct bucket *b, bool crowded, uint64_t *limit)
{
    const struct space *s = b->space;
    uint64_t every = s->options.commit_every_ms, now = s->now_ms;
    if (now < b->paused_ms) return false;
    if (crowded || b->wanted >= b->unpublished->header.serial) return true;
    enum fill_advice advice = fill_advise(b, limit);
    if (advice != FILL_USUAL) return advice == FILL_COMMIT;
    bool is_old = now - b->oldest_ms >= every;
    if (b->credit_ms > now + (QUIET_COMMITS - 1) * every) return is_old;
    if (!is_old && now - b->written_ms < QUIET_MS) return false;
    b->credit_ms = (b->credit_ms > now ? b->credit_ms : now) + every;
    return true;
}

static int advance(struct bucket *b, const struct remote_log *log, bool crowded, struct dsdn_error *error)
{
    int rc = bucket_follow(b, error);
    if (rc) return rc;
    if (b->leftovers.cnt && (rc = owed_sort_leftovers(b, error))) return rc;
    bucket_check_settled(b);
    bucket_forget(b, log->settled);
    if (dsdn_protocol_is_outdated(log->protocol)) return b->unpublished ? space_check_protocol(b->space, error) : DSDN_OK;
    if ((rc = fill_step(b, error))) return rc;
    uint64_t limit = UINT64_MAX;
    if (!b->attempt && b->unpublished && is_due(b, crowded, &limit) && (rc = attempt_begin(b, limit, error))) return rc;
    if (!b->attempt || !b->attempt->builder) return DSDN_OK;
    if ((rc = attempt_build(b, error))) return rc;
    b->space->changed = true;
    return DSDN_OK;
}

/* What an attempt has appended is stored and paid for, even if it fails.  So it goes on if it can, and is otherwise repeated ever
 * more rarely.  A deletion of the bucket needs only the history. */
static void retry_later(struct bucket *b)
{
    const struct attempt *a = b->attempt;
    b->retry_ms = b->space->now_ms + BUILD_RETRY_MS;
    if (!a || !dsdn_zero32(a->root) || (a->unreadable && b->cleared <= a->serial)) return;
    if (a->appended > WASTED_BYTES && !a->unreadable) {
        b->retry_ms = b->space->now_ms + ((uint64_t)BUILD_RETRY_MS << b->wasted);
        if (b->wasted < BUILD_DOUBLINGS) b->wasted++;
    }
    attempt_end(b);
}

static void step_bucket(struct bucket *b, const struct remote_log *log, bool crowded)
{
    struct space *s = b->space;
    struct dsdn_error error;
    (void)owed_check(b, UINT64_MAX, NULL);
    bool has_packs = b->ours && packs_waiting_bytes(s->packs, &b->id);
    if ((!b->first && !b->leftovers.cnt && !has_packs) || s->now_ms < b->retry_ms) return;
    int rc = advance(b, log, crowded, &error);
    if (rc)
        b->waits = error;
    else if (!b->attempt || b->waits.code != DSDN_E_AGAIN)
        b->waits.code = DSDN_OK;
    if (rc && rc != DSDN_E_AGAIN) retry_later(b);
}

/* ---- submissions ---- */

struct proposal {
    struct remote_change changes[REMOTE_CHANGES_MAX];
    uint32_t cnt;
    bool early; /* more is about to be ready */
};

/* A pack may leave the spool long before the head moves.  An index that is lost by then can still be written again. */
static bool has_lost_index(const struct bucket *b)
{
    const struct bucket_remote *remote = b->space->options.remote;
    const struct pack_set *index = &b->attempt->index;
    struct remote_pack row;
    for (size_t i = 0; i < index->cnt; i++)
        if (packs_place(b->space->packs, &b->id, index->ids[i]) != PACKS_IN_SPOOL && remote->pack(remote->self, &b->id, index->ids[i], &row) && !row.live)
            return true;
    return false;
}

/* Packs outside the spool may need lookups in the map, so they are checked last. */
static bool are_mostly_stored(struct bucket *b, bool in_spool, bool *complete)
{
    struct packs *packs = b->space->packs;
    const struct pack_set *needs = &b->attempt->needs;
    for (size_t i = 0; i < needs->cnt; i++) {
        if ((packs_place(packs, &b->id, needs->ids[i]) == PACKS_IN_SPOOL) != in_spool) continue;
        int rc = bucket_pack_stored(b, needs->ids[i], &b->waits);
        *complete &= !rc;
        if (!rc || packs_mostly_stored(packs, &b->id, needs->ids[i])) continue;
        if (rc == DSDN_E_INCOMPLETE) attempt_end(b);
        return false;
    }
    return true;
}

/* The log gives a node that does not store its copy up to an hour, and may have no other node.  So the head does not wait long for a
 * minority of the copies.  Those packs stay in the spool, and BUCKET_LOG still waits for them. */
static bool is_stored(struct bucket *b)
{
    struct space *s = b->space;
    struct attempt *a = b->attempt;
    bool complete = true;
    if (has_lost_index(b) || !map_build_holds(b)) {
        attempt_end(b);
        return false;
    }
    if (!are_mostly_stored(b, true, &complete) || !are_mostly_stored(b, false, &complete)) return false;
    if (!complete && !a->overdue_ms) a->overdue_ms = s->now_ms + OVERDUE_MS;
    if (!complete && s->now_ms < a->overdue_ms) return false;
    for (size_t i = 0; !complete && i < a->needs.cnt; i++)
        if (packs_mostly_stored(s->packs, &b->id, a->needs.ids[i]) && owed_add(b, a->needs.ids[i], b->unpublished->header.serial, &b->waits))
            return false;
    b->waits.code = DSDN_OK;
    return true;
}

/* The head is checked in the state that the transaction is signed on, so no other writer's commit is ever overwritten. */
static void propose_head(struct bucket *b, struct proposal *p)
{
    if (!b->attempt || bucket_follow(b, NULL)) return;
    const struct attempt *a = b->attempt;
    if (!a || a->builder || a->serial > b->space->journal.durable || !is_stored(b)) return;
    struct remote_change *c = &p->changes[p->cnt++];
    *c = (struct remote_change){.action = REMOTE_MOVE, .bucket = b->id, .enc = a->commit.settings.enc};
    if (!a->commit.settings.deleted) c->tier = a->commit.settings.features.tier;
    memcpy(c->root, a->root, 32);
    for (struct transaction *t = b->unpublished; t && t->header.serial <= a->serial; t = t->next) t->lost = t->loses;
}

static bool is_proposed(const struct bucket *b, uint64_t volume, const struct remote_change *changes, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (changes[i].volume == volume) return true;
    return map_volume_presence(b, volume) != VOLUME_ABSENT;
}

static bool is_still_hashing(const struct bucket *b, const struct remote_change *changes, uint32_t cnt)
{
    const struct bucket_remote *remote = b->space->options.remote;
    const struct attempt *a = b->attempt;
    struct remote_pack pack;
    struct pack_place place;
    if (!a || b->space->now_ms - a->begun_ms >= GATHER_MS) return false;
    size_t ready = 0;
    for (size_t i = 0; i < a->needs.cnt; i++)
        ready += packs_place(b->space->packs, &b->id, a->needs.ids[i]) != PACKS_IN_SPOOL || remote->pack(remote->self, &b->id, a->needs.ids[i], &pack) ||
                 (packs_volume_place(b->space->packs, &b->id, a->needs.ids[i], &place) && is_proposed(b, place.volume, changes, cnt));
    for (uint32_t i = 0; i < cnt; i++) ready += pack_set_has(&a->needs, changes[i].pack);
    return a->builder || ready < a->needs.cnt;
}

static void propose_packs(struct bucket *b, struct proposal *p)
{
    struct remote_change *changes = p->changes + p->cnt;
    if (!b->ours || !b->known || b->leftovers.cnt) return;
    uint32_t cnt = packs_undeclared(b->space->packs, &b->id, changes, REMOTE_CHANGES_MAX - p->cnt);
    if (!b->settings.copies) { /* there is no such bucket any more, and no write for it */
        for (uint32_t i = 0; i < cnt; i++) packs_discard(b->space->packs, &b->id, changes[i].pack);
        return;
    }
    for (uint32_t i = 0; i < cnt; i++) {
        changes[i].copies = bucket_copies(&b->settings);
        changes[i].enc = b->settings.enc;
    }
    cnt += packs_undeclared_volumes(b->space->packs, &b->id, b->space->journal.durable, changes + cnt, REMOTE_CHANGES_MAX - p->cnt - cnt);
    p->cnt += cnt;
    p->early |= cnt && is_still_hashing(b, changes, cnt);
}

/* A transaction that the log rejects has cost a fee. */
static void back_off(struct space *s, bool costly)
{
    s->backoff_ms = !costly || !s->backoff_ms ? RETRY_MS : 2 * s->backoff_ms < BACKOFF_MAX_MS ? 2 * s->backoff_ms : BACKOFF_MAX_MS;
    s->submit_ms = s->now_ms + s->backoff_ms;
    s->changed = true;
}

static void submit(struct space *s, bool news)
{
    const struct bucket_remote *remote = s->options.remote;
    if (s->submitting) {
        int rc = remote->submitted(remote->self, &s->trouble);
        if (rc == DSDN_E_AGAIN) return;
        s->submitting = false;
        s->trouble.code = rc;
        s->submit_ms = 0;
        if (rc)
            back_off(s, true);
        else
            s->backoff_ms = 0;
    }
    if (s->now_ms < s->submit_ms && (s->backoff_ms || !news)) return;
    s->submit_ms = s->now_ms + LOOK_MS;

    struct proposal p = {.cnt = 0};
    struct packs_status packs;
    packs_status(s->packs, NULL, &packs);
    for (struct bucket *b = s->buckets; b && p.cnt < REMOTE_CHANGES_MAX; b = b->next) propose_head(b, &p);
    for (struct bucket *b = s->buckets; b && p.cnt < REMOTE_CHANGES_MAX && packs.undeclared_bytes; b = b->next) propose_packs(b, &p);
    if (p.early && p.cnt < REMOTE_CHANGES_MAX) return;
    p.cnt += merge_propose(s, p.changes + p.cnt, REMOTE_CHANGES_MAX - p.cnt);
    p.cnt += mirror_propose(s, p.changes + p.cnt, REMOTE_CHANGES_MAX - p.cnt);
    p.cnt += seal_propose(s, p.changes + p.cnt, REMOTE_CHANGES_MAX - p.cnt);
    p.cnt += upkeep_propose(s->rounds.current, p.changes + p.cnt, REMOTE_CHANGES_MAX - p.cnt);
    s->trouble.code = p.cnt ? remote->submit(remote->self, p.changes, p.cnt, &s->trouble) : DSDN_OK;
    s->submitting = p.cnt && !s->trouble.code;
    if (!p.cnt) s->backoff_ms = 0;
    if (s->trouble.code && s->trouble.code != DSDN_E_AGAIN) back_off(s, false);
}

/* Whether unsettled transactions have to give up their memory. */
static bool is_crowded(const struct space *s, const struct remote_log *log)
{
    return s->pending_memory > SPACE_PENDING_MAX / 2 && !remote_has_outage(log);
}

void space_publish(struct space *s, const struct remote_log *log)
{
    struct packs_status packs;
    if (!log->live) {
        if (!s->trouble.code) dsdn_fail(&s->trouble, DSDN_E_AGAIN, "the newest state of the log is not available");
        return;
    }
    packs_status(s->packs, NULL, &packs);
    if (s->starved) s->starved_ms = s->now_ms;
    if (s->starved && packs.spool_bytes >= s->options.spool_max) packs_make_room(s->packs, s->options.spool_max);
    s->starved = false;
    /* Settlement takes hours, so under pressure what is published is not kept for it.  If that is not enough, commits are due. */
    for (struct bucket *b = s->buckets; b && is_crowded(s, log); b = b->next)
        if (b->first != b->unpublished && !b->leftovers.cnt && !bucket_follow(b, NULL)) bucket_forget(b, log->sequence);
    for (struct bucket *b = s->buckets; b; b = b->next) step_bucket(b, log, is_crowded(s, log));
    submit(s, s->changed);
}
