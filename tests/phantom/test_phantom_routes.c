/* link: --wrap=phantom_seat_new --wrap=phantom_peers_is_up --wrap=phantom_peers_send
   --wrap=phantom_duties_refused --wrap=phantom_duties_equivocated --wrap=phantom_duties_invalid
   --wrap=phantom_client_call --wrap=phantom_client_apply */
/* The routes of a node that is the hub's only seat.  The replica and its files are real; the linker replaces
 * the server and the clock. */
#include "products/phantom/node/bond.h"
#include "products/phantom/node/cache_bench.h"
#include "products/phantom/node/derive.h"
#include "products/phantom/rules/seats/queries.h"
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/phantom/node/routes.h"
#include "tests/phantom/sim/hub.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

static struct phantom_node node;
static struct phantom_node_options options;
static struct phantom_replica *hub;
static struct path dir;
static uint64_t now_ms = 1;
static uint64_t step_ns; /* between two readings of the clock that times work */
static uint8_t client;
static unsigned passing_previews; /* so many more events pass whatever the state says */

struct call {
    struct dsdn_request r;
    unsigned status;
    uint64_t wait_ms;
    void (*timeout)(struct dsdn_request *r);
    char text[1 << 14];
};

struct mint {
    uint8_t payload[PHANTOM_MINT_LEN], id[32];
    char lock[65];
};

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(uint64_t, phantom_clock_ns, (void))
{
    static uint64_t now_ns;
    return now_ns += step_ns;
}

INSTEAD(dsdn_outcome, phantom_preview,
        (const struct dsdn_state *s, uint16_t type, const uint8_t *payload, uint32_t len))
{
    if (!passing_previews) return __real_phantom_preview(s, type, payload, len);
    passing_previews--;
    return DSDN_OUTCOME_OK;
}

INSTEAD(uint32_t, phantom_peers_count, (const struct phantom_peers *peers))
{
    return (void)peers, 7;
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    struct call *call = (struct call *)r;
    assert_int_equal(call->status, 0);
    call->status = status;
    (void)snprintf(call->text, sizeof call->text, "%s %s", code, message);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    __wrap_dsdn_answer_error(r, status, type, text->bytes);
    dsdn_text_free(text);
}

INSTEAD(void, dsdn_request_after,
        (struct dsdn_request * r, uint64_t ms, void (*then)(struct dsdn_request *r)))
{
    ((struct call *)r)->wait_ms = ms;
    ((struct call *)r)->timeout = then;
}

INSTEAD(void, dsdn_request_address, (const struct dsdn_request *r, uint8_t out[16]))
{
    (void)r;
    memset(out, 1 + client, 16);
}

static const struct dsdn_state *state_of(void *self, uint32_t shard)
{
    return (void)self, hub && shard == PHANTOM_HUB ? phantom_replica_state(hub) : NULL;
}

static void restart(void)
{
    phantom_replica_close(hub);
    hub = NULL;
    CHAIN_MUST(phantom_replica_open(&node, PHANTOM_HUB, &node.genesis, &hub, &chain_error));
    node.replicas[PHANTOM_HUB] = hub;
}

static int begin(void **state)
{
    const struct phantom_row_profile profile = chain_profile();
    (void)state;
    CHAIN_MUST(dsdn_sign_self_test(&chain_error));
    dir = scratch_make();
    options = (struct phantom_node_options){
        .dir = dir.text, .witness_ms = 100, .checkpoint_every = 1000, .lines = logged_lines()};
    memset(&node, 0, sizeof node);
    step_ns = passing_previews = client = 0;
    node.options = &options;
    node.keys.seat = chain_seat(0);
    CHAIN_MUST(phantom_genesis_make(&node.genesis, &profile, node.keys.seat.public_key, 1, &chain_error));
    CHAIN_MUST(phantom_home_mkdir(sub(&dir, "shards").text, &chain_error));
    CHAIN_MUST(phantom_duties_new(&(struct phantom_duties_host){.state = state_of},
                                  &(struct phantom_duties_options){.key = NULL}, &node.duties, &chain_error));
    CHAIN_MUST(phantom_links_new(&(struct phantom_links_host){.state = state_of}, NULL, 0, &node.links,
                                 &chain_error));
    restart();
    return 0;
}

static int end(void **state)
{
    (void)state;
    phantom_replica_close(hub);
    hub = NULL;
    phantom_duties_free(node.duties);
    phantom_links_free(node.links);
    dsdn_genesis_free(&node.genesis);
    scratch_remove(&dir);
    return 0;
}

static void tick_after(uint64_t ms)
{
    now_ms += ms;
    CHAIN_MUST(phantom_replica_tick(hub, &chain_error));
    phantom_routes_wake(&node);
}

static void finalize(void)
{
    for (int i = 0; i < 12; i++) tick_after(100);
}

/* The last eight calls stay valid. */
static struct call *request(const char *path, struct dsdn_request r)
{
    static struct call calls[8];
    static unsigned cnt;
    struct call *call = &calls[cnt++ % 8];
    for (r.route = phantom_routes(&node.openapi); strcmp(r.route->path, path) != 0;) r.route++;
    *call = (struct call){.r = r};
    r.route->answer(&node, &call->r);
    return call;
}

/* `text` and `number` are the parameter after the shard. */
static struct call *get(const char *path, const char *text, uint64_t number)
{
    return request(
        path, (struct dsdn_request){.values[1] = {.given = text != NULL, .text = text, .number = number}});
}

static struct call *submit_as(const char *type, uint8_t *payload, size_t len, uint64_t wait_s)
{
    const struct dsdn_request r = {
        .values = {[1].number = wait_s, [2] = {.given = type != NULL, .text = type}},
        .body = payload,
        .body_len = len};
    return request("/shards/{shard}/events", r);
}

static struct call *submit(struct mint *mint, uint64_t wait_s)
{
    return submit_as("MintSubmitted", mint->payload, sizeof mint->payload, wait_s);
}

static struct call *outcome_of(const struct mint *mint, uint64_t wait_s)
{
    struct dsdn_request r = {.values[2].number = wait_s};
    memcpy(r.values[1].id, mint->id, 32);
    return request("/shards/{shard}/events/{id}", r);
}

static struct call *expect(struct call *call, unsigned status, const char *text)
{
    if (call->status != status || !strstr(call->text, text))
        fail_msg("expected %u with %s, got %u %s", status, text, call->status, call->text);
    return call;
}

static unsigned count(const struct call *call, const char *text)
{
    unsigned cnt = 0;
    assert_int_equal(call->status, 200);
    for (const char *at = call->text; (at = strstr(at, text)); at++) cnt++;
    return cnt;
}

static struct mint solve(uint32_t account)
{
    static struct chain view;
    const struct chain_account owner = chain_account(account);
    struct mint mint;
    uint8_t hash[32];
    uint32_t len;
    view.s = phantom_replica_state(hub);
    view.genesis = node.genesis;
    const struct phantom_ev_mint_submitted event = chain_solve(&view, owner.key, hash);
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_mint_submitted, &event, mint.payload, sizeof mint.payload,
                                    &len, &chain_error));
    phantom_event_id(PHANTOM_TYPE_mint_submitted, (struct dsdn_view){mint.payload, len}, mint.id);
    dsdn_hex_encode(owner.key, 32, mint.lock);
    return mint;
}

static struct mint mine(uint32_t account)
{
    struct mint mint = solve(account);
    expect(submit(&mint, 0), 202, "\"pending\"");
    finalize();
    return mint;
}

static void one_of_two_rivals_is_applied_and_stays_so(void **state)
{
    struct mint first = solve(1), second = solve(2), late = solve(3);
    (void)state;
    expect(outcome_of(&first, 0), 404, "NOT_FOUND");
    expect(submit(&first, 0), 202, "\"pending\"");
    expect(submit(&second, 0), 202, "\"pending\"");
    finalize();
    expect(outcome_of(&first, 60), 200, "\"status\":\"applied\",\"outcome\":\"OK\",\"sequence\":");
    expect(expect(outcome_of(&second, 0), 200, "\"rejected\""), 200, "\"message\":");
    assert_int_equal(count(expect(submit(&late, 60), 200, "\"rejected\""), "\"sequence\""), 0);
    assert_int_equal(count(get("/shards/{shard}/transactions", NULL, 0), "\"type\""), 1);
    restart();
    expect(submit(&first, 0), 200, "\"applied\"");
}

static void a_request_waits_for_at_most_a_minute_and_is_answered_once(void **state)
{
    struct mint mint = solve(1);
    struct call *patient = submit(&mint, 61), *gone = outcome_of(&mint, 59), *hasty = outcome_of(&mint, 1);
    (void)state;
    phantom_routes_wake(&node);
    assert_true(!patient->status && patient->wait_ms == 60000 && gone->wait_ms == 59000);
    gone->r.gone(&gone->r);
    hasty->timeout(&hasty->r);
    finalize();
    expect(hasty, 202, "\"pending\"");
    expect(patient, 200, "\"applied\"");
    patient->timeout(&patient->r);
    patient->r.gone(&patient->r);
    hasty->r.gone(&hasty->r);
    assert_true(!gone->status && !node.waiters);
}

static void nothing_is_reported_before_its_batch_is_on_disk(void **state)
{
    struct mint mint = solve(1);
    (void)state;
    submit(&mint, 0);
    for (int i = 0; i < 12; i++) CHAIN_MUST(phantom_seat_tick(hub->seat, now_ms += 100, &chain_error));
    assert_int_equal(phantom_mint(phantom_replica_state(hub))->count, 1);
    expect(outcome_of(&mint, 0), 202, "\"pending\"");
    expect(get("/shards/{shard}/transactions", NULL, 0), 200,
           "\"events\":[],\"next\":\"0\",\"sequence\":\"0\"");
    expect(get("/status", NULL, 0), 200, "\"certified\":\"0\"");
    tick_after(0);
    expect(outcome_of(&mint, 0), 200, "\"applied\"");
    expect(get("/metrics", NULL, 0), 200, "pc_node_finality_seconds_sum 1.2");
}

static void bad_requests_are_refused_with_their_cause(void **state)
{
    static const uint64_t shards[] = {1, PHANTOM_SHARDS_MAX, UINT64_C(1) << 32};
    struct mint mint = solve(1);
    (void)state;
    for (size_t i = 0; i < sizeof shards / sizeof *shards; i++)
        expect(request("/shards/{shard}/events", (struct dsdn_request){.values[0].number = shards[i]}), 404,
               "NO_SUCH_SHARD");
    expect(submit_as("Mint", mint.payload, sizeof mint.payload, 0), 400, "MALFORMED there is no event");
    expect(submit_as("AnchorFinalized", mint.payload, 1, 0), 400, "cannot be submitted");
    expect(submit_as("MintSubmitted", NULL, 0, 0), 400, "MALFORMED the payload is empty");
    expect(submit_as("MintSubmitted", mint.payload, sizeof mint.payload - 1, 0), 400, "MALFORMED");
    expect(submit_as(NULL, NULL, 0, 0), 400, "MALFORMED");
    expect(get("/shards/{shard}/tables/{table}", "nothing", 0), 404, "NOT_FOUND");
    expect(get("/payouts", NULL, 0), 400, "MALFORMED");
    mint.payload[sizeof mint.payload - 1] ^= 1;
    expect(submit(&mint, 0), 400, "INVALID");
}

static void outputs_are_listed_once_for_up_to_200_locks(void **state)
{
    static const char path[] = "/shards/{shard}/outputs";
    static char locks[202 * 65];
    const struct mint first = mine(1), second = mine(2);
    (void)state;
    assert_int_equal(count(get(path, NULL, 0), "\"lock\""), 2);
    (void)snprintf(locks, sizeof locks, "%s,%s", first.lock, first.lock);
    assert_int_equal(count(expect(get(path, locks, 0), 200, first.lock), "\"lock\""), 1);
    expect(get(path, strcat(locks, "0"), 0), 400, "MALFORMED");
    for (size_t i = 0; i < 199; i++) (void)snprintf(locks + 65 * i, 66, "%064zu,", i);
    expect(get(path, locks, 0), 400, "MALFORMED");
    expect(get(path, strcat(locks, second.lock), 0), 200, second.lock);
    expect(get(path, strcat(strcat(locks, ","), first.lock), 0), 400, "MALFORMED");
}

static void a_scan_begins_at_the_given_batch(void **state)
{
    static const char path[] = "/shards/{shard}/transactions";
    const struct mint first = mine(1), second = mine(2);
    const uint64_t sequence = phantom_outcomes_find(hub->outcomes, first.id)->sequence;
    char ending[80];
    (void)state;
    (void)snprintf(ending, sizeof ending, "\"next\":\"%u\",\"sequence\":\"%u\"}", (unsigned)hub->log.next,
                   (unsigned)hub->log.next);
    assert_int_equal(count(expect(get(path, "", sequence), 200, ending), "\"MintSubmitted\""), 2);
    hub->log.first = sequence + 1;
    assert_int_equal(count(expect(get(path, "", sequence + 1), 200, second.lock), "\"type\""), 1);
    expect(get(path, "", sequence), 410, "PRUNED");
}

static void status_and_metrics_count_each_mint_once(void **state)
{
    static const char *const cases[][2] = {{"/status", "\"peers\":7"},
                                           {"/status", "\"seats\":1,\"seated\":true"},
                                           {"/mint_status", "\"reward\":\"12500000000\",\"mints\":\"2\""},
                                           {"/mint_status", "\"cap\":\"5000000000000000\""},
                                           {"/get_mint_template", "\"pow\":\"blake3\",\"number\":\"2\""},
                                           {"/metrics", "\npc_node_events_total 2\n"},
                                           {"/metrics", "\npc_node_finality_seconds_count 2\n"},
                                           {"/metrics", "\npc_node_pending_events 0\n"}};
    (void)state;
    mine(1);
    restart();
    mine(2);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect(get(cases[i][0], NULL, 0), 200, cases[i][1]);
    assert_int_equal(node.anchors, phantom_ledger(phantom_replica_state(hub))->anchors);
}

static void a_stalled_shard_is_reported_once_after_30_seconds(void **state)
{
    (void)state;
    node.keys.seat = chain_seat(1);
    options.witness_ms = 0;
    restart();
    expect(get("/status", NULL, 0), 200, "\"seated\":false");
    tick_after(0);
    tick_after(29999);
    assert_false(logged("has waited"));
    tick_after(1);
    assert_true(logged("shard 0 has waited 30 s for batch 0"));
    tick_after(30000);
    assert_false(logged("has waited"));
}

static void a_log_can_be_removed_while_an_epoch_is_partly_pruned(void **state)
{
    (void)state;
    uint8_t key[PHANTOM_STORE_KEY_LEN] = {[PHANTOM_STORE_AT_KIND] = PHANTOM_STORE_HEADER};
    const uint8_t later[PHANTOM_STORE_KEY_LEN] = {[7] = 1};
    const struct path shard = sub(&dir, "shards/0"), vertices = sub(&shard, "vertices"),
                      saved = sub(&dir, "saved");
    struct phantom_seat_status status;
    struct dsdn_view value = {key, 1};
    finalize();
    phantom_seat_status(hub->seat, &status);
    /* One call deletes 1,024 keys: all headers, and nothing else. */
    for (uint64_t n = status.vertices; n < 1024; n++) {
        dsdn_store64(key + PHANTOM_STORE_AT_KIND + 1, n);
        CHAIN_MUST(phantom_vertices_put(hub->store, key, value, &chain_error));
    }
    CHAIN_MUST(phantom_vertices_put(hub->store, later, value, &chain_error));
    CHAIN_MUST(phantom_vertices_end_epoch(hub->store, 0, hub->log.next, &chain_error));
    CHAIN_MUST(phantom_vertices_prune(hub->store, hub->log.next, &chain_error));
    CHAIN_MUST(phantom_vertices_sync(hub->store, &chain_error));
    phantom_replica_close(hub);
    hub = NULL;

    assert_int_equal(rename(vertices.text, saved.text), 0);
    scratch_remove(&shard);
    CHAIN_MUST(phantom_home_mkdir(shard.text, &chain_error));
    assert_int_equal(rename(saved.text, vertices.text), 0);
    restart();
    expect(get("/status", NULL, 0), 200, "\"seated\":false");
    assert_int_equal(phantom_vertices_get(hub->store, later, &value, NULL), DSDN_OK);
}

static void vertices_are_pruned_after_the_unbonding_time_unless_they_are_kept(void **state)
{
    (void)state;
    struct phantom_row_profile profile = chain_profile();
    const struct path shard = sub(&dir, "shards/0");
    uint64_t intact;
    profile.epoch_anchors = 4;
    profile.unbonding_anchors = 3;
    phantom_replica_close(hub);
    hub = NULL;
    scratch_remove(&shard);
    dsdn_genesis_free(&node.genesis);
    CHAIN_MUST(phantom_genesis_make(&node.genesis, &profile, node.keys.seat.public_key, 1, &chain_error));
    restart();
    for (uint64_t batches = 2; batches <= 16; batches++) {
        options.keep_vertices = batches > 11;
        tick_after(100);
        assert_int_equal(hub->log.durable, batches);
        CHAIN_MUST(phantom_vertices_first_epoch(hub->store, &intact, &chain_error));
        assert_int_equal(intact, (batches >= 4 + 3) + (batches >= 8 + 3));
    }
}

static void each_frame_gets_its_own_status(void **state)
{
    (void)state;
    const struct mint late = solve(1), applied = mine(2);
    struct mint mints[] = {solve(3), late, solve(4), applied};
    uint8_t body[1024];
    struct dsdn_request r = {.body = body};
    mints[2].payload[PHANTOM_MINT_LEN - 1] ^= 1;
    for (size_t i = 0; i < 4; i++)
        r.body_len +=
            hub_frame(PHANTOM_TYPE_mint_submitted, mints[i].payload, PHANTOM_MINT_LEN, body + r.body_len);
    expect(request("/shards/{shard}/frames", r), 202, "[\"accepted\",\"rejected\",\"invalid\",\"accepted\"]");
    r.body_len--;
    expect(request("/shards/{shard}/frames", r), 400, "MALFORMED");
}

static void a_second_copy_of_an_event_does_not_change_its_outcome(void **state)
{
    (void)state;
    const struct mint mint = mine(1);
    CHAIN_MUST(phantom_seat_submit(hub->seat, PHANTOM_TYPE_mint_submitted, 1, mint.payload, PHANTOM_MINT_LEN,
                                   &chain_error));
    finalize();
    assert_int_equal(node.events, 2);
    expect(outcome_of(&mint, 0), 200, "\"applied\"");
}

static void an_address_may_waste_two_seconds_and_then_a_fiftieth_of_the_time(void **state)
{
    struct mint late = solve(1), good, bad;
    (void)state;
    step_ns = 1000000000;
    mine(2);
    good = bad = solve(3);
    bad.payload[PHANTOM_MINT_LEN - 1] ^= 1;
    for (int i = 0; i < 3; i++) {
        expect(submit(&late, 0), 200, "\"rejected\"");
        expect(submit(&bad, 0), 400, "INVALID");
    }
    now_ms += 49999;
    expect(submit(&good, 0), 503, "BUSY too many invalid events");
    uint8_t body[256];
    size_t len = hub_frame(PHANTOM_TYPE_mint_submitted, good.payload, PHANTOM_MINT_LEN, body);
    expect(request("/shards/{shard}/frames", (struct dsdn_request){.body = body, .body_len = len}), 202,
           "[\"busy\"]");
    client = 1;
    expect(submit(&good, 0), 202, "\"pending\"");
    client = 0;
    now_ms++;
    expect(submit(&good, 0), 202, "\"pending\"");
    expect(get("/metrics", NULL, 0), 200, "\npc_node_pending_events 1\n");
}

static void rejected_aggregates_count_as_wasted_time(void **state)
{
    static const uint8_t zero[64];
    const struct phantom_ev_attestor_aggregate_posted forged = {
        .shard = 1, .data_root = zero, .map_low = 1, .signature = zero};
    uint8_t payload[256];
    uint32_t len;
    (void)state;
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_attestor_aggregate_posted, &forged, payload, sizeof payload,
                                    &len, &chain_error));
    step_ns = 1000000000;
    for (int i = 0; i < 3; i++)
        expect(submit_as("AttestorAggregatePosted", payload, len, 0), 200, "\"rejected\"");
    expect(submit_as("AttestorAggregatePosted", payload, len, 0), 503, "BUSY");
}

static void a_pending_aggregate_is_not_verified_again(void **state)
{
    static const uint8_t zero[64];
    const struct phantom_ev_attestor_aggregate_posted aggregate = {
        .shard = 1, .data_root = zero, .map_low = 1, .signature = zero};
    uint8_t payload[256];
    uint32_t len;
    (void)state;
    CHAIN_MUST(phantom_event_encode(PHANTOM_TYPE_attestor_aggregate_posted, &aggregate, payload,
                                    sizeof payload, &len, &chain_error));
    passing_previews = 2;
    for (int i = 0; i < 2; i++)
        expect(submit_as("AttestorAggregatePosted", payload, len, 0), 202, "\"pending\"");
    assert_int_equal(passing_previews, 1);
    passing_previews = 0;
    finalize();
    expect(submit_as("AttestorAggregatePosted", payload, len, 0), 200, "\"rejected\"");
}

static void begin_network(const struct phantom_row_profile *profile)
{
    const struct path shard = sub(&dir, "shards/0");
    phantom_replica_close(hub);
    hub = NULL;
    scratch_remove(&shard);
    dsdn_genesis_free(&node.genesis);
    CHAIN_MUST(phantom_genesis_make(&node.genesis, profile, node.keys.seat.public_key, 1, &chain_error));
    restart();
}

static void every_route_of_a_shard_needs_that_shard(void **state)
{
    struct phantom_row_profile profile = chain_profile();
    (void)state;
    for (const struct dsdn_route *route = phantom_routes(&node.openapi); route->method; route++)
        if (route->params[0].name && strcmp(route->params[0].name, "shard") == 0)
            expect(request(route->path, (struct dsdn_request){.values[0].number = 1}), 404, "NO_SUCH_SHARD");
    expect(get("/shards/{shard}/tables/{table}", "mint", 0), 200, "\"difficulty\"");
    expect(get("/genesis", NULL, 0), 200, "quorum_members");
    strcpy(node.address, "node.example");
    expect(get("/status", NULL, 0), 200, "\"address\":\"node.example\"");
    profile.pow = PHANTOM_POW_RANDOMX;
    begin_network(&profile);
    expect(get("/get_mint_template", NULL, 0), 200, "\"randomx\"");
}

/* ---- the replica as the host of its seat ---- */

static struct phantom_host host;
static struct phantom_seat_options seat_options;
static unsigned reports, sent_to;

INSTEAD(int, phantom_seat_new,
        (struct dsdn_engine * engine, const struct phantom_host *h, const struct phantom_seat_options *o,
         struct phantom_seat **seat, ERROR))
{
    host = *h;
    seat_options = *o;
    return __real_phantom_seat_new(engine, h, o, seat, why);
}

INSTEAD(bool, phantom_peers_is_up, (const struct phantom_peers *peers, uint32_t peer))
{
    return (void)peers, peer == PHANTOM_PEERS_MAX - 1;
}

INSTEAD(void, phantom_peers_send,
        (struct phantom_peers * peers, uint32_t peer, uint8_t shard, struct dsdn_view message))
{
    assert_true(peers && shard == hub->shard && message.len);
    sent_to = peer;
}

INSTEAD(void, phantom_duties_refused,
        (struct phantom_duties * d, uint32_t shard, const struct dsdn_frame *event, uint64_t ms))
{
    reports += d && shard == hub->shard && event && ms == now_ms;
}

INSTEAD(void, phantom_duties_equivocated,
        (struct phantom_duties * d, uint32_t shard, const struct phantom_equivocation *e))
{
    reports += d && shard == hub->shard && e;
}

INSTEAD(void, phantom_duties_invalid,
        (struct phantom_duties * d, uint32_t shard, const struct phantom_vertex *v,
         const struct phantom_payload *p, uint32_t index, const struct phantom_vertex *child))
{
    reports += d && shard == hub->shard && v && !p && index == (child != NULL);
}

static void a_seat_gets_the_options_and_peers_of_its_node_and_reports_faults(void **state)
{
    const struct phantom_vertex vertex = {.seat[31] = 1}, child = {.seat[31] = 2};
    struct phantom_replica *first = hub;
    (void)state;
    assert_true(!seat_options.batches_only && !seat_options.patience_ms);
    options.light = options.keep_vertices = true;
    options.witness_ms = 0;
    options.checkpoint_every = 1;
    node.peers = (struct phantom_peers *)&node;
    hub = &(struct phantom_replica){.shard = 1};
    CHAIN_MUST(phantom_replica_open(&node, 1, &node.genesis, &hub, &chain_error));
    assert_true(seat_options.batches_only && seat_options.patience_ms == 60000 &&
                seat_options.witness_ms == 250);
    finalize();
    assert_int_equal(sent_to, PHANTOM_PEERS_MAX - 1);
    assert_true(hub->log.durable && !hub->log.checkpointed); /* a shard writes one only at a link */
    reports = 0;
    host.equivocated(hub, &(struct phantom_equivocation){.seat = vertex.seat});
    assert_true(logged("01 equivocated in shard 1"));
    host.invalid(hub, &vertex, NULL, 0, NULL);
    assert_true(logged("01 signed an invalid event"));
    host.invalid(hub, &vertex, NULL, 1, &child);
    assert_true(logged("02 voted for an invalid vertex") && reports == 3);
    phantom_replica_close(first);
}

static bool admits(const struct mint *mint)
{
    return host.admit(hub,
                      &(struct dsdn_frame){PHANTOM_TYPE_mint_submitted, 1, PHANTOM_MINT_LEN, mint->payload});
}

static void a_pending_event_that_is_no_longer_admitted_is_rejected(void **state)
{
    const struct mint late = solve(1), applied = mine(2), next = solve(3);
    (void)state;
    reports = 0;
    assert_true(admits(&next) && !admits(&applied) && !admits(&late) && reports == 2);
    expect(outcome_of(&applied, 0), 200, "\"applied\"");
    struct phantom_outcome *o = phantom_outcomes_add(hub->outcomes, late.id);
    o->pending = true;
    assert_false(admits(&late));
    expect(outcome_of(&late, 0), 200, "\"rejected\"");
    assert_true(o->sequence == hub->log.next - 1 && o->index == hub->log.next);
}

static void a_batch_is_synced_before_a_peer_reads_it(void **state)
{
    struct dsdn_view batch, certificate;
    (void)state;
    while (!hub->log.next) CHAIN_MUST(phantom_seat_tick(hub->seat, now_ms += 100, &chain_error));
    assert_true(host.read(hub, hub->log.next, &batch, &certificate, NULL) && !hub->log.durable);
    assert_true(!host.read(hub, 0, &batch, &certificate, NULL) && hub->log.durable);
    hub->stalled = true;
    tick_after(100);
    assert_true(logged("shard 0 continues") && !hub->stalled);
}

/* ---- tools that read the node's files ---- */

static int derive(const char *from)
{
    const struct path to = sub(&dir, "derived");
    struct phantom_log log = {0};
    int rc = phantom_derive_log(from, to.text, &chain_error);
    if (!rc)
        assert_true(!phantom_log_open(&log, to.text, &node.genesis, NULL) && log.durable == node.anchors);
    phantom_log_close(&log);
    scratch_remove(&to);
    return rc;
}

static void a_log_is_derived_again_only_from_its_own_vertices(void **state)
{
    const struct phantom_row_profile profile = chain_profile();
    const struct path shard = sub(&dir, "shards/0"), vertices = sub(&shard, "vertices"),
                      saved = sub(&dir, "saved");
    (void)state;
    for (uint32_t account = 1; account <= 2; account++) {
        node.anchors = 0;
        begin_network(&profile);
        mine(account);
        phantom_replica_close(hub);
        hub = NULL;
        assert_int_equal(derive(account == 1 ? dir.text : shard.text), DSDN_OK);
        if (account == 1) assert_int_equal(rename(vertices.text, saved.text), 0);
    }
    scratch_remove(&vertices);
    assert_int_equal(rename(saved.text, vertices.text), 0);
    assert_int_equal(derive(dir.text), DSDN_E_CHAIN);
    scratch_remove(&vertices);
    assert_int_equal(derive(dir.text), DSDN_E_NOT_FOUND);
    node.keys.seat = chain_seat(1);
    restart();
    assert_true(logged("the vertices of shard 0 are missing"));
    phantom_replica_close(hub);
    hub = NULL;
    assert_int_equal(derive(dir.text), DSDN_E_INCOMPLETE);
}

static void the_cache_benchmark_reads_a_sample_of_the_chosen_kind(void **state)
{
    static const char *const summaries[] = {"# headers: 12 reads of 3 vertices, hit rate 75.0%",
                                            "# payloads: 4 reads of 1 vertices, hit rate 0.0%"};
    const struct path shard = sub(&dir, "shards/0");
    (void)state;
    mine(1);
    phantom_replica_close(hub);
    hub = NULL;
    for (int i = 0; i < 2; i++) {
        struct dsdn_text t;
        dsdn_text_init(&t, 1 << 16, 0);
        CHAIN_MUST(phantom_cache_bench(
            &(struct phantom_cache_bench){shard.text, !i, i, .sample = 3, .iterations = 4, .header_cache = 4},
            &t, &chain_error));
        assert_true(strstr(t.bytes, summaries[i]) == t.bytes &&
                    strstr(t.bytes, "\n# TYPE") == strchr(t.bytes, '\n'));
        dsdn_text_free(&t);
    }
}

/* ---- the funder of a devnet as a client ---- */

static struct call *await(struct call *call)
{
    for (int i = 0; !call->status && i < 100; i++) tick_after(100);
    if (call->r.gone) call->r.gone(&call->r);
    return expect(call, 200, "{");
}

INSTEAD(int, phantom_client_call, (struct phantom_client * c, const char *path, struct dsdn_view body, ERROR))
{
    const char *text =
        strchr(await(request(path, (struct dsdn_request){.body = (uint8_t *)(uintptr_t)body.bytes,
                                                         .body_len = body.len}))
                   ->text,
               '{');
    phantom_client_close(c);
    return dsdn_json_load(&c->response, (const uint8_t *)text, strlen(text), why);
}

INSTEAD(int, phantom_client_apply,
        (struct phantom_client * c, uint32_t shard, const char *type, struct dsdn_view payload, ERROR))
{
    (void)c, (void)why;
    assert_int_equal(shard, PHANTOM_HUB);
    expect(await(submit_as(type, (uint8_t *)(uintptr_t)payload.bytes, payload.len, 10)), 200, "\"applied\"");
    return DSDN_OK;
}

static void a_funder_mints_enough_for_the_bond_and_locks_it_once(void **state)
{
    static const char *const names[] = {"attest.key", "bond.key", "payout.key", "operator.key"};
    struct phantom_row_profile profile = chain_profile();
    struct phantom_client c = {0};
    struct phantom_home_key founder, key;
    struct phantom_home_keys keys;
    const struct phantom_funder funder = {&c, node.genesis.hash, &profile, &founder};
    (void)state;
    profile.bond =
        phantom_mint_value(&profile, 0) - profile.output_least; /* one mint leaves too little change */
    begin_network(&profile);
    CHAIN_MUST(phantom_home_key(dir.text, "founder.key", true, &founder, &chain_error));
    for (uint64_t n = 1; n <= 2; n++) {
        const struct path home = sub(&dir, n == 1 ? "a" : "b");
        CHAIN_MUST(phantom_home_keys(home.text, true, &keys, &chain_error));
        spew_private(sub(&home, "address").text, "");
        assert_int_equal(phantom_funder_bond(&funder, home.text, NULL), DSDN_E_NOT_FOUND);
        spew_private(sub(&home, "address").text, "h:1");
        for (int i = 0; i < 2; i++) CHAIN_MUST(phantom_funder_bond(&funder, home.text, &chain_error));
        const struct phantom_row_seat *seat = phantom_seat_row(phantom_node_hub(&node), keys.seat.public_key);
        const uint8_t *const enrolled[] = {seat->attest_key, seat->bond_key, seat->payout_key,
                                           seat->operator_key};
        assert_int_equal(phantom_mint(phantom_node_hub(&node))->count, 2 * n);
        assert_int_equal(seat->address_len, 3);
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            assert_true(!phantom_home_key(home.text, names[i], false, &key, NULL) &&
                        dsdn_equal32(key.public_key, enrolled[i]));
    }
    phantom_client_close(&c);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(one_of_two_rivals_is_applied_and_stays_so),
        CASE(a_request_waits_for_at_most_a_minute_and_is_answered_once),
        CASE(nothing_is_reported_before_its_batch_is_on_disk),
        CASE(bad_requests_are_refused_with_their_cause),
        CASE(outputs_are_listed_once_for_up_to_200_locks),
        CASE(a_scan_begins_at_the_given_batch),
        CASE(status_and_metrics_count_each_mint_once),
        CASE(a_stalled_shard_is_reported_once_after_30_seconds),
        CASE(a_log_can_be_removed_while_an_epoch_is_partly_pruned),
        CASE(vertices_are_pruned_after_the_unbonding_time_unless_they_are_kept),
        CASE(each_frame_gets_its_own_status),
        CASE(a_second_copy_of_an_event_does_not_change_its_outcome),
        CASE(an_address_may_waste_two_seconds_and_then_a_fiftieth_of_the_time),
        CASE(rejected_aggregates_count_as_wasted_time),
        CASE(a_pending_aggregate_is_not_verified_again),
        CASE(every_route_of_a_shard_needs_that_shard),
        CASE(a_seat_gets_the_options_and_peers_of_its_node_and_reports_faults),
        CASE(a_pending_event_that_is_no_longer_admitted_is_rejected),
        CASE(a_batch_is_synced_before_a_peer_reads_it),
        CASE(a_log_is_derived_again_only_from_its_own_vertices),
        CASE(the_cache_benchmark_reads_a_sample_of_the_chosen_kind),
        CASE(a_funder_mints_enough_for_the_bond_and_locks_it_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
