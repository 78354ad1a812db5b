/* link: --wrap=clock_ticks --wrap=clock_time --wrap=dsdn_follow_engine --wrap=dsdn_engine_state
   --wrap=dsdn_follow_sequencer --wrap=dsdn_sequencer_finality --wrap=dsdn_engine_root --wrap=mock_user
   --wrap=mock_heard --wrap=mock_missed --wrap=mock_misses --wrap=trail_write_find --wrap=trail_find
   --wrap=trail_sequence --wrap=dsdn_request_is_admin --wrap=dsdn_schedule_choose --wrap=trail_wrote
   --wrap=mock_say --wrap=dsdn_answer_text --wrap=dsdn_follow_status --wrap=mock_proof --wrap=mock_chunks
   --wrap=dsdn_request_after --wrap=node_health_answer --wrap=dsdn_answer_error --wrap=dsdn_io_sync_dir
   --wrap=rewards_sum --wrap=rewards_write_list --wrap=dsdn_reward_of --wrap=rewards_write_receipt
   --wrap=rewards_write_lease --wrap=chain_call --wrap=dsdn_submitter_new --wrap=dsdn_submitter_post
   --wrap=dsdn_submitter_run --wrap=dsdn_submitter_state */
/* The routes of `dsdn-coordinator serve` about nodes, objects and scheduling, on a state that is made row by
 * row.  Nodes 0 ("a") and 1 ("b") are played by the mock network; node 2 ("own") has its own key. */
#include "tests/support/placement_world.h"

#include "log/bucket_objects.h"
#include "roles/storage/placement.h"
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/node_health.h"
#include "sinks/schedule/schedule.h"
#include "tests/services/stubs.h"
#include "views/reports/rewards.h"
#include "views/network/chain_calls.h"

typedef void route(void *self, struct dsdn_request *r);
enum { ASSIGNED = DSDN_REPLICA_ASSIGNED, LIVE = DSDN_REPLICA_LIVE, SUSPECT = DSDN_REPLICA_SUSPECT, NONE };

static struct dsdn_state world;
static struct coordinator c;
static struct api api;
static struct {
    struct path dir;
    struct coordinator_options options;
    struct dsdn_sign_key user;
    struct trail_write write;
    struct trail_key trail;
    struct dsdn_schedule asked;
    struct dsdn_scheduled chosen;
    uint8_t object[32];
    char answer[1 << 15], events[1 << 18];
    void (*then)(struct dsdn_request *r);
    uint64_t waited_ms;
    enum dsdn_finality finality;
    bool unheard, missed, remote;
} t;

STUB(struct dsdn_engine *, dsdn_follow_engine, (struct dsdn_follow * f), NULL)
STUB(const struct dsdn_state *, dsdn_engine_state, (const struct dsdn_engine *e), &world)
STUB(const struct dsdn_sequencer *, dsdn_follow_sequencer, (const struct dsdn_follow *f), NULL)
STUB(enum dsdn_finality, dsdn_sequencer_finality, (const struct dsdn_sequencer *s, uint64_t sequence),
     called("batch %d", (int)sequence), t.finality)
STUB_VOID(dsdn_follow_status, (const struct dsdn_follow *f, struct dsdn_follow_status *out),
          *out = (struct dsdn_follow_status){.next = 9, .settled = 4})
STUB(int, dsdn_engine_root, (struct dsdn_engine * e, uint32_t threads, struct dsdn_roots *roots, ERROR),
     *roots = (struct dsdn_roots){.state = {0xcd}}, call_fails("root", why))
STUB(const struct dsdn_sign_key *, mock_user, (const struct mock *m), &t.user)
STUB(bool, mock_heard, (const struct mock *m, uint32_t node), !t.unheard)
STUB(bool, mock_missed, (const struct mock *m, uint32_t node, const uint8_t object[32]), t.missed)
STUB(bool, mock_misses, (struct mock * m, uint32_t node, const uint8_t object[32]), called("misses %u", node),
     true)
STUB_VOID(mock_proof, (struct mock * m, uint32_t replica, struct dsdn_text *text),
          dsdn_text_u64(text, replica))
STUB_VOID(mock_chunks, (struct mock * m, const uint8_t object[32], uint64_t size, struct dsdn_text *text),
          dsdn_text_u64(text, size))
STUB(const struct trail_write *, trail_write_find, (const struct trail *trail, const uint8_t id[32]),
     t.write.nonce ? &t.write : NULL)
STUB(const struct trail_key *, trail_find, (const struct trail *trail, const uint8_t key[32]),
     dsdn_equal32(key, t.trail.key) ? &t.trail : NULL)
STUB(bool, trail_sequence, (const struct trail *trail, uint64_t ordinal, uint64_t *sequence),
     *sequence = ordinal / 10, ordinal != 99)
STUB(bool, dsdn_request_is_admin, (const struct dsdn_request *r), !t.remote)
STUB_VOID(dsdn_request_after, (struct dsdn_request * r, uint64_t ms, void (*then)(struct dsdn_request *r)),
          t.waited_ms += ms, t.then = then)
STUB(struct dsdn_scheduled, dsdn_schedule_choose, (const struct dsdn_schedule *request), t.asked = *request,
     t.chosen)
STUB_VOID(node_health_answer, (struct coordinator * self, const uint8_t id[32], struct dsdn_request *r),
          called("health %u", dsdn_node_find(&world, id)))
STUB_VOID(dsdn_answer_error, (struct dsdn_request * r, unsigned status, const char *code, const char *text),
          called("%u %s", status, code))
FAILS(dsdn_io_sync_dir, (const struct dsdn_io *io, const char *path, ERROR), (io, path, why))

INSTEAD(const struct trail_write *, trail_wrote,
        (struct trail * trail, const uint8_t author[32], uint64_t nonce, const uint8_t message[32]))
{
    t.write = (struct trail_write){.id = {message[0]}, .nonce = nonce};
    memcpy(t.write.author, author, 32);
    return &t.write;
}

/* Signers are recorded by their rows in the table of nodes; the user is -1. */
INSTEAD(int, mock_say,
        (struct mock * m, const struct dsdn_sign_key *key, const struct dsdn_sign_key *also,
         const struct dsdn_text *events, uint64_t *nonce, uint8_t message[32], ERROR))
{
    called("by %d", (int)dsdn_node_find(&world, key->public_key));
    if (also) called("and %d", (int)dsdn_node_find(&world, also->public_key));
    (void)snprintf(t.events, sizeof t.events, "%s", events->bytes);
    *nonce = 6;
    memset(message, 0xee, 32);
    return call_fails("say", why);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    assert_string_equal(t.answer, "");
    (void)snprintf(t.answer, sizeof t.answer, "%u %s", status, text->bytes);
    json_t *document = json_loads(text->bytes, 0, NULL);
    assert_non_null(document);
    json_decref(document);
    dsdn_text_free(text);
}

static void add_node(const char *label, uint64_t own_key)
{
    struct spot spot = spot_of(own_key, 1);
    struct dsdn_sign_key key;
    mock_node_key(label, &key);
    if (!own_key) memcpy(spot.id, key.public_key, 32);
    struct dsdn_row_node *n = dsdn_node_edit(&world, world_node(&world, &spot));
    memcpy(n->label, label, n->label_len = (uint8_t)strlen(label));
    memcpy(n->address, "a.test:55", n->address_len = 9);
}

static uint32_t add_chunk(const uint8_t object[32])
{
    uint8_t id[32];
    id_of(world.tables[dsdn_TABLE_chunk].row_end, id);
    return world_chunk(&world, object, id, 2);
}

static const char *node_id(uint32_t row)
{
    return hex_of(dsdn_node_at(&world, row)->id);
}

static int set_up(void **unused)
{
    reset_stubs();
    memset(&t, 0, sizeof t);
    memset(&c, 0, sizeof c);
    c.seq.hooks = coordinator_hooks;
    t.dir = scratch_make();
    t.options.host.data = t.dir.text;
    t.user.public_key[0] = 0x77;
    c.seq.options = &t.options;
    c.api = &api;
    api = (struct api){.c = &c, .mock = (void *)&t};
    world_begin(&world, 5);
    (void)ADD_ROW(&world, dsdn_sys, head, "");
    add_node("a", 0);
    add_node("b", 0);
    add_node("own", 1);
    mock_object("file", t.object);
    add_chunk(t.object);
    dsdn_object_edit(&world, 0)->owner[0] = 0x77;
    dsdn_object_edit(&world, 0)->size = 50;
    return 0;
}

static int tear_down(void **unused)
{
    json_decref(api.scheduler);
    dsdn_state_free(&world);
    scratch_remove(&t.dir);
    return 0;
}

static const char *ask(route *handler, struct dsdn_request r)
{
    *t.answer = *t.events = *calls = 0;
    t.waited_ms = 0;
    handler(&c, &r);
    while (!*t.answer && t.waited_ms) t.then(&r);
    if (r.gone) r.gone(&r);
    return t.answer;
}

static const char *get(route *handler, const char *name)
{
    return ask(handler, (struct dsdn_request){.values = {{.given = name != NULL, .text = name}}});
}

/* In the body, ' stands for ". */
static __attribute__((format(printf, 3, 4))) const char *post(route *handler, const char *name,
                                                              const char *format, ...)
{
    char body[4096];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(body, sizeof body, format, args);
    va_end(args);
    for (char *quote; (quote = strchr(body, '\''));) *quote = '"';
    return ask(handler, (struct dsdn_request){
                            .values = {{.text = name}}, .body = (uint8_t *)body, .body_len = strlen(body)});
}

static void a_bad_request_names_its_first_fault(void **unused)
{
    static const struct {
        route *handler;
        const char *body, *code, *detail;
    } cases[] = {
        {api_register, "", "MALFORMED", "the body must"},
        {api_node_stats_post, "{", "MALFORMED", ""},
        {api_schedule, "[]", "MALFORMED", "the body must"},
        {api_scheduler, "[]", "MALFORMED", "the body must"},
        {api_register, "{'bundle':'zz'}", "MALFORMED", "bundle:"},
        {api_register, "{'bundle':'00'}", "MALFORMED", ""},
        {api_register, "{'id':'a','zone':'','addr':'a.test:1'}", "MALFORMED", "zone'"},
        {api_register, "{'id':'a','zone':'z','addr':'a.test'}", "MALFORMED", "addr:"},
        {api_register, "{'id':'a','zone':'z','addr':'a.test:1','capacity_gb':0}", "MALFORMED", "capacity_gb"},
        {api_register, "{'id':'a','zone':'z','addr':'a.test:1','capacity_gb':4294967296}", "MALFORMED",
         "capacity_gb"},
        {api_object_register, "{}", "MALFORMED", "hash"},
        {api_object_register, "{'hash':'x'}", "MALFORMED", "size"},
        {api_object_register, "{'hash':'x','size':68719476737}", "OUT_OF_RANGE", "size"},
        {api_object_register, "{'hash':'file','size':49}", "CONFLICT", ""},
        {api_object_register, "{'hash':'file','size':51}", "CONFLICT", ""},
        {api_missing, "{}", "MALFORMED", "hash"},
        {api_missing, "{'hash':'x','node_id':'a'}", "OBJECT_UNKNOWN", "x"},
        {api_healed, "{'hash':'file','node_id':'y'}", "NODE_UNKNOWN", "y"},
        {api_missing, "{'hash':'file','node_id':'own'}", "SIGNATURE_NEEDED", "the node has"},
        {api_node_stats_post, "{'cpu_free':-0.5}", "OUT_OF_RANGE", "cpu_free"},
        {api_node_stats_post, "{'gpu_free':'1'}", "OUT_OF_RANGE", "gpu_free"},
        {api_node_stats_post, "{'io_pressure':1000000000001}", "OUT_OF_RANGE", "io_pressure"},
        {api_scheduler, "{'w_cpu':1,'w_disk':1}", "MALFORMED", "unknown weight"},
        {api_scheduler, "{'w_io':1000001}", "OUT_OF_RANGE", "w_io"},
        {api_schedule, "{'id':'j','cpu':0,'mem':1,'disk':0}", "MALFORMED", "cpu"},
        {api_schedule, "{'id':'j','cpu':1,'mem':0,'disk':0}", "MALFORMED", "mem"},
        {api_schedule, "{'id':'j','cpu':1,'mem':1}", "MALFORMED", "disk"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_has(post(cases[i].handler, "a", "%s", cases[i].body), "'code':'%s'", cases[i].code);
        assert_has(t.answer, "'detail':'%s", cases[i].detail);
        assert_calls("");
    }
}

static void a_known_node_is_updated_if_anything_differs(void **unused)
{
    static const struct {
        const char *zone, *address;
        int gb;
    } cases[] = {{"zone-1", "a.test:55", 100}, {"zone-0", "a.test:55", 100},  {"zone-11", "a.test:55", 100},
                 {"zone-1", "a.test:5", 100},  {"zone-1", "a.test:555", 100}, {"zone-1", "a.test:54", 100},
                 {"zone-1", "a.test:56", 100}, {"zone-1", "a.test:55", 99},   {"zone-1", "a.test:55", 101}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        post(api_register, NULL, "{'id':'b','zone':'%s','addr':'%s','capacity_gb':%d}", cases[i].zone,
             cases[i].address, cases[i].gb);
        assert_calls("by -1 and 1");
        assert_has(t.events, "'%s','payload':{'node_id':'%s'", i ? "NodeUpdated" : "NodeRegistered",
                   node_id(1));
        assert_has(t.events, "'zone':'%s','address':'%s','capacity_gb':%d", cases[i].zone, cases[i].address,
                   cases[i].gb);
    }
    assert_has(t.answer,
               "202 "
               "{'summary':{'event_id':'ee%062d','state':'pending'},'details':{'see':'/event/"
               "ee%062d','author':'77%062d','nonce':6}",
               0, 0, 0);
    dsdn_node_edit(&world, 1)->status = DSDN_NODE_CLOSED;
    post(api_register, NULL, "{'id':'b','zone':'z','addr':'a.test:1'}");
    assert_has(
        t.events,
        "'operator':'77%062d','role':1,'node_class':0,'zone':'z','address':'a.test:1','capacity_gb':100,", 0);
    assert_has(post(api_register, NULL, "{'id':'%064d','zone':'z','addr':'a.test:1'}", 0),
               "SIGNATURE_NEEDED");
    post(api_register, NULL, "{'id':'%063dz','zone':'z','addr':'a.test:1'}", 0);
    assert_has(t.events, "'label':'%063dz'", 0);
}

static void an_object_is_declared_by_hash_or_label(void **unused)
{
    static const int failures[][2] = {
        {DSDN_E_AUTHORITY, 403}, {DSDN_E_MALFORMED, 400}, {DSDN_E_TOO_LARGE, 400}, {DSDN_E_IO, 503}};
    post(api_object_register, NULL, "{'hash':'file','size':50}");
    assert_calls("by -1");
    assert_has(t.events,
               "{'object':'%s','owner':'77%062d','size':'50','chunk_count':1,'rf':3,'visibility':1,'enc':0,'"
               "manifest':null}},50]",
               hex_of(t.object), 0);
    post(api_object_register, NULL, "{'hash':'%064d','size':68719476736}", 5);
    assert_has(t.events, "'object':'%064d'", 5);
    assert_has(t.events, "'chunk_count':1024,");
    post(api_object_register, NULL, "{'hash':'%065d','size':0}", 50);
    assert_lacks(t.events, "'object':'0000");
    post(api_object_register, NULL, "{'hash':'%063dz','size':0}", 0);
    assert_lacks(t.events, "'object':'0000");
    dsdn_object_edit(&world, 0)->deleted = 1;
    for (size_t i = 0; i < COUNT(failures); i++) {
        fail_named("say", failures[i][0]);
        assert_has(post(api_object_register, NULL, "{'hash':'file','size':51}"), "%d {", failures[i][1]);
    }
}

static void a_report_waits_ten_seconds_for_proofs_that_are_due(void **unused)
{
    enum { UNHEARD = 1, UNDECLARED, OPEN, MISSED };
    static const struct {
        bool healed;
        uint8_t a, b, special;
        bool waits;
        int status;
        const char *calls;
    } cases[] = {{false, LIVE, NONE, UNHEARD, false, 202, "misses 0 by 0"},
                 {false, SUSPECT, ASSIGNED, 0, false, 202, "misses 0 by 0"},
                 {false, ASSIGNED, NONE, 0, true, 503, ""},
                 {false, LIVE, NONE, UNDECLARED, true, 404, ""},
                 {false, NONE, NONE, 0, false, 404, ""},
                 {false, NONE, NONE, OPEN, true, 404, ""},
                 {false, NONE, ASSIGNED, OPEN, false, 404, ""},
                 {false, NONE, LIVE, MISSED, false, 404, ""},
                 {true, LIVE, ASSIGNED, 0, false, 202, "by 0"},
                 {true, LIVE, NONE, UNHEARD, true, 202, "by 0"},
                 {true, SUSPECT, LIVE, MISSED, false, 202, "by 0"},
                 {true, SUSPECT, ASSIGNED, 0, true, 202, "by 0"},
                 {true, ASSIGNED, NONE, 0, true, 503, ""},
                 {true, NONE, LIVE, 0, false, 404, ""},
                 {true, NONE, LIVE, MISSED, false, 202, "by 1"},
                 {true, NONE, NONE, MISSED, false, 404, ""}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        const uint8_t object[32] = {(uint8_t)(i + 1)};
        uint32_t chunk = add_chunk(object), replica = world.tables[dsdn_TABLE_replica].row_end;
        if (cases[i].a != NONE) world_replica(&world, chunk, 0, cases[i].a);
        if (cases[i].b != NONE) world_replica(&world, chunk, 1, cases[i].b);
        t.unheard = cases[i].special == UNHEARD;
        t.missed = cases[i].special == MISSED;
        dsdn_chunk_edit(&world, chunk)->open_ms = cases[i].special == OPEN;
        dsdn_object_edit(&world, dsdn_object_find(&world, object))->chunk_count +=
            cases[i].special == UNDECLARED;
        post(cases[i].healed ? api_healed : api_missing, NULL, "{'hash':'%s','node_id':'a'}", hex_of(object));
        assert_has(t.answer, "%d {", cases[i].status);
        assert_int_equal(t.waited_ms, cases[i].waits ? 10000 : 0);
        assert_calls(cases[i].calls);
        if (cases[i].status != 202) continue;
        if (cases[i].healed)
            assert_has(t.events, "[%u]", replica);
        else
            assert_has(t.events, "{'chunk':'%s','node':'%s','observed':'1000000'}",
                       hex_of(dsdn_chunk_at(&world, chunk)->chunk), node_id(0));
    }
}

static void long_lists_are_cut(void **unused)
{
    for (int i = 0; i < 1025; i++) world_replica(&world, add_chunk(t.object), 0, LIVE);
    post(api_healed, NULL, "{'hash':'file','node_id':'a'}");
    assert_has(t.events, ",1023]");
    assert_int_equal(count_in(get(api_object_one, "file"), "\"index\""), 64);
    assert_lacks(t.answer, "'ordinal':99");
    for (uint64_t i = 0; i < 300; i++) api_behind(&api, i, 0);
    assert_int_equal(api.behind_cnt, 256);
}

static void a_node_is_found_by_key_or_by_a_unique_label(void **unused)
{
    static const char *const unknown[] = {"", "ow", "owm", "owo", "owner", "gone"};
    static route *const routes[] = {api_node_one, api_node_stats, api_rewards};
    static const char *const labels[] = {"a", "twin", "twin", "", "owns", "oww", "oaa", "gone", "own"};
    for (size_t i = 0; i < COUNT(labels); i++) add_node(labels[i], 2 + i);
    dsdn_node_erase(&world, 10);
    dsdn_node_erase(&world, 11);
    for (size_t i = 0; i < COUNT(unknown); i++)
        assert_has(get(routes[i % 3], unknown[i]), "404 {'code':'NODE_UNKNOWN'");
    assert_has(get(api_node_one, hex_of(t.object)), "NODE_UNKNOWN");
    assert_has(get(api_node_one, "own"), "{'id':'%s','status':'active'}", node_id(2));
    assert_has(get(api_node_one, "a"), "%s", node_id(0));
    assert_has(get(api_node_one, "twin"), "409 {'code':'AMBIGUOUS'");
    dsdn_node_edit(&world, 4)->status = DSDN_NODE_CLOSED;
    dsdn_node_edit(&world, 5)->status = DSDN_NODE_PENDING;
    dsdn_node_edit(&world, 6)->status = DSDN_NODE_BANNED;
    assert_has(get(api_nodes, NULL), "{'nodes':9,'active':7,'capacity_gb':900}");
    assert_int_equal(count_in(t.answer, "label"), 9);
    api.mock = NULL;
    assert_has(get(api_node_one, "a"), "AMBIGUOUS");
    assert_has(get(api_object_one, "file"), "400 {'code':'BAD_ID'");
    assert_has(get(api_object_one, memset((char[65]){0}, 'z', 64)), "BAD_ID");
    assert_has(get(serve_node_health, "b"), "CATCHING_UP");
    c.seq.host.has_state = true;
    assert_has(get(serve_node_health, "twin"), "AMBIGUOUS");
    assert_calls("");
    get(serve_node_health, "b");
    assert_calls("health 1");
    c.api = NULL;
    get(serve_node_health, "b");
    assert_calls("400 PARAMETER");
    get(serve_node_health, memset((char[65]){0}, 'z', 64));
    assert_calls("400 PARAMETER");
}

static void a_node_is_described_with_its_events(void **unused)
{
    static const char audit[] = "'audit':{'next':9,'settled':4,'events':[{'sequence':1,'ordinal':12,'type':'"
                                "NodeRegistered'},{'sequence':3,'ordinal':34,'type':'NodeUpdated'}]}";
    struct dsdn_row_node *n = dsdn_node_edit(&world, 1);
    n->replica_cnt = 2, n->used_bytes = 3, n->last_seen_ms = 4, n->last_seen_height = 5, n->registered_ms = 6;
    t.trail = (struct trail_key){.first = {12, 0x0101}, .newest = {34, 0x0102}};
    memcpy(t.trail.key, n->id, 32);
    assert_has(get(api_node_one, "b"),
               "'label':'b','zone':'zone-1','addr':'a.test:55','capacity_gb':100,'status':'active','role':1,'"
               "operator':'%064d','registered_ms':6},%s",
               0, audit);
    assert_has(get(api_node_stats, "b"),
               "'replicas':2,'used_bytes':3,'stats':null,'stats_ms':null},'details':{'capacity_gb':100,'last_"
               "seen_ms':4,'last_seen_height':5},%s",
               audit);
    struct dsdn_sys_row_heartbeat *beat = ADD_ROW(&world, dsdn_sys, heartbeat, n->id);
    beat->applied_seq = 7, beat->applied_root[0] = 8;
    assert_has(get(api_node_stats, "b"), "'applied_seq':7,'applied_root':'0800");
    assert_has(get(api_placement, "file"), "%s", audit);
    t.chosen.node = 1;
    assert_has(post(api_schedule, NULL, "{'id':'j','cpu':1,'mem':1,'disk':0}"), "%s", audit);
    assert_has(get(serve_health, NULL), "'events':[]");
    memcpy(t.trail.key, t.object, 32);
    assert_has(get(api_placement, "file"), "%s", audit);
    assert_has(get(api_object_one, "file"), "%s", audit);
}

static void an_object_has_the_copies_of_its_weakest_chunk(void **unused)
{
    static const uint8_t replicas[][3] = {{0, 0, LIVE}, {0, 1, SUSPECT}, {0, 2, ASSIGNED},
                                          {1, 0, LIVE}, {1, 1, LIVE},    {1, 2, SUSPECT}};
    struct dsdn_row_object *o = dsdn_object_edit(&world, 0);
    add_chunk(t.object);
    for (size_t i = 0; i < COUNT(replicas); i++)
        world_replica(&world, replicas[i][0], replicas[i][1], replicas[i][2]);
    dsdn_replica_edit(&world, 2)->heal_from = 0;
    dsdn_replica_edit(&world, 1)->since_ms = 8;
    o->declared_ms = 7;
    assert_has(get(api_object_one, "file"), "{'hash':'%s','size':50,'live_copies':1,'missing':1}",
               hex_of(t.object));
    assert_has(t.answer,
               "'owner':'77%062d','rf':2,'deleted':false,'declared_ms':7,'chunk_count':2,'chunks':[{'index':"
               "0,'chunk':'%s','size':10000,",
               0, hex_of(dsdn_chunk_at(&world, 0)->chunk));
    assert_has(t.answer, "{'node':'%s','label':'b','state':'missing','since_ms':8}", node_id(1));
    assert_has(t.answer, "'ordinal':2,'type':'ReplicaAssigned'},{'sequence':0,'ordinal':3}");
    assert_int_equal(count_in(t.answer, "\"ReplicaAssigned"), 5);
    o->deleted = 1;
    assert_has(get(api_object_one, "file"), "'deleted':true");
    o->deleted = 0;
    o->root[0] = 9;
    assert_has(get(api_object_one, "file"),
               "{'hash':'09%062d','size':50,'live_copies':1,'missing':1},'details':{'key':'%s'", 0,
               hex_of(t.object));
    o->chunk_count = BUCKET_SLOTS;
    assert_has(get(api_object_one, "file"), "'live_copies':0,'missing':0}");
    memcpy(o->root, "DSDNPACK", 8); /* its empty and deleted slots do not count */
    assert_has(get(api_object_one, "file"), "'live_copies':1,'missing':1}");
    dsdn_chunk_edit(&world, 0)->deleted = 1;
    assert_has(get(api_object_one, "file"), "'live_copies':2,'missing':0}");
    o->chunk_count = o->declared_cnt = 3;
    assert_has(get(api_object_one, "file"), "'live_copies':0,'missing':1}");
}

static void a_placement_is_that_of_the_first_chunk(void **unused)
{
    struct dsdn_placement plan;
    assert_has(get(api_placement, "x"), "OBJECT_UNKNOWN");
    assert_has(get(api_placement, "file"), "{'rf':3,'found':3},'details':{'hash':'%s'", hex_of(t.object));
    for (uint64_t i = 2; i < 11; i++) add_node("", i);
    dsdn_object_edit(&world, 0)->root[0] = 9;
    dsdn_placement_of(&world, NOW, dsdn_chunk_at(&world, 0)->chunk, 1, &plan);
    for (unsigned rf = 0; rf <= 17; rf++) {
        ask(api_placement,
            (struct dsdn_request){.values = {{.text = "file"}, {.given = true, .number = rf}}});
        if (rf == 0 || rf == 17)
            assert_has(t.answer, "OUT_OF_RANGE");
        else
            assert_has(t.answer, "{'rf':%u,'found':%u},'details':{'hash':'09%062d','nodes':[{'id':'%s'", rf,
                       rf < 12 ? rf : 12, 0, node_id(plan.node[0]));
    }
}

static void a_heartbeat_replaces_the_report_only_if_it_has_one(void **unused)
{
    assert_has(post(api_node_stats_post, "own", "{}"), "SIGNATURE_NEEDED");
    assert_has(post(api_node_stats_post, "x", "{}"), "NODE_UNKNOWN");
    assert_has(post(api_node_stats_post, "b", "{'x':'%02041d'}", 0), "at most 2048 bytes");
    assert_has(post(api_node_stats_post, "b", "{'x':'%02040d','bundle':null}", 0), "202 {");
    assert_calls("by 1");
    assert_has(t.events, "{'node_id':'%s','applied_seq':'8','applied_root':'cd00", node_id(1));
    assert_has(get(api_node_stats, "b"), "000'},'stats_ms':1000000}");
    post(api_node_stats_post, "b", "{'cpu_free':0,'io_pressure':1000000000000}");
    post(api_node_stats_post, "b", "{}");
    post(api_node_stats_post, "b", "{'bundle':null}");
    for (int i = 0; i < 2; i++) {
        fail_named(i ? "root" : "dsdn_io_sync_dir", DSDN_E_IO);
        assert_has(post(api_node_stats_post, "b", "{'cpu_free':1}"), "503 {");
        assert_calls("");
    }
    assert_has(get(api_node_stats, "b"), "'stats':{'cpu_free':0,'io_pressure':1000000000000},");
    assert_has(get(api_node_stats, "a"), "'stats':null");
}

static void the_scheduler_gets_the_weights_and_the_reports(void **unused)
{
    static const char job[] = "{'id':'job','cpu':2,'mem':3,'disk':4}";
    static const double weights[] = {0, 2.5, 1, 4, 1e6}, reported[] = {1, 2, -1, 4, 5};
    double stats[] = {-1, -1, -1, -1, -1};
    uint8_t workload[32];
    post(api_scheduler, NULL, "{'w_cpu':0,'w_ram':2.5}");
    post(api_scheduler, NULL, "{'w_latency':4,'w_io':1000000}");
    fail_call(1, DSDN_E_IO);
    assert_has(post(api_scheduler, NULL, "{'w_gpu':3}"), "503 {");
    t.remote = true;
    assert_has(post(api_scheduler, NULL, "{'w_gpu':3}"), "403 {'code':'NOT_LOCAL'");
    assert_has(post(api_scheduler, NULL, "{}"), "{'w_cpu':0.0,'w_ram':2.5,'w_gpu':1.0,'w_latency':4.0,'w_io':"
                                                "1000000.0},'details':{'recorded':false}");
    post(api_node_stats_post, "b", "{'cpu_free':1,'ram_free_mb':2,'latency_ms':4,'io_pressure':5}");
    t.chosen = (struct dsdn_scheduled){1, 2, true, true, 1.5};
    assert_has(post(api_schedule, NULL, "%s", job),
               "{'id':'job','node':'b','node_id':'%s'},'details':{'cpu':2,'mem':3,'disk':4,'judged_by':'cpu, "
               "mem, disk','score':1.5,'protocol_node_id':'%s','recorded':false}",
               node_id(1), node_id(2));
    assert_true(t.asked.cpu == 2 && t.asked.memory_gb == 3 && t.asked.disk_gb == 4 &&
                t.asked.time_ms == unix_ms);
    assert_true(t.asked.assumed_cpu == 16 && t.asked.assumed_memory_gb == 64);
    dsdn_tagged("dsdn/job/1", "job", 3, workload);
    assert_memory_equal(t.asked.workload, workload, 32);
    assert_memory_equal(t.asked.weights, weights, sizeof weights);
    t.asked.stats(t.asked.self, dsdn_node_at(&world, 1)->id, stats);
    assert_memory_equal(stats, reported, sizeof stats);
    t.chosen.node = DSDN_NO_ROW;
    assert_has(post(api_schedule, NULL, "%s", job), "that many free cores");
    t.chosen.checked = false;
    assert_has(post(api_schedule, NULL, "%s", job), "that much free disk");
    api.mock = NULL;
    t.chosen = (struct dsdn_scheduled){.planned = DSDN_NO_ROW};
    assert_has(post(api_schedule, NULL, "%s", job), "'judged_by':'disk','recorded'");
    assert_has(t.answer, "'warning':");
    assert_false(t.asked.assumed_cpu || t.asked.assumed_memory_gb);
}

static void a_write_has_a_state_and_a_finality(void **unused)
{
    static const struct {
        enum dsdn_finality finality;
        const char *name;
    } layers[] = {{DSDN_FINALITY_EMERGENCY, "emergency"},
                  {DSDN_FINALITY_QUORUM, "quorum"},
                  {DSDN_FINALITY_PRIMARY, "primary"}};
    assert_has(get(api_event, ""), "404 {'code':'EVENT_UNKNOWN'");
    t.write = (struct trail_write){
        .author = {1}, .nonce = 2, .sequence = 3, .ordinal = 34, .outcome = DSDN_OUTCOME_PRECONDITION};
    assert_has(get(api_event, ""),
               "'state':'pending','finality':null},'details':{'author':'01%062d','nonce':2}", 0);
    assert_has(t.answer, "'events':[]");
    t.write.state = TRAIL_APPLIED;
    for (size_t i = 0; i < COUNT(layers); i++) {
        t.finality = layers[i].finality;
        assert_has(get(api_event, ""),
                   "'state':'included','sequence':3,'ordinal':34,'outcome':null,'finality':'%s'",
                   layers[i].name);
        assert_calls("batch 3");
    }
    t.write.state = TRAIL_FINAL;
    assert_has(get(api_event, ""), "'finality':'settled'");
    assert_has(t.answer, "'events':[{'sequence':3,'ordinal':34}]");
}

static void the_system_is_described(void **unused)
{
    static const uint8_t author[32];
    static struct dsdn_da da = {.name = "da.test"};
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&world, 0);
    head->version = DSDN_PROTOCOL(3, 2, 1), head->authority[0] = 4, head->event_count = 5;
    c.seq.da = &da;
    c.seq.genesis.hash[0] = 6;
    c.seq.genesis.event.network_id = (struct dsdn_view){(const uint8_t *)"net", 3};
    c.seq.host.health = (struct health){.begun_ms = ticks_ms - 7, .head = 8};
    assert_has(get(api_system, NULL),
               "'network':'net','mock_da':true},'details':{'genesis':'06%062d','protocol':'3.2.1','da':'da."
               "test','authority':'04%062d','events':5,'uptime_ms':7}",
               0, 0);
    assert_has(get(api_system, ""), "CATCHING_UP");
    c.seq.host.has_state = true;
    api.mock = NULL;
    assert_has(get(api_system, ""), "'nonce':0}");
    assert_has(t.answer, "'mock_da':false");
    assert_has(get(serve_nonce, ""), "200 {'nonce':0}");
    ADD_ROW(&world, dsdn_sys, nonce, author)->highest = 9;
    assert_has(get(api_system, ""), "'nonce':9}");
    assert_has(get(serve_nonce, ""), "200 {'nonce':9}");

    assert_has(get(serve_ready, NULL),
               "'uptime_ms':7,'head':8,'ready':true,'reason':null,'nodes':3,'objects':1}");
    assert_has(t.answer, "{'ok':true}");
    c.seq.host.health.code = "DISK";
    assert_has(get(serve_ready, NULL), "503 {");
    assert_has(t.answer, "{'ok':false}");
    assert_has(get(serve_health, NULL), "200 {'alive':true,'summary':{'ok':true}");
    assert_has(t.answer, "'ready':false,'reason':'DISK','nodes'");
    c.api = NULL;
    assert_has(get(serve_health, NULL), "200 {'alive':true}");
}

static void only_a_mock_network_restricts_the_routes_that_sign(void **unused)
{
    for (int mock = 0; mock < 2; mock++) {
        int restricted = 0;
        for (const struct dsdn_route *r = serve_routes(&c.seq.serve.openapi, true, mock); r->method; r++)
            restricted += r->admin;
        assert_int_equal(restricted, mock ? 9 : 4);
    }
}

STUB(struct dsdn_reward_sum, rewards_sum,
     (const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms), called("sum %d", (int)time_ms),
     (struct dsdn_reward_sum){0})
STUB_VOID(rewards_write_list,
          (struct dsdn_text * text, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms,
           const struct dsdn_reward_sum *sum),
          called("list %d", (int)time_ms))
STUB(struct dsdn_reward, dsdn_reward_of, (const struct dsdn_state *s, uint32_t receipt, uint64_t time_ms),
     called("stage %d", (int)time_ms), (struct dsdn_reward){0})
STUB_VOID(rewards_write_receipt,
          (struct dsdn_text * text, const struct dsdn_state *s, uint32_t row, uint64_t time_ms),
          called("receipt %u %d", row, (int)time_ms))
STUB(bool, rewards_write_lease,
     (struct dsdn_text * text, const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms),
     called("lease %d", (int)time_ms), true)
STUB(bool, chain_call,
     (struct dsdn_text * text, const char *call, const struct dsdn_state *s, const uint8_t address[32],
      uint64_t time_ms),
     called("%d %d", *address, (int)time_ms), *call)

static void money_is_shown_at_the_later_of_the_clock_and_the_log(void **unused)
{
    static const uint8_t id[32];
    assert_has(get(api_receipt, ""), "404 {'code':'RECEIPT_UNKNOWN'");
    assert_has(get(api_lease, ""), "404 {'code':'LEASE_UNKNOWN'");
    assert_has(get(api_chain, ""), "400 {");
    (void)ADD_ROW(&world, dsdn, receipt, t.object);
    (void)ADD_ROW(&world, dsdn, receipt, id);
    (void)ADD_ROW(&world, dsdn, lease, id);
    t.trail = (struct trail_key){.first = {12, 0x0101}};
    for (int i = 0; i < 2; i++) {
        unix_ms = i ? 7 : 6, dsdn_sys_head_edit(&world, 0)->time_ms = i ? 6 : 7;
        assert_has(get(api_rewards, "b"), "200 {'summary':{'id':'%s',", node_id(1));
        assert_calls("sum 7 list 7");
        assert_has(get(api_receipt, ""), "'ordinal':12");
        assert_calls("stage 7 receipt 1 7");
        assert_has(get(api_lease, ""), "'ordinal':12");
        assert_calls("lease 7");
        assert_has(ask(api_chain, (struct dsdn_request){.values = {{.text = "get_stake"}, {.id = {5}}}}),
                   "'address':'0500");
        assert_calls("5 7");
    }
}

static struct dsdn_submit submission;

STUB(int, dsdn_submitter_new,
     (struct dsdn_da * given_da, const struct dsdn_submitter_options *options,
      struct dsdn_submitter **submitter, ERROR),
     called("namespace %d", options->post.ns[DSDN_NAMESPACE_LEN - 1]), call_fails("new", why))
STUB(int, dsdn_submitter_post,
     (struct dsdn_submitter * submitter, const struct dsdn_view *blobs, uint32_t blob_cnt, ERROR),
     called("%.*s", (int)blobs->len, (const char *)blobs->bytes), call_fails("post", why))
STUB(int, dsdn_submitter_run, (struct dsdn_submitter * submitter, uint64_t head, uint32_t timeout_ms, ERROR),
     ticks_ms += 10000, call_fails("run", why))
STUB(const struct dsdn_submit *, dsdn_submitter_state, (const struct dsdn_submitter *submitter), &submission)

static void a_blob_is_posted_outside_the_namespace_of_the_log(void **unused)
{
    static const char *const malformed[] = {"", "{", "{}", "{'data':''}", "{'data':'aGkh!!!!'}"};
    static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 1] = 5};
    static const char body[] = "{'data':'aGk='}";
    static struct dsdn_da da = {.name = "da.test"};
    c.seq.da = &da, c.seq.genesis.event.da_namespace = ns;
    for (size_t i = 0; i < COUNT(malformed); i++)
        assert_has(post(api_da_post, NULL, "%s", malformed[i]), "400 {");
    assert_has(post(api_da_post, NULL, "%s", body), "503 {");
    assert_int_equal(ticks_ms, 130000);
    submission.phase = DSDN_SUBMIT_FAILED;
    assert_has(post(api_da_post, NULL, "%s", body), "503 {");
    assert_int_equal(t.waited_ms, 0);
    submission = (struct dsdn_submit){.returned = 8, .commitments = {{4}}};
    for (unsigned call = 4; call--;) {
        fail_call(call, DSDN_E_IO);
        assert_has(post(api_da_post, NULL, "%s", body),
                   call ? "was made to fail" : "200 {'summary':{'height':8,'commitment':'BAAA");
        assert_int_equal(t.waited_ms, 0);
    }
    assert_calls("namespace 4 hi");
    assert_has(t.answer,
               "'namespace':'%058d','rpc_url':'da.test','get':{'jsonrpc':'2.0','id':1,'method':'blob.Get','"
               "params':[8,'AAAA",
               4);
    assert_has(t.answer, "AAAQ=','BAAA");
    api.mock = NULL;
    assert_has(post(api_da_post, NULL, "%s", body), "NOT_MOCK");
}

static void routes_that_need_no_state_are_served_while_the_log_is_read(void **unused)
{
    for (const struct dsdn_route *r = serve_routes(&c.seq.serve.openapi, true, false); r->method; r++) {
        if (r->answer == faucet_pay || r->answer == faucet_challenge) assert_true(r->any_origin);
        if (r->any_phase && r->answer != serve_dashboard) called("%s", r->path);
    }
    assert_calls("/status /vitals /peers /health /ready /metrics /events /node/{id}/health /nonce/{id} "
                 "/faucet/{address} /faucet/{address} /genesis /network /checkpoints/{sequence} "
                 "/checkpoints/{sequence}/declarations /snapshots /da/post /da/metrics /da/routing "
                 "/fallback/status /fallback/proof /system/info /event/{id} /openapi.json /docs /docs.js");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_bad_request_names_its_first_fault),
        TEST(a_known_node_is_updated_if_anything_differs),
        TEST(an_object_is_declared_by_hash_or_label),
        TEST(a_report_waits_ten_seconds_for_proofs_that_are_due),
        TEST(long_lists_are_cut),
        TEST(a_node_is_found_by_key_or_by_a_unique_label),
        TEST(a_node_is_described_with_its_events),
        TEST(an_object_has_the_copies_of_its_weakest_chunk),
        TEST(a_placement_is_that_of_the_first_chunk),
        TEST(a_heartbeat_replaces_the_report_only_if_it_has_one),
        TEST(the_scheduler_gets_the_weights_and_the_reports),
        TEST(a_write_has_a_state_and_a_finality),
        TEST(the_system_is_described),
        TEST(only_a_mock_network_restricts_the_routes_that_sign),
        TEST(money_is_shown_at_the_later_of_the_clock_and_the_log),
        TEST(a_blob_is_posted_outside_the_namespace_of_the_log),
        TEST(routes_that_need_no_state_are_served_while_the_log_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
