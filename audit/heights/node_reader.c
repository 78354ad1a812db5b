/* node_reader.c: waiting for the heights of a Celestia node's reader. */
#include "audit/celestia.h"
#include "audit/heights/patience.h"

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
        if (rc == DSDN_E_AGAIN) {
            rc = patience_check(&patience, height, dsdn_reader_progress(r->reader), answer, &why, error);
        } else {
            advise(r, answer, &why);
            if (error) *error = why;
        }
    }
    return rc;
}

void feed_anchor(struct da_facts *facts, struct dsdn_reader_anchor anchor)
{
    facts->source = anchor.source;
    facts->anchored = anchor.source != DSDN_ANCHOR_NODE;
    facts->header_height = anchor.height;
    memcpy(facts->header_hash, anchor.hash, 32);
}
