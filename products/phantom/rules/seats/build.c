#include "products/phantom/rules/seats/internal.h"

#include "products/phantom/crypto/blake3.h"

void phantom_enrolment_message(const struct phantom_enrolment *enrolment, const uint8_t network[32], uint8_t out[32])
{
    const uint8_t *parts[] = {network, enrolment->seat, enrolment->attest_key, enrolment->bond_key, enrolment->payout_key,
                              enrolment->operator_key};
    struct phantom_blake3 h;
    phantom_blake3_init_tag(&h, "phantom/enrol/1");
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) phantom_blake3_update(&h, parts[i], 32);
    phantom_blake3_update(&h, enrolment->address, strlen(enrolment->address));
    phantom_blake3_final(&h, out);
}

static uint8_t *put(uint8_t *p, const void *bytes, size_t len)
{
    memcpy(p, bytes, len);
    return p + len;
}

int phantom_bond_begin(struct phantom_tx *tx, const struct phantom_enrolment *enrolment, uint64_t amount,
                       uint8_t prefix[PHANTOM_BOND_PREFIX_MAX], struct dsdn_error *error)
{
    size_t len = strlen(enrolment->address);
    if (!dsdn_text_valid((const uint8_t *)enrolment->address, len))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the address of the seat is not valid UTF-8");
    uint8_t *p = put(prefix, enrolment->seat, 32);
    p = put(p, enrolment->attest_key, 32);
    p = put(p, enrolment->bond_key, 32);
    p = put(p, enrolment->payout_key, 32);
    p = put(p, enrolment->operator_key, 32);
    p = put(dsdn_varint_put(p, (uint32_t)len), enrolment->address, len);
    p = put(p, enrolment->seat_signature, 64);
    p = put(p, enrolment->operator_signature, 64);
    dsdn_store64(p, amount);
    tx->type = PHANTOM_TYPE_bond_locked;
    tx->prefix = (struct dsdn_view){prefix, (size_t)(p + 8 - prefix)};
    return DSDN_OK;
}

void phantom_unlock_message(const struct phantom_ev_bond_unlocked *e, const uint8_t network[32], uint8_t out[32])
{
    uint8_t text[4 * 32 + 1];
    put(put(put(put(put(text, network, 32), e->seat, 32), e->bond_id, 32), &e->kind, 1), e->lock, 32);
    phantom_blake3_tagged("phantom/unlock/1", text, sizeof text, out);
}

void phantom_ticket_input(const uint8_t network[32], const uint8_t seed[32], uint8_t out[32])
{
    uint8_t text[64];
    put(put(text, network, 32), seed, 32);
    phantom_blake3_tagged("phantom/ticket/1", text, sizeof text, out);
}

void phantom_ticket_prove(const struct dsdn_sign_key *key, const uint8_t network[32], const uint8_t seed[32],
                          uint8_t proof[DSDN_VRF_PROOF_LEN])
{
    uint8_t input[32];
    phantom_ticket_input(network, seed, input);
    if (!dsdn_vrf_prove(DSDN_VRF_ELL2, key, input, sizeof input, proof)) memset(proof, 0, DSDN_VRF_PROOF_LEN);
}

void phantom_attest_message(const uint8_t network[32], uint32_t shard, uint64_t sequence, uint64_t draw,
                            const uint8_t data_root[32], uint8_t out[32])
{
    uint8_t text[81];
    memcpy(text, network, 32);
    text[32] = (uint8_t)shard;
    dsdn_store64(text + 33, sequence);
    dsdn_store64(text + 41, draw);
    memcpy(text + 49, data_root, 32);
    phantom_blake3_tagged("phantom/attest/1", text, sizeof text, out);
}

void phantom_statement_put(uint32_t epoch, uint64_t sequence, const uint8_t hash[32], const uint8_t signature[64],
                           uint8_t out[PHANTOM_STATEMENT_LEN])
{
    dsdn_store32(out, epoch);
    dsdn_store64(out + 4, sequence);
    put(put(out + 12, hash, 32), signature, 64);
}
