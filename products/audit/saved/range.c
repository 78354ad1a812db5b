#include "products/audit/saved/range.h"

#include "products/audit/derive/source.h"
#include "log/hash.h"

#include <inttypes.h>
#include <stdlib.h>

enum { RESTORE_THREADS_MAX = 16 };

struct audited range_nothing_done(uint64_t first)
{
    return (struct audited){
        .begin = first, .defers = true, .first = first, .next = first, .sound_next = first};
}

void range_free(struct range *range)
{
    audited_free(&range->done);
    dsdn_engine_free(range->state);
    conduct_free(&range->evidence);
    dsdn_buffer_free(&range->headers.late);
    dsdn_buffer_free(&range->headers.signers);
    free(range->before);
    *range = (struct range){0};
}

void range_digest(uint8_t digest[32], const struct dsdn_record *record)
{
    struct dsdn_sha256 hash;
    uint8_t len[8];
    dsdn_store64_be(len, record->len);
    dsdn_tag_init(&hash, "dsdn/range/1");
    dsdn_sha256_update(&hash, digest, 32);
    dsdn_sha256_update(&hash, len, sizeof len);
    dsdn_sha256_update(&hash, record->batch, record->len);
    if (record->certificate.len)
        dsdn_sha256_update(&hash, record->certificate.bytes, record->certificate.len);
    dsdn_sha256_final(&hash, digest);
}

/* ---- joining ---- */

bool range_meets(const struct range *range, const struct range *next)
{
    return range->done.next == next->done.first && dsdn_equal32(range->last_root, next->first_root) &&
           dsdn_equal32(range->last_joint, next->first_joint);
}

static int join_heights(struct range *range, const struct range *next, struct dsdn_error *error)
{
    const struct dsdn_buffer *late = &next->headers.late, *signers = &next->headers.signers;
    int rc = late->len ? dsdn_buffer_add(&range->headers.late, late->bytes, late->len, error) : DSDN_OK;
    for (size_t at = 0; !rc && at < signers->len; at += 32)
        rc = range_headers_add_signer(&range->headers, signers->bytes + at, error);
    for (size_t i = 0; !rc && i < next->evidence.cnt; i++)
        rc = conduct_add(&range->evidence, &next->evidence.list[i], NULL, error);
    memcpy(range->last_joint, next->last_joint, 32);
    if (next->anchor_time_ms) range->anchor_time_ms = next->anchor_time_ms;
    range->has_failover |= next->has_failover;
    return rc;
}

int range_join(struct range *range, const struct range *next, struct dsdn_error *error)
{
    bool joined;
    if (!range->started) {
        *range = (struct range){.done = range_nothing_done(next->done.first), .started = true};
        memcpy(range->first_root, next->first_root, 32);
        memcpy(range->first_joint, next->first_joint, 32);
    } else if (!range_meets(range, next)) {
        return dsdn_fail(error, DSDN_E_CHAIN, "a range does not start from the state before it");
    }
    if (!ledger_checks_meet(&range->done.ledger, &next->done.ledger, next->done.first))
        return dsdn_fail(error, DSDN_E_INVARIANT,
                         "an invariant was broken or mended near the start of a range");
    const int rc = audited_join(&range->done, &next->done, &joined, error);
    if (rc) return rc;
    if (!joined)
        return dsdn_fail(error, DSDN_E_ROOT, "a wrong root was signed for a batch of an earlier range");
    memcpy(range->last_root, next->last_root, 32);
    return join_heights(range, next, error);
}

/* ---- its last state ---- */

/* Where the batch cannot be looked up, the next one must link to it. */
static int check_same_branch(struct dsdn_source *log, const struct dsdn_checkpoint_info *state,
                             const char *path, struct dsdn_error *error)
{
    uint8_t hash[32];
    if (log->count == UINT64_MAX || state->sequence <= log->first) return DSDN_OK;
    if (state->sequence <= log->first + log->count) {
        const int rc = input_batch_hash(&(struct input){.source = log}, state->sequence - 1, hash, error);
        if (rc || dsdn_equal32(hash, state->batch_hash)) return rc;
    }
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, path, DSDN_NO_OFFSET,
                        "the source lacks batch %" PRIu64
                        " of the interrupted run; start again without --resume",
                        state->sequence - 1);
}

int range_restore(struct range *range, const struct rules *rules, const char *checkpoint,
                  struct dsdn_source *log, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    const struct dsdn_checkpoint_options options = {
        .engine = &rules->engine,
        .expect_root = range->last_root,
        .threads = rules->jobs < RESTORE_THREADS_MAX ? rules->jobs : RESTORE_THREADS_MAX};
    int rc = dsdn_checkpoint_info(&dsdn_io_system, checkpoint, &info, error);
    if (!rc && (info.sequence != range->done.next || !dsdn_equal32(info.roots.state, range->last_root)))
        rc = dsdn_fail_at(error, DSDN_E_ROOT, checkpoint, DSDN_NO_OFFSET,
                          "it is not the state that the log leads to");
    if (!rc && log) rc = check_same_branch(log, &info, checkpoint, error);
    return rc ? rc
              : dsdn_checkpoint_restore(rules->catalogue, &options, &dsdn_io_system, checkpoint,
                                        &range->state, NULL, error);
}
