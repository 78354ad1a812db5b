/* sample_publish.c: publishes the log of a generated network (`dsdn-coordinator sample --shape`). */
#include "products/network/coordinator/sample.h"

#include "adapters/primary.h"
#include "net/clock.h"
#include "roles/generator/shape.h"
#include "products/network/coordinator/entries.h"

enum { WAIT_MS = 60000, POLL_MS = 10 };

struct publishing {
    struct genesis_primary primary;
    struct dsdn_da_post *post;
};

/* The chain is not waited for: a block follows each batch. */
static int newest_header(void *self, uint64_t time_ms, struct dsdn_origin *origin, struct dsdn_error *error)
{
    const struct publishing *p = self;
    (void)time_ms, (void)error;
    *origin = p->primary.newest;
    return DSDN_OK;
}

static int submit(struct dsdn_da_post *post, const struct dsdn_generated_batch *batch, uint64_t *height, struct dsdn_error *error)
{
    struct dsdn_da_result result;
    uint8_t id[1][32];
    int rc = post->ops->prepare(post, &(struct dsdn_view){batch->bytes, batch->len}, 1, id, error);
    if (!rc) rc = post->ops->send(post, error);
    while (!rc && !post->ops->result(post, &result)) rc = post->ops->run(post, WAIT_MS, error);
    if (rc) return rc;
    *height = result.height;
    if (result.meaning.outcome == DSDN_OUTCOME_INCLUDED) return DSDN_OK;
    return dsdn_fail(error, result.error.code, "batch %llu was not published: %.300s", (unsigned long long)batch->sequence,
                     result.error.message);
}

static int publish(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    struct publishing *p = self;
    struct dsdn_da_height block;
    enum dsdn_da_answer answer;
    uint64_t height;
    int rc = submit(p->post, batch, &height, error);
    if (!rc) rc = dsdn_da_seek(p->primary.da, height, NULL, error);
    if (rc) return rc;
    uint64_t end_ms = clock_ticks() + WAIT_MS;
    do rc = dsdn_da_next(p->primary.da, WAIT_MS, &block, &answer, error);
    while (rc == DSDN_E_AGAIN && clock_ticks() < end_ms);
    if (rc) return rc;
    p->primary.newest = (struct dsdn_origin){.height = block.height, .time_ms = block.time_ms};
    memcpy(p->primary.newest.hash, block.hash, 32);
    return DSDN_OK;
}

int sample_publish(const struct sample_options *options, const struct genesis_options *node, struct dsdn_error *error)
{
    struct publishing p = {.post = NULL};
    struct dsdn_genesis genesis = {0};
    struct genesis_options eager = *node;
    eager.poll_ms = POLL_MS;
    int rc = genesis_open_primary(&eager, &p.primary, error);
    if (rc) return rc;
    const struct dsdn_shape_primary primary = {p.primary.chain_id, node->ns, p.primary.newest, newest_header};
    const struct dsdn_shape_options make = {
        .shape = options->shape, .seed = options->seed, .events = options->events, .primary = &primary, .emit = publish, .self = &p};
    rc = dsdn_shape_genesis(&make, &genesis, error);
    if (!rc) rc = genesis_save(node->output, &genesis, NULL, error);
    if (!rc) rc = p.primary.da->ops->post_open(p.primary.da, &(struct dsdn_da_post_options){.ns = NULL}, &p.post, error);
    if (!rc) rc = dsdn_shape_generate(&make, error);
    if (p.post) p.post->ops->close(p.post);
    dsdn_da_close(p.primary.da);
    dsdn_genesis_free(&genesis);
    return rc;
}
