/* founder.c: the founders replace each other (docs/rules/system.md). */
#include "roles/reducers.h"

enum { FOUNDERS_MAX = 64 };

static bool has_quorum_set(const struct dsdn_state *s)
{
    uint8_t first_member[6] = {0};
    dsdn_store32(first_member, __builtin_bswap32(dsdn_head(s)->quorum_set));
    return dsdn_sys_quorum_member_find(s, first_member) != DSDN_NO_ROW;
}

static uint8_t free_position(const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_founder];
    uint64_t taken = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row))
            taken |= UINT64_C(1) << dsdn_sys_founder_at(s, row)->position % FOUNDERS_MAX;
    return (uint8_t)__builtin_ctzll(~taken); /* there are fewer than 64 rows */
}

dsdn_outcome dsdn_reduce_founder_changed(struct dsdn_context *c, const struct dsdn_ev_founder_changed *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome agreed = dsdn_founders_agree(c, &e->approvals);
    if (agreed) return agreed;
    /* Programs without a state check the first quorum set against the founders of the genesis. */
    if (!has_quorum_set(s)) return DSDN_UNMET(QUORUM_EMPTY);
    bool removes = !dsdn_zero32(e->old_key), adds = !dsdn_zero32(e->new_key);
    uint32_t old = dsdn_sys_founder_find(s, e->old_key);
    if ((removes && old == DSDN_NO_ROW) || (adds && dsdn_sys_founder_find(s, e->new_key) != DSDN_NO_ROW))
        return DSDN_RESULT(CONFLICT);
    uint32_t cnt = s->tables[dsdn_sys_TABLE_founder].live_cnt + adds - removes;
    if (cnt > FOUNDERS_MAX || e->threshold <= cnt / 2 || e->threshold > cnt) return DSDN_RESULT(LIMIT);
    if (!removes && !adds && e->threshold == dsdn_head(s)->founder_m) return DSDN_RESULT(NO_EFFECT);
    if (adds && !(e->new_sig && dsdn_embedded_valid(c, "new_sig", e->new_key, e->new_sig)))
        return DSDN_RESULT(BAD_SIGNATURE);

    if (removes) dsdn_sys_founder_erase(s, old);
    if (adds) {
        uint8_t position = free_position(s);
        dsdn_sys_founder_edit(s, dsdn_sys_founder_insert(s, e->new_key))->position = position;
    }
    dsdn_sys_head_edit(s, 0)->founder_m = e->threshold;
    return DSDN_RESULT(OK);
}
