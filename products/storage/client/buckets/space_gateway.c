/* space_gateway.c: keeps a writing command and a gateway in step. */
#include "products/storage/client/buckets/space.h"

#include "products/storage/client/buckets/space_writers.h"
#include "client/gateways.h"
#include "products/storage/remote/space_http.h"

#include <inttypes.h>
#include <unistd.h>

enum { ASK_EVERY_MS = 100 };

static uint64_t own_sequence(const struct client_space *s)
{
    const struct bucket_remote *remote = remote_calls(s->remote);
    struct remote_log log;
    remote->log(remote->self, &log);
    return log.sequence;
}

int client_space_ask_at(const struct client_space *s, const char *where, const char *request,
                        struct space_reply *reply, struct dsdn_error *error)
{
    int rc = client_gateways_is_url(where) ? space_http_ask(where, &s->key, request, reply, error)
                                    : space_requests_ask(where, request, reply, error);
    return !rc && !dsdn_equal32(reply->key, s->key.public_key)
               ? dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s serves another space", where)
               : rc;
}

/* NOT_FOUND: the home's gateway does not run. */
static int ask(const struct client_space *s, const char *request, struct space_reply *reply, struct dsdn_error *error)
{
    return *s->gateway ? client_space_ask_at(s, s->gateway, request, reply, error) : DSDN_E_NOT_FOUND;
}

static int pause_for(struct client_space *s, const char *what, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t until = clock_ticks() + ASK_EVERY_MS; !rc && clock_ticks() < until;) {
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for the S3 gateway: %s", what);
        rc = client_space_wait(s, error);
    }
    return rc;
}

int client_space_flush_at(struct client_space *s, const char *where, struct dsdn_error *error)
{
    struct space_reply reply = {.flushed = false};
    char request[32] = "flush";
    uint64_t answered_ms = clock_ticks();
    for (uint64_t unstored = 0; !reply.flushed; unstored = reply.unstored_bytes) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = client_space_ask_at(s, where, request, &reply, &why);
        if (rc && (rc != DSDN_E_AGAIN || clock_ticks() - answered_ms > s->client->timeout_ms)) return client_fail(error, &why);
        if (!rc) answered_ms = clock_ticks();
        if (reply.failed) return dsdn_fail(error, DSDN_E_IO, "the S3 gateway cannot publish its writes: %s", reply.waits);
        if (!rc) (void)snprintf(request, sizeof request, "flush %" PRIu64, reply.serial);
        if (reply.unstored_bytes < unstored) client_space_progress(s);
        const char *waits = rc ? why.message : reply.waits;
        rc = reply.lacks_funds ? client_space_fund(s, &(struct space_need){.bytes = reply.unstored_bytes}, error) : DSDN_OK;
        if (!rc && !reply.flushed) rc = pause_for(s, waits, error);
        if (rc) return rc;
    }
    while (own_sequence(s) < reply.sequence) {
        dsdn_fail(error, DSDN_E_AGAIN, "waiting for batch %" PRIu64 ", which the S3 gateway has read", reply.sequence);
        int rc = client_space_wait(s, error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

int client_space_flush_gateway(struct client_space *s, struct dsdn_error *error)
{
    int rc = *s->gateway ? client_space_flush_at(s, s->gateway, error) : DSDN_OK;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int client_space_await_gateway(struct client_space *s, struct dsdn_error *error)
{
    return client_space_await_at(s, s->gateway, error);
}

int client_space_await_at(struct client_space *s, const char *where, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct space_reply reply;
    uint64_t sequence = own_sequence(s);
    int rc;
    if (!*where) return DSDN_OK;
    while (!(rc = client_space_ask_at(s, where, "space", &reply, &why)) && reply.sequence < sequence)
        if ((rc = pause_for(s, "it has not read the commit yet", &why))) break;
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc && rc != DSDN_E_NOT_FOUND) agent_warn(s->client, TR(s->client, "warning: the S3 gateway may not show the changes yet: %s"), why.message);
    return DSDN_OK;
}

int client_space_gateway_upkeep(struct client_space *s, const char *name, enum upkeep_mode mode, struct upkeep_report *report, bool *ran,
                                struct dsdn_error *error)
{
    struct space_reply reply = {.upkeep_work = 0};
    char request[32 + BUCKET_NAME_MAX];
    *ran = false;
    for (uint64_t work = 0;; work = reply.upkeep_work) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        (void)snprintf(request, sizeof request, "%s %s%s", space_requests_modes[mode], name, *ran ? "" : " start");
        int rc = ask(s, request, &reply, &why);
        if (rc == DSDN_E_NOT_FOUND) return *ran ? dsdn_fail(error, DSDN_E_IO, "the S3 gateway has stopped; run the command again") : DSDN_OK;
        if (rc && rc != DSDN_E_AGAIN) return client_fail(error, &why);
        *ran |= !rc;
        if (!rc && reply.upkeep_code != DSDN_E_AGAIN) break;
        if (reply.upkeep_work != work) client_space_progress(s);
        if ((rc = pause_for(s, rc ? why.message : reply.waits, error))) return rc;
    }
    *report = reply.upkeep;
    return reply.upkeep_code ? dsdn_fail(error, reply.upkeep_code, "%s", reply.waits) : DSDN_OK;
}

static void ignore_bucket(void *self, struct bucket *bucket)
{
    (void)self;
    (void)bucket;
}

int client_space_read_spool(struct client_space *s, const char *dir, const char *name,
                            struct space_status *status, struct dsdn_error *error)
{
    struct space *theirs;
    struct bucket *bucket = NULL;
    int rc;
    *status = (struct space_status){.commits = 0};
    if (access(dir, F_OK) != 0) return DSDN_OK;
    const struct space_options options = {.io = &dsdn_io_system,
                                          .remote = remote_calls(s->remote),
                                          .genesis = s->client->follower.genesis.hash,
                                          .key = &s->key,
                                          .dir = dir,
                                          .read_only = true,
                                          .with_deleted = true};
    if ((rc = space_open(&options, &theirs, error))) return rc;
    /* A listing reads the heads, which tell what of the journal is published. */
    do (void)space_step(theirs, clock_ticks(), clock_time());
    while ((rc = space_list(theirs, ignore_bucket, NULL, error)) == DSDN_E_AGAIN && !(rc = client_space_wait(s, error)));
    if (!name || space_find(theirs, name, &bucket, NULL) != DSDN_E_NOT_FOUND)
        space_status(theirs, bucket, status);
    bucket_release(bucket);
    space_close(theirs);
    return rc == DSDN_E_INCOMPLETE ? DSDN_OK : rc; /* the writes to a bucket that cannot be read count as unpublished */
}

int client_space_gateway_backlog(struct client_space *s, uint64_t *changes, struct dsdn_error *error)
{
    char dir[AGENT_PATH_LEN];
    struct space_reply reply;
    struct space_status status = {.commits = 0};
    *changes = 0;
    if (!*s->gateway || ask(s, "space", &reply, NULL) != DSDN_E_NOT_FOUND) return DSDN_OK;
    int rc = client_path(s->gateway, "buckets", dir, error);
    if (!rc) rc = client_space_read_spool(s, dir, NULL, &status, error);
    *changes = status.unpublished_cnt;
    return rc;
}
