/* layer.c: reads Avail's blocks in order, one request at a time.
 *
 * A block takes a request for its header and, if that lists the application, one for its data.  When the light client
 * refuses either, the block's status says whether waiting helps, or whether the header must come from a full node.
 * After a failure the wanted height is begun again. */
#include "adapters/avail.h"

#include "adapters/avail/client.h"
#include "adapters/avail/full_node.h"
#include "adapters/avail/parts.h"
#include "adapters/avail/responses.h"
#include "net/clock.h"

#include <stdlib.h>

enum {
    VERIFYING_BLOCKS = 3, /* the light client may still be working on so many of the newest blocks */
    DELAY_BLOCKS_MAX = 6  /* a light client that samples further behind the chain is stuck, not just delayed */
};

struct avail {
    struct dsdn_da base;
    struct avail_client client;
    struct avail_full_node node;
    struct dsdn_http *http;
    struct avail_call call;
    uint64_t app_id;
    uint32_t poll_ms;
    uint64_t wanted, latest;
    uint64_t verifying;          /* a new block that cannot be read yet, so that the head is below it; 0: none */
    uint64_t retried;            /* the block that was last requested again because it had just been processed */
    bool header_refused;         /* of the block that is being fetched; otherwise its data was */
    bool expects_data;           /* its header lists the application */
    uint64_t fetching;           /* the wanted block, an earlier one with a part, or the pinned one */
    struct avail_header header;  /* of the wanted block */
    struct dsdn_buffer transactions;
    struct avail_assembly assembly;
    bool ready;                  /* header and assembly describe the wanted height */
    struct dsdn_origin pin;      /* until it has been compared */
    struct dsdn_origin trusted, previous;
    uint64_t status_ms, idle_ms; /* when the status is due; no request is made before idle_ms */
    uint64_t responses;
    enum dsdn_da_answer answer;  /* why the wanted height is not there ... */
    struct dsdn_error why;       /* ... in words; code 0: it does not exist yet */
};

/* ---- responses ---- */

/* Call it after setting a->why. */
static void pause_with(struct avail *a, enum dsdn_da_answer answer)
{
    a->answer = answer;
    a->status_ms = a->idle_ms = clock_ticks() + a->poll_ms;
}

static void wait_for_block(struct avail *a)
{
    a->why = (struct dsdn_error)DSDN_ERROR_INIT;
    pause_with(a, DSDN_DA_FUTURE);
}

static void fail_block(struct avail *a, enum dsdn_da_answer answer, int code, const char *what)
{
    dsdn_fail(&a->why, code, "%.200s: block %llu: %s", a->client.name, (unsigned long long)a->fetching, what);
    pause_with(a, answer);
}

static int fetch(struct avail *a, enum avail_route route, uint64_t block, struct dsdn_error *error)
{
    a->fetching = block;
    return avail_get(&a->client, a->http, route, block, &a->call, error);
}

static int take_status(struct avail *a, struct dsdn_view body, struct dsdn_error *error)
{
    struct avail_status status;
    int rc = avail_read_status(body, &status, error);
    if (rc) return rc;
    if (status.app_id != a->app_id) {
        dsdn_fail(&a->why, DSDN_E_INCOMPLETE, "%.200s does not serve application %llu; start the light client with --app-id %llu",
                  a->client.name, (unsigned long long)a->app_id, (unsigned long long)a->app_id);
        pause_with(a, DSDN_DA_UNAUTHORISED);
        return DSDN_OK;
    }
    bool delayed = status.sampled && status.sampled < status.latest && status.latest - status.sampled <= DELAY_BLOCKS_MAX;
    a->latest = delayed ? status.sampled : status.latest;
    avail_full_node_discover(&a->node, status.network);
    a->status_ms = clock_ticks() + a->poll_ms;
    if (a->wanted <= a->latest) return fetch(a, AVAIL_HEADER, a->pin.height ? a->pin.height : a->wanted, error);
    wait_for_block(a);
    return DSDN_OK;
}

static int take_transactions(struct avail *a, struct dsdn_view list, struct dsdn_error *error)
{
    int rc = a->fetching == a->wanted ? avail_assembly_begin(&a->assembly, a->wanted, list, error)
                                      : avail_assembly_give(&a->assembly, list, error);
    if (rc) return rc;
    a->ready = !a->assembly.needs;
    return a->ready ? DSDN_OK : fetch(a, AVAIL_HEADER, a->assembly.needs, error);
}

static bool contradicts(const struct avail_header *h, const struct dsdn_origin *known)
{
    if (!known->height) return false;
    if (h->number == known->height) return !dsdn_equal32(h->hash, known->hash);
    return h->number == known->height + 1 && !dsdn_equal32(h->parent, known->hash);
}

/* Only the light client is believed that a block has no data. */
static int use_header(struct avail *a, const struct avail_header *h, bool from_node, struct dsdn_error *error)
{
    if (h->number != a->fetching || contradicts(h, &a->pin) || contradicts(h, &a->trusted) || contradicts(h, &a->previous)) {
        fail_block(a, DSDN_DA_BAD_HEADER, DSDN_E_CHAIN,
                   from_node ? "the full node's header does not belong to the trusted chain"
                             : "the header does not belong to the trusted chain");
        return DSDN_OK;
    }
    if (a->pin.height) {
        a->pin.height = 0;
        return fetch(a, AVAIL_HEADER, a->wanted, error);
    }
    if (h->number == a->wanted) a->header = *h;
    a->expects_data = h->has_data;
    return h->has_data || from_node ? fetch(a, AVAIL_DATA, h->number, error) : take_transactions(a, (struct dsdn_view){NULL, 0}, error);
}

static int take_header(struct avail *a, struct dsdn_view body, struct dsdn_error *error)
{
    struct avail_header h;
    int rc = avail_read_header(body, a->app_id, &h, error);
    return rc ? rc : use_header(a, &h, false, error);
}

static int fail_node(struct avail *a, int code, const char *what)
{
    char name[100] = "unknown";
    if (*a->node.url) dsdn_http_shown(a->node.url, name, sizeof name);
    dsdn_fail(&a->why, code,
              "block %llu: the light client has no header for a synced block; set " AVAIL_RPC_VARIABLE " to a working full node (%s: %s)",
              (unsigned long long)a->fetching, name, what);
    pause_with(a, code == DSDN_E_AGAIN ? DSDN_DA_UNAVAILABLE : DSDN_DA_MALFORMED);
    return DSDN_OK;
}

static int ask_node(struct avail *a, struct dsdn_error *error)
{
    if (!*a->node.url) return fail_node(a, DSDN_E_AGAIN, "the light client names none");
    return avail_rpc(&a->client, a->http, a->node.url, a->node.request, &a->call, error);
}

static int take_rpc(struct avail *a, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct avail_header h = {.number = 0};
    bool served = answer->end == DSDN_HTTP_ANSWERED && answer->status == 200;
    int rc = served ? avail_full_node_take(&a->node, answer->body, a->app_id, &h, &why) : avail_failure(answer, &why);
    if (rc) return fail_node(a, rc, why.message);
    return *a->node.request ? ask_node(a, error) : use_header(a, &h, true, error);
}

/* For a block that it failed to verify, the light client returns an empty list with status 200. */
static int take_data(struct avail *a, struct dsdn_view body, struct dsdn_error *error)
{
    int rc = avail_read_data(body, &a->transactions, error);
    if (rc) return rc;
    if (a->transactions.len || !a->expects_data)
        return take_transactions(a, (struct dsdn_view){a->transactions.bytes, a->transactions.len}, error);
    fail_block(a, DSDN_DA_UNAVAILABLE, DSDN_E_AGAIN, "the header lists data of the application, but the light client has none");
    return DSDN_OK;
}

static bool is_new(const struct avail *a)
{
    return a->fetching <= a->latest && a->fetching + VERIFYING_BLOCKS > a->latest;
}

/* The block is done, yet its header was refused.  It was synced, unless it was processed between the two requests. */
static int replace_header(struct avail *a, struct dsdn_error *error)
{
    if (is_new(a) && a->retried != a->fetching) {
        a->retried = a->fetching;
        return fetch(a, AVAIL_HEADER, a->fetching, error);
    }
    avail_full_node_begin(&a->node, a->fetching);
    return ask_node(a, error);
}

/* body: NULL bytes if the light client does not know the block at all. */
static int take_block(struct avail *a, struct dsdn_view body, struct dsdn_error *error)
{
    enum avail_block_state state = AVAIL_BLOCK_PENDING;
    int rc = body.bytes ? avail_read_block(body, &state, error) : DSDN_OK;
    if (rc) return rc;
    if (state == AVAIL_BLOCK_DONE && a->header_refused) return replace_header(a, error);
    if (state == AVAIL_BLOCK_UNAVAILABLE) {
        fail_block(a, DSDN_DA_PRUNED, DSDN_E_INCOMPLETE, "the light client starts later; lower its sync_start_block");
    } else if (is_new(a)) {
        a->verifying = a->fetching;
        wait_for_block(a);
    } else {
        fail_block(a, DSDN_DA_UNAVAILABLE, DSDN_E_AGAIN,
                   "the light client has not verified it; unless it is still syncing, restart it with a sync_start_block below this block");
    }
    return DSDN_OK;
}

/* The body is read before the next request replaces the call. */
static int take_answer(struct avail *a, const struct dsdn_http_answer *answer, struct dsdn_error *error)
{
    static int (*const takers[])(struct avail *, struct dsdn_view, struct dsdn_error *) = {
        [AVAIL_STATUS] = take_status, [AVAIL_BLOCK] = take_block, [AVAIL_HEADER] = take_header, [AVAIL_DATA] = take_data};
    enum avail_route route = a->call.route;
    long status = answer->end == DSDN_HTTP_ANSWERED ? answer->status : 0;
    if (route == AVAIL_RPC) return take_rpc(a, answer, error);
    if (status == 200) return takers[route](a, answer->body, error);
    if (status == 404 && route == AVAIL_BLOCK) return take_block(a, (struct dsdn_view){NULL, 0}, error);
    if ((status == 400 || status == 404) && (route == AVAIL_HEADER || route == AVAIL_DATA)) {
        a->header_refused = route == AVAIL_HEADER;
        return fetch(a, AVAIL_BLOCK, a->fetching, error);
    }
    (void)avail_describe(&a->client, &a->call, answer, &a->why);
    pause_with(a, answer->end == DSDN_HTTP_TIMEOUT ? DSDN_DA_TIMEOUT : DSDN_DA_UNAVAILABLE);
    return DSDN_OK;
}

static void take_call(struct avail *a, const struct dsdn_http_answer *answer)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct avail_call ended = a->call;
    a->call.open = NULL;
    int rc = take_answer(a, answer, &why);
    if (rc) {
        dsdn_fail(&a->why, rc, "%.200s: %s: %.200s", a->client.name, a->client.counters[ended.route].method, why.message);
        pause_with(a, DSDN_DA_MALFORMED);
    }
    if (a->ready || a->answer == DSDN_DA_FUTURE) a->responses++;
    avail_end(a->http, &ended);
}

/* ---- the interface ---- */

static int start_request(struct avail *a, struct dsdn_error *error)
{
    uint64_t wait_ms = dsdn_rate_take(&a->client.policy.rate, clock_ticks());
    if (wait_ms) {
        a->idle_ms = clock_ticks() + wait_ms;
        return DSDN_OK;
    }
    bool status_due = a->wanted > a->latest || a->pin.height || clock_ticks() >= a->status_ms;
    return fetch(a, status_due ? AVAIL_STATUS : AVAIL_HEADER, a->wanted, error);
}

static void deliver(struct avail *a, struct dsdn_da_height *height, enum dsdn_da_answer *answer)
{
    *height = (struct dsdn_da_height){
        .height = a->wanted, .time_ms = a->header.time_ms, .blobs = a->assembly.blobs, .blob_cnt = a->assembly.blob_cnt};
    memcpy(height->hash, a->header.hash, 32);
    *answer = height->blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT;
    a->previous.height = a->wanted++;
    memcpy(a->previous.hash, a->header.hash, 32);
    a->ready = false;
    a->verifying = 0;
    a->answer = DSDN_DA_FUTURE;
    a->why = (struct dsdn_error)DSDN_ERROR_INIT;
}

static int next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error)
{
    struct avail *a = (struct avail *)da;
    struct dsdn_http_answer response;
    uint64_t now = clock_ticks(), end = now + wait_ms;
    bool moved;
    do {
        int rc = a->call.open || now < a->idle_ms ? DSDN_OK : start_request(a, error);
        uint64_t until = !a->call.open && now < a->idle_ms && a->idle_ms < end ? a->idle_ms : end;
        if (!rc) rc = dsdn_http_run(a->http, until > now ? (uint32_t)(until - now) : 0, error);
        *answer = DSDN_DA_UNAVAILABLE;
        if (rc) return rc;
        moved = avail_done(&a->client, &a->call, &response);
        if (moved) take_call(a, &response);
        if (a->ready) return deliver(a, height, answer), DSDN_OK;
        now = clock_ticks();
    } while (now < end && !(moved && !a->call.open && a->why.code));
    *answer = a->answer;
    if (!a->why.code) return dsdn_fail(error, DSDN_E_AGAIN, "block %llu has not been read yet", (unsigned long long)a->wanted);
    if (error) *error = a->why;
    return a->why.code;
}

static int seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    struct avail *a = (struct avail *)da;
    if (!height) return dsdn_fail(error, DSDN_E_USAGE, "heights begin at 1");
    avail_end(a->http, &a->call);
    a->wanted = height;
    a->idle_ms = a->verifying = 0;
    a->answer = DSDN_DA_FUTURE;
    a->why = (struct dsdn_error)DSDN_ERROR_INIT;
    if (!trusted) return DSDN_OK;
    a->trusted = *trusted;
    a->previous.height = a->latest = 0;
    return DSDN_OK;
}

static uint64_t wanted(const struct dsdn_da *da)
{
    return ((const struct avail *)da)->wanted;
}

/* The newest block that can be read.  It has no time, because it is a minute old or more, and callers compare their clocks with it. */
static struct dsdn_da_head head(const struct dsdn_da *da)
{
    const struct avail *a = (const struct avail *)da;
    bool waiting = a->verifying && a->verifying <= a->latest && !a->why.code;
    return (struct dsdn_da_head){waiting ? a->verifying - 1 : a->latest, 0};
}

static struct dsdn_da_health health(const struct dsdn_da *da)
{
    const struct avail *a = (const struct avail *)da;
    bool down = a->why.code != 0;
    return (struct dsdn_da_health){
        .responses = a->responses, .too_old = a->answer == DSDN_DA_PRUNED, .cannot_read = down, .cannot_post = down};
}

static int post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error)
{
    struct avail *a = (struct avail *)da;
    struct dsdn_da_post_options with_ns = *options;
    if (!with_ns.ns) with_ns.ns = a->assembly.ns;
    return avail_post_open(&a->client, &with_ns, post, error);
}

/* The full node is listed once it has been needed. */
static uint32_t counter_cnt(const struct avail *a)
{
    return a->client.counters[AVAIL_RPC].calls ? AVAIL_ROUTE_CNT : AVAIL_RPC;
}

static bool counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *out)
{
    const struct avail *a = (const struct avail *)da;
    if (index < counter_cnt(a)) *out = a->client.counters[index];
    return index < counter_cnt(a);
}

static void write_status(const struct dsdn_da *da, struct dsdn_text *t)
{
    const struct avail *a = (const struct avail *)da;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "url", a->client.name);
    dsdn_text_member_u64(t, "app_id", a->app_id);
    dsdn_text_key(t, "operations");
    dsdn_text_open(t, '{');
    for (const struct dsdn_da_counter *c = a->client.counters; c < a->client.counters + counter_cnt(a); c++) {
        dsdn_text_key(t, c->method);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "calls", c->calls);
        dsdn_text_member_u64(t, "failures", c->failures);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

static void close_layer(struct dsdn_da *da)
{
    struct avail *a = (struct avail *)da;
    avail_end(a->http, &a->call);
    if (a->http) dsdn_http_free(a->http);
    dsdn_buffer_free(&a->transactions);
    avail_assembly_free(&a->assembly);
    free(a);
}

static int check_options(const struct dsdn_primary_options *o, uint64_t *app_id, struct dsdn_error *error)
{
    const char *digits = o->chain_id + strlen(DSDN_AVAIL_PREFIX);
    size_t len = strspn(digits, "0123456789");
    *app_id = len <= 10 && !digits[len] && *digits != '0' ? strtoull(digits, NULL, 10) : 0;
    if (!*app_id || *app_id > UINT32_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a chain id of Avail is \"" DSDN_AVAIL_PREFIX "\" and the application ID, not \"%.64s\"",
                         o->chain_id);
    if (!o->url)
        return dsdn_fail(error, DSDN_E_USAGE, "a network on Avail cannot be read from peers; name a light client with --da URL");
    return DSDN_OK;
}

int dsdn_avail_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error)
{
    static const struct dsdn_da_ops ops = {next, seek, NULL, wanted, head, health, post_open, counter, write_status, close_layer};
    struct avail *a = calloc(1, sizeof *a);
    *da = NULL;
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the Avail client");
    int rc = check_options(options, &a->app_id, error);
    if (!rc) rc = avail_client_init(&a->client, options->url, options->timeout_ms, error);
    if (!rc && !options->without_tuning) rc = avail_full_node_configure(&a->node, error);
    if (!rc) rc = dsdn_http_new(2, &a->http, error);
    if (!rc) rc = seek(&a->base, options->from, &options->trusted, error);
    if (rc) {
        close_layer(&a->base);
        return rc;
    }
    a->base = (struct dsdn_da){.ops = &ops, .kind = DSDN_DA_PRIMARY, .name = a->client.name};
    a->poll_ms = options->poll_ms ? options->poll_ms : 1000;
    a->pin = options->pin;
    memcpy(a->assembly.ns, options->ns, DSDN_NAMESPACE_LEN);
    *da = &a->base;
    return DSDN_OK;
}
