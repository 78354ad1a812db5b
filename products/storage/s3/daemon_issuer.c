#include "products/storage/s3/daemon_issuer.h"

#include "net/clock.h"
#include "net/http.h"

#include <stdio.h>

enum {
    URL_CAP = 2048,
    TIMEOUT_MS = 10000,
    STEP_MS = 100,
    PAUSE_MS = 10000, /* between fetches, whatever tokens arrive */
    RETRY_MS = 60000,
    REFRESH_MS = 15 * 60000,
    KEEP_MS = 24 * 3600000,
};
#define DISCOVERY "/.well-known/openid-configuration"

static bool is_https(const char *url)
{
    return !strncmp(url, "https://", 8);
}

int issuer_check_url(const char *url, struct dsdn_error *error)
{
    if (strlen(url) < URL_CAP - sizeof DISCOVERY && (is_https(url) || !strncmp(url, "http://", 7)) && !strpbrk(url, "?#") &&
        !dsdn_http_check(url, NULL) && !dsdn_http_exposed(url))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--oidc must be the issuer's https:// URL, or an http:// URL on loopback, not \"%.100s\"", url);
}

/* ---- on a worker ---- */

typedef int body_reader(struct issuer *i, struct dsdn_view body, char url[URL_CAP]);

static int read_discovery(struct issuer *i, struct dsdn_view body, char url[URL_CAP])
{
    struct dsdn_json_document d;
    if (dsdn_json_load(&d, body.bytes, body.len, NULL)) return dsdn_fail(&i->why, DSDN_E_MALFORMED, "%.200s is not JSON", url);
    const char *name = json_string_value(json_object_get(d.root, "issuer")), *keys = json_string_value(json_object_get(d.root, "jwks_uri"));
    int rc = DSDN_OK;
    if (!name || strcmp(name, i->url) != 0)
        rc = dsdn_fail(&i->why, DSDN_E_MALFORMED, "the issuer calls itself \"%.150s\", and --oidc must be exactly that", name ? name : "");
    else if (!keys || strlen(keys) >= URL_CAP || dsdn_http_check(keys, NULL) || (is_https(i->url) ? !is_https(keys) : dsdn_http_exposed(keys)))
        rc = dsdn_fail(&i->why, DSDN_E_MALFORMED, "the issuer's jwks_uri is missing, or is not an https:// URL");
    else
        (void)snprintf(url, URL_CAP, "%s", keys);
    dsdn_json_unload(&d);
    return rc;
}

static int read_keys(struct issuer *i, struct dsdn_view body, char url[URL_CAP])
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = jwt_keys_parse(body, &i->fresh, &why);
    return rc ? dsdn_fail(&i->why, rc, "%.150s: %.200s", url, why.message) : DSDN_OK;
}

static int get(struct issuer *i, struct dsdn_http *http, char url[URL_CAP], body_reader *read_body)
{
    const struct dsdn_http_request request = {.url = url, .get = true, .answer_max = JWT_DOCUMENT_MAX, .timeout_ms = TIMEOUT_MS};
    struct dsdn_http_answer answer;
    struct dsdn_http_call *call;
    int rc = dsdn_http_start(http, &request, &call, &i->why);
    if (rc) return rc;
    while (!rc && !dsdn_http_done(call, &answer))
        rc = atomic_load(&i->cancelled) ? DSDN_E_INTERRUPTED : dsdn_http_run(http, STEP_MS, &i->why);
    if (!rc && answer.end != DSDN_HTTP_ANSWERED)
        rc = dsdn_fail(&i->why, DSDN_E_IO, "%.150s: %s%s", url, dsdn_http_end_text(answer.end), dsdn_http_tls_advice(&answer));
    if (!rc && answer.status != 200) rc = dsdn_fail(&i->why, DSDN_E_IO, "%.200s answered with status %ld", url, answer.status);
    if (!rc) rc = read_body(i, answer.body, url);
    dsdn_http_end_call(http, call);
    return rc;
}

static void run(struct work_item *job)
{
    struct issuer *i = (struct issuer *)job;
    struct dsdn_http *http;
    char url[URL_CAP];
    size_t len = strlen(i->url);
    (void)snprintf(url, sizeof url, "%.*s" DISCOVERY, (int)(len - (i->url[len - 1] == '/')), i->url);
    if (dsdn_http_new(1, &http, &i->why)) return;
    if (!get(i, http, url, read_discovery)) (void)get(i, http, url, read_keys);
    dsdn_http_free(http);
}

/* ---- on the loop ---- */

static void done(struct work_item *job)
{
    struct issuer *i = (struct issuer *)job;
    i->fetching = false;
    i->tried_ms = clock_ticks();
    if (i->fresh) {
        jwt_keys_free(i->keys);
        i->keys = i->fresh;
        i->keys_ms = i->tried_ms;
        i->fresh = NULL;
        dsdn_trouble_off(i->lines, &i->trouble, "oidc");
    } else if (!atomic_load(&i->cancelled)) {
        dsdn_trouble_on(i->lines, &i->trouble, "oidc", i->why.message, "check --oidc; keys that were fetched before stay in use for a day");
    }
    i->fetched(i->self);
}

static bool fetch_after(struct issuer *i, uint64_t pause_ms)
{
    if (i->fetching) return true;
    if (i->tried_ms && clock_ticks() - i->tried_ms < pause_ms) return false;
    i->fetching = true;
    i->job = (struct work_item){.run = run, .done = done};
    workers_add(i->jobs, WORK_USER, &i->job);
    return true;
}

void issuer_tick(struct issuer *i)
{
    if (i->keys && clock_ticks() - i->keys_ms >= KEEP_MS) issuer_close(i);
    (void)fetch_after(i, i->trouble.on ? RETRY_MS : REFRESH_MS);
}

bool issuer_refresh(struct issuer *i)
{
    return fetch_after(i, PAUSE_MS);
}

void issuer_cancel(struct issuer *i)
{
    atomic_store(&i->cancelled, true);
}

void issuer_close(struct issuer *i)
{
    jwt_keys_free(i->keys);
    i->keys = NULL;
}
