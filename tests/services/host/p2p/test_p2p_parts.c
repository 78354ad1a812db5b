/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=swarm_next --wrap=discovery_open
   --wrap=discovery_nearby --wrap=discovery_record --wrap=discovery_set_routes --wrap=discovery_satisfy --wrap=discovery_insist
   --wrap=beacons_new --wrap=beacons_status --wrap=routing_new --wrap=routing_is_obstructed --wrap=soft_open --wrap=reach_open
   --wrap=reach_status --wrap=reach_mapped --wrap=dht_open --wrap=dht_announce --wrap=dht_find_record --wrap=dht_find_service
   --wrap=dht_result --wrap=dht_release --wrap=heights_new --wrap=proof_files_open --wrap=dialer_set_finder --wrap=dial_add_address
   --wrap=dial_add_relay --wrap=lan_child_start --wrap=lan_child_read --wrap=lan_child_stop --wrap=listener_address
   --wrap=uv_timer_start */
/* What the parts of a p2p (services/host/p2p) tell the protocols about the state, the routes and the local network.  The protocols'
 * callbacks are caught when they open.  The p2p never turns, so it connects to nobody. */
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
#include "services/host/p2p/proof_files.h"
#include "services/host/p2p/reach.h"

#include <signal.h>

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

static __attribute__((format(printf, 1, 2))) void note(const char *format, ...)
{
    size_t len = strlen(given.notes);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(given.notes + len, sizeof given.notes - len, format, args);
    va_end(args);
}

#define assert_notes(text) (assert_string_equal(given.notes, text), given.notes[0] = 0)

static const char *text_of(const struct ip_port *address)
{
    static char text[IP_TEXT_CAP];
    return address ? ip_format(address, text) : "none";
}

#define CATCH(name, member, parameters, arguments) \
    INSTEAD(int, name, parameters)                 \
    {                                              \
        given.member = *o;                         \
        return __real_##name arguments;            \
    }

CATCH(discovery_open, discovery, (struct swarm *s, const struct discovery_options *o, struct discovery **d, ERROR), (s, o, d, why))
CATCH(beacons_new, beacons, (struct swarm *s, const struct beacon_log *o, struct beacons **b, ERROR), (s, o, b, why))
CATCH(routing_new, gates, (struct swarm *s, const struct beacons *b, const struct gate_options *o, struct routing **r, ERROR), (s, b, o, r, why))
CATCH(soft_open, soft, (struct swarm *s, struct gossip *g, const struct soft_options *o, struct soft **soft, ERROR), (s, g, o, soft, why))
CATCH(reach_open, reach, (struct swarm *s, const struct reach_options *o, struct reach **r, ERROR), (s, o, r, why))
CATCH(dht_open, dht, (struct swarm *s, const struct dht_options *o, struct dht **d, ERROR), (s, o, d, why))
CATCH(heights_new, heights, (struct swarm *s, const struct heights_options *o, struct heights **h, ERROR), (s, o, h, why))
CATCH(proof_files_open, proofs, (const struct proof_files_options *o, struct proof_store **store, ERROR), (o, store, why))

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

INSTEAD(void, discovery_nearby, (struct discovery *d, const uint8_t key[32], const struct ip_port *address))
{
    (void)d, (void)key;
    note("nearby %s;", text_of(address));
}

INSTEAD(const struct peer_record *, discovery_record, (const struct discovery *d))
{
    (void)d;
    return &mock.record;
}

INSTEAD(void, discovery_set_routes, (struct discovery *d, uint16_t outer_port, const struct peer_relay *relays, uint32_t relay_cnt))
{
    (void)d, (void)relays;
    note("port %u and %u relays;", outer_port, relay_cnt);
}

INSTEAD(void, discovery_satisfy, (struct discovery *d, enum peer_role role, uint32_t for_ms))
{
    (void)d;
    note("satisfy %s %u;", peer_role_name(role), for_ms);
}

INSTEAD(void, discovery_insist, (struct discovery *d, enum peer_role role, uint32_t for_ms))
{
    (void)d;
    note("insist %s %u;", peer_role_name(role), for_ms);
}

INSTEAD(void, beacons_status, (const struct beacons *b, struct beacon_status *out))
{
    (void)b;
    *out = mock.beacon;
}

INSTEAD(bool, routing_is_obstructed, (const struct routing *r))
{
    (void)r;
    return mock.obstructed;
}

INSTEAD(const struct reach_status *, reach_status, (const struct reach *r))
{
    (void)r;
    return &mock.reach;
}

INSTEAD(void, reach_mapped, (struct reach *r, const struct ip_port *address))
{
    (void)r;
    note("mapped %s;", text_of(address));
}

INSTEAD(bool, dht_announce, (struct dht *d, const char *name, const struct ip_port *at))
{
    (void)d, (void)at;
    note("offer %s;", name);
    return true;
}

INSTEAD(struct dht_lookup *, dht_find_service, (struct dht *d, const char *name))
{
    (void)d, (void)name;
    assert_true(mock.lookup_cnt < LOOKUPS_MAX);
    return &mock.lookups[mock.lookup_cnt++];
}

INSTEAD(struct dht_lookup *, dht_find_record, (struct dht *d, const uint8_t key[32]))
{
    (void)key;
    return __wrap_dht_find_service(d, "");
}

INSTEAD(const struct dht_result *, dht_result, (const struct dht_lookup *l))
{
    assert_false(l->released);
    return &l->result;
}

INSTEAD(void, dht_release, (struct dht_lookup *l))
{
    if (l) l->released = true;
}

INSTEAD(void, dialer_set_finder, (struct dialer *dialer, dial_finder *find, void *self))
{
    (void)dialer, (void)self;
    given.find = find;
}

INSTEAD(void, dial_add_address, (struct dial *d, const struct ip_port *address, uint32_t interface))
{
    (void)d, (void)interface;
    note("%s;", text_of(address));
}

INSTEAD(void, dial_add_relay, (struct dial *d, const uint8_t relay[32], const struct ip_port *address))
{
    (void)d, (void)relay;
    note("via %s;", text_of(address));
}

INSTEAD(int, lan_child_start, (struct lan_child *c, const char *const *arguments, ERROR))
{
    int rc = call_fails("child", why);
    note("start");
    mock.arguments[0] = 0;
    for (size_t i = 0, len = 0; arguments[i]; i++) {
        len += (size_t)snprintf(mock.arguments + len, sizeof mock.arguments - len, "%s ", arguments[i]);
        if (strncmp(arguments[i], "--m", 3) == 0) note(" %s", arguments[i]);
    }
    note(";");
    c->pid = !rc;
    return rc;
}

INSTEAD(bool, lan_child_read, (struct lan_child *c, uint32_t wait_ms, void (*take)(void *self, const struct lan_hint *hint), void *self))
{
    (void)c, (void)wait_ms;
    if (mock.hint) take(self, mock.hint);
    return !mock.child_has_ended;
}

INSTEAD(int, lan_child_stop, (struct lan_child *c))
{
    if (c->pid) note("stop;");
    c->pid = 0;
    mock.child_has_ended = false;
    return mock.child_status;
}

INSTEAD(struct ip_port, listener_address, (const struct listener *l))
{
    return mock.bound.port ? mock.bound : __real_listener_address(l);
}

INSTEAD(int, uv_timer_start, (uv_timer_t *timer, uv_timer_cb callback, uint64_t timeout, uint64_t repeat))
{
    if (p2p && (void *)timer == p2p->lan) given.lan_timer = timer, given.lan_tick = callback;
    return __real_uv_timer_start(timer, callback, timeout, repeat);
}

/* ---- the rig ---- */

static void close_p2p(void)
{
    mock.peer.id = 0;
    if (p2p) p2p->follower = NULL;
    p2p_close(p2p);
    p2p = NULL;
}

static void reopen(void)
{
    close_p2p();
    memset(&given, 0, sizeof given);
    assert_int_equal(p2p_open(&options, noted_lines(), &p2p, NULL), 0);
    p2p->follower = &follower;
    forget_lines();
}

static int set_up(void **unused)
{
    (void)unused;
    chain_open(&chain, NULL);
    dir = scratch_make();
    memset(&mock, 0, sizeof mock);
    ticks_ms = unix_ms = 1000000;
    options = (struct p2p_options){.dir = dir.text, .listen = "127.0.0.1:0", .name = "test", .genesis = {1}, .key = &chain.keys[OWN], .ways = BIT(WAY_TCP)};
    reopen();
    given.notes[0] = 0;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    close_p2p();
    chain_close(&chain);
    scratch_remove(&dir);
    dsdn_text_free(fresh_text());
    return 0;
}

static void pass(uint64_t ms)
{
    swarm_set_time(p2p->swarm, ticks_ms += ms, unix_ms += ms);
}

static struct ip_port ip(const char *text)
{
    struct ip_port address;
    assert_true(ip_parse(text, 9, &address));
    return address;
}

static const uint8_t *key(int person)
{
    return key_bytes(&chain, person);
}

static struct dsdn_state *with_room_in(uint32_t table)
{
    assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[table], 1, NULL), 0);
    return chain_state(&chain);
}

static struct dsdn_sys_row_head *head(void)
{
    return dsdn_sys_head_edit(chain_state(&chain), 0);
}

static void seat(uint8_t epoch, int person)
{
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_committee_member);
    const uint8_t place[10] = {[7] = epoch, [9] = (uint8_t)person};
    memcpy(dsdn_sys_committee_member_edit(s, dsdn_sys_committee_member_insert(s, place))->coordinator_id, key(person), 32);
    dsdn_state_settle(s);
}

static void join_quorum(uint8_t set, int person)
{
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_quorum_member);
    const uint8_t place[6] = {[3] = set, [5] = (uint8_t)person};
    memcpy(dsdn_sys_quorum_member_edit(s, dsdn_sys_quorum_member_insert(s, place))->member, key(person), 32);
    dsdn_state_settle(s);
}

static struct dsdn_row_node *add_node(int person, uint8_t role, uint8_t status)
{
    return dsdn_node_edit(chain_state(&chain), chain_node(&chain, key(person), role, 0, status));
}

/* ---- the state ---- */

static void the_options_reach_the_protocols(void **unused)
{
    (void)unused;
    const struct swarm_options first = *swarm_options(p2p->swarm);
    assert_string_equal(first.name, "test");
    assert_true(first.genesis[0] == 1 && given.discovery.bound.port == first.port &&
                given.soft.guests == p2p->guests);
    assert_true(!given.reach.port && !given.reach.refuses_reservations && !given.reach.tests_relays);
    options = (struct p2p_options){.listen = "127.0.0.1:0", .address = "node.invalid:77", .role = ROLE_STORAGE, .class_ = CLASS_DATACENTER,
                                   .outbound_max = 3, .inbound_max = 4, .connect_ms = 5, .serve_mbit = 6, .relay_mbit = CONFIG_RATE_OFF,
                                   .strangers_kib = 7, .ways = BIT(WAY_TCP) | BIT(WAY_RELAY)};
    reopen();
    const struct swarm_options *swarm = swarm_options(p2p->swarm);
    assert_true(swarm->role == ROLE_STORAGE && swarm->class_ == CLASS_DATACENTER && swarm->port == listener_address(p2p->listener).port);
    assert_true(given.discovery.outbound_max == 3 && swarm->inbound_max == 4 && swarm->connect_ms == 5 && swarm->serve_mbit == 6);
    assert_memory_not_equal(first.secret, swarm->secret, sizeof first.secret);
    assert_true(given.gates.strangers_kib == 7 && given.discovery.address == options.address &&
                !dsdn_zero32(swarm->key));
    assert_true(given.reach.port == 77 && given.reach.refuses_reservations && given.reach.tests_relays && !p2p->quic);
    options.address = "node.invalid";
    reopen();
    assert_int_equal(given.reach.port, 0);
    options.address = "192.0.2.1:78";
    reopen();
    assert_int_equal(given.reach.port, 78);
}

static void the_role_decides_how_much_history_is_kept(void **unused)
{
    static const struct {
        enum peer_role role;
        bool listens;
        uint32_t days;
        int64_t kept_days; /* 0: all; -1: none */
        const char *offers;
    } cases[] = {{ROLE_NONE, false, 0, -1, ""},
                 {ROLE_STORAGE, false, 0, 30, ""},
                 {ROLE_NONE, true, 0, 30, "offer network;"},
                 {ROLE_VALIDATOR, true, 0, 0, "offer network;offer history;"},
                 {ROLE_COORDINATOR, false, 0, 0, ""},
                 {ROLE_COORDINATOR, true, 400, 400, "offer network;"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.role = cases[i].role;
        options.listen = cases[i].listens ? "127.0.0.1:0" : NULL;
        options.history_days = cases[i].days;
        reopen();
        assert_int_equal(p2p->proofs ? (int64_t)given.proofs.keep_ms : -86400000, 86400000 * cases[i].kept_days);
        assert_notes(cases[i].offers);
    }
}

static uint32_t holders(void)
{
    return given.discovery.holders(p2p);
}

static void a_role_counts_only_if_another_key_holds_it(void **unused)
{
    (void)unused;
    assert_true(given.discovery.has_log(p2p) && holders() == BIT(ROLE_COORDINATOR));
    seat(1, OTHER);
    seat(0, OWN); /* the group's key is nobody's */
    (void)add_node(OWN, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    (void)add_node(OTHER, ROLE_STORAGE, DSDN_NODE_PENDING);
    (void)add_node(THIRD, ROLE_VALIDATOR, DSDN_NODE_ACTIVE);
    join_quorum(0, OWN);
    join_quorum(1, OTHER);
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_validator);
    struct dsdn_sys_row_validator *validator = dsdn_sys_validator_edit(s, dsdn_sys_validator_insert(s, key(THIRD)));
    assert_int_equal(holders(), 0);
    validator->status = DSDN_VALIDATOR_ACTIVE;
    assert_int_equal(holders(), BIT(ROLE_VALIDATOR));
    validator->status = DSDN_VALIDATOR_JAILED;
    head()->quorum_set = 1;
    head()->authority_epoch = 1;
    (void)add_node(ALICE, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    assert_int_equal(holders(), BIT(ROLE_STORAGE) | BIT(ROLE_VALIDATOR) | BIT(ROLE_COORDINATOR));
    p2p->follower = NULL;
    assert_true(!given.discovery.has_log(p2p) && !holders());
}

static void the_log_hints_at_active_nodes(void **unused)
{
    struct ip_port address;
    uint8_t found[32];
    (void)unused;
    assert_false(given.discovery.hint(p2p, 0, found, &address));
    for (int person = OWN; person <= OTHER; person++) {
        struct dsdn_row_node *node = add_node(person, ROLE_STORAGE, person == OWN ? DSDN_NODE_BANNED : DSDN_NODE_ACTIVE);
        memcpy(node->address, "192.0.2.1", node->address_len = 9);
    }
    assert_false(given.discovery.hint(p2p, 2, found, &address));
    assert_true(given.discovery.hint(p2p, 3, found, &address) && dsdn_equal32(found, key(OTHER)));
    assert_string_equal(text_of(&address), "192.0.2.1:45831");
    dsdn_node_edit(chain_state(&chain), 1)->address[0] = 'x';
    assert_false(given.discovery.hint(p2p, 3, found, &address));
}

static void beacons_come_from_both_committees_and_the_quorum(void **unused)
{
    static struct beacon_signer signers[BEACON_SIGNERS_MAX];
    struct beacon_head newest;
    (void)unused;
    chain_at(&chain, T0);
    assert_true(given.beacons.head(p2p, &newest) && newest.sequence == 1 && dsdn_equal32(newest.hash, head()->batch_hash));
    assert_memory_equal(newest.genesis, chain.log.genesis.hash, 32);
    seat(2, ALICE);
    seat(3, ALICE);
    seat(3, BOB);
    join_quorum(0, CAROL);
    join_quorum(1, ALICE);
    head()->authority_epoch = 2;
    head()->next_epoch = 3;
    head()->quorum_set = 1;
    assert_int_equal(given.beacons.signers(p2p, signers), 2);
    memcpy(head()->next_authority, key(DAVE), 32);
    assert_int_equal(given.beacons.signers(p2p, signers), 3);
    assert_true(dsdn_equal32(signers[1].key, key(BOB)) && signers[1].role == ROLE_COORDINATOR);
    assert_true(dsdn_equal32(signers[2].key, key(ALICE)) && signers[2].role == ROLE_VALIDATOR);
    head()->next_epoch = 4;
    assert_true(given.beacons.signers(p2p, signers) == 3 && dsdn_equal32(signers[1].key, key(DAVE)));

    assert_null(given.beacons.key(p2p, ROLE_VALIDATOR));
    p2p->options.role = ROLE_VALIDATOR;
    assert_true(given.beacons.key(p2p, ROLE_VALIDATOR) == p2p->options.key && !given.beacons.key(p2p, ROLE_COORDINATOR));
    p2p->follower = NULL;
    assert_true(!given.beacons.key(p2p, ROLE_VALIDATOR) && !given.beacons.head(p2p, &newest));
}

static void a_beacon_replaces_a_link_unless_relays_fail(void **unused)
{
    (void)unused;
    given.beacons.heard(p2p, 7);
    assert_notes("satisfy coordinator 7;");
    mock.obstructed = true;
    given.beacons.heard(p2p, 8);
    assert_notes("satisfy coordinator 8;insist coordinator 8;");
}

static void a_fresh_beacon_shows_that_the_log_is_complete(void **unused)
{
    (void)unused;
    head()->sequence = 5;
    mock.beacon = (struct beacon_status){.coordinator_age_ms = 30000, .sequence = 5};
    assert_true(given.heights.is_log_complete(p2p));
    mock.beacon.sequence = 6;
    assert_false(given.heights.is_log_complete(p2p));
    mock.beacon = (struct beacon_status){.coordinator_age_ms = 30001, .sequence = 5};
    assert_false(given.heights.is_log_complete(p2p));
}

static void a_transaction_expires_by_the_time_of_the_log(void **unused)
{
    const uint64_t ends[] = {0, T0, T0 - 1};
    struct gate_facts facts;
    (void)unused;
    chain_at(&chain, T0);
    chain_set(&chain, "batch_max", 70000);
    for (size_t i = 0; i < 3; i++) {
        assert_true(given.gates.facts(p2p, &(struct dsdn_bundle){.author = key(OTHER), .valid_until = ends[i]}, &facts));
        assert_true(facts.expired == (i == 2) && !facts.established && facts.size_max == 70000 - DSDN_BATCH_FIXED_LEN);
    }
    (void)add_node(OTHER, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    assert_true(given.gates.facts(p2p, &(struct dsdn_bundle){.author = key(OTHER)}, &facts) && facts.established);
}

static void a_promise_needs_the_sequencer_of_its_epoch(void **unused)
{
    static const struct {
        uint64_t epoch, time_ms;
        int publisher, signer;
        bool allowed;
    } cases[] = {{1, 0, ALICE, ALICE, true}, {1, 0, ALICE, CAROL, true},    {1, 0, ALICE, DAVE, false},
                 {1, 500, BOB, BOB, false},  {2, 500, ALICE, ALICE, false}, {2, 500, BOB, BOB, true},
                 {2, 499, BOB, BOB, false},  {2, 500, BOB, DAVE, true},     {2, 500, BOB, CAROL, false},
                 {3, 500, BOB, BOB, false},  {0, 0, ALICE, ALICE, false}};
    (void)unused;
    memcpy(head()->authority, key(ALICE), 32);
    memcpy(head()->next_authority, key(BOB), 32);
    head()->authority_epoch = 1;
    head()->next_epoch = 2;
    head()->next_from = 500;
    seat(1, CAROL);
    seat(2, DAVE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct promise promise = {.header = {.committee_epoch = cases[i].epoch, .time_ms = cases[i].time_ms}, .signer = key(cases[i].signer)};
        memcpy(promise.header.publisher, key(cases[i].publisher), 32);
        assert_int_equal(given.soft.may_sign(p2p, &promise), cases[i].allowed);
    }
    struct promise lie = {.header.sequence = 77, .signer = key(BOB)};
    given.soft.discredited(p2p, &lie);
    assert_has(said, "coordinator %s promised a false", hex_of(lie.signer));
    p2p->follower = NULL;
    assert_false(given.soft.may_sign(p2p, &lie));
}

static void lines_about_strangers_are_limited(void **unused)
{
    struct swarm_peer peer = {.address = ip("192.0.2.1")};
    (void)unused;
    for (int i = 0; i < 21; i++) {
        swarm_options(p2p->swarm)->banned(p2p, &peer, "it lied");
        given.heights.withholds(p2p, &peer);
    }
    assert_true(count_in(said, "at 192.0.2.1:9 for 24 hours: it lied") == 20 && count_in(said, "does not deliver") == 20);
    peer.standing.role = ROLE_STORAGE;
    swarm_options(p2p->swarm)->banned(p2p, &peer, "it is registered");
    assert_has(said, "it is registered");
}

/* ---- reachability ---- */

static void nodes_with_stake_or_a_way_back_get_relays(void **unused)
{
    static const struct {
        uint8_t status;
        bool staked, unreachable, registered;
    } cases[] = {{DSDN_NODE_ACTIVE, false, false, true},      {DSDN_NODE_PENDING, true, false, false},      {DSDN_NODE_BANNED, true, false, false},
                 {DSDN_NODE_QUARANTINED, true, false, true}, {DSDN_NODE_QUARANTINED, false, false, false}, {DSDN_NODE_QUARANTINED, false, true, true}};
    (void)unused;
    assert_false(given.reach.is_registered(p2p, key(OTHER)));
    struct dsdn_row_node *node = add_node(OTHER, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    node->cause = DSDN_CAUSE_DECISION;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        chain_set(&chain, "stake_min_reguler", !cases[i].staked);
        node->status = cases[i].status;
        node->reason = cases[i].unreachable ? DSDN_REASON_UNREACHABLE : 0;
        assert_int_equal(given.reach.is_registered(p2p, key(OTHER)), cases[i].registered);
    }
}

static void each_state_of_reach_has_its_routes_and_its_sentence(void **unused)
{
    static const struct {
        enum reach_state state;
        uint32_t relay_cnt;
        uint16_t dht_port;
        const char *routes, *line;
    } cases[] = {{REACH_DIRECT, 0, 7, "port 0 and 0 relays;", "direct at 192.0.2.1:7"},
                 {REACH_MAPPED, 0, 7, "port 7 and 0 relays;", "mapped at 192.0.2.1:7"},
                 {REACH_RELAYED, 1, 0, "port 0 and 1 relays;", "relayed through 192.0.2.2:9; peers cannot connect to 192.0.2.1:7"},
                 {REACH_PUNCHED, 2, 0, "port 0 and 2 relays;", "punched, and relayed through 192.0.2.2:9 and 192.0.2.3:9; peers"},
                 {REACH_UNREACHABLE, 0, 0, "port 0 and 0 relays;", "unreachable: 1 of 3 peers could connect to 192.0.2.1:7, and why"}};
    struct dsdn_text *t = fresh_text();
    (void)unused;
    given.reach.changed(p2p, &mock.reach);
    assert_true(!*said && !given.dht.reachable(p2p));
    given.notes[0] = 0;
    mock.reach = (struct reach_status){.address = ip("192.0.2.1:7"), .asked = 3, .reached = 1, .checked_ms = 4, .why = "why", .reservation_cnt = 5,
                                       .relays = {{.address = ip("192.0.2.2")}, {.address = ip("192.0.2.3")}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        mock.reach.state = cases[i].state;
        mock.reach.relay_cnt = cases[i].relay_cnt;
        given.reach.changed(p2p, &mock.reach);
        assert_notes(cases[i].routes);
        assert_has(said, "'level':'info','component':'reach','message':'%s", cases[i].line);
        assert_int_equal(given.dht.reachable(p2p), cases[i].dht_port);
    }
    (void)add_node(OWN, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    given.reach.changed(p2p, &mock.reach);
    assert_has(said, "'level':'warn'");
    p2p_write_reach(p2p, t);
    assert_has(t->bytes, "'address':'192.0.2.1:7','asked':3,'reached':1,'checked_ms':4,'relays':[],'reservations':5}");
    mock.record = (struct peer_record){.address_cnt = 1, .addresses = {ip("127.0.0.1:8")}};
    assert_int_equal(given.dht.reachable(p2p), 8);
    mock.record.addresses[0] = ip("10.0.0.1:8");
    assert_int_equal(given.dht.reachable(p2p), 0);
}

/* ---- lookups and routes ---- */

static void a_polled_lookup_lives_five_seconds_and_eight_fit(void **unused)
{
    static struct dht_result result;
    (void)unused;
    assert_true(p2p_look_up(p2p, NULL, "s3", &result));
    pass(4999);
    mock.lookups[0].result.answered = 3;
    assert_true(p2p_look_up(p2p, NULL, "s3", &result) && result.answered == 3 && mock.lookup_cnt == 1);
    pass(4999);
    for (int person = 1; person < 8; person++) assert_true(p2p_look_up(p2p, key(person), NULL, &result));
    assert_false(p2p_look_up(p2p, key(8), NULL, &result));
    pass(1);
    assert_true(p2p_look_up(p2p, key(8), NULL, &result) && mock.lookups[0].released);
    p2p_end_lookup(p2p, key(2), NULL);
    assert_true(mock.lookups[2].released && !mock.lookups[1].released);
    assert_true(p2p_look_up(p2p, key(3), NULL, &result) && mock.lookup_cnt == 9);
}

static bool find(const uint8_t wanted[32], bool search)
{
    return given.find(p2p, wanted, search, NULL);
}

static void link_with(const char *address, bool outbound)
{
    mock.peer = (struct swarm_peer){.id = 1, .address = ip(address), .outbound = outbound};
}

static void a_key_is_searched_once_in_five_seconds_and_32_at_a_time(void **unused)
{
    (void)unused;
    link_with("127.0.0.1", true);
    assert_false(find(key(OTHER), true));
    link_with("10.0.0.1", true);
    assert_false(find(key(OTHER), false));
    assert_true(find(key(OTHER), true) && find(key(OTHER), true) && mock.lookup_cnt == 1);
    mock.lookups[0].result.done = true;
    pass(4999);
    assert_true(!find(key(OTHER), true) && mock.lookups[0].released);
    pass(1);
    assert_true(find(key(OTHER), true) && mock.lookup_cnt == 2);
    for (uint8_t i = 1; i <= 32; i++) assert_int_equal(find((const uint8_t[32]){i}, true), i < 32);
    close_p2p();
    assert_true(mock.lookups[32].released);
}

static void the_newest_record_gives_the_routes(void **unused)
{
    struct peer_record record = {.counter = 5, .class_ = CLASS_NONE, .address_cnt = 3, .addresses = {ip("127.0.0.1"), ip("10.0.0.1"), ip("203.0.113.1")},
                                 .relay_cnt = 2, .relays = {{{1}, ip("10.0.0.2")}, {{2}, ip("203.0.113.2")}}};
    struct book_entry entry = {.address = ip("203.0.113.1"), .scope = IP_PUBLIC};
    uint8_t bytes[PEER_RECORD_MAX];
    (void)unused;
    memcpy(entry.key, key(OTHER), 32);
    struct book_entry *e = book_add(given.discovery.book, &entry, 1);
    assert_true(book_set_record(given.discovery.book, e, (struct dsdn_view){bytes, peer_record_sign(&record, &chain.keys[OTHER], bytes)}));
    (void)find(key(OTHER), false);
    assert_notes("via 203.0.113.2:9;203.0.113.1:9;");
    e->scope = IP_LOOPBACK;
    link_with("10.0.0.1", true);
    (void)find(key(OTHER), true);
    assert_notes("via 10.0.0.2:9;via 203.0.113.2:9;10.0.0.1:9;203.0.113.1:9;");

    struct dht_result *result = &mock.lookups[0].result;
    *result = (struct dht_result){.found = true, .record = {.counter = 5, .address_cnt = 1, .addresses = {ip("10.0.0.5")}}};
    (void)find(key(OTHER), false);
    assert_lacks(given.notes, "10.0.0.5");
    given.notes[0] = 0;
    result->record.counter = 6;
    (void)find(key(OTHER), false);
    assert_notes("10.0.0.5:9;");
    result->record = (struct peer_record){.counter = 4};
    (void)find(key(OTHER), false);
    assert_notes("10.0.0.5:9;");
}

/* ---- the local network ---- */

static void lan_tick(uint64_t ms)
{
    pass(ms);
    given.lan_tick(given.lan_timer);
}

static void open_lan(const char *bound, enum p2p_switch mdns, enum p2p_switch port_mapping)
{
    mock.bound = ip(bound);
    options.mdns = mdns;
    options.port_mapping = port_mapping;
    reopen();
    given.notes[0] = 0;
    lan_tick(0);
}

static void hint(struct lan_hint h)
{
    mock.hint = &h;
    lan_tick(0);
    mock.hint = NULL;
}

static void the_child_runs_only_for_what_is_needed(void **unused)
{
    static const char *const local[] = {"127.0.0.1:9", "localhost", NULL}, *const mixed[] = {"127.0.0.1:9", "10.0.0.1", NULL};
    static const struct {
        const char *bound;
        enum p2p_switch mdns, port_mapping;
        const char *const *peers;
        const char *notes;
    } cases[] = {{"10.0.0.9", P2P_AUTO, P2P_AUTO, NULL, "start --mdns;"},
                 {"10.0.0.9", P2P_AUTO, P2P_AUTO, local, ""},
                 {"10.0.0.9", P2P_AUTO, P2P_AUTO, mixed, "start --mdns;"},
                 {"10.0.0.9", P2P_OFF, P2P_AUTO, NULL, ""},
                 {"203.0.113.9", P2P_AUTO, P2P_AUTO, NULL, ""},
                 {"fd00::9", P2P_AUTO, P2P_AUTO, NULL, ""},
                 {"203.0.113.9", P2P_OFF, P2P_ON, NULL, "start --map-always;"},
                 {"203.0.113.9", P2P_ON, P2P_ON, local, "start --mdns --map-always;"}};
    (void)unused;
    assert_null(p2p->lan);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.static_peers = cases[i].peers;
        open_lan(cases[i].bound, cases[i].mdns, cases[i].port_mapping);
        assert_notes(cases[i].notes);
    }
    assert_has(mock.arguments, "dsdn-lan --listen 203.0.113.9:9 --genesis %s --key %s --network test ", hex_of(options.genesis), hex_of(key(OWN)));
    close_p2p();
    assert_notes("stop;");
    options.genesis[0] = 0;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    assert_notes("");
}

static void the_router_is_opened_only_after_a_link_to_the_internet(void **unused)
{
    (void)unused;
    open_lan("10.0.0.9", P2P_AUTO, P2P_AUTO);
    link_with("203.0.113.1", false);
    lan_tick(200);
    link_with("10.0.0.1", true);
    lan_tick(200);
    assert_notes("start --mdns;");
    link_with("203.0.113.1", true);
    p2p->options.address = "203.0.113.9";
    lan_tick(200);
    assert_notes("");
    p2p->options.address = NULL;
    mock.peer.id = 0;
    lan_tick(200);
    assert_notes("stop;start --mdns --map;");
    p2p->options.port_mapping = P2P_OFF;
    lan_tick(200);
    assert_notes("stop;start --mdns;");
}

static void only_hints_that_were_asked_for_are_taken(void **unused)
{
    const struct lan_hint peer = {LAN_PEER, ip("10.0.0.1"), .genesis = {1}}, mapped = {LAN_MAPPED, ip("203.0.113.1"), .by_upnp = true};
    (void)unused;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    hint(mapped);
    hint((struct lan_hint){LAN_PEER, ip("10.0.0.2"), .genesis = {2}});
    hint((struct lan_hint){LAN_PEER, ip("127.0.0.1"), .genesis = {1}});
    hint(peer);
    assert_notes("start --mdns;nearby 10.0.0.1:9;");
    open_lan("10.0.0.9", P2P_OFF, P2P_ON);
    hint(peer);
    hint(mapped);
    hint(mapped);
    assert_notes("start --map-always;mapped 203.0.113.1:9;");
    assert_int_equal(count_in(said, "the router maps 203.0.113.1:9 to the peer port (UPnP)"), 1);
    for (uint16_t port = 1; port <= 8; port++) hint((struct lan_hint){LAN_MAPPED, {{[10] = 0xff, 0xff, 203, 0, 113, 2}, port}, .by_upnp = false});
    assert_int_equal(count_in(given.notes, "mapped"), 7);
}

static void a_problem_is_logged_once_and_ends_the_mapping(void **unused)
{
    const struct lan_hint refused = {LAN_PROBLEM, .problem = LAN_REFUSED}, no_lan = {LAN_PROBLEM, .problem = LAN_NO_LAN};
    (void)unused;
    open_lan("10.0.0.9", P2P_AUTO, P2P_ON);
    for (int round = 1; round <= 2; round++) {
        given.notes[0] = 0;
        hint((struct lan_hint){LAN_MAPPED, ip("203.0.113.1"), .by_upnp = false});
        hint(no_lan);
        assert_notes("mapped 203.0.113.1:9;");
        hint(refused);
        hint(refused);
        assert_notes("mapped none;");
        assert_int_equal(count_in(said, "\"warn\",\"component\":\"peers\",\"message\":\"no port mapping: "), round);
        assert_int_equal(count_in(said, "\"info\",\"component\":\"peers\",\"message\":\"no mDNS: "), 1);
    }
    hint((struct lan_hint){LAN_PROBLEM, .problem = LAN_UNCONFINED});
    assert_has(said, "'warn','component':'peers','message':'no mDNS or port mapping: ");
}

static void assert_restarts_after(uint64_t pause_ms)
{
    given.notes[0] = 0;
    mock.child_has_ended = true;
    lan_tick(0);
    lan_tick(pause_ms - 1);
    assert_notes("stop;");
    lan_tick(1);
    assert_notes("start --mdns;");
}

static void a_child_that_ends_is_restarted_ever_more_slowly(void **unused)
{
    (void)unused;
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    mock.child_status = SIGKILL;
    for (uint64_t pause_ms = 1000; pause_ms < 300000; pause_ms *= 2) assert_restarts_after(pause_ms);
    assert_has(said, "dsdn-lan has ended with signal 9; mDNS and port mapping start again in 4 s");
    assert_restarts_after(300000);
    pass(599999);
    assert_restarts_after(300000);
    assert_int_equal(count_in(said, "\"warn\""), 10);
    pass(600000);
    assert_restarts_after(1000);

    fail_call(1, DSDN_E_IO);
    open_lan("10.0.0.9", P2P_ON, P2P_OFF);
    lan_tick(999);
    assert_notes("start --mdns;");
    fail_call(1, DSDN_E_NOT_FOUND);
    lan_tick(1);
    assert_false(uv_is_active((uv_handle_t *)given.lan_timer));
}

static void a_nonce_is_used_within_the_window_or_below_it(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t nonce;
        bool used;
    } cases[] = {{101, false}, {100, true}, {99, false}, {98, true}, {37, false}, {36, true}, {35, true}};
    struct dsdn_state *s = with_room_in(dsdn_sys_TABLE_nonce);
    struct dsdn_sys_row_nonce *row = dsdn_sys_nonce_edit(s, dsdn_sys_nonce_insert(s, key(OTHER)));
    struct gate_facts facts;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        row->highest = 100, row->window = cases[i].nonce > 50 ? 5 : 0;
        assert_true(given.gates.facts(
            p2p, &(struct dsdn_bundle){.author = key(OTHER), .nonce = cases[i].nonce}, &facts));
        assert_true(facts.nonce_used == cases[i].used && dsdn_equal32(facts.genesis, chain.log.genesis.hash));
    }
    p2p->follower = NULL;
    assert_false(given.gates.facts(p2p, NULL, &facts));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_options_reach_the_protocols),
        TEST(the_role_decides_how_much_history_is_kept),
        TEST(a_role_counts_only_if_another_key_holds_it),
        TEST(the_log_hints_at_active_nodes),
        TEST(beacons_come_from_both_committees_and_the_quorum),
        TEST(a_beacon_replaces_a_link_unless_relays_fail),
        TEST(a_fresh_beacon_shows_that_the_log_is_complete),
        TEST(a_transaction_expires_by_the_time_of_the_log),
        TEST(a_promise_needs_the_sequencer_of_its_epoch),
        TEST(lines_about_strangers_are_limited),
        TEST(nodes_with_stake_or_a_way_back_get_relays),
        TEST(each_state_of_reach_has_its_routes_and_its_sentence),
        TEST(a_polled_lookup_lives_five_seconds_and_eight_fit),
        TEST(a_key_is_searched_once_in_five_seconds_and_32_at_a_time),
        TEST(the_newest_record_gives_the_routes),
        TEST(the_child_runs_only_for_what_is_needed),
        TEST(the_router_is_opened_only_after_a_link_to_the_internet),
        TEST(only_hints_that_were_asked_for_are_taken),
        TEST(a_problem_is_logged_once_and_ends_the_mapping),
        TEST(a_child_that_ends_is_restarted_ever_more_slowly),
        TEST(a_nonce_is_used_within_the_window_or_below_it),
    };
    return dsdn_sign_self_test(NULL) ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
