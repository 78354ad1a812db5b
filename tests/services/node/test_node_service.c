/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log --wrap=host_open_jobs
 --wrap=host_listen
 * --wrap=host_listen_rpc --wrap=host_aside --wrap=host_announce --wrap=dsdn_server_port --wrap=follower_state
 --wrap=follower_behind
 * --wrap=dsdn_follow_status --wrap=clock_ticks --wrap=post_limit --wrap=post_say --wrap=relays_step
 * --wrap=relays_ask --wrap=dsdn_carry_next --wrap=dsdn_exchange_step --wrap=dsdn_client_fetch
 --wrap=dsdn_client_stop
 * --wrap=dsdn_node_new --wrap=dsdn_node_look --wrap=dsdn_node_stale --wrap=dsdn_node_beats
 --wrap=dsdn_node_owes_beat
 * --wrap=dsdn_node_next --wrap=dsdn_node_counts --wrap=dsdn_node_bids --wrap=dsdn_node_unpaid
 --wrap=dsdn_node_evidence
 * --wrap=dsdn_node_fetched --wrap=dsdn_program_able --wrap=dsdn_gpu_find --wrap=dsdn_chunks_open
 --wrap=dsdn_chunks_close
 * --wrap=dsdn_chunks_set_quota --wrap=dsdn_chunks_set_share --wrap=dsdn_chunks_usage --wrap=upkeep_step
 * --wrap=dsdn_http_start --wrap=dsdn_http_done --wrap=dsdn_http_end_call
 * --wrap=dsdn_node_leaves --wrap=dsdn_node_leaf --wrap=dsdn_node_decoded_leaf --wrap=dsdn_node_decoded
   --wrap=workers_post --wrap=dsdn_node_lost --wrap=dsdn_follow_engine --wrap=dsdn_engine_root */
/* The node between its host and its decisions: what the options become, when it looks at the state, where its
 * transactions go, and what it tells the operator. */
#include "tests/support/rent_util.h"

#include "log/key_file.h"
#include "roles/book/queries.h"
#include "services/node/private.h"
#include "sinks/exec/program.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "tests/support/scratch.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))
#define GIB      ((uint64_t)1 << 30)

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
INSTEAD(int, host_run, (const struct service *service, struct host *host, const struct host_options *options, ERROR))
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

INSTEAD(int, host_find_network, (struct host *h, enum peering_program program, ERROR))
{
    return (void)h, (void)program, (void)why, DSDN_OK;
}

INSTEAD(int, host_join, (struct host *h, const struct dsdn_sign_key *key, ERROR))
{
    return (void)h, (void)key, (void)why, DSDN_OK;
}

INSTEAD(int, host_open_log, (struct host *h, struct dsdn_shelf *shelf, ERROR))
{
    (void)shelf;
    return h->options->coordinator ? coordinators_parse(&h->post.coordinators, h->options->coordinator, why) : DSDN_OK;
}

INSTEAD(int, host_open_jobs, (struct host *h, uint32_t threads, ERROR))
{
    t.threads = threads;
    return (void)h, (void)why, DSDN_OK;
}

INSTEAD(int, host_listen, (struct host *h, const char *option, const char *address, const struct dsdn_route *routes, bool proxy, ERROR))
{
    (void)h, (void)option, (void)address, (void)why;
    for (const struct dsdn_route *r = routes; r->method; r++) { /* whatever changes something is only for the operator */
        bool acts = !strcmp(r->path, "/errors/retry") || !strcmp(r->path, "/scrub") || !strcmp(r->path, "/collect");
        if (acts) assert_true(r->admin && !strcmp(r->method, "POST"));
    }
    assert_false(proxy);
    return DSDN_OK;
}

INSTEAD(int, host_listen_rpc, (struct host *h, const struct dsdn_sign_key *key, const char *address, struct dsdn_carry_options options,
                               struct dsdn_carry **carrier, uint16_t *port, ERROR))
{
    (void)h, (void)key, (void)address, (void)options, (void)carrier, (void)why;
    *port = 7;
    return DSDN_OK;
}

INSTEAD(struct post *, host_aside, (struct host *h))
{
    return &h->aside;
}

INSTEAD(void, host_announce, (struct host *h, const char *members, ...))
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

INSTEAD(void, upkeep_step, (struct node_service *p))
{
    (void)p;
    t.upkeeps++;
}

/* ---- the network ---- */

INSTEAD(void, post_limit, (struct post *p, const struct follower *follower, uint64_t daily))
{
    (void)p, (void)follower;
    t.post_limit = daily;
}

INSTEAD(void, post_say, (struct post *p, struct dsdn_view bundle, bool urgent, uint64_t now_ms))
{
    (void)bundle;
    t.posted_ms = now_ms;
    t.post = p;
    t.urgent = urgent;
}

INSTEAD(void, relays_step, (struct relays *r, const struct host *h, uint64_t now_ms))
{
    (void)r, (void)h;
    t.relays_ms = now_ms;
}

INSTEAD(void, relays_ask, (struct relays *r, const struct host *h, uint64_t now_ms))
{
    (void)r, (void)h, (void)now_ms;
    t.relays_asked++;
}

INSTEAD(bool, dsdn_carry_next, (struct dsdn_carry *carrier, struct dsdn_carry_in *in))
{
    return (void)carrier, (void)in, false;
}

INSTEAD(uint64_t, dsdn_exchange_step, (struct dsdn_exchange *x, uint64_t now_ms))
{
    return (void)x, now_ms;
}

INSTEAD(int, dsdn_client_fetch, (struct dsdn_client *c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms, (void)why;
    t.fetch = *fetch;
    *id = ++t.fetch_cnt;
    return t.fetch_error;
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client *c, dsdn_transfer_id id))
{
    (void)c;
    t.stopped = id;
}

INSTEAD(int, dsdn_http_start, (struct dsdn_http *http, const struct dsdn_http_request *request, struct dsdn_http_call **call, ERROR))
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
    if (t.report) *answer = (struct dsdn_http_answer){.status = t.status, .body = {(const uint8_t *)t.report, strlen(t.report)}};
    return t.report;
}

INSTEAD(void, dsdn_http_end_call, (struct dsdn_http *http, struct dsdn_http_call *call))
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

INSTEAD(int, dsdn_node_look, (struct dsdn_node *n, const struct dsdn_node_view *v, ERROR))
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

INSTEAD(bool, dsdn_node_next, (struct dsdn_node *n, const struct dsdn_node_view *v, struct dsdn_node_out *out))
{
    (void)n, (void)v;
    if (!t.next) return false;
    *out = *t.next;
    t.next = NULL;
    return true;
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

INSTEAD(void, dsdn_node_evidence, (struct dsdn_node *n, const uint8_t target[32], const uint8_t *bytes, size_t len))
{
    (void)n;
    t.evidence += target[0] == 9 && len == 5 && *bytes == 'p';
}

INSTEAD(void, dsdn_node_fetched, (struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *why, uint64_t now_ms))
{
    (void)n, (void)why, (void)now_ms;
    t.fetched = 100 * chunk[0] + code;
}

INSTEAD(void, dsdn_node_leaves, (struct dsdn_node *n, const uint8_t chunk[32], const uint8_t *hashes, uint32_t cnt))
{
    (void)n, (void)hashes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: %u hashes", chunk[0], cnt);
}

INSTEAD(struct dsdn_node_job *, dsdn_node_leaf, (struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len))
{
    (void)n, (void)bytes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: leaf %u, %u bytes", chunk[0], leaf, len);
    return NULL;
}

INSTEAD(void, dsdn_node_decoded_leaf, (struct dsdn_node *n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len))
{
    (void)n, (void)bytes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: decoded leaf %u, %u bytes", chunk[0], leaf, len);
}

INSTEAD(struct dsdn_node_job *, dsdn_node_decoded,
        (struct dsdn_node *n, const uint8_t chunk[32], int code, const struct dsdn_error *why, uint64_t now_ms))
{
    (void)n, (void)now_ms;
    snprintf(t.heard, sizeof t.heard, "chunk %u: %.20s", chunk[0], code ? why->message : "decoded");
    return NULL;
}

INSTEAD(int, dsdn_program_able, (const char *cgroup, ERROR))
{
    assert_ptr_equal(cgroup, t.options.cgroup);
    return t.lacks_isolation ? dsdn_fail(why, DSDN_E_IO, "no namespaces") : DSDN_OK;
}

INSTEAD(int, dsdn_gpu_find, (struct dsdn_gpu *gpu, ERROR))
{
    gpu->memory_mb = 4096;
    return (void)why, DSDN_OK;
}

INSTEAD(int, dsdn_chunks_open,
        (const char *dir, const struct dsdn_chunks_options *options, struct dsdn_chunks **store, struct dsdn_chunks_report *report, ERROR))
{
    (void)dir, (void)store, (void)why;
    t.store = *options;
    report->index_rebuilt = false;
    return DSDN_OK;
}

INSTEAD(void, dsdn_chunks_close, (struct dsdn_chunks *store))
{
    (void)store;
}

INSTEAD(void, dsdn_chunks_set_quota, (struct dsdn_chunks *store, uint64_t bytes))
{
    (void)store;
    t.quota = bytes;
}

INSTEAD(void, dsdn_chunks_set_share, (struct dsdn_chunks *store, uint64_t bytes, uint64_t beyond_quota_bytes))
{
    (void)store;
    t.share = bytes;
    t.beyond_quota = beyond_quota_bytes;
}

INSTEAD(int, dsdn_chunks_usage, (struct dsdn_chunks *store, struct dsdn_chunks_usage *usage, ERROR))
{
    (void)store, (void)why;
    *usage = (struct dsdn_chunks_usage){.stored_cnt = 31, .stored_bytes = 32, .staged_bytes = 33, .trash_bytes = 34, .bad_bytes = 35,
                                        .room_bytes = 36, .disk.free_bytes = 37};
    return DSDN_OK;
}

INSTEAD(void, workers_post, (struct workers * w, struct work_item *item))
{
    (void)w;
    item->done(item);
}

INSTEAD(void, dsdn_node_lost, (struct dsdn_node * n, const uint8_t content[32]))
{
    (void)n;
    snprintf(t.heard, sizeof t.heard, "lost %u", content[31]);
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

static int set_up(void **state)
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

static void stop(void)
{
    if (node.node) t.service.close(&node);
    free(node.computer);
    memset(&node, 0, sizeof node);
}

static int tear_down(void **state)
{
    (void)state;
    stop();
    assert_int_equal(t.open_calls, 0);
    scratch_remove(&t.dir);
    chain_close(&chain);
    return 0;
}

/* Afterwards it is the registered node NODE_0, with 100 GiB. */
static void start(void)
{
    stop();
    assert_int_equal(node_run(&t.options, &error), 0);
    assert_int_equal(t.service.open(&node, &error), 0);
    node.key = chain.keys[NODE_0];
    node.host.has_state = true;
}

static bool looks_after(uint64_t ms)
{
    unsigned before = t.looks;
    t.ticks += ms;
    assert_int_equal(t.service.duties(&node, &error), 0);
    return t.looks > before;
}

static void look(void)
{
    assert_true(looks_after(30000));
}

/* ---- options ---- */

static void options_that_contradict_each_other_are_refused(void **state)
{
#define SELLER .computes = 2, .compute_mb = 256, .offer_price = "1"
    static const struct {
        const char *message;
        struct node_options options;
    } cases[] = {{"--mode must be", {.mode = "storage"}},
                 {"kernel", {.kernel = "gpu"}},
                 {"--bid needs --compute", {.bid_percent = 90}},
                 {"--bid-linux needs", {.computes = 1, .bid_percent = 90, .bid_programs = true}},
                 {"--bid-bonds must", {.bid_bonds = "much"}},
                 {"need --offer-price", {.offer_slots = 1}},
                 {"need --offer-price", {.offer_hours = 1}},
                 {"need --offer-price", {.offer_tier = "gold"}},
                 {"need --offer-price", {.offer_programs = true}},
                 {"at most 2814749", {.computes = 2, .compute_mb = 256, .offer_price = "2814750"}},
                 {"--offer-tier must", {SELLER, .offer_tier = "platinum"}},
                 {"--offer-hours must", {SELLER, .offer_hours = 25}},
                 {"at least the offered slots", {SELLER, .offer_slots = 3}},
                 {"at least the offered slots", {.compute_mb = 256, .offer_price = "1"}},
                 {"of at least 256", {.computes = 2, .compute_mb = 255, .offer_price = "1"}},
                 {"--offer-linux needs", {SELLER, .offer_programs = true}},
                 {"do not apply", {.mode = "bootstrap", .datacenter = true}},
                 {"do not apply", {.mode = "bootstrap", .host.peering.history_days = 1}},
                 {"do not apply", {.mode = "bootstrap", .host.peering.strangers_kib = 1}},
                 {"only one port", {.mode = "bootstrap", .listen = "127.0.0.1:1", .host.peering.listen = "127.0.0.1:2"}},
                 {"needs --network", {.mode = "bootstrap"}}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct node_options o = cases[i].options;
        o.host.data = t.dir.text;
        if (node_run(&o, &error) != DSDN_E_USAGE || !strstr(error.message, cases[i].message)) fail_msg("case %zu: %s", i, error.message);
    }
}

static void a_bootstrap_node_does_not_share_a_storage_directory(void **state)
{
    (void)state;
    t.options = (struct node_options){.host = {.data = t.dir.text, .peering.network = "test"}, .mode = "bootstrap", .listen = "127.0.0.1:1"};
    assert_int_equal(node_run(&t.options, &error), 0);
    assert_string_equal(t.service.name, "bootstrap");
    assert_string_equal(t.host_options.peering.listen, "127.0.0.1:1");
    assert_int_equal(mkdir(sub(&t.dir, "chunks").text, 0700), 0);
    assert_int_equal(node_run(&t.options, &error), DSDN_E_USAGE);
}

static void the_defaults_sell_nothing_and_post_directly(void **state)
{
    size_t len;
    (void)state;
    t.options.collect_s = UINT64_MAX;
    t.options.programs = true;
    start();
    assert_true(t.made.direct && !t.post_limit && !t.made.collect_ms && t.made.pin == DSDN_NODE_PIN_ON && t.made.recall == node_recall);
    assert_true(!t.made.programs && !t.made.gpu.memory_mb && !t.made.offer.price && !t.made.bid.percent);
    assert_true(t.made.bid.bonds == 10 * TOKEN && t.made.offer.hours == 24);
    assert_true(t.store.keeps_trash && t.store.lost && t.service.prunes && t.service.oldest_needed == node_oldest_needed);
    assert_string_equal(node.options->listen, "127.0.0.1:45840");
    assert_string_equal(node.options->http, "127.0.0.1:45841");
    assert_string_equal(node.options->host.genesis, sub(&t.dir, "genesis.json").text);
    uint8_t *url = slurp(sub(&t.dir, "http").text, &len);
    assert_int_equal(len, strlen("http://127.0.0.1:8"));
    assert_memory_equal(url, "http://127.0.0.1:8", len);
    free(url);
    assert_false(logged("--post-budget"));
    t.options.post_budget = 1;
    t.options.collect_s = 0;
    start();
    assert_true(logged("--post-budget has no effect") && t.made.collect_ms == DSDN_NODE_ASKED);
}

static void options_reach_the_decisions(void **state)
{
    (void)state;
    t.options = (struct node_options){.host = {.data = t.dir.text, .coordinator = "http://a.invalid",
                                               .da = "celestia:http://b.invalid:1?namespace=00"},
                                      .quota_gb = 3, .post_budget = 50, .unpinned = true, .by_hand = true, .collect_s = 7, .computes = 2,
                                      .compute_mb = 256, .programs = true, .offer_price = "2814749", .offer_tier = "gold", .offer_slots = 2,
                                      .offer_hours = 720, .offer_programs = true, .bid_percent = 90, .bid_bonds = "2.5", .bid_programs = true,
                                      .kernel = "portable", .attests = true, .watches = 11, .datacenter = true};
    start();
    const struct dsdn_node_options *o = &t.made;
    assert_string_equal(node.options->host.da, "http://b.invalid:1");
    assert_true(node.options->host.peering.datacenter && node.kernel == DSDN_KERNEL_PORTABLE && t.store.quota_bytes == 3 * GIB);
    assert_true(!o->direct && t.post_limit == 50 && o->pin == DSDN_NODE_PIN_OFF && o->by_hand && o->collect_ms == 7000);
    assert_true(o->computes == 2 && o->compute_mb == 256 && o->programs && o->attests && o->watches == 11 && !o->watch_unasked && o->gpu.memory_mb == 4096);
    assert_true(o->offer.price == 2814749 * TOKEN && o->offer.hours == 720 && o->offer.slots == 2 && o->offer.programs);
    assert_string_equal(dsdn_tier_name(o->offer.tier), "gold");
    assert_true(o->bid.percent == 90 && o->bid.bonds == 5 * TOKEN / 2 && o->bid.programs);
    t.lacks_isolation = true;
    start();
    assert_true(!o->programs && node.lacks.code && logged("no namespaces"));
    t.options.watches = UINT64_MAX;
    start();
    assert_true(o->watches == 20 && o->watch_unasked);
    t.options = (struct node_options){.host = t.options.host, .watches = UINT64_MAX};
    start();
    assert_int_equal(o->watches, 0);
}

/* ---- looking at the state ---- */

static void the_state_is_looked_at_when_it_may_have_changed(void **state)
{
    uint64_t *const signs[] = {&t.log.next, &t.log.settled, &node.host.generation};
    (void)state;
    start();
    look();
    for (size_t i = 0; i < COUNT(signs); i++) {
        *signs[i] += i + 1;
        assert_true(looks_after(0));
        assert_false(looks_after(0));
    }
    t.log.next--;
    assert_true(looks_after(0));
    assert_true(t.view.settled == 2 && t.view.rollbacks == 3 && t.view.now_ms == t.ticks && t.view.time_ms > t.ticks);
    assert_false(looks_after(29999));
    assert_true(looks_after(1));
    t.owes_beat = true;
    assert_false(looks_after(999));
    assert_true(looks_after(1));
    t.owes_beat = false;
    t.look_fails = true;
    look();
    t.look_fails = false;
    assert_true(looks_after(0));

    t.stale = true;
    t.look_takes_ms = 40;
    assert_true(looks_after(0));
    assert_false(looks_after(399));
    assert_true(looks_after(1));
}

static void a_full_disk_still_gets_its_duties_from_a_current_state(void **state)
{
    (void)state;
    start();
    t.stale = true;
    for (unsigned bits = 0; bits < 8; bits++) {
        node.host.full.on = bits & 1;
        node.host.has_state = bits & 2;
        t.behind = bits & 4;
        t.looks = 0;
        assert_int_equal(t.service.tick(&node, &error), 0);
        assert_int_equal(t.looks, bits == 3);
        assert_true(t.upkeeps == bits + 1 && t.relays_ms == t.ticks);
    }
}

static void the_quota_is_the_smaller_of_the_option_and_the_capacity(void **state)
{
    static const struct {
        bool registered;
        uint64_t option_gb, quota, share, beyond_quota;
    } cases[] = {{true, 0, 100 * GIB + DSDN_CHUNKS_RESERVE_BYTES, 10 * GIB, UINT64_MAX},
                 {true, 60, 60 * GIB, 10 * GIB, 0},
                 {true, 104, 100 * GIB + DSDN_CHUNKS_RESERVE_BYTES, 10 * GIB, 4 * GIB - DSDN_CHUNKS_RESERVE_BYTES},
                 {false, 0, 0, 0, UINT64_MAX},
                 {false, 60, 60 * GIB, 0, 60 * GIB - DSDN_CHUNKS_RESERVE_BYTES}};
    (void)state;
    start();
    for (size_t i = 0; i < COUNT(cases); i++) {
        node.resolved.quota_gb = cases[i].option_gb;
        node.key = chain.keys[cases[i].registered ? NODE_0 : DAVE];
        look();
        assert_int_equal(t.quota, cases[i].quota);
        assert_int_equal(t.share, cases[i].share);
        assert_int_equal(t.beyond_quota, cases[i].beyond_quota);
    }
}

/* ---- what it tells ---- */

static void a_reason_for_not_bidding_is_logged_every_ten_minutes(void **state)
{
    struct dsdn_text status;
    (void)state;
    start();
    t.stale = true;
    t.bids.hold = DSDN_BID_NO_SLOTS; /* usual in the first minute */
    assert_true(looks_after(0) && looks_after(59999) && !logged("not bidding"));
    assert_true(looks_after(1) && logged("not registered with open slots"));
    t.bids.hold = DSDN_BID_OFF;
    assert_true(looks_after(0) && !logged("not bidding"));
    t.bids = (struct dsdn_node_bids){.hold = DSDN_BID_REFUSED, .refusal = NO(NODE_BANNED)};
    assert_true(looks_after(0) && logged("would be rejected: NODE_BANNED"));
    assert_true(looks_after(599999) && !logged("not bidding"));
    assert_true(looks_after(1) && logged("not bidding"));

    dsdn_text_init(&status, 1024, 0);
    dsdn_text_open(&status, '{');
    bid_write_status(&node, &status);
    t.bids.hold = DSDN_BID_NO_HOLD;
    bid_write_status(&node, &status);
    assert_true(strstr(status.bytes, "{\"code\":\"REFUSED\"") && strstr(status.bytes, "\"not_bidding\":null"));
    dsdn_text_free(&status);
}

static void troubles_with_money_begin_and_end(void **state)
{
    (void)state;
    start();
    t.counts.poor = true;
    look();
    assert_true(node.unwatched.on && !node.unpaid.on);
    t.counts.poor = false;
    t.unpaid = (struct dsdn_node_unpaid){.receipts = 2, .units = 3 * TOKEN, .why = NO(NODE_COOLDOWN)};
    look();
    assert_true(!node.unwatched.on && logged("3.00000000 tokens (receipts: 2) would be rejected: NODE_COOLDOWN"));
    t.unpaid.receipts = 0;
    look();
    assert_false(node.unpaid.on);
}

static void changes_are_logged_once(void **state)
{
    struct dsdn_ev_worker_declared worker = rent_worker(&chain, NODE_0);
    (void)state;
    t.options = (struct node_options){.host.data = t.dir.text, SELLER};
    start();
    look();
    assert_true(logged_has("no order book before protocol 5.0.0") && logged_has("not pinned in the log") && !logged("registered to run"));
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(!logged_has("order book") && !logged_has("pinned") && logged("WebAssembly and Linux programs: 16 at a time"));
    look();
    assert_string_equal(logged_text, "");
    worker.memory_mb = 300;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("up to 300 MiB"));
    worker.slots = 2;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("programs: 2 at a time"));
    worker.programs = false;
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("WebAssembly: 2 at a time"));
    worker = (struct dsdn_ev_worker_declared){.node_id = worker.node_id};
    gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_worker_declared, &worker));
    look();
    assert_true(logged("no longer registered"));
}

static void offered_and_sold_slots_are_logged_when_they_change(void **state)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)state;
    start();
    look();
    assert_false(logged("slots on offer"));
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_seller], 1, NULL), 0);
    struct dsdn_row_seller *seller = dsdn_seller_edit_indexed(s, dsdn_seller_insert(s, node.key.public_key));
    seller->offered = 3;
    dsdn_state_settle(s);
    look();
    assert_true(logged("slots on offer: 3; in contracts: 0"));
    seller->sold = 1;
    look();
    assert_true(logged("slots on offer: 3; in contracts: 1"));
    look();
    assert_false(logged("slots on offer"));
}

static void each_metric_has_its_own_value(void **state)
{
    static const char *const names[] = {
        "chunks_wanted",    "chunks_fetching",  "chunks_leaving",   "chunks_troubles",   "chunks_held",     "chunks_fetched",
        "chunks_fetched_bytes", "chunks_proofs", "chunks_reports",  "said_bundles",      "pay_collected",   "pay_claimed",
        "compute_running",  "compute_done",     "compute_watched",  "compute_doubted",   "compute_games",   "scrub_read",
        "scrub_read_bytes", "scrub_lost",       "scrub_orphans",    "bids_open",         "bids_leading",    "bids_bonds",
        "bids_placed",      "pay_refused",      "compute_most",     "said_accepted",     "said_direct",     "said_relayed",
        "disk_stored_cnt",  "disk_stored_bytes", "disk_staged_bytes", "disk_trash_bytes", "disk_bad_bytes", "disk_room_bytes",
        "disk_free_bytes",  "chunks_missing"};
    struct figure figures[HOST_SERVICE_FIGURES];
    size_t found = 0;
    (void)state;
    t.options.computes = 27;
    start();
    t.counts = (struct dsdn_node_counts){1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, .playing = 17, .missing = 38, .vanished = 1};
    node.host.has_state = node.follows = true;
    node.upkeep = (struct upkeep){.read_cnt = 18, .read_bytes = 19, .lost_cnt = 19, .orphan_cnt = 21};
    t.bids = (struct dsdn_node_bids){.open = 22, .leading = 23, .bonds = 24, .placed = 25};
    t.unpaid.receipts = 26;
    node.host.post.posted = 27, node.host.aside.posted = 1;
    node.host.post.direct = 27, node.host.aside.direct = 2;
    node.relays.taken = 30;
    for (uint32_t cnt = t.service.figures(&node, figures); cnt--;) {
        char name[64];
        snprintf(name, sizeof name, "%s_%s", figures[cnt].group, figures[cnt].name);
        if (!figures[cnt].value) continue;
        assert_in_range(figures[cnt].value, 1, COUNT(names));
        assert_string_equal(name, names[figures[cnt].value - 1]);
        found++;
    }
    assert_int_equal(found, COUNT(names));
}

/* ---- transactions and transfers ---- */

static void decide(struct dsdn_node_out out)
{
    t.next = &out;
    assert_int_equal(t.service.io(&node, &error), 0);
    t.next = NULL;
}

static void games_and_challenges_are_urgent(void **state)
{
    const struct dsdn_node_out say = {.what = DSDN_NODE_SAY};
    (void)state;
    start();
    node.host.has_state = false;
    decide(say);
    assert_null(t.post);
    node.host.has_state = true;
    decide(say);
    assert_true(t.post == &node.host.post && !t.urgent && t.relays_asked == 1);
    assert_int_equal(t.posted_ms, t.ticks++);
    decide((struct dsdn_node_out){.what = DSDN_NODE_SAY, .challenges = true});
    assert_true(t.post == &node.host.aside && t.urgent && t.posted_ms == t.ticks);
    t.counts = (struct dsdn_node_counts){.playing = 1};
    decide(say);
    assert_true(t.post == &node.host.post && t.urgent);
    t.counts = (struct dsdn_node_counts){.left_out = true};
    decide(say);
    assert_true(t.urgent);
}

static void *fetch(uint8_t chunk)
{
    static const uint8_t have[1];
    decide((struct dsdn_node_out){.what = DSDN_NODE_FETCH, .chunk = (uint8_t[32]){chunk}, .size = 9, .source_cnt = 2, .have = have});
    assert_true(t.fetch.size == 9 && t.fetch.node_cnt == 2 && t.fetch.have == have);
    return t.fetch.user;
}

static void every_fetch_frees_its_place(void **state)
{
    (void)state;
    start();
    void *first = fetch(1), *second = fetch(2);
    assert_ptr_not_equal(first, second);
    decide((struct dsdn_node_out){.what = DSDN_NODE_STOP, .chunk = (uint8_t[32]){1}});
    assert_int_equal(t.stopped, 1);
    node.exchange.take(&node, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = first});
    assert_int_equal(t.fetched, 0);
    node.exchange.take(&node, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = second, .code = DSDN_E_PROOF});
    assert_int_equal(t.fetched, 200 + DSDN_E_PROOF);

    t.fetch_error = DSDN_E_NOT_FOUND;
    assert_ptr_equal(fetch(3), first);
    assert_int_equal(t.fetched, 300 + DSDN_E_NOT_FOUND);
    t.fetch_error = DSDN_OK;
    assert_ptr_equal(fetch(4), first);
    assert_ptr_equal(fetch(5), second);

    const struct dsdn_client_out evidence = {.what = DSDN_CLIENT_EVIDENCE, .node = (uint8_t[32]){9}, .bytes = {(const uint8_t *)"proof", 5}};
    node.exchange.take(&node, &evidence);
    assert_int_equal(t.evidence, 1);
}

static void the_parts_of_a_fetch_reach_the_decisions(void **state)
{
    static const uint8_t bytes[96];
    static const struct dsdn_error wrong = {.code = DSDN_E_PROOF, .message = "inconsistent"};
    static const struct {
        struct dsdn_client_out out;
        const char *heard;
    } cases[] = {{{.what = DSDN_CLIENT_LEAVES, .bytes = {bytes, 96}}, "chunk 7: 3 hashes"},
                 {{.what = DSDN_CLIENT_LEAF, .leaf = 2, .bytes = {bytes, 9}}, "chunk 7: leaf 2, 9 bytes"},
                 {{.what = DSDN_CLIENT_LEAF, .leaf = 1, .bytes = {bytes, 8}, .decoded = true}, "chunk 7: decoded leaf 1, 8 bytes"},
                 {{.what = DSDN_CLIENT_DONE, .decoded = true}, "chunk 7: decoded"},
                 {{.what = DSDN_CLIENT_DONE, .decoded = true, .code = DSDN_E_PROOF, .error = &wrong}, "chunk 7: inconsistent"}};
    (void)state;
    start();
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_client_out out = cases[i].out;
        out.user = fetch(7);
        node.exchange.take(&node, &out);
        assert_string_equal(t.heard, cases[i].heard);
        assert_int_equal(fetch(8) == out.user, out.what == DSDN_CLIENT_DONE); /* only the end frees its place */
        decide((struct dsdn_node_out){.what = DSDN_NODE_STOP, .chunk = (uint8_t[32]){7}});
        decide((struct dsdn_node_out){.what = DSDN_NODE_STOP, .chunk = (uint8_t[32]){8}});
    }
    assert_int_equal(t.fetched, 0);
}

/* ---- the coordinator's probes ---- */

static void tick_after(uint64_t ms)
{
    t.ticks += ms;
    assert_int_equal(t.service.tick(&node, &error), 0);
}

static void the_coordinators_are_asked_whether_they_reach_it(void **state)
{
    static const struct {
        long status;
        const char *report;
        enum probed_verdict verdict;
        uint64_t pause_ms;
        char next; /* the coordinator that is asked then */
    } cases[] = {{200, "{\"reachable\":true}", PROBED_YES, 15000, 'a'},
                 {200, "{\"reachable\":null}", PROBED_UNKNOWN, 3000, 'b'},
                 {200, "{}", PROBED_UNKNOWN, 15000, 'a'},
                 {200, "<html>", PROBED_UNKNOWN, 15000, 'b'},
                 {404, "{\"reachable\":false}", PROBED_UNKNOWN, 15000, 'a'},
                 {200, "{\"reachable\":false,\"reason\":\"no\\u001b[0m \\u007f~\"}", PROBED_NO, 3000, 'a'}};
    char id[65], url[128];
    (void)state;
    t.options.host.coordinator = "http://a.invalid,http://b.invalid";
    start();
    node.key = chain.keys[DAVE];
    tick_after(0);
    assert_int_equal(t.polls, 0);
    node.key = chain.keys[NODE_0];
    dsdn_hex_encode(node.key.public_key, 32, id);
    tick_after(0);
    tick_after(60000);
    for (size_t i = 0; i < COUNT(cases); i++) {
        t.status = cases[i].status;
        t.report = cases[i].report;
        tick_after(0);
        assert_int_equal(node.probed.verdict, cases[i].verdict);
        tick_after(cases[i].pause_ms - 1);
        assert_int_equal(t.polls, i + 1);
        tick_after(1);
        assert_int_equal(t.polls, i + 2);
        snprintf(url, sizeof url, "http://%c.invalid/node/%s/health", cases[i].next, id);
        assert_string_equal(t.url, url);
    }
    assert_string_equal(node.probed.reason, "no?[0m ?~");
}

static void a_heartbeat_gets_the_state_root(void **state)
{
    (void)state;
    start();
    look();
    assert_true(!t.root && !logged("order book"));
    t.beats = t.stale = true;
    fail_named("root", DSDN_E_IO);
    assert_int_equal(t.service.duties(&node, &error), DSDN_E_IO);
    look();
    assert_int_equal(t.root, 9);
}

static void a_lost_chunk_is_logged_and_reaches_the_decisions(void **state)
{
    static const uint8_t content[32] = {[31] = 5};
    (void)state;
    start();
    t.store.lost(t.store.self, content, "before there are workers");
    assert_string_equal(t.heard, "");
    node.host.jobs = (void *)&t;
    t.store.lost(t.store.self, content, "bad leaf");
    assert_true(!strcmp(t.heard, "lost 5") && logged("fetched again: bad leaf") && node.upkeep.lost_cnt == 1);
}

static void options_reach_the_host(void **state)
{
    (void)state;
    t.options.threads = 3, t.options.computes = 1, t.options.cgroup = "/group", t.options.listen = "a.test:1";
    t.options.host.genesis = "own.json", t.options.host.da = "http://b.test:2";
    t.options.host.peering.network = "test";
    for (int programs = 0; programs <= 1; programs++) {
        t.options.programs = programs;
        start();
        assert_true(t.made.programs == programs && !t.made.by_hand && !t.made.attests &&
                    t.made.self == &node);
    }
    assert_true(t.threads == 3 && !t.host_options.peering.network && !t.host_options.peering.datacenter);
    assert_string_equal(node.options->listen, "a.test:1");
    assert_string_equal(node.options->host.genesis, "own.json");
    assert_string_equal(node.options->host.da, "http://b.test:2");
    t.service.close(&node);
    node.node = NULL;
    assert_true(dsdn_zero32(node.key.secret));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(options_that_contradict_each_other_are_refused),
        TEST(a_bootstrap_node_does_not_share_a_storage_directory),
        TEST(the_defaults_sell_nothing_and_post_directly),
        TEST(options_reach_the_decisions),
        TEST(the_state_is_looked_at_when_it_may_have_changed),
        TEST(a_full_disk_still_gets_its_duties_from_a_current_state),
        TEST(the_quota_is_the_smaller_of_the_option_and_the_capacity),
        TEST(a_reason_for_not_bidding_is_logged_every_ten_minutes),
        TEST(troubles_with_money_begin_and_end),
        TEST(changes_are_logged_once),
        TEST(offered_and_sold_slots_are_logged_when_they_change),
        TEST(each_metric_has_its_own_value),
        TEST(games_and_challenges_are_urgent),
        TEST(every_fetch_frees_its_place),
        TEST(the_parts_of_a_fetch_reach_the_decisions),
        TEST(the_coordinators_are_asked_whether_they_reach_it),
        TEST(a_heartbeat_gets_the_state_root),
        TEST(a_lost_chunk_is_logged_and_reaches_the_decisions),
        TEST(options_reach_the_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
