/* downgrade.c: workers that fail at heavy workloads.  A failure counts only once another node has completed the workload, because
 * anybody can submit one that no node can run. */
#include "roles/work/score.h"
#include "roles/work/work.h"

enum { DATACENTER = 1 }; /* column node_class */

static uint32_t row_of(const struct dsdn_state *s, const uint8_t node[32])
{
    return s->tables[dsdn_TABLE_downgrade].live_cnt ? dsdn_downgrade_find(s, node) : DSDN_NO_ROW;
}

bool dsdn_work_downgraded(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    uint32_t row = row_of(s, node);
    return row != DSDN_NO_ROW && dsdn_downgrade_at(s, row)->until_ms > time_ms;
}

bool dsdn_work_datacenter(const struct dsdn_state *s, const struct dsdn_row_node *n, uint64_t time_ms)
{
    return n->node_class == DATACENTER && !dsdn_work_downgraded(s, n->id, time_ms);
}

static bool counts(const struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    return dsdn_v5(c) && w->pricing == DSDN_PRICING_TARIFF && w->replicas <= 1 && dsdn_work_heavy(w);
}

void dsdn_downgrade_failed(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    if (counts(c, w)) dsdn_crew_demote(w, w->node);
}

static void blame(struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t row = dsdn_downgrade_find(c->state, node);
    struct dsdn_row_downgrade *d = dsdn_downgrade_edit(c->state, row == DSDN_NO_ROW ? dsdn_downgrade_insert(c->state, node) : row);
    if (++d->failures < DSDN_DOWNGRADE_FAILURES) return;
    d->failures = 0;
    d->until_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(c->state, downgrade_ms));
}

static void forgive(struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t row = row_of(c->state, node);
    if (row == DSDN_NO_ROW) return;
    if (dsdn_downgrade_at(c->state, row)->until_ms > c->time_ms)
        dsdn_downgrade_edit(c->state, row)->failures = 0;
    else
        dsdn_downgrade_erase(c->state, row);
}

void dsdn_downgrade_done(struct dsdn_context *c, const struct dsdn_row_workload *w)
{
    if (!counts(c, w)) return;
    for (size_t i = 0; i < DSDN_WORK_TRIES - 1 && 32 * i < w->demoted_len; i++)
        if (!dsdn_equal32(w->demoted + 32 * i, w->node)) blame(c, w->demoted + 32 * i);
    forgive(c, w->node);
}
