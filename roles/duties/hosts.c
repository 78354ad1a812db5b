#include "roles/duties/hosts.h"

#include "roles/amount.h"
#include "roles/committee/early.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"

enum { BPS_ALL = 10000, WINDOWS_JUDGED = 64 };

static bool is_coordinator(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_node_find(s, key);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    return n && n->role == DSDN_NODE_ROLE_COORDINATOR && n->status != DSDN_NODE_CLOSED;
}

static bool orders(const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    return dsdn_equal32(key, head->authority) || dsdn_committee_seated(s, head->authority_epoch, key);
}

static bool is_in_quorum(const struct dsdn_state *s, const uint8_t key[32])
{
    struct dsdn_walk w;
    uint8_t set[4];
    dsdn_store32_be(set, dsdn_head(s)->quorum_set);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_quorum_member], 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_quorum_member_at(s, row)->member, key)) return true;
    return false;
}

uint64_t dsdn_succession_least_power(const struct dsdn_state *s)
{
    uint32_t supply = dsdn_supply_find(s, "\0");
    return supply == DSDN_NO_ROW ? UINT64_MAX : dsdn_supply_at(s, supply)->issued / DSDN_SUPPLY_PARTS;
}

static bool has_power_as(const struct dsdn_state *s, const uint8_t key[32], uint8_t status)
{
    uint32_t row = dsdn_sys_validator_find(s, key);
    const struct dsdn_sys_row_validator *v = row == DSDN_NO_ROW ? NULL : dsdn_sys_validator_at(s, row);
    return v && v->status == status && v->stake >= dsdn_succession_least_power(s);
}

bool dsdn_host_is_spare(const struct dsdn_state *s, const uint8_t key[32])
{
    return has_power_as(s, key, DSDN_VALIDATOR_CANDIDATE) && is_coordinator(s, key);
}

/* A spare that is lost can still get a place, and is then in neither the committee nor the quorum set. */
static bool is_in_trouble(const struct dsdn_state *s, const uint8_t key[32])
{
    return has_power_as(s, key, DSDN_VALIDATOR_JAILED) ||
           (has_power_as(s, key, DSDN_VALIDATOR_ACTIVE) && dsdn_misses_reports(s, key));
}

uint32_t dsdn_hosts(const struct dsdn_state *s, const uint8_t *keys[DSDN_HOSTS_MAX])
{
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator];
    struct dsdn_walk w;
    uint32_t cnt = 0;
    dsdn_current_seats(&w, s);
    for (uint32_t row; cnt < DSDN_HOSTS_MAX && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        keys[cnt++] = dsdn_sys_committee_member_at(s, row)->coordinator_id;
    if (!cnt) keys[cnt++] = dsdn_head(s)->authority;
    for (uint32_t row = 0; cnt < DSDN_HOSTS_MAX && row < validators->row_end; row++) {
        if (!dsdn_table_live(validators, row)) continue;
        const uint8_t *key = dsdn_sys_validator_at(s, row)->id;
        if (!is_coordinator(s, key) || orders(s, key)) continue;
        if (is_in_quorum(s, key) || dsdn_host_is_spare(s, key) || is_in_trouble(s, key)) keys[cnt++] = key;
    }
    return cnt;
}

bool dsdn_host_has_duty(const struct dsdn_state *s, const uint8_t key[32], enum dsdn_ability ability)
{
    switch (ability) {
    case DSDN_SIGNS_BATCHES:
    case DSDN_POSTS: return orders(s, key);
    case DSDN_SIGNS_ROOTS: return dsdn_validator_active(s, key);
    case DSDN_CERTIFIES: return is_in_quorum(s, key);
    default: return true;
    }
}

/* Old misses leave the record while new ones enter it, so the windows are played through. */
uint64_t dsdn_time_to_jail_ms(const struct dsdn_state *s, const uint8_t key[32])
{
    uint64_t window_ms = dsdn_whole(DSDN_SETTING(s, duty_ms));
    if (!window_ms || !dsdn_head(s)->has_primary || !dsdn_validator_active(s, key)) return DSDN_NEVER_JAILED;
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, key);
    uint64_t misses = standing ? standing->misses : 0;
    uint64_t allowed =
        dsdn_capped_sub(BPS_ALL, dsdn_whole(DSDN_SETTING(s, uptime_min_bps))) * WINDOWS_JUDGED / BPS_ALL;
    for (uint64_t windows = 0; windows < WINDOWS_JUDGED; windows++) {
        misses = misses << 1 | 1;
        uint64_t cnt = 0;
        for (uint64_t rest = misses; rest; rest &= rest - 1) cnt++;
        if (cnt > allowed) return dsdn_capped_mul(windows, window_ms);
    }
    return DSDN_NEVER_JAILED;
}

bool dsdn_misses_reports(const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, key);
    return standing && (standing->misses & 1) && standing->window_end <= dsdn_clock_latest(s);
}
