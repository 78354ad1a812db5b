#include "products/ledger/service/ledger_keys.h"

#include "products/ledger/service/ledger.h"
#include "sinks/publish/genuine.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <inttypes.h>

enum { PAUSE_MS = 120000, CHECKS_A_HEIGHT = 64 };

static const struct dsdn_sys_row_head *head_of(const struct ledger *l)
{
    return dsdn_head(host_state(&l->seq.host));
}

static enum ledger_role role_in(const struct ledger *l, const struct dsdn_sys_row_head *head)
{
    if (dsdn_equal32(l->seq.key.public_key, head->authority)) return LEDGER_SEQUENCER;
    return dsdn_equal32(l->seq.key.public_key, head->next_authority) ? LEDGER_STANDBY : LEDGER_FOLLOWER;
}

static bool has_its_turn(const struct ledger *l)
{
    switch (role_in(l, head_of(l))) {
    case LEDGER_SEQUENCER: return clock_ticks() >= l->keys.pause_end_ms;
    case LEDGER_STANDBY: return l->takeover.epoch == head_of(l)->next_epoch;
    default: return false;
    }
}

/* Whoever names an outdated module may think that it is in force. */
static int check_module(const struct ledger *l, struct dsdn_error *error)
{
    struct dsdn_rules_record newer = {.number = DSDN_RULES_NUMBER(l->seq.catalogue->version)};
    const bool has_newer = dsdn_rules_next(host_state(&l->seq.host), &newer);
    if (!has_newer && !catalogue_module(l->seq.catalogue) && l->seq.catalogue->version == DSDN_RULES(0))
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the ledger's first module is not in its log yet; pass it with --catalogue FILE.wasm");
    if (!has_newer || !catalogue_module(l->seq.catalogue)) return DSDN_OK;
    return dsdn_catalogue_version(l->seq.catalogue, DSDN_RULES(newer.number), error);
}

int ledger_keys_check_module(const struct ledger *l, struct dsdn_error *error)
{
    const int rc = check_module(l, error);
    return rc ? rc : ledger_reading_key_check(l, error);
}

bool ledger_keys_may_sign(const void *self)
{
    return has_its_turn(self) && !check_module(self, NULL) && ledger_reading_key_signs(self);
}

/* ---- announcing ---- */

static bool can_announce(const struct ledger *l, const struct dsdn_state *s)
{
    return ledger_builtin(l, s, DSDN_TYPE_SEQUENCER_CHANGED) != NULL;
}

const uint8_t *ledger_keys_due(const struct ledger *l, const struct dsdn_state *s)
{
    const uint8_t *key = l->seq.options->standby;
    if (!key || !can_announce(l, s) || dsdn_equal32(key, l->seq.key.public_key)) return NULL;
    return dsdn_equal32(key, dsdn_head(s)->next_authority) ? NULL : key;
}

/* ---- making way ---- */

/* Anybody can post an old attempt again, so each counts once, and only while it could enter the log. */
static bool is_new_attempt(const struct ledger *l, const struct dsdn_header *h, uint64_t height)
{
    return dsdn_equal32(h->genesis, l->seq.genesis.hash) && h->time_ms > l->keys.tried_ms &&
           height - h->origin.height <= l->seq.origin_lag &&
           dsdn_engine_right(dsdn_follow_engine(l->seq.follow), h->publisher, h->committee_epoch) ==
               DSDN_RIGHT_ANNOUNCED;
}

void ledger_keys_saw(struct ledger *l, const struct dsdn_da_height *height)
{
    struct ledger_keys *k = &l->keys;
    struct dsdn_batch batch;
    if (k->role != LEDGER_SEQUENCER) return;
    for (uint32_t i = 0, checks = 0; i < height->blob_cnt && checks < CHECKS_A_HEIGHT; i++) {
        const struct dsdn_da_blob *blob = &height->blobs[i];
        if (!blob->bytes || dsdn_batch_decode(blob->bytes, blob->len, &batch, NULL)) continue;
        if (!is_new_attempt(l, &batch.header, height->height)) continue;
        checks++;
        if (dsdn_genuine_batch(&batch, NULL)) continue;
        k->tried_ms = batch.header.time_ms;
        k->pause_end_ms = clock_ticks() + PAUSE_MS;
        dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
                  "the standby is taking over, so nothing is signed here for %d seconds", PAUSE_MS / 1000);
    }
}

/* ---- telling the operator ---- */

static void tell_sequencer(const struct ledger *l, const struct dsdn_sys_row_head *head)
{
    char standby[65];
    dsdn_hex_encode(head->next_authority, 32, standby);
    if (!dsdn_zero32(head->next_authority))
        dsdn_line(l->seq.lines, DSDN_INFO, "sequencer", "this key signs epoch %" PRIu64 "; its standby is %s",
                  head->authority_epoch, standby);
    else if (!ledger_keys_due(l, host_state(&l->seq.host)))
        dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
                  "this key signs epoch %" PRIu64
                  " without a standby, so the ledger ends if it is lost. To do: "
                  "name another key with --standby",
                  head->authority_epoch);
}

static void tell_standby(const struct ledger *l, const struct dsdn_sys_row_head *head)
{
    const uint64_t asked = l->seq.options->take_over;
    if (asked != head->next_epoch)
        dsdn_line(l->seq.lines, asked ? DSDN_WARN : DSDN_INFO, "sequencer",
                  "this key is the standby, and signs nothing%s; to replace the sequencer, restart with "
                  "--take-over %" PRIu64,
                  asked ? ", because --take-over names another epoch" : "", head->next_epoch);
}

static void tell_follower(const struct ledger *l)
{
    char key[65];
    dsdn_hex_encode(l->seq.key.public_key, 32, key);
    if (l->keys.was_sequencer)
        dsdn_line(l->seq.lines, DSDN_WARN, "sequencer",
                  "another key has taken over, and has named no standby yet, so this process only reads the "
                  "log. It becomes the standby if the new sequencer runs with --standby %s",
                  key);
    else
        dsdn_line(
            l->seq.lines, DSDN_WARN, "sequencer",
            "this key is neither the sequencer's nor the standby's, so it only reads the log. To make it the "
            "standby, restart the sequencer with --standby %s; to serve signed answers, use --read-only",
            key);
}

/* A takeover first posts the batches that were promised, and these have no room for a SequencerChanged.  So a
 * process that is set up as a standby sees that it was replaced before it can see whether it is named. */
static bool may_yet_be_named(const struct ledger *l)
{
    return l->seq.options->standby_listen && dsdn_zero32(head_of(l)->next_authority);
}

static int fail_replaced(const struct ledger *l, const struct dsdn_sys_row_head *head,
                         struct dsdn_error *error)
{
    char key[65];
    dsdn_hex_encode(head->authority, 32, key);
    return dsdn_fail(error, DSDN_E_AUTHORITY,
                     "this key was replaced: the sequencer of epoch %" PRIu64
                     " is %s. To go on as a standby, "
                     "start with a new --key and the same --data %.120s",
                     head->authority_epoch, key, l->seq.options->host.data);
}

static int check_role(const struct ledger *l, enum ledger_role role, struct dsdn_error *error)
{
    const struct ledger_keys *k = &l->keys;
    const struct dsdn_sys_row_head *head = head_of(l);
    if (role == LEDGER_FOLLOWER && k->was_sequencer && !may_yet_be_named(l))
        return fail_replaced(l, head, error);
    if (role != LEDGER_SEQUENCER) return DSDN_OK;
    if (k->role != LEDGER_ROLE_UNKNOWN && k->role != role &&
        l->seq.options->take_over != head->authority_epoch &&
        ledger_takeover_stance(l, head->authority_epoch) != LEDGER_STANCE_REFUSING)
        return dsdn_fail(
            error, DSDN_E_AUTHORITY,
            "another process has taken over with this key, and two must never sign with one; if it "
            "is not yours, the key has been stolen");
    if (l->seq.options->standby && !can_announce(l, host_state(&l->seq.host)) && !ledger_upgrades(l))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--standby needs a ledger that records its rules; raise the module's .version, and add --upgrade");
    return DSDN_OK;
}

void ledger_keys_note(struct ledger *l, const struct dsdn_state *s)
{
    if (role_in(l, dsdn_head(s)) == LEDGER_SEQUENCER) l->keys.was_sequencer = true;
}

int ledger_keys_turn(struct ledger *l, struct dsdn_error *error)
{
    struct ledger_keys *k = &l->keys;
    const struct dsdn_sys_row_head *head = head_of(l);
    const enum ledger_role role = role_in(l, head);
    if (!l->seq.host.has_state) return DSDN_OK;
    ledger_reading_key_turn(l);
    int rc = has_its_turn(l) ? check_module(l, error) : DSDN_OK;
    if (rc || (role == k->role && dsdn_equal32(k->standby, head->next_authority))) return rc;
    rc = check_role(l, role, error);
    if (rc) return rc;
    k->role = role;
    k->pause_end_ms = 0;
    memcpy(k->standby, head->next_authority, 32);
    if (role == LEDGER_SEQUENCER) tell_sequencer(l, head);
    if (role == LEDGER_STANDBY) tell_standby(l, head);
    if (role == LEDGER_FOLLOWER) tell_follower(l);
    return DSDN_OK;
}
