/* ledger_submit.c: submits a transaction to a ledger's pool until it has an answer.
 *
 * The events count once, because of one rule: a transaction is in doubt once its bytes have left, unless the
 * sequencer answers that very request with a refusal.  It is then signed again only after a server has said
 * "never". */
#include "apps/dsdn/ledger_sending.h"

#include "net/clock.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { LINES_SILENT_MS = 12000 }; /* the response begins at once, and has a line every 5 seconds */
enum { WAIT_MAX_S = 10, PAUSE_MS = 250, GAP_BITS_MAX = 12, PATH_CAP = 64 };

/* What one attempt has shown. */
enum attempt {
    SERVER_FAILED, /* or it cannot tell: another one may */
    PENDING,
    ANSWERED, /* the outcome is known */
    REFUSED,
    NEVER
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
        .sequence = ledger_answer_number(servers, "sequence"),
        .bundle = (uint32_t)ledger_answer_number(servers, "bundle"),
        .rejected_cnt = (uint32_t)ledger_answer_number(servers, "rejected_events"),
        .event = (uint32_t)ledger_answer_number(servers, "event")};
    (void)snprintf(out->code, sizeof out->code, "%s", ledger_answer_text(servers, "code"));
    (void)snprintf(out->message, sizeof out->message, "%s", ledger_answer_text(servers, "message"));
    return out->is_known;
}

void sending_poll_outcome(struct sending *s)
{
    struct ledger_servers *servers = &s->servers;
    for (; !ledger_ask(servers, "/transaction/", s->id, NULL); clock_sleep(LEDGER_POLL_MS)) {
        if (servers->response.status == HTTP_OK) (void)read_outcome(s);
        if (servers->response.status != HTTP_NOT_FOUND || clock_ticks() >= servers->end_ms) return;
    }
}

/* ---- one attempt ---- */

/* Only a line of the sequencer refuses.  A proxy may have passed the request on before it failed, or before
 * it asked the standby. */
static bool is_failure_of_path(const struct sending *s)
{
    const bool is_refusal = strcmp(ledger_answer_text(&s->servers, "state"), "refused") == 0;
    return s->servers.response.status != HTTP_OK ||
           (is_refusal &&
            (has_code(s, "NO_AUTHORITY") || has_code(s, "HALTED") || has_code(s, "UNAVAILABLE")));
}

/* The first attempt does not wait, so that a conflict of nonces is seen at once. */
static enum attempt post_transaction(struct sending *s, struct dsdn_error *error)
{
    char path[PATH_CAP];
    const uint64_t now_ms = clock_ticks(), end_ms = s->servers.end_ms;
    const uint64_t left_s = s->in_doubt && end_ms > now_ms ? (end_ms - now_ms + 999) / 1000 : 0;
    (void)snprintf(path, sizeof path, "/transactions?timeout=%u",
                   left_s < WAIT_MAX_S ? (unsigned)left_s : WAIT_MAX_S);
    const struct wanted_line wanted = {.member = "state", .last = s->in_doubt, .silent_ms = LINES_SILENT_MS};
    if (ledger_post(&s->servers, path, &s->bundle, &wanted, error) || is_failure_of_path(s)) {
        s->in_doubt = true;
        return SERVER_FAILED;
    }
    const char *state = ledger_answer_text(&s->servers, "state");
    if (strcmp(state, "refused") == 0) return REFUSED;
    if (strcmp(state, "never") == 0) return NEVER;
    if (strcmp(state, "unknown") == 0) return s->in_doubt ? SERVER_FAILED : REFUSED;
    s->in_doubt = true;
    return read_outcome(s) ? ANSWERED : PENDING;
}

/* ---- signing ---- */

static struct dsdn_view signed_bytes(const struct sending *s)
{
    return (struct dsdn_view){(const uint8_t *)s->bundle.bytes, s->bundle.len};
}

/* The random gap grows with each conflict, so that it can pass a process that uses the key all the time. */
static int sign_anew(struct sending *s, uint32_t conflicts, struct dsdn_error *error)
{
    assert(!s->in_doubt);
    uint64_t logged = 0;
    int rc = s->chooses_nonce ? sending_ask_nonce(s, &logged, error) : DSDN_OK;
    if (rc) return rc;
    if (s->chooses_nonce) {
        const uint64_t pending = ledger_answer_number(&s->servers, "pending");
        const uint32_t gap = randombytes_uniform(1u << (conflicts < GAP_BITS_MAX ? conflicts : GAP_BITS_MAX));
        if (pending > logged) logged = pending;
        s->draft.nonce = 1 + (logged > s->draft.nonce ? logged : s->draft.nonce) + gap;
    }
    if (s->chooses_expiry) s->draft.valid_until = sending_choose_expiry(s);
    rc = sending_seal(s, error);
    return rc || !s->reference.is_open ? rc : ledger_reference_store(&s->reference, signed_bytes(s), error);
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
    (void)fputs("note: this reference was sent before, so its events count only once\n", stderr);
    s->in_doubt = true;
    return DSDN_OK;
}

/* ---- all attempts ---- */

static int fail_refused(const struct sending *s, struct dsdn_error *error)
{
    const int code = has_code(s, "POOL_FULL")     ? DSDN_E_INCOMPLETE
                     : has_code(s, "AUTHOR_FULL") ? DSDN_E_IO
                                                  : DSDN_E_AUTHORITY;
    return ledger_refused(&s->servers, code, error);
}

/* Fails with the last attempt's reason. */
static int attempt_until_answered(struct sending *s, struct dsdn_error *error)
{
    struct ledger_servers *servers = &s->servers;
    for (uint32_t conflicts = 0;;) {
        const uint64_t begun_ms = clock_ticks();
        const bool was_in_doubt = s->in_doubt;
        const enum attempt attempt = post_transaction(s, error);
        if (attempt == ANSWERED) return DSDN_OK;
        if (attempt == NEVER) s->in_doubt = false;

        const bool is_late = clock_ticks() >= servers->end_ms;
        const bool was_refused = attempt == NEVER || attempt == REFUSED;
        const bool is_spent =
            was_refused && !s->in_doubt && (is_conflict(s) || has_code(s, "INDEX_INCOMPLETE"));
        const bool can_change = has_code(s, "EXPIRED") ? s->chooses_expiry : s->chooses_nonce;
        if (was_refused && (is_late || !(is_spent ? can_change : may_pass(s)))) return fail_refused(s, error);
        if (is_late && attempt == PENDING) return dsdn_fail(error, DSDN_E_INCOMPLETE, "it is still pending");
        if (is_late)
            return servers->response.json.root ? ledger_refused(servers, DSDN_E_IO, error) : DSDN_E_IO;

        /* A server that would not wait has a trouble of its own. */
        const bool is_hasty = attempt == PENDING && was_in_doubt && clock_ticks() - begun_ms < PAUSE_MS;
        if (is_hasty || (attempt != PENDING && !is_spent)) clock_sleep(PAUSE_MS);
        if (is_hasty || attempt == SERVER_FAILED) ledger_use_next(servers);
        const bool checks_server = attempt == SERVER_FAILED || (attempt == PENDING && was_in_doubt);
        int rc = checks_server ? ledger_ask(servers, "/ledger", "", error) : DSDN_OK;
        if (!rc && is_spent) rc = sign_anew(s, conflicts++, error);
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
    int rc = reference ? ledger_reference_open(&s->reference, s->options, s->draft.genesis, reference,
                                               s->servers.end_ms, error)
                       : DSDN_OK;
    if (!rc) rc = s->reference.earlier ? sign_as_before(s, error) : sign_anew(s, 0, error);
    if (rc) return rc;
    rc = attempt_until_answered(s, error);
    const bool is_malformed =
        s->servers.response.status == HTTP_OK && has_code(s, "MALFORMED"); /* no server would take it */
    if (!rc || !s->in_doubt || is_malformed) return rc;
    (void)snprintf(s->doubt, sizeof s->doubt, "%.*s", (int)sizeof s->doubt - 1, error->message);
    if (!reference) store_under_id(s);
    return DSDN_OK;
}
