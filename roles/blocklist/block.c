/* block.c: the blocklist.  It writes only its own table and deadlines, so no object, replica or lease can change. */
#include "log/hash.h"
#include "roles/blocklist/queries.h"
#include "roles/chain/effects.h"
#include "roles/governance/effects.h"
#include "roles/governance/queries.h"
#include "statemachine/partial.h"

void dsdn_block_entry_of_hash(const uint8_t hash[32], uint8_t entry[32])
{
    dsdn_tagged("dsdn/block-hash/5", hash, 32, entry);
}

void dsdn_block_entry_of_host(struct dsdn_view host, uint8_t entry[32])
{
    dsdn_tagged("dsdn/block-host/5", host.bytes, host.len, entry);
}

const struct dsdn_row_block *dsdn_block_of(const struct dsdn_state *s, const uint8_t entry[32])
{
    uint32_t row = dsdn_block_find(s, entry);
    return row == DSDN_NO_ROW ? NULL : dsdn_block_at(s, row);
}

static bool in_force(const struct dsdn_state *s, const uint8_t entry[32])
{
    const struct dsdn_row_block *block = dsdn_block_of(s, entry);
    return block && !block->simulated;
}

bool dsdn_hash_blocked(const struct dsdn_state *s, const uint8_t hash[32])
{
    uint8_t entry[32];
    if (dsdn_table_is_empty(&s->tables[dsdn_TABLE_block])) return false;
    dsdn_block_entry_of_hash(hash, entry);
    return in_force(s, entry);
}

bool dsdn_host_blocked(const struct dsdn_state *s, struct dsdn_view host)
{
    uint8_t entry[32];
    if (dsdn_table_is_empty(&s->tables[dsdn_TABLE_block])) return false;
    dsdn_block_entry_of_host(host, entry);
    return in_force(s, entry);
}

static bool is_simulation(const struct dsdn_state *s)
{
    return dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP;
}

/* As dsdn_governed, but in Bootstrap mode an active validator needs nobody's approval. */
static dsdn_outcome authorise(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal)
{
    const struct dsdn_state *s = c->state;
    uint32_t row = is_simulation(s) && !approvals->count ? dsdn_sys_validator_find(s, c->author) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW || dsdn_sys_validator_at(s, row)->status != DSDN_VALIDATOR_ACTIVE) return dsdn_governed(c, approvals, proposal);
    *proposal = DSDN_NO_ROW;
    return DSDN_RESULT(OK);
}

static void clear_deadline(struct dsdn_context *c, const struct dsdn_row_block *block)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_TIME, block->until_ms, DSDN_DEADLINE_block_end, block->entry, 32);
}

static void put(struct dsdn_context *c, const uint8_t entry[32], uint16_t basis)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_block_find(s, entry);
    if (row == DSDN_NO_ROW)
        row = dsdn_block_insert(s, entry);
    else
        clear_deadline(c, dsdn_block_at(s, row));
    struct dsdn_row_block *block = dsdn_block_edit(s, row);
    block->basis = basis;
    block->simulated = is_simulation(s);
    block->until_ms = dsdn_time_after(c->time_ms, DSDN_SETTING(s, block_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, block->until_ms, DSDN_DEADLINE_block_end, entry, 32);
}

dsdn_outcome dsdn_reduce_pointer_blocked(struct dsdn_context *c, const struct dsdn_ev_pointer_blocked *e)
{
    uint32_t proposal;
    dsdn_outcome outcome = authorise(c, &e->approvals, &proposal);
    if (outcome) return outcome;
    if (!e->entries.count) return DSDN_RESULT(NO_EFFECT);
    if (is_simulation(c->state) && (outcome = dsdn_price(c, e->entries.count))) return outcome;

    for (size_t i = 0; i < e->entries.count; i++) put(c, e->entries.items + 32 * i, e->basis);
    return dsdn_governed_end(c, proposal, DSDN_RESULT(OK));
}

dsdn_outcome dsdn_reduce_pointer_unblocked(struct dsdn_context *c, const struct dsdn_ev_pointer_unblocked *e)
{
    uint32_t proposal;
    dsdn_outcome outcome = authorise(c, &e->approvals, &proposal);
    if (outcome) return outcome;

    bool removed = false;
    for (size_t i = 0; i < e->entries.count; i++) {
        uint32_t row = dsdn_block_find(c->state, e->entries.items + 32 * i);
        if (row == DSDN_NO_ROW) continue;
        clear_deadline(c, dsdn_block_at(c->state, row));
        dsdn_block_erase(c->state, row);
        removed = true;
    }
    /* A proposal is used up even if its entries are gone.  Otherwise it could undo a later block. */
    return dsdn_governed_end(c, proposal, removed || proposal != DSDN_NO_ROW ? DSDN_RESULT(OK) : DSDN_RESULT(NO_EFFECT));
}

void dsdn_fire_block_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_block_find(c->state, subject);
    if (row != DSDN_NO_ROW) dsdn_block_erase(c->state, row);
}
