#include "products/audit/check/onlooker.h"

#include <assert.h>

void onlooker_begin(struct onlooker *o, struct run *run, const struct dsdn_genesis *genesis,
                    const struct dsdn_catalogue *catalogue, const char *dir)
{
    o->run = run;
    o->snapshots = (struct series){
        .rules = run_rules(run, genesis, catalogue), .dir = dir, .lasts = run->options->state != NULL};
    o->has_failover = o->near_end = false;
    o->mark_cnt = 0;
}

static int go_back(struct onlooker *o, uint64_t next, struct dsdn_error *error)
{
    struct run *run = o->run;
    const struct mark *m = &o->marks[next % MARKS_MAX];
    const bool cannot_take_back = run->picture || run->receipts || run->results;
    if (next == run->done.next) return DSDN_OK;
    if (cannot_take_back || next > run->done.next || run->done.next - next > o->mark_cnt)
        return dsdn_fail(error, DSDN_E_AGAIN, "a rollback is too deep to follow");
    assert(m->done.next == next);
    o->mark_cnt -= run->done.next - next;
    audited_rewind(&run->done, &m->done);
    run->invariants.minted = m->minted;
    run->events_seen = run->done.events;
    run->held.len = m->held_len;
    memcpy(run->fingerprint, m->fingerprint, 32);
    return DSDN_OK;
}

int onlooker_go_back(struct onlooker *o, const struct dsdn_engine *engine, struct dsdn_error *error)
{
    return go_back(o, dsdn_head(dsdn_engine_state(engine))->sequence, error);
}

int onlooker_count(struct onlooker *o, struct dsdn_engine *engine, const struct dsdn_prepared *batch,
                   struct dsdn_error *error)
{
    struct run *run = o->run;
    int rc = go_back(o, batch->batch.header.sequence, error);
    if (rc) return rc;
    struct mark *m = &o->marks[run->done.next % MARKS_MAX];
    *m = (struct mark){
        .done = audited_mark(&run->done), .minted = run->invariants.minted, .held_len = run->held.len};
    memcpy(m->fingerprint, run->fingerprint, 32);
    if (o->mark_cnt < MARKS_MAX) o->mark_cnt++;
    o->has_failover |= dsdn_zero32(batch->batch.header.publisher);
    run->session.engine = engine; /* lent for this call; a rollback replaces it */
    rc = run_count_batch(run, batch, error);
    run->session.engine = NULL;
    return rc;
}

int onlooker_between(struct onlooker *o, struct dsdn_follow *follow, uint64_t heights_left,
                     struct dsdn_error *error)
{
    struct dsdn_engine *engine = dsdn_follow_engine(follow);
    const int rc = onlooker_go_back(o, engine, error);
    if (rc || !o->run->options->verify || o->near_end) return rc;
    o->near_end = heights_left <= (uint64_t)DSDN_SETTING(dsdn_engine_state(engine), fork_window);
    series_offer(&o->snapshots, &o->run->done, engine, dsdn_follow_settled(follow), o->near_end);
    return DSDN_OK;
}
