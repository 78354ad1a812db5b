#include "products/storage/client/buckets/outdated.h"

#include "products/storage/client/buckets/space_writers.h"
#include "products/storage/client/files/probe.h"
#include "products/storage/buckets/tails_look.h"

static int check_log(struct dsdn *client, const uint8_t owner[32], const char *what, struct dsdn_error *error)
{
    const struct follower *f = &client->follower;
    if (!client->outage.reported || fallback_current(&f->fallback)) return DSDN_OK;
    const uint64_t used = client_probe_nonce(client, owner);
    /* Without a coordinator, a source that answers and has nothing newer is the evidence. */
    if (used ? used < agent_next(client, owner) : !f->why.code) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the %s is complete, but may be out of date, because %s; run it again later", what,
                     used ? "the coordinator has later changes by the owner, which cannot be read yet"
                          : "neither the log nor a coordinator can be reached");
}

int client_outdated_check(struct dsdn *client, const uint8_t owner[32], struct dsdn_error *error)
{
    return check_log(client, owner, "download", error);
}

/* A gateway that answers commits its writes by itself, within a minute by default. */
static int check_tail(struct client_space *s, struct bucket *bucket, const char *what,
                      char *(*variable)(const char *name), struct dsdn_error *error)
{
    const struct bucket_settings *b = bucket_settings(bucket);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct tail_look look = {};
    int rc;
    CLIENT_SPACE_AWAIT(rc, s, &why, bucket_look_at_tail(bucket, &look, &why));
    tail_look_end(&look);
    if (!rc && !look.has_newer) return DSDN_OK;
    if (rc != DSDN_E_INTERRUPTED)
        rc = client_space_ask_writers(s, &(struct writers_query){.bucket = b->name, .variable = variable},
                                      NULL, &why);
    if (!rc) return DSDN_OK;
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the %s is complete, but %s the last writes and deletions of the gateway on %.40s, which "
        "cannot be asked.  If it runs, give its URL in DSDN_S3_ENDPOINT.  If it is lost, run `dsdn bucket "
        "take-over %s`, and repeat the %s",
        what, look.has_newer ? "lacks" : "may lack", b->writer.name, b->name, what);
}

int client_outdated_check_bucket(struct client_space *s, struct bucket *bucket, const uint8_t owner[32],
                                 const char *what, char *(*variable)(const char *name),
                                 struct dsdn_error *error)
{
    const int rc = check_log(s->client, owner, what, error);
    return rc || !bucket ? rc : check_tail(s, bucket, what, variable, error);
}
