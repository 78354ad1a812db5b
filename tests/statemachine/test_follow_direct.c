/* The follower and its queue of direct bundles: many at one height, more than there is room for. */
#include "tests/support/follow_one.h"
#include "tests/support/follow_watch.h"

/* A direct blob of nearly 512 KiB: as many objects as fit. */
static void flood_one(int user, uint64_t nonce)
{
    enum { EVENT = 4 + 32 + 32 + 8 + 4 + 1 + 1 + 1 + 1 };
    net_direct(&net, user, nonce, (DSDN_DIRECT_MAX - DSDN_DIRECT_PREFIX - DSDN_BUNDLE_LEN) / EVENT);
}

static void test_a_flood_at_one_height(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.keep_direct = true;
    fol.options.direct_bytes = 8 << 20;
    fol.options.checkpoint_every = 1000; /* states of 400,000 rows are dear to write and to hash */
    fol_restart(&fol);
    int tip = chain_of(GENESIS, 101, 102);
    net_block(&net, 103);
    flood_one(0, 101);
    size_t each = net.blobs[net.blob_cnt - 1].len;
    assert_true(each > DSDN_DIRECT_MAX - 200 && each <= DSDN_DIRECT_MAX);
    for (uint32_t i = 1; i * each < 32u << 20; i++) flood_one((int)(i % USERS), 101 + i / USERS);
    uint32_t total = net.index;
    fol_read(&fol, 103);
    struct dsdn_follow_status s = status_now();
    assert_int_equal(s.direct_cnt, total);
    assert_true(s.direct_bytes <= (4 << 20) + total * sizeof(struct dsdn_direct) && !s.queue_full);

    /* Two a batch. */
    struct dsdn_direct_selection selection = {0};
    for (uint64_t h = 104; h < 140; h++) {
        struct dsdn_origin origin = header_at(h - 1);
        int rc = dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error);
        for (int turns = 0; rc == DSDN_E_AGAIN && turns < 5; turns++) { /* the bundles that were not kept */
            assert_int_equal(dsdn_follow_want(fol.f), 103);
            need(fol_feed(&fol, 103));
            rc = dsdn_follow_select(fol.f, &origin, origin.time_ms, &selection, &error);
        }
        need(rc);
        tip = publish(tip, h);
        assert_int_equal(selection.cnt, net.selection.cnt);
        assert_int_equal(selection.cursor.blob_index, net.selection.cursor.blob_index);
        for (uint32_t i = 0; i < selection.cnt; i++)
            assert_memory_equal(selection.blobs[i]->bundle, net.selection.blobs[i]->bundle,
                                selection.blobs[i]->len - 36);
        assert_true(dsdn_direct_queue_bytes(dsdn_follow_queue(fol.f)) <= 8 << 20);
        fol_read(&fol, h);
        assert_int_equal(fol.chain[fol.next - 1], tip);
    }
    fol_is_at(&fol, tip);
    assert_int_equal(selection.cnt, 0);
    dsdn_direct_selection_free(&selection);
    end();
}

/* A batch may end in the middle of a height.  Killed behind it, the follower reads that height again. */
static void test_restart_in_a_height(void **state)
{
    (void)state;
    begin(NULL);
    int tip = chain_of(GENESIS, 101, 102);
    net_block(&net, 103);
    for (int i = 0; i < 4; i++) flood_one(i, 101);
    tip = chain_of(tip, 104, 104); /* takes two of them */
    fol_read(&fol, 104 + WINDOW + 1);
    assert_int_equal(status_now().settled, 3);
    assert_int_equal(net.nodes[tip].header.cursor.height, 103);
    assert_int_not_equal(net.nodes[tip].header.cursor.blob_index, DSDN_CURSOR_END);
    need(dsdn_follow_sync(fol.f, &error));
    fol.options.keep_direct = true;
    fol_restart(&fol);
    fol_read(&fol, 103);
    const struct dsdn_direct_queue *q = dsdn_follow_queue(fol.f);
    assert_int_equal(q->cnt, 4);
    for (int i = 0; i < 4; i++) assert_int_equal(q->entries[i].bundle != NULL, i >= 2);
    tip = chain_of(tip, 104 + WINDOW + 2, 104 + WINDOW + 2);
    fol_read(&fol, 104 + WINDOW + 2);
    fol_is_at(&fol, tip);
    end();
}

/* A queue with room for ten: the height that does not fit is left out, and reading goes on. */
static void test_queue_full(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.direct_bytes = 10 * sizeof(struct dsdn_direct);
    fol_restart(&fol);
    int root = chain_of(GENESIS, 101, 102), tip = root;
    for (uint64_t h = 103; h <= 105; h++) {
        net_block(&net, h);
        for (int i = 0; i < 4; i++) net_direct(&net, i, h, 1);
    }
    fol_read(&fol, 110);
    assert_int_equal(dsdn_follow_want(fol.f), 111);
    assert_true(status_now().queue_full);
    assert_int_equal(status_now().complete, 110);
    assert_int_equal(status_now().direct_cnt, 8);
    says(&fol.alarm, DSDN_E_TOO_LARGE, "those from height 105 on will be read again");
    assert_int_equal(fol.seen[DSDN_FOLLOW_ALARM], 1);

    /* A batch that takes them all: height 105 is read again to judge it. */
    tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = 110});
    net_block(&net, 111);
    net_post(&net, tip, false);
    need(fol_feed(&fol, 111));
    assert_int_equal(dsdn_follow_want(fol.f), 105);
    fol_read(&fol, 111);
    fol_is_at(&fol, tip);
    assert_true(!status_now().queue_full);
    assert_int_equal(fol.seen[DSDN_FOLLOW_ALARM], 1);
    end();
}

/* Rolled back behind what the queue forgot: it is read again, and judged as before. */
static void test_queue_reads_again(void **state)
{
    (void)state;
    begin(NULL);
    fol.options.direct_bytes = 6 * sizeof(struct dsdn_direct);
    fol_restart(&fol);
    int root = chain_of(GENESIS, 101, 102), tip = root;
    for (uint64_t h = 103; h <= 107; h++) {
        net_block(&net, h);
        for (int i = 0; i < 3; i++) net_direct(&net, i, h, 1);
        tip = net_make(&net, &(struct net_batch){.parent = tip, .origin = h - 1});
        net_post(&net, tip, false);
    }
    int bad =
        net_make(&net, &(struct net_batch){.parent = root, .origin = 105, .leave_out = 4, .invalid = true});
    int rival = net_make(&net, &(struct net_batch){.parent = root, .origin = 106});
    fol_read(&fol, 107);
    fol_is_at(&fol, tip);
    net_block(&net, 108);
    net_post(&net, bad, true);
    net_post(&net, rival, true);
    fol_read(&fol, 110);
    fol_is_at(&fol, rival);
    says(&fol.evidence, DSDN_E_DIRECT, "at height 104 index 0 is left out");
    end();
}

/* ---- which heights are read ---- */

/* Reads up to a height, and says what was read: "104-108 105-106". */
static const char *reading(uint64_t until)
{
    static char text[256];
    size_t len = 0;
    text[0] = 0;
    for (uint64_t first, last; (first = last = dsdn_follow_want(fol.f)) <= until;) {
        while (need(fol_feed(&fol, last)), watch_status(&fol),
               last < until && dsdn_follow_want(fol.f) == last + 1)
            last++;
        len += (size_t)snprintf(text + len, sizeof text - len, first == last ? "%s%d" : "%s%d-%d",
                                len ? " " : "", (int)first, (int)last);
        assert_true(len < sizeof text);
    }
    return text;
}

#define READS(until, text) assert_string_equal(reading(until), text)

static void with_room(size_t entries, const struct net_parameter *parameters)
{
    begin(parameters);
    fol.options.direct_bytes = entries * sizeof(struct dsdn_direct);
    fol.watch = watch_event;
    fol_restart(&fol);
}

/* So many direct bundles at each of these heights. */
static void directs(uint64_t first, uint64_t last, int each)
{
    for (uint64_t h = first; h <= last; h++) {
        if (h > net.now) net_block(&net, h);
        for (int i = 0; i < each; i++) net_direct(&net, i, h, 1);
    }
}

/* What is left out comes in by itself once half of the room is free; each time that it is full is one alarm.
 */
static void test_room_comes_back(void **state)
{
    (void)state;
    with_room(4, NULL);
    directs(101, 104, 2);
    READS(102, "100-102");
    assert_true(!status_now().queue_full && !fol.full);
    READS(104, "103-104");
    assert_true(status_now().queue_full && fol.full == 1);
    int tip = post_at(105, MAKE(.parent = GENESIS, .origin = 101), false);
    READS(105 + WINDOW, "105-111"); /* settled: two of four are left */
    tip = post_at(112, MAKE(.parent = tip, .origin = 101), true);
    READS(112, "112 103-104");
    assert_true(status_now().queue_full && status_now().direct_cnt == 4);
    tip = post_at(113, MAKE(.parent = tip, .origin = 112), false);
    READS(113, "113 104-113");
    assert_true(!status_now().queue_full && fol.full == 1);
    directs(114, 115, 2); /* what judged batches took makes room */
    READS(115, "114-115");
    assert_true(!status_now().queue_full && status_now().direct_cnt == 4);
    directs(116, 116, 1);
    READS(116, "116");
    assert_true(status_now().queue_full && fol.full == 2);
    fol_is_at(&fol, tip);
    end();
}

/* What a provisional batch took stays until it is confirmed. */
static void test_provisional_makes_no_room(void **state)
{
    (void)state;
    with_room(4, NULL);
    directs(101, 101, 2);
    int tip = post_at(102, MAKE(.parent = GENESIS, .origin = 101), false);
    directs(102, 104, 2);
    READS(102, "100-102");
    fol_certified(&fol, tip = MAKE(.parent = tip, .origin = 105));
    READS(103, "103");
    assert_true(!fol.full && status_now().direct_cnt == 4);
    READS(106, "104-105 104-106");
    assert_int_equal(dsdn_sequencer_validity(dsdn_follow_sequencer(fol.f), net.nodes[tip].hash), DSDN_VALID);
    fol_is_at(&fol, tip);
    end();
}

/* The batch that stands first needs more than the room, and its sibling is applied while that is read.  The
 * rollback that is made to judge it must not throw away what was read. */
static void test_read_behind_a_sibling(void **state)
{
    (void)state;
    with_room(1, NULL);
    directs(102, 103, 3);
    int first = MAKE(.parent = GENESIS, .origin = 103), second = MAKE(.parent = GENESIS, .origin = 101);
    post_at(104, first, false);
    post_at(104, second, false);
    post_at(104, MAKE(.parent = second, .origin = 101), false);
    READS(105, "100-104 102-105");
    fol_is_at(&fol, first);
    end();
}

/* Where the budget ends a batch's selection, what is behind is not read for it. */
static void test_budget_ends_the_reading(void **state)
{
    (void)state;
    for (size_t room = 1; room <= 3; room += 2) {
        with_room(room, (const struct net_parameter[]){{"direct_budget", 524288}, {NULL, 0}});
        for (uint64_t h = 101; h <= 102; h++) {
            net_block(&net, h);
            net_direct(&net, 0, h, 3300);
        }
        directs(103, 105, 2);
        int tip = post_at(106, MAKE(.parent = GENESIS, .origin = 105), false);
        assert_int_equal(net.selection.cnt, 1);
        READS(106, room == 1 ? "100-106 102-103" : "100-106");
        fol_is_at(&fol, tip);
        tip = post_at(107, MAKE(.parent = tip, .origin = 105), false);
        READS(107, room == 1 ? "107 101-107" : "107 103-107");
        fol_is_at(&fol, tip);
        end();
    }
}

/* What was sifted for one batch serves no other: not with another time or origin. */
static void test_sifted_for_one(void **state)
{
    (void)state;
    for (int other = 0; other < 3; other++) {
        with_room(2, NULL);
        int a = post_at(101, MAKE(.parent = GENESIS, .origin = START), false);
        net_block(&net, 102);
        net_direct(&net, 0, 1, 1);
        for (int i = 0; i < 6; i++) net_again(&net, 1);
        directs(103, 104, 2);
        post_at(105,
                MAKE(.parent = a, .origin = 103, .time_ms = 104 * BLOCK_MS, .leave_out = 1, .invalid = true),
                false);
        READS(105, "100-105 102-104");
        int tip = MAKE(.parent = a, .origin = 103 + (other == 1), .time_ms = 104 * BLOCK_MS + (other == 2));
        post_at(106, tip, false);
        READS(106, other ? "106 101-106" : "106");
        fol_is_at(&fol, tip);
        end();
    }
}

/* While heights are read for a batch, its parent loses: they are read no further for it. */
static void test_parent_goes_meanwhile(void **state)
{
    (void)state;
    size_t len;
    with_room(1, NULL);
    fol.watch = NULL; /* a blob that comes without its height has no commitment for the index */
    int a = post_at(101, MAKE(.parent = GENESIS, .origin = START), false);
    int rival = MAKE(.parent = GENESIS, .origin = START, .pool = 1);
    directs(102, 104, 2);
    post_at(105, MAKE(.parent = a, .origin = 104), false);
    READS(104, "100-104");
    need(fol_feed(&fol, 105));
    assert_int_equal(dsdn_follow_want(fol.f), 102);
    post_at(106, rival, true);
    uint8_t *bytes = net_carrier(&net, rival, true, &len);
    need(dsdn_follow_blob(fol.f, &(struct dsdn_place){.height = 106}, bytes, len, NULL, &error));
    free(bytes);
    READS(106, "102 100-102 106");
    assert_int_equal(status_now().direct_cnt, 0);
    int tip = post_at(107, MAKE(.parent = rival, .origin = 106), false);
    READS(107, "107 102-107");
    fol_is_at(&fol, tip);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flood_at_one_height),
        cmocka_unit_test(test_restart_in_a_height),
        cmocka_unit_test(test_queue_full),
        cmocka_unit_test(test_queue_reads_again),
        cmocka_unit_test(test_room_comes_back),
        cmocka_unit_test(test_provisional_makes_no_room),
        cmocka_unit_test(test_read_behind_a_sibling),
        cmocka_unit_test(test_budget_ends_the_reading),
        cmocka_unit_test(test_sifted_for_one),
        cmocka_unit_test(test_parent_goes_meanwhile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
