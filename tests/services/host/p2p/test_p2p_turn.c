/* link: --wrap=pipes_move --wrap=uv_run --wrap=clock_ticks --wrap=clock_time --wrap=swarm_next
   --wrap=swarm_disconnect --wrap=swarm_counters --wrap=listener_open --wrap=p2p_is_current
   --wrap=p2p_state --wrap=p2p_standing --wrap=swarm_tick --wrap=p2p_tick_guests */
/* When a turn of a p2p waits or asks to be repeated, and what it knows about addresses. */
#include "tests/services/stubs.h"

#include "services/host/p2p/pipes.h"
#include "services/host/p2p/guests.h"

static struct p2p *p2p;
static unsigned busy_moves; /* a bit for each coming call of pipes_move */
static bool waited;

INSTEAD(bool, pipes_move, (struct pipes * pipes))
{
    bool busy = busy_moves & 1;
    busy_moves >>= 1;
    return (void)pipes, busy;
}

INSTEAD(int, uv_run, (uv_loop_t * loop, uv_run_mode mode))
{
    waited = mode == UV_RUN_ONCE;
    return waited ? 0 : __real_uv_run(loop, mode);
}

static int open_at(const char *address, struct p2p **p, struct dsdn_error *why)
{
    return p2p_open(&(struct p2p_options){.listen = address, .class_ = CLASS_NONE, .without_parts = true},
                    noted_lines(), p, why);
}

static int begin(void **unused)
{
    (void)unused;
    ticks_ms = unix_ms = 1000000;
    return dsdn_sign_self_test(NULL) || open_at(NULL, &p2p, NULL);
}

static int end(void **unused)
{
    (void)unused;
    p2p_close(p2p);
    return 0;
}

/* Links are served before and after the wait, and again after a tick, which is due every 50 ms. */
static void a_turn_does_not_wait_while_a_link_is_busy(void **unused)
{
    static const struct {
        unsigned after_ms, busy_moves;
        bool waits, repeats;
    } cases[] = {{0, 0, true, false},
                 {0, 1, false, false},
                 {0, 2, true, true},
                 {49, 4, true, false},
                 {1, 4, true, true}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ticks_ms += cases[i].after_ms;
        busy_moves = cases[i].busy_moves;
        assert_int_equal(p2p_turn(p2p, 10), cases[i].repeats);
        assert_int_equal(waited, cases[i].waits);
    }
}

static void only_the_recorded_host_is_known(void **unused)
{
    struct ip_port address;
    (void)unused;
    assert_true(ip_parse("192.0.2.1", 1, &address));
    for (uint64_t i = 0; i < 3; i++) {
        p2p->known[P2P_KNOWN - 1] = (struct p2p_known){ip_host(&address) - 1 + i, p2p->ticked_ms + 1};
        assert_int_equal(p2p_is_known(p2p, &address), i == 1);
    }
}

static void a_port_in_use_names_the_option(void **unused)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct p2p *first, *second;
    char text[IP_TEXT_CAP];
    (void)unused;
    assert_int_equal(open_at("127.0.0.1:0", &first, NULL), DSDN_OK);
    const struct ip_port bound = listener_address(first->listener);
    assert_int_equal(open_at(ip_format(&bound, text), &second, &why), DSDN_E_IO);
    assert_has(why.message, "needs its own port, which --peers sets");
    p2p_close(second);
    assert_int_equal(open_at(text, &second, NULL), DSDN_E_IO);
    p2p_close(second);
    p2p_close(first);
}

static struct swarm_peer linked; /* it is connected while it has an ID */
static struct swarm_counters counters;
static uint64_t arriving; /* bytes between two looks at the counters */
static bool current;

STUB(struct swarm_peer *, swarm_next, (const struct swarm *s, const struct swarm_peer *after),
     linked.id && !after ? &linked : NULL)
STUB_VOID(swarm_disconnect, (struct swarm_peer * peer, enum bye_reason reason, const char *text),
          called(reason == BYE_SHUTDOWN ? "shutdown" : "other"), peer->id = 0)
STUB(const struct swarm_counters *, swarm_counters, (const struct swarm *s), counters.received += arriving,
     &counters)
STUB(int, listener_open, (const struct listener_options *options, struct listener **listener, ERROR),
     assert_true(options->is_known == p2p_is_known), __real_listener_open(options, listener, why))
STUB(bool, p2p_is_current, (const struct p2p *p), current)
STUB(const struct dsdn_state *, p2p_state, (const struct p2p *p), NULL)
STEP_VOID(p2p_standing, const struct dsdn_state *s, const uint8_t key[32], struct standing *out)
STEP_VOID(swarm_tick, struct swarm *s)
STEP_VOID(p2p_tick_guests, struct p2p *p)

static void a_tick_remembers_registered_hosts_for_an_hour(void **unused)
{
    struct p2p *p;
    reset_stubs();
    assert_true(!open_at("127.0.0.1:0", &p, NULL) && ip_parse("192.0.2.1", 1, &linked.address));
    for (uint64_t i = 0; i < 4; i++) {
        linked.id = 1, linked.standing.role = i == 1 ? ROLE_STORAGE : ROLE_NONE;
        ticks_ms += i == 2 ? 3600000 - 50 : 50;
        p2p_turn(p, 0);
        assert_calls("swarm_tick p2p_tick_guests");
        assert_int_equal(p2p_is_known(p, &linked.address), i == 1 || i == 2);
    }
    p2p_close(p);
    assert_calls("shutdown");
}

static void a_turn_that_has_received_something_does_not_wait(void **unused)
{
    arriving = 1;
    p2p_turn(p2p, 10);
    arriving = 0;
    assert_false(waited);
}

static void a_standing_is_certain_only_with_a_current_log(void **unused)
{
    const struct swarm_options *o = swarm_options(p2p->swarm);
    reset_stubs();
    for (int i = 0; i < 3; i++) {
        p2p->follower = i ? (void *)&counters : NULL, current = i == 2;
        assert_int_equal(o->standing(o->self, o->key, &linked.standing), current);
        assert_calls(i ? "p2p_standing" : "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_turn_does_not_wait_while_a_link_is_busy, begin, end),
        cmocka_unit_test_setup_teardown(only_the_recorded_host_is_known, begin, end),
        cmocka_unit_test_setup_teardown(a_port_in_use_names_the_option, begin, end),
        cmocka_unit_test_setup_teardown(a_tick_remembers_registered_hosts_for_an_hour, begin, end),
        cmocka_unit_test_setup_teardown(a_turn_that_has_received_something_does_not_wait, begin, end),
        cmocka_unit_test_setup_teardown(a_standing_is_certain_only_with_a_current_log, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
