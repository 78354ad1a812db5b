/* link: --wrap=swarm_send */
/* Beacons: who hears them and when, what false ones achieve, and what they cost. */
#include "tests/support/routing_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct station *watched;
static uint64_t all_bytes, watched_bytes;

bool __real_swarm_send(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body);
bool __wrap_swarm_send(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body);

bool __wrap_swarm_send(struct swarm_peer *peer, uint8_t kind, struct dsdn_view body)
{
    size_t len = kind == KIND_BEACONS || kind == KIND_FOLLOW ? FRAME_HEAD_LEN + body.len : 0;
    all_bytes += len;
    if (watched && (dsdn_equal32(peer->key, watched->host->key.public_key) || swarm_find_id(watched->host->swarm, peer->id) == peer))
        watched_bytes += len;
    return __real_swarm_send(peer, kind, body);
}

static int open_world(void **unused)
{
    (void)unused;
    world_open(1);
    watched = NULL;
    return 0;
}

static int close_world(void **unused)
{
    (void)unused;
    world_close();
    return 0;
}

static uint64_t unix_ms(void)
{
    return world.net->epoch_ms + world.net->now_ms;
}

/* Built from the description in docs/formats/peers.md. */
static void send_beacon(const struct station *from, const struct station *to, const struct station *signer, uint64_t time_ms,
                        uint64_t sequence, uint16_t age_s, bool forged)
{
    uint8_t message[132] = {0}, *beacon = message + 1, preimage[32 + 65], digest[32];
    dsdn_store16(beacon, age_s);
    beacon[2] = ROLE_COORDINATOR;
    memcpy(beacon + 3, signer->host->key.public_key, 16);
    dsdn_store64(beacon + 19, time_ms);
    dsdn_store64(beacon + 27, sequence);
    memcpy(preimage, world.head.genesis, 32);
    memcpy(preimage + 32, beacon + 2, 65);
    dsdn_tagged("dsdn/beacon/1", preimage, sizeof preimage, digest);
    dsdn_sign(forged ? &from->host->key : &signer->host->key, digest, beacon + 67);
    assert_true(swarm_send(link_to(from, to), KIND_BEACONS, (struct dsdn_view){message, sizeof message}));
    run(world.net->latency_ms * 2);
}

static void beacons_cross_hops_and_reach_new_links_at_once(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *v = world_add(ROLE_VALIDATOR), *silent = world_add(ROLE_VALIDATOR);
    struct station *far = world_attach(world_attach(world_attach(c)));
    (void)unused;
    silent->validates = false;
    world_dial(v, c);
    assert_true(status_of(far).coordinator_age_ms == BEACON_NEVER);
    run(25000);
    struct station *late = world_attach(far);
    run(700);
    struct beacon_status s = status_of(late);
    assert_in_range(s.coordinator_age_ms, 4000, 6000);
    assert_true(s.sequence == world.head.sequence && dsdn_equal32(s.hash, world.head.hash));
    assert_true(s.quorum_heard == 1 && s.quorum_size == 2 && !s.quorum_known && status_of(far).quorum_known);

    c->takes = v->validates = false;
    run(65000);
    assert_in_range(status_of(late).coordinator_age_ms, 69000, 71000);
    run(12000);
    assert_int_equal(status_of(late).quorum_heard, 0);
    c->takes = v->validates = true;
    run(1000);
    assert_true(status_of(late).coordinator_age_ms < 1000 && status_of(late).quorum_heard == 1);
}

static void a_peer_hears_everything_once_it_has_a_state(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *v = world_add(ROLE_VALIDATOR), *p = world_attach(c);
    (void)unused;
    world_dial(v, c);
    p->stateless = true;
    run(3000);
    assert_true(status_of(p).coordinator_age_ms == BEACON_NEVER && !status_of(p).quorum_size);
    p->stateless = false;
    run(500);
    assert_true(status_of(p).coordinator_age_ms < 4000 && status_of(p).quorum_heard == 1);
}

static void false_beacons_do_no_harm(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *p = world_add(ROLE_NONE), *liar = world_attach(p), *behind = world_attach(p);
    (void)unused;
    liar->stateless = true;
    run(1000);
    uint64_t delay_ms = 2 * world.net->latency_ms; /* until it arrives */
    send_beacon(liar, p, liar, unix_ms(), 1, 0, false);
    send_beacon(liar, p, c, unix_ms() + delay_ms + BEACON_SKEW_MS + 1, 2, 0, false);
    send_beacon(liar, p, c, unix_ms() + delay_ms - BEACON_SKEW_MS - BEACON_FRESH_MS - 1, 3, 0, false);
    assert_true(status_of(p).coordinator_age_ms == BEACON_NEVER);
    send_beacon(liar, p, c, unix_ms() + delay_ms - BEACON_SKEW_MS - BEACON_FRESH_MS, 4, 0, false);
    assert_int_equal(status_of(p).sequence, 4);

    uint64_t time_ms = unix_ms();
    send_beacon(liar, p, c, time_ms, 5, 0, false);
    run(20000);
    send_beacon(liar, p, c, time_ms, 5, 0, false); /* a replay */
    send_beacon(liar, p, c, time_ms - 10000, 6, 0, false);
    send_beacon(liar, p, c, time_ms + BEACON_MS / 2 - 1, 7, 0, false);
    assert_true(status_of(p).sequence == 5 && status_of(p).coordinator_age_ms > 20000);
    send_beacon(liar, p, c, time_ms + BEACON_MS / 2, 8, 500, false);
    assert_true(status_of(p).sequence == 8 && status_of(p).coordinator_age_ms > 20000);
    send_beacon(liar, p, c, time_ms + BEACON_MS / 2, 8, 0, false); /* the true age */
    assert_true(status_of(p).coordinator_age_ms < 1000);

    send_beacon(liar, p, c, unix_ms() + delay_ms + BEACON_SKEW_MS, 9, 0, false);
    assert_false(has_banned(p, liar));
    run(6000);
    send_beacon(liar, p, c, unix_ms() + BEACON_SKEW_MS, 10, 0, true);
    run(1000);
    assert_true(has_banned(p, liar) && status_of(p).sequence == 9 && status_of(behind).sequence == 9);
}

static void a_false_age_is_corrected_everywhere(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *near = world_add(ROLE_NONE), *far = world_attach(world_attach(world_attach(near)));
    struct station *liar = world_attach(far), *honest = world_attach(near);
    (void)unused;
    liar->stateless = honest->stateless = true;
    run(1000);
    for (uint64_t sequence = 1; sequence < 4; sequence++) {
        uint64_t time_ms = unix_ms();
        send_beacon(liar, far, c, time_ms, sequence, 500, false);
        run(500);
        send_beacon(honest, near, c, time_ms, sequence, 0, false);
        run(500);
        assert_true(status_of(far).coordinator_age_ms < 2000);
        run(BEACON_MS);
    }
}

static void its_own_old_beacons_do_not_silence_a_signer(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *p = world_attach(c), *liar = world_attach(c);
    (void)unused;
    c->takes = false; /* it has just started */
    liar->stateless = true;
    run(1000);
    send_beacon(liar, c, c, unix_ms() - 500000, 777, 0, false);
    c->takes = true;
    run(1000);
    assert_int_equal(status_of(p).sequence, world.head.sequence);
}

static void a_clock_that_is_set_back_does_not_silence_a_signer(void **unused)
{
    struct station *p = world_attach(world_add(ROLE_COORDINATOR));
    (void)unused;
    run(15000);
    world.net->epoch_ms -= 300000;
    run(40000);
    assert_true(status_of(p).coordinator_age_ms <= BEACON_MS + 1000);
}

static void the_only_link_to_the_coordinator_is_found(void **unused)
{
    struct station *c = world_add(ROLE_COORDINATOR), *v = world_add(ROLE_VALIDATOR), *near = world_attach(c), *far = world_add(ROLE_NONE);
    (void)unused;
    c->takes = false;
    world_dial(v, far);
    for (int i = 0; i < 20; i++) (void)world_attach(i % 2 ? near : far);
    run(2000);
    world_dial(far, near);
    run(20000);
    c->takes = true;
    world.net->step_ms = world.net->tick_ms = 250;
    for (int s = 0; s < 400; s += 2) {
        run(2000);
        assert_true(status_of(&world.stations[world.cnt - 2]).coordinator_age_ms < 18000);
    }
    assert_int_equal(status_of(c).quorum_heard, 1);
}

static void committee_members_take_turns(void **unused)
{
    struct station *p = world_add(ROLE_NONE), *members[5];
    (void)unused;
    for (int i = 0; i < 5; i++) world_dial(members[i] = world_add(ROLE_COORDINATOR), p);
    run(100000);
    for (int failed = 0; failed <= 2; failed += 2) {
        uint32_t cnt = 0;
        members[0]->takes = members[1]->takes = !failed;
        for (int s = 0; s < 200; s++) {
            uint64_t before_ms = status_of(p).coordinator_age_ms;
            run(1000);
            cnt += status_of(p).coordinator_age_ms < before_ms;
            assert_true(status_of(p).coordinator_age_ms < 13000);
        }
        assert_in_range(cnt, 17, 22);
        for (int i = 0; i < 5; i++) assert_int_equal(beacons_rank(p->beacons, link_to(p, members[i])) >> 63, members[i]->takes);
    }
}

/* 150 validators with about 8 links each, and one peer with 125. */
static void traffic_is_below_20_mb_a_day(void **unused)
{
    enum { VALIDATORS = 150, PERIOD_S = VALIDATORS * 15 / 2 };
    struct station *hub = world_add(ROLE_NONE), *c = world_add(ROLE_COORDINATOR), *v = c + 1;
    (void)unused;
    for (int i = 0; i < VALIDATORS; i++) (void)world_add(ROLE_VALIDATOR);
    for (int i = 0; i <= VALIDATORS; i++) {
        if (i < SWARM_INBOUND) world_dial(&c[i], hub);
        for (int k = 1; k < 64; k *= 3) world_dial(&c[i], &c[(i + k) % (VALIDATORS + 1)]);
    }
    run(1000);
    assert_int_equal(swarm_count(hub->host->swarm), SWARM_INBOUND);
    world.net->step_ms = world.net->tick_ms = 1000;
    run(400000);
    watched = hub;
    all_bytes = watched_bytes = 0;
    run(PERIOD_S * 1000);
    uint64_t mean = 2 * all_bytes / world.cnt * 86400 / PERIOD_S, of_hub = watched_bytes * 86400 / PERIOD_S;
    print_message("sent and received in a day: %.1f MB on average, %.1f MB with 125 links\n", (double)mean / 1e6, (double)of_hub / 1e6);
    assert_true(mean < 20000000 && of_hub < 20000000);
    for (int i = 0; i < VALIDATORS; i++) assert_true(status_of(&v[i]).quorum_heard == VALIDATORS && status_of(&v[i]).coordinator_age_ms < 15000);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
    const struct CMUnitTest tests[] = {TEST(beacons_cross_hops_and_reach_new_links_at_once),
                                       TEST(a_peer_hears_everything_once_it_has_a_state),
                                       TEST(false_beacons_do_no_harm),
                                       TEST(a_false_age_is_corrected_everywhere),
                                       TEST(its_own_old_beacons_do_not_silence_a_signer),
                                       TEST(a_clock_that_is_set_back_does_not_silence_a_signer),
                                       TEST(the_only_link_to_the_coordinator_is_found),
                                       TEST(committee_members_take_turns),
                                       TEST(traffic_is_below_20_mb_a_day)};
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
