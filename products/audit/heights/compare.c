#include "products/audit/heights/compare.h"

#include "products/audit/derive/signed_again.h"
#include "products/audit/options.h"
#include "log/archive/in_place.h"

/* The follower has the batches below `next`, and no others.  False: an earlier one is not the source's. */
static bool go_back(struct comparison *c, uint64_t next)
{
    if (next > c->equal_end) return false;
    c->equal_end = next > c->source->first ? next : c->source->first;
    verified_cut(&c->verified, next);
    c->fault = (struct dsdn_error)DSDN_ERROR_INIT;
    c->differs = false;
    return true;
}

/* Reads batch equal_end.  False: the source ends before it, or there is a fault. */
static bool read_next(struct comparison *c, struct dsdn_record *record)
{
    int rc = c->at == c->equal_end ? DSDN_OK : dsdn_source_seek(c->source, c->equal_end, &c->fault);
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_E_AGAIN;
    if (!rc) rc = dsdn_source_next_in_place(c->source, UINT64_MAX, &c->buffer, record, &c->fault);
    if (!rc) rc = dsdn_record_check(record, &c->fault);
    if (rc == DSDN_E_AGAIN) c->fault = (struct dsdn_error)DSDN_ERROR_INIT;
    c->at = rc ? UINT64_MAX : c->equal_end + 1;
    return !rc;
}

static bool is_same_batch(const struct dsdn_record *record, const struct dsdn_batch *batch)
{
    struct dsdn_batch copy = *batch;
    if (record->len != batch->len) return false;
    copy.signature = record->batch + DSDN_HEADER_LEN;
    return memcmp(record->batch, batch->bytes, DSDN_HEADER_LEN) == 0 &&
           memcmp(record->batch + DSDN_BATCH_FIXED_LEN, batch->body, batch->header.body_len) == 0 && is_signed_alike(&copy, batch->signature);
}

/* Returns whether the source has the very same bytes. */
static bool compare(struct comparison *c, const struct dsdn_batch *batch)
{
    struct dsdn_record record;
    struct dsdn_header stored;
    uint64_t sequence = batch->header.sequence;
    if (!go_back(c, sequence) || sequence < c->source->first || !read_next(c, &record)) return false;
    if (is_same_batch(&record, batch)) {
        if (verified_add(&c->verified, sequence, batch->hash, &c->fault)) return false;
        c->equal_end++;
        return memcmp(record.batch + DSDN_HEADER_LEN, batch->signature, DSDN_SIGNATURE_LEN) == 0;
    }
    c->differs = true;
    c->takeover = !dsdn_header_decode(record.batch, record.len, &stored, NULL) &&
                  (dsdn_batch_takeover(record.batch) || stored.committee_epoch > batch->header.committee_epoch);
    (void)dsdn_fail_at(&c->fault, DSDN_E_CHAIN, record.file, record.offset,
                       "the batch differs from the canonical batch on Celestia");
    dsdn_error_in(&c->fault, sequence);
    return false;
}

static void opening(struct watcher *w, const struct dsdn_genesis *genesis,
                    struct dsdn_follow_options *options)
{
    struct comparison *c = (struct comparison *)w;
    if (c->inner) c->inner->opening(c->inner, genesis, options);
}

static void opened(struct watcher *w, struct dsdn_engine *engine)
{
    struct comparison *c = (struct comparison *)w;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    c->equal_end = UINT64_MAX;
    c->compared = false;
    verified_cut(&c->verified, 0);
    (void)go_back(c, head->sequence);
    /* The batches of an earlier run must lead to its state. */
    if (head->sequence > c->source->first &&
        verified_add(&c->verified, head->sequence - 1, head->batch_hash, &c->fault))
        c->equal_end = c->source->first;
    if (c->inner) c->inner->opened(c->inner, engine);
}

static void applied(struct watcher *w, struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct comparison *c = (struct comparison *)w;
    if (!c->compared) (void)compare(c, &batch->batch);
    c->compared = false;
    if (c->spills && batch->batch.header.sequence >= c->equal_end && !c->lost.code)
        (void)spill_put(&c->spill, batch->batch.header.sequence,
                        (struct dsdn_view){batch->batch.bytes, batch->batch.len}, &c->lost);
    if (c->inner) c->inner->applied(c->inner, engine, batch);
}

static bool has_batch(void *self, const struct dsdn_batch *batch)
{
    struct comparison *c = self;
    c->compared = true;
    return compare(c, batch);
}

static int read_again(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record,
                      struct dsdn_error *error)
{
    struct comparison *c = self;
    c->at = UINT64_MAX;
    int rc = dsdn_source_seek(c->source, sequence, error);
    return rc ? rc : dsdn_source_next(c->source, buffer, record, error);
}

static bool header_of(struct watcher *w, uint64_t sequence, uint8_t out[DSDN_BATCH_FIXED_LEN])
{
    struct comparison *c = (struct comparison *)w;
    struct dsdn_record record;
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    const bool found = verified_has(&c->verified, sequence) &&
                       !read_again(c, sequence, &c->buffer, &record, &ignored) &&
                       !verified_check(&c->verified, sequence, &record, &ignored);
    if (found) memcpy(out, record.batch, DSDN_BATCH_FIXED_LEN);
    return found;
}

void comparison_begin(struct comparison *c, struct dsdn_source *source, struct watcher *inner)
{
    *c = (struct comparison){
        .base = {.opening = opening, .opened = opened, .applied = applied, .header_of = header_of},
        .inner = inner,
        .source = source,
        .copy = {has_batch, read_again, c},
        .at = UINT64_MAX,
        .equal_end = source->first,
        .fault = DSDN_ERROR_INIT};
    if (strcmp(source->kind, "archive") == 0)
        c->base.copy = &c->copy; /* a daemon may cut or prune its log meanwhile */
}

int comparison_end(struct comparison *c, uint64_t next, struct dsdn_error *error)
{
    struct dsdn_record record;
    if (go_back(c, next) && next > c->source->first) (void)read_next(c, &record); /* damage is not an end */
    return fail_as(c->fault.code, &c->fault, error);
}

void comparison_free(struct comparison *c)
{
    dsdn_buffer_free(&c->buffer);
    verified_free(&c->verified);
    spill_free(c->spill);
}
