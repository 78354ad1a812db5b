/* link: --wrap=clock_ticks --wrap=clock_time --wrap=swarm_now --wrap=heights_find_gap --wrap=heights_gap_new
   --wrap=heights_gap_add --wrap=heights_gap_free --wrap=heights_announce --wrap=proof_files_open_gap
   --wrap=proof_files_merge --wrap=dsdn_primary_open */
/* Reading old heights again for peers, from a node and into a store that only count. */
#include "tests/support/host_says.h"

#include "adapters/p2p/heights.h"
#include "services/host/p2p/proof_files.h"
#include "services/host/p2p/proof_gaps.h"

enum { START = 11, STORED = 111 };

static struct p2p p2p;

static struct {
    uint64_t next;
    size_t proof_len;
    int looks, open, announced, code; /* open: readers, gaps and stores */
    enum dsdn_da_answer answer;
    bool full;
} mock;

INSTEAD(uint64_t, swarm_now, (const struct swarm *s))
{
    (void)s;
    return ticks_ms;
}

INSTEAD(bool, heights_find_gap,
        (struct heights *h, uint64_t start, uint32_t most, uint64_t *from, struct dsdn_origin *above))
{
    (void)h;
    assert_true(start == START && most == 1024);
    mock.looks++;
    *from = mock.next;
    above->height = STORED;
    return mock.next < STORED;
}

INSTEAD(struct heights_gap *, heights_gap_new,
        (const struct heights *h, struct proof_store *store, uint64_t last))
{
    (void)h;
    assert_int_equal(last, STORED - 1);
    mock.open++;
    return (void *)store;
}

INSTEAD(bool, heights_gap_add, (struct heights_gap *gap, const struct dsdn_da_height *height))
{
    (void)gap;
    if (!mock.full) mock.next = height->height + 1;
    return !mock.full;
}

INSTEAD(void, heights_gap_free, (struct heights_gap *gap))
{
    mock.open -= gap != NULL;
}

INSTEAD(void, heights_announce, (struct heights *h))
{
    (void)h;
    assert_int_equal(mock.open, 0);
    mock.announced++;
}

INSTEAD(struct proof_store *, proof_files_open_gap, (const struct proof_store *store))
{
    static struct proof_store gap;
    (void)store;
    mock.open++;
    return &gap;
}

INSTEAD(void, proof_files_merge, (struct proof_store *store, struct proof_store *gap))
{
    (void)store, (void)gap;
    mock.open--;
}

static int next_height(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height,
                       enum dsdn_da_answer *answer, struct dsdn_error *why)
{
    (void)da, (void)wait_ms, (void)why;
    *height = (struct dsdn_da_height){.height = mock.next, .proof.len = mock.proof_len};
    *answer = mock.answer;
    return mock.code;
}

static void close_node(struct dsdn_da *da)
{
    (void)da;
    mock.open--;
}

INSTEAD(int, dsdn_primary_open,
        (const struct dsdn_primary_options *o, struct dsdn_da **da, struct dsdn_error *why))
{
    static const struct dsdn_da_ops ops = {.next = next_height, .close = close_node};
    static struct dsdn_da node = {.ops = &ops};
    (void)why;
    assert_true(o->from == mock.next && o->trusted.height == STORED && o->proofs);
    assert_false(o->pin.height || o->state_dir || o->subscribe);
    *da = &node;
    mock.open++;
    return DSDN_OK;
}

static int set_up(void **unused)
{
    (void)unused;
    memset(&mock, 0, sizeof mock);
    mock.next = START;
    p2p.lines = noted_lines();
    forget_lines();
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    proof_gaps_close(&p2p);
    return mock.open;
}

static void turn_after(uint64_t ms)
{
    ticks_ms += ms;
    proof_gaps_turn(&p2p,
                    &(struct dsdn_primary_options){.pin.height = 5, .state_dir = "state", .subscribe = true},
                    START);
}

static void a_turn_reads_64_heights_or_a_mebibyte(void **unused)
{
    (void)unused;
    turn_after(0);
    assert_int_equal(mock.next, START + 64);
    mock.proof_len = 512 << 10;
    turn_after(0);
    assert_int_equal(mock.next, START + 66);
    mock.proof_len = 1;
    turn_after(0);
    assert_true(mock.next == STORED && mock.announced == 1 && mock.looks == 1);
    turn_after(0);
    turn_after(999);
    assert_int_equal(mock.looks, 2);
    turn_after(1);
    assert_int_equal(mock.looks, 3);
    assert_int_equal(count_in(said, "is complete"), 1);
}

static void a_failure_is_retried_every_minute_unless_the_node_has_pruned(void **unused)
{
    (void)unused;
    mock.full = true;
    turn_after(0);
    turn_after(59999);
    assert_true(mock.looks == 1 && !mock.open);
    mock.code = DSDN_E_AGAIN, mock.answer = DSDN_DA_TIMEOUT;
    turn_after(1);
    assert_true(mock.looks == 2 && !mock.open);
    assert_int_equal(count_in(said, "every minute"), 1);
    mock.code = DSDN_E_INCOMPLETE, mock.answer = DSDN_DA_PRUNED;
    turn_after(60000);
    turn_after(86400000);
    assert_int_equal(mock.looks, 3);
    assert_has(said, "archival");
}

static void a_range_stays_open_while_a_response_is_awaited(void **unused)
{
    (void)unused;
    mock.code = DSDN_E_AGAIN, mock.answer = DSDN_DA_FUTURE;
    turn_after(0);
    assert_int_equal(mock.open, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_turn_reads_64_heights_or_a_mebibyte),
                                       TEST(a_failure_is_retried_every_minute_unless_the_node_has_pruned),
                                       TEST(a_range_stays_open_while_a_response_is_awaited)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
