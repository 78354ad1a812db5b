#include "apps/dsdn/ledger.h"

#include "apps/cli/request.h"
#include "log/key_file.h"
#include "log/text/plural.h"
#include "log/typed.h"
#include "net/clock.h"
#include "sinks/publish/draft.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/rules.h"

#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { POLL_MS = 100, RESEND_MS = 2000, SILENT_MS = 5000, EXPIRY_SPREAD_MS = 1 << 20, ROUTE_CAP = 128 };
enum {
    HTTP_OK = 200,
    HTTP_ACCEPTED = 202,
    HTTP_NOT_FOUND = 404,
    HTTP_TOO_MANY = 429,
    HTTP_SERVER_ERROR = 500
};

const struct cli_option catalogue_option[] = {CLI_CATALOGUE(0), {.name = NULL}};

struct sending {
    const struct options *options;
    struct dsdn_sign_key key;
    struct dsdn_draft draft;
    uint64_t protocol;
    uint64_t end_ms, silent_end_ms; /* by clock_ticks: when to give up; the same while nothing has answered */
    struct dsdn_text bundle;
    char id[65];
    bool in_doubt; /* a request with the transaction went unanswered, so it may have been accepted */
    struct response response;
};

/* ---- requests ---- */

/* Repeats the request while the sequencer restarts or is busy. */
static int ask(struct sending *s, const char *route, const char *name, const struct dsdn_text *body,
               struct dsdn_error *error)
{
    char path[ROUTE_CAP];
    (void)snprintf(path, sizeof path, "%s%s", route, name);
    for (;; clock_sleep(POLL_MS)) {
        response_free(&s->response);
        int rc = request_json(s->options->coordinator, path, body, &s->response, error);
        bool failed = rc == DSDN_E_IO || s->response.status >= HTTP_SERVER_ERROR;
        if (rc != DSDN_E_IO) s->silent_end_ms = s->end_ms;
        if (!failed && s->response.status != HTTP_TOO_MANY) return rc;
        s->in_doubt |= failed && body;
        if (clock_ticks() >= s->end_ms || clock_ticks() >= s->silent_end_ms)
            return rc ? rc : response_error(&s->response, error);
    }
}

static uint64_t number_of(const struct sending *s, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(s->response.json.root, name));
}

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

static const json_t *refusal_of(const struct sending *s)
{
    const json_t *first = json_array_get(json_object_get(s->response.json.root, "refused"), 0);
    return first ? first : s->response.json.root;
}

static int refused(const struct sending *s, struct dsdn_error *error)
{
    const char *code = text_of(refusal_of(s), "code");
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the sequencer refused the transaction: %.40s: %.250s%s", code,
                     text_of(refusal_of(s), "message"),
                     strcmp(code, "TYPE_DISABLED") == 0 ? "; the sequencer needs the new module and --upgrade"
                                                        : "");
}

/* The sequencer has dropped it after accepting it. */
static bool is_dropped(const struct sending *s)
{
    return strcmp(text_of(refusal_of(s), "code"), "MALFORMED") == 0;
}

static bool nonce_is_gone(const struct sending *s)
{
    const char *code = text_of(refusal_of(s), "code");
    return strcmp(code, "NONCE_TAKEN") == 0 || strcmp(code, "NONCE_USED") == 0;
}

/* ---- the transaction ---- */

static bool load_joined(const struct options *o, char path[PATH_MAX], struct dsdn_genesis *joined)
{
    return options_home(o, "genesis.json", path, PATH_MAX) && !dsdn_genesis_load(joined, &dsdn_io_system, path, NULL);
}

/* Whether the genesis is of a ledger with this catalogue, or with any if `name` is empty. */
static bool names_catalogue(const struct dsdn_genesis *genesis, const char *name)
{
    const struct dsdn_view profile = genesis->event.profile;
    char start[sizeof DSDN_CATALOGUE_PREFIX + DSDN_CATALOGUE_NAME_MAX];
    size_t len = (size_t)snprintf(start, sizeof start, DSDN_CATALOGUE_PREFIX "%s", name);
    if (profile.len < len || memcmp(profile.bytes, start, len) != 0) return false;
    return !*name || profile.len == len || !profile.bytes[len] || profile.bytes[len] == '\n';
}

/* A home that has joined a ledger of this catalogue signs for no other. */
static int check_home(const struct sending *s, struct dsdn_error *error)
{
    struct dsdn_genesis joined;
    char path[PATH_MAX];
    if (!load_joined(s->options, path, &joined)) return DSDN_OK;
    bool other = names_catalogue(&joined, catalogue_loaded(0) ? s->draft.catalogue->name : "") && !dsdn_equal32(joined.hash, s->draft.genesis);
    dsdn_genesis_free(&joined);
    if (!other) return DSDN_OK;
    return dsdn_fail_at(
        error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET,
        "the sequencer has another genesis than this home; check --coordinator, or use another --home");
}

static int ask_ledger(struct sending *s, struct dsdn_error *error)
{
    int rc = ask(s, "/ledger", "", NULL, error);
    if (rc) return rc;
    const json_t *ledger = s->response.json.root;
    const char *genesis = text_of(ledger, "genesis");
    if (strcmp(text_of(ledger, "catalogue"), s->draft.catalogue->name) != 0)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the coordinator at %.200s does not run the catalogue %s",
                         s->options->coordinator, s->draft.catalogue->name);
    if (dsdn_typed_hex("genesis", genesis, strlen(genesis), s->draft.genesis, 32, NULL) ||
        !dsdn_typed_protocol(text_of(ledger, "protocol"), &s->protocol))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the coordinator's answer to GET /ledger is malformed");
    return check_home(s, error);
}

/* A draft brings its own nonce and expiry.  Otherwise a random expiry keeps equal events of two commands
 * apart. */
static int read_events(struct sending *s, const char *path, struct dsdn_error *error)
{
    uint8_t *text, genesis[32];
    size_t len;
    memcpy(genesis, s->draft.genesis, 32);
    memcpy(s->draft.author, s->key.public_key, 32);
    int rc = dsdn_typed_read(&dsdn_io_system, strcmp(path, "-") == 0 ? "/dev/stdin" : path,
                             DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    s->draft.valid_until =
        clock_time() + 1000 * s->options->timeout_s + randombytes_uniform(EXPIRY_SPREAD_MS);
    s->end_ms = s->silent_end_ms = clock_ticks() + 1000 * s->options->timeout_s;
    rc = dsdn_draft_read(&s->draft, s->protocol, text, len, error);
    free(text);
    if (!rc && !dsdn_equal32(genesis, s->draft.genesis))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the draft is for another ledger");
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

static int seal(struct sending *s, struct dsdn_error *error)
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

static int next_nonce(struct sending *s, struct dsdn_error *error)
{
    char author[65];
    dsdn_hex_encode(s->draft.author, 32, author);
    int rc = ask(s, "/nonce/", author, NULL, error);
    if (s->draft.nonce < number_of(s, "nonce")) s->draft.nonce = number_of(s, "nonce");
    s->draft.nonce++;
    return rc;
}

/* Another command may use the same key at the same time.  But events that may have been accepted are never
 * signed twice. */
static int submit(struct sending *s, struct dsdn_error *error)
{
    bool any_nonce = !s->draft.nonce;
    do {
        int rc = any_nonce ? next_nonce(s, error) : DSDN_OK;
        if (!rc) rc = seal(s, error);
        if (!rc) rc = ask(s, "/bundles", "", &s->bundle, error);
        if (s->in_doubt) return DSDN_OK;
        if (rc || s->response.status == HTTP_ACCEPTED) return rc;
    } while (any_nonce && nonce_is_gone(s) && clock_ticks() < s->end_ms);
    return refused(s, error);
}

/* ---- its outcome ---- */

/* Submitting it again tells whether the sequencer still has it.  False: there will be no answer in time. */
static bool await_outcome(struct sending *s)
{
    uint64_t resend_ms = clock_ticks() + RESEND_MS;
    for (bool pending = true;; clock_sleep(POLL_MS)) {
        if (ask(s, "/transaction/", s->id, NULL, NULL)) return false;
        if (s->response.status == HTTP_OK)
            return json_is_integer(json_object_get(s->response.json.root, "rejected_events"));
        if (s->response.status != HTTP_NOT_FOUND || !pending || clock_ticks() >= s->end_ms) return false;
        if (clock_ticks() < resend_ms) continue;
        pending = !ask(s, "/bundles", "", &s->bundle, NULL) && s->response.status == HTTP_ACCEPTED;
        if (is_dropped(s)) return false;
        resend_ms = clock_ticks() + RESEND_MS;
    }
}

static int report(const struct sending *s, bool known, struct dsdn_error *error)
{
    const struct dsdn_draft *d = &s->draft;
    if (!known && is_dropped(s)) return refused(s, error);
    struct dsdn_submitted sent = {.nonce = d->nonce,
                                  .event_cnt = d->event_cnt,
                                  .rejected_cnt = (uint32_t)number_of(s, "rejected_events")};
    unsigned long long nonce = d->nonce, sequence = number_of(s, "sequence"), bundle = number_of(s, "bundle"),
                       event = number_of(s, "event");
    sent.outcome = !known              ? DSDN_SUBMITTED_UNKNOWN
                   : sent.rejected_cnt ? DSDN_SUBMITTED_REJECTED
                                       : DSDN_SUBMITTED_APPLIED;
    client_describe_submitted(answer_details(), &sent);
    dsdn_text_member_string(answer_details(), "transaction", s->id);
    if (!known)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the sequencer has reported no outcome of transaction %s (nonce %llu), which may be "
                         "in the log or get there later; "
                         "look with `dsdn-replay inspect` before you send the events again",
                         s->id, nonce);
    dsdn_text_member_decimal(answer_details(), "sequence", sequence);
    if (sent.rejected_cnt)
        return dsdn_fail(
            error, DSDN_E_AUTHORITY, "event %llu.%llu.%llu (%s) was rejected: %.60s: %.160s%s", sequence,
            bundle, event,
            event < d->event_cnt ? d->catalogue->events->events[d->events[event].event].name : "?",
            text_of(s->response.json.root, "code"), text_of(s->response.json.root, "message"),
            sent.rejected_cnt < sent.event_cnt ? "; other events of the transaction were applied"
            : sent.event_cnt > 1               ? "; no event of the transaction was applied" : "");
    printf("in the log: %s, nonce %llu\n", COUNTED(sent.event_cnt, "event", "events"), nonce);
    return DSDN_OK;
}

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

/* ---- without --catalogue ---- */

/* A user of a storage network has joined it, or names a DA layer. */
static bool may_be_ledger(const struct options *o)
{
    struct dsdn_genesis joined;
    char path[PATH_MAX];
    if (!load_joined(o, path, &joined)) return !o->da;
    bool is_ledger = names_catalogue(&joined, "");
    dsdn_genesis_free(&joined);
    return is_ledger;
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

int ledger_find(const struct options *o, const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    struct sending s = {.options = o, .end_ms = clock_ticks() + 1000 * o->timeout_s, .silent_end_ms = clock_ticks() + SILENT_MS};
    *catalogue = catalogue_loaded(0);
    if (*catalogue || !o->coordinator || !may_be_ledger(o)) return DSDN_OK;
    int rc = ask(&s, "/module", "", NULL, error);
    if (!rc) *error = (struct dsdn_error)DSDN_ERROR_INIT; /* of a request that was repeated */
    if (!rc && s.response.status == HTTP_OK) rc = open_module(text_of(s.response.json.root, "webassembly"), catalogue, error);
    response_free(&s.response);
    return rc;
}

int ledger_send(const struct options *o, const struct dsdn_catalogue *catalogue, const char *path, bool atomic, struct dsdn_error *error)
{
    struct sending s = {.options = o,
                        .draft.catalogue = catalogue,
                        .end_ms = clock_ticks() + 1000 * o->timeout_s,
                        .silent_end_ms = clock_ticks() + SILENT_MS};
    if (!o->coordinator)
        return dsdn_fail(error, DSDN_E_USAGE, "--coordinator is missing: the URL of the ledger's sequencer");
    int rc = load_key(o, &s.key, error);
    if (!rc) rc = ask_ledger(&s, error);
    if (!rc) rc = read_events(&s, path, error);
    if (!rc && atomic) rc = dsdn_draft_make_atomic(&s.draft, error);
    if (!rc) rc = submit(&s, error);
    dsdn_sign_wipe(&s.key);
    if (!rc) rc = report(&s, await_outcome(&s), error);
    if (rc)
        error->message[dsdn_shown(error->message, strlen(error->message))] =
            0; /* it may quote the sequencer */
    else
        *error = (struct dsdn_error)DSDN_ERROR_INIT; /* of a request that was repeated */
    response_free(&s.response);
    dsdn_text_free(&s.bundle);
    dsdn_draft_free(&s.draft);
    return rc;
}
