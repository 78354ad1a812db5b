/* link: --wrap=clock_ticks --wrap=clock_time --wrap=p2p_open --wrap=p2p_turn --wrap=listener_address
   --wrap=follower_open --wrap=dsdn_follow_engine --wrap=dsdn_engine_state --wrap=dsdn_engine_catalogue
   --wrap=post_open --wrap=dsdn_shelf_settled --wrap=p2p_watch --wrap=p2p_close --wrap=feed_follow_soft
   --wrap=checkpoints_open --wrap=checkpoints_applied --wrap=dsdn_pages_use_files --wrap=host_check_health
   --wrap=loop_turn --wrap=workers_add --wrap=workers_done --wrap=dsdn_agent_on_wait
   --wrap=dsdn_sign_on_failure --wrap=dsdn_lines_init --wrap=loop_catch --wrap=dsdn_service_starting
   --wrap=_Exit --wrap=vitals_serve_peers */
/* The host of a daemon that has peers, a control socket, or no log. */
#include "tests/services/stubs.h"

#include "log/ssh_agent.h"
#include "roles/dsdn.h"
#include "services/host/control/control.h"
#include "services/host/control/feed.h"
#include "services/host/host.h"
#include "statemachine/state_dir.h"
#include "net/service.h"

static struct host h;
static struct p2p p2p;
static struct {
    struct path dir;
    struct host_options options;
    struct service service;
    struct post_options post;
    const struct dsdn_catalogue *catalogue;
    struct work_item *job;
    unsigned turns, peer_turns;
} t;

STUB(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR),
     *p = &p2p, call_fails("p2p", why))
STEP(p2p_watch, struct p2p *p, uv_loop_t *loop)
STUB_VOID(p2p_close, (struct p2p * p), (void)p)
STUB(int, vitals_serve_peers, (struct host * host, ERROR), 0)
STUB(bool, p2p_turn, (struct p2p * p, uint32_t ms), called("peers"), !t.peer_turns++)
STUB(struct ip_port, listener_address, (const struct listener *l), (struct ip_port){.port = 7})
STEP_VOID(feed_follow_soft, struct feed *f, struct soft *soft)
STUB(int, follower_open, (struct follower * f, const struct follower_options *o, ERROR), f->options = *o,
     f->fallback.shelf = o->shelf, DSDN_OK)
STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f), NULL)
STUB(const struct dsdn_state *, dsdn_engine_state, (const struct dsdn_engine *e), NULL)
STUB(const struct dsdn_catalogue *, dsdn_engine_catalogue, (const struct dsdn_engine *e), t.catalogue)
STUB(int, post_open, (struct post * p, const struct post_options *o, ERROR), t.post = *o, DSDN_OK)
STEP(checkpoints_open, struct checkpoints *k)
STEP_VOID(checkpoints_applied, struct checkpoints *k, const struct dsdn_state *s,
          const struct dsdn_prepared *batch)
STUB(int, dsdn_shelf_settled, (struct dsdn_shelf * shelf, uint64_t next, ERROR),
     called("settled %d", (int)next), DSDN_OK)
STEP(dsdn_pages_use_files, const char *dir, size_t from)
STUB_VOID(host_check_health, (struct host * host), called("health"))
STUB_VOID(loop_turn, (struct loop * loop, bool wait), called(wait ? "sleep" : "poll"), loop->ticked = true,
          loop->stopped = ++t.turns >= 2)
STUB_VOID(workers_add, (struct workers * w, enum work_kind kind, struct work_item *item), t.job = item)
STUB_VOID(workers_done, (struct workers * w), if (t.turns == 2) t.job->done(t.job))

static int open_control(struct host *host, struct dsdn_error *error)
{
    host->control = (void *)&t;
    return call_fails("control", error);
}

static void tick_control(struct host *host)
{
    called("control");
}
static void close_control(struct host *host)
{
    called("closed");
}
static void end_service(void *self)
{
    called("end");
}
static void announce(const char *line)
{
    assert_has(line, "{'a':1,'peers':7,'pid':");
    called("announced");
}

static int open_service(void *self, struct dsdn_error *error)
{
    int rc = host_open_p2p(self, &p2p.options, error);
    if (!rc) host_announce(self, "\"a\":1");
    return rc;
}

static int set_up(void **unused)
{
    static const struct control_calls control = {open_control, tick_control, close_control};
    reset_stubs();
    memset(&h, 0, sizeof h);
    memset(&t, 0, sizeof t);
    t.dir = scratch_make();
    t.options = (struct host_options){.data = t.dir.text,
                                      .genesis = "genesis",
                                      .keep_log_days = KEEP_LOG_UNSET,
                                      .log_format = "text",
                                      .quiet = true,
                                      .control = &control,
                                      .announce = announce};
    t.service =
        (struct service){.name = "daemon", .open = open_service, .cancel = end_service, .close = end_service};
    p2p = (struct p2p){.listener = (void *)&t, .soft = (void *)&t, .routing = (void *)&t};
    h.p2p = &p2p;
    return host_begin(&t.service, &h, &t.options, NULL);
}

static int tear_down(void **unused)
{
    host_end(&h);
    scratch_remove(&t.dir);
    return 0;
}

static void the_loop_does_not_sleep_while_peers_have_input(void **unused)
{
    assert_int_equal(host_run(&t.service, &h, &t.options, NULL), 0);
    assert_has(calls, "feed_follow_soft p2p_watch control announced");
    assert_has(calls, "peers poll health control peers sleep closed end end");
    assert_int_equal(h.phase, HOST_LIVE);
}

static void a_service_that_was_not_opened_is_not_closed(void **unused)
{
    fail_named("control", DSDN_E_IO);
    assert_int_equal(host_run(&t.service, &h, &t.options, NULL), DSDN_E_IO);
    assert_calls("closed");
    p2p.soft = NULL;
    assert_int_equal(host_open_p2p(&h, &p2p.options, NULL), 0);
    assert_calls("p2p_watch");
}

static void peers_are_served_during_a_blocking_call(void **unused)
{
    h.control = (void *)&t;
    host_call(&h, NULL);
    assert_calls("sleep peers health control sleep peers");
}

static void the_log_level_and_the_state_directory_apply(void **unused)
{
    assert_true(h.lines.most < DSDN_INFO);
    t.options.quiet = false, t.options.verbose = true, t.options.state_dir = "state";
    fail_named("dsdn_pages_use_files", DSDN_E_IO);
    assert_int_equal(host_begin(&t.service, &h, &t.options, NULL), DSDN_E_IO);
    assert_int_equal(h.lines.most, DSDN_DEBUG);
}

static void certificates_and_checkpoints_are_kept_for_peers(void **unused)
{
    static const uint8_t damaged[200] = "not a file of certificates";
    const struct follower_options *f = &h.follower.options;
    spew(sub(&t.dir, "certificates.relayed").text, damaged, sizeof damaged);
    t.catalogue = &dsdn_catalogue;
    for (int attests = 0; attests < 2; attests++) {
        h.p2p = &p2p;
        t.service.attests = attests;
        assert_int_equal(host_open_log(&h, NULL, NULL), 0);
        assert_true(h.shelf && h.follower.fallback.shelf == h.shelf && h.checkpoints.modest == !attests);
        assert_true(t.post.read_only && t.post.peers == p2p.routing && f->p2p == &p2p &&
                    f->kept == &h.checkpoints);
        f->applied(&h, NULL, NULL);
        f->event(&h, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .sequence = 6});
        f->event(&h, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_SETTLED, .sequence = 5});
        assert_calls("checkpoints_open checkpoints_applied settled 5");
        host_end(&h);
    }
}

static void another_catalogue_has_no_checkpoints(void **unused)
{
    assert_int_equal(host_open_log(&h, (void *)&t, NULL), 0);
    assert_true(!h.shelf && h.follower.fallback.shelf == (void *)&t);
    h.follower.options.applied(&h, NULL, NULL);
    assert_calls("");
}

static void (*on_wait)(const char *socket_path, bool waiting), (*on_failure)(const struct dsdn_error *error);
static unsigned catches, startups;
static int exit_status;
static jmp_buf exited;

STUB_VOID(dsdn_agent_on_wait, (void (*handler)(const char *socket_path, bool waiting)), on_wait = handler)
STUB_VOID(dsdn_sign_on_failure, (void (*handler)(const struct dsdn_error *error)), on_failure = handler)
STUB_VOID(dsdn_lines_init, (struct dsdn_lines * l, bool json, enum dsdn_level most),
          __real_dsdn_lines_init(l, json, most), l->fd = -1, l->also = note_line)
STUB_VOID(loop_catch, (struct loop * loop), catches++)
STUB_VOID(dsdn_service_starting, (uint32_t every_ms), startups++)
STUB_VOID(_Exit, (int code), exit_status = code, longjmp(exited, 1))

static void a_lost_ssh_agent_is_logged_and_ends_the_process(void **unused)
{
    static const struct dsdn_error gone = {.code = DSDN_E_IO, .message = "the agent is gone"};
    on_wait("socket", true);
    assert_has(said, "'warn','component':'signer','message':'waiting for the SSH agent at socket");
    on_wait("socket", false);
    assert_has(said, "at socket signs again");
    if (!setjmp(exited)) on_failure(&gone);
    assert_int_equal(exit_status, dsdn_error_exit(DSDN_E_IO));
    assert_has(said, "the agent is gone. To do");
}

static void a_run_extends_the_start_timeout_and_catches_signals(void **unused)
{
    catches = startups = 0;
    assert_true(!host_run(&t.service, &h, &t.options, NULL) && catches == 1 && startups == 1);
}

static uint64_t oldest_needed(const struct dsdn_state *state)
{
    return 0;
}

static void the_post_and_the_retention_get_their_options(void **unused)
{
    t.options.da = "url", t.options.coordinator = "http://a.test", t.service.oldest_needed = oldest_needed;
    h.follower.genesis.hash[31] = 5;
    assert_int_equal(host_open_log(&h, (void *)&t, NULL), 0);
    assert_true(t.post.coordinator == t.options.coordinator && t.post.data == t.options.data);
    assert_true(!t.post.read_only && t.post.genesis[31] == 5 && h.reading.passing_ms == 3000);
    assert_true(h.follower.options.retention.oldest_needed == oldest_needed);
    h.follower.options.trimmed(&h, 6);
    assert_has(said, "deleted the history before batch 6");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_loop_does_not_sleep_while_peers_have_input),
        TEST(a_service_that_was_not_opened_is_not_closed),
        TEST(peers_are_served_during_a_blocking_call),
        TEST(the_log_level_and_the_state_directory_apply),
        TEST(certificates_and_checkpoints_are_kept_for_peers),
        TEST(another_catalogue_has_no_checkpoints),
        TEST(a_lost_ssh_agent_is_logged_and_ends_the_process),
        TEST(a_run_extends_the_start_timeout_and_catches_signals),
        TEST(the_post_and_the_retention_get_their_options),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
