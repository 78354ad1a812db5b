/* Transactions, predicates, mints, links, imports and the profile.  Input: the low byte of an event type and its payload; or 0xFE and
 * a predicate; or 0xFF and a profile.  Events are also applied to a hub and a shard, which keep their state between inputs. */
#include "tests/fuzz/fuzz.h"

#include "products/phantom/rules/ledger/predicate.h"
#include "tests/phantom/linked.h"

static void fuzz_predicate(const uint8_t *bytes, size_t len)
{
    static struct phantom_predicate p;
    uint8_t again[PHANTOM_WITNESS_MAX], lock[32], bare[32];
    uint32_t again_len;
    if (phantom_predicate_decode(bytes, len, &p, NULL)) return;
    CHECK(phantom_predicate_encode(&p, again, &again_len, NULL) == 0 && again_len == len && !memcmp(again, bytes, len));
    phantom_predicate_lock(&p, lock);
    int rc = phantom_predicate_verify(&p, lock, 1000, NULL, NULL);
    CHECK(rc == 0 || rc == DSDN_E_SIGNATURE);
    for (uint32_t i = 0; i < p.cnt; i++) p.nodes[i].proof = NULL;
    phantom_predicate_lock(&p, bare);
    CHECK(dsdn_equal32(lock, bare));
}

static void fuzz_profile(const uint8_t *bytes, size_t len)
{
    static const uint8_t seat[32] = {1};
    struct dsdn_ev_genesis_declared event = {.network_id = {(const uint8_t *)"fuzz", 4}, .quorum_members = {seat, 1, 32}, .profile = {bytes, len}};
    struct phantom_row_profile profile;
    struct dsdn_genesis genesis;
    if (phantom_profile_decode(&event, &profile, NULL)) return;
    CHECK_OK(phantom_genesis_make(&genesis, &profile, seat, 1, &chain_error), &chain_error);
    CHECK(genesis.event.profile.len == len && !memcmp(genesis.event.profile.bytes, bytes, len));
    struct chain *c = chain_of_genesis(genesis);
    chain_wait(c, 3);
    chain_supply(c);
    chain_free(c);
}

static void fuzz_tx(const uint8_t *payload, uint32_t len, const uint8_t genesis[32])
{
    static struct phantom_tx tx;
    static uint8_t again[PHANTOM_TX_MAX];
    struct phantom_ev_utxo_tx_submitted e;
    uint8_t built[32], read[32];
    uint32_t again_len;
    if (phantom_tx_decode(payload, len, &tx, NULL)) return;
    CHECK(phantom_decode_utxo_tx_submitted(payload, payload + len, 1, &e));
    phantom_tx_id(&tx, genesis, built);
    phantom_spend_id(&PHANTOM_SPEND(PHANTOM_TYPE_utxo_tx_submitted, &e, payload, len), genesis, read);
    CHECK(dsdn_equal32(built, read));
    if (e.witnesses.count != e.inputs.count) return;
    CHECK(phantom_tx_encode(&tx, again, sizeof again, &again_len, NULL) == 0 && again_len == len && !memcmp(again, payload, len));
}

/* The check is skipped, as in a replay without --verify, so that the reducers get every event that decodes. */
static void fuzz_event(struct chain *c, uint16_t type, const uint8_t *payload, uint32_t len)
{
    dsdn_outcome expected = phantom_preview(c->s, type, payload, len);
    c->unchecked = true;
    chain_add_payload(c, type, payload, len);
    if (chain_try_anchor(c)) CHECK(expected != DSDN_OUTCOME_OK);
    else CHECK(phantom_event_derived(type) || c->outcomes[0] == expected);
    chain_supply(c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct linked *net;
    if (!net) net = linked_new(2, 1, 1);
    if (size < 1 || size > PHANTOM_TX_MAX) return 0;
    uint16_t type = 0x0F00 | data[0];
    uint32_t len = (uint32_t)size - 1;
    if (data[0] == 0xFE) fuzz_predicate(data + 1, len);
    if (data[0] == 0xFF) fuzz_profile(data + 1, len);
    if (dsdn_event_find(&phantom_event_table, type) < 0) return 0;

    const uint8_t *genesis = net->shards[PHANTOM_HUB]->genesis.hash;
    struct dsdn_error error = DSDN_ERROR_INIT;
    phantom_mint_restrict(net->shards[PHANTOM_HUB]->s);
    int rc = phantom_check(genesis, type, 1, data + 1, len, &error);
    CHECK(rc == 0 || ((rc == DSDN_E_MALFORMED || rc == DSDN_E_SIGNATURE || rc == DSDN_E_AGAIN) && error.message[0]));
    if (type == PHANTOM_TYPE_utxo_tx_submitted) fuzz_tx(data + 1, len, genesis);
    fuzz_event(net->shards[PHANTOM_HUB], type, data + 1, len);
    fuzz_event(net->shards[1], type, data + 1, len);
    return 0;
}
