/* Celestia heights from peers, with real proofs: history, following the head, liars, trust, and what an idle node receives. */
#include "adapters/p2p/heights_private.h"
#include "tests/support/da_conformance.h"
#include "tests/support/proof_chain.h"
#include "tests/support/scratch.h"

enum { PEERS_MAX = 12, PAST = 1300, DAY_S = 86400 };

static struct peer_net *net;
static struct proof_chain *chain, *other; /* of one test */
static struct proof_chain *shared;        /* PAST blocks and 30 to come; every tenth has a blob */
static struct chain_peer *peers[PEERS_MAX];
static uint32_t peer_cnt;
static char ban_text[400];

static void on_ban(void *self, const struct swarm_peer *peer, const char *why)
{
    (void)self, (void)peer;
    snprintf(ban_text, sizeof ban_text, "%s", why);
}

static int begin(void **state)
{
    (void)state;
    net = peer_net_new(1);
    if (!shared) {
        struct dsdn_devnet_config config = proof_chain_config();
        shared = proof_chain_new(net, &config, PAST);
        proof_chain_grow(shared, PAST + 30, 10, 600);
    }
    shared->net = net;
    *ban_text = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    peer_net_free(net);
    proof_chain_free(chain);
    proof_chain_free(other);
    chain = other = NULL;
    return 0;
}

static struct chain_peer *add_peer(struct proof_store *store)
{
    char address[32];
    snprintf(address, sizeof address, "11.%u.0.1", peer_cnt + 1);
    return peers[peer_cnt++] = chain_peer_new(peer_net_add(net, address, &(struct swarm_options){.banned = on_ban}), store);
}

static struct chain_peer *maker_of(const struct proof_chain *c, uint64_t from, uint64_t last)
{
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_node(p, c, from);
    p->node->last = last;
    chain_peer_turn(p);
    return p;
}

static struct chain_peer *reader_of(const struct proof_chain *c, uint64_t from, uint64_t trusted)
{
    struct chain_peer *p = add_peer(NULL);
    chain_peer_read_peers(p, c, from, trusted);
    return p;
}

static void dial(const struct chain_peer *from, const struct chain_peer *to)
{
    assert_true(swarm_dial(from->host->swarm, &to->host->address, NULL));
}

static void run(uint64_t ms)
{
    for (uint64_t end_ms = net->now_ms + ms; net->now_ms < end_ms;) {
        peer_net_run(net, net->step_ms);
        for (uint32_t i = 0; i < peer_cnt; i++) chain_peer_turn(peers[i]);
    }
}

/* Returns how long it took. */
static uint64_t read_to(const struct chain_peer *p, uint64_t height, uint64_t limit_ms)
{
    uint64_t begun = net->now_ms;
    while (dsdn_da_wanted(p->da) <= height && net->now_ms - begun < limit_ms) run(1);
    if (dsdn_da_wanted(p->da) <= height) fail_msg("stuck at %llu: %s", (unsigned long long)dsdn_da_wanted(p->da), p->why.message);
    return net->now_ms - begun;
}

static struct heights_status status_of(const struct chain_peer *p)
{
    struct heights_status status;
    heights_status(p->heights, &status);
    return status;
}

/* As the follower judges it. */
static bool is_behind(const struct chain_peer *p)
{
    uint64_t head = dsdn_da_head(p->da).height;
    return !head || dsdn_da_wanted(p->da) <= head;
}

static bool has_banned(const struct chain_peer *p, const struct chain_peer *liar)
{
    return swarm_is_banned(p->host->swarm, liar->host->key.public_key, NULL);
}

static void expect_failure(const struct chain_peer *p, int code, enum dsdn_da_answer answer, const char *text)
{
    if (p->rc != code || p->answer != answer || !strstr(p->why.message, text))
        fail_msg("%s, %s: %s", dsdn_error_name(p->rc), dsdn_da_answer_name(p->answer), p->why.message);
}

static void claim(const struct chain_peer *liar, const struct chain_peer *to, uint64_t first, uint64_t last)
{
    uint8_t body[16];
    dsdn_store64(body, first);
    dsdn_store64(body + 8, last);
    assert_true(swarm_send(swarm_find(liar->host->swarm, to->host->key.public_key), KIND_SPANS, (struct dsdn_view){body, sizeof body}));
}

/* ---- honest peers ---- */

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
    enum { BLOCKS = 30, SECONDS = 6 * BLOCKS, TLS = 22 };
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

/* ---- liars ---- */

/* A store that changes what it serves of one height. */
struct lying_store {
    struct proof_store base;
    struct proof_store_ops ops;
    struct proof_store *real;
    uint64_t proof_at, step_at;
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

static void a_false_step_is_banned(void **state)
{
    (void)state;
    static struct lying_store l = {.step_at = 513};
    struct chain_peer *honest = maker_of(shared, 1, 0);
    expect_liar(liar_with(&l, honest), honest, 258, "height 513: ");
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

/* A peer that sends proofs of endless length, in full pieces. */
static void send_piece(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    static uint8_t body[RESPONSE_FULL];
    dsdn_store32(body, *(const uint32_t *)self);
    dsdn_store32(body + 4, sizeof body - ENTRY_FIXED);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){body, sizeof body});
}

static void an_endless_proof_is_overtaken_and_a_longer_one_banned(void **state)
{
    (void)state;
    static struct swarm_protocol endless = {.message = send_piece};
    static uint32_t total;
    endless.kinds = heights_protocol.kinds;
    for (total = 160 << 20; total <= (160 << 20) + 1; total++) {
        struct chain_peer *honest = maker_of(shared, 1280, 1290), *joined = reader_of(shared, 1280, 1280);
        struct chain_peer liar = {.host = peer_net_add(net, total % 2 ? "12.0.0.1" : "13.0.0.1", NULL)};
        assert_int_equal(swarm_add(liar.host->swarm, &endless, &total, NULL), DSDN_OK);
        dial(joined, honest);
        read_to(joined, 1290, 1000);
        assert_non_null(peer_net_link(joined->host, liar.host));
        claim(&liar, joined, 1, PAST);
        run(300);
        honest->node->last = 0;
        assert_in_range(read_to(joined, PAST, 5000), 1, 2100);
        run(500);
        assert_int_equal(has_banned(joined, &liar), total % 2);
        assert_in_range(status_of(joined).received_bytes, 1, 32 << 20);
    }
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

static size_t bytes_in_pieces(const struct chain_peer *p)
{
    size_t all = 0;
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(p->host->swarm, peer));) all += heights_peer_of(peer)->transfer.pieces.len;
    return all;
}

/* Returns the most that the reader has held of two proofs of that length, which begin a moment apart. */
static size_t most_in_pieces(uint32_t total, bool outbound)
{
    static struct swarm_protocol endless = {.message = send_piece};
    static uint32_t claimed;
    struct chain_peer *joined = reader_of(shared, 1290, 1290), liars[2];
    size_t most = 0;
    endless.kinds = heights_protocol.kinds;
    claimed = total;
    dial(joined, maker_of(shared, 1290, 1290));
    read_to(joined, 1290, 1000);
    for (uint32_t i = 0; i < 2; i++) {
        char address[32];
        snprintf(address, sizeof address, "12.%u.%u.1", peer_cnt, i);
        liars[i].host = peer_net_add(net, address, NULL);
        assert_int_equal(swarm_add(liars[i].host->swarm, &endless, &claimed, NULL), DSDN_OK);
        assert_non_null(outbound ? peer_net_link(joined->host, liars[i].host) : peer_net_link(liars[i].host, joined->host));
    }
    for (uint32_t i = 0; i < 2; i++) claim(&liars[i], joined, 1291, 1291);
    for (int i = 0; i < 3000 && swarm_count(joined->host->swarm) == 3 && bytes_in_pieces(joined) + 4 * BULK_MAX > most; i++) {
        run(1);
        if (bytes_in_pieces(joined) > most) most = bytes_in_pieces(joined);
    }
    for (uint32_t i = 0; i < 2; i++) peer_host_stop(liars[i].host);
    return most;
}

static void unfinished_proofs_are_bounded(void **state)
{
    (void)state;
    assert_in_range(most_in_pieces(160 << 20, true), 190 << 20, 192 << 20);
    assert_in_range(most_in_pieces(32 << 20, false), 30 << 20, 32 << 20);
    assert_int_equal(most_in_pieces((32 << 20) + 1, false), 0);
}

static void the_window_holds_32_mib_and_the_wanted_height(void **state)
{
    (void)state;
    struct peer_reader *r = reader_of(shared, 1, 1)->heights->reader;
    static const struct {
        uint64_t height;
        size_t len;
        bool held;
    } arrivals[] = {{2, HELD_LIMIT - 2001, true}, {3, 2000, true}, {4, 2000, true}, {5, 2000, false}, {1, 2000, true}};
    uint8_t *padded = calloc(1, HELD_LIMIT);
    for (size_t i = 0; i < sizeof arrivals / sizeof *arrivals; i++) {
        struct dsdn_view proof = proof_chain_at(shared, arrivals[i].height)->proof;
        memcpy(padded, proof.bytes, proof.len);
        assert_true(verify_take_proof(r, 1, arrivals[i].height, (struct dsdn_view){padded, arrivals[i].len}, (struct dsdn_view){NULL, 0}));
        assert_int_equal(slot_at(r, arrivals[i].height) != NULL, arrivals[i].held);
    }
    free(padded);
}

static void ignore(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    (void)self, (void)peer, (void)m;
}

/* Each is asked for the next height in turn, never responds, and keeps its link busy. */
static void strangers_cannot_reserve_a_height(void **state)
{
    (void)state;
    static const struct swarm_kind noise[] = {{0x7f, LANE_BULK, 20000, 0, false}, {0, LANE_CONTROL, 0, 0, false}};
    static const struct swarm_protocol noisy = {.kinds = noise};
    static struct swarm_protocol mute;
    static const uint8_t bytes[20000];
    struct chain_peer *honest = maker_of(shared, 1290, 1290), *joined = reader_of(shared, 1290, 1290), liars[5];
    mute = (struct swarm_protocol){.kinds = heights_protocol.kinds, .message = ignore};
    dial(joined, honest);
    read_to(joined, 1290, 1000);
    for (uint32_t cnt = 0, i = 0; i < 90; i++) {
        if (i % 21 == 0) {
            char address[32];
            snprintf(address, sizeof address, "12.%u.0.1", cnt);
            liars[cnt].host = peer_net_add(net, address, NULL);
            assert_false(swarm_add(liars[cnt].host->swarm, &mute, NULL, NULL) || swarm_add(liars[cnt].host->swarm, &noisy, NULL, NULL));
            assert_non_null(peer_net_link(liars[cnt].host, joined->host));
            claim(&liars[cnt++], joined, 1291, 1291);
        }
        for (uint32_t j = 0; j < cnt; j++) (void)swarm_send(swarm_next(liars[j].host->swarm, NULL), 0x7f, (struct dsdn_view){bytes, sizeof bytes});
        if (i == 60) honest->node->last = 0;
        run(100);
    }
    assert_true(dsdn_da_wanted(joined->da) > PAST);
}

/* ---- failures ---- */

static void without_peers_it_is_unavailable_and_it_cannot_post(void **state)
{
    (void)state;
    struct chain_peer *joined = reader_of(shared, 1, 1);
    struct dsdn_submitter *submitter;
    struct dsdn_error why = DSDN_ERROR_INIT;
    run(2000);
    expect_failure(joined, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "no peers are connected");
    assert_true(dsdn_da_health(joined->da).cannot_post);
    assert_int_equal(dsdn_submitter_new(joined->da, &(struct dsdn_submitter_options){.seed = 1}, &submitter, NULL), DSDN_OK);
    assert_int_equal(dsdn_submitter_post(submitter, &(struct dsdn_view){(const uint8_t *)"blob", 4}, 1, &why), DSDN_E_USAGE);
    assert_non_null(strstr(why.message, "peers cannot post"));
    dsdn_submitter_free(submitter);
}

static uint32_t looks;

static void count_look(void *self)
{
    (void)self;
    looks++;
}

static void pruned_needs_most_peers_to_have_passed_the_height(void **state)
{
    (void)state;
    struct chain_peer *behind = maker_of(shared, 1, 100), *liar = add_peer(NULL), *joined = reader_of(shared, 90, 90);
    assert_non_null(peer_net_link(joined->host, behind->host));
    assert_non_null(peer_net_link(joined->host, liar->host));
    claim(liar, joined, 5000, 6000);
    joined->heights->options.look_further = count_look;
    run(20000);
    assert_int_equal(looks, 0);
    assert_int_equal(joined->answer, DSDN_DA_UNAVAILABLE);

    dial(joined, maker_of(shared, 1200, 0));
    run(4900);
    assert_int_equal(joined->answer, DSDN_DA_UNAVAILABLE);
    run(400);
    expect_failure(joined, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "height 101: the peers no longer have it");
    assert_int_not_equal(looks, 0);
    assert_true(dsdn_da_health(joined->da).too_old);

    /* As after a switch to a checkpoint. */
    const struct dsdn_origin trusted = proof_chain_origin(shared, 1250);
    assert_int_equal(dsdn_da_seek(joined->da, 1250, &trusted, NULL), DSDN_OK);
    read_to(joined, PAST, 5000);
    assert_false(dsdn_da_health(joined->da).too_old);
    assert_int_equal(status_of(joined).span_cnt, 1);
}

static void peers_that_connect_to_us_do_not_decide_on_pruned(void **state)
{
    (void)state;
    struct chain_peer *a = maker_of(shared, 1200, 1250), *b = maker_of(shared, 1200, 1250);
    struct chain_peer *pruned = reader_of(shared, 100, 100), *waiting = reader_of(shared, 1200, 1200);
    for (uint32_t i = 2; i < 4; i++) {
        dial(peers[i], a);
        dial(peers[i], b);
    }
    for (int i = 0; i < 3; i++) {
        struct chain_peer *liar = add_peer(NULL);
        assert_true(peer_net_link(liar->host, pruned->host) && peer_net_link(liar->host, waiting->host));
        claim(liar, pruned, 1, 2);
        claim(liar, waiting, 5000, 6000);
    }
    run(20000);
    assert_int_equal(pruned->answer, DSDN_DA_PRUNED);
    assert_int_equal(waiting->answer, DSDN_DA_UNAVAILABLE);
}

static void a_false_claim_to_hold_a_height_only_delays_pruned(void **state)
{
    (void)state;
    struct chain_peer *liar = add_peer(NULL), *joined = reader_of(shared, 1, 1);
    assert_non_null(peer_net_link(joined->host, liar->host));
    claim(liar, joined, 1, PAST);
    dial(joined, maker_of(shared, 1200, 0));
    run(16000);
    expect_failure(joined, DSDN_E_INCOMPLETE, DSDN_DA_PRUNED, "height 1: ");
}

/* Blocks are an hour apart, so the trusting period is 168 heights. */
static void an_expired_header_is_reported_and_may_be_accepted(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    config.step_ms = 3600000;
    chain = proof_chain_new(net, &config, 200);
    proof_chain_grow(chain, 200, 0, 0);
    struct chain_peer *maker = maker_of(chain, 1, 0), *fresh = reader_of(chain, 1, 33), *old = reader_of(chain, 30, 32);
    struct chain_peer *stale = maker_of(chain, 1, 32);
    dial(fresh, maker);
    dial(old, maker);
    dial(old, stale);
    read_to(fresh, 200, 3000);
    assert_false(status_of(fresh).expired);
    assert_int_equal(dsdn_da_wanted(old->da), 33);
    expect_failure(old, DSDN_E_UNVERIFIED, DSDN_DA_BAD_HEADER, "trusting period");
    assert_true(dsdn_da_health(old->da).too_old);

    heights_accept_expired(old->heights);
    read_to(old, 200, 3000);
    run(2000);
    assert_true(status_of(old).expired && is_behind(old));
    expect_failure(old, DSDN_E_AGAIN, DSDN_DA_UNAVAILABLE, "too few peers confirm");
    stale->node->last = 0;
    run(1000);
    assert_true(status_of(old).expired && status_of(old).current);
}

/* Former validators sign a recent block on top of an expired one.  The honest peer shares everything below it. */
static void a_long_range_fork_does_not_become_current(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    config.step_ms = 3600000;
    chain = proof_chain_new(net, &config, 200);
    proof_chain_grow(chain, 200, 0, 0);
    other = proof_chain_new(net, &config, 200);
    proof_chain_grow(other, 10, 0, 0);
    other->chain->config.step_ms = 0;
    other->now = dsdn_celestia_time_of(net->epoch_ms - UINT64_C(100) * 3600000);
    proof_chain_produce(other);
    other->now = dsdn_celestia_time_of(net->epoch_ms + net->now_ms);
    proof_chain_produce(other);
    struct chain_peer *honest = maker_of(chain, 1, 0), *former = maker_of(other, 1, 0), *misled = reader_of(other, 5, 5);
    assert_non_null(peer_net_link(misled->host, former->host));
    assert_non_null(peer_net_link(honest->host, misled->host));
    honest->host->deaf = true;
    heights_accept_expired(misled->heights);
    read_to(misled, 12, 3000);
    honest->host->deaf = false;
    run(20000);
    assert_true(is_behind(misled));
    assert_int_equal(misled->answer, DSDN_DA_BAD_HEADER);
    assert_false(has_banned(misled, honest));
}

/* ---- the store ---- */

static void restart(struct chain_peer **p, struct proof_store *store)
{
    struct peer_host *host = (*p)->host;
    chain_peer_free(*p);
    peer_host_stop(host);
    peer_host_start(host);
    *p = chain_peer_new(host, store);
}

/* The follower has read further than the store, and continues from its own cache. */
static void a_restart_leaves_no_gap(void **state)
{
    (void)state;
    struct proof_store *made = proof_memory_new(4096, 1 << 24), *relayed = proof_memory_new(4096, 1 << 24);
    chain_peer_read_node(add_peer(made), shared, 1);
    peers[0]->node->last = 300;
    chain_peer_read_peers(add_peer(relayed), shared, 1, 1);
    dial(peers[1], peers[0]);
    read_to(peers[1], 300, 3000);

    restart(&peers[0], made);
    restart(&peers[1], relayed);
    assert_int_equal(status_of(peers[0]).spans[0].last, 257);
    chain_peer_read_node(peers[0], shared, 900);
    chain_peer_read_peers(peers[1], shared, 800, 790);
    dial(peers[1], peers[0]);
    read_to(peers[1], PAST, 3000);
    struct chain_peer *joined = reader_of(shared, 1, 1);
    dial(joined, peers[1]);
    read_to(joined, PAST, 3000);
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    proof_store_close(made);
    proof_store_close(relayed);
}

static bool refuse_height(struct proof_store *s, uint64_t height, uint64_t time_ms, struct dsdn_view proof, struct dsdn_view step)
{
    (void)s, (void)height, (void)time_ms, (void)proof, (void)step;
    return false;
}

static void a_full_store_does_not_stop_relaying(void **state)
{
    (void)state;
    struct chain_peer *maker = maker_of(shared, 1290, 0), *joined = reader_of(shared, 1290, 1290);
    static struct proof_store_ops full;
    const struct proof_store_ops *working = maker->own_store->ops;
    struct height_span span;
    full = *working;
    full.add = refuse_height;
    maker->own_store->ops = &full;
    dial(joined, maker);
    read_to(joined, PAST + 10, 70000);
    assert_int_equal(status_of(maker).not_stored, 10);
    assert_int_equal(status_of(maker).span_cnt, 1);

    maker->own_store->ops = working;
    read_to(joined, PAST + 20, 70000);
    assert_int_equal(working->spans(maker->own_store, &span, 1), 1);
    assert_true(span.first == 1290 && span.last >= PAST + 20);
    assert_int_equal(status_of(maker).span_cnt, 1);
}

/* Each range goes to a store of its own, which a peer of its own serves. */
static void a_gap_is_filled_downward_while_validators_change(void **state)
{
    (void)state;
    struct dsdn_devnet_config config = proof_chain_config();
    struct dsdn_origin above;
    uint64_t first;
    config.replace_at = 25;
    chain = proof_chain_new(net, &config, 40);
    proof_chain_grow(chain, 40, 0, 0);
    struct chain_peer *upper = maker_of(chain, 25, 0), *joined = reader_of(chain, 3, 3);
    struct proof_store *stores[2];
    dial(joined, upper);
    for (int i = 0; i < 2; i++) {
        assert_true(heights_find_gap(upper->heights, 3, 21, &first, &above));
        assert_int_equal(first, i ? 3 : 4);
        assert_memory_equal(above.hash, proof_chain_at(chain, i ? 4 : 25)->hash, 32);
        struct heights_gap *gap = heights_gap_new(upper->heights, stores[i] = proof_memory_new(64, 1 << 20), above.height - 1);
        for (uint64_t height = first; height < above.height; height++) assert_true(heights_gap_add(gap, proof_chain_at(chain, height)));
        heights_gap_free(gap);
        dial(joined, upper = add_peer(stores[i]));
    }
    assert_false(heights_find_gap(upper->heights, 3, 21, &first, &above));
    read_to(joined, 40, 5000);
    while (peer_cnt) chain_peer_free(peers[--peer_cnt]);
    for (int i = 0; i < 2; i++) proof_store_close(stores[i]);
}

/* ---- what a stranger can draw ---- */

static struct swarm_response last_response;

static void on_response(void *self, struct swarm_peer *peer, const struct swarm_response *r)
{
    (void)self, (void)peer;
    last_response = *r;
}

static enum swarm_status ask(struct swarm_peer *peer, uint8_t kind, uint64_t from, uint32_t count)
{
    uint8_t body[REQUEST_LEN] = {0};
    dsdn_store64(body, from);
    dsdn_store32(body + 12, count);
    assert_true(swarm_request(peer, kind, (struct dsdn_view){body, sizeof body}, 60000, 0));
    for (last_response.kind = 0; last_response.kind != kind;) run(1);
    return last_response.status;
}

static void new_heights_are_free_once(void **state)
{
    (void)state;
    static struct swarm_protocol asker = {.response = on_response};
    struct chain_peer *maker = maker_of(shared, 1, 1000);
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    struct swarm_peer *link = peer_net_link(stranger, maker->host);
    assert_int_equal(ask(link, KIND_RECENT, 1000, 1), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1001, 1), SWARM_NOT_FOUND);
    maker->node->last = 1100;
    run(100);
    assert_int_equal(ask(link, KIND_RECENT, 1100 - RECENT_HEIGHTS, 1), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1101 - RECENT_HEIGHTS, 10), SWARM_OK);
    assert_int_equal(ask(link, KIND_RECENT, 1110 - RECENT_HEIGHTS, 10), SWARM_REFUSED);
    assert_int_equal(ask(link, KIND_RECENT, 1111 - RECENT_HEIGHTS, 1), SWARM_OK);
    assert_int_equal(ask(link, KIND_PROOFS, UINT64_MAX, UINT32_MAX), SWARM_NOT_FOUND);
    uint64_t served = status_of(maker).served;
    assert_int_equal(ask(link, KIND_PROOFS, 1, UINT32_MAX), SWARM_OK);
    assert_int_equal(status_of(maker).served - served, PROOFS_MAX);
}

/* The maker's budget for history is spent by a stranger for the next 5 s and more. */
static void the_head_does_not_wait_behind_history(void **state)
{
    (void)state;
    static struct swarm_protocol asker = {.response = on_response};
    struct chain_peer *maker = peers[peer_cnt++] = chain_peer_new(peer_net_add(net, "11.99.0.1", &(struct swarm_options){.serve_mbit = 1}), NULL);
    struct peer_host *stranger = peer_net_add(net, "12.0.0.1", NULL);
    asker.kinds = heights_protocol.kinds;
    assert_int_equal(swarm_add(stranger->swarm, &asker, NULL, NULL), DSDN_OK);
    chain_peer_read_node(maker, shared, 1);
    maker->node->last = 1290;
    struct chain_peer *joined = reader_of(shared, 1290, 1290);
    dial(joined, maker);
    read_to(joined, 1290, 3000);
    assert_int_equal(ask(peer_net_link(stranger, maker->host), KIND_PROOFS, 1, PROOFS_MAX), SWARM_OK);
    maker->node->last = 0;
    assert_in_range(read_to(joined, PAST, 20000), 1, 100);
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
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {TEST(history_comes_from_several_peers_and_is_passed_on),
                                       TEST(a_large_height_is_announced_in_turn),
                                       TEST(any_trusted_header_will_do),
                                       TEST(a_batch_crosses_three_hops_within_a_second),
                                       TEST(a_height_of_8_mib_comes_in_pieces),
                                       TEST(validators_may_change),
                                       TEST(a_client_knows_in_a_few_round_trips_that_it_is_current),
                                       TEST(an_idle_node_receives_less_than_180_mb_a_day),
                                       TEST(a_false_proof_is_banned),
                                       TEST(a_false_step_is_banned),
                                       TEST(a_fork_of_other_validators_is_banned),
                                       TEST(another_chain_is_refused_without_a_ban),
                                       TEST(steps_that_are_left_out_come_from_another_peer),
                                       TEST(a_silent_peer_costs_one_wait_and_is_asked_last),
                                       TEST(a_huge_claim_does_not_keep_a_reader_behind),
                                       TEST(an_endless_proof_is_overtaken_and_a_longer_one_banned),
                                       TEST(a_stale_peer_does_not_make_a_reader_current),
                                       TEST(without_peers_it_is_unavailable_and_it_cannot_post),
                                       TEST(pruned_needs_most_peers_to_have_passed_the_height),
                                       TEST(peers_that_connect_to_us_do_not_decide_on_pruned),
                                       TEST(a_false_claim_to_hold_a_height_only_delays_pruned),
                                       TEST(an_expired_header_is_reported_and_may_be_accepted),
                                       TEST(a_long_range_fork_does_not_become_current),
                                       TEST(a_restart_leaves_no_gap),
                                       TEST(a_full_store_does_not_stop_relaying),
                                       TEST(new_heights_are_free_once),
                                       TEST(the_head_does_not_wait_behind_history),
                                       TEST(a_step_that_comes_separately_is_passed_on),
                                       TEST(steps_one_by_one_do_not_slow_a_reader),
                                       TEST(an_anchor_below_every_span_is_not_pruned),
                                       TEST(heights_for_the_store_do_not_hold_up_the_reader),
                                       TEST(unfinished_proofs_are_bounded),
                                       TEST(the_window_holds_32_mib_and_the_wanted_height),
                                       TEST(strangers_cannot_reserve_a_height),
                                       TEST(a_gap_is_filled_downward_while_validators_change),
                                       TEST(it_reads_as_every_layer_must)};
    if (dsdn_sign_self_test(NULL)) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    proof_chain_free(shared);
    return failed;
}
