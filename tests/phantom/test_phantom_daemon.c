/* link: --wrap=clock_ticks --wrap=loop_turn --wrap=phantom_home_keys --wrap=phantom_home_write_line
   --wrap=phantom_replica_open --wrap=phantom_replica_close --wrap=phantom_replica_tick
   --wrap=dsdn_store_position --wrap=phantom_seat_status --wrap=phantom_seat_peer
   --wrap=phantom_seat_receive --wrap=phantom_seat_submit --wrap=phantom_downloads_await
   --wrap=phantom_downloads_tick --wrap=phantom_duties_new --wrap=phantom_duties_tick
   --wrap=phantom_links_tick --wrap=phantom_peers_open --wrap=phantom_peers_listening
   --wrap=phantom_peers_turn --wrap=phantom_peers_want --wrap=phantom_peers_find --wrap=phantom_peers_send
   --wrap=phantom_clock_ns --wrap=dsdn_service_tell --wrap=phantom_routes_wake */
/* What the daemon starts, whom it dials and where it passes messages.  The states are those of a hub and two
 * shards; the replicas, peers and duties only record their calls. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "net/service.h"
#include "products/phantom/node/routes.h"
#include "tests/phantom/linked.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"

#define NOTE(...) ((void)snprintf(calls + strlen(calls), sizeof calls - strlen(calls), __VA_ARGS__))

static struct linked *net;
static struct path dir;
static struct phantom_node_options options;
static struct phantom_node *node;
static struct phantom_replica replicas[3];
static struct phantom_peers_options peers;
static struct phantom_duties_host duties;
static char calls[4096];
static struct script {
    uint32_t seat, turns;
    void (*started)(void);
    bool downloading, more_input;
    uint64_t progress, lead; /* batches of the hub between two duties, and by which the peers are ahead */
    /* What the node did. */
    uint64_t now_ms, applied;
    uint32_t opened, closed, wanted, first_wanted, waits, shard_ticks, duty_ticks, link_ticks, download_ticks;
} script;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return script.now_ms;
}

INSTEAD(void, loop_turn, (struct loop * loop, bool wait))
{
    script.now_ms += 5;
    script.waits += wait;
    loop->stopped = script.turns-- <= 1;
}

INSTEAD(int, phantom_home_keys, (const char *home, bool create, struct phantom_home_keys *keys, ERROR))
{
    (void)home, (void)why;
    keys->seat = chain_seat(script.seat);
    memset(keys->attest.secret, 1, 32);
    return create;
}

/* A devnet reads the URL as soon as the process id is that of its child. */
INSTEAD(int, phantom_home_write_line, (const char *home, const char *name, const char *line, ERROR))
{
    if (strcmp(name, "pid") == 0) assert_false(phantom_home_has(home, "url"));
    return __real_phantom_home_write_line(home, name, line, why);
}

/* ---- replicas; a seat is the address of its replica ---- */

static int shard_of(const struct phantom_seat *seat)
{
    return ((const struct phantom_replica *)seat)->shard;
}

INSTEAD(int, phantom_replica_open,
        (struct phantom_node * n, uint32_t shard, const struct dsdn_genesis *genesis,
         struct phantom_replica **r, ERROR))
{
    assert_true(!*r && dsdn_equal32(genesis->hash, net->shards[shard]->genesis.hash));
    node = n;
    *r = &replicas[shard];
    **r = (struct phantom_replica){
        .shard = (uint8_t)shard, .log.engine = net->shards[shard]->engine, .seat = (struct phantom_seat *)*r};
    script.opened |= 1u << shard;
    return call_fails("open", why);
}

INSTEAD(void, phantom_replica_close, (struct phantom_replica * r))
{
    if (r) script.closed |= 1u << r->shard;
}

INSTEAD(int, phantom_replica_tick, (struct phantom_replica * r, ERROR))
{
    script.shard_ticks += r != NULL;
    return call_fails("tick", why);
}

INSTEAD(int, dsdn_store_position,
        (struct dsdn_store * store, uint64_t sequence, struct dsdn_position *position, ERROR))
{
    (void)store, (void)why;
    memset(position->hash, 9, 32);
    return sequence == 9 ? DSDN_OK : DSDN_E_NOT_FOUND;
}

INSTEAD(void, phantom_seat_status, (const struct phantom_seat *seat, struct phantom_seat_status *status))
{
    assert_int_equal(shard_of(seat), PHANTOM_HUB);
    script.applied += script.progress;
    *status = (struct phantom_seat_status){.applied = script.applied,
                                           .peers_certified = script.applied + script.lead};
}

INSTEAD(void, phantom_seat_peer, (struct phantom_seat * seat, uint32_t peer, bool up))
{
    NOTE("shard %d: %u %s; ", shard_of(seat), peer, up ? "up" : "down");
}

INSTEAD(int, phantom_seat_receive,
        (struct phantom_seat * seat, uint32_t peer, const uint8_t *message, size_t len, uint64_t now_ms,
         ERROR))
{
    assert_int_equal(now_ms, script.now_ms);
    NOTE("shard %d: %.*s from %u; ", shard_of(seat), (int)len, (const char *)message, peer);
    return call_fails("receive", why);
}

INSTEAD(int, phantom_seat_submit,
        (struct phantom_seat * seat, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
         ERROR))
{
    NOTE("shard %d: %.*s as %d.%d; ", shard_of(seat), (int)len, (const char *)payload, type, version);
    return call_fails("submit", why);
}

INSTEAD(bool, phantom_downloads_await, (struct phantom_downloads * d, uint32_t shard))
{
    return d && shard && script.downloading;
}

INSTEAD(int, phantom_downloads_tick, (struct phantom_downloads * d, ERROR))
{
    script.download_ticks += d != NULL;
    return call_fails("download", why);
}

/* ---- duties ---- */

INSTEAD(int, phantom_duties_new,
        (const struct phantom_duties_host *host, const struct phantom_duties_options *o,
         struct phantom_duties **d, ERROR))
{
    duties = *host;
    assert_true(o->key && o->attest_secret[31] == 1);
    return __real_phantom_duties_new(host, o, d, why);
}

INSTEAD(void, phantom_duties_tick, (struct phantom_duties * d, uint64_t now_ms))
{
    script.duty_ticks += d && now_ms == script.now_ms;
}

INSTEAD(void, phantom_links_tick, (struct phantom_links * l, uint64_t now_ms))
{
    if (node)
        script.link_ticks++;
    else
        __real_phantom_links_tick(l, now_ms);
}

/* ---- peers ---- */

INSTEAD(int, phantom_peers_open, (const struct phantom_peers_options *o, struct phantom_peers **p, ERROR))
{
    peers = *o;
    *p = NULL;
    NOTE("listen %s; ", o->listen);
    return call_fails("listen", why);
}

INSTEAD(struct ip_port, phantom_peers_listening, (const struct phantom_peers *p))
{
    struct ip_port at;
    (void)p;
    assert_true(ip_parse(*peers.listen == '*' ? "::" : "127.0.0.1", 77, &at));
    return at;
}

INSTEAD(bool, phantom_peers_turn, (struct phantom_peers * p))
{
    return (void)p, script.more_input;
}

static uint32_t seat_of(const uint8_t key[32])
{
    uint32_t n = 0;
    while (!dsdn_equal32(net->nodes[n].key.public_key, key)) n++;
    return n;
}

INSTEAD(void, phantom_peers_want, (struct phantom_peers * p, const char *address, const uint8_t *key))
{
    (void)p;
    if (!key) {
        NOTE("join %s; ", address);
        return;
    }
    assert_string_equal(address, "seat.example:45841");
    if (!script.wanted) script.first_wanted = seat_of(key);
    script.wanted |= 1u << seat_of(key);
}

INSTEAD(int, phantom_peers_find, (const struct phantom_peers *p, const uint8_t key[32]))
{
    return (void)p, seat_of(key) == 1 ? 0 : -1;
}

INSTEAD(void, phantom_peers_send,
        (struct phantom_peers * p, uint32_t peer, uint8_t shard, struct dsdn_view message))
{
    (void)p;
    NOTE("channel %d: %.*s to %u; ", shard, (int)message.len, (const char *)message.bytes, peer);
}

/* ---- tests ---- */

/* Seats 2n + 1 and 2n + 2 serve in shard n.  Seat 6 was in the committees that have ended. */
static int begin(void **state)
{
    (void)state;
    node = NULL;
    net = linked_new(3, 2, 1);
    struct dsdn_state *hub = dsdn_engine_state_for_restore(net->shards[PHANTOM_HUB]->engine);
    for (uint32_t row = 0; row < hub->tables[phantom_TABLE_shard_member].row_end; row++) {
        struct phantom_row_shard_member *m = phantom_shard_member_edit(hub, row);
        bool ended = phantom_committee(hub, m->shard[0], dsdn_load64_be(m->epoch))->ended;
        memcpy(m->seat, net->nodes[ended ? 6 : 2 * m->shard[0] + m->position[0] + 1].key.public_key, 32);
    }
    dir = scratch_make();
    options = (struct phantom_node_options){
        .dir = dir.text, .http = "127.0.0.1:0", .listen = "127.0.0.1:0", .lines = logged_lines()};
    unsetenv("NOTIFY_SOCKET");
    return phantom_home_save_genesis(dir.text, &net->shards[PHANTOM_HUB]->genesis, NULL);
}

static int end(void **state)
{
    (void)state;
    linked_free(net);
    scratch_remove(&dir);
    return 0;
}

static const char *line_of(const char *name)
{
    static char line[64];
    return phantom_home_read_line(dir.text, name, line, sizeof line) ? line : "none";
}

static void announce(const char *url)
{
    char expected[64];
    snprintf(expected, sizeof expected, "http://127.0.0.1:%u", dsdn_server_port(node->server));
    assert_string_equal(url, expected);
    assert_string_equal(line_of("url"), expected);
    assert_int_equal(atoi(line_of("pid")), getpid());
    if (script.started) script.started();
}

static int run(struct script s)
{
    script = s;
    *calls = 0;
    int rc = phantom_node_run(&options, announce, &chain_error);
    assert_int_equal(script.closed, script.opened);
    return rc;
}

static void ask_for_shard_2(void)
{
    uint8_t hash[32];
    assert_false(duties.batch_hash(node, 2, 9, hash) || duties.batch_hash(node, 65, 9, hash));
}

static void a_light_node_follows_and_dials_only_the_shards_that_it_needs(void **state)
{
    static const struct {
        bool light;
        struct script script;
        uint32_t opened, wanted, first_wanted;
    } cases[] = {
        {false, {.seat = 5, .downloading = true}, 7, 0x5e, 6},
        {true, {.seat = 0}, 1, 0x06, 1},
        {true, {.seat = 3}, 3, 0x16, 4},
        {true, {.seat = 6}, 5, 0x26, 5},
        {true, {.seat = 3, .downloading = true}, 1, 0x16, 4},
        {true, {.seat = 1, .started = ask_for_shard_2}, 5, 0x64, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.light = cases[i].light;
        assert_int_equal(run(cases[i].script), DSDN_OK);
        assert_int_equal(script.opened, cases[i].opened);
        assert_int_equal(script.wanted, cases[i].wanted);
        assert_int_equal(script.first_wanted, cases[i].first_wanted);
    }
    assert_int_equal(mkdir(sub(&dir, "shards/1").text, 0777), 0);
    assert_true(!run((struct script){0}) && script.opened == 3);
    spew_private(sub(&dir, "shards/1/durable").text, "");
    assert_true(!run((struct script){.downloading = true}) && script.opened == 3);
}

static void use_callbacks(void)
{
    const struct dsdn_view text = {(const uint8_t *)"ab", 2};
    uint8_t hash[32] = {0}, random[32] = {0};
    *calls = 0;
    peers.changed(node, 4, false);
    assert_true(peers.received(node, 4, 1, text) && peers.received(node, 4, 2, text) &&
                peers.received(node, 4, 64, text));
    assert_false(peers.received(node, 4, 255, text));
    fail_named("receive", DSDN_E_MALFORMED);
    assert_false(peers.received(node, 5, 0, text));
    assert_string_equal(calls, "shard 0: 4 down; shard 1: 4 down; shard 1: ab from 4; shard 0: ab from 5; ");

    *calls = 0;
    for (uint32_t n = 0; n < 3; n++) duties.submit(node, n + 1, 7, text.bytes, 2);
    for (uint32_t n = 0; n < 3; n++) duties.send(node, net->nodes[n].key.public_key, text.bytes, 2);
    assert_string_equal(calls, "shard 1: ab as 7.1; channel 255: ab to 0; ");
    assert_int_equal(script.wanted, 6);
    *calls = 0;
    peers.changed(node, 2, true);
    assert_string_equal(calls, "shard 0: 2 up; shard 1: 2 up; ");
    assert_memory_equal(peers.network, net->shards[PHANTOM_HUB]->genesis.hash, 32);
    assert_true(!duties.batch_hash(node, 1, 10, hash) && duties.batch_hash(node, 1, 9, hash) &&
                hash[31] == 9);
    assert_true(duties.state(node, 1) == net->shards[1]->s && !duties.state(node, 2) &&
                !duties.state(node, 64));
    duties.random(node, random);
    assert_int_not_equal(dsdn_load64(random + 24), 0);

    struct dsdn_state *hub = dsdn_engine_state_for_restore(net->shards[PHANTOM_HUB]->engine);
    const uint8_t *unbonded = net->nodes[0].key.public_key, place[10] = {[8] = (uint8_t)phantom_epoch(hub)};
    assert_true(peers.is_seat(node, net->nodes[5].key.public_key) && !peers.is_seat(node, unbonded));
    memcpy(phantom_shard_member_edit(hub, phantom_shard_member_find(hub, place))->seat, unbonded, 32);
    assert_true(peers.is_seat(node, unbonded));
}

static void messages_and_events_reach_the_shard_that_they_name(void **state)
{
    (void)state;
    options.light = true;
    assert_int_equal(run((struct script){.seat = 3, .started = use_callbacks, .now_ms = 7}), DSDN_OK);
}

static void duties_pause_only_while_the_hub_is_behind_and_advancing(void **state)
{
    static const uint32_t cases[][3] = {{2, 17, 0}, {1, 17, 7}, {2, 16, 7}};
    (void)state;
    options.join = "a,b";
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(
            run((struct script){
                .turns = 51, .progress = cases[i][0], .lead = cases[i][1], .more_input = i == 0}),
            DSDN_OK);
        assert_true(script.duty_ticks == cases[i][2] && script.link_ticks == cases[i][2]);
        assert_true(script.shard_ticks == 3 * 26 && script.download_ticks == 26 &&
                    script.waits == (i ? 50 : 0));
        assert_string_equal(strchr(calls, ';'), "; join a; join b; join a; join b; ");
    }
    /* Three openings, the listener, three ticks and the download. */
    for (unsigned n = 1; n <= 8; n++) {
        fail_call(n, DSDN_E_IO);
        assert_int_equal(run((struct script){.turns = 5}), DSDN_E_IO);
    }
}

static void the_files_name_the_addresses_of_the_running_node(void **state)
{
    static const char *const cases[][4] = {{"127.0.0.1:0", NULL, "listen 127.0.0.1:0; ", "127.0.0.1:77"},
                                           {"*:0", NULL, "listen *:77; ", ""},
                                           {"*:5", "node.example", "listen *:5; ", "node.example"}};
    (void)state;
    spew_private(sub(&dir, "url").text, "earlier");
    fail_named("open", DSDN_E_IO);
    assert_int_equal(run((struct script){0}), DSDN_E_IO);
    assert_string_equal(line_of("url"), "earlier");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.listen = cases[i][0];
        options.address = cases[i][1];
        assert_int_equal(run((struct script){0}), DSDN_OK);
        assert_string_equal(calls, cases[i][2]);
        assert_string_equal(line_of("address"), cases[i][3]);
        assert_false(phantom_home_has(dir.text, "url") || phantom_home_has(dir.text, "pid"));
    }
    unlink(sub(&dir, "genesis.json").text);
    assert_true(run((struct script){0}) == DSDN_E_NOT_FOUND &&
                strstr(chain_error.message, "dsdn-dag-node init"));
}

static uint64_t stage_ns[PHANTOM_STAGE_CNT];
static unsigned ready;

INSTEAD(uint64_t, phantom_clock_ns, (void))
{
    return 1000000 + script.duty_ticks + 100 * script.shard_ticks + 10000 * script.download_ticks;
}

INSTEAD(void, phantom_routes_wake, (struct phantom_node * n))
{
    memcpy(stage_ns, n->stage_ns, sizeof stage_ns);
}

INSTEAD(void, dsdn_service_tell, (const char *message, ...))
{
    ready += strcmp(message, "READY=1") == 0 && phantom_home_has(dir.text, "url");
}

static void a_node_reports_that_it_is_ready_and_times_each_stage(void **state)
{
    (void)state;
    static const uint64_t expected[PHANTOM_STAGE_CNT] = {
        [PHANTOM_STAGE_DUTIES] = 1, [PHANTOM_STAGE_SHARDS] = 600, [PHANTOM_STAGE_DOWNLOADS] = 20000};
    ready = 0;
    spew_private(sub(&dir, "peer").text, "damaged");
    assert_int_equal(run((struct script){.turns = 3}), DSDN_OK);
    assert_string_equal(calls, "listen 127.0.0.1:0; ");
    assert_memory_equal(stage_ns, expected, sizeof expected);
    assert_int_equal(ready, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_light_node_follows_and_dials_only_the_shards_that_it_needs),
        TEST(messages_and_events_reach_the_shard_that_they_name),
        TEST(duties_pause_only_while_the_hub_is_behind_and_advancing),
        TEST(the_files_name_the_addresses_of_the_running_node),
        TEST(a_node_reports_that_it_is_ready_and_times_each_stage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
