/* payjoin_send.c: the sender's side of PayJoin. */
#include "products/phantom/apps/wallet/wallet.h"

#define PROPOSAL_TIMEOUT_S 60u

/* BIP-78 allows a query, which dsdn_http_check does not.  A fragment would swallow the appended `v=1`. */
static bool is_endpoint(const char *url)
{
    char without_query[PHANTOM_REQUEST_MAX];
    for (const char *p = url; *p; p++)
        if (*p <= ' ' || *p > '~' || *p == '#') return false;
    snprintf(without_query, sizeof without_query, "%.*s", (int)strcspn(url, "?"), url);
    return !dsdn_http_check(without_query, NULL);
}

int wallet_check_endpoint(const char *url, struct dsdn_error *error)
{
    if (!is_endpoint(url))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "invalid PayJoin endpoint: use the form https://shop.example/payjoin, in ASCII and "
                         "without a space, user, password or fragment");
    if (!dsdn_http_exposed(url)) return 0;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "a PayJoin endpoint on another machine must use https://, or the payment could be redirected "
                     "(`pay --no-payjoin` ignores the endpoint)");
}

/* The receiver's own words are never shown: they could pose as instructions from the wallet. */
static int refusal(const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    static const char *const known[] = {"unavailable", "not-enough-money", "version-unsupported", "original-psbt-rejected"};
    const char *reason = "no reason given";
    struct dsdn_json_document document;
    if (answer->body.len && !dsdn_json_load(&document, answer->body.bytes, answer->body.len, NULL)) {
        const char *code = json_string_value(json_object_get(document.root, "errorCode"));
        for (size_t i = 0; code && i < sizeof known / sizeof *known; i++)
            if (strcmp(code, known[i]) == 0) reason = known[i];
        dsdn_json_unload(&document);
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "the receiver responded with status %ld: %s", answer->status, reason);
}

static int read_proposal(const struct dsdn_http_answer *answer, struct phantom_draft *proposal, struct dsdn_error *error)
{
    if (answer->end != DSDN_HTTP_ANSWERED) return dsdn_fail(error, DSDN_E_AGAIN, "%s", dsdn_http_end_text(answer->end));
    if (answer->status != 200) return refusal(answer, error);
    if (answer->body.len && !phantom_draft_read(proposal, answer->body.bytes, answer->body.len, NULL)) return 0;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the receiver's response is not a valid draft");
}

/* Sends the original in *draft, and replaces it with the proposal. */
static int exchange(struct wallet *w, struct phantom_draft *draft, const char *endpoint, struct dsdn_error *error)
{
    char url[PHANTOM_REQUEST_MAX];
    struct dsdn_text body;
    struct dsdn_http_answer answer;
    struct dsdn_http_call *call = NULL;
    snprintf(url, sizeof url, "%s%cv=1", endpoint, strchr(endpoint, '?') ? '&' : '?');
    phantom_payjoin_strip(draft);
    dsdn_text_init(&body, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(draft, &body);
    struct dsdn_http_request request = {
        .url = url, .body = {(const uint8_t *)body.bytes, body.len}, .answer_max = PHANTOM_DRAFT_MAX, .once = true,
        .timeout_ms = 1000 * (w->o->timeout_s < PROPOSAL_TIMEOUT_S ? w->o->timeout_s : PROPOSAL_TIMEOUT_S)};
    int rc = dsdn_text_status(&body, error);
    if (!rc) rc = dsdn_http_start(w->node.http, &request, &call, error);
    while (!rc && !dsdn_http_done(call, &answer)) rc = dsdn_http_run(w->node.http, WALLET_POLL_MS, error);
    if (!rc) rc = read_proposal(&answer, draft, error);
    if (call) dsdn_http_end_call(w->node.http, call);
    dsdn_text_free(&body);
    return rc;
}

int wallet_payjoin(struct wallet *w, struct phantom_draft *draft, const char *endpoint, bool *joined,
                   struct dsdn_error *error)
{
    struct phantom_draft proposal = *draft;
    struct dsdn_error cause;
    int rc = wallet_record(w, draft, error); /* from now on the receiver can submit it */
    if (rc) return rc;
    rc = exchange(w, &proposal, endpoint, &cause);
    if (!rc) rc = phantom_payjoin_accept(&proposal, draft, &w->book, w->rates, &cause);
    if (!rc) rc = wallet_sign(w, &proposal, &cause);
    if (!rc) {
        rc = wallet_submit(w, &proposal, &cause);
        if (rc == DSDN_E_AGAIN) return dsdn_fail(error, rc, "%s", cause.message);
    }
    if (rc) {
        keyring_notice("PayJoin failed (", cause.message, "). Sending the original payment.");
        return wallet_submit_recorded(w, draft, error);
    }
    *draft = proposal;
    *joined = true;
    return 0;
}
