/* Workloads at storage nodes, from the assignment to the end of a game: three of them, of which some lie, run
 * a real module, and each is killed again and again.  What they say is in the log once; a lie is challenged
 * by a node that watches, and loses.
 *
 *     WORK_SEEDS=1000 test_node_work    more runs */
#include "tests/rent_util.h"

#include "log/io.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/work/queries.h"
#include "sinks/exec/workload.h"
#include "sinks/node/node.h"

enum { STEPS_MAX = 1000000, SECONDS_MAX = 3000, HEARD = 4096 };

static struct chain chain;
static struct dsdn_error error;
static struct dsdn_view module;
static uint8_t module_object[32];
static const uint8_t zero[32];

/* Payloads of moves, by the number of the event. */
static struct {
    uint64_t ordinal;
    uint8_t *bytes;
    uint32_t len;
} heard[HEARD];
static uint32_t heard_cnt, orders;

struct host {
    struct dsdn_node *node;
    struct dsdn_node_options options;
    int person;
    bool lies;
    uint64_t random;
    uint8_t *bundle;
    size_t len;
    uint64_t nonce;
};

/* ---- runs ---- */

static void run_begin(struct dsdn_workload *w, bool trace)
{
    struct dsdn_workload_ids ids;
    *w = (struct dsdn_workload){.module = module, .steps_max = STEPS_MAX};
    assert_int_equal(dsdn_workload_load(w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(w, trace, &error), 0);
}

/* A liar claims that it ended otherwise, and sticks to it. */
static void run_whole(const struct host *h, struct dsdn_node_computed *r)
{
    struct dsdn_workload w;
    struct dsdn_answer answer;
    struct dsdn_view store;
    struct dsdn_wasm_commitment c;
    const uint8_t *roots;
    uint32_t cnt;
    uint8_t claimed[2][32];
    run_begin(&w, true);
    assert_int_equal(dsdn_workload_run(&w, &answer, &store, &error), 0);
    assert_int_equal(dsdn_wasm_commit(w.run, &c, &roots, &cnt, &error), 0);
    assert_int_equal(cnt, 2);
    memcpy(claimed, roots, sizeof claimed);
    if (h->lies) {
        struct dsdn_wasm_extent trace = {.len = sizeof claimed};
        c.output_hash[0] ^= 1;
        dsdn_wasm_end_hash(c.steps, c.output_bytes, c.output_hash, c.store_after, claimed[1]);
        dsdn_wasm_area_root(claimed[0], sizeof claimed, trace.root);
        dsdn_wasm_trace_hash(&trace, c.trace_root);
    }
    memcpy(r->input_hash, c.input_hash, 32);
    memcpy(r->output_hash, c.output_hash, 32);
    memcpy(r->store_before, c.store_before, 32);
    memcpy(r->store_after, c.store_after, 32);
    memcpy(r->trace_root, c.trace_root, 32);
    r->output_bytes = c.output_bytes;
    r->steps = c.steps;
    dsdn_workload_end(&w);
}

static void run_states(const struct host *h, const struct dsdn_node_out *out)
{
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32], witness[DSDN_WASM_WITNESS_MAX];
    const struct dsdn_node_question q = out->question;
    struct dsdn_node_states states = {.question = q, .roots = roots[0]};
    struct dsdn_node_computed claimed = {.failed = 0};
    struct dsdn_wasm_image now;
    struct dsdn_workload w;
    memcpy(states.workload, out->workload, 32);
    if (h->lies) run_whole(h, &claimed);
    run_begin(&w, false);
    for (uint64_t step = q.lo;; step = q.hi - step > q.part ? step + q.part : q.hi) {
        uint8_t *root = roots[states.root_cnt++];
        assert_int_equal(dsdn_wasm_go(w.run, step, &error), 0);
        assert_int_equal(dsdn_wasm_state_now(w.run, root, &error), 0);
        dsdn_wasm_look(w.run, &now);
        if (h->lies && now.status)
            dsdn_wasm_end_hash(claimed.steps, claimed.output_bytes, claimed.output_hash, claimed.store_after,
                               root);
        if (step == q.lo && q.hi == q.lo + 1)
            states.witness =
                (struct dsdn_view){witness, dsdn_wasm_witness(&now, dsdn_wasm_run_node, w.run, witness)};
        if (step == q.hi) break;
    }
    dsdn_node_replayed(h->node, &states, chain.time_ms);
    dsdn_workload_end(&w);
}

/* ---- nodes ---- */

static bool recall(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    (void)self;
    for (uint32_t i = 0; i < heard_cnt; i++) {
        if (heard[i].ordinal != ordinal) continue;
        assert_true(heard[i].len <= cap);
        memcpy(payload, heard[i].bytes, heard[i].len);
        *len = heard[i].len;
        return true;
    }
    fail_msg("event %llu was no move", (unsigned long long)ordinal);
    return false;
}

static void host_open(struct host *h, int person, uint64_t seed, bool lies, bool computes, bool watches)
{
    *h = (struct host){.person = person, .lies = lies, .random = seed};
    h->options = (struct dsdn_node_options){.genesis = chain.log.genesis.hash,
                                            .key = &chain.keys[person],
                                            .gather_ms = 1,
                                            .computes = computes,
                                            .compute_mb = 64,
                                            .watches = watches,
                                            .recall = recall};
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
}

static void host_close(struct host *h)
{
    dsdn_node_free(h->node);
    free(h->bundle);
}

/* The pool has the first bundle with a nonce. */
static void post(struct host *h, struct dsdn_view bundle)
{
    uint64_t nonce = dsdn_load64(bundle.bytes + DSDN_BUNDLE_AT_NONCE);
    if (h->len && h->nonce == nonce) return;
    free(h->bundle);
    h->bundle = malloc(bundle.len);
    assert_non_null(h->bundle);
    memcpy(h->bundle, bundle.bytes, bundle.len);
    h->len = bundle.len;
    h->nonce = nonce;
}

static bool killed(struct host *h, uint32_t kills, const struct dsdn_node_view *view)
{
    if (test_random(&h->random) % 100 >= kills) return false;
    dsdn_node_free(h->node);
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
    assert_int_equal(dsdn_node_look(h->node, view, &error), 0);
    return true;
}

static void host_turn(struct host *h, uint32_t kills)
{
    struct dsdn_node_view view = {.state = chain_state(&chain),
                                  .settled = UINT64_MAX,
                                  .time_ms = chain.time_ms,
                                  .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    view.now_ms += 500;
    while (dsdn_node_next(h->node, &view, &out)) {
        if (killed(h, kills, &view)) continue;
        if (out.what == DSDN_NODE_SAY) post(h, out.bundle);
        if (out.what == DSDN_NODE_REPLAY) run_states(h, &out);
        if (out.what == DSDN_NODE_COMPUTE) {
            struct dsdn_node_computed r = {.failed = 0};
            memcpy(r.workload, out.workload, 32);
            run_whole(h, &r);
            dsdn_node_computed(h->node, &r, view.now_ms);
        }
        if (dsdn_node_stale(h->node)) assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    }
}

/* A batch with what the nodes said.  Nobody says anything that the log rejects. */
static void batch(struct host *hosts, int cnt)
{
    chain.time_ms += 1000;
    for (int i = 0; i < cnt; i++) {
        struct host *h = &hosts[i];
        if (h->len)
            assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, h->bundle, h->len, &error), 0);
        h->len = 0;
    }
    chain_apply(&chain);
    const struct dsdn_prepared *p = &chain.log.prepared;
    uint64_t first = dsdn_head(chain_state(&chain))->event_count - p->op_cnt;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        gives(OK, p->outcomes[i]);
        if (p->ops[i].event != dsdn_EVENT_bisection_move) continue;
        assert_true(heard_cnt < HEARD);
        heard[heard_cnt].ordinal = first + i;
        heard[heard_cnt].len = p->ops[i].len;
        heard[heard_cnt].bytes = malloc(p->ops[i].len);
        memcpy(heard[heard_cnt++].bytes, p->ops[i].payload, p->ops[i].len);
    }
}

/* ---- a workload ---- */

static void begin(void)
{
    struct file f;
    orders = 0;
    rent_open(&chain, (struct chain_options){.parameters = {{"challenge_ms", 10000000},
                                                            {"claim_ms", 100000000},
                                                            {"receipt_min", 1},
                                                            {"row_fee", 0},
                                                            {"storage_price", 0},
                                                            {"turn_ms", 600000}}});
    rent_workers(&chain);
    chain_set(&chain, "challenge_max_ms", 10000000);
    chain_set(&chain, "challenge_bond", TOKEN);
    chain_set(&chain, "cycle_price", 1000000000);
    chain_set(&chain, "liveness_timeout_ms", 1ll << 40);
    file_make(&f, BOB, 1);
    gives(OK, file_declare(&chain, &f, 3));
    dsdn_object_key(key_bytes(&chain, BOB), f.id, module_object);
    for (int i = 0; i < NODES; i++)
        gives(OK, chain_transfer(&chain, DAVE, key_bytes(&chain, NODE_0 + i), 10 * TOKEN));
}

static void end(void)
{
    while (heard_cnt) free(heard[--heard_cnt].bytes);
    chain_close(&chain);
}

/* CAROL's; returns who is to compute it. */
static int order_for(uint8_t key[32], uint8_t replicas, uint64_t fee)
{
    uint8_t name[32] = {1};
    dsdn_store32(name + 1, orders++);
    struct dsdn_workload w = {.module = module};
    struct dsdn_workload_ids ids;
    assert_int_equal(dsdn_workload_load(&w, &ids, &error), 0);
    dsdn_workload_end(&w);
    struct dsdn_ev_workload_submitted e = {.workload = name,
                                           .kind = DSDN_WORK_WASM,
                                           .module = module_object,
                                           .input = zero,
                                           .store = zero,
                                           .program = ids.program,
                                           .input_hash = ids.input_hash,
                                           .state_root_before = ids.state_root,
                                           .steps_max = STEPS_MAX,
                                           .cpu = 1,
                                           .memory_mb = 64,
                                           .deadline = chain.time_ms + 10000000,
                                           .max_fee = {0, fee},
                                           .replicas = replicas};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_workload_submitted, &e));
    dsdn_work_key(key_bytes(&chain, CAROL), name, key);
    struct dsdn_state *s = chain_state(&chain);
    uint32_t node = dsdn_work_planned(s, dsdn_workload_find(s, key), chain.time_ms);
    struct dsdn_ev_workload_assigned a = {key, dsdn_node_at(s, node)->id, chain.time_ms + 5000000};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_assigned, &a));
    return person_of_node(&chain, node);
}

static int order(uint8_t key[32], uint8_t replicas)
{
    return order_for(key, replicas, 3 * (uint64_t)STEPS_MAX);
}

static const struct dsdn_row_workload *work(const uint8_t key[32])
{
    return dsdn_workload_at(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

/* All nodes compute, and one of those that did not get it watches (two games could end each other in one
 * batch); the one that did may lie. */
static void play(uint64_t seed, bool lies)
{
    struct host hosts[NODES];
    uint8_t key[32];
    begin();
    int worker = order(key, 0);
    int watcher = worker == NODE_0 ? NODE_0 + 1 : NODE_0;
    for (int i = 0; i < NODES; i++)
        host_open(&hosts[i], NODE_0 + i, seed + (uint64_t)i, lies && NODE_0 + i == worker, true,
                  NODE_0 + i == watcher);
    bool over = false;
    for (int second = 0; !over && second < SECONDS_MAX; second++) {
        for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 20);
        batch(hosts, NODES);
        over = lies ? work(key)->state == DSDN_WORK_FAILED : !dsdn_zero32(work(key)->receipt);
    }
    assert_true(over);
    for (int second = 0; second < 30; second++) {
        for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 0);
        batch(hosts, NODES);
    }
    struct dsdn_node_counts counts;
    for (int i = 0; i < NODES; i++) {
        dsdn_node_counts(hosts[i].node, &counts);
        assert_int_equal(counts.computing, 0);
        assert_int_equal(counts.playing, 0);
        if (!lies) assert_int_equal(counts.doubted, 0);
        host_close(&hosts[i]);
    }
    assert_int_equal(dsdn_execution_find(chain_state(&chain), key) == DSDN_NO_ROW, lies);
    end();
}

static void honest_work_is_paid(void **unused)
{
    (void)unused;
    const char *seeds = getenv("WORK_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 20); seed++) play(seed, false);
}

static void a_lie_loses(void **unused)
{
    (void)unused;
    const char *seeds = getenv("WORK_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 20); seed++) play(seed, true);
}

/* Their results are the same: nobody has to wait for challenges, and each is paid. */
static void several_nodes_agree(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct host hosts[NODES];
        uint8_t key[32], replicas = (uint8_t)(2 + seed % 2);
        begin();
        for (int i = 0; i < NODES; i++)
            memcpy(dsdn_node_edit(chain_state(&chain),
                                  dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE_0 + i)))
                       ->
                       operator,
                   key_bytes(&chain, operators[i]), 32);
        (void)order(key, replicas);
        for (int i = 0; i < NODES; i++)
            host_open(&hosts[i], NODE_0 + i, seed + (uint64_t)i, false, true, false);
        for (int second = 0; dsdn_zero32(work(key)->receipt) && second < SECONDS_MAX; second++) {
            for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 20);
            batch(hosts, NODES);
        }
        assert_false(dsdn_zero32(work(key)->receipt));
        assert_int_equal(dsdn_work_until(chain_state(&chain), key), 0);
        uint32_t receipts = 0;
        const struct dsdn_table *t = &chain_state(&chain)->tables[dsdn_TABLE_receipt];
        for (uint32_t row = 0; row < t->row_end; row++)
            receipts += dsdn_table_live(t, row) &&
                        dsdn_equal32(dsdn_receipt_at(chain_state(&chain), row)->workload, key);
        assert_int_equal(receipts, replicas);
        for (int i = 0; i < NODES; i++) host_close(&hosts[i]);
        end();
    }
}

/* Nobody waits for a further node, so it does not try for as long as the workload is there. */
static void who_cannot_compute_too_does_not_go_on(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    uint32_t nodes[2], runs = 0;
    begin();
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
    (void)order(key, 3);
    assert_int_not_equal(dsdn_work_further(s, dsdn_workload_find(s, key), chain.time_ms, nodes), 0);
    host_open(&h, person_of_node(&chain, nodes[0]), 1, false, true, false);
    for (int second = 0; second < 40; second++) {
        if (second == 20) { /* it is assigned anew: another try needs it, and it may have its parts now */
            assert_int_equal(runs, 1);
            dsdn_workload_edit(s, dsdn_workload_find(s, key))->assigned_ms = chain.time_ms;
        }
        struct dsdn_node_view view = {
            .state = s, .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            if (out.what != DSDN_NODE_COMPUTE) continue;
            struct dsdn_node_computed r = {.failed = DSDN_NODE_BROKEN};
            memcpy(r.workload, out.workload, 32);
            dsdn_node_computed(h.node, &r, view.now_ms);
            runs++;
        }
        chain_at(&chain, chain.time_ms + 1000);
    }
    assert_int_equal(runs, 2);
    host_close(&h);
    end();
}

/* Another one gets it at once, and nothing is run. */
static void who_computes_nothing_says_so(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, false, false);
    host_turn(&h, 0);
    batch(&h, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_QUEUED);
    assert_int_equal(work(key)->tries, 1);
    host_close(&h);
    end();
}

/* A fee that is less than the steps are worth buys none of them. */
static void nobody_works_for_less_than_it_is_worth(void **unused)
{
    (void)unused;
    for (uint64_t less = 0; less <= 1; less++) {
        struct host h;
        uint8_t key[32];
        begin();
        host_open(&h, order_for(key, 0, STEPS_MAX - less), 1, false, true, false);
        for (int i = 0; i < 3; i++) host_turn(&h, 0), batch(&h, 1);
        assert_int_equal(work(key)->state, less ? DSDN_WORK_QUEUED : DSDN_WORK_DONE);
        host_close(&h);
        end();
    }
}

/* It answers, and for nothing else it has any time: what it should run it leaves running. */
static void play_only(struct host *h)
{
    struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    while (dsdn_node_next(h->node, &view, &out)) {
        if (out.what == DSDN_NODE_SAY) post(h, out.bundle);
        if (out.what == DSDN_NODE_REPLAY) run_states(h, &out);
    }
}

/* Strangers give a node all the work that it can have, and then challenge it more often than it has places for: it answers each
 * game, those first that are due first. */
static void no_load_keeps_a_node_from_its_games(void **unused)
{
    (void)unused;
    enum { GAMES = 50 };
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host h;
    uint8_t key[32], other[32];
    begin();
    chain.unchecked = true;
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
    host_open(&h, order(key, 0), 1, false, true, false);
    for (int i = 0; i < 3; i++) host_turn(&h, 0), batch(&h, 1);
    assert_int_not_equal(dsdn_work_until(s, key), 0);
    for (int i = 0; i < 120; i++) (void)order(other, 3);
    play_only(&h);
    uint32_t games[GAMES];
    for (uint32_t i = 0; i < GAMES; i++) {
        made_key(i, other);
        struct dsdn_ev_challenge_opened e = {.challenge = other, .workload = key, .bond = {0, TOKEN}};
        gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_challenge_opened, &e));
        dsdn_game_key(key_bytes(&chain, CAROL), other, other);
        games[i] = dsdn_game_find(s, other);
    }
    for (uint32_t i = 0; i < GAMES; i++) {
        play_only(&h);
        batch(&h, 1);
        assert_int_equal(dsdn_game_at(s, games[i])->moves, 1);
    }
    host_close(&h);
    end();
}

/* However many results are open, each is run again once; one that cannot be run is not tried for ever. */
static void a_watcher_gets_through_all(void **unused)
{
    (void)unused;
    enum { RESULTS = 400 };
    struct host h;
    struct dsdn_node_out out;
    struct dsdn_node_computed r = {.failed = 0};
    struct dsdn_node_counts counts;
    uint32_t tries = 0, runs = 0;
    begin();
    chain.unchecked = true;
    host_open(&h, NODE_0, 1, false, false, true);
    host_turn(&h, 0), batch(&h, 1); /* it computes nothing itself */
    run_whole(&h, &r);
    for (uint32_t i = 0; i < RESULTS; i++) {
        int node = order(r.workload, 0);
        struct dsdn_ev_execution_committed e = {r.workload,    r.input_hash, r.output_hash,  r.store_before,
                                                r.store_after, r.trace_root, r.output_bytes, .instructions = r.steps};
        gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &e));
    }
    for (uint64_t second = 0; second < 300; second++) {
        struct dsdn_node_view view = {.state = chain_state(&chain), .time_ms = chain.time_ms, .now_ms = 1000 * second};
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            if (out.what != DSDN_NODE_COMPUTE) continue;
            memcpy(r.workload, out.workload, 32);
            if (dsdn_workload_find(view.state, r.workload) < 40)
                tries++, dsdn_node_not_computed(h.node, r.workload, DSDN_NODE_UNREADABLE, view.now_ms);
            else
                runs++, dsdn_node_computed(h.node, &r, view.now_ms);
        }
    }
    dsdn_node_counts(h.node, &counts);
    assert_int_equal(tries, 3 * 40);
    assert_true(runs == RESULTS - 40 && counts.watched == runs && !counts.doubted);
    host_close(&h);
    end();
}

/* Also what is paid by, and what the length of an answer follows from. */
static void a_watcher_doubts_every_field(void **unused)
{
    (void)unused;
    const struct dsdn_row_execution same = {.until_ms = 0};
    const struct dsdn_row_execution others[] = {{.output_hash = {1}},
                                                {.output_bytes = 1},
                                                {.instructions = 1},
                                                {.state_root_after = {1}},
                                                {.trace_root = {1}}};
    const struct dsdn_node_computed found = {.failed = 0}, nothing = {.failed = DSDN_NODE_UNREADABLE};
    assert_false(dsdn_node_doubts(&found, &same));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_true(dsdn_node_doubts(&found, &others[i]));
        assert_false(dsdn_node_doubts(&nothing, &others[i]));
    }
}

static const struct dsdn_row_worker *worker_row(int person)
{
    struct dsdn_state *s = chain_state(&chain);
    return dsdn_worker_at(s, dsdn_worker_find(s, key_bytes(&chain, person)));
}

/* Once, and again when its operator changed his mind. */
static void the_log_knows_what_a_node_takes(void **unused)
{
    (void)unused;
    struct host h;
    begin();
    for (int computes = 1; computes >= 0; computes--) {
        host_open(&h, NODE_0, 1, false, computes, false);
        for (int i = 0; i < 3; i++) {
            host_turn(&h, 0);
            assert_int_equal(h.len != 0, i == 0);
            batch(&h, 1);
        }
        assert_int_equal(worker_row(NODE_0)->on_ring, computes);
        assert_int_equal(worker_row(NODE_0)->memory_mb, computes ? 64 : 0);
        assert_int_equal(worker_row(NODE_0)->programs, 0);
        host_close(&h);
    }
    end();
}

/* A run that does not end is given up a minute before it is due, whatever this machine's clock says and though
 * no batch comes meanwhile: the node is not taken for a dead one. */
static void who_will_not_be_done_says_so_in_time(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    uint32_t begun = 0, ceased = 0;
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    const uint64_t due_ms = work(key)->due_ms, ticks = 77777;
    const uint64_t times[] = {chain.time_ms, due_ms - 60001, due_ms - 60000, due_ms - 59000};
    struct dsdn_node_view view = {.state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = 2 * due_ms};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        view.now_ms = times[i] + ticks;
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            begun += out.what == DSDN_NODE_COMPUTE;
            ceased += out.what == DSDN_NODE_CEASE;
            if (out.what == DSDN_NODE_SAY) post(&h, out.bundle);
        }
        assert_int_equal(h.len != 0, i == 0 || i == 2); /* what it takes; that it gives up */
        chain.time_ms = times[i] - 1000;
        if (h.len) batch(&h, 1);
        assert_int_equal(work(key)->state, i < 2 ? DSDN_WORK_ASSIGNED : DSDN_WORK_QUEUED);
    }
    assert_true(begun == 1 && ceased == 1);
    chain_at(&chain, due_ms);
    assert_int_equal(worker_row(h.person)->behind_ms, 0);
    host_close(&h);
    end();
}

/* The log was away and this machine's clock is behind: the bundle that gave the workload up is too old for
 * the next batch. */
static void giving_up_is_said_again(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    play_only(&h), batch(&h, 1); /* it runs, and does not end */
    struct dsdn_node_view view = {.state = chain_state(&chain),
                                  .settled = UINT64_MAX,
                                  .time_ms = chain.time_ms,
                                  .now_ms = work(key)->due_ms - 50000};
    assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
    assert_true(dsdn_node_next(h.node, &view, &out) && out.what == DSDN_NODE_SAY);
    chain_at(&chain, view.now_ms);
    play_only(&h), batch(&h, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_QUEUED);
    host_close(&h);
    end();
}

/* The log was away, and a bundle of the node was under way all the time. */
static void a_result_is_not_given_up(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    host_turn(&h, 0);
    h.len = 0;
    chain.time_ms = work(key)->due_ms - 30000;
    for (int i = 0; i < 3; i++) batch(&h, 1), host_turn(&h, 0);
    assert_int_equal(work(key)->state, DSDN_WORK_DONE);
    host_close(&h);
    end();
}

static void who_has_no_room_takes_nothing(void **unused)
{
    (void)unused;
    struct host h;
    begin();
    host_open(&h, NODE_0, 1, false, true, false);
    for (int rests = 1; rests >= 0; rests--) {
        dsdn_node_rests(h.node, rests);
        assert_true(dsdn_node_stale(h.node));
        host_turn(&h, 0), batch(&h, 1);
        assert_int_equal(worker_row(NODE_0)->on_ring, !rests);
    }
    host_close(&h);
    end();
}

/* Of three nodes one is dead: the other two are enough, after half a minute.  Of two that run a Linux program the first says nothing
 * that the log would refuse, and gives it up in time. */
static void a_dead_further_node(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (uint8_t replicas = 3; replicas >= 2; replicas--) {
        struct host hosts[2];
        uint8_t key[32];
        uint32_t further[2], seconds = 0;
        begin();
        struct dsdn_state *s = chain_state(&chain);
        for (int i = 0; i < NODES; i++)
            memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
                   key_bytes(&chain, operators[i]), 32);
        host_open(&hosts[0], order(key, replicas), 1, false, true, false);
        uint32_t row = dsdn_workload_find(s, key);
        assert_int_equal(dsdn_work_further(s, row, chain.time_ms, further), replicas - 1);
        host_open(&hosts[1], person_of_node(&chain, further[0]), 2, false, true, false);
        if (replicas == 2) {
            dsdn_workload_edit(s, row)->kind = DSDN_WORK_VM;
            dsdn_node_free(hosts[0].node);
            hosts[0].options.programs = true;
            hosts[0].node = dsdn_node_new(&hosts[0].options);
        }
        for (uint32_t pause_s = replicas == 2 ? 25 : 1; work(key)->state == DSDN_WORK_ASSIGNED; seconds += pause_s) {
            for (int i = 0; i < replicas - 1; i++) host_turn(&hosts[i], 0);
            chain.time_ms += 1000 * (uint64_t)(pause_s - 1);
            batch(hosts, 2);
        }
        assert_int_equal(work(key)->state, replicas == 3 ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
        assert_true(replicas == 3 ? seconds >= 30 && seconds < 40 : !worker_row(hosts[0].person)->behind_ms);
        for (int i = 0; i < 2; i++) host_close(&hosts[i]);
        end();
    }
}

/* ---- step by step: the test says when a run ends, and what came of it ---- */

enum { REFUSED_MS = 20000, MB = 1 << 20 };

/* What a node asked for; workload and question are those of the last run. */
struct asked {
    uint32_t runs, replays, ceased, bundles;
    uint8_t workload[32];
    struct dsdn_node_question question;
};

static struct asked step(struct host *h, uint64_t now_ms)
{
    struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = now_ms};
    struct dsdn_node_out out;
    struct asked a = {.runs = 0};
    assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    while (dsdn_node_next(h->node, &view, &out)) {
        a.runs += out.what == DSDN_NODE_COMPUTE;
        a.replays += out.what == DSDN_NODE_REPLAY;
        a.ceased += out.what == DSDN_NODE_CEASE;
        a.bundles += out.what == DSDN_NODE_SAY;
        if (out.what == DSDN_NODE_SAY) post(h, out.bundle);
        if (out.what == DSDN_NODE_REPLAY) a.question = out.question;
        if (out.what == DSDN_NODE_COMPUTE || out.what == DSDN_NODE_REPLAY || out.what == DSDN_NODE_CEASE)
            memcpy(a.workload, out.workload, 32);
    }
    return a;
}

static void stays_idle(struct host *h, uint64_t now_ms)
{
    const struct asked a = step(h, now_ms);
    assert_int_equal(a.runs + a.replays + a.ceased + a.bundles, 0);
}

/* Its next bundle is made at now_ms, and comes into the log. */
static void speaks(struct host *h, uint64_t now_ms)
{
    assert_int_equal(step(h, now_ms).bundles, 1);
    batch(h, 1);
}

/* How many such events the newest batch has.  fields, unless NULL, are those of the last one. */
static uint32_t said(uint32_t event, void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    const struct dsdn_prepared *p = &chain.log.prepared;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < p->op_cnt; i++) {
        if (p->ops[i].event != event) continue;
        cnt++;
        if (fields)
            assert_int_equal(
                dsdn_event_decode(desc, desc->version, p->ops[i].payload, p->ops[i].len, fields, &error), 0);
    }
    return cnt;
}

static void gave_up(enum dsdn_node_failed why)
{
    struct dsdn_ev_workload_failed e = {.code = 0};
    assert_int_equal(said(dsdn_EVENT_workload_failed, &e), 1);
    assert_int_equal(e.code, why);
}

/* With its options as they are now. */
static void restart(struct host *h)
{
    dsdn_node_free(h->node);
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
    h->len = 0;
}

static struct dsdn_node_counts counts_of(const struct host *h)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(h->node, &counts);
    return counts;
}

static struct dsdn_row_workload *work_edit(const uint8_t key[32])
{
    return dsdn_workload_edit(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

/* The log knows what it takes, so that its next bundle is about work. */
static void host_ready(struct host *h, int person, uint32_t computes, uint64_t watches)
{
    host_open(h, person, 1, false, false, false);
    h->options.computes = computes;
    h->options.programs = true;
    h->options.watches = watches;
    restart(h);
    speaks(h, 0);
    stays_idle(h, 0);
}

/* NODE_0 gets every workload. */
static void begin_alone(struct host *h, uint32_t computes)
{
    begin();
    for (int i = 1; i < NODES; i++)
        gives(OK, chain_event(&chain, NODE_0 + i, dsdn_EVENT_worker_declared,
                              &(struct dsdn_ev_worker_declared){.node_id = key_bytes(&chain, NODE_0 + i)}));
    host_ready(h, NODE_0, computes, 0);
}

static struct dsdn_node_computed result_of(const struct host *h, const uint8_t key[32])
{
    struct dsdn_node_computed r = {.failed = 0};
    memcpy(r.workload, key, 32);
    run_whole(h, &r);
    if (work(key)->kind != DSDN_WORK_WASM) memset(r.trace_root, 0, 32);
    return r;
}

static void run_ends(struct host *h, const uint8_t key[32], uint64_t now_ms)
{
    const struct dsdn_node_computed r = result_of(h, key);
    dsdn_node_computed(h->node, &r, now_ms);
}

/* A bundle with nothing about work comes into the log: evidence that proves nothing. */
static void says_something_else(struct host *h, uint64_t now_ms)
{
    dsdn_node_evidence(h->node, zero, zero, sizeof zero);
    assert_int_equal(step(h, now_ms).bundles, 1);
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, h->bundle, h->len, &error), 0);
    h->len = 0;
    chain_apply(&chain);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    stays_idle(h, now_ms);
}

/* One run is out: no other bundle makes a result of it, however long it takes. */
static void waits_for_its_run(struct host *h)
{
    says_something_else(h, 0);
    assert_int_equal(counts_of(h).computing, 1);
    assert_true(dsdn_node_due(h->node) > REFUSED_MS);
}

static void host_computes(struct host *h, const uint8_t key[32], uint64_t now_ms)
{
    const struct asked a = step(h, now_ms);
    assert_int_equal(a.runs, 1);
    assert_memory_equal(a.workload, key, 32);
    waits_for_its_run(h);
    run_ends(h, key, now_ms);
}

static void replays(struct host *h, const struct asked *a)
{
    const uint64_t time_ms = chain.time_ms;
    assert_int_not_equal(a->replays, 0);
    chain.time_ms = 0; /* run_states takes it for the node's ticks */
    run_states(h, &(struct dsdn_node_out){.workload = a->workload, .question = a->question});
    chain.time_ms = time_ms;
}

/* The bundle that is ready at tick 0 has its nonce used, and changes nothing: to a node that is a refusal.
 * It says the same again after a pause, which begins when it learns of it, and runs nothing for that. */
static void is_refused_once(struct host *h, uint32_t event)
{
    enum { HEARD_MS = 5000 };
    assert_int_equal(step(h, 0).bundles, 1);
    stays_idle(h, 1);
    chain.nonces[h->person] = h->nonce - 1;
    h->len = 0;
    gives(OK, chain_transfer(&chain, h->person, key_bytes(&chain, DAVE), 1));
    stays_idle(h, HEARD_MS);
    assert_int_equal(dsdn_node_due(h->node), HEARD_MS + REFUSED_MS);
    says_something_else(h, HEARD_MS + REFUSED_MS - 1);
    speaks(h, HEARD_MS + REFUSED_MS);
    assert_int_equal(said(event, NULL), 1);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
}

static void finish(struct host *h)
{
    host_close(h);
    end();
}

/* Runs for took_ms by the log, commits to *r, and returns the bill. */
static struct dsdn_ev_usage_proof_submitted bill(struct host *h, const struct dsdn_node_computed *r,
                                                 uint64_t took_ms)
{
    struct dsdn_ev_execution_committed committed = {.runtime = 0};
    struct dsdn_ev_usage_proof_submitted u = {.cycles = 0};
    const struct dsdn_row_workload *w = work(r->workload);
    assert_int_equal(step(h, 0).runs, 1);
    dsdn_node_computed(h->node, r, 0);
    chain.time_ms = w->assigned_ms + took_ms - 1000;
    speaks(h, 0);
    assert_int_equal(said(dsdn_EVENT_execution_committed, &committed), 1);
    assert_int_equal(committed.runtime, w->kind);
    speaks(h, 0);
    assert_int_equal(said(dsdn_EVENT_usage_proof_submitted, &u), 1);
    assert_true(u.period_start == w->assigned_ms && u.period_end == w->done_ms);
    stays_idle(h, 0);
    assert_int_equal(dsdn_node_due(h->node), UINT64_MAX);
    return u;
}

/* A second of memory for each 10^9 steps that were begun, but no more seconds than it had the workload. */
static void webassembly_is_billed_by_its_steps(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t steps, took_ms, seconds;
    } cases[] = {{2, 5000, 1}, {1000000000, 5000, 1}, {1000000001, 5000, 2}, {4000000000, 2000, 2}};
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    chain_set(&chain, "cycle_price", 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)order(key, 0);
        work_edit(key)->steps_max = 4000000000;
        struct dsdn_node_computed r = result_of(&h, key);
        r.steps = cases[i].steps;
        r.memory_byte_s = 1;
        const struct dsdn_ev_usage_proof_submitted u = bill(&h, &r, cases[i].took_ms);
        assert_int_equal(u.cycles, cases[i].steps);
        assert_int_equal(u.memory_byte_s, cases[i].seconds * 64 * MB);
        assert_int_equal(u.network_out, 0);
        assert_int_equal(counts_of(&h).computed, i + 1);
    }
    finish(&h);
}

/* More than the log believes would make the whole bill void. */
static void a_program_is_billed_as_measured(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    for (int beyond = 0; beyond <= 1; beyond++) {
        (void)order(key, 0);
        work_edit(key)->kind = DSDN_WORK_VM;
        struct dsdn_node_computed r = result_of(&h, key);
        r.steps = beyond ? STEPS_MAX + 1 : 777;
        r.memory_byte_s = beyond ? 128 * MB + 1 : 888;
        r.output_bytes = beyond ? 16 * MB + 1 : 999;
        const struct dsdn_ev_usage_proof_submitted u = bill(&h, &r, 2000);
        assert_int_equal(u.cycles, beyond ? STEPS_MAX : 777);
        assert_int_equal(u.memory_byte_s, beyond ? 128 * MB : 888);
        assert_int_equal(u.network_out, beyond ? 16 * MB : 999);
    }
    finish(&h);
}

/* Between result and bill.  Only what a program used has to be asked for, and who runs none any more bills
 * what the log knows. */
static void a_restart_loses_no_bill(void **unused)
{
    (void)unused;
    enum { WASM, PROGRAM, NOT_TAKEN };
    for (int which = WASM; which <= NOT_TAKEN; which++) {
        struct host h;
        struct dsdn_ev_usage_proof_submitted u = {.cycles = 0};
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        if (which != WASM) work_edit(key)->kind = DSDN_WORK_VM;
        host_computes(&h, key, 0);
        speaks(&h, 0);
        h.options.programs = which != NOT_TAKEN;
        restart(&h);
        assert_int_equal(step(&h, 0).runs, which == PROGRAM);
        if (which == PROGRAM) {
            struct dsdn_node_computed r = result_of(&h, key);
            r.memory_byte_s = 888;
            stays_idle(&h, work(key)->due_ms); /* what is done is not due */
            dsdn_node_computed(h.node, &r, 0);
            assert_int_equal(step(&h, 0).bundles, 1);
        }
        batch(&h, 1);
        assert_int_equal(said(dsdn_EVENT_usage_proof_submitted, &u), 1);
        if (which != WASM) assert_int_equal(u.memory_byte_s, which == PROGRAM ? 888 : 0);
        assert_int_equal(counts_of(&h).computed, 0);
        finish(&h);
    }
}

/* Each of its events would cost it more than a workload brings. */
static void who_posts_directly_computes_nothing(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    h.options.direct = true;
    restart(&h);
    assert_int_equal(step(&h, 0).runs, 0);
    batch(&h, 1);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    assert_false(worker_row(NODE_0)->on_ring);
    stays_idle(&h, 0);
    finish(&h);
}

/* The log would refuse it, again and again. */
static void only_a_storage_node_offers_work(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    (void)order(key, 2);
    host_open(&h, DAVE, 1, false, true, false);
    stays_idle(&h, 0);
    (void)chain_node(&chain, key_bytes(&chain, DAVE), DSDN_NODE_ROLE_COORDINATOR, DSDN_NO_CLASS,
                     DSDN_NODE_ACTIVE);
    stays_idle(&h, 0);
    finish(&h);
}

static void a_machine_that_fails_tries_three_times(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    uint64_t now_ms = 100;
    begin_alone(&h, 1);
    (void)order(key, 0);
    for (uint64_t pause_ms = 4000; pause_ms <= 8000; pause_ms *= 2) {
        assert_int_equal(step(&h, now_ms).runs, 1);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms); /* nothing runs: it does not count */
        run_ends(&h, key, now_ms);
        now_ms += pause_ms;
        stays_idle(&h, now_ms - 1);
    }
    assert_int_equal(step(&h, now_ms).runs, 1);
    dsdn_node_not_computed(h.node, key, DSDN_NODE_UNREADABLE, now_ms);
    assert_true(dsdn_node_stale(h.node));
    speaks(&h, now_ms);
    gave_up(DSDN_NODE_UNREADABLE);
    assert_int_equal(counts_of(&h).computed, 0);
    finish(&h);
}

static void no_more_runs_than_slots(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 2);
    for (int i = 0; i < 4; i++) (void)order(key, 0);
    const struct asked first = step(&h, 0);
    assert_true(first.runs == 2 && counts_of(&h).computing == 2 && !counts_of(&h).playing);
    stays_idle(&h, 0);
    run_ends(&h, first.workload, 0);
    const struct asked second = step(&h, 0);
    assert_true(second.runs == 1 && second.bundles == 1);
    batch(&h, 1);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    speaks(&h, 0);
    finish(&h);
}

static void the_run_that_nobody_waits_for_is_ended(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[2][32];
    begin_alone(&h, 2);
    for (int i = 0; i < 2; i++) {
        (void)order(keys[i], 0);
        assert_int_equal(step(&h, 0).runs, 1);
    }
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_workload_failed,
                          &(struct dsdn_ev_workload_failed){keys[0], 0}));
    const struct asked a = step(&h, 0);
    assert_true(a.ceased == 1 && !a.runs && counts_of(&h).computing == 1);
    assert_memory_equal(a.workload, keys[0], 32);
    run_ends(&h, keys[1], 0);
    speaks(&h, 0);
    assert_int_equal(work(keys[1])->state, DSDN_WORK_DONE);
    finish(&h);
}

/* Two tries of one workload between two looks: a run goes on, a result is kept, a failure is not; and the
 * time is that of the new try. */
static void assigned_anew(void **unused)
{
    (void)unused;
    enum { RUNS, COMPUTED, FAILED };
    for (int which = RUNS; which <= FAILED; which++) {
        struct host h;
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        const uint64_t old_ms = work(key)->due_ms - chain.time_ms;
        assert_int_equal(step(&h, 0).runs, 1);
        struct dsdn_node_computed r = result_of(&h, key);
        r.failed = which == FAILED ? DSDN_NODE_ROOT_DIFFERS : 0;
        if (which != RUNS) dsdn_node_computed(h.node, &r, 0);
        chain_at(&chain, chain.time_ms + 1000);
        work_edit(key)->assigned_ms = chain.time_ms;
        const struct asked a = step(&h, old_ms);
        assert_int_equal(a.runs, which == FAILED);
        assert_int_equal(a.bundles, which == COMPUTED);
        if (which != COMPUTED) {
            const uint64_t last_ms = old_ms + work(key)->due_ms - chain.time_ms - 60000;
            stays_idle(&h, last_ms - 1);
            assert_int_equal(dsdn_node_due(h.node), last_ms);
            run_ends(&h, key, last_ms - 1);
            assert_int_equal(step(&h, last_ms - 1).bundles, 1);
        }
        batch(&h, 1);
        assert_int_equal(work(key)->state, DSDN_WORK_DONE);
        finish(&h);
    }
}

/* Of less than three minutes the last third is for the word; who comes later than that gives up at once.
 * It is said once, and a result that comes after it is not said. */
static void a_short_time_is_given_up_in_its_last_third(void **unused)
{
    (void)unused;
    for (int late = 0; late <= 1; late++) {
        struct host h;
        uint8_t key[32];
        begin_alone(&h, 1);
        (void)order(key, 0);
        work_edit(key)->due_ms = chain.time_ms + 90002;
        if (late) {
            chain_at(&chain, chain.time_ms + 70000);
        } else {
            assert_int_equal(step(&h, 0).runs, 1);
            stays_idle(&h, 60001);
        }
        assert_int_equal(step(&h, late ? 0 : 60002).bundles, 1);
        if (late) {
            chain.nonces[NODE_0] = h.nonce - 1;
            gives(OK, chain_transfer(&chain, NODE_0, key_bytes(&chain, DAVE), 1));
            h.len = 0;
            stays_idle(&h, 0);
            run_ends(&h, key, 0);
            stays_idle(&h, 0);
            assert_int_equal(dsdn_node_due(h.node), UINT64_MAX);
            says_something_else(&h, 0);
        } else {
            batch(&h, 1);
            gave_up(DSDN_NODE_TOO_SLOW);
        }
        finish(&h);
    }
}

static void a_refused_result_is_said_again(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin_alone(&h, 1);
    (void)order(key, 0);
    host_computes(&h, key, 0);
    is_refused_once(&h, dsdn_EVENT_execution_committed);
    is_refused_once(&h, dsdn_EVENT_usage_proof_submitted);
    finish(&h);
}

/* ---- several nodes, step by step ---- */

/* hosts[0] has the workload, hosts[1] is a further node, and so is hosts[2] if there are three. */
static void begin_several(struct host hosts[NODES], uint8_t key[32], uint8_t replicas, uint8_t kind)
{
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host all[NODES];
    uint32_t further[2];
    begin();
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++) {
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
        host_ready(&all[i], NODE_0 + i, 1, 0);
    }
    int first = order(key, replicas) - NODE_0;
    work_edit(key)->kind = kind;
    assert_int_equal(dsdn_work_further(s, dsdn_workload_find(s, key), chain.time_ms, further), replicas - 1);
    int second = person_of_node(&chain, further[0]) - NODE_0;
    hosts[0] = all[first];
    hosts[1] = all[second];
    hosts[2] = all[0 + 1 + 2 - first - second];
}

static void finish_several(struct host hosts[NODES])
{
    for (int i = 0; i < NODES; i++) host_close(&hosts[i]);
    end();
}

static void the_first_node_waits_for_half_of_its_time(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 2, DSDN_WORK_WASM);
    stays_idle(&hosts[2], 0); /* it is not needed */
    work_edit(key)->due_ms = chain.time_ms + 1000001;
    host_computes(&hosts[0], key, 0);
    stays_idle(&hosts[0], 0);
    assert_int_equal(dsdn_node_due(hosts[0].node), 1000); /* else its caller would spin */
    chain_at(&chain, work(key)->assigned_ms + 499999);
    stays_idle(&hosts[0], 499999);
    chain_at(&chain, work(key)->assigned_ms + 500000);
    speaks(&hosts[0], 501000);
    assert_int_not_equal(dsdn_work_until(chain_state(&chain), key), 0);
    finish_several(hosts);
}

/* Of two it waits for nothing once the other has spoken, whatever he said.  Of three the last has half a
 * minute if the second agrees, and otherwise decides. */
static void the_first_node_waits_as_long_as_it_helps(void **unused)
{
    (void)unused;
    for (int i = 0; i < 8; i++) {
        const bool three = i & 1, differs = i & 2;
        struct host hosts[NODES];
        uint8_t key[32];
        begin_several(hosts, key, three ? 3 : 2, i & 4 ? DSDN_WORK_VM : DSDN_WORK_WASM);
        hosts[1].lies = differs;
        host_computes(&hosts[0], key, 0);
        stays_idle(&hosts[0], 0);
        host_computes(&hosts[1], key, 0);
        speaks(&hosts[1], 0);
        stays_idle(&hosts[1], 0);
        if (three) {
            stays_idle(&hosts[0], 50000);
            stays_idle(&hosts[0], 80000);
        }
        if (three && differs) {
            stays_idle(&hosts[0], 200000);
            host_computes(&hosts[2], key, 0);
            speaks(&hosts[2], 0);
        }
        speaks(&hosts[0], three && differs ? 201000 : three ? 81000 : 1000);
        /* Only of WebAssembly a result stands against all others: a game can decide about it. */
        const bool stands = three || !differs || work(key)->kind == DSDN_WORK_WASM;
        assert_int_equal(work(key)->state, stands ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
        assert_int_equal(dsdn_work_until(chain_state(&chain), key) != 0, stands && differs && !three);
        finish_several(hosts);
    }
}

/* Another node should have it soon. */
static void a_failure_waits_for_nobody(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 2, DSDN_WORK_WASM);
    struct dsdn_node_computed r = {.failed = DSDN_NODE_ROOT_DIFFERS};
    memcpy(r.workload, key, 32);
    assert_int_equal(step(&hosts[0], 0).runs, 1);
    dsdn_node_computed(hosts[0].node, &r, 0);
    speaks(&hosts[0], 0);
    gave_up(DSDN_NODE_ROOT_DIFFERS);
    stays_idle(&hosts[1], 0); /* and nobody computes what is queued */
    finish_several(hosts);
}

static void a_further_node_minds_price_and_refusals(void **unused)
{
    (void)unused;
    struct host hosts[NODES];
    uint8_t key[32];
    begin_several(hosts, key, 3, DSDN_WORK_WASM);
    chain_set(&chain, "cycle_price", 1000001000);
    stays_idle(&hosts[1], 0);
    chain_set(&chain, "cycle_price", 1000000000);
    host_computes(&hosts[1], key, 0);
    is_refused_once(&hosts[1], dsdn_EVENT_redundant_result_posted);
    assert_int_equal(counts_of(&hosts[1]).computed, 0);
    finish_several(hosts);
}

/* ---- games, step by step ---- */

/* A workload of *h with its result and its receipt. */
static void result_stands(struct host *h, uint8_t key[32])
{
    (void)order(key, 0);
    host_computes(h, key, 0);
    speaks(h, 0);
    speaks(h, 0);
    stays_idle(h, 0);
}

static void challenge(const uint8_t key[32], uint32_t number, uint8_t game[32])
{
    uint8_t name[32];
    made_key(number, name);
    struct dsdn_ev_challenge_opened e = {.challenge = name, .workload = key, .bond = {0, TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, CAROL), name, game);
}

/* NULL: it is over. */
static const struct dsdn_row_game *game_row(const uint8_t game[32])
{
    uint32_t row = dsdn_game_find(chain_state(&chain), game);
    return row == DSDN_NO_ROW ? NULL : dsdn_game_at(chain_state(&chain), row);
}

static enum dsdn_game_stage stage_of(const uint8_t game[32])
{
    assert_non_null(game_row(game));
    return dsdn_game_stage(chain_state(&chain), game_row(game));
}

static void moves(struct host *h)
{
    const struct asked a = step(h, 0);
    assert_int_equal(a.replays, 1);
    assert_int_equal(counts_of(h).playing, 1);
    waits_for_its_run(h);
    replays(h, &a);
    speaks(h, 0);
}

/* CAROL picks the first or the last part of the newest list. */
static void carol_picks(const uint8_t game[32], bool last)
{
    struct dsdn_ev_bisection_move e;
    assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[dsdn_EVENT_bisection_move], 1,
                                       heard[heard_cnt - 1].bytes, heard[heard_cnt - 1].len, &e, &error),
                     0);
    assert_memory_equal(e.game, game, 32);
    e.pick = (uint16_t)(last ? e.roots.count - 1 : 1);
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_bisection_move, &e));
}

/* Silence at the last step would cost it its stake.  It need not see the turns of the other side. */
static void an_honest_node_proves_its_step(void **unused)
{
    (void)unused;
    for (int last = 0; last <= 1; last++) {
        struct host h;
        uint8_t key[32], game[32];
        begin_alone(&h, 1);
        result_stands(&h, key);
        challenge(key, 0, game);
        while (stage_of(game) == DSDN_GAME_LIST) {
            moves(&h);
            if (last) stays_idle(&h, 0);
            carol_picks(game, last);
        }
        moves(&h);
        assert_int_equal(said(dsdn_EVENT_bisection_step_proof, NULL), 1);
        assert_null(game_row(game));
        assert_int_equal(work(key)->state, DSDN_WORK_DONE);
        finish(&h);
    }
}

/* Runs for games have two places of their own, and one workload is run once at a time. */
static void games_are_run_beside_work(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[4][32], games[4][32];
    begin_alone(&h, 1);
    for (int i = 0; i < 3; i++) result_stands(&h, keys[i]);
    challenge(keys[0], 0, games[0]);
    challenge(keys[0], 1, games[1]);
    const struct asked first = step(&h, 0);
    assert_int_equal(first.replays, 1);
    challenge(keys[1], 2, games[2]);
    challenge(keys[2], 3, games[3]);
    const struct asked second = step(&h, 0);
    assert_int_equal(second.replays, 1);
    assert_memory_equal(second.workload, keys[1], 32);
    (void)order(keys[3], 0);
    assert_int_equal(step(&h, 0).runs, 1);
    assert_true(counts_of(&h).computing == 3 && counts_of(&h).playing == 4);
    replays(&h, &second);
    const struct asked third = step(&h, 0);
    assert_int_equal(third.replays, 1);
    assert_memory_equal(third.workload, keys[2], 32);
    batch(&h, 1);
    for (int i = 0; i < 4; i++) assert_int_equal(game_row(games[i])->moves, i == 2);
    finish(&h);
}

/* Not the game that the node saw first: a turn is shorter when there are fewer games. */
static void the_game_that_is_due_first_is_first(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[3][32], games[3][32];
    begin_alone(&h, 1);
    for (int i = 0; i < 3; i++) result_stands(&h, keys[i]);
    challenge(keys[0], 0, games[0]);
    assert_int_equal(step(&h, 0).replays, 1);
    dsdn_node_not_computed(h.node, keys[0], DSDN_NODE_BROKEN, 0);
    chain_set(&chain, "turn_ms", 100000);
    for (uint32_t i = 1; i < 3; i++) challenge(keys[i], i, games[i]);
    assert_true(game_row(games[2])->due_ms < game_row(games[0])->due_ms);
    struct asked a = step(&h, 10000);
    assert_int_equal(a.replays, 2);
    assert_memory_equal(a.workload, keys[2], 32);
    replays(&h, &a);
    assert_int_equal(step(&h, 10000).replays, 1);
    memcpy(a.workload, keys[0], 32);
    replays(&h, &a);
    memcpy(a.workload, keys[1], 32);
    replays(&h, &a);
    batch(&h, 1);
    for (int i = 1; i >= 0; i--) { /* one move for each bundle */
        assert_int_equal(game_row(games[i])->moves, 0);
        speaks(&h, 10000);
        assert_int_equal(game_row(games[i])->moves, 1);
    }
    finish(&h);
}

/* To give a game up is to lose it.  What comes of another run is no answer. */
static void a_game_is_never_given_up(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32], game[32];
    uint64_t now_ms = 0;
    begin_alone(&h, 1);
    result_stands(&h, key);
    challenge(key, 0, game);
    for (int tries = 1; tries <= 10; tries++) {
        assert_int_equal(step(&h, now_ms).replays, 1);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms);
        now_ms += (uint64_t)2000 << (tries < 8 ? tries : 8);
        stays_idle(&h, now_ms - 1);
    }
    const struct asked a = step(&h, now_ms);
    for (int field = 0; field < 4; field++) {
        struct dsdn_node_states other = {.question = a.question, .roots = zero, .root_cnt = 1};
        memcpy(other.workload, field == 0 ? zero : key, 32);
        other.question.lo += field == 1;
        other.question.hi += field == 2;
        other.question.part += field == 3;
        dsdn_node_replayed(h.node, &other, now_ms);
    }
    run_ends(&h, key, now_ms);
    assert_int_equal(counts_of(&h).computing, 1);
    replays(&h, &a);
    is_refused_once(&h, dsdn_EVENT_bisection_move);
    finish(&h);
}

/* Another program with its key spoke for it meanwhile: the states that come are those of another turn. */
static void a_game_goes_on_during_a_run(void **unused)
{
    (void)unused;
    struct host h, twin;
    uint8_t key[32], game[32];
    begin_alone(&h, 1);
    result_stands(&h, key);
    challenge(key, 0, game);
    const struct asked old = step(&h, 0);
    host_open(&twin, NODE_0, 1, false, true, false);
    twin.options = h.options;
    restart(&twin);
    moves(&twin);
    carol_picks(game, false);
    stays_idle(&h, 0);
    replays(&h, &old);
    moves(&h);
    assert_int_equal(game_row(game)->moves, 3);
    host_close(&twin);
    finish(&h);
}

static bool recall_works;

static bool recall_perhaps(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    return recall_works && recall(self, ordinal, payload, cap, len);
}

/* It does not wait for the liar's time to run out; nor does it give up when it cannot read a list. */
static void a_watcher_proves_the_false_step(void **unused)
{
    (void)unused;
    struct host liar, watcher;
    uint8_t key[32], game[32];
    begin_alone(&liar, 1);
    liar.lies = true;
    result_stands(&liar, key);
    host_open(&watcher, NODE_0 + 1, 1, false, false, true);
    watcher.options.recall = recall_perhaps;
    restart(&watcher);
    host_computes(&watcher, key, 0);
    is_refused_once(&watcher, dsdn_EVENT_challenge_opened);
    assert_true(counts_of(&watcher).doubted && !counts_of(&watcher).watched);
    dsdn_game_key(key_bytes(&chain, watcher.person), key, game);
    while (stage_of(game) == DSDN_GAME_LIST) {
        stays_idle(&watcher, 0);
        moves(&liar);
        const struct asked a = step(&watcher, 0);
        replays(&watcher, &a);
        recall_works = false;
        stays_idle(&watcher, 0);
        recall_works = true;
        stays_idle(&watcher, REFUSED_MS - 1);
        speaks(&watcher, REFUSED_MS);
    }
    moves(&watcher);
    assert_int_equal(work(key)->state, DSDN_WORK_FAILED);
    host_close(&watcher);
    finish(&liar);
}

/* The first that differs of output, store and the rest. */
static void a_challenge_says_what_is_false(void **unused)
{
    (void)unused;
    for (int kind = 1; kind <= 3; kind++) {
        struct host h, watcher;
        struct dsdn_ev_challenge_opened e = {.kind = 0};
        uint8_t key[32];
        begin_alone(&h, 1);
        host_open(&watcher, NODE_0 + 1, 1, false, false, true);
        result_stands(&h, key);
        struct dsdn_node_computed r = result_of(&h, key);
        r.output_hash[0] ^= kind <= 1;
        r.store_after[0] ^= kind <= 2;
        r.trace_root[0] ^= 1;
        assert_int_equal(step(&watcher, 0).runs, 1);
        dsdn_node_computed(watcher.node, &r, 0);
        speaks(&watcher, 0);
        assert_int_equal(said(dsdn_EVENT_challenge_opened, &e), 1);
        assert_int_equal(e.kind, kind);
        assert_int_equal(counts_of(&watcher).doubted, 1);
        host_close(&watcher);
        finish(&h);
    }
}

/* Not its own, none that is final, and none while it could not pay the bond. */
static void a_watcher_runs_only_what_it_could_challenge(void **unused)
{
    (void)unused;
    struct host h, watcher;
    uint8_t key[32];
    begin_alone(&h, 1);
    h.options.watches = 1;
    restart(&h);
    result_stands(&h, key);
    assert_int_equal(counts_of(&h).computing, 0);
    host_open(&watcher, NODE_0 + 1, 1, false, false, true);
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, watcher.person) + 1);
    stays_idle(&watcher, 0);
    assert_true(counts_of(&watcher).poor);
    h.options.watches = 0;
    restart(&h);
    chain_set(&chain, "challenge_bond", 1000 * TOKEN);
    stays_idle(&h, 0);
    assert_false(counts_of(&h).poor); /* it needs none */
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, watcher.person));
    const uint64_t until_ms = dsdn_work_until(chain_state(&chain), key);
    chain_at(&chain, until_ms - 1);
    assert_int_equal(step(&watcher, 0).runs, 1);
    assert_false(counts_of(&watcher).poor);
    stays_idle(&watcher, 0);
    assert_int_equal(counts_of(&watcher).watched, 0);
    chain_at(&chain, until_ms);
    assert_int_equal(step(&watcher, 0).ceased, 1);
    host_close(&watcher);
    finish(&h);
}

/* A bit for each result that it runs again. */
static uint64_t sample_of(int person, struct dsdn_node_computed r)
{
    struct host h;
    uint64_t sample = 0;
    host_open(&h, person, 1, false, false, true);
    h.options.watches = 4;
    restart(&h);
    for (struct asked a; (a = step(&h, 0)).runs;) {
        assert_int_equal(a.runs, 1);
        sample |= 1ull << dsdn_workload_find(chain_state(&chain), a.workload) % 64;
        memcpy(r.workload, a.workload, 32);
        dsdn_node_computed(h.node, &r, 0);
    }
    assert_int_equal(counts_of(&h).watched, __builtin_popcountll(sample));
    host_close(&h);
    return sample;
}

/* It would lose every game by its silence. */
static void who_cannot_recall_challenges_nobody(void **unused)
{
    (void)unused;
    struct host liar, w;
    uint8_t key[32];
    begin_alone(&liar, 1);
    liar.lies = true;
    result_stands(&liar, key);
    host_open(&w, NODE_0 + 1, 1, false, false, true);
    w.options.recall = NULL;
    restart(&w);
    for (int i = 0; i < 10; i++) {
        host_turn(&w, 0);
        batch(&w, 1);
    }
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_game].live_cnt, 0);
    host_close(&w);
    finish(&liar);
}

/* It follows from its secret key: a restart changes nothing, and no liar knows it from his own. */
static void each_watcher_has_a_sample_of_its_own(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_computed r = {.failed = 0};
    begin_alone(&h, 1);
    chain.unchecked = true;
    chain.nonces[NODE_0] = h.nonce;
    run_whole(&h, &r);
    for (int i = 0; i < 64; i++) {
        (void)order(r.workload, 0);
        struct dsdn_ev_execution_committed e = {r.workload,     r.input_hash,           r.output_hash,
                                                r.store_before, r.store_after,          r.trace_root,
                                                r.output_bytes, .instructions = r.steps};
        gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_execution_committed, &e));
    }
    const uint64_t sample = sample_of(NODE_0 + 1, r);
    assert_in_range(__builtin_popcountll(sample), 6, 28);
    assert_int_equal(sample_of(NODE_0 + 1, r), sample);
    assert_int_not_equal(sample_of(NODE_0 + 2, r), sample);
    finish(&h);
}

/* What a node hands over is what it committed to, or it is found out. */
static void answers_are_checked(void **unused)
{
    (void)unused;
    static uint8_t bytes[DSDN_ANSWER_HEAD + 5];
    const struct dsdn_view output = {(const uint8_t *)"12345", 5}, log = {(const uint8_t *)"1 hello\n", 8};
    const struct dsdn_answer said = {
        .status = DSDN_WASM_RETURNED, .code = 7, .store_len = 3, .log = log, .output = output};
    struct dsdn_wasm_extent extent = {.len = output.len};
    struct dsdn_answer read;
    uint8_t hash[32], store[32], key[32];
    dsdn_answer_head(&said, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, output.bytes, output.len);
    dsdn_wasm_area_root(output.bytes, output.len, extent.root);
    dsdn_wasm_output_hash(said.status, said.code, &extent, hash);
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), 0);
    assert_int_equal(read.code, 7);
    assert_int_equal(read.store_len, 3);
    assert_memory_equal(read.log.bytes, log.bytes, read.log.len);
    assert_memory_equal(read.output.bytes, output.bytes, read.output.len);
    static const size_t places[] = {0, 4, 7, DSDN_ANSWER_HEAD, DSDN_ANSWER_HEAD + 4};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        bytes[places[i]] ^= 1;
        assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), DSDN_E_PROOF);
        bytes[places[i]] ^= 1;
    }
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes - 1, hash, &read, &error), DSDN_E_PROOF);
    assert_int_equal(dsdn_answer_read(bytes, DSDN_ANSWER_HEAD - 1, hash, &read, &error), DSDN_E_MALFORMED);
    dsdn_store32(bytes + 12, DSDN_ANSWER_LOG + 1);
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), DSDN_E_MALFORMED);

    dsdn_wasm_area_root(output.bytes, output.len, extent.root);
    dsdn_wasm_bytes_hash(&extent, store);
    assert_true(dsdn_answer_store(output.bytes, output.len, store));
    assert_false(dsdn_answer_store(output.bytes, output.len - 1, store));
    dsdn_answer_store_key(hash, key);
    assert_memory_not_equal(key, hash, 32);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(honest_work_is_paid), cmocka_unit_test(a_lie_loses),
                                       cmocka_unit_test(several_nodes_agree),
                                       cmocka_unit_test(who_cannot_compute_too_does_not_go_on),
        cmocka_unit_test(who_computes_nothing_says_so),
        cmocka_unit_test(nobody_works_for_less_than_it_is_worth),
        cmocka_unit_test(no_load_keeps_a_node_from_its_games),
        cmocka_unit_test(a_watcher_gets_through_all),
        cmocka_unit_test(a_watcher_doubts_every_field),
        cmocka_unit_test(a_result_is_not_given_up),
        cmocka_unit_test(giving_up_is_said_again),
        cmocka_unit_test(who_has_no_room_takes_nothing),
        cmocka_unit_test(a_dead_further_node),
        cmocka_unit_test(the_log_knows_what_a_node_takes),
        cmocka_unit_test(who_will_not_be_done_says_so_in_time),
        cmocka_unit_test(webassembly_is_billed_by_its_steps),
        cmocka_unit_test(a_program_is_billed_as_measured),
        cmocka_unit_test(a_restart_loses_no_bill),
        cmocka_unit_test(who_posts_directly_computes_nothing),
        cmocka_unit_test(only_a_storage_node_offers_work),
        cmocka_unit_test(a_machine_that_fails_tries_three_times),
        cmocka_unit_test(no_more_runs_than_slots),
        cmocka_unit_test(the_run_that_nobody_waits_for_is_ended),
        cmocka_unit_test(assigned_anew),
        cmocka_unit_test(a_short_time_is_given_up_in_its_last_third),
        cmocka_unit_test(a_refused_result_is_said_again),
        cmocka_unit_test(the_first_node_waits_for_half_of_its_time),
        cmocka_unit_test(the_first_node_waits_as_long_as_it_helps),
        cmocka_unit_test(a_failure_waits_for_nobody),
        cmocka_unit_test(a_further_node_minds_price_and_refusals),
        cmocka_unit_test(an_honest_node_proves_its_step),
        cmocka_unit_test(games_are_run_beside_work),
        cmocka_unit_test(the_game_that_is_due_first_is_first),
        cmocka_unit_test(a_game_is_never_given_up),
        cmocka_unit_test(a_game_goes_on_during_a_run),
        cmocka_unit_test(a_watcher_proves_the_false_step),
        cmocka_unit_test(a_challenge_says_what_is_false),
        cmocka_unit_test(a_watcher_runs_only_what_it_could_challenge),
        cmocka_unit_test(who_cannot_recall_challenges_nobody),
        cmocka_unit_test(each_watcher_has_a_sample_of_its_own),
                                       cmocka_unit_test(answers_are_checked)};
    uint8_t *bytes;
    if (dsdn_io_read_file(&dsdn_io_system, DSDN_WASM_FILES "/fibonacci.wasm", 1 << 20, &bytes, &module.len,
                          NULL))
        return 1;
    module.bytes = bytes;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(bytes);
    return failed;
}
