#include "products/audit/derive/avail.h"

#include "adapters/avail.h"
#include "products/audit/heights/closing.h"
#include "net/clock.h"

#define PREFIX "avail:"

enum { WAIT_MS = 100 };

struct reading {
    const struct audit_options *options;
    struct dsdn_da *da;
    struct feed feed;
    bool has_height;
};

bool avail_named(const char *name)
{
    return strncmp(name, PREFIX, strlen(PREFIX)) == 0;
}

/* The head that is known after the first height is the last one to read. */
static int get_height(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct reading *r = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    enum dsdn_da_answer answer;
    uint64_t end_ms = clock_ticks() + 1000 * (r->options->timeout ? r->options->timeout : CELESTIA_TIMEOUT);
    int rc = dsdn_da_wanted(r->da) == height ? DSDN_OK : dsdn_da_seek(r->da, height, NULL, error);
    if (rc) return rc;
    do {
        if (options_stopped(r->options))
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %llu", (unsigned long long)height);
        rc = dsdn_da_next(r->da, WAIT_MS, out, &answer, &why);
    } while (rc == DSDN_E_AGAIN && clock_ticks() < end_ms);
    if (rc && error) *error = why;
    r->has_height |= !rc;
    if (r->feed.to == UINT64_MAX) r->feed.to = dsdn_da_head(r->da).height;
    return rc;
}

static int open_layer(struct reading *r, const char *url, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct audit_options *o = r->options;
    const struct dsdn_ev_genesis_declared *g = &genesis->event;
    char chain_id[64] = "";
    struct dsdn_primary_options layer = {.url = url, .token_file = o->token_file, .chain_id = chain_id, .from = g->da_start};
    if (!dsdn_avail_genesis(genesis))
        return dsdn_fail_at(error, DSDN_E_USAGE, o->genesis, DSDN_NO_OFFSET, "this network is not on Avail");
    if (o->state || o->witness.cnt || strchr(url, '?'))
        return dsdn_fail(error, DSDN_E_USAGE, "an Avail source takes no --state, no --witness and no ?namespace=");
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < 63 ? g->da_chain_id.len : 63);
    memcpy(layer.ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    int rc = celestia_pin(o, genesis, &layer.pin.height, layer.pin.hash, error);
    return rc ? rc : dsdn_avail_open(&layer, &r->da, error);
}

int avail_open(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const struct audit_options *options = in->options;
    struct da_facts facts = {.da_start = 0};
    struct closing closing = {0};
    struct reading r = {.options = options};
    r.feed = (struct feed){.options = options, .genesis = genesis, .to = UINT64_MAX, .get = get_height, .self = &r, .facts = &facts, .conduct = &in->conduct};
    int rc = open_layer(&r, in->name + strlen(PREFIX), genesis, error);
    if (!rc) rc = feed_follow(in->dir, genesis, options, NULL, &r.feed.follow, error);
    if (!rc) rc = closing_begin(&closing, in, r.feed.follow, error);
    r.feed.closing = &closing;
    if (!rc) rc = feed_run(&r.feed, error);
    if (!rc && r.has_height) pins_agree(&in->pins, PIN_HEADER); /* the layer compares it before it gives any */
    if (!rc) (void)closing_apply(&closing, &facts, &in->conduct);
    closing_end(&closing);
    dsdn_follow_close(r.feed.follow);
    signed_headers_free(&r.feed.headers);
    dsdn_da_close(r.da);
    return rc ? rc : fail_as(facts.alarm.code, &facts.alarm, error);
}
