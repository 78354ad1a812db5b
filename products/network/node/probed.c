#include "products/network/node/probed.h"

#include "log/json_value.h"

#include <stdio.h>

enum { SOON_MS = 3000, POLL_MS = 15000, TIMEOUT_MS = 10000, RESPONSE_MAX = 4096 };

/* False if this is not a health report. */
static bool read_report(struct probed *r, struct dsdn_view body)
{
    struct dsdn_json_document document;
    if (dsdn_json_load(&document, body.bytes, body.len, NULL)) return false;
    const json_t *reachable = json_object_get(document.root, "reachable");
    const char *reason = json_string_value(json_object_get(document.root, "reason"));
    bool report = reachable != NULL;
    if (json_is_boolean(reachable)) r->verdict = json_is_true(reachable) ? PROBED_YES : PROBED_NO;
    snprintf(r->reason, sizeof r->reason, "%s", reason ? reason : "");
    for (char *c = r->reason; *c; c++)
        if (*c < ' ' || *c > '~') *c = '?';
    dsdn_json_unload(&document);
    return report;
}

void probed_step(struct probed *r, struct coordinators *c, const uint8_t node[32], uint64_t now_ms)
{
    struct dsdn_http_answer a;
    if (r->call && dsdn_http_done(r->call, &a)) {
        r->verdict = PROBED_UNKNOWN;
        bool report = a.end == DSDN_HTTP_ANSWERED && a.status == 200 && read_report(r, a.body);
        r->skipped += r->verdict == PROBED_UNKNOWN;
        r->due_ms = now_ms + (report && r->verdict != PROBED_YES ? SOON_MS : POLL_MS);
        probed_close(r, c);
    }
    if (r->call || !c->cnt || now_ms < r->due_ms) return;
    char url[COORDINATOR_URL_CAP + 96];
    char id[65];
    dsdn_hex_encode(node, 32, id);
    snprintf(url, sizeof url, "%s/node/%s/health", c->urls[(c->preferred + r->skipped) % c->cnt], id);
    struct dsdn_http_request request = {.url = url, .get = true, .answer_max = RESPONSE_MAX, .timeout_ms = TIMEOUT_MS};
    if (dsdn_http_start(c->http, &request, &r->call, NULL)) r->due_ms = now_ms + POLL_MS;
}

void probed_close(struct probed *r, struct coordinators *c)
{
    if (r->call) dsdn_http_end_call(c->http, r->call);
    r->call = NULL;
}
