/* tx.c: the transaction builder. */
#include "products/phantom/rules/ledger/tx.h"

#include "products/phantom/rules/ledger/spend.h"

#define INPUT_MAX 110u /* bytes of an encoded input */
#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

int phantom_input_compare(const struct phantom_rec_input *a, const struct phantom_rec_input *b)
{
    int order = memcmp(a->id, b->id, 32);
    return order ? order : ORDER(a->index, b->index);
}

int phantom_output_compare(const struct phantom_rec_output *a, const struct phantom_rec_output *b)
{
    int order = ORDER(a->value, b->value);
    if (!order) order = ORDER(a->shard, b->shard);
    if (!order) order = ORDER(a->kind, b->kind);
    if (!order) order = memcmp(a->lock, b->lock, 32);
    if (!order) order = ORDER(a->datum.len, b->datum.len);
    if (!order && a->datum.len) order = memcmp(a->datum.bytes, b->datum.bytes, a->datum.len);
    return order;
}

void phantom_tx_sort(struct phantom_tx *tx)
{
    for (uint32_t i = 1; i < tx->input_cnt; i++) {
        struct phantom_rec_input input = tx->inputs[i];
        struct dsdn_view witness = tx->witnesses[i];
        uint32_t at = i;
        for (; at > 0 && phantom_input_compare(&tx->inputs[at - 1], &input) > 0; at--) {
            tx->inputs[at] = tx->inputs[at - 1];
            tx->witnesses[at] = tx->witnesses[at - 1];
        }
        tx->inputs[at] = input;
        tx->witnesses[at] = witness;
    }
    for (uint32_t i = 1; i < tx->output_cnt; i++) {
        struct phantom_rec_output output = tx->outputs[i];
        uint32_t at = i;
        for (; at > 0 && phantom_output_compare(&tx->outputs[at - 1], &output) > 0; at--) tx->outputs[at] = tx->outputs[at - 1];
        tx->outputs[at] = output;
    }
}

static uint8_t *put(uint8_t *p, const void *bytes, size_t len)
{
    if (len) memcpy(p, bytes, len);
    return p + len;
}

/* A datum that is too long is cut here, and refused by phantom_tx_encode. */
static uint8_t *put_lock(uint8_t *p, uint8_t kind, const uint8_t *lock, struct dsdn_view datum)
{
    uint8_t len = (uint8_t)(datum.len < PHANTOM_DATUM_MAX ? datum.len : PHANTOM_DATUM_MAX);
    p = put(put(p, &kind, 1), lock, 32);
    return put(put(p, &len, 1), datum.bytes, len);
}

static uint8_t *put_input(const struct phantom_rec_input *input, uint8_t *p)
{
    p = put(put(put(p, input->id, 32), &input->index, 4), &input->value, 8);
    return put_lock(p, input->kind, input->lock, input->datum);
}

uint8_t *phantom_output_put(const struct phantom_rec_output *output, uint8_t *out)
{
    out = put(put(out, &output->value, 8), &output->shard, 1);
    return put_lock(out, output->kind, output->lock, output->datum);
}

void phantom_tx_id(const struct phantom_tx *tx, const uint8_t genesis[32], uint8_t id[32])
{
    struct phantom_blake3 h;
    uint8_t item[INPUT_MAX], input_cnt = (uint8_t)tx->input_cnt, output_cnt = (uint8_t)tx->output_cnt;
    phantom_spend_id_init(&h, tx->type ? tx->type : PHANTOM_TYPE_utxo_tx_submitted, genesis);
    phantom_blake3_update(&h, tx->prefix.bytes, tx->prefix.len);
    phantom_blake3_update(&h, &input_cnt, 1);
    for (uint32_t i = 0; i < tx->input_cnt; i++) phantom_blake3_update(&h, item, (size_t)(put_input(&tx->inputs[i], item) - item));
    phantom_blake3_update(&h, &output_cnt, 1);
    for (uint32_t i = 0; i < tx->output_cnt; i++)
        phantom_blake3_update(&h, item, (size_t)(phantom_output_put(&tx->outputs[i], item) - item));
    phantom_blake3_update(&h, &tx->not_before, 8);
    phantom_blake3_final(&h, id);
}

uint32_t phantom_tx_len(const struct phantom_tx *tx)
{
    size_t len = tx->prefix.len + 3 + 8; /* three counts and not_before */
    for (uint32_t i = 0; i < tx->input_cnt; i++) {
        len += INPUT_MAX - PHANTOM_DATUM_MAX + tx->inputs[i].datum.len;
        len += dsdn_varint_len((uint32_t)tx->witnesses[i].len) + tx->witnesses[i].len;
    }
    for (uint32_t i = 0; i < tx->output_cnt; i++) len += PHANTOM_OUTPUT_MAX - PHANTOM_DATUM_MAX + tx->outputs[i].datum.len;
    return len < UINT32_MAX ? (uint32_t)len : UINT32_MAX;
}

static int check_fields(const struct phantom_tx *tx, struct dsdn_error *error)
{
    if (tx->input_cnt > PHANTOM_TX_ITEMS_MAX || tx->output_cnt > PHANTOM_TX_ITEMS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a transaction has at most 64 inputs and 64 outputs");
    for (uint32_t i = 0; i < tx->input_cnt; i++)
        if (tx->inputs[i].kind > PHANTOM_LOCK_PREDICATE || tx->inputs[i].datum.len > PHANTOM_DATUM_MAX ||
            tx->witnesses[i].len > PHANTOM_WITNESS_MAX)
            return dsdn_fail(error, DSDN_E_MALFORMED, "input %u has an unknown kind of lock, or its datum or witness is too long", i);
    for (uint32_t i = 0; i < tx->output_cnt; i++)
        if (tx->outputs[i].kind > PHANTOM_LOCK_PREDICATE || tx->outputs[i].datum.len > PHANTOM_DATUM_MAX ||
            tx->outputs[i].shard >= PHANTOM_SHARDS_MAX)
            return dsdn_fail(error, DSDN_E_MALFORMED, "output %u has an unknown shard or kind of lock, or its datum is too long", i);
    return DSDN_OK;
}

int phantom_tx_encode(const struct phantom_tx *tx, uint8_t *out, size_t cap, uint32_t *len, struct dsdn_error *error)
{
    int rc = check_fields(tx, error);
    if (rc) return rc;
    size_t limit = cap < PHANTOM_TX_MAX ? cap : PHANTOM_TX_MAX;
    *len = phantom_tx_len(tx);
    if (*len > limit) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the transaction has %u bytes; the limit is %zu", *len, limit);
    uint8_t *p = dsdn_varint_put(put(out, tx->prefix.bytes, tx->prefix.len), tx->input_cnt);
    for (uint32_t i = 0; i < tx->input_cnt; i++) p = put_input(&tx->inputs[i], p);
    p = dsdn_varint_put(p, tx->output_cnt);
    for (uint32_t i = 0; i < tx->output_cnt; i++) p = phantom_output_put(&tx->outputs[i], p);
    p = dsdn_varint_put(put(p, &tx->not_before, 8), tx->input_cnt);
    for (uint32_t i = 0; i < tx->input_cnt; i++)
        p = put(dsdn_varint_put(p, (uint32_t)tx->witnesses[i].len), tx->witnesses[i].bytes, tx->witnesses[i].len);
    return DSDN_OK;
}

int phantom_tx_decode(const uint8_t *payload, size_t len, struct phantom_tx *tx, struct dsdn_error *error)
{
    struct phantom_ev_utxo_tx_submitted e;
    if (len > PHANTOM_TX_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the transaction has %zu bytes; the limit is %u", len, PHANTOM_TX_MAX);
    int rc = dsdn_event_decode(&phantom_event_table.events[phantom_EVENT_utxo_tx_submitted], 1, payload, (uint32_t)len, &e, error);
    if (rc) return rc;
    if (e.witnesses.count > e.inputs.count) return dsdn_fail(error, DSDN_E_MALFORMED, "the transaction has more witnesses than inputs");
    *tx = (struct phantom_tx){.input_cnt = e.inputs.count, .output_cnt = e.outputs.count, .not_before = e.not_before};
    for (uint32_t i = 0; i < tx->input_cnt; i++) tx->inputs[i] = phantom_next_input(&e.inputs);
    for (uint32_t i = 0; i < tx->output_cnt; i++) tx->outputs[i] = phantom_next_output(&e.outputs);
    for (uint32_t i = 0; e.witnesses.count; i++) tx->witnesses[i] = phantom_next_witness(&e.witnesses).bytes;
    return DSDN_OK;
}
