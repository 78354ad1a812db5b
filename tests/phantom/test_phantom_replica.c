/* link: --wrap=clock_ticks --wrap=phantom_clock_ns --wrap=dsdn_answer_text --wrap=dsdn_answer_error
   --wrap=phantom_seat_new --wrap=phantom_seat_tick --wrap=phantom_seat_status --wrap=phantom_seat_submit
   --wrap=phantom_duties_applied --wrap=phantom_links_applied --wrap=phantom_mint_restrict
   --wrap=phantom_peers_count --wrap=phantom_vertices_open --wrap=phantom_vertices_prune */
/* What a replica does with the batches of its seat, and what the routes then report.  The test takes the
 * place of the seat. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/phantom/node/routes.h"
#include "products/phantom/views/register.h"
#include "tests/phantom/seats.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include "views/catalogues.h"

static struct phantom_node node;
static struct phantom_node_options options;
static struct phantom_replica *hub;
static struct phantom_host host;
static struct chain *chain;
static struct path dir;
static char response[1 << 14];
static uint64_t now_ms = 1, pruned_to;
static unsigned restrictions, watched;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

/* All timed work takes a second. */
INSTEAD(uint64_t, phantom_clock_ns, (void))
{
    static uint64_t now_ns;
    return now_ns += 1000000000;
}

INSTEAD(void, dsdn_answer_error,
        (struct dsdn_request * r, unsigned status, const char *code, const char *message))
{
    (void)r;
    (void)snprintf(response, sizeof response, "%u %s %s", status, code, message);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    __wrap_dsdn_answer_error(r, status, type, text->bytes);
    dsdn_text_free(text);
}

INSTEAD(int, phantom_seat_new,
        (struct dsdn_engine * engine, const struct phantom_host *h, const struct phantom_seat_options *o,
         struct phantom_seat **seat, ERROR))
{
    host = *h;
    assert_int_equal(o->witness_ms, 1000);
    return __real_phantom_seat_new(engine, h, o, seat, why);
}

INSTEAD(int, phantom_seat_tick, (struct phantom_seat * seat, uint64_t ms, ERROR))
{
    assert_true(seat && ms == now_ms);
    return call_fails("tick", why);
}

INSTEAD(void, phantom_seat_status, (const struct phantom_seat *seat, struct phantom_seat_status *status))
{
    (void)seat;
    *status = (struct phantom_seat_status){.epoch = 11,
                                           .seat_cnt = 12,
                                           .pool_events = 13,
                                           .unordered_vertices = 14,
                                           .waiting_vertices = 15,
                                           .forkers = UINT64_C(7) << 40};
}

INSTEAD(int, phantom_seat_submit,
        (struct phantom_seat * seat, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
         ERROR))
{
    assert_true(seat && type && version == 1 && payload && len);
    return call_fails("submit", why);
}

INSTEAD(void, phantom_duties_applied,
        (struct phantom_duties * d, uint32_t shard, const struct dsdn_prepared *batch))
{
    watched += d == node.duties && shard == hub->shard && batch == &chain->prepared;
}

INSTEAD(int, phantom_links_applied, (struct phantom_links * l, struct dsdn_engine *engine, ERROR))
{
    assert_true(l == node.links && engine == chain->engine);
    return call_fails("links", why);
}

INSTEAD(void, phantom_mint_restrict, (const struct dsdn_state *s))
{
    restrictions += s != NULL;
}

INSTEAD(uint32_t, phantom_peers_count, (const struct phantom_peers *peers))
{
    return (void)peers, 7;
}

INSTEAD(int, phantom_vertices_open,
        (const char *log_dir, const struct phantom_vertices_options *o, struct phantom_vertices **store,
         ERROR))
{
    assert_true(o->header_cache == 8 && o->payload_cache == 4 && o->stats == &node.reads);
    return __real_phantom_vertices_open(log_dir, o, store, why);
}

INSTEAD(int, phantom_vertices_prune, (struct phantom_vertices * store, uint64_t batches, ERROR))
{
    pruned_to = batches;
    return (void)store, (void)why, DSDN_OK;
}

static int begin(void **state)
{
    struct phantom_row_profile profile = chain_profile();
    profile.seed[0] = 9;
    profile.output_least = 1;
    chain = chain_new(&profile, 1);
    dir = scratch_make();
    options = (struct phantom_node_options){.dir = dir.text,
                                            .checkpoint_every = 1000,
                                            .header_cache = 8,
                                            .payload_cache = 4,
                                            .lines = logged_lines()};
    node = (struct phantom_node){.options = &options, .genesis = chain->genesis, .keys.seat = chain_seat(0)};
    restrictions = watched = 0;
    CHAIN_MUST(phantom_home_mkdir(sub(&dir, "shards").text, &chain_error));
    CHAIN_MUST(phantom_replica_open(&node, PHANTOM_HUB, &node.genesis, &hub, &chain_error));
    node.replicas[PHANTOM_HUB] = hub;
    *state = hub->log.engine;
    hub->log.engine = chain->engine;
    return logged("missing");
}

static int end(void **state)
{
    hub->log.engine = *state;
    phantom_replica_close(hub);
    chain_free(chain);
    scratch_remove(&dir);
    return 0;
}

static void tick_after(uint64_t ms)
{
    now_ms += ms;
    CHAIN_MUST(phantom_replica_tick(hub, &chain_error));
}

static void apply(void)
{
    chain_anchor(chain);
    CHAIN_MUST(host.applied(hub, &chain->prepared, &chain_error));
}

static void certify(void)
{
    static const uint8_t certificate[8] = {1};
    const struct dsdn_batch *b = &chain->prepared.batch;
    CHAIN_MUST(host.certified(hub, b->header.sequence, (struct dsdn_view){b->bytes, b->len},
                              (struct dsdn_view){certificate, 8}, &chain_error));
}

static struct seats_event next_mint(void)
{
    uint8_t hash[32];
    const struct chain_account owner = chain_account(1);
    const struct phantom_ev_mint_submitted mint = chain_solve(chain, owner.key, hash);
    return seats_encode(PHANTOM_TYPE_mint_submitted, &mint);
}

static void request(const char *path, struct dsdn_request r)
{
    for (r.route = phantom_routes(&node.openapi); strcmp(r.route->path, path) != 0;) r.route++;
    r.route->answer(&node, &r);
}

static void get(const char *path)
{
    request(path, (struct dsdn_request){.body = NULL});
}

/* The latest response contains this text, with apostrophes for quotes. */
__attribute__((format(printf, 1, 2))) static void expect(const char *format, ...)
{
    char text[4096];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    for (char *quote = text; (quote = strchr(quote, '\''));) *quote = '"';
    if (!strstr(response, text)) fail_msg("expected %s in %s", text, response);
}

/* The last four results stay valid. */
static const char *hex(const uint8_t *bytes, size_t len)
{
    static char texts[4][2048];
    static unsigned cnt;
    char *text = texts[cnt++ % 4];
    assert_true(2 * len < sizeof texts[0]);
    dsdn_hex_encode(bytes, len, text);
    return text;
}

static void status_and_mint_routes_report_every_field(void **state)
{
    (void)state;
    struct dsdn_roots roots;
    chain_skip(chain, 20);
    const struct chain_coin coin = chain_mine(chain, 1);
    chain_wait(chain, 4);
    phantom_mint_edit(dsdn_engine_state_for_restore(chain->engine), 0)->difficulty = 17;
    phantom_mint_edit(dsdn_engine_state_for_restore(chain->engine), 0)->previous_key[0]++;
    hub->log.first = 2, hub->log.durable = 3, hub->log.next = 4, hub->shard = 6;
    node.keys.attest.public_key[31] = 8;
    CHAIN_MUST(dsdn_engine_root(chain->engine, 1, &roots, &chain_error));
    get("/status");
    expect(
        "200 application/json {'network':'%s','profile':'%s','seat_key':'%s','attest_key':'%064d','peers':7,",
        hex(node.genesis.hash, 32), hex(node.genesis.event.profile.bytes, node.genesis.event.profile.len),
        hex(node.keys.seat.public_key, 32), 8);
    expect("'shards':[{'shard':6,'genesis':'%s','first':'2','sequence':'5','certified':'3','index':'25','"
           "epoch':'11','state_root':'%s','seats':12,'seated':true}]}\n",
           hex(node.genesis.hash, 32), hex(roots.state, 32));
    get("/get_mint_template");
    expect("{'prev_mint_id':'%s','difficulty':'17','reward':'12500000000','network':'%s','key':'09%062d',",
           hex(coin.id, 32), hex(node.genesis.hash, 32), 0);
    get("/mint_status");
    expect("'mints':'1','minted':'%llu','cap':'5000000000000000','index':'25'}",
           (unsigned long long)coin.value);
    get("/seats");
    expect("{'index':'25','sequence':'5','rows':[]}");
    get("/submit_mint_solution");
    expect("400 MALFORMED");
}

static void metrics_sum_all_shards(void **state)
{
    (void)state;
    static const char *const lines[] = {"events_total 21",
                                        "anchors_total 22",
                                        "pending_events 26",
                                        "unordered_vertices 28",
                                        "waiting_vertices 30",
                                        "forking_seats 6",
                                        "peers 7",
                                        "verify_seconds_total 2",
                                        "cache_header_hits_total 1",
                                        "cache_header_misses_total 2",
                                        "store_header_read_seconds_count 3",
                                        "cache_payload_hits_total 4",
                                        "cache_payload_misses_total 5",
                                        "store_payload_read_seconds_count 9"};
    static const char *const stages[] = {"peers", "duties", "shards", "downloads", "sync", "checkpoints"};
    const struct seats_event e = next_mint();
    for (int i = 0; i < 2; i++)
        CHAIN_MUST(hub->catalogue.check(node.genesis.hash, e.type, 1, e.payload, e.len, &chain_error));
    node.replicas[PHANTOM_SHARDS_MAX - 1] = hub;
    node.events = 21, node.anchors = 22;
    node.reads = (struct phantom_vertices_stats){{1, 2, {.count = 3}}, {4, 5, {.count = 9}}};
    for (unsigned i = 0; i < PHANTOM_STAGE_CNT; i++) node.stage_ns[i] = i + 1;
    get("/metrics");
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) expect("\npc_node_%s\n", lines[i]);
    for (unsigned i = 0; i < PHANTOM_STAGE_CNT; i++) expect("{stage='%s'} 0.00000000%u\n", stages[i], i + 1);
    expect("# TYPE pc_node_events counter\n");
    expect("# TYPE pc_node_peers gauge\n");
    expect("\n# EOF\n");
}

static void payouts_are_listed_for_their_lock_and_removed_rows_are_not(void **state)
{
    (void)state;
    struct dsdn_request r = {.values[1].given = true};
    struct chain_coin coin = chain_mine(chain, 1);

    struct dsdn_state *s = dsdn_engine_state_for_restore(chain->engine);
    chain_wait(chain, 3);
    chain_pay(chain, &coin, 2, PHANTOM_HUB, PHANTOM_COIN);
    chain_anchor(chain);
    chain_skip(chain, phantom_profile(s)->epoch_anchors);
    chain_wait(chain, 2);
    request("/payouts", r);
    expect("'payouts':[]}");
    memcpy(r.values[1].id, chain_account(0).key, 32);
    request("/payouts", r);
    expect("'payouts':[{'payout':'1','index':0,'lock':'%s','value':'%u','path':[]}]}",
           hex(r.values[1].id, 32), (unsigned)phantom_payout(s, 1)->unclaimed);

    struct chain_coin second = chain_mine(chain, 1);
    struct phantom_tx tx = {.input_cnt = 2,
                            .inputs = {chain_input(&coin), chain_input(&second)},
                            .output_cnt = 1,
                            .outputs = {{.value = PHANTOM_COIN, .lock = coin.owner.key}}};
    uint8_t id[32];
    unsigned rows = 0;
    chain_wait(chain, 3);
    chain_add_tx(chain, &tx, &coin.owner, id);
    assert_int_equal(chain_anchor(chain), DSDN_OUTCOME_OK);
    for (uint32_t cnt = 100001; cnt >= 100000; cnt--) {
        s->tables[phantom_TABLE_output].live_cnt = cnt;
        get("/shards/{shard}/outputs");
        expect("%s", cnt > 100000 ? "400 TOO_LARGE" : hex(id, 32));
    }
    for (const char *at = response; (at = strstr(at, "mature_at")); at++) rows++;
    assert_int_equal(rows, 2);
    r.values[1].text = "000000000000000000000000000000000000000000000000000000000000000x";
    request("/shards/{shard}/outputs", r);
    expect("400 MALFORMED");
}

static int submit(const struct seats_event *e, uint8_t id[32])
{
    dsdn_outcome refusal;
    return phantom_replica_submit(hub, &(struct dsdn_frame){e->type, 1, e->len, e->payload}, id, &refusal,
                                  NULL);
}

static void an_event_counts_from_its_first_submission_until_its_batch_is_on_disk(void **state)
{
    (void)state;
    const struct seats_event e = next_mint();
    struct dsdn_request r = {.body = NULL};
    uint8_t *id = r.values[1].id, text[2 + PHANTOM_MINT_LEN] = {0x02, 0x0f}, hash[32];
    fail_named("submit", DSDN_E_AGAIN);
    assert_true(submit(&e, id) == DSDN_E_AGAIN && !phantom_outcomes_find(hub->outcomes, id));
    memcpy(text + 2, e.payload, e.len);
    phantom_blake3(text, sizeof text, hash);
    assert_memory_equal(id, hash, 32);
    phantom_outcomes_add(hub->outcomes, id)->outcome = PHANTOM_REFUSE(WRONG_POW); /* an earlier attempt */
    for (int i = 0; i < 2; i++, now_ms += 100) CHAIN_MUST(submit(&e, id));
    apply();
    certify();
    chain_skip(chain, 20);
    chain_add_payload(chain, e.type, e.payload, e.len);
    apply();
    tick_after(0);
    assert_true(node.anchors == 1 && !node.events && !node.finality.count);
    request("/shards/{shard}/events/{id}", r);
    expect("{'id':'%s','status':'pending'}", hex(id, 32));
    get("/shards/{shard}/transactions");
    expect("{'events':[],'next':'1','sequence':'1'}");
    certify();
    tick_after(50);
    assert_true(node.anchors == 2 && node.events == 1 && node.finality.sum_ns == 250000000);
    request("/shards/{shard}/events/{id}", r);
    expect("'outcome':'OK','sequence':'1','index':'21'}");
    get("/shards/{shard}/transactions");
    expect("[{'sequence':'1','index':'21','type':'MintSubmitted','payload':'%s'}]", hex(e.payload, e.len));

    phantom_outcomes_find(hub->outcomes, id)->outcome = PHANTOM_REFUSE(WRONG_POW);
    request("/shards/{shard}/events/{id}", r);
    expect("'rejected','outcome':'WRONG_POW','message':'the mint does not use");
    CHAIN_MUST(host.applied(hub, &chain->prepared, &chain_error));
    assert_int_equal(phantom_outcomes_find(hub->outcomes, id)->outcome, DSDN_OUTCOME_OK);
}

static int note_op(void *self, const struct dsdn_prepared *batch, uint32_t op, ERROR)
{
    *(uint32_t *)self |= 1u << op;
    return (void)batch, call_fails("found", why);
}

static void a_scan_finds_only_the_applied_events_of_so_many_batches(void **state)
{
    (void)state;
    static const uint32_t places[] = {1, 13, 8};
    const struct seats_event first = next_mint();
    struct dsdn_store_info info;
    for (size_t i = 0; i < 3; i++) {
        const struct seats_event e = next_mint();
        for (uint32_t op = 1; op <= 14; op++)
            chain_add_payload(chain, e.type, op == places[i] ? e.payload : first.payload, e.len);
        apply();
        certify();
    }
    tick_after(0);
    dsdn_store_info(hub->log.store, &info);
    assert_true(info.next_event == 3 * 16 && node.events == 3 * 14 && !node.finality.count);
    for (uint64_t i = 0, next = 0; i < 3; i++) {
        uint32_t ops = 0;
        CHAIN_MUST(phantom_replica_scan(hub, &next, 1, note_op, &ops, &chain_error));
        assert_true(next == i + 1 && ops == 1u << places[i]);
    }
    fail_named("found", DSDN_E_IO);
    assert_int_equal(phantom_replica_scan(hub, &(uint64_t){0}, 3, note_op, &(uint32_t){0}, NULL), DSDN_E_IO);
}

static void each_batch_reaches_the_duties_the_proof_of_work_and_the_checkpoints(void **state)
{
    (void)state;
    char path[PATH_MAX];
    options.checkpoint_every = 1;
    apply();
    certify();
    tick_after(0);
    CHAIN_MUST(host.sync(hub, &chain_error));
    assert_true(watched == 1 && restrictions == 2);
    assert_int_equal(access(phantom_log_checkpoint_path(hub->log.dir, 1, path), F_OK), 0);
    assert_int_equal(node.stage_ns[PHANTOM_STAGE_SYNC], 2000000000);
    assert_int_equal(node.stage_ns[PHANTOM_STAGE_CHECKPOINTS], 1000000000);
    hub->shard = 1;
    fail_named("links", DSDN_E_IO);
    assert_int_equal(host.applied(hub, &chain->prepared, NULL), DSDN_E_IO);
    assert_true(watched == 2 && restrictions == 2);
    fail_named("tick", DSDN_E_IO);
    assert_int_equal(phantom_replica_tick(hub, NULL), DSDN_E_IO);
}

static void pruning_keeps_1000_batches_and_a_stall_allows_for_four_rounds(void **state)
{
    (void)state;
    options.witness_ms = 500;
    for (uint64_t i = 0; i < 3; i++) {
        hub->log.next = hub->log.durable = 1005 + i;
        tick_after(i == 1 ? 99 : 100);
        assert_int_equal(pruned_to, i < 2 ? 5 : 7);
    }
    tick_after(31999);
    assert_false(logged("has waited"));
    tick_after(1);
    assert_true(logged("has waited 32 s for batch 1007"));
}

static void the_page_shows_only_the_committee_that_serves(void **state)
{
    (void)state;
    const struct phantom_row_shard_committee committee = {.epoch[7] = 5};
    const struct phantom_row_shard_member member = {.epoch[7] = 5};
    uint32_t cnt;
    const struct dsdn_table_desc *const *tables = dsdn_engine_tables(chain->engine, &cnt);
    phantom_register();
    const struct catalogue_entry *entry = catalogue_choose(catalogues, &chain->genesis);
    assert_string_equal(entry->time_unit, "anchor");
    for (uint32_t set = 4; set <= 6; set++) {
        assert_int_equal(entry->view->wants(tables[phantom_TABLE_shard_committee], &committee, set),
                         set == 5);
        assert_int_equal(entry->view->wants(tables[phantom_TABLE_shard_member], &member, set), set == 5);
        assert_true(entry->view->wants(tables[phantom_TABLE_ledger], phantom_ledger(chain->s), set));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(status_and_mint_routes_report_every_field),
        TEST(metrics_sum_all_shards),
        TEST(payouts_are_listed_for_their_lock_and_removed_rows_are_not),
        TEST(an_event_counts_from_its_first_submission_until_its_batch_is_on_disk),
        TEST(a_scan_finds_only_the_applied_events_of_so_many_batches),
        TEST(each_batch_reaches_the_duties_the_proof_of_work_and_the_checkpoints),
        TEST(pruning_keeps_1000_batches_and_a_stall_allows_for_four_rounds),
        TEST(the_page_shows_only_the_committee_that_serves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
