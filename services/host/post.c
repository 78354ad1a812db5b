#include "services/host/post.h"

#include "log/batch.h"
#include "net/backoff.h"
#include "net/clock.h"
#include "services/host/follower.h"
#include "sinks/publish/direct_blob.h"
#include "statemachine/direct.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CALL_MS = 15000,
    AGAIN_MS = 1000, /* after a call that nobody answered; it doubles whenever all coordinators have failed */
    AGAIN_MAX_MS = 8000,
    AWAY_MS = 60000, /* the coordinator may be so long away before bundles take the other way */
    LEFT_OUT_MS = 300000, /* the same for one that accepts a bundle that is not urgent, and does not include it */
    STUCK_MS = 30000, /* a few blocks of the primary */
    BLOCKED_MS = 10000, /* a coordinator that restarts does not make its nodes unready */
    RUN_MS = 100     /* of a command that waits */
};

static int new_submitter(struct post *p, struct dsdn_submitter **out, struct dsdn_error *error)
{
    return dsdn_submitter_new(p->options.da, &(struct dsdn_submitter_options){.window = 0}, out, error);
}

int post_open(struct post *p, const struct post_options *options, struct dsdn_error *error)
{
    *p = (struct post){.options = *options, .away.passing_ms = 3000};
    if (options->coordinator || options->peers) {
        int rc = coordinators_open(&p->coordinators, options->coordinator, error);
        if (rc) return rc;
        p->coordinators.peers = options->peers;
        if (options->coordinator && options->data) coordinators_discover(&p->coordinators, options->data, options->genesis);
    }
    return new_submitter(p, &p->submitter, error);
}

int post_open_beside(struct post *p, struct post *first, struct dsdn_error *error)
{
    struct post_options options = first->options;
    options.coordinator = NULL;
    options.peers = NULL;
    options.shared = &first->coordinators;
    return post_open(p, &options, error);
}

void post_close(struct post *p)
{
    submission_end(&p->submission);
    coordinators_close(&p->coordinators);
    dsdn_submitter_free(p->submitter);
    budget_free(&p->budget);
    free(p->bundle);
    *p = (struct post){.bundle = NULL};
}

void post_limit(struct post *p, const struct follower *follower, uint64_t daily)
{
    p->follower = follower;
    p->budget.daily = p->budget.share = daily;
}

/* A bundle is posted again only after a failure that cost nothing, so it is counted once. */
static bool charge(struct post *p, uint64_t now_ms)
{
    const uint8_t *at = p->bundle;
    struct dsdn_bundle bundle;
    if (!p->follower || p->charged) return true;
    if (dsdn_bundle_next(p->bundle, &at, at + p->len, &bundle, NULL)) return false;
    struct expense expense = expense_of(follower_state(p->follower), &bundle);
    return p->charged = budget_spend(&p->budget, &expense, now_ms);
}

/* The same bundle, as a blob of its author (log/batch.h). */
static void say_direct(struct post *p, uint64_t now_ms)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!p->forced_ms) p->forced_ms = now_ms;
    if (p->landed) return; /* once is enough, and costs a fee */
    if (p->options.read_only) {
        dsdn_trouble_on(p->options.lines, &p->primary, "posting", "there is no Celestia node to post a transaction through", "set --da");
        return;
    }
    if (!dsdn_submitter_free_to_post(p->submitter) || !charge(p, now_ms)) return;
    if (dsdn_direct_blob(&blob, p->options.genesis, (struct dsdn_view){p->bundle, p->len}, &why) ||
        dsdn_submitter_post(p->submitter, &(struct dsdn_view){blob.bytes, blob.len}, 1, &why)) {
        dsdn_trouble_on(p->options.lines, &p->primary, "posting", why.message, NULL);
    } else {
        p->direct++;
    }
    dsdn_buffer_free(&blob);
}

static struct coordinators *coordinators_of(struct post *p)
{
    return p->options.shared ? p->options.shared : &p->coordinators;
}

static void call(struct post *p)
{
    p->again_ms = 0;
    (void)submission_start(&p->submission, coordinators_of(p), (struct dsdn_view){p->bundle, p->len}, NULL);
}

static bool is_current(const struct post *p, struct dsdn_view bundle)
{
    return p->bundle && p->len == bundle.len && memcmp(p->bundle, bundle.bytes, bundle.len) == 0;
}

bool post_cut_off(struct post *p, uint64_t now_ms)
{
    return !coordinators_have_route(coordinators_of(p)) || (p->away_ms && now_ms - p->away_ms > AWAY_MS);
}

/* False: no memory. */
static bool take(struct post *p, struct dsdn_view bundle, uint64_t now_ms)
{
    if (is_current(p, bundle)) return true;
    uint8_t *copy = malloc(bundle.len);
    if (!copy) return false;
    memcpy(copy, bundle.bytes, bundle.len);
    submission_end(&p->submission); /* the one before is in the log, or too old for it */
    free(p->bundle);
    p->bundle = copy;
    p->len = bundle.len;
    p->first_ms = now_ms;
    p->forced_ms = 0;
    p->charged = p->landed = false;
    return true;
}

void post_force(struct post *p, struct dsdn_view bundle, uint64_t now_ms)
{
    if (take(p, bundle, now_ms)) say_direct(p, now_ms);
}

void post_send(struct post *p, struct dsdn_view bundle, bool forced, uint64_t now_ms)
{
    if (!take(p, bundle, now_ms)) return;
    /* Also while a call is out: to a coordinator that is cut off one nearly always is. */
    if (forced) say_direct(p, now_ms);
    if (coordinators_have_route(coordinators_of(p)) && !submission_is_open(&p->submission)) call(p);
}

void post_say(struct post *p, struct dsdn_view bundle, bool urgent, uint64_t now_ms)
{
    bool left_out = is_current(p, bundle) && now_ms - p->first_ms > (urgent ? AWAY_MS : LEFT_OUT_MS);
    post_send(p, bundle, left_out || post_cut_off(p, now_ms), now_ms);
}

bool post_stuck(const struct post *p, uint64_t now_ms)
{
    return p->forced_ms && !p->landed && now_ms - p->forced_ms > STUCK_MS;
}

bool post_is_in(const struct dsdn_da_height *height, const uint8_t genesis[32], struct dsdn_view bundle)
{
    struct dsdn_bundle decoded;
    for (uint32_t i = 0; i < height->blob_cnt; i++) {
        const struct dsdn_da_blob *b = &height->blobs[i];
        if (!b->bytes || b->len != DSDN_DIRECT_PREFIX + bundle.len) continue;
        /* The first byte of a bundle is its kind, which is not signed. */
        if (memcmp(b->bytes + DSDN_DIRECT_PREFIX + 1, bundle.bytes + 1, bundle.len - 1) == 0 &&
            !dsdn_direct_decode(b->bytes, b->len, genesis, &decoded, NULL))
            return true;
    }
    return false;
}

/* After a switch to a checkpoint the heights that would decide an open submission never come. */
void post_saw(struct post *p, const struct dsdn_da_height *height)
{
    struct dsdn_submitter *fresh;
    if (p->seen_height && height->height > p->seen_height + 1 && !new_submitter(p, &fresh, NULL)) {
        dsdn_submitter_free(p->submitter);
        p->submitter = fresh;
    }
    if (height->height > p->seen_height) p->seen_height = height->height;
    if (p->bundle) p->landed |= post_is_in(height, p->options.genesis, (struct dsdn_view){p->bundle, p->len});
    dsdn_submitter_saw(p->submitter, height);
}

static const char *advice_while_away(struct post *p)
{
    if (p->options.read_only) return "check `dsdn peers list`; without --da only a validator can post transactions to Celestia instead";
    return coordinators_of(p)->cnt ? "check --coordinator; after a minute transactions are posted directly to Celestia, which needs a write token "
                                     "and costs a fee"
                                   : "check `dsdn peers list`; after a minute transactions are posted directly to Celestia, which needs a write "
                                     "token and costs a fee";
}

static void take_result(struct post *p, enum submission_result result, uint64_t now_ms)
{
    char text[sizeof p->submission.error.message + 64];
    bool away = result == SUBMISSION_UNAVAILABLE || result == SUBMISSION_FOREIGN;
    submission_end(&p->submission);
    uint32_t routes = coordinators_of(p)->cnt ? coordinators_of(p)->cnt : 1;
    if (away) p->again_ms = now_ms + backoff_after(1 + p->failures / routes, AGAIN_MS, AGAIN_MAX_MS);
    p->failures = away ? p->failures + 1 : 0;
    if (!away || !p->away_ms) p->away_ms = away ? now_ms : 0;
    if (result == SUBMISSION_ACCEPTED || result == SUBMISSION_DUPLICATE) {
        p->posted += result == SUBMISSION_ACCEPTED;
        dsdn_trouble_off(p->options.lines, &p->away, "coordinator");
        return;
    }
    snprintf(text, sizeof text, "%s%s", away ? "no coordinator accepts transactions: " : "", p->submission.error.message);
    dsdn_trouble_on(p->options.lines, &p->away, "coordinator", text, away ? advice_while_away(p) : NULL);
}

const struct dsdn_trouble *post_blocked(const struct post *p, uint64_t now_ms)
{
    if (!coordinators_have_route(&p->coordinators)) return p->primary.on ? &p->primary : NULL;
    if (!p->away_ms || now_ms - p->away_ms < BLOCKED_MS) return NULL;
    bool direct_works = now_ms - p->away_ms > AWAY_MS && (p->landed || (p->direct && !p->primary.on));
    return direct_works ? NULL : &p->away;
}

void post_step(struct post *p, uint64_t head, uint64_t now_ms)
{
    if (p->again_ms && now_ms >= p->again_ms) call(p);
    if (p->coordinators.cnt) (void)coordinators_turn(&p->coordinators, 0, now_ms, NULL);
    enum submission_result result = submission_is_open(&p->submission) ? submission_poll(&p->submission) : SUBMISSION_PENDING;
    if (result != SUBMISSION_PENDING) take_result(p, result, now_ms);
    if (p->options.read_only) {
        if (!p->forced_ms || p->landed) dsdn_trouble_off(p->options.lines, &p->primary, "posting");
        return;
    }
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_submitter_trouble *t = dsdn_submitter_trouble(p->submitter);
    if (dsdn_submitter_run(p->submitter, head, 0, &why))
        dsdn_trouble_on(p->options.lines, &p->primary, "posting", why.message, NULL);
    else if (!t->cnt)
        dsdn_trouble_off(p->options.lines, &p->primary, "posting");
    else if (t->cnt != p->primary.times)
        dsdn_trouble_on(p->options.lines, &p->primary, "posting", t->error.message, t->meaning.advice);
}

/* ---- commands ---- */

int post_ask(const char *url, char **text, struct dsdn_error *error)
{
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer a;
    struct dsdn_http_request r = {
        .url = url, .body = {(const uint8_t *)"", 0}, .answer_max = 16 << 20, .timeout_ms = CALL_MS};
    char without_query[COORDINATOR_URL_CAP];
    *text = NULL;
    (void)snprintf(without_query, sizeof without_query, "%.*s", (int)strcspn(url, "?"), url);
    int rc = dsdn_http_check(without_query, error);
    if (!rc) rc = dsdn_http_new(1, &http, error);
    if (rc) return rc;
    rc = dsdn_http_start(http, &r, &call, error);
    if (!rc) {
        while (!rc && !dsdn_http_done(call, &a)) rc = dsdn_http_run(http, RUN_MS, error);
        if (!rc && a.end != DSDN_HTTP_ANSWERED)
            rc = dsdn_fail(error, DSDN_E_IO, "%s: %s%s", url, dsdn_http_end_text(a.end), dsdn_http_tls_advice(&a));
        if (!rc && !(*text = malloc(a.body.len + 1))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
        if (!rc) {
            if (a.body.len) memcpy(*text, a.body.bytes, a.body.len);
            (*text)[a.body.len] = 0;
            if (a.status >= 300)
                rc = dsdn_fail(error, DSDN_E_IO, "%s: HTTP %ld %.200s", url, a.status, *text);
        }
        dsdn_http_end_call(http, call);
    }
    dsdn_http_free(http);
    return rc;
}

int post_bundle(const char *coordinator, struct dsdn_view bundle, struct dsdn_error *error)
{
    struct coordinators coordinators;
    struct submission s = {.call = NULL};
    int rc = coordinators_open(&coordinators, coordinator, error);
    uint64_t end_ms = clock_ticks() + CALL_MS;
    while (!rc) {
        rc = submission_start(&s, &coordinators, bundle, error);
        while (!rc && submission_poll(&s) == SUBMISSION_PENDING) rc = coordinators_turn(&coordinators, RUN_MS, clock_ticks(), error);
        if (rc || s.answer.status != 503 || clock_ticks() >= end_ms) break;
        submission_end(&s);
        clock_sleep(RUN_MS);
    }
    if (!rc && s.result != SUBMISSION_ACCEPTED) rc = dsdn_fail(error, DSDN_E_IO, "%s", s.error.message);
    submission_end(&s);
    coordinators_close(&coordinators);
    return rc;
}
