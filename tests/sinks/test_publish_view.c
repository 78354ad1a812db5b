/* link: --wrap=dsdn_follow_status --wrap=dsdn_follow_select --wrap=dsdn_publisher_step
 * --wrap=dsdn_publisher_status */
/* What the publisher is told of its follower.  The follower has a real log, and says what the test wants. */
#include "tests/support/fail_call.h"
#include "tests/support/follow_util.h"

#include "sinks/publish/publisher.h"

static struct net net;
static struct fol fol;
static struct dsdn_follow_status says;
static bool pretends;
static struct dsdn_publisher_view stepped;
static enum dsdn_publisher_state publisher;
static struct {
    unsigned cnt;
    uint64_t height, time_ms;
} selected;

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *status))
{
    __real_dsdn_follow_status(f, status);
    if (pretends) *status = says;
}

INSTEAD(int, dsdn_follow_select,
        (struct dsdn_follow * f, const struct dsdn_origin *origin, uint64_t time_ms,
         struct dsdn_direct_selection *s, struct dsdn_error *why))
{
    selected.cnt++;
    selected.height = origin->height;
    selected.time_ms = time_ms;
    return (void)f, (void)s, call_fails("select", why);
}

INSTEAD(int, dsdn_publisher_step,
        (struct dsdn_publisher * p, const struct dsdn_publisher_view *view, struct dsdn_error *why))
{
    stepped = *view;
    return (void)p, call_fails("step", why);
}

INSTEAD(void, dsdn_publisher_status, (const struct dsdn_publisher *p, struct dsdn_publisher_status *status))
{
    (void)p;
    *status = (struct dsdn_publisher_status){.state = publisher};
}

/* One batch, on origin START + 2. */
static int begin(void **state)
{
    (void)state;
    pretends = false;
    net_open(&net, true, NULL);
    fol_open(&fol, &net);
    net_block(&net, START + 3);
    net_post(&net, net_make(&net, &(struct net_batch){.parent = GENESIS, .origin = START + 2}), false);
    fol_read(&fol, START + 3);
    assert_int_equal(fol.next, 1);
    pretends = true;
    says = (struct dsdn_follow_status){.complete = START + 3, .newest = header_at(START + 3)};
    publisher = DSDN_PUBLISHER_PUBLISHING;
    return 0;
}

static int end(void **state)
{
    (void)state;
    fol_close(&fol);
    net_close(&net);
    return 0;
}

static struct dsdn_sys_row_head *head_row(void)
{
    return dsdn_sys_head_edit(dsdn_engine_state_for_restore(dsdn_follow_engine(fol.f)), 0);
}

static uint64_t origin_when(bool certified)
{
    struct dsdn_publisher_view view = dsdn_publisher_look(fol.f, 0, 1, certified);
    struct dsdn_origin header = header_at(view.newest.height);
    if (view.newest.height) assert_memory_equal(&view.newest, &header, sizeof header);
    assert_true(view.head_height == view.newest.height && view.certified == certified);
    return view.newest.height;
}

/* Batches stand on the newest header that was read.  Where the primary is away and was not read again, on the
 * log's own: if that is applied to its end, and took all that the primary held up to there. */
static void origins(void **state)
{
    (void)state;
    says.settled = 5, says.rollbacks = 6, says.next = 9, says.included = 8, says.durable = 7;
    struct dsdn_publisher_view view = dsdn_publisher_look(fol.f, START + 9, 77, false);
    assert_true(view.settled == 5 && view.rollbacks == 6 && view.head_height == START + 9 &&
                view.now_ms == 77);
    assert_true(origin_when(false) == START + 3 && origin_when(true) == START + 3);
    says.newest = header_at(START + 1);
    head_row()->time_ms += 5000; /* batches go on during an outage, and their origin keeps its time */
    assert_true(origin_when(false) == START + 1 && origin_when(true) == START + 2);
    says.complete = DSDN_HEIGHT_NONE;
    assert_true(origin_when(false) == 0 && origin_when(true) == START + 2);
    const struct dsdn_sys_row_head head = *head_row();
    for (int way = 0; way < 3; way++) {
        head_row()->cursor_height -= way == 0;
        head_row()->cursor_index -= way == 1;
        head_row()->sequence -= way == 2;
        assert_int_equal(origin_when(true), 0);
        *head_row() = head;
    }
    head_row()->cursor_index = 0;
    says.newest = header_at(says.complete = START + 2); /* it was read again */
    assert_int_equal(origin_when(true), START + 2);
}

static struct dsdn_publisher_once once;

static int follow_at(uint64_t height)
{
    says.newest = header_at(says.complete = height);
    selected.cnt = 0;
    stepped.now_ms = 0;
    error.code = 0;
    int rc = dsdn_publisher_follow(NULL, fol.f, &once,
                                   dsdn_publisher_look(fol.f, 0, height * BLOCK_MS + 7, false), &error);
    assert_int_equal(error.code, rc);
    return rc;
}

static void stands_on(uint64_t origin, uint64_t read)
{
    assert_int_equal(follow_at(read), DSDN_OK);
    assert_true(stepped.once && stepped.read == read && stepped.newest.height == origin);
    assert_int_equal(stepped.time_ms, origin * BLOCK_MS + 7);
    assert_true(selected.height == origin && selected.time_ms == stepped.time_ms);
}

/* With a full queue one batch keeps origin and time, until it is in the log or half of its time is over. */
static void one_at_a_time(void **state)
{
    enum { A = START + 10, B = A + LAG / 2 + 1 };
    (void)state;
    assert_true(!follow_at(A) && !stepped.once && !selected.cnt);
    says.queue_full = true;
    assert_true(!follow_at(0) && !stepped.once && !selected.cnt);
    stands_on(A, A);
    stands_on(A, B - 1);
    stands_on(B, B);
    head_row()->batch_hash[31] ^= 1;
    stands_on(B + 1, B + 1);
    fail_call(1, DSDN_E_AGAIN); /* its bundles have to be read again first */
    assert_true(!follow_at(B + 1) && stepped.now_ms && !stepped.newest.height);
    publisher = DSDN_PUBLISHER_NEEDS_DIRECT;
    stands_on(B + 1, B + 2);
    assert_int_equal(selected.cnt, 2);
    for (unsigned at = 1; at <= 3; at++) {
        fail_call(at, DSDN_E_NO_MEMORY);
        assert_int_equal(follow_at(B + 2), DSDN_E_NO_MEMORY);
        assert_true(selected.cnt == 1 + at / 3 && !stepped.now_ms == (at == 1));
    }
    says.queue_full = false;
    fail_named("select", DSDN_E_AGAIN);
    assert_true(!follow_at(B + 2) && selected.height == B + 2 && selected.time_ms == stepped.now_ms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(origins, begin, end),
                                       cmocka_unit_test_setup_teardown(one_at_a_time, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
