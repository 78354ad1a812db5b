/* entry.c: one signed entry of a genesis ceremony, and its JSON form. */
#include "products/network/coordinator/entries.h"

#include "log/hash.h"
#include "log/json_value.h"

/* The signature covers the values, not the text, so an editor or a mail program may reformat the file. */
static void digest_of(const struct genesis_entry *e, uint8_t digest[32])
{
    uint8_t bytes[96 + ACCOUNTS_POOL_MAX + ACCOUNTS_NAME_MAX] = {0};
    memcpy(bytes, e->draft, 32);
    memcpy(bytes + 32, e->key, 32);
    if (e->has_balance) {
        dsdn_store64(bytes + 72, e->balance.units);
        dsdn_store64(bytes + 80, e->balance.vest_s);
        dsdn_store64(bytes + 88, e->balance.cliff_s);
        memcpy(bytes + 96, e->balance.pool, strlen(e->balance.pool));
    }
    if (e->has_stake) {
        dsdn_store64(bytes + 64, e->validator.units);
        memcpy(bytes + 96 + ACCOUNTS_POOL_MAX, e->validator.name, strlen(e->validator.name));
    }
    dsdn_tagged("dsdn/genesis-entry/1", bytes, sizeof bytes, digest);
}

void genesis_entry_sign(struct genesis_entry *e, const struct dsdn_sign_key *key)
{
    uint8_t digest[32];
    memcpy(e->key, key->public_key, 32);
    digest_of(e, digest);
    dsdn_sign(key, digest, e->signature);
}

void genesis_entry_write(const struct genesis_entry *e, struct dsdn_text *out)
{
    dsdn_text_open(out, '{');
    dsdn_text_member_hex(out, "draft", e->draft, 32);
    dsdn_text_member_hex(out, "key", e->key, 32);
    if (e->has_stake) {
        dsdn_text_member_string(out, "name", e->validator.name);
        dsdn_text_member_decimal(out, "stake", e->validator.units);
    }
    if (e->has_balance) {
        if (e->balance.units == ACCOUNTS_REST)
            dsdn_text_member_string(out, "balance", "rest");
        else
            dsdn_text_member_decimal(out, "balance", e->balance.units);
        dsdn_text_member_string(out, "pool", e->balance.pool);
        dsdn_text_member_decimal(out, "vest_s", e->balance.vest_s);
        dsdn_text_member_decimal(out, "cliff_s", e->balance.cliff_s);
    }
    dsdn_text_member_hex(out, "signature", e->signature, 64);
    dsdn_text_close(out, '}');
}

/* ---- parsing ---- */

static int invalid(struct dsdn_error *error, const char *member, const char *expected)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "this is not a valid genesis entry: \"%s\" must be %s", member, expected);
}

static bool read_units(const json_t *value, uint64_t *units)
{
    return dsdn_json_decimal(value, false, units) && *units && *units != ACCOUNTS_REST;
}

static int read_stake(const json_t *root, struct genesis_validator *v, struct dsdn_error *error)
{
    const char *name = json_string_value(json_object_get(root, "name"));
    if (!read_units(json_object_get(root, "stake"), &v->units)) return invalid(error, "stake", "a positive number of base units, in quotes");
    if (!name || !accounts_read_name(name, v)) return invalid(error, "name", "a string of at most 64 bytes without control characters");
    return DSDN_OK;
}

static int read_balance(const json_t *root, struct genesis_account *b, struct dsdn_error *error)
{
    const json_t *units = json_object_get(root, "balance");
    const char *pool = json_string_value(json_object_get(root, "pool"));
    size_t len = pool ? strspn(pool, "abcdefghijklmnopqrstuvwxyz") : 0;
    if (json_is_string(units) && strcmp(json_string_value(units), "rest") == 0)
        b->units = ACCOUNTS_REST;
    else if (!read_units(units, &b->units))
        return invalid(error, "balance", "a positive number of base units, in quotes, or \"rest\"");
    if (!len || len > ACCOUNTS_POOL_MAX || pool[len]) return invalid(error, "pool", "the name of a pool");
    memcpy(b->pool, pool, len);
    if (!dsdn_json_decimal(json_object_get(root, "vest_s"), false, &b->vest_s)) return invalid(error, "vest_s", "a number, in quotes");
    if (!dsdn_json_decimal(json_object_get(root, "cliff_s"), false, &b->cliff_s)) return invalid(error, "cliff_s", "a number, in quotes");
    return DSDN_OK;
}

static int read_members(const json_t *root, struct genesis_entry *e, struct dsdn_error *error)
{
    if (!dsdn_json_hex(json_object_get(root, "draft"), e->draft, 32)) return invalid(error, "draft", "64 hex digits");
    if (!dsdn_json_hex(json_object_get(root, "key"), e->key, 32)) return invalid(error, "key", "64 hex digits");
    if (!dsdn_json_hex(json_object_get(root, "signature"), e->signature, 64)) return invalid(error, "signature", "128 hex digits");
    e->has_stake = json_object_get(root, "stake") != NULL;
    e->has_balance = json_object_get(root, "balance") != NULL;
    if (!e->has_stake && !e->has_balance) return dsdn_fail(error, DSDN_E_MALFORMED, "the entry has neither a stake nor a balance");
    int rc = e->has_stake ? read_stake(root, &e->validator, error) : DSDN_OK;
    if (!rc && e->has_balance) rc = read_balance(root, &e->balance, error);
    if (!rc && json_object_size(root) != 3u + 2u * e->has_stake + 4u * e->has_balance)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the entry has a member that its signature does not cover");
    return rc;
}

int genesis_entry_parse(struct genesis_entry *e, const void *text, size_t len, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint8_t digest[32];
    *e = (struct genesis_entry){.has_stake = false};
    if (len > ENTRY_FILE_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a genesis entry has at most %d bytes", ENTRY_FILE_MAX);
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    rc = read_members(document.root, e, error);
    dsdn_json_unload(&document);
    if (rc) return rc;
    digest_of(e, digest);
    if (dsdn_verify(NULL, e->key, digest, e->signature)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the entry's signature does not verify: it was changed, or signed with another key");
}
