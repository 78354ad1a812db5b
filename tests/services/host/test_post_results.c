/* link: --wrap=clock_ticks --wrap=clock_time --wrap=submission_start --wrap=submission_poll
   --wrap=coordinators_turn --wrap=dsdn_submitter_free_to_post --wrap=dsdn_submitter_run
   --wrap=dsdn_submitter_trouble --wrap=submission_end --wrap=dsdn_submitter_post */
/* What a daemon's post makes of each answer of a coordinator or of the Celestia node. */
#include "tests/services/stubs.h"

#include "services/host/post.h"
#include "statemachine/direct.h"

static const struct dsdn_view bundle = {(const uint8_t *)"bundle", 6};
static const struct dsdn_submitter_trouble no_trouble;
static struct post p;
static enum submission_result result;

STUB(int, submission_start, (struct submission * s, struct coordinators *c, struct dsdn_view bytes, ERROR),
     called("submit"), s->call = (void *)s, DSDN_OK)
STUB(enum submission_result, submission_poll, (struct submission * s), s->result = result)
STUB_VOID(submission_end, (struct submission * s), s->call = NULL)
STUB(int, coordinators_turn, (struct coordinators * c, uint32_t ms, uint64_t now_ms, ERROR),
     result = SUBMISSION_ACCEPTED, DSDN_OK)
STUB(bool, dsdn_submitter_free_to_post, (const struct dsdn_submitter *s), true)
STEP(dsdn_submitter_post, struct dsdn_submitter *s, const struct dsdn_view *blobs, uint32_t cnt)
STUB(int, dsdn_submitter_run, (struct dsdn_submitter * s, uint64_t head, uint32_t ms, ERROR),
     call_fails("run", why))
STUB(const struct dsdn_submitter_trouble *, dsdn_submitter_trouble, (const struct dsdn_submitter *s),
     &no_trouble)

static int set_up(void **unused)
{
    reset_stubs();
    p.options.lines = noted_lines();
    return 0;
}

static int tear_down(void **unused)
{
    post_close(&p);
    return 0;
}

static void only_a_missing_coordinator_is_retried(void **unused)
{
    static const struct {
        enum submission_result result;
        bool away, trouble;
    } cases[] = {{SUBMISSION_FOREIGN, true, true},
                 {SUBMISSION_DUPLICATE, false, false},
                 {SUBMISSION_BUSY, false, true},
                 {SUBMISSION_UNAVAILABLE, true, true},
                 {SUBMISSION_REFUSED, false, true}};
    p.coordinators.peers = (void *)&p;
    for (size_t i = 0; i < COUNT(cases); i++) {
        result = cases[i].result;
        post_say(&p, bundle, false, 5);
        post_step(&p, 0, 5);
        assert_int_equal(p.again_ms, cases[i].away ? 1005 : 0);
        assert_true(p.away.on == cases[i].trouble && !p.posted);
    }
    assert_has(said, "check `dsdn peers list`; after a minute");
    result = SUBMISSION_PENDING;
    assert_int_equal(post_bundle("http://c.test", bundle, NULL), 0);
}

static void without_a_route_only_celestia_can_block(void **unused)
{
    fail_call(1, DSDN_E_IO);
    post_say(&p, bundle, false, 5);
    assert_calls("dsdn_submitter_post");
    assert_true(!p.direct && post_blocked(&p, 5) == &p.primary);
    post_step(&p, 0, 5);
    assert_null(post_blocked(&p, 5));
    fail_call(1, DSDN_E_IO);
    post_step(&p, 0, 5);
    p.options.read_only = true;
    for (int landed = 0; landed < 2; landed++) {
        p.landed = landed;
        post_step(&p, 0, 5);
        assert_int_equal(p.primary.on, !landed);
    }
    const struct dsdn_da_blob unreadable = {.len = DSDN_DIRECT_PREFIX + bundle.len};
    assert_false(
        post_is_in(&(struct dsdn_da_height){.blobs = &unreadable, .blob_cnt = 1}, p.options.genesis, bundle));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_missing_coordinator_is_retried),
        TEST(without_a_route_only_celestia_can_block),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
