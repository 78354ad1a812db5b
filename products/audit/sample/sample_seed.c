/* sample_seed.c: a seed that the author of the log could not know. */
#include "products/audit/sample/sample.h"

#include "products/audit/heights/confirm.h"
#include "net/clock.h"

#include <errno.h>
#include <sys/random.h>

#define LAG_MAX_MS 60000u /* a header's time is that of the votes for the block before it, and clocks differ */

/* Waits for the header after the node's head, which did not exist when the roots were read. */
static int next_header(struct sample *s, struct celestia *c, struct dsdn_error *error)
{
    struct feed_reader node = {.options = s->options, .timeout_ms = c->timeout_ms};
    struct dsdn_da_height next;
    uint64_t head = 0, asked_ms = clock_time();
    c->with_witnesses = true;
    if (!s->options->trusted_header) c->pin_height = 0; /* the one in the genesis has usually expired */
    int rc = celestia_head(c, &head, error);
    if (!rc) rc = witnesses_probe(s->options, &c->genesis, error);
    if (!rc) rc = celestia_reader(c, head, head + 1, false, NULL, &node.reader, error);
    if (!rc) rc = feed_from_reader(&node, head, &next, error);
    if (!rc) rc = feed_from_reader(&node, head + 1, &next, error);
    if (!rc && next.time_ms + LAG_MAX_MS < asked_ms)
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the node is behind: header %llu is %llu s old, so it cannot serve as a seed",
                       (unsigned long long)next.height, (unsigned long long)(asked_ms - next.time_ms) / 1000);
    if (!rc) rc = witnesses_require(c, &next, error);
    if (!rc) {
        s->seed_height = next.height;
        memcpy(s->seed_header, next.hash, 32);
        s->seed = dsdn_load64_be(next.hash) >> 1;
    }
    dsdn_reader_free(node.reader);
    return rc;
}

int sample_seed(struct sample *s, struct dsdn_error *error)
{
    const struct audit_options *o = s->options;
    s->seed_source = o->seed_from ? SEED_FROM_CELESTIA : o->seed != SEED_NONE ? SEED_FROM_OPTION : SEED_FROM_SYSTEM;
    s->seed = o->seed;
    if (s->seed_source == SEED_FROM_OPTION) return DSDN_OK;
    if (s->seed_source == SEED_FROM_CELESTIA) {
        struct celestia node;
        int rc = celestia_bind(&node, o->seed_from, o, error);
        if (!rc) rc = next_header(s, &node, error);
        celestia_release(&node);
        return rc;
    }
    if (getrandom(&s->seed, sizeof s->seed, 0) != sizeof s->seed)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for the seed");
    s->seed >>= 1; /* never SEED_NONE */
    return DSDN_OK;
}
