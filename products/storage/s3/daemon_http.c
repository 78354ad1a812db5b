/* daemon_http.c: the gateway's listener, its access keys, and what happens to a request before the API sees it. */
#include "products/storage/s3/daemon_private.h"

#include "net/server/expendable.h"
#include "net/link/ip.h"
#include "products/storage/remote/space_http.h"
#include "services/host/light_host.h"
#include "products/storage/s3/registry.h"
#include "products/storage/buckets/names.h"

#include <stdio.h>

enum {
    RETRY_READ_MS = 1000,
    HOLD_STEP_MS = 50,
    HOLD_MS = 20000, /* for which a request waits for the log at the start */
    FAILED_QUIET_MS = 1000,
};

/* ---- files that change ---- */

static bool same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

bool watched_changed(struct watched_file *f)
{
    struct stat now;
    if (stat(f->path, &now) != 0) memset(&now, 0, sizeof now);
    bool same = now.st_ino == f->seen.st_ino && now.st_size == f->seen.st_size && same_time(now.st_ctim, f->seen.st_ctim);
    if (same && !(f->trouble.on && clock_ticks() - f->tried_ms >= RETRY_READ_MS)) return false;
    f->seen = now;
    f->tried_ms = clock_ticks();
    return true;
}

void watched_report(struct s3_daemon *d, struct watched_file *f, const struct dsdn_error *why, const char *advice)
{
    char text[sizeof why->message + sizeof why->file + 128];
    if (!why->code) {
        dsdn_trouble_off(&d->host.lines, &f->trouble, "s3");
        return;
    }
    dsdn_error_format(why, text, sizeof text);
    dsdn_trouble_on(&d->host.lines, &f->trouble, "s3", text, advice);
}

/* It is called for each request, so a removed key is refused at once. */
const struct s3_keys *s3_daemon_keys(void *self)
{
    struct s3_daemon *d = self;
    if (!watched_changed(&d->keys_file)) return &d->keys;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct s3_keys keys = {.cnt = 0};
    why.code = s3_keys_load(d->keys_file.path, &keys, &why);
    watched_report(d, &d->keys_file, &why, "repair " S3_FILE_KEYS "; until then the previous access keys stay in force");
    if (why.code) return &d->keys;
    s3_keys_free(&d->keys);
    d->keys = keys;
    dsdn_line(&d->host.lines, DSDN_INFO, "s3", "the access keys have changed: there are %zu now", keys.cnt);
    return &d->keys;
}

static int open_keys(struct s3_daemon *d, struct dsdn_error *error)
{
    int rc = config_path(d->options->host.data, S3_FILE_KEYS, d->keys_file.path, error);
    if (rc) return rc;
    (void)watched_changed(&d->keys_file);
    rc = s3_keys_load(d->keys_file.path, &d->keys, error);
    if (!rc && !d->keys.cnt && !d->options->oidc)
        dsdn_line(&d->host.lines, DSDN_WARN, "s3", "there is no access key yet; create one with `dsdn s3 key add NAME`");
    return rc;
}

/* ---- requests ---- */

static bool is_for_registry(const struct s3_daemon *d, const struct dsdn_request *r)
{
    return r->server == d->host.second_server;
}

static void answer_unavailable(const struct s3_daemon *d, struct dsdn_request *r, const char *why)
{
    if (is_for_registry(d, r)) {
        registry_unavailable(r, why);
        return;
    }
    struct s3_failure failure;
    struct dsdn_text t;
    dsdn_text_init(&t, 4096, 0);
    s3_fail_with(&failure, S3_SERVICE_UNAVAILABLE, "%s", why);
    s3_failure_xml(&t, &failure, NULL, NULL);
    dsdn_answer_header(r, "Retry-After", "5");
    dsdn_answer_text(r, 503, "application/xml", &t);
}

static bool pass_on(struct s3_daemon *d, struct dsdn_request *r);

static void on_held(struct dsdn_request *r)
{
    struct s3_daemon *d = r->state;
    r->state = NULL;
    if (pass_on(d, r)) dsdn_request_more(r);
}

/* Its answer shows absence only as 404.  A path with one part may name a bucket. */
static bool is_for_one_object(const struct s3_daemon *d, struct dsdn_request *r)
{
    const struct dsdn_http_head *head = light_votes_missing(&d->host.follower) ? dsdn_request_head(r) : NULL;
    if (!head || *head->target != '/' || is_for_registry(d, r)) return false;
    const char *key = head->target + 1 + strcspn(head->target + 1, "/?");
    const bool reads = r->head || strcmp(head->method, "GET") == 0;
    const bool is_conditional = dsdn_request_header(r, "If-None-Match") || dsdn_request_header(r, "If-Match");
    return *key == '/' && strcspn(key + 1, "?") && (reads || (!is_conditional && strcmp(head->method, "DELETE") != 0));
}

/* A client that starts together with the gateway waits, instead of using up its retries. */
static bool pass_on(struct s3_daemon *d, struct dsdn_request *r)
{
    const enum host_admission admission = host_light_admission(&d->host, r, is_for_one_object(d, r));
    if (d->host.loop.stopped) {
        answer_unavailable(d, r, "The gateway is stopping.");
    } else if (admission == HOST_ADMITS && s3_daemon_serves(d)) {
        const char *bucket = d->options->registry_bucket ? d->options->registry_bucket : "registry";
        return is_for_registry(d, r) ? registry_begin(d->api, bucket, r) : s3_api_routes[0].begin(d->api, r);
    } else if (admission == HOST_HOLDS || clock_ticks() - d->opened_ms < HOLD_MS) {
        r->state = d;
        dsdn_request_after(r, HOLD_STEP_MS, on_held);
    } else {
        answer_unavailable(d, r, "The gateway is still reading the network's log.");
    }
    return false;
}

/* False: the request is not from a command of the space's owner. */
static bool answer_owner(struct s3_daemon *d, struct dsdn_request *r)
{
    const char *authorization = dsdn_request_header(r, "Authorization");
    struct dsdn_text body;
    if (!authorization || strncmp(authorization, SPACE_HTTP_SCHEME, strlen(SPACE_HTTP_SCHEME)) != 0)
        return false;
    const struct space_http_gateway gateway = {s3_daemon_serves(d) ? d->space : NULL, &d->key, &d->writer,
                                               s3_daemon_sequence(d), clock_time()};
    dsdn_text_init(&body, SPACE_HTTP_REPLY_MAX, 0);
    if (space_http_answer(&gateway, authorization + strlen(SPACE_HTTP_SCHEME), &body))
        dsdn_answer_text(r, 200, "text/plain", &body);
    else
        dsdn_answer_error(r, 403, "SIGNATURE",
                          "the request is not signed with the key of this gateway's space");
    return true;
}

static bool on_begin(void *self, struct dsdn_request *r)
{
    dsdn_request_expendable(r, true);
    return (is_for_registry(self, r) || !(s3_daemon_monitor(self, r) || answer_owner(self, r))) &&
           pass_on(self, r);
}

static size_t on_take(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    return s3_api_routes[0].take(((struct s3_daemon *)self)->api, r, bytes, len);
}

static void on_answer(void *self, struct dsdn_request *r)
{
    s3_api_routes[0].answer(((struct s3_daemon *)self)->api, r);
}

/* At most one line a second. */
static void on_failed(void *self, const char *operation, const char *message)
{
    struct s3_daemon *d = self;
    char more[64] = "";
    uint64_t now = clock_ticks();
    if (d->failed_ms && now - d->failed_ms < FAILED_QUIET_MS) {
        d->failed_cnt++;
        return;
    }
    if (d->failed_cnt) (void)snprintf(more, sizeof more, " (%llu earlier failures were not logged)", (unsigned long long)d->failed_cnt);
    dsdn_line(&d->host.lines, DSDN_WARN, "s3", "%s failed: %s%s", operation, message, more);
    d->failed_ms = now;
    d->failed_cnt = 0;
}

/* ---- listening ---- */

static bool is_loopback(const char *address)
{
    char host[TICKET_ADDRESS_CAP];
    const char *colon = strrchr(address, ':');
    if (colon && strchr(colon, ']')) colon = NULL; /* a Host header leaves out the default port */
    size_t len = colon ? (size_t)(colon - address) : strlen(address), bracket = *address == '[' && len >= 2;
    struct ip_port at;
    (void)snprintf(host, sizeof host, "%.*s", (int)(len - 2 * bracket), address + bracket);
    return !strcmp(host, "localhost") || (ip_parse(host, 1, &at) && ip_scope(&at) == IP_LOOPBACK);
}

/* A web page can point its own host name at loopback.  Its reads then have no Origin, and only Host shows them. */
bool s3_daemon_is_admin(const struct s3_daemon *d, const struct dsdn_request *r)
{
    const struct s3_daemon_options *o = d->options;
    const char *host = dsdn_request_header(r, "Host");
    bool any_name = o->host.tls_cert || o->host.admin_from || !is_loopback(o->listen);
    return dsdn_request_is_admin(r) && (any_name || !host || is_loopback(host));
}

static int check_address(const struct s3_daemon_options *o, const char *option, const char *address, struct dsdn_error *error)
{
    if (!strchr(address, ':')) return dsdn_fail(error, DSDN_E_USAGE, "%s must be HOST:PORT, not %.60s", option, address);
    if (o->host.tls_cert || o->proxy || is_loopback(address)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%s %.100s is not a loopback address, and objects would travel unencrypted; pass --tls-cert and --tls-key, or "
                     "--proxy if a reverse proxy provides TLS",
                     option, address);
}

int s3_daemon_check_address(const struct s3_daemon_options *o, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (o->registry_bucket && !o->registry) return dsdn_fail(error, DSDN_E_USAGE, "--registry-bucket needs --registry HOST:PORT");
    if (o->registry_bucket && bucket_name_check(o->registry_bucket, &why)) return dsdn_fail(error, DSDN_E_USAGE, "--registry-bucket: %s", why.message);
    int rc = check_address(o, "--listen", o->listen, error);
    return rc || !o->registry ? rc : check_address(o, "--registry", o->registry, error);
}

int s3_daemon_listen(struct s3_daemon *d, struct dsdn_error *error)
{
    const struct s3_daemon_options *o = d->options;
    struct s3_api_options api = {.space = d->space,
                                 .jobs = d->host.jobs,
                                 .ack = o->ack,
                                 .domains = o->domains,
                                 .https = o->host.tls_cert || o->proxy,
                                 .owner = d->owner,
                                 .tolerated = d->options->tolerated,
                                 .defaults = o->defaults,
                                 .public_bytes = o->public_gib << 30,
                                 .self = d,
                                 .keys = s3_daemon_keys,
                                 .sts = d->sts ? s3_sts_answer : NULL,
                                 .failed = on_failed};
    api.defaults.copies = (uint8_t)o->copies;
    d->routes[0] = s3_api_routes[0];
    d->routes[0].any_phase = true;
    d->routes[0].envelope = DSDN_ENVELOPE_NONE;
    d->routes[0].begin = on_begin;
    d->routes[0].take = on_take;
    d->routes[0].answer = on_answer;
    int rc = open_keys(d, error);
    if (!rc) rc = s3_api_new(&api, &d->api, error);
    if (!rc) rc = host_listen(&d->host, "--listen", o->listen, d->routes, o->proxy, error);
    if (!rc) host_offer(&d->host, "s3", o->listen);
    return rc || !o->registry ? rc : host_listen_again(&d->host, "--registry", o->registry, d->routes, o->proxy, error);
}
