/* Guests of a peer that is one hop from the coordinator.  The test plays the browsers. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "adapters/p2p/guests.h"
#include "adapters/p2p/promise.h"
#include "tests/support/routing_net.h"

struct browser {
    struct swarm_peer *peer; /* NULL: closed */
    uint32_t counts[256], statuses[SWARM_REFUSED + 1], requests;
    uint8_t last[256][200]; /* the beginning of the last message of each kind */
    bool deaf;
};

static struct station *coordinator, *node;
static struct guests *guests;
static struct guest_height height;
static struct browser *browsers[2 * GUESTS_MAX];
static uint32_t browser_cnt;
static uint64_t nonce;

static void on_flush(void *self, void *link)
{
    (void)self, (void)link;
}

static void on_close(void *self, void *link)
{
    (void)self;
    ((struct browser *)link)->peer = NULL;
}

static void read_output(struct browser *b)
{
    static uint8_t bytes[FRAME_MAX];
    struct frame f;
    for (size_t len; b->peer && !b->deaf && (len = swarm_output(b->peer, bytes, sizeof bytes));)
        for (const uint8_t *at = bytes; at < bytes + len; at += FRAME_HEAD_LEN + f.len) {
            assert_null(frame_decode(at, &f));
            b->counts[f.kind]++;
            if (f.response) b->statuses[at[FRAME_HEAD_LEN]]++;
            memcpy(b->last[f.kind], at + FRAME_HEAD_LEN, f.len < sizeof *b->last ? f.len : sizeof *b->last);
        }
}

static void pass(uint64_t ms)
{
    for (uint64_t done = 0; done < ms; done += 100) {
        run(100);
        guests_tick(guests, &height);
        for (uint32_t i = 0; i < browser_cnt; i++) read_output(browsers[i]);
    }
}

static void say(struct browser *b, uint8_t kind, uint32_t request, const uint8_t *body, size_t len)
{
    for (size_t at = 0; at < len; at += FRAME_BODY_MAX) {
        bool more = len - at > FRAME_BODY_MAX;
        const struct frame f = {.len = (uint16_t)(more ? FRAME_BODY_MAX : len - at), .kind = kind, .lane = LANE_BULK, .more = more, .request = request};
        uint8_t head[FRAME_HEAD_LEN];
        frame_encode(&f, head);
        swarm_input(b->peer, (struct dsdn_view){head, sizeof head});
        swarm_input(b->peer, (struct dsdn_view){body + at, f.len});
    }
}

/* It claims to be a coordinator that listens. */
static struct browser *visit(unsigned host)
{
    struct browser *b = browsers[browser_cnt++] = calloc(1, sizeof *b);
    const struct hello hello = {.major = P2P_MAJOR, .role = ROLE_COORDINATOR, .class_ = CLASS_NONE, .port = P2P_PORT};
    const struct ip_port from = {{[10] = 255, 255, 12, (uint8_t)host, 0, 1}, 40000};
    uint8_t bytes[HELLO_MAX];
    b->peer = guests_accept(guests, b, &from);
    say(b, KIND_HELLO, 0, bytes, hello_encode(&hello, bytes));
    return b;
}

static void submit(struct browser *b, uint8_t author, size_t len, uint8_t damage)
{
    struct dsdn_view bundle = make_bundle(author, ++nonce, len, NULL);
    size_t piece = len < SUBMIT_PIECE_MAX ? len : SUBMIT_PIECE_MAX;
    uint8_t *body = calloc(1, SUBMIT_HEAD_LEN + piece);
    body[0] = SUBMIT_HOPS;
    dsdn_store32(body + 9, (uint32_t)len);
    memcpy(body + SUBMIT_HEAD_LEN, bundle.bytes, piece);
    body[SUBMIT_HEAD_LEN + DSDN_BUNDLE_AT_SIGNATURE] ^= damage;
    say(b, KIND_SUBMIT, ++b->requests, body, SUBMIT_HEAD_LEN + piece);
    free(body);
    free_bundle(bundle);
}

static int set_up(void **state)
{
    (void)state;
    world_open(1);
    coordinator = world_add(ROLE_COORDINATOR);
    node = world_attach(coordinator);
    height = (struct guest_height){.height = 7, .batches = 1, .hash = {2}};
    if (guests_new(node->host->swarm, &(struct swarm_transport){.flush = on_flush, .close = on_close}, node->beacons, node->routing, &guests, NULL)) return -1;
    pass(2000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    guests_free(guests);
    run(1000); /* answers for guests that have left */
    world_close();
    while (browser_cnt) free(browsers[--browser_cnt]);
    return 0;
}

static void a_guest_hears_each_change_once(void **state)
{
    static const uint8_t promise[PROMISE_MAX] = {9};
    struct browser *b = visit(1);
    (void)state;
    pass(1000);
    assert_int_equal(b->counts[KIND_GUEST_BEACON], 1);
    assert_memory_equal(b->last[KIND_GUEST_BEACON], coordinator->host->key.public_key, 32);
    assert_int_equal(b->counts[KIND_GUEST_HEIGHT], 1);
    world_next_batch();
    height.height++;
    guests_promise(guests, (struct dsdn_view){promise, sizeof promise});
    guests_withdraw(guests, 5, promise, "expired");
    pass(BEACON_MS);
    assert_int_equal(b->counts[KIND_GUEST_BEACON], 2);
    assert_int_equal(dsdn_load64(b->last[KIND_GUEST_BEACON] + 57), world.head.sequence);
    assert_int_equal(b->counts[KIND_GUEST_HEIGHT], 2);
    assert_int_equal(dsdn_load64(b->last[KIND_GUEST_HEIGHT]), 8);
    assert_int_equal(b->last[KIND_GUEST_PROMISE][0], 9);
    assert_string_equal((const char *)b->last[KIND_GUEST_WITHDRAWN] + 40, "expired");
}

static void a_guest_is_no_peer(void **state)
{
    struct browser *b = visit(1), *other = visit(2);
    uint32_t asked = 0;
    (void)state;
    say(b, KIND_GUEST_PROMISE, 0, (const uint8_t *)"false", 5);
    for (unsigned kind = KIND_BYE + 1; kind < 256; kind++)
        if (kind != KIND_SUBMIT) say(b, (uint8_t)kind, ++asked, (const uint8_t *)"?", 1);
    pass(1000);
    assert_int_equal(b->statuses[SWARM_UNSUPPORTED], asked);
    assert_int_equal(other->counts[KIND_GUEST_PROMISE], 0);
    assert_int_equal(swarm_count(node->host->swarm), 1);
    assert_int_equal(swarm_counters(node->host->swarm)->handshakes, 1);
}

static void guests_have_their_own_places(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++) visit(0);
    pass(100);
    assert_int_equal(guests_count(guests), 4);
    assert_int_equal(browsers[4]->last[KIND_BYE][0], BYE_TOO_MANY_PEERS);
    for (unsigned i = 4; i < GUESTS_MAX; i++) visit(i);
    assert_int_equal(guests_count(guests), GUESTS_MAX);
    struct browser *last = visit(200);
    pass(100);
    assert_int_equal(last->counts[KIND_GUEST_BEACON], 1);
    assert_int_equal(guests_count(guests), GUESTS_MAX);
    assert_non_null(link_to(node, coordinator));
    struct station *peer = world_attach(node);
    pass(1000);
    assert_non_null(link_to(node, peer));
}

static void a_guest_that_does_not_read_is_dropped(void **state)
{
    static const uint8_t promise[4096];
    struct browser *slow = visit(1), *fast = visit(2);
    (void)state;
    slow->deaf = true;
    for (int i = 0; i < 130; i++) {
        if (i == 120) assert_int_equal(guests_count(guests), 2);
        guests_promise(guests, (struct dsdn_view){promise, sizeof promise});
        read_output(fast);
    }
    pass(3000);
    assert_null(slow->peer);
    assert_int_equal(fast->counts[KIND_GUEST_PROMISE], 130);
}

static void transactions_pass_the_usual_gates(void **state)
{
    static const struct {
        uint8_t author, damage, refusal;
        size_t len;
    } cases[] = {{FUNDED, 1, REFUSAL_BAD_SIGNATURE, 200},
                 {1, 0, REFUSAL_WORK_NEEDED, 200},
                 {FUNDED, 0, REFUSAL_TOO_LARGE, SUBMIT_PIECE_MAX + 1},
                 {FUNDED, 0, REFUSAL_NONE, SUBMIT_PIECE_MAX}};
    struct browser *b = visit(1);
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        submit(b, cases[i].author, cases[i].len, cases[i].damage);
        pass(1000);
        assert_int_equal(b->counts[KIND_SUBMIT], i + 1);
        assert_int_equal(b->last[KIND_SUBMIT][0], cases[i].refusal ? SWARM_REFUSED : SWARM_OK);
        if (cases[i].refusal) assert_int_equal(b->last[KIND_SUBMIT][1], cases[i].refusal);
    }
    assert_memory_equal(b->last[KIND_SUBMIT] + 1, coordinator->host->key.public_key, 32);
    assert_int_equal(coordinator->synced, 1);
    submit(b, FUNDED, 200, 0);
}

static void submissions_have_their_own_rates(void **state)
{
    (void)state;
    struct browser *b = visit(1), *again = visit(1);
    for (int i = 0; i < GUEST_HOST_BURST; i++) submit(b, 1, 200, 0);
    submit(again, 1, 200, 0);
    for (unsigned i = GUEST_HOST_BURST; i <= GUESTS_SUBMITS; i++) submit(visit(i), 1, 200, 0);
    pass(100);
    assert_int_equal(b->statuses[SWARM_REFUSED], GUEST_HOST_BURST);
    assert_int_equal(again->statuses[SWARM_BUSY], 1);
    assert_int_equal(browsers[browser_cnt - 2]->statuses[SWARM_REFUSED], 1);
    assert_int_equal(browsers[browser_cnt - 1]->statuses[SWARM_BUSY], 1);
}

static void guests_leave_room_on_a_link(void **state)
{
    struct dsdn_view bundle = make_bundle(FUNDED + 50, 1000, 200, NULL);
    (void)state;
    for (uint8_t i = 0; i <= SUBMIT_GUEST_FORWARDS; i++) submit(visit(i), (uint8_t)(FUNDED + i), 200, 0);
    struct delivery *d = delivery_start(node->routing, bundle);
    pass(1000);
    assert_int_equal(browsers[SUBMIT_GUEST_FORWARDS]->last[KIND_SUBMIT][1], REFUSAL_BUSY);
    assert_int_equal(delivery_result(d)->end, DELIVERY_ANSWERED);
    assert_int_equal(coordinator->synced, SUBMIT_GUEST_FORWARDS + 1);
    delivery_end(d);
    free_bundle(bundle);
}

static void heights_and_withdrawals_have_the_documented_fields(void **state)
{
    char reason[66] = "";
    struct browser *b = visit(1);
    (void)state;
    memset(reason, 'x', 65);
    height.hash[31] = 3;
    guests_withdraw(guests, 5, height.hash, reason);
    guests_withdraw(NULL, 6, height.hash, reason);
    pass(100);
    assert_int_equal(dsdn_load64(b->last[KIND_GUEST_HEIGHT] + 8), 1);
    assert_memory_equal(b->last[KIND_GUEST_HEIGHT] + 16, height.hash, 32);
    assert_int_equal(dsdn_load64(b->last[KIND_GUEST_WITHDRAWN]), 5);
    assert_memory_equal(b->last[KIND_GUEST_WITHDRAWN] + 8, height.hash, 32);
    assert_string_equal((const char *)b->last[KIND_GUEST_WITHDRAWN] + 40, reason + 1);
}

static void a_new_guest_gets_no_height_without_a_hash(void **state)
{
    (void)state;
    height.hash[0] = 0;
    pass(100);
    struct browser *b = visit(1);
    pass(100);
    assert_true(b->counts[KIND_GUEST_BEACON] && !b->counts[KIND_GUEST_HEIGHT]);
}

static void an_address_regains_four_submissions_a_second(void **state)
{
    struct browser *b = visit(1), *again = visit(1);
    (void)state;
    for (int i = 0; i < 16; i++) submit(b, 1, 200, 0);
    pass(1000);
    for (int i = 0; i < 5; i++) submit(again, 1, 200, 0);
    pass(100);
    assert_true(again->statuses[SWARM_REFUSED] == 4 && again->statuses[SWARM_BUSY] == 1);
}

static void a_submission_that_is_no_request_is_ignored(void **state)
{
    struct browser *b = visit(1);
    (void)state;
    b->requests = UINT32_MAX; /* the next number is 0 */
    submit(b, FUNDED, 200, 0);
    pass(1000);
    assert_int_equal(coordinator->synced, 0);
    assert_int_equal(b->counts[KIND_SUBMIT], 0);
}

static void a_peer_without_a_beacon_sends_none(void **state)
{
    const struct swarm_transport transport = {.flush = on_flush, .close = on_close};
    struct station *lone = world_add(ROLE_STORAGE);
    (void)state;
    guests_free(guests);
    assert_int_equal(guests_new(lone->host->swarm, &transport, lone->beacons, lone->routing, &guests, NULL),
                     DSDN_OK);
    struct browser *b = visit(1);
    pass(100);
    assert_true(b->counts[KIND_GUEST_HEIGHT] && !b->counts[KIND_GUEST_BEACON]);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_guest_hears_each_change_once),
        TEST(a_guest_is_no_peer),
        TEST(guests_have_their_own_places),
        TEST(a_guest_that_does_not_read_is_dropped),
        TEST(transactions_pass_the_usual_gates),
        TEST(submissions_have_their_own_rates),
        TEST(guests_leave_room_on_a_link),
        TEST(heights_and_withdrawals_have_the_documented_fields),
        TEST(a_new_guest_gets_no_height_without_a_hash),
        TEST(a_submission_that_is_no_request_is_ignored),
        TEST(a_peer_without_a_beacon_sends_none),
        TEST(an_address_regains_four_submissions_a_second),
    };
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
