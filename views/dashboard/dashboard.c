#include "views/dashboard/dashboard.h"

#include "log/text/paths.h"
#include "net/server/events.h"
#include "views/explorer/http.h"

#include <arpa/inet.h>
#include <stdlib.h>

enum { WAITING_MAX = 64, ANSWER_MAX = 8 << 20 };

/* The build embeds the files beside this one. */
#define SCRIPTS(X) X(script) X(routes) X(timeline) X(parts) X(widgets) X(events) X(behind) X(charts) X(overview) X(log) X(chain) \
    X(storage) X(nodes) X(computing) X(market) X(economy) X(receipts) X(accounts) X(validators) X(governance)
/* Released paths, and the scripts that took over their contents. */
#define MOVED_SCRIPTS(X) X(explorer, routes) X(files, storage) X(money, economy) X(sequencer, validators)
#define DECLARE(name) extern const char dashboard_##name##_js[];
SCRIPTS(DECLARE)
extern const char dashboard_html[], dashboard_css[];

struct dashboard {
    struct dashboard_options options;
    struct dsdn_buffer network;
    struct reader reader;
    uv_async_t wake;
    uv_timer_t follow; /* runs from the first request on */
    struct dsdn_feed feed;
    uint64_t told; /* batches that clients know of */
    uint64_t told_soft;
    uint32_t waiting;
    uint32_t handles; /* that are not closed yet */
};

/* ---- who may ask ---- */

/* A page of somebody else may have had its name lead to this machine since (DNS rebinding).  It cannot do so
 * with an address, or with `localhost`. */
static bool honest_host(const char *host)
{
    char name[256];
    uint8_t address[16];
    if (!host) return true; /* HTTP/1.0: no browser */
    size_t len = *host == '[' ? strcspn(host, "]") : strcspn(host, ":");
    if (*host == '[') host++, len--;
    if (len >= sizeof name) return false;
    memcpy(name, host, len);
    name[len] = 0;
    return inet_pton(AF_INET, name, address) == 1 || inet_pton(AF_INET6, name, address) == 1 ||
           strcasecmp(name, "localhost") == 0;
}

/* ---- the page ---- */

static void answer_file(struct dsdn_request *r, const char *type, const char *text)
{
    dsdn_answer_header(
        r, "Content-Security-Policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    dsdn_answer_header(r, "Referrer-Policy", "no-referrer");
    dsdn_answer_header(r, "Cache-Control", "no-cache");
    dsdn_answer(r, 200, type, text, strlen(text));
}

/* ---- questions ---- */

static void put_known(struct dsdn_text *t, const char *key, uint64_t number)
{
    dsdn_text_key(t, key);
    if (number == DASHBOARD_UNKNOWN)
        dsdn_text_null(t);
    else
        dsdn_text_u64(t, number);
}

/* Opens an object with what is known beside the log. */
static void open_live(struct dashboard *d, bool nodes, struct dsdn_text *t)
{
    struct dashboard_live live = {DASHBOARD_UNKNOWN, DASHBOARD_UNKNOWN, DASHBOARD_UNKNOWN, DASHBOARD_UNKNOWN,
                                  NULL, DASHBOARD_UNKNOWN, DASHBOARD_UNKNOWN};
    live.settled = d->reader.settled;
    if (d->options.live) d->options.live(d->options.self, &live);
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "network");
    dsdn_text_bytes(t, d->network.bytes, d->network.len);
    dsdn_text_key(t, "live");
    dsdn_text_open(t, '{');
    put_known(t, "settled", live.settled);
    put_known(t, "height", live.height);
    put_known(t, "head", live.head);
    put_known(t, "head_age_ms", live.head_age_ms);
    put_known(t, "soft", live.soft);
    put_known(t, "soft_transactions", live.soft_transactions);
    dsdn_text_key(t, "trouble");
    if (live.trouble)
        dsdn_text_string(t, WITHOUT_PATHS(live.trouble));
    else
        dsdn_text_null(t);
    dsdn_text_key(t, "nodes");
    if (d->options.nodes && nodes)
        d->options.nodes(d->options.self, t);
    else
        dsdn_text_null(t);
    if (d->options.margins && nodes) {
        dsdn_text_key(t, "margins");
        d->options.margins(d->options.self, t);
    }
    dsdn_text_close(t, '}');
}

static void put_given(struct dsdn_text *t, const char *key, struct dsdn_view json)
{
    dsdn_text_format(t, ",\"%s\":%.*s", key, json.len ? (int)json.len : 4, json.len ? (const char *)json.bytes : "null");
}

static void answer_status(struct dashboard *d, struct dsdn_request *r, bool nodes)
{
    struct dsdn_text t;
    open_live(d, nodes, &t);
    put_given(&t, "audit", d->options.audit);
    put_given(&t, "outages", d->options.outages);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void add_live(struct dashboard *d, struct question *q)
{
    struct dsdn_text t;
    open_live(d, q->kind == QUESTION_STATE, &t);
    dsdn_text_put(&t, ",\"state\":", 9);
    dsdn_text_put(&t, q->text.bytes, q->text.len);
    dsdn_text_close(&t, '}');
    dsdn_text_free(&q->text);
    q->text = t;
}

static void finish(struct dashboard *d, struct question *q)
{
    struct dsdn_request *r = q->asker;
    if (r) {
        r->gone = NULL;
        r->has_position = true;
        r->position = q->position;
        dsdn_answer_header(r, "Cache-Control", "no-store");
        dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
        if (q->error.code && q->kind == QUESTION_EXPLORER) {
            explorer_refuse(r, &q->error);
        } else if (q->error.code) {
            unsigned status = q->error.code == DSDN_E_USAGE ? 400 : 503;
            dsdn_answer_error(r, status, dsdn_error_name(q->error.code), q->error.message);
        } else {
            if (q->kind == QUESTION_STATE || q->kind == QUESTION_MONEY || q->kind == QUESTION_COMPUTING ||
                q->kind == QUESTION_TABLES || q->kind == QUESTION_ROWS)
                add_live(d, q);
            dsdn_text_line(&q->text);
            dsdn_answer_text(r, 200, "application/json", &q->text);
        }
    }
    dsdn_text_free(&q->text);
    free(q);
    d->waiting--;
}

static void on_wake(uv_async_t *wake)
{
    struct dashboard *d = wake->data;
    char line[64];
    struct question *next;
    for (struct question *q = reader_poll(&d->reader); q; q = next) {
        next = q->next;
        finish(d, q);
    }
    uint64_t read = d->reader.next;
    if (read == d->told) return;
    d->told = read;
    int len = snprintf(line, sizeof line, "{\"next\":%llu}", (unsigned long long)read);
    dsdn_feed_tell(&d->feed, "batch", line, (size_t)len);
}

static void on_follow(uv_timer_t *timer)
{
    struct dashboard *d = timer->data;
    struct dashboard_live live = {.soft = 0};
    char line[64];
    reader_follow(&d->reader);
    if (d->options.live) d->options.live(d->options.self, &live);
    if (live.soft == d->told_soft) return;
    d->told_soft = live.soft;
    int len = snprintf(line, sizeof line, "{\"soft\":%llu}", (unsigned long long)live.soft);
    dsdn_feed_tell(&d->feed, "soft", line, (size_t)len);
}

/* On the job's thread. */
static void on_job_ended(void *self)
{
    struct dashboard *d = self;
    uv_async_send(&d->wake);
}

static void on_gone(struct dsdn_request *r)
{
    struct question *q = r->state;
    q->asker = NULL;
}

static bool copy_text(char *out, size_t cap, const char *text)
{
    return !text || (size_t)snprintf(out, cap, "%s", text) < cap;
}

/* at=SEQUENCE, key=ID, where=EXPRESSION or find=TEXT, table=NAME and after=KEY are all optional. */
static bool read_question(struct dsdn_request *r, struct question *q)
{
    const char *at = dsdn_request_query(r, "at"), *key = dsdn_request_query(r, "key"),
               *where = dsdn_request_query(r, "where"), *after = dsdn_request_query(r, "after");
    char *end = NULL;
    if (!where) where = dsdn_request_query(r, "find");
    q->at = at ? strtoull(at, &end, 10) : UINT64_MAX;
    if (at && (*at < '0' || *at > '9' || *end)) return false;
    q->has_key = key != NULL;
    if (key && (strlen(key) != 64 || !dsdn_hex_decode(key, 32, q->key))) return false;
    q->has_after = after != NULL;
    return copy_text(q->where, sizeof q->where, where) && copy_text(q->after, sizeof q->after, after) &&
           copy_text(q->table, sizeof q->table, dsdn_request_query(r, "table"));
}

/* query: for QUESTION_EXPLORER, otherwise NULL. */
static void ask(struct dashboard *d, struct dsdn_request *r, enum question_kind kind, const struct explorer_query *query)
{
    struct question *q = d->waiting < WAITING_MAX ? calloc(1, sizeof *q) : NULL;
    if (!q) {
        dsdn_answer_error(r, 503, "BUSY", "too many requests are waiting");
        return;
    }
    *q = (struct question){.kind = kind, .at = UINT64_MAX, .error = DSDN_ERROR_INIT, .asker = r};
    dsdn_text_init(&q->text, ANSWER_MAX, 0);
    if (query) q->explorer = *query;
    if (!query && !read_question(r, q)) {
        free(q);
        dsdn_answer_error(r, 400, "USAGE", "at must be a batch number, key 64 hex digits, and where an expression");
        return;
    }
    r->state = q;
    r->gone = on_gone;
    d->waiting++;
    if (reader_ask(&d->reader, q, &q->error))
        finish(d, q);
    else if (!uv_is_active((uv_handle_t *)&d->follow))
        uv_timer_start(&d->follow, on_follow, READER_FOLLOW_MS, READER_FOLLOW_MS);
}

/* ---- routes ---- */

static bool answer_view(struct dsdn_request *r, const char *part)
{
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++) {
        size_t len = entry->view ? strlen(entry->view->name) : 0;
        if (!len || strncmp(part, entry->view->name, len) != 0 || strcmp(part + len, ".js") != 0) continue;
        answer_file(r, "text/javascript; charset=utf-8", entry->view->script);
        return true;
    }
    return false;
}

static bool answer_part(struct dashboard *d, struct dsdn_request *r, const char *part)
{
#define SCRIPT_AT(path, name) {#path ".js", "text/javascript; charset=utf-8", dashboard_##name##_js, 0},
#define SCRIPT(name)          SCRIPT_AT(name, name)
    static const struct {
        const char *part, *type, *text; /* text NULL: a question */
        enum question_kind kind;
    } parts[] = {{"style.css", "text/css; charset=utf-8", dashboard_css, 0},
                 SCRIPTS(SCRIPT)
                 MOVED_SCRIPTS(SCRIPT_AT)
                 {"catalogue", NULL, NULL, QUESTION_CATALOGUE},
                 {"tables", NULL, NULL, QUESTION_TABLES},
                 {"rows", NULL, NULL, QUESTION_ROWS},
                 {"state", NULL, NULL, QUESTION_STATE},
                 {"course", NULL, NULL, QUESTION_COURSE},
                 {"events", NULL, NULL, QUESTION_EVENTS},
                 {"money", NULL, NULL, QUESTION_MONEY},
                 {"receipts", NULL, NULL, QUESTION_RECEIPTS},
                 {"payments", NULL, NULL, QUESTION_PAYMENTS},
                 {"computing", NULL, NULL, QUESTION_COMPUTING},
                 {"works", NULL, NULL, QUESTION_WORKS}};
#undef SCRIPT
#undef SCRIPT_AT
    size_t i = 0, cnt = sizeof parts / sizeof *parts;
    while (i < cnt && strcmp(parts[i].part, part) != 0) i++;
    if (i == cnt) return answer_view(r, part);
    if (parts[i].text)
        answer_file(r, parts[i].type, parts[i].text);
    else
        ask(d, r, parts[i].kind, NULL);
    return true;
}

void dashboard_explore(struct dashboard *d, struct dsdn_request *r, const struct explorer_query *query)
{
    ask(d, r, QUESTION_EXPLORER, query);
}

static void answer_explorer(struct dashboard *d, struct dsdn_request *r)
{
    struct explorer_query query;
    if (explorer_read_request(r, &query)) dashboard_explore(d, r, &query);
}

void dashboard_answer(struct dashboard *d, struct dsdn_request *r)
{
    const char *part = r->route->params[0].name ? r->values[0].text : "";
    if (!honest_host(dsdn_request_header(r, "Host")))
        dsdn_answer_error(r, 403, "HOST", "open this page by IP address or as localhost");
    else if (strcmp(r->route->path, DASHBOARD_EXPLORER_PATH) == 0)
        answer_explorer(d, r);
    else if (!*part)
        answer_file(r, "text/html; charset=utf-8", dashboard_html);
    else if (strcmp(part, "live") == 0)
        dsdn_feed_join(&d->feed, r);
    else if (strcmp(part, "status") == 0 || strcmp(part, "health") == 0)
        answer_status(d, r, strcmp(part, "health") == 0);
    else if (!answer_part(d, r, part))
        dsdn_answer_error(r, 404, "NOT_FOUND", "the dashboard has no such resource");
}

int dashboard_open(const struct dashboard_options *options, struct dashboard **dashboard,
                   struct dsdn_error *error)
{
    struct dashboard *d = *dashboard = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the dashboard");
    int rc = dsdn_buffer_add(&d->network, options->network.bytes, options->network.len, error);
    if (rc) {
        *dashboard = NULL;
        free(d);
        return rc;
    }
    d->options = *options;
    d->wake.data = d->follow.data = d;
    d->handles = 2;
    uv_timer_init(options->loop, &d->follow);
    uv_async_init(options->loop, &d->wake, on_wake);
    reader_init(&d->reader, &options->log, on_job_ended, d);
    return options->log.check ? reader_start(&d->reader, error) : DSDN_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct dashboard *d = handle->data;
    d->handles--;
}

void dashboard_close(struct dashboard *d)
{
    struct question *left, *next;
    if (!d) return;
    reader_close(&d->reader, &left);
    for (; left; left = next) {
        next = left->next;
        dsdn_text_free(&left->text);
        free(left);
    }
    uv_close((uv_handle_t *)&d->wake, on_closed);
    uv_close((uv_handle_t *)&d->follow, on_closed);
    while (d->handles) uv_run(d->options.loop, UV_RUN_NOWAIT);
    dsdn_buffer_free(&d->network);
    free(d);
}
