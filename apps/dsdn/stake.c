/* stake.c: tokens locked behind nodes (docs/explanation/economics.md). */
#include "views/tokens.h"
#include "client/agent.h"

#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"

#include <stdlib.h>
#include <string.h>

static void print_units(const char *before, uint64_t units)
{
    char text[CLI_TOKENS_LEN];
    printf("%s%s tokens\n", before, cli_tokens_text(units, text));
}

static int list(const struct agent *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *stakes = &s->tables[dsdn_TABLE_stake];
    uint32_t *rows = NULL;
    int rc = dsdn_table_sorted(stakes, &rows, error);
    if (rc) return rc;
    print_units("free ", dsdn_chain_spendable(s, a->key.public_key, dsdn_head(s)->time_ms));
    for (uint32_t i = 0; i < stakes->live_cnt; i++) {
        const struct dsdn_row_stake *row = dsdn_stake_at(s, rows[i]);
        char node[65];
        if (!dsdn_equal32(row->staker, a->key.public_key)) continue;
        dsdn_hex_encode(row->beneficiary, 32, node);
        printf("%s ", node);
        print_units("", row->amount);
        if (row->unbonding) print_units("  on its way back: ", row->unbonding);
    }
    free(rows);
    return DSDN_OK;
}

static int move(struct agent *a, const uint8_t node[32], uint64_t units, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_node_find(s, node);
    struct dsdn_ev_stake_withdraw_requested back = {.beneficiary = node, .amount = {.units = units}};
    struct dsdn_ev_stake_deposited there = {.staker = a->key.public_key,
                                            .beneficiary = node,
                                            /* a storage node is registered behind its stake */
                                            .role = row == DSDN_NO_ROW ? DSDN_NODE_ROLE_STORAGE : dsdn_node_at(s, row)->role,
                                            .amount = {.units = units}};
    return a->options->withdraw ? agent_do(a, dsdn_EVENT_stake_withdraw_requested, &back, error)
                                : agent_do(a, dsdn_EVENT_stake_deposited, &there, error);
}

static int read_wish(const struct cli_arguments *arguments, uint8_t node[32], uint64_t *units, struct dsdn_error *error)
{
    const char *id = arguments->items[0], *tokens = arguments->items[1];
    if (arguments->cnt < 2) return dsdn_fail(error, DSDN_E_USAGE, "stake NODE needs a number of tokens behind it");
    int rc = dsdn_typed_hex("a node's id", id, strlen(id), node, 32, error);
    if (rc || cli_tokens(tokens, units)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is no number of tokens, such as 500 or 0.25", tokens);
}

int command_stake(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    uint8_t node[32];
    uint64_t units = 0;
    bool moves = arguments->cnt > 0;
    int rc = moves ? read_wish(arguments, node, &units, error) : DSDN_OK;
    if (rc) return rc;
    rc = agent_open(&a, options, moves ? AGENT_WRITES : AGENT_READS, error);
    if (!rc && !dsdn_stake_judged(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "this network has no tokens: its nodes need no stake");
    if (!rc && moves) rc = move(&a, node, units, error);
    if (!rc) rc = list(&a, error);
    agent_close(&a);
    return rc;
}
