#include "products/network/validator/prices.h"

#include "net/http.h"
#include "views/amounts.h"

#include <stdio.h>

enum { WAIT_MS = 200, COST_MIN = 5000, COST_MAX = 20000, SHOWN_CAP = 120 };
static const char blanks[] = " \t\r\n";
static const char fixed_prefix[] = "fixed:";

/* ---- options ---- */

/* Unlike other URLs of the programs, that of a source can have a query. */
static bool is_http_url(const char *url)
{
    char bare[DSDN_QUOTE_URL_CAP];
    (void)snprintf(bare, sizeof bare, "%.*s", (int)strcspn(url, "?"), url);
    return !dsdn_http_check(bare, NULL);
}

/* The number is read as a response would be, so the same prices are valid. */
static int read_fixed(struct prices *p, uint32_t i, const char *text, size_t len, struct dsdn_error *error)
{
    struct dsdn_quote_source *source = &p->sources[i];
    struct dsdn_quote quote;
    char json[DSDN_QUOTE_URL_CAP + sizeof "[\"\"]"];
    *source = (struct dsdn_quote_source){.price = "0"};
    (void)snprintf(source->url, sizeof source->url, "%.*s", (int)len, text);
    (void)snprintf(json, sizeof json, "[\"%s\"]", source->url + strlen(fixed_prefix));
    if (dsdn_quote_read(source, (struct dsdn_view){(const uint8_t *)json, strlen(json)}, clock_time(), &quote, NULL))
        return dsdn_fail(error, DSDN_E_USAGE, "--price-source %u: expected a price in USD, such as fixed:0.05", i + 1);
    p->fixed[i] = quote.price;
    return DSDN_OK;
}

static int add_source(struct prices *p, const char *text, size_t len, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (p->cnt == DSDN_QUOTE_SOURCES) return dsdn_fail(error, DSDN_E_USAGE, "--price-source: at most %d sources are allowed", DSDN_QUOTE_SOURCES);
    if (strncmp(text, fixed_prefix, strlen(fixed_prefix)) == 0) return read_fixed(p, p->cnt++, text, len, error);
    struct dsdn_quote_source *source = &p->sources[p->cnt++];
    if (dsdn_quote_source_parse(text, len, source, &why))
        return dsdn_fail(error, DSDN_E_USAGE, "--price-source %u: %s", p->cnt, why.message);
    if (!is_http_url(source->url))
        return dsdn_fail(error, DSDN_E_USAGE, "--price-source %u: the URL must be http:// or https:// with a host, and without a user or password",
                         p->cnt);
    for (const struct dsdn_quote_source *other = p->sources; other < source; other++)
        if (strcmp(other->url, source->url) == 0 && strcmp(other->price, source->price) == 0)
            return dsdn_fail(error, DSDN_E_USAGE, "--price-source %u repeats source %u", p->cnt, (unsigned)(other - p->sources) + 1);
    return DSDN_OK;
}

static int check_cost(const char *option, uint32_t bps, struct dsdn_error *error)
{
    if (!bps || (bps >= COST_MIN && bps <= COST_MAX)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s must be from %d to %d, where 10000 is the base cost, or 0 for none", option, COST_MIN, COST_MAX);
}

int prices_open(struct prices *p, const struct validator_options *o, struct host *host, struct dsdn_error *error)
{
    int rc = check_cost("--cost-electricity", o->electricity, error);
    if (!rc) rc = check_cost("--cost-storage", o->storage, error);
    if (!rc) rc = check_cost("--cost-bandwidth", o->bandwidth, error);
    for (uint32_t i = 0; i < o->price_source_cnt; i++)
        for (const char *at = o->price_sources[i]; !rc && *(at += strspn(at, blanks)); at += strcspn(at, blanks))
            rc = add_source(p, at, strcspn(at, blanks), error);
    p->host = host;
    if (rc || !host || !p->cnt) return rc;
    for (uint32_t i = 0; i < p->cnt; i++)
        if (!p->fixed[i] && dsdn_http_exposed(p->sources[i].url))
            dsdn_line(&host->lines, DSDN_WARN, "price", "source %u does not use https, so its price can be changed on the way", i + 1);
    return host->jobs ? DSDN_OK : host_open_jobs(host, 2, error);
}

/* ---- a round ---- */

static int read_answer(const struct dsdn_quote_source *source, const struct dsdn_http_answer *a, struct dsdn_quote *quote,
                       struct dsdn_error *error)
{
    if (a->end != DSDN_HTTP_ANSWERED) return dsdn_fail(error, DSDN_E_IO, "%s%s", dsdn_http_end_text(a->end), dsdn_http_tls_advice(a));
    if (a->status == 200) return dsdn_quote_read(source, a->body, clock_time(), quote, error);
    return dsdn_fail(error, DSDN_E_IO, "HTTP status %ld%s", a->status, a->status / 100 == 3 ? "; redirects are not followed" : "");
}

static void note_problem(struct prices *p, uint32_t i, const struct dsdn_error *why)
{
    char shown[SHOWN_CAP];
    dsdn_http_shown(p->sources[i].url, shown, sizeof shown);
    (void)snprintf(p->next.problems[i], PRICES_PROBLEM_CAP, "source %u (%s): %.230s", i + 1, shown, why->message);
}

/* Fills p->next.  It blocks for p->timeout_ms, and for longer if the resolver does. */
static void ask_all(struct prices *p)
{
    struct dsdn_http *http = NULL;
    struct dsdn_http_call *calls[DSDN_QUOTE_SOURCES] = {NULL};
    struct dsdn_http_answer answer;
    struct dsdn_error stopped = DSDN_ERROR_INIT;
    memset(&p->next, 0, sizeof p->next);
    int rc = dsdn_http_new(0, &http, &stopped);
    for (uint32_t i = 0; i < p->cnt && !rc; i++) {
        struct dsdn_http_request r = {.url = p->sources[i].url, .answer_max = DSDN_QUOTE_RESPONSE_MAX, .timeout_ms = p->timeout_ms, .get = true};
        if (!p->fixed[i] && (rc = dsdn_http_start(http, &r, &calls[i], &stopped))) calls[i] = NULL;
    }
    for (uint32_t i = 0; i < p->cnt; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (p->fixed[i]) {
            p->next.quotes[i] = (struct dsdn_quote){p->fixed[i], clock_time()};
            continue;
        }
        while (!rc && !dsdn_http_done(calls[i], &answer))
            rc = p->cancelled ? dsdn_fail(&stopped, DSDN_E_IO, "cancelled") : dsdn_http_run(http, WAIT_MS, &stopped);
        if (rc || read_answer(&p->sources[i], &answer, &p->next.quotes[i], &why)) note_problem(p, i, rc ? &stopped : &why);
        if (calls[i]) dsdn_http_end_call(http, calls[i]);
    }
    if (http) dsdn_http_free(http);
}

static void run_job(struct work_item *job)
{
    ask_all((struct prices *)job);
}

static void end_job(struct work_item *job)
{
    struct prices *p = (struct prices *)job;
    p->asking = false;
    if (p->cancelled) return;
    p->latest = p->next;
    for (uint32_t i = 0; i < p->cnt; i++) {
        if (*p->latest.problems[i])
            dsdn_trouble_on(&p->host->lines, &p->troubles[i], "price", p->latest.problems[i], "check it with `dsdn-validator price`");
        else
            dsdn_trouble_off(&p->host->lines, &p->troubles[i], "price");
    }
}

void prices_ask(struct prices *p, uint64_t max_age_ms, uint32_t timeout_ms, uint64_t now_ms)
{
    if (!p->cnt || p->asking || (p->rounds && now_ms - p->begun_ms < max_age_ms)) return;
    p->job = (struct work_item){.run = run_job, .done = end_job};
    p->timeout_ms = timeout_ms;
    p->asking = true;
    p->rounds++;
    p->begun_ms = now_ms;
    workers_add(p->host->jobs, WORK_USER, &p->job);
}

void prices_write_metrics(const struct prices *p, struct dsdn_text *t)
{
    if (p->cnt)
        dsdn_text_format(t, "# TYPE dsdn_price_source_failing gauge\n"
                            "# HELP dsdn_price_source_failing 1 if the source gave no price when it was last asked\n");
    for (uint32_t i = 0; i < p->cnt; i++)
        dsdn_text_format(t, "dsdn_price_source_failing{source=\"%u\"} %d\n", i + 1, *p->latest.problems[i] != 0);
}

/* ---- dsdn-validator price ---- */

static void write_price(struct dsdn_text *t, uint64_t price)
{
    char usd[AMOUNT_TEXT_LEN];
    dsdn_text_key(t, "usd");
    if (price)
        dsdn_text_string(t, decimal_text(price, 9, 2, usd));
    else
        dsdn_text_null(t);
}

static void write_round(const struct prices *p, const struct validator_options *o, struct dsdn_text *t)
{
    char shown[SHOWN_CAP];
    uint16_t used;
    dsdn_text_open(t, '{');
    write_price(t, dsdn_quote_median(p->next.quotes, p->cnt, clock_time(), &used));
    dsdn_text_member_u64(t, "electricity", o->electricity);
    dsdn_text_member_u64(t, "storage", o->storage);
    dsdn_text_member_u64(t, "bandwidth", o->bandwidth);
    dsdn_text_key(t, "sources");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->cnt; i++) {
        dsdn_http_shown(p->sources[i].url, shown, sizeof shown);
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "url", p->fixed[i] ? p->sources[i].url : shown);
        write_price(t, p->next.quotes[i].price);
        if (*p->next.problems[i]) dsdn_text_member_string(t, "error", p->next.problems[i]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

int validator_price(const struct validator_options *options, FILE *out, struct dsdn_error *error)
{
    struct prices p = {.timeout_ms = PRICES_TIMEOUT_MS};
    struct dsdn_text t;
    int rc = prices_open(&p, options, NULL, error);
    if (rc) return rc;
    if (!p.cnt) return dsdn_fail(error, DSDN_E_USAGE, "--price-source is missing; without one a validator reports no price");
    ask_all(&p);
    dsdn_text_init(&t, 1 << 20, 2);
    write_round(&p, options, &t);
    rc = dsdn_text_status(&t, error);
    if (!rc) (void)fwrite(t.bytes, 1, t.len, out);
    dsdn_text_free(&t);
    for (uint32_t i = 0; i < p.cnt && !rc; i++)
        if (*p.next.problems[i]) rc = dsdn_fail(error, DSDN_E_IO, "%s", p.next.problems[i]);
    return rc;
}
