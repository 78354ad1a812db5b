/* link: --wrap=dsdn_follow_status --wrap=dsdn_follow_store --wrap=dsdn_outage_blobs --wrap=dsdn_submitter_new
 * --wrap=dsdn_submitter_free_to_post --wrap=dsdn_submitter_post --wrap=dsdn_submitter_run
 * --wrap=dsdn_submitter_state
 * --wrap=dsdn_submitter_spent --wrap=dsdn_submitter_saw */
/* Parallel reconciliation: which batches each lane posts.  Batches 100 to 134 are pending, and a group has
 * ten. */
#include "tests/support/scratch.h"

#include "services/sequencer/sequencer.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

static struct dsdn_submitter {
    struct dsdn_submit state;
    bool paused;
    unsigned heights;
} submitters[BACKFILL_LANES];
static size_t submitter_cnt;
static struct sequencer seq;
static uint64_t included;
static char posted[128];

INSTEAD(void, dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out))
{
    (void)f;
    *out = (struct dsdn_follow_status){.included = included, .next = 135};
}

INSTEAD(struct dsdn_store *, dsdn_follow_store, (struct dsdn_follow * f))
{
    return (void)f, NULL;
}

/* A blob's length is its sequence. */
INSTEAD(uint32_t, dsdn_outage_blobs,
        (const struct dsdn_shelf *shelf, struct dsdn_store *store, uint64_t from, uint32_t cnt,
         size_t bytes_max, struct dsdn_buffer *buffers, struct dsdn_view *blobs))
{
    (void)shelf, (void)store, (void)bytes_max, (void)buffers;
    for (uint32_t i = 0; i < cnt; i++) blobs[i].len = from + i;
    return cnt;
}

INSTEAD(int, dsdn_submitter_new,
        (struct dsdn_da * da, const struct dsdn_submitter_options *options, struct dsdn_submitter **s, ERROR))
{
    (void)da, (void)why;
    assert_true(!options->save); /* it would replace the record of the coordinator's own submission */
    *s = memset(&submitters[submitter_cnt++], 0, sizeof **s);
    return DSDN_OK;
}

INSTEAD(bool, dsdn_submitter_free_to_post, (const struct dsdn_submitter *s))
{
    return !s->paused;
}

INSTEAD(int, dsdn_submitter_post,
        (struct dsdn_submitter * s, const struct dsdn_view *blobs, uint32_t cnt, ERROR))
{
    size_t len = strlen(posted);
    (void)snprintf(posted + len, sizeof posted - len, "%zu-%zu ", blobs[0].len, blobs[cnt - 1].len);
    s->state.phase = DSDN_SUBMIT_SENT;
    return call_fails("post", why);
}

INSTEAD(int, dsdn_submitter_run, (struct dsdn_submitter * s, uint64_t head, uint32_t timeout_ms, ERROR))
{
    (void)s, (void)head;
    assert_int_equal(timeout_ms, 0);
    return call_fails("run", why);
}

INSTEAD(const struct dsdn_submit *, dsdn_submitter_state, (const struct dsdn_submitter *s))
{
    return &s->state;
}

INSTEAD(struct dsdn_submitter_spent, dsdn_submitter_spent, (const struct dsdn_submitter *s))
{
    (void)s;
    return (struct dsdn_submitter_spent){.submissions = 1, .blobs = 2, .bytes = 3, .gas = 4, .utia = 5};
}

INSTEAD(void, dsdn_submitter_saw, (struct dsdn_submitter * s, const struct dsdn_da_height *height))
{
    (void)height;
    s->heights++;
}

static int save(void *self, const uint8_t *record, size_t len, ERROR)
{
    return (void)self, (void)record, (void)len, (void)why, DSDN_OK;
}

static void open_lanes(bool parallel)
{
    static struct coordinator_api api;
    static const struct coordinator_options options = {.api = &api};
    memset(&seq, 0, sizeof seq);
    seq.options = &options;
    seq.host.lines = logged_lines();
    seq.lines = &seq.host.lines;
    seq.outage.rules.options.batches = 10;
    api.reconcile_parallel = parallel;
    submitter_cnt = 0;
    included = 100;
    assert_int_equal(backfill_open(&seq, (struct dsdn_submitter_options){.save = save}, NULL), DSDN_OK);
}

static const char *post(uint32_t taken)
{
    *posted = 0;
    assert_int_equal(backfill_post(&seq, taken, NULL), DSDN_OK);
    return posted;
}

static void finish(size_t lane, enum dsdn_submit_phase phase)
{
    assert_true(backfill_busy(&seq.backfill));
    submitters[lane].state.phase = phase;
    assert_int_equal(backfill_run(&seq, 1, NULL), DSDN_OK);
}

static void free_lanes_take_the_groups_after_the_first(void **state)
{
    (void)state;
    open_lanes(false);
    assert_string_equal(post(10), "");
    open_lanes(true);
    assert_string_equal(post(35), "");
    submitters[0].paused = true;
    assert_string_equal(post(4), "104-113 114-123 ");
    struct dsdn_submitter_spent sum = backfill_total_spent(&seq);
    assert_true(sum.submissions == 4 && sum.blobs == 8 && sum.bytes == 12 && sum.gas == 16 && sum.utia == 20);
}

static void a_group_that_has_landed_is_not_posted_again(void **state)
{
    (void)state;
    open_lanes(true);
    assert_string_equal(post(10), "110-119 120-129 130-134 ");
    finish(1, DSDN_SUBMIT_DONE);
    finish(0, DSDN_SUBMIT_DONE);
    finish(2, DSDN_SUBMIT_FAILED);
    assert_true(logged("5 batches failed"));
    assert_false(backfill_busy(&seq.backfill));
    assert_int_equal(seq.outage.rules.reconciled, 20);
    included = 120;
    assert_string_equal(post(9), "");
    assert_string_equal(post(10), "130-134 ");
}

static void the_error_of_a_lane_is_passed_on(void **state)
{
    (void)state;
    open_lanes(true);
    fail_call(1, DSDN_E_NO_MEMORY);
    assert_int_equal(backfill_post(&seq, 10, NULL), DSDN_E_NO_MEMORY);
    assert_false(backfill_busy(&seq.backfill));
    post(10);
    fail_call(1, DSDN_E_NO_MEMORY);
    assert_int_equal(backfill_run(&seq, 1, NULL), DSDN_E_NO_MEMORY);
}

static void only_open_submissions_see_heights(void **state)
{
    (void)state;
    open_lanes(true);
    submitters[1].paused = true;
    post(10);
    backfill_saw(&seq.backfill, NULL);
    assert_true(submitters[0].heights == 1 && !submitters[1].heights && submitters[2].heights == 1);
}

static void a_group_size_above_the_limit_gives_a_warning(void **state)
{
    (void)state;
    for (unsigned excess = 0; excess < 2; excess++) {
        open_lanes(false);
        seq.options = &(struct coordinator_options){
            .api = &(struct coordinator_api){.reconcile_batch = DSDN_OUTAGE_BATCHES + excess}};
        assert_int_equal(backfill_open(&seq, (struct dsdn_submitter_options){.save = NULL}, NULL), DSDN_OK);
        assert_int_equal(logged("--reconcile-batch-size"), excess);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(free_lanes_take_the_groups_after_the_first),
        cmocka_unit_test(a_group_that_has_landed_is_not_posted_again),
        cmocka_unit_test(the_error_of_a_lane_is_passed_on),
        cmocka_unit_test(only_open_submissions_see_heights),
        cmocka_unit_test(a_group_size_above_the_limit_gives_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
