/* spend.c: the rules for spending outputs. */
#include "products/phantom/rules/ledger/spend.h"

#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/rules/ledger/predicate.h"
#include "products/phantom/rules/profile.h"
#include "products/phantom/rules/shards/route.h"

__extension__ typedef unsigned __int128 wide;

void phantom_spend_id_init(struct phantom_blake3 *h, uint16_t type, const uint8_t genesis[32])
{
    phantom_blake3_init_tag(h, "phantom/tx/1");
    phantom_blake3_update(h, genesis, 32);
    phantom_blake3_update(h, &type, 2);
}

void phantom_spend_id(const struct phantom_spend *spend, const uint8_t genesis[32], uint8_t id[32])
{
    struct phantom_blake3 h;
    phantom_spend_id_init(&h, spend->type, genesis);
    phantom_blake3_update(&h, spend->payload.bytes, spend->payload.len - spend->witnesses.len - 1); /* the count has one byte */
    phantom_blake3_final(&h, id);
}

/* Returns what is wrong with the number or order of inputs and outputs, or NULL. */
static const char *form_fault(const struct phantom_spend *spend)
{
    struct dsdn_list inputs = spend->inputs, outputs = spend->outputs;
    if (spend->payload.len > PHANTOM_TX_MAX) return "it has more than 65000 bytes";
    if (!inputs.count) return "it has no input";
    if (!outputs.count && spend->type == PHANTOM_TYPE_utxo_tx_submitted) return "it has no output";
    if (spend->witnesses.count != inputs.count) return "it does not have one witness for each input";
    for (struct phantom_rec_input last = phantom_next_input(&inputs), input; inputs.count; last = input) {
        input = phantom_next_input(&inputs);
        int order = phantom_input_compare(&last, &input);
        if (order >= 0) return order ? "its inputs are not sorted by outpoint" : "it spends one output twice";
    }
    if (!outputs.count) return NULL;
    for (struct phantom_rec_output last = phantom_next_output(&outputs), output; outputs.count; last = output) {
        output = phantom_next_output(&outputs);
        if (phantom_output_compare(&last, &output) > 0) return "its outputs are not sorted by value, shard and lock";
    }
    return NULL;
}

static int check_predicate(const struct phantom_spend *spend, const uint8_t id[32], const uint8_t *lock, struct dsdn_view witness,
                           struct dsdn_error *error)
{
    struct phantom_predicate predicate;
    uint8_t hash[32];
    int rc = phantom_predicate_decode(witness.bytes, witness.len, &predicate, error);
    if (rc) return rc;
    phantom_predicate_lock(&predicate, hash);
    if (!dsdn_equal32(hash, lock)) return dsdn_fail(error, DSDN_E_SIGNATURE, "the predicate does not match the lock");
    struct dsdn_list outputs = spend->outputs;
    if (!outputs.count) return phantom_predicate_verify(&predicate, id, spend->not_before, NULL, error);
    struct phantom_rec_output first = phantom_next_output(&outputs);
    return phantom_predicate_verify(&predicate, id, spend->not_before, &first, error);
}

static int check_key(const uint8_t id[32], const uint8_t *key, struct dsdn_view witness, struct dsdn_error *error)
{
    if (witness.len != 64) return dsdn_fail(error, DSDN_E_MALFORMED, "the signature has %zu bytes instead of 64", witness.len);
    if (phantom_schnorr_verify(key, id, witness.bytes)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature does not verify for this key, transaction and shard");
}

int phantom_spend_check(const struct phantom_spend *spend, const uint8_t genesis[32], struct dsdn_error *error)
{
    const char *fault = form_fault(spend);
    if (fault) return dsdn_fail(error, DSDN_E_MALFORMED, "invalid transaction: %s", fault);
    uint8_t id[32];
    phantom_spend_id(spend, genesis, id);
    struct dsdn_list inputs = spend->inputs, witnesses = spend->witnesses;
    for (uint32_t i = 0; inputs.count; i++) {
        struct phantom_rec_input input = phantom_next_input(&inputs);
        struct dsdn_view witness = phantom_next_witness(&witnesses).bytes;
        struct dsdn_error cause;
        int rc = input.kind == PHANTOM_LOCK_KEY ? check_key(id, input.lock, witness, &cause)
                                                : check_predicate(spend, id, input.lock, witness, &cause);
        if (rc) return dsdn_fail(error, rc, "input %u: %s", i, cause.message);
    }
    return DSDN_OK;
}

static dsdn_outcome judge_inputs(const struct dsdn_state *s, uint64_t index, struct dsdn_list inputs,
                                 struct phantom_spend_plan *plan, wide *sum)
{
    plan->mature_at = 0;
    for (uint32_t i = 0; inputs.count; i++) {
        struct phantom_rec_input input = phantom_next_input(&inputs);
        uint8_t key[36];
        phantom_outpoint(input.id, input.index, key);
        plan->rows[i] = phantom_output_find(s, key);
        if (plan->rows[i] == DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;
        const struct phantom_row_output *row = phantom_output_at(s, plan->rows[i]);
        if (row->value != input.value || row->kind != input.kind || !dsdn_equal32(row->lock, input.lock) ||
            row->datum_len != input.datum.len || (row->datum_len && memcmp(row->datum, input.datum.bytes, row->datum_len) != 0))
            return PHANTOM_REFUSE(INPUT_DIFFERS);
        if (row->mature_at > index && row->mature_at > plan->mature_at) plan->mature_at = row->mature_at;
        *sum += row->value;
    }
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome judge_outputs(const struct dsdn_state *s, struct dsdn_list outputs, bool local, wide *sum)
{
    const struct phantom_row_profile *profile = phantom_profile(s);
    while (outputs.count) {
        struct phantom_rec_output output = phantom_next_output(&outputs);
        if (output.value < profile->output_least) return PHANTOM_REFUSE(DUST);
        *sum += output.value;
        if (output.shard == profile->shard) continue;
        if (local) return PHANTOM_REFUSE(IMMATURE);
        if (output.shard >= phantom_ledger(s)->shards_open) return PHANTOM_REFUSE(SHARD_CLOSED);
    }
    return DSDN_OUTCOME_OK;
}

dsdn_outcome phantom_spend_judge(const struct dsdn_state *s, uint64_t index, const struct phantom_spend *spend, uint64_t kept,
                                 bool immature, struct phantom_spend_plan *plan)
{
    wide in = 0, out = kept;
    if (form_fault(spend)) return PHANTOM_REFUSE(BAD_FORM);
    dsdn_outcome outcome = judge_inputs(s, index, spend->inputs, plan, &in);
    if (outcome) return outcome;
    if (plan->mature_at && !immature) return PHANTOM_REFUSE(IMMATURE);
    if (spend->not_before > index) return PHANTOM_REFUSE(TOO_EARLY);
    outcome = judge_outputs(s, spend->outputs, plan->mature_at != 0, &out);
    if (outcome) return outcome;
    if (out > in) return PHANTOM_REFUSE(OVERSPENT);
    plan->fee = (uint64_t)(in - out);
    return plan->fee < phantom_profile(s)->fee_per_byte * spend->payload.len ? PHANTOM_REFUSE(FEE_TOO_LOW) : DSDN_OUTCOME_OK;
}

void phantom_output_make(struct dsdn_state *s, const uint8_t id[32], uint32_t index, const struct phantom_rec_output *output,
                         uint64_t mature_at)
{
    uint8_t key[36];
    phantom_outpoint(id, index, key);
    struct phantom_row_output *row = phantom_output_edit(s, phantom_output_insert(s, key));
    row->kind = output->kind;
    memcpy(row->lock, output->lock, 32);
    row->datum_len = (uint8_t)output->datum.len;
    if (output->datum.len) memcpy(row->datum, output->datum.bytes, output->datum.len);
    row->value = output->value;
    row->mature_at = mature_at;
}

void phantom_spend_apply(struct dsdn_context *c, const struct phantom_spend *spend, const struct phantom_spend_plan *plan)
{
    struct dsdn_state *s = c->state;
    uint8_t id[32];
    phantom_spend_id(spend, c->genesis, id);
    for (uint32_t i = 0; i < spend->inputs.count; i++) phantom_output_erase(s, plan->rows[i]);
    struct dsdn_list outputs = spend->outputs;
    for (uint32_t i = 0; outputs.count; i++) {
        struct phantom_rec_output output = phantom_next_output(&outputs);
        if (output.shard == phantom_profile(s)->shard) phantom_output_make(s, id, i, &output, plan->mature_at);
        else phantom_route_export(s, &output);
    }
    struct phantom_row_ledger *ledger = phantom_ledger_edit(s, 0);
    ledger->transactions++;
    ledger->fees += plan->fee;
    ledger->total_fees += plan->fee;
}

dsdn_outcome phantom_reduce_utxo_tx_submitted(struct dsdn_context *c, const struct phantom_ev_utxo_tx_submitted *e)
{
    struct phantom_spend spend = PHANTOM_SPEND(PHANTOM_TYPE_utxo_tx_submitted, e, c->payload, c->payload_len);
    struct phantom_spend_plan plan;
    dsdn_outcome outcome = phantom_spend_judge(c->state, c->time_ms, &spend, 0, false, &plan);
    if (!outcome) phantom_spend_apply(c, &spend, &plan);
    return outcome;
}
