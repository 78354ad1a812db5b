#include "products/ledger/service/ledger_rescue.h"

#include "log/reading_key.h"
#include "log/text/plural.h"
#include "products/ledger/service/ledger.h"
#include "sinks/publish/batch_journal.h"
#include "sinks/publish/genuine.h"

#include <inttypes.h>

enum {
    PATIENCE_BLOCKS = 4,
    BLOCK_MIN_MS = 1500, /* faster blocks do not make a sequencer faster, which polls for them */
    EXTRA_BLOCKS_MAX = 12,
    EXTRA_LASTS_BLOCKS = 64,
    PROBE_AT_KEY = 8,
    PROBE_AT_HEIGHT = PROBE_AT_KEY + 32,
    PROBE_LEN = PROBE_AT_HEIGHT + 8
};

static uint64_t patience_blocks(const struct ledger_rescue *r)
{
    return PATIENCE_BLOCKS + r->extra_blocks;
}

/* ---- what became of a submission ---- */

static void count_copies(struct ledger_rescue *r, const struct dsdn_da_height *height)
{
    for (uint32_t i = 0; r->last.end && i < height->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &height->blobs[i];
        if (!blob->bytes || !dsdn_equal32(blob->commitment, r->last.commitment)) continue;
        if (++r->last.copies != 2) continue;
        r->extra_blocks += r->extra_blocks < EXTRA_BLOCKS_MAX;
        r->extra_height = height->height;
    }
    if (r->extra_blocks && height->height >= r->extra_height + EXTRA_LASTS_BLOCKS) {
        r->extra_blocks--;
        r->extra_height = height->height;
    }
}

static void note_end(struct ledger *l)
{
    struct ledger_rescue *r = &l->rescue;
    const struct dsdn_submit *submit = dsdn_submitter_state(l->seq.submitter);
    const bool has_landed = submit->phase == DSDN_SUBMIT_DONE;
    if (!r->last.is_open || (!has_landed && submit->phase != DSDN_SUBMIT_FAILED)) return;
    r->last.is_open = false;
    r->last.height = has_landed ? submit->height : 0;
    r->has_proof = has_landed;
    if (!dsdn_equal32(r->last.hash, r->next.hash)) return;
    r->next.has_landed = has_landed;
    r->next.has_failed = !has_landed;
}

void ledger_rescue_saw(struct ledger *l, const struct dsdn_da_height *height)
{
    if (height->height <= l->rescue.read_to) return;
    l->rescue.read_to = height->height;
    count_copies(&l->rescue, height);
    note_end(l);
}

void ledger_rescue_applied(struct ledger_rescue *r, const struct dsdn_batch *batch)
{
    if (dsdn_equal32(batch->hash, r->last.hash)) r->last.has_entered = true;
    if (batch->header.sequence >= r->last.end) r->last.has_entered = false;
}

/* After an outage of both hosts, chance decides whose attempt comes first.  The sequencer then gets a few
 * more blocks to post a batch itself. */
bool ledger_rescue_has_stood_in(const struct ledger *l)
{
    const struct ledger_rescue *r = &l->rescue;
    return r->last.height && r->last.has_entered && r->last.copies == 1 &&
           r->read_to >= r->last.height + (r->last.was_repeated ? patience_blocks(r) : 0);
}

/* ---- posting ---- */

static bool find_closed(struct ledger *l, uint64_t sequence, const uint8_t parent[32],
                        struct dsdn_journal_batch *batch)
{
    return dsdn_batch_journal_find(ledger_journal(l), sequence, batch) && batch->is_closed &&
           dsdn_equal32(batch->header.prev, parent) &&
           dsdn_equal32(batch->header.publisher, dsdn_head(host_state(&l->seq.host))->authority);
}

/* The probe is the first blob, because the submitter takes that for the sign of a fee that was paid twice. */
struct rescued {
    struct dsdn_buffer joined[DSDN_PUBLISHER_FLIGHT];
    struct dsdn_view blobs[DSDN_PUBLISHER_FLIGHT + 1];
    uint32_t batch_cnt;
};

/* Like the publisher, it posts only batches of one origin together. */
static int gather(struct ledger *l, struct dsdn_journal_batch next, struct rescued *s,
                  struct dsdn_error *error)
{
    const struct dsdn_header first = next.header;
    struct dsdn_batch batch;
    size_t bytes = PROBE_LEN;
    do {
        struct dsdn_buffer *joined = &s->joined[s->batch_cnt];
        const int rc = dsdn_journal_batch_join(&next, joined, error);
        bytes += joined->len + DSDN_SEALED_OVERHEAD;
        if (rc || bytes > DSDN_SUBMIT_BYTES_MAX) return rc;
        if (dsdn_batch_decode(joined->bytes, joined->len, &batch, nullptr) ||
            dsdn_genuine_batch(&batch, nullptr) || !ledger_reading_key_seals(l, batch.header.time_ms))
            break;
        s->blobs[++s->batch_cnt] = (struct dsdn_view){batch.bytes, batch.len};
    } while (s->batch_cnt < DSDN_PUBLISHER_FLIGHT &&
             find_closed(l, first.sequence + s->batch_cnt, batch.hash, &next) &&
             next.header.origin.height == first.origin.height);
    return DSDN_OK;
}

static void note_posted(struct ledger *l, const struct dsdn_journal_batch *first, uint32_t batch_cnt,
                        bool is_overdue)
{
    struct ledger_rescue *r = &l->rescue;
    r->last = (typeof(r->last)){.is_open = true, .was_repeated = r->next.has_failed};
    if (!batch_cnt) return;
    memcpy(r->last.hash, r->next.hash, 32);
    memcpy(r->last.commitment, dsdn_submitter_state(l->seq.submitter)->commitments[1], 32);
    if (is_overdue) r->last.end = first->header.sequence + batch_cnt;
    if (r->last.was_repeated) return;
    dsdn_line(l->seq.lines, DSDN_WARN, "standby",
              "the sequencer has not posted batch %" PRIu64 " in time, so the standby posts %s for it",
              first->header.sequence, COUNTED(batch_cnt, "batch", "batches"));
}

/* Without `first`, the probe goes alone. */
static int post(struct ledger *l, const struct dsdn_journal_batch *first, bool is_overdue,
                struct dsdn_error *error)
{
    struct rescued s = {};
    uint8_t probe[PROBE_LEN] = "probe/1";
    memcpy(probe + PROBE_AT_KEY, l->seq.key.public_key, 32);
    dsdn_store64(probe + PROBE_AT_HEIGHT, l->rescue.read_to);
    int rc = first ? gather(l, *first, &s, error) : DSDN_OK;
    if (first && !s.batch_cnt) {
        l->rescue.next.has_landed = true; /* the log would refuse it */
    } else if (!rc) {
        s.blobs[0] = (struct dsdn_view){probe, sizeof probe};
        rc = dsdn_submitter_post(l->seq.submitter, s.blobs, s.batch_cnt + 1, error);
        if (!rc) note_posted(l, first, s.batch_cnt, is_overdue);
    }
    for (uint32_t i = 0; i < DSDN_PUBLISHER_FLIGHT; i++) dsdn_buffer_free(&s.joined[i]);
    return rc;
}

/* ---- waiting ---- */

/* The wait begins anew while this host does not read the newest blocks, where the batch may be.  Its origin
 * shows how far the sequencer's node is ahead.  False: there is no batch that is worth posting. */
static bool watch_next(struct ledger *l, bool is_current, struct dsdn_journal_batch *batch)
{
    struct ledger_rescue *r = &l->rescue;
    const struct dsdn_sys_row_head *head = dsdn_head(host_state(&l->seq.host));
    const uint64_t height = dsdn_da_head(l->seq.da).height;
    uint8_t hash[32];
    if (!find_closed(l, head->sequence, head->batch_hash, batch)) return false;
    const uint64_t origin = batch->header.origin.height;
    dsdn_journal_batch_hash(batch, hash);
    const bool is_new = !dsdn_equal32(hash, r->next.hash);
    if (is_new) {
        r->next = (typeof(r->next)){};
        memcpy(r->next.hash, hash, 32);
    }
    if (is_new || !is_current) {
        r->next.since_height = height > origin ? height : origin;
        r->next.since_ms = clock_ticks();
    }
    return !r->next.has_landed && height >= origin && height - origin < l->seq.origin_lag;
}

static bool is_overdue(const struct ledger *l, const struct dsdn_journal_batch *batch)
{
    const struct ledger_rescue *r = &l->rescue;
    const uint64_t blocks = patience_blocks(r);
    const bool expires_soon = r->read_to >= batch->header.origin.height + (l->seq.origin_lag * 3 / 4);
    return expires_soon || (r->read_to >= r->next.since_height + blocks &&
                            clock_ticks() - r->next.since_ms >= blocks * BLOCK_MIN_MS);
}

int ledger_rescue_turn(struct ledger *l, bool wants_proof, struct dsdn_error *error)
{
    struct ledger_rescue *r = &l->rescue;
    struct dsdn_journal_batch batch;
    const bool is_current = l->seq.host.phase == HOST_LIVE && !l->unread;
    note_end(l);
    r->has_proof &= wants_proof;
    if (!ledger_journal(l)) return DSDN_OK;
    const bool has_batch = watch_next(l, is_current, &batch);
    const bool is_late = has_batch && is_overdue(l, &batch);
    if (!is_current || !dsdn_submitter_free_to_post(l->seq.submitter)) return DSDN_OK;
    if (!is_late && (!wants_proof || r->has_proof)) return DSDN_OK;
    return post(l, has_batch ? &batch : nullptr, is_late, error);
}
