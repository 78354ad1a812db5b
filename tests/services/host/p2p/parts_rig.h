/* parts_rig.h: a p2p whose parts (services/host/p2p) are under test.  The protocols' callbacks are caught
 * when they open.  The p2p never turns, so it connects to nobody.  The test's `link:` comment wraps each
 * function that has a mock here. */
#ifndef DSDN_TESTS_SERVICES_HOST_P2P_PARTS_RIG_H
#define DSDN_TESTS_SERVICES_HOST_P2P_PARTS_RIG_H

#include "tests/support/chain_util.h"
#include "tests/support/host_says.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights.h"
#include "adapters/p2p/routing.h"
#include "adapters/p2p/soft.h"
#include "adapters/p2p/transport.h"
#include "roles/authority/repair.h"
#include "services/host/follower.h"
#include "services/host/p2p/config.h"
#include "services/host/p2p/dht.h"
#include "services/host/p2p/lan_child.h"
#include "adapters/days/proof_files.h"
#include "services/host/p2p/reach.h"

#define BIT(n) (1u << (n))

enum { OWN = 8, OTHER, THIRD, LOOKUPS_MAX = 64 };

struct dht_lookup {
    struct dht_result result;
    bool released;
};

static struct chain chain;
static struct follower follower;
static struct path dir;
static struct p2p_options options;
static struct p2p *p2p;

/* What the parts gave to the protocols. */
static struct {
    struct discovery_options discovery;
    struct beacon_log beacons;
    struct gate_options gates;
    struct soft_options soft;
    struct reach_options reach;
    struct dht_options dht;
    struct heights_options heights;
    struct proof_files_options proofs;
    dial_finder *find;
    uv_timer_t *lan_timer;
    uv_timer_cb lan_tick;
    char notes[1024]; /* of other calls */
} given;

/* What the protocols and the child process say. */
static struct {
    struct swarm_peer peer; /* id 0: there is none */
    struct peer_record record;
    struct beacon_status beacon;
    struct reach_status reach;
    struct ip_port reached;
    struct ip_port bound;
    bool obstructed;
    struct dht_lookup lookups[LOOKUPS_MAX];
    uint32_t lookup_cnt;
    const struct lan_hint *hint;
    bool child_has_ended;
    int child_status;
    char arguments[400];
} mock;

/* ---- mocks ---- */

static inline __attribute__((format(printf, 1, 2))) void note(const char *format, ...)
{
    size_t len = strlen(given.notes);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(given.notes + len, sizeof given.notes - len, format, args);
    va_end(args);
}

#define assert_notes(text) (assert_string_equal(given.notes, text), given.notes[0] = 0)

static inline const char *text_of(const struct ip_port *address)
{
    static char text[IP_TEXT_CAP];
    return address ? ip_format(address, text) : "none";
}

#define CATCH(name, member, parameters, arguments)                                                           \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        given.member = *o;                                                                                   \
        return __real_##name arguments;                                                                      \
    }

CATCH(discovery_open, discovery,
      (struct swarm * s, const struct discovery_options *o, struct discovery **d, ERROR), (s, o, d, why))
CATCH(beacons_new, beacons, (struct swarm * s, const struct beacon_log *o, struct beacons **b, ERROR),
      (s, o, b, why))
CATCH(routing_new, gates,
      (struct swarm * s, const struct beacons *b, const struct gate_options *o, struct routing **r, ERROR),
      (s, b, o, r, why))
CATCH(soft_open, soft,
      (struct swarm * s, struct gossip *g, const struct soft_options *o, struct soft **soft, ERROR),
      (s, g, o, soft, why))
CATCH(reach_open, reach, (struct swarm * s, const struct reach_options *o, struct reach **r, ERROR),
      (s, o, r, why))
CATCH(dht_open, dht, (struct swarm * s, const struct dht_options *o, struct dht **d, ERROR), (s, o, d, why))
CATCH(heights_new, heights, (struct swarm * s, const struct heights_options *o, struct heights **h, ERROR),
      (s, o, h, why))
CATCH(proof_files_open, proofs, (const struct proof_files_options *o, struct proof_store **store, ERROR),
      (o, store, why))

INSTEAD(const struct dsdn_state *, follower_state, (const struct follower *f))
{
    (void)f;
    return chain_state(&chain);
}

INSTEAD(struct swarm_peer *, swarm_next, (const struct swarm *s, const struct swarm_peer *after))
{
    (void)s;
    return mock.peer.id && !after ? &mock.peer : NULL;
}

INSTEAD(const struct peer_record *, discovery_record, (const struct discovery *d))
{
    (void)d;
    return &mock.record;
}

INSTEAD(void, discovery_set_routes,
        (struct discovery * d, uint16_t outer_port, const struct peer_relay *relays, uint32_t relay_cnt))
{
    (void)d, (void)relays;
    note("port %u and %u relays;", outer_port, relay_cnt);
}

INSTEAD(void, discovery_set_reached, (struct discovery * d, const struct ip_port *address))
{
    (void)d;
    mock.reached = *address;
}

INSTEAD(const struct reach_status *, reach_status, (const struct reach *r))
{
    (void)r;
    return &mock.reach;
}

INSTEAD(bool, dht_announce, (struct dht * d, const char *name, const struct ip_port *at))
{
    (void)d, (void)at;
    note("offer %s;", name);
    return true;
}

INSTEAD(void, dialer_set_finder, (struct dialer * dialer, dial_finder *find, void *self))
{
    (void)dialer, (void)self;
    given.find = find;
}

/* ---- the rig ---- */

static inline void close_p2p(void)
{
    mock.peer.id = 0;
    if (p2p) p2p->follower = NULL;
    p2p_close(p2p);
    p2p = NULL;
}

static inline void reopen(void)
{
    close_p2p();
    memset(&given, 0, sizeof given);
    assert_int_equal(p2p_open(&options, noted_lines(), &p2p, NULL), 0);
    p2p->follower = &follower;
    forget_lines();
}

static inline int set_up(void **unused)
{
    (void)unused;
    chain_open(&chain, NULL);
    dir = scratch_make();
    memset(&mock, 0, sizeof mock);
    ticks_ms = unix_ms = 1000000;
    options = (struct p2p_options){.dir = dir.text,
                                   .listen = "127.0.0.1:0",
                                   .name = "test",
                                   .genesis = {1},
                                   .key = &chain.keys[OWN],
                                   .ways = BIT(WAY_TCP)};
    reopen();
    given.notes[0] = 0;
    return 0;
}

static inline int tear_down(void **unused)
{
    (void)unused;
    close_p2p();
    chain_close(&chain);
    scratch_remove(&dir);
    dsdn_text_free(fresh_text());
    return 0;
}

static inline void pass(uint64_t ms)
{
    swarm_set_time(p2p->swarm, ticks_ms += ms, unix_ms += ms);
}

static inline struct ip_port ip(const char *text)
{
    struct ip_port address;
    assert_true(ip_parse(text, 9, &address));
    return address;
}

static inline const uint8_t *key(int person)
{
    return key_bytes(&chain, person);
}

static inline struct dsdn_row_node *add_node(int person, uint8_t role, uint8_t status)
{
    return dsdn_node_edit(chain_state(&chain), chain_node(&chain, key(person), role, 0, status));
}

static inline void link_with(const char *address, bool outbound)
{
    mock.peer = (struct swarm_peer){.id = 1, .address = ip(address), .outbound = outbound};
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
