#include "statemachine/replay.h"

#include "log/archive/in_place.h"
#include "statemachine/batch_group.h"
#include "statemachine/quorum.h"

#include <stdlib.h>

/* A ring of groups.  Workers read them in order, one at a time, and prepare them side by side.  The calling thread applies the oldest
 * group and hands it back to be read again.
 *
 * A catalogue's check can take a second for one event.  So a batch of a certified log is held until the applying thread has verified its
 * certificate. */
struct stage {
    struct dsdn_task read;
    struct ring *ring;
    uint64_t needed_from; /* the batches below were applied when it was started */
    bool last; /* the source is exhausted, failed, or its end sequence was read */
    struct {
        bool certified; /* its certificate was good for `quorum_set`, ahead of its turn */
        uint32_t quorum_set;
    } ahead[DSDN_BATCH_GROUP_MAX];
    struct dsdn_batch_group group;
};

struct ring {
    struct dsdn_engine *engine;
    struct dsdn_source *source;
    const struct dsdn_replay_options *options;
    struct dsdn_workers *workers;
    uint32_t checks; /* DSDN_CHECK_* that are made */
    uint64_t end;    /* UINT64_MAX: none */
    bool ended; /* belongs to the reading task */
    uint64_t head;             /* the stage that is being applied; stage i is at i % stage_cnt */
    uint64_t tried_stage;      /* certificates were tried ahead of their turn up to this stage ... */
    uint32_t tried_slot;       /* ... and this slot of it */
    unsigned stage_cnt;
    struct stage stages[];
};

static struct stage *stage_at(struct ring *r, uint64_t i)
{
    return &r->stages[i % r->stage_cnt];
}

static void read_stage(struct dsdn_task *task, struct dsdn_key_cache *cache)
{
    struct stage *stage = (struct stage *)task;
    struct ring *r = stage->ring;
    const struct dsdn_replay_options *o = r->options;
    struct dsdn_batch_group *g = &stage->group;
    (void)cache;
    for (bool full = false; !full && !r->ended;) {
        struct dsdn_batch_slot *s = dsdn_batch_group_slot(g);
        s->rc = dsdn_source_next_in_place(r->source, stage->needed_from, &s->buffer, &s->record, &s->error);
        r->ended = s->rc || s->record.sequence >= r->end;
        if (r->ended && (!s->rc || s->rc == DSDN_E_AGAIN)) break;
        s->hashes = s->record.sequence >= o->checked_below;
        s->signatures = r->checks & DSDN_CHECK_SIGNATURES && !(o->trust_checked && s->record.flags & DSDN_RECORD_SIGNATURES_CHECKED);
        s->held = g->catalogue->certified && s->signatures && (s->record.certificate.len || !o->uncertified);
        stage->ahead[g->cnt].certified = false;
        full = dsdn_batch_group_add(g);
    }
    stage->last = r->ended;
    if (g->cnt) dsdn_batch_group_start(g);
}

/* ---- the applying thread ---- */

/* The quorum's word for a takeover batch, which is valid otherwise. */
static int judge_certificate(const struct ring *r, const struct dsdn_batch_slot *s, struct dsdn_error *error)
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

static int judge(const struct ring *r, const struct stage *stage, uint32_t at, struct dsdn_error *error)
{
    const struct dsdn_batch_slot *s = &stage->group.slots[at];
    int rc = dsdn_engine_judge(r->engine, &s->prepared, &dsdn_certificate_verified, error);
    bool verified = stage->ahead[at].certified && stage->ahead[at].quorum_set == dsdn_head(dsdn_engine_state(r->engine))->quorum_set;
    if (!rc && !verified && dsdn_zero32(s->prepared.batch.header.publisher) && s->signatures) rc = judge_certificate(r, s, error);
    return rc ? (dsdn_error_at(error, s->record.file, s->record.offset), rc) : DSDN_OK;
}

static bool is_past_end(const struct ring *r, const struct dsdn_batch_slot *s)
{
    return r->options->end_time_ms && s->prepared.batch.header.time_ms > r->options->end_time_ms;
}

static bool signed_by_current_quorum(const struct ring *r, const struct dsdn_batch_slot *s)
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
                                    s->prepared.batch.hash, dsdn_workers_cache(r->workers), NULL);
}

static void release(struct ring *r, struct stage *stage, uint32_t at)
{
    stage->ahead[at].certified = true;
    stage->ahead[at].quorum_set = dsdn_head(dsdn_engine_state(r->engine))->quorum_set;
    dsdn_batch_group_release(&stage->group, &stage->group.slots[at]);
}

static bool is_prepared(struct ring *r, const struct stage *stage)
{
    return dsdn_workers_done(r->workers, &stage->read) && dsdn_workers_done(r->workers, &stage->group.task);
}

/* Releases the batch whose turn it is, and later ones that are prepared and signed by the current quorum.  A batch that this quorum has
 * not signed, such as the first of the next one, stops that until its turn comes. */
static void release_held(struct ring *r, uint32_t at)
{
    struct stage *stage = stage_at(r, r->head);
    struct dsdn_batch_slot *s = &stage->group.slots[at];
    if (!s->rc && s->held && (is_past_end(r, s) || (s->rc = judge(r, stage, at, &s->error)))) return;
    if (!s->rc && s->held) release(r, stage, at);
    if (r->tried_stage > r->head || (r->tried_stage == r->head && r->tried_slot > at + 1)) {
        stage = stage_at(r, r->tried_stage);
        if (r->tried_slot && stage->group.slots[r->tried_slot - 1].held) return;
    } else {
        r->tried_stage = r->head;
        r->tried_slot = at + 1;
    }
    for (; r->tried_stage < r->head + r->stage_cnt; r->tried_stage++, r->tried_slot = 0) {
        stage = stage_at(r, r->tried_stage);
        if (!is_prepared(r, stage)) return;
        while (r->tried_slot < stage->group.cnt) {
            s = &stage->group.slots[r->tried_slot++];
            if (!s->held) continue;
            if (s->rc || !signed_by_current_quorum(r, s)) return;
            release(r, stage, r->tried_slot - 1);
        }
        if (stage->last) return;
    }
}

static int apply_slot(struct ring *r, uint32_t at, struct dsdn_replay_result *result, bool *done, struct dsdn_error *error)
{
    const struct dsdn_replay_options *o = r->options;
    struct stage *stage = stage_at(r, r->head);
    struct dsdn_batch_slot *s = &stage->group.slots[at];
    if (stage->group.catalogue->certified) release_held(r, at);
    int rc = dsdn_batch_group_finish(&stage->group, s);
    /* One record past the end is read.  Damage there does not concern this replay. */
    if (rc && result->next >= r->end && dsdn_error_exit(rc) == 4) {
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
    rc = judge(r, stage, at, error);
    if (!rc) rc = dsdn_engine_apply(r->engine, &s->prepared, error);
    if (rc) return rc;
    result->next = h->sequence + 1;
    result->batches++;
    result->events += s->prepared.op_cnt;
    result->bytes += s->record.len;
    if (s->signatures) result->signatures += 1u + s->prepared.signed_cnt;
    for (int i = 0; i < 32; i++) result->event_id_sum[i] ^= s->prepared.event_id_sum[i];
    if (o->applied) rc = o->applied(o->self, r->engine, &s->prepared, &s->record, error);
    if (!rc && o->root_every && (h->sequence + 1) % o->root_every == 0) {
        struct dsdn_roots roots;
        rc = dsdn_engine_root(r->engine, dsdn_workers_jobs(r->workers), &roots, error);
        if (!rc && o->rooted) rc = o->rooted(o->self, h->sequence, &roots, error);
    }
    if (!rc && o->interrupted && __atomic_load_n(o->interrupted, __ATOMIC_RELAXED))
        rc =
            dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped after batch %llu", (unsigned long long)h->sequence);
    return rc;
}

static void start_stage(struct ring *r, struct stage *stage)
{
    dsdn_approvers_read(&stage->group.approvers, dsdn_engine_state(r->engine));
    dsdn_workers_add(r->workers, &stage->read);
}

static int apply_all(struct ring *r, struct dsdn_replay_result *result, struct dsdn_error *error)
{
    for (unsigned i = 0; i < r->stage_cnt; i++) start_stage(r, &r->stages[i]);
    for (bool done = false;; r->head++) {
        struct stage *stage = stage_at(r, r->head);
        dsdn_workers_wait(r->workers, &stage->read);
        dsdn_batch_group_wait(&stage->group);
        for (uint32_t i = 0; i < stage->group.cnt; i++) {
            int rc = apply_slot(r, i, result, &done, error);
            if (rc || done) return rc;
        }
        if (stage->last) return DSDN_OK;
        stage->needed_from = result->next;
        dsdn_batch_group_clear(&stage->group);
        start_stage(r, stage);
    }
}

static void ring_free(struct ring *r)
{
    for (unsigned i = r->stage_cnt; i-- > 0;) dsdn_workers_cancel(r->workers, &stage_at(r, r->head + i)->read);
    for (unsigned i = r->stage_cnt; i-- > 0;) dsdn_batch_group_free(&stage_at(r, r->head + i)->group);
    dsdn_source_release(r->source);
    free(r);
}

int dsdn_replay(struct dsdn_engine *e, struct dsdn_source *source, const struct dsdn_replay_options *options,
                struct dsdn_replay_result *result, struct dsdn_error *error)
{
    struct dsdn_workers *workers = dsdn_workers_new(options->jobs);
    unsigned stage_cnt = workers ? dsdn_batch_groups_for(workers) : 0;
    struct ring *r = workers ? calloc(1, sizeof *r + stage_cnt * sizeof *r->stages) : NULL;
    *result = (struct dsdn_replay_result){.first = dsdn_head(dsdn_engine_state(e))->sequence};
    result->next = result->first;
    if (!r) {
        dsdn_workers_free(workers);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to start a replay");
    }
    *r = (struct ring){.engine = e, .source = source, .options = options, .workers = workers, .stage_cnt = stage_cnt};
    r->checks = (options->checks | ~options->skip) & DSDN_CHECK_ALL;
    r->end = options->end || options->has_end ? options->end : UINT64_MAX;
    for (struct stage *stage = r->stages; stage < r->stages + stage_cnt; stage++) {
        stage->read = (struct dsdn_task){.run = read_stage, .serial = true};
        stage->ring = r;
        dsdn_batch_group_init(&stage->group, workers, dsdn_engine_catalogue(e), dsdn_engine_seed(e), r->checks);
    }
    int rc = options->root_every ? dsdn_engine_track(e, error) : DSDN_OK;
    if (!rc) rc = apply_all(r, result, error);
    ring_free(r);
    dsdn_workers_free(workers);
    return rc;
}
