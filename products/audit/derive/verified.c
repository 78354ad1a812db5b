#include "products/audit/derive/verified.h"

#include "log/batch.h"

#include <assert.h>

static uint64_t end_of(const struct verified *v)
{
    return v->first + v->hashes.len / 32;
}

void verified_cut(struct verified *v, uint64_t next)
{
    if (next < end_of(v)) v->hashes.len = next > v->first ? 32 * (size_t)(next - v->first) : 0;
}

int verified_add(struct verified *v, uint64_t sequence, const uint8_t hash[32], struct dsdn_error *error)
{
    if (!v->hashes.len) v->first = sequence;
    assert(sequence == end_of(v));
    return dsdn_buffer_add(&v->hashes, hash, 32, error);
}

bool verified_has(const struct verified *v, uint64_t sequence)
{
    return sequence >= v->first && sequence < end_of(v);
}

int verified_check(const struct verified *v, uint64_t sequence, const struct dsdn_record *record,
                   struct dsdn_error *error)
{
    uint8_t hash[32];
    if (!verified_has(v, sequence)) return DSDN_OK;
    if (record->len < DSDN_BATCH_FIXED_LEN) return verified_changed(record->file, sequence, error);
    dsdn_batch_hash(record->batch, hash);
    const bool same = dsdn_equal32(hash, v->hashes.bytes + 32 * (sequence - v->first));
    return same ? DSDN_OK : verified_changed(record->file, sequence, error);
}

void verified_free(struct verified *v)
{
    dsdn_buffer_free(&v->hashes);
    *v = (struct verified){0};
}

int verified_changed(const char *file, uint64_t sequence, struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_CHAIN, "the batch changed while the source was being read");
    if (file) dsdn_error_at(error, file, DSDN_NO_OFFSET);
    dsdn_error_in(error, sequence);
    return DSDN_E_CHAIN;
}
