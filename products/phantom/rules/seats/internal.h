/* internal.h: what the files of this folder share. */
#ifndef PHANTOM_RULES_SEATS_INTERNAL_H
#define PHANTOM_RULES_SEATS_INTERNAL_H

#include "products/phantom/rules/seats/build.h"
#include "products/phantom/rules/seats/hooks.h"

/* The tickets of epoch d select the committees of epoch d + 2, and the attestors until that epoch ends. */
enum { PHANTOM_DRAW_AHEAD = 2 };

enum phantom_payout_kind { PHANTOM_PAYOUT_FEES = 0, PHANTOM_PAYOUT_POT = 1, PHANTOM_PAYOUT_SLASH = 2 };

static inline uint64_t phantom_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t phantom_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The anchor index at which all duties from the draw of an epoch have ended. */
static inline uint64_t phantom_draw_end(const struct dsdn_state *s, uint64_t draw)
{
    return (draw + PHANTOM_DRAW_AHEAD + 1) * phantom_profile(s)->epoch_anchors;
}

static inline const uint8_t *phantom_genesis_of(const struct dsdn_state *s)
{
    return dsdn_sys_head_at(s, 0)->genesis;
}

/* Visits the live rows of a table in an order on which nothing may depend.  The body may erase the row. */
#define PHANTOM_EACH_ROW(s, table, row)                                                                      \
    for (uint32_t row = 0; (row) < (s)->tables[phantom_TABLE_##table].row_end; (row)++)                      \
        if (dsdn_table_live(&(s)->tables[phantom_TABLE_##table], row))

/* queries.c.  The key of a committee is the first 9 bytes of the key of a member. */
void phantom_member_key(uint32_t shard, uint64_t epoch, uint32_t position, uint8_t key[10]);
void phantom_ticket_key(uint64_t epoch, const uint8_t seat[32], uint8_t key[40]);
/* These rows must exist. */
struct phantom_row_shard_committee *phantom_committee_change(struct dsdn_state *s, uint32_t shard, uint64_t epoch);
struct phantom_row_shard_member *phantom_member_change(struct dsdn_state *s, uint32_t shard, uint64_t epoch, uint32_t position);
struct phantom_row_ticket *phantom_ticket_change(struct dsdn_state *s, uint64_t epoch, const uint8_t seat[32]);
struct phantom_row_seat *phantom_seat_change(struct dsdn_state *s, const uint8_t key[32]);
/* The tickets of an epoch in ascending order; NULL after the last. */
void phantom_tickets_begin(struct dsdn_walk *walk, const struct dsdn_state *s, uint64_t epoch);
const struct phantom_row_ticket *phantom_tickets_next(struct dsdn_walk *walk);

/* fees.c */
void phantom_fees_split(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e);
void phantom_fees_pay(struct dsdn_context *c);

/* draw.c: ends the entries of the hub's `epoch`, draws the committees that start at `start`, and makes the next seed. */
void phantom_draw(struct dsdn_context *c, uint64_t epoch, uint64_t start);

/* epoch.c: records a committee.  Members that have a row in table `seat` cannot leave until it has ended. */
void phantom_committee_put(struct dsdn_state *s, const struct phantom_roster *roster);

/* payout.c: makes a payout from `amount` units.  What its leaves do not take goes to the pot. */
void phantom_payout_make(struct dsdn_context *c, enum phantom_payout_kind kind, uint64_t epoch, uint64_t share, uint64_t amount,
                         uint64_t mature_at);
void phantom_payouts_expire(struct dsdn_state *s, uint64_t now);

/* attest.c */
void phantom_attestors_pay(struct dsdn_context *c, uint64_t draw);

/* evidence.c */
void phantom_faults_expire(struct dsdn_state *s, uint64_t now);

/* Each event has a stateless check, and a judge that returns the outcome at anchor index `now` and changes nothing. */
struct phantom_seats_input {
    const struct dsdn_state *state; /* NULL in a check */
    const uint8_t *genesis;
    uint64_t now;
    struct dsdn_view payload;
};
#define PHANTOM_SEATS_EVENTS(X)                                                                              \
    X(bond_locked) X(bond_unlocked) X(seat_heartbeat) X(payout_claimed) X(attestor_aggregate_posted)         \
    X(equivocation_evidence) X(invalid_vote_evidence) X(conflicting_da_evidence)
#define X(id)                                                                                                \
    int phantom_check_##id(const struct phantom_seats_input *in, const struct phantom_ev_##id *e, struct dsdn_error *error);      \
    dsdn_outcome phantom_judge_##id(const struct phantom_seats_input *in, const struct phantom_ev_##id *e);
PHANTOM_SEATS_EVENTS(X)
#undef X

static inline struct phantom_seats_input phantom_input_of(const struct dsdn_context *c)
{
    return (struct phantom_seats_input){c->state, c->genesis, c->time_ms, {c->payload, c->payload_len}};
}

#endif
