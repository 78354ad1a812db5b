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

/* ---- limits ---- */

static void a_message_of_the_wrong_length_ends_the_link(void **state)
{
    static const struct {
        uint8_t kind;
        bool asks;
        uint8_t len, bitmap_len;
        bool valid;
    } cases[] = {{IHAVE, false, 34, 0, true},  {IHAVE, false, 18, 0, false}, {GRAFT, false, 17, 0, false},
                 {GRAFT, true, 16, 0, false},  {PRUNE, false, 0, 0, false},  {HAVE, false, 17, 0, false},
                 {HAVE, false, 18, 0, true},   {HAVE, false, 49, 32, false}, {HAVE, false, 50, 32, true},
                 {HAVE, false, 51, 33, false}, {WANT, true, 18, 0, false},   {WANT, true, 19, 0, true},
                 {WANT, false, 19, 0, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const uint8_t bytes[64] = {8, [17] = cases[i].bitmap_len};
        struct far *far = far_dialled();
        far_write(far, cases[i].kind, false, cases[i].asks, BODY(BYTES(bytes, cases[i].len)));
        assert_true(far_bye(far) == (cases[i].valid ? -1 : BYE_MALFORMED) && !far_next(far, GRAFT));
    }
}

static void heads_and_bodies_have_their_limits(void **state)
{
    static const uint32_t cases[][4] = {
        /* length of the head, bytes sent, banned, accepted */
        {0, 0, true, 0},        {1, 1, false, 1},         {2, 1, true, 0},
        {2, 3, true, 0},        {32, 32, true, 0},        {8196, 8196, false, 1},
        {8228, 8228, false, 0}, {12288, 12288, false, 0}, {12289, 12289, true, 0}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        const uint64_t before = counters->accepted;
        struct far *far = far_dialled();
        far_tell(far, PUSH, BODY(U8(TOPIC), U16(cases[i][0]), FILL(0, cases[i][1])));
        assert_true(far_is_banned(far) == cases[i][2] && counters->accepted - before == cases[i][3]);
    }
    assert_int_equal(gossip_publish(gossip, &topic, NO_BODY, NO_BODY, NULL), DSDN_E_USAGE);
    gossip_leave(gossip, &topic);
    assert_false(counters->live || counters->live_bytes);
    assert_int_equal(gossip_publish(gossip, &topic, BODY(U8(1)), NO_BODY, NULL), DSDN_E_USAGE);
}

static void a_neighbour_has_256_open_announcements_for_a_minute(void **state)
{
    struct far *far = far_dialled();
    uint32_t asked = 0;
    (void)state;
    for (uint32_t i = 0; i < 257; i++) announce(far, note_of(i, 0));
    for (const struct sent *graft; (graft = far_next(far, GRAFT)); asked++, wire_tick())
        far_answer(far, graft, SWARM_NOT_FOUND, NO_BODY);
    assert_true(asked == 256 && counters->grafts == 256);
    for (uint32_t busy_ms = 59999; busy_ms <= 60000; busy_ms++) {
        far = far_dialled();
        announce(far, note_of(busy_ms, 0));
        far_answer(far, far_next(far, GRAFT), SWARM_BUSY, BODY(U32(busy_ms)));
        wire_pass(busy_ms);
        assert_int_equal(far_count(far, GRAFT), busy_ms < 60000);
    }
}

static void after_600_announcements_a_neighbour_gets_the_inventory(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    for (uint32_t i = 0; i < 601; i++) publish(i, 0);
    assert_int_equal(far_count(far, IHAVE), 600);
    wire_pass(1000);
    const struct sent *inventory = far_next(far, IHAVE);
    const struct note oldest = note_of(601 - 256, 0);
    assert_true(inventory->body.len == (size_t)256 * 17 &&
                memcmp(inventory->body.bytes, oldest.name, 17) == 0);
}

/* Only a reliable neighbour is asked before the next tick.  There must be no other parent. */
static bool is_reliable(struct far *far)
{
    static uint32_t number = 1000;
    far_count(far, GRAFT);
    announce(far, note_of(number++, 0));
    return far_count(far, GRAFT);
}

static void a_neighbour_is_doubtful_for_a_minute_or_until_it_responds_in_time(void **state)
{
    static const uint32_t cases[][4] = {/* delay, status, pause, reliable */
                                        {0, SWARM_REFUSED, 59999, false},
                                        {0, SWARM_REFUSED, 60000, true},
                                        {399, SWARM_OK, 0, true},
                                        {400, SWARM_OK, 0, false}};
    (void)state;
    for (uint32_t i = 0; i < COUNT(cases); i++) {
        const struct note n = note_of(i, 0);
        struct far *far = far_dialled();
        announce(far, n);
        wire_pass(cases[i][0]);
        far_answer(far, far_next(far, GRAFT), (enum swarm_status)cases[i][1], BODY(HEAD(n)));
        wire_pass(cases[i][2]);
        assert_int_equal(is_reliable(far), cases[i][3]);
        far_hang_up(far);
    }
    struct far *stranger = far_stranger();
    assert_false(is_reliable(stranger));
    push(stranger, note_of(9, 0));
    assert_true(is_reliable(stranger));
    far_tell(stranger, PRUNE, BODY(U8(TOPIC)));
    assert_true(is_reliable(far_dialled()));
}

static void a_piece_moves_on_and_its_late_copy_is_a_duplicate(void **state)
{
    const struct note n = note_of(1, 2);
    struct far *slow = offer(far_dialled(), n, 1), *stranger = far_stranger();
    (void)state;
    push(slow, n);
    offer(stranger, n, 1);
    assert_due_in(stranger, WANT, 200);
    far_answer(stranger, far_next(stranger, WANT), SWARM_BUSY, BODY(U32(70)));
    assert_due_in(stranger, WANT, 70);
    far_answer(stranger, far_next(stranger, WANT), SWARM_OK, BODY(FILL(0, PIECE)));
    far_answer(slow, far_next(slow, WANT), SWARM_OK, BODY(FILL(0, PIECE)));
    assert_true(counters->body_bytes == PIECE && counters->duplicate_bytes == PIECE && !counters->delivered);
    assert_true(stranger->peer->useful_ms && !far_next(slow, WANT));
    assert_status(far_ask(slow, WANT, BODY(NAME(n), U16(256))), SWARM_NOT_FOUND);
    far_hang_up(slow);
    assert_true(is_reliable(stranger));
}

static void the_allowance_of_a_neighbour_shrinks_when_messages_expire(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    publish(1, 1);
    wire_pass(LIFETIME_MS - 1);
    const struct note n = publish(2, 0);
    assert_int_equal(counters->live, 2);
    wire_pass(1);
    for (int i = 0; i < 3; i++)
        assert_status(far_ask(far, GRAFT, BODY(NAME(n))), i < 2 ? SWARM_OK : SWARM_REFUSED);
}

static void a_second_copy_of_an_early_message_stands_in_for_the_first(void **state)
{
    struct far *first = far_dialled(), *second = far_dialled();
    (void)state;
    verdict = GOSSIP_LATER;
    push(first, note_of(1, 0));
    push(second, note_of(1, 0));
    push(second, note_of(2, 0));
    wire_tick();
    assert_null(far_next(second, GRAFT));
    far_hang_up(first);
    assert_int_equal(far_count(second, GRAFT), 1);
    verdict = GOSSIP_ACCEPT;
    publish(3, 0);
    assert_int_equal(counters->accepted, 2);
}

/* A push of one piece takes 13 ms at 20 Mbit/s, and one round trip more than an announcement. */
static void a_long_push_may_come_later_before_the_parent_changes(void **state)
{
    struct far *parent = far_dialled(), *other = far_dialled();
    (void)state;
    push(parent, note_of(9, 0));
    other->peer->rtt_ms = 20;
    for (uint32_t faster = 0; faster < 2; faster++) {
        const struct note n = note_of(faster, 1);
        announce(other, n);
        wire_pass(10 + 13 + 20 + faster);
        for (int copy = 0; copy < 2; copy++) far_tell(parent, PUSH, BODY(HEAD(n), FILL(0, PIECE)));
        assert_true(far_count(other, GRAFT) == faster && counters->grafts == faster);
    }
    assert_true(counters->body_bytes == 2 * (size_t)PIECE &&
                counters->duplicate_bytes == counters->body_bytes);
}

static void publishing_checks_lengths_and_does_not_repeat(void **state)
{
    (void)state;
    const struct note n = publish(1, 2);
    assert_int_equal(gossip_publish(gossip, &topic, (struct dsdn_view){n.head, n.len},
                                    (struct dsdn_view){zeros, PIECE}, NULL),
                     DSDN_E_USAGE);
    struct dsdn_error error = DSDN_ERROR_INIT;
    for (size_t len = GOSSIP_HEAD_MAX; len <= GOSSIP_HEAD_MAX + 1; len++) {
        assert_int_equal(gossip_publish(gossip, &topic, (struct dsdn_view){zeros, len}, NO_BODY, &error),
                         DSDN_E_USAGE);
        assert_int_equal(strstr(error.message, "must have 1 to") != NULL, len > GOSSIP_HEAD_MAX);
    }
    struct far *far = far_dialled();
    publish(1, 2);
    assert_true(far_count(far, HAVE) == 1 && counters->accepted == 1);
    assert_status(far_ask(far, WANT, BODY(NAME(n), U16(2))), SWARM_NOT_FOUND);
}

static void leaving_a_topic_ends_only_its_messages(void **state)
{
    (void)state;
    static const struct gossip_topic other = {.number = TOPIC - 1, .check = check};
    struct far *far = far_dialled(), *late = far_knock(far_new(NULL));
    const struct note n = note_of(1, 2);
    gossip_join(gossip, &other, NULL);
    assert_int_equal(gossip_publish(gossip, &other, BODY(U32(1)), NO_BODY, NULL), 0);
    push(far, n);
    const struct sent *request = far_next(offer(far, n, 1), WANT);
    for (int i = 0; i < 2; i++) gossip_leave(gossip, &topic);
    assert_int_equal(counters->live, 1);
    assert_status(far_ask(far, GRAFT, BODY(NAME(n))), SWARM_NOT_FOUND);
    far_answer(far, request, SWARM_OK, BODY(FILL(0, PIECE)));
    assert_false(counters->body_bytes || far_is_banned(far));
    far_greet(late);
    assert_int_equal(far_next(late, IHAVE)->body.len, 17);
}

static void drop_at_once(void *self, struct gossip_message *m)
{
    (void)self;
    gossip_drop(gossip, m);
}

static void a_message_that_its_topic_drops_is_not_passed_on(void **state)
{
    (void)state;
    static const struct gossip_topic dropping = {.number = TOPIC, .check = check, .accepted = drop_at_once};
    struct far *from = far_dialled(), *to = far_dialled();
    gossip_join(gossip, &dropping, NULL);
    far_count(to, IHAVE);
    push(from, note_of(1, 0));
    assert_true(counters->accepted == 1 && !far_count(to, IHAVE) && !far_count(to, PUSH));
}

static void an_early_message_is_dropped_if_it_is_known_or_its_sender_is_banned(void **state)
{
    (void)state;
    struct far *honest = far_dialled(), *liar = far_dialled();
    verdict = GOSSIP_LATER;
    push(honest, note_of(1, 0));
    push(liar, note_of(2, 0));
    verdict = GOSSIP_ACCEPT;
    push(liar, note_of(3, 1)); /* without its body */
    publish(1, 0);
    assert_true(far_is_banned(liar) && counters->accepted == 1);
}

static void a_neighbour_that_takes_no_request_is_passed_over(void **state)
{
    (void)state;
    struct far *full = far_dialled(), *other = far_dialled();
    full->mute = true;
    while (swarm_request(full->peer, KIND_PING, NO_BODY, 9000, 0)) continue;
    announce(full, note_of(1, 2));
    announce(other, note_of(1, 2));
    assert_true(far_next(other, GRAFT) && counters->grafts == 1);
    push(other, note_of(1, 2));
    offer(full, note_of(1, 2), 1);
    wire_tick();
    far_answer(other, far_next(offer(other, note_of(1, 2), 1), WANT), SWARM_OK, BODY(FILL(0, PIECE - 1)));
    assert_true(far_is_banned(other));
}

static void a_request_for_the_inventory_outlasts_other_announcements(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    const struct note n = publish(1, 0);
    far_count(far, IHAVE);
    far_tell(far, IHAVE, NO_BODY);
    announce(far, n);
    wire_pass(1000);
    assert_body(far_next(far, IHAVE), BODY(NAME(n)));
}

static void a_neighbour_announces_2048_names_at_once_and_then_one_a_millisecond(void **state)
{
    struct far *far = far_dialled();
    (void)state;
    for (size_t i = 0; i < 8; i++) far_tell(far, IHAVE, BODY(FILL(0, 17 * (i ? (size_t)256 : 255))));
    for (uint32_t ms = 0; ms < 2; ms++, wire_pass(1)) {
        announce(far, note_of(2 * ms, 0));
        announce(far, note_of(2 * ms + 1, 0));
        assert_int_equal(far_count(far, GRAFT), 1);
    }
}

static void strangers_do_not_take_the_early_places_of_others(void **state)
{
    struct far *fars[] = {far_stranger(), far_stranger(), far_dialled()};
    (void)state;
    verdict = GOSSIP_LATER;
    for (uint32_t i = 0; i < 65; i++) push(fars[i / 32], note_of(i, 0));
    verdict = GOSSIP_ACCEPT;
    wire_pass(500);
    assert_int_equal(counters->accepted, 65);
}

static void a_topic_that_was_left_gets_no_early_or_announced_message(void **state)
{
    struct far *far = far_stranger();
    (void)state;
    publish(3, 0);
    gossip_leave(gossip, &(struct gossip_topic){.number = TOPIC - 1});
    assert_int_equal(counters->live, 1);
    verdict = GOSSIP_LATER;
    push(far, note_of(1, 0));
    announce(far, note_of(2, 0));
    verdict = GOSSIP_ACCEPT;
    gossip_leave(gossip, &topic);
    wire_pass(500);
    assert_true(counters->accepted == 1 && !far_next(far, GRAFT));
}

static void the_parent_stays_if_a_faster_link_takes_no_graft(void **state)
{
    struct far *parent = far_dialled(), *other = far_dialled();
    (void)state;
    push(parent, note_of(9, 0));
    announce(other, note_of(1, 0));
    wire_pass(11);
    while (swarm_send(other->peer, PUSH, BODY(FILL(0, PIECE)))) continue;
    push(parent, note_of(1, 0));
    push(other, note_of(1, 0));
    assert_false(far_next(parent, PRUNE) || counters->grafts || counters->prunes);
}

static void a_body_that_is_longer_than_its_head_says_is_not_published(void **state)
{
    const struct note n = note_of(1, 2);
    (void)state;
    assert_int_equal(gossip_publish(gossip, &topic, (struct dsdn_view){n.head, n.len - 32},
                                    (struct dsdn_view){zeros, (size_t)2 * PIECE}, NULL),
                     DSDN_E_USAGE);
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
        TEST(a_link_with_256_kib_waiting_gets_announcements),
        TEST(a_message_of_the_wrong_length_ends_the_link),
        TEST(heads_and_bodies_have_their_limits),
        TEST(a_neighbour_has_256_open_announcements_for_a_minute),
        TEST(after_600_announcements_a_neighbour_gets_the_inventory),
        TEST(a_neighbour_is_doubtful_for_a_minute_or_until_it_responds_in_time),
        TEST(a_piece_moves_on_and_its_late_copy_is_a_duplicate),
        TEST(the_allowance_of_a_neighbour_shrinks_when_messages_expire),
        TEST(a_second_copy_of_an_early_message_stands_in_for_the_first),
        TEST(a_long_push_may_come_later_before_the_parent_changes),
        TEST(publishing_checks_lengths_and_does_not_repeat),
        TEST(leaving_a_topic_ends_only_its_messages),
        TEST(a_message_that_its_topic_drops_is_not_passed_on),
        TEST(an_early_message_is_dropped_if_it_is_known_or_its_sender_is_banned),
        TEST(a_neighbour_that_takes_no_request_is_passed_over),
        TEST(a_request_for_the_inventory_outlasts_other_announcements),
        TEST(a_neighbour_announces_2048_names_at_once_and_then_one_a_millisecond),
        TEST(strangers_do_not_take_the_early_places_of_others),
        TEST(a_topic_that_was_left_gets_no_early_or_announced_message),
        TEST(the_parent_stays_if_a_faster_link_takes_no_graft),
        TEST(a_body_that_is_longer_than_its_head_says_is_not_published)};
    return dsdn_sign_self_test(NULL) ? 2 : cmocka_run_group_tests(tests, NULL, NULL);
}
