/* draft_json.c: the JSON form of a draft.  The reader refuses members that it does not know, so that nothing is
 * signed that a signer has not understood. */
#include "products/phantom/wallet/draft.h"

#include "products/phantom/wallet/fields.h"

#include <sodium.h>

#define FORMAT  "phantom-draft-1"
#define MEMBERS "format type id shard genesis not_before inputs outputs policy paths signatures musig preimages"
#define GET     json_object_get

static const struct {
    uint16_t type;
    const char *name, *members;
} types[] = {{PHANTOM_TYPE_utxo_tx_submitted, "UtxoTxSubmitted", MEMBERS},
             {PHANTOM_TYPE_bond_locked, "BondLocked", MEMBERS " bond"},
             {PHANTOM_TYPE_bond_unlocked, "BondUnlocked", MEMBERS " bond"}};
#define TYPE_CNT (sizeof types / sizeof *types)

/* ---- writing ---- */

static void write_bond(const struct phantom_draft *draft, struct dsdn_text *t)
{
    const struct phantom_enrolment *e = &draft->enrolment;
    dsdn_text_key(t, "bond");
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "seat", e->seat, 32);
    dsdn_text_member_hex(t, "bond_key", e->bond_key, 32);
    if (draft->type == PHANTOM_TYPE_bond_unlocked) {
        dsdn_text_member_hex(t, "bond_id", draft->bond_id, 32);
    } else {
        dsdn_text_member_hex(t, "attest_key", e->attest_key, 32);
        dsdn_text_member_hex(t, "payout_key", e->payout_key, 32);
        dsdn_text_member_hex(t, "operator_key", e->operator_key, 32);
        dsdn_text_member_string(t, "address", e->address);
        dsdn_text_member_decimal(t, "amount", draft->amount);
        dsdn_text_member_hex(t, "seat_signature", e->seat_signature, 64);
        if (!sodium_is_zero(e->operator_signature, 64))
            dsdn_text_member_hex(t, "operator_signature", e->operator_signature, 64);
    }
    dsdn_text_close(t, '}');
}

static void write_input(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    phantom_coin_members(&draft->inputs[i], t);
}

static void write_output(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    const struct phantom_draft_output *output = &draft->outputs[i];
    char address[PHANTOM_ADDRESS_CAP];
    phantom_address_format(&output->address, address);
    dsdn_text_member_string(t, "address", address);
    dsdn_text_member_decimal(t, "value", output->value);
    if (output->address.silent && !dsdn_zero32(output->address.lock))
        dsdn_text_member_hex(t, "lock", output->address.lock, 32);
    if (output->datum.len) dsdn_text_member_hex(t, "datum", output->datum.bytes, output->datum.len);
}

static void write_path(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    const struct phantom_path *path = &draft->paths[i].path;
    dsdn_text_member_hex(t, "key", draft->paths[i].key, 32);
    dsdn_text_member_string(t, "chain", phantom_chain_names[path->chain]);
    dsdn_text_member_u64(t, "index", path->index);
    if (path->chain == PHANTOM_CHAIN_SILENT) dsdn_text_member_hex(t, "tweak", path->tweak, 32);
}

static void write_signature(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    dsdn_text_member_hex(t, "key", draft->signatures[i].key, 32);
    dsdn_text_member_hex(t, "signature", draft->signatures[i].bytes, 64);
}

static void write_member(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    dsdn_text_member_hex(t, "key", draft->policy.members[i] + 1, 32);
    if (draft->members[i].has_nonce) dsdn_text_member_hex(t, "nonce", draft->members[i].nonce, 66);
    if (draft->members[i].has_partial) dsdn_text_member_hex(t, "partial", draft->members[i].partial, 32);
}

static void write_preimage(const struct phantom_draft *draft, uint32_t i, struct dsdn_text *t)
{
    dsdn_text_member_hex(t, "preimage", draft->preimages[i], 32);
}

static void write_list(const struct phantom_draft *draft, struct dsdn_text *t, const char *name, uint32_t cnt,
                       void (*write_entry)(const struct phantom_draft *, uint32_t, struct dsdn_text *))
{
    if (!cnt) return;
    dsdn_text_key(t, name);
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_text_open(t, '{');
        write_entry(draft, i, t);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void phantom_draft_to_json(const struct phantom_draft *draft, struct dsdn_text *t)
{
    uint8_t id[32];
    phantom_draft_id(draft, id);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "format", FORMAT);
    for (size_t i = 0; i < TYPE_CNT; i++)
        if (types[i].type == draft->type) dsdn_text_member_string(t, "type", types[i].name);
    dsdn_text_member_hex(t, "id", id, 32);
    dsdn_text_member_u64(t, "shard", draft->shard);
    dsdn_text_member_hex(t, "genesis", draft->genesis, 32);
    dsdn_text_member_decimal(t, "not_before", draft->not_before);
    if (draft->type != PHANTOM_TYPE_utxo_tx_submitted) write_bond(draft, t);
    write_list(draft, t, "inputs", draft->input_cnt, write_input);
    write_list(draft, t, "outputs", draft->output_cnt, write_output);
    if (draft->policy.node_cnt) dsdn_text_member_string(t, "policy", draft->policy.text);
    write_list(draft, t, "paths", draft->path_cnt, write_path);
    write_list(draft, t, "signatures", draft->signature_cnt, write_signature);
    write_list(draft, t, "musig", draft->policy.member_cnt, write_member);
    write_list(draft, t, "preimages", draft->preimage_cnt, write_preimage);
    dsdn_text_close(t, '}');
}

void phantom_draft_write(const struct phantom_draft *draft, struct dsdn_text *t)
{
    phantom_draft_to_json(draft, t);
    dsdn_text_line(t);
}

/* ---- reading ---- */

static void read_bond(struct phantom_fields *f, const json_t *bond, struct phantom_draft *draft)
{
    struct phantom_enrolment *e = &draft->enrolment;
    bool unlocking = draft->type == PHANTOM_TYPE_bond_unlocked;
    phantom_fields_only(f, bond, "bond",
                        unlocking ? "seat bond_key bond_id"
                                  : "seat bond_key attest_key payout_key operator_key address amount "
                                    "seat_signature operator_signature");
    phantom_field_hex(f, bond, "seat", e->seat, 32);
    phantom_field_hex(f, bond, "bond_key", e->bond_key, 32);
    if (unlocking) {
        phantom_field_hex(f, bond, "bond_id", draft->bond_id, 32);
        return;
    }
    phantom_field_hex(f, bond, "attest_key", e->attest_key, 32);
    phantom_field_hex(f, bond, "payout_key", e->payout_key, 32);
    phantom_field_hex(f, bond, "operator_key", e->operator_key, 32);
    if (!phantom_draft_set_seat_address(draft, phantom_field_string(f, bond, "address")))
        phantom_field_fail(f, "address", "must be at most 128 printable ASCII characters");
    draft->amount = phantom_field_decimal(f, bond, "amount", PHANTOM_CAP_MAX);
    phantom_field_hex(f, bond, "seat_signature", e->seat_signature, 64);
    if (GET(bond, "operator_signature")) phantom_field_hex(f, bond, "operator_signature", e->operator_signature, 64);
}

static void read_input(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    phantom_field_coin(f, entry, &draft->inputs[i]);
    draft->input_cnt++;
}

static void read_output(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    struct phantom_draft_output *output = &draft->outputs[i];
    struct dsdn_error cause;
    if (phantom_address_parse(&output->address, phantom_field_string(f, entry, "address"), &cause) && !f->rc)
        f->rc = dsdn_fail(f->error, DSDN_E_MALFORMED, "%s: output %zu has an %s", f->what, i, cause.message);
    output->value = phantom_field_decimal(f, entry, "value", PHANTOM_CAP_MAX);
    if (GET(entry, "lock") && !output->address.silent) phantom_field_fail(f, "lock", "is only for a silent output");
    if (GET(entry, "lock")) phantom_field_hex(f, entry, "lock", output->address.lock, 32);
    phantom_field_datum(f, entry, &output->datum);
    draft->output_cnt++;
}

static void read_path(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    (void)i;
    uint8_t key[32];
    struct phantom_path path = {.index = phantom_field_number(f, entry, "index", PHANTOM_INDEX_MAX)};
    const char *chain = phantom_field_string(f, entry, "chain");
    while (path.chain < PHANTOM_CHAIN_CNT && strcmp(phantom_chain_names[path.chain], chain) != 0) path.chain++;
    if (path.chain == PHANTOM_CHAIN_CNT) phantom_field_fail(f, "chain", "is not a known chain of keys");
    if (path.chain == PHANTOM_CHAIN_SILENT) phantom_field_hex(f, entry, "tweak", path.tweak, 32);
    if (!phantom_scalar_valid(path.tweak)) phantom_field_fail(f, "tweak", "is too large");
    phantom_field_hex(f, entry, "key", key, 32);
    if (!f->rc) phantom_draft_add_path(draft, key, &path);
}

static void read_signature(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    (void)i;
    uint8_t key[32], signature[64];
    phantom_field_hex(f, entry, "key", key, 32);
    phantom_field_hex(f, entry, "signature", signature, 64);
    phantom_draft_add_signature(draft, key, signature);
}

static void read_member(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    struct phantom_draft_member *member = &draft->members[i];
    uint8_t key[32];
    phantom_field_hex(f, entry, "key", key, 32);
    if (!dsdn_equal32(key, draft->policy.members[i] + 1))
        phantom_field_fail(f, "musig", "does not list the members of the policy in their order");
    member->has_partial = GET(entry, "partial") != NULL;
    member->has_nonce = member->has_partial || GET(entry, "nonce");
    if (member->has_nonce) phantom_field_hex(f, entry, "nonce", member->nonce, 66);
    if (member->has_partial) phantom_field_hex(f, entry, "partial", member->partial, 32);
}

static void read_preimage(struct phantom_fields *f, const json_t *entry, size_t i, struct phantom_draft *draft)
{
    (void)i;
    uint8_t preimage[32];
    phantom_field_hex(f, entry, "preimage", preimage, 32);
    if (phantom_draft_add_preimage(draft, preimage, NULL)) phantom_field_fail(f, "preimage", "fits no leaf of the policy");
}

static void read_list(struct phantom_fields *f, const json_t *root, struct phantom_draft *draft, const char *name,
                      size_t max, const char *members,
                      void (*read_entry)(struct phantom_fields *, const json_t *, size_t, struct phantom_draft *))
{
    const json_t *list = phantom_field_list(f, root, name, max);
    for (size_t i = 0; !f->rc && i < json_array_size(list); i++) {
        phantom_fields_only(f, json_array_get(list, i), name, members);
        read_entry(f, json_array_get(list, i), i, draft);
    }
}

static void read_members(struct phantom_fields *f, const json_t *root, struct phantom_draft *draft)
{
    const char *type = phantom_field_string(f, root, "type");
    for (size_t i = 0; i < TYPE_CNT; i++) {
        if (strcmp(types[i].name, type) != 0) continue;
        draft->type = types[i].type;
        phantom_fields_only(f, root, "draft", types[i].members);
    }
    if (!draft->type) phantom_field_fail(f, "type", "must be UtxoTxSubmitted, BondLocked or BondUnlocked");
    draft->shard = (uint8_t)phantom_field_number(f, root, "shard", PHANTOM_SHARDS_MAX - 1);
    phantom_field_hex(f, root, "genesis", draft->genesis, 32);
    draft->not_before = phantom_field_decimal(f, root, "not_before", UINT64_MAX);
    if (draft->type != PHANTOM_TYPE_utxo_tx_submitted) read_bond(f, GET(root, "bond"), draft);
    const char *policy = GET(root, "policy") ? phantom_field_string(f, root, "policy") : NULL;
    if (policy && !f->rc && phantom_policy_parse(&draft->policy, policy, strlen(policy), f->error))
        f->rc = DSDN_E_USAGE;
    read_list(f, root, draft, "inputs", PHANTOM_TX_ITEMS_MAX, "id index value kind lock datum", read_input);
    read_list(f, root, draft, "outputs", PHANTOM_TX_ITEMS_MAX, "address value lock datum", read_output);
    read_list(f, root, draft, "paths", PHANTOM_DRAFT_KEYS, "key chain index tweak", read_path);
    read_list(f, root, draft, "signatures", PHANTOM_DRAFT_KEYS, "key signature", read_signature);
    read_list(f, root, draft, "musig", draft->policy.member_cnt, "key nonce partial", read_member);
    read_list(f, root, draft, "preimages", PHANTOM_PREDICATE_LEAVES, "preimage", read_preimage);
}

int phantom_draft_from_json(struct phantom_draft *draft, const json_t *root, struct dsdn_error *error)
{
    struct phantom_fields f = {"invalid draft", error, 0};
    uint8_t stated[32], id[32];
    memset(draft, 0, sizeof *draft);
    const char *format = json_string_value(GET(root, "format"));
    if (!format || strcmp(format, FORMAT) != 0)
        f.rc = dsdn_fail(error, DSDN_E_FORMAT, "this is not a Phantom draft: \"format\" is not " FORMAT);
    read_members(&f, root, draft);
    phantom_field_hex(&f, root, "id", stated, 32);
    if (f.rc) return f.rc;
    phantom_draft_id(draft, id);
    if (!dsdn_equal32(id, stated))
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the draft was changed or damaged: its contents do not match its id");
    return phantom_draft_check(draft, error);
}

int phantom_draft_read(struct phantom_draft *draft, const void *text, size_t len, struct dsdn_error *error)
{
    if (len > PHANTOM_DRAFT_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a draft has at most 256 KiB");
    struct dsdn_json_document document;
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    rc = phantom_draft_from_json(draft, document.root, error);
    dsdn_json_unload(&document);
    return rc;
}
