/* link: --wrap=follower_behind --wrap=discovery_expects_links */
/* A newcomer on real links over loopback: the genesis, and then a checkpoint through join.c's job. */
#include "tests/support/declared_days.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/genesis_exchange.h"
#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/p2p/genesis.h"

static struct p2p *seed, *newcomer;
static struct follower seed_follower;
static struct fol seed_log, new_log;
static struct path home;
static char notice[512];
static uv_timer_t seed_timer;
static bool seed_is_current, is_dialling;

/* The seed has a log and no DA layer. */
__typeof__(follower_behind) __wrap_follower_behind;
bool __wrap_follower_behind(const struct follower *f)
{
    (void)f;
    return !seed_is_current;
}

__typeof__(discovery_expects_links) __wrap_discovery_expects_links;
bool __wrap_discovery_expects_links(const struct discovery *d)
{
    (void)d;
    return is_dialling;
}

static void turn_seed(uv_timer_t *timer)
{
    (void)timer;
    (void)p2p_turn(seed, 0);
}

static void on_switching(void *self, const char *text)
{
    (void)self;
    (void)snprintf(notice, sizeof notice, "%s", text);
}

static void dial(void)
{
    struct ip_port address = listener_address(seed->listener);
    assert_true(swarm_dial(newcomer->swarm, &address, NULL));
}

/* The seed runs inside the newcomer's loop, because the newcomer blocks. */
static int set_up(void **state)
{
    (void)state;
    days_open();
    home = scratch_make();
    struct p2p_options options = {.dir = data.text, .listen = "127.0.0.1:0"};
    memcpy(options.genesis, net.genesis.hash, 32);
    need(p2p_open(&options, &lines, &seed, &error));
    need(p2p_open(&(struct p2p_options){.dir = home.text}, &lines, &newcomer, &error));
    assert_int_equal(uv_timer_init(&newcomer->loop, &seed_timer) | uv_timer_start(&seed_timer, turn_seed, 1, 1), 0);
    fol_open(&seed_log, &net);
    fol_open(&new_log, &net);
    notice[0] = 0;
    seed_is_current = is_dialling = false;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    uv_close((uv_handle_t *)&seed_timer, NULL);
    p2p_close(newcomer);
    p2p_close(seed);
    fol_close(&seed_log);
    fol_close(&new_log);
    scratch_remove(&home);
    days_close();
    return 0;
}

static void save_genesis(const struct path *dir)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 1 << 20, 0);
    need(dsdn_genesis_write(&net.genesis, &text, &error));
    spew(sub(dir, "genesis.json").text, (const uint8_t *)text.bytes, text.len);
    dsdn_text_free(&text);
}

static void test_genesis(void **state)
{
    struct dsdn_genesis genesis;
    (void)state;
    assert_int_equal(p2p_fetch_genesis(newcomer, 0, NULL, &genesis, &error), DSDN_E_IO);
    assert_non_null(strstr(error.message, "no peer's address is known"));
    struct ip_port closed = listener_address(seed->listener);
    closed.port = 1;
    assert_true(swarm_dial(newcomer->swarm, &closed, NULL));
    while (!swarm_ended(newcomer->swarm, 0)) (void)p2p_turn(newcomer, 10);
    assert_int_equal(p2p_fetch_genesis(newcomer, 0, NULL, &genesis, &error), DSDN_E_IO);
    assert_non_null(strstr(error.message, "; 127.0.0.1:1: "));

    save_genesis(&data);
    dial();
    need(p2p_fetch_genesis(newcomer, UINT32_MAX, NULL, &genesis, &error));
    assert_memory_equal(genesis.hash, net.genesis.hash, 32);
    dsdn_genesis_free(&genesis);
}

/* What a peer that asks would get.  The exchange is the first member of struct p2p_genesis. */
static size_t served_len(const struct p2p *p)
{
    const struct genesis_exchange *exchange = (const void *)p->genesis;
    return exchange->own(exchange->self).len;
}

static void test_a_fetched_genesis_is_served_once_it_is_saved(void **state)
{
    struct dsdn_genesis genesis;
    (void)state;
    save_genesis(&data);
    dial();
    assert_int_equal(served_len(newcomer), 0);
    need(p2p_fetch_genesis(newcomer, UINT32_MAX, NULL, &genesis, &error));
    dsdn_genesis_free(&genesis);
    save_genesis(&home);
    assert_int_equal(served_len(newcomer), net.genesis.len);
}

static void test_a_fetch_can_be_stopped(void **state)
{
    struct dsdn_genesis genesis;
    (void)state;
    assert_int_equal(p2p_fetch_genesis(newcomer, 50000, &(sig_atomic_t){1}, &genesis, &error), DSDN_E_INTERRUPTED);
}

static void test_another_genesis_is_not_served(void **state)
{
    struct dsdn_genesis other = net.genesis;
    (void)state;
    other.hash[31] ^= 1;
    assert_int_equal(p2p_serve_genesis(seed, &other, &error), DSDN_E_WRONG_GENESIS);
    assert_int_equal(served_len(seed), 0);
    need(p2p_serve_genesis(seed, &net.genesis, &error));
    assert_int_equal(served_len(seed), net.genesis.len);
}

static void test_an_empty_log_starts_from_a_checkpoint(void **state)
{
    struct join join = {.dir = home.text, .switching = on_switching, .p2p = newcomer, .start.whole_history = true};
    struct dsdn_follow_status log;
    uint64_t today = clock_time() / DAY_MS;
    bool moved = false;
    (void)state;
    pass_day(today, 7, 7);
    seed_follower = (struct follower){.options.kept = &server, .follow = seed_log.f, .join.blocked = true};
    seed->follower = &seed_follower;
    join_begin(&join, new_log.f, false);
    assert_false(join.starting);
    join.start.whole_history = false;
    join_begin(&join, new_log.f, false);
    dial();
    while (!join.job) {
        (void)join_wait(&join, 10);
        need(join_turn(&join, new_log.f, &moved, &error));
    }
    (void)join_wait(&join, 10);
    join_close(&join); /* in the middle of an attempt */
    while (!moved) {
        (void)join_wait(&join, 10);
        need(join_turn(&join, new_log.f, &moved, &error));
    }
    dsdn_follow_status(new_log.f, &log);
    assert_int_equal(log.first, today * EVERY + 1);
    assert_true(strstr(notice, "from peer ") && strstr(notice, "3 of 3 validators") && !join.starting && !join.blocked);
    assert_int_not_equal(access(sub(&home, JOIN_PARTIAL).text, F_OK), 0);
    seed->follower = NULL;
}

static bool turn(struct join *join)
{
    bool moved;
    (void)join_wait(join, 10);
    need(join_turn(join, new_log.f, &moved, &error));
    return moved;
}

/* The seed has no checkpoint, and says so while other peers are being dialled. */
static struct join hear_an_early_denial(void)
{
    struct join join = {.dir = home.text, .switching = on_switching, .p2p = newcomer};
    seed_follower = (struct follower){.options.kept = &server, .follow = seed_log.f};
    seed->follower = &seed_follower;
    seed_is_current = is_dialling = true;
    join_begin(&join, new_log.f, false);
    join.starting_ms = join.links_ms = UINT64_MAX;
    dial();
    while (!join.doubted) assert_false(turn(&join));
    assert_false(turn(&join) || join.job);
    return join;
}

static void test_peers_are_asked_again_after_an_early_denial(void **state)
{
    struct join join = hear_an_early_denial();
    (void)state;
    pass_day(clock_time() / DAY_MS, 7, 7);
    is_dialling = false;
    while (!turn(&join)) continue;
    assert_non_null(strstr(notice, "continuing from the checkpoint"));
    seed->follower = NULL;
}

static void test_the_wait_for_links_ends(void **state)
{
    struct join join = hear_an_early_denial();
    (void)state;
    join.links_ms = clock_ticks();
    while (!turn(&join)) continue;
    assert_false(notice[0] || join.starting);
    seed->follower = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_genesis, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_a_fetched_genesis_is_served_once_it_is_saved, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_a_fetch_can_be_stopped, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_another_genesis_is_not_served, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_an_empty_log_starts_from_a_checkpoint, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_peers_are_asked_again_after_an_early_denial, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_the_wait_for_links_ends, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
