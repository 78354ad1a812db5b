#include "client/heights.h"

#include "log/timing/block_time.h"
#include "roles/amount.h"
#include "roles/governance/queries.h"
#include "services/host/block_time.h"

#include <sys/param.h>

enum { LEAD_LEAST = 10 /* heights */ };

bool client_height_at(const struct dsdn *a, uint64_t time_ms, uint64_t *height)
{
    const struct follower *f = &a->follower;
    const struct dsdn_ev_genesis_declared *genesis = &f->genesis.event;
    const struct dsdn_sys_row_head *head = dsdn_head(follower_state(f));
    struct dsdn_follow_status log = {.newest = {.height = head->origin_height, .time_ms = head->origin_time}};
    if (!head->sequence && f->follow) dsdn_follow_status(f->follow, &log); /* no batch names a header yet */
    uint64_t blocks = dsdn_capped_sub(log.newest.height, genesis->da_start);
    uint64_t ms = dsdn_capped_sub(log.newest.time_ms, genesis->genesis_time);
    uint64_t block_ms = follower_block_time(f);
    bool is_new = head->sequence <= 1 && log.newest.height == genesis->da_start && log.newest.time_ms;
    if (is_new) block_ms = block_time_of_genesis(genesis);
    if (block_ms) blocks = 1, ms = block_ms;
    if (!head->has_primary || !blocks || !ms) return false;
    *height = dsdn_capped_add(log.newest.height,
                              dsdn_mul_div_up(dsdn_capped_sub(time_ms, log.newest.time_ms), blocks, ms));
    return true;
}

uint64_t client_height_soon(const struct dsdn *a, bool direct)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t soon = 0;
    (void)client_height_at(a, agent_now(a) + HEIGHTS_LEAD_MS, &soon);
    soon = MAX(soon, dsdn_height_latest(s) + LEAD_LEAST);
    return dsdn_capped_add(soon, direct ? dsdn_whole(DSDN_SETTING(s, origin_lag_max)) : 0);
}
