#include "roles/system/author.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/reducers.h"
#include "statemachine/clock.h"

static bool in_set(const struct dsdn_state *s, uint32_t set, const uint8_t author[32])
{
    uint8_t prefix[4];
    struct dsdn_walk w;
    dsdn_store32(prefix, __builtin_bswap32(set));
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_quorum_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_quorum_member_at(s, row)->member, author)) return true;
    return false;
}

static bool in_committee(const struct dsdn_state *s, const uint8_t author[32])
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_committee_member], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_committee_member_at(s, row)->coordinator_id, author)) return true;
    return dsdn_committee_drawn(s, author);
}

/* Everybody with a part in the network but its nodes. */
static bool has_seat(const struct dsdn_state *s, const uint8_t author[32])
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    return dsdn_sys_validator_find(s, author) != DSDN_NO_ROW ||
           dsdn_sys_founder_find(s, author) != DSDN_NO_ROW || dsdn_equal32(head->authority, author) ||
           (!dsdn_zero32(head->next_authority) && dsdn_equal32(head->next_authority, author)) ||
           in_set(s, head->quorum_set, author) || in_set(s, DSDN_EMERGENCY_SET, author) ||
           in_committee(s, author);
}

/* A node out of service whose stake is at risk for its replicas needs a way to prove them that the sequencer cannot block. */
static bool must_prove(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    return node->replica_cnt && (dsdn_reserve_backs(s, node) || dsdn_reserve_pledged(s, node));
}

/* So does one that must defend a result in a dispute. */
static bool must_defend(const struct dsdn_state *s, const struct dsdn_row_node *node)
{
    uint32_t worker = dsdn_state_v3(s) ? dsdn_worker_find(s, node->id) : DSDN_NO_ROW;
    return worker != DSDN_NO_ROW && dsdn_worker_at(s, worker)->games;
}

bool dsdn_system_registered(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t node = dsdn_node_find(s, author);
    return (node != DSDN_NO_ROW && dsdn_node_at(s, node)->status != DSDN_NODE_CLOSED) || has_seat(s, author);
}

bool dsdn_system_answers(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_node_find(s, author);
    const struct dsdn_row_node *node = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    bool staked = node && (node->role == DSDN_NODE_ROLE_STORAGE || node->role == DSDN_NODE_ROLE_VALIDATOR);
    return (staked && (node->status == DSDN_NODE_ACTIVE || must_prove(s, node) || must_defend(s, node))) || has_seat(s, author);
}

dsdn_outcome dsdn_system_admits(const struct dsdn_state *s, const uint8_t author[32])
{
    bool known = !dsdn_rows_priced(s) || dsdn_sys_nonce_find(s, author) != DSDN_NO_ROW ||
                 dsdn_account_find(s, author) != DSDN_NO_ROW || dsdn_system_registered(s, author);
    return known ? DSDN_RESULT(OK) : DSDN_UNMET(AUTHOR_UNKNOWN);
}
