/* ledger_submit.c: submits a transaction to a ledger's pool until it has an answer.
 *
 * The events count once, because of one rule: they are signed again only after a server has said "never", or
 * if they carry a reference that the log remembers.
 *
 * The first request goes to the best server alone, so that its refusal is certain.  After anything else the
 * transaction is in doubt, and is submitted to all servers at once, again and again.  So it does not matter
 * which of them is silent, gets nothing through, or takes over. */
#include "apps/dsdn/ledger_sending.h"

#include "client/once.h"
#include "log/hash.h"
#include "net/clock.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { LINES_SILENT_MS = 12000 }; /* the response begins at once, and has a line every 5 seconds */
enum { WAIT_MAX_S = 10, PAUSE_MS = 250, GAP_BITS_MAX = 12, PATH_CAP = 64 };

/* What the servers have said of one signed transaction. */
enum verdict {
    OPEN,     /* nothing that ends it */
    ANSWERED, /* the outcome is known */
    REFUSED,
    SPENT /* its events may be signed again */
};

static bool has_code(const struct sending *s, const char *code)
{
    return strcmp(ledger_answer_text(&s->servers, "code"), code) == 0;
}

static bool is_conflict(const struct sending *s)
{
    return has_code(s, "NONCE_TAKEN") || has_code(s, "NONCE_USED") || has_code(s, "EXPIRED");
}

/* Waiting does not help against the daily cost within a command's timeout. */
static bool may_pass(const struct sending *s)
{
    if (has_code(s, "POOL_FULL")) return !strstr(ledger_answer_text(&s->servers, "message"), "--daily-cost");
    return has_code(s, "AUTHOR_FULL");
}

/* ---- outcomes ---- */

static bool read_outcome(struct sending *s)
{
    const struct ledger_servers *servers = &s->servers;
    struct sent_outcome *out = &s->outcome;
    *out = (struct sent_outcome){
        .is_known = json_is_integer(json_object_get(servers->response.json.root, "rejected_events")),
        .is_repeated = json_is_true(json_object_get(servers->response.json.root, "repeated")),
        .sequence = ledger_answer_number(servers, "sequence"),
        .bundle = (uint32_t)ledger_answer_number(servers, "bundle"),
        .rejected_cnt = (uint32_t)ledger_answer_number(servers, "rejected_events"),
        .event = (uint32_t)ledger_answer_number(servers, "event")};
    (void)snprintf(out->code, sizeof out->code, "%s", ledger_answer_text(servers, "code"));
    (void)snprintf(out->message, sizeof out->message, "%s", ledger_answer_text(servers, "message"));
    const json_t *changes = json_object_get(servers->response.json.root, "changes");
    free(s->changes);
    s->changes = json_is_array(changes) ? json_dumps(changes, JSON_COMPACT | JSON_ENSURE_ASCII) : NULL;
    s->lacks_changes = json_is_true(json_object_get(servers->response.json.root, "changes_truncated"));
    return out->is_known;
}

void sending_poll_outcome(struct sending *s)
{
    struct ledger_servers *servers = &s->servers;
    for (; !ledger_ask(servers, "/transaction/", s->id, NULL); clock_sleep(LEDGER_POLL_MS)) {
        if (servers->response.status == HTTP_OK) (void)read_outcome(s);
        if (servers->response.status != HTTP_NOT_FOUND || clock_ticks() >= servers->end_ms) return;
        servers->chosen = NULL; /* it may have become stale */
    }
}

/* ---- one signed transaction ---- */

/* Only a line of the sequencer refuses.  A proxy may have passed the request on before it failed, or before
 * it asked the standby. */
static bool is_failure_of_path(const struct sending *s)
{
    const bool is_refusal = strcmp(ledger_answer_text(&s->servers, "state"), "refused") == 0;
    return s->servers.response.status != HTTP_OK ||
           (is_refusal &&
            (has_code(s, "NO_AUTHORITY") || has_code(s, "HALTED") || has_code(s, "UNAVAILABLE")));
}

static struct dsdn_view signed_bytes(const struct sending *s)
{
    return (struct dsdn_view){(const uint8_t *)s->bundle.bytes, s->bundle.len};
}

/* The first request does not wait, so that a conflict of nonces is seen at once. */
static int post(struct sending *s, struct ledger_server *to, struct dsdn_error *error)
{
    char path[PATH_CAP];
    const uint64_t now_ms = to->asked_ms = clock_ticks(), end_ms = s->servers.end_ms;
    s->in_doubt |= ledger_is_asking(&s->servers);
    const uint64_t left_s = s->in_doubt && end_ms > now_ms ? (end_ms - now_ms + 999) / 1000 : 0;
    (void)snprintf(path, sizeof path, "/transactions?timeout=%u",
                   left_s < WAIT_MAX_S ? (unsigned)left_s : WAIT_MAX_S);
    return ledger_start(
        &s->servers, to,
        &(struct ledger_call){path, signed_bytes(s), {"state", s->in_doubt}, LINES_SILENT_MS, NULL}, error);
}

static void prefer(struct sending *s, struct ledger_server *first, uint64_t at_ms)
{
    for (size_t i = 0; i < s->servers.cnt; i++) s->servers.list[i].again_ms = at_ms + LEDGER_PATIENCE_MS;
    first->again_ms = at_ms;
}

static bool is_accepted(const struct sending *s)
{
    for (size_t i = 0; i < s->servers.cnt; i++)
        if (s->servers.list[i].has_accepted) return true;
    return false;
}

static int fail_refused(const struct sending *s, struct dsdn_error *error)
{
    if (has_code(s, "REFERENCE_USED"))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this reference was used for other events, so these have had no effect");
    const int code = has_code(s, "POOL_FULL")     ? DSDN_E_INCOMPLETE
                     : has_code(s, "AUTHOR_FULL") ? DSDN_E_IO
                                                  : DSDN_E_AUTHORITY;
    return ledger_refused(&s->servers, code, error);
}

static enum verdict stays_open(struct sending *s)
{
    if (!s->in_doubt)
        for (size_t i = 0; i < s->servers.cnt; i++) s->servers.list[i].again_ms = 0;
    s->in_doubt = true;
    return OPEN;
}

static enum verdict judge_refusal(struct sending *s, struct ledger_server *from, const char *state)
{
    const bool is_never = strcmp(state, "never") == 0;
    const bool is_dead = is_never || strcmp(state, "unknown") == 0;
    const bool can_change = has_code(s, "EXPIRED") ? s->chooses_expiry : s->chooses_nonce;
    /* No server would take it. */
    if (has_code(s, "MALFORMED") || has_code(s, "REFERENCE_USED")) {
        s->in_doubt = s->earlier_in_doubt = false;
        return REFUSED;
    }
    if (is_never) s->in_doubt = false;
    if (is_dead || is_conflict(s)) {
        if (!can_change) return s->in_doubt ? OPEN : REFUSED;
        return is_never || s->draft.reference ? SPENT : stays_open(s);
    }
    if (!may_pass(s)) return is_accepted(s) ? OPEN : REFUSED;
    if (!s->in_doubt) prefer(s, from, from->again_ms);
    return OPEN;
}

/* *error becomes the reason, unless the outcome is known. */
static enum verdict judge(struct sending *s, struct ledger_server *from, int failed, struct dsdn_error *error)
{
    const char *state = ledger_answer_text(&s->servers, "state");
    from->again_ms = from->asked_ms + PAUSE_MS;
    from->has_accepted = false;
    if (failed || is_failure_of_path(s)) {
        if (!failed) (void)ledger_refused(&s->servers, DSDN_E_IO, error);
        return stays_open(s);
    }
    if (strcmp(state, "refused") == 0 || strcmp(state, "never") == 0 || strcmp(state, "unknown") == 0) {
        (void)fail_refused(s, error);
        return judge_refusal(s, from, state);
    }
    from->has_accepted = true;
    return read_outcome(s) ? ANSWERED : stays_open(s);
}

static int post_where_due(struct sending *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct ledger_server *to = s->servers.list; !rc && to < s->servers.list + s->servers.cnt; to++)
        if (!to->call && clock_ticks() >= to->again_ms) rc = post(s, to, error);
    return rc;
}

static bool is_awaiting_acceptor(const struct sending *s)
{
    for (size_t i = 0; i < s->servers.cnt; i++)
        if (s->servers.list[i].has_accepted && s->servers.list[i].call) return true;
    return false;
}

/* The standby may read the block first.  The caller's next read will go to the sequencer, which therefore
 * gets a moment to catch up. */
static void let_sequencer_answer(struct sending *s)
{
    const uint64_t end_ms = clock_ticks() + LEDGER_PATIENCE_MS;
    struct ledger_server *from;
    while (is_awaiting_acceptor(s) && clock_ticks() < end_ms)
        if (ledger_await(&s->servers, &from, NULL) && !from) return;
}

/* OPEN: the time is over.  Requests that are under way then get a moment to end. */
static enum verdict submit_signed(struct sending *s, struct dsdn_error *error)
{
    struct ledger_servers *servers = &s->servers;
    enum verdict verdict = OPEN;
    (void)dsdn_fail(error, DSDN_E_IO, "no server has answered");
    for (size_t i = 0; i < servers->cnt; i++) {
        servers->list[i].again_ms = 0;
        servers->list[i].has_accepted = false;
    }
    if (!s->in_doubt) prefer(s, servers->chosen ? servers->chosen : servers->list, clock_ticks());
    for (int rc = post_where_due(s, error); !rc && verdict == OPEN;) {
        struct ledger_server *from;
        const int failed = ledger_await(servers, &from, error);
        if (from) verdict = judge(s, from, failed, error);
        if (verdict != OPEN || (failed && !from)) break;
        if (clock_ticks() < servers->end_ms)
            rc = post_where_due(s, error);
        else if (!ledger_is_asking(servers) || clock_ticks() >= servers->end_ms + LEDGER_PATIENCE_MS)
            break;
    }
    if (verdict == ANSWERED) let_sequencer_answer(s);
    if (verdict == OPEN) s->in_doubt |= ledger_is_asking(servers);
    if (verdict == OPEN && is_accepted(s)) (void)dsdn_fail(error, DSDN_E_INCOMPLETE, "it is still pending");
    ledger_abandon(servers);
    return verdict;
}

/* ---- signing ---- */

/* Another process uses the key, so the sequencer is asked for a nonce that it gives to nobody else.  0: it
 * gives none. */
static uint64_t lease_nonce(struct sending *s)
{
    enum { WORKER_LEN = 16, SIGNED_LEN = WORKER_LEN + 8, VALID_MS = 60000, LONG_PATH_CAP = 128 };
    uint8_t proof[SIGNED_LEN + 64], digest[32];
    char author[65], path[LONG_PATH_CAP], header[32 + 2 * sizeof proof] = "Dsdn-Nonce-Proof: ";
    struct dsdn_sha256 sum;
    randombytes_buf(proof, WORKER_LEN);
    dsdn_store64(proof + WORKER_LEN, s->server_ms + (clock_ticks() - s->server_ticks) + VALID_MS);
    dsdn_tag_init(&sum, "dsdn/nonces/1");
    dsdn_sha256_update(&sum, s->draft.genesis, 32);
    dsdn_sha256_update(&sum, proof, SIGNED_LEN);
    dsdn_sha256_final(&sum, digest);
    dsdn_sign(&s->key, digest, proof + SIGNED_LEN);
    dsdn_hex_encode(proof, sizeof proof, header + strlen(header));
    dsdn_hex_encode(s->key.public_key, 32, author);
    (void)snprintf(path, sizeof path, "/nonce/%s?count=1&above=%llu", author,
                   (unsigned long long)s->draft.nonce);
    return ledger_ask_once(&s->servers, path, header, NULL) ? 0 : ledger_answer_number(&s->servers, "first");
}

/* Without a lease, a random gap grows with each conflict, so that it can pass a process that uses the key all
 * the time. */
static int choose_nonce(struct sending *s, uint32_t conflicts, struct dsdn_error *error)
{
    uint64_t highest;
    const int rc = sending_ask_nonce(s, &highest, error);
    if (rc) return rc;
    const uint64_t pending = ledger_answer_number(&s->servers, "pending");
    if (pending > highest) highest = pending;
    if (s->draft.nonce > highest) highest = s->draft.nonce;
    const uint64_t leased = conflicts ? lease_nonce(s) : 0;
    const uint32_t gap = randombytes_uniform(1u << (conflicts < GAP_BITS_MAX ? conflicts : GAP_BITS_MAX));
    s->draft.nonce = leased ? leased : highest + 1 + gap;
    return DSDN_OK;
}

static int sign_anew(struct sending *s, uint32_t conflicts, struct dsdn_error *error)
{
    assert(!s->in_doubt || s->draft.reference);
    s->earlier_in_doubt |= s->in_doubt;
    s->in_doubt = s->resubmits = false;
    int rc = s->chooses_nonce ? choose_nonce(s, conflicts, error) : DSDN_OK;
    if (rc) return rc;
    if (s->chooses_expiry) s->draft.valid_until = sending_choose_expiry(s);
    if (s->log_remembers) s->draft.reference = s->reference_hash;
    rc = sending_seal(s, error);
    if (rc || s->log_remembers || !s->reference.is_open) return rc;
    return ledger_reference_store(&s->reference, signed_bytes(s), error);
}

/* Signatures are deterministic, so the same events under the same key give the stored bytes. */
static int sign_as_before(struct sending *s, struct dsdn_error *error)
{
    const struct ledger_reference *r = &s->reference;
    if (r->earlier_len >= DSDN_BUNDLE_LEN) {
        if (s->chooses_nonce) s->draft.nonce = dsdn_load64(r->earlier + DSDN_BUNDLE_AT_NONCE);
        if (s->chooses_expiry) s->draft.valid_until = dsdn_load64(r->earlier + DSDN_BUNDLE_AT_VALID_UNTIL);
        /* Release 0.5.0 stored lists without the event Atomic. */
        const bool lacks_marker = dsdn_load16(r->earlier + DSDN_BUNDLE_AT_EVENT_COUNT) == s->own_event_cnt;
        if (lacks_marker && !s->request.atomic.on && s->draft.event_cnt > s->own_event_cnt)
            free(s->draft.events[--s->draft.event_cnt].payload);
    }
    const int rc = sending_seal(s, error);
    if (rc) return rc;
    if (s->bundle.len != r->earlier_len || memcmp(s->bundle.bytes, r->earlier, r->earlier_len) != 0)
        return dsdn_fail_at(
            error, DSDN_E_USAGE, r->path, DSDN_NO_OFFSET,
            "this reference was used for other events or with another key, so nothing was sent");
    s->in_doubt = s->resubmits = true;
    return DSDN_OK;
}

/* ---- who remembers the reference ---- */

/* Another home may have sent this reference, and nothing could tell. */
static int check_home(struct sending *s, struct dsdn_error *error)
{
    char folder[PATH_MAX];
    uint64_t highest;
    if (ledger_reference_has_folder(s->options) || !options_home(s->options, "sent", folder, sizeof folder))
        return DSDN_OK;
    const int rc = sending_ask_nonce(s, &highest, error);
    if (rc || (!highest && !ledger_answer_number(&s->servers, "pending"))) return rc;
    if (ledger_reference_has_folder(s->options)) return DSDN_OK; /* a command beside this one has signed */
    return dsdn_fail_at(
        error, DSDN_E_USAGE, folder, DSDN_NO_OFFSET,
        "nothing was sent: this ledger's log does not remember references yet, and this home has none, although the "
        "key has signed before. Use the home that sent them, or create this folder if there is none");
}

static int open_reference(struct sending *s, struct dsdn_error *error)
{
    const char *text = s->request.reference;
    int rc = ledger_ask(&s->servers, "/schema", "", error);
    if (rc) return rc;
    if (s->servers.response.status != HTTP_OK) return response_error(&s->servers.response, error);
    s->log_remembers = json_is_object(json_object_get(s->servers.response.json.root, "reference"));
    rc = s->log_remembers ? client_reference_hash(&s->key, s->draft.genesis, text, s->reference_hash, error)
                          : check_home(s, error);
    if (rc || (s->log_remembers && !ledger_reference_is_stored(s->options, s->draft.genesis, text)))
        return rc;
    return ledger_reference_open(&s->reference, s->options, s->draft.genesis, text, s->servers.end_ms, error);
}

/* ---- all attempts ---- */

/* Fails with the last attempt's reason. */
static int submit_until_answered(struct sending *s, struct dsdn_error *error)
{
    for (uint32_t conflicts = 1;; conflicts++) {
        const enum verdict verdict = submit_signed(s, error);
        if (verdict == ANSWERED) return DSDN_OK;
        if (verdict != SPENT || clock_ticks() >= s->servers.end_ms) return error->code;
        s->servers.chosen = NULL; /* the roles may have changed meanwhile */
        const int rc = sign_anew(s, conflicts, error);
        if (rc) return rc;
    }
}

/* The user did not give a reference, but now needs one. */
static void store_under_id(struct sending *s)
{
    const bool is_stored =
        !ledger_reference_open(&s->reference, s->options, s->draft.genesis, s->id, clock_ticks(), NULL) &&
        !ledger_reference_store(&s->reference, signed_bytes(s), NULL);
    if (!is_stored) ledger_reference_close(&s->reference);
}

int sending_submit(struct sending *s, struct dsdn_error *error)
{
    const char *reference = s->request.reference;
    int rc = reference ? open_reference(s, error) : DSDN_OK;
    if (!rc) rc = s->reference.earlier ? sign_as_before(s, error) : sign_anew(s, 0, error);
    if (rc) return rc;
    rc = submit_until_answered(s, error);
    if (!rc || !(s->in_doubt || s->earlier_in_doubt)) return rc;
    (void)snprintf(s->doubt, sizeof s->doubt, "%.*s", (int)sizeof s->doubt - 1, error->message);
    if (!reference && !s->request.author) store_under_id(s);
    return DSDN_OK;
}
