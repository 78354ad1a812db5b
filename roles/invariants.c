#include "roles/invariants.h"

#include "roles/chain/queries.h"

#include <inttypes.h>
#include <stdio.h>

struct amount_text {
    char text[24];
};

/* Without trailing zeros, so that four amounts fit in a line. */
static struct amount_text in_tokens(uint64_t units)
{
    enum { TOKEN = 100000000 };
    struct amount_text out;
    int len = snprintf(out.text, sizeof out.text, "%" PRIu64 ".%08" PRIu64, units / TOKEN, units % TOKEN);
    while (out.text[len - 1] == '0') len--;
    out.text[len - (out.text[len - 1] == '.')] = 0;
    return out;
}

/* The sum fits, because the genesis was checked. */
static uint64_t genesis_supply(const struct dsdn_ev_genesis_declared *genesis)
{
    struct dsdn_rec_allocation allocation;
    struct dsdn_rec_validator_entry validator;
    uint64_t units = 0;
    const struct dsdn_list *list = &genesis->allocations;
    const uint8_t *at = list->items;
    for (uint32_t i = 0;
         i < list->count && (at = dsdn_get_allocation(at, list->items + list->len, &allocation)); i++)
        if (!allocation.amount.asset) units += allocation.amount.units;
    list = &genesis->validators;
    at = list->items;
    for (uint32_t i = 0;
         i < list->count && (at = dsdn_get_validator_entry(at, list->items + list->len, &validator)); i++)
        if (!validator.stake.asset) units += validator.stake.units;
    return units;
}

static bool supply_holds(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                         char *detail, size_t cap)
{
    if (!dsdn_supply_sound(s)) {
        (void)snprintf(detail, cap, "balances, stakes, escrows and the treasury do not add up to the supply");
        return false;
    }
    uint32_t row = dsdn_supply_find(s, "\0");
    if (row == DSDN_NO_ROW) {
        (void)snprintf(detail, cap, "this network has no tokens");
        return !dsdn_stake_judged(s);
    }
    const struct dsdn_row_supply *supply = dsdn_supply_at(s, row);
    uint64_t first = genesis_supply(genesis);
    bool conserved = (dsdn_u128)supply->issued + supply->burned == (dsdn_u128)first + supply->minted;
    (void)snprintf(detail, cap, "%s %s %s at genesis + %s minted - %s burnt", in_tokens(supply->issued).text,
                   conserved ? "=" : "is not", in_tokens(first).text, in_tokens(supply->minted).text,
                   in_tokens(supply->burned).text);
    return conserved;
}

static bool replicas_hold(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis,
                          char *detail, size_t cap)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node], *chunks = &s->tables[dsdn_TABLE_chunk];
    uint64_t replicas = s->tables[dsdn_TABLE_replica].live_cnt, of_nodes = 0, of_chunks = 0;
    (void)genesis;
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) of_nodes += dsdn_node_at(s, row)->replica_cnt;
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row))
            of_chunks += (uint64_t)dsdn_chunk_at(s, row)->holders_cnt + dsdn_chunk_at(s, row)->suspects_cnt;
    if (of_nodes == replicas && of_chunks == replicas) return true;
    (void)snprintf(detail, cap,
                   "there are %" PRIu64 " replicas, but nodes count %" PRIu64 " and chunks %" PRIu64,
                   replicas, of_nodes, of_chunks);
    return false;
}

const struct dsdn_invariant dsdn_invariants[] = {
    {"supply", "all holdings add up to the genesis supply, plus what was minted, less what was burnt",
     supply_holds},
    {"replicas", "nodes and chunks count as many replicas as there are", replicas_hold},
    {NULL, NULL, NULL},
};
