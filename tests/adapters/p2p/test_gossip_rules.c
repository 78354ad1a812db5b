/* Gossip, message by message (docs/formats/gossip.md). */
#include "adapters/p2p/gossip.h"
#include "log/hash.h"
#include "log/sign.h"
#include "tests/support/peer_wire.h"

#define NAME(note) BYTES((note).name, 17)
#define HEAD(note) U8(TOPIC), U16((note).len), BYTES((note).head, (note).len)

enum {
    PUSH = 0x62,
    IHAVE,
    GRAFT,
    PRUNE,
    HAVE,
    WANT,
    TOPIC = 7,
    PIECE = 32768,
    PIECES = 16,
    LIFETIME_MS = 100000
};

/* The head is a number and the hashes.  Every piece consists of zeros. */
struct note {
    uint8_t name[17], head[4 + 32 * PIECES];
    size_t len;
};

static const uint8_t zeros[PIECES * PIECE];
static struct gossip *gossip;
static const struct gossip_counters *counters;
static enum gossip_verdict verdict;

static enum gossip_verdict check(void *self, struct dsdn_view head, struct gossip_check *out)
{
    (void)self;
    *out = (struct gossip_check){
        .body_len = (uint32_t)head.len / 32 * PIECE, .hashes = head.bytes + 4, .lifetime_ms = LIFETIME_MS};
    return verdict;
}

static const struct gossip_topic topic = {.number = TOPIC, .check = check};

static int set_up(void **state)
{
    (void)state;
    wire_open(NULL);
    if (gossip_open(wire.swarm, &gossip, NULL)) return 1;
    gossip_join(gossip, &topic, NULL);
    counters = gossip_counters(gossip);
    verdict = GOSSIP_ACCEPT;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gossip_close(gossip);
    wire_close();
    return 0;
}

static struct note note_of(uint32_t number, size_t pieces)
{
    struct note n = {.name = {TOPIC}, .len = 4 + 32 * pieces};
    uint8_t hash[32];
    dsdn_store32(n.head, number);
    for (size_t i = 0; i < pieces; i++) dsdn_sha256(zeros, PIECE, n.head + 4 + 32 * i);
    dsdn_sha256(BODY(U8(TOPIC), BYTES(n.head, n.len)).bytes, 1 + n.len, hash);
    memcpy(n.name + 1, hash, 16);
    return n;
}

static struct note publish(uint32_t number, size_t pieces)
{
    const struct note n = note_of(number, pieces);
    assert_int_equal(gossip_publish(gossip, &topic, (struct dsdn_view){n.head, n.len},
                                    (struct dsdn_view){zeros, pieces * PIECE}, NULL),
                     0);
    return n;
}

static void push(struct far *far, struct note n)
{
    far_tell(far, PUSH, BODY(HEAD(n)));
}

static void announce(struct far *far, struct note n)
{
    far_tell(far, IHAVE, BODY(NAME(n)));
}

static struct far *offer(struct far *far, struct note n, uint16_t pieces)
{
    far_tell(far, HAVE, BODY(NAME(n), U8(2), U16(pieces)));
    return far;
}

/* ---- the tree ---- */

static void grafts_and_prunes_decide_what_is_pushed(void **state)
{
    struct far *far = far_dialled();
    struct note n = note_of(1, 0);
    (void)state;
    assert_status(far_ask(far, GRAFT, BODY(NAME(n))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, PUSH, BODY(HEAD(n))), SWARM_UNSUPPORTED);
    far_tell(far, GRAFT, BODY(U8(TOPIC - 1)));
    far_tell(far, GRAFT, BODY(U8(TOPIC + 32)));
    publish(1, 0);
    assert_body(far_next(far, IHAVE), BODY(NAME(n)));
    assert_response(far_ask(far, GRAFT, BODY(NAME(n))), SWARM_OK, BODY(HEAD(n)));
    n = publish(2, 1);
    assert_body(far_next(far, PUSH), BODY(HEAD(n), FILL(0, PIECE)));
    for (uint32_t eager = 0; eager < 2; eager++) {
        far_tell(far, eager ? GRAFT : PRUNE, BODY(U8(TOPIC)));
        publish(3 + eager, 0);
        assert_true(far_count(far, PUSH) == eager && far_count(far, IHAVE) == 1 - eager);
    }
}

static void only_the_parent_may_send_a_duplicate(void **state)
{
    struct far *parent = far_dialled(), *other = far_dialled();
    (void)state;
    push(parent, note_of(1, 0));
    push(parent, note_of(1, 0));
    push(other, note_of(1, 0));
    assert_body(far_next(other, PRUNE), BODY(U8(TOPIC)));
    assert_false(far_next(parent, PRUNE) || far_next(parent, PUSH) || far_next(parent, IHAVE));
    assert_true(counters->prunes == 1 && counters->accepted == 1 && parent->peer->useful_ms &&
                !other->peer->useful_ms);
}

static void the_parent_has_one_round_trip_and_a_request_three(void **state)
{
    static const uint32_t cases[][3] = {{1, 50, 200}, {100, 100, 300}, {1000, 300, 900}};
    struct far *parent = far_dialled();
    (void)state;
    push(parent, note_of(9, 0));
    for (uint32_t i = 0; i < COUNT(cases); i++) {
        struct far *first = far_dialled(), *second = far_dialled();
        const struct note n = note_of(i, 0);
        parent->peer->rtt_ms = first->peer->rtt_ms = cases[i][0];
        announce(first, n);
        announce(second, n);
        assert_due_in(first, GRAFT, cases[i][1]);
        assert_body(far_next(first, GRAFT), BODY(NAME(n)));
        assert_due_in(second, GRAFT, cases[i][2]);
        far_answer(second, far_next(second, GRAFT), SWARM_NOT_FOUND, NO_BODY);
        wire_tick();
        assert_true(!far_next(first, GRAFT) && !far_next(second, GRAFT) && counters->timeouts == i + 1);
    }
    announce(parent, note_of(8, 0));
    assert_non_null(far_next(parent, GRAFT));
}

static void a_proven_neighbour_that_is_faster_becomes_the_parent(void **state)
{
    struct far *parent = far_dialled(), *other = far_dialled(), *stranger = far_stranger();
    (void)state;
    push(parent, note_of(9, 0));
    for (uint32_t faster = 0; faster < 2; faster++) {
        announce(stranger, note_of(faster, 0));
        wire_pass(20);
        announce(other, note_of(faster, 0));
        wire_pass(10 + faster);
        push(parent, note_of(faster, 0));
        assert_true(far_count(other, GRAFT) == faster && far_count(parent, PRUNE) == faster);
    }
    assert_int_equal(far_count(other, IHAVE), 1); /* of the first message only */
}

static void a_busy_neighbour_is_asked_again_and_must_send_that_message(void **state)
{
    struct far *far = far_dialled();
    const struct note other = note_of(2, 0);
    (void)state;
    announce(far, note_of(1, 0));
    far_answer(far, far_next(far, GRAFT), SWARM_BUSY, BODY(U32(700)));
    assert_due_in(far, GRAFT, 700);
    far_answer(far, far_next(far, GRAFT), SWARM_OK, BODY(HEAD(other)));
    assert_true(far_is_banned(far) && !counters->accepted && counters->refused == 1);
}

static void ignored_and_ended_messages_are_not_requested_for_a_while(void **state)
{
    (void)state;
    for (uint32_t ended = 0; ended < 2; ended++) {
        struct far *far = far_dialled();
        verdict = ended ? GOSSIP_ACCEPT : GOSSIP_IGNORE;
        push(far, note_of(ended, 0));
        wire_pass(ended ? LIFETIME_MS + 59999 : 9999);
        for (int due = 0; due < 2; due++, wire_pass(1)) {
            announce(far, note_of(ended, 0));
            assert_int_equal(far_count(far, GRAFT), due);
        }
    }
    assert_true(counters->ignored == 1 && !counters->live && !counters->live_bytes);
}

static void early_messages_have_limited_places(void **state)
{
    struct far *fars[] = {far_dialled(), far_stranger(), far_stranger(), far_stranger()};
    (void)state;
    verdict = GOSSIP_LATER;
    for (uint32_t i = 0; i < 4 * 33; i++) push(fars[i / 33], note_of(i, 0));
    verdict = GOSSIP_ACCEPT;
    wire_pass(499);
    assert_int_equal(counters->accepted, 0);
    wire_pass(1);
    assert_int_equal(counters->accepted, 32 + 64);
    assert_due_in(fars[0], GRAFT, 1500);
    assert_true(far_count(fars[0], GRAFT) == 1 && far_count(fars[3], GRAFT) == 8);
}

static void an_early_message_waits_for_less_than_a_minute(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    verdict = GOSSIP_LATER;
    push(far, note_of(1, 0));
    wire_pass(1);
    push(far, note_of(2, 0));
    wire_pass(59999);
    verdict = GOSSIP_ACCEPT;
    push(far, note_of(3, 0));
    assert_int_equal(counters->accepted, 2);
}

static void the_inventory_is_sent_at_most_once_a_second(void **state)
{
    const struct note a = publish(1, 1), b = publish(2, 9);
    struct far *far = far_dialled();
    (void)state;
    for (int i = 0; i < 2; i++) {
        assert_body(far_next(far, IHAVE), BODY(NAME(a), NAME(b)));
        assert_body(far_next(far, HAVE), BODY(NAME(b), U8(2), U16(0x1ff)));
        if (!i) far_tell(far, IHAVE, NO_BODY);
        assert_due_in(far, IHAVE, 1000);
    }
    assert_null(far_next(far, IHAVE));
}

/* ---- pieces ---- */

static void a_piece_is_announced_and_served_once_it_is_verified(void **state)
{
    const struct note n = note_of(1, 8);
    struct far *source = offer(far_dialled(), n, 1 << 5), *other = far_dialled();
    (void)state;
    push(source, n);
    const struct sent *want = far_next(source, WANT);
    assert_body(want, BODY(NAME(n), U16(5)));
    assert_status(far_ask(other, WANT, want->body), SWARM_NOT_FOUND);
    far_answer(source, want, SWARM_OK, BODY(FILL(0, PIECE)));
    assert_body(far_next(other, HAVE), BODY(NAME(n), U8(1), U8(1 << 5)));
    assert_true(!far_next(source, HAVE) && counters->body_bytes == PIECE && !counters->delivered);
    for (int i = 0; i <= 16; i++)
        assert_status(far_ask(other, WANT, want->body), i < 16 ? SWARM_OK : SWARM_REFUSED);
}

static void doubtful_neighbours_are_asked_for_four_pieces_that_nobody_else_offers(void **state)
{
    const struct note n = note_of(1, 16);
    struct far *source = far_dialled();
    (void)state;
    push(source, n);
    assert_int_equal(far_count(offer(source, n, 0x03ff), WANT), 8);
    assert_int_equal(far_count(offer(far_stranger(), n, 0x07ff), WANT), 1);
    assert_int_equal(far_count(offer(far_stranger(), n, 0x07ff), WANT), 0);
    assert_int_equal(far_count(offer(far_stranger(), n, 0xffff), WANT), 3);
    assert_int_equal(far_count(offer(far_dialled(), n, 0xfc00), WANT), 6);
    for (int i = 0; i < 16; i++) far_dialled();
    push(source, note_of(2, 16));
    assert_int_equal(far_count(offer(source, note_of(2, 16), 0x3fff), WANT), 0);
    struct far *last = offer(far_dialled(), note_of(2, 16), 0xffff);
    for (int i = 0; i < 2; i++)
        assert_in_range(far_next(last, WANT)->body.bytes[17], 14, 15); /* the rarest */
    assert_null(far_next(last, WANT));
}

static uint32_t pieces_until_busy(struct far *far, struct note n)
{
    uint32_t cnt = 0;
    while (has_status(far_ask(far, WANT, BODY(NAME(n), U16(0))), SWARM_OK)) cnt++;
    assert_status(far_response(far, far->request), SWARM_BUSY);
    return cnt;
}

/* 100 ms at 50 Mbit/s are 19.07 pieces. */
static void strangers_get_an_eighth_while_registered_peers_pull(void **state)
{
    const struct note n = publish(1, 16);
    (void)state;
    assert_int_equal(pieces_until_busy(far_stranger(), n), 20);
    assert_status(far_ask(far_accept(far_with_role(NULL, ROLE_STORAGE)), WANT, BODY(NAME(n), U16(0))),
                  SWARM_OK);
    wire_pass(250);
    assert_int_equal(pieces_until_busy(far_stranger(), n), 3);
    wire_pass(250);
    assert_int_equal(pieces_until_busy(far_stranger(), n), 20);
}

static void a_link_with_256_kib_waiting_gets_announcements(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    far_tell(far, GRAFT, BODY(U8(TOPIC)));
    for (uint32_t i = 0; i < 10; i++) publish(i, 1);
    assert_true(far_count(far, PUSH) == 8 && far_count(far, IHAVE) == 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(grafts_and_prunes_decide_what_is_pushed),
        TEST(only_the_parent_may_send_a_duplicate),
        TEST(the_parent_has_one_round_trip_and_a_request_three),
        TEST(a_proven_neighbour_that_is_faster_becomes_the_parent),
        TEST(a_busy_neighbour_is_asked_again_and_must_send_that_message),
        TEST(ignored_and_ended_messages_are_not_requested_for_a_while),
        TEST(early_messages_have_limited_places),
        TEST(an_early_message_waits_for_less_than_a_minute),
        TEST(the_inventory_is_sent_at_most_once_a_second),
        TEST(a_piece_is_announced_and_served_once_it_is_verified),
        TEST(doubtful_neighbours_are_asked_for_four_pieces_that_nobody_else_offers),
        TEST(strangers_get_an_eighth_while_registered_peers_pull),
        TEST(a_link_with_256_kib_waiting_gets_announcements)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}
