#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"

void phantom_member_key(uint32_t shard, uint64_t epoch, uint32_t position, uint8_t key[10])
{
    key[0] = (uint8_t)shard;
    dsdn_store64_be(key + 1, epoch);
    key[9] = (uint8_t)position;
}

void phantom_ticket_key(uint64_t epoch, const uint8_t seat[32], uint8_t key[40])
{
    dsdn_store64_be(key, epoch);
    memcpy(key + 8, seat, 32);
}

const struct phantom_row_seat *phantom_seat_row(const struct dsdn_state *hub, const uint8_t key[32])
{
    uint32_t row = phantom_seat_find(hub, key);
    return row == DSDN_NO_ROW ? NULL : phantom_seat_at(hub, row);
}

struct phantom_row_seat *phantom_seat_change(struct dsdn_state *s, const uint8_t key[32])
{
    return phantom_seat_edit(s, phantom_seat_find(s, key));
}

const struct phantom_row_ticket *phantom_ticket(const struct dsdn_state *hub, uint64_t epoch, const uint8_t seat[32])
{
    uint8_t key[40];
    phantom_ticket_key(epoch, seat, key);
    uint32_t row = phantom_ticket_find(hub, key);
    return row == DSDN_NO_ROW ? NULL : phantom_ticket_at(hub, row);
}

struct phantom_row_ticket *phantom_ticket_change(struct dsdn_state *s, uint64_t epoch, const uint8_t seat[32])
{
    uint8_t key[40];
    phantom_ticket_key(epoch, seat, key);
    return phantom_ticket_edit(s, phantom_ticket_find(s, key));
}

void phantom_tickets_begin(struct dsdn_walk *walk, const struct dsdn_state *s, uint64_t epoch)
{
    uint8_t prefix[8];
    dsdn_store64_be(prefix, epoch);
    dsdn_walk_begin(walk, &s->tables[phantom_TABLE_ticket], 0, prefix, sizeof prefix);
}

const struct phantom_row_ticket *phantom_tickets_next(struct dsdn_walk *walk)
{
    uint32_t row = dsdn_walk_next(walk);
    return row == DSDN_NO_ROW ? NULL : phantom_ticket_at(walk->table->state, row);
}

const struct phantom_row_shard_committee *phantom_committee(const struct dsdn_state *s, uint32_t shard, uint64_t epoch)
{
    uint8_t key[10];
    phantom_member_key(shard, epoch, 0, key);
    uint32_t row = phantom_shard_committee_find(s, key);
    return row == DSDN_NO_ROW ? NULL : phantom_shard_committee_at(s, row);
}

struct phantom_row_shard_committee *phantom_committee_change(struct dsdn_state *s, uint32_t shard, uint64_t epoch)
{
    uint8_t key[10];
    phantom_member_key(shard, epoch, 0, key);
    return phantom_shard_committee_edit(s, phantom_shard_committee_find(s, key));
}

const struct phantom_row_shard_member *phantom_member(const struct dsdn_state *s, uint32_t shard, uint64_t epoch,
                                                      uint32_t position)
{
    uint8_t key[10];
    phantom_member_key(shard, epoch, position, key);
    uint32_t row = phantom_shard_member_find(s, key);
    return row == DSDN_NO_ROW ? NULL : phantom_shard_member_at(s, row);
}

struct phantom_row_shard_member *phantom_member_change(struct dsdn_state *s, uint32_t shard, uint64_t epoch, uint32_t position)
{
    uint8_t key[10];
    phantom_member_key(shard, epoch, position, key);
    return phantom_shard_member_edit(s, phantom_shard_member_find(s, key));
}

int phantom_member_find(const struct dsdn_state *s, uint32_t shard, uint64_t epoch, const uint8_t seat[32])
{
    const struct phantom_row_shard_member *member;
    for (uint32_t i = 0; (member = phantom_member(s, shard, epoch, i)); i++)
        if (dsdn_equal32(member->seat, seat)) return (int)i;
    return -1;
}

const struct phantom_row_attested_link *phantom_attested_link(const struct dsdn_state *hub, uint32_t shard)
{
    uint8_t key = (uint8_t)shard;
    uint32_t row = phantom_attested_link_find(hub, &key);
    return row == DSDN_NO_ROW ? NULL : phantom_attested_link_at(hub, row);
}

const struct phantom_row_payout *phantom_payout(const struct dsdn_state *s, uint64_t number)
{
    uint8_t key[8];
    dsdn_store64_be(key, number);
    uint32_t row = phantom_payout_find(s, key);
    return row == DSDN_NO_ROW ? NULL : phantom_payout_at(s, row);
}

bool phantom_seat_eligible(const struct dsdn_state *hub, const struct phantom_row_seat *seat)
{
    return seat->bond == phantom_profile(hub)->bond && !seat->leaving && seat->eligible_from <= phantom_epoch(hub);
}

bool phantom_roster(const struct dsdn_state *s, uint32_t shard, uint64_t epoch, struct phantom_roster *out)
{
    const struct phantom_row_shard_committee *committee = phantom_committee(s, shard, epoch);
    if (!committee) return false;
    out->shard = shard;
    out->epoch = epoch;
    out->start = committee->start;
    out->cnt = committee->size;
    for (uint32_t i = 0; i < out->cnt; i++) {
        const struct phantom_row_shard_member *member = phantom_member(s, shard, epoch, i);
        memcpy(out->seats[i], member->seat, 32);
        memcpy(out->payout_keys[i], member->payout_key, 32);
    }
    return true;
}

void phantom_roster_hash(const struct phantom_roster *roster, uint8_t out[32])
{
    uint8_t head[18] = {(uint8_t)roster->shard, (uint8_t)roster->cnt};
    dsdn_store64(head + 2, roster->epoch);
    dsdn_store64(head + 10, roster->start);
    struct phantom_blake3 h;
    phantom_blake3_init_tag(&h, "phantom/roster/1");
    phantom_blake3_update(&h, head, sizeof head);
    phantom_blake3_update(&h, roster->seats, 32u * roster->cnt);
    phantom_blake3_update(&h, roster->payout_keys, 32u * roster->cnt);
    phantom_blake3_final(&h, out);
}

uint64_t phantom_seats_held(const struct dsdn_state *s)
{
    const struct phantom_row_shard_member *member;
    uint64_t held = phantom_seating(s)->pot;
    PHANTOM_EACH_ROW(s, seat, row) held += phantom_seat_at(s, row)->bond;
    PHANTOM_EACH_ROW(s, payout, row) held += phantom_payout_at(s, row)->unclaimed;
    for (uint32_t i = 0; (member = phantom_member(s, (uint32_t)phantom_profile(s)->shard, phantom_epoch(s), i)); i++)
        held += member->pay;
    /* Between the batches of one anchor, these units are both in the members' pay and in ledger.fees. */
    return held - phantom_seating(s)->fees_shared;
}
