/* daemon_status.c: health and metrics of the S3 gateway (docs/reference/metrics.md). */
#include "products/storage/s3/daemon_private.h"

#include "net/envelope.h"
#include "products/storage/buckets/fill.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/tails.h"

#include <stdlib.h>
#include <sys/param.h>

#define DAY_MS UINT64_C(86400000)

void s3_daemon_health(void *self, struct health *health, bool reading)
{
    const struct s3_daemon *d = self;
    struct space_status s;
    if (!reading || !d->space) return;
    space_status(d->space, NULL, &s);
    if (d->funds.trouble.code)
        health_because(health, "FUNDS", "run `dsdn bucket fund TOKENS` with the key that owns the space", "%s", d->funds.trouble.message);
    if (s.trouble.code == DSDN_E_INCOMPLETE)
        health_because(health, "FUNDS", "run `dsdn bucket fund TOKENS` with the key that owns the space", "%s", s.trouble.message);
    else if (s.trouble.code)
        health_because(health, "SPOOL", "keep the data directory: it has writes that the network lacks", "%s", s.trouble.message);
    struct tails_status tails;
    tails_status(d->space, &tails);
    if (tails.recovery.code)
        health_because(health, "TAKEOVER", "bring the nodes back, or start with --take-over --accept-loss", "%s", tails.recovery.message);
    else if (d->taking_over && !health->code)
        health_because(health, "TAKEOVER", "wait for the commit", "%s", "the log does not name this gateway as the writer yet");
    else if (tails.fenced)
        health_because(health, "TAKEOVER", "send the clients to the new gateway", "%s", tails.trouble.message);
    struct seal_status locks;
    seal_status(d->space, &locks);
    if (locks.trouble.code == DSDN_E_INCOMPLETE)
        health_because(health, "FUNDS", "run `dsdn bucket flush` with the key that owns the space", "%s", locks.trouble.message);
    else if (locks.trouble.code)
        health_because(health, "SPOOL", "only this gateway holds those locks; see `dsdn bucket status NAME`", "%s", locks.trouble.message);
}

static uint64_t days_until(uint64_t time_ms)
{
    enum { DAYS_MAX = 36500 };
    uint64_t now = clock_time(), days = time_ms > now ? (time_ms - now) / DAY_MS : 0;
    return days < DAYS_MAX ? days : DAYS_MAX;
}

uint32_t s3_daemon_figures(const void *self, struct figure *out)
{
    const struct s3_daemon *d = self;
    const struct s3_api_stats api = s3_api_stats(d->api);
    struct space_status s;
    struct remote_status funds;
    space_status(d->space, NULL, &s);
    remote_status(d->remote, &funds);
    const struct remote_dates dates = remote_dates(d->remote);
    struct seal_status locks;
    struct lock_census census;
    struct tails_status tails;
    tails_status(d->space, &tails);
    seal_status(d->space, &locks);
    lock_census_of_space(d->space, &census);
    const struct figure all[] = {
        {"s3", "serving", "1 if requests are answered, which they also are while the log cannot be read",
         false, s3_daemon_serves(d)},
        {"s3", "unpublished_changes", "changes that the log lacks", false, s.unpublished_cnt},
        {"s3", "unpublished_bytes", "bytes that nodes do not store yet", false, s.packs.unstored_bytes},
        {"s3", "unpublished_age_seconds", "age of the oldest change that the log lacks", false,
         s.unpublished_age_ms / 1000},
        {"s3", "tails_degraded", "buckets whose writes only two of three nodes take", false, tails.degraded},
        {"s3", "tails_stalled", "buckets whose writes wait for the log, because too few nodes take them", false, tails.stalled},
        {"s3", "tail_bytes", "bytes of uncommitted writes that nodes keep, in one copy", false, tails.kept_bytes},
        {"s3", "spool_bytes", "bytes in the spool, including those that nodes store already", false,
         s.packs.spool_bytes},
        {"s3", "spool_limit_bytes", "the limit of --spool", false, space_spool_max(d->space)},
        {"s3", "cache_bytes", "bytes in the cache on disk", false, s.packs.cache_bytes},
        {"s3", "commits", "commits that reached the log", true, s.commits},
        {"s3", "conflicts", "writes that lost against another writer", true, s.conflicts},
        {"s3", "seals", "seals that the log has locked", true, locks.seals},
        {"s3", "lock_owed_units", "base units set aside for locks that are not sealed yet", false, locks.owed},
        {"s3", "sealed_locks", "versions and snapshots whose lock the log holds", false, census.sealed.cnt + census.sealed_snapshots.cnt},
        {"s3", "sealed_days", "days until the last of those locks ends", false, days_until(MAX(census.sealed.last_ms, census.sealed_snapshots.last_ms))},
        {"s3", "unsealed_locks", "locks in COMPLIANCE mode that only the gateway holds so far", false, census.unsealed.cnt + census.unsealed_snapshots.cnt},
        {"s3", "gateway_locks", "locks in GOVERNANCE mode and legal holds, which the log never holds", false, census.governance.cnt + census.holds.cnt},
        {"s3", "outlived_objects", "current objects whose lock has ended, and that no locked snapshot has", false, census.outlived.cnt},
        {"s3", "transactions", "transactions submitted", true, funds.transactions},
        {"s3", "active_requests", "requests in progress", false, api.active},
        {"s3", "waiting_requests", "requests that wait for the disk, for nodes or for the log", false,
         api.waiting},
        {"s3", "slowed_requests", "requests answered with SlowDown", true, api.slowed},
        {"s3", "unfunded_requests", "writes refused because the space cannot pay", true, api.unfunded},
        {"s3", "received_bytes", "bytes of objects from clients", true, api.received_bytes},
        {"s3", "sent_bytes", "bytes of objects to clients", true, api.sent_bytes},
        {"s3", "pushed_bytes", "bytes sent to nodes", true, funds.pushed_bytes},
        {"s3", "fetched_bytes", "bytes read from nodes", true, funds.fetched_bytes},
        {"s3", "access_keys", "access keys in force", false, d->keys.cnt},
        {"s3", "access_keys_stale",
         "1 if the file of access keys cannot be read, so that the previous keys stay in force", false,
         d->keys_file.trouble.on},
        {"s3", "balance_units", "spendable balance of the space, in base units", false, funds.balance},
        {"s3", "limit_used_percent", "draws or rent of 30 days, in percent of the space's limit; 0 without one", false, funds.limit_percent},
        {"s3", "read_paid_units", "base units paid to nodes for reads, with fees", true, funds.reads.paid},
        {"s3", "read_throttled_bytes", "bytes that nodes served at their free rate", true, funds.reads.throttled_bytes},
        {"s3", "paid_bytes", "bytes that rent is charged for, over all copies", false, funds.paid_bytes},
        {"s3", "lease_days", "days until the prepaid rent runs out; at most 36500", false,
         days_until(dates.lease_ms)},
        {"s3", "funded_days",
         "days for which the balance pays the rent, and fees at the recent rate; at most 36500", false,
         days_until(dates.funded_ms)}};
    memcpy(out, all, sizeof all);
    uint32_t cnt = sizeof all / sizeof *all;
    return cnt + s3_sts_figures(d, out + cnt);
}

static void write_operation(void *self, const char *name, uint64_t cnt)
{
    dsdn_text_format(self, "dsdn_s3_requests_total{operation=\"%s\"} %llu\n", name, (unsigned long long)cnt);
}

void s3_daemon_metrics(const void *self, struct dsdn_text *t)
{
    static const char *const classes[] = {"none", NULL, "2xx", "3xx", "4xx", "5xx"};
    const struct s3_daemon *d = self;
    const struct s3_api_stats api = s3_api_stats(d->api);
    dsdn_text_format(t, "# TYPE dsdn_s3_requests counter\n# HELP dsdn_s3_requests requests by operation\n");
    s3_api_operations(d->api, write_operation, t);
    dsdn_text_format(t, "# TYPE dsdn_s3_responses counter\n# HELP dsdn_s3_responses responses by status; none: the client left first\n");
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (classes[i]) dsdn_text_format(t, "dsdn_s3_responses_total{status=\"%s\"} %llu\n", classes[i], (unsigned long long)api.answers[i]);
}

/* ---- routes ---- */

static bool names_virtual_host(const struct s3_daemon *d, const struct dsdn_http_head *head)
{
    struct s3_request *request;
    struct s3_failure failure;
    if (!d->options->domains || s3_request_parse(head, d->options->domains, &request, &failure)) return false;
    bool is_virtual = request->virtual_host;
    free(request);
    return is_virtual;
}

/* The reason has balances and addresses, so strangers get only the status. */
static void answer_ready(struct s3_daemon *d, struct dsdn_request *r)
{
    const char *body = d->host.health.code ? "{\"ready\":false}\n" : "{\"ready\":true}\n";
    if (s3_daemon_is_admin(d, r))
        host_route_ready(d, r);
    else
        dsdn_answer(r, d->host.health.code ? 503 : 200, "application/json", body, strlen(body));
}

static void answer_metrics(struct s3_daemon *d, struct dsdn_request *r)
{
    if (s3_daemon_is_admin(d, r))
        host_route_metrics(d, r);
    else
        dsdn_answer_error(r, 403, "NOT_LOCAL", "metrics are only for Prometheus, root and the gateway's user on this host, and for --admin-from");
}

/* Any other parameter makes it a request for a bucket. */
static bool asks_for(const struct dsdn_http_head *head, const char *path)
{
    return strcspn(head->target, "?") == strlen(path) && strncmp(head->target, path, strlen(path)) == 0 &&
           !dsdn_envelope_choose(head->target, NULL).has_other_query;
}

/* An S3 client signs its requests, in a header or in the query, so buckets with these names stay reachable. */
bool s3_daemon_monitor(struct s3_daemon *d, struct dsdn_request *r)
{
    const struct dsdn_http_head *head = dsdn_request_header(r, "Authorization") ? NULL : dsdn_request_head(r);
    if (!head || (strcmp(head->method, "GET") != 0 && strcmp(head->method, "HEAD") != 0)) return false;
    bool health = asks_for(head, "/health"), ready = asks_for(head, "/ready"), metrics = asks_for(head, "/metrics");
    if (!(health || ready || metrics) || names_virtual_host(d, head)) return false;
    const char *problem = dsdn_envelope_choose(head->target, NULL).problem;
    if (problem) {
        dsdn_answer_error(r, 400, "PARAMETER", problem);
        return true;
    }
    r->envelope = DSDN_ENVELOPE_ALL;
    if (health) page_health(d, r);
    if (ready) answer_ready(d, r);
    if (metrics) answer_metrics(d, r);
    return true;
}
