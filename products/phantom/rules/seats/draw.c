/* draw.c: tickets, and the draw of committees from them. */
#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"

/* No committee is drawn for a shard that has this many which have not ended.  Otherwise a stalled shard would, in time, lock
 * the bonds of all seats. */
enum { BACKLOG_MAX = 4 };

/* Only the lowest tickets enter the seed.  If all did, the owner of m seats could choose among 2^m seeds by withholding some.
 * If only one did, its owner could often foresee a seed early enough to bond keys that suit it. */
enum { SEED_TICKETS = 12 };

int phantom_check_seat_heartbeat(const struct phantom_seats_input *in, const struct phantom_ev_seat_heartbeat *e,
                                 struct dsdn_error *error)
{
    uint8_t input[32];
    if (e->proof.len != DSDN_VRF_PROOF_LEN)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a VRF proof has %u bytes, not %zu", DSDN_VRF_PROOF_LEN, e->proof.len);
    phantom_ticket_input(in->genesis, e->seed, input);
    if (!dsdn_vrf_verify(DSDN_VRF_ELL2, e->seat, input, sizeof input, e->proof.bytes, NULL))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the VRF proof is not that of this seat for this seed and network");
    return DSDN_OK;
}

dsdn_outcome phantom_judge_seat_heartbeat(const struct phantom_seats_input *in, const struct phantom_ev_seat_heartbeat *e)
{
    const struct phantom_row_seat *seat = phantom_seat_row(in->state, e->seat);
    if (!seat) return PHANTOM_REFUSE(NO_SEAT);
    if (!dsdn_equal32(e->seed, phantom_seating(in->state)->seed)) return PHANTOM_REFUSE(WRONG_SEED);
    if (!phantom_seat_eligible(in->state, seat)) return PHANTOM_REFUSE(NOT_ELIGIBLE);
    return phantom_ticket(in->state, phantom_epoch(in->state), e->seat) ? DSDN_OUTCOME_NO_EFFECT : DSDN_OUTCOME_OK;
}

dsdn_outcome phantom_reduce_seat_heartbeat(struct dsdn_context *c, const struct phantom_ev_seat_heartbeat *e)
{
    const struct phantom_seats_input in = phantom_input_of(c);
    uint8_t hash[DSDN_VRF_HASH_LEN], key[40];
    dsdn_outcome outcome = phantom_judge_seat_heartbeat(&in, e);
    if (outcome) return outcome;
    if (e->proof.len != DSDN_VRF_PROOF_LEN || !dsdn_vrf_hash(DSDN_VRF_ELL2, e->proof.bytes, hash)) return DSDN_OUTCOME_BAD_SIGNATURE;

    const struct phantom_row_seat *seat = phantom_seat_row(c->state, e->seat);
    phantom_ticket_key(phantom_epoch(c->state), e->seat, key);
    struct phantom_row_ticket *ticket = phantom_ticket_edit(c->state, phantom_ticket_insert(c->state, key));
    memcpy(ticket->ticket, hash, 32);
    memcpy(ticket->attest_key, seat->attest_key, 32);
    memcpy(ticket->payout_key, seat->payout_key, 32);
    return DSDN_OUTCOME_OK;
}

/* One shard in the draw. */
struct lot {
    uint64_t next_epoch; /* 0: the shard has no committee yet */
    bool lags;
    uint32_t room, cnt;
    const struct phantom_row_seat *seats[PHANTOM_SEATS_MAX];
};

/* Makes the next seed from the lowest tickets, and then keeps only those of seats that are still eligible.  Returns their number.
 * A seat that unlocks its bond after it has seen the other tickets therefore does not change the seed. */
static uint64_t close_entries(struct dsdn_state *s, uint64_t epoch)
{
    struct phantom_blake3 h;
    struct dsdn_walk walk;
    phantom_blake3_init_tag(&h, "phantom/seed/1");
    phantom_blake3_update(&h, phantom_seating(s)->seed, 32);
    phantom_tickets_begin(&walk, s, epoch);
    const struct phantom_row_ticket *low;
    for (uint32_t n = 0; n < SEED_TICKETS && (low = phantom_tickets_next(&walk)); n++) phantom_blake3_update(&h, low->ticket, 32);
    phantom_blake3_final(&h, phantom_seating_edit(s, 0)->seed);

    uint64_t eligible = 0;
    PHANTOM_EACH_ROW(s, ticket, row) {
        const struct phantom_row_ticket *t = phantom_ticket_at(s, row);
        if (dsdn_load64_be(t->epoch) != epoch) continue;
        const struct phantom_row_seat *seat = phantom_seat_row(s, t->seat);
        if (seat && phantom_seat_eligible(s, seat) && dsdn_equal32(seat->attest_key, t->attest_key)) {
            phantom_seat_change(s, t->seat)->duty_until = phantom_draw_end(s, epoch);
            eligible++;
        } else {
            phantom_ticket_erase(s, row);
        }
    }
    return eligible;
}

/* Returns the number of shards that have a committee. */
static uint32_t survey(const struct dsdn_state *s, struct lot lots[PHANTOM_SHARDS_MAX])
{
    uint32_t backlog[PHANTOM_SHARDS_MAX] = {0}, known = PHANTOM_HUB + 1;
    PHANTOM_EACH_ROW(s, shard_committee, row) {
        const struct phantom_row_shard_committee *committee = phantom_shard_committee_at(s, row);
        uint32_t shard = committee->shard[0];
        lots[shard].next_epoch = phantom_max(lots[shard].next_epoch, dsdn_load64_be(committee->epoch) + 1);
        backlog[shard] += !committee->ended;
        lots[shard].lags = backlog[shard] >= BACKLOG_MAX;
        if (shard >= known) known = shard + 1;
    }
    return known;
}

/* With too few seats, all committees shrink in proportion.  The hub gets what rounding leaves, and the seats of shards that
 * would fall below the minimum. */
static void size_lots(const struct phantom_row_profile *p, uint64_t eligible, struct lot *lots, uint32_t shard_cnt)
{
    uint64_t drawn = 0;
    for (uint32_t i = 1; i < shard_cnt; i++) drawn += !lots[i].lags;
    uint64_t places = p->hub_seats + p->seats * drawn, size = eligible >= places ? p->seats : p->seats * eligible / places;
    if (size < phantom_min(p->seats_least, p->seats)) size = 0;
    for (uint32_t i = 0; i < shard_cnt; i++) {
        lots[i].room = lots[i].lags ? 0 : (uint32_t)size;
        lots[i].cnt = 0;
    }
    lots[PHANTOM_HUB].room = (uint32_t)phantom_min(p->hub_seats, eligible - size * drawn);
}

static bool join(struct lot *lot, const struct phantom_row_seat *seat)
{
    if (lot->cnt == lot->room) return false;
    for (uint32_t i = 0; i < lot->cnt; i++)
        if (dsdn_equal32(lot->seats[i]->operator_key, seat->operator_key)) return false;
    lot->seats[lot->cnt++] = seat;
    return true;
}

static void fill_lots(const struct dsdn_state *s, uint64_t epoch, struct lot *lots, uint32_t shard_cnt)
{
    struct dsdn_walk walk;
    phantom_tickets_begin(&walk, s, epoch);
    for (const struct phantom_row_ticket *t; (t = phantom_tickets_next(&walk));) {
        const struct phantom_row_seat *seat = phantom_seat_row(s, t->seat);
        if (join(&lots[PHANTOM_HUB], seat)) continue;
        /* The last bytes of the ticket, because the first ones decide the order. */
        uint32_t first = (uint32_t)(dsdn_load64_be(t->ticket + 24) % shard_cnt);
        for (uint32_t i = 0; i < shard_cnt; i++)
            if (join(&lots[(first + i) % shard_cnt], seat)) break;
    }
}

static void roster_of(const struct lot *lot, struct phantom_roster *roster)
{
    roster->cnt = lot->cnt;
    for (uint32_t i = 0; i < lot->cnt; i++) {
        uint32_t position = 0;
        for (uint32_t j = 0; j < lot->cnt; j++) position += memcmp(lot->seats[j]->key, lot->seats[i]->key, 32) < 0;
        memcpy(roster->seats[position], lot->seats[i]->key, 32);
        memcpy(roster->payout_keys[position], lot->seats[i]->payout_key, 32);
    }
}

void phantom_draw(struct dsdn_context *c, uint64_t epoch, uint64_t start)
{
    struct dsdn_state *s = c->state;
    const struct phantom_row_profile *p = phantom_profile(s);
    struct lot lots[PHANTOM_SHARDS_MAX] = {0};
    uint64_t eligible = close_entries(s, epoch);
    uint32_t known = survey(s, lots), shard_cnt = known;
    while (shard_cnt < p->shards && eligible >= p->hub_seats + p->seats * shard_cnt) shard_cnt++;

    /* A new shard opens only with a full committee, which the rule about operators can prevent. */
    for (;;) {
        size_lots(p, eligible, lots, shard_cnt);
        fill_lots(s, epoch, lots, shard_cnt);
        uint32_t full = known;
        while (full < shard_cnt && lots[full].cnt == p->seats) full++;
        if (full == shard_cnt) break;
        shard_cnt--;
    }

    for (uint32_t shard = 0; shard < shard_cnt; shard++) {
        const struct lot *lot = &lots[shard];
        struct phantom_roster roster = {.shard = shard};
        if (lot->lags) continue;
        if (lot->cnt >= phantom_min(p->seats_least, shard == PHANTOM_HUB ? p->hub_seats : p->seats)) roster_of(lot, &roster);
        else phantom_roster(s, shard, lot->next_epoch - 1, &roster);
        roster.epoch = lot->next_epoch;
        roster.start = start;
        phantom_committee_put(s, &roster);
    }
}
