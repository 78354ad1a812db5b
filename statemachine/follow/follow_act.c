/* follow_act.c: carrying out what the sequencer asks for. */
#include "statemachine/follow/follow_internal.h"

#include "statemachine/checkpoint.h"

#include <stdlib.h>

int dsdn_follow_room(void *array, size_t *cap, size_t cnt, size_t size, struct dsdn_error *error)
{
    void *have;
    if (cnt < *cap) return DSDN_OK;
    memcpy(&have, array, sizeof have);
    size_t more = *cap ? *cap * 2 : 16;
    void *grown = realloc(have, more * size);
    if (!grown) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu items of a follower", more);
    memcpy(array, &grown, sizeof grown);
    *cap = more;
    return DSDN_OK;
}

/* ---- events ---- */

/* Room for what one turn can say, before it is taken, so that nothing is done without being told. */
enum { EVENTS_OF_A_TURN = 4 };

static int event_room(struct dsdn_follow *f, struct dsdn_error *error)
{
    if (f->event_first && f->event_first == f->event_end) f->event_first = f->event_end = 0;
    return dsdn_follow_room(&f->events, &f->event_cap, f->event_end + EVENTS_OF_A_TURN, sizeof *f->events,
                            error);
}

static struct dsdn_follow_event *tell(struct dsdn_follow *f, enum dsdn_follow_event_kind kind,
                                      uint64_t sequence)
{
    struct dsdn_follow_event *e = &f->events[f->event_end++];
    *e = (struct dsdn_follow_event){.kind = kind, .sequence = sequence, .error = DSDN_ERROR_INIT};
    return e;
}

int dsdn_follow_alarm(struct dsdn_follow *f, const struct dsdn_error *what, struct dsdn_error *error)
{
    int rc = event_room(f, error);
    if (!rc) tell(f, DSDN_FOLLOW_ALARM, dsdn_head(dsdn_engine_state(f->engine))->sequence)->error = *what;
    return rc;
}

/* A copy, or nothing when there is no memory for it: the index has the bytes too. */
static struct dsdn_view copy_of(struct dsdn_view bytes)
{
    uint8_t *copy = bytes.len ? malloc(bytes.len) : NULL;
    if (!copy) return (struct dsdn_view){NULL, 0};
    memcpy(copy, bytes.bytes, bytes.len);
    return (struct dsdn_view){copy, bytes.len};
}

/* ---- the primary ---- */

const struct follow_header *dsdn_follow_header(const struct dsdn_follow *f, uint64_t height)
{
    return height >= f->headers_from && height - f->headers_from < f->header_cnt
               ? &f->headers[height - f->headers_from]
               : NULL;
}

/* ---- settled ---- */

/* Items below *first are gone.  The others are moved down only when they are the fewer, since that is asked for with every batch. */
static void compact(void *items, size_t *first, size_t *end, size_t size)
{
    if (*first <= *end - *first) return;
    *end -= *first;
    memmove(items, (uint8_t *)items + *first * size, *end * size);
    *first = 0;
}

/* index may be NULL. */
static void note_places(struct dsdn_follow *f, uint64_t sequence, const uint8_t hash[32], struct dsdn_index *index)
{
    for (; f->seen_first < f->seen_end && f->seen[f->seen_first].sequence <= sequence; f->seen_first++) {
        const struct follow_seen *seen = &f->seen[f->seen_first];
        if (index && dsdn_equal32(seen->hash, hash)) dsdn_index_put_reference(index, sequence, &seen->place, NULL);
    }
    if (index) dsdn_index_put_finality(index, sequence, DSDN_FINALITY_SETTLED, NULL);
}

/* Headers below the settled origin answer no question any more. */
static void forget_headers(struct dsdn_follow *f, uint64_t below)
{
    size_t gone = below > f->headers_from ? (size_t)(below - f->headers_from) : 0;
    if (gone > f->header_cnt) gone = f->header_cnt;
    if (gone < 1024 && gone * 2 < f->header_cnt) return; /* not worth moving the rest */
    f->header_cnt -= gone;
    f->headers_from += gone;
    if (gone) memmove(f->headers, f->headers + gone, f->header_cnt * sizeof *f->headers);
}

/* The sequencer settles by itself; what is kept about the batches below goes.  The index is derived: what it
 * cannot take is learned again when it is rebuilt. */
static void note_settled(struct dsdn_follow *f)
{
    struct dsdn_fork_root root;
    dsdn_sequencer_root(f->s, &root);
    if (root.next == f->root.next) return;
    struct dsdn_index *index = dsdn_store_index(f->store);
    for (uint64_t sequence = f->root.next; sequence < root.next; sequence++)
        note_places(f, sequence, f->applied[f->applied_first++].hash, f->primary ? index : NULL);
    compact(f->seen, &f->seen_first, &f->seen_end, sizeof *f->seen);
    if (f->primary) {
        struct dsdn_follow_event *e = tell(f, DSDN_FOLLOW_SETTLED, root.next);
        e->from = f->root.next;
        e->height = root.eff;
        f->settled_cursor = f->applied[f->applied_first - 1].cursor;
        dsdn_direct_queue_drop(&f->queue, &f->settled_cursor);
        if (follow_before(&f->queue_from, &f->settled_cursor)) f->queue_from = f->settled_cursor;
        forget_headers(f, root.origin_height);
    }
    compact(f->applied, &f->applied_first, &f->applied_end, sizeof *f->applied);
    f->root = root;
    dsdn_follow_eras_drop(f, root.next);
    dsdn_follow_checkpoints_prune(f);
}

/* ---- applying ---- */

/* Is the batch in the log already, as after a restart?  If so under whatever signature: that is no part of
 * it. */
static int append(struct dsdn_follow *f, const struct dsdn_action *a, const struct dsdn_prepared *p, bool *known,
                  struct dsdn_error *error)
{
    struct dsdn_store_info info;
    int rc = DSDN_OK;
    *known = false;
    dsdn_store_info(f->store, &info);
    if (a->sequence < info.next_sequence) {
        struct dsdn_record record;
        struct dsdn_error bad = DSDN_ERROR_INIT;
        if (a->sequence >= info.durable_next && (rc = dsdn_store_sync(f->store, error))) return rc;
        rc = dsdn_follow_read(f, a->sequence, &record, &bad);
        *known =
            !rc && record.len == a->bytes.len && memcmp(record.batch, a->bytes.bytes, DSDN_HEADER_LEN) == 0;
        if (*known) return f->grown_bytes += a->bytes.len, DSDN_OK;
        if (rc &&
            dsdn_error_exit(rc) != 4) { /* damaged bytes give way to good ones; other failures are told */
            if (error) *error = bad;
            return rc;
        }
        if ((rc = dsdn_store_cut(f->store, a->sequence, error))) return rc;
    }
    const size_t len = dsdn_follow_stored_len(f, &p->batch, a->certificate.len != 0);
    rc = dsdn_store_append_certified(f->store, a->certificate, a->bytes.bytes, len, a->sequence,
                                     a->hash, p->op_cnt, DSDN_RECORD_SIGNATURES_CHECKED, error);
    if (rc) return rc;
    f->grown_bytes += len; /* a body that a second copy has is no reason for a checkpoint */
    f->unsynced_batches++;
    f->unsynced_bytes += a->bytes.len;
    return DSDN_OK;
}

static void told_applied(struct dsdn_follow *f, const struct dsdn_action *a, const struct dsdn_prepared *p, bool known)
{
    struct dsdn_follow_event *e = tell(f, DSDN_FOLLOW_APPLIED, a->sequence);
    memcpy(e->hash, a->hash, 32);
    e->time_ms = p->batch.header.time_ms;
    e->origin = p->batch.header.origin;
    e->events = p->op_cnt;
    e->bundles = p->bundle_cnt;
    while (e->direct < p->bundle_cnt && p->bundles[e->direct].bundle.kind == DSDN_BUNDLE_DIRECT) e->direct++;
    e->len = a->bytes.len;
    e->provisional = a->provisional;
    e->known = known;
}

/* An audit lasts for a day's batches, so it cannot count their bytes since the last checkpoint.  It goes by their mean size. */
static bool outweighs_state(struct dsdn_follow *f, uint64_t next)
{
    struct dsdn_store_info log;
    uint64_t stride = f->options.checkpoint_every;
    dsdn_store_info(f->store, &log);
    const uint64_t mean = log.bytes / (log.next_sequence - log.first_sequence) + 1;
    while (stride < 2 * dsdn_checkpoint_least_bytes(f->engine) / mean) stride *= 2;
    return next % stride == 0;
}

/* Writing a checkpoint stops everything for as long as its size takes, and saves the replay of what the log
 * has grown by since the one before.  So the first is never dearer than the second, however large the state.
 */
bool dsdn_follow_affords_checkpoint(struct dsdn_follow *f, const struct dsdn_engine *e, bool declared)
{
    /* The first one is estimated once, so it is written even if the state grows faster than the log. */
    if (!f->checkpoint_bytes) f->checkpoint_bytes = dsdn_checkpoint_least_bytes(e);
    return (declared && f->options.attests) ||
           (f->checkpoint_bytes <= f->options.checkpoint_small || f->grown_bytes >= f->checkpoint_bytes);
}

static bool checkpoint_due(struct dsdn_follow *f, uint64_t next)
{
    uint64_t at = f->options.attested ? next - 1 : next;
    bool declared = f->options.attested && at % (uint64_t)DSDN_SETTING(dsdn_engine_state(f->engine), attest_every) == 0;
    if (f->options.scratch && !f->looked_back) return dsdn_follow_scratch_due(f);
    if (dsdn_follow_restart_due(f, next)) return true;
    if (!at || (!declared && at % f->options.checkpoint_every)) return false;
    if (f->guided && !f->options.short_lived) return outweighs_state(f, next);
    return dsdn_follow_affords_checkpoint(f, f->engine, declared);
}

/* The batch of an action, with all that workers would have done for it. */
static int prepare(struct dsdn_follow *f, const struct dsdn_action *a, struct dsdn_prepared **p, struct dsdn_error *error)
{
    *p = dsdn_follow_verified(f, a->bytes.bytes, a->hash);
    if (*p && *p == f->ready) return DSDN_OK;
    int rc = *p ? DSDN_OK : dsdn_follow_prepare(f, a->bytes.bytes, a->bytes.len, error);
    *p = &f->prepared;
    if (!rc && f->options.event_ids && !((*p)->checked & DSDN_CHECK_EVENT_IDS)) rc = dsdn_prepare_hashes(p, 1, DSDN_CHECK_EVENT_IDS, error);
    if (rc) return rc;
    dsdn_prepare_embedded(*p, (*p)->catalogue, 0, UINT32_MAX, f->keys);
    dsdn_prepare_hints(p, 1);
    return DSDN_OK;
}

static int apply(struct dsdn_follow *f, const struct dsdn_action *a, struct dsdn_error *error)
{
    struct dsdn_prepared *p;
    bool known;
    int rc = prepare(f, a, &p, error);
    if (!rc) rc = dsdn_follow_room(&f->applied, &f->applied_cap, f->applied_end, sizeof *f->applied, error);
    if (!rc) rc = dsdn_follow_era_room(f, error);
    if (!rc) rc = append(f, a, p, &known, error);
    if (!rc && f->owner) f->owner->pause(f->owner_self, a->bytes.len);
    if (!rc) rc = dsdn_engine_apply(f->engine, p, error);
    if (rc) return rc;
    struct follow_applied *done = &f->applied[f->applied_end++];
    memcpy(done->hash, a->hash, 32);
    done->cursor = p->batch.header.cursor;
    told_applied(f, a, p, known);
    if (f->options.applied) f->options.applied(f->options.self, f->engine, p);
    dsdn_direct_queue_release(&f->queue, &done->cursor);
    dsdn_follow_queue_moved(f);
    if (dsdn_follow_era(f, &f->fatal)) { /* nobody could say who may publish here */
        if (error) *error = f->fatal;
        return f->fatal.code;
    }
    struct dsdn_error failed = DSDN_ERROR_INIT;
    bool repeated = known && f->options.short_lived; /* an earlier command has been here */
    bool due = !repeated && checkpoint_due(f, a->sequence + 1);
    bool skips = due && dsdn_follow_may_skip(f);
    if (due && (skips ? dsdn_follow_skip(f, &failed) : dsdn_follow_checkpoint(f, &failed))) {
        dsdn_error_in(&failed, a->sequence); /* it costs time later, not the log: told, and gone on without */
        tell(f, DSDN_FOLLOW_ALARM, a->sequence)->error = failed;
    } else if (due && !skips && ((rc = dsdn_follow_retention_note(f, error)) || (rc = dsdn_follow_scratch_trim(f, error)))) {
        return rc;
    }
    bool sync = (f->unsynced_batches >= FOLLOW_SYNC_BATCHES && !f->behind.head) || f->unsynced_bytes >= FOLLOW_SYNC_BYTES;
    return sync && !f->options.scratch && !f->guided ? dsdn_follow_sync(f, error) : DSDN_OK;
}

/* Batches that the primary does not hold may be in no log any more once everybody has gone back, and the
 * branch that won may turn out invalid: so the sequencer gets what is undone before it is cut off, as many
 * batches as it holds. */
static int hand_back(struct dsdn_follow *f, uint64_t next, uint64_t end, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (; !rc && next < end; next++) {
        struct dsdn_record record;
        rc = dsdn_follow_read(f, next, &record, error);
        if (!rc) dsdn_sequencer_keep(f->s, record.batch, record.len);
    }
    return rc;
}

static int roll_back(struct dsdn_follow *f, const struct dsdn_action *a, struct dsdn_error *error)
{
    struct dsdn_engine *engine = NULL;
    uint64_t from = dsdn_head(dsdn_engine_state(f->engine))->sequence;
    if (a->sequence < f->restart_point) /* the headers that would judge a rival are not at hand */
        return dsdn_fail_at(error, DSDN_E_CHAIN, f->dir, DSDN_NO_OFFSET,
                            "batch %llu was saved as final, but another precedes it; delete the file `final` there to judge both again",
                            (unsigned long long)a->sequence);
    int rc = dsdn_store_sync(f->store, error);
    if (!rc) rc = dsdn_follow_state_at(f, a->sequence, &engine, NULL, error);
    if (rc) return rc;
    dsdn_engine_free(f->engine);
    f->engine = engine;
    dsdn_engine_free(f->scratch); /* it is found by its sequence alone, and may be of the branch that goes */
    f->scratch = NULL;
    f->applied_end = f->applied_first + (size_t)(a->sequence - f->root.next);
    f->rollbacks++;
    f->behind.has_rolled_back = true;
    dsdn_follow_queue_moved(f);
    dsdn_follow_eras_cut(f, a->sequence);
    dsdn_follow_checkpoints_cut(f, a->sequence);
    struct dsdn_follow_event *e = tell(f, DSDN_FOLLOW_ROLLED_BACK, a->sequence);
    e->from = from;
    memcpy(e->hash, a->hash, 32);
    rc = f->primary ? hand_back(f, a->sequence, from, error) : DSDN_OK;
    if (rc) return rc;
    return dsdn_store_cut(f->store, a->sequence,
                          error); /* if it fails, the next batch finds others in its place */
}

/* ---- the rest ---- */

static void told_evidence(struct dsdn_follow *f, const struct dsdn_action *a)
{
    struct dsdn_index *index = dsdn_store_index(f->store);
    struct dsdn_follow_event *e = tell(f, DSDN_FOLLOW_EVIDENCE, a->sequence);
    uint8_t pair[2 * DSDN_BATCH_FIXED_LEN];
    struct dsdn_view whole = a->bytes;
    memcpy(e->hash, a->hash, 32);
    e->evidence = a->evidence;
    e->bytes = copy_of(a->bytes);
    e->second = copy_of(a->second);
    for (uint32_t i = 0; a->evidence == DSDN_EVIDENCE_INVALID && i < FOLLOW_REFUSALS; i++)
        if (f->refusals[i].error.code && dsdn_equal32(f->refusals[i].hash, a->hash))
            e->error = f->refusals[i].error;
    if (!e->error.code)
        dsdn_fail(&e->error, a->code, "%s",
                  a->evidence == DSDN_EVIDENCE_CERTIFICATES ? "two quorum certificates exist for one sequence"
                  : a->evidence == DSDN_EVIDENCE_EQUIVOCATION
                      ? "one key signed two headers for one sequence"
                      : "the batch is not valid after its predecessor");
    dsdn_error_in(&e->error, a->sequence);
    if (a->second.len == DSDN_BATCH_FIXED_LEN && a->bytes.len == DSDN_BATCH_FIXED_LEN) {
        memcpy(pair, a->bytes.bytes, DSDN_BATCH_FIXED_LEN);
        memcpy(pair + DSDN_BATCH_FIXED_LEN, a->second.bytes, DSDN_BATCH_FIXED_LEN);
        whole = (struct dsdn_view){pair, sizeof pair};
    }
    if (index)
        dsdn_index_put_evidence(index, a->sequence, (uint8_t)a->evidence, whole.bytes, whole.len, NULL);
}

/* UPGRADE_REQUIRED and faults of this program halt it; the sequencer's other alarms are news. */
static void told_alarm(struct dsdn_follow *f, const struct dsdn_action *a)
{
    bool halts = a->code == DSDN_E_UPGRADE_REQUIRED || (f->fatal.code && a->code == f->fatal.code);
    struct dsdn_follow_event *e = tell(f, halts ? DSDN_FOLLOW_HALTED : DSDN_FOLLOW_ALARM, a->sequence);
    f->halted |= halts;
    if (f->fatal.code)
        e->error = f->fatal;
    else if (halts)
        e->error = f->halt;
    else if (a->code == DSDN_E_TOO_LARGE)
        dsdn_fail(&e->error, a->code,
                  "too many batches are not final yet; new ones must wait");
    else
        dsdn_fail(&e->error, a->code, "%s", dsdn_error_text(a->code));
    dsdn_error_in(&e->error, a->sequence);
}

static int carry_out(struct dsdn_follow *f, const struct dsdn_action *a, struct dsdn_error *error)
{
    switch (a->kind) {
    case DSDN_ACTION_APPLY: return apply(f, a, error);
    case DSDN_ACTION_ROLLBACK: return roll_back(f, a, error);
    case DSDN_ACTION_EVIDENCE: told_evidence(f, a); return DSDN_OK;
    case DSDN_ACTION_ALARM: told_alarm(f, a); return DSDN_OK;
    case DSDN_ACTION_WAIT: tell(f, DSDN_FOLLOW_WAITING, a->sequence)->height = a->height; return DSDN_OK;
    case DSDN_ACTION_RESCAN:
        if (f->primary && a->source == DSDN_SOURCE_PRIMARY) {
            uint64_t from = a->height > f->headers_from ? a->height : f->headers_from;
            if (from < f->want) f->want = from;
            if (from < f->again) f->again = from;
        } else {
            struct dsdn_follow_event *e = tell(f, DSDN_FOLLOW_RESCAN, 0);
            e->source = a->source;
            e->height = a->height;
        }
    }
    return DSDN_OK;
}

/* Once for each time that there is not room for all. */
static void tell_full(struct dsdn_follow *f)
{
    if (!f->full || f->told_full) return;
    struct dsdn_follow_event *e =
        tell(f, DSDN_FOLLOW_ALARM, dsdn_head(dsdn_engine_state(f->engine))->sequence);
    dsdn_fail(&e->error, DSDN_E_TOO_LARGE,
              "too many forced-inclusion transactions are pending; those from height %llu on will be read again after "
              "the next batch",
              (unsigned long long)f->queue_next);
    f->told_full = true;
}

int dsdn_follow_act(struct dsdn_follow *f, struct dsdn_error *error)
{
    struct dsdn_action action;
    for (;;) {
        int rc = f->fatal.code;
        if (rc && error) *error = f->fatal;
        if (!rc) rc = event_room(f, error);
        if (rc) return rc;
        bool more = dsdn_sequencer_next(f->s, &action);
        note_settled(f);
        if (!more) break;
        if ((rc = carry_out(f, &action, error))) return rc;
    }
    dsdn_follow_note_final(f);
    dsdn_engine_free(f->scratch);
    f->scratch = NULL;
    tell_full(f); /* the last turn left room for it */
    const struct dsdn_error *failure = f->fatal.code ? &f->fatal : &f->no_space;
    int rc = failure->code;
    if (rc && error) *error = *failure;
    f->no_space.code = 0;
    return rc;
}
