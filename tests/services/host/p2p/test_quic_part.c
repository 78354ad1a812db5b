/* link: --wrap=clock_ticks --wrap=clock_time --wrap=quic_is_built --wrap=quic_counters
   --wrap=punch_desk_new --wrap=punching_call --wrap=swarm_add --wrap=listener_add_quic
   --wrap=listener_handle --wrap=punch_desk_free --wrap=punch_desk_answer --wrap=swarm_remove
   --wrap=reach_punched */
/* When a daemon listens for QUIC, and how hole punching is connected.  Nothing here opens a socket. */
#include "tests/services/stubs.h"

#include "adapters/p2p/punching.h"
#include "net/link/punch.h"
#include "net/link/quic.h"
#include "services/host/p2p/quic.h"

static struct p2p p2p;
static struct punching *punching;
static struct punch_desk_options desk;
static uint64_t punched;
static bool built;

STUB(bool, quic_is_built, (void), built)
STUB(struct quic_counters, quic_counters, (struct identity * identity),
     (struct quic_counters){.punched = punched})
STEP(listener_add_quic, struct listener *l)
STUB_VOID(listener_handle,
          (struct listener * l, enum connection_protocol protocol, void (*take)(void *, struct connection *),
           void *self),
          called(take ? "handle" : "release"))
STUB(struct punch_desk *, punch_desk_new, (const struct punch_desk_options *o), desk = *o, (void *)&desk)
STUB_VOID(punch_desk_free, (struct punch_desk * d), assert_ptr_equal(d, &desk))
STUB_VOID(punch_desk_answer,
          (struct punch_desk * d, const struct ip_port *relay, const uint8_t token[PUNCH_TOKEN_LEN],
           const struct ip_port *caller),
          called("answer %d %d", relay->port, caller->port))
STUB(bool, punching_call,
     (struct punching * p, const uint8_t key[32], const uint8_t token[PUNCHING_TOKEN_LEN],
      const struct ip_port *caller),
     p == punching && *key == 3 && *token == 4)
STUB(int, swarm_add, (struct swarm * s, const struct swarm_protocol *protocol, void *self, ERROR),
     punching = self, DSDN_OK)
STEP_VOID(swarm_remove, struct swarm *s, const struct swarm_protocol *protocol)
STEP_VOID(reach_punched, struct reach *r)

static int set_up(void **unused)
{
    reset_stubs();
    built = true;
    p2p = (struct p2p){.listener = (void *)&desk, .reach = (void *)&desk, .lines = noted_lines()};
    return 0;
}

static int tear_down(void **unused)
{
    quic_part.close(&p2p);
    return 0;
}

static void quic_is_optional(void **unused)
{
    static const char *const expected[] = {"", "", "listener_add_quic", "listener_add_quic",
                                           "listener_add_quic handle release swarm_remove"};
    for (size_t i = 0; i < COUNT(expected); i++) {
        built = i != 0, p2p.options.ways = 1u << (i == 1 ? WAY_TCP : WAY_QUIC),
        p2p.reach = i == 2 ? NULL : (void *)&desk;
        fail_call(i == 3, DSDN_E_IO);
        assert_int_equal(quic_part.open(&p2p, NULL), 0);
        quic_part.close(&p2p);
        assert_calls(expected[i]);
        assert_int_equal(count_in(said, "continuing without it"), i >= 3);
    }
}

static void calls_and_successes_are_passed_on(void **unused)
{
    static const struct ip_port relay = {.port = 1}, caller = {.port = 2};
    static const uint8_t key[32] = {3}, token[PUNCH_TOKEN_LEN] = {4};
    assert_true(!quic_part.open(&p2p, NULL) && desk.call(desk.self, key, token, &caller));
    punching->called(punching->self, &relay, token, &caller);
    for (int i = 0; i < 3; i++, punched = 1) punching->tick(punching->self);
    assert_calls("listener_add_quic handle answer 1 2 reach_punched");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(quic_is_optional),
        TEST(calls_and_successes_are_passed_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
