/* node_reader.c: waiting for the heights of a Celestia node's reader. */
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/patience.h"

static void say_needed(struct dsdn_error *error, const char *what)
{
    size_t len = strlen(error->message);
    (void)snprintf(error->message + len, sizeof error->message - len, "%s", what);
}

static void advise(const struct feed_reader *r, enum dsdn_da_answer answer, struct dsdn_error *why)
{
    if (why->code == DSDN_E_UNVERIFIED)
        say_needed(why, "; pass a newer one with --trusted-header HEIGHT:HASH, or the --state of a more recent run");
    else if (answer == DSDN_DA_PRUNED && r->whole)
        say_needed(why, "; use an archival node, or take these heights from a ticket of the network, a coordinator's data directory or a URL of days");
    else if (answer == DSDN_DA_PRUNED)
        say_needed(why, "; use an archival node, or start from a recent state with --trusted-state ROOT:FILE, or use a ticket of "
                        "the network as the source");
}

int feed_from_reader(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct feed_reader *r = self;
    enum dsdn_da_answer answer;
    int rc = dsdn_reader_wanted(r->reader) == height ? DSDN_OK : dsdn_reader_seek(r->reader, height, error);
    struct patience patience = patience_begin(r->options, r->timeout_ms, dsdn_reader_progress(r->reader));
    while (!rc) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        rc = dsdn_reader_next(r->reader, PATIENCE_WAIT_MS, out, &answer, &why);
        if (!rc) break;
        if (rc != DSDN_E_AGAIN) return advise(r, answer, &why), fail_as(rc, &why, error);
        rc = patience_check(&patience, height, dsdn_reader_progress(r->reader), answer, &why, error);
    }
    return rc;
}

/* ---- as a linker ---- */

/* A reader goes down from its trusted header by hashes, and up by signatures. */
int celestia_verify_header(const struct celestia *c, uint64_t height, bool whole, struct dsdn_origin *out,
                           struct dsdn_error *error)
{
    struct feed_reader reading = {.options = c->options, .timeout_ms = c->timeout_ms, .whole = whole};
    struct dsdn_da_height found;
    int rc = celestia_reader(c, height, height, false, NULL, &reading.reader, error);
    if (!rc) rc = feed_from_reader(&reading, height, &found, error);
    if (!rc) *out = header_make(height, found.time_ms, found.hash);
    dsdn_reader_free(reading.reader);
    return rc;
}

/* A reader would wait for a height that the node does not have yet, so the higher one is asked for first. */
static int link_headers(void *self, const struct dsdn_origin *known, uint64_t height, struct dsdn_origin *out,
                        struct dsdn_error *error)
{
    struct celestia node = *(const struct celestia *)self;
    *out = (struct dsdn_origin){.height = known && known->height > height ? known->height : height};
    const int rc = celestia_header(&node, out->height, out->hash, error);
    if (rc || !known) return rc;
    node.pin_height = known->height;
    memcpy(node.pin_hash, known->hash, 32);
    node.any_age = true;
    return celestia_verify_header(&node, height, true, out, error);
}

struct linker celestia_linker(struct celestia *c)
{
    return (struct linker){link_headers, c};
}
