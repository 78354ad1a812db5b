#include "products/phantom/rules/rivals.h"

#include "products/phantom/rules/ledger/spend.h"

static uint32_t outpoints(struct dsdn_list inputs, uint8_t subjects[PHANTOM_SUBJECTS_MAX][32])
{
    uint32_t cnt = 0;
    for (uint8_t key[36]; inputs.count; cnt++) {
        struct phantom_rec_input input = phantom_next_input(&inputs);
        phantom_outpoint(input.id, input.index, key);
        phantom_blake3_tagged("outpoint", key, sizeof key, subjects[cnt]);
    }
    return cnt;
}

static uint32_t first_fields(const char *tag, const uint8_t *payload, size_t len, uint8_t subject[32])
{
    phantom_blake3_tagged(tag, payload, len, subject);
    return 1;
}

/* The events without a fee that are listed here have a signature, and their signer can make any number of those. */
uint32_t phantom_event_subjects(uint16_t type, const uint8_t *payload, uint32_t len, uint8_t subjects[PHANTOM_SUBJECTS_MAX][32])
{
    struct phantom_ev_utxo_tx_submitted tx;
    struct phantom_ev_bond_locked bond;
    switch (type) {
    case PHANTOM_TYPE_utxo_tx_submitted:
        return phantom_decode_utxo_tx_submitted(payload, payload + len, 1, &tx) ? outpoints(tx.inputs, subjects) : 0;
    case PHANTOM_TYPE_bond_locked: return phantom_decode_bond_locked(payload, payload + len, 1, &bond) ? outpoints(bond.inputs, subjects) : 0;
    case PHANTOM_TYPE_bond_unlocked: return first_fields("seat and bond", payload, 32 + 32, subjects[0]);
    case PHANTOM_TYPE_seat_heartbeat: return first_fields("seat and seed", payload, 32 + 32, subjects[0]);
    case PHANTOM_TYPE_link_signed: return first_fields("link and seat", payload, 8 + 4 + 32, subjects[0]);
    case PHANTOM_TYPE_attestor_aggregate_posted: return first_fields("link and map", payload, len - 64, subjects[0]);
    default: return 0;
    }
}
