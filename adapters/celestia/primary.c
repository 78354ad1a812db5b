/* primary.c: Celestia behind the DA interface: the verifying reader, and posts that share one endpoint. */
#include "adapters/celestia/primary.h"

#include "adapters/celestia/verify/light.h"
#include "adapters/celestia/post.h"
#include "adapters/celestia/reader.h"

#include <stdlib.h>

_Static_assert(DSDN_PRIMARY_URL_MAX == DSDN_ENDPOINT_URL_MAX, "one limit for URLs");
_Static_assert(DSDN_PRIMARY_PERIOD == DSDN_LIGHT_PERIOD, "one trusting period");

struct primary {
    struct dsdn_da base;
    struct dsdn_primary_options options; /* its strings are in `strings` */
    struct dsdn_reader *reader;
    struct dsdn_endpoint posting;        /* opened for the first post */
    bool posting_open;
    struct dsdn_endpoint_metrics earlier; /* of the readers that were replaced */
    bool failed;               /* a read found the node unreachable or was refused ... */
    uint64_t failed_responses; /* ... after this many responses */
    char name[DSDN_ENDPOINT_URL_MAX + 5];
    char strings[];
};

static struct dsdn_endpoint_options endpoint_options(const struct dsdn_primary_options *o)
{
    return (struct dsdn_endpoint_options){.url = o->url,
                                          .token_file = o->token_file,
                                          .without_token = o->without_token,
                                          .without_tuning = o->without_tuning,
                                          .timeout_ms = o->timeout_ms,
                                          .retry_cnt = o->without_retries ? UINT32_MAX : 0};
}

static int reader_at(const struct dsdn_primary_options *o, uint64_t from, const struct dsdn_origin *trusted,
                     struct dsdn_reader **reader, struct dsdn_error *error)
{
    struct dsdn_endpoint_options endpoint = endpoint_options(o);
    struct dsdn_reader_options options = {.endpoints = &endpoint,
                                          .endpoint_cnt = 1,
                                          .chain_id = o->chain_id,
                                          .from = from,
                                          .pin_height = trusted->height,
                                          .state_dir = o->state_dir,
                                          .poll_ms = o->poll_ms,
                                          .subscribe = o->subscribe,
                                          .proofs = o->proofs,
                                          .own_steps = o->proofs};
    memcpy(options.ns, o->ns, DSDN_NAMESPACE_LEN);
    memcpy(options.pin_hash, trusted->hash, 32);
    return dsdn_reader_new(&options, reader, error);
}

/* An old pin is still compared with the headers that were verified, but trust does not go back to it. */
static int open_reader(const struct dsdn_primary_options *o, uint64_t from, const struct dsdn_origin *trusted,
                       struct dsdn_reader **reader, struct dsdn_error *error)
{
    if (o->pin.height) {
        int rc = reader_at(o, from, &o->pin, reader, error);
        if (rc || dsdn_reader_anchor(*reader).height >= trusted->height) return rc;
        dsdn_reader_free(*reader);
    }
    return reader_at(o, from, trusted, reader, error);
}

static int open_posting(struct primary *p, struct dsdn_error *error)
{
    struct dsdn_endpoint_options endpoint = endpoint_options(&p->options);
    int rc = p->posting_open ? DSDN_OK : dsdn_endpoint_open(&p->posting, &endpoint, error);
    p->posting_open = !rc;
    return rc;
}

static uint64_t responses_of(const struct dsdn_reader *reader)
{
    const struct dsdn_endpoint_metrics *m = &dsdn_reader_endpoint(reader, 0)->metrics;
    uint64_t responses = 0;
    for (int i = 0; i < DSDN_CELESTIA_OPERATION_CNT; i++) responses += m->operations[i].calls - m->operations[i].failures;
    return responses;
}

static int next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error)
{
    struct primary *p = (struct primary *)da;
    int rc = dsdn_reader_next(p->reader, wait_ms, height, answer, error);
    if (!rc) {
        p->failed = false;
    } else if (*answer == DSDN_DA_TIMEOUT || *answer == DSDN_DA_UNAVAILABLE || *answer == DSDN_DA_UNAUTHORISED) {
        p->failed = true;
        p->failed_responses = responses_of(p->reader);
    }
    return rc;
}

static int seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    struct primary *p = (struct primary *)da;
    struct dsdn_reader *reader;
    if (!trusted) return dsdn_reader_seek(p->reader, height, error);
    int rc = open_reader(&p->options, height, trusted, &reader, error);
    if (rc) return rc;
    if (p->reader) dsdn_endpoint_add_metrics(&p->earlier, &dsdn_reader_endpoint(p->reader, 0)->metrics);
    dsdn_reader_free(p->reader);
    p->reader = reader;
    p->failed = false;
    return DSDN_OK;
}

static void release(struct dsdn_da *da, uint64_t height)
{
    struct primary *p = (struct primary *)da;
    (void)dsdn_reader_release(p->reader, height, NULL); /* a file that stays longer does no harm */
}

static uint64_t wanted(const struct dsdn_da *da)
{
    const struct primary *p = (const struct primary *)da;
    return dsdn_reader_wanted(p->reader);
}

static struct dsdn_da_head head(const struct dsdn_da *da)
{
    const struct primary *p = (const struct primary *)da;
    struct dsdn_reader_head seen = dsdn_reader_head(p->reader);
    return (struct dsdn_da_head){seen.height, seen.time_ms};
}

static struct dsdn_da_health health(const struct dsdn_da *da)
{
    const struct primary *p = (const struct primary *)da;
    uint64_t responses = responses_of(p->reader);
    bool down = p->failed && responses == p->failed_responses;
    /* While the node cannot be read, no inclusion can be confirmed either. */
    return (struct dsdn_da_health){
        .responses = responses, .too_old = dsdn_reader_too_old(p->reader), .cannot_read = down, .cannot_post = down};
}

static int post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error)
{
    struct primary *p = (struct primary *)da;
    struct dsdn_da_post_options with_ns = *options;
    if (!with_ns.ns) with_ns.ns = p->options.ns;
    int rc = open_posting(p, error);
    return rc ? rc : dsdn_celestia_post_open(&p->posting, &with_ns, post, error);
}

/* The node with the counters of reads and posts added up. */
static struct dsdn_endpoint whole_node(const struct primary *p)
{
    struct dsdn_endpoint node = *dsdn_reader_endpoint(p->reader, 0);
    dsdn_endpoint_add_metrics(&node.metrics, &p->earlier);
    if (p->posting_open) dsdn_endpoint_add_metrics(&node.metrics, &p->posting.metrics);
    return node;
}

static bool counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *out)
{
    if (index >= DSDN_CELESTIA_OPERATION_CNT) return false;
    struct dsdn_endpoint node = whole_node((const struct primary *)da);
    *out = (struct dsdn_da_counter){.method = dsdn_celestia_operation_method((enum dsdn_celestia_operation)index),
                                    .calls = node.metrics.operations[index].calls,
                                    .failures = node.metrics.operations[index].failures,
                                    .microseconds = node.metrics.operations[index].microseconds};
    return true;
}

static void write_status(const struct dsdn_da *da, struct dsdn_text *t)
{
    struct dsdn_endpoint node = whole_node((const struct primary *)da);
    dsdn_endpoint_write_metrics(t, &node);
}

static void close_primary(struct dsdn_da *da)
{
    struct primary *p = (struct primary *)da;
    dsdn_reader_free(p->reader);
    dsdn_endpoint_close(&p->posting);
    free(p);
}

static const struct dsdn_da_ops ops = {.next = next,
                                       .seek = seek,
                                       .release = release,
                                       .wanted = wanted,
                                       .head = head,
                                       .health = health,
                                       .post_open = post_open,
                                       .counter = counter,
                                       .write = write_status,
                                       .close = close_primary};

const char *dsdn_primary_chain_id(const struct dsdn_da *da)
{
    return da->ops == &ops ? dsdn_reader_chain_id(((const struct primary *)da)->reader) : NULL;
}

struct dsdn_chain *dsdn_celestia_chain(struct dsdn_da *da)
{
    return da->ops == &ops ? dsdn_reader_chain(((struct primary *)da)->reader) : NULL;
}

bool dsdn_celestia_has_wanted(const struct dsdn_da *da)
{
    return da->ops == &ops && dsdn_reader_has_wanted(((const struct primary *)da)->reader);
}

/* Allocates a layer with its own copy of the options. */
static struct primary *primary_new(const struct dsdn_primary_options *options)
{
    struct dsdn_primary_options o = *options;
    const char **strings[] = {&o.url, &o.token_file, &o.chain_id, &o.state_dir};
    enum { STRING_CNT = sizeof strings / sizeof *strings };
    size_t len = 0;
    for (int i = 0; i < STRING_CNT; i++) len += *strings[i] ? strlen(*strings[i]) + 1 : 0;
    struct primary *p = calloc(1, sizeof *p + len);
    if (!p) return NULL;
    char *at = p->strings;
    for (int i = 0; i < STRING_CNT; i++) {
        if (!*strings[i]) continue;
        size_t size = strlen(*strings[i]) + 1;
        *strings[i] = memcpy(at, *strings[i], size);
        at += size;
    }
    p->options = o;
    return p;
}

int dsdn_celestia_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error)
{
    struct primary *p = primary_new(options);
    *da = NULL;
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the Celestia client");
    int rc = seek(&p->base, options->from, &options->trusted, error);
    if (rc) {
        close_primary(&p->base);
        return rc;
    }
    const struct dsdn_endpoint *node = dsdn_reader_endpoint(p->reader, 0);
    memcpy(p->name, node->name, sizeof p->name);
    p->base = (struct dsdn_da){.ops = &ops,
                               .kind = DSDN_DA_PRIMARY,
                               .name = p->name,
                               .token_exposed = dsdn_endpoint_exposes_token(node),
                               .token_readable = node->token_open};
    *da = &p->base;
    return DSDN_OK;
}
