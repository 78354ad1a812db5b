/* status.c: where a sequencer stands, as JSON. */
#include "services/sequencer/sequencer.h"

#include "log/text/paths.h"

static void status_follow(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(seq->follow, &status);
    dsdn_text_key(t, "log");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "next", status.next);
    dsdn_text_member_u64(t, "settled", status.settled);
    dsdn_text_member_u64(t, "height", status.complete == DSDN_HEIGHT_NONE ? 0 : status.complete);
    dsdn_text_member_u64(t, "head", seq->host.health.head);
    dsdn_text_member_u64(t, "head_age_ms", seq->host.health.head ? clock_ticks() - seq->host.health.head_ms : 0);
    dsdn_text_member_u64(t, "events",
                         dsdn_head(dsdn_engine_state(dsdn_follow_engine(seq->follow)))->event_count);
    dsdn_text_member_u64(t, "rollbacks", status.rollbacks);
    dsdn_text_member_u64(t, "refused", status.refused);
    dsdn_text_key(t, "trouble"); /* with the node, until the next height; or null */
    if (seq->host.reading.on)
        dsdn_text_string(t, WITHOUT_PATHS(seq->host.reading.message));
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
}

static void status_pool(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_pool_stats pool;
    dsdn_pool_stats(seq->pool, &pool);
    dsdn_text_key(t, "pool");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "waiting", pool.waiting);
    dsdn_text_member_u64(t, "waiting_bytes", pool.waiting_bytes);
    dsdn_text_member_u64(t, "taken", pool.taken);
    dsdn_text_member_u64(t, "settled", pool.settled);
    dsdn_text_member_u64(t, "expired", pool.expired);
    for (int i = 0; i < DSDN_POOL_END_CNT; i++) dsdn_text_member_u64(t, dsdn_pool_end_name((enum dsdn_pool_end_kind)i), pool.ends[i]);
    dsdn_text_key(t, "answers");
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; i < DSDN_POOL_ANSWER_CNT; i++)
        dsdn_text_member_u64(t, dsdn_pool_answer_name((enum dsdn_pool_answer)i), pool.answers[i]);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

/* Why nothing is posted, and what to do; null when nothing is wrong. */
static void status_trouble(const struct sequencer *seq, struct dsdn_text *t)
{
    const struct dsdn_submitter_trouble *trouble = dsdn_submitter_trouble(seq->submitter);
    dsdn_text_key(t, "trouble");
    if (!trouble->cnt) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "times", trouble->cnt);
    dsdn_text_key(t, "outcome");
    dsdn_text_string(t, dsdn_submit_outcome_name(trouble->meaning.outcome));
    dsdn_text_key(t, "message");
    dsdn_text_string(t, WITHOUT_PATHS(trouble->error.message));
    dsdn_text_key(t, "advice");
    dsdn_text_string(t, trouble->meaning.advice);
    dsdn_text_close(t, '}');
}

static void status_publisher(const struct sequencer *seq, struct dsdn_text *t)
{
    struct dsdn_publisher_status status;
    struct dsdn_submitter_spent spent = backfill_total_spent(seq);
    dsdn_publisher_status(seq->publisher, &status);
    dsdn_text_key(t, "publisher");
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "state");
    dsdn_text_string(t, dsdn_publisher_state_name(status.state));
    dsdn_text_member_u64(t, "next", status.next);
    dsdn_text_member_u64(t, "flight", status.flight);
    dsdn_text_member_u64(t, "flight_bytes", status.flight_bytes);
    dsdn_text_member_u64(t, "made", status.made);
    dsdn_text_member_u64(t, "resumed", status.resumed);
    dsdn_text_member_u64(t, "included", status.included);
    dsdn_text_member_u64(t, "abandoned", status.abandoned);
    dsdn_text_key(t, "posting");
    dsdn_text_bool(t, status.posting);
    dsdn_text_member_u64(t, "submissions", spent.submissions);
    dsdn_text_member_u64(t, "blob_bytes", spent.bytes);
    dsdn_text_member_u64(t, "utia", spent.utia);
    if (seq->fees.is_measured) dsdn_text_member_u64(t, "paid_utia", seq->fees.paid_utia);
    status_trouble(seq, t);
    dsdn_text_close(t, '}');
}

void status_begin(const struct sequencer *seq, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "network");
    dsdn_text_bytes(t, seq->genesis.event.network_id.bytes, seq->genesis.event.network_id.len);
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, seq->genesis.hash, 32);
    dsdn_text_key(t, "version");
    dsdn_text_string(t, DSDN_VERSION);
    dsdn_text_member_u64(t, "uptime_ms", clock_ticks() - seq->host.health.begun_ms);
    health_write(&seq->host.health, clock_ticks(), t);
}

void status_work(const struct sequencer *seq, struct dsdn_text *t)
{
    host_write_peers(&seq->host, t);
    status_follow(seq, t);
    status_pool(seq, t);
    status_publisher(seq, t);
}

void status_end(const struct sequencer *seq, struct dsdn_text *t)
{
    dsdn_text_key(t, "node");
    dsdn_da_write(seq->da, t);
    dsdn_text_close(t, '}');
}
