/* pot_draw.c: draws and challenges the replicas that a node must prove for a storage receipt (protocol 3.0.0).
 *
 * Each draw is a weighted reservoir sample over the node's replicas, so a replica's chance is its part of the period's rent.
 * The random numbers belong to the replica and not to its position: a node that learns the seed early cannot move the draws by
 * deleting small chunks of its own. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/economy/queries.h"
#include "roles/receipts/receipts.h"
#include "roles/storage/queries.h"
#include "statemachine/clock.h"
#include "statemachine/group.h"

enum { GIB_MONTHS = 16, PIECE = 256 };

uint8_t dsdn_draws_for(const struct dsdn_state *s, uint64_t reward)
{
    uint64_t unit = dsdn_storage_price(s) * GIB_MONTHS;
    uint64_t draws = unit ? dsdn_capped_sub(reward, 1) / unit + 1 : DSDN_DRAWS_MAX;
    return (uint8_t)(draws < DSDN_DRAWS_MAX ? draws : DSDN_DRAWS_MAX);
}

/* ---- rows ---- */

struct draw_key {
    uint8_t bytes[dsdn_KEY_LEN_draw];
};

static struct draw_key key_of(const uint8_t node[32], uint32_t number)
{
    struct draw_key key;
    memcpy(key.bytes, node, 32);
    key.bytes[32] = (uint8_t)number;
    return key;
}

static uint32_t draw_row(const struct dsdn_state *s, const uint8_t node[32], uint32_t number)
{
    struct draw_key key = key_of(node, number);
    return dsdn_draw_find(s, key.bytes);
}

static uint32_t draws_of(const struct dsdn_row_pot *pot)
{
    return pot->draws < DSDN_DRAWS_MAX ? pot->draws : DSDN_DRAWS_MAX;
}

static void decided(struct dsdn_state *s, struct dsdn_row_pot *pot, uint32_t row)
{
    dsdn_draw_erase(s, row);
    if (pot->open) pot->open--;
}

void dsdn_draws_make(struct dsdn_state *s, struct dsdn_row_pot *pot, uint64_t reward)
{
    pot->draws = pot->open = dsdn_draws_for(s, reward);
    for (uint32_t i = 0; i < pot->draws; i++) {
        struct draw_key key = key_of(pot->node, i);
        if (dsdn_draw_find(s, key.bytes) == DSDN_NO_ROW) dsdn_draw_insert(s, key.bytes);
    }
}

void dsdn_draws_clear(struct dsdn_state *s, struct dsdn_row_pot *pot)
{
    for (uint32_t i = 0, row; i < draws_of(pot); i++)
        if ((row = draw_row(s, pot->node, i)) != DSDN_NO_ROW) decided(s, pot, row);
}

uint8_t dsdn_draws_take(struct dsdn_state *s, struct dsdn_row_pot *pot, const uint8_t chunk[32])
{
    uint8_t cnt = 0;
    for (uint32_t i = 0; i < draws_of(pot); i++) {
        uint32_t row = draw_row(s, pot->node, i);
        if (row == DSDN_NO_ROW || !dsdn_draw_at(s, row)->asked || !dsdn_equal32(dsdn_draw_at(s, row)->chunk, chunk)) continue;
        decided(s, pot, row);
        cnt++;
    }
    return cnt;
}

/* The node's pot if it is in stage DRAWING, or NULL. */
static struct dsdn_row_pot *drawing(struct dsdn_state *s, const uint8_t node[32])
{
    uint32_t row = dsdn_pot_find(s, node);
    return row != DSDN_NO_ROW && dsdn_pot_at(s, row)->stage == DSDN_POT_DRAWING ? dsdn_pot_edit(s, row) : NULL;
}

/* ---- drawing ---- */

void dsdn_pot_signed(struct dsdn_context *c, const struct dsdn_row_receipt *r)
{
    uint32_t row = dsdn_pot_find(c->state, r->node);
    if (row == DSDN_NO_ROW) return; /* only in an unverified checkpoint */
    dsdn_pot_edit(c->state, row)->stage = DSDN_POT_DRAWING;
    /* This clock follows the origin, so the seed comes from a header that is newer than the signature. */
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_time_after(dsdn_clock(c), 1), DSDN_DEADLINE_pot_draw, r->node, 32);
}

/* Lets one replica replace the choice of each draw, with a probability of its weight over all weight so far. */
static void offer(const struct dsdn_state *s, struct dsdn_row_pot *pot, const struct dsdn_row_replica *r, const uint8_t **chosen)
{
    uint32_t chunk = r->earns ? dsdn_chunk_find(s, r->chunk) : DSDN_NO_ROW;
    if (chunk == DSDN_NO_ROW || dsdn_chunk_to_go(s, chunk)) return;
    uint64_t weight = dsdn_capped_mul(dsdn_pot_pages(dsdn_rent_size(dsdn_chunk_at(s, chunk)->size, 1)),
                                      dsdn_pot_seconds(r, pot->before_ms, pot->collected_ms) + 1);
    uint8_t message[65], random[32];
    memcpy(message, pot->seed, 32);
    memcpy(message + 32, r->chunk, 32);
    pot->kept = dsdn_capped_add(pot->kept, weight);
    for (uint32_t i = 0; i < draws_of(pot); i++) {
        message[64] = (uint8_t)(i / 4);
        if (i % 4 == 0) dsdn_tagged("dsdn/draw/3", message, sizeof message, random);
        if ((uint64_t)((dsdn_u128)dsdn_load64(random + 8 * (i % 4)) * pot->kept >> 64) < weight) chosen[i] = r->chunk;
    }
}

static void seed_pot(const struct dsdn_context *c, struct dsdn_row_pot *pot)
{
    uint8_t message[64];
    memcpy(message, c->origin.hash, 32);
    memcpy(message + 32, pot->receipt, 32);
    dsdn_tagged("dsdn/draw-seed/3", message, sizeof message, pot->seed);
}

static void challenge_next(struct dsdn_context *c, const uint8_t node[32], uint32_t number)
{
    struct draw_key key = key_of(node, number);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, DSDN_DEADLINE_pot_challenge, key.bytes, sizeof key.bytes);
}

void dsdn_fire_pot_draw(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find(s, subject), rows[PIECE + 1];
    struct dsdn_row_pot *pot = drawing(s, subject);
    if (!pot || node == DSDN_NO_ROW) return;
    const uint8_t *chosen[DSDN_DRAWS_MAX] = {NULL};
    bool first = dsdn_zero32(subject + 32);
    uint8_t key[64];
    if (first) seed_pot(c, pot);
    memcpy(key, subject + 32, 32);
    memcpy(key + 32, subject, 32);
    uint32_t cnt = dsdn_table_group(&s->tables[dsdn_TABLE_replica], node, first ? NULL : key, rows, PIECE + 1);
    for (uint32_t i = 0; i < cnt && i < PIECE; i++) offer(s, pot, dsdn_replica_at(s, rows[i]), chosen);
    for (uint32_t i = 0, row; i < DSDN_DRAWS_MAX; i++)
        if (chosen[i] && (row = draw_row(s, pot->node, i)) != DSDN_NO_ROW) memcpy(dsdn_draw_edit(s, row)->chunk, chosen[i], 32);

    if (cnt > PIECE) {
        memcpy(key, subject, 32);
        memcpy(key + 32, dsdn_replica_at(s, rows[PIECE - 1])->chunk, 32);
        dsdn_deadline_set(c, DSDN_CLOCK_TIME, c->time_ms, DSDN_DEADLINE_pot_draw, key, sizeof key);
    } else if (pot->kept) {
        challenge_next(c, pot->node, 0);
    } else {
        dsdn_draws_clear(s, pot);
        dsdn_pot_close(s, pot);
    }
}

/* ---- proving ---- */

static void challenge(struct dsdn_context *c, struct dsdn_row_pot *pot, uint32_t draw)
{
    struct dsdn_state *s = c->state;
    struct dsdn_replica_rows rows = {dsdn_chunk_find(s, dsdn_draw_at(s, draw)->chunk), dsdn_node_find(s, pot->node), DSDN_NO_ROW};
    if (rows.chunk != DSDN_NO_ROW && rows.node != DSDN_NO_ROW) rows.replica = dsdn_query_replica(s, rows.chunk, rows.node);
    const struct dsdn_row_replica *r = rows.replica == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, rows.replica);
    if (r && r->earns && r->state == DSDN_REPLICA_LIVE) {
        dsdn_draw_edit(s, draw)->asked = 1;
        dsdn_replica_challenge(c, &rows, pot->seed);
    } else {
        if (pot->voided < pot->draws) pot->voided++;
        decided(s, pot, draw);
    }
}

/* One draw per deadline, because the engine reserves the rows of the largest kind for every deadline of a batch. */
void dsdn_fire_pot_challenge(struct dsdn_context *c, const uint8_t subject[72])
{
    struct dsdn_row_pot *pot = drawing(c->state, subject);
    if (!pot) return;
    uint32_t number = subject[32], draw = draw_row(c->state, subject, number);
    if (draw != DSDN_NO_ROW) challenge(c, pot, draw);
    if (number + 1 < draws_of(pot))
        challenge_next(c, subject, number + 1);
    else if (pot->open)
        pot->stage = DSDN_POT_PROVING;
    else
        dsdn_pot_close(c->state, pot);
}

void dsdn_draw_proven(struct dsdn_context *c, const struct dsdn_replica_rows *rows)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(c->state, rows->replica);
    uint32_t row = dsdn_pot_find(c->state, r->node);
    if (row == DSDN_NO_ROW || !dsdn_pot_at(c->state, row)->open) return;
    struct dsdn_row_pot *pot = dsdn_pot_edit(c->state, row);
    if (dsdn_draws_take(c->state, pot, r->chunk) && !pot->open) dsdn_pot_close(c->state, pot);
}
