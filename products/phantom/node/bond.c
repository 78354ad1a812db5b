#include "products/phantom/node/bond.h"

#include "net/clock.h"
#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/node/miner.h"
#include "products/phantom/rules/seats/build.h"

#include <sodium.h>

enum { STATUS_MS = 250 };

struct seat_keys {
    struct phantom_home_keys node;
    struct phantom_home_key bond, payout, operator;
};

static int enrol(const struct phantom_funder *f, const char *dir, struct phantom_enrolment *e, struct dsdn_error *error)
{
    struct seat_keys keys;
    uint8_t message[32];
    int rc = phantom_home_keys(dir, false, &keys.node, error);
    if (!rc) rc = phantom_home_key(dir, "bond.key", true, &keys.bond, error);
    if (!rc) rc = phantom_home_key(dir, "payout.key", true, &keys.payout, error);
    if (!rc) rc = phantom_home_key(dir, "operator.key", true, &keys.operator, error);
    if (!rc && !phantom_home_read_line(dir, "address", e->address, sizeof e->address))
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the node in %.200s has not started", dir);
    if (!rc) {
        memcpy(e->seat, keys.node.seat.public_key, 32);
        memcpy(e->attest_key, keys.node.attest.public_key, 32);
        memcpy(e->bond_key, keys.bond.public_key, 32);
        memcpy(e->payout_key, keys.payout.public_key, 32);
        memcpy(e->operator_key, keys.operator.public_key, 32);
        phantom_enrolment_message(e, f->network, message);
        dsdn_sign(&keys.node.seat, message, e->seat_signature);
        (void)phantom_schnorr_sign(keys.operator.secret, message, NULL, e->operator_signature);
    }
    sodium_memzero(&keys, sizeof keys);
    return rc;
}

static bool lists_seat(const json_t *rows, const uint8_t seat[32])
{
    uint8_t key[32];
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (dsdn_json_hex(json_object_get(json_array_get(rows, i), "key"), key, 32) && dsdn_equal32(key, seat)) return true;
    return false;
}

/* Mints until the inputs pay for the bond, the fee and the change.  tx->outputs[0] is the change. */
static int fund(const struct phantom_funder *f, struct phantom_tx *tx, struct phantom_mined *mints, struct dsdn_error *error)
{
    static const uint8_t unsigned_witness[64];
    struct phantom_miner miner = {.client = f->client, .threads = 1};
    memcpy(miner.lock, f->key->public_key, 32);
    for (uint64_t sum = 0; tx->input_cnt < PHANTOM_TX_ITEMS_MAX;) {
        struct phantom_mined *mint = &mints[tx->input_cnt];
        int rc = phantom_miner_mint(&miner, mint, error);
        if (rc) return rc;
        tx->witnesses[tx->input_cnt] = (struct dsdn_view){unsigned_witness, sizeof unsigned_witness};
        tx->inputs[tx->input_cnt++] = (struct phantom_rec_input){.id = mint->id, .value = mint->value, .lock = f->key->public_key};
        sum += mint->value;
        uint64_t cost = f->profile->bond + phantom_tx_len(tx) * f->profile->fee_per_byte;
        tx->outputs[0].value = sum - cost;
        if (sum >= cost + f->profile->output_least) return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "%u mints do not pay for a bond; set a lower one", PHANTOM_TX_ITEMS_MAX);
}

int phantom_funder_bond(const struct phantom_funder *f, const char *dir, struct dsdn_error *error)
{
    struct phantom_enrolment enrolment = {0};
    struct phantom_tx tx = {.output_cnt = 1, .outputs = {{.lock = f->key->public_key}}};
    struct phantom_mined mints[PHANTOM_TX_ITEMS_MAX];
    uint8_t prefix[PHANTOM_BOND_PREFIX_MAX], payload[PHANTOM_TX_MAX], id[32], signature[64];
    uint32_t len;
    int rc = enrol(f, dir, &enrolment, error);
    if (!rc) rc = phantom_client_get(f->client, "/seats", error);
    if (rc || lists_seat(json_object_get(f->client->response.root, "rows"), enrolment.seat)) return rc;
    rc = phantom_bond_begin(&tx, &enrolment, f->profile->bond, prefix, error);
    if (!rc) rc = fund(f, &tx, mints, error);
    if (rc) return rc;
    phantom_tx_sort(&tx);
    phantom_tx_id(&tx, f->network, id);
    (void)phantom_schnorr_sign(f->key->secret, id, NULL, signature);
    for (uint32_t i = 0; i < tx.input_cnt; i++) tx.witnesses[i].bytes = signature;
    rc = phantom_tx_encode(&tx, payload, sizeof payload, &len, error);
    return rc ? rc : phantom_client_apply(f->client, PHANTOM_HUB, "BondLocked", (struct dsdn_view){payload, len}, error);
}

static bool is_complete(const json_t *status, uint32_t shard_cnt, uint32_t seat_cnt)
{
    const json_t *shards = json_object_get(status, "shards");
    uint64_t seats = 0, certified = 0;
    for (size_t i = 0; i < json_array_size(shards); i++) {
        const json_t *shard = json_array_get(shards, i);
        if (!dsdn_json_decimal(json_object_get(shard, "certified"), false, &certified) || !certified) return false;
        seats += (uint64_t)json_integer_value(json_object_get(shard, "seats"));
    }
    return json_array_size(shards) >= shard_cnt && seats >= seat_cnt;
}

int phantom_funder_await(const struct phantom_funder *f, uint32_t shards, uint32_t seats, struct dsdn_error *error)
{
    for (;; clock_sleep(STATUS_MS)) {
        int rc = phantom_client_get(f->client, "/status", error);
        if (rc || is_complete(f->client->response.root, shards, seats)) return rc;
    }
}
