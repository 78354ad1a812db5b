/* seniority.c: which replicas of a chunk are protected under protocol 3.0.0, and which ones are surplus first. */
#include "tests/twin/rules_v3.h"

static bool is_ranked(struct twin *t, const struct fact *replica)
{
    const struct fact *node = node_of(t, replica->key.bytes + 32);
    if (!get(replica, "seniority") || get(node, "retiring") || get(node, "status") == CLOSED) return false;
    if (is_pledged(t, node)) return true;
    saw(t, UNPLEDGED);
    return false;
}

bool is_protected(struct twin *t, const struct fact *replica)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    uint64_t seniors = 0;
    if (!is_ranked(t, replica)) return false;
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        const struct fact *other = replicas->rows[i];
        seniors += same(other->key.bytes, replica->key.bytes) && is_ranked(t, other) &&
                   get(other, "seniority") < get(replica, "seniority");
    }
    return seniors < smaller(rf_of(t, chunk_of(t, replica->key.bytes)), SUSPECTS);
}

static const uint8_t *operator_behind(struct twin *t, const struct fact *replica)
{
    return get_bytes(node_of(t, replica->key.bytes + 32), "operator");
}

bool is_doubled(struct twin *t, const struct fact *replica)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        const struct fact *other = replicas->rows[i];
        if (other == replica || !same(other->key.bytes, replica->key.bytes)) continue;
        if (!same(operator_behind(t, other), operator_behind(t, replica))) continue;
        if (get(other, "state") != LIVE || !is_ranked(t, other) || is_leaving(t, other)) continue;
        if (!is_ranked(t, replica) || get(other, "seniority") < get(replica, "seniority")) return true;
    }
    return false;
}

/* Holders are in surplus order if these bytes descend. */
static struct key surplus_order(struct twin *t, const struct fact *replica)
{
    struct key order = {.len = 0};
    uint64_t seniority = get(replica, "seniority");
    key_number(&order,
               get(replica, "state") == ASSIGNED          ? 4
               : get(replica, "leaving") == LOST_BUT_LIVE ? 3
               : is_leaving(t, replica)                   ? 2
                                                          : is_doubled(t, replica),
               1);
    key_number(&order, seniority ? seniority : UINT64_MAX, 8);
    key_number(&order, get(replica, "state_ordinal"), 8);
    return order;
}

struct fact *first_surplus(struct twin *t, const struct fact *chunk, enum surplus_of among)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    struct fact *first = NULL;
    struct key highest = {.len = 0};
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        struct fact *replica = replicas->rows[i];
        if (!same(replica->key.bytes, chunk->key.bytes) || get(replica, "state") == SUSPECT) continue;
        if (among == LIVE_REPLICAS ? get(replica, "state") != LIVE : is_protected(t, replica)) continue;
        struct key order = surplus_order(t, replica);
        if (!first || memcmp(order.bytes, highest.bytes, order.len) > 0) first = replica, highest = order;
    }
    return first;
}
