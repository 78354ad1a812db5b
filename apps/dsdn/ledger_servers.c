#include "apps/dsdn/ledger_servers.h"

#include "net/clock.h"

#include <stdio.h>

enum { SILENT_MS = 5000, ROUTE_CAP = 128, FIRST_PATIENCE_MS = 2000, PATIENCE_MAX_MS = 60000 };

/* ---- responses ---- */

uint64_t ledger_answer_number(const struct ledger_servers *s, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(s->response.json.root, name));
}

const char *ledger_answer_text(const struct ledger_servers *s, const char *name)
{
    const char *text = json_string_value(json_object_get(s->response.json.root, name));
    return text ? text : "";
}

int ledger_refused(const struct ledger_servers *s, int code, struct dsdn_error *error)
{
    const char *name = ledger_answer_text(s, "code");
    return dsdn_fail(error, code, "the sequencer refused the transaction: %.40s: %.250s%s", name,
                     ledger_answer_text(s, "message"),
                     strcmp(name, "TYPE_DISABLED") == 0 ? "; the sequencer needs the new module and --upgrade"
                                                        : "");
}

/* ---- requests ---- */

void ledger_use_next(struct ledger_servers *s)
{
    const char *url = *s->rest ? s->rest : s->urls;
    const size_t len = strcspn(url, ", ");
    (void)snprintf(s->url, sizeof s->url, "%.*s", (int)len, url);
    s->rest = url + len + strspn(url + len, ", ");
}

void ledger_servers_begin(struct ledger_servers *s, const char *urls, uint64_t timeout_s)
{
    *s = (struct ledger_servers){.urls = urls,
                                 .rest = urls,
                                 .end_ms = clock_ticks() + 1000 * timeout_s,
                                 .silent_end_ms = clock_ticks() + SILENT_MS,
                                 .patience_ms = FIRST_PATIENCE_MS};
    ledger_use_next(s);
}

static int request(struct ledger_servers *s, const char *path, uint32_t patience_ms, struct dsdn_error *error)
{
    response_free(&s->response);
    const int rc = request_within(s->url, path, patience_ms, &s->response, error);
    if (rc != DSDN_E_IO) s->silent_end_ms = s->end_ms;
    return rc;
}

int ledger_post(struct ledger_servers *s, const char *path, const struct dsdn_text *body,
                const struct wanted_line *wanted, struct dsdn_error *error)
{
    response_free(&s->response);
    return request_line(s->url, path, body, wanted, &s->response, error);
}

/* IO: another server is better.  A stale one without an alternative is used, since it publishes what it has
 * accepted when it recovers. */
static int check_server(struct ledger_servers *s, struct dsdn_error *error)
{
    uint8_t genesis[32];
    if (!strchr(s->urls, ',')) return DSDN_OK;
    const uint64_t begun_ms = clock_ticks();
    if (request(s, "/ledger", s->patience_ms, error)) {
        if (clock_ticks() - begun_ms >= s->patience_ms)
            s->silent_end_ms = s->end_ms; /* it may only be slow */
        return DSDN_E_IO;
    }
    if (!dsdn_json_hex(json_object_get(s->response.json.root, "genesis"), genesis, sizeof genesis))
        return DSDN_OK;
    if (dsdn_zero32(s->genesis)) memcpy(s->genesis, genesis, sizeof genesis);
    if (!dsdn_equal32(s->genesis, genesis))
        return dsdn_fail(error, DSDN_E_IO, "%.200s has another ledger", s->url);
    if (!s->has_tried_all && strcmp(ledger_answer_text(s, "no_preconfirmations"), "NOT_SEQUENCER") == 0)
        return dsdn_fail(error, DSDN_E_IO, "%.200s is not the sequencer", s->url);
    const char *stale = ledger_answer_text(s, "stale");
    return *stale ? dsdn_fail(error, DSDN_E_IO, "%.200s does not have the newest state: %.40s", s->url, stale)
                  : DSDN_OK;
}

int ledger_ask(struct ledger_servers *s, const char *route, const char *name, struct dsdn_error *error)
{
    char path[ROUTE_CAP];
    (void)snprintf(path, sizeof path, "%s%s", route, name);
    for (;; clock_sleep(LEDGER_POLL_MS)) {
        int rc = check_server(s, error);
        if (!rc) rc = request(s, path, PATIENCE_MAX_MS, error);
        const bool is_busy = s->response.status == HTTP_TOO_MANY;
        const bool failed = !is_busy && (rc == DSDN_E_IO || s->response.status >= HTTP_SERVER_ERROR);
        if (!failed && !is_busy) return s->patience_ms = FIRST_PATIENCE_MS, rc;
        const bool all_are_silent = clock_ticks() >= s->silent_end_ms && !*s->rest;
        if (clock_ticks() >= s->end_ms || all_are_silent)
            return rc ? rc : response_error(&s->response, error);
        if (!failed) continue;
        if (!*s->rest && s->has_tried_all && s->patience_ms < PATIENCE_MAX_MS) s->patience_ms *= 2;
        s->has_tried_all |= !*s->rest;
        ledger_use_next(s);
    }
}
