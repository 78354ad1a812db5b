/* tx.h: building, encoding and decoding transactions (docs/formats/phantom-ledger.md).
 *
 * To build one: fill in inputs and outputs, call phantom_tx_sort, sign the result of phantom_tx_id, set the witnesses, and
 * call phantom_tx_encode.  The struct owns nothing: its pointers refer to the caller's memory, or to the decoded payload. */
#ifndef PHANTOM_RULES_LEDGER_TX_H
#define PHANTOM_RULES_LEDGER_TX_H

#include "products/phantom/rules/catalogue.h"

#define PHANTOM_TX_ITEMS_MAX 64u    /* inputs, and outputs */
#define PHANTOM_TX_MAX       65000u /* bytes of a payload; it fits into the smallest vertex */
#define PHANTOM_DATUM_MAX    32u
#define PHANTOM_WITNESS_MAX  2048u

enum phantom_lock_kind { PHANTOM_LOCK_KEY = 0, PHANTOM_LOCK_PREDICATE = 1 };

struct phantom_tx {
    /* For another event that ends with PHANTOM_SPEND_FIELDS: its type and its encoded fields before those.
     * Both are zero for UtxoTxSubmitted. */
    uint16_t type;
    struct dsdn_view prefix;
    uint32_t input_cnt, output_cnt;
    struct phantom_rec_input inputs[PHANTOM_TX_ITEMS_MAX];
    struct phantom_rec_output outputs[PHANTOM_TX_ITEMS_MAX];
    uint64_t not_before;
    struct dsdn_view witnesses[PHANTOM_TX_ITEMS_MAX]; /* one for each input; 64 bytes for a key lock */
};

/* The orders that a valid transaction has; the results are those of memcmp. */
int phantom_input_compare(const struct phantom_rec_input *a, const struct phantom_rec_input *b);
int phantom_output_compare(const struct phantom_rec_output *a, const struct phantom_rec_output *b);
/* Sorts the inputs, together with their witnesses, and the outputs. */
void phantom_tx_sort(struct phantom_tx *tx);

/* The id, which every signature signs and which names the outputs.  It does not depend on the witnesses. */
void phantom_tx_id(const struct phantom_tx *tx, const uint8_t genesis[32], uint8_t id[32]);
/* The length of the payload.  Only the lengths of the witnesses are read.  The lowest fee is this times fee_per_byte. */
uint32_t phantom_tx_len(const struct phantom_tx *tx);
/* Writes the payload.  TOO_LARGE if it exceeds `cap` or PHANTOM_TX_MAX, MALFORMED if a field is out of range. */
int phantom_tx_encode(const struct phantom_tx *tx, uint8_t *out, size_t cap, uint32_t *len, struct dsdn_error *error);
/* Reads the payload of a UtxoTxSubmitted.  Missing witnesses are empty.  phantom_check verifies it. */
int phantom_tx_decode(const uint8_t *payload, size_t len, struct phantom_tx *tx, struct dsdn_error *error);

#define PHANTOM_OUTPUT_MAX 75u /* bytes of an encoded output */
/* Encodes one output and returns the end. */
uint8_t *phantom_output_put(const struct phantom_rec_output *output, uint8_t *out);

#endif
