/* Certified batches between peers, message by message (docs/formats/peers.md). */
#include "tests/support/peer_wire.h"

#include "adapters/p2p/certified.h"

enum { PIECE = 512 << 10, NONE = -1 };

/* What the owner of the protocol has and says. */
static struct {
    size_t blob_len;
    uint8_t variant; /* added to the bytes of blobs */
    bool rival;      /* it knows no announced hash */
    bool unreadable;
    enum certified_verdict verdict;
    uint64_t judged, last_judged;
} owner;

static struct certified certified;

static bool read_blob(void *self, uint64_t sequence, struct dsdn_buffer *out)
{
    (void)self;
    const struct dsdn_view blob = BODY(FILL(sequence + owner.variant, owner.blob_len - 1), U8(0xff));
    return !dsdn_buffer_add(out, blob.bytes, blob.len, NULL) && !owner.unreadable;
}

static bool is_known(void *self, const uint8_t hash[32])
{
    (void)self, (void)hash;
    return !owner.rival;
}

static enum certified_verdict judge(void *self, uint64_t sequence, struct dsdn_view blob, const char **why)
{
    (void)self;
    assert_int_equal(blob.bytes[blob.len - 1], (uint8_t)sequence);
    owner.judged++;
    owner.last_judged = sequence;
    *why = "its certificate is false";
    return owner.verdict;
}

static int set_up(void **state)
{
    (void)state;
    memset(&owner, 0, sizeof owner);
    wire_open(NULL);
    certified = (struct certified){.swarm = wire.swarm, .blob = read_blob, .known = is_known};
    return swarm_add(wire.swarm, &certified_protocol, &certified, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    wire_close();
    return certified.downloads || certified.heard;
}

static void start_anew(void)
{
    assert_int_equal(tear_down(NULL), 0);
    assert_int_equal(set_up(NULL), 0);
}

static void set_log(uint64_t settled, uint64_t want, uint64_t next)
{
    certified_update(&certified, &(struct certified_log){.settled = settled, .want = want, .next = next});
}

static void set_run(uint64_t from, uint64_t next)
{
    certified_update(&certified, &(struct certified_log){.run = {from, next, {7}}, .settled = from, .want = next, .next = next});
}

static struct far *announce(struct far *far, uint64_t from, uint64_t next)
{
    far_tell(far, KIND_CERTIFIED, BODY(U64(from), U64(next), FILL(9, 32)));
    wire_tick();
    return far;
}

/* The batch that it is asked for, or NONE. */
static int64_t asked_batch(struct far *far)
{
    const struct sent *m = far_next(far, KIND_BATCH);
    return m ? (int64_t)dsdn_load64(m->body.bytes) : NONE;
}

static void give_batch(struct far *far, uint64_t sequence, size_t len)
{
    const struct sent *request = far_next(far, KIND_BATCH);
    assert_body(request, BODY(U64(sequence), U32(0)));
    far_answer(far, request, SWARM_OK, BODY(U32(len), FILL(sequence, len)));
}

static void take(enum certified_verdict verdict)
{
    owner.verdict = verdict;
    certified_take(&certified, judge, NULL);
}

static void the_run_is_announced_to_new_links_and_when_it_changes(void **state)
{
    (void)state;
    struct far *early = far_dialled();
    assert_null(far_next(early, KIND_CERTIFIED));
    set_log(3, 3, 3);
    assert_body(far_next(early, KIND_CERTIFIED), BODY(FILL(0, 48)));
    set_log(4, 4, 4);
    assert_null(far_next(early, KIND_CERTIFIED));
    set_run(4, 6);
    assert_body(far_next(early, KIND_CERTIFIED), BODY(U64(4), U64(6), U8(7), FILL(0, 31)));
    assert_body(far_next(far_stranger(), KIND_CERTIFIED), BODY(U64(4), U64(6), U8(7), FILL(0, 31)));
}

static void a_congested_link_gets_the_announcement_later(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    while (swarm_send(far->peer, KIND_CERTIFIED, BODY(FILL(0, 48)))) continue;
    set_run(4, 6);
    (void)far_count(far, KIND_CERTIFIED);
    wire_tick();
    assert_body(far_next(far, KIND_CERTIFIED), BODY(U64(4), U64(6), U8(7), FILL(0, 31)));
    wire_tick();
    assert_null(far_next(far, KIND_CERTIFIED));
}

static void only_batches_of_the_run_are_served(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    owner.blob_len = 3;
    set_run(4, 6);
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(3), U32(0))), SWARM_NOT_FOUND);
    assert_response(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_OK, BODY(U32(3), FILL(4, 2), U8(0xff)));
    assert_response(far_ask(far, KIND_BATCH, BODY(U64(5), U32(0))), SWARM_OK, BODY(U32(3), FILL(5, 2), U8(0xff)));
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(6), U32(0))), SWARM_NOT_FOUND);
    certified_update(&certified, NULL);
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_NOT_FOUND);
}

static void pieces_are_served_in_order_and_from_one_blob(void **state)
{
    (void)state;
    struct far *far = far_dialled();
    owner.blob_len = PIECE + 2;
    set_run(4, 6);
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE))), SWARM_NOT_FOUND);
    assert_response(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_OK, BODY(U32(PIECE + 2), FILL(4, PIECE)));
    assert_response(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE))), SWARM_OK, BODY(U32(PIECE + 2), U8(4), U8(0xff)));
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE))), SWARM_NOT_FOUND);

    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_OK);
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE + 1))), SWARM_NOT_FOUND);
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE))), SWARM_NOT_FOUND);

    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_OK);
    owner.variant = 100;
    assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(PIECE))), SWARM_NOT_FOUND);
}

static void malformed_messages_about_batches_end_the_link(void **state)
{
    (void)state;
    struct far *cut = far_stranger(), *reversed = far_stranger(), *asking = far_stranger(), *vague = far_stranger();
    far_tell(cut, KIND_CERTIFIED, BODY(FILL(0, 47)));
    announce(reversed, 5, 4);
    far_ask(asking, KIND_CERTIFIED, BODY(FILL(0, 48)));
    far_ask(vague, KIND_BATCH, BODY(FILL(0, 11)));
    for (struct far *far = wire.fars; far; far = far->next) assert_int_equal(far_bye(far), BYE_MALFORMED);
    assert_true(far_is_up(announce(announce(far_stranger(), 5, 5), 0, 0)));
    assert_int_equal(certified.heard, 1);
}

static void the_first_batch_that_continues_the_log_is_requested(void **state)
{
    static const struct {
        struct certified_log log;
        uint64_t from, next;
        bool rival;
        int64_t asked;
    } rows[] = {
        {{.settled = 2, .want = 5, .next = 5}, 3, 8, false, 5},
        {{.settled = 2, .want = 5, .next = 5}, 5, 6, false, 5},
        {{.settled = 2, .want = 5, .next = 5}, 6, 8, false, NONE}, /* a gap */
        {{.settled = 2, .want = 5, .next = 5}, 3, 5, false, NONE},
        {{.settled = 2, .want = 3, .next = 5}, 2, 5, false, 3}, /* the log lacks certificates */
        {{.settled = 2, .want = 3, .next = 5}, 4, 5, false, 4},
        {{.run = {4, 6, {0}}, .settled = 2, .want = 3, .next = 6}, 4, 8, false, 6},
        {{.settled = 2, .want = 9, .next = 9}, 3, 9, true, 7}, /* another chain: from before its last batch */
        {{.settled = 2, .want = 9, .next = 9}, 8, 9, true, 8},
        {{.settled = 8, .want = 9, .next = 9}, 3, 9, true, 8},
        {{.settled = 9, .want = 9, .next = 9}, 3, 9, true, NONE},
        {{.settled = 2, .want = 9, .next = 9}, 5, 5, true, NONE},
        {{.settled = 2, .want = 9, .next = 9}, 10, 12, true, NONE},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        owner.rival = rows[i].rival;
        certified_update(&certified, &rows[i].log);
        if (asked_batch(announce(far_dialled(), rows[i].from, rows[i].next)) != rows[i].asked) fail_msg("row %zu", i);
        assert_int_equal(certified.downloads, rows[i].asked != NONE);
    }
}

static void each_announcement_is_compared_anew(void **state)
{
    (void)state;
    set_log(2, 9, 9);
    struct far *far = announce(far_dialled(), 3, 9);
    owner.rival = true;
    assert_int_equal(asked_batch(announce(far, 3, 9)), 7);
}

static void batches_are_judged_in_order_and_the_download_ends(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_stranger(), 5, 7);
    far_answer(far, far_next(far, KIND_BATCH), SWARM_OK, BODY(U32(PIECE + 1), FILL(0, PIECE)));
    const struct sent *rest = far_next(far, KIND_BATCH);
    assert_body(rest, BODY(U64(5), U32(PIECE)));
    far_answer(far, rest, SWARM_OK, BODY(U32(PIECE + 1), U8(5)));
    give_batch(far, 6, 10);
    assert_int_equal(asked_batch(far), NONE);
    take(CERTIFIED_NEW);
    assert_true(owner.judged == 2 && owner.last_judged == 6);
    assert_true(certified.downloads == 0 && certified.taken_ms == wire.now_ms && far->peer->useful_ms == wire.now_ms);
}

static void a_piece_of_the_wrong_length_is_banned(void **state)
{
    static const struct {
        uint32_t total, len;
        bool banned;
    } rows[] = {{0, 0, true},      {10, 9, true}, {10, 11, true}, {PIECE + 1, PIECE - 1, true}, {CERTIFIED_MAX + 1, PIECE, true},
                {CERTIFIED_MAX, PIECE, false}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        set_log(5, 5, 5);
        struct far *far = announce(far_dialled(), 5, 6);
        far_answer(far, far_next(far, KIND_BATCH), SWARM_OK, BODY(U32(rows[i].total), FILL(5, rows[i].len)));
        assert_int_equal(far_is_banned(far), rows[i].banned);
        if (!rows[i].banned) far_answer(far, far_next(far, KIND_BATCH), SWARM_OK, BODY(U32(rows[i].total - 1), FILL(5, PIECE)));
        assert_string_equal(wire.ban, "a piece of its certified batch has the wrong length");
    }
}

static void a_false_batch_is_banned_and_the_rest_is_not_judged(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 7);
    give_batch(far, 5, 10);
    give_batch(far, 6, 10);
    take(CERTIFIED_FALSE);
    assert_string_equal(wire.ban, "its certificate is false");
    assert_true(owner.judged == 1 && !certified.taken_ms);
}

static void the_pause_after_a_failure_doubles_up_to_64_seconds(void **state)
{
    static const uint32_t pauses_s[] = {1, 2, 4, 8, 16, 32, 64, 64};
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 7);
    for (size_t i = 0; i < COUNT(pauses_s); i++) {
        far_answer(far, far_next(far, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
        assert_due_in(far, KIND_BATCH, 1000 * (uint64_t)pauses_s[i]);
    }
    give_batch(far, 5, 10);
    take(CERTIFIED_NEW);
    set_log(5, 6, 6);
    assert_int_equal(asked_batch(far), 6);
    assert_due_in(far, KIND_BATCH, 15000); /* the request times out */
    assert_due_in(far, KIND_BATCH, 1000);
    assert_int_equal(asked_batch(far), 6);
}

static void what_arrived_before_a_failure_is_judged(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 9);
    give_batch(far, 5, 10);
    far_answer(far, far_next(far, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
    wire_tick();
    assert_int_equal(asked_batch(far), NONE);
    take(CERTIFIED_NEW);
    assert_true(owner.judged == 1 && certified.downloads == 0);
}

static void a_spare_batch_is_not_requested_again(void **state)
{
    (void)state;
    set_log(2, 3, 6);
    struct far *far = announce(far_dialled(), 3, 6);
    give_batch(far, 3, 10);
    take(CERTIFIED_SPARE);
    give_batch(far, 4, 10); /* too late */
    assert_due_in(far, KIND_BATCH, 1000);
    assert_true(asked_batch(far) == 4 && owner.judged == 1 && !far->peer->useful_ms);
}

static void at_most_64_batches_or_2_mib_wait_to_be_judged(void **state)
{
    static const struct {
        size_t len;
        uint64_t cnt;
    } rows[] = {{10, 64}, {PIECE, 4}, {PIECE - 1, 5}};
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++, start_anew()) {
        set_log(0, 0, 0);
        struct far *far = announce(far_dialled(), 0, 100);
        for (uint64_t sequence = 0; sequence < rows[i].cnt; sequence++) give_batch(far, sequence, rows[i].len);
        assert_int_equal(asked_batch(far), NONE);
        take(CERTIFIED_NEW);
        wire_tick();
        assert_int_equal(asked_batch(far), rows[i].cnt);
    }
}

static void another_peer_is_asked_after_300_ms_and_three_round_trips(void **state)
{
    static const uint32_t rtt_ms[] = {100, 5000}, wait_ms[] = {600, 3300};
    (void)state;
    for (size_t i = 0; i < COUNT(rtt_ms); i++, start_anew()) {
        struct far *slow = far_new(NULL), *other = far_dialled();
        slow->rtt_ms = rtt_ms[i];
        set_log(5, 5, 5);
        announce(far_dial(slow), 5, 6);
        announce(other, 5, 6);
        wire_pass(wait_ms[i] - 1);
        far_answer(slow, far_next(slow, KIND_BATCH), SWARM_OK, BODY(U32(PIECE + 1), FILL(0, PIECE)));
        assert_due_in(other, KIND_BATCH, wait_ms[i]);
        assert_int_equal(asked_batch(other), 5);
    }
}

static void four_peers_are_asked_and_two_may_be_strangers(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    for (int i = 0; i < 3; i++) announce(far_stranger(), 5, 6);
    wire_pass(4000);
    assert_int_equal(certified.downloads, 2);
    for (int i = 0; i < 3; i++) announce(far_dialled(), 5, 6);
    wire_pass(4000);
    assert_int_equal(certified.downloads, 4);
}

static void useful_and_proven_peers_are_asked_first(void **state)
{
    (void)state;
    struct far *stranger = announce(far_stranger(), 5, 6), *dialled = announce(far_dialled(), 5, 6);
    struct far *useful = announce(far_stranger(), 5, 6);
    swarm_useful(useful->peer);
    set_log(5, 5, 5);
    far_answer(useful, far_next(useful, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
    wire_pass(1000); /* its pause is over, but it has failed */
    assert_true(asked_batch(dialled) == 5 && asked_batch(stranger) == NONE && asked_batch(useful) == NONE);
}

static void a_download_that_the_log_has_overtaken_is_dropped(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 9);
    set_log(5, 7, 7);
    assert_int_equal(certified.downloads, 0);
    give_batch(far, 5, 10);
    wire_tick();
    give_batch(far, 7, 10);
    take(CERTIFIED_NEW);
    assert_int_equal(owner.judged, 1);
    certified_update(&certified, NULL);
    assert_int_equal(certified.downloads, 0);
}

static void a_fork_is_searched_ever_further_back(void **state)
{
    (void)state;
    set_log(0, 100, 100);
    struct far *far = announce(far_dialled(), 0, 101);
    for (uint64_t back = 1, pause_ms = 1000; back <= 64; back *= 8, pause_ms *= 2) {
        give_batch(far, 100, 10);
        take(CERTIFIED_UNFIT);
        for (uint64_t sequence = 100 - back; sequence <= 100; sequence++) {
            give_batch(far, sequence, 10);
            take(CERTIFIED_UNFIT);
        }
        assert_due_in(far, KIND_BATCH, pause_ms);
    }
}

static void the_search_for_a_fork_ends_with_a_new_batch(void **state)
{
    (void)state;
    set_log(0, 10, 10);
    struct far *far = announce(far_dialled(), 0, 11);
    give_batch(far, 10, 10);
    take(CERTIFIED_UNFIT);
    give_batch(far, 9, 10);
    take(CERTIFIED_NEW);
    give_batch(far, 10, 10);
    take(CERTIFIED_UNFIT);
    assert_int_equal(asked_batch(far), 9); /* a new search, without a pause */
}

static void a_fork_that_is_not_chosen_is_left_after_16_batches(void **state)
{
    (void)state;
    set_log(0, 10, 10);
    struct far *far = announce(far_dialled(), 10, 100);
    give_batch(far, 10, 10);
    take(CERTIFIED_UNFIT);
    far_answer(far, far_next(far, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY); /* of the abandoned download */
    wire_tick();
    for (uint64_t sequence = 10; sequence <= 26; sequence++) {
        assert_int_equal(certified.downloads, 1);
        give_batch(far, sequence, 10);
        take(CERTIFIED_SPARE);
    }
    assert_int_equal(certified.downloads, 0);
}

static void the_log_overtakes_neither_arrived_batches_nor_a_fork_search(void **state)
{
    (void)state;
    for (int forked = 0; forked < 2; forked++, start_anew()) {
        owner.rival = forked;
        set_log(0, 5, 5);
        struct far *far = announce(far_dialled(), 0, forked ? 5 : 9);
        if (!forked) give_batch(far, 5, 10);
        set_log(0, 7, 7);
        assert_int_equal(certified.downloads, 1);
        certified_update(&certified, NULL);
        assert_int_equal(certified.downloads, 0);
    }
}

static void a_peer_that_the_log_has_overtaken_counts_as_failed(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 9);
    set_log(5, 7, 7);
    give_batch(far, 5, 10);
    wire_tick();
    far_answer(far, far_next(far, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
    assert_due_in(far, KIND_BATCH, 2000);
    assert_int_equal(asked_batch(far), 7);
}

static void a_false_batch_is_banned_during_a_fork_search(void **state)
{
    (void)state;
    owner.rival = true;
    set_log(0, 1, 1);
    struct far *far = announce(far_dialled(), 0, 1);
    give_batch(far, 0, 10);
    take(CERTIFIED_FALSE);
    assert_true(far_is_banned(far));
}

static void a_new_batch_delays_asking_another_peer(void **state)
{
    (void)state;
    struct far *first = far_new(NULL), *other = far_dialled();
    first->rtt_ms = 100;
    set_log(5, 5, 5);
    announce(far_dial(first), 5, 9);
    announce(other, 5, 9);
    wire_pass(599);
    give_batch(first, 5, 10);
    take(CERTIFIED_NEW);
    assert_due_in(other, KIND_BATCH, 600);
    assert_int_equal(asked_batch(other), 5);
}

static void a_batch_is_requested_again_after_a_rollback(void **state)
{
    (void)state;
    set_log(5, 5, 5);
    struct far *far = announce(far_dialled(), 5, 6);
    give_batch(far, 5, 10);
    take(CERTIFIED_NEW);
    set_run(5, 6);
    set_log(5, 5, 5);
    assert_int_equal(asked_batch(far), 5);
}

static void a_second_piece_needs_its_offset_and_an_unchanged_blob(void **state)
{
    (void)state;
    static const uint32_t cases[][3] = {/* offset, length of the blob, variant */
                                        {PIECE - 1, PIECE + 1, 0},
                                        {PIECE, PIECE, 0},
                                        {PIECE, PIECE + 1, 1},
                                        {PIECE, PIECE + 1, 0}};
    struct far *far = far_dialled();
    set_run(4, 6);
    for (size_t i = 0; i < COUNT(cases); i++, wire_pass(1000)) {
        owner.blob_len = PIECE + 1;
        assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(0))), SWARM_OK);
        owner.blob_len = cases[i][1];
        owner.variant = (uint8_t)cases[i][2];
        assert_status(far_ask(far, KIND_BATCH, BODY(U64(4), U32(cases[i][0]))), SWARM_NOT_FOUND);
    }
}

static void the_order_of_links_does_not_decide_who_is_asked(void **state)
{
    (void)state;
    struct far *useful = announce(far_dialled(), 5, 6), *other = announce(far_dialled(), 5, 6);
    swarm_useful(useful->peer);
    set_log(5, 5, 5);
    far_answer(useful, far_next(useful, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
    wire_pass(1000);
    assert_int_equal(asked_batch(useful), NONE);
    for (int total = PIECE + 1; total <= PIECE + 2; total++)
        far_answer(other, far_next(other, KIND_BATCH), SWARM_OK,
                   BODY(U32(total), FILL(5, total == PIECE + 1 ? PIECE : 2)));
    assert_true(far_is_banned(other));
}

static void a_batch_below_the_own_run_is_requested(void **state)
{
    (void)state;
    certified_update(&certified, &(struct certified_log){.run = {5, 7, {7}}, .want = 4, .next = 7});
    assert_int_equal(asked_batch(announce(far_dialled(), 3, 7)), 4);
}

static void a_batch_whose_read_fails_is_not_served(void **state)
{
    (void)state;
    owner.blob_len = 10;
    owner.unreadable = true;
    set_run(4, 6);
    assert_status(far_ask(far_dialled(), KIND_BATCH, BODY(U64(4), U32(0))), SWARM_NOT_FOUND);
}

static void a_peer_that_is_often_overtaken_pauses_for_64_seconds(void **state)
{
    (void)state;
    set_log(0, 0, 0);
    struct far *far = announce(far_dialled(), 0, 20);
    for (uint64_t next = 1; next <= 8; next++) {
        set_log(0, next, next);
        give_batch(far, next - 1, 10);
        wire_tick();
    }
    far_answer(far, far_next(far, KIND_BATCH), SWARM_NOT_FOUND, NO_BODY);
    assert_due_in(far, KIND_BATCH, 64000);
    assert_int_equal(asked_batch(far), 8);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_run_is_announced_to_new_links_and_when_it_changes),
        TEST(a_congested_link_gets_the_announcement_later),
        TEST(only_batches_of_the_run_are_served),
        TEST(pieces_are_served_in_order_and_from_one_blob),
        TEST(malformed_messages_about_batches_end_the_link),
        TEST(the_first_batch_that_continues_the_log_is_requested),
        TEST(each_announcement_is_compared_anew),
        TEST(batches_are_judged_in_order_and_the_download_ends),
        TEST(a_piece_of_the_wrong_length_is_banned),
        TEST(a_false_batch_is_banned_and_the_rest_is_not_judged),
        TEST(the_pause_after_a_failure_doubles_up_to_64_seconds),
        TEST(what_arrived_before_a_failure_is_judged),
        TEST(a_spare_batch_is_not_requested_again),
        TEST(at_most_64_batches_or_2_mib_wait_to_be_judged),
        TEST(another_peer_is_asked_after_300_ms_and_three_round_trips),
        TEST(four_peers_are_asked_and_two_may_be_strangers),
        TEST(useful_and_proven_peers_are_asked_first),
        TEST(a_download_that_the_log_has_overtaken_is_dropped),
        TEST(a_fork_is_searched_ever_further_back),
        TEST(the_search_for_a_fork_ends_with_a_new_batch),
        TEST(a_fork_that_is_not_chosen_is_left_after_16_batches),
        TEST(the_log_overtakes_neither_arrived_batches_nor_a_fork_search),
        TEST(a_peer_that_the_log_has_overtaken_counts_as_failed),
        TEST(a_false_batch_is_banned_during_a_fork_search),
        TEST(a_new_batch_delays_asking_another_peer),
        TEST(a_batch_is_requested_again_after_a_rollback),
        TEST(a_second_piece_needs_its_offset_and_an_unchanged_blob),
        TEST(the_order_of_links_does_not_decide_who_is_asked),
        TEST(a_batch_below_the_own_run_is_requested),
        TEST(a_batch_whose_read_fails_is_not_served),
        TEST(a_peer_that_is_often_overtaken_pauses_for_64_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
