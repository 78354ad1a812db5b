#include "services/ledger/ledger_rescue.h"

#include "log/text/plural.h"
#include "services/ledger/ledger.h"
#include "sinks/publish/batch_journal.h"
#include "sinks/publish/genuine.h"

#include <inttypes.h>

static bool find_closed(struct ledger *l, uint64_t sequence, const uint8_t parent[32],
                        struct dsdn_journal_batch *batch)
{
    return dsdn_batch_journal_find(ledger_journal(l), sequence, batch) && batch->is_closed &&
           dsdn_equal32(batch->header.prev, parent) &&
           dsdn_equal32(batch->header.publisher, dsdn_head(host_state(&l->seq.host))->authority);
}

/* Like the publisher, it posts only batches of one origin together. */
static int post_from(struct ledger *l, struct dsdn_journal_batch next, struct dsdn_error *error)
{
    const struct dsdn_header first = next.header;
    struct dsdn_buffer joined[DSDN_PUBLISHER_FLIGHT] = {{0}};
    struct dsdn_view blobs[DSDN_PUBLISHER_FLIGHT];
    struct dsdn_batch batch;
    size_t bytes = 0;
    uint32_t cnt = 0;
    int rc;
    do {
        rc = dsdn_journal_batch_join(&next, &joined[cnt], error);
        bytes += joined[cnt].len;
        if (rc || bytes > DSDN_SUBMIT_BYTES_MAX) break;
        if (dsdn_batch_decode(joined[cnt].bytes, joined[cnt].len, &batch, NULL) ||
            dsdn_genuine_batch(&batch, NULL))
            break;
        blobs[cnt++] = (struct dsdn_view){batch.bytes, batch.len};
    } while (cnt < DSDN_PUBLISHER_FLIGHT && find_closed(l, first.sequence + cnt, batch.hash, &next) &&
             next.header.origin.height == first.origin.height);

    if (!rc && cnt) {
        dsdn_line(l->seq.lines, DSDN_WARN, "standby",
                  "the sequencer has not posted batch %" PRIu64 " in time, so the standby posts %s for it",
                  first.sequence, COUNTED(cnt, "batch", "batches"));
        rc = dsdn_submitter_post(l->seq.submitter, blobs, cnt, error);
    }
    for (uint32_t i = 0; i < DSDN_PUBLISHER_FLIGHT; i++) dsdn_buffer_free(&joined[i]);
    return rc;
}

int ledger_rescue(struct ledger *l, uint8_t last[32], struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(host_state(&l->seq.host));
    const uint64_t height = dsdn_da_head(l->seq.da).height;
    struct dsdn_journal_batch batch;
    uint8_t hash[32];
    if (!ledger_journal(l) || l->seq.host.phase != HOST_LIVE ||
        !dsdn_submitter_free_to_post(l->seq.submitter))
        return DSDN_OK;
    if (!find_closed(l, head->sequence, head->batch_hash, &batch) || height < batch.header.origin.height)
        return DSDN_OK;
    const uint64_t age = height - batch.header.origin.height;
    if (age <= l->seq.origin_lag / 2 || age >= l->seq.origin_lag) return DSDN_OK;

    /* A batch that has reached a block, and still is not in the log, is invalid. */
    dsdn_batch_hash(batch.records[batch.cnt - 1].head.bytes, hash);
    if (dsdn_equal32(hash, last) && dsdn_submitter_state(l->seq.submitter)->phase != DSDN_SUBMIT_FAILED)
        return DSDN_OK;
    memcpy(last, hash, 32);
    return post_from(l, batch, error);
}
