/* submit.c: sending transactions, and the record of one whose outcome is unknown (DIR/pending.json). */
#include "products/phantom/apps/wallet/events.h"

#include "log/typed.h"
#include "net/clock.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

/* A node remembers outcomes only for a while.  After that, it rejects an applied transaction like any other
 * whose inputs are spent. */
static int resolve_conflict(struct wallet *w, const struct phantom_draft *draft, bool may_be_joined,
                            struct dsdn_error *error)
{
    enum wallet_found found;
    struct dsdn_error cause;
    if (wallet_find_in_log(w, draft, &found, &cause))
        return dsdn_fail(error, DSDN_E_AGAIN,
                         "the transaction may already be applied (%s); run the command again to find out",
                         cause.message);
    if (found == WALLET_FOUND_SAME || (found == WALLET_FOUND_JOINED && may_be_joined)) return 0;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the transaction was rejected (CONFLICT): an input is already spent; check the balance "
                     "and `history` before you pay again");
}

static int rejection(const struct wallet *w, struct dsdn_error *error)
{
    char why[200];
    snprintf(why, sizeof why, "%s (%s)", phantom_client_text(&w->node, "message"),
             phantom_client_text(&w->node, "outcome"));
    why[dsdn_shown(why, strlen(why))] = 0;
    return dsdn_fail(error, DSDN_E_USAGE, "the transaction was rejected: %s", why);
}

static int submit(struct wallet *w, const struct phantom_draft *draft, bool may_be_joined,
                  struct dsdn_error *error)
{
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len;
    char path[96];
    int rc = phantom_draft_finish(draft, payload, &len, error);
    if (rc) return rc;
    snprintf(path, sizeof path, "/shards/%u/events?type=%s&wait=2", draft->shard,
             phantom_event_table.events[dsdn_event_find(&phantom_event_table, draft->type)].name);
    uint64_t deadline = clock_ticks() + 1000 * (uint64_t)w->o->timeout_s;
    struct dsdn_error cause;
    for (bool said = false;; clock_sleep(WALLET_POLL_MS)) {
        rc = phantom_client_call(&w->node, path, (struct dsdn_view){payload, len}, &cause);
        const char *status = phantom_client_text(&w->node, "status"), *code = phantom_client_text(&w->node, "code");
        if (!rc && strcmp(status, "applied") == 0) return 0;
        if (!rc && strcmp(status, "rejected") == 0) {
            bool conflicts = strcmp(phantom_client_text(&w->node, "outcome"), "CONFLICT") == 0;
            return conflicts ? resolve_conflict(w, draft, may_be_joined, error) : rejection(w, error);
        }
        if (rc && (strcmp(code, "INVALID") == 0 || strcmp(code, "MALFORMED") == 0))
            return dsdn_fail(error, DSDN_E_USAGE, "%s", cause.message);
        if ((rc && rc != DSDN_E_AGAIN) || clock_ticks() >= deadline) break;
        if (rc && !said) keyring_notice("", cause.message, "; trying again until --timeout has passed.");
        said = said || rc;
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "the transaction may still be applied (%s); run the command again to find out",
                     rc ? cause.message : "it had no outcome within --timeout");
}

int wallet_submit(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error)
{
    return submit(w, draft, false, error);
}

static const char *record_path(const struct wallet *w, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/pending.json", w->o->keyring.dir);
    return path;
}

int wallet_record(const struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error)
{
    char path[PATH_MAX];
    return keyring_save_draft(draft, record_path(w, path), error);
}

/* A record that survives this is settled again, which is harmless. */
void wallet_forget_record(const struct wallet *w)
{
    char path[PATH_MAX];
    unlink(record_path(w, path));
}

void wallet_warn_of_record(const struct wallet *w)
{
    char path[PATH_MAX];
    if (access(record_path(w, path), F_OK) == 0)
        keyring_notice("Warning: an interrupted transaction may still be applied. The next spending command "
                       "finishes it; `draft show ",
                       path, "` describes it.");
}

int wallet_submit_recorded(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error)
{
    int rc = wallet_submit(w, draft, error);
    if (rc && rc != DSDN_E_AGAIN) wallet_forget_record(w);
    return rc;
}

/* Whether the draft is the step of a payment that brings the wallet's own coins into another shard. */
static bool is_move(const struct wallet *w, const struct phantom_draft *draft)
{
    bool leaves_shard = false;
    for (const struct phantom_draft_output *output = draft->outputs; output < draft->outputs + draft->output_cnt; output++) {
        const struct phantom_book_entry *entry = phantom_book_find(&w->book, output->address.lock);
        if (!entry || (entry->path.chain != PHANTOM_CHAIN_CHANGE && entry->path.chain != PHANTOM_CHAIN_PAYOUT)) return false;
        leaves_shard |= output->address.shard != draft->shard;
    }
    return leaves_shard;
}

static const char *parked_path(const struct wallet *w, const uint8_t genesis[32], char path[PATH_MAX])
{
    char hex[65];
    dsdn_hex_encode(genesis, 32, hex);
    snprintf(path, PATH_MAX, "%s/pending-%.16s.json", w->o->keyring.dir, hex);
    return path;
}

/* The record of another network is set aside until the wallet returns there.  NOT_FOUND: this network has
 * none. */
static int load_record(const struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error)
{
    char path[PATH_MAX], parked[PATH_MAX];
    int rc = keyring_load_draft(draft, record_path(w, path), error);
    if (!rc && w->shards[draft->shard].followed &&
        !dsdn_equal32(draft->genesis, w->shards[draft->shard].genesis)) {
        if (rename(path, parked_path(w, draft->genesis, parked)) != 0)
            return dsdn_fail_errno(error, errno, "cannot rename %s", path);
        keyring_notice("An interrupted transaction of another network is kept in ", parked,
                       " until the wallet returns there.");
        rc = DSDN_E_NOT_FOUND;
    }
    for (uint32_t shard = 0; rc == DSDN_E_NOT_FOUND && shard < PHANTOM_SHARDS_MAX; shard++)
        if (w->shards[shard].followed && rename(parked_path(w, w->shards[shard].genesis, parked), path) == 0)
            rc = keyring_load_draft(draft, path, error);
    return rc;
}

int wallet_settle(struct wallet *w, struct dsdn_error *error)
{
    struct phantom_draft draft;
    struct dsdn_text text;
    int rc = load_record(w, &draft, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? 0 : rc;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_show(&draft, &w->keys, &text);
    fprintf(stderr, "An earlier command was interrupted. Finishing its transaction instead:\n%s", text.bytes ? text.bytes : "");
    dsdn_text_free(&text);
    rc = submit(w, &draft, true, error);
    if (rc != DSDN_E_AGAIN) wallet_forget_record(w);
    if (rc) return rc;
    if (is_move(w, &draft))
        return dsdn_fail(error, DSDN_E_INTERRUPTED,
                         "the earlier transaction only moved your coins to another shard, and nothing was paid; run the command again");
    return dsdn_fail(error, DSDN_E_INTERRUPTED,
                     "the earlier transaction is applied, and no new one was made; run the command again only if you want another");
}

int wallet_send(struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error)
{
    int rc = wallet_sign(w, draft, error);
    if (!rc) rc = wallet_record(w, draft, error);
    return rc ? rc : wallet_submit_recorded(w, draft, error);
}

int wallet_write_draft(struct wallet *w, const struct phantom_draft *draft, const char *path, struct dsdn_error *error)
{
    if (access(path, F_OK) == 0) return dsdn_fail(error, DSDN_E_EXISTS, "%s already exists; choose another name for the draft", path);
    int rc = wallet_save(w, error);
    if (!rc) rc = keyring_save_draft(draft, path, error);
    return rc ? rc : keyring_report_draft(&w->o->keyring, draft, &w->keys, error);
}

int wallet_print_result(const struct wallet *w, const struct wallet_result *result, struct dsdn_error *error)
{
    char id[65];
    struct dsdn_text text;
    dsdn_hex_encode(result->id, 32, id);
    keyring_begin(&w->o->keyring, &text);
    if (w->o->keyring.json) {
        dsdn_text_member_string(&text, "id", id);
        dsdn_text_member_u64(&text, "shard", result->shard);
        dsdn_text_member_decimal(&text, "amount", result->amount);
        dsdn_text_member_decimal(&text, "fee", result->fee);
        dsdn_text_key(&text, "payjoin");
        dsdn_text_bool(&text, result->payjoin);
    } else {
        dsdn_text_format(&text, "%s", result->verb);
        if (result->amount) dsdn_text_format(&text, " %s PC", phantom_amount(result->amount).text);
        if (result->payjoin) dsdn_text_format(&text, " by PayJoin");
        if (result->fee) dsdn_text_format(&text, ", with a fee of %s PC", phantom_amount(result->fee).text);
        dsdn_text_format(&text, ".\nTransaction %s in shard %u\n", id, result->shard);
    }
    return keyring_print(&w->o->keyring, &text, error);
}

int wallet_report(const struct wallet *w, const struct phantom_draft *draft, struct wallet_result result,
                  struct dsdn_error *error)
{
    result.shard = draft->shard;
    phantom_draft_id(draft, result.id);
    struct dsdn_error cause;
    int rc = wallet_print_result(w, &result, &cause);
    if (rc) return dsdn_fail(error, rc, "the transaction is applied; %s", cause.message);
    if (w->lock >= 0) wallet_forget_record(w);
    return 0;
}
