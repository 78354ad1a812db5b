/* spend.h: spending and making outputs, for every event that ends with PHANTOM_SPEND_FIELDS. */
#ifndef PHANTOM_RULES_LEDGER_SPEND_H
#define PHANTOM_RULES_LEDGER_SPEND_H

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/rules/ledger/tx.h"

struct phantom_spend {
    uint16_t type;
    struct dsdn_view payload; /* of the whole event */
    struct dsdn_list inputs, outputs, witnesses;
    uint64_t not_before;
};
/* The spending part of the event *e, which was decoded from `payload`. */
#define PHANTOM_SPEND(type, e, payload, len)                                                                 \
    ((struct phantom_spend){(type), {(payload), (len)}, (e)->inputs, (e)->outputs, (e)->witnesses, (e)->not_before})

/* Equal to phantom_tx_id. */
void phantom_spend_id(const struct phantom_spend *spend, const uint8_t genesis[32], uint8_t id[32]);
/* Starts that hash.  The payload up to the witnesses follows. */
void phantom_spend_id_init(struct phantom_blake3 *h, uint16_t type, const uint8_t genesis[32]);

/* The stateless check: size, order and witnesses.  MALFORMED or SIGNATURE. */
int phantom_spend_check(const struct phantom_spend *spend, const uint8_t genesis[32], struct dsdn_error *error);

struct phantom_spend_plan {
    uint32_t rows[PHANTOM_TX_ITEMS_MAX]; /* of the inputs */
    uint64_t fee;
    uint64_t mature_at; /* the latest among inputs that are not mature yet, otherwise 0; the outputs inherit it */
};

/* Decides whether the spend is valid at anchor `index`, and changes nothing.  `kept` units go neither to the outputs nor to
 * the fee: the caller accounts for them.  With `immature`, inputs need not be mature; if one is not, all outputs must be in
 * this shard. */
dsdn_outcome phantom_spend_judge(const struct dsdn_state *s, uint64_t index, const struct phantom_spend *spend, uint64_t kept,
                                 bool immature, struct phantom_spend_plan *plan);
/* Erases the inputs, makes or exports the outputs, and adds the fee to ledger.fees. */
void phantom_spend_apply(struct dsdn_context *c, const struct phantom_spend *spend, const struct phantom_spend_plan *plan);

/* The key of table `output`. */
static inline void phantom_outpoint(const uint8_t id[32], uint32_t index, uint8_t key[36])
{
    memcpy(key, id, 32);
    dsdn_store32_be(key + 32, index);
}

/* Makes an output in this shard; output->shard is not read.  The outpoint must be new: derive `id` with a tag of your own. */
void phantom_output_make(struct dsdn_state *s, const uint8_t id[32], uint32_t index, const struct phantom_rec_output *output,
                         uint64_t mature_at);

#endif
