/* seats.h: bonds, heartbeats and evidence on a chain.h hub.  Seat n has the key chain_seat(n) and the accounts below. */
#ifndef TESTS_PHANTOM_SEATS_H
#define TESTS_PHANTOM_SEATS_H

#include "tests/phantom/chain.h"

#include "products/phantom/crypto/musig.h"
#include "products/phantom/rules/seats/build.h"
#include "products/phantom/rules/seats/queries.h"
#include "products/phantom/rules/shards/signatures.h"

enum { SEATS_OPERATOR = 10000, SEATS_ATTEST = 20000, SEATS_BOND = 30000, SEATS_PAYOUT = 40000 };

/* Short times, mints of a million PC, and one shard. */
static inline struct phantom_row_profile seats_profile(void)
{
    struct phantom_row_profile p = chain_profile();
    p.shards = 1;
    p.mint_reward = 1000000 * PHANTOM_COIN;
    p.halving_mints = 10;
    p.epoch_anchors = 10;
    p.activation_epochs = 0;
    p.unbonding_anchors = 25;
    p.claim_anchors = p.offence_anchors = 60;
    return p;
}

static inline void seats_sign(struct phantom_enrolment *enrolment, const struct chain *hub, uint32_t n, uint32_t operator)
{
    const struct dsdn_sign_key key = chain_seat(n);
    const struct chain_account account = chain_account(SEATS_OPERATOR + operator);
    uint8_t message[32];
    memcpy(enrolment->seat, key.public_key, 32);
    memcpy(enrolment->operator_key, account.key, 32);
    phantom_enrolment_message(enrolment, hub->genesis.hash, message);
    dsdn_sign(&key, message, enrolment->seat_signature);
    CHAIN_MUST(!phantom_schnorr_sign(account.secret, message, NULL, enrolment->operator_signature));
}

static inline struct phantom_enrolment seats_enrolment(const struct chain *hub, uint32_t n, uint32_t operator)
{
    struct phantom_enrolment enrolment = {.address = "seat.example:45841"};
    memcpy(enrolment.attest_key, chain_account(SEATS_ATTEST + n).key, 32);
    memcpy(enrolment.bond_key, chain_account(SEATS_BOND + n).key, 32);
    memcpy(enrolment.payout_key, chain_account(SEATS_PAYOUT + n).key, 32);
    seats_sign(&enrolment, hub, n, operator);
    return enrolment;
}

/* Adds a BondLocked to the next anchor, and returns the change. */
static inline struct chain_coin seats_add_lock(struct chain *hub, struct chain_coin coin, const struct phantom_enrolment *enrolment,
                                               uint64_t amount, uint64_t fee)
{
    struct chain_coin change = {.value = coin.value - amount - fee, .owner = coin.owner};
    struct phantom_tx tx = {
        .input_cnt = 1, .inputs = {chain_input(&coin)}, .output_cnt = 1, .outputs = {{.value = change.value, .lock = coin.owner.key}}};
    uint8_t prefix[PHANTOM_BOND_PREFIX_MAX];
    CHAIN_MUST(phantom_bond_begin(&tx, enrolment, amount, prefix, &chain_error));
    chain_add_tx(hub, &tx, &coin.owner, change.id);
    return change;
}

static inline const struct phantom_row_seat *seats_row(const struct chain *hub, uint32_t n)
{
    return phantom_seat_row(hub->s, chain_seat(n).public_key);
}

/* Adds what seat n lacks of its bond; it is its own operator.  *coin becomes the change. */
static inline void seats_add_bond(struct chain *hub, struct chain_coin *coin, uint32_t n)
{
    const struct phantom_enrolment enrolment = seats_enrolment(hub, n, n);
    const struct phantom_row_seat *seat = phantom_seat_row(hub->s, enrolment.seat);
    *coin = seats_add_lock(hub, *coin, &enrolment, phantom_profile(hub->s)->bond - (seat ? seat->bond : 0), CHAIN_FEE);
}

/* Adds a BondUnlocked of seat n, which `signer` signs as the bond key, to pay account `to`. */
static inline void seats_add_unlock(struct chain *hub, uint32_t n, uint32_t signer, uint32_t to)
{
    const struct chain_account key = chain_account(signer), receiver = chain_account(to);
    const struct phantom_row_seat *seat = seats_row(hub, n);
    uint8_t message[32], signature[64];
    const struct phantom_ev_bond_unlocked e = {seat->key, seat->bond_id, key.key, PHANTOM_LOCK_KEY, receiver.key, signature};
    phantom_unlock_message(&e, hub->genesis.hash, message);
    CHAIN_MUST(!phantom_schnorr_sign(key.secret, message, NULL, signature));
    chain_add(hub, PHANTOM_TYPE_bond_unlocked, &e);
}

static inline void seats_add_heartbeat(struct chain *hub, uint32_t n)
{
    const struct dsdn_sign_key key = chain_seat(n);
    const uint8_t *seed = phantom_seating(hub->s)->seed;
    uint8_t proof[DSDN_VRF_PROOF_LEN];
    phantom_ticket_prove(&key, hub->genesis.hash, seed, proof);
    chain_add(hub, PHANTOM_TYPE_seat_heartbeat, &(struct phantom_ev_seat_heartbeat){key.public_key, seed, {proof, sizeof proof}});
}

/* Seats 1 to cnt send a heartbeat.  Then the epoch ends; the supply is checked after every anchor. */
static inline void seats_epoch(struct chain *hub, uint32_t cnt)
{
    for (uint32_t n = 1; n <= cnt; n++) seats_add_heartbeat(hub, n);
    for (uint64_t epoch = phantom_epoch(hub->s); epoch == phantom_epoch(hub->s); chain_supply(hub)) chain_anchor(hub);
}

/* A hub at the start of epoch 2, whose committee was drawn from seats 1 to cnt.  *coin gets the rest of the first mint. */
static inline struct chain *seats_hub(const struct phantom_row_profile *profile, uint32_t cnt, struct chain_coin *coin)
{
    struct chain *hub = chain_new(profile, 1);
    *coin = chain_mine(hub, 1);
    chain_wait(hub, 3);
    for (uint32_t n = 1; n <= cnt; n++) seats_add_bond(hub, coin, n);
    CHAIN_MUST((int)chain_anchor(hub));
    seats_epoch(hub, cnt);
    seats_epoch(hub, cnt);
    return hub;
}

/* ---- claims ---- */

struct seats_claims {
    struct chain *chain; /* NULL: only count them */
    uint64_t payout;     /* 0: any */
    uint32_t cnt, len;
    uint64_t sum;
    uint8_t last[1200]; /* a payload of `len` bytes */
};

static inline void seats_on_claim(void *self, const struct phantom_ev_payout_claimed *claim)
{
    struct seats_claims *claims = self;
    if (claims->payout && claim->payout != claims->payout) return;
    claims->cnt++;
    claims->sum += claim->value;
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_payout_claimed, claim, claims->last, sizeof claims->last, &claims->len, &chain_error));
    if (claims->chain) chain_add_payload(claims->chain, PHANTOM_TYPE_payout_claimed, claims->last, claims->len);
}

/* Finds the open claims of a seat key, or of all seats, and with `add` puts them into the next anchor. */
static inline struct seats_claims seats_claims(struct chain *c, uint64_t payout, const uint8_t *seat, bool add)
{
    struct seats_claims claims = {.chain = add ? c : NULL, .payout = payout};
    phantom_claims(c->s, seat, NULL, seats_on_claim, &claims);
    return claims;
}

/* ---- evidence ---- */

struct seats_event {
    uint16_t type;
    uint32_t len;
    uint8_t payload[2048];
};

static inline struct seats_event seats_encode(uint16_t type, const void *event)
{
    struct seats_event out = {.type = type};
    CHAIN_MUST(phantom_event_encode(type, event, out.payload, sizeof out.payload, &out.len, &chain_error));
    return out;
}

static inline int seats_check(const struct chain *hub, struct seats_event e)
{
    return phantom_check(hub->genesis.hash, e.type, 1, e.payload, e.len, &chain_error);
}

/* An anchor with this event.  The preview must foresee its outcome. */
static inline dsdn_outcome seats_apply(struct chain *hub, struct seats_event e)
{
    dsdn_outcome foreseen = phantom_preview(hub->s, e.type, e.payload, e.len);
    chain_add_payload(hub, e.type, e.payload, e.len);
    CHAIN_MUST(chain_anchor(hub) != foreseen);
    chain_supply(hub);
    return foreseen;
}

/* A vertex of seat n, with a root that `content` chooses. */
static inline struct phantom_vertex seats_vertex(const uint8_t genesis[32], uint32_t n, uint64_t epoch, uint64_t number, uint8_t content)
{
    struct phantom_vertex v = {.epoch = epoch, .number = number, .root = {content}, .event_cnt = 1, .parent_cnt = number ? 2 : 0,
                               .parents = {{1}, {2}}};
    const struct dsdn_sign_key key = chain_seat(n);
    memcpy(v.genesis, genesis, 32);
    phantom_vertex_sign(&v, &key);
    return v;
}

static inline struct seats_event seats_two_vertices(struct phantom_vertex a, struct phantom_vertex b)
{
    uint8_t first[PHANTOM_VERTEX_HEADER_MAX], second[PHANTOM_VERTEX_HEADER_MAX];
    const struct phantom_ev_equivocation_evidence e = {
        a.seat, PHANTOM_HUB, a.genesis, PHANTOM_TWO_VERTICES, {first, phantom_vertex_encode(&a, first)}, {second, phantom_vertex_encode(&b, second)}};
    return seats_encode(PHANTOM_TYPE_equivocation_evidence, &e);
}

static inline struct seats_event seats_equivocation(const struct chain *hub, uint32_t n, uint64_t epoch, uint64_t number)
{
    return seats_two_vertices(seats_vertex(hub->genesis.hash, n, epoch, number, 1), seats_vertex(hub->genesis.hash, n, epoch, number, 2));
}

/* Seat n signs two batches or links, as `signed_as` says, which the evidence presents as `what`. */
static inline struct seats_event seats_two_statements(const struct chain *hub, uint32_t n, uint8_t signed_as, uint8_t what)
{
    const struct dsdn_sign_key key = chain_seat(n);
    const uint32_t epoch = (uint32_t)phantom_epoch(hub->s);
    uint8_t statements[2][PHANTOM_STATEMENT_LEN], message[32], signature[64];
    for (uint8_t i = 0; i < 2; i++) {
        const uint8_t hash[32] = {i};
        if (signed_as == PHANTOM_TWO_BATCHES) dsdn_certificate_message(hub->genesis.hash, epoch, 7, hash, message);
        else phantom_link_message(hub->genesis.hash, epoch, 7, hash, message);
        dsdn_sign(&key, message, signature);
        phantom_statement_put(epoch, 7, hash, signature, statements[i]);
    }
    const struct phantom_ev_equivocation_evidence e = {
        key.public_key, PHANTOM_HUB, hub->genesis.hash, what, {statements[0], PHANTOM_STATEMENT_LEN}, {statements[1], PHANTOM_STATEMENT_LEN}};
    return seats_encode(PHANTOM_TYPE_equivocation_evidence, &e);
}

/* A heartbeat of seat n; its proof is wrong unless `valid`. */
static inline struct seats_event seats_heartbeat(const struct chain *hub, uint32_t n, bool valid)
{
    const struct dsdn_sign_key key = chain_seat(n);
    const uint8_t *seed = phantom_seating(hub->s)->seed;
    uint8_t proof[DSDN_VRF_PROOF_LEN];
    phantom_ticket_prove(&key, hub->genesis.hash, seed, proof);
    proof[40] ^= !valid;
    return seats_encode(PHANTOM_TYPE_seat_heartbeat, &(struct phantom_ev_seat_heartbeat){key.public_key, seed, {proof, sizeof proof}});
}

/* A vertex of this epoch with three copies of an event.  *payload refers to static memory. */
static inline struct phantom_vertex seats_vertex_with(const struct chain *hub, uint32_t n, uint64_t number, struct seats_event event,
                                                      struct phantom_payload *payload)
{
    static uint8_t bytes[3 * (8 + sizeof event.payload)];
    uint8_t *p = bytes;
    for (int i = 0; i < 3; i++, p += event.len) {
        dsdn_store16(p, event.type);
        p[2] = 1;
        p = dsdn_varint_put(p + 3, event.len);
        memcpy(p, event.payload, event.len);
    }
    CHAIN_MUST(phantom_payload_decode(bytes, (size_t)(p - bytes), payload, &chain_error));
    const struct dsdn_sign_key key = chain_seat(n);
    struct phantom_vertex v = seats_vertex(hub->genesis.hash, n, phantom_epoch(hub->s), number, 0);
    v.event_cnt = 3;
    phantom_payload_root(payload, v.root);
    phantom_vertex_sign(&v, &key);
    return v;
}

/* Accuses `voter` of naming a vertex of `maker` that has this event, or `maker` itself if they are the same. */
static inline struct seats_event seats_invalid_vote(const struct chain *hub, uint32_t maker, uint32_t voter, uint64_t number,
                                                    struct seats_event event)
{
    static struct phantom_payload payload;
    const struct dsdn_sign_key key = chain_seat(voter);
    const struct phantom_vertex v = seats_vertex_with(hub, maker, number, event, &payload);
    struct phantom_vertex child = seats_vertex(hub->genesis.hash, voter, v.epoch, 9, 0);
    uint8_t header[PHANTOM_VERTEX_HEADER_MAX], child_header[PHANTOM_VERTEX_HEADER_MAX], path[PHANTOM_VERTEX_PATH_MAX * 32];
    memcpy(child.parents[1], v.id, 32);
    phantom_vertex_sign(&child, &key);
    uint32_t hashes = phantom_payload_path(&payload, 1, path);
    const struct phantom_ev_invalid_vote_evidence e = {.vertex = {header, phantom_vertex_encode(&v, header)},
                                                       .child = {child_header, maker == voter ? 0 : phantom_vertex_encode(&child, child_header)},
                                                       .index = 1,
                                                       .path = {path, hashes, 32 * hashes},
                                                       .frame = payload.frames[1]};
    return seats_encode(PHANTOM_TYPE_invalid_vote_evidence, &e);
}

/* The MuSig2 signature of the attest keys of up to 8 seats. */
static inline void seats_aggregate(const uint32_t *seats, uint32_t cnt, const uint8_t message[32], uint8_t signature[64])
{
    uint8_t secrets[8][32], points[8][33], nonces[8][PHANTOM_MUSIG_NONCE_LEN], sum[PHANTOM_MUSIG_NONCE_LEN], partials[8][32];
    struct phantom_musig_secret_nonce secret_nonces[8];
    struct phantom_musig_group group;
    struct phantom_musig_session session;
    for (uint32_t i = 0; i < cnt; i++) {
        memcpy(secrets[i], chain_account(SEATS_ATTEST + seats[i]).secret, 32);
        CHAIN_MUST(!phantom_point_even(points[i], secrets[i]));
        CHAIN_MUST(!phantom_musig_nonce(&secret_nonces[i], nonces[i], message, &(struct phantom_musig_nonce_input){.key = points[i]}));
    }
    CHAIN_MUST(!phantom_musig_group(&group, (uint8_t *)points, cnt, NULL) || !phantom_musig_nonce_sum(sum, (uint8_t *)nonces, cnt, NULL) ||
               !phantom_musig_session(&session, &group, sum, (struct dsdn_view){message, 32}));
    for (uint32_t i = 0; i < cnt; i++) CHAIN_MUST(!phantom_musig_sign(partials[i], &secret_nonces[i], secrets[i], &session));
    CHAIN_MUST(!phantom_musig_finish(signature, (uint8_t *)partials, cnt, &session, NULL));
}

/* Seat n signs one data root together with seat 1, and another together with seat 2.  The evidence accuses `accused`. */
static inline struct seats_event seats_conflict(const struct chain *hub, uint32_t n, uint32_t accused, uint64_t draw, uint64_t sequence)
{
    enum { RECORD_LEN = 32 + 1 + 64 + 64 };
    uint8_t records[2 * RECORD_LEN] = {0}, message[32];
    for (uint8_t i = 0; i < 2; i++) {
        uint8_t *record = records + i * RECORD_LEN;
        record[0] = i;
        record[32] = 2;
        memcpy(record + 33, chain_account(SEATS_ATTEST + 1u + i).key, 32);
        memcpy(record + 65, chain_account(SEATS_ATTEST + n).key, 32);
        phantom_attest_message(hub->genesis.hash, 1, sequence, draw, record, message);
        seats_aggregate((uint32_t[]){1u + i, n}, 2, message, record + 97);
    }
    const struct dsdn_sign_key key = chain_seat(accused);
    const struct chain_account attest = chain_account(SEATS_ATTEST + accused);
    const struct phantom_ev_conflicting_da_evidence e = {key.public_key, attest.key, 1, sequence, draw, {records, 2, sizeof records}};
    return seats_encode(PHANTOM_TYPE_conflicting_da_evidence, &e);
}

#endif
