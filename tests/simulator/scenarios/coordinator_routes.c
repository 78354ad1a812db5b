/* coordinator_routes.c: the management routes of `dsdn-coordinator serve` (docs/reference/http.md). */
#include "tests/simulator/scenarios/desk.h"

#include "log/hash.h"
#include "roles/dsdn.h"

#define MIB (UINT64_C(1) << 20)

static struct coordinator_api api;

static void serve(bool mock)
{
    api = (struct coordinator_api){.mock = mock, .fallback_type = "none", .reconcile_batch = 10, .reconcile_retries = 3, .reconcile_delay_ms = 1000};
    network.coordinator->options.coordinator.api = &api;
    network_start();
    desk_open(network.coordinator);
}

static void serve_mock(uint64_t seed)
{
    network_create(seed, (struct network_plan){.users = 0});
    struct genesis_options genesis = desk_genesis();
    SIM_CHECK(!process_run(network.coordinator->machine, desk_write_genesis, &genesis, NULL), "cannot create the genesis");
    serve(true);
}

static const struct dsdn_sys_row_head *head(void)
{
    return dsdn_head(daemon_state(network.coordinator));
}

/* Follows the write that was just accepted until the log has it.  The response is then that of GET /event/{id}. */
static void await_write(void)
{
    char target[80];
    HAS("{'summary':{'state':'pending'},'details':{'see':'/event/%s'}}", desk_string("summary.event_id"));
    (void)snprintf(target, sizeof target, "%s", desk_string("details.see"));
    SIM_AWAIT(!desk_shows(target, "{'summary':{'state':'pending'}}"), MINUTE);
}

#define WRITE(outcome, target, ...) \
    (POST(202, target, __VA_ARGS__), await_write(), HAS("{'summary':{'state':'included','outcome':'%s'}}", outcome))

static const char *node_id(const char *label)
{
    struct dsdn_sign_key key;
    uint8_t seed[32];
    dsdn_tagged("dsdn/mock/node/1", label, strlen(label), seed);
    dsdn_sign_key_from_seed(&key, seed);
    return desk_hex(key.public_key);
}

/* Registers the nodes n0, n1, ... in zones of their own, with 100, 200, ... GB. */
static void register_nodes(unsigned cnt)
{
    for (unsigned i = 0; i < cnt; i++) POST(202, "/register", "{'id':'n%u','zone':'z%u','addr':'n%u.test:7000','capacity_gb':%u}", i, i, i, 100 * (i + 1));
    SIM_AWAIT(desk_shows("/nodes", desk_format("{'summary':{'active':%u}}", cnt)), MINUTE);
    sim_run(MINUTE); /* for their places on the ring */
}

/* ---- a mock network ---- */

static void refuse_bad_registrations(void)
{
    static const char *const wrong[][2] = {{"{'zone':'z','addr':'a.test:1'}", "id"},
                                           {"{'id':'a','zone':'','addr':'a.test:1'}", "zone"},
                                           {"{'id':'a','zone':'z','addr':1}", "addr"},
                                           {"{'id':'a','zone':'z','addr':'a.test'}", "~HOST:PORT"},
                                           {"{'id':'a','zone':'z','addr':'a.test:1','capacity_gb':0}", "capacity_gb"},
                                           {"{'id':'a','zone':'z','addr':'a.test:1','capacity_gb':4294967296}", "capacity_gb"},
                                           {"{'id':'a','zone':'a zone whose name has more than 32 bytes','addr':'a.test:1'}", "~zone"},
                                           {"[]", "~JSON object"}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        POST(400, "/register", "%s", wrong[i][0]);
        HAS("{'code':'MALFORMED','message_en':'the request is malformed','message_id':'~permintaan','detail':'%s'}", wrong[i][1]);
    }
    POST(403, "/register", "{'id':'%s','zone':'z','addr':'a.test:1'}", node_id("a"));
    HAS("{'code':'SIGNATURE_NEEDED'}");
}

SCENARIO(routes_of_nodes, 1)
{
    serve_mock(seed);
    refuse_bad_registrations();
    WRITE("OK", "/register", "{'id':'a','zone':'east','addr':'a.test:1'}");
    uint64_t sequence = desk_number("summary.sequence"), ordinal = desk_number("summary.ordinal");
    HAS("{'summary':{'finality':'primary'},'details':{'nonce':1},'audit':{'events':[{'sequence':%llu,'ordinal':%llu}]}}", ULL(sequence), ULL(ordinal));
    SIM_AWAIT(desk_shows("/node/a", "{'summary':{'status':'active'}}"), MINUTE);
    HAS("{'details':{'id':'%s','label':'a','zone':'east','addr':'a.test:1','capacity_gb':100,'role':1}}", node_id("a"));
    SIM_CHECK(desk_number("details.registered_ms") > SIM_EPOCH_MS, "the time of the registration is wrong");

    WRITE("NO_EFFECT", "/register", "{'id':'a','zone':'east','addr':'a.test:1'}");
    WRITE("OK", "/register", "{'id':'a','zone':'east','addr':'a.test:2'}");
    WRITE("OK", "/register", "{'id':'a','zone':'east','addr':'a.test:22'}");
    WRITE("OK", "/register", "{'id':'a','zone':'eastern','addr':'a.test:22'}");
    WRITE("OK", "/register", "{'id':'a','zone':'eastern','addr':'a.test:22','capacity_gb':7}");
    const char *newest = desk_format("{'sequence':%s,'ordinal':%s,'type':'NodeUpdated'}", desk_string("summary.sequence"), desk_string("summary.ordinal"));
    GET(200, "/node/%s", node_id("a"));
    HAS("{'details':{'zone':'eastern','addr':'a.test:22','capacity_gb':7},"
        "'audit':{'next':%llu,'events':[{'sequence':%llu,'ordinal':%llu,'type':'NodeRegistered'},%s]}}",
        ULL(daemon_log(network.coordinator).next), ULL(sequence), ULL(ordinal), newest);

    POST(202, "/register", "{'id':'n0','zone':'west','addr':'n0.test:1'}");
    SIM_AWAIT(desk_shows("/nodes", "{'summary':{'active':2}}"), MINUTE);
    HAS("{'summary':{'nodes':2,'active':2,'capacity_gb':107},'details':{'nodes':[{'label':'a'},{'label':'n0'}]}}");
    GET(404, "/node/b");
    HAS("{'code':'NODE_UNKNOWN','detail':'b'}");
    GET(404, "/node/%s", node_id("b"));
    GET(200, "/node/a/health");
    HAS("{'reachable':null,'reason':'~does not probe'}");
    GET(200, "/ready");
    HAS("{'ready':true,'summary':{'ok':true},'details':{'ready':true,'reason':null,'nodes':2,'objects':0},'audit':{'events':[]}}");

    daemon_stop(network.coordinator); /* the events behind a row are read again */
    network_start();
    GET(200, "/node/a");
    SIM_CHECK(desk_number("audit.events.0.ordinal") == ordinal && desk_number("audit.events.0.sequence") == sequence, "%s", desk.response.body);
    daemon_stop(network.coordinator);
    network_end();
}

static void refuse_bad_objects(void)
{
    POST(400, "/object/register", "{'hash':'big'}");
    HAS("{'code':'MALFORMED','detail':'size'}");
    POST(400, "/object/register", "{'hash':'big','size':-1}");
    POST(400, "/object/register", "{'hash':'big','size':%llu}", ULL(65536 * MIB + 1));
    HAS("{'code':'OUT_OF_RANGE'}");
    GET(404, "/object/big");
    HAS("{'code':'OBJECT_UNKNOWN'}");
    POST(404, "/replica/mark_missing", "{'hash':'big','node_id':'n0'}");
    POST(400, "/replica/mark_healed", "{'hash':'big'}");
    HAS("{'detail':'node_id'}");
}

static void check_placement(const char holders[3][8])
{
    GET(200, "/placement/file");
    HAS("{'summary':{'rf':3,'found':3}}");
    for (int i = 0; i < 3; i++) SIM_CHECK(strstr(desk.response.body, desk_format("'label':'%s'", holders[i])), "the plan lacks %s", holders[i]);
    GET(200, "/placement/file?rf=1");
    HAS("{'summary':{'rf':1,'found':1},'details':{'nodes':[{'rule':'ring'}]}}");
    GET(200, "/placement/file?rf=16");
    HAS("{'summary':{'rf':16,'found':3}}");
    GET(400, "/placement/file?rf=0");
    GET(400, "/placement/file?rf=17");
}

SCENARIO(routes_of_objects, 1)
{
    char holders[3][8];
    uint8_t hash[32];
    serve_mock(seed);
    refuse_bad_objects();
    register_nodes(3);
    WRITE("OK", "/object/register", "{'hash':'file','size':70001}");
    SIM_AWAIT(desk_shows("/object/file", "{'summary':{'live_copies':3}}"), MINUTE);
    dsdn_tagged("dsdn/mock/object/1", "file", 4, hash);
    HAS("{'summary':{'hash':'%s','size':70001,'missing':0},'details':{'rf':3,'deleted':false,'chunk_count':1,"
        "'chunks':[{'index':0,'size':70001,'replicas':[{'state':'live'},{'state':'live'},{'state':'live'}]}]}}", desk_hex(hash));
    SIM_CHECK(!strcmp(desk_string("audit.events.0.type"), "ObjectDeclared") && !strcmp(desk_string("audit.events.1.type"), "ReplicaAssigned"),
              "%s", desk.response.body);
    for (int i = 0; i < 3; i++) (void)snprintf(holders[i], sizeof *holders, "%s", desk_string(desk_format("details.chunks.0.replicas.%d.label", i)));
    GET(200, "/object/%s", desk_string("details.key"));
    GET(200, "/object/%s", desk_hex(hash));
    check_placement((const char(*)[8])holders);
    GET(200, "/node/n1/stats");
    HAS("{'summary':{'replicas':1,'used_bytes':70001,'stats':null,'stats_ms':null},'details':{'capacity_gb':200}}");
    POST(409, "/object/register", "{'hash':'%s','size':70000}", desk_hex(hash));
    HAS("{'code':'CONFLICT'}");
    WRITE("NO_EFFECT", "/object/register", "{'hash':'file','size':70001}");

    WRITE("OK", "/replica/mark_missing", "{'hash':'file','node_id':'n1'}");
    sim_run(MINUTE);
    GET(200, "/object/file");
    HAS("{'summary':{'live_copies':2,'missing':1}}");
    SIM_CHECK(strstr(desk.response.body, "\"label\":\"n1\",\"state\":\"missing\""), "%s", desk.response.body);
    WRITE("OK", "/replica/mark_healed", "{'hash':'file','node_id':'n1'}");
    GET(200, "/object/file");
    HAS("{'summary':{'live_copies':3,'missing':0}}");
    network_end();
}

/* A fourth node takes the place of the lost replica. */
SCENARIO(routes_heal_a_replaced_replica, 1)
{
    char lost[8], spare[] = "n0";
    serve_mock(seed);
    register_nodes(4);
    WRITE("OK", "/object/register", "{'hash':'file','size':100}");
    SIM_AWAIT(desk_shows("/object/file", "{'summary':{'live_copies':3}}"), MINUTE);
    (void)snprintf(lost, sizeof lost, "%s", desk_string("details.chunks.0.replicas.0.label"));
    while (strstr(desk.response.body, desk_format("'label':'%s'", spare))) spare[1]++;
    POST(404, "/replica/mark_missing", "{'hash':'file','node_id':'%s'}", spare);
    HAS("{'code':'REPLICA_UNKNOWN'}");
    POST(404, "/replica/mark_healed", "{'hash':'file','node_id':'%s'}", spare);
    WRITE("OK", "/replica/mark_missing", "{'hash':'file','node_id':'%s'}", lost);
    SIM_AWAIT(desk_shows("/object/file", "{'summary':{'live_copies':3,'missing':0}}"), 5 * MINUTE);
    sim_run(MINUTE);
    WRITE("NO_EFFECT", "/replica/mark_healed", "{'hash':'file','node_id':'%s'}", lost);
    network_end();
}

static void schedule(long status, unsigned cpu, unsigned memory_gb, unsigned disk_gb)
{
    POST(status, "/schedule", "{'id':'job','cpu':%u,'mem':%u,'disk':%u}", cpu, memory_gb, disk_gb);
}

static void refuse_bad_advice(void)
{
    POST(400, "/schedule", "{'id':'job','cpu':1,'mem':1}");
    schedule(400, 0, 1, 0);
    schedule(400, 65537, 1, 0);
    schedule(400, 1, 0, 0);
    POST(400, "/node/n0/stats", "{'cpu_free':-1}");
    HAS("{'code':'OUT_OF_RANGE','detail':'~cpu_free'}");
    POST(400, "/node/n0/stats", "{'io_pressure':1000000000001}");
    POST(400, "/node/n0/stats", "{'gpu_free':'1'}");
    POST(400, "/node/n0/stats", "{'a':'%02041d'}", 0);
    HAS("{'detail':'~2048 bytes'}");
    POST(404, "/node/other/stats", "{}");
    POST(400, "/scheduler/config", "{'w_cpu':2,'w_disk':1}");
    HAS("{'code':'MALFORMED','detail':'~w_disk'}");
    POST(400, "/scheduler/config", "{'w_io':1000001}");
    POST(400, "/scheduler/config", "{'w_io':-0.5}");
}

static void only_the_own_host_changes_things(void)
{
    static const char *const targets[] = {"/register",           "/node/n0/stats",  "/object/register", "/replica/mark_missing",
                                          "/replica/mark_healed", "/scheduler/config", "/da/post",         "/fallback/enter",
                                          "/fallback/leave",     "/fallback/reconcile"};
    desk.from = network.operator->machine;
    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        POST(403, targets[i], "%s", strstr(targets[i], "fallback") ? "" : "{'w_cpu':5}");
        HAS("{'code':'NOT_LOCAL'}");
    }
    POST(200, "/scheduler/config", "{}");
    HAS("{'summary':{'w_cpu':1,'w_ram':1,'w_gpu':1,'w_latency':1,'w_io':1},'details':{'recorded':false}}");
    desk.from = desk.to->machine;
}

SCENARIO(routes_of_scheduling, 1)
{
    serve_mock(seed);
    register_nodes(2);
    refuse_bad_advice();
    only_the_own_host_changes_things();
    schedule(200, 16, 64, 101); /* what a node without a report has */
    HAS("{'summary':{'id':'job','node':'n1','node_id':'%s'},'details':{'cpu':16,'mem':64,'disk':101,'judged_by':'cpu, mem, disk'}}", node_id("n1"));
    schedule(409, 17, 1, 0);
    schedule(409, 1, 65, 0);
    schedule(409, 1, 1, 201);
    HAS("{'code':'NO_ELIGIBLE_NODE'}");

    POST(202, "/node/n0/stats", "{'a':'%02040d'}", 0);
    await_write();
    uint64_t applied = daemon_log(network.coordinator).next - 1, now_ms = SIM_EPOCH_MS + sim.now_ms;
    WRITE("OK", "/node/n1/stats", "{'cpu_free':8,'ram_free_mb':2048,'gpu_free':1,'latency_ms':4,'io_pressure':0.5}");
    POST(202, "/node/n0/stats", "{'cpu_free':2,'ram_free_mb':4096}");
    POST(202, "/node/n1/stats", "{}"); /* only a heartbeat */
    GET(200, "/node/n1/stats");
    HAS("{'summary':{'stats':{'cpu_free':8,'io_pressure':0.5}},'details':{'applied_seq':%llu}}", ULL(applied));
    SIM_CHECK(desk_number("summary.stats_ms") - now_ms < SECOND, "the report has the wrong time");
    schedule(200, 1, 1, 0);
    HAS("{'summary':{'node':'n1'},'details':{'score':10.75}}");
    schedule(200, 1, 3, 0);
    HAS("{'summary':{'node':'n0'},'details':{'score':6}}");
    POST(200, "/scheduler/config", "{'w_ram':1000000,'w_gpu':3}");
    POST(200, "/scheduler/config", "{'w_ram':10,'w_cpu':0,'w_latency':8,'w_io':2}");

    daemon_stop(network.coordinator);
    network_start();
    schedule(200, 1, 1, 0);
    HAS("{'summary':{'node':'n0'},'details':{'score':40}}");
    schedule(200, 3, 1, 0);
    HAS("{'summary':{'node':'n1'},'details':{'score':24}}");
    daemon_stop(network.coordinator);
    network_end();
}

static uint8_t posted[16];

static void note_blob(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate)
{
    (void)from, (void)cnt, (void)fate;
    if (blobs[0].len < sizeof posted) memcpy(posted, blobs[0].bytes, blobs[0].len);
}

SCENARIO(routes_post_a_blob, 1)
{
    char ns[2 * DSDN_NAMESPACE_LEN + 1];
    serve_mock(seed);
    celestia.on_post = note_blob;
    POST(400, "/da/post", "{'data':''}");
    POST(400, "/da/post", "{'data':'*'}");
    POST(400, "/da/post", "{}");
    POST(200, "/da/post", "{'data':'aGVsbG8='}");
    SIM_CHECK(!strcmp((const char *)posted, "hello"), "another blob was posted");
    HAS("{'summary':{'height':%llu},'details':{'layer':'primary','rpc_url':'" CELESTIA_URL "','get':{'method':'blob.Get','params':[%llu,'~','%s']}}}",
        ULL(celestia.height), ULL(celestia.height), desk_string("summary.commitment"));
    dsdn_hex_encode(network.ns, DSDN_NAMESPACE_LEN, ns);
    SIM_CHECK(strcmp(desk_string("details.namespace"), ns) != 0, "the blob is in the namespace of the log");
    celestia.halted = true;
    POST(503, "/da/post", "{'data':'aGVsbG8='}");
    celestia.halted = false;
    network_end();
}

/* ---- a real network ---- */

static void submit(struct desk_bundle b)
{
    POST_BYTES(202, "/bundles", desk_view(&b));
}

static bool write_shows(const struct desk_bundle *b, const char *summary)
{
    return desk_shows(desk_format("/event/%s", desk_hex(b->id)), desk_format("{'summary':%s}", summary));
}

SCENARIO(routes_follow_a_write, 1)
{
    network_create(seed, (struct network_plan){.users = 1, .parameters = "gas_price_min=0 fork_window=10"});
    const struct user *u = network.users[0];
    const struct desk_bundle good = desk_transfer(u, 1, TOKEN), bad = desk_transfer(u, 2, 2000000 * TOKEN);
    uint8_t event[32];
    serve(false);
    GET(404, "/event/%s", desk_hex(good.id));
    HAS("{'code':'EVENT_UNKNOWN'}");
    submit(good);
    submit(bad);
    dsdn_event_id(good.id, 0, event);
    GET(200, "/event/%s", desk_hex(event));
    HAS("{'summary':{'event_id':'%s','state':'pending','finality':null},'details':{'author':'%s','nonce':1},'audit':{'events':[]}}",
        desk_hex(event), desk_hex(u->key.public_key));
    SIM_AWAIT(write_shows(&good, "{'state':'included','outcome':'OK','finality':'primary'}"), MINUTE);
    uint64_t sequence = desk_number("summary.sequence"), ordinal = desk_number("summary.ordinal");
    SIM_CHECK(sequence == head()->sequence - 1 && ordinal == head()->event_count - 2, "%s", desk.response.body);
    SIM_CHECK(write_shows(&bad, desk_format("{'state':'rejected','reason':'BALANCE_TOO_LOW','ordinal':%llu}", ULL(ordinal + 1))), "%s", desk.response.body);
    SIM_AWAIT(write_shows(&good, "{'state':'final','outcome':'OK','finality':'settled'}"), 5 * MINUTE);
    SIM_CHECK(desk_number("audit.settled") > sequence, "it is final before its batch");
    SIM_CHECK(write_shows(&bad, "{'state':'rejected','finality':'settled'}"), "%s", desk.response.body);

    GET(200, "/system/info?author=%s", desk_hex(u->key.public_key));
    HAS("{'summary':{'network':'simulated','mock_da':false},'details':{'genesis':'%s','protocol':'%u.%u.%u','"
        "authority':'%s','events':%llu,'nonce':2}}",
        desk_hex(network.genesis), newest_version(), (uint16_t)(protocol_of(0) >> 16),
        (uint16_t)protocol_of(0), network.coordinator->id, ULL(head()->event_count));
    GET(200, "/system/info?author=%s", network.coordinator->id);
    HAS("{'details':{'nonce':0}}");
    GET(200, "/nonce/%s", desk_hex(u->key.public_key));
    HAS("{'nonce':2}");
    GET(200, "/da/metrics");
    HAS("{'summary':{'last_sequence':%llu,'last_ordinal':%llu}}", ULL(head()->sequence - 1), ULL(head()->event_count - 1));
    network_end();
}

SCENARIO(routes_follow_a_replaced_write, 1)
{
    network_create(seed, (struct network_plan){.users = 1});
    struct user *u = network.users[0];
    serve(false);
    u->options.gas_price = 8;
    const struct desk_bundle cheap = desk_transfer(u, 2, TOKEN); /* it waits for nonce 1 */
    u->options.gas_price = 16;
    const struct desk_bundle dear = desk_transfer(u, 2, 2 * TOKEN);
    submit(cheap);
    submit(dear);
    SIM_AWAIT(write_shows(&dear, "{'state':'included','outcome':'OK'}"), MINUTE);
    SIM_CHECK(write_shows(&cheap, "{'state':'rejected','outcome':'DUPLICATE'}"), "%s", desk.response.body);
    network_end();
}

static void check_what_is_unknown(void)
{
    const char *id = network.coordinator->id;
    GET(400, "/object/file");
    HAS("{'code':'BAD_ID'}");
    GET(404, "/object/%s", id);
    GET(404, "/receipt/%s", id);
    HAS("{'code':'RECEIPT_UNKNOWN'}");
    GET(404, "/receipt/%s/optimistic", id);
    GET(404, "/lease/%s", id);
    HAS("{'code':'LEASE_UNKNOWN'}");
    GET(404, "/node/%s/rewards", id);
    GET(400, "/chain/get_balance/%s", id);
    GET(404, "/fallback/proof");
    HAS("{'code':'OUTAGE_UNKNOWN'}");
    POST(403, "/da/post", "{'data':'aGVsbG8='}");
    HAS("{'code':'NOT_MOCK'}");
}

SCENARIO(routes_of_a_real_network, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 100};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1});
    serve(false);
    check_what_is_unknown();
    USER_DOES(network.users[0], action_put, &file);
    sim_run(MINUTE);
    const struct daemon *node = network.nodes[0];
    desk.from = network.users[0]->machine;
    GET(200, "/object/%s", desk_hex(file.object));
    const char *owner = desk_hex(network.users[0]->key.public_key);
    HAS("{'summary':{'live_copies':3,'missing':0},'details':{'owner':'%s','rf':3}}", owner);
    GET(200, "/lease/%s", owner);
    GET(200, "/node/%s", node->id);
    HAS("{'details':{'zone':'%s','addr':'%s','operator':'%s'}}", node->zone, node->address, desk_hex(network.operator->key.public_key));
    GET(200, "/node/%s/rewards", node->id);
    HAS("{'summary':{'id':'%s'}}", node->id);
    GET(200, "/chain/get_stake/%s", node->id);
    SIM_CHECK(strstr(desk.response.body, desk_format("%llu", ULL(NODE_STAKE))), "%s", desk.response.body);
    schedule(409, 1, 1, 1); /* no node is registered to run workloads */
    POST(403, "/register", "{'id':'a','zone':'z','addr':'a.test:1'}");
    HAS("{'code':'SIGNATURE_NEEDED'}");

    const struct dsdn_ev_node_heartbeat beat = {node->key.public_key, 0, network.genesis};
    const struct desk_bundle b = desk_sign(&node->key, 50, 0, dsdn_EVENT_node_heartbeat, &beat);
    POST(202, desk_format("/node/%s/stats", node->id), "{'cpu_free':3,'bundle':'%s'}", desk_bundle_hex(&b));
    HAS("{'details':{'author':'%s','nonce':50}}", node->id);
    GET(200, "/node/%s/stats", node->id);
    HAS("{'summary':{'stats':{'cpu_free':3}}}");
    SIM_CHECK(!strstr(desk.response.body, "bundle"), "the transaction is a part of the report");

    USER_DOES(network.users[0], action_delete, &file);
    USER_DOES(network.operator, action_retire, network.nodes[0]);
    sim_run(MINUTE);
    GET(200, "/nodes");
    HAS("{'summary':{'nodes':2,'active':2,'capacity_gb':200},'details':{'nodes':[{},{}]}}");
    GET(200, "/node/%s", node->id);
    HAS("{'summary':{'status':'closed'}}");
    network_end();
}

/* Under protocol 1.0.0, nodes do not declare what they can run. */
SCENARIO(routes_schedule_by_disk_alone, 1)
{
    network_create(seed, (struct network_plan){.version = 1, .nodes = 1});
    serve(false);
    schedule(200, 1000, 1000, 100);
    HAS("{'summary':{'node_id':'%s','warning':'~were not checked'},'details':{'judged_by':'disk'}}", network.nodes[0]->id);
    schedule(409, 1, 1, 101);
    HAS("{'detail':'no active node has that much free disk'}");
    network_end();
}

SCENARIO(routes_while_catching_up, 1)
{
    static const char *const waiting[] = {"/nodes", "/node/a/health", "/fallback/pending", "/committee"};
    network_create(seed, (struct network_plan){.users = 1});
    const struct desk_bundle b = desk_transfer(network.users[0], 1, TOKEN);
    serve(false);
    daemon_stop(network.coordinator);
    sim_run(10 * MINUTE);
    network.coordinator->machine->block_read_ms = SECOND;
    daemon_start(network.coordinator);
    sim_run(2 * SECOND);
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) {
        GET(503, "%s", waiting[i]);
        HAS("{'code':'CATCHING_UP','message_en':'~being read'}");
    }
    POST_BYTES(503, "/bundles", desk_view(&b));
    HAS("{'code':'CATCHING_UP','message':'~'}");
    GET(503, "/system/info?author=%s", network.coordinator->id);
    GET(200, "/system/info");
    GET(200, "/fallback/status");
    HAS("{'summary':{'pending':null}}");
    GET(200, "/health");
    HAS("{'alive':true,'summary':{'ok':true},'details':{'ready':false,'reason':'CATCHING_UP'}}");
    GET(503, "/ready");
    HAS("{'summary':{'ok':false}}");
    network.coordinator->machine->block_read_ms = 0;
    network_end();
}
