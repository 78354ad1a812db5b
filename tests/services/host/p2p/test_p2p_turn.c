/* link: --wrap=pipes_move --wrap=uv_run --wrap=clock_ticks --wrap=clock_time */
/* When a turn of a p2p waits or asks to be repeated, and what it knows about addresses. */
#include "tests/support/host_says.h"

#include "services/host/p2p/pipes.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_turn_does_not_wait_while_a_link_is_busy, begin, end),
        cmocka_unit_test_setup_teardown(only_the_recorded_host_is_known, begin, end),
        cmocka_unit_test_setup_teardown(a_port_in_use_names_the_option, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
