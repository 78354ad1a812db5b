/* link: --wrap=follower_state --wrap=relay_new --wrap=reach_open --wrap=reach_call --wrap=relay_answer
   --wrap=guests_new --wrap=guests_tick --wrap=heights_status --wrap=heights_new --wrap=proof_files_open
   --wrap=dsdn_primary_open --wrap=heights_open_node_da --wrap=listener_handle_circuits
   --wrap=listener_handle_guests --wrap=discovery_look_further --wrap=relay_free
   --wrap=relay_answers_close --wrap=reach_close --wrap=guests_free --wrap=clock_ticks --wrap=clock_time */
/* How the relay, the guests and the store of heights are connected.  The protocols are mocks. */
#include "tests/support/chain_util.h"

#include "services/host/follower.h"
#include "services/host/p2p/config.h"
#include "services/host/p2p/guests.h"
#include "services/host/p2p/heights.h"
#include "services/host/p2p/reach.h"
#include "tests/services/stubs.h"
#include "adapters/p2p/guests.h"
#include "adapters/p2p/heights.h"
#include "adapters/days/proof_files.h"
#include "adapters/p2p/discovery.h"

static struct chain chain;
static struct follower follower;
static struct p2p p2p;
static struct {
    struct relay_options relay;
    struct reach_options reach;
    struct heights_options heights;
} t;

STUB(const struct dsdn_state *, follower_state, (const struct follower *f), chain_state(&chain))
STUB(struct relay *, relay_new, (const struct relay_options *options), t.relay = *options, (void *)&t)
STUB(int, reach_open, (struct swarm * s, const struct reach_options *options, struct reach **reach, ERROR),
     t.reach = *options, DSDN_OK)
STUB(bool, reach_call,
     (struct reach * r, const uint8_t key[32], const uint8_t token[REACH_TOKEN_LEN],
      const struct ip_port *caller),
     called("call %d %d %d", *key, *token, caller->port), caller->port)
STUB_VOID(relay_answer,
          (struct relay_answers * a, const uint8_t relay[32], const struct ip_port *address,
           const uint8_t token[32], const struct ip_port *caller),
          called("answer %d %d %d %d", *relay, address->port, *token, caller->port))
STUB(int, guests_new,
     (struct swarm * peers, const struct swarm_transport *transport, const struct beacons *beacons,
      struct routing *routing, struct guests **guests, ERROR),
     *guests = (void *)&t, call_fails("guests", why))
STUB_VOID(guests_tick, (struct guests * g, const struct guest_height *height),
          called("height %d batches %d hash %d", (int)height->height, (int)height->batches, height->hash[31]))
STUB_VOID(heights_status, (const struct heights *h, struct heights_status *out), out->newest.height = 7)
STUB(int, heights_new,
     (struct swarm * s, const struct heights_options *options, struct heights **heights, ERROR),
     t.heights = *options, DSDN_OK)
STUB(int, proof_files_open, (const struct proof_files_options *options, struct proof_store **store, ERROR),
     assert_non_null(options->lines), called("%s %d MiB", options->dir, (int)(options->reserve >> 20)),
     call_fails("files", why))
STUB(int, dsdn_primary_open, (const struct dsdn_primary_options *options, struct dsdn_da **da, ERROR),
     *da = NULL, called(options->proofs ? "with proofs" : "plain"), call_fails("primary", why))
STEP(heights_open_node_da, struct heights *h, const struct dsdn_primary_options *options,
     struct dsdn_da *node, struct dsdn_da **da)
STEP_VOID(listener_handle_circuits, struct listener *l,
          void (*take)(void *self, int fd, const struct ip_port *from), void *self)
STEP_VOID(listener_handle_guests, struct listener *l, void (*take)(void *self, struct connection *c),
          void *self)
STEP_VOID(discovery_look_further, struct discovery *d)
STEP_VOID(relay_free, struct relay *r)
STEP_VOID(relay_answers_close, struct relay_answers *a)
STEP_VOID(reach_close, struct reach *r)
STEP_VOID(guests_free, struct guests *g)

static int set_up(void **unused)
{
    reset_stubs();
    chain_open(&chain, NULL);
    p2p = (struct p2p){.listener = (void *)&t, .discovery = (void *)&t, .lines = noted_lines()};
    return 0;
}

static int tear_down(void **unused)
{
    chain_close(&chain);
    return 0;
}

static void the_relay_has_its_rate_and_passes_calls_on(void **unused)
{
    const uint8_t node[32] = {1}, token[32] = {2};
    const struct ip_port caller = {.port = 3}, nobody = {.port = 0};
    p2p.options.relay_mbit = 9;
    assert_int_equal(reach_part.open(&p2p, NULL), 0);
    assert_true(t.relay.mbit == 9 && t.relay.is_known == p2p_is_known && t.reach.tests_relays);
    assert_true(t.relay.call(t.relay.self, node, token, &caller) &&
                !t.relay.call(t.relay.self, node, token, &nobody));
    assert_false(t.reach.is_registered(t.reach.self, node));
    t.reach.called(t.reach.self, &(struct peer_relay){.key = {4}, .address.port = 5}, token, &caller);
    t.reach.lacks_relay(t.reach.self);
    reach_part.close(&p2p);
    assert_calls("listener_handle_circuits call 1 2 3 call 1 2 0 answer 4 5 2 3 discovery_look_further "
                 "reach_close relay_answers_close relay_free");
    p2p.options.relay_mbit = CONFIG_RATE_OFF;
    assert_false(reach_part.open(&p2p, NULL) || t.relay.mbit);
    reach_part.close(&p2p);
}

static void guests_get_the_head_of_the_log(void **unused)
{
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    head->sequence = 8, head->batch_hash[31] = 9;
    fail_call(1, DSDN_E_IO);
    assert_true(guests_part.open(&p2p, NULL) == DSDN_E_IO && !guests_part.open(&p2p, NULL));
    p2p_tick_guests(&p2p);
    p2p.follower = &follower;
    p2p_tick_guests(&p2p);
    guests_part.close(&p2p);
    p2p_tick_guests(&p2p);
    assert_calls("listener_handle_guests height 0 batches 0 hash 0 height 7 batches 8 hash 9 guests_free");
}

static void proofs_leave_room_on_the_disk_and_come_only_from_celestia(void **unused)
{
    struct dsdn_primary_options node = {.url = "url", .chain_id = "celestia"};
    struct dsdn_da *da;
    p2p.options = (struct p2p_options){.dir = "data", .history_days = 1}, p2p.beacons = (void *)&t;
    assert_true(!heights_part.open(&p2p, NULL) && t.heights.spare &&
                !t.heights.is_log_complete(t.heights.self));
    t.heights.look_further(t.heights.self);
    assert_calls("data/proofs 64 MiB discovery_look_further");
    fail_call(1, DSDN_E_IO);
    assert_true(p2p_open_primary(&p2p, &node, &da, NULL) == DSDN_E_IO &&
                !p2p_open_primary(&p2p, &node, &da, NULL));
    node.chain_id = "avail-1";
    assert_int_equal(p2p_open_primary(&p2p, &node, &da, NULL), 0);
    assert_calls("with proofs with proofs heights_open_node_da plain");
    heights_part.close(&p2p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_relay_has_its_rate_and_passes_calls_on),
        TEST(guests_get_the_head_of_the_log),
        TEST(proofs_leave_room_on_the_disk_and_come_only_from_celestia),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
