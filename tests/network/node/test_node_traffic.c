/* link: --wrap=host_run --wrap=host_find_network --wrap=host_join --wrap=host_open_log
 * --wrap=host_open_jobs --wrap=host_listen --wrap=host_listen_rpc --wrap=host_aside --wrap=host_announce
 * --wrap=dsdn_server_port --wrap=follower_state --wrap=follower_behind --wrap=dsdn_follow_status
 * --wrap=clock_ticks --wrap=upkeep_step --wrap=post_limit --wrap=relays_step --wrap=dsdn_http_start
 * --wrap=dsdn_http_done --wrap=dsdn_http_end_call --wrap=dsdn_node_new --wrap=dsdn_node_look
 * --wrap=dsdn_node_stale --wrap=dsdn_node_beats --wrap=dsdn_node_owes_beat --wrap=dsdn_node_counts
 * --wrap=dsdn_node_bids --wrap=dsdn_node_unpaid --wrap=dsdn_program_able --wrap=dsdn_gpu_find
 * --wrap=dsdn_chunks_open --wrap=dsdn_chunks_close --wrap=dsdn_chunks_set_quota
 * --wrap=dsdn_chunks_set_share --wrap=dsdn_chunks_usage --wrap=dsdn_follow_engine --wrap=dsdn_engine_root
 * --wrap=post_say --wrap=relays_ask --wrap=dsdn_carry_next --wrap=dsdn_exchange_step
 * --wrap=dsdn_client_fetch --wrap=dsdn_client_stop --wrap=dsdn_node_next --wrap=dsdn_node_evidence
 * --wrap=dsdn_node_fetched --wrap=dsdn_node_leaves --wrap=dsdn_node_leaf --wrap=dsdn_node_decoded_leaf
 * --wrap=dsdn_node_decoded */
/* A node's traffic: where its transactions go, what becomes of its fetches, and how it polls the
 * coordinators. */
#include "tests/network/node/service_rig.h"

/* ---- mocks ---- */

INSTEAD(void, post_say, (struct post * p, struct dsdn_view bundle, bool urgent, uint64_t now_ms))
{
    (void)bundle;
    t.posted_ms = now_ms;
    t.post = p;
    t.urgent = urgent;
}

INSTEAD(void, relays_ask, (struct relays * r, const struct host *h, uint64_t now_ms))
{
    (void)r, (void)h, (void)now_ms;
    t.relays_asked++;
}

INSTEAD(bool, dsdn_carry_next, (struct dsdn_carry * carrier, struct dsdn_carry_in *in))
{
    return (void)carrier, (void)in, false;
}

INSTEAD(uint64_t, dsdn_exchange_step, (struct dsdn_exchange * x, uint64_t now_ms))
{
    return (void)x, now_ms;
}

INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id,
         ERROR))
{
    (void)c, (void)now_ms, (void)why;
    t.fetch = *fetch;
    *id = ++t.fetch_cnt;
    return t.fetch_error;
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client * c, dsdn_transfer_id id))
{
    (void)c;
    t.stopped = id;
}

INSTEAD(bool, dsdn_node_next,
        (struct dsdn_node * n, const struct dsdn_node_view *v, struct dsdn_node_out *out))
{
    (void)n, (void)v;
    if (!t.next) return false;
    *out = *t.next;
    t.next = NULL;
    return true;
}

INSTEAD(void, dsdn_node_evidence,
        (struct dsdn_node * n, const uint8_t target[32], const uint8_t *bytes, size_t len))
{
    (void)n;
    t.evidence += target[0] == 9 && len == 5 && *bytes == 'p';
}

INSTEAD(void, dsdn_node_fetched,
        (struct dsdn_node * n, const uint8_t chunk[32], int code, const struct dsdn_error *why,
         uint64_t now_ms))
{
    (void)n, (void)why, (void)now_ms;
    t.fetched = 100 * chunk[0] + code;
}

INSTEAD(void, dsdn_node_leaves,
        (struct dsdn_node * n, const uint8_t chunk[32], const uint8_t *hashes, uint32_t cnt))
{
    (void)n, (void)hashes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: %u hashes", chunk[0], cnt);
}

INSTEAD(struct dsdn_node_job *, dsdn_node_leaf,
        (struct dsdn_node * n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len))
{
    (void)n, (void)bytes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: leaf %u, %u bytes", chunk[0], leaf, len);
    return NULL;
}

INSTEAD(void, dsdn_node_decoded_leaf,
        (struct dsdn_node * n, const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes, uint32_t len))
{
    (void)n, (void)bytes;
    snprintf(t.heard, sizeof t.heard, "chunk %u: decoded leaf %u, %u bytes", chunk[0], leaf, len);
}

INSTEAD(struct dsdn_node_job *, dsdn_node_decoded,
        (struct dsdn_node * n, const uint8_t chunk[32], int code, const struct dsdn_error *why,
         uint64_t now_ms))
{
    (void)n, (void)now_ms;
    snprintf(t.heard, sizeof t.heard, "chunk %u: %.20s", chunk[0], code ? why->message : "decoded");
    return NULL;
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
    decide((struct dsdn_node_out){
        .what = DSDN_NODE_FETCH, .chunk = (uint8_t[32]){chunk}, .size = 9, .source_cnt = 2, .have = have});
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
    node.exchange.take(
        &node, &(struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = second, .code = DSDN_E_PROOF});
    assert_int_equal(t.fetched, 200 + DSDN_E_PROOF);

    t.fetch_error = DSDN_E_NOT_FOUND;
    assert_ptr_equal(fetch(3), first);
    assert_int_equal(t.fetched, 300 + DSDN_E_NOT_FOUND);
    t.fetch_error = DSDN_OK;
    assert_ptr_equal(fetch(4), first);
    assert_ptr_equal(fetch(5), second);

    const struct dsdn_client_out evidence = {
        .what = DSDN_CLIENT_EVIDENCE, .node = (uint8_t[32]){9}, .bytes = {(const uint8_t *)"proof", 5}};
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
                 {{.what = DSDN_CLIENT_LEAF, .leaf = 1, .bytes = {bytes, 8}, .decoded = true},
                  "chunk 7: decoded leaf 1, 8 bytes"},
                 {{.what = DSDN_CLIENT_DONE, .decoded = true}, "chunk 7: decoded"},
                 {{.what = DSDN_CLIENT_DONE, .decoded = true, .code = DSDN_E_PROOF, .error = &wrong},
                  "chunk 7: inconsistent"}};
    (void)state;
    start();
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct dsdn_client_out out = cases[i].out;
        out.user = fetch(7);
        node.exchange.take(&node, &out);
        assert_string_equal(t.heard, cases[i].heard);
        assert_int_equal(fetch(8) == out.user,
                         out.what == DSDN_CLIENT_DONE); /* only the end frees its place */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(games_and_challenges_are_urgent),
        TEST(every_fetch_frees_its_place),
        TEST(the_parts_of_a_fetch_reach_the_decisions),
        TEST(the_coordinators_are_asked_whether_they_reach_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
