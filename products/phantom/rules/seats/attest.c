/* attest.c: the attestors of a link, their aggregate signatures and their pay. */
#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/musig.h"
#include "products/phantom/crypto/schnorr.h"

/* With the default timers, a shard makes 4 anchors in one of the hub.  A captured one could make many more, and with them
 * attestations that take most of the pot. */
enum { SHARD_ANCHORS_MAX = 8 };

void phantom_attest_request(struct dsdn_context *c, uint32_t shard, uint64_t epoch, uint64_t sequence, const uint8_t data_root[32])
{
    uint8_t key = (uint8_t)shard;
    const struct phantom_row_profile *p = phantom_profile(c->state);
    const struct phantom_row_attested_link *last = phantom_attested_link(c->state, shard);
    if (last && (c->time_ms - last->requested_at) * SHARD_ANCHORS_MAX / p->attest_links < p->link_anchors) return;
    uint32_t row = phantom_attested_link_find(c->state, &key);
    if (row == DSDN_NO_ROW) row = phantom_attested_link_insert(c->state, &key);
    struct phantom_row_attested_link *link = phantom_attested_link_edit(c->state, row);
    memcpy(link->data_root, data_root, 32);
    link->sequence = sequence;
    link->epoch = epoch;
    link->requested_at = c->time_ms;
    link->draw = phantom_epoch(c->state) - 1; /* no shard is open in epoch 0 */
    link->map_low = link->map_high = 0;
}

bool phantom_attestable(const struct dsdn_state *hub, const struct phantom_row_attested_link *link)
{
    return phantom_epoch(hub) <= link->draw + PHANTOM_DRAW_AHEAD;
}

uint32_t phantom_attestors(const struct dsdn_state *hub, const struct phantom_row_attested_link *link,
                           const struct phantom_row_ticket *out[PHANTOM_ATTESTORS_MAX])
{
    const uint32_t wanted = (uint32_t)phantom_profile(hub)->attestors;
    uint8_t ranks[PHANTOM_ATTESTORS_MAX][32];
    uint32_t cnt = 0;
    struct dsdn_walk walk;
    if (!wanted) return 0;
    phantom_tickets_begin(&walk, hub, link->draw);
    for (const struct phantom_row_ticket *t; (t = phantom_tickets_next(&walk));) {
        uint8_t text[33], rank[32];
        memcpy(text, t->ticket, 32);
        text[32] = link->shard[0];
        phantom_blake3_tagged("phantom/attestor/1", text, sizeof text, rank);
        if (cnt == wanted && memcmp(rank, ranks[cnt - 1], 32) >= 0) continue;
        if (phantom_member_find(hub, link->shard[0], link->epoch, t->seat) >= 0) continue;
        uint32_t at = cnt < wanted ? cnt++ : cnt - 1;
        for (; at > 0 && memcmp(rank, ranks[at - 1], 32) < 0; at--) {
            memcpy(ranks[at], ranks[at - 1], 32);
            out[at] = out[at - 1];
        }
        memcpy(ranks[at], rank, 32);
        out[at] = t;
    }
    return cnt;
}

bool phantom_aggregate_verify(const uint8_t *keys, uint32_t cnt, const uint8_t message[32], const uint8_t signature[64])
{
    uint8_t points[PHANTOM_ATTESTORS_MAX][33];
    struct phantom_musig_group group;
    for (size_t i = 0; i < cnt; i++) {
        points[i][0] = 2;
        memcpy(points[i] + 1, keys + 32 * i, 32);
    }
    return cnt && phantom_musig_group(&group, points[0], cnt, NULL) && phantom_schnorr_verify(group.point + 1, message, signature);
}

static uint32_t count_bits(uint64_t low, uint64_t high)
{
    return (uint32_t)(__builtin_popcountll(low) + __builtin_popcountll(high));
}

int phantom_check_attestor_aggregate_posted(const struct phantom_seats_input *in,
                                            const struct phantom_ev_attestor_aggregate_posted *e, struct dsdn_error *error)
{
    (void)in; /* the keys are in the state, so the reducer verifies the signature */
    return e->map_low || e->map_high ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "the map of an aggregate must not be empty");
}

static dsdn_outcome judge(const struct phantom_seats_input *in, const struct phantom_ev_attestor_aggregate_posted *e,
                          const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX])
{
    const struct phantom_row_attested_link *link = phantom_attested_link(in->state, e->shard);
    if (!link || !phantom_attestable(in->state, link) || link->sequence != e->sequence || link->draw != e->draw ||
        !dsdn_equal32(link->data_root, e->data_root))
        return PHANTOM_REFUSE(NO_LINK);
    uint32_t signers = count_bits(e->map_low, e->map_high);
    if (!signers || 2 * count_bits(e->map_low & ~link->map_low, e->map_high & ~link->map_high) < signers)
        return PHANTOM_REFUSE(BAD_MAP);

    uint8_t keys[PHANTOM_ATTESTORS_MAX][32], message[32];
    uint32_t cnt = phantom_attestors(in->state, link, attestors), key_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (phantom_map_has(e->map_low, e->map_high, i)) memcpy(keys[key_cnt++], attestors[i]->attest_key, 32);
    if (key_cnt != signers) return PHANTOM_REFUSE(BAD_MAP);
    phantom_attest_message(in->genesis, e->shard, e->sequence, e->draw, e->data_root, message);
    return phantom_aggregate_verify(keys[0], key_cnt, message, e->signature) ? DSDN_OUTCOME_OK : DSDN_OUTCOME_BAD_SIGNATURE;
}

dsdn_outcome phantom_judge_attestor_aggregate_posted(const struct phantom_seats_input *in,
                                                     const struct phantom_ev_attestor_aggregate_posted *e)
{
    const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX];
    return judge(in, e, attestors);
}

dsdn_outcome phantom_reduce_attestor_aggregate_posted(struct dsdn_context *c, const struct phantom_ev_attestor_aggregate_posted *e)
{
    const struct phantom_seats_input in = phantom_input_of(c);
    const struct phantom_row_ticket *attestors[PHANTOM_ATTESTORS_MAX] = {0};
    dsdn_outcome outcome = judge(&in, e, attestors);
    if (outcome) return outcome;
    struct phantom_row_attested_link *link = phantom_attested_link_edit(c->state, phantom_attested_link_find(c->state, &e->shard));
    for (uint32_t i = 0; i < PHANTOM_ATTESTORS_MAX && attestors[i]; i++)
        if (phantom_map_has(e->map_low & ~link->map_low, e->map_high & ~link->map_high, i))
            phantom_ticket_change(c->state, link->draw, attestors[i]->seat)->attestations++;
    link->map_low |= e->map_low;
    link->map_high |= e->map_high;
    return DSDN_OUTCOME_OK;
}

/* The shares of one attestation: 1, or 80 to 120 by the seat's attestations in the previous draw, of which `most` is the largest. */
static uint64_t shares_of(const struct dsdn_state *s, uint64_t draw, const uint8_t seat[32], uint64_t most)
{
    if (!phantom_profile(s)->attest_weighted || !most) return 1;
    const struct phantom_row_ticket *previous = phantom_ticket(s, draw - 1, seat);
    return 80 + (previous ? 40 * previous->attestations / most : 0);
}

void phantom_attestors_pay(struct dsdn_context *c, uint64_t draw)
{
    struct dsdn_state *s = c->state;
    uint64_t most = 0, total = 0;
    PHANTOM_EACH_ROW(s, ticket, row) {
        const struct phantom_row_ticket *t = phantom_ticket_at(s, row);
        if (dsdn_load64_be(t->epoch) + 1 == draw) most = phantom_max(most, t->attestations);
    }
    PHANTOM_EACH_ROW(s, ticket, row) {
        const struct phantom_row_ticket *t = phantom_ticket_at(s, row);
        if (dsdn_load64_be(t->epoch) != draw || !t->attestations) continue;
        phantom_ticket_edit(s, row)->weight = t->attestations * shares_of(s, draw, t->seat, most);
        total += t->weight;
    }
    if (!total) return;
    uint64_t pot = phantom_pot_take(s);
    phantom_payout_make(c, PHANTOM_PAYOUT_POT, draw, pot / total, pot, 0);
}
