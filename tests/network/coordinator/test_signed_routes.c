/* link: --wrap=dsdn_follow_engine --wrap=dsdn_follow_status --wrap=dsdn_answer_text --wrap=dsdn_pool_offer
 * --wrap=dsdn_pool_sync
 * --wrap=trail_wrote --wrap=scheduler_save_report --wrap=trail_write_find --wrap=serve_takes_bundles
 * --wrap=committee_share */
/* The coordinator's routes that write, on a real network: only what the caller has signed reaches the pool.
 */
#include "tests/support/chain_util.h"

#include "products/network/coordinator/api.h"
#include "products/network/coordinator/scheduler.h"
#include "tests/support/fail_call.h"

enum { NODE = 5 };
typedef void route(void *self, struct dsdn_request *r);

static struct chain chain;
static struct coordinator c;
static struct api api;
static enum dsdn_pool_answer pool_answer;
static unsigned status, shared, recorded;
static bool publishes;
static const struct trail_write *earlier;
static char answer[1024], steps[64];

static void step(const char *name)
{
    (void)snprintf(steps + strlen(steps), sizeof steps - strlen(steps), "%s ", name);
}

INSTEAD(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f))
{
    (void)f;
    return chain.log.engine;
}

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    memset(out, 0, sizeof *out);
}

INSTEAD(void, dsdn_answer_text, (struct dsdn_request * r, unsigned code, const char *type, struct dsdn_text *text))
{
    (void)r, (void)type;
    assert_int_equal(status, 0);
    status = code;
    (void)snprintf(answer, sizeof answer, "%s", text->bytes);
    dsdn_text_free(text);
}

INSTEAD(enum dsdn_pool_answer, dsdn_pool_offer,
        (struct dsdn_pool * pool, const struct dsdn_engine *e, uint64_t now_ms, const uint8_t *bytes, size_t len, size_t *used, uint8_t id[32], ERROR))
{
    (void)pool, (void)e, (void)now_ms, (void)bytes, (void)why;
    memset(id, 0, 32);
    *used = len;
    step("offer");
    return pool_answer;
}

INSTEAD(int, dsdn_pool_sync, (struct dsdn_pool * pool, ERROR))
{
    (void)pool;
    step("sync");
    return call_fails("dsdn_pool_sync", why);
}

INSTEAD(bool, scheduler_save_report, (struct api * a, struct dsdn_request *r, const uint8_t node[32], json_t *body))
{
    (void)a, (void)r, (void)body;
    assert_memory_equal(node, key_bytes(&chain, NODE), 32);
    step("report");
    return true;
}

INSTEAD(const struct trail_write *, trail_wrote, (struct trail * t, const uint8_t author[32], uint64_t nonce, const uint8_t message[32]))
{
    static struct trail_write w;
    (void)t, (void)message;
    memcpy(w.author, author, 32);
    w.nonce = nonce;
    recorded++;
    return &w;
}

INSTEAD(const struct trail_write *, trail_write_find, (const struct trail *t, const uint8_t id[32]))
{
    (void)t, (void)id;
    return earlier;
}

INSTEAD(bool, serve_takes_bundles, (const struct sequencer *self))
{
    (void)self;
    return publishes;
}

INSTEAD(void, committee_share, (struct committee * m, const uint8_t *bundle, size_t len))
{
    (void)m;
    assert_int_equal(len, DSDN_BUNDLE_LEN + dsdn_load32(bundle + DSDN_BUNDLE_AT_EVENTS_LEN));
    shared++;
}

static int begin(void **state)
{
    (void)state;
    chain_open(&chain, NULL);
    chain_node(&chain, key_bytes(&chain, NODE), 1, 0, DSDN_NODE_ACTIVE);
    c.api = &api;
    c.seq.hooks = coordinator_hooks;
    api.c = &c;
    publishes = true;
    earlier = NULL;
    shared = recorded = 0;
    pool_answer = DSDN_POOL_ACCEPTED;
    return 0;
}

static int end(void **state)
{
    (void)state;
    chain_close(&chain);
    return 0;
}

static const char *request_body(const char *more)
{
    static char body[1100];
    char hex[1024];
    struct dsdn_view batch;
    assert_int_equal(dsdn_batch_builder_finish(chain.log.builder, &(struct dsdn_header){.sequence = 0}, NULL, &batch, NULL), 0);
    dsdn_hex_encode(batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN, hex);
    (void)snprintf(body, sizeof body, "{\"cpu_free\":2,\"bundle\":\"%s%s\"}", hex, more);
    return body;
}

/* A request body with a heartbeat that this person has signed, and `more` behind its hex digits. */
static const char *heartbeat(int person, const char *more)
{
    const uint8_t *id = key_bytes(&chain, person);
    dsdn_batch_builder_reset(chain.log.builder);
    chain_add(&chain, person, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){id, 0, id});
    return request_body(more);
}

static void expect(route *handler, const char *body, unsigned code, const char *text, const char *done)
{
    char id[65];
    struct dsdn_request r = {.values = {{.given = true, .text = id}}, .body = (uint8_t *)strdup(body), .body_len = strlen(body)};
    dsdn_hex_encode(key_bytes(&chain, NODE), 32, id);
    status = 0;
    *steps = 0;
    handler(&c, &r);
    free(r.body);
    if (status != code || !strstr(answer, text)) fail_msg("expected %u with %s, got %u %s", code, text, status, answer);
    assert_string_equal(steps, done);
}

static void only_the_node_can_report_its_statistics(void **state)
{
    (void)state;
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "\"nonce\":1", "offer sync report ");
    expect(api_node_stats_post, heartbeat(ALICE, ""), 403, "signed by the node", "");
    expect(api_node_stats_post, "{\"cpu_free\":2}", 403, "SIGNATURE_NEEDED", "");
}

static void only_what_is_durable_is_acknowledged(void **state)
{
    (void)state;
    pool_answer = DSDN_POOL_KNOWN;
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "pending", "offer sync ");
    fail_call(1, DSDN_E_IO);
    expect(api_node_stats_post, heartbeat(NODE, ""), 503, "UNAVAILABLE", "offer sync ");
    assert_null(strstr(answer, "was made to fail"));
    for (pool_answer = DSDN_POOL_KNOWN + 1; pool_answer < DSDN_POOL_ANSWER_CNT; pool_answer++) {
        bool later = pool_answer == DSDN_POOL_AUTHOR_FULL || pool_answer == DSDN_POOL_POOL_FULL ||
                     pool_answer == DSDN_POOL_UNAVAILABLE;
        expect(api_node_stats_post, heartbeat(NODE, ""), later ? 503 : 403, later ? "UNAVAILABLE" : "REFUSED",
               "offer ");
    }
}

static uint16_t other_type;

/* A request body with the events F (FeeOffered), H (NodeHeartbeat) and O (other_type).  Only the pool reads
 * their payloads.
 */
static const char *bundle_of(const char *events)
{
    struct dsdn_batch_builder *b = chain.log.builder;
    const uint8_t *id = key_bytes(&chain, NODE);
    dsdn_batch_builder_reset(b);
    assert_int_equal(dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, id, 1, 0, NULL), 0);
    for (; *events; events++)
        assert_int_equal(dsdn_batch_builder_event(b,
                                                  *events == 'F'   ? 0x080F
                                                  : *events == 'H' ? 0x0105
                                                                   : other_type,
                                                  1, id, 16, NULL),
                         0);
    assert_int_equal(dsdn_batch_builder_end(b, id, &chain.keys[NODE], NULL), 0);
    return request_body("");
}

static void a_fee_offer_may_come_first(void **state)
{
    (void)state;
    expect(api_node_stats_post, bundle_of("FH"), 202, "pending", "offer sync report ");
    expect(api_node_stats_post, bundle_of("HF"), 202, "pending", "offer sync report ");
    expect(api_node_stats_post, bundle_of("F"), 400, "the event that this route submits", "");
    expect(api_node_stats_post, bundle_of("FFH"), 400, "the event that this route submits", "");
    expect(api_register, bundle_of("FH"), 400, "the event that this route submits", "");
}

static void a_route_takes_one_bundle_of_its_own_kind(void **state)
{
    route *const others[] = {api_register, api_object_register, api_missing, api_healed};
    (void)state;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        expect(others[i], heartbeat(NODE, ""), 400, "the event that this route submits", "");
        expect(others[i], "{}", 403, "SIGNATURE_NEEDED", "");
        expect(others[i], "[]", 400, "MALFORMED", "");
    }
    expect(api_node_stats_post, heartbeat(NODE, "0"), 400, "MALFORMED", "");
    expect(api_node_stats_post, heartbeat(NODE, "00"), 400, "MALFORMED", "");
    expect(api_node_stats_post, "{\"bundle\":\"\"}", 400, "MALFORMED", "");
}

static void nothing_is_accepted_that_nobody_will_publish(void **state)
{
    (void)state;
    publishes = false;
    expect(api_node_stats_post, heartbeat(NODE, ""), 503, "UNAVAILABLE", "");
}

static void only_a_new_bundle_goes_to_the_committee(void **state)
{
    (void)state;
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "pending", "offer sync report ");
    assert_int_equal(shared, 1);
    pool_answer = DSDN_POOL_KNOWN;
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "pending", "offer sync ");
    pool_answer = DSDN_POOL_BAD_SIGNATURE;
    expect(api_node_stats_post, heartbeat(NODE, ""), 403, "REFUSED", "offer ");
    assert_int_equal(shared, 1);
}

static void a_repeated_bundle_is_recorded_once(void **state)
{
    static const struct trail_write first = {.nonce = 77};
    (void)state;
    pool_answer = DSDN_POOL_KNOWN; /* as after a restart */
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "pending", "offer sync ");
    earlier = &first;
    expect(api_node_stats_post, heartbeat(NODE, ""), 202, "\"nonce\":77", "offer sync ");
    assert_int_equal(recorded, 1);
}

static void each_route_takes_its_own_events(void **unused)
{
    (void)unused;
    static const struct {
        route *handler;
        uint16_t type;
    } cases[] = {{api_register, 0x0101}, {api_register, 0x0102}, {api_object_register, 0x0201},
                 {api_missing, 0x0207},  {api_healed, 0x0204},   {api_healed, 0x0208}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        other_type = cases[i].type;
        expect(cases[i].handler, bundle_of("O"), 202, "pending", "offer sync ");
    }
    other_type = 0x0901;
    expect(api_node_stats_post, bundle_of("OH"), 400, "the event that this route submits", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_node_can_report_its_statistics, begin, end),
        cmocka_unit_test_setup_teardown(only_what_is_durable_is_acknowledged, begin, end),
        cmocka_unit_test_setup_teardown(a_fee_offer_may_come_first, begin, end),
        cmocka_unit_test_setup_teardown(a_route_takes_one_bundle_of_its_own_kind, begin, end),
        cmocka_unit_test_setup_teardown(nothing_is_accepted_that_nobody_will_publish, begin, end),
        cmocka_unit_test_setup_teardown(only_a_new_bundle_goes_to_the_committee, begin, end),
        cmocka_unit_test_setup_teardown(a_repeated_bundle_is_recorded_once, begin, end),
        cmocka_unit_test_setup_teardown(each_route_takes_its_own_events, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
