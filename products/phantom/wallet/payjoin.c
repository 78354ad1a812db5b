#include "products/phantom/wallet/payjoin.h"

#include "products/phantom/wallet/silent.h"

#include <sodium.h>

#define REFUSE(why) dsdn_fail(error, DSDN_E_USAGE, why)

void phantom_payjoin_strip(struct phantom_draft *draft)
{
    draft->path_cnt = 0;
    for (uint32_t i = 0; i < draft->output_cnt; i++) draft->outputs[i].address.silent = false;
}

/* ---- the receiver ---- */

/* Writes the lock with which a transaction that has these inputs pays the request. */
static bool lock_for(const struct phantom_draft *draft, const struct phantom_request *request,
                     const struct phantom_book *book, uint8_t lock[32])
{
    memcpy(lock, request->address.lock, 32);
    if (!request->address.silent) return true;
    struct phantom_silent_inputs inputs = {0};
    uint8_t shared[33], tweak[32];
    for (uint32_t i = 0; i < draft->input_cnt; i++)
        phantom_silent_coin(&inputs, draft->inputs[i].id, draft->inputs[i].index, draft->inputs[i].lock);
    bool valid = phantom_silent_share(shared, &inputs, book->keys->scan_secret, NULL) &&
                 phantom_silent_output(lock, tweak, shared, request->address.spend_key, 0);
    sodium_memzero(shared, sizeof shared);
    sodium_memzero(tweak, sizeof tweak);
    return valid;
}

/* Returns the index of the output that pays the request, or output_cnt. */
static uint32_t payment_of(const struct phantom_draft *draft, const struct phantom_request *request,
                           const struct phantom_book *book)
{
    uint8_t lock[32];
    if (!lock_for(draft, request, book, lock)) return draft->output_cnt;
    uint32_t i = 0;
    while (i < draft->output_cnt &&
           (draft->outputs[i].address.kind != PHANTOM_LOCK_KEY || draft->outputs[i].value < request->amount ||
            !dsdn_equal32(draft->outputs[i].address.lock, lock)))
        i++;
    return i;
}

int phantom_payjoin_examine(const struct phantom_draft *original, const struct phantom_request *request,
                            const struct phantom_book *book, struct phantom_rates rates, struct dsdn_error *error)
{
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len;
    if (original->type != PHANTOM_TYPE_utxo_tx_submitted || original->shard != request->address.shard)
        return REFUSE("the original is not a payment in the receiver's shard");
    if (original->policy.node_cnt) return REFUSE("the original has inputs that are not locked by a single key");
    int rc = phantom_draft_finish(original, payload, &len, error);
    if (rc) return rc;
    if (phantom_draft_fee(original) < rates.fee_per_byte * len) return REFUSE("the fee of the original is too low");
    for (uint32_t i = 0; i < original->output_cnt; i++)
        if (original->outputs[i].value < rates.output_least || original->outputs[i].address.shard != original->shard)
            return REFUSE("an output of the original is too small or leaves the shard");
    if (payment_of(original, request, book) == original->output_cnt) return REFUSE("the original does not pay the request");
    for (uint32_t i = 0; i < original->input_cnt; i++)
        if (phantom_book_find(book, original->inputs[i].lock)) return REFUSE("the original spends a coin of the receiver");
    return 0;
}

int phantom_payjoin_propose(struct phantom_draft *draft, const struct phantom_request *request,
                            const struct phantom_book *book, struct phantom_rates rates, const struct phantom_coin *coin,
                            struct dsdn_error *error)
{
    const struct phantom_book_entry *entry = phantom_book_find(book, coin->lock);
    uint64_t fee = rates.fee_per_byte * (PHANTOM_KEY_INPUT_LEN + coin->datum.len);
    uint32_t payment = payment_of(draft, request, book), added;
    if (!entry || coin->value < fee || payment == draft->output_cnt || draft->input_cnt == PHANTOM_TX_ITEMS_MAX)
        return REFUSE("no coin can be added to this payment");

    phantom_payjoin_strip(draft);
    draft->signature_cnt = 0;
    draft->inputs[draft->input_cnt++] = *coin;
    draft->outputs[payment].value += coin->value - fee;
    if (!lock_for(draft, request, book, draft->outputs[payment].address.lock))
        return REFUSE("the keys of the inputs cancel each other out");
    phantom_draft_sort(draft);
    phantom_draft_add_path(draft, coin->lock, &entry->path);
    int rc = phantom_draft_sign(draft, &(struct phantom_signer){.keys = book->keys}, &added, error);
    phantom_payjoin_strip(draft);
    return rc;
}

/* ---- the sender ---- */

static int check_inputs(const struct phantom_draft *proposal, const struct phantom_draft *original,
                        const struct phantom_book *book, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < original->input_cnt; i++)
        if (!phantom_draft_spends(proposal, &original->inputs[i])) return REFUSE("the proposal drops or changes one of your inputs");
    for (uint32_t i = 0; i < proposal->input_cnt; i++) {
        const struct phantom_coin *input = &proposal->inputs[i];
        if (phantom_draft_spends(original, input)) continue;
        /* A signature covers every input with the same key, so this check prevents theft. */
        if (phantom_book_find(book, input->lock)) return REFUSE("the proposal spends another coin of yours");
        if (input->kind != PHANTOM_LOCK_KEY || !phantom_draft_signature(proposal, input->lock))
            return REFUSE("the receiver has not signed its input");
    }
    return 0;
}

/* Returns the index of the first output that is not taken and has the lock of `wanted` and at least its value. */
static uint32_t find_output(const struct phantom_draft *draft, const struct phantom_draft_output *wanted, uint64_t taken)
{
    uint32_t i = 0;
    for (; i < draft->output_cnt; i++) {
        const struct phantom_draft_output *output = &draft->outputs[i];
        if (!(taken >> i & 1) && output->value >= wanted->value && output->address.shard == wanted->address.shard &&
            output->address.kind == wanted->address.kind && dsdn_equal32(output->address.lock, wanted->address.lock) &&
            phantom_datum_equal(&output->datum, &wanted->datum))
            break;
    }
    return i;
}

/* The lock of a silent payment changes with the inputs, and only the receiver can derive the new one. */
static int check_outputs(const struct phantom_draft *proposal, const struct phantom_draft *original, struct dsdn_error *error)
{
    uint64_t taken = 0, silent_value = 0, rest = 0;
    for (uint32_t i = 0; i < original->output_cnt; i++) {
        if (original->outputs[i].address.silent) {
            silent_value += original->outputs[i].value;
            continue;
        }
        uint32_t found = find_output(proposal, &original->outputs[i], taken);
        if (found == proposal->output_cnt) return REFUSE("the proposal drops, lowers or redirects one of your outputs");
        taken |= UINT64_C(1) << found;
    }
    for (uint32_t i = 0; i < proposal->output_cnt; i++)
        if (!(taken >> i & 1)) rest += proposal->outputs[i].value;
    return rest < silent_value ? REFUSE("the proposal turns a part of the payment into fees") : 0;
}

int phantom_payjoin_accept(struct phantom_draft *proposal, const struct phantom_draft *original,
                           const struct phantom_book *book, struct phantom_rates rates, struct dsdn_error *error)
{
    phantom_payjoin_strip(proposal);
    if (proposal->type != original->type || proposal->shard != original->shard || proposal->policy.node_cnt ||
        !dsdn_equal32(proposal->genesis, original->genesis) || proposal->not_before != original->not_before)
        return REFUSE("the proposal changes the kind, shard or time of the transaction");
    int rc = phantom_draft_check(proposal, error);
    if (!rc) rc = check_inputs(proposal, original, book, error);
    if (!rc) rc = check_outputs(proposal, original, error);
    if (rc) return rc;
    uint64_t fee = phantom_draft_fee(proposal);
    if (fee < phantom_draft_fee(original) || fee < rates.fee_per_byte * phantom_draft_len(proposal))
        return REFUSE("the proposal lowers the fee");
    for (uint32_t i = 0; i < original->path_cnt; i++)
        phantom_draft_add_path(proposal, original->paths[i].key, &original->paths[i].path);
    return 0;
}
