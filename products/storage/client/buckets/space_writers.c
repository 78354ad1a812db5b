#include "products/storage/client/buckets/space_writers.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "client/gateways.h"
#include "log/array.h"
#include "log/text/plural.h"
#include "net/clock.h"
#include "net/http.h"
#include "products/storage/remote/bucket_writer.h"
#include "products/storage/remote/space_requests.h"
#include "products/storage/remote/s3_directory.h"

#include <stdlib.h>
#include <unistd.h>

enum { WRITERS_MAX = 256, STATUS_PATIENCE_MS = 5000 };

struct inquiry {
    struct client_space *space;
    const struct writers_query *query;
    struct writers_backlog backlog;
    struct bucket_writer own;                   /* of the home; zeros: it has never written */
    struct bucket_writer answered[WRITERS_MAX]; /* the gateways that have */
    size_t answered_cnt;
    const char *moved, *unused; /* recorded directories: one that is gone or closed to us, and one in which no
                                   gateway has run */
    struct dsdn_error silence;  /* why the first URL that failed did so */
    struct dsdn_error stopped;  /* about a gateway that does not run and has unpublished writes */

    struct bucket **buckets; /* that the query is about.  A space never frees its own */
    size_t bucket_cnt, bucket_cap;
    bool no_memory;
    struct dsdn_error unreadable; /* about the buckets that are missing among them */
};

static bool is_same_writer(const struct bucket_writer *a, const struct bucket_writer *b)
{
    return memcmp(a->id, b->id, sizeof a->id) == 0;
}

static bool has_answered(const struct inquiry *q, const struct bucket_writer *writer)
{
    for (size_t i = 0; i < q->answered_cnt; i++)
        if (is_same_writer(&q->answered[i], writer)) return true;
    return false;
}

static bool has_file(const char *dir, const char *name)
{
    char path[AGENT_PATH_LEN];
    return !client_path(dir, name, path, NULL) && access(path, R_OK) == 0;
}

static void add_backlog(struct writers_backlog *sum, uint64_t cnt, uint64_t age_ms, uint64_t bytes)
{
    sum->unpublished_cnt += cnt;
    sum->unstored_bytes += bytes;
    if (age_ms > sum->unpublished_age_ms) sum->unpublished_age_ms = age_ms;
}

/* ---- one gateway ---- */

/* NOT_FOUND: none runs there. */
static int ask_gateway(struct inquiry *q, const char *place, struct dsdn_error *error)
{
    struct client_space *s = q->space;
    struct bucket_writer writer = {.name = ""};
    struct space_reply reply;
    char request[sizeof "space " + BUCKET_NAME_MAX] = "space";
    uint64_t until = q->query->flushes ? UINT64_MAX : clock_ticks() + STATUS_PATIENCE_MS;
    int rc;
    if (q->query->bucket && !q->query->flushes)
        (void)snprintf(request, sizeof request, "space %s", q->query->bucket);
    do rc = client_space_ask_at(s, place, request, &reply, error);
    while (rc == DSDN_E_AGAIN && clock_ticks() < until && !(rc = client_space_wait(s, error)));
    if (rc) return rc;
    memcpy(writer.id, reply.writer, sizeof writer.id);
    if (!client_gateways_is_url(place) && (rc = bucket_writer_load(place, &writer, error))) return rc;
    if (has_answered(q, &writer)) return DSDN_OK;
    if (q->answered_cnt < WRITERS_MAX) q->answered[q->answered_cnt++] = writer;
    if (strcmp(place, s->gateway) != 0)
        add_backlog(&q->backlog, reply.unpublished_cnt, reply.unpublished_age_ms, reply.unstored_bytes);
    rc = q->query->flushes ? client_space_flush_at(s, place, error) : DSDN_OK;
    if (!rc && q->query->flushes) rc = client_space_seal_at(s, place, error);
    if (!rc && q->query->flushed) q->query->flushed(q->query->self, &writer, place);
    return rc == DSDN_E_NOT_FOUND
               ? dsdn_fail(error, DSDN_E_INCOMPLETE,
                           "the S3 gateway at %.200s stopped answering during the flush", place)
               : rc;
}

static int ask_url(struct inquiry *q, const char *url, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_http_check(url, &why) ? DSDN_E_NOT_FOUND : ask_gateway(q, url, &why);
    bool required = q->query->endpoint && strcmp(url, q->query->endpoint) == 0;
    if (!rc)
        return required
                   ? client_gateways_record(q->space->client->options.home, q->space->key.public_key, url, error)
                   : DSDN_OK;
    if (rc != DSDN_E_NOT_FOUND) return client_fail(error, &why);
    if (!q->silence.code) q->silence = why;
    return required ? dsdn_fail(error, DSDN_E_INCOMPLETE, "--endpoint: %s", why.message) : DSDN_OK;
}

/* An empty spool confirms nothing: the gateway may run from a copy of the directory. */
static int read_stopped(struct inquiry *q, const char *dir, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    struct space_status status;
    if (!q->query->flushes || q->stopped.code) return DSDN_OK;
    int rc = client_path(dir, "buckets", path, error);
    if (rc || (rc = client_space_read_spool(q->space, path, q->query->bucket, &status, error)) ||
        !status.unpublished_cnt)
        return rc;
    dsdn_fail(
        &q->stopped, DSDN_E_INCOMPLETE,
        "the S3 gateway is not running, and its spool has %s; start dsdn-s3 on %.200s, and run this again",
        COUNTED(status.unpublished_cnt, "unpublished change", "unpublished changes"), dir);
    return DSDN_OK;
}

static int ask_directory(struct inquiry *q, const char *dir, struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    if (s3_directory_load_space_key(dir, &key, &(struct dsdn_error)DSDN_ERROR_INIT)) {
        q->moved = dir;
        return DSDN_OK;
    }
    bool is_ours = dsdn_equal32(key.public_key, q->space->key.public_key);
    dsdn_sign_wipe(&key);
    if (!is_ours) return DSDN_OK;
    if (!has_file(dir, "writer")) q->unused = dir;
    int rc = ask_gateway(q, dir, error);
    return rc == DSDN_E_NOT_FOUND ? read_stopped(q, dir, error) : rc;
}

/* ---- the writers that the log names ---- */

static void add_bucket(void *self, struct bucket *bucket)
{
    struct inquiry *q = self;
    if (q->query->bucket && strcmp(q->query->bucket, bucket_settings(bucket)->name) != 0) return;
    q->no_memory |= !ARRAY_ADD(q->buckets, q->bucket_cnt, q->bucket_cap, bucket);
}

static int list_buckets(struct inquiry *q, struct dsdn_error *error)
{
    int rc;
    CLIENT_SPACE_AWAIT(rc, q->space, error, space_list(q->space->space, add_bucket, q, error));
    if (q->no_memory) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of buckets");
    if (rc == DSDN_E_INCOMPLETE && !q->query->bucket && q->query->flushes) q->unreadable = *error;
    return rc == DSDN_E_INCOMPLETE ? DSDN_OK : rc;
}

/* The settings of the first bucket whose writer has not answered, or NULL. */
static const struct bucket_settings *find_unconfirmed(const struct inquiry *q)
{
    static const struct bucket_writer nobody;
    for (size_t i = 0; i < q->bucket_cnt; i++) {
        const struct bucket_settings *b = bucket_settings(q->buckets[i]);
        if (q->query->takes_over && b->tail.origin) continue;
        if (!is_same_writer(&b->writer, &nobody) && !is_same_writer(&b->writer, &q->own) &&
            !has_answered(q, &b->writer))
            return b;
    }
    return NULL;
}

static int judge(const struct inquiry *q, struct dsdn_error *error)
{
    const struct dsdn *a = q->space->client;
    const struct bucket_settings *b = find_unconfirmed(q);
    const char *override = q->query->lenient ? "" : "; `bucket flush --force` skips it";
    if (q->stopped.code) return client_fail(error, &q->stopped);
    if (b)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the gateway on %s writes to bucket %s and cannot be asked, so the network may lack "
                         "its latest writes; give its URL with "
                         "--endpoint or DSDN_S3_ENDPOINT%s (%s)",
                         b->writer.name, b->name, override,
                         q->silence.code ? q->silence.message : "another gateway answered");
    if (q->moved && !q->answered_cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the gateway that was set up in %.100s cannot be asked; give its URL with "
                         "--endpoint or DSDN_S3_ENDPOINT%s.  If it is "
                         "gone for good, remove its line from %.100s/" GATEWAYS_FILE,
                         q->moved, override, a->options.home);
    if (q->unused && !q->answered_cnt && q->query->flushes)
        agent_warn(
            a,
            TR(a, "warning: no gateway has run in %s; if one runs from a copy, give its URL with --endpoint"),
            q->unused);
    return q->unreadable.code ? client_fail(error, &q->unreadable) : DSDN_OK;
}

/* ---- all of them ---- */

static int find_places(const struct inquiry *q, struct gateways *list, struct dsdn_error *error)
{
    static const char *const urls[] = {"DSDN_S3_ENDPOINT", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"};
    const struct client_space *s = q->space;
    const char *data = q->query->variable("DSDN_S3_DATA");
    int rc = client_gateways_add(list, s->gateway, error);
    if (!rc) rc = client_gateways_add(list, q->query->endpoint, error);
    for (size_t i = 0; !rc && i < sizeof urls / sizeof *urls; i++) {
        const char *url = q->query->variable(urls[i]);
        if (url && client_gateways_is_url(url)) rc = client_gateways_add(list, url, error);
    }
    if (!rc && data && has_file(data, S3_FILE_SPACE_KEY)) rc = client_gateways_add(list, data, error);
    return rc ? rc : client_gateways_load(list, s->client->options.home, s->key.public_key, error);
}

static int read_home(struct inquiry *q, struct dsdn_error *error)
{
    struct client_space *s = q->space;
    struct space_status status;
    const char *home = s->client->options.home;
    int rc = has_file(home, "writer") ? bucket_writer_load(home, &q->own, error) : DSDN_OK;
    if (rc || strcmp(s->dir, s->own_dir) == 0 ||
        (rc = client_space_read_spool(s, s->own_dir, q->query->bucket, &status, error)))
        return rc;
    if (status.unpublished_cnt)
        add_backlog(&q->backlog, status.unpublished_cnt, status.unpublished_age_ms,
                    status.packs.unstored_bytes);
    return DSDN_OK;
}

static int inquire(struct inquiry *q, const struct gateways *list, struct dsdn_error *error)
{
    int rc = read_home(q, error);
    for (size_t i = 0; !rc && i < list->cnt; i++)
        rc = (client_gateways_is_url(list->places[i]) ? ask_url : ask_directory)(q, list->places[i], error);
    if (!rc) rc = list_buckets(q, error);
    if (!rc && (find_unconfirmed(q) || q->moved || q->unused))
        rc = ask_url(q, "http://" S3_DEFAULT_LISTEN, error);
    if (!rc) rc = judge(q, error);
    for (size_t i = 0; !rc && q->query->flushes && i < q->bucket_cnt; i++)
        rc = client_bucket_check_copies(q->space, q->buckets[i], error);
    return rc;
}

int client_space_ask_writers(struct client_space *s, const struct writers_query *query,
                             struct writers_backlog *backlog, struct dsdn_error *error)
{
    struct inquiry q = {.space = s, .query = query};
    struct gateways list = {.cnt = 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = find_places(&q, &list, &why);
    if (!rc) rc = inquire(&q, &list, &why);
    client_gateways_free(&list);
    free((void *)q.buckets);
    q.backlog.unknown = rc != DSDN_OK;
    if (backlog) *backlog = q.backlog;
    if (rc && (!query->lenient || rc == DSDN_E_INTERRUPTED)) return client_fail(error, &why);
    if (rc) agent_warn(s->client, "dsdn: warning: %s", why.message);
    return DSDN_OK;
}
