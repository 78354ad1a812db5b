/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=follower_away --wrap=swarm_next
   --wrap=swarm_find --wrap=swarm_ended --wrap=swarm_counters --wrap=discovery_book
   --wrap=discovery_record --wrap=discovery_counters --wrap=discovery_required --wrap=discovery_retry
   --wrap=gossip_counters --wrap=soft_counters --wrap=soft_at --wrap=dht_counters --wrap=reach_status
   --wrap=p2p_relay_counters --wrap=heights_status --wrap=heights_claimed_by --wrap=beacons_status
   --wrap=partition_step --wrap=p2p_look_up --wrap=p2p_end_lookup --wrap=discovery_score
   --wrap=pipes_remote --wrap=soft_count --wrap=guests_count --wrap=discovery_reset
   --wrap=swarm_clear_bans */
/* What a daemon reports about its peers: replies to `dsdn peers`, tickets, metrics and readiness.  The p2p
 * never turns, so it connects to none of these addresses. */
#include "services/host/p2p/networks.h"
#include "services/host/p2p/pipes.h"
#include "tests/support/chain_util.h"
#include "tests/services/stubs.h"

#include "adapters/p2p/discovery.h"
#include "adapters/p2p/heights.h"
#include "adapters/p2p/soft.h"
#include "services/host/control/feed.h"
#include "services/host/control/peer_requests.h"
#include "services/host/control/reply.h"
#include "services/host/p2p/dht.h"
#include "services/host/p2p/peers_file.h"
#include "services/host/p2p/reach.h"
#include "adapters/p2p/guests.h"

#define KEY(first) hex_of((const uint8_t[32]){first})

static struct chain chain;
static struct host host;
static struct path dir;

static struct {
    struct swarm_peer peers[8];
    const struct swarm_peer *relayed;
    struct swarm_end ends[2];
    uint32_t peer_cnt, retries, steps, lookups_ended;
    struct book book;
    struct peer_record record;
    struct swarm_counters swarm;
    struct discovery_counters discovery;
    struct gossip_counters gossip;
    struct soft_counters soft;
    struct soft_batch batch;
    struct dht_counters dht;
    struct reach_status reach;
    struct relay_counters relay;
    struct heights_status heights;
    struct partition_view view;
    struct dht_result result;
    bool away, wants_retry, lookups_full;
} mock;

INSTEAD(const struct connection_remote *, pipes_remote,
        (const struct pipes *pipes, const struct swarm_peer *peer))
{
    static const struct connection_remote relay = {.way = WAY_RELAY};
    return peer && peer == mock.relayed ? &relay : __real_pipes_remote(pipes, peer);
}

#define RETURNS(type, name, owner, value)                                                                    \
    INSTEAD(type, name, (const struct owner *self))                                                          \
    {                                                                                                        \
        (void)self;                                                                                          \
        return value;                                                                                        \
    }

RETURNS(const struct dsdn_state *, follower_state, follower, chain_state(&chain))
RETURNS(bool, follower_away, follower, mock.away)
RETURNS(const struct swarm_counters *, swarm_counters, swarm, &mock.swarm)
RETURNS(const struct book *, discovery_book, discovery, &mock.book)
RETURNS(const struct peer_record *, discovery_record, discovery, &mock.record)
RETURNS(const struct discovery_counters *, discovery_counters, discovery, &mock.discovery)
RETURNS(uint32_t, discovery_required, discovery, 1u << ROLE_COORDINATOR)
RETURNS(const struct gossip_counters *, gossip_counters, gossip, &mock.gossip)
RETURNS(const struct soft_counters *, soft_counters, soft, &mock.soft)
RETURNS(struct dht_counters, dht_counters, dht, mock.dht)
RETURNS(const struct reach_status *, reach_status, reach, &mock.reach)
RETURNS(const struct relay_counters *, p2p_relay_counters, p2p, &mock.relay)
RETURNS(uint64_t, heights_claimed_by, swarm_peer, self->outbound ? 50 : 0)

INSTEAD(struct swarm_peer *, swarm_next, (const struct swarm *s, const struct swarm_peer *after))
{
    size_t next = after ? (size_t)(after - mock.peers) + 1 : 0;
    (void)s;
    return next < mock.peer_cnt ? &mock.peers[next] : NULL;
}

INSTEAD(struct swarm_peer *, swarm_find, (const struct swarm *s, const uint8_t key[32]))
{
    (void)s;
    for (uint32_t i = 0; i < mock.peer_cnt; i++)
        if (dsdn_equal32(mock.peers[i].key, key)) return &mock.peers[i];
    return NULL;
}

INSTEAD(const struct swarm_end *, swarm_ended, (const struct swarm *s, uint32_t index))
{
    (void)s;
    return index < 2 ? &mock.ends[index] : NULL;
}

INSTEAD(const struct soft_batch *, soft_at, (const struct soft *s, uint32_t index))
{
    (void)s;
    return !index && mock.batch.sequence ? &mock.batch : NULL;
}

INSTEAD(void, heights_status, (const struct heights *h, struct heights_status *out))
{
    (void)h;
    *out = mock.heights;
}

INSTEAD(void, beacons_status, (const struct beacons *b, struct beacon_status *out))
{
    (void)b;
    *out = (struct beacon_status){.quorum_size = 3};
}

INSTEAD(int64_t, discovery_score, (const struct discovery *d, const struct book_entry *e))
{
    (void)d;
    return -(int64_t)e->key[0];
}

INSTEAD(void, discovery_retry, (struct discovery *d))
{
    (void)d;
    mock.retries++;
}

INSTEAD(bool, partition_step, (struct partition *p, const struct partition_view *v, uint64_t now_ms))
{
    (void)p, (void)now_ms;
    mock.view = *v;
    mock.steps++;
    return mock.wants_retry;
}

INSTEAD(bool, p2p_look_up, (struct p2p *p, const uint8_t *key, const char *service, struct dht_result *out))
{
    (void)p;
    assert_true(key ? key[0] == 7 : dht_is_service_name(service));
    *out = mock.result;
    return !mock.lookups_full;
}

INSTEAD(void, p2p_end_lookup, (struct p2p *p, const uint8_t *key, const char *service))
{
    (void)p, (void)key, (void)service;
    mock.lookups_ended++;
}

static int set_up(void **unused)
{
    static const struct service service = {.name = "node"};
    (void)unused;
    chain_open(&chain, NULL);
    dir = scratch_make();
    memset(&mock, 0, sizeof mock);
    memset(&host, 0, sizeof host);
    ticks_ms = unix_ms = 1000000;
    const struct p2p_options options = {.dir = dir.text,
                                        .listen = "127.0.0.1:0",
                                        .name = "test",
                                        .genesis = {1},
                                        .role = ROLE_STORAGE,
                                        .ways = 1u << WAY_TCP};
    assert_int_equal(p2p_open(&options, noted_lines(), &host.p2p, NULL), 0);
    host.p2p->follower = &host.follower;
    host.service = &service;
    host.lines = *noted_lines();
    host.feed = feed_new(0);
    host.has_state = true;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    mock.peer_cnt = 0;
    host.p2p->follower = NULL;
    p2p_close(host.p2p);
    feed_free(host.feed);
    book_clear(&mock.book);
    chain_close(&chain);
    scratch_remove(&dir);
    dsdn_text_free(fresh_text());
    return 0;
}

static struct ip_port ip(const char *text)
{
    struct ip_port address;
    assert_true(ip_parse(text, 9, &address));
    return address;
}

static struct swarm_peer *add_link(uint8_t key, const char *address, bool outbound, enum peer_role role)
{
    mock.peers[mock.peer_cnt] = (struct swarm_peer){.key = {key},
                                                    .address = ip(address),
                                                    .outbound = outbound,
                                                    .standing.role = role,
                                                    .role = role,
                                                    .class_ = CLASS_NONE};
    return &mock.peers[mock.peer_cnt++];
}

static void add_entry(uint8_t key, const char *address, uint8_t class_)
{
    const struct book_entry e = {.key = {key},
                                 .address = ip(address),
                                 .role = ROLE_STORAGE,
                                 .class_ = class_,
                                 .source = SOURCE_LOG,
                                 .scope = IP_PRIVATE,
                                 .successes = 5,
                                 .failures = 2,
                                 .seen_s = 950,
                                 .connected_s = 900};
    assert_non_null(book_add(&mock.book, &e, 1000));
}

static const char *ask(const char *request)
{
    struct dsdn_text *t = fresh_text();
    reply_from_host(&host, (struct dsdn_view){(const uint8_t *)request, strlen(request)}, t);
    return t->bytes;
}

static const char *ask_files(const char *request)
{
    struct dsdn_text *t = fresh_text();
    reply_from_files(dir.text, (struct dsdn_view){(const uint8_t *)request, strlen(request)}, t);
    return t->bytes;
}

/* ---- requests ---- */

static void wrong_requests_are_refused(void **unused)
{
    static const char *const cases[][2] = {{"lists", "there is no request"},
                                           {"list miner", "the role must be"},
                                           {"list any none", "the class must be"},
                                           {"why a b", "usage: why"},
                                           {"why xyz", "neither the start"},
                                           {"stats x", "usage: stats"},
                                           {"reset x", "usage: reset"},
                                           {"add", "usage: add"},
                                           {"add a b", "usage: add"},
                                           {"add-seed", "usage: add-seed"},
                                           {"find", "usage: find"},
                                           {"find 07", "a key is 64"},
                                           {"holders 07", "a file is 64"},
                                           {"services S3", "the name of a service"},
                                           {"feed x", "usage: feed"},
                                           {"feed 1 2", "usage: feed"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *reply = ask(cases[i][0]);
        assert_has(reply, "{'code':'USAGE','message':");
        assert_has(reply, "%s", cases[i][1]);
        assert_lacks(reply, "running");
    }
}

static void the_list_merges_links_and_the_book(void **unused)
{
    static const struct {
        const char *request;
        int cnt;
    } cases[] = {{"list", 4},
                 {"list validator", 1},
                 {"list storage-compute", 2},
                 {"list bootstrap", 0},
                 {"list any regular", 1},
                 {"list any reguler", 1},
                 {"list any datacenter", 1},
                 {"list none datacenter", 0},
                 {"why A", 2},
                 {"why a2", 1},
                 {"why", 0}};
    (void)unused;
    add_entry(0xa1, "10.0.0.1:11", CLASS_REGULAR);
    add_entry(0xa2, "[fd00::2]:12", CLASS_DATACENTER);
    add_entry(3, "10.0.0.3:13", CLASS_REGULAR);
    add_link(4, "10.0.0.4:14", false, ROLE_NONE);
    struct swarm_peer *peer = add_link(3, "10.0.0.5:15", false, ROLE_VALIDATOR);
    peer->since_ms = ticks_ms - 6, peer->rtt_ms = 7, peer->received = 8, peer->sent = 9;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(count_in(ask(cases[i].request), "\"ip\""), cases[i].cnt);
    assert_has(ask("list"),
               "{'ip':'fd00::2','port':12,'role':'storage-compute','class':'datacenter','node_id':'%s','"
               "connected':false,",
               KEY(0xa2));
    assert_has(
        ask("list"),
        "'score':-3,'source':'log','successes':5,'failures':2,'last_connected_ms':900000,'outbound':false,"
        "'connected_for_ms':6,'rtt_ms':7,'received_bytes':8,'sent_bytes':9}");
    assert_has(ask("list validator"), "{'running':true,'peers':[{'ip':'10.0.0.3','port':13,");
    peer->outbound = true;
    assert_has(ask("list validator"), "'ip':'10.0.0.5','port':15,");
}

static void attempts_are_found_by_key_or_address(void **unused)
{
    (void)unused;
    mock.ends[0] = (struct swarm_end){.key = {1},
                                      .address = ip("10.0.0.1"),
                                      .was_up = true,
                                      .reason = BYE_BANNED,
                                      .text = "why",
                                      .time_ms = 5};
    mock.ends[1] =
        (struct swarm_end){.address = ip("10.0.0.2"), .outbound = true, .reason = BYE_TIMEOUT, .time_ms = 6};
    assert_int_equal(count_in(ask("why"), "reason"), 2);
    assert_has(ask("why 0"),
               "[{'time_ms':5,'node_id':'%s','address':'10.0.0.1:9','outbound':false,"
               "'was_connected':true,'by_peer':false,'reason':'banned','text':'why'}]",
               KEY(1));
    assert_has(ask("why 10.0.0.2:77"),
               "[{'time_ms':6,'node_id':'','address':'10.0.0.2:9','outbound':true,"
               "'was_connected':false,'by_peer':false,'reason':'timeout','text':''}]");
    assert_has(ask("why 02"), "'attempts':[]");
}

static void a_stopped_daemon_is_answered_from_its_files(void **unused)
{
    const struct path file = sub(&dir, "book");
    struct book book;
    (void)unused;
    assert_has(ask_files("list"), "'code':'NOT_FOUND'");
    spew_private(sub(&dir, "dsdn.toml").text, "[bootstrap]\nrole = \"validator\"\npeers_file = \"book\"\n");
    assert_has(ask_files("list"), "{'running':false,'peers':[]}");
    assert_has(ask_files("invite"), "a ticket needs a running daemon");
    assert_has(ask_files("roles"),
               "'role':'validator','class':'none','needs':{'storage-compute':'OPTIONAL',"
               "'validator':'REQUIRED','coordinator':'REQUIRED','bootstrap':'PEX_ONLY'}}");
    assert_has(ask_files("add 127.0.0.1:1"), "'added':'127.0.0.1:1'");
    assert_has(ask_files("add-seed localhost"), "'added':'localhost'");
    assert_has(ask_files("sources"),
               "[{'name':'localhost','seed':true},{'name':'127.0.0.1:1','seed':false}]");

    add_entry(1, "10.0.0.1", CLASS_REGULAR);
    mock.book.counter = 77;
    assert_int_equal(peers_file_save(file.text, &mock.book, NULL), 0);
    assert_has(ask_files("list"), "'score':%d,", 2 * 5 - 3 * 2 + 5 + 10);
    assert_has(ask_files("stats"), "'known':{'total':1,");
    assert_has(ask_files("dump"), "%s", KEY(1));
    assert_has(ask_files("reset"), "'removed':1}");
    assert_int_equal(peers_file_load(file.text, &book, NULL), 0);
    assert_true(!book.cnt && book.counter == 77);
    book_clear(&book);

    spew_private(file.text, "damaged");
    assert_has(ask_files("list"), "{'code':");
    assert_has(ask_files("reset"), "'removed':0}");
    assert_int_equal(access(file.text, F_OK), -1);
}

static void a_lookup_is_polled_until_it_is_done(void **unused)
{
    char find[80];
    (void)unused;
    (void)snprintf(find, sizeof find, "find %s", KEY(7));
    assert_has(ask(find), "'done':false}");
    assert_int_equal(mock.lookups_ended, 0);
    mock.result.done = true;
    assert_has(ask(find), "'IO','message':'no server of the DHT answered");
    mock.result.answered = 2;
    assert_has(ask(find), "'NOT_FOUND'");
    assert_has(ask("services"), "'done':true,'answered':8,'providers':[]}");
    assert_int_equal(mock.lookups_ended, 2 + 4);

    mock.result = (struct dht_result){.done = true, .found = true, .provider_cnt = 1};
    mock.result.record = (struct peer_record){.key = {7},
                                              .counter = 3,
                                              .role = ROLE_STORAGE,
                                              .address_cnt = 2,
                                              .addresses = {ip("10.0.0.1"), ip("10.0.0.2")},
                                              .relay_cnt = 1,
                                              .relays = {{{8}, ip("10.0.0.3")}}};
    mock.result.providers[0] =
        (struct dht_provider){.key = {9}, .address = ip("10.0.0.4"), .time_ms = 6, .registered = true};
    assert_has(ask(find),
               "'node_id':'%s','counter':3,'role':'storage-compute','class':'reguler',"
               "'addresses':['10.0.0.1:9','10.0.0.2:9'],'relays':[{'node_id':'%s','address':'10.0.0.3:9'}]}",
               KEY(7), KEY(8));
    assert_has(ask("services s3"),
               "[{'node_id':'%s','address':'10.0.0.4:9','service':'s3','registered':true,'time_ms':6}]",
               KEY(9));
    assert_int_equal(count_in(ask("services"), "\"history\""), 1);
    mock.lookups_full = true;
    assert_has(ask(find), "too many lookups");
}

/* ---- tickets ---- */

static void a_ticket_names_dialled_peers_that_are_no_more_local(void **unused)
{
    (void)unused;
    assert_has(ask("invite"), "'addresses':['127.0.0.1:%u']", host_peer_port(&host));
    add_link(1, "127.0.0.1", true, ROLE_STORAGE);
    add_link(2, "10.0.0.2", false, ROLE_STORAGE);
    add_link(3, "10.0.0.3", true, ROLE_NONE);
    add_link(4, "10.0.0.4", true, ROLE_STORAGE);
    add_link(5, "10.0.0.5", true, ROLE_NONE);
    add_link(6, "10.0.0.6", true, ROLE_NONE);
    mock.record = (struct peer_record){.address_cnt = 1, .addresses = {ip("10.0.0.9")}};
    assert_has(ask("invite"), "['10.0.0.9:9','10.0.0.4:9','10.0.0.3:9','10.0.0.5:9']");
    mock.relayed = &mock.peers[3];
    assert_has(ask("invite"), "['10.0.0.9:9','10.0.0.3:9','10.0.0.5:9','10.0.0.6:9']");
    mock.relayed = NULL;
    char named[3][100], *dialed[] = {named[0], named[1], named[2]};
    (void)snprintf(named[0], sizeof *named, "%s@four.invalid:9", KEY(4));
    (void)snprintf(named[1], sizeof *named, "%s@other-port.invalid:8", KEY(3));
    (void)snprintf(named[2], sizeof *named, "%s@local:9", KEY(5));
    host.peering = (struct peering){.seat = "own.invalid:9", .dialed.static_peers = {dialed, 3}};
    assert_has(ask("invite"), "['own.invalid:9','four.invalid:9','10.0.0.3:9','10.0.0.5:9']");
    host.peering = (struct peering){.seat = NULL};
    host.p2p->options.address = "10.0.0.8";
    assert_has(ask("invite"), "['10.0.0.8:%u',", host_peer_port(&host));
    host.p2p->options.address = "node.invalid";
    assert_has(ask("invite"), "['node.invalid:%u']", host_peer_port(&host));
    host.p2p->options.address = "node.invalid:5";
    assert_has(ask("invite"), "['node.invalid:5']");
}

static void a_ticket_holds_only_what_was_verified(void **unused)
{
    struct ticket expected = {.genesis = {1},
                              .name = "test",
                              .header = {5, {6}, 7000},
                              .checkpoint = {8, {9}},
                              .peers = {{.address = "node.invalid:5"}},
                              .peer_cnt = 1};
    char text[TICKET_TEXT_CAP];
    (void)unused;
    memcpy(expected.peers[0].key, host.p2p->options.key->public_key, 32);
    assert_int_equal(ticket_format(&expected, text, NULL), 0);
    host.p2p->options.address = "node.invalid:5";
    mock.heights.newest = (struct dsdn_origin){.height = 5, .hash = {6}, .time_ms = 7000};
    host.checkpoints.kept[0] =
        (struct kept_checkpoint){.offered.declared = {.sequence = 8, .root = {9}}, .complete = true};
    host.checkpoints.cnt = 2;
    assert_has(ask("invite"),
               "'ticket':'%s','genesis':'%s','header_height':5,'header_time_ms':7000,'checkpoint':8,", text,
               KEY(1));
    mock.heights.expired = true;
    assert_has(ask("invite"), "'header_height':0,'header_time_ms':0,'addresses'");
    host.has_state = false;
    assert_has(ask("invite"), "'code':'AGAIN'");
}

static struct ticket_signers signers_after_adding(uint32_t cnt, uint64_t stake)
{
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_validator];
    struct config network = {.role = NULL};
    char text[TICKET_TEXT_CAP];
    assert_int_equal(dsdn_table_reserve(table, cnt, NULL), 0);
    for (; cnt--; dsdn_state_settle(s)) {
        const uint8_t key[32] = {1, (uint8_t)table->live_cnt};
        struct dsdn_sys_row_validator *v = dsdn_sys_validator_edit_indexed(s, dsdn_sys_validator_insert(s, key));
        v->status = DSDN_VALIDATOR_ACTIVE;
        v->stake = stake;
    }
    assert_int_equal(sscanf(strstr(ask("invite"), "dsdnticket"), "%2199[a-z2-7]", text), 1);
    assert_int_equal(networks_read_join(text, &network, NULL), 0);
    assert_true(network.dns_seeds.cnt == 1 && !strcmp(*network.dns_seeds.items, "node.invalid:5"));
    const struct ticket_signers signers = network.signers;
    config_free(&network);
    return signers;
}

static void a_ticket_names_the_largest_validators_if_they_have_half_of_the_stake(void **unused)
{
    const uint64_t stake = UINT64_C(1) << 52;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    (void)unused;
    head->version = DSDN_PROTOCOL(7, 0, 0);
    head->feature_level = 2;
    head->sequence = 9;
    host.p2p->options.address = "node.invalid:5";
    mock.heights.newest.height = 5;
    assert_int_equal(signers_after_adding(4, stake).cnt, 4);
    assert_int_equal(signers_after_adding(43, stake).cnt, TICKET_SIGNERS);
    assert_int_equal(signers_after_adding(2, stake).cnt, 0);
    const struct ticket_signers named = signers_after_adding(1, 10 * stake);
    assert_true(named.cnt == TICKET_SIGNERS && named.batches == 9 && named.time_ms == head->time_ms);
    assert_int_equal(named.list[0].weight / named.list[1].weight, 10);
}

/* ---- status and metrics ---- */

static void the_status_has_heights_and_soft_batches(void **unused)
{
    (void)unused;
    mock.swarm = (struct swarm_counters){.received = 1, .sent = 2};
    mock.heights = (struct heights_status){.from_peers = true,
                                           .span_cnt = 1,
                                           .spans = {{.first = 3, .last = 4}},
                                           .received = 5,
                                           .served = 6,
                                           .withheld = 7,
                                           .false_responses = 8,
                                           .not_stored = 9};
    mock.batch = (struct soft_batch){.sequence = 10,
                                     .time_ms = 11,
                                     .since_ms = 12,
                                     .hash = {1},
                                     .signer = {2},
                                     .transactions = 13,
                                     .body.len = 14};
    host.log.next = 15, host.log.complete = 16;
    add_link(1, "10.0.0.1", true, ROLE_NONE);
    const char *reply = ask("stats");
    assert_has(reply, "'connected':{'total':1,");
    assert_has(reply, "'known':{'total':0,");
    assert_has(reply, "'received_bytes':1,'sent_bytes':2,");
    assert_has(reply, "'heights':{'source':'peers','assurance':'canonical','spans':[{'first':3,'last':4}],"
                      "'received':5,'served':6,'withheld':7,'false_responses':8,'not_stored':9},"
                      "'dns_age_ms':null,'pex_age_ms':null,'batches':15,'height':16}");
    assert_has(reply,
               "[{'sequence':10,'hash':'%s','signer':'%s','transactions':13,'bytes':%u,'received_ms':12}]",
               KEY(1), KEY(2), DSDN_BATCH_FIXED_LEN + 14);
    feed_follow_soft(host.feed, host.p2p->soft);
    assert_has(ask("feed 1"), "'sequence':10,'hash':'%s','time_ms':11,'transactions':13,'received_ms':12}",
               KEY(1));
    for (int lacks = 0; lacks < 4; lacks++) {
        host.has_state = lacks != 1;
        host.connectivity.partition.state = lacks == 2 ? PARTITION_STARTING : PARTITION_ALARM;
        host.connectivity.partition.missing = lacks == 3;
        assert_has(ask("stats"), "'operational':%s", lacks ? "false" : "true");
    }
}

static void each_metric_has_its_own_counter(void **unused)
{
    static const struct {
        const char *name;
        uint64_t *value;
    } counters[] = {
        {"bootstrap_peer_connect_total", &mock.swarm.dials},
        {"bootstrap_peer_connect_success", &mock.swarm.dials_connected},
        {"bootstrap_handshake_total", &mock.swarm.handshakes},
        {"bootstrap_handshake_success", &mock.swarm.handshakes_succeeded},
        {"bootstrap_handshake_failure{reason='timeout'}", &mock.swarm.handshake_failures[BYE_TIMEOUT]},
        {"bootstrap_handshake_role_discovered{role='bootstrap'}", &mock.swarm.roles_seen[ROLE_BOOTSTRAP]},
        {"bootstrap_handshake_class_discovered{class='datacenter'}", &mock.swarm.classes_seen[1]},
        {"bootstrap_peer_disconnect{reason='shutdown'}", &mock.swarm.disconnects[BYE_SHUTDOWN]},
        {"dsdn_peers_received_bytes_total", &mock.swarm.received},
        {"dsdn_peers_sent_bytes_total", &mock.swarm.sent},
        {"dsdn_peers_bans_total", &mock.swarm.bans},
        {"bootstrap_dns_resolve_total", &mock.discovery.dns_resolves},
        {"bootstrap_dns_resolve_success", &mock.discovery.dns_successes},
        {"bootstrap_dns_resolve_latency_ms", &mock.discovery.dns_latency_ms},
        {"bootstrap_pex_requests_total", &mock.discovery.pex_requests},
        {"bootstrap_pex_role_filter_used", &mock.discovery.pex_role_filter_used},
        {"bootstrap_pex_via_bootstrap_node", &mock.discovery.pex_via_bootstrap},
        {"bootstrap_fallback_triggered{from='static_ip'}", &mock.discovery.fallbacks[FROM_STATIC_IP]},
        {"bootstrap_fallback_triggered{from='peers_dat'}", &mock.discovery.fallbacks[FROM_PEERS_DAT]},
        {"bootstrap_fallback_triggered{from='dns_seed'}", &mock.discovery.fallbacks[FROM_DNS_SEED]},
        {"bootstrap_time_to_first_required_peer_ms", &mock.discovery.first_required_ms},
        {"dsdn_reach_checks_total", &mock.reach.checks},
        {"dsdn_reach_dial_backs_total", &mock.reach.dial_backs},
        {"dsdn_relay_circuits_total", &mock.relay.joined},
        {"dsdn_relay_circuits_refused_total", &mock.relay.refused},
        {"dsdn_relay_bytes_total", &mock.relay.bytes},
        {"dsdn_gossip_live_messages", &mock.gossip.live},
        {"dsdn_gossip_live_bytes", &mock.gossip.live_bytes},
        {"dsdn_gossip_accepted_total", &mock.gossip.accepted},
        {"dsdn_gossip_delivered_total", &mock.gossip.delivered},
        {"dsdn_gossip_ignored_total", &mock.gossip.ignored},
        {"dsdn_gossip_refused_total", &mock.gossip.refused},
        {"dsdn_gossip_body_bytes_total", &mock.gossip.body_bytes},
        {"dsdn_gossip_duplicate_bytes_total", &mock.gossip.duplicate_bytes},
        {"dsdn_gossip_grafts_total", &mock.gossip.grafts},
        {"dsdn_gossip_prunes_total", &mock.gossip.prunes},
        {"dsdn_gossip_timeouts_total", &mock.gossip.timeouts},
        {"dsdn_soft_promised_total", &mock.soft.promised},
        {"dsdn_soft_confirmed_total", &mock.soft.confirmed},
        {"dsdn_soft_applied_total", &mock.soft.applied},
        {"dsdn_soft_withdrawn_total{reason='rival'}", &mock.soft.withdrawn[SOFT_RIVAL]},
        {"dsdn_soft_discredited_total", &mock.soft.discredited},
        {"dsdn_dht_lookups_total", &mock.dht.lookups},
        {"dsdn_dht_lookups_found_total", &mock.dht.lookups_found},
        {"dsdn_dht_published_total", &mock.dht.published},
        {"dsdn_dht_dials_total", &mock.dht.dials},
        {"dsdn_dht_requests_total", &mock.dht.served},
        {"dsdn_dht_busy_total", &mock.dht.busy},
        {"dsdn_dht_false_records_total", &mock.dht.false_records}};
    static const char *const others[] = {"dsdn_dht_contacts 2",
                                         "dsdn_dht_records 3",
                                         "dsdn_dht_service_records 4",
                                         "dsdn_dht_serving 1",
                                         "dsdn_reach_relays 2",
                                         "dsdn_relay_reservations 5",
                                         "dsdn_relay_circuits 6",
                                         "dsdn_reach_state{state='mapped'} 1",
                                         "dsdn_reach_state{state='direct'} 0",
                                         "dsdn_partition_alarm 1",
                                         "dsdn_partition_sign{sign='silence'} 1",
                                         "bootstrap_required_role_missing{role='coordinator'} 1",
                                         "bootstrap_active_peers 3",
                                         "bootstrap_active_peers_by_role{role='validator'} 2",
                                         "bootstrap_active_peers_by_class{class='none'} 3",
                                         "bootstrap_peers_dat_size 1",
                                         "bootstrap_peers_dat_by_role{role='storage-compute'} 1",
                                         "bootstrap_peers_dat_by_class{class='reguler'} 1",
                                         "dsdn_soft_batches 7",
                                         "dsdn_guests 8",
                                         "bootstrap_blockchain_peer_count 2",
                                         "bootstrap_blockchain_sync_started 0",
                                         "# TYPE dsdn_peers_bans counter",
                                         "# TYPE bootstrap_handshake_success gauge"};
    struct dsdn_text *t = fresh_text();
    (void)unused;
    mock.dht = (struct dht_counters){.contacts = 2, .records = 3, .services = 4, .serving = true};
    mock.reach = (struct reach_status){.state = REACH_MAPPED, .relay_cnt = 2, .reservation_cnt = 5};
    mock.relay.open = 6;
    host.connectivity.partition =
        (struct partition){.signs = 1 << SIGN_SILENCE, .missing = 1 << ROLE_COORDINATOR};
    for (uint8_t i = 0; i < 3; i++) add_link(i, "10.0.0.1", i, i ? ROLE_VALIDATOR : ROLE_NONE);
    add_entry(1, "10.0.0.1", CLASS_REGULAR);
    for (size_t i = 0; i < sizeof counters / sizeof *counters; i++) *counters[i].value = 100 + i;
    host_write_peer_metrics(&host, t);
    for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
        assert_has(t->bytes, "\n%s %zu\n", counters[i].name, 100 + i);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_has(t->bytes, "\n%s\n", others[i]);
}

/* ---- connectivity ---- */

static void check_after(uint64_t ms)
{
    ticks_ms += ms;
    host_check_connectivity(&host);
}

static void add_node(uint8_t id, uint8_t role, uint8_t status)
{
    struct dsdn_state *s = chain_state(&chain);
    const uint8_t key[32] = {id};
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_node], 1, NULL), 0);
    struct dsdn_row_node *node = dsdn_node_edit(s, dsdn_node_insert(s, key));
    node->role = role;
    node->status = status;
}

static void the_detector_gets_a_view_every_second(void **unused)
{
    (void)unused;
    add_link(1, "10.0.0.1", true, ROLE_VALIDATOR);
    add_node(1, ROLE_STORAGE, DSDN_NODE_ACTIVE);
    add_node(2, ROLE_STORAGE, DSDN_NODE_ACTIVE + 1);
    add_node(3, ROLE_VALIDATOR, DSDN_NODE_ACTIVE);
    host.log.complete = 40;
    mock.discovery.dns_successes = 1;
    check_after(0);
    check_after(999);
    assert_true(mock.steps == 1 && !mock.retries);
    assert_true(mock.view.role == ROLE_STORAGE && mock.view.has_state && mock.view.height == 40);
    assert_true(mock.view.connected[ROLE_VALIDATOR] == 1 && mock.view.required == 1 << ROLE_COORDINATOR);
    assert_false(mock.view.has_celestia || mock.view.has_coordinator_url);
    assert_int_equal(mock.view.registered, 4); /* the quorum and a coordinator; the one node is this one */
    assert_has(ask("feed 1"), "'topic':'peers'");

    host.p2p->options.role = ROLE_NONE;
    host.follower.options.url = "unused";
    host.post.coordinators.configured_cnt = 1;
    mock.discovery.pex_requests = 1;
    mock.wants_retry = true;
    check_after(1);
    assert_true(mock.view.has_celestia && mock.view.has_coordinator_url);
    assert_true(mock.view.registered == 5 && mock.retries == 1);
    mock.away = true;
    host.post.away_ms = 1;
    check_after(1000);
    assert_false(mock.view.has_celestia || mock.view.has_coordinator_url);
    assert_has(ask("stats"), "'dns_age_ms':2000,'pex_age_ms':1000,");

    host.p2p->follower = NULL;
    check_after(1000);
    assert_int_equal(mock.steps, 3);
    assert_has(ask("feed 1"), "'state':'connected'");
}

static void only_a_partition_replaces_another_reason(void **unused)
{
    static const struct {
        enum partition_state state;
        bool alarm;
        const char *before, *after;
    } steps[] = {{PARTITION_STARTING, false, NULL, "WAITING_FOR_PEERS"},
                 {PARTITION_STARTING, false, "READING", "READING"},
                 {PARTITION_ALARM, true, NULL, "ready"},
                 {PARTITION_CUT_OFF, true, "READING", "PARTITIONED"},
                 {PARTITION_CONNECTED, false, NULL, "ready"}};
    (void)unused;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        host.connectivity.partition = (struct partition){.state = steps[i].state, .signs = steps[i].alarm};
        host.health.code = steps[i].before;
        check_after(1000);
        host_connectivity_health(&host);
        assert_string_equal(host.health.code ? host.health.code : "ready", steps[i].after);
        assert_int_equal(host.connectivity.alarm.on, steps[i].alarm);
        assert_int_equal(host_is_partitioned(&host), steps[i].state == PARTITION_CUT_OFF);
    }
}

static void a_daemon_that_publishes_no_address_is_not_ready_and_says_why(void **unused)
{
    (void)unused;
    host.connectivity.partition.state = PARTITION_CONNECTED;
    host.connectivity.hidden = "the cause";
    host_connectivity_health(&host);
    assert_string_equal(host.health.code, "NO_ADDRESS");
    assert_has(host.health.message, "publishes no address that its peers can reach: the cause");
    assert_has(ask("sources"), "'hidden':'the cause'");
}

static void a_daemon_lists_the_sources_that_were_added(void **unused)
{
    (void)unused;
    mock.reach = (struct reach_status){.state = REACH_PUNCHED,
                                       .address = ip("10.0.0.1"),
                                       .asked = 3,
                                       .reached = 1,
                                       .checked_ms = 4,
                                       .relay_cnt = 1,
                                       .relays = {{{5}, ip("10.0.0.2")}},
                                       .reservation_cnt = 6};
    ask("add\r127.0.0.2:1");
    ask("add-seed seed.invalid");
    const char *reply = ask("sources");
    assert_has(reply, "'node_id':'%s','address':'127.0.0.1:%u'", hex_of(host.p2p->options.key->public_key),
               host_peer_port(&host));
    assert_has(reply,
               "'address':'10.0.0.1:9','asked':3,'reached':1,'checked_ms':4,'relays':[{'node_id':'%s','"
               "address':'10.0.0.2:9'}],'reservations':6}",
               KEY(5));
    assert_has(reply, "[{'name':'127.0.0.2:1','seed':false},{'name':'seed.invalid','seed':true}]");
    host.connectivity.partition.missing = 1u << ROLE_VALIDATOR;
    assert_has(ask("roles"), "'missing_roles':['validator']");
}

static void links_show_their_way_and_who_ended_them(void **unused)
{
    char request[80];
    (void)unused;
    mock.relayed = add_link(1, "10.0.0.1", true, ROLE_STORAGE);
    mock.ends[1].by_peer = true;
    assert_has(ask("list"), "'multiaddr':");
    assert_int_equal(count_in(ask("why"), "\"by_peer\":true"), 1);
    for (int len = 64; len <= 65; len++) {
        (void)snprintf(request, sizeof request, "why %0*d", len, 0);
        assert_int_equal(count_in(ask(request), "neither the start of a key"), len == 65);
    }
    assert_has(ask("!~"), "there is no request");
    assert_has(ask("\177"), "not printable");
}

static void the_book_of_a_home_is_where_its_settings_say(void **unused)
{
    struct path book = sub(&dir, "peers.dat"), other = sub(&dir, "other");
    char settings[sizeof other.text + 40];
    (void)unused;
    spew_private(sub(&dir, "dsdn.toml").text, "");
    assert_has(ask_files("sources"), "'sources':[]");
    assert_has(ask_files("why"), "'attempts':[]");
    assert_has(ask_files("what"), "there is no request");
    assert_has(ask_files("reset"), "'removed':0");
    assert_false(mkdir(book.text, 0700) || unlink(sub(&dir, "dsdn.toml").text));
    spew_private(sub(&dir, "dsdn.toml").text, "");
    assert_has(ask_files("reset"), "removing");
    int len = snprintf(settings, sizeof settings, "bootstrap.peers_file = '%s'", other.text);
    spew(sub(&dir, "dsdn.toml").text, (const uint8_t *)settings, (size_t)len);
    add_entry(1, "10.0.0.1", CLASS_REGULAR);
    char *json = book_to_json(&mock.book);
    spew_private(other.text, json);
    free(json);
    assert_has(ask_files("reset"), "'removed':1");
}

static void the_status_says_how_far_the_log_is_trusted(void **unused)
{
    struct dsdn_text *t = fresh_text();
    (void)unused;
    mock.heights.expired = true;
    host.log.complete = 1;
    host_write_peers(&host, t);
    host_write_peer_metrics(&host, t);
    assert_has(t->bytes, "'assurance':'authorised'");
    assert_has(t->bytes, "\nbootstrap_blockchain_sync_started 1\n");
    assert_has(t->bytes, "\ndsdn_dht_serving 0\n");
}

STUB(uint32_t, soft_count, (const struct soft *s), 7)
STUB(uint32_t, guests_count, (const struct guests *g), 8)
STEP_VOID(discovery_reset, struct discovery *d)
STEP_VOID(swarm_clear_bans, struct swarm *s)

static void a_reset_also_lifts_bans(void **unused)
{
    add_entry(1, "10.0.0.1", CLASS_REGULAR);
    assert_has(ask("reset"), "'removed':1}");
    assert_calls("discovery_reset swarm_clear_bans");
}

static void a_daemon_without_a_state_says_so(void **unused)
{
    feed_add_switch(host.feed);
    assert_has(ask("feed 1"), "'topic':'switched'");
    host.has_state = false;
    check_after(1000);
    assert_true(mock.steps == 1 && !mock.view.has_state);
    host.p2p->follower = NULL;
    assert_lacks(ask("stats"), "'heights'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(wrong_requests_are_refused),
        TEST(the_list_merges_links_and_the_book),
        TEST(attempts_are_found_by_key_or_address),
        TEST(a_stopped_daemon_is_answered_from_its_files),
        TEST(a_lookup_is_polled_until_it_is_done),
        TEST(a_ticket_names_dialled_peers_that_are_no_more_local),
        TEST(a_ticket_holds_only_what_was_verified),
        TEST(a_ticket_names_the_largest_validators_if_they_have_half_of_the_stake),
        TEST(the_status_has_heights_and_soft_batches),
        TEST(each_metric_has_its_own_counter),
        TEST(the_detector_gets_a_view_every_second),
        TEST(only_a_partition_replaces_another_reason),
        TEST(a_daemon_that_publishes_no_address_is_not_ready_and_says_why),
        TEST(a_daemon_lists_the_sources_that_were_added),
        TEST(links_show_their_way_and_who_ended_them),
        TEST(the_book_of_a_home_is_where_its_settings_say),
        TEST(the_status_says_how_far_the_log_is_trusted),
        TEST(a_reset_also_lifts_bans),
        TEST(a_daemon_without_a_state_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
