/* The gossip layer: the tree, pieces, topics, limits, and neighbours that lie, withhold or do not read. */
#include "tests/support/gossip_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SMALL = 8 << 10, LARGE = 256 << 10, STEP_MS = 5 };

static struct member *const source = &crowd.members[0];

static int close_crowd(void **unused)
{
    (void)unused;
    crowd_close();
    return 0;
}

static struct swarm_peer *link_to(const struct member *from, const struct member *to)
{
    return swarm_find(from->host->swarm, to->host->key.public_key);
}

static struct member *attach(struct member *m, const struct member *to)
{
    (void)swarm_dial(m->host->swarm, &to->host->address, NULL);
    crowd_run(600);
    assert_non_null(link_to(m, to));
    return m;
}

/* Returns a peer that is linked with the source. */
static struct member *open_pair(void)
{
    crowd_open(1, 1, STEP_MS);
    return attach(crowd_add(), source);
}

static const struct gossip_counters *counters(const struct member *m)
{
    return gossip_counters(m->gossip);
}

static void say(const struct member *from, const struct member *to, uint8_t kind, const void *bytes, size_t len)
{
    assert_true(swarm_send(link_to(from, to), kind, (struct dsdn_view){bytes, len}));
}

/* Sends a note as PUSH, with one byte changed unless `flip` is 0. */
static void push(const struct member *from, const struct member *to, struct note note, size_t flip)
{
    static uint8_t bytes[PUSH_MAX] = {NOTE_TOPIC};
    dsdn_store16(bytes + 1, (uint16_t)note.head.len);
    memcpy(bytes + PUSH_HEAD_AT, note.head.bytes, note.head.len);
    memcpy(bytes + PUSH_HEAD_AT + note.head.len, note.body.bytes, note.body.len);
    if (flip) bytes[flip] ^= 1;
    say(from, to, KIND_PUSH, bytes, PUSH_HEAD_AT + note.head.len + note.body.len);
}

static void assert_banned(const struct member *by, const struct member *whom, const char *why)
{
    assert_string_equal(by->banned, why);
    assert_memory_equal(by->banned_key, whom->host->key.public_key, 32);
    assert_null(link_to(by, whom));
}

static void assert_has_newest(const struct member *m)
{
    assert_int_equal(m->reader.delivered, crowd.sequence);
    assert_int_equal(m->reader.last->body.len, crowd.note.body.len);
    assert_memory_equal(m->reader.last->body.bytes, crowd.note.body.bytes, crowd.note.body.len);
}

static uint32_t eager_links(void)
{
    uint32_t ends = 0;
    for (const struct member *m = crowd.members; m < crowd.members + crowd.cnt; m++)
        for (const struct neighbour *n = m->gossip ? m->gossip->neighbours : NULL; n; n = n->next) ends += n->eager != 0;
    return ends / 2;
}

static void the_tree_settles_on_one_copy_for_each_edge(void **unused)
{
    (void)unused;
    crowd_open(1, 100, STEP_MS);
    const struct spread first = crowd_spread(SMALL);
    for (int i = 0; i < 3; i++) (void)crowd_spread(SMALL);
    const struct spread settled = crowd_spread(SMALL);
    assert_true(first.copies <= 1.15 && settled.copies == 1 && settled.bytes <= 1.15);
    assert_int_equal(eager_links(), 99);
    assert_true(settled.ms <= 330 && settled.ms < first.ms);
}

static void a_full_batch_takes_less_than_two_seconds(void **unused)
{
    (void)unused;
    crowd_open(1, 40, STEP_MS);
    const struct spread s = crowd_spread(1536 << 10);
    assert_true(s.ms <= 2000 && s.bytes <= 1.15);
    for (uint32_t i = 0; i < crowd.cnt; i++) assert_has_newest(&crowd.members[i]);
}

static void the_source_may_change(void **unused)
{
    (void)unused;
    crowd_open(1, 40, STEP_MS);
    for (uint32_t i = 0; i < 12; i++) {
        crowd_make_note(SMALL, NOTE_LIFETIME_MS);
        assert_int_equal(gossip_publish(crowd.members[i % 4].gossip, &note_topic, crowd.note.head, crowd.note.body, NULL), DSDN_OK);
        crowd_run(1000);
        assert_int_equal(crowd_missing(), 0);
    }
    uint64_t bodies, frames;
    uint32_t cnt = crowd_received(&bodies, &frames);
    assert_true((double)bodies / cnt / 12 / SMALL <= 1.15);
}

static void bodies_of_every_length_arrive(void **unused)
{
    static const uint32_t lengths[] = {0, 1, GOSSIP_PIECE_LEN, GOSSIP_PIECE_LEN + 1, 2 * GOSSIP_PIECE_LEN, GOSSIP_BODY_MAX};
    const struct member *peer = open_pair();
    (void)unused;
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        crowd_publish(lengths[i], NOTE_LIFETIME_MS);
        for (int waited = 0; waited < 200 && crowd_missing(); waited++) crowd_run(100);
        assert_has_newest(peer);
    }
    crowd_make_note(GOSSIP_BODY_MAX + 1, NOTE_LIFETIME_MS);
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, crowd.note.body, NULL), DSDN_E_USAGE);
}

static void publishing_checks_the_body_and_completes_a_live_message(void **unused)
{
    struct member *peer = open_pair(), *stranger = attach(crowd_add_stranger(0), peer);
    (void)unused;
    crowd_make_note(LARGE, NOTE_LIFETIME_MS);
    const struct note other = note_make(1, LARGE, NOTE_LIFETIME_MS);
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, other.body, NULL), DSDN_E_USAGE);
    push(stranger, peer, (struct note){crowd.note.head, {other.body.bytes, 0}}, 0);
    crowd_run(1000);
    assert_true(counters(source)->accepted == 1 && !source->reader.delivered);
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, other.body, NULL), DSDN_E_USAGE);
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, crowd.note.body, NULL), DSDN_OK);
    crowd_run(2000);
    assert_has_newest(source);
    assert_has_newest(peer);
    note_free(other);
}

static void false_messages_are_dropped_and_do_not_hide_the_true_one(void **unused)
{
    struct member *peer = open_pair(), *forger = attach(crowd_add_stranger(0), peer), *changer = attach(crowd_add_stranger(0), peer);
    (void)unused;
    crowd_make_note(SMALL, NOTE_LIFETIME_MS);
    push(forger, peer, crowd.note, PUSH_HEAD_AT + NOTE_HASHES_AT);
    crowd_run(500);
    assert_banned(peer, forger, "it sent a false note");
    push(changer, peer, crowd.note, PUSH_HEAD_AT + crowd.note.head.len);
    crowd_run(500);
    assert_banned(peer, changer, "it sent a body that does not match its signed head");
    assert_true(counters(peer)->refused == 2 && !counters(peer)->accepted && !counters(source)->grafts);
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, crowd.note.body, NULL), DSDN_OK);
    crowd_run(1000);
    assert_has_newest(peer);
}

static void a_true_piece_at_another_index_is_false(void **unused)
{
    struct member *peer = open_pair(), *liar = attach(crowd_add_stranger(LIES), peer);
    (void)unused;
    crowd_make_note(LARGE, NOTE_LIFETIME_MS);
    push(liar, peer, (struct note){crowd.note.head, {crowd.note.body.bytes, 0}}, 0);
    stranger_announce(liar);
    crowd_run(1500);
    assert_banned(peer, liar, "it sent a piece that does not match its hash");
    assert_true(!counters(peer)->body_bytes && !counters(source)->body_bytes && !source->banned[0]);
}

static void early_messages_wait_for_their_turn(void **unused)
{
    struct member *peer = open_pair(), *stranger = attach(crowd_add_stranger(0), peer);
    (void)unused;
    for (uint32_t sequence = 40; sequence > 0; sequence--) {
        const struct note note = note_make(sequence > 8 ? sequence - 8 : sequence + 32, 100, NOTE_LIFETIME_MS);
        push(stranger, peer, note, 0);
        note_free(note);
    }
    crowd_run(1000);
    assert_true(!counters(peer)->accepted && !counters(source)->grafts);
    crowd_publish(100, NOTE_LIFETIME_MS);
    crowd_run(3000);
    /* One neighbour has room for 32. */
    assert_true(peer->reader.delivered == 33 && source->reader.delivered == 33);
}

static void expired_and_dropped_messages_are_gone(void **unused)
{
    struct member *peer = open_pair(), *stranger = attach(crowd_add_stranger(0), peer);
    (void)unused;
    crowd_publish(SMALL, 1000);
    crowd_run(2000);
    assert_true(peer->reader.expired == 1 && !counters(peer)->live && !counters(peer)->live_bytes);
    push(stranger, peer, crowd.note, 0);
    crowd_publish(SMALL, NOTE_LIFETIME_MS);
    crowd_run(1000);
    gossip_drop(peer->gossip, peer->reader.last);
    struct member *late = crowd_add();
    late->reader.any_order = true;
    attach(late, peer);
    crowd_run(1000);
    assert_true(counters(peer)->accepted == 2 && peer->reader.expired == 1 && !counters(late)->grafts && !peer->banned[0]);
}

static void a_topic_can_ask_again_for_what_it_ignored(void **unused)
{
    struct member *peer = open_pair();
    (void)unused;
    peer->reader.next = 5;
    crowd_publish(LARGE, NOTE_LIFETIME_MS);
    crowd_run(1000);
    assert_true(counters(peer)->ignored == 1 && !peer->reader.delivered);
    peer->reader.next = 0;
    gossip_catch_up(peer->gossip);
    crowd_run(3000);
    assert_has_newest(peer);
}

static void live_messages_are_bounded(void **unused)
{
    (void)unused;
    crowd_open(1, 1, STEP_MS);
    for (int i = 0; i <= GOSSIP_LIVE_MAX; i++) crowd_publish(0, NOTE_LIFETIME_MS);
    assert_true(counters(source)->live == GOSSIP_LIVE_MAX && source->reader.expired == 1);
    for (int i = 0; i < GOSSIP_LIVE_BYTES / GOSSIP_BODY_MAX; i++) crowd_publish(GOSSIP_BODY_MAX, NOTE_LIFETIME_MS);
    assert_int_equal(counters(source)->live, GOSSIP_LIVE_BYTES / GOSSIP_BODY_MAX - 1);
}

static void a_burst_beyond_the_rate_of_a_link_arrives(void **unused)
{
    const struct member *peer = open_pair();
    (void)unused;
    for (int i = 0; i < 900; i++) {
        crowd_publish(0, NOTE_LIFETIME_MS);
        if (i % 150 == 149) crowd_run(250);
        if (i == 149) crowd_run(5000);
    }
    crowd_run(5000);
    assert_int_equal(peer->reader.delivered, 900);
}

static uint32_t time_to_reach(const struct member *m, uint32_t len)
{
    uint64_t start_ms = crowd.net->now_ms;
    crowd_publish(len, NOTE_LIFETIME_MS);
    crowd_run(2500);
    assert_has_newest(m);
    return (uint32_t)(m->reader.delivered_ms - start_ms);
}

static void a_hundred_strangers_that_withhold_delay_nothing(void **unused)
{
    const struct member *peer = open_pair();
    (void)unused;
    uint32_t first_ms = time_to_reach(peer, SMALL), large_ms = time_to_reach(peer, LARGE);
    for (int i = 0; i < 100; i++) (void)swarm_dial(crowd_add_stranger(i < 4 ? WITHHOLDS | INVENTS : WITHHOLDS)->host->swarm, &peer->host->address, NULL);
    crowd_run(1000);
    assert_int_equal(swarm_count(peer->host->swarm), 101);
    assert_in_range(time_to_reach(peer, LARGE), 0, large_ms + 50);
    assert_in_range(time_to_reach(peer, SMALL), 0, first_ms);
    for (const struct neighbour *n = peer->gossip->neighbours; n; n = n->next) assert_true(n->offer_cnt <= OFFERS_MAX);
}

static void a_request_moves_on_after_three_round_trips(void **unused)
{
    struct member *peer = open_pair(), *chosen = crowd_add_stranger(WITHHOLDS);
    (void)unused;
    attach(peer, chosen);
    crowd_make_note(SMALL, NOTE_LIFETIME_MS);
    say(chosen, peer, KIND_IHAVE, crowd.name.bytes, NAME_LEN);
    while (!counters(peer)->grafts) crowd_run(STEP_MS);
    uint64_t asked_ms = crowd.net->now_ms, patience_ms = 3 * link_to(peer, chosen)->rtt_ms;
    assert_int_equal(gossip_publish(source->gossip, &note_topic, crowd.note.head, crowd.note.body, NULL), DSDN_OK);
    crowd_run(2000);
    assert_has_newest(peer);
    assert_int_equal(counters(peer)->timeouts, 1);
    assert_true(peer->reader.delivered_ms - asked_ms <= (patience_ms > 200 ? patience_ms : 200) + crowd.net->tick_ms + link_to(peer, source)->rtt_ms + 20);
    assert_false(neighbour_is_reliable(peer->gossip, peer->gossip->neighbours->next));
}

static void a_greedy_or_deaf_neighbour_costs_little(void **unused)
{
    const struct member *peer = open_pair();
    struct member *greedy = attach(crowd_add_stranger(GRABS), source), *deaf = attach(crowd_add_stranger(GRABS), source);
    (void)unused;
    (void)time_to_reach(peer, LARGE);
    assert_true(greedy->grabbed >= LARGE && greedy->grabbed <= 2 * LARGE + 2000);
    deaf->host->deaf = true;
    for (int i = 0; i < 60; i++) {
        crowd_publish(GOSSIP_PIECE_LEN, NOTE_LIFETIME_MS);
        crowd_run(50);
    }
    crowd_run(500);
    assert_has_newest(peer);
    assert_in_range(swarm_queued(link_to(source, deaf), LANE_GOSSIP), 256 << 10, 300 << 10);
}

static void wrong_lengths_end_the_link(void **unused)
{
    static const struct {
        uint8_t kind, len;
    } cases[] = {{KIND_PUSH, 2}, {KIND_IHAVE, NAME_LEN + 1}, {KIND_GRAFT, 2}, {KIND_PRUNE, 0}, {KIND_HAVE, NAME_LEN}, {KIND_WANT, NAME_LEN}};
    (void)unused;
    crowd_open(1, 1, STEP_MS);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct member *stranger = attach(crowd_add_stranger(0), source);
        say(stranger, source, cases[i].kind, (const uint8_t[32]){NOTE_TOPIC}, cases[i].len);
        crowd_run(300);
        assert_null(link_to(source, stranger));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, close_crowd)
    const struct CMUnitTest tests[] = {TEST(the_tree_settles_on_one_copy_for_each_edge),
                                       TEST(a_full_batch_takes_less_than_two_seconds),
                                       TEST(the_source_may_change),
                                       TEST(bodies_of_every_length_arrive),
                                       TEST(publishing_checks_the_body_and_completes_a_live_message),
                                       TEST(false_messages_are_dropped_and_do_not_hide_the_true_one),
                                       TEST(a_true_piece_at_another_index_is_false),
                                       TEST(early_messages_wait_for_their_turn),
                                       TEST(expired_and_dropped_messages_are_gone),
                                       TEST(a_topic_can_ask_again_for_what_it_ignored),
                                       TEST(live_messages_are_bounded),
                                       TEST(a_burst_beyond_the_rate_of_a_link_arrives),
                                       TEST(a_hundred_strangers_that_withhold_delay_nothing),
                                       TEST(a_request_moves_on_after_three_round_trips),
                                       TEST(a_greedy_or_deaf_neighbour_costs_little),
                                       TEST(wrong_lengths_end_the_link)};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
