#include "apps/node/post.h"

#include "log/batch.h"
#include "log/hash.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CALL_MS = 15000,
    AGAIN_MS = 1000, /* after a call that nobody answered */
    AWAY_MS = 60000, /* the coordinator may be so long away before bundles take the other way */
    RUN_MS = 100     /* of a command that waits */
};

int post_open(struct post *p, const struct post_options *options, struct dsdn_error *error)
{
    *p = (struct post){.options = *options, .away.passing_ms = 3000};
    if (options->coordinator) {
        int rc = dsdn_http_check(options->coordinator, error);
        if (!rc) rc = dsdn_http_new(1, &p->http, error);
        if (rc) return rc;
        size_t len = strlen(options->coordinator);
        while (len && options->coordinator[len - 1] == '/') len--;
        if (snprintf(p->url, sizeof p->url, "%.*s/bundles", (int)len, options->coordinator) >=
            (int)sizeof p->url)
            return dsdn_fail(error, DSDN_E_USAGE, "the URL of --coordinator is too long");
    }
    struct dsdn_submitter_options submitter = {
        .endpoint = {.url = options->da, .token_file = options->token_file}};
    memcpy(submitter.ns, options->ns, DSDN_NAMESPACE_LEN);
    return dsdn_submitter_new(&submitter, &p->submitter, error);
}

void post_close(struct post *p)
{
    if (p->call) dsdn_http_end_call(p->http, p->call);
    if (p->http) dsdn_http_free(p->http);
    dsdn_submitter_free(p->submitter);
    free(p->bundle);
    *p = (struct post){.http = NULL};
}

/* The same bundle, as a blob of its author (log/batch.h). */
static void say_direct(struct post *p)
{
    static const char magic[4] = {'D', 'S', 'D', 'D'};
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t hash[32];
    size_t len = sizeof magic + 32 + p->len;
    dsdn_sha256(p->bundle, p->len, hash);
    bool there = dsdn_submitter_state(p->submitter)->phase == DSDN_SUBMIT_DONE;
    if (there && dsdn_equal32(hash, p->newest)) return; /* once is enough, and costs a fee */
    uint8_t *blob = dsdn_submitter_free_to_post(p->submitter) ? malloc(len) : NULL;
    if (!blob) return;
    memcpy(blob, magic, sizeof magic);
    memcpy(blob + 4, p->options.genesis, 32);
    memcpy(blob + 36, p->bundle, p->len);
    blob[36] = DSDN_BUNDLE_DIRECT;
    struct dsdn_view view = {blob, len};
    if (dsdn_submitter_post(p->submitter, &view, 1, &why)) {
        dsdn_trouble_on(p->options.lines, &p->primary, "posting", why.message, NULL);
    } else {
        p->direct++;
        memcpy(p->newest, hash, 32);
    }
    free(blob);
}

static void call(struct post *p)
{
    struct dsdn_http_request r = {
        .url = p->url, .body = {p->bundle, p->len}, .answer_max = 1 << 20, .timeout_ms = CALL_MS};
    p->again_ms = 0;
    if (dsdn_http_start(p->http, &r, &p->call, NULL)) p->call = NULL;
}

void post_say(struct post *p, struct dsdn_view bundle, bool urgent, uint64_t now_ms)
{
    if (!p->bundle || p->len != bundle.len || memcmp(p->bundle, bundle.bytes, bundle.len) != 0) {
        uint8_t *copy = malloc(bundle.len);
        if (!copy) return;
        memcpy(copy, bundle.bytes, bundle.len);
        dsdn_http_end_call(p->http, p->call); /* the one before is in the log, or too old for it */
        p->call = NULL;
        free(p->bundle);
        p->bundle = copy;
        p->len = bundle.len;
        p->first_ms = now_ms;
    }
    bool away = p->away_ms && now_ms - p->away_ms > AWAY_MS, left_out = urgent && now_ms - p->first_ms > AWAY_MS;
    /* Also while a call is out: to a coordinator that is cut off one nearly always is. */
    if (!p->http || away || left_out) say_direct(p);
    if (p->http && !p->call) call(p);
}

void post_saw(struct post *p, const struct dsdn_da_height *height)
{
    dsdn_submitter_saw(p->submitter, height);
}

/* 202 and 409: it is there, or something else with its nonce; the state will tell. */
static void judge(struct post *p, const struct dsdn_http_answer *a, uint64_t now_ms)
{
    char text[300];
    bool answered = a->end == DSDN_HTTP_ANSWERED;
    if (answered && a->status < 500)
        p->away_ms = 0;
    else {
        p->again_ms = now_ms + AGAIN_MS;
        if (!p->away_ms) p->away_ms = now_ms;
    }
    if (answered && (a->status == 202 || a->status == 409)) {
        p->posted += a->status == 202;
        dsdn_trouble_off(p->options.lines, &p->away, "coordinator");
        return;
    }
    if (answered)
        snprintf(text, sizeof text, "the coordinator refuses a bundle: HTTP %ld %.*s", a->status,
                 a->body.len < 200 ? (int)a->body.len : 200, (const char *)a->body.bytes);
    else
        snprintf(text, sizeof text, "the coordinator does not take bundles: %s", dsdn_http_end_text(a->end));
    for (char *c = text; *c; c++)
        if (*c == '\n') *c = ' ';
    dsdn_trouble_on(p->options.lines, &p->away, "coordinator", text,
                    answered ? NULL : "after a minute bundles are posted to the primary, for a fee");
}

void post_step(struct post *p, uint64_t head, uint64_t now_ms)
{
    struct dsdn_http_answer a;
    if (p->again_ms && now_ms >= p->again_ms) call(p);
    if (p->call) {
        (void)dsdn_http_run(p->http, 0, NULL);
        if (dsdn_http_done(p->call, &a)) {
            judge(p, &a, now_ms);
            dsdn_http_end_call(p->http, p->call);
            p->call = NULL;
        }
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

static int ask(const char *url, struct dsdn_view body, char **text, struct dsdn_error *error)
{
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer a;
    struct dsdn_http_request r = {.url = url, .body = body, .answer_max = 16 << 20, .timeout_ms = CALL_MS};
    *text = NULL;
    int rc = dsdn_http_check(url, error);
    if (!rc) rc = dsdn_http_new(1, &http, error);
    if (rc) return rc;
    rc = dsdn_http_start(http, &r, &call, error);
    if (!rc) {
        while (!rc && !dsdn_http_done(call, &a)) rc = dsdn_http_run(http, RUN_MS, error);
        if (!rc && a.end != DSDN_HTTP_ANSWERED)
            rc = dsdn_fail(error, DSDN_E_IO, "%s: %s", url, dsdn_http_end_text(a.end));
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
    char url[600], *text;
    size_t len = strlen(coordinator);
    while (len && coordinator[len - 1] == '/') len--;
    if (snprintf(url, sizeof url, "%.*s/bundles", (int)len, coordinator) >= (int)sizeof url)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL of --coordinator is too long");
    int rc = ask(url, bundle, &text, error);
    free(text);
    return rc;
}

int post_ask(const char *url, char **text, struct dsdn_error *error)
{
    return ask(url, (struct dsdn_view){(const uint8_t *)"", 0}, text, error);
}
