#include "roles/registry/absence.h"

#include "roles/amount.h"
#include "roles/rules.h"
#include "statemachine/clock.h"

enum { ABSENCES_MAX = 10 };

void dsdn_absence_note(struct dsdn_context *c, uint32_t node)
{
    if (!dsdn_rule(c, absences_are_counted) || !dsdn_node_at(c->state, node)->replica_cnt) return;
    struct dsdn_row_node *n = dsdn_node_edit(c->state, node);
    int64_t each_ms = DSDN_SETTING(c->state, unbonding_ms);
    uint64_t forgiven_ms = dsdn_time_after(n->forgiven_ms > c->time_ms ? n->forgiven_ms : c->time_ms, each_ms);
    uint64_t latest_ms = dsdn_capped_add(c->time_ms, dsdn_capped_mul(dsdn_whole(each_ms), ABSENCES_MAX));
    n->absent_ms = c->time_ms;
    n->forgiven_ms = forgiven_ms < latest_ms ? forgiven_ms : latest_ms;
}

uint32_t dsdn_absences(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    uint64_t each_ms = dsdn_whole(DSDN_SETTING(s, unbonding_ms)), left_ms = dsdn_capped_sub(node->forgiven_ms, node->absent_ms);
    uint64_t cnt = left_ms && each_ms ? (left_ms - 1) / each_ms + 1 : 0;
    return cnt < ABSENCES_MAX ? (uint32_t)cnt : ABSENCES_MAX;
}

uint64_t dsdn_retirement_final_until(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    return node->resumed_ms ? dsdn_time_after(node->resumed_ms, DSDN_SETTING(s, retire_ms)) : 0;
}
