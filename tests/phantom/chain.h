/* chain.h: one shard on the real engine, for tests and benchmarks.  The test takes the place of the DAG: it adds events and
 * ends anchors.  Anything unexpected prints a message and aborts.
 *
 *     struct phantom_row_profile profile = chain_profile();
 *     struct chain *c = chain_new(&profile, 1);
 *     struct chain_coin coin = chain_mine(c, 7);          mints to account 7
 *     chain_wait(c, profile.maturity);
 *     chain_pay(c, &coin, 8, PHANTOM_HUB, PHANTOM_COIN);  coin becomes the change
 *     chain_anchor(c);                                    c->outcomes[0] is the payment's
 */
#ifndef TESTS_PHANTOM_CHAIN_H
#define TESTS_PHANTOM_CHAIN_H

#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/ledger/spend.h"
#include "products/phantom/rules/ledger/supply.h"
#include "products/phantom/rules/shards/shard.h"
#include "statemachine/engine.h"

#include <stdio.h>
#include <stdlib.h>

#define CHAIN_EVENTS_MAX 8192u /* in one anchor */
#define CHAIN_FEE        UINT64_C(10000)

struct chain {
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine;
    const struct dsdn_state *s;
    bool unchecked;   /* set it to skip `check`, as a replay without --verify does */
    uint64_t absent;  /* positions that have no judge in the next anchors */
    uint8_t distances[PHANTOM_SEATS_MAX]; /* by position; 0 counts as 1 */
    uint32_t outcome_cnt;
    dsdn_outcome outcomes[CHAIN_EVENTS_MAX]; /* of the events that were added to the latest anchor */
    struct dsdn_prepared prepared;           /* the latest batch; valid until the next event is added */
    struct dsdn_batch_builder *builder;
    bool building, vertex_open;
    uint64_t skipped;
};

static struct dsdn_error chain_error = DSDN_ERROR_INIT;
#define CHAIN_MUST(call) chain_must((call), #call, __FILE__, __LINE__)
static inline void chain_must(int rc, const char *call, const char *file, int line)
{
    if (!rc) return;
    fprintf(stderr, "%s:%d: %s gave %d; latest error: %s\n", file, line, call, rc, chain_error.message);
    abort();
}

/* ---- keys: accounts and seats are numbers ---- */

struct chain_account {
    uint8_t secret[32], key[32];
};

static inline struct chain_account chain_account(uint32_t number)
{
    struct chain_account a;
    phantom_blake3_tagged("test account", &number, 4, a.secret);
    CHAIN_MUST(!phantom_schnorr_public(a.secret, a.key));
    return a;
}

static inline struct dsdn_sign_key chain_seat(uint32_t number)
{
    uint8_t seed[32];
    struct dsdn_sign_key key;
    phantom_blake3_tagged("test seat", &number, 4, seed);
    dsdn_sign_key_from_seed(&key, seed);
    return key;
}

/* ---- a shard ---- */

/* The default profile with BLAKE3 as proof of work, a fixed difficulty of 1 and a maturity of 3.  Account 0 is the founder. */
static inline struct phantom_row_profile chain_profile(void)
{
    struct phantom_row_profile p;
    phantom_profile_default(&p);
    p.pow = PHANTOM_POW_BLAKE3;
    p.retarget_mints = 65536;
    p.maturity = 3;
    memcpy(p.founder_lock, chain_account(0).key, 32);
    return p;
}

/* Takes over the genesis. */
static inline struct chain *chain_of_genesis(struct dsdn_genesis genesis)
{
    struct chain *c = calloc(1, sizeof *c);
    CHAIN_MUST(!c || !(c->builder = dsdn_batch_builder_new()));
    c->genesis = genesis;
    CHAIN_MUST(dsdn_engine_new(&phantom_catalogue, NULL, &c->engine, &chain_error));
    CHAIN_MUST(dsdn_engine_genesis(c->engine, genesis.bytes, genesis.len, &chain_error));
    c->s = dsdn_engine_state(c->engine);
    return c;
}

/* A hub whose first committee is chain_seat(0) to chain_seat(seats - 1). */
static inline struct chain *chain_new(const struct phantom_row_profile *profile, uint32_t seats)
{
    uint8_t keys[PHANTOM_SEATS_MAX][32];
    struct dsdn_genesis genesis;
    CHAIN_MUST(dsdn_sign_self_test(&chain_error));
    for (uint32_t i = 0; i < seats; i++) memcpy(keys[i], chain_seat(i).public_key, 32);
    CHAIN_MUST(phantom_genesis_make(&genesis, profile, (const uint8_t *)keys, seats, &chain_error));
    return chain_of_genesis(genesis);
}

/* A shard that the hub has opened. */
static inline struct chain *chain_shard(const struct chain *hub, uint32_t number)
{
    struct dsdn_genesis genesis;
    CHAIN_MUST(phantom_shard_genesis(hub->s, number, &genesis, &chain_error));
    return chain_of_genesis(genesis);
}

static inline void chain_free(struct chain *c)
{
    dsdn_prepared_free(&c->prepared);
    dsdn_batch_builder_free(c->builder);
    dsdn_engine_free(c->engine);
    dsdn_genesis_free(&c->genesis);
    free(c);
}

static inline void chain_start_bundle(struct chain *c, uint16_t type, const void *event)
{
    uint8_t payload[128];
    uint32_t len;
    if (!c->building) dsdn_batch_builder_reset(c->builder);
    if (c->vertex_open) CHAIN_MUST(dsdn_batch_builder_end(c->builder, NULL, NULL, &chain_error));
    c->building = c->vertex_open = true;
    CHAIN_MUST(dsdn_batch_builder_begin(c->builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, &chain_error));
    CHAIN_MUST(phantom_event_encode(type, event, payload, sizeof payload, &len, &chain_error));
    CHAIN_MUST(dsdn_batch_builder_event(c->builder, type, 1, payload, len, &chain_error));
}

/* Starts a vertex of the seat at this position.  Events that come before any call are in a vertex of position 0. */
static inline void chain_vertex(struct chain *c, uint8_t position)
{
    static const uint8_t id[32];
    chain_start_bundle(c, PHANTOM_TYPE_vertex_ordered, &(struct phantom_ev_vertex_ordered){.seat = position, .id = id});
}

static inline void chain_add_payload(struct chain *c, uint16_t type, const uint8_t *payload, uint32_t len)
{
    if (!c->vertex_open) chain_vertex(c, 0);
    CHAIN_MUST(dsdn_batch_builder_event(c->builder, type, 1, payload, len, &chain_error));
}

/* Adds a `struct phantom_ev_...` to the next anchor. */
static inline void chain_add(struct chain *c, uint16_t type, const void *event)
{
    static uint8_t payload[DSDN_PAYLOAD_MAX];
    uint32_t len;
    CHAIN_MUST(phantom_event_encode(type, event, payload, sizeof payload, &len, &chain_error));
    chain_add_payload(c, type, payload, len);
}

static inline struct dsdn_view chain_finish(struct chain *c)
{
    struct phantom_members members;
    uint8_t distances[PHANTOM_SEATS_MAX];
    struct phantom_ev_anchor_finalized anchor = {.round = phantom_ledger(c->s)->anchors, .distances = {distances, 0}};
    phantom_members_current(c->s, &members);
    for (uint32_t i = 0; i < members.cnt; i++) {
        if (c->absent >> i & 1) continue;
        anchor.vote_mask |= UINT64_C(1) << i;
        distances[anchor.distances.len++] = c->distances[i] ? c->distances[i] : 1;
    }
    chain_start_bundle(c, PHANTOM_TYPE_anchor_finalized, &anchor);
    CHAIN_MUST(dsdn_batch_builder_end(c->builder, NULL, NULL, &chain_error));

    const struct dsdn_sys_row_head *head = dsdn_head(c->s);
    struct dsdn_header header = {.sequence = head->sequence, .committee_epoch = head->authority_epoch,
                                 .time_ms = phantom_ledger(c->s)->index + c->skipped};
    struct dsdn_view batch;
    memcpy(header.genesis, head->genesis, 32);
    memcpy(header.prev, head->batch_hash, 32);
    CHAIN_MUST(dsdn_batch_builder_finish(c->builder, &header, NULL, &batch, &chain_error));
    c->building = c->vertex_open = false;
    c->skipped = 0;
    return batch;
}

/* Ends the anchor and applies it as one batch.  If the batch is invalid, it is dropped, and chain_error says why. */
static inline int chain_try_anchor(struct chain *c)
{
    struct dsdn_view batch = chain_finish(c);
    struct dsdn_prepared *p = &c->prepared;
    int rc = dsdn_prepare(p, &phantom_catalogue, dsdn_engine_seed(c->engine), batch.bytes, batch.len, &chain_error);
    if (!rc && !c->unchecked) rc = dsdn_prepare_signatures(p, true, 0, UINT32_MAX, NULL, &chain_error);
    if (!rc) rc = dsdn_engine_judge(c->engine, p, &dsdn_certificate_verified, &chain_error);
    if (!rc) rc = dsdn_engine_apply(c->engine, p, &chain_error);
    c->outcome_cnt = 0;
    for (uint32_t i = 0; !rc && i < p->op_cnt && c->outcome_cnt < CHAIN_EVENTS_MAX; i++)
        if (!phantom_event_derived(phantom_event_table.events[p->ops[i].event].type)) c->outcomes[c->outcome_cnt++] = p->outcomes[i];
    return rc;
}

/* The same for a batch that must be valid.  Returns the outcome of the last event that was added, or OK without one. */
static inline dsdn_outcome chain_anchor(struct chain *c)
{
    CHAIN_MUST(chain_try_anchor(c));
    return c->outcome_cnt ? c->outcomes[c->outcome_cnt - 1] : DSDN_OUTCOME_OK;
}

/* An anchor with this event as its last. */
static inline dsdn_outcome chain_apply(struct chain *c, uint16_t type, const void *event)
{
    chain_add(c, type, event);
    return chain_anchor(c);
}

static inline void chain_wait(struct chain *c, uint64_t anchors)
{
    while (anchors--) chain_anchor(c);
}

/* In the hub: the next batch has an index that is this much higher, without the anchors in between. */
static inline void chain_skip(struct chain *c, uint64_t anchors)
{
    c->skipped += anchors;
}

static inline struct phantom_supply chain_supply(const struct chain *c)
{
    struct phantom_supply supply;
    CHAIN_MUST(phantom_supply_check(c->s, &supply, &chain_error));
    return supply;
}

/* ---- coins ---- */

/* An output that is locked by the key of an account. */
struct chain_coin {
    uint8_t id[32];
    uint32_t index;
    uint64_t value;
    struct chain_account owner;
};

/* The input refers to *coin. */
static inline struct phantom_rec_input chain_input(const struct chain_coin *coin)
{
    return (struct phantom_rec_input){.id = coin->id, .index = coin->index, .value = coin->value, .lock = coin->owner.key};
}

/* The row of an unspent coin, or NULL. */
static inline const struct phantom_row_output *chain_output(const struct chain *c, const struct chain_coin *coin)
{
    uint8_t key[36];
    phantom_outpoint(coin->id, coin->index, key);
    uint32_t row = phantom_output_find(c->s, key);
    return row == DSDN_NO_ROW ? NULL : phantom_output_at(c->s, row);
}

/* The sum of an account's outputs in this shard.  If `one` is not NULL, it gets one of them. */
static inline uint64_t chain_balance(const struct chain *c, uint32_t account, struct chain_coin *one)
{
    struct chain_account owner = chain_account(account);
    struct dsdn_walk walk;
    uint64_t sum = 0;
    dsdn_walk_begin(&walk, &c->s->tables[phantom_TABLE_output], 0, owner.key, 8);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct phantom_row_output *output = phantom_output_at(c->s, row);
        sum += output->value;
        if (!one) continue;
        *one = (struct chain_coin){.index = __builtin_bswap32(dsdn_load32(output->index)), .value = output->value, .owner = owner};
        memcpy(one->id, output->id, 32);
    }
    return sum;
}

/* Finds the next mint.  It refers to the state, to `lock` and to `hash`. */
static inline struct phantom_ev_mint_submitted chain_solve(const struct chain *c, const uint8_t lock[32], uint8_t hash[32])
{
    const struct phantom_row_mint *row = phantom_mint(c->s);
    struct phantom_ev_mint_submitted mint = {
        .prev_mint_id = row->tip, .pow = (uint8_t)phantom_profile(c->s)->pow, .key = row->key, .lock = lock, .hash = hash};
    for (;; mint.nonce++) {
        CHAIN_MUST(phantom_mint_hash(&mint, c->genesis.hash, hash, &chain_error));
        if (phantom_pow_meets(hash, row->difficulty)) return mint;
    }
}

/* Mints to an account, and ends the anchor. */
static inline struct chain_coin chain_mine(struct chain *c, uint32_t account)
{
    struct chain_coin coin = {.owner = chain_account(account), .value = phantom_mint_value(phantom_profile(c->s), phantom_mint(c->s)->count)};
    uint8_t hash[32];
    struct phantom_ev_mint_submitted mint = chain_solve(c, coin.owner.key, hash);
    phantom_mint_id(&mint, c->genesis.hash, coin.id);
    CHAIN_MUST((int)chain_apply(c, PHANTOM_TYPE_mint_submitted, &mint));
    return coin;
}

/* Sorts *tx, signs every input with one account's key, and adds it to the next anchor.  `id` gets the transaction's id. */
static inline void chain_add_tx(struct chain *c, struct phantom_tx *tx, const struct chain_account *signer, uint8_t id[32])
{
    static uint8_t payload[PHANTOM_TX_MAX], signature[64];
    uint32_t len;
    phantom_tx_sort(tx);
    phantom_tx_id(tx, c->genesis.hash, id);
    CHAIN_MUST(!phantom_schnorr_sign(signer->secret, id, NULL, signature));
    for (uint32_t i = 0; i < tx->input_cnt; i++) tx->witnesses[i] = (struct dsdn_view){signature, 64};
    CHAIN_MUST(phantom_tx_encode(tx, payload, sizeof payload, &len, &chain_error));
    chain_add_payload(c, tx->type ? tx->type : PHANTOM_TYPE_utxo_tx_submitted, payload, len);
}

/* Adds a payment with the fee CHAIN_FEE to the next anchor, and replaces *coin with the change.  Returns the receiver's coin;
 * in another shard it has a different outpoint (chain_balance finds it). */
static inline struct chain_coin chain_pay(struct chain *c, struct chain_coin *coin, uint32_t account, uint8_t shard, uint64_t value)
{
    struct chain_coin paid = {.value = value, .owner = chain_account(account)};
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(coin)}, .output_cnt = 2};
    uint64_t change = coin->value - value - CHAIN_FEE;
    tx.outputs[0] = (struct phantom_rec_output){.value = value, .shard = shard, .lock = paid.owner.key};
    tx.outputs[1] = (struct phantom_rec_output){.value = change, .shard = (uint8_t)phantom_profile(c->s)->shard, .lock = coin->owner.key};
    chain_add_tx(c, &tx, &coin->owner, paid.id);
    paid.index = tx.outputs[1].lock == paid.owner.key;
    memcpy(coin->id, paid.id, 32);
    coin->index = 1 - paid.index;
    coin->value = change;
    return paid;
}

#endif
