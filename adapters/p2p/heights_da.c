/* heights_da.c: the primary DA layer of a process that keeps proofs.  It reads from all its sources
 * (heights_sources.c), or without a Celestia node from the peers.
 *
 * After a restart its caller may want a height above the end of the store, because it has a cache of its own.  The source is
 * then set back to that end, and the heights in between go to the store alone. */
#include "adapters/celestia/verify/chain.h"
#include "adapters/p2p/heights_private.h"

#include <stdlib.h>

enum { REFILL_MAX = 4096, REFILL_AT_ONCE = 256, REFILL_MS = 30000, TRUSTED_REACH = 16 };

struct heights_da {
    struct dsdn_da base;
    struct heights *heights;
    struct dsdn_da *node; /* that of `sources`; NULL: heights->reader is the source */
    struct heights_sources sources;
    struct dsdn_primary_options options;
    char *chain_id, *state_dir;
    uint64_t wanted, trusted;
    uint64_t refill_ms; /* when the first height below `wanted` came; 0: none has */
    bool placed;  /* the source was set for `wanted` */
    bool has_gap; /* the heights behind the store were pruned */
    bool too_old, unreachable;
    struct dsdn_da_post no_post;
};

static struct heights_da *self_of(struct dsdn_da *da)
{
    return (struct heights_da *)da;
}

static const struct heights_da *const_self_of(const struct dsdn_da *da)
{
    return (const struct heights_da *)da;
}

/* ---- the source ---- */

static uint64_t position(const struct heights_da *d)
{
    return d->node ? d->sources.next : d->heights->reader->next;
}

static int move_source(struct heights_da *d, uint64_t height, struct dsdn_error *error)
{
    if (position(d) == height) return DSDN_OK;
    if (d->node) return heights_sources_seek(&d->sources, height, NULL, error);
    peer_reader_seek(d->heights->reader, height);
    return DSDN_OK;
}

/* The last stored height is read again, for its step.  A new span includes a trusted header just below it,
 * which others who begin at the same checkpoint need. */
static uint64_t start_of_reading(const struct heights_da *d)
{
    const struct heights *h = d->heights;
    if (!h->options.store || d->wanted <= h->end) return d->wanted;
    if (h->end && !d->has_gap && d->wanted - h->end <= REFILL_MAX) return h->end > h->announced.height ? h->end : h->end + 1;
    return d->node && d->trusted && d->trusted < d->wanted && d->wanted - d->trusted <= TRUSTED_REACH ? d->trusted : d->wanted;
}

static int read_source(struct heights_da *d, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                       struct dsdn_error *error)
{
    if (d->node) return heights_sources_next(&d->sources, wait_ms, height, answer, error);
    heights_sources_choose_copies(d->heights->reader);
    return peer_reader_next(d->heights->reader, wait_ms, height, answer, error);
}

/* A peer that alone has the heights below the wanted one could hand them out for hours. */
static bool is_refill_overdue(const struct heights_da *d)
{
    return d->heights->reader && d->refill_ms && heights_now(d->heights) - d->refill_ms >= REFILL_MS;
}

/* ---- posting, which peers refuse ---- */

static int refuse_send(struct dsdn_da_post *post, struct dsdn_error *error)
{
    (void)post;
    return dsdn_fail(error, DSDN_E_USAGE, "peers cannot post to Celestia: that needs a Celestia node of your own (--da URL)");
}

static int refuse_blobs(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32], struct dsdn_error *error)
{
    (void)blobs, (void)cnt, (void)ids;
    return refuse_send(post, error);
}

static int run_nothing(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error)
{
    (void)post, (void)wait_ms, (void)error;
    return DSDN_OK;
}

static bool no_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    (void)post, (void)result;
    return false;
}

static bool no_head(struct dsdn_da_post *post, uint64_t *height)
{
    (void)post;
    *height = 0;
    return false;
}

static struct dsdn_da_cost no_cost(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt)
{
    (void)post, (void)lens, (void)cnt;
    return (struct dsdn_da_cost){0, 0};
}

static void end_nothing(struct dsdn_da_post *post)
{
    (void)post;
}

static const struct dsdn_da_post_ops no_post_ops = {.prepare = refuse_blobs,
                                                    .send = refuse_send,
                                                    .ask_head = refuse_send,
                                                    .run = run_nothing,
                                                    .result = no_result,
                                                    .head = no_head,
                                                    .cancel = end_nothing,
                                                    .cost = no_cost,
                                                    .close = end_nothing};

/* ---- the operations ---- */

static int next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error)
{
    struct heights_da *d = self_of(da);
    *answer = DSDN_DA_UNAVAILABLE;
    int rc = d->placed ? DSDN_OK : move_source(d, start_of_reading(d), error);
    if (rc) return rc;
    d->placed = true;
    for (int i = 0; i < REFILL_AT_ONCE; i++, wait_ms = 0) {
        rc = read_source(d, wait_ms, height, answer, error);
        if (!rc || *answer == DSDN_DA_PRUNED) d->has_gap = rc;
        if (rc && (*answer == DSDN_DA_PRUNED || is_refill_overdue(d)) && position(d) < d->wanted) {
            rc = move_source(d, d->wanted, error);
            if (!rc) continue;
        }
        d->too_old = rc && (*answer == DSDN_DA_PRUNED || rc == DSDN_E_UNVERIFIED);
        d->unreachable = rc && (*answer == DSDN_DA_UNAVAILABLE || *answer == DSDN_DA_TIMEOUT);
        if (rc) return rc;
        if (d->heights->reader && !d->refill_ms) d->refill_ms = heights_now(d->heights);
        if (height->height < d->wanted) continue;
        d->refill_ms = 0;
        d->wanted++;
        return DSDN_OK;
    }
    *answer = DSDN_DA_FUTURE;
    return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: earlier heights are being read for peers", (unsigned long long)d->wanted);
}

static int open_reader(struct heights_da *d, uint64_t from, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    struct dsdn_primary_options options = d->options;
    struct peer_reader *reader;
    options.from = from;
    options.trusted = *trusted;
    int rc = peer_reader_new(d->heights, &options, &reader, error);
    if (rc) return rc;
    peer_reader_free(d->heights->reader);
    d->heights->reader = reader;
    return DSDN_OK;
}

static int seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    struct heights_da *d = self_of(da);
    if (!height || height > INT64_MAX) return dsdn_fail(error, DSDN_E_USAGE, "invalid block height: %llu", (unsigned long long)height);
    int rc = !trusted ? DSDN_OK : d->node ? heights_sources_seek(&d->sources, height, trusted, error) : open_reader(d, height, trusted, error);
    if (rc) return rc;
    if (trusted) d->trusted = trusted->height;
    d->wanted = height;
    d->refill_ms = 0;
    d->placed = d->too_old = false;
    return DSDN_OK;
}

static void release(struct dsdn_da *da, uint64_t height)
{
    struct heights_da *d = self_of(da);
    if (d->node)
        dsdn_da_release(d->node, height);
    else
        (void)dsdn_chain_release(d->heights->reader->chain, height < position(d) ? height : position(d), NULL);
}

static uint64_t wanted(const struct dsdn_da *da)
{
    return const_self_of(da)->wanted;
}

static struct dsdn_da_head head(const struct dsdn_da *da)
{
    const struct heights_da *d = const_self_of(da);
    if (d->node) return heights_sources_head(&d->sources);
    const struct peer_reader *r = d->heights->reader;
    struct dsdn_da_head found = peer_reader_head(r);
    /* While the store is refilled the head may lie below the wanted height, which would read as "nothing is missing". */
    return r->was_current || found.height >= d->wanted ? found : (struct dsdn_da_head){0, 0};
}

static struct dsdn_da_health health(const struct dsdn_da *da)
{
    const struct heights_da *d = const_self_of(da);
    if (d->node) return heights_sources_health(&d->sources);
    return (struct dsdn_da_health){
        .responses = d->heights->reader->responses, .too_old = d->too_old, .cannot_read = d->unreachable, .cannot_post = true};
}

static int post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error)
{
    struct heights_da *d = self_of(da);
    if (d->node) return d->node->ops->post_open(d->node, options, post, error);
    *post = &d->no_post;
    return DSDN_OK;
}

static bool counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *out)
{
    static const char *const methods[REQUEST_KINDS] = {"peers.Recent", "peers.Proofs", "peers.Headers", "peers.Step"};
    const struct heights_da *d = const_self_of(da);
    if (d->node) return dsdn_da_counter(d->node, index, out);
    if (index >= REQUEST_KINDS) return false;
    *out = d->heights->reader->counters[index];
    out->method = methods[index];
    return true;
}

static void write_status(const struct dsdn_da *da, struct dsdn_text *t)
{
    const struct heights_da *d = const_self_of(da);
    struct heights_status status;
    if (d->node) {
        dsdn_da_write(d->node, t);
        return;
    }
    heights_status(d->heights, &status);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "peers", d->heights->swarm ? swarm_count(d->heights->swarm) : 0);
    dsdn_text_key(t, "current");
    dsdn_text_bool(t, status.current);
    dsdn_text_member_u64(t, "verified_height", status.newest.height);
    dsdn_text_member_u64(t, "received_bytes", status.received_bytes);
    dsdn_text_member_u64(t, "withheld", status.withheld);
    dsdn_text_member_u64(t, "false_responses", status.false_responses);
    dsdn_text_close(t, '}');
}

static void close_da(struct dsdn_da *da)
{
    struct heights_da *d = self_of(da);
    heights_sources_close(&d->sources);
    peer_reader_free(d->heights->reader);
    d->heights->reader = NULL;
    free(d->chain_id);
    free(d->state_dir);
    free(d);
}

/* ---- opening ---- */

static struct heights_da *da_new(struct heights *h, const struct dsdn_primary_options *options)
{
    static const struct dsdn_da_ops ops = {next, seek, release, wanted, head, health, post_open, counter, write_status, close_da};
    struct heights_da *d = malloc(sizeof *d);
    if (!d) return NULL;
    *d = (struct heights_da){.base = {.ops = &ops, .kind = DSDN_DA_PRIMARY, .name = "peers"},
                             .heights = h,
                             .wanted = options->from,
                             .trusted = options->trusted.height};
    return d;
}

int heights_open_peers_da(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_da **da,
                          struct dsdn_error *error)
{
    struct heights_da *d = da_new(h, options);
    *da = NULL;
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read from peers");
    d->base.from_ledger = h->copy_first != 0;
    d->base.from_peers = !d->base.from_ledger;
    if (d->base.from_ledger) d->base.name = "the ledger's URL";
    d->no_post.ops = &no_post_ops;
    d->chain_id = options->chain_id ? strdup(options->chain_id) : NULL;
    d->state_dir = options->state_dir ? strdup(options->state_dir) : NULL;
    d->options = (struct dsdn_primary_options){.chain_id = d->chain_id, .state_dir = d->state_dir, .pin = options->pin};
    memcpy(d->options.ns, options->ns, DSDN_NAMESPACE_LEN);
    bool copied = !d->chain_id == !options->chain_id && !d->state_dir == !options->state_dir;
    int rc = copied ? seek(&d->base, options->from, &options->trusted, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read from peers");
    if (rc)
        close_da(&d->base);
    else
        *da = &d->base;
    return rc;
}

int heights_open_node_da(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_da *node, struct dsdn_da **da,
                         struct dsdn_error *error)
{
    struct heights_da *d = da_new(h, options);
    *da = NULL;
    if (!d) {
        dsdn_da_close(node);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to pass heights on to peers");
    }
    d->node = node;
    (void)heights_sources_open(&d->sources, h, options, node, 0, NULL); /* only that of a gap can fail */
    d->base.name = node->name;
    d->base.token_exposed = node->token_exposed;
    d->base.token_readable = node->token_readable;
    *da = &d->base;
    return DSDN_OK;
}
