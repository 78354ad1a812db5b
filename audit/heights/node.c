/* node.c: a Celestia node as the source of heights.
 *
 * Up to the trusted header, a reader climbs from the start of the log, however old that is, and hash links tie its heights to the
 * trusted header.  Above it, a second reader follows the signatures of Celestia's validators, within the trusting period. */
#include "audit/heights/ascent.h"
#include "audit/heights/detour.h"
#include "audit/heights/network.h"
#include "audit/heights/trust.h"
#include "net/clock.h"

#include <stdlib.h>

enum { RELEASE_EVERY = 4096 /* heights */ };

struct node_source {
    struct height_source base;
    struct celestia celestia;
    struct ascent ascent;
    struct feed_reader reading;
    bool climbs;                 /* `reading` is the first of the two readers */
    struct dsdn_origin previous; /* the highest header of the climb */
    const char *dir;             /* of the follower; NULL: nothing is kept there */
    uint64_t first;              /* that the follower wanted */
};

/* ---- a node that had nothing new ---- */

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

/* ---- the two readers ---- */

static void pin(struct celestia *c, const struct dsdn_origin *header)
{
    c->pin_height = header->height;
    memcpy(c->pin_hash, header->hash, 32);
}

/* A trusted header that is wrong or has expired shows at once, and not after the climb. */
static int try_anchor(struct node_source *n, struct dsdn_error *error)
{
    struct celestia probe = n->celestia;
    struct feed_reader reading = n->reading;
    struct dsdn_da_height unused;
    uint64_t height = probe.pin_height + (n->base.last > probe.pin_height);
    probe.ahead = 1;
    int rc = celestia_reader(&probe, height, height, false, NULL, &reading.reader, error);
    if (!rc) rc = feed_from_reader(&reading, height, &unused, error);
    dsdn_reader_free(reading.reader);
    return rc;
}

/* The reader would blame the trusted header.  If the node lacks this one, the reader says so better. */
static int check_genesis_header(const struct celestia *c, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &c->genesis.event;
    uint8_t hash[32];
    if (celestia_header(c, g->da_start, hash, NULL) || dsdn_equal32(hash, g->da_start_hash)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CHAIN, "the DA header at height %llu does not match the genesis", (unsigned long long)g->da_start);
}

static int open_climb(struct node_source *n, struct dsdn_error *error)
{
    struct celestia climb = n->celestia;
    pin(&climb, &n->ascent.start);
    climb.any_age = climb.without_witnesses = true;
    n->climbs = true;
    n->previous = n->ascent.start;
    return celestia_reader(&climb, n->first, n->ascent.anchor.height, climb.own_steps, NULL, &n->reading.reader, error);
}

static int open_trusted(struct node_source *n, uint64_t from, struct dsdn_error *error)
{
    uint64_t to = n->base.last > n->ascent.goal ? n->base.last : n->ascent.goal;
    dsdn_reader_free(n->reading.reader);
    n->reading.reader = NULL;
    n->climbs = false;
    return celestia_reader(&n->celestia, from, to, n->celestia.own_steps, n->dir, &n->reading.reader, error);
}

/* The reader accepts a header on the signatures of validators who may have left long ago, so each link is checked. */
static int check_link(struct node_source *n, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    if (h->height <= n->previous.height) return DSDN_OK;
    if (h->height == n->previous.height + 1 && !dsdn_equal32(dsdn_reader_parent(n->reading.reader), n->previous.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header does not link to the header of height %llu",
                         (unsigned long long)h->height, (unsigned long long)n->previous.height);
    n->previous.height = h->height;
    memcpy(n->previous.hash, h->hash, 32);
    return h->height % RELEASE_EVERY ? DSDN_OK : dsdn_reader_release(n->reading.reader, h->height, error);
}

/* ---- the source ---- */

/* --trusted-header node means the last header, as the node tells it. */
static int choose_anchor(struct node_source *n, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct celestia *c = &n->celestia;
    struct dsdn_follow_status log;
    int rc = DSDN_OK;
    dsdn_follow_status(follow, &log);
    n->ascent.source = c->pin_height ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_NODE;
    if (!c->options->trusted_header) dsdn_follow_anchor(follow, &c->pin_height, c->pin_hash);
    if (!c->options->trusted_header && log.settled > (c->options->trusted_state ? log.first : 0)) n->ascent.source = DSDN_ANCHOR_PRIOR;
    if (!c->pin_height) {
        c->pin_height = n->base.last;
        rc = celestia_header(c, c->pin_height, c->pin_hash, error);
    }
    n->ascent.anchor.height = c->pin_height;
    memcpy(n->ascent.anchor.hash, c->pin_hash, 32);
    return rc;
}

static int begin(struct height_source *source, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    struct celestia *c = &n->celestia;
    n->first = dsdn_follow_want(follow);
    n->reading = (struct feed_reader){.options = c->options, .timeout_ms = c->timeout_ms, .whole = c->own_steps};
    if (c->options->given) { /* other workers have read the heights up to the trusted header */
        if (!c->options->trusted_header) dsdn_follow_anchor(follow, &c->pin_height, c->pin_hash);
        return open_trusted(n, 0, error);
    }
    int rc = choose_anchor(n, follow, error);
    if (!rc) rc = ascent_begin(&n->ascent, follow, n->dir, error);
    if (rc || !n->ascent.goal) return rc ? rc : open_trusted(n, 0, error);
    rc = try_anchor(n, error);
    if (!rc && n->first == c->genesis.event.da_start) rc = check_genesis_header(c, error);
    return rc ? rc : open_climb(n, error);
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    const struct given_heights *given = n->celestia.options->given;
    if (given) return given->get(given->self, &n->reading, height, out, error);
    int rc = n->climbs && height > n->ascent.anchor.height ? open_trusted(n, height, error) : DSDN_OK;
    if (!rc) rc = feed_from_reader(&n->reading, height, out, error);
    if (!rc && n->climbs) rc = check_link(n, out, error);
    return rc ? rc : ascent_pass(&n->ascent, out, error);
}

static struct dsdn_reader_anchor anchor_of(const struct node_source *n)
{
    const struct ascent *a = &n->ascent;
    struct dsdn_reader_anchor anchor = {.source = a->source, .height = a->anchor.height};
    memcpy(anchor.hash, a->anchor.hash, 32);
    if (n->celestia.options->given) return n->celestia.options->given->anchor;
    return anchor;
}

/* The reader compares the trusted header only on its way to a height, and none was read. */
static int check_unread_anchor(struct node_source *n, struct dsdn_error *error)
{
    struct dsdn_da_height header = {.height = n->ascent.anchor.height};
    int rc = celestia_header(&n->celestia, header.height, header.hash, NULL) ? DSDN_OK : ascent_pass(&n->ascent, &header, error);
    ascent_rest_on_prior(&n->ascent, &n->celestia.genesis); /* the node's word proves nothing */
    return rc;
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    if (!rc) rc = ascent_finish(&n->ascent, source, n->celestia.options, error);
    if (!rc && !facts->heights && n->ascent.behind && n->celestia.options->trusted_header) rc = check_unread_anchor(n, error);
    if (!rc && !facts->heights && n->ascent.start.height) rc = trust_witness_first(n->celestia.options, &n->ascent.start, &facts->witnessed, error);
    ascent_close(&n->ascent);
    *trusted_end = UINT64_MAX;
    feed_anchor(facts, anchor_of(n));
    return rc || facts->heights ? rc : check_unread_node(&n->celestia, source->last, n->first - 1, error);
}

static void close_source(struct height_source *source)
{
    struct node_source *n = (struct node_source *)source;
    ascent_close(&n->ascent);
    dsdn_reader_free(n->reading.reader);
    celestia_release(&n->celestia);
    free(n);
}

int node_source_open(const char *name, const struct audit_options *options, struct height_source **source,
                     const struct dsdn_genesis **genesis, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {.begin = begin, .get = get, .conclude = conclude, .close = close_source};
    struct node_source *n = calloc(1, sizeof *n);
    *source = (struct height_source *)n;
    if (!n) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    n->base = (struct height_source){.ops = &ops, .last = options->given ? options->given->to : 0, .is_live = true};
    *genesis = &n->celestia.genesis;
    int rc = celestia_bind(&n->celestia, name, options, error);
    n->celestia.own_steps = true;
    return rc || options->given ? rc : celestia_end(&n->celestia, &n->base.last, error);
}

/* An expired header still vouches for the heights up to its own, and those may hold all of --to. */
static bool ends_at_expired_header(const struct node_source *n)
{
    const struct celestia *c = &n->celestia;
    const struct audit_options *o = c->options;
    const uint64_t oldest_ms = clock_time() - 1000 * (uint64_t)DSDN_LIGHT_PERIOD;
    uint64_t first_valid = c->pin_height + 1;
    struct place to;
    if (!o->verify || !o->trusted_header || !o->to || o->state || o->given) return false;
    if (options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME, &to, NULL) || !c->pin_height || c->pin_height >= n->base.last) return false;
    return !celestia_height_after(c, oldest_ms, c->pin_height, &first_valid, NULL) && first_valid > c->pin_height;
}

static int follow_source(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct height_source *source;
    const struct dsdn_genesis *genesis;
    in->kind = INPUT_DA;
    int rc = node_source_open(in->name, options, &source, &genesis, error);
    if (!rc) {
        struct node_source *n = (struct node_source *)source;
        n->ascent.anchor.height = n->celestia.pin_height;
        memcpy(n->ascent.anchor.hash, n->celestia.pin_hash, 32);
        n->celestia.own_steps = false; /* nor proofs */
        n->dir = in->dir;
        const bool is_cut = ends_at_expired_header(n);
        if (is_cut) source->last = n->celestia.pin_height;
        rc = saved_follow(in, genesis, source, "node", &n->ascent, error);
        if (!rc && is_cut && !in->da->closed_end)
            input_warn(in, "the trusted header has expired, so no later height was read; to go on, pass a newer one with --trusted-header");
    }
    height_source_close(source);
    return rc;
}

int celestia_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    in->options = options;
    return detour_open(in, follow_source, error);
}
