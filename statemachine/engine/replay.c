#include "statemachine/replay.h"

#include "log/hash.h"
#include "log/key_pool.h"
#include "statemachine/quorum.h"

#include <pthread.h>
#include <stdlib.h>

/* A ring of slots, oldest first.  A slot is FREE, BUSY (somebody reads, frames and hashes it), SIGNING (its
 * signatures, those inside payloads at least, are taken in portions by whoever is idle), or READY for the
 * engine.  One mutex guards states; the work is outside it.
 *
 * A catalogue's check can take a second for one event.  So a batch of a certified log is HELD before SIGNING until
 * the applying thread has verified its certificate. */
enum { SLOTS_MIN = 16, SLOTS_MAX = 64, PORTION = 128, KEYS = 1 << 14 };
enum slot_state { FREE, BUSY, HELD, SIGNING, READY };

struct slot {
    enum slot_state state;
    struct dsdn_buffer buffer;
    struct dsdn_record record;
    struct dsdn_prepared prepared;
    uint32_t sign_first;           /* the first signature to verify; fixed before portions are handed out */
    uint32_t portion_len;          /* signature numbers in one portion */
    uint32_t portions;             /* of its signatures */
    uint32_t sign_next, sign_left; /* next portion to hand out; portions not finished */
    bool tried, certified;         /* its certificate was tried ahead of its turn; it was good for `quorum_set` */
    uint32_t quorum_set;
    int rc;
    struct dsdn_error error;
};

struct ring {
    struct dsdn_engine *engine;
    struct dsdn_source *source;
    const struct dsdn_replay_options *options;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct dsdn_key_pool *keys;
    struct slot slots[SLOTS_MAX];
    uint32_t slot_cnt;
    uint64_t head, tail; /* slots [head, tail) are in use; slot of i is i % slot_cnt */
    bool reading;        /* one reader at a time: a source is sequential */
    bool ended;          /* the source is exhausted, failed, or its end sequence was read */
    bool stopping;
    uint32_t group; /* batches that one thread takes together */
};

struct worker {
    struct ring *ring;
    struct dsdn_key_cache *cache;
    pthread_t thread;
};

static struct slot *slot_at(struct ring *r, uint64_t i)
{
    return &r->slots[i % r->slot_cnt];
}

/* Says in which record a fault is.  Whoever saw only the batch may have counted from its start: that is no
 * place in the file, and bundle and event say it better. */
static void locate(struct dsdn_error *error, const struct dsdn_record *record)
{
    if (!error->file[0]) error->offset = DSDN_NO_OFFSET;
    dsdn_error_at(error, record->file, record->offset);
    dsdn_error_in(error, record->sequence);
}

/* Reads up to `want` records into the slots from `first` on; returns how many slots hold something (a record
 * or the source's error). */
static uint32_t read_group(struct ring *r, uint64_t first, uint32_t want, bool *ended)
{
    for (uint32_t i = 0; i < want; i++) {
        struct slot *s = slot_at(r, first + i);
        s->error = (struct dsdn_error)DSDN_ERROR_INIT;
        s->rc = dsdn_source_next(r->source, &s->buffer, &s->record, &s->error);
        if (s->rc == DSDN_E_AGAIN || (!s->rc && s->record.sequence >= r->options->end)) {
            *ended = true;
            return i;
        }
        if (s->rc) {
            *ended = true;
            return i + 1;
        }
    }
    return want;
}

static void check_group(struct ring *r, uint64_t first, uint32_t cnt)
{
    struct dsdn_prepared *good[DSDN_SHA256_LANES_MAX];
    uint32_t n = 0;
    const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(r->engine);
    for (uint32_t i = 0; i < cnt; i++) {
        struct slot *s = slot_at(r, first + i);
        if (s->rc) continue;
        s->rc = dsdn_record_check(&s->record, &s->error);
        if (!s->rc)
            s->rc = dsdn_prepare(&s->prepared, catalogue, dsdn_engine_seed(r->engine), s->record.batch,
                                 s->record.len, &s->error);
        if (!s->rc && s->prepared.batch.header.sequence != s->record.sequence)
            s->rc = dsdn_fail(&s->error, DSDN_E_CHAIN, "a record of sequence %llu holds batch %llu",
                              (unsigned long long)s->record.sequence,
                              (unsigned long long)s->prepared.batch.header.sequence);
        if (s->rc)
            locate(&s->error, &s->record);
        else if (s->record.sequence >= r->options->checked_below)
            good[n++] = &s->prepared;
    }
    if (!r->options->checks || !n) return;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!dsdn_prepare_hashes(good, n, r->options->checks, &error)) return;
    for (uint32_t i = 0; i < cnt; i++) { /* rare: find out which one, by itself */
        struct slot *s = slot_at(r, first + i);
        struct dsdn_prepared *one = &s->prepared;
        if (s->rc || s->record.sequence < r->options->checked_below) continue;
        memset(one->event_id_sum, 0, 32);
        s->rc = dsdn_prepare_hashes(&one, 1, r->options->checks, &s->error);
        if (s->rc) locate(&s->error, &s->record);
    }
}

static bool wants_signatures(const struct ring *r, const struct slot *s)
{
    if (s->rc || !(r->options->checks & DSDN_CHECK_SIGNATURES)) return false;
    return !(r->options->trust_checked && s->record.flags & DSDN_RECORD_SIGNATURES_CHECKED);
}

/* One batch has too few new authors to fill the vectors that check keys, so those of a group are checked together. */
static void check_authors(struct ring *r, uint64_t first, uint32_t cnt)
{
    struct dsdn_signature items[256];
    size_t n = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        const struct slot *s = slot_at(r, first + i);
        if (s->record.sequence < r->options->checked_below) continue;
        if (!wants_signatures(r, s) || s->prepared.signed_cnt > 2 * PORTION) continue; /* several threads share that one */
        for (uint32_t k = 0; k < s->prepared.bundle_cnt; k++) {
            const struct dsdn_bundle *b = &s->prepared.bundles[k].bundle;
            if (b->kind != DSDN_BUNDLE_AUTHORITY) items[n++].public_key = b->author;
            if (n < sizeof items / sizeof *items) continue;
            dsdn_key_pool_add(r->keys, items, n);
            n = 0;
        }
    }
    if (n) dsdn_key_pool_add(r->keys, items, n);
}

/* Which of a slot's signatures (see dsdn_prepare_verify) are verified: without a check of signatures only
 * those inside payloads, which reducers need.  A takeover batch (publisher zero) carries a certificate
 * instead of its own, which the engine judges. */
static uint32_t first_signature(const struct ring *r, const struct slot *s)
{
    if (!wants_signatures(r, s) || s->record.sequence < r->options->checked_below) return 1 + s->prepared.bundle_cnt;
    return dsdn_zero32(s->prepared.batch.header.publisher) ? 1 : 0;
}

/* A catalogue's check costs about a signature for each event, so a portion then has about PORTION events. */
static uint32_t portion_len(const struct ring *r, const struct slot *s)
{
    const struct dsdn_prepared *p = &s->prepared;
    if (!wants_signatures(r, s) || !p->catalogue->check || !p->op_cnt) return PORTION;
    return (uint32_t)(((uint64_t)PORTION * p->bundle_cnt + p->op_cnt - 1) / p->op_cnt);
}

static uint32_t portions(const struct slot *s)
{
    if (s->rc) return 0;
    return (dsdn_prepared_signatures(&s->prepared) - s->sign_first + s->portion_len - 1) / s->portion_len;
}

static int verify_portion(const struct ring *r, struct slot *s, uint32_t portion,
                          struct dsdn_key_cache *cache, struct dsdn_error *error)
{
    uint32_t from = s->sign_first + portion * s->portion_len;
    int rc = dsdn_prepare_verify(&s->prepared, dsdn_engine_catalogue(r->engine), from, from + s->portion_len, cache,
                                 error);
    if (rc) locate(error, &s->record);
    return rc;
}

static bool awaits_certificate(const struct ring *r, const struct slot *s)
{
    return s->prepared.catalogue->certified && wants_signatures(r, s) && (s->record.certificate.len || !r->options->uncertified);
}

/* Does one piece of work if there is any; called and returns with the mutex held. */
static bool work(struct ring *r, struct dsdn_key_cache *cache)
{
    for (uint64_t i = r->head; i < r->tail; i++) {
        struct slot *s = slot_at(r, i);
        if (s->state != SIGNING || s->sign_next >= s->portions) continue;
        uint32_t portion = s->sign_next++;
        struct dsdn_error error = DSDN_ERROR_INIT;
        pthread_mutex_unlock(&r->mutex);
        int rc = verify_portion(r, s, portion, cache, &error);
        pthread_mutex_lock(&r->mutex);
        /* Of several bad bundles the first is reported, whoever finds it when. */
        if (rc && (!s->rc || error.bundle + 1 < s->error.bundle + 1)) {
            s->rc = rc;
            s->error = error;
        }
        if (--s->sign_left == 0) {
            s->state = READY;
            pthread_cond_broadcast(&r->changed);
        }
        return true;
    }
    if (r->reading || r->ended || r->stopping || r->tail - r->head >= r->slot_cnt) return false;
    uint64_t first = r->tail;
    uint32_t want = r->slot_cnt - (uint32_t)(r->tail - r->head);
    if (want > r->group)
        want = r->group;
    else if (want < r->group && r->tail != r->head)
        return false; /* wait for a whole group */
    for (uint32_t i = 0; i < want; i++) slot_at(r, first + i)->state = BUSY;
    r->reading = true;
    pthread_mutex_unlock(&r->mutex);
    bool ended = false;
    uint32_t cnt = read_group(r, first, want, &ended);
    pthread_mutex_lock(&r->mutex);
    r->reading = false;
    r->ended |= ended;
    r->tail = first + cnt;
    for (uint32_t i = cnt; i < want; i++) slot_at(r, first + i)->state = FREE;
    pthread_cond_broadcast(&r->changed);
    pthread_mutex_unlock(&r->mutex);
    check_group(r, first, cnt);
    check_authors(r, first, cnt);
    pthread_mutex_lock(&r->mutex);
    for (uint32_t i = 0; i < cnt; i++) {
        struct slot *s = slot_at(r, first + i);
        s->sign_next = 0;
        s->sign_first = first_signature(r, s);
        s->portion_len = portion_len(r, s);
        s->portions = s->sign_left = portions(s);
        s->tried = s->certified = false;
        s->state = !s->portions ? READY : awaits_certificate(r, s) ? HELD : SIGNING;
    }
    pthread_cond_broadcast(&r->changed);
    return true;
}

static void *work_all(void *argument)
{
    struct worker *w = argument;
    struct ring *r = w->ring;
    pthread_mutex_lock(&r->mutex);
    while (!r->stopping)
        if (!work(r, w->cache)) pthread_cond_wait(&r->changed, &r->mutex);
    pthread_mutex_unlock(&r->mutex);
    return NULL;
}

/* ---- the applying thread ---- */

/* The quorum's word for a takeover batch, which is valid otherwise. */
static int judge_certificate(const struct ring *r, const struct slot *s, struct dsdn_error *error)
{
    const struct dsdn_replay_options *o = r->options;
    struct dsdn_view rest = s->record.certificate;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = DSDN_E_INCOMPLETE;
    if (!rest.len && o->uncertified) return o->uncertified(o->self, s->record.sequence, error);
    if (!rest.len)
        dsdn_fail(&why, rc, "the source does not have the quorum certificate of this %sbatch",
                  s->prepared.catalogue->certified ? "" : "failover ");
    while (rc && rest.len) { /* one is enough: anybody may have posted others */
        struct dsdn_certificate certificate;
        rc = dsdn_certificate_decode(rest.bytes, rest.len, &certificate, &why);
        if (rc) break;
        rc = dsdn_engine_judge(r->engine, &s->prepared, &certificate, &why);
        rest = (struct dsdn_view){rest.bytes + certificate.len, rest.len - certificate.len};
    }
    if (!rc) return DSDN_OK;
    dsdn_error_in(&why, s->record.sequence);
    if (error) *error = why;
    return rc;
}

static int judge(const struct ring *r, const struct slot *s, struct dsdn_error *error)
{
    int rc = dsdn_engine_judge(r->engine, &s->prepared, &dsdn_certificate_verified, error);
    bool verified = s->certified && s->quorum_set == dsdn_head(dsdn_engine_state(r->engine))->quorum_set;
    if (!rc && !verified && dsdn_zero32(s->prepared.batch.header.publisher) && wants_signatures(r, s))
        rc = judge_certificate(r, s, error);
    return rc ? (dsdn_error_at(error, s->record.file, s->record.offset), rc) : DSDN_OK;
}

static bool is_past_end(const struct ring *r, const struct slot *s)
{
    return r->options->end_time_ms && s->prepared.batch.header.time_ms > r->options->end_time_ms;
}

static bool signed_by_current_quorum(const struct ring *r, const struct slot *s, struct dsdn_key_cache *cache)
{
    const struct dsdn_state *state = dsdn_engine_state(r->engine);
    const struct dsdn_sys_row_head *head = dsdn_head(state);
    struct dsdn_certificate certificate;
    uint8_t members[DSDN_QUORUM_MEMBER_MAX * 32];
    uint32_t cnt = dsdn_quorum_members(state, members, DSDN_QUORUM_MEMBER_MAX);
    return s->record.certificate.len &&
           !dsdn_certificate_decode(s->record.certificate.bytes, s->record.certificate.len, &certificate, NULL) &&
           certificate.set_id == head->quorum_set &&
           !dsdn_certificate_verify(&certificate, members, cnt, head->quorum_pct, head->genesis, s->record.sequence,
                                    s->prepared.batch.hash, cache, NULL);
}

/* Takes up the oldest HELD slot, if it can; called and returns with the mutex held.  A batch that the current quorum has not
 * signed, such as the first of the next one, is judged when its turn comes. */
static bool release_held(struct ring *r, struct dsdn_key_cache *cache)
{
    if (!dsdn_engine_catalogue(r->engine)->certified) return false;
    uint64_t i = r->head;
    while (i < r->tail && slot_at(r, i)->state != HELD) i++;
    struct slot *s = slot_at(r, i);
    bool its_turn = i == r->head;
    if (i == r->tail || (s->tried && !its_turn)) return false;
    pthread_mutex_unlock(&r->mutex);
    if (!its_turn) s->certified = signed_by_current_quorum(r, s, cache);
    else if (!is_past_end(r, s)) s->certified = !(s->rc = judge(r, s, &s->error));
    s->quorum_set = dsdn_head(dsdn_engine_state(r->engine))->quorum_set;
    s->tried = true;
    pthread_mutex_lock(&r->mutex);
    s->state = s->certified ? SIGNING : its_turn ? READY : HELD;
    pthread_cond_broadcast(&r->changed);
    return true;
}

static int apply_slot(struct ring *r, struct slot *s, struct dsdn_replay_result *result, bool *done,
                      struct dsdn_error *error)
{
    const struct dsdn_replay_options *o = r->options;
    int rc = s->rc;
    /* One record past the end is read.  Damage there does not concern this replay. */
    if (rc && result->next >= o->end && dsdn_error_exit(rc) == 4) {
        *done = true;
        return DSDN_OK;
    }
    if (rc) {
        if (error) *error = s->error;
        return rc;
    }
    const struct dsdn_header *h = &s->prepared.batch.header;
    if (is_past_end(r, s)) {
        *done = true;
        return DSDN_OK;
    }
    rc = judge(r, s, error);
    if (!rc) rc = dsdn_engine_apply(r->engine, &s->prepared, error);
    if (rc) return rc;
    result->next = h->sequence + 1;
    result->batches++;
    result->events += s->prepared.op_cnt;
    result->bytes += s->record.len;
    if (wants_signatures(r, s)) result->signatures += 1u + s->prepared.signed_cnt;
    for (int i = 0; i < 32; i++) result->event_id_sum[i] ^= s->prepared.event_id_sum[i];
    if (o->applied) rc = o->applied(o->self, r->engine, &s->prepared, &s->record, error);
    if (!rc && o->root_every && (h->sequence + 1) % o->root_every == 0) {
        struct dsdn_roots roots;
        rc = dsdn_engine_root(r->engine, o->jobs > 1 ? 2 : 1, &roots, error);
        if (!rc && o->rooted) rc = o->rooted(o->self, h->sequence, &roots, error);
    }
    if (!rc && o->interrupted && __atomic_load_n(o->interrupted, __ATOMIC_RELAXED))
        rc =
            dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped after batch %llu", (unsigned long long)h->sequence);
    return rc;
}

static int apply_all(struct ring *r, struct dsdn_key_cache *cache, struct dsdn_replay_result *result,
                     struct dsdn_error *error)
{
    int rc = DSDN_OK;
    bool done = false;
    pthread_mutex_lock(&r->mutex);
    while (!rc && !done) {
        if (release_held(r, cache)) continue;
        struct slot *s = slot_at(r, r->head);
        if (r->head < r->tail && s->state == READY) {
            pthread_mutex_unlock(&r->mutex);
            rc = apply_slot(r, s, result, &done, error);
            pthread_mutex_lock(&r->mutex);
            s->state = FREE;
            r->head++;
            if (r->head == r->tail || (r->tail - r->head) % r->group == 0)
                pthread_cond_broadcast(&r->changed);
        } else if (r->head == r->tail && r->ended && !r->reading) {
            break;
        } else if (!work(r, cache)) {
            pthread_cond_wait(&r->changed, &r->mutex);
        }
    }
    r->stopping = true;
    pthread_cond_broadcast(&r->changed);
    pthread_mutex_unlock(&r->mutex);
    return rc;
}

int dsdn_replay(struct dsdn_engine *e, struct dsdn_source *source, const struct dsdn_replay_options *options,
                struct dsdn_replay_result *result, struct dsdn_error *error)
{
    struct ring *r = calloc(1, sizeof *r);
    unsigned jobs = options->jobs < 1 ? 1 : options->jobs > 64 ? 64 : options->jobs;
    struct worker *workers = calloc(jobs, sizeof *workers);
    *result = (struct dsdn_replay_result){.first = dsdn_head(dsdn_engine_state(e))->sequence};
    result->next = result->first;
    if (!r || !workers) {
        free(r);
        free(workers);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to start a replay");
    }
    int rc = options->root_every ? dsdn_engine_track(e, error) : DSDN_OK;
    r->engine = e;
    r->source = source;
    r->options = options;
    r->group = options->checks && dsdn_sha256_lanes() > 2 ? (uint32_t)dsdn_sha256_lanes() : 2; /* a body for each lane */
    r->slot_cnt = r->group * (jobs + 2);
    r->slot_cnt = r->slot_cnt < SLOTS_MIN ? SLOTS_MIN : r->slot_cnt > SLOTS_MAX ? SLOTS_MAX : r->slot_cnt;
    r->keys = dsdn_key_pool_new(KEYS);
    pthread_mutex_init(&r->mutex, NULL);
    pthread_cond_init(&r->changed, NULL);
    unsigned started = 0;
    for (unsigned i = 0; !rc && i < jobs; i++) {
        workers[i].ring = r;
        workers[i].cache = dsdn_key_cache_new(KEYS);
        if (!workers[i].cache || !r->keys)
            rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a cache of checked keys");
        else
            dsdn_key_cache_share(workers[i].cache, r->keys);
        /* Worker 0 is the calling thread.  A thread that cannot be had costs speed, nothing else. */
        if (!rc && i && pthread_create(&workers[i].thread, NULL, work_all, &workers[i]) == 0)
            started = i;
        else if (i)
            break;
    }
    if (!rc) rc = apply_all(r, workers[0].cache, result, error);
    pthread_mutex_lock(&r->mutex);
    r->stopping = true;
    pthread_cond_broadcast(&r->changed);
    pthread_mutex_unlock(&r->mutex);
    for (unsigned i = 1; i <= started; i++) pthread_join(workers[i].thread, NULL);
    for (unsigned i = 0; i < jobs; i++) dsdn_key_cache_free(workers[i].cache);
    dsdn_key_pool_free(r->keys);
    for (uint32_t i = 0; i < r->slot_cnt; i++) {
        dsdn_buffer_free(&r->slots[i].buffer);
        dsdn_prepared_free(&r->slots[i].prepared);
    }
    pthread_cond_destroy(&r->changed);
    pthread_mutex_destroy(&r->mutex);
    free(workers);
    free(r);
    return rc;
}
