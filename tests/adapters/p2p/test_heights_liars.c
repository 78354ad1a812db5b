/* Celestia heights from peers that lie, stay silent, or give as little as they can. */
#include "tests/support/heights_net.h"

/* A store that changes what it serves of one height. */
struct lying_store {
    struct proof_store base;
    struct proof_store_ops ops;
    struct proof_store *real;
    uint64_t proof_at, last_byte_at, step_at;
    bool hides_steps;
};

static struct proof_store *real_of(const struct proof_store *s)
{
    return ((const struct lying_store *)s)->real;
}

static uint32_t lying_read(struct proof_store *s, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out)
{
    uint32_t total = real_of(s)->ops->read(real_of(s), height, offset, max, out);
    if (total && height == ((struct lying_store *)s)->proof_at) out->bytes[out->len - 300] ^= 1;
    if (total && height == ((struct lying_store *)s)->last_byte_at) out->bytes[out->len - 1] ^= 1;
    return total;
}

static bool lying_read_step(struct proof_store *s, uint64_t height, struct dsdn_buffer *out)
{
    const struct lying_store *l = (struct lying_store *)s;
    if (l->hides_steps || !l->real->ops->read_step(l->real, height, out)) return false;
    for (size_t i = 0; height == l->step_at && i < 4; i++) out->bytes[out->len - 40 - 117 * i] ^= 1;
    return true;
}

static uint64_t lying_find_step(struct proof_store *s, uint64_t from, uint64_t to)
{
    return real_of(s)->ops->find_step(real_of(s), from, to);
}

static uint32_t lying_spans(const struct proof_store *s, struct height_span *out, uint32_t cap)
{
    return real_of(s)->ops->spans(real_of(s), out, cap);
}

static struct chain_peer *liar_with(struct lying_store *l, const struct chain_peer *honest)
{
    l->ops = (struct proof_store_ops){.read = lying_read, .read_step = lying_read_step, .find_step = lying_find_step, .spans = lying_spans};
    l->base.ops = &l->ops;
    l->real = honest->own_store;
    return add_peer(&l->base);
}

/* With the liar alone the reader stops at `stop` and is not current.  With an honest peer it reads everything. */
static void expect_liar(struct chain_peer *liar, struct chain_peer *honest, uint64_t stop, const char *text)
{
    struct chain_peer *joined = reader_of(shared, 1, 1);
    dial(joined, liar);
    run(2500);
    assert_int_equal(dsdn_da_wanted(joined->da), stop);
    assert_true(is_behind(joined));
    assert_true(has_banned(joined, liar));
    if (!strstr(ban_text, text)) fail_msg("%s", ban_text);
    assert_int_equal(joined->rc, DSDN_E_PROOF);
    assert_non_null(strstr(joined->why.message, text));
    dial(joined, honest);
    read_to(joined, PAST, 3000);
    assert_false(has_banned(joined, honest));
}

static void a_false_proof_is_banned(void **state)
{
    (void)state;
    static struct lying_store l = {.proof_at = 520};
    struct chain_peer *honest = maker_of(shared, 1, 0);
    expect_liar(liar_with(&l, honest), honest, 520, "height 520: ");
}

/* Its header is the real one.  Such small proofs are checked together when they arrive. */
static void a_false_proof_of_an_empty_height_is_banned(void **state)
{
    (void)state;
    static struct lying_store l = {.last_byte_at = 521};
    struct chain_peer *honest = maker_of(shared, 1, 0);
    assert_int_equal(proof_chain_at(shared, 521)->blob_cnt, 0);
    expect_liar(liar_with(&l, honest), honest, 521, "height 521: ");
}

static void a_false_step_is_banned(void **state)
{
    (void)state;
    static struct lying_store l = {.step_at = 513};
    struct chain_peer *honest = maker_of(shared, 1, 0);
    expect_liar(liar_with(&l, honest), honest, 258, "height 513: ");
}

/* The reader does not need this step, but it would store it and be banned for passing it on. */
static void a_false_step_below_the_trusted_header_is_banned(void **state)
{
    (void)state;
    static struct lying_store l = {.step_at = 257};
    struct chain_peer *liar = liar_with(&l, maker_of(shared, 1, 0)), *joined = reader_of(shared, 1, 300);
    dial(joined, liar);
    run(2500);
    assert_true(has_banned(joined, liar));
    assert_non_null(strstr(ban_text, "height 257: "));
    assert_int_equal(dsdn_da_wanted(joined->da), 257);
}

static struct chain_peer *forger(uint64_t fork_at, uint64_t last)
{
    struct dsdn_devnet_config config = proof_chain_config();
    strcpy(config.seed, "forger");
    if (!other) other = proof_chain_new(net, &config, PAST);
    proof_chain_grow(other, last, 0, 0);
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_node(p, shared, 1);
    p->node->fork = other;
    p->node->fork_at = fork_at;
    p->node->last = last;
    chain_peer_turn(p);
    return p;
}

static void a_fork_of_other_validators_is_banned(void **state)
{
    (void)state;
    expect_liar(forger(30, 60), maker_of(shared, 1, 0), 30, "height 30: ");
}

/* The reader cannot tell whether the peer or its own trusted header is wrong. */
static void another_chain_is_refused_without_a_ban(void **state)
{
    (void)state;
    struct chain_peer *liar = forger(1, 20), *joined = reader_of(shared, 1, 1);
    dial(joined, liar);
    run(2500);
    expect_failure(joined, DSDN_E_PROOF, DSDN_DA_BAD_HEADER, "check the trusted header");
    assert_false(has_banned(joined, liar));
    dial(joined, maker_of(shared, 1, 0));
    read_to(joined, PAST, 3000);
}

static void steps_that_are_left_out_come_from_another_peer(void **state)
{
    (void)state;
    static struct lying_store l;
    struct chain_peer *honest = maker_of(shared, 1, 0), *liar = liar_with(&l, honest), *joined = reader_of(shared, 1, 1);
    assert_non_null(peer_net_link(joined->host, liar->host));
    claim(liar, joined, 1, 1000);
    while (!status_of(joined).newest.height) run(1);
    l.hides_steps = true;
    run(1000);
    assert_true(dsdn_da_wanted(joined->da) < 300);
    dial(joined, honest);
    read_to(joined, PAST, 5000);
}

static void a_silent_peer_costs_one_wait_and_is_asked_last(void **state)
{
    (void)state;
    struct chain_peer *silent = maker_of(shared, 1, 0), *honest = maker_of(shared, 1, 0), *joined = add_peer(NULL);
    assert_non_null(peer_net_link(joined->host, silent->host));
    assert_non_null(peer_net_link(honest->host, joined->host));
    silent->host->deaf = true;
    chain_peer_read_peers(joined, shared, 1200, 1200);
    run(200);
    assert_int_equal(status_of(honest).served_bytes, 0);
    assert_in_range(read_to(joined, PAST, 5000), 1, 400);
    assert_int_equal(status_of(joined).withheld, 1);
    assert_false(has_banned(joined, silent));
    silent->host->deaf = false;
    read_to(honest, PAST + 10, 70000);
    assert_in_range(read_to(joined, PAST + 10, 5000), 0, 100);
}

static void a_huge_claim_does_not_keep_a_reader_behind(void **state)
{
    (void)state;
    for (int deaf = 0; deaf < 2; deaf++) {
        struct chain_peer *honest = maker_of(shared, 1200, 0), *liar = add_peer(NULL), *joined = add_peer(NULL);
        assert_non_null(peer_net_link(joined->host, honest->host));
        assert_non_null(peer_net_link(liar->host, joined->host));
        claim(liar, joined, 1, INT64_MAX - 1);
        liar->host->deaf = deaf;
        chain_peer_read_peers(joined, shared, 1200, 1200);
        run(deaf ? 2600 : 400);
        assert_false(is_behind(joined));
        claim(liar, joined, 1, INT64_MAX - 2);
        for (int i = 0; i < 100; i++) {
            run(1);
            assert_false(is_behind(joined));
        }
        claim(liar, joined, 1, INT64_MAX);
        run(100);
        assert_int_equal(swarm_count(joined->host->swarm), 1);
    }
}

static void a_stale_peer_does_not_make_a_reader_current(void **state)
{
    (void)state;
    struct chain_peer *stale = maker_of(shared, 1200, PAST - 10), *joined = reader_of(shared, 1200, 1200);
    dial(joined, stale);
    for (int i = 0; i < 300; i++) {
        run(1);
        assert_true(is_behind(joined));
    }
    assert_int_equal(dsdn_da_wanted(joined->da), PAST - 9);
    expect_failure(joined, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "the newest block that the peers have is 6");
    assert_true(dsdn_da_health(joined->da).cannot_read);

    /* On a chain that has halted or has virtual time, a beacon shows it. */
    joined->log_is_complete = true;
    run(100);
    assert_false(is_behind(joined));
    assert_int_equal(joined->answer, DSDN_DA_FUTURE);
    assert_false(dsdn_da_health(joined->da).cannot_read);
    joined->log_is_complete = false;
    run(2000);
    assert_true(dsdn_da_health(joined->da).cannot_read);
    assert_false(status_of(joined).current);
}

static void an_outage_is_not_blamed_on_the_peer_that_ends_it(void **state)
{
    (void)state;
    struct chain_peer *stale = maker_of(shared, PAST - 12, PAST - 11), *joined = reader_of(shared, PAST - 12, PAST - 12);
    dial(joined, stale);
    run(80000);
    claim(stale, joined, PAST - 12, PAST);
    run(1000);
    expect_failure(joined, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "the newest block that the peers have is");
    run(1500);
    expect_failure(joined, DSDN_E_AGAIN, DSDN_DA_TIMEOUT, "have not delivered it for 2 s");
}

/* A peer that has every height of the shared chain and tells the truth, as sparingly as it can: its proofs have no steps. */
struct miser {
    struct chain_peer peer;
    uint64_t step_at;     /* the step that it gives; 0: the first that is asked for */
    uint64_t pause_ms;    /* other than 0: it gives one proof in that time */
    bool without_headers;
    uint64_t served_ms;
};

static void serve_sparingly(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    struct miser *l = self;
    struct dsdn_buffer out = {NULL, 0, 0};
    struct dsdn_view header;
    if (!m->request) return;
    uint64_t from = dsdn_load64(m->body.bytes), to = dsdn_load64(m->body.bytes + 8);
    uint32_t count = l->pause_ms ? net->now_ms - l->served_ms >= l->pause_ms : dsdn_load32(m->body.bytes + 12);
    if (m->kind == KIND_STEP) {
        struct dsdn_view step = proof_chain_at(shared, l->step_at ? l->step_at : from)->step;
        assert_int_equal(dsdn_buffer_add(&out, step.bytes, step.len, NULL), 0);
    }
    for (; m->kind == KIND_HEADERS && !l->without_headers && from >= to; from--) {
        assert_true(dsdn_proof_header_of(proof_chain_at(shared, from)->proof, &header));
        assert_int_equal(dsdn_buffer_add(&out, header.bytes - 2, header.len + 2, NULL), 0);
    }
    for (; m->kind <= KIND_PROOFS && count && from <= PAST; from++, count--) {
        struct dsdn_view proof = proof_chain_at(shared, from)->proof;
        uint8_t fixed[ENTRY_FIXED] = {0};
        dsdn_store32(fixed, (uint32_t)proof.len);
        dsdn_store32(fixed + 4, (uint32_t)proof.len);
        assert_false(dsdn_buffer_add(&out, fixed, sizeof fixed, NULL) || dsdn_buffer_add(&out, proof.bytes, proof.len, NULL));
        l->served_ms = net->now_ms;
    }
    swarm_respond(peer, m->kind, m->request, out.len ? SWARM_OK : SWARM_NOT_FOUND, (struct dsdn_view){out.bytes, out.len});
    dsdn_buffer_free(&out);
}

static void link_miser(struct miser *l, const struct chain_peer *victim, uint64_t first, uint64_t last)
{
    static struct swarm_protocol protocol = {.message = serve_sparingly};
    protocol.kinds = heights_protocol.kinds;
    l->peer.host = peer_net_add(net, "12.0.0.1", NULL);
    assert_int_equal(swarm_add(l->peer.host->swarm, &protocol, l, NULL), DSDN_OK);
    assert_non_null(peer_net_link(victim->host, l->peer.host));
    claim(&l->peer, victim, first, last);
}

static void a_step_that_comes_separately_is_passed_on(void **state)
{
    (void)state;
    static struct miser l;
    struct chain_peer *relay = reader_of(shared, PAST - 3, PAST - 3), *behind = reader_of(shared, PAST - 3, PAST - 3);
    link_miser(&l, relay, PAST - 3, PAST);
    dial(behind, relay);
    read_to(behind, PAST, 5000);
}

static void steps_one_by_one_do_not_slow_a_reader(void **state)
{
    (void)state;
    static struct miser l;
    struct chain_peer *honest = maker_of(shared, 1, 0), *joined = reader_of(shared, 1, 1);
    link_miser(&l, joined, 1, PAST);
    run(500);
    assert_non_null(peer_net_link(honest->host, joined->host));
    read_to(joined, PAST, 5000);
}

static void an_anchor_below_every_span_is_not_pruned(void **state)
{
    (void)state;
    static struct miser l = {.step_at = 1000, .without_headers = true};
    struct chain_peer *joined = reader_of(shared, 1280, 1280);
    link_miser(&l, joined, 1280, PAST);
    run(50);
    for (int i = 0; i < 3; i++) dial(joined, maker_of(shared, 1280, 0));
    for (int i = 0; i < 500; i++) {
        run(1);
        assert_int_not_equal(joined->answer, DSDN_DA_PRUNED);
    }
    read_to(joined, PAST, 5000);
}

static void heights_for_the_store_do_not_hold_up_the_reader(void **state)
{
    (void)state;
    static struct miser l = {.step_at = 1000, .pause_ms = 4000};
    struct chain_peer *joined = reader_of(shared, 1280, 1280);
    link_miser(&l, joined, 1000, PAST);
    run(500);
    dial(joined, maker_of(shared, 1280, 0));
    assert_in_range(read_to(joined, PAST, 45000), 30000, 45000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_false_proof_is_banned),
        TEST(a_false_proof_of_an_empty_height_is_banned),
        TEST(a_false_step_is_banned),
        TEST(a_false_step_below_the_trusted_header_is_banned),
        TEST(a_fork_of_other_validators_is_banned),
        TEST(another_chain_is_refused_without_a_ban),
        TEST(steps_that_are_left_out_come_from_another_peer),
        TEST(a_silent_peer_costs_one_wait_and_is_asked_last),
        TEST(a_huge_claim_does_not_keep_a_reader_behind),
        TEST(a_stale_peer_does_not_make_a_reader_current),
        TEST(an_outage_is_not_blamed_on_the_peer_that_ends_it),
        TEST(a_step_that_comes_separately_is_passed_on),
        TEST(steps_one_by_one_do_not_slow_a_reader),
        TEST(an_anchor_below_every_span_is_not_pruned),
        TEST(heights_for_the_store_do_not_hold_up_the_reader),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, free_shared);
}
