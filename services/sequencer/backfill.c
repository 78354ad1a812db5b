#include "services/sequencer/backfill.h"

#include "log/text/plural.h"
#include "services/sequencer/sequencer.h"

int backfill_open(struct sequencer *seq, struct dsdn_submitter_options options, struct dsdn_error *error)
{
    const struct coordinator_api *serve = seq->options->api;
    int rc = DSDN_OK;
    if (!serve) return DSDN_OK;
    if (serve->reconcile_batch > DSDN_OUTAGE_BATCHES)
        dsdn_line(seq->lines, DSDN_WARN, "fallback",
                  "--reconcile-batch-size is %llu, but one transaction holds at most %u batches",
                  (unsigned long long)serve->reconcile_batch, DSDN_OUTAGE_BATCHES);
    options.save = NULL;
    for (int i = 0; !rc && serve->reconcile_parallel && i < BACKFILL_LANES; i++)
        rc = dsdn_submitter_new(seq->da, &options, &seq->backfill.lanes[i].submitter, error);
    return rc;
}

void backfill_close(struct backfill *b)
{
    for (int i = 0; i < BACKFILL_LANES; i++) dsdn_submitter_free(b->lanes[i].submitter);
}

bool backfill_busy(const struct backfill *b)
{
    for (int i = 0; i < BACKFILL_LANES; i++)
        if (b->lanes[i].cnt) return true;
    return false;
}

static int post_group(struct sequencer *seq, struct backfill_lane *lane, uint64_t from, uint64_t end,
                      struct dsdn_error *error)
{
    struct dsdn_buffer buffers[DSDN_OUTAGE_BATCHES] = {{NULL, 0, 0}};
    struct dsdn_view blobs[DSDN_OUTAGE_BATCHES];
    uint32_t cnt = seq->outage.rules.options.batches;
    if (cnt > end - from) cnt = (uint32_t)(end - from);
    cnt = dsdn_outage_blobs(seq->outage.shelf, dsdn_follow_store(seq->follow), from, cnt, DSDN_SUBMIT_BYTES_MAX,
                            buffers, blobs);
    int rc = cnt ? dsdn_submitter_post(lane->submitter, blobs, cnt, error) : DSDN_OK;
    lane->from = from;
    lane->cnt = rc ? 0 : cnt;
    for (uint32_t i = 0; i < DSDN_OUTAGE_BATCHES; i++) dsdn_buffer_free(&buffers[i]);
    return rc;
}

int backfill_post(struct sequencer *seq, uint32_t taken, struct dsdn_error *error)
{
    struct backfill *b = &seq->backfill;
    struct dsdn_follow_status log;
    int rc = DSDN_OK;
    dsdn_follow_status(seq->follow, &log);
    uint64_t from = log.included + taken;
    /* A group failed and later ones landed.  The gap is filled serially, so that none is paid for twice. */
    if (from < b->landed_end) return DSDN_OK;
    for (int i = 0; !rc && i < BACKFILL_LANES && from < log.next; i++) {
        struct backfill_lane *lane = &b->lanes[i];
        if (!lane->submitter || !dsdn_submitter_free_to_post(lane->submitter)) continue;
        rc = post_group(seq, lane, from, log.next, error);
        from += lane->cnt;
    }
    return rc;
}

void backfill_saw(struct backfill *b, const struct dsdn_da_height *height)
{
    for (int i = 0; i < BACKFILL_LANES; i++)
        if (b->lanes[i].cnt) dsdn_submitter_saw(b->lanes[i].submitter, height);
}

static void finish_lane(struct sequencer *seq, struct backfill_lane *lane)
{
    const struct dsdn_submit *submit = dsdn_submitter_state(lane->submitter);
    uint64_t end = lane->from + lane->cnt;
    if (submit->phase == DSDN_SUBMIT_DONE) {
        if (end > seq->backfill.landed_end) seq->backfill.landed_end = end;
        seq->outage.rules.reconciled += lane->cnt;
        dsdn_line(seq->lines, DSDN_INFO, "fallback", "posted %s to Celestia in parallel, at height %llu",
                  COUNTED(lane->cnt, "batch", "batches"), (unsigned long long)submit->height);
        lane->cnt = 0;
    } else if (submit->phase == DSDN_SUBMIT_FAILED) {
        dsdn_line(seq->lines, DSDN_WARN, "fallback", "a parallel submission of %s failed and will be repeated: %s",
                  COUNTED(lane->cnt, "batch", "batches"), submit->error.message);
        lane->cnt = 0;
    }
}

int backfill_run(struct sequencer *seq, uint64_t head, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < BACKFILL_LANES; i++) {
        struct backfill_lane *lane = &seq->backfill.lanes[i];
        if (!lane->cnt) continue;
        rc = dsdn_submitter_run(lane->submitter, head, 0, error);
        if (!rc) finish_lane(seq, lane);
    }
    return rc;
}

struct dsdn_submitter_spent backfill_total_spent(const struct sequencer *seq)
{
    struct dsdn_submitter_spent sum = dsdn_submitter_spent(seq->submitter);
    for (int i = 0; i < BACKFILL_LANES && seq->backfill.lanes[i].submitter; i++) {
        struct dsdn_submitter_spent lane = dsdn_submitter_spent(seq->backfill.lanes[i].submitter);
        sum.submissions += lane.submissions;
        sum.blobs += lane.blobs;
        sum.bytes += lane.bytes;
        sum.gas += lane.gas;
        sum.utia += lane.utia;
    }
    return sum;
}
