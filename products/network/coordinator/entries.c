/* entries.c: the commands of the genesis ceremony: sign an entry, assemble a genesis, verify one. */
#include "products/network/coordinator/entries.h"

#include "log/key_file.h"
#include "log/typed.h"
#include "products/network/coordinator/parameters.h"
#include "products/network/coordinator/first_operators.h"
#include "products/network/coordinator/resilience.h"
#include "sinks/output/output.h"

#include <stdlib.h>
#include <unistd.h>

static int collect(struct accounts *accounts, struct genesis_entry e, const char *source, struct dsdn_error *error)
{
    memcpy(e.validator.key, e.key, 32);
    memcpy(e.balance.key, e.key, 32);
    e.validator.source = e.balance.source = source;
    int rc = e.has_stake ? accounts_put_validator(accounts, &e.validator, error) : DSDN_OK;
    return rc || !e.has_balance ? rc : accounts_put_balance(accounts, &e.balance, error);
}

/* The parameters in which a draft departs from its profile are what a participant has to look at. */
static void write_draft(const struct genesis_draft *d, struct dsdn_text *out)
{
    const struct dsdn_ev_genesis_declared *g = &d->genesis.event;
    dsdn_text_key(out, "network");
    dsdn_text_bytes(out, g->network_id.bytes, g->network_id.len);
    dsdn_text_member_string(out, "profile", d->profile->name);
    dsdn_text_member_hex(out, "draft", d->hash, 32);
    dsdn_text_key(out, "changed_parameters");
    dsdn_text_open(out, '{');
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        int64_t value = dsdn_genesis_parameter(g, i);
        if (value != parameters_initial(i, d->profile, g->chain_profile == DSDN_PROFILE_DEVNET))
            dsdn_text_member_decimal(out, dsdn_parameters[i].name, (uint64_t)value);
    }
    dsdn_text_close(out, '}');
}

/* ---- signing ---- */

/* Fills in the profile's defaults, so that the entry states every value that it signs. */
static int entry_of(const struct entry_options *o, const struct genesis_draft *d, struct genesis_entry *e, struct dsdn_error *error)
{
    const char *first_pool = d->profile->pools[0].name;
    *e = (struct genesis_entry){.has_stake = o->stake || o->name, .has_balance = o->balance != NULL};
    memcpy(e->draft, d->hash, 32);
    memcpy(e->balance.pool, first_pool, strlen(first_pool));
    e->validator.units = o->stake ? o->stake : profile_stake(d->profile, &d->genesis.event);
    if (!e->has_stake && !e->has_balance)
        return dsdn_fail(error, DSDN_E_USAGE, "an entry needs --name or --stake, to become a validator, or --balance");
    if (o->name && !accounts_read_name(o->name, &e->validator))
        return dsdn_fail(error, DSDN_E_USAGE, "--name must be at most 64 bytes of UTF-8, without control characters");
    if (o->balance && !accounts_read_balance(o->balance, &e->balance))
        return dsdn_fail(error, DSDN_E_USAGE, "--balance must be TOKENS or rest, optionally with ,pool=NAME ,vest=SECONDS ,cliff=SECONDS");
    return DSDN_OK;
}

/* Reports now what the organizer would otherwise find later. */
static int check_entry(const struct genesis_draft *d, struct genesis_entry e, struct dsdn_error *error)
{
    struct accounts accounts = {.balances = NULL};
    struct dsdn_genesis genesis;
    if (e.balance.units == ACCOUNTS_REST) e.balance.units = 1;
    int rc = collect(&accounts, e, "this entry", error);
    if (!rc) rc = accounts_declare(&accounts, d->profile, false, &d->genesis.event, &genesis, error);
    if (!rc) dsdn_genesis_free(&genesis);
    accounts_free(&accounts);
    return rc;
}

static int save_entry(const char *path, const struct genesis_entry *e, struct dsdn_error *error)
{
    struct dsdn_text text;
    if (!dsdn_output_is_stdout(path) && access(path, F_OK) == 0)
        return dsdn_fail_at(error, DSDN_E_EXISTS, path, DSDN_NO_OFFSET, "the file exists; remove it first");
    dsdn_text_init(&text, ENTRY_FILE_MAX, 2);
    genesis_entry_write(e, &text);
    dsdn_text_line(&text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_output_write_file(path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}

int entries_sign(const struct entry_options *o, struct dsdn_text *out, struct dsdn_error *error)
{
    struct genesis_draft draft;
    struct genesis_entry entry;
    struct dsdn_sign_key key;
    int rc = genesis_draft_load(&draft, o->draft, error);
    if (rc) return rc;
    rc = entry_of(o, &draft, &entry, error);
    if (!rc) rc = dsdn_key_file_load(o->key, &key, error);
    if (!rc) {
        genesis_entry_sign(&entry, &key);
        dsdn_sign_wipe(&key);
        rc = check_entry(&draft, entry, error);
    }
    if (!rc) rc = save_entry(o->output, &entry, error);
    if (!rc) {
        dsdn_text_open(out, '{');
        dsdn_text_member_hex(out, "key", entry.key, 32);
        write_draft(&draft, out);
        dsdn_text_close(out, '}');
    }
    dsdn_genesis_free(&draft.genesis);
    return rc;
}

/* ---- assembling ---- */

static int load_entry(const struct genesis_draft *d, const char *path, struct genesis_entry *e, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    char theirs[65], ours[65];
    int rc = dsdn_typed_read(&dsdn_io_system, path, ENTRY_FILE_MAX, &text, &len, error);
    if (rc) return rc;
    rc = genesis_entry_parse(e, text, len, error);
    free(text);
    if (!rc && !dsdn_equal32(e->draft, d->hash)) {
        dsdn_hex_encode(e->draft, 32, theirs);
        dsdn_hex_encode(d->hash, 32, ours);
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the entry was signed for the draft %s, but this draft is %s", theirs, ours);
    }
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

static int collect_files(const struct genesis_draft *d, const char *const *paths, uint32_t cnt, struct accounts *accounts,
                         struct dsdn_error *error)
{
    uint8_t(*keys)[32] = malloc(((size_t)cnt + 1) * sizeof *keys);
    int rc = keys ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    for (uint32_t i = 0; keys && !rc && i < cnt; i++) {
        struct genesis_entry e;
        rc = load_entry(d, paths[i], &e, error);
        if (rc) break;
        memcpy(keys[i], e.key, 32);
        for (uint32_t j = 0; !rc && j < i; j++)
            if (dsdn_equal32(keys[j], e.key))
                rc = dsdn_fail(error, DSDN_E_USAGE, "%.150s and %.150s are entries of the same key; keep one", paths[j], paths[i]);
        if (!rc) rc = collect(accounts, e, paths[i], error);
    }
    free(keys);
    return rc;
}

/* Initialize it with zeros, and close it after a failure too. */
struct assembly {
    struct genesis_draft draft;
    struct accounts accounts;
    struct dsdn_genesis genesis;
    bool lists_nobody; /* as releases up to 0.4.0 assembled a pilot, whose market was open */
};

static int assembly_open(struct assembly *a, const char *draft, const char *const *entries, uint32_t cnt, struct dsdn_error *error)
{
    int rc = genesis_draft_load(&a->draft, draft, error);
    return rc ? rc : collect_files(&a->draft, entries, cnt, &a->accounts, error);
}

static void assembly_close(struct assembly *a)
{
    accounts_free(&a->accounts);
    dsdn_genesis_free(&a->draft.genesis);
    dsdn_genesis_free(&a->genesis);
}

static int assemble(struct assembly *a, bool no_recovery, struct dsdn_error *error)
{
    struct dsdn_genesis made;
    a->accounts.equips_members = !no_recovery;
    int rc = accounts_declare(&a->accounts, a->draft.profile, true, &a->draft.genesis.event, &made, error);
    if (rc) return rc;
    dsdn_genesis_free(&a->genesis);
    a->genesis = made;
    rc = resilience_complete(&a->genesis, no_recovery, error);
    if (!rc) rc = resilience_guard(&a->genesis, a->draft.profile, false, error);
    return rc || a->lists_nobody ? rc : first_operators_list(&a->genesis, NULL, error);
}

static void report(const struct assembly *a, uint32_t entry_cnt, const struct genesis_options *o, struct dsdn_text *out)
{
    const struct dsdn_ev_genesis_declared *g = &a->genesis.event;
    dsdn_text_open(out, '{');
    dsdn_text_member_hex(out, "genesis", a->genesis.hash, 32);
    write_draft(&a->draft, out);
    dsdn_text_member_u64(out, "quorum_members", g->quorum_members.count);
    dsdn_text_member_u64(out, "founders", g->founder_keys.count);
    dsdn_text_member_u64(out, "entries", entry_cnt);
    dsdn_text_member_u64(out, "validators", g->validators.count);
    dsdn_text_member_u64(out, "accounts", g->allocations.count);
    dsdn_text_close(out, '}');
    resilience_warn(g, o);
}

int entries_assemble(const char *draft, const char *const *entries, uint32_t cnt, const char *output, const struct genesis_options *o,
                     struct dsdn_text *out, struct dsdn_error *error)
{
    struct assembly a = {.draft.profile = NULL};
    int rc = assembly_open(&a, draft, entries, cnt, error);
    if (!rc) rc = assemble(&a, o->no_recovery, error);
    if (!rc && !o->no_recovery) rc = resilience_check(&a.genesis.event, a.draft.profile, error);
    if (!rc) rc = genesis_check_safety(o, &a.genesis.event, error);
    if (!rc) rc = genesis_save(output, &a.genesis, NULL, error);
    if (!rc) report(&a, cnt, o, out);
    assembly_close(&a);
    return rc;
}

/* ---- verifying ---- */

/* Names the first line in which the files of two different genesis events differ. */
static int explain_difference(const struct dsdn_genesis *found, const struct dsdn_genesis *expected, struct dsdn_error *error)
{
    struct dsdn_text a, b;
    dsdn_text_init(&a, 4 * (size_t)DSDN_GENESIS_MAX, 2);
    dsdn_text_init(&b, 4 * (size_t)DSDN_GENESIS_MAX, 2);
    int rc = dsdn_genesis_write(found, &a, error);
    if (!rc) rc = dsdn_genesis_write(expected, &b, error);
    if (!rc) {
        size_t start = 0;
        unsigned line = 1;
        for (size_t at = 0; at < a.len && a.bytes[at] == b.bytes[at]; at++)
            if (a.bytes[at] == '\n') start = at + 1, line++;
        const char *has = a.bytes + start + strspn(a.bytes + start, " "), *wants = b.bytes + start + strspn(b.bytes + start, " ");
        size_t has_len = strcspn(has, "\n"), wants_len = strcspn(wants, "\n");
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "this is not the genesis of the draft and the entries: line %u has %.*s instead of %.*s",
                       line, (int)(has_len < 120 ? has_len : 120), has, (int)(wants_len < 120 ? wants_len : 120), wants);
    }
    dsdn_text_free(&a);
    dsdn_text_free(&b);
    return rc;
}

int entries_verify(const char *draft, const char *const *entries, uint32_t cnt, const char *genesis, const struct genesis_options *o,
                   struct dsdn_text *out, struct dsdn_error *error)
{
    struct assembly a = {.draft.profile = NULL};
    struct dsdn_genesis found;
    int rc = dsdn_genesis_load(&found, &dsdn_io_system, genesis, error);
    if (rc) return rc;
    rc = assembly_open(&a, draft, entries, cnt, error);
    a.lists_nobody = !dsdn_genesis_parameter(&found.event, DSDN_PARAMETER_market_listed) && !first_operators_are_listed(&found.event);
    bool is_without_recovery = !rc && !assemble(&a, true, NULL) && dsdn_equal32(found.hash, a.genesis.hash);
    if (!rc && !is_without_recovery) rc = assemble(&a, false, error);
    if (!rc && !dsdn_equal32(found.hash, a.genesis.hash)) {
        rc = explain_difference(&found, &a.genesis, error);
        dsdn_error_at(error, genesis, DSDN_NO_OFFSET);
    }
    if (!rc) report(&a, cnt, o, out);
    assembly_close(&a);
    dsdn_genesis_free(&found);
    return rc;
}
