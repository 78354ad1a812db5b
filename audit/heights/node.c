/* node.c: a Celestia node as the source of heights. */
#include "audit/celestia.h"
#include "audit/heights/source.h"

#include <stdlib.h>

struct node_source {
    struct height_source base;
    struct celestia celestia;
    struct feed_reader reading;
    const char *dir;
    uint64_t first; /* that the follower wanted */
};

/* Fails if the node's header at da_start is not the one that the genesis names.  A node that has pruned it passes. */
static int check_same_chain(struct celestia *c, struct dsdn_error *error)
{
    struct feed_reader source = {.options = c->options, .timeout_ms = c->timeout_ms};
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_da_height first;
    c->pin_height = c->genesis.event.da_start;
    memcpy(c->pin_hash, c->genesis.event.da_start_hash, 32);
    int rc = celestia_reader(c, 0, c->pin_height, false, NULL, &source.reader, &why);
    if (!rc) rc = feed_from_reader(&source, c->pin_height, &first, &why);
    dsdn_reader_free(source.reader);
    if (dsdn_error_exit(rc) != 3 && rc != DSDN_E_INTERRUPTED) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* --state had everything that was asked for, so nothing has been compared with the node yet. */
static int check_unread_node(struct celestia *c, uint64_t head, uint64_t known, struct dsdn_error *error)
{
    int rc = check_same_chain(c, error);
    if (rc || head >= known || c->options->to || c->options->follow) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the node is behind, or its chain was reset: its head is height %llu, and --state has already read %llu",
                     (unsigned long long)head, (unsigned long long)known);
}

static int begin(struct height_source *source, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    struct celestia *c = &n->celestia;
    n->first = dsdn_follow_want(follow);
    n->reading = (struct feed_reader){.options = c->options, .timeout_ms = c->timeout_ms};
    if (!c->options->trusted_header) dsdn_follow_anchor(follow, &c->pin_height, c->pin_hash);
    return celestia_reader(c, 0, source->last, false, n->dir, &n->reading.reader, error);
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    const struct given_heights *given = n->celestia.options->given;
    return given ? given->get(given->self, &n->reading, height, out, error) : feed_from_reader(&n->reading, height, out, error);
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    const struct given_heights *given = n->celestia.options->given;
    *trusted_end = UINT64_MAX;
    feed_anchor(facts, given ? given->anchor : dsdn_reader_anchor(n->reading.reader));
    return rc || facts->heights ? rc : check_unread_node(&n->celestia, source->last, n->first - 1, error);
}

static void close_source(struct height_source *source)
{
    struct node_source *n = (struct node_source *)source;
    dsdn_reader_free(n->reading.reader);
    celestia_release(&n->celestia);
    free(n);
}

int celestia_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {begin, get, conclude, close_source};
    struct node_source *n = calloc(1, sizeof *n);
    if (!n) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    n->base = (struct height_source){&ops, options->given ? options->given->to : 0};
    n->dir = in->dir;
    in->kind = INPUT_DA;
    int rc = celestia_bind(&n->celestia, in->name, options, error);
    if (!rc && !options->given) rc = celestia_end(&n->celestia, &n->base.last, error);
    if (!rc) rc = log_directory(in, options->state, error);
    if (!rc) rc = heights_follow(in, &n->celestia.genesis, &n->base, error);
    height_source_close(&n->base);
    return rc;
}
