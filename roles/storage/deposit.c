#include "roles/storage/deposit.h"

#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/gas/effects.h"
#include "roles/gas/queries.h"
#include "roles/rules.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"

bool dsdn_rows_erasable(const struct dsdn_state *s)
{
    return dsdn_state_rule(s, rows_are_erasable) && dsdn_rent_known(s);
}

uint64_t dsdn_row_deposit(const struct dsdn_state *s, uint64_t rows)
{
    return dsdn_rows_erasable(s) ? dsdn_capped_mul(dsdn_whole(DSDN_SETTING(s, row_deposit)), rows) : 0;
}

uint64_t dsdn_storage_row_price(const struct dsdn_state *s, uint64_t rows)
{
    uint64_t deposit = dsdn_row_deposit(s, rows);
    return deposit ? deposit : dsdn_row_price(s, rows);
}

dsdn_outcome dsdn_declaration_charge(struct dsdn_context *c, uint32_t proofs, uint32_t fee_rows,
                                     uint64_t deposit)
{
    if (deposit) {
        uint64_t fees =
            dsdn_capped_add(dsdn_capped_mul(dsdn_proof_fee(c->state), proofs), dsdn_price_of(c, fee_rows));
        uint64_t needs = dsdn_capped_add(fees, deposit);
        if (needs > dsdn_chain_spendable(c->state, c->author, c->time_ms)) return dsdn_author_short_of(c, needs);
    }
    return dsdn_proofs_price(c, proofs, fee_rows);
}

/* ---- counts and deposits ---- */

/* NULL if the network does not count rows, or an unverified checkpoint lacks the lease. */
static struct dsdn_row_lease *owners_lease(struct dsdn_state *s, uint32_t object)
{
    uint32_t row = dsdn_rows_erasable(s) ? dsdn_lease_find(s, dsdn_object_at(s, object)->owner) : DSDN_NO_ROW;
    return row == DSDN_NO_ROW ? NULL : dsdn_lease_edit(s, row);
}

static void take_deposit(struct dsdn_state *s, struct dsdn_row_lease *lease, uint64_t deposit)
{
    if (deposit) dsdn_units_hold(s, lease->owner, &lease->deposits, deposit, DSDN_MOVE_row_deposit);
}

static void return_deposit(struct dsdn_state *s, struct dsdn_row_lease *lease, uint64_t deposit)
{
    if (deposit) dsdn_units_free(s, &lease->deposits, lease->owner, deposit, DSDN_MOVE_refund);
}

void dsdn_object_row_added(struct dsdn_state *s, uint32_t object, uint64_t deposit)
{
    struct dsdn_row_lease *lease = owners_lease(s, object);
    if (!lease) return;
    lease->objects++;
    dsdn_object_edit(s, object)->deposit = deposit;
    take_deposit(s, lease, deposit);
}

void dsdn_chunk_row_added(struct dsdn_state *s, uint32_t chunk, uint64_t deposit)
{
    uint32_t object = dsdn_chunk_at(s, chunk)->object;
    struct dsdn_row_lease *lease = owners_lease(s, object);
    if (!lease) return;
    dsdn_object_edit(s, object)->chunk_rows++;
    dsdn_chunk_edit(s, chunk)->deposit = deposit;
    take_deposit(s, lease, deposit);
}

void dsdn_chunk_row_ends(struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    struct dsdn_row_lease *lease = owners_lease(s, k->object);
    if (!lease) return;
    dsdn_object_edit(s, k->object)->chunk_rows--;
    return_deposit(s, lease, k->deposit);
}

/* ---- erasing ---- */

dsdn_outcome dsdn_erase_refusal(const struct dsdn_state *s, enum dsdn_row_kind kind, uint32_t row,
                                bool by_sequencer)
{
    if (kind == DSDN_ROW_CHUNK) {
        if (!dsdn_chunk_to_go(s, row)) return DSDN_UNMET(DELETE_NOT_REQUESTED);
        return dsdn_chunk_held(dsdn_chunk_at(s, row)) ? DSDN_UNMET(ROW_IN_USE) : DSDN_RESULT(OK);
    }
    const struct dsdn_row_object *o = dsdn_object_at(s, row);
    if (!dsdn_object_gone(s, o)) return DSDN_UNMET(DELETE_NOT_REQUESTED);
    if (o->chunk_rows) return DSDN_UNMET_BY(s, ROW_IN_USE, o->chunk_rows);
    /* A bucket's head has no chunks, and is still in use while it is marked as deleted. */
    return by_sequencer && !o->chunk_count && !dsdn_rent_expired(s, o) ? DSDN_RESULT(NOT_AUTHORISED)
                                                                       : DSDN_RESULT(OK);
}

static void erase_object(struct dsdn_state *s, uint32_t object)
{
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    struct dsdn_row_lease *lease = owners_lease(s, object);
    if (lease) {
        lease->objects--;
        return_deposit(s, lease, o->deposit);
    }
    dsdn_request_drop(s, DSDN_ROW_OBJECT, o->object);
    dsdn_object_erase(s, object);
}

static uint32_t find_object(const struct dsdn_context *c, const uint8_t key[32])
{
    uint32_t own = dsdn_from_authority(c) ? DSDN_NO_ROW : dsdn_query_object(c->state, c->author, key);
    return own != DSDN_NO_ROW ? own : dsdn_object_find(c->state, key);
}

dsdn_outcome dsdn_reduce_row_erased(struct dsdn_context *c, const struct dsdn_ev_row_erased *e)
{
    struct dsdn_state *s = c->state;
    bool is_chunk = e->kind == DSDN_ROW_CHUNK, by_sequencer = dsdn_from_authority(c);
    uint32_t row = is_chunk ? dsdn_chunk_find(s, e->key) : find_object(c, e->key);
    if (row == DSDN_NO_ROW) return is_chunk ? DSDN_UNMET(CHUNK_UNKNOWN) : DSDN_UNMET(OBJECT_UNKNOWN);
    const uint8_t *owner = dsdn_object_at(s, is_chunk ? dsdn_chunk_at(s, row)->object : row)->owner;
    if (!by_sequencer && !dsdn_equal32(c->author, owner)) return DSDN_RESULT(NOT_AUTHORISED);
    dsdn_outcome refusal = dsdn_erase_refusal(s, e->kind, row, by_sequencer);
    if (refusal) return refusal;

    if (is_chunk)
        dsdn_chunk_go(s, row);
    else
        erase_object(s, row);
    return DSDN_RESULT(OK);
}

/* ---- migration ---- */

void dsdn_row_counts_rows(const struct dsdn_state *s, uint32_t *rows)
{
    const struct dsdn_table *objects = &s->tables[dsdn_TABLE_object];
    for (uint32_t row = 0; dsdn_rent_known(s) && row < objects->row_end; row++)
        rows[dsdn_TABLE_lease] +=
            dsdn_table_live(objects, row) && dsdn_lease_find(s, dsdn_object_at(s, row)->owner) == DSDN_NO_ROW;
}

void dsdn_row_counts_migrate(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_table *objects = &s->tables[dsdn_TABLE_object], *chunks = &s->tables[dsdn_TABLE_chunk];
    if (!dsdn_rent_known(s)) return;
    for (uint32_t row = 0; row < objects->row_end; row++) {
        if (!dsdn_table_live(objects, row)) continue;
        const uint8_t *owner = dsdn_object_at(s, row)->owner;
        uint32_t lease = dsdn_lease_find(s, owner);
        dsdn_lease_edit(s, lease == DSDN_NO_ROW ? dsdn_lease_insert(s, owner) : lease)->objects++;
    }
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row)) dsdn_object_edit(s, dsdn_chunk_at(s, row)->object)->chunk_rows++;
}
