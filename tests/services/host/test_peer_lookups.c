/* link: --wrap=clock_ticks --wrap=clock_time --wrap=p2p_open --wrap=p2p_turn --wrap=p2p_look_up
   --wrap=dsdn_find_file --wrap=channel_dial --wrap=channel_receive --wrap=soft_at --wrap=discovery_book
   --wrap=book_find --wrap=swarm_find --wrap=swarm_next --wrap=swarm_now --wrap=pipes_remote
   --wrap=dht_find_record --wrap=dht_result --wrap=p2p_close --wrap=p2p_end_lookup --wrap=channel_send
   --wrap=soft_listen --wrap=dialer_set_finder --wrap=dial_add_address --wrap=dial_add_relay
   --wrap=dht_release */
/* `dsdn peers find` and `holders`, the feed's rarer messages, and the routes to a key.  Nothing here connects
 * to the addresses. */
#include "tests/support/placement_world.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/soft.h"
#include "net/channel/channel.h"
#include "services/host/control/client.h"
#include "services/host/control/dht_requests.h"
#include "services/host/control/feed.h"
#include "services/host/p2p/dht.h"
#include "services/host/p2p/pipes.h"
#include "services/host/p2p/routes.h"
#include "sinks/transfer/find.h"
#include "tests/services/stubs.h"

static const uint8_t wanted[32] = {7};
static struct p2p p2p;
static struct {
    struct dht_result result;
    struct swarm_peer peer;
    struct connection_remote remote;
    struct soft_listener listener;
    const char *const *replies;
    dial_finder *find;
    enum dsdn_found file;
} t;

STUB(int, p2p_open, (const struct p2p_options *o, const struct dsdn_lines *lines, struct p2p **p, ERROR),
     p2p.options = *o, DSDN_OK)
STUB(bool, p2p_turn, (struct p2p * p, uint32_t ms), called("turn"), t.result.done = true)
STEP_VOID(p2p_close, struct p2p *p)
STUB(bool, p2p_look_up, (struct p2p * p, const uint8_t *key, const char *service, struct dht_result *out),
     *out = t.result, true)
STEP_VOID(p2p_end_lookup, struct p2p *p, const uint8_t *key, const char *service)
STUB(enum dsdn_found, dsdn_find_file,
     (const struct dsdn_state *s, const uint8_t name[32], const uint8_t *owner, uint32_t *object),
     *object = 0, t.file)
STUB(int, channel_dial, (enum channel_kind kind, const char *url, struct channel **c, ERROR), DSDN_OK)
STUB_VOID(channel_send, (struct channel * c, const void *bytes, size_t len), called("%zu", len))
STUB(bool, channel_receive, (struct channel * c, uint32_t ms, struct dsdn_text *out),
     dsdn_text_format(out, "%s", *t.replies++), true)
STUB(const struct soft_batch *, soft_at, (const struct soft *s, uint32_t i), NULL)
STUB_VOID(soft_listen, (struct soft * s, const struct soft_listener *listener), t.listener = *listener)
STUB_VOID(dialer_set_finder, (struct dialer * d, dial_finder *find, void *self), t.find = find)
STUB_VOID(dial_add_address, (struct dial * d, const struct ip_port *a, uint32_t interface),
          called("port %d", a->port))
STUB_VOID(dial_add_relay, (struct dial * d, const uint8_t key[32], const struct ip_port *a),
          called("relay %d", *key))
STUB(const struct book *, discovery_book, (const struct discovery *d), NULL)
STUB(struct book_entry *, book_find, (const struct book *b, const uint8_t key[32]), NULL)
STUB(struct swarm_peer *, swarm_find, (const struct swarm *s, const uint8_t key[32]),
     *key == *t.peer.key ? &t.peer : NULL)
STUB(struct swarm_peer *, swarm_next, (const struct swarm *s, const struct swarm_peer *after),
     after ? NULL : &t.peer)
STUB(uint64_t, swarm_now, (const struct swarm *s), ticks_ms)
STUB(const struct connection_remote *, pipes_remote,
     (const struct pipes *pipes, const struct swarm_peer *peer), &t.remote)
STUB(struct dht_lookup *, dht_find_record, (struct dht * d, const uint8_t key[32]), (void *)&t)
STUB(const struct dht_result *, dht_result, (const struct dht_lookup *l), &t.result)
STUB_VOID(dht_release, (struct dht_lookup * l), (void)l)

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    return !ip_parse("10.0.0.1", 1, &t.peer.address) || routes_part.open(&p2p, NULL);
}

static int tear_down(void **unused)
{
    routes_part.close(&p2p);
    dsdn_text_free(fresh_text());
    return 0;
}

static void without_a_daemon_a_lookup_joins_as_a_stranger(void **unused)
{
    static const struct dsdn_sign_key key;
    const struct p2p_options own = {.listen = "*:1", .address = "a", .key = &key, .role = ROLE_STORAGE},
                             *used = &p2p.options;
    struct request r = {.name = "services", .arguments = {"gateway"}, .cnt = 1};
    struct dsdn_text *text = fresh_text();
    t.result = (struct dht_result){
        .answered = 2, .provider_cnt = 2, .providers = {{.registered = true}, {.registered = false}}};
    assert_int_equal(dht_requests_join(own, &r, text, NULL), 0);
    assert_calls("turn p2p_end_lookup p2p_close");
    assert_true(count_in(text->bytes, "\"registered\":true") == 1 &&
                count_in(text->bytes, "\"registered\":false") == 1);
    assert_true(!used->listen && !used->address && !used->key && used->role == ROLE_NONE &&
                used->history_days == P2P_HISTORY_NONE);
}

static void a_request_is_repeated_until_it_is_done(void **unused)
{
    static const char *const replies[] = {"{\"done\":false}", "{\"done\":true}",
                                          "{\"done\":false,\"code\":\"IO\"}"};
    static char request[CHANNEL_REQUEST_MAX / 2 + 2];
    struct path dir = scratch_make();
    struct dsdn_text *reply = fresh_text();
    t.replies = replies;
    assert_int_equal(control_await(dir.text, "find", reply, NULL), 0);
    assert_string_equal(reply->bytes, replies[1]);
    assert_int_equal(control_await(dir.text, memset(request, 'a', sizeof request - 2), fresh_text(), NULL),
                     0);
    assert_int_equal(control_await(dir.text, memset(request, 'a', sizeof request - 1), fresh_text(), NULL),
                     DSDN_E_USAGE);
    assert_ptr_equal(t.replies, replies + 3);
    scratch_remove(&dir);
}

static void holders_are_the_nodes_with_live_replicas(void **unused)
{
    static struct dsdn_state s;
    struct request r = {.cnt = 1};
    struct dsdn_text *text = fresh_text();
    world_begin(&s, 1);
    for (uint8_t i = 0; i < 2; i++) world_chunk(&s, wanted, (uint8_t[32]){i}, 3);
    for (uint8_t i = 0; i < 3; i++) {
        const struct spot spot = spot_of(i, i);
        world_replica(&s, 0, world_node(&s, &spot), i == 1 ? DSDN_REPLICA_ASSIGNED : DSDN_REPLICA_LIVE);
        world_replica(&s, 1, i, i ? DSDN_REPLICA_SUSPECT : DSDN_REPLICA_LIVE);
    }
    memset(r.arguments[0], 'g', 64);
    assert_int_equal(dht_requests_holders(&s, &r, text, NULL), DSDN_E_USAGE);
    memset(r.arguments[0], '1', 64);
    for (; t.file < DSDN_FOUND_FILE; t.file++)
        assert_int_equal(dht_requests_holders(&s, &r, text, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(dht_requests_holders(NULL, &r, text, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(dht_requests_holders(&s, &r, text, NULL), 0);
    assert_has(text->bytes, "'chunks':2,'holders':[{");
    assert_has(text->bytes, "'zone':'zone-0','chunks':2},{'node_id':'%s'", hex_of(dsdn_node_at(&s, 2)->id));
    assert_has(text->bytes, "'zone':'zone-2','chunks':1}]");
    dsdn_state_free(&s);
}

static void the_feed_has_withdrawals_and_changed_signs(void **unused)
{
    struct feed *feed = feed_new(1);
    struct dsdn_text *text = fresh_text();
    feed_follow_soft(NULL, NULL);
    feed_add_partition(NULL, NULL);
    assert_null(t.listener.withdrawn);
    feed_follow_soft(feed, NULL);
    t.listener.withdrawn(feed, &(struct soft_batch){.sequence = 3, .hash = {7}}, SOFT_RIVAL);
    feed_add_event(feed, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_APPLIED, .provisional = true});
    for (const char *signs = "\1\1\2\1"; *signs; signs++)
        feed_add_partition(feed, &(struct partition){.signs = (uint8_t)*signs});
    feed_write_page(feed, 1, text);
    assert_has(text->bytes, "'sequence':3,'hash':'%s','reason':'rival'", hex_of(wanted));
    assert_has(text->bytes, "'provisional':true");
    assert_int_equal(count_in(text->bytes, "signs"), 3);
    feed_free(feed);
}

static void a_direct_link_is_a_route_to_the_port_that_the_peer_listens_on(void **unused)
{
    *t.peer.key = *wanted, t.peer.hello.port = 2;
    for (int i = 0; i < 3; i++) {
        t.peer.outbound = i, t.remote.way = i == 2 ? WAY_RELAY : WAY_TCP;
        assert_false(t.find(&p2p, wanted, false, NULL));
    }
    assert_calls("port 2 port 1");
}

static void the_records_of_the_newest_256_searches_are_kept(void **unused)
{
    t.result = (struct dht_result){
        .done = true, .found = true, .record = {.relay_cnt = 1, .relays = {{{3}, t.peer.address}}}};
    assert_true(t.find(&p2p, wanted, true, NULL));
    for (int i = 0; i < 256; i++) {
        ticks_ms++;
        assert_true(t.find(&p2p, (uint8_t[32]){1, (uint8_t)i}, true, NULL));
        routes_add_relays(&p2p, wanted, NULL);
        assert_calls(i < 255 ? "relay 3" : "");
    }
    routes_part.close(&p2p);
    routes_add_relays(&p2p, wanted, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(without_a_daemon_a_lookup_joins_as_a_stranger),
        TEST(a_request_is_repeated_until_it_is_done),
        TEST(holders_are_the_nodes_with_live_replicas),
        TEST(the_feed_has_withdrawals_and_changed_signs),
        TEST(a_direct_link_is_a_route_to_the_port_that_the_peer_listens_on),
        TEST(the_records_of_the_newest_256_searches_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
