#include "products/storage/client/buckets/space_guest.h"

#include "products/storage/client/buckets/space_writers.h"
#include "products/storage/remote/space_requests.h"
#include "products/storage/buckets/restore.h"

struct search {
    struct client_space *space;
    const char *name;
    char *gateway;
};

static void note_gateway(void *self, const struct bucket_writer *writer, const char *place)
{
    const struct search *search = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct bucket *bucket;
    int rc;
    CLIENT_SPACE_AWAIT(rc, search->space, &why,
                       space_find(search->space->space, search->name, &bucket, &why));
    if (rc) return; /* nobody is the writer of a missing bucket */
    if (memcmp(writer->id, bucket_settings(bucket)->writer.id, sizeof writer->id) == 0)
        (void)snprintf(search->gateway, AGENT_PATH_LEN, "%s", place);
    bucket_release(bucket);
}

int client_guest_begin(struct client_space *s, const char *name, char *(*variable)(const char *name),
                       char gateway[AGENT_PATH_LEN], struct dsdn_error *error)
{
    const struct writers_query query = {.bucket = name,
                                        .flushes = true,
                                        .lenient = true,
                                        .variable = variable,
                                        .flushed = note_gateway,
                                        .self = &(struct search){s, name, gateway}};
    const int rc = client_space_flush(s, error);
    return rc && rc != DSDN_E_EXISTS ? rc : client_space_ask_writers(s, &query, NULL, error);
}

/* The commit does not depend on the answer. */
static void tell_gateway(const struct client_space *s, const struct bucket *bucket, const char *gateway,
                         const char *verb)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct space_reply reply;
    char request[2 * BUCKET_NAME_MAX];
    (void)snprintf(request, sizeof request, "%s %s", verb, bucket_settings(bucket)->name);
    if (*gateway) (void)client_space_ask_at(s, gateway, request, &reply, &ignored);
}

/* A busy gateway could overtake a long commit for ever.  Once the head has moved, it is asked to pause. */
static int await_commit(struct client_space *s, const struct bucket *bucket, const char *gateway,
                        struct dsdn_error *error)
{
    struct space_status status;
    space_status(s->space, bucket, &status);
    const uint64_t generation = status.generation;
    uint64_t asked_ms = 0;
    int rc = DSDN_OK;
    while (!rc && space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, error) == DSDN_E_AGAIN) {
        space_status(s->space, bucket, &status);
        if (status.unpublished_cnt && status.generation != generation &&
            clock_ticks() - asked_ms > BUCKET_PAUSE_MS / 4) {
            tell_gateway(s, bucket, gateway, "pause");
            asked_ms = clock_ticks();
        }
        rc = client_space_wait(s, error);
    }
    return rc;
}

int client_guest_publish(struct client_space *s, struct bucket *bucket, const char *gateway,
                         struct dsdn_error *error)
{
    int rc = await_commit(s, bucket, gateway, error);
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) rc = client_space_await_at(s, gateway, error);
    /* An idle gateway reads another's commit only when it is asked about the bucket. */
    if (!rc) tell_gateway(s, bucket, gateway, "space");
    return rc;
}
