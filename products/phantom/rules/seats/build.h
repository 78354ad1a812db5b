/* build.h: making and signing the events of the seats.  `network` is the genesis hash of the hub.
 *
 * To lock a bond: fill in an enrolment and sign it with the seat key and the operator key.  Then pass it to phantom_bond_begin,
 * and finish the transaction like any other (ledger/tx.h): inputs = amount + outputs + fee. */
#ifndef PHANTOM_RULES_SEATS_BUILD_H
#define PHANTOM_RULES_SEATS_BUILD_H

#include "log/vrf.h"
#include "products/phantom/rules/ledger/tx.h"
#include "products/phantom/rules/vertex.h"

#define PHANTOM_SEAT_ADDRESS_MAX 128u
#define PHANTOM_BOND_PREFIX_MAX  (5u * 32u + 2u + PHANTOM_SEAT_ADDRESS_MAX + 2u * 64u + 8u)

/* The seat, attest, bond and payout keys must all differ.  The operator key may be any x-only key. */
struct phantom_enrolment {
    uint8_t seat[32], attest_key[32], bond_key[32], payout_key[32], operator_key[32];
    char address[PHANTOM_SEAT_ADDRESS_MAX + 1];
    uint8_t seat_signature[64];     /* dsdn_sign of the message */
    uint8_t operator_signature[64]; /* phantom_schnorr_sign of the message */
};

/* The message that both sign.  It covers the keys and the address. */
void phantom_enrolment_message(const struct phantom_enrolment *enrolment, const uint8_t network[32], uint8_t out[32]);
/* Makes `tx` a BondLocked: sets its type and its prefix, which then refers to `prefix`.  MALFORMED if the address is not UTF-8. */
int phantom_bond_begin(struct phantom_tx *tx, const struct phantom_enrolment *enrolment, uint64_t amount,
                       uint8_t prefix[PHANTOM_BOND_PREFIX_MAX], struct dsdn_error *error);

/* What the bond key signs in a BondUnlocked; e->signature is not read.  Encode the event with phantom_event_encode. */
void phantom_unlock_message(const struct phantom_ev_bond_unlocked *e, const uint8_t network[32], uint8_t out[32]);

/* The input and the proof of a SeatHeartbeat. */
void phantom_ticket_input(const uint8_t network[32], const uint8_t seed[32], uint8_t out[32]);
void phantom_ticket_prove(const struct dsdn_sign_key *key, const uint8_t network[32], const uint8_t seed[32],
                          uint8_t proof[DSDN_VRF_PROOF_LEN]);

/* What attestors sign. */
void phantom_attest_message(const uint8_t network[32], uint32_t shard, uint64_t sequence, uint64_t draw,
                            const uint8_t data_root[32], uint8_t out[32]);

/* The values of EquivocationEvidence.what.  A statement about a vertex is its header. */
enum phantom_statement_kind { PHANTOM_TWO_VERTICES = 0, PHANTOM_TWO_BATCHES = 1, PHANTOM_TWO_LINKS = 2 };

/* A statement about a batch: the arguments of dsdn_certificate_message, and the seat's signature. */
#define PHANTOM_STATEMENT_LEN (4u + 8u + 32u + 64u)
void phantom_statement_put(uint32_t epoch, uint64_t sequence, const uint8_t hash[32], const uint8_t signature[64],
                           uint8_t out[PHANTOM_STATEMENT_LEN]);

#endif
