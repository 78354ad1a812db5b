#include "adapters/celestia/endpoint.h"

#include "adapters/celestia/endpoint_env.h"
#include "adapters/primary.h"
#include "net/http.h"

#include <stdio.h>
#include <strings.h>

static const struct {
    const char *method;
    size_t most;
} operations[] = {
#define X(number, name, method, most) [number] = {method, most},
    DSDN_CELESTIA_OPERATION_LIST(X)
#undef X
};

const char *dsdn_celestia_operation_method(enum dsdn_celestia_operation operation)
{
    return (unsigned)operation < DSDN_CELESTIA_OPERATION_CNT ? operations[operation].method : "?";
}

size_t dsdn_celestia_operation_most(enum dsdn_celestia_operation operation)
{
    return (unsigned)operation < DSDN_CELESTIA_OPERATION_CNT ? operations[operation].most : 0;
}

/* Celestia's own clients name a node by ws:// or wss://; the same port serves HTTP. */
static int http_url(const char *url, char out[DSDN_ENDPOINT_URL_MAX + 1], struct dsdn_error *error)
{
    if (!url || !*url) return dsdn_fail(error, DSDN_E_USAGE, "the URL of the DA node is missing");
    if (strncmp(url, "celestia:http", strlen("celestia:http")) == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "write the Celestia node's URL without \"celestia:\" and without a namespace here");
    bool websocket = strncasecmp(url, "ws://", 5) == 0 || strncasecmp(url, "wss://", 6) == 0;
    if (snprintf(out, DSDN_ENDPOINT_URL_MAX + 1, "%s%s", websocket ? "http" : "", websocket ? url + 2 : url) >
        (int)DSDN_ENDPOINT_URL_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL of the DA node can have at most %u characters",
                         DSDN_ENDPOINT_URL_MAX);
    return dsdn_http_check(out, error);
}

int dsdn_primary_check_url(const char *url, struct dsdn_error *error)
{
    char http[DSDN_ENDPOINT_URL_MAX + 1];
    return http_url(url, http, error);
}

int dsdn_endpoint_open(struct dsdn_endpoint *endpoint, const struct dsdn_endpoint_options *options,
                       struct dsdn_error *error)
{
    *endpoint = (struct dsdn_endpoint){.token = NULL};
    int rc = http_url(options->url, endpoint->url, error);
    if (!rc && !options->without_token)
        rc = dsdn_token_new(options->token_file, &endpoint->token, &endpoint->token_open, error);
    if (rc) return rc;
    dsdn_http_shown(endpoint->url, endpoint->name, sizeof endpoint->name);
    endpoint->timeout_ms = options->timeout_ms ? options->timeout_ms : 30000;
    endpoint->data_ms = options->data_ms ? options->data_ms : DSDN_ENDPOINT_DATA_MS;
    endpoint->retry_cnt = options->retry_cnt == UINT32_MAX ? 0 : options->retry_cnt ? options->retry_cnt : 3;
    endpoint->retry_delay_ms = options->retry_delay_ms ? options->retry_delay_ms : 1000;
    rc = options->without_tuning ? DSDN_OK : dsdn_endpoint_apply_env(endpoint, options, error);
    if (rc) dsdn_endpoint_close(endpoint);
    return rc;
}

void dsdn_endpoint_close(struct dsdn_endpoint *endpoint)
{
    dsdn_token_free(endpoint->token);
    endpoint->token = NULL;
}

bool dsdn_endpoint_exposes_token(const struct dsdn_endpoint *endpoint)
{
    return dsdn_token_present(endpoint->token) && dsdn_http_exposed(endpoint->url);
}

void dsdn_endpoint_add_metrics(struct dsdn_endpoint_metrics *sum, const struct dsdn_endpoint_metrics *more)
{
    for (unsigned i = 0; i < DSDN_CELESTIA_OPERATION_CNT; i++) {
        sum->operations[i].calls += more->operations[i].calls;
        sum->operations[i].failures += more->operations[i].failures;
        sum->operations[i].microseconds += more->operations[i].microseconds;
        sum->operations[i].sent += more->operations[i].sent;
        sum->operations[i].received += more->operations[i].received;
        if (more->operations[i].slowest > sum->operations[i].slowest)
            sum->operations[i].slowest = more->operations[i].slowest;
    }
    for (unsigned i = 0; i < DSDN_DA_ANSWER_CNT; i++) sum->answers[i] += more->answers[i];
    sum->retries += more->retries;
    sum->refusals += more->refusals;
    sum->token_reads += more->token_reads;
}

void dsdn_endpoint_write_metrics(struct dsdn_text *t, const struct dsdn_endpoint *endpoint)
{
    const struct dsdn_endpoint_metrics *m = &endpoint->metrics;
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "url");
    dsdn_text_string(t, endpoint->name);
    dsdn_text_key(t, "operations");
    dsdn_text_open(t, '{');
    for (unsigned i = 0; i < DSDN_CELESTIA_OPERATION_CNT; i++) {
        if (!m->operations[i].calls) continue;
        dsdn_text_key(t, operations[i].method);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "calls", m->operations[i].calls);
        dsdn_text_member_u64(t, "failures", m->operations[i].failures);
        dsdn_text_member_u64(t, "microseconds", m->operations[i].microseconds);
        dsdn_text_member_u64(t, "slowest", m->operations[i].slowest);
        dsdn_text_member_u64(t, "sent", m->operations[i].sent);
        dsdn_text_member_u64(t, "received", m->operations[i].received);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "answers");
    dsdn_text_open(t, '{');
    for (unsigned i = 0; i < DSDN_DA_ANSWER_CNT; i++)
        if (m->answers[i]) dsdn_text_member_u64(t, dsdn_da_answer_name((enum dsdn_da_answer)i), m->answers[i]);
    dsdn_text_close(t, '}');
    dsdn_text_member_u64(t, "retries", m->retries);
    dsdn_text_member_u64(t, "token_reads", m->token_reads);
    if (m->refusals) dsdn_text_member_u64(t, "refusals", m->refusals);
    dsdn_text_close(t, '}');
}
