/* Celestia heights from honest peers: history, following the head, what an idle node receives, and the DA interface. */
#include "tests/support/da_conformance.h"
#include "tests/support/heights_net.h"

static void history_comes_from_several_peers_and_is_passed_on(void **state)
{
    (void)state;
    struct chain_peer *a = maker_of(shared, 1, 0), *b = maker_of(shared, 1, 0), *joined = reader_of(shared, 1, 1);
    dial(joined, a);
    dial(joined, b);
    assert_true(is_behind(joined));
    assert_in_range(read_to(joined, PAST, 5000), 1, 500);
    assert_false(is_behind(joined));
    assert_true(status_of(a).served > 200 && status_of(b).served > 200);
    assert_in_range(status_of(a).served + status_of(b).served, PAST, PAST + 16);
    assert_in_range(status_of(joined).steps_verified, PAST / 256, PAST / 256 + 3);
    assert_int_equal(status_of(joined).newest.height, PAST);
    assert_memory_equal(status_of(joined).newest.hash, proof_chain_at(shared, PAST)->hash, 32);

    struct chain_peer *later = reader_of(shared, 1, 1);
    dial(later, joined);
    read_to(later, PAST, 5000);
    assert_int_equal(status_of(later).span_cnt, 1);
    assert_int_equal(status_of(later).spans[0].first, 1);
    assert_int_equal(status_of(later).spans[0].last, PAST);
}

static void a_large_height_is_announced_in_turn(void **state)
{
    (void)state;
    enum { LEAVES = 10 };
    const struct dsdn_devnet_config config = proof_chain_config();
    uint64_t first_ms = UINT64_MAX, last_ms = 0;
    chain = proof_chain_new(net, &config, 2);
    proof_chain_grow(chain, 3, 3, 1 << 20);
    struct chain_peer *hub = maker_of(chain, 1, 0);
    for (int i = 0; i < LEAVES; i++) dial(reader_of(chain, 1, 1), hub);
    for (int i = 1; i <= LEAVES; i++) {
        read_to(peers[i], 3, 10000);
        if (peers[i]->read_ms < first_ms) first_ms = peers[i]->read_ms;
        if (peers[i]->read_ms > last_ms) last_ms = peers[i]->read_ms;
    }
    assert_in_range(last_ms - first_ms, 500, 2000); /* ten copies take 1.7 s at 50 Mbit/s */
}

static void any_trusted_header_will_do(void **state)
{
    (void)state;
    static const uint64_t starts[][2] = {{700, 700}, {701, 700}, {900, 700}, {1, PAST}, {300, 1290}, {PAST, PAST}}; /* from, trusted */
    struct chain_peer *maker = maker_of(shared, 1, 0);
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++) {
        struct chain_peer *joined = reader_of(shared, starts[i][0], starts[i][1]);
        dial(joined, maker);
        read_to(joined, PAST, 3000);
        assert_false(is_behind(joined));
        assert_in_range(status_of(joined).spans[0].first, 1, starts[i][0]);
    }
    /* The span of one who began at 700 serves another who begins there. */
    struct chain_peer *second = reader_of(shared, 700, 700);
    dial(second, peers[1]);
    read_to(second, PAST, 3000);
}

static void a_batch_crosses_three_hops_within_a_second(void **state)
{
    (void)state;
    net->latency_ms = 50;
    struct dsdn_devnet_config config = proof_chain_config();
    chain = proof_chain_new(net, &config, 2);
    proof_chain_grow(chain, 4, 4, 1000);
    proof_chain_grow(chain, 5, 5, 200000);
    struct chain_peer *last = maker_of(chain, 1, 0);
    for (int i = 0; i < 3; i++) {
        struct chain_peer *next = reader_of(chain, 1, 1);
        dial(next, last);
        last = next;
    }
    for (uint64_t height = 4; height <= 5; height++) {
        read_to(peers[0], height, 20000);
        assert_in_range(read_to(last, height, 5000), 1, 1000);
    }
}

static void a_height_of_8_mib_comes_in_pieces(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    chain = proof_chain_new(net, &config, 3);
    proof_chain_grow(chain, 3, 2, 7800000);
    assert_true(proof_chain_at(chain, 2)->proof.len > 8000000);
    struct chain_peer *maker = maker_of(chain, 1, 0), *joined = reader_of(chain, 1, 1);
    dial(joined, maker);
    read_to(joined, 3, 10000);
    assert_in_range(status_of(joined).received_bytes, 8000000, proof_chain_at(chain, 2)->proof.len + 20000);
    assert_int_equal(status_of(joined).withheld, 0);
}

/* A proof's commitments come from the leaves of its rows, so the blobs begin at various places in those. */
static void a_proof_yields_the_commitments_of_its_blobs(void **state)
{
    static const size_t lengths[] = {100, 70000, 1, 33000, 5000, 479};
    static uint8_t bytes[70000];
    const uint32_t cnt = sizeof lengths / sizeof *lengths;
    struct dsdn_devnet_config config = proof_chain_config();
    (void)state;
    chain = proof_chain_new(net, &config, 1);
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i + (i >> 9));
    for (uint32_t i = 0; i < cnt; i++) proof_chain_submit(chain, (struct dsdn_view){bytes, lengths[i]});
    proof_chain_produce(chain);
    const struct dsdn_da_height *height = proof_chain_at(chain, 1);
    assert_int_equal(height->blob_cnt, cnt);
    for (const struct dsdn_da_blob *blob = height->blobs; blob < height->blobs + cnt; blob++) {
        uint8_t expected[32];
        assert_int_equal(dsdn_commitment_data(chain->ns, 0, NULL, blob->bytes, blob->len, expected, NULL), 0);
        assert_memory_equal(blob->commitment, expected, 32);
    }
}

/* One validator of 20 changes every third height, and all of them at height 50.  The makers store different steps. */
static void validators_may_change(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    config.validator_cnt = 20;
    config.rotate_every = 3;
    config.replace_at = 50;
    chain = proof_chain_new(net, &config, 80);
    proof_chain_grow(chain, 80, 0, 0);
    struct chain_peer *early = maker_of(chain, 1, 45), *late = maker_of(chain, 38, 0), *relay = reader_of(chain, 1, 1);
    run(11000);
    dial(relay, early);
    dial(relay, late);
    read_to(relay, 80, 5000);
    assert_true(status_of(relay).steps_verified < 50);
    for (uint64_t trusted = 41; trusted < 52; trusted += 2) {
        struct chain_peer *joined = reader_of(chain, trusted, trusted);
        dial(joined, relay);
        read_to(joined, 80, 2000);
        assert_int_equal(status_of(joined).withheld, 0);
    }
    assert_int_equal(status_of(relay).withheld + status_of(relay).false_responses, 0);
}

static void a_client_knows_in_a_few_round_trips_that_it_is_current(void **state)
{
    (void)state;
    struct path dir = scratch_make();
    struct chain_peer *maker = maker_of(shared, 1, 0);
    for (uint64_t from = 1000; from <= PAST + 1; from += PAST + 1 - 1000) {
        struct chain_peer *client = add_peer(NULL);
        client->state_dir = dir.text;
        chain_peer_read_peers(client, shared, from, 1000);
        assert_non_null(peer_net_link(client->host, maker->host));
        uint64_t begun = net->now_ms;
        struct dsdn_da_height height;
        while (is_behind(client) && net->now_ms - begun < 5000) (void)dsdn_da_next(client->da, 250, &height, &client->answer, NULL);
        assert_int_equal(dsdn_da_wanted(client->da), PAST + 1);
        assert_in_range(net->now_ms - begun, 1, from == 1000 ? 150 : 30);
        if (from > PAST) assert_in_range(status_of(client).received_bytes, 1, 2000);
    }
    scratch_remove(&dir);
}

/* Proofs count with at least 1,700 bytes, as on a busy chain, and each message with the 22 bytes of its TLS record. */
static void an_idle_node_receives_less_than_180_mb_a_day(void **state)
{
    (void)state;
    enum { BLOCKS = 30, SECONDS = 6 * BLOCKS, TLS = 22, DAY_S = 86400 };
    struct dsdn_devnet_config config = proof_chain_config();
    config.validator_cnt = 100;
    net->step_ms = net->latency_ms = 50;
    chain = proof_chain_new(net, &config, 1);
    proof_chain_grow(chain, BLOCKS + 4, 10, 1000);
    struct chain_peer *a = maker_of(chain, 1, 0), *joined = reader_of(chain, 1, 1);
    dial(joined, a);
    run(7000);
    struct chain_peer *b = maker_of(chain, 2, 0);
    dial(joined, b);
    run(12000);
    const struct heights_status before = status_of(joined);
    uint64_t received = swarm_counters(joined->host->swarm)->received, away = 0;
    for (int i = 0; i < SECONDS; i++) {
        run(1000);
        away += !status_of(joined).current;
    }
    assert_int_equal(away, 0);
    const struct heights_status after = status_of(joined);
    uint64_t data = after.received_bytes - before.received_bytes, steps = after.steps_verified - before.steps_verified;
    uint64_t link = (swarm_counters(joined->host->swarm)->received - received - data) / 2 + TLS * (steps + 2 * SECONDS / 15);
    assert_int_equal(after.received - before.received, BLOCKS);
    data += BLOCKS * (1700 - proof_chain_at(chain, 1)->proof.len);
    uint64_t few = (data + 8 * link) * (DAY_S / SECONDS), many = (data + 125 * link) * (DAY_S / SECONDS);
    print_message("MB a day: %llu with 8 peers, %llu with 125\n", (unsigned long long)few / 1000000, (unsigned long long)many / 1000000);
    assert_in_range(few, 50000000, 120000000);
    assert_in_range(many, few, 180000000);
}

/* ---- the DA interface; blobs are posted to the chain directly ---- */

static struct dsdn_view posted;
static bool has_result;

static int post_prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32], struct dsdn_error *error)
{
    (void)post, (void)cnt;
    posted = blobs[0];
    return dsdn_commitment_data(chain->ns, 0, NULL, posted.bytes, posted.len, ids[0], error);
}

static int post_send(struct dsdn_da_post *post, struct dsdn_error *error)
{
    (void)post, (void)error;
    proof_chain_submit(chain, posted);
    proof_chain_produce(chain);
    has_result = true;
    return DSDN_OK;
}

static bool post_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    (void)post;
    bool had = has_result;
    *result = (struct dsdn_da_result){.meaning = {DSDN_OUTCOME_INCLUDED, ""}, .height = chain->chain->head};
    has_result = false;
    return had;
}

static struct dsdn_da_ops real_ops;

static struct dsdn_da_health health_with_posts(const struct dsdn_da *da)
{
    struct dsdn_da_health health = real_ops.health(da);
    health.cannot_post = false;
    return health;
}

static struct dsdn_da *open_conforming(void *self)
{
    static struct dsdn_da_post_ops post_ops;
    static struct dsdn_da_ops ops;
    struct chain_peer *p = reader_of(chain, 1, 1);
    struct dsdn_da *da = p->da;
    struct dsdn_da_post *post;
    (void)self;
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = NULL}, &post, NULL), DSDN_OK);
    post_ops = *post->ops;
    post_ops.prepare = post_prepare;
    post_ops.send = post_send;
    post_ops.result = post_result;
    post->ops = &post_ops;
    ops = real_ops = *da->ops;
    ops.health = health_with_posts;
    da->ops = &ops;
    dial(p, peers[0]);
    p->da = NULL;
    return da;
}

static struct dsdn_view make_blob(void *self)
{
    static uint8_t bytes[700];
    (void)self;
    bytes[699]++;
    return (struct dsdn_view){bytes, sizeof bytes};
}

static bool step(void *self)
{
    (void)self;
    run(1);
    return net->now_ms < 30000;
}

static void it_reads_as_every_layer_must(void **state)
{
    const struct da_fixture fixture = {.first = 1, .open = open_conforming, .make_blob = make_blob, .step = step};
    for (size_t i = 0; i < 4; i++) {
        struct dsdn_devnet_config config = proof_chain_config();
        config.step_ms = 100;
        chain = proof_chain_new(net, &config, 3);
        proof_chain_grow(chain, 3, 0, 0);
        maker_of(chain, 1, 0);
        const char *failure = da_case_run(&da_cases[i], &fixture);
        if (failure) fail_msg("%s: %s", da_cases[i].name, failure);
        end(state);
        begin(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(history_comes_from_several_peers_and_is_passed_on),
        TEST(a_large_height_is_announced_in_turn),
        TEST(any_trusted_header_will_do),
        TEST(a_batch_crosses_three_hops_within_a_second),
        TEST(a_height_of_8_mib_comes_in_pieces),
        TEST(a_proof_yields_the_commitments_of_its_blobs),
        TEST(validators_may_change),
        TEST(a_client_knows_in_a_few_round_trips_that_it_is_current),
        TEST(an_idle_node_receives_less_than_180_mb_a_day),
        TEST(it_reads_as_every_layer_must),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, free_shared);
}
