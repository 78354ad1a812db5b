/* ledger_direct.c: `send --direct` to a ledger.
 *
 * The rules, the nonce and the outcome come from a server if one answers.  A censor need not, so otherwise
 * they come from the log on Celestia. */
#include "adapters/clear_text.h"
#include "apps/dsdn/ledger_sending.h"

#include "net/clock.h"
#include "services/host/direct.h"
#include "statemachine/rejections.h"
#include "statemachine/rules.h"
#include "views/event.h"

#include <assert.h>
#include <stdlib.h>

static constexpr uint64_t NONCE_UNKNOWN = UINT64_MAX;

/* Everybody must be able to tell that the sequencer has left such a blob out, so it is not encrypted. */
static int check_publication(const struct sending *s, struct dsdn_error *error)
{
    if (!s->genesis.is_private || s->request.accepts_publication) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "nothing was posted: this ledger is private, and --direct would publish these events and their "
        "author on Celestia, readable by everybody for ever. If you want that, add --accept-publication");
}

static int post(struct sending *s, const struct follower *f, uint64_t last_nonce, struct dsdn_error *error)
{
    const int64_t most = dsdn_genesis_parameter(&s->genesis.event, DSDN_PARAMETER_direct_max);
    assert(!s->genesis.is_private || s->request.accepts_publication);
    int rc = sending_read_events(s, error);
    if (!rc && !s->draft.nonce && last_nonce == NONCE_UNKNOWN)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "nothing was posted: without a server or --reading-key, the key's next nonce is unknown. "
            "Send a draft that has it, from `dsdn draft --nonce`");
    if (!s->draft.nonce) s->draft.nonce = last_nonce + 1;
    if (!rc) rc = sending_seal(s, error);
    if (rc) return rc;
    if (DSDN_DIRECT_PREFIX + s->bundle.len > (uint64_t)most)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the blob would have %zu bytes, and this ledger's direct_max is %lld",
                         DSDN_DIRECT_PREFIX + s->bundle.len, (long long)most);
    return direct_post_bundle(f, (struct dsdn_view){(const uint8_t *)s->bundle.bytes, s->bundle.len},
                              &s->height, error);
}

/* ---- with a server ---- */

static int ask_genesis(struct sending *s, struct dsdn_error *error)
{
    int rc = ledger_ask(&s->servers, "/genesis", "", error);
    if (rc) return rc;
    char *text = json_dumps(s->servers.response.json.root, JSON_COMPACT);
    if (!text) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the genesis");
    rc = dsdn_genesis_parse(&s->genesis, text, strlen(text), error);
    free(text);
    if (rc || dsdn_equal32(s->genesis.hash, s->draft.genesis)) return rc;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "%.200s serves the genesis of another ledger",
                     s->servers.url);
}

static int post_without_log(struct sending *s, uint64_t last_nonce, struct dsdn_error *error)
{
    char chain_id[64];
    const struct dsdn_ev_genesis_declared *g = &s->genesis.event;
    struct dsdn_primary_options node = {.url = s->options->da,
                                        .token_file = s->options->token_file,
                                        .chain_id = chain_id,
                                        .from = DSDN_PRIMARY_HEAD_ONLY};
    struct follower without_log = {.genesis = s->genesis};
    (void)snprintf(chain_id, sizeof chain_id, "%.*s", (int)g->da_chain_id.len,
                   (const char *)g->da_chain_id.bytes);
    memcpy(node.ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    int rc = dsdn_primary_open(&node, &without_log.da, error);
    if (rc) return rc;
    rc = post(s, &without_log, last_nonce, error);
    dsdn_da_close(without_log.da);
    return rc;
}

static int post_with_server(struct sending *s, uint64_t last_nonce, struct dsdn_error *error)
{
    const int rc = post_without_log(s, last_nonce, error);
    if (!rc) sending_poll_outcome(s);
    return rc;
}

/* ---- with neither ---- */

/* A user whom a private ledger's operator has shut out has no token and no reading key.  The outcome stays
 * unknown. */
static int post_blindly(struct sending *s, struct dsdn_error *error)
{
    if (s->request.author)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "nothing was posted: this ledger is private, and no server has answered. Give "
                         "--coordinator with --api-token-file, or --reading-key");
    s->draft.catalogue = catalogue_loaded(0);
    if (!s->draft.catalogue)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "nothing was posted: this ledger's rules are encrypted, and no server has told them. Give "
            "--coordinator with --api-token-file, or --reading-key, or the module with --catalogue");
    s->protocol = s->draft.catalogue->version;
    memcpy(s->draft.genesis, s->genesis.hash, 32);
    const int rc = post_without_log(s, NONCE_UNKNOWN, error);
    s->is_blind = true;
    return rc;
}

/* ---- with the log ---- */

static bool is_ours(const struct sending *s, const struct dsdn_bundle *b)
{
    return b->kind != DSDN_BUNDLE_AUTHORITY && DSDN_BUNDLE_LEN + b->events_len == s->bundle.len &&
           memcmp(b->events - DSDN_BUNDLE_LEN + 1, s->bundle.bytes + 1, s->bundle.len - 1) ==
               0; /* the first byte is the kind */
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct sending *s = self;
    struct sent_outcome *out = &s->outcome;
    for (uint32_t i = 0; i < batch->bundle_cnt && !out->is_known; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        if (!is_ours(s, &b->bundle)) continue;
        *out = (struct sent_outcome){.is_known = true, .sequence = batch->batch.header.sequence, .bundle = i};
        out->rejected_cnt = dsdn_ledger_rejections(batch->outcomes + b->first_op, b->op_cnt, &out->event);
        if (!out->rejected_cnt) return;
        const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(e);
        const dsdn_outcome outcome = batch->outcomes[b->first_op + out->event];
        const uint16_t code = DSDN_OUTCOME_CODE(outcome);
        (void)snprintf(out->code, sizeof out->code, "%s",
                       code ? dsdn_code_name(catalogue, code)
                            : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
        (void)snprintf(out->message, sizeof out->message, "%s", event_meaning(catalogue, outcome));
    }
}

static int read_log(struct sending *s, struct follower *f, char dir[PATH_MAX], struct dsdn_error *error)
{
    const struct options *o = s->options;
    char name[32] = "ledger-";
    struct follower_options options = {.dir = dir,
                                       .genesis = s->genesis_path,
                                       .url = o->da,
                                       .token_file = o->token_file,
                                       .trusted = o->trusted_state,
                                       .any_catalogue = true,
                                       .short_lived = true,
                                       .applied = on_applied,
                                       .self = s};
    dsdn_hex_encode(s->genesis.hash, 8, name + strlen(name));
    if (!options_home(o, name, dir, PATH_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    if (o->trusted_header && !dsdn_primary_read_pin(o->trusted_header, &options.pin_height, options.pin_hash))
        return dsdn_fail(error, DSDN_E_USAGE, "--trusted-header must be HEIGHT:HASH");
    int rc = options_make_home(o, error);
    if (!rc) rc = follower_open(f, &options, error);
    return rc ? rc
              : follower_catch_up(
                    f, o->timeout_s < UINT32_MAX / 1000 ? 1000 * (uint32_t)o->timeout_s : UINT32_MAX, error);
}

/* It counts the forced transactions that no batch has yet. */
static uint64_t last_nonce_in(const struct follower *f, const uint8_t author[32])
{
    const struct dsdn_state *state = follower_state(f);
    const struct dsdn_direct_queue *queue = dsdn_follow_queue(f->follow);
    const uint32_t row = dsdn_sys_nonce_find(state, author);
    uint64_t nonce = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(state, row)->highest;
    for (uint32_t i = 0; i < queue->cnt; i++)
        nonce += dsdn_equal32(queue->entries[i].author, author) && queue->entries[i].nonce == nonce + 1;
    return nonce;
}

static int follow_to_outcome(struct sending *s, struct follower *f, struct dsdn_error *error)
{
    while (!s->outcome.is_known && clock_ticks() < s->servers.end_ms) {
        if (dsdn_head(follower_state(f))->cursor_height > s->height)
            return dsdn_fail(
                error, DSDN_E_AUTHORITY,
                "the log has passed over the transaction at height %llu: its nonce was used, or its key has no allowance for forced inclusion left",
                (unsigned long long)s->height);
        const int rc = follower_turn(f, LEDGER_POLL_MS, error);
        if (rc && rc != DSDN_E_AGAIN)
            break; /* it is posted, so what matters is that its outcome is unknown */
    }
    return DSDN_OK;
}

static int post_with_log(struct sending *s, struct follower *f, struct dsdn_error *error)
{
    s->draft.catalogue = dsdn_engine_rules(dsdn_follow_engine(f->follow));
    s->protocol = dsdn_head(follower_state(f))->version;
    memcpy(s->draft.genesis, s->genesis.hash, 32);
    s->state = follower_state(f);
    if (!s->request.author && dsdn_catalogue_admits(s->draft.catalogue, follower_state(f), s->key.public_key))
        return dsdn_fail(error, DSDN_E_AUTHORITY,
                         "the ledger's rules do not admit this key, so nothing was posted");
    int rc = post(s, f, last_nonce_in(f, s->key.public_key), error);
    if (!rc) rc = follow_to_outcome(s, f, error);
    s->state = follower_state(f); /* a rollback replaces it */
    if (!rc) sending_tell_author(s);
    return rc;
}

int sending_post_directly(struct sending *s, bool has_server, struct dsdn_error *error)
{
    struct follower f = {.da = NULL};
    char dir[PATH_MAX];
    const bool can_read_log = s->genesis.bytes;
    uint64_t last_nonce;
    assert(has_server || can_read_log);
    int rc = dsdn_clear_text_check(s->options->da, s->options->token_file, error);
    if (!rc && !can_read_log) rc = ask_genesis(s, error);
    if (!rc) rc = check_publication(s, error);
    if (rc) return rc;
    if (has_server) {
        const int refused = sending_ask_nonce(s, &last_nonce, error);
        if (!refused) return post_with_server(s, last_nonce, error);
        if (!can_read_log) return refused;
    }
    if (s->genesis.is_private && !s->request.reading_key) return post_blindly(s, error);
    rc = read_log(s, &f, dir, error);
    if (!rc) rc = post_with_log(s, &f, error);
    s->state = NULL;
    follower_close(&f);
    return rc;
}
