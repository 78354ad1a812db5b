/* service_rig.h: a node between its host and its decisions, which are both mocks.  The test's `link:`
 * comment wraps each function that has a mock here. */
#ifndef DSDN_TESTS_NETWORK_NODE_SERVICE_RIG_H
#define DSDN_TESTS_NETWORK_NODE_SERVICE_RIG_H

#include "tests/support/rent_util.h"

#include "log/key_file.h"
#include "roles/book/queries.h"
#include "products/network/node/private.h"
#include "products/compute/runtimes/program.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))
#define GIB      ((uint64_t)1 << 30)
#define SELLER   .computes = 2, .compute_mb = 256, .offer_price = "1"

static struct chain chain;
static struct node_service node;
static struct dsdn_error error;

static struct {
    struct path dir;
    struct node_options options;
    struct service service;
    struct host_options host_options;
    uint64_t ticks, look_takes_ms, post_limit;
    struct dsdn_follow_status log;
    bool behind, stale, owes_beat, look_fails, lacks_isolation;

    struct dsdn_node_options made;
    struct dsdn_chunks_options store;
    struct dsdn_node_view view;
    unsigned looks;
    uint64_t quota, share, beyond_quota;
    struct dsdn_node_counts counts;
    struct dsdn_node_bids bids;
    struct dsdn_node_unpaid unpaid;

    const struct dsdn_node_out *next;
    const struct post *post;
    bool urgent;
    unsigned relays_asked, fetch_cnt, evidence;
    struct dsdn_fetch fetch;
    dsdn_transfer_id stopped;
    int fetch_error, fetched;
    char heard[64]; /* the latest part of a transfer that reached the decisions */

    char url[COORDINATOR_URL_CAP + 96];
    const char *report; /* NULL: the coordinator has not answered yet */
    long status;
    unsigned polls, open_calls;
    unsigned threads, upkeeps;
    uint64_t relays_ms, posted_ms;
    bool beats;
    uint8_t root;
} t;

/* ---- the host ---- */

/* The service is kept, with a copy of its object, for the test to drive. */
INSTEAD(int, host_run,
        (const struct service *service, struct host *host, const struct host_options *options, ERROR))
{
    (void)why;
    t.service = *service;
    t.host_options = *options;
    if (strcmp(service->name, "node") != 0) return DSDN_OK;
    const struct node_service *p = (struct node_service *)host;
    node = *p;
    node.options = &node.resolved;
    node.host.options = &node.resolved.host;
    node.host.lines = logged_lines();
    if (options->da) node.resolved.host.da = node.da;
    if (options->genesis == p->genesis) node.resolved.host.genesis = node.genesis;
    return DSDN_OK;
}

INSTEAD(int, host_find_network, (struct host * h, enum peering_program program, ERROR))
{
    return (void)h, (void)program, (void)why, DSDN_OK;
}

INSTEAD(int, host_join, (struct host * h, const struct dsdn_sign_key *key, ERROR))
{
    return (void)h, (void)key, (void)why, DSDN_OK;
}

INSTEAD(int, host_open_log, (struct host * h, struct dsdn_shelf *shelf, ERROR))
{
    (void)shelf;
    return h->options->coordinator ? coordinators_parse(&h->post.coordinators, h->options->coordinator, why)
                                   : DSDN_OK;
}

INSTEAD(int, host_open_jobs, (struct host * h, uint32_t threads, ERROR))
{
    t.threads = threads;
    return (void)h, (void)why, DSDN_OK;
}

INSTEAD(int, host_listen,
        (struct host * h, const char *option, const char *address, const struct dsdn_route *routes,
         bool proxy, ERROR))
{
    (void)h, (void)option, (void)address, (void)why;
    for (const struct dsdn_route *r = routes; r->method;
         r++) { /* whatever changes something is only for the operator */
        bool acts =
            !strcmp(r->path, "/errors/retry") || !strcmp(r->path, "/scrub") || !strcmp(r->path, "/collect");
        if (acts) assert_true(r->admin && !strcmp(r->method, "POST"));
    }
    assert_false(proxy);
    return DSDN_OK;
}

INSTEAD(int, host_listen_rpc,
        (struct host * h, const struct dsdn_sign_key *key, const char *address,
         struct dsdn_carry_options options, struct dsdn_carry **carrier, uint16_t *port, ERROR))
{
    (void)h, (void)key, (void)address, (void)options, (void)carrier, (void)why;
    *port = 7;
    return DSDN_OK;
}

INSTEAD(struct post *, host_aside, (struct host * h))
{
    return &h->aside;
}

INSTEAD(void, host_announce, (struct host * h, const char *members, ...))
{
    (void)h, (void)members;
}

INSTEAD(uint16_t, dsdn_server_port, (const struct dsdn_server *server))
{
    return (void)server, 8;
}

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    return (void)f, chain_state(&chain);
}

INSTEAD(bool, follower_behind, (const struct follower *f))
{
    return (void)f, t.behind;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    (void)f;
    *status = t.log;
}

INSTEAD(uint64_t, clock_ticks, (void))
{
    return t.ticks;
}

INSTEAD(void, upkeep_step, (struct node_service * p))
{
    (void)p;
    t.upkeeps++;
}

/* ---- the network ---- */

INSTEAD(void, post_limit, (struct post * p, const struct follower *follower, uint64_t daily))
{
    (void)p, (void)follower;
    t.post_limit = daily;
}

INSTEAD(void, relays_step, (struct relays * r, const struct host *h, uint64_t now_ms))
{
    (void)r, (void)h;
    t.relays_ms = now_ms;
}

INSTEAD(int, dsdn_http_start,
        (struct dsdn_http * http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
         ERROR))
{
    (void)http, (void)why;
    assert_true(request->get);
    snprintf(t.url, sizeof t.url, "%s", request->url);
    *call = (struct dsdn_http_call *)(void *)&t;
    t.report = NULL;
    t.polls++;
    t.open_calls++;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_http_done, (const struct dsdn_http_call *call, struct dsdn_http_answer *answer))
{
    (void)call;
    if (t.report)
        *answer = (struct dsdn_http_answer){.status = t.status,
                                            .body = {(const uint8_t *)t.report, strlen(t.report)}};
    return t.report;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http * http, struct dsdn_http_call *call))
{
    (void)http, (void)call;
    t.open_calls--;
}

/* ---- the decisions, the store and the machine ---- */

INSTEAD(struct dsdn_node *, dsdn_node_new, (const struct dsdn_node_options *options))
{
    t.made = *options;
    return __real_dsdn_node_new(options);
}

INSTEAD(int, dsdn_node_look, (struct dsdn_node * n, const struct dsdn_node_view *v, ERROR))
{
    (void)n, (void)why;
    t.view = *v;
    t.root = v->root ? *v->root : 0;
    t.looks++;
    t.ticks += t.look_takes_ms;
    return t.look_fails ? DSDN_E_NO_MEMORY : DSDN_OK;
}

INSTEAD(bool, dsdn_node_stale, (const struct dsdn_node *n))
{
    return (void)n, t.stale;
}

INSTEAD(bool, dsdn_node_beats, (const struct dsdn_node *n, const struct dsdn_node_view *v))
{
    return (void)n, (void)v, t.beats;
}

INSTEAD(bool, dsdn_node_owes_beat, (const struct dsdn_node *n, const struct dsdn_node_view *v))
{
    return (void)n, (void)v, t.owes_beat;
}

INSTEAD(void, dsdn_node_counts, (const struct dsdn_node *n, struct dsdn_node_counts *counts))
{
    (void)n;
    *counts = t.counts;
}

INSTEAD(struct dsdn_node_bids, dsdn_node_bids, (const struct dsdn_node *n))
{
    return (void)n, t.bids;
}

INSTEAD(struct dsdn_node_unpaid, dsdn_node_unpaid, (const struct dsdn_node *n))
{
    return (void)n, t.unpaid;
}

INSTEAD(int, dsdn_program_able, (const char *cgroup, ERROR))
{
    assert_ptr_equal(cgroup, t.options.cgroup);
    return t.lacks_isolation ? dsdn_fail(why, DSDN_E_IO, "no namespaces") : DSDN_OK;
}

INSTEAD(int, dsdn_gpu_find, (struct dsdn_gpu * gpu, ERROR))
{
    gpu->memory_mb = 4096;
    return (void)why, DSDN_OK;
}

INSTEAD(int, dsdn_chunks_open,
        (const char *dir, const struct dsdn_chunks_options *options, struct dsdn_chunks **store,
         struct dsdn_chunks_report *report, ERROR))
{
    (void)dir, (void)store, (void)why;
    t.store = *options;
    report->index_rebuilt = false;
    return DSDN_OK;
}

INSTEAD(void, dsdn_chunks_close, (struct dsdn_chunks * store))
{
    (void)store;
}

INSTEAD(void, dsdn_chunks_set_quota, (struct dsdn_chunks * store, uint64_t bytes))
{
    (void)store;
    t.quota = bytes;
}

INSTEAD(void, dsdn_chunks_set_share,
        (struct dsdn_chunks * store, uint64_t bytes, uint64_t beyond_quota_bytes))
{
    (void)store;
    t.share = bytes;
    t.beyond_quota = beyond_quota_bytes;
}

INSTEAD(int, dsdn_chunks_usage, (struct dsdn_chunks * store, struct dsdn_chunks_usage *usage, ERROR))
{
    (void)store, (void)why;
    *usage = (struct dsdn_chunks_usage){.stored_cnt = 31,
                                        .stored_bytes = 32,
                                        .staged_bytes = 33,
                                        .trash_bytes = 34,
                                        .bad_bytes = 35,
                                        .room_bytes = 36,
                                        .disk.free_bytes = 37};
    return DSDN_OK;
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    return (void)f, NULL;
}

INSTEAD(int, dsdn_engine_root, (struct dsdn_engine * e, unsigned threads, struct dsdn_roots *roots, ERROR))
{
    *roots = (struct dsdn_roots){.state = {9}};
    return (void)e, (void)threads, call_fails("root", why);
}

/* ---- the rig ---- */

static inline int set_up(void **state)
{
    struct dsdn_sign_key key;
    (void)state;
    memset(&t, 0, sizeof t);
    memset(&node, 0, sizeof node);
    rent_open(&chain, (struct chain_options){.level = 2});
    t.dir = scratch_make();
    t.ticks = 1000000;
    t.log.next = 5;
    t.options = (struct node_options){.host.data = t.dir.text, .post_budget = NODE_POST_BUDGET};
    return dsdn_key_file_make(sub(&t.dir, "key").text, &key, NULL);
}

static inline void stop(void)
{
    if (node.node) t.service.close(&node);
    free(node.computer);
    memset(&node, 0, sizeof node);
}

static inline int tear_down(void **state)
{
    (void)state;
    stop();
    assert_int_equal(t.open_calls, 0);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

/* Afterwards it is the registered node NODE_0, with 100 GiB. */
static inline void start(void)
{
    stop();
    assert_int_equal(node_run(&t.options, &error), 0);
    assert_int_equal(t.service.open(&node, &error), 0);
    node.key = chain.keys[NODE_0];
    node.host.has_state = true;
}

static inline bool looks_after(uint64_t ms)
{
    unsigned before = t.looks;
    t.ticks += ms;
    assert_int_equal(t.service.duties(&node, &error), 0);
    return t.looks > before;
}

static inline void look(void)
{
    assert_true(looks_after(30000));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
