#include "products/phantom/wallet/draft.h"

#include "products/phantom/crypto/blake3.h"
#include "products/phantom/crypto/schnorr.h"

#include <sodium.h>
#include <stdlib.h>

#define INVALID(...) dsdn_fail(error, DSDN_E_MALFORMED, "invalid draft: " __VA_ARGS__)

static struct phantom_rec_input input_of(const struct phantom_coin *coin)
{
    return (struct phantom_rec_input){.id = coin->id, .index = coin->index, .value = coin->value, .kind = coin->kind,
                                      .lock = coin->lock, .datum = {coin->datum.bytes, coin->datum.len}};
}

static struct phantom_rec_output output_of(const struct phantom_draft_output *output)
{
    return (struct phantom_rec_output){.value = output->value, .shard = output->address.shard,
                                       .kind = output->address.kind, .lock = output->address.lock,
                                       .datum = {output->datum.bytes, output->datum.len}};
}

static int compare_inputs(const void *a, const void *b)
{
    struct phantom_rec_input first = input_of(a), second = input_of(b);
    return phantom_input_compare(&first, &second);
}

static int compare_outputs(const void *a, const void *b)
{
    struct phantom_rec_output first = output_of(a), second = output_of(b);
    return phantom_output_compare(&first, &second);
}

void phantom_draft_sort(struct phantom_draft *draft)
{
    qsort(draft->inputs, draft->input_cnt, sizeof *draft->inputs, compare_inputs);
    qsort(draft->outputs, draft->output_cnt, sizeof *draft->outputs, compare_outputs);
}

/* A payment or a bond in the ledger's form, without witnesses.  It points into the draft and into itself. */
struct spend {
    struct phantom_tx tx;
    uint8_t prefix[PHANTOM_BOND_PREFIX_MAX];
};

static void spend_of(const struct phantom_draft *draft, struct spend *spend)
{
    struct phantom_tx *tx = &spend->tx;
    *tx = (struct phantom_tx){.input_cnt = draft->input_cnt, .output_cnt = draft->output_cnt,
                              .not_before = draft->not_before};
    for (uint32_t i = 0; i < draft->input_cnt; i++) tx->inputs[i] = input_of(&draft->inputs[i]);
    for (uint32_t i = 0; i < draft->output_cnt; i++) tx->outputs[i] = output_of(&draft->outputs[i]);
    if (draft->type == PHANTOM_TYPE_bond_locked) /* cannot fail: the address is ASCII */
        (void)phantom_bond_begin(tx, &draft->enrolment, draft->amount, spend->prefix, NULL);
}

static struct phantom_ev_bond_unlocked unlocking_of(const struct phantom_draft *draft)
{
    return (struct phantom_ev_bond_unlocked){.seat = draft->enrolment.seat,
                                             .bond_id = draft->bond_id,
                                             .bond_key = draft->enrolment.bond_key,
                                             .kind = draft->outputs[0].address.kind,
                                             .lock = draft->outputs[0].address.lock,
                                             .signature = phantom_draft_signature(draft, draft->enrolment.bond_key)};
}

void phantom_draft_id(const struct phantom_draft *draft, uint8_t id[32])
{
    if (draft->type == PHANTOM_TYPE_bond_unlocked) {
        struct phantom_ev_bond_unlocked event = unlocking_of(draft);
        phantom_unlock_message(&event, draft->genesis, id);
        return;
    }
    struct spend spend;
    spend_of(draft, &spend);
    phantom_tx_id(&spend.tx, draft->genesis, id);
}

/* No sum overflows, because each value is at most PHANTOM_CAP_MAX. */
uint64_t phantom_draft_fee(const struct phantom_draft *draft)
{
    uint64_t inputs = 0, outputs = draft->amount;
    for (uint32_t i = 0; i < draft->input_cnt; i++) inputs += draft->inputs[i].value;
    for (uint32_t i = 0; i < draft->output_cnt; i++) outputs += draft->outputs[i].value;
    return inputs >= outputs ? inputs - outputs : UINT64_MAX;
}

bool phantom_draft_spends(const struct phantom_draft *draft, const struct phantom_coin *coin)
{
    for (const struct phantom_coin *input = draft->inputs; input < draft->inputs + draft->input_cnt; input++)
        if (compare_inputs(input, coin) == 0)
            return input->value == coin->value && input->kind == coin->kind && dsdn_equal32(input->lock, coin->lock) &&
                   phantom_datum_equal(&input->datum, &coin->datum);
    return false;
}

uint32_t phantom_draft_len(const struct phantom_draft *draft)
{
    struct spend spend;
    spend_of(draft, &spend);
    uint32_t predicate_len = phantom_policy_witness_len(&draft->policy);
    for (uint32_t i = 0; i < draft->input_cnt; i++)
        spend.tx.witnesses[i].len = draft->inputs[i].kind == PHANTOM_LOCK_KEY ? 64 : predicate_len;
    return phantom_tx_len(&spend.tx);
}

static int check_inputs(const struct phantom_draft *draft, struct dsdn_error *error)
{
    bool uses_policy = false;
    if (!draft->input_cnt) return INVALID("it has no inputs");
    for (uint32_t i = 0; i < draft->input_cnt; i++) {
        const struct phantom_coin *input = &draft->inputs[i];
        bool shared = phantom_policy_locks(&draft->policy, input->kind, input->lock);
        if (i && compare_inputs(input - 1, input) >= 0) return INVALID("input %u is repeated or out of order", i);
        if (input->kind == PHANTOM_LOCK_PREDICATE && !shared)
            return INVALID("input %u is locked by a predicate that is not the draft's policy", i);
        /* A signature for the policy would also spend it, although the signer is not shown it as its own. */
        if (!shared && phantom_policy_has_key(&draft->policy, input->lock))
            return INVALID("input %u is locked by a key of the policy, but not by the policy", i);
        uses_policy |= shared;
    }
    if (draft->policy.node_cnt && !uses_policy) return INVALID("its policy locks none of its inputs");
    return phantom_draft_fee(draft) == UINT64_MAX ? INVALID("the outputs are worth more than the inputs") : 0;
}

static int check_outputs(const struct phantom_draft *draft, struct dsdn_error *error)
{
    uint32_t silent_cnt = 0;
    for (uint32_t i = 0; i < draft->output_cnt; i++) {
        const struct phantom_draft_output *output = &draft->outputs[i];
        if (i && compare_outputs(output - 1, output) > 0) return INVALID("output %u is out of order", i);
        if (!output->address.silent) continue;
        if (++silent_cnt > 1 || draft->type != PHANTOM_TYPE_utxo_tx_submitted || output->address.shard != draft->shard)
            return INVALID("only a payment can have a silent output, only one, and only in its own shard");
    }
    if (draft->type == PHANTOM_TYPE_utxo_tx_submitted && !draft->output_cnt) return INVALID("it has no outputs");
    return 0;
}

static int check_unlocking(const struct phantom_draft *draft, struct dsdn_error *error)
{
    const struct phantom_draft_output *output = &draft->outputs[0];
    if (draft->input_cnt || draft->policy.node_cnt || draft->not_before || draft->output_cnt != 1 || output->value ||
        output->datum.len || output->address.shard != PHANTOM_HUB)
        return INVALID("an unlocking has no inputs, and one output of value 0 in shard 0");
    return 0;
}

static int check_signatures(const struct phantom_draft *draft, struct dsdn_error *error)
{
    uint8_t id[32], signature[64];
    phantom_draft_id(draft, id);
    for (uint32_t i = 0; i < draft->signature_cnt; i++)
        if (!phantom_schnorr_verify(draft->signatures[i].key, id, draft->signatures[i].bytes))
            return dsdn_fail(error, DSDN_E_SIGNATURE, "signature %u of the draft does not sign this transaction", i);
    for (uint32_t i = 0; i < draft->policy.node_cnt; i++) {
        if (!draft->policy.nodes[i].member_cnt) continue;
        int rc = phantom_draft_group_signature(draft, &draft->policy.nodes[i], signature, error);
        if (rc && rc != DSDN_E_INCOMPLETE) return rc;
    }
    return 0;
}

int phantom_draft_check(const struct phantom_draft *draft, struct dsdn_error *error)
{
    if (draft->type != PHANTOM_TYPE_utxo_tx_submitted && draft->shard != PHANTOM_HUB)
        return INVALID("bonds exist only in shard 0");
    int rc = draft->type == PHANTOM_TYPE_bond_unlocked ? check_unlocking(draft, error) : check_inputs(draft, error);
    if (!rc) rc = check_outputs(draft, error);
    return rc ? rc : check_signatures(draft, error);
}

bool phantom_draft_set_seat_address(struct phantom_draft *draft, const char *address)
{
    size_t len = 0;
    while (address[len] > ' ' && address[len] <= '~') len++;
    if (address[len] || len > PHANTOM_SEAT_ADDRESS_MAX) return false;
    memcpy(draft->enrolment.address, address, len + 1);
    return true;
}

const struct phantom_path *phantom_draft_path(const struct phantom_draft *draft, const uint8_t key[32])
{
    for (uint32_t i = 0; i < draft->path_cnt; i++)
        if (dsdn_equal32(draft->paths[i].key, key)) return &draft->paths[i].path;
    return NULL;
}

const uint8_t *phantom_draft_signature(const struct phantom_draft *draft, const uint8_t key[32])
{
    for (uint32_t i = 0; i < draft->signature_cnt; i++)
        if (dsdn_equal32(draft->signatures[i].key, key)) return draft->signatures[i].bytes;
    return NULL;
}

void phantom_draft_add_path(struct phantom_draft *draft, const uint8_t key[32], const struct phantom_path *path)
{
    if (phantom_draft_path(draft, key) || draft->path_cnt == PHANTOM_DRAFT_KEYS) return;
    memcpy(draft->paths[draft->path_cnt].key, key, 32);
    draft->paths[draft->path_cnt++].path = *path;
}

void phantom_draft_add_signature(struct phantom_draft *draft, const uint8_t key[32], const uint8_t signature[64])
{
    if (phantom_draft_signature(draft, key) || draft->signature_cnt == PHANTOM_DRAFT_KEYS) return;
    memcpy(draft->signatures[draft->signature_cnt].key, key, 32);
    memcpy(draft->signatures[draft->signature_cnt++].bytes, signature, 64);
}

static const uint8_t *preimage_of(const struct phantom_draft *draft, const uint8_t hash[32])
{
    for (uint32_t i = 0; i < draft->preimage_cnt; i++) {
        uint8_t actual[32];
        phantom_blake3(draft->preimages[i], 32, actual);
        if (dsdn_equal32(actual, hash)) return draft->preimages[i];
    }
    return NULL;
}

int phantom_draft_add_preimage(struct phantom_draft *draft, const uint8_t preimage[32], struct dsdn_error *error)
{
    uint8_t hash[32];
    phantom_blake3(preimage, 32, hash);
    for (uint32_t i = 0; i < draft->policy.node_cnt; i++) {
        const struct phantom_policy_node *node = &draft->policy.nodes[i];
        if (node->kind != PHANTOM_NODE_PREIMAGE || !dsdn_equal32(node->hash, hash)) continue;
        if (!preimage_of(draft, hash)) memcpy(draft->preimages[draft->preimage_cnt++], preimage, 32);
        return 0;
    }
    return dsdn_fail(error, DSDN_E_USAGE, "the draft's policy does not ask for this preimage");
}

int phantom_draft_combine(struct phantom_draft *draft, const struct phantom_draft *other, struct dsdn_error *error)
{
    uint8_t id[32], other_id[32];
    phantom_draft_id(draft, id);
    phantom_draft_id(other, other_id);
    if (!dsdn_equal32(id, other_id) || strcmp(draft->policy.text, other->policy.text) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the drafts are different transactions");
    for (uint32_t i = 0; i < draft->policy.member_cnt; i++) {
        struct phantom_draft_member *member = &draft->members[i];
        const struct phantom_draft_member *theirs = &other->members[i];
        if (member->has_nonce && theirs->has_nonce && memcmp(member->nonce, theirs->nonce, 66) != 0)
            return dsdn_fail(error, DSDN_E_USAGE,
                             "the drafts have different MuSig2 nonces of one signer; go on with only one of them");
        if (theirs->has_nonce && !member->has_partial) *member = *theirs;
    }
    for (uint32_t i = 0; i < other->path_cnt; i++)
        phantom_draft_add_path(draft, other->paths[i].key, &other->paths[i].path);
    for (uint32_t i = 0; i < other->signature_cnt; i++)
        phantom_draft_add_signature(draft, other->signatures[i].key, other->signatures[i].bytes);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < other->preimage_cnt; i++) rc = phantom_draft_add_preimage(draft, other->preimages[i], error);
    return rc ? rc : phantom_draft_check(draft, error);
}

/* Writes the witness of the inputs that the policy locks. */
/* Of several unfinished MuSig2 groups, the message names the one with the most nonces. */
static int unsatisfied(const struct phantom_draft *draft, const char *what, struct dsdn_error *error)
{
    char next[PHANTOM_NEXT_SIGNERS_CAP] = "";
    uint32_t most = 0;
    for (const struct phantom_policy_node *node = draft->policy.nodes; node < draft->policy.nodes + draft->policy.node_cnt; node++) {
        uint32_t nonces = 0, partials = 0;
        for (uint32_t i = node->first_member; i < node->first_member + node->member_cnt; i++) {
            nonces += draft->members[i].has_nonce;
            partials += draft->members[i].has_partial;
        }
        if (partials == node->member_cnt || (next[0] && nonces <= most)) continue;
        most = nonces;
        phantom_draft_next_signers(draft, node, next);
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s%s", what, next);
}

static int policy_witness(const struct phantom_draft *draft, const struct phantom_tx *tx,
                          uint8_t witness[PHANTOM_WITNESS_MAX], uint32_t *len, struct dsdn_error *error)
{
    struct phantom_predicate predicate;
    uint8_t id[32], signatures[PHANTOM_PREDICATE_NODES][64];
    phantom_policy_predicate(&draft->policy, &predicate);
    for (uint32_t i = 0; i < predicate.cnt; i++) {
        const struct phantom_policy_node *node = &draft->policy.nodes[i];
        const uint8_t **proof = &predicate.nodes[i].proof;
        if (node->kind == PHANTOM_NODE_PREIMAGE) *proof = preimage_of(draft, node->hash);
        if (node->kind == PHANTOM_NODE_KEY) *proof = phantom_draft_signature(draft, node->hash);
        if (node->member_cnt && !phantom_draft_group_signature(draft, node, signatures[i], NULL)) *proof = signatures[i];
    }
    if (draft->policy.kind == PHANTOM_LOCK_KEY) {
        if (!predicate.nodes[0].proof) return unsatisfied(draft, "not every key of the policy has finished signing", error);
        memcpy(witness, predicate.nodes[0].proof, *len = 64);
        return 0;
    }
    phantom_tx_id(tx, draft->genesis, id);
    if (phantom_predicate_verify(&predicate, id, tx->not_before, tx->output_cnt ? tx->outputs : NULL, NULL))
        return unsatisfied(draft, "the policy is not satisfied", error);
    return phantom_predicate_encode(&predicate, witness, len, error);
}

static int finish_spend(const struct phantom_draft *draft, uint8_t payload[PHANTOM_TX_MAX], uint32_t *len,
                        struct dsdn_error *error)
{
    struct spend spend;
    uint8_t witness[PHANTOM_WITNESS_MAX];
    uint32_t witness_len = 0;
    if (draft->type == PHANTOM_TYPE_bond_locked && sodium_is_zero(draft->enrolment.operator_signature, 64))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the bond role has not signed");
    for (uint32_t i = 0; i < draft->output_cnt; i++)
        if (draft->outputs[i].address.silent && dsdn_zero32(draft->outputs[i].address.lock))
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the owner of the inputs has not signed");
    spend_of(draft, &spend);
    int rc = draft->policy.node_cnt ? policy_witness(draft, &spend.tx, witness, &witness_len, error) : 0;
    for (uint32_t i = 0; !rc && i < draft->input_cnt; i++) {
        const struct phantom_coin *input = &draft->inputs[i];
        spend.tx.witnesses[i] = phantom_policy_locks(&draft->policy, input->kind, input->lock)
                                    ? (struct dsdn_view){witness, witness_len}
                                    : (struct dsdn_view){phantom_draft_signature(draft, input->lock), 64};
        if (!spend.tx.witnesses[i].bytes) rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "input %u has no signature", i);
    }
    return rc ? rc : phantom_tx_encode(&spend.tx, payload, PHANTOM_TX_MAX, len, error);
}

int phantom_draft_finish(const struct phantom_draft *draft, uint8_t payload[PHANTOM_TX_MAX], uint32_t *len,
                         struct dsdn_error *error)
{
    int rc;
    if (draft->type == PHANTOM_TYPE_bond_unlocked) {
        struct phantom_ev_bond_unlocked event = unlocking_of(draft);
        rc = event.signature ? phantom_event_encode(draft->type, &event, payload, PHANTOM_TX_MAX, len, error)
                             : dsdn_fail(error, DSDN_E_INCOMPLETE, "the bond key has not signed");
    } else {
        rc = finish_spend(draft, payload, len, error);
    }
    return rc ? rc : phantom_check(draft->genesis, draft->type, 1, payload, *len, error);
}
