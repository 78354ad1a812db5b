/* queries.h: what the state says about seats, committees, attestors and payouts (docs/formats/phantom-seats.md).
 *
 * Pointers refer to rows, and are valid until the next batch. */
#ifndef PHANTOM_RULES_SEATS_QUERIES_H
#define PHANTOM_RULES_SEATS_QUERIES_H

#include "products/phantom/rules/profile.h"

#define PHANTOM_ATTESTORS_MAX 128u
#define PHANTOM_PATH_MAX      32u /* hashes in the path of a claim */

static inline const struct phantom_row_seating *phantom_seating(const struct dsdn_state *s)
{
    return phantom_seating_at(s, 0);
}

/* The epoch of the committee that orders the next batch of this shard. */
static inline uint64_t phantom_epoch(const struct dsdn_state *s)
{
    return dsdn_sys_head_at(s, 0)->quorum_set;
}

/* These return NULL if there is no such row.  The hub knows the committees of all shards, and the next one of each an epoch
 * before it serves.  The seats of the genesis have no row in table `seat`, and therefore no address. */
const struct phantom_row_seat *phantom_seat_row(const struct dsdn_state *hub, const uint8_t key[32]);
const struct phantom_row_ticket *phantom_ticket(const struct dsdn_state *hub, uint64_t epoch, const uint8_t seat[32]);
const struct phantom_row_shard_committee *phantom_committee(const struct dsdn_state *s, uint32_t shard, uint64_t epoch);
const struct phantom_row_shard_member *phantom_member(const struct dsdn_state *s, uint32_t shard, uint64_t epoch,
                                                      uint32_t position);
const struct phantom_row_attested_link *phantom_attested_link(const struct dsdn_state *hub, uint32_t shard);
const struct phantom_row_payout *phantom_payout(const struct dsdn_state *s, uint64_t number);

/* Whether the seat may enter the draw of the current epoch. */
bool phantom_seat_eligible(const struct dsdn_state *hub, const struct phantom_row_seat *seat);

/* A committee, as the hub announces it to a shard. */
struct phantom_roster {
    uint32_t shard, cnt;
    uint64_t epoch, start;
    uint8_t seats[PHANTOM_SEATS_MAX][32]; /* ascending */
    uint8_t payout_keys[PHANTOM_SEATS_MAX][32];
};
/* False if the state does not know that committee. */
bool phantom_roster(const struct dsdn_state *s, uint32_t shard, uint64_t epoch, struct phantom_roster *out);
/* The value of the column shard_committee.roster. */
void phantom_roster_hash(const struct phantom_roster *roster, uint8_t out[32]);
/* The position of a seat in a committee, or -1. */
int phantom_member_find(const struct dsdn_state *s, uint32_t shard, uint64_t epoch, const uint8_t seat[32]);

/* Verifies a MuSig2 signature by `cnt` x-only keys. */
bool phantom_aggregate_verify(const uint8_t *keys, uint32_t cnt, const uint8_t message[32], const uint8_t signature[64]);

static inline bool phantom_map_has(uint64_t map_low, uint64_t map_high, uint32_t attestor)
{
    return (attestor < 64 ? map_low : map_high) >> attestor % 64 & 1;
}

/* False once the attestors of the link's draw have been paid. */
bool phantom_attestable(const struct dsdn_state *hub, const struct phantom_row_attested_link *link);
/* The attestors of a link, in the order of the map.  Returns their number. */
uint32_t phantom_attestors(const struct dsdn_state *hub, const struct phantom_row_attested_link *link,
                           const struct phantom_row_ticket *out[PHANTOM_ATTESTORS_MAX]);

/* Calls `found` for every leaf that can be claimed in the next batch, whose payee is `seat` and whose lock is `lock`.  Either
 * may be NULL, for any.  The claim is valid during the call. */
void phantom_claims(const struct dsdn_state *s, const uint8_t *seat, const uint8_t *lock,
                    void (*found)(void *self, const struct phantom_ev_payout_claimed *claim), void *self);

/* Units in bonds, in the pay of the current committee, in payouts and in the pot, between two batches.  ledger.fees is not
 * included. */
uint64_t phantom_seats_held(const struct dsdn_state *s);

#endif
