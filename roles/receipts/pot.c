/* pot.c: a node's pot: what its replicas add and lose, and what is left of a receipt after its draws. */
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/economy/effects.h"
#include "roles/receipts/receipts.h"
#include "roles/registry/queries.h"
#include "roles/storage/queries.h"
#include "statemachine/clock.h"

static void period_begin(const struct dsdn_state *s, struct dsdn_row_pot *pot, uint64_t time_ms)
{
    pot->collected_ms = time_ms;
    pot->due_ms = dsdn_time_after(time_ms, DSDN_SETTING(s, collect_ms));
}

static struct dsdn_row_pot *pot_of(struct dsdn_context *c, const uint8_t node[32])
{
    uint32_t row = dsdn_pot_find(c->state, node);
    if (row != DSDN_NO_ROW) return dsdn_pot_edit(c->state, row);
    struct dsdn_row_pot *pot = dsdn_pot_edit(c->state, dsdn_pot_insert(c->state, node));
    period_begin(c->state, pot, c->time_ms);
    return pot;
}

/* ---- replicas ---- */

void dsdn_pot_begin(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size)
{
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, rows->replica);
    struct dsdn_row_pot *pot = pot_of(c, r->node);
    pot->bytes = dsdn_capped_add(pot->bytes, size);
    r->earns_ms = c->time_ms;
}

static void add_weight(uint64_t *weight, uint64_t size, uint64_t seconds)
{
    *weight = dsdn_capped_add(*weight, dsdn_capped_mul(dsdn_pot_pages(size), seconds));
}

static void count(uint8_t *counter, uint8_t more, const struct dsdn_row_pot *pot)
{
    *counter = *counter + more < pot->draws ? (uint8_t)(*counter + more) : pot->draws;
}

/* A replica that moved to another node was copied from any holder, so it proves no more than a lost one. */
enum end { DELETED, MOVED, LOST };

static enum end end_of(const struct dsdn_state *s, uint32_t chunk, bool lost)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (dsdn_chunk_to_go(s, chunk)) return DELETED;
    return lost && k->live_cnt <= dsdn_object_at(s, k->object)->rf ? LOST : MOVED;
}

/* What the end of a replica means for the pending receipt. */
static void end_pending(struct dsdn_state *s, struct dsdn_row_pot *pot, const struct dsdn_row_replica *r, uint64_t size, enum end end)
{
    uint8_t drawn = dsdn_draws_take(s, pot, r->chunk);
    if (drawn) {
        count(end == DELETED ? &pot->voided : &pot->missed, drawn, pot);
        if (!pot->open) dsdn_pot_close(s, pot);
    } else if (end != DELETED && pot->stage != DSDN_POT_PROVING) {
        add_weight(&pot->dropped, size, dsdn_pot_seconds(r, pot->before_ms, pot->collected_ms));
        /* The node may see the seed's header before the log does, and give up just what would be drawn. */
        if (end == LOST && pot->stage == DSDN_POT_DRAWING) count(&pot->missed, 1, pot);
    }
}

static void end_replica(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size, enum end end)
{
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, rows->replica);
    uint32_t row = dsdn_pot_find(c->state, r->node);
    if (row != DSDN_NO_ROW) {
        struct dsdn_row_pot *pot = dsdn_pot_edit(c->state, row);
        pot->bytes = dsdn_capped_sub(pot->bytes, size);
        if (end != DELETED) add_weight(&pot->lost, size, dsdn_pot_seconds(r, pot->collected_ms, c->time_ms));
        if (pot->stage != DSDN_POT_IDLE) end_pending(c->state, pot, r, size, end);
    }
    r->earns_ms = 0;
}

void dsdn_pot_end(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size, bool lost)
{
    end_replica(c, rows, size, end_of(c->state, rows->chunk, lost));
}

void dsdn_pot_displace(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t size)
{
    end_replica(c, rows, size, DELETED);
}

uint64_t dsdn_pot_weight_start(const struct dsdn_state *s, uint32_t replica)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    uint32_t row = r->earns ? dsdn_pot_find(s, r->node) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return 0;
    return r->earns_ms > dsdn_pot_at(s, row)->collected_ms ? r->earns_ms : dsdn_pot_at(s, row)->collected_ms;
}

/* Moving earns_ms back puts the weight into the next draw, so the rent is proved like any other. */
void dsdn_pot_restore(struct dsdn_context *c, const struct dsdn_replica_rows *rows, uint64_t start_ms, uint64_t lost_ms)
{
    struct dsdn_row_replica *r = dsdn_replica_edit(c->state, rows->replica);
    uint32_t row = r->earns ? dsdn_pot_find(c->state, r->node) : DSDN_NO_ROW;
    r->earns_ms = 0;
    if (row == DSDN_NO_ROW) return;
    struct dsdn_row_pot *pot = dsdn_pot_edit(c->state, row);
    uint64_t seconds = dsdn_capped_sub(lost_ms / 1000, (start_ms > pot->collected_ms ? start_ms : pot->collected_ms) / 1000);
    uint64_t pages = dsdn_pot_pages(dsdn_rent_size(dsdn_chunk_at(c->state, rows->chunk)->size, 1));
    pot->lost = dsdn_capped_sub(pot->lost, dsdn_capped_mul(pages, seconds));
    r->earns_ms = dsdn_capped_sub(c->time_ms, 1000 * seconds);
}

/* ---- money ---- */

void dsdn_pot_credit(struct dsdn_state *s, const uint8_t node[32], uint64_t *promise, uint64_t units, enum dsdn_move_reason reason)
{
    uint32_t row = dsdn_pot_find(s, node), known = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW || known == DSDN_NO_ROW || dsdn_node_at(s, known)->status == DSDN_NODE_CLOSED) {
        dsdn_units_forfeit(s, promise, units, DSDN_MOVE_forfeit);
        return;
    }
    dsdn_units_pass(s, promise, &dsdn_pot_edit(s, row)->funds, units, reason);
}

static void become_idle(struct dsdn_row_pot *pot)
{
    pot->stage = DSDN_POT_IDLE;
    memset(pot->receipt, 0, 32);
    memset(pot->seed, 0, 32);
    pot->before_ms = pot->kept = pot->dropped = 0;
    pot->draws = pot->open = pot->missed = pot->voided = 0;
}

static void forfeit(struct dsdn_state *s, struct dsdn_row_pot *pot, struct dsdn_row_receipt *r, uint64_t units)
{
    pot->forfeited = dsdn_capped_add(pot->forfeited, units);
    dsdn_units_forfeit(s, &r->reward, units, DSDN_MOVE_forfeit);
}

/* A node collects when it is ready for challenges.  If the signature comes much later, the sequencer has chosen their time, perhaps
 * during an outage of the node.  A miss then costs only its share of the receipt. */
static uint64_t miss_factor(const struct dsdn_state *s, const struct dsdn_row_pot *pot, const struct dsdn_row_receipt *r)
{
    return r->signed_ms > dsdn_time_after(pot->collected_ms, DSDN_SETTING(s, answer_ms)) ? 1 : 2;
}

static void deduct(struct dsdn_state *s, struct dsdn_row_pot *pot, struct dsdn_row_receipt *r)
{
    if (pot->dropped) forfeit(s, pot, r, dsdn_part_of(r->reward, pot->dropped, dsdn_capped_add(pot->dropped, pot->kept)));
    uint64_t unmissed = dsdn_capped_sub(pot->draws, pot->missed), voided = pot->voided < unmissed ? pot->voided : unmissed;
    pot->fine = dsdn_capped_add(pot->fine, dsdn_capped_mul(miss_factor(s, pot, r), dsdn_part_of(r->reward, pot->missed, pot->draws)));
    dsdn_pot_credit(s, pot->node, &r->reward, dsdn_part_of(r->reward, voided, pot->draws), DSDN_MOVE_refund);
    uint64_t repaid = pot->fine < r->reward ? pot->fine : r->reward;
    pot->fine -= repaid;
    forfeit(s, pot, r, repaid);
}

static void record_service(struct dsdn_state *s, const struct dsdn_row_pot *pot)
{
    if (pot->missed)
        dsdn_service_fault(s, pot->node);
    else if (pot->kept && pot->voided < pot->draws)
        dsdn_service_proven(s, pot->node);
}

void dsdn_pot_close(struct dsdn_state *s, struct dsdn_row_pot *pot)
{
    if (dsdn_state_v4(s)) record_service(s, pot);
    uint32_t row = dsdn_receipt_find(s, pot->receipt);
    if (row != DSDN_NO_ROW) {
        deduct(s, pot, dsdn_receipt_edit(s, row));
        if (dsdn_receipt_at(s, row)->reward)
            dsdn_receipt_edit_indexed(s, row)->state = DSDN_RECEIPT_READY;
        else
            dsdn_receipt_erase(s, row);
    }
    become_idle(pot);
}

void dsdn_pot_expired(struct dsdn_state *s, struct dsdn_row_receipt *r)
{
    uint32_t row = dsdn_pot_find(s, r->node);
    dsdn_pot_credit(s, r->node, &r->reward, r->reward, DSDN_MOVE_refund);
    if (row == DSDN_NO_ROW || !dsdn_equal32(dsdn_pot_at(s, row)->receipt, r->receipt)) return;
    /* Nobody signed it, so the next receipt covers its period too. */
    struct dsdn_row_pot *pot = dsdn_pot_edit(s, row);
    pot->collected_ms = pot->before_ms;
    pot->lost = dsdn_capped_add(pot->lost, pot->dropped);
    dsdn_draws_clear(s, pot);
    become_idle(pot);
}

/* ---- migration ---- */

void dsdn_pots_rows(const struct dsdn_state *s, uint32_t *rows)
{
    rows[dsdn_TABLE_pot] += s->tables[dsdn_TABLE_node].live_cnt;
}

void dsdn_pots_migrate(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_table *holdings = &s->tables[dsdn_TABLE_holding];
    for (uint32_t row = 0; row < holdings->row_end; row++) {
        if (!dsdn_table_live(holdings, row)) continue;
        const struct dsdn_row_holding *h = dsdn_holding_at(s, row);
        if (dsdn_node_find(s, h->node) == DSDN_NO_ROW) continue;
        struct dsdn_row_pot *pot = pot_of(c, h->node);
        pot->bytes = dsdn_capped_add(pot->bytes, h->bytes);
        if (h->paid_ms < pot->collected_ms) period_begin(s, pot, h->paid_ms);
    }
}
