#include "roles/receipts/suspicion.h"

#include "roles/chain/queries.h"
#include "roles/tables.h"

static bool has_transferred(const struct dsdn_state *s, const uint8_t from[32], const uint8_t to[32])
{
    uint8_t key[64];
    memcpy(key, from, 32);
    memcpy(key + 32, to, 32);
    return dsdn_transfer_link_find(s, key) != DSDN_NO_ROW;
}

/* A large transfer counts even if nobody has declared it: those who deal with themselves would not. */
static uint8_t relations(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32])
{
    bool transfer = has_transferred(s, a, b) || has_transferred(s, b, a);
    return (uint8_t)(dsdn_chain_affinity(s, a, b) | (transfer ? DSDN_AFFINE_TRANSFER : 0));
}

const char *dsdn_self_dealing_suspicion(const struct dsdn_state *s, const uint8_t node[32], const uint8_t payer[32])
{
    uint32_t row = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW || dsdn_zero32(payer)) return NULL;
    uint8_t kinds = relations(s, node, payer) | relations(s, dsdn_node_at(s, row)->operator, payer);
    if (kinds & DSDN_AFFINE_SAME_OWNER) return "same_owner";
    if (kinds & DSDN_AFFINE_SAME_OPERATOR) return "same_operator";
    return kinds ? "large_transfer" : NULL;
}
