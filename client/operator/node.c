/* node.c: registers and updates a storage node, and moves its stake. */
#include "client/operator/operator.h"

#include "roles/registry/absence.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "views/tokens.h"
#include "views/words/operators.h"

#include <strings.h>

enum { ZONE_MAX = 32, ADDRESS_MAX = 64 };

/* Where nodes need a stake it has to be there first. */
static int check_stake(const struct dsdn *a, const uint8_t node[32], uint8_t node_class, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char id[65], tokens[CLI_TOKENS_LEN];
    if (!dsdn_gate_stake(s, node, a->key.public_key, DSDN_NODE_ROLE_STORAGE, node_class)) return DSDN_OK;
    dsdn_hex_encode(node, 32, id);
    return dsdn_fail(error, DSDN_E_USAGE, "the node first needs a stake of %s tokens: dsdn stake %s TOKENS",
                     cli_tokens_text(dsdn_stake_minimum(s, DSDN_NODE_ROLE_STORAGE, node_class), tokens), id);
}

/* The row that the log has of a node, unless it left. */
static const struct dsdn_row_node *known(const struct dsdn *a, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    return row == DSDN_NO_ROW || dsdn_node_at(s, row)->status == DSDN_NODE_CLOSED ? NULL
                                                                                  : dsdn_node_at(s, row);
}

int client_node_register(struct dsdn *a, const struct dsdn_registration *registration, bool *active, struct dsdn_error *error)
{
    const uint8_t *node = registration->node->public_key;
    if (known(a, node)) return dsdn_fail(error, DSDN_E_EXISTS, "this node is already registered; `dsdn node update` changes it");
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a)};
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    int rc = dsdn_registration_write(registration, dsdn_head(follower_state(&a->follower))->version, clock_time(), &draft, error);
    if (!rc) rc = operator_check_listed(follower_state(&a->follower), a->key.public_key, error);
    if (!rc) rc = check_stake(a, node, registration->datacenter, error);
    if (!rc) rc = agent_send(a, &draft, error);
    dsdn_draft_free(&draft);
    const struct dsdn_row_node *row = known(a, node); /* perhaps through the same command, which was interrupted */
    bool ours = row && dsdn_equal32(row->operator, a->key.public_key);
    *active = ours && row->status == DSDN_NODE_ACTIVE;
    return ours ? DSDN_OK : rc;
}

/* Counts the nodes whose ID begins with `prefix`; *row is one of them. */
static uint32_t count_matches(const struct dsdn_state *s, const uint8_t *operator, const char *prefix, uint32_t *row)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_node];
    uint32_t cnt = 0;
    char id[65];
    for (uint32_t i = 0; *prefix && i < t->row_end; i++) {
        if (!dsdn_table_live(t, i) || (operator && !dsdn_equal32(dsdn_node_at(s, i)->operator, operator))) continue;
        dsdn_hex_encode(dsdn_node_at(s, i)->id, 32, id);
        if (strncasecmp(id, prefix, strlen(prefix)) != 0) continue;
        cnt++;
        *row = i;
    }
    return cnt;
}

bool client_node_is_abbreviated(const char *text)
{
    size_t len = strspn(text, "0123456789abcdefABCDEF");
    return !text[len] && len >= 8 && len < 64;
}

int client_node_expand(const struct dsdn_state *s, const uint8_t *operator, const char *prefix, uint8_t id[32], struct dsdn_error *error)
{
    uint32_t row = DSDN_NO_ROW, cnt = count_matches(s, operator, prefix, &row);
    if (cnt > 1) return dsdn_fail(error, DSDN_E_USAGE, "%u nodes begin with %s: give more digits", cnt, prefix);
    if (!cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "%s begins with %s: give the node's id, which has 64 hex digits",
                         operator ? "none of your nodes" : "no node", prefix);
    memcpy(id, dsdn_node_at(s, row)->id, 32);
    return DSDN_OK;
}

int client_node_find(const struct dsdn *a, const char *prefix, uint32_t *row, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char own[65];
    uint32_t other, matches = count_matches(s, NULL, prefix, &other), ours = count_matches(s, a->key.public_key, prefix, row);
    if (ours == 1) return DSDN_OK;
    if (ours) return dsdn_fail(error, DSDN_E_USAGE, "%u of your nodes begin with %s: give more digits", ours, prefix);
    if (matches)
        return dsdn_fail(error, DSDN_E_USAGE, "node %s has another operator: use that key, with --key or --home", prefix);
    dsdn_hex_encode(a->key.public_key, 32, own);
    if (strcmp(prefix, own) == 0)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "your own key is not registered as a node: give the node's id, or --node-key FILE");
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "node \"%.64s\" is not registered: give the node's id, or --node-key FILE", prefix);
}

int client_node_update(struct dsdn *a, uint32_t row, const char *zone, const char *address, uint64_t capacity_gb,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_node n = *dsdn_node_at(s, row); /* copies: the state changes while the event is on its way */
    char old_zone[ZONE_MAX + 1] = "", old_address[ADDRESS_MAX + 1] = "";
    memcpy(old_zone, dsdn_zone_at(s, n.zone)->name, ZONE_MAX);
    memcpy(old_address, n.address, n.address_len);
    bool resumes = zone && n.retiring; /* naming a zone cancels a retirement */
    if (!zone) zone = old_zone;
    if (!address) address = old_address;
    if (!capacity_gb) capacity_gb = n.capacity_gb;
    if (n.status == DSDN_NODE_CLOSED)
        return dsdn_fail(error, DSDN_E_USAGE, "the node has left the network; `dsdn node register` brings it back");
    uint64_t final_ms = dsdn_retirement_final_until(s, &n), now_ms = dsdn_head(s)->time_ms;
    if (resumes && final_ms > now_ms)
        return dsdn_fail(error, DSDN_E_USAGE, "this node has cancelled a retirement recently, and can cancel another only in %llu hours",
                         (unsigned long long)((final_ms - now_ms - 1) / 3600000 + 1));
    int rc = resumes ? agent_do(a, dsdn_EVENT_node_retiring, &(struct dsdn_ev_node_retiring){n.id, 0}, error) : DSDN_OK;
    if (rc) return rc;
    if (strcmp(zone, old_zone) == 0 && strcmp(address, old_address) == 0 && capacity_gb == n.capacity_gb) return DSDN_OK;
    const struct dsdn_ev_node_updated e = {.node_id = n.id,
                                           .zone = {(const uint8_t *)zone, (uint32_t)strlen(zone)},
                                           .address = {(const uint8_t *)address, (uint32_t)strlen(address)},
                                           .capacity_gb = (uint32_t)capacity_gb};
    return agent_do(a, dsdn_EVENT_node_updated, &e, error);
}

int client_stake(struct dsdn *a, const uint8_t node[32], uint64_t units, bool withdraw, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    struct dsdn_ev_stake_withdraw_requested back = {.beneficiary = node, .amount = {.units = units}};
    struct dsdn_ev_stake_deposited there = {.staker = a->key.public_key,
                                            .beneficiary = node,
                                            /* a storage node is registered behind its stake */
                                            .role = row == DSDN_NO_ROW ? DSDN_NODE_ROLE_STORAGE : dsdn_node_at(s, row)->role,
                                            .amount = {.units = units}};
    return withdraw ? agent_do(a, dsdn_EVENT_stake_withdraw_requested, &back, error)
                    : agent_do(a, dsdn_EVENT_stake_deposited, &there, error);
}
