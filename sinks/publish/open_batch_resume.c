/* open_batch_resume.c: goes on from the journal after a restart or a takeover (open_batch.h). */
#include "sinks/publish/open_batch_private.h"

#include "sinks/publish/pool_ledger.h"
#include "statemachine/engine/pause.h"
#include "statemachine/nonces.h"

#include <inttypes.h>

static const struct dsdn_sys_row_head *head_of(const struct dsdn_publisher *p)
{
    return dsdn_head(dsdn_engine_state(p->ahead));
}

static uint64_t last_record(const struct dsdn_journal_batch *batch)
{
    return batch->records[batch->cnt - 1].number;
}

static bool is_opened_by_own_key(const struct dsdn_publisher *p, const struct dsdn_journal_batch *batch)
{
    struct dsdn_header header;
    const struct dsdn_batch_record *first = batch->records;
    return first->kind == DSDN_BATCH_OPEN &&
           !dsdn_header_decode(first->head.bytes, first->head.len, &header, NULL) &&
           dsdn_equal32(header.publisher, p->options.key->public_key);
}

/* ---- what the journal claims ---- */

/* Another key's origin far beyond the newest block would make this one wait for ever. */
static bool can_count(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                      const struct dsdn_header *h)
{
    const uint64_t lag = publisher_lag(p->ahead);
    return view->newest.height <= publisher_last_countable(h->origin.height, lag) &&
           (dsdn_equal32(h->publisher, p->options.key->public_key) ||
            h->origin.height <= publisher_last_countable(view->head_height, lag));
}

enum claim {
    CLAIM_NONE,
    CLAIM_UNREAD, /* the journal knows of a height or a batch that the follower has yet to read */
    CLAIM_BATCH
};

/* A journal lacks a batch before its own, or the end of one, only if that one was on Celestia already. */
static bool has_later_batch(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    struct dsdn_journal_batch later;
    return dsdn_batch_journal_find_from(p->open->options.journal, head_of(p)->sequence + 1, &later) &&
           can_count(p, view, &later.header);
}

static enum claim claim_of(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                           struct dsdn_journal_batch *batch)
{
    if (!dsdn_batch_journal_find(p->open->options.journal, head_of(p)->sequence, batch))
        return has_later_batch(p, view) ? CLAIM_UNREAD : CLAIM_NONE;
    if (!batch->is_closed && has_later_batch(p, view)) return CLAIM_UNREAD;
    if (!dsdn_equal32(batch->header.prev, head_of(p)->batch_hash) || !can_count(p, view, &batch->header) ||
        last_record(batch) == p->open->refused)
        return CLAIM_NONE;
    return batch->header.origin.height > view->newest.height ? CLAIM_UNREAD : CLAIM_BATCH;
}

bool open_batch_is_free(const struct dsdn_publisher *p, const struct dsdn_publisher_view *view)
{
    struct dsdn_journal_batch batch;
    return !p->has_more_signed && claim_of(p, view, &batch) == CLAIM_NONE;
}

/* A follower that is behind may take an expired batch for one that can still count. */
bool open_batch_outdates(const struct dsdn_publisher *p, const struct dsdn_signed *lock)
{
    struct dsdn_journal_batch batch;
    return dsdn_batch_journal_find(p->open->options.journal, lock->header.sequence, &batch) &&
           is_opened_by_own_key(p, &batch) && batch.header.origin.height > lock->header.origin.height;
}

/* ---- the pool ---- */

static void offer_missing(struct dsdn_pool *pool, const struct dsdn_publisher_view *view,
                          struct dsdn_view bundles)
{
    const uint8_t *at = bundles.bytes, *end = at + bundles.len;
    struct dsdn_bundle b;
    struct dsdn_view kept;
    for (const uint8_t *start = at; at < end && !dsdn_bundle_next(bundles.bytes, &at, end, &b, NULL);
         start = at) {
        uint8_t id[32];
        size_t used;
        if (b.kind == DSDN_BUNDLE_POOL && !dsdn_pool_find(pool, b.author, b.nonce, view->now_ms, &kept) &&
            !dsdn_nonce_is_spent(dsdn_nonces_of(dsdn_engine_state(view->engine), b.author), b.nonce))
            (void)dsdn_pool_offer(pool, view->engine, view->now_ms, start, (size_t)(at - start), &used, id,
                                  NULL);
    }
}

/* They are needed if their batch can no longer count, and its records are then about to be replaced. */
int open_batch_refill_pool(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                           struct dsdn_error *error)
{
    const struct dsdn_batch_journal *journal = p->open->options.journal;
    struct dsdn_journal_batch batch;
    if (p->open->has_refilled_pool) return DSDN_OK;
    for (const struct dsdn_batch_record *r = dsdn_batch_journal_after(journal, 0); r;
         r = dsdn_batch_journal_after(journal, r->number))
        if (dsdn_batch_journal_find(journal, r->sequence, &batch) &&
            dsdn_equal32(batch.header.publisher, p->options.key->public_key))
            offer_missing(p->options.pool, view, r->bundles);
    const int rc = dsdn_pool_sync(p->options.pool, error);
    p->open->has_refilled_pool = !rc;
    return rc;
}

/* ---- another key's batches ---- */

static int check_origin(const struct dsdn_publisher *p, const struct dsdn_header *h, struct dsdn_error *error)
{
    struct dsdn_origin read;
    if (p->open->options.origin(p->options.self, h->origin.height, &read) &&
        (read.time_ms != h->origin.time_ms || !dsdn_equal32(read.hash, h->origin.hash)))
        return dsdn_fail(error, DSDN_E_TIME, "its origin is not Celestia's header of height %" PRIu64,
                         h->origin.height);
    if (h->time_ms > dsdn_batcher_time(head_of(p), &h->origin, UINT64_MAX))
        return dsdn_fail(error, DSDN_E_TIME, "its time is too far ahead of its origin");
    return DSDN_OK;
}

/* All that a follower checks.  This process's own skips the signatures of a batch that the signer's file has.
 */
static int verify(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, struct dsdn_view bytes,
                  bool is_signed, struct dsdn_error *error)
{
    struct dsdn_prepared *batch = &p->prepared;
    const struct dsdn_header *h = &batch->batch.header;
    int rc = publisher_judge(p, bytes.bytes, bytes.len, error);
    if (!rc) rc = check_origin(p, h, error);
    if (!rc) rc = dsdn_prepare_hashes(&batch, 1, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, error);
    if (!rc)
        rc = dsdn_prepare_verify(batch, batch->catalogue, !is_signed, dsdn_prepared_signatures(batch), NULL,
                                 error);
    if (rc || view->once) return rc; /* with `once`, the queue serves only one other batch */
    rc = dsdn_direct_select(p->ahead, view->queue, &h->origin, h->time_ms, &p->selection, error);
    return rc ? rc : dsdn_direct_judge(view->queue, batch, &p->selection, error);
}

/* The log would refuse that batch too, so nothing in it can be kept.  What only this process lacks stops it
 * instead. */
static int pass_over(struct dsdn_publisher *p, const struct dsdn_journal_batch *batch,
                     const struct dsdn_error *why, struct dsdn_error *error)
{
    if (why->code == DSDN_E_NO_MEMORY || why->code == DSDN_E_UPGRADE_REQUIRED) {
        if (error) *error = *why;
        return why->code;
    }
    p->open->refused = last_record(batch);
    p->open->options.refused(p->options.self, batch->header.sequence, why);
    return DSDN_OK;
}

int open_batch_inherit(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                       struct dsdn_error *error)
{
    struct dsdn_buffer *bytes = &p->open->bytes;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_journal_batch batch;
    enum dsdn_signer_answer answer;
    const uint64_t lag = publisher_lag(p->ahead);
    if (claim_of(p, view, &batch) != CLAIM_BATCH || !batch.is_closed ||
        !dsdn_signer_allows(p->options.signer, batch.header.sequence, batch.header.origin.height,
                            view->newest.height, lag))
        return DSDN_OK;
    const int rc = dsdn_journal_batch_join(&batch, bytes, error);
    if (rc) return rc;
    if (verify(p, view, (struct dsdn_view){bytes->bytes, bytes->len}, true, &why))
        return pass_over(p, &batch, &why, error);
    return dsdn_signer_hold(p->options.signer, &p->prepared.batch, view->newest.height, lag, &answer, error);
}

/* ---- groups that have run before ---- */

/* Counts the record's bundles, and adds them to the builder if there is one. */
static int split(const struct dsdn_batch_record *record, struct dsdn_batch_builder *builder, uint32_t *cnt,
                 struct dsdn_error *error)
{
    const uint8_t *at = record->bundles.bytes, *end = at + record->bundles.len;
    struct dsdn_bundle bundle;
    int rc = DSDN_OK;
    for (*cnt = 0; !rc && at < end; ++*cnt) {
        const uint8_t *start = at;
        rc = dsdn_bundle_next(record->bundles.bytes, &at, end, &bundle, error);
        if (!rc && record->kind != DSDN_BATCH_CLOSE &&
            bundle.kind != (record->kind == DSDN_BATCH_OPEN ? DSDN_BUNDLE_DIRECT : DSDN_BUNDLE_POOL))
            rc = dsdn_fail(error, DSDN_E_MALFORMED, "part %u has a transaction of kind %u", record->part,
                           bundle.kind);
        if (!rc && builder) rc = dsdn_batch_builder_bundle(builder, start, (size_t)(at - start), error);
    }
    return rc;
}

static int resume_group(struct dsdn_publisher *p, const struct dsdn_batch_record *record,
                        const struct open_batch_group *group, uint64_t origin_lag_max,
                        struct dsdn_error *error)
{
    const struct dsdn_group_run run = {.record = record->number,
                                       .origin_lag_max = origin_lag_max,
                                       .ran_ms = group->header->time_ms,
                                       .is_resumed = true};
    if (open_batch_check_of(p, group) == record->check)
        return open_batch_tell_preconfirmer(p, group, run, error);
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "this module changes the outcomes that were preconfirmed in batch %" PRIu64
                     ", from transaction %u on; start the previous module, until that batch is on Celestia",
                     record->sequence, group->place);
}

int open_batch_resumed(struct dsdn_publisher *p, const struct dsdn_signed *lock, uint64_t origin_lag_max,
                       struct dsdn_error *error)
{
    struct dsdn_batch_journal *journal = p->open->options.journal;
    struct dsdn_journal_batch batch;
    struct open_batch_group group = {.header = &lock->header};
    const uint64_t sequence = lock->header.sequence;
    if (dsdn_batch_journal_find_from(journal, sequence, &batch) && batch.header.sequence > sequence)
        return DSDN_OK; /* it is on Celestia, and its record would replace the later ones */
    int rc = open_batch_write_close(p, (struct dsdn_view){lock->bytes, lock->len}, error);
    if (rc || !dsdn_batch_journal_find(journal, sequence, &batch) || !is_opened_by_own_key(p, &batch) ||
        !dsdn_equal32(lock->header.publisher, p->options.key->public_key))
        return rc;
    rc = open_batch_note_nonces(p, error);
    for (const struct dsdn_batch_record *r = batch.records; !rc && r->kind != DSDN_BATCH_CLOSE; r++) {
        group.from = group.place = group.from + group.cnt;
        rc = split(r, NULL, &group.cnt, error);
        if (!rc && r->kind == DSDN_BATCH_GROUP) rc = resume_group(p, r, &group, origin_lag_max, error);
    }
    return rc;
}

/* ---- the open batch ---- */

static int verify_open(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                       const struct dsdn_journal_batch *batch, struct dsdn_error *error)
{
    struct dsdn_header header = p->open->header;
    struct dsdn_view whole;
    uint32_t cnt;
    int rc = DSDN_OK;
    dsdn_batch_builder_reset(p->builder);
    for (uint32_t i = 0; !rc && i < batch->cnt; i++) rc = split(&batch->records[i], p->builder, &cnt, error);
    if (!rc) rc = dsdn_batch_builder_finish(p->builder, &header, NULL, &whole, error);
    return rc ? rc : verify(p, view, whole, false, error);
}

static int run_again(struct dsdn_publisher *p, const struct dsdn_batch_record *record, uint64_t now_ms,
                     struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    struct open_batch_group group = {.header = &o->header};
    dsdn_batch_builder_reset(p->builder);
    int rc = split(record, p->builder, &group.cnt, error);
    if (rc || record->kind == DSDN_BATCH_OPEN) return rc ? rc : open_batch_begin(p, now_ms, error);
    group.place = dsdn_engine_load(p->ahead)->bundles;
    o->part_cnt++;
    rc = open_batch_run_part(p, error);
    if (rc) return rc;
    dsdn_pool_resumed(p->options.pool, p->ahead, &p->prepared);
    return o->is_own ? resume_group(p, record, &group, o->origin_lag_max, error) : DSDN_OK;
}

static enum dsdn_publisher_state state_for(struct dsdn_publisher *p, const struct dsdn_publisher_view *view,
                                           enum claim claim, const struct dsdn_journal_batch *batch,
                                           uint64_t *epoch)
{
    const struct dsdn_header *h = &batch->header;
    if (claim == CLAIM_UNREAD) return DSDN_PUBLISHER_CATCHING_UP;
    if (!publisher_may_publish(p, h->time_ms, epoch)) return DSDN_PUBLISHER_NO_AUTHORITY;
    return batch->is_closed || !dsdn_signer_allows(p->options.signer, h->sequence, h->origin.height,
                                                   view->newest.height, publisher_lag(p->ahead))
               ? DSDN_PUBLISHER_LOCKED
               : DSDN_PUBLISHER_PUBLISHING;
}

int open_batch_reopen(struct dsdn_publisher *p, const struct dsdn_publisher_view *view, bool *is_free,
                      struct dsdn_error *error)
{
    struct open_batch *o = p->open;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_journal_batch batch;
    uint64_t epoch = 0;
    const enum claim claim = claim_of(p, view, &batch);
    *is_free = claim == CLAIM_NONE && !p->has_more_signed;
    if (p->has_more_signed) p->state = DSDN_PUBLISHER_FULL;
    if (p->has_more_signed || *is_free) return DSDN_OK;
    p->state = state_for(p, view, claim, &batch, &epoch);
    if (p->state != DSDN_PUBLISHER_PUBLISHING) {
        p->has_more_signed = true; /* the next step looks for a closed batch again */
        return DSDN_OK;
    }

    o->header = batch.header;
    o->header.committee_epoch = epoch;
    memcpy(o->header.publisher, p->options.key->public_key, 32);
    o->is_own = is_opened_by_own_key(p, &batch);
    if (!o->is_own && verify_open(p, view, &batch, &why)) return pass_over(p, &batch, &why, error);
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < batch.cnt; i++) rc = run_again(p, &batch.records[i], view->now_ms, error);
    return rc;
}
