/* second_copy.c: every reading of whole batches from a follower's log, which may lack their bodies. */
#include "statemachine/follow/follow_internal.h"

void dsdn_follow_use_copy(struct dsdn_follow *f, const struct dsdn_second_copy *copy)
{
    if (f->options.scratch != DSDN_FOLLOW_DURABLE) f->copy = copy;
}

/* A log that has been read once is likely to be read again. */
size_t dsdn_follow_stored_len(struct dsdn_follow *f, const struct dsdn_batch *batch, bool certified)
{
    const bool may_omit = f->copy && !f->looked_back && !certified;
    return may_omit && f->copy->has(f->copy->self, batch) ? DSDN_BATCH_FIXED_LEN : batch->len;
}

static bool lacks_body(const struct dsdn_second_copy *copy, const struct dsdn_record *record)
{
    struct dsdn_header header;
    return copy && record->len == DSDN_BATCH_FIXED_LEN &&
           !dsdn_header_decode(record->batch, record->len, &header, NULL) && header.body_len;
}

static int changed(const struct dsdn_record *record, struct dsdn_error *error)
{
    dsdn_fail_at(error, DSDN_E_CHAIN, record->file, record->offset,
                 "the batch changed while the file was being read");
    dsdn_error_in(error, record->sequence);
    return DSDN_E_CHAIN;
}

int dsdn_second_copy_fill(const struct dsdn_second_copy *copy, struct dsdn_buffer *buffer,
                          struct dsdn_record *record, struct dsdn_error *error)
{
    uint8_t head[DSDN_BATCH_FIXED_LEN];
    if (!lacks_body(copy, record)) return DSDN_OK;
    memcpy(head, record->batch, sizeof head);
    int rc = dsdn_record_check(record, error);
    if (!rc) rc = copy->read(copy->self, record->sequence, buffer, record, error);
    if (rc) return rc;
    const bool same = record->len >= sizeof head && memcmp(record->batch, head, sizeof head) == 0;
    return same ? DSDN_OK : changed(record, error);
}

bool dsdn_second_copy_is_whole(const uint8_t head[DSDN_BATCH_FIXED_LEN], const uint8_t *bytes, size_t len)
{
    struct dsdn_batch batch;
    uint8_t hash[32];
    if (len < DSDN_BATCH_FIXED_LEN || memcmp(bytes, head, DSDN_BATCH_FIXED_LEN) != 0) return false;
    if (dsdn_batch_decode(bytes, len, &batch, NULL)) return false;
    dsdn_body_hash(batch.body, batch.header.body_len, hash);
    return dsdn_equal32(hash, batch.header.body_hash);
}

int dsdn_follow_read(struct dsdn_follow *f, uint64_t sequence, struct dsdn_record *record,
                     struct dsdn_error *error)
{
    int rc = dsdn_store_read(f->store, sequence, &f->buffer, record, error);
    if (rc || !lacks_body(f->copy, record)) return rc;
    rc = dsdn_second_copy_fill(f->copy, &f->buffer, record, error);
    if (rc) return rc;
    return dsdn_second_copy_is_whole(record->batch, record->batch, record->len) ? DSDN_OK
                                                                                : changed(record, error);
}

/* ---- replays ---- */

struct whole_log {
    struct dsdn_source source;
    const struct dsdn_follow *follow;
    struct dsdn_source *stored;
};

static int next_whole(struct dsdn_source *source, struct dsdn_buffer *buffer, struct dsdn_record *record,
                      struct dsdn_error *error)
{
    const struct whole_log *log = (const struct whole_log *)source;
    int rc = dsdn_source_next(log->stored, buffer, record, error);
    return rc ? rc : dsdn_second_copy_fill(log->follow->copy, buffer, record, error);
}

int dsdn_follow_replay(struct dsdn_follow *f, struct dsdn_engine *e, struct dsdn_replay_options options,
                       struct dsdn_replay_result *result, struct dsdn_error *error)
{
    static const struct dsdn_source_ops forward_only = {.next = next_whole};
    struct whole_log log = {.source = {.ops = &forward_only}, .follow = f};
    if (f->copy) options.checks |= DSDN_CHECK_BODY;
    int rc = dsdn_store_source(f->store, &log.stored, error);
    if (!rc) rc = dsdn_source_seek(log.stored, dsdn_head(dsdn_engine_state(e))->sequence, error);
    if (!rc) rc = dsdn_replay(e, &log.source, &options, result, error);
    dsdn_source_close(log.stored);
    return rc;
}
