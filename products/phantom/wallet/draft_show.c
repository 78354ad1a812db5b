/* draft_show.c: a draft as a person reads it before signing. */
#include "products/phantom/wallet/draft.h"

#include "products/phantom/wallet/request.h"

#include <inttypes.h>

static void show_hex(struct dsdn_text *t, const char *label, const uint8_t *bytes, size_t len)
{
    char hex[65];
    dsdn_hex_encode(bytes, len, hex);
    dsdn_text_format(t, "%-10s %s", label, hex);
}

static const struct phantom_path *own_path(const struct phantom_draft *draft, const struct phantom_keys *keys,
                                           const uint8_t key[32])
{
    uint8_t point[33];
    const struct phantom_path *path = phantom_draft_path(draft, key);
    return path && phantom_keys_point(keys, path, point) && dsdn_equal32(point + 1, key) ? path : NULL;
}

/* Only the chains that a restored wallet searches count as the signer's own. */
const struct phantom_path *phantom_draft_pays_back(const struct phantom_draft *draft, const struct phantom_keys *keys,
                                                   const struct phantom_address *to)
{
    const struct phantom_path *path = to->silent || to->kind ? NULL : own_path(draft, keys, to->lock);
    return path && path->chain <= PHANTOM_CHAIN_PAYOUT ? path : NULL;
}

static void show_bond_key(const struct phantom_draft *draft, const struct phantom_keys *keys, const char *label,
                          const uint8_t key[32], enum phantom_chain chain, struct dsdn_text *t)
{
    const struct phantom_path *path = own_path(draft, keys, key);
    show_hex(t, label, key, 32);
    if (path && path->chain == chain)
        dsdn_text_format(t, " (your %s key %u)\n", phantom_chain_names[chain], path->index);
    else
        dsdn_text_format(t, " (NOT your %s key)\n", phantom_chain_names[chain]);
}

static void show_bond(const struct phantom_draft *draft, const struct phantom_keys *keys, struct dsdn_text *t)
{
    const struct phantom_enrolment *e = &draft->enrolment;
    show_hex(t, "Seat", e->seat, 32);
    dsdn_text_format(t, "\n");
    show_bond_key(draft, keys, "Bond key", e->bond_key, PHANTOM_CHAIN_BOND, t);
    if (draft->type == PHANTOM_TYPE_bond_unlocked) return;
    show_bond_key(draft, keys, "Payout key", e->payout_key, PHANTOM_CHAIN_PAYOUT, t);
    show_bond_key(draft, keys, "Operator", e->operator_key, PHANTOM_CHAIN_OPERATOR, t);
    show_hex(t, "Attest key", e->attest_key, 32);
    dsdn_text_format(t, "\nAddress    %s\nBond       %s PC\n", e->address, phantom_amount(draft->amount).text);
}

static void show_inputs(const struct phantom_draft *draft, const struct phantom_keys *keys, struct dsdn_text *t)
{
    uint64_t own = 0, shared = 0, foreign = 0;
    for (const struct phantom_coin *coin = draft->inputs; coin < draft->inputs + draft->input_cnt; coin++) {
        if (phantom_policy_locks(&draft->policy, coin->kind, coin->lock))
            shared += coin->value;
        else if (own_path(draft, keys, coin->lock))
            own += coin->value;
        else
            foreign += coin->value;
    }
    if (own) dsdn_text_format(t, "Spends     %s PC of yours\n", phantom_amount(own).text);
    if (shared) dsdn_text_format(t, "Spends     %s PC of %s\n", phantom_amount(shared).text, draft->policy.text);
    if (foreign) dsdn_text_format(t, "Spends     %s PC of other keys\n", phantom_amount(foreign).text);
}

static void show_output(const struct phantom_draft *draft, const struct phantom_keys *keys,
                        const struct phantom_draft_output *output, struct dsdn_text *t)
{
    const struct phantom_address *to = &output->address;
    char address[PHANTOM_ADDRESS_CAP];
    phantom_address_format(to, address);
    if (draft->type == PHANTOM_TYPE_bond_unlocked)
        dsdn_text_format(t, "Pays       the bond to %s", address);
    else
        dsdn_text_format(t, "Pays       %s PC to %s", phantom_amount(output->value).text, address);

    const struct phantom_path *path = phantom_draft_pays_back(draft, keys, to);
    if (path) dsdn_text_format(t, " (your %s key %u)", phantom_chain_names[path->chain], path->index);
    if (!to->silent && phantom_policy_locks(&draft->policy, to->kind, to->lock))
        dsdn_text_format(t, " (back to the same policy)");
    if (to->shard != draft->shard) dsdn_text_format(t, " in shard %u", to->shard);
    if (output->datum.len) show_hex(t, " with datum", output->datum.bytes, output->datum.len);
    dsdn_text_format(t, "\n");
}

void phantom_draft_show(const struct phantom_draft *draft, const struct phantom_keys *keys, struct dsdn_text *t)
{
    dsdn_text_format(t, "%s in shard %u\n",
                     draft->type == PHANTOM_TYPE_bond_locked     ? "Bond"
                     : draft->type == PHANTOM_TYPE_bond_unlocked ? "Unlocking of a bond"
                                                                 : "Payment",
                     draft->shard);
    show_hex(t, "Genesis", draft->genesis, 32);
    dsdn_text_format(t, "\n");
    if (draft->type != PHANTOM_TYPE_utxo_tx_submitted) show_bond(draft, keys, t);
    show_inputs(draft, keys, t);
    for (uint32_t i = 0; i < draft->output_cnt; i++) show_output(draft, keys, &draft->outputs[i], t);
    if (draft->input_cnt) dsdn_text_format(t, "Fee        %s PC\n", phantom_amount(phantom_draft_fee(draft)).text);
    if (draft->not_before) dsdn_text_format(t, "Valid      from anchor %" PRIu64 "\n", draft->not_before);
}
