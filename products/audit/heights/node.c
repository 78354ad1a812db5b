/* node.c: a Celestia node as the source of heights.
 *
 * Up to the trusted header, a reader climbs from the start of the log, however old that is, and hash links tie its heights to the
 * trusted header.  Above it, a second reader follows the signatures of Celestia's validators, within the trusting period. */
#include "adapters/expired.h"
#include "products/audit/heights/ascent.h"
#include "products/audit/heights/network.h"
#include "net/clock.h"

#include <stdlib.h>

enum { RELEASE_EVERY = 4096 /* heights */ };

struct node_source {
    struct height_source base;
    struct celestia celestia;
    struct ascent ascent;
    struct feed_reader reading;
    bool climbs;                 /* `reading` is the first of the two readers */
    struct dsdn_origin previous; /* the highest header that was read */
    const char *dir;             /* of the follower; NULL: nothing is kept there */
    uint64_t first;              /* that the follower wanted */
};

/* ---- the two readers ---- */

static void pin(struct celestia *c, const struct dsdn_origin *header)
{
    c->pin_height = header->height;
    memcpy(c->pin_hash, header->hash, 32);
}

/* A trusted header that is wrong or has expired shows at once, and not after the climb. */
static int try_anchor(const struct node_source *n, struct dsdn_error *error)
{
    struct celestia probe = n->celestia;
    probe.ahead = 1;
    return celestia_verify_header(&probe, probe.pin_height + (n->base.last > probe.pin_height), probe.own_steps, &(struct dsdn_origin){0}, error);
}

static int open_climb(struct node_source *n, struct dsdn_error *error)
{
    struct celestia climb = n->celestia;
    pin(&climb, &n->ascent.start);
    climb.any_age = true;
    n->climbs = true;
    return celestia_reader(&climb, n->first, n->ascent.named.header.height, climb.own_steps, NULL, &n->reading.reader, error);
}

static int open_trusted(struct node_source *n, uint64_t from, struct dsdn_error *error)
{
    uint64_t to = n->base.last > n->ascent.goal ? n->base.last : n->ascent.goal;
    dsdn_reader_free(n->reading.reader);
    n->reading.reader = NULL;
    n->climbs = false;
    return celestia_reader(&n->celestia, from, to, n->celestia.own_steps, n->dir, &n->reading.reader, error);
}

/* A reader may accept a header on its signatures alone, but a vouch for a later one holds only along the links. */
static int check_link(struct node_source *n, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    if (h->height <= n->previous.height) return DSDN_OK;
    if (h->height == n->previous.height + 1 && !dsdn_equal32(dsdn_reader_parent(n->reading.reader), n->previous.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header does not link to the header of height %llu",
                         (unsigned long long)h->height, (unsigned long long)n->previous.height);
    n->previous.height = h->height;
    memcpy(n->previous.hash, h->hash, 32);
    return !n->climbs || h->height % RELEASE_EVERY ? DSDN_OK : dsdn_reader_release(n->reading.reader, h->height, error);
}

/* ---- the source ---- */

static bool has_expired(const struct celestia *c, uint64_t height)
{
    const uint64_t oldest_ms = clock_time() - (1000 * (uint64_t)DSDN_LIGHT_PERIOD);
    uint64_t first_valid = height + 1;
    return !celestia_height_after(c, oldest_ms, height, &first_valid, NULL) && first_valid > height;
}

/* A node is not read beyond an expired header.  A log that is read a second time can do with the newest header
 * of the first, although nobody may have vouched for it. */
static void prefer_saved_header(struct node_source *n)
{
    const struct trust *saved = n->ascent.replaced;
    const uint64_t named = n->ascent.named.header.height;
    uint8_t unused[32];
    if (saved && saved->anchor.kind > ANCHOR_SOURCE && saved->top.height > named &&
        has_expired(&n->celestia, named) && !celestia_header(&n->celestia, saved->top.height, unused, NULL))
        n->ascent.named = (struct anchor){saved->top, ANCHOR_PRIOR};
}

/* --trusted-header node means the last header, as the node tells it.  A merge names the last header of its
 * plan, which proves as little until confirm_plan() has compared it. */
static int name_header(struct node_source *n, struct dsdn_error *error)
{
    const struct given_heights *given = n->celestia.options->given;
    struct anchor *named = &n->ascent.named;
    if (given) *named = (struct anchor){header_make(given->to, 0, given->top), ANCHOR_SOURCE};
    if (given || named->kind != ANCHOR_SOURCE) return DSDN_OK;
    named->header.height = n->base.last;
    return celestia_header(&n->celestia, n->base.last, named->header.hash, error);
}

static int begin(struct height_source *source, struct dsdn_follow *follow, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    struct celestia *c = &n->celestia;
    n->first = dsdn_follow_want(follow);
    n->reading = (struct feed_reader){.options = c->options, .timeout_ms = c->timeout_ms, .whole = c->own_steps};
    int rc = name_header(n, error);
    if (!rc) prefer_saved_header(n);
    if (!rc) rc = ascent_begin(&n->ascent, &c->genesis, follow, n->dir, error);
    if (rc) return rc;
    n->previous = n->ascent.start;
    if (c->options->given) return open_trusted(n, 0, error);
    pin(c, ascent_root(&n->ascent));
    if (!n->ascent.goal) return open_trusted(n, 0, error);
    rc = try_anchor(n, error);
    if (!rc && n->first == c->genesis.event.da_start) rc = celestia_check_genesis(c, error);
    return rc ? rc : open_climb(n, error);
}

static int get(struct height_source *source, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    const struct given_heights *given = n->celestia.options->given;
    int rc = n->climbs && height > n->ascent.named.header.height ? open_trusted(n, height, error) : DSDN_OK;
    if (!rc) rc = given ? given->get(given->self, &n->reading, height, out, error) : feed_from_reader(&n->reading, height, out, error);
    if (!rc && !given) rc = check_link(n, out, error);
    return rc ? rc : ascent_pass(&n->ascent, out, error);
}

static int conclude(struct height_source *source, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct node_source *n = (struct node_source *)source;
    if (!rc) rc = ascent_finish(&n->ascent, source, n->celestia.options, error);
    *trusted_end = UINT64_MAX;
    facts->trust.anchor = n->ascent.trust.anchor;
    return rc;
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
    n->base.linker = celestia_linker(&n->celestia);
    if (!rc) rc = celestia_anchor(options, *genesis, &n->ascent.named, error);
    return rc || options->given ? rc : celestia_end(&n->celestia, &n->base.last, error);
}

/* An expired header still vouches for the heights up to its own, and those may hold all of --to. */
static bool ends_at_expired_header(const struct node_source *n, struct place to)
{
    const struct celestia *c = &n->celestia;
    const struct audit_options *o = c->options;
    if (!o->verify || !o->trusted_header || !to.kind || to.kind == PLACE_HEIGHT || o->state || o->given) return false;
    return c->pin_height && c->pin_height < n->base.last && has_expired(c, c->pin_height);
}

static int check_not_behind(const struct node_source *n, struct dsdn_error *error)
{
    const struct audit_options *o = n->celestia.options;
    if (n->base.last + 1 >= n->first || !n->ascent.saved_top || o->to || o->follow) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the node is behind, or its chain was reset: its head is height %llu, and --state has already read %llu",
                     (unsigned long long)n->base.last, (unsigned long long)n->first - 1);
}

int celestia_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct height_source *source;
    const struct dsdn_genesis *genesis;
    in->kind = INPUT_DA;
    int rc = node_source_open(in->name, options, &source, &genesis, error);
    if (!rc) {
        struct node_source *n = (struct node_source *)source;
        n->celestia.own_steps = false; /* nor proofs */
        n->dir = in->dir;
        const bool is_cut = ends_at_expired_header(n, in->plan.to);
        if (is_cut) source->last = n->celestia.pin_height;
        rc = saved_follow(in, genesis, source, "node", &n->ascent, error);
        if (!rc && !in->pins.difference.code) rc = check_not_behind(n, error);
        /* A node's reader has verified nothing from the genesis' header, if it continued a saved log. */
        if (!rc && in->da->trust.anchor.kind == ANCHOR_BASE && n->ascent.saved_top && n->first > in->da->start)
            in->da->trust.anchor.kind = ANCHOR_PRIOR;
        if (!rc && is_cut && !in->da->closed_end)
            input_warn(in, "the trusted header has expired, so no later height was read; to go on, pass a newer one with --trusted-header, which "
                           EXPIRED_HEADER_COMMAND " prints");
    }
    height_source_close(source);
    return rc;
}
