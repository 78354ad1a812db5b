/* node.c: the registration of a storage node: what `dsdn-node init --post` says, signed by whoever uses this
 * program. */
#include "apps/cli/tokens.h"
#include "apps/dsdn/agent.h"

#include "apps/dsdn/language.h"

#include "log/key_file.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/registry/queries.h"
#include "sinks/publish/registration.h"

#include <stdio.h>
#include <string.h>

static int check(const struct options *o, const char *what, struct dsdn_error *error)
{
    if (strcmp(what, "register") != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "there is no `node %.40s`; `dsdn help node` says what there is",
                         what);
    if (!o->zone || !o->address)
        return dsdn_fail(error, DSDN_E_USAGE, "`node register` wants --zone and --addr");
    return DSDN_OK;
}

/* Where nodes need a stake it has to be there first. */
static int check_stake(const struct agent *a, const uint8_t node[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char id[65], tokens[CLI_TOKENS_LEN];
    uint8_t node_class = a->options->datacenter;
    if (!dsdn_gate_stake(s, node, a->key.public_key, DSDN_NODE_ROLE_STORAGE, node_class)) return DSDN_OK;
    dsdn_hex_encode(node, 32, id);
    return dsdn_fail(error, DSDN_E_USAGE, "the node needs %s tokens behind it first: dsdn stake %s TOKENS",
                     cli_tokens_text(dsdn_stake_minimum(s, DSDN_NODE_ROLE_STORAGE, node_class), tokens), id);
}

static int say(struct agent *a, const struct dsdn_sign_key *node, struct dsdn_error *error)
{
    const struct options *o = a->options;
    const struct dsdn_registration r = {
        .node = node, .zone = o->zone, .address = o->address, .label = o->id, .capacity_gb = o->capacity_gb,
        .datacenter = o->datacenter};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = agent_nonce(a)};
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    memcpy(draft.author, a->key.public_key, 32);
    int rc = dsdn_registration_write(&r, dsdn_head(follower_state(&a->follower))->version, clock_time(),
                                     &draft, error);
    if (!rc) rc = check_stake(a, node->public_key, error);
    if (!rc) rc = agent_send(a, &draft, error);
    dsdn_draft_free(&draft);
    return rc;
}

/* The row that the log has of a node, unless it left. */
static const struct dsdn_row_node *known(const struct agent *a, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    return row == DSDN_NO_ROW || dsdn_node_at(s, row)->status == DSDN_NODE_CLOSED ? NULL
                                                                                  : dsdn_node_at(s, row);
}

int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    struct dsdn_sign_key node;
    char id[65];
    int rc = check(o, arguments->items[0], error);
    if (rc) return rc;
    rc = agent_open(&a, o, AGENT_WRITES, error);
    if (!rc && o->node_key) rc = dsdn_key_file_load(o->node_key, &node, error);
    if (!rc && !o->node_key) node = a.key;
    if (!rc) {
        if (known(&a, node.public_key))
            rc = dsdn_fail(error, DSDN_E_EXISTS,
                           "the log has this node already; `dsdn send` can change it by NodeUpdated");
        if (!rc) rc = say(&a, &node, error);
        if (a.sent.overtaken && known(&a, node.public_key)) rc = DSDN_OK; /* by the same command, which was stopped */
        if (!rc && !known(&a, node.public_key)) rc = agent_in_vain(&a, error);
        dsdn_hex_encode(node.public_key, 32, id);
        dsdn_sign_wipe(&node);
    }
    if (!rc) say_line(spoken("%s is registered, and gets chunks once the network admits it"), id);
    agent_close(&a);
    return rc;
}
