/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
 --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
 --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
 --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=agent_open_transfers --wrap=follower_address --wrap=dsdn_check_begin --wrap=dsdn_check_poll
 --wrap=client_probe_last_contacts --wrap=dsdn_client_challenge --wrap=dsdn_client_fetch
 --wrap=dsdn_client_stop --wrap=dsdn_client_is_far --wrap=dsdn_download_open --wrap=dsdn_download_step
 --wrap=dsdn_client_push
 --wrap=pin_of --wrap=dsdn_download_widen --wrap=dsdn_download_file
 --wrap=dsdn_download_written --wrap=dsdn_download_got --wrap=dsdn_download_decoded */
/* Which nodes the client probes, challenges and downloads from, and how it counts copies (client/dsdn.h).
 * Nodes 0 and 1 share a zone, as do 2 and 3.  Nodes 1 and 2 share an operator. */
#include "tests/support/client_rig.h"

#include "products/storage/client/files/get.h"
#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/raw.h"
#include "products/storage/files/download.h"
#include "sinks/transfer/check.h"
#include "sinks/transfer/stripe.h"
#include "sinks/transfer/pin.h"

#define COUNT(a) (sizeof(a) / sizeof *(a))

enum { NODE_CNT = 4, CHUNK_SIZE = 2 * DSDN_LEAF_BYTES + 5 };

static struct {
    /* A letter for each node: '.' works, 'x' refuses connections, 'n' has no address, 's' is silent, and 'b'
     * has bad data. */
    const char *nodes;
    struct dsdn_client_out outs[80]; /* delivered at the next turn */
    uint32_t out_cnt, out_max, probe_cnt, stop_cnt, push_cnt;
    char trace[512];
    struct dsdn_fetch fetch;
    struct dsdn_download_world world;
    struct dsdn_download_options options;
    int (*step)(struct dsdn_error *why);
    struct dsdn_download_want want;
    enum dsdn_download_next *next;
    bool far;
} net;

static uint8_t object[32];

#define TRACE(...) (void)snprintf(strchr(net.trace, 0), sizeof net.trace - strlen(net.trace), __VA_ARGS__)

static int number_of(const uint8_t *node)
{
    return person_of_node(&chain, dsdn_node_find(rig_state(), node)) - NODE_0;
}

/* ---- the nodes ---- */

static bool is_fresh(const uint8_t random[32])
{
    static uint8_t last[16];
    bool differs = memcmp(last, random + 16, 16) != 0;
    memcpy(last, random + 16, 16);
    return differs;
}

INSTEAD(struct pin, pin_of, (const struct dsdn_state *s, const uint8_t node[32]))
{
    return (struct pin){.set = dsdn_node_find(s, node) != DSDN_NO_ROW};
}

INSTEAD(int, agent_open_transfers, (struct dsdn * a, ERROR))
{
    (void)a, (void)why;
    return DSDN_OK;
}

INSTEAD(bool, follower_address, (const struct follower *f, const uint8_t node[32], char *out, size_t cap))
{
    (void)f, (void)snprintf(out, cap, "node.invalid:1");
    return net.nodes[number_of(node)] != 'n';
}

INSTEAD(int, dsdn_check_begin,
        (struct dsdn_check * c, const struct dsdn_check_options *o, uint64_t now_ms, ERROR))
{
    const char kind = net.nodes[number_of(o->chunk.nodes)];
    char id[9];
    (void)now_ms, (void)why;
    assert_true(o->key == &rig.client->key && o->genesis == rig.client->follower.genesis.hash);
    assert_true(o->pin.set && is_fresh(o->random + 32));
    *c = (struct dsdn_check){.over = kind != 's', .reached = kind == '.' || kind == 'b'};
    dsdn_hex_encode(o->chunk.nodes, 4, id);
    dsdn_fail(&c->error, DSDN_E_IO, "greeting node %s: refused", id);
    net.probe_cnt++;
    return DSDN_OK;
}

INSTEAD(bool, dsdn_check_poll, (struct dsdn_check * c, uint64_t now_ms))
{
    (void)now_ms;
    return c->over;
}

INSTEAD(void, client_probe_last_contacts, (struct dsdn * a, struct probe *probes, uint32_t cnt))
{
    (void)a;
    for (uint32_t i = 0; i < cnt; i++)
        if (number_of(probes[i].node) == 0) probes[i].last_contact_ms = chain.time_ms - 5 * MINUTE_MS;
}

static int end_transfer(const uint8_t *node, void *user)
{
    static struct dsdn_error wrong = DSDN_ERROR_INIT;
    int code = net.nodes[number_of(node)] == '.' ? DSDN_OK : dsdn_fail(&wrong, DSDN_E_PROOF, "wrong block");
    assert_true(net.out_cnt < COUNT(net.outs));
    net.outs[net.out_cnt++] =
        (struct dsdn_client_out){.what = DSDN_CLIENT_DONE, .user = user, .code = code, .error = &wrong};
    if (net.out_cnt > net.out_max) net.out_max = net.out_cnt;
    return DSDN_OK;
}

static void deliver(void)
{
    for (uint32_t i = 0; i < net.out_cnt && rig.client->out; i++) {
        rig.client->out(rig.client->self, &(struct dsdn_client_out){.what = DSDN_CLIENT_EVIDENCE});
        rig.client->out(rig.client->self, &net.outs[i]);
    }
    net.out_cnt = 0;
}

INSTEAD(int, dsdn_client_challenge,
        (struct dsdn_client * c, const struct dsdn_fetch *ask, const uint8_t random[32], uint64_t now_ms,
         dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms, (void)id, (void)why;
    assert_true(is_fresh(random) && !dsdn_zero32(random) && ask->size == CHUNK_SIZE &&
                net.nodes[number_of(ask->nodes)] != 'x');
    return end_transfer(ask->nodes, ask->user);
}

INSTEAD(int, dsdn_client_push,
        (struct dsdn_client * c, const struct dsdn_push *push, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms, (void)id, (void)why;
    assert_true(push->others);
    net.push_cnt++;
    TRACE("%d", number_of(push->node));
    return end_transfer(push->node, push->user);
}

/* Traces the nodes in order, and for each piece of a stripe their number, with '?' if it is tried last. */
INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *fetch, uint64_t now_ms, dsdn_transfer_id *id,
         ERROR))
{
    (void)c, (void)now_ms, (void)why;
    net.fetch = *fetch;
    *id = 7;
    for (size_t i = 0; i < fetch->node_cnt; i++) TRACE("%d", number_of(fetch->nodes + 32 * i));
    for (size_t i = 0; fetch->stripe && i < fetch->stripe->n; i++)
        TRACE(" %u%s", fetch->stripe->piece[i].node_cnt, fetch->stripe->piece[i].doubtful ? "?" : "");
    return DSDN_OK;
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client * c, dsdn_transfer_id id))
{
    (void)c;
    net.stop_cnt += id == 7;
}

INSTEAD(bool, dsdn_client_is_far, (const struct dsdn_client *c))
{
    (void)c;
    return net.far;
}

INSTEAD(int, dsdn_download_open,
        (const struct dsdn_download_options *o, const struct dsdn_download_world *world,
         struct dsdn_download **d, ERROR))
{
    net.world = *world;
    net.options = *o;
    return __real_dsdn_download_open(o, world, d, why);
}

INSTEAD(int, dsdn_download_step, (struct dsdn_download * d, enum dsdn_download_next *next, ERROR))
{
    net.next = next;
    return net.step ? net.step(why) : __real_dsdn_download_step(d, next, why);
}

/* ---- the state ---- */

static void on_progress(void *self, const struct dsdn_progress *p)
{
    if (p->milestone) rig_notice(self, DSDN_NOTICE_INFO, p->text);
}

static int open_network(void **unused)
{
    static const uint8_t far[32] = "far";
    static const int operators[] = {ALICE, CAROL, CAROL, DAVE};
    (void)unused;
    memset(&net, 0, sizeof net);
    net.nodes = "....";
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    chain.unchecked = true;
    gives(OK, rent_pay(&chain, ALICE, BOB, 100 * TOKEN));
    chain_node(&chain, rig_key(NODE_0 + 3), 1, 0, DSDN_NODE_ACTIVE);
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_zone], 1, no_error()));
    uint32_t zone = dsdn_zone_insert(rig_state(), far);
    for (int i = 0; i < NODE_CNT; i++) {
        struct dsdn_row_node *n =
            dsdn_node_edit_indexed(rig_state(), dsdn_node_find(rig_state(), rig_key(NODE_0 + i)));
        memcpy(n->operator, rig_key(operators[i]), 32);
        if (i >= 2) n->zone = zone;
        dsdn_state_settle(rig_state());
    }
    rig.on_turn = deliver;
    rig.options.progress = on_progress;
    rig_become(BOB);
    return 0;
}

static uint32_t object_row(void)
{
    return dsdn_query_object(rig_state(), rig_key(BOB), object);
}

static void add_replica(uint32_t chunk, int node, char state)
{
    struct dsdn_state *s = rig_state();
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, chunk);
    uint8_t key[64];
    memcpy(key, k->chunk, 32);
    memcpy(key + 32, rig_key(NODE_0 + node), 32);
    succeeds(dsdn_table_reserve(&s->tables[dsdn_TABLE_replica], 1, no_error()));
    dsdn_replica_edit(s, dsdn_replica_insert(s, key))->state = state == 'L'   ? DSDN_REPLICA_LIVE
                                                               : state == 'A' ? DSDN_REPLICA_ASSIGNED
                                                                              : DSDN_REPLICA_SUSPECT;
    *(state == 'S' ? &k->suspects[k->suspects_cnt++] : &k->holders[k->holders_cnt++]) =
        dsdn_node_find(s, key + 32);
    if (state == 'L') k->live_cnt++;
    if (state != 'A') k->open_ms = 0;
    dsdn_state_settle(s);
}

/* A new object.  Each word is a chunk, with a letter for each node: Live, Assigned, Suspect or '.'.  "????"
 * is not declared.  `codes` has the digits k and n of each stripe. */
static void make_object(uint8_t copies, const char *chunks, const char *codes)
{
    uint32_t cnt = (uint32_t)(strlen(chunks) + 1) / 5;
    uint8_t row = 0;
    object[0]++;
    *net.trace = *rig.notices = 0;
    rig_event(BOB, dsdn_EVENT_object_declared,
              &(struct dsdn_ev_object_declared){.object = object,
                                                .owner = rig_key(BOB),
                                                .size = (uint64_t)cnt * CHUNK_SIZE,
                                                .chunk_count = cnt,
                                                .rf = copies});
    for (uint32_t i = 0; i < cnt && chunks[(size_t)5 * i] != '?'; i++) {
        const uint8_t hash[32] = {object[0], (uint8_t)i},
                      ec[] = {*codes & 15, *codes ? codes[1] & 15 : 0, row};
        struct dsdn_ev_chunk_declared e = {.chunk = hash,
                                           .object = object,
                                           .index = i,
                                           .size = CHUNK_SIZE,
                                           .leaf_size = DSDN_LEAF_BYTES,
                                           .leaf_root = hash};
        if (*codes) e.ec = (struct dsdn_list){ec, 1, sizeof ec};
        if (*codes && ++row == ec[1]) row = 0, codes += 2;
        rig_event(BOB, dsdn_EVENT_chunk_declared, &e);
    }
    for (uint32_t i = 0; chunks[i]; i++)
        if (strchr("LAS", chunks[i]))
            add_replica(dsdn_query_chunk(rig_state(), object_row(), i / 5), (int)(i % 5), chunks[i]);
}

/* ---- status ---- */

static struct dsdn_file_status status;

static void trace_copy(void *self, const struct dsdn_copy *c)
{
    (void)self;
    assert_int_not_equal(status.wanted, 0);
    TRACE("%u:%d%c %s,", c->chunk, number_of(c->node), "ALSU"[c->state], c -> zone);
}

static int get_status(bool verify)
{
    const struct dsdn_status_options o = {
        .struct_size = sizeof o, .file = hex_of(object, 64), .verify = verify, .each = trace_copy};
    status.struct_size = sizeof status;
    return dsdn_get_status(rig.client, &o, &status, no_error());
}

static void copies_count_if_they_are_live_and_reachable(void **unused)
{
    static const struct {
        uint8_t copies;
        const char *chunks, *codes, *nodes, *counts, *failure;
    } cases[] = {
        {3, "LLL.", "", "...x", "3/3 z2 o2 0+0", ""},
        {2, "LL..", "", "....", "2/2 z1 o2 0+0", ""},
        {2, "LLLL .LL. LLLL", "", "....", "2/2 z2 o1 0+0", ""},
        {3, "LLL. LL.L", "", "..x.", "2/3 z1 o2 0+0 unreachable", ""},
        {3, "LLA. LLL.", "", "....", "2/3 z1 o2 0+0 repairing",
         "fewer copies than requested for 1 of 2 chunks"},
        {2, "LS..", "", ".x..", "1/2 z1 o1 0+0", "fewer copies"},
        {1, "S...", "", "....", "0/1 z0 o0 0+0", "fewer copies"},
        {1, "L... .L.. L...", "", "x...", "0/1 z0 o0 0+0 unreachable", "no node responds for 2 of 3 chunks"},
        {1, "L... ???? ????", "", "....", "0/1 z0 o0 0+0", "requested for 2 of 3 chunks"},
        {1, "L... .L..", "12", "....", "2/2 z1 o2 1+1", ""},
        {1, "L... .L.. L... ..L. ...L", "1223", "....", "2/2 z2 o3 2+1", ""},
        {1, "L... .L.. L... ..L. ...L", "1223", ".x..", "1/2 z2 o3 2+1 unreachable", ""},
        {1, "L..L .L.. ..S.", "23", "....", "1/2 z2 o3 2+1", "no live replica for 1 of 3 pieces"},
        {1, "L... .L.. ..L.", "23", ".xx.", "0/2 z1 o1 2+1 unreachable", "no node responds for 2 of 3"},
        {1, "A... .A.. ....", "23", "....", "0/2 z0 o0 2+1 repairing", "no live replica for 3 of 3 pieces"},
    };
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        char counts[128];
        make_object(cases[i].copies, cases[i].chunks, cases[i].codes);
        net.nodes = cases[i].nodes;
        int rc = get_status(false);
        (void)snprintf(counts, sizeof counts, "%u/%u z%u o%u %u+%u%s%s", status.copies, status.wanted,
                       status.zones, status.operators, status.erasure_data, status.erasure_parity,
                       status.unreachable ? " unreachable" : "", status.repairing ? " repairing" : "");
        assert_string_equal(counts, cases[i].counts);
        assert_has(rig.error.message, cases[i].failure);
        assert_int_equal(rc, *cases[i].failure ? DSDN_E_INCOMPLETE : DSDN_OK);
        assert_int_equal(*rig.notices != 0, status.unreachable);
    }
}

static void each_replica_and_each_unreachable_node_is_reported(void **unused)
{
    (void)unused;
    make_object(1, "L... .L.. ..L. ...A ...S L...", "");
    net.nodes = "xn..";
    fails(INCOMPLETE, "3 of 6", get_status(false));
    assert_string_equal(net.trace, "0:0U zone,1:1U zone,2:2L far,3:3A far,4:3S far,5:0U zone,");
    assert_has(rig.notices, "is unreachable: refused; the coordinator last reached it 5 min");
    assert_has(rig.notices, "is unreachable: the log has no address for it\n");
    dsdn_object_edit(rig_state(), object_row())->deleted = 1;
    succeeds(get_status(false));
    assert_true(status.deleted && net.probe_cnt == 2);
    fails(NOT_FOUND, "it was deleted", get_status(true));
    object[0]++;
    fails(NOT_FOUND, "no such object", get_status(false));
    assert_int_equal(status.wanted, 0);
}

static void verification_counts_complete_copies(void **unused)
{
    static const struct {
        const char *chunks, *codes, *nodes;
        uint32_t challenged, passed, verified;
        int rc;
        const char *warning;
    } cases[] = {
        {"LLL. LLAS", "", "....", 5, 5, 2, DSDN_OK, ""},
        {"LL.. L.L.", "", "..b.", 4, 3, 1, DSDN_E_PROOF, "[warning] chunk 1: "},
        {"LL..", "", "x...", 2, 1, 1, DSDN_E_PROOF, "unreachable"},
        {"L... A...", "", "....", 1, 1, 0, DSDN_E_INCOMPLETE, ""},
        {"L... ????", "", "....", 0, 0, 0, DSDN_E_INCOMPLETE, ""},
        {"L..L .L.. ..L.", "23", "....", 4, 4, 2, DSDN_OK, ""},
        {"L... .L.. L... .L.. ..L.", "1223", "..b.", 5, 4, 1, DSDN_E_PROOF, "chunk 4: "},
    };
    char many[17 * 5] = "";
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++) {
        make_object(1, cases[i].chunks, cases[i].codes);
        net.nodes = cases[i].nodes;
        assert_int_equal(get_status(true), cases[i].rc);
        assert_int_equal(status.challenged, cases[i].challenged);
        assert_int_equal(status.passed, cases[i].passed);
        assert_int_equal(status.verified, cases[i].verified);
        assert_has(rig.notices, cases[i].warning);
    }
    for (size_t i = 0; i + 1 < sizeof many; i++) many[i] = "LLLL "[i % 5];
    make_object(4, many, "");
    fails(PROOF, "17 of 68 replicas failed", get_status(true));
    assert_int_equal(net.out_max, 64);
}

static void a_probe_that_times_out_decides_nothing(void **unused)
{
    static const enum probe_result results[] = {PROBE_REACHABLE, PROBE_UNREACHABLE, PROBE_UNREACHABLE,
                                                PROBE_UNKNOWN};
    struct probe probes[100];
    const uint64_t begun = rig.ticks;
    (void)unused;
    net.nodes = ".xns";
    for (int i = 0; i < 100; i++) {
        probes[i] = (struct probe){.result = PROBE_REACHABLE};
        memcpy(probes[i].node, rig_key(NODE_0 + i % 4), 32);
    }
    succeeds(client_probe_nodes(rig.client, probes, 100, 50, no_error()));
    for (int i = 0; i < 100; i++) assert_int_equal(probes[i].result, results[i % 4]);
    assert_false(client_probe_refuses(rig.client, rig_key(NODE_0 + 3)));
    assert_int_equal(rig.ticks - begun, 50 + SECOND_MS);
    net.nodes = "xxxx";
    succeeds(client_probe_nodes(rig.client, probes, 100, 0, no_error()));
    assert_int_equal(probes[99].result, PROBE_UNREACHABLE);
}

/* ---- downloads ---- */

static int refuse_bytes(void *self, const void *bytes, size_t len)
{
    (void)self, (void)bytes;
    return len == 1 ? DSDN_E_AGAIN : DSDN_E_TOO_LARGE;
}

static int get(struct dsdn_get_options o)
{
    o.struct_size = sizeof o;
    o.file = hex_of(object, 64);
    *net.trace = 0;
    return dsdn_get_file(rig.client, &o, NULL, no_error());
}
#define GET(...) get((struct dsdn_get_options){.write = refuse_bytes, __VA_ARGS__})

static int fetch_and_stop(struct dsdn_error *why)
{
    int rc = net.world.chunk(net.world.self, net.want.chunk.index, &net.want.chunk, net.want.key, why);
    if (!rc) rc = net.world.fetch(net.world.self, &net.want, why);
    return rc ? rc : DSDN_E_INTERRUPTED;
}

static void live_holders_are_asked_first_and_former_ones_last(void **unused)
{
    static const struct {
        const char *chunks, *codes, *nodes;
        uint32_t index, attempt;
        const char *asked; /* '*' is any node; or a part of the error */
        int rc;
    } cases[] = {
        {"AL..", "", "....", 0, 0, "10", 0},
        {"LS..", "", "x...", 0, 0, "01", 0},
        {"AL..", "", "..xx", 0, 1, "10**", 0},
        {"AL..", "", "....", 0, 2, "10", 0},
        {"S...", "", "....", 0, 0, "0***", 0},
        {"LL..", "", "xx.x", 0, 0, "2", 0},
        {"LL..", "", "xxxx", 0, 0, "(the log lists 2); try again later (node ", DSDN_E_IO},
        {"L... .L..", "", "xxxx", 1, 0, "1", 0},
        {"L... ....", "", "....", 1, 0, "no node has chunk 1", DSDN_E_NOT_FOUND},
        {"L... ????", "", "....", 1, 0, "chunk 1 of the file is not declared", DSDN_E_INCOMPLETE},
        {"L... .L.. ..L.", "23", "x...", 0, 0, "0 1? 1 1", 0},
        {".... .L.. ..L.", "23", "..x.", 0, 0, " 0? 1 1?", 0},
        {"L... .L.. ..L.", "23", "..s.", 1, 1, "1*** 4 1 4", 0},
        {"L... .L.. ..L.", "23", "xxx.", 0, 0, "3 1 1 1", 0},
        {"L... .L.. ????", "23", "....", 1, 1, "1*** 4 1 0", 0},
        {"....", "", "....", 0, 0, "no node has chunk 0", DSDN_E_NOT_FOUND},
        {"L... .L.. ..L.", "23", "xxxx", 0, 0, "the log lists 3", DSDN_E_IO},
    };
    (void)unused;
    net.step = fetch_and_stop;
    for (size_t i = 0; i < COUNT(cases); i++) {
        make_object(1, cases[i].chunks, cases[i].codes);
        net.nodes = cases[i].nodes;
        net.want = (struct dsdn_download_want){.chunk.index = cases[i].index, .attempt = cases[i].attempt};
        assert_int_equal(GET(.len = 0), cases[i].rc ? cases[i].rc : DSDN_E_INTERRUPTED);
        for (size_t k = 0; cases[i].asked[k] && net.trace[k]; k++)
            if (cases[i].asked[k] == '*') net.trace[k] = '*';
        if (cases[i].rc)
            assert_has(rig.error.message, cases[i].asked);
        else
            assert_string_equal(net.trace, cases[i].asked);
    }
}

static int write_twice(struct dsdn_error *why)
{
    assert_int_equal(net.world.write(net.world.self, object, 0, why), DSDN_OK);
    assert_int_equal(net.world.write(net.world.self, object, 2, why), DSDN_E_TOO_LARGE);
    return net.world.write(net.world.self, object, 1, why);
}

static void a_retry_begins_with_another_holder_and_ranges_end_with_the_chunk(void **unused)
{
    (void)unused;
    make_object(2, "LL..", "");
    net.step = fetch_and_stop;
    net.want = (struct dsdn_download_want){.first = 1, .leaf_cnt = 1};
    fails(INTERRUPTED, "", GET(.offset = 3, .len = 4, .replace = true));
    assert_true(net.options.offset == 3 && net.options.len == 4 && net.options.replace);
    assert_true(net.fetch.offset == DSDN_LEAF_BYTES && net.fetch.len == DSDN_LEAF_BYTES);
    const char first = *net.trace;
    net.want = (struct dsdn_download_want){.first = 1, .leaf_cnt = 2, .attempt = 1};
    fails(INTERRUPTED, "", GET(.len = 0));
    assert_true(net.options.len == UINT64_MAX && net.fetch.len == DSDN_LEAF_BYTES + 5 &&
                net.trace[1] == first);
    net.step = write_twice;
    fails(IO, "write callback failed", GET(.len = 0));
    fails(USAGE, "either a path or", GET(.path = "both"));
    fails(USAGE, "either a path or", get((struct dsdn_get_options){.len = 0}));
}

static void silence_is_reported_once_and_ends_a_download(void **unused)
{
    struct manifest m;
    (void)unused;
    make_object(1, "L...", "");
    dsdn_set_timeout(rig.client, 31);
    const uint64_t begun = rig.ticks;
    fails(IO, "anything for 31 s", GET(.len = 0));
    assert_in_range(rig.ticks - begun, 31 * SECOND_MS + 1, 32 * SECOND_MS);
    assert_string_equal(rig.notices, "no node has sent anything for 5 s\n");
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    rig.client->self = &m;
    fails(IO, "anything for 30 s", client_get_manifest(rig.client, rig_key(BOB), object, &m, no_error()));
    assert_true(net.stop_cnt == 1 && rig.client->self == &m && !rig.client->out);
    dsdn_object_edit(rig_state(), object_row())->deleted = 1;
    fails(NOT_FOUND, "or it was deleted", GET(.len = 0));
}

/* ---- objects without a manifest ---- */

static int fetch_raw(uint32_t index)
{
    uint8_t *bytes;
    const uint8_t *key =
        dsdn_chunk_at(rig_state(), dsdn_query_chunk(rig_state(), object_row(), index))->chunk;
    int rc = client_raw_fetch(rig.client, key, "it", &bytes, no_error());
    if (!rc) assert_memory_equal(bytes + 9, object, 32);
    free(bytes);
    assert_true(!rig.client->out);
    return rc;
}

static void a_raw_chunk_comes_only_from_live_replicas(void **unused)
{
    (void)unused;
    make_object(1, "ALS. A.S.", "");
    net.nodes = "b...";
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    fails(NOT_FOUND, "no longer stored", fetch_raw(1));
    net.outs[net.out_cnt++] =
        (struct dsdn_client_out){.what = DSDN_CLIENT_LEAF, .offset = 9, .bytes = {object, 32}};
    end_transfer(rig_key(NODE_0 + 1), NULL);
    succeeds(fetch_raw(0));
    assert_string_equal(net.trace, "1");
    end_transfer(rig_key(NODE_0), NULL);
    fails(PROOF, "it: wrong block", fetch_raw(0));
    rig.cancels_at = rig.ticks + 1;
    fails(INTERRUPTED, "", fetch_raw(0));
    assert_int_equal(net.stop_cnt, 1);
}

static void raw_objects_are_declared_once_and_sent_again_to_other_nodes(void **unused)
{
    static struct raw_object objects[33];
    static const uint8_t bytes[33];
    struct raw_upload u = {.objects = objects, .cnt = 33, .put.copies = 2};
    struct quote q;
    (void)unused;
    for (size_t i = 0; i < u.cnt; i++) client_raw_prepare(&objects[i], (struct dsdn_view){bytes, i + 1});
    rig_turn_renewal_off();
    const uint64_t nonce = nonce_of(BOB);
    dsdn_set_timeout(rig.client, 1);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    client_raw_quote(rig.client, &u, &q);
    assert_int_equal(q.paid, 33 * (uint64_t)DSDN_RENT_LEAST);
    const uint64_t balance = chain_balance(&chain, BOB);
    fails(INCOMPLETE, "only 0 of 33", client_raw_store(rig.client, &u, no_error()));
    assert_int_equal(balance - chain_balance(&chain, BOB), q.fee);
    assert_true(nonce_of(BOB) == nonce + 2 && net.push_cnt == 33 && net.out_max == 16);
    client_raw_quote(rig.client, &u, &q);
    assert_true(!q.paid && !q.fee && !q.pay);

    u.cnt = 1;
    rig.ticks += 20 * SECOND_MS;
    net.nodes = "bbbb";
    *net.trace = 0;
    fails(INCOMPLETE, "only 0 of 1", client_raw_store(rig.client, &u, no_error()));
    assert_true(strlen(net.trace) == 2 && net.trace[0] != net.trace[1] && nonce_of(BOB) == nonce + 2);

    /* At this price the lease lasts for less than a day.  Only explicit days extend it. */
    chain_set(&chain, "storage_price", 10000 * PRICE);
    for (u.put.days = 0; u.put.days < 2; u.put.days++) {
        client_raw_quote(rig.client, &u, &q);
        assert_int_equal(q.pay != 0, u.put.days);
    }
}

static int fetch_two_chunks(struct dsdn_error *why)
{
    for (uint32_t i = 0; i < 2; i++) {
        net.want = (struct dsdn_download_want){.chunk.index = i};
        assert_int_equal(fetch_and_stop(why), DSDN_E_INTERRUPTED);
        TRACE(" ");
    }
    dsdn_object_edit(rig_state(), object_row())->deleted = 1;
    net.want.attempt = 1;
    return net.world.fetch(net.world.self, &net.want, why);
}

static void a_search_covers_later_chunks_and_ends_with_the_object(void **unused)
{
    (void)unused;
    make_object(1, "LL.. LLL.", "");
    net.nodes = "xx.x";
    net.step = fetch_two_chunks;
    fails(NOT_FOUND, "no node has chunk 1", GET(.len = 0));
    assert_true(net.trace[0] == '2' && strcmp(net.trace + 5, "3 ") == 0);
    net.step = NULL;
    object[0]++;
    fails(NOT_FOUND, "no such object", GET(.len = 0));
    make_object(1, "L...", "");
    net.nodes = "....";
    fails(IO, "anything for 10 s", dsdn_stat_file(rig.client, hex_of(object, 64), NULL, NULL, no_error()));
    fails(NOT_FOUND, "", dsdn_stat_file(rig.client, hex_of(object, 64), rig_key(CAROL), NULL, no_error()));
}

static struct raw_object raws[2];

static uint32_t raw_chunk(int i)
{
    return dsdn_query_chunk(rig_state(), dsdn_query_object(rig_state(), rig_key(BOB), raws[i].chunk.content),
                            0);
}

static void the_first_replica_goes_live(void)
{
    if (rig.ticks % MINUTE_MS == 500) add_replica(raw_chunk(0), 0, 'L');
}

static void a_raw_object_goes_to_its_assigned_node_and_each_replica_restarts_the_timeout(void **unused)
{
    struct raw_upload u = {.objects = raws, .cnt = 2, .put.copies = 2};
    uint8_t *bytes;
    (void)unused;
    for (size_t i = 0; i < 2; i++) client_raw_prepare(&raws[i], (struct dsdn_view){object, i + 1});
    dsdn_set_timeout(rig.client, 1);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    fails(INCOMPLETE, "only 0 of 2", client_raw_store(rig.client, &u, no_error()));
    add_replica(raw_chunk(1), 3, 'A');
    rig.ticks = 2 * HOUR_MS;
    rig.on_turn = the_first_replica_goes_live;
    *net.trace = 0;
    fails(INCOMPLETE, "only 1 of 2", client_raw_store(rig.client, &u, no_error()));
    assert_string_equal(net.trace + 1, "3");
    assert_int_equal(rig.ticks - 2 * HOUR_MS, 500 + 1100);
    fails(NOT_FOUND, "no longer stored", client_raw_fetch(rig.client, object, "it", &bytes, no_error()));
    memcpy(object, raws[0].chunk.content, 32);
    dsdn_object_edit(rig_state(), object_row())->deleted = 1;
    fails(NOT_FOUND, "no longer stored", fetch_raw(0));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_network, rig_end)

static void the_head_of_a_bucket_has_no_file_status(void **unused)
{
    (void)unused;
    memcpy(object, "DSDNHEAD", 9);
    object[0]--; /* make_object counts it up */
    make_object(1, "L...", "");
    fails(USAGE, "a part of a bucket", get_status(false));
    memset(object, 0, sizeof object);
}

INSTEAD(void, dsdn_download_widen, (struct dsdn_download * d))
{
    (void)d, TRACE("wider,");
}

INSTEAD(void, dsdn_download_got, (struct dsdn_download * d, uint32_t index, int code))
{
    (void)d, TRACE("got %u %d,", index, code);
}

INSTEAD(void, dsdn_download_decoded, (struct dsdn_download * d, uint32_t index, int code))
{
    (void)d, TRACE("decoded %u %d,", index, code);
}

INSTEAD(void, dsdn_download_written, (const struct dsdn_download *d, uint64_t *written, uint64_t *total))
{
    (void)d, *written = 3, *total = 4;
}

INSTEAD(const struct dsdn_file *, dsdn_download_file, (const struct dsdn_download *d))
{
    static const struct dsdn_file file = {.size = 4, .hash = {[31] = 5}, .name = "name", .type = "a/b"};
    (void)d;
    return &file;
}

static void trace_progress(void *self, const struct dsdn_progress *p)
{
    (void)self, TRACE("%s%s,", p->text, p->last ? "." : "");
}

/* Each step takes most of the timeout.  Two end with data from a node, and two only write. */
static int step_slowly(ERROR)
{
    static uint8_t bytes[40], hashes[32];
    const uint32_t step = net.want.id++;
    const struct dsdn_client_out outs[] = {
        {.what = DSDN_CLIENT_LEAVES, .user = &net.want, .bytes = {rig_key(ALICE), 32}},
        {.what = DSDN_CLIENT_LEAF,
         .user = &net.want,
         .offset = DSDN_LEAF_BYTES + 8,
         .bytes = {rig_key(BOB), 32}},
        {.what = DSDN_CLIENT_DONE, .user = &net.want, .decoded = step, .code = 1}};
    (void)why;
    net.want.first = 1, net.want.bytes = bytes, net.want.hashes = hashes;
    rig.ticks += 4 * SECOND_MS;
    for (size_t i = 0; step < 2 && i < COUNT(outs); i++) rig.client->out(rig.client->self, &outs[i]);
    assert_true(dsdn_equal32(hashes, rig_key(ALICE)) && dsdn_equal32(bytes + 8, rig_key(BOB)));
    net.far = step == 2;
    *net.next = step < 2 ? DSDN_DOWNLOAD_WAIT : step < 4 ? DSDN_DOWNLOAD_WORK : DSDN_DOWNLOAD_DONE;
    if (step == 4) rig.ticks += MINUTE_MS;
    return DSDN_OK;
}

static void a_slow_download_reports_changes_and_describes_the_file(void **unused)
{
    (void)unused;
    struct dsdn_file_info info = {.struct_size = sizeof info};
    make_object(1, "L...", "");
    const struct dsdn_get_options o = {
        .struct_size = sizeof o, .file = hex_of(object, 64), .write = refuse_bytes};
    rig.client->options.progress = trace_progress;
    net.step = step_slowly;
    dsdn_set_timeout(rig.client, 5);
    succeeds(dsdn_get_file(rig.client, &o, &info, no_error()));
    assert_string_equal(net.trace, "got 1 1,3 of 4 bytes,decoded 2 1,wider,3 of 4 bytes.,");
    assert_true(dsdn_equal32(info.object, object) && info.size == 4 && info.sha256[31] == 5 &&
                info.is_public);
    assert_true(!strcmp(info.name, "name") && !strcmp(info.type, "a/b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(copies_count_if_they_are_live_and_reachable),
        TEST(each_replica_and_each_unreachable_node_is_reported),
        TEST(verification_counts_complete_copies),
        TEST(a_probe_that_times_out_decides_nothing),
        TEST(live_holders_are_asked_first_and_former_ones_last),
        TEST(a_retry_begins_with_another_holder_and_ranges_end_with_the_chunk),
        TEST(silence_is_reported_once_and_ends_a_download),
        TEST(a_raw_chunk_comes_only_from_live_replicas),
        TEST(raw_objects_are_declared_once_and_sent_again_to_other_nodes),
        TEST(a_search_covers_later_chunks_and_ends_with_the_object),
        TEST(a_raw_object_goes_to_its_assigned_node_and_each_replica_restarts_the_timeout),
        TEST(the_head_of_a_bucket_has_no_file_status),
        TEST(a_slow_download_reports_changes_and_describes_the_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
