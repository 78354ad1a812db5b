/* ledger.c: `send` to a ledger.  The machine's clock plays no part: expiry is by the server's. */
#include "apps/dsdn/ledger_sending.h"

#include "log/key_file.h"
#include "log/reading_key.h"
#include "log/text/plural.h"
#include "log/typed.h"
#include "net/clock.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/rules.h"

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXPIRY_SPREAD_MS = 1 << 20 };
#define NEVER_MS UINT64_C(32503680000000) /* the year 3000 */

const struct cli_option catalogue_option[] = {CLI_CATALOGUE(0), {.name = NULL}};

const struct cli_option ledger_token_options[] = {
    {"api-token-file", 0, CLI_TEXT, "FILE", AT(api_token_file), .variable = "DSDN_API_TOKEN_FILE", .words = "FILE",
     .doc = "the token for a ledger's servers, which a private ledger needs; the file's first is sent"},
    {"allow-plain-http", 0, CLI_FLAG, NULL, AT(allow_plain_http),
     .doc = "send that token to another machine without HTTPS, where the network can read it"},
    {.name = NULL}};

/* ---- which ledger ---- */

/* Whether the genesis is of a ledger with this catalogue, or with any if `name` is empty. */
static bool names_catalogue(const struct dsdn_genesis *genesis, const char *name)
{
    const struct dsdn_view profile = genesis->event.profile;
    if (genesis->is_private && !genesis->reading_key) return true; /* its catalogue's name is sealed */
    char start[sizeof DSDN_CATALOGUE_PREFIX + DSDN_CATALOGUE_NAME_MAX];
    size_t len = (size_t)snprintf(start, sizeof start, DSDN_CATALOGUE_PREFIX "%s", name);
    if (profile.len < len || memcmp(profile.bytes, start, len) != 0) return false;
    return !*name || profile.len == len || !profile.bytes[len] || profile.bytes[len] == '\n';
}

/* Only a ledger's servers have the route /ledger, or ask for a token, so none is sent yet.  A storage network can do without its coordinators, so they get little time. */
static bool serves_ledger(const struct options *o)
{
    enum { FAILING_S = 2, STARTING_MS = 1000 }; /* for one that answers with errors, and one that does not listen yet */
    struct ledger_servers servers;
    const int rc = ledger_servers_begin(&servers, o->coordinator, FAILING_S, NULL);
    servers.silent_end_ms = clock_ticks() + STARTING_MS;
    const bool answers = !rc && !ledger_ask(&servers, "/ledger", "", NULL) && servers.response.status == HTTP_OK;
    const bool serves = answers || servers.was_unauthorized;
    ledger_servers_end(&servers);
    return serves;
}

/* Keeps the genesis of --genesis, or of a home that has joined such a ledger.  Otherwise the coordinator says what it is. */
static int find_genesis(struct sending *s, bool *may_be_ledger, struct dsdn_error *error)
{
    const struct options *o = s->options;
    const struct dsdn_catalogue *given = catalogue_loaded(0);
    const int unusable = s->request.reading_key ? dsdn_reading_key_use_file(s->request.reading_key, error) : DSDN_OK;
    if (unusable) return unusable;
    *may_be_ledger = true;
    if (o->genesis) {
        (void)snprintf(s->genesis_path, sizeof s->genesis_path, "%s", o->genesis);
        const int rc = dsdn_genesis_load(&s->genesis, &dsdn_io_system, o->genesis, error);
        if (rc || names_catalogue(&s->genesis, "")) return rc;
        return dsdn_fail(error, DSDN_E_USAGE, "`send` takes only a ledger's --genesis; join a storage network with `dsdn init`");
    }
    const bool has_joined = options_home(o, "genesis.json", s->genesis_path, sizeof s->genesis_path) &&
                            !dsdn_genesis_load(&s->genesis, &dsdn_io_system, s->genesis_path, NULL);
    if (has_joined && names_catalogue(&s->genesis, given ? given->name : "")) return DSDN_OK;
    if (has_joined) dsdn_genesis_free(&s->genesis);
    s->genesis = (struct dsdn_genesis){.bytes = NULL};
    *may_be_ledger = given || (o->coordinator && ((!has_joined && (!o->da || s->request.direct)) || serves_ledger(o)));
    return DSDN_OK;
}

static int open_module(const char *hex, const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    size_t len = strlen(hex) / 2;
    uint8_t *module = malloc(len + 1);
    if (!module) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the ledger's module");
    int rc = dsdn_typed_hex("the sequencer's module", hex, strlen(hex), module, len, error);
    if (!rc) rc = dsdn_rules_open((struct dsdn_view){module, len}, catalogue, error);
    free(module);
    return rc;
}

static int ask_ledger(struct sending *s, struct dsdn_error *error)
{
    int rc = ledger_ask(&s->servers, "/ledger", "", error);
    if (rc) return rc;
    const char *genesis = ledger_answer_text(&s->servers, "genesis");
    s->server_ms = ledger_answer_number(&s->servers, "now_ms");
    s->server_ticks = clock_ticks();
    if (!s->request.author && strcmp(ledger_answer_text(&s->servers, "catalogue"), s->draft.catalogue->name) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the coordinator at %.200s does not run the catalogue %s", s->servers.url, s->draft.catalogue->name);
    if (!ledger_answer_number(&s->servers, "api"))
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s is no ledger server of release 0.5.0 or later: upgrade it", s->servers.url);
    if (dsdn_typed_hex("genesis", genesis, strlen(genesis), s->draft.genesis, 32, NULL) ||
        !dsdn_typed_protocol(ledger_answer_text(&s->servers, "protocol"), &s->protocol))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the coordinator's answer to GET /ledger is malformed");
    if (!s->genesis.bytes || dsdn_equal32(s->genesis.hash, s->draft.genesis)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, s->genesis_path, DSDN_NO_OFFSET, "the sequencer has another genesis than this %s",
                        s->options->genesis ? "file; check --coordinator" : "home; check --coordinator, or use another --home");
}

/* Learns the rules, the genesis hash and the time from a server.  draft.catalogue stays NULL if it has no module. */
static int ask_rules(struct sending *s, struct dsdn_error *error)
{
    const struct options *o = s->options;
    if (s->request.direct && (o->full || o->trusted_state)) return dsdn_fail(error, DSDN_E_USAGE, "--full and --trusted-state ask no server, so they need --genesis");
    if (!o->coordinator) return dsdn_fail(error, DSDN_E_USAGE, "--coordinator is missing: the URL of the ledger's sequencer");
    int rc = ledger_servers_begin(&s->servers, o->coordinator, o->timeout_s, error);
    if (!rc) rc = ledger_servers_use_token(&s->servers, o, error);
    if (rc) return rc;
    memcpy(s->servers.genesis, s->genesis.hash, 32);
    s->draft.catalogue = s->request.author ? &dsdn_ledger_catalogue : catalogue_loaded(0);
    if (s->draft.catalogue) return ask_ledger(s, error);
    rc = ledger_ask(&s->servers, "/module", "", error);
    if (rc || s->servers.response.status != HTTP_OK) return rc;
    rc = open_module(ledger_answer_text(&s->servers, "webassembly"), &s->draft.catalogue, error);
    return rc ? rc : ask_ledger(s, error);
}

/* ---- the transaction ---- */

static int load_key(const struct options *o, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[PATH_MAX];
    if (o->key) return dsdn_key_file_load(o->key, key, error);
    if (!options_home(o, "key", path, sizeof path) || access(path, F_OK) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "--key is missing; `dsdn key FILE` creates one");
    int rc = dsdn_key_file_load(path, key, error);
    if (!rc && options_home(o, "key.new", path, sizeof path))
        (void)unlink(path); /* see client_key_is_unused */
    return rc;
}

/* The random part keeps equal events of two commands apart.  A censor could wait for a forced transaction to expire. */
uint64_t sending_choose_expiry(const struct sending *s)
{
    const uint64_t now_ms = s->server_ms + (clock_ticks() - s->server_ticks);
    return (s->request.direct ? NEVER_MS : now_ms + 1000 * s->options->timeout_s) + randombytes_uniform(EXPIRY_SPREAD_MS);
}

int ledger_choose_atomic(struct dsdn_draft *d, struct atomicity asked, struct dsdn_error *error)
{
    if (asked.on && asked.off) return dsdn_fail(error, DSDN_E_USAGE, "give either --atomic or --no-atomic");
    const bool is_default = d->was_list && d->event_cnt > 1 && dsdn_is_ledger(d->catalogue);
    return asked.on || (is_default && !asked.off) ? dsdn_draft_make_atomic(d, error) : DSDN_OK;
}

static int ask_author(struct sending *s, struct dsdn_error *error)
{
    const int rc = s->request.author->write(s->request.author, s, error);
    memcpy(s->draft.author, s->key.public_key, 32);
    s->draft.valid_until = sending_choose_expiry(s);
    s->servers.end_ms = s->servers.silent_end_ms = clock_ticks() + 1000 * s->options->timeout_s;
    s->chooses_nonce = s->chooses_expiry = true;
    s->own_event_cnt = s->draft.event_cnt;
    return rc;
}

void sending_tell_author(struct sending *s)
{
    if (s->request.author && s->outcome.is_known && !s->outcome.rejected_cnt) s->request.author->applied(s->request.author, s);
}

/* A draft brings its own nonce and expiry. */
int sending_read_events(struct sending *s, struct dsdn_error *error)
{
    if (s->request.author) return ask_author(s, error);
    const char *path = s->request.path;
    uint8_t *text, genesis[32];
    size_t len;
    memcpy(genesis, s->draft.genesis, 32);
    memcpy(s->draft.author, s->key.public_key, 32);
    int rc = dsdn_typed_read(&dsdn_io_system, strcmp(path, "-") == 0 ? "/dev/stdin" : path,
                             DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    const uint64_t expiry = s->draft.valid_until = sending_choose_expiry(s);
    s->servers.end_ms = s->servers.silent_end_ms = clock_ticks() + 1000 * s->options->timeout_s;
    rc = dsdn_draft_read(&s->draft, s->protocol, text, len, error);
    free(text);
    s->chooses_nonce = !s->draft.nonce;
    s->chooses_expiry = s->draft.valid_until == expiry;
    if (!rc && !dsdn_equal32(genesis, s->draft.genesis))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the draft is for another ledger");
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    s->own_event_cnt = s->draft.event_cnt;
    return rc ? rc : ledger_choose_atomic(&s->draft, s->request.atomic, error);
}

int sending_seal(struct sending *s, struct dsdn_error *error)
{
    struct dsdn_view bytes = {NULL, 0};
    struct dsdn_bundle bundle;
    uint8_t id[32];
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    dsdn_draft_approve(&s->draft, &s->key);
    int rc = dsdn_draft_seal(&s->draft, &s->key, builder, &bytes, error);
    const uint8_t *at = bytes.bytes;
    if (!rc) rc = dsdn_bundle_next(bytes.bytes, &at, at + bytes.len, &bundle, error);
    if (!rc) {
        dsdn_bundle_message(s->draft.genesis, &bundle, id);
        dsdn_hex_encode(id, sizeof id, s->id);
        dsdn_text_free(&s->bundle);
        dsdn_text_init(&s->bundle, 2 * bytes.len, 0);
        dsdn_text_put(&s->bundle, (const char *)bytes.bytes, bytes.len);
        rc = dsdn_text_status(&s->bundle, error);
    }
    dsdn_batch_builder_free(builder);
    return rc;
}

int sending_ask_nonce(struct sending *s, uint64_t *nonce, struct dsdn_error *error)
{
    char author[65];
    dsdn_hex_encode(s->key.public_key, 32, author);
    const int rc = ledger_ask(&s->servers, "/nonce/", author, error);
    *nonce = ledger_answer_number(&s->servers, "nonce");
    return rc || s->servers.response.status == HTTP_OK ? rc : response_error(&s->servers.response, error);
}

/* ---- its outcome ---- */

static int fail_unknown(const struct sending *s, struct dsdn_error *error)
{
    const unsigned long long nonce = s->draft.nonce;
    if (s->is_blind)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "transaction %s (nonce %llu) is at Celestia height %llu. Its outcome cannot be read without a token or a reading key",
                         s->id, nonce, (unsigned long long)s->height);
    if (s->height)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "transaction %s (nonce %llu) is at Celestia height %llu, but has no outcome yet. If it is eligible, the "
                         "sequencer must include it within origin_lag_max heights, or fall silent",
                         s->id, nonce, (unsigned long long)s->height);
    if (!s->request.reference && !s->reference.is_open)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "transaction %s (nonce %llu) may be in the log or get there later, and the home could not store it; "
                         "look with `dsdn-replay inspect` before you send the events again (%s)",
                         s->id, nonce, s->doubt);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the transaction with nonce %llu may be in the log or get there later; repeat this command %s%s, and its events "
                     "count only once (%s)",
                     nonce, s->draft.reference ? "as it is" : s->request.reference ? "as it is, in this home" : "in this home with --reference ",
                     s->request.reference ? "" : s->id, s->doubt);
}

void send_tell_repeated(bool is_repeated)
{
    dsdn_text_key(answer_details(), "repeated");
    dsdn_text_bool(answer_details(), is_repeated);
    if (is_repeated) (void)fputs("note: this reference was sent before, so its events count only once\n", stderr);
}

static int report(const struct sending *s, struct dsdn_error *error)
{
    const struct dsdn_draft *d = &s->draft;
    const struct sent_outcome *out = &s->outcome;
    struct dsdn_submitted sent = {.nonce = d->nonce, .event_cnt = d->event_cnt, .rejected_cnt = out->rejected_cnt};
    if (sent.rejected_cnt > sent.event_cnt) sent.rejected_cnt = sent.event_cnt; /* the reference is not one of the user's */
    if (out->is_repeated) sent.nonce = 0;
    sent.outcome = !out->is_known ? DSDN_SUBMITTED_UNKNOWN : sent.rejected_cnt ? DSDN_SUBMITTED_REJECTED : DSDN_SUBMITTED_APPLIED;
    client_describe_submitted(answer_details(), &sent);
    dsdn_text_member_string(answer_details(), "transaction", s->id);
    if (!out->is_known) return fail_unknown(s, error);
    dsdn_text_member_decimal(answer_details(), "sequence", out->sequence);
    if (s->request.reference) send_tell_repeated(out->is_repeated || s->resubmits);
    if (sent.rejected_cnt) sending_tell_changes(s);
    if (sent.rejected_cnt)
        return dsdn_fail(
            error, DSDN_E_AUTHORITY, "event %llu.%u.%u (%s) was rejected: %s: %s%s", (unsigned long long)out->sequence, out->bundle, out->event,
            out->event < d->event_cnt ? d->catalogue->events->events[d->events[out->event].event].name : "?", out->code, out->message,
            sent.rejected_cnt < sent.event_cnt ? "; other events of the transaction were applied"
            : sent.event_cnt > 1               ? "; no event of the transaction was applied" : "");
    printf("in the log: %s, %s %llu\n", COUNTED(sent.event_cnt, "event", "events"), out->is_repeated ? "batch" : "nonce",
           (unsigned long long)(out->is_repeated ? out->sequence : d->nonce));
    sending_tell_changes(s);
    return DSDN_OK;
}

/* ---- the command ---- */

static int send_through_pool(struct sending *s, struct dsdn_error *error)
{
    const int rc = sending_read_events(s, error);
    return rc ? rc : sending_submit(s, error);
}

static int send_events(struct sending *s, bool *is_ledger, struct dsdn_error *error)
{
    const struct options *o = s->options;
    if (s->request.direct && !o->da)
        return dsdn_fail(error, DSDN_E_USAGE, "--direct needs a Celestia node with funds: give --da, and its write token with --token-file");
    int rc = catalogue_loaded(0) ? load_key(o, &s->key, error) : DSDN_OK;
    if (rc) return rc;
    const int unasked = ask_rules(s, error);
    const bool can_read_log = s->request.direct && s->genesis.bytes && unasked != DSDN_E_WRONG_GENESIS;
    if (unasked && !can_read_log) return unasked;
    *is_ledger = can_read_log || s->draft.catalogue;
    if (!*is_ledger) return DSDN_OK;
    if (!catalogue_loaded(0)) rc = load_key(o, &s->key, error);
    if (!rc) rc = s->request.direct ? sending_post_directly(s, !unasked && s->draft.catalogue, error) : send_through_pool(s, error);
    if (!rc) sending_tell_author(s);
    return rc ? rc : report(s, error);
}

int ledger_send(const struct options *o, struct ledger_request request, bool *is_ledger, struct dsdn_error *error)
{
    struct sending s = {.options = o, .request = request};
    int rc = find_genesis(&s, is_ledger, error);
    *is_ledger |= request.author != NULL;
    if (!rc && *is_ledger) rc = send_events(&s, is_ledger, error);
    dsdn_sign_wipe(&s.key);
    dsdn_genesis_free(&s.genesis);
    if (rc)
        error->message[dsdn_shown(error->message, strlen(error->message))] =
            0; /* it may quote the sequencer */
    else
        *error = (struct dsdn_error)DSDN_ERROR_INIT; /* of a request that was repeated */
    ledger_servers_end(&s.servers);
    ledger_reference_close(&s.reference);
    dsdn_text_free(&s.bundle);
    free(s.changes);
    dsdn_draft_free(&s.draft);
    return rc;
}
