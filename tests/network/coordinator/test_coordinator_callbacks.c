/* link: --wrap=host_run --wrap=dsdn_engine_state --wrap=intake_from_peers --wrap=intake_read
   --wrap=intake_judge --wrap=publish_done --wrap=coordinator_open --wrap=host_open_jobs
   --wrap=committee_listen --wrap=intake_open --wrap=api_open --wrap=coordinator_listen --wrap=host_announce_url
   --wrap=recovery_cancel --wrap=serve_close --wrap=api_close --wrap=intake_close --wrap=loop_watch_end
   --wrap=coordinator_close --wrap=publish_saw --wrap=drills_saw --wrap=recovery_look --wrap=rival_look
   --wrap=dsdn_pool_applied --wrap=receipts_applied --wrap=dsdn_publisher_applied --wrap=committee_applied
   --wrap=joining_declare --wrap=faucet_turn --wrap=mock_turn --wrap=joining_turn --wrap=outage_turn
   --wrap=absence_turn --wrap=recovery_turn --wrap=markers_turn --wrap=rival_turn --wrap=prober_turn
   --wrap=publish_turn --wrap=trail_turn --wrap=committee_turn --wrap=coordinator_status --wrap=host_stop
   --wrap=publish_health --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_submitter_state
   --wrap=dsdn_pool_check */
/* Which parts of the coordinator each callback of its service calls, and in which order. */
#include "tests/services/stubs.h"

#include "products/network/coordinator/api.h"
#include "products/network/coordinator/receipts.h"
#include "products/network/coordinator/absence.h"

static struct service hooks;
static struct coordinator c;
static struct {
    struct coordinator_options options;
    struct api api;
    bool more_in_file, more_requests, published;
} t;

STUB(int, host_run,
     (const struct service *service, struct host *host, const struct host_options *options, ERROR),
     hooks = *service, DSDN_OK)
STUB(const struct dsdn_state *, dsdn_engine_state, (const struct dsdn_engine *e), NULL)
STUB_VOID(intake_from_peers, (struct coordinator * self, bool on), called("peers %d", on))
STUB(int, intake_read, (struct intake * in, struct sequencer *given_c, bool *more, ERROR),
     *more = t.more_in_file, called("intake_read"), call_fails("intake_read", why))
STUB(int, dsdn_pool_check, (const struct dsdn_pool *pool, ERROR), DSDN_OK)
STUB(bool, intake_judge, (struct intake_queue * queue), t.more_requests)
STUB(bool, publish_done, (const struct sequencer *self), t.published)
STEP(coordinator_open, struct coordinator *self)
STEP(host_open_jobs, struct host *host, uint32_t threads)
STEP(committee_listen, struct coordinator *self)
STEP(intake_open, struct intake *in, const char *path)
STEP(api_open, struct coordinator *self)
STEP(coordinator_listen, struct coordinator *self)
STEP_VOID(host_announce_url, struct host *host, const char *address)
STEP_VOID(recovery_cancel, struct recovery_work *work)
STEP_VOID(serve_close, struct sequencer *self)
STEP_VOID(api_close, struct coordinator *self)
STEP_VOID(intake_close, struct intake *in)
STEP_VOID(loop_watch_end, struct loop *loop)
STEP_VOID(coordinator_close, struct coordinator *self)
STEP_VOID(publish_saw, struct sequencer *self, const struct dsdn_da_height *height)
STEP_VOID(drills_saw, struct coordinator *self, const struct dsdn_da_height *height)
STEP_VOID(recovery_look, struct coordinator *self)
STEP_VOID(rival_look, struct sequencer *self, const struct dsdn_follow_event *e)
STEP_VOID(dsdn_pool_applied, struct dsdn_pool *pool, const struct dsdn_engine *e,
          const struct dsdn_prepared *batch)
STEP_VOID(receipts_applied, struct coordinator *self, const struct dsdn_state *s,
          const struct dsdn_prepared *batch)
STEP_VOID(dsdn_publisher_applied, struct dsdn_publisher *p, const struct dsdn_engine *e,
          const struct dsdn_prepared *batch)
STEP_VOID(committee_applied, struct committee *m, const struct dsdn_state *s)
STEP_VOID(joining_declare, struct coordinator *self)
STEP_VOID(faucet_turn, struct coordinator *self)
STEP(mock_turn, struct mock *m)
STEP_VOID(joining_turn, struct coordinator *self)
STEP(outage_turn, struct sequencer *self)
STEP_VOID(absence_turn, struct coordinator *self)
STEP_VOID(recovery_turn, struct coordinator *self)
STEP(markers_turn, struct coordinator *self)
STEP_VOID(rival_turn, struct sequencer *self)
STEP_VOID(prober_turn, struct coordinator *self)
STEP(publish_turn, struct sequencer *self)
STEP(trail_turn, struct trail *text)
STEP(committee_turn, struct coordinator *self)
STEP_VOID(coordinator_status, const void *self, struct dsdn_text *text)
STEP_VOID(host_stop, struct host *host)
STEP_VOID(publish_health, const struct sequencer *self, struct health *h)

static int set_up(void **unused)
{
    static const struct coordinator_api api;
    reset_stubs();
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    memset(&t, 0, sizeof t);
    t.options = (struct coordinator_options){.bundles = "file", .listen = "address", .api = &api, .host.data = "."};
    c.seq.options = &t.options, c.api = &t.api, c.seq.lines = noted_lines();
    return coordinator_run(&t.options, NULL);
}

static int tear_down(void **unused)
{
    dsdn_text_free(fresh_text());
    return 0;
}

/* The callback also returns the error of each call. */
static void expect(int (*callback)(void *self, ERROR), const char *expected)
{
    for (unsigned call = 1; call == 1 || call_failed(); call++) {
        *calls = 0;
        fail_call(call, DSDN_E_IO);
        int rc = callback(&c, NULL);
        assert_int_equal(rc, call_failed() ? DSDN_E_IO : DSDN_OK);
    }
    assert_calls(expected);
}

static void every_part_is_opened_run_and_closed(void **unused)
{
    assert_true(hooks.needs_disk && hooks.reopens && hooks.attests && hooks.lags &&
                hooks.refuse == serve_refuse);
    expect(hooks.open, "coordinator_open host_open_jobs intake_open committee_listen api_open coordinator_listen "
                       "peers 1 host_announce_url");
    expect(hooks.tick, "joining_turn outage_turn absence_turn recovery_turn markers_turn prober_turn "
                       "rival_turn publish_turn trail_turn");
    expect(hooks.duties, "joining_declare faucet_turn");
    t.api.mock = (void *)&t;
    expect(hooks.duties, "joining_declare faucet_turn mock_turn");
    hooks.health(&c, NULL, false);
    hooks.cancel(&c);
    hooks.health(&c, NULL, true);
    hooks.close(&c);
    assert_calls("recovery_cancel publish_health peers 0 serve_close intake_close loop_watch_end "
                 "api_close coordinator_close");
    t.options.listen = NULL, t.options.host.tls_key = "key.pem";
    assert_int_equal(hooks.open(&c, NULL), DSDN_E_USAGE);
}

static const struct dsdn_submit included = {.returned = 101};

STUB(const struct dsdn_submit *, dsdn_submitter_state, (const struct dsdn_submitter *s), &included)

static void a_node_that_posts_above_its_frozen_head_is_outdated(void **unused)
{
    struct health h = {.code = "NO_NEW_BLOCKS", .head = 101};
    c.seq.submitter = (void *)&t;
    hooks.health(&c, &h, false);
    assert_null(h.advice);
    h.head = 100;
    hooks.health(&c, &h, false);
    assert_non_null(strstr(h.message, "outdated: it posted at height 101"));
    assert_non_null(strstr(h.advice, "update celestia-node"));
}

static void the_log_reaches_the_parts_that_are_open(void **unused)
{
    hooks.height(&c, NULL);
    hooks.event(&c, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED});
    assert_calls("publish_saw drills_saw recovery_look rival_look");
    c.committee = (void *)&t;
    hooks.applied(&c, NULL, NULL);
    assert_calls("receipts_applied committee_applied");
    c.seq.pool = (void *)&t, c.seq.publisher = (void *)&t;
    hooks.applied(&c, NULL, NULL);
    assert_calls("dsdn_pool_applied receipts_applied dsdn_publisher_applied committee_applied");
    c.committee = NULL;
    hooks.applied(&c, NULL, NULL);
    assert_calls("dsdn_pool_applied receipts_applied");
    for (int i = 0; i < 2; i++) hooks.event(&c, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_EVIDENCE});
    assert_int_equal(c.seq.evidence, 2);
}

static void a_single_run_ends_when_its_input_is_published(void **unused)
{
    for (int i = 0; i < 4; i++) {
        t.options.once = i == 0 ? NULL : fresh_text();
        c.seq.file.fd = i == 1 ? STDIN_FILENO : -1;
        t.published = i != 2, t.more_in_file = i == 1, t.more_requests = i == 2;
        expect(hooks.io, i == 3 ? "committee_turn intake_read coordinator_status host_stop"
                                : "committee_turn intake_read");
        assert_true(c.seq.finished == (i == 3) && c.seq.host.busy == (i == 1 || i == 2));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_part_is_opened_run_and_closed),
        TEST(the_log_reaches_the_parts_that_are_open),
        TEST(a_node_that_posts_above_its_frozen_head_is_outdated),
        TEST(a_single_run_ends_when_its_input_is_published),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
