#include "products/phantom/signer/spending.h"

#include "products/phantom/wallet/request.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

/* An entry of the file: the time and the amount (u64, little-endian), and the id. */
enum { AT_AMOUNT = 8, AT_ID = 16, ENTRY_LEN = 48, ENTRIES_MAX = 100000, DAY_MS = 24 * 3600 * 1000 };
#define FILE_MAX ((size_t)ENTRIES_MAX * ENTRY_LEN)

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Every input counts as the signer's: a caller could omit its path now, and get its signature with a second
 * request.  Shared coins are counted apart, since others may be able to spend what goes to the policy. */
uint64_t phantom_draft_cost(const struct phantom_draft *draft, const struct phantom_keys *keys, uint64_t bond)
{
    if (draft->type == PHANTOM_TYPE_bond_unlocked)
        return phantom_draft_pays_back(draft, keys, &draft->outputs[0].address) ? 0 : bond;
    uint64_t own = 0, own_back = 0, shared = 0, shared_back = 0;
    for (const struct phantom_coin *coin = draft->inputs; coin < draft->inputs + draft->input_cnt; coin++) {
        if (phantom_policy_locks(&draft->policy, coin->kind, coin->lock))
            shared += coin->value;
        else
            own += coin->value;
    }
    for (uint32_t i = 0; i < draft->output_cnt; i++) {
        const struct phantom_address *to = &draft->outputs[i].address;
        if (!to->silent && phantom_policy_locks(&draft->policy, to->kind, to->lock))
            shared_back += draft->outputs[i].value;
        else if (phantom_draft_pays_back(draft, keys, to))
            own_back += draft->outputs[i].value;
    }
    return excess(own, own_back) + excess(shared, shared_back);
}

/* Copies the entries that still count, other than the charge's own, and takes their amounts off *left. */
static int load(const struct dsdn_io *io, const char *path, const struct phantom_charge *charge,
                struct dsdn_text *kept, uint64_t *left, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(io, path, FILE_MAX, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? 0 : rc;
    if (len % ENTRY_LEN)
        rc = dsdn_fail(error, DSDN_E_IO, "%s is damaged; removing it resets the daily limit", path);
    for (size_t at = 0; !rc && at < len; at += ENTRY_LEN) {
        const uint8_t *entry = bytes + at;
        if (excess(charge->time_ms, dsdn_load64(entry)) >= DAY_MS || dsdn_equal32(entry + AT_ID, charge->id))
            continue;
        *left = excess(*left, dsdn_load64(entry + AT_AMOUNT));
        dsdn_text_put(kept, entry, ENTRY_LEN);
    }
    free(bytes);
    return rc;
}

int phantom_spending_charge(const struct dsdn_io *io, const char *dir, const struct phantom_charge *charge,
                            uint64_t limit, bool commit, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint8_t entry[ENTRY_LEN];
    struct dsdn_text kept;
    uint64_t left = limit;
    (void)snprintf(path, sizeof path, "%s/spent", dir);
    dsdn_store64(entry, charge->time_ms);
    dsdn_store64(entry + AT_AMOUNT, charge->amount);
    memcpy(entry + AT_ID, charge->id, 32);
    dsdn_text_init(&kept, FILE_MAX, 0);
    int rc = load(io, path, charge, &kept, &left, error);
    if (!rc && charge->amount > left)
        rc = dsdn_fail(
            error, DSDN_E_USAGE,
            "this costs %s PC, and only %s PC are left of its --daily-limit (%s PC in any 24 hours)",
            phantom_amount(charge->amount).text, phantom_amount(left).text, phantom_amount(limit).text);
    if (!rc && kept.len == FILE_MAX)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--daily-limit allows at most %d transactions in 24 hours",
                       ENTRIES_MAX);
    dsdn_text_put(&kept, entry, sizeof entry);
    if (!rc) rc = dsdn_text_status(&kept, error);
    if (!rc && commit) rc = dsdn_io_write_file(io, path, kept.bytes, kept.len, error);
    dsdn_text_free(&kept);
    return rc;
}
