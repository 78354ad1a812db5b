/* Storage nodes that compute, on a log in memory: they run a real module, by themselves or step by step. */
#ifndef DSDN_TESTS_NODE_HOSTS_H
#define DSDN_TESTS_NODE_HOSTS_H

#include "tests/support/rent_util.h"

#include "log/io.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/work/queries.h"
#include "products/compute/workload/workload.h"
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

/* Before and after a group of tests. */
static inline int read_module(void **unused)
{
    (void)unused;
    uint8_t *bytes = NULL;
    int rc = dsdn_io_read_file(&dsdn_io_system, DSDN_WASM_FILES "/fibonacci.wasm", 1 << 20, &bytes,
                               &module.len, NULL);
    module.bytes = bytes;
    return rc ? -1 : 0;
}

static inline int free_module(void **unused)
{
    (void)unused;
    free((void *)(uintptr_t)module.bytes);
    return 0;
}

static inline void run_begin(struct dsdn_workload *w, bool trace)
{
    struct dsdn_workload_ids ids;
    *w = (struct dsdn_workload){.module = module, .steps_max = STEPS_MAX};
    assert_int_equal(dsdn_workload_load(w, &ids, &error), 0);
    assert_int_equal(dsdn_workload_begin(w, trace, &error), 0);
}

/* A liar claims that it ended otherwise, and sticks to it. */
static inline void run_whole(const struct host *h, struct dsdn_node_computed *r)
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

static inline void run_states(const struct host *h, const struct dsdn_node_out *out)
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

static inline bool recall(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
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

static inline void host_open(struct host *h, int person, uint64_t seed, bool lies, bool computes, bool watches)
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

static inline void host_close(struct host *h)
{
    dsdn_node_free(h->node);
    free(h->bundle);
}

/* The pool has the first bundle with a nonce. */
static inline void post(struct host *h, struct dsdn_view bundle)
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

static inline bool killed(struct host *h, uint32_t kills, const struct dsdn_node_view *view)
{
    if (test_random(&h->random) % 100 >= kills) return false;
    dsdn_node_free(h->node);
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
    assert_int_equal(dsdn_node_look(h->node, view, &error), 0);
    return true;
}

static inline void host_turn(struct host *h, uint32_t kills)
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
static inline void batch(struct host *hosts, int cnt)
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

static inline void begin(void)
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

static inline void end(void)
{
    while (heard_cnt) free(heard[--heard_cnt].bytes);
    chain_close(&chain);
}

/* CAROL's; returns who is to compute it. */
static inline int order_for(uint8_t key[32], uint8_t replicas, uint64_t fee)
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

static inline int order(uint8_t key[32], uint8_t replicas)
{
    return order_for(key, replicas, 3 * (uint64_t)STEPS_MAX);
}

static inline const struct dsdn_row_workload *work(const uint8_t key[32])
{
    return dsdn_workload_at(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

/* ---- step by step: the test says when a run ends, and what came of it ---- */

enum { REFUSED_MS = 20000, MB = 1 << 20 };

/* What a node asked for; workload and question are those of the last run. */
struct asked {
    uint32_t runs, replays, ceased, bundles;
    uint8_t workload[32];
    struct dsdn_node_question question;
};

static inline struct asked step(struct host *h, uint64_t now_ms)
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

static inline const struct dsdn_row_worker *worker_row(int person)
{
    struct dsdn_state *s = chain_state(&chain);
    return dsdn_worker_at(s, dsdn_worker_find(s, key_bytes(&chain, person)));
}

static inline void stays_idle(struct host *h, uint64_t now_ms)
{
    const struct asked a = step(h, now_ms);
    assert_int_equal(a.runs + a.replays + a.ceased + a.bundles, 0);
}

/* Its next bundle is made at now_ms, and comes into the log. */
static inline void speaks(struct host *h, uint64_t now_ms)
{
    assert_int_equal(step(h, now_ms).bundles, 1);
    batch(h, 1);
}

/* How many such events the newest batch has.  fields, unless NULL, are those of the last one. */
static inline uint32_t said(uint32_t event, void *fields)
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

static inline void gave_up(enum dsdn_node_failed why)
{
    struct dsdn_ev_workload_failed e = {.code = 0};
    assert_int_equal(said(dsdn_EVENT_workload_failed, &e), 1);
    assert_int_equal(e.code, why);
}

/* With its options as they are now. */
static inline void restart(struct host *h)
{
    dsdn_node_free(h->node);
    h->node = dsdn_node_new(&h->options);
    assert_non_null(h->node);
    h->len = 0;
}

static inline struct dsdn_node_counts counts_of(const struct host *h)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(h->node, &counts);
    return counts;
}

static inline struct dsdn_row_workload *work_edit(const uint8_t key[32])
{
    return dsdn_workload_edit(chain_state(&chain), dsdn_workload_find(chain_state(&chain), key));
}

/* The log knows what it takes, so that its next bundle is about work. */
static inline void host_ready(struct host *h, int person, uint32_t computes, uint64_t watches)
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
static inline void begin_alone(struct host *h, uint32_t computes)
{
    begin();
    for (int i = 1; i < NODES; i++)
        gives(OK, chain_event(&chain, NODE_0 + i, dsdn_EVENT_worker_declared,
                              &(struct dsdn_ev_worker_declared){.node_id = key_bytes(&chain, NODE_0 + i)}));
    host_ready(h, NODE_0, computes, 0);
}

static inline struct dsdn_node_computed result_of(const struct host *h, const uint8_t key[32])
{
    struct dsdn_node_computed r = {.failed = 0};
    memcpy(r.workload, key, 32);
    run_whole(h, &r);
    if (work(key)->kind != DSDN_WORK_WASM) memset(r.trace_root, 0, 32);
    return r;
}

static inline void run_ends(struct host *h, const uint8_t key[32], uint64_t now_ms)
{
    const struct dsdn_node_computed r = result_of(h, key);
    dsdn_node_computed(h->node, &r, now_ms);
}

/* A bundle with nothing about work comes into the log: evidence that proves nothing. */
static inline void says_something_else(struct host *h, uint64_t now_ms)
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
static inline void waits_for_its_run(struct host *h)
{
    says_something_else(h, 0);
    assert_int_equal(counts_of(h).computing, 1);
    assert_true(dsdn_node_due(h->node) > REFUSED_MS);
}

static inline void host_computes(struct host *h, const uint8_t key[32], uint64_t now_ms)
{
    const struct asked a = step(h, now_ms);
    assert_int_equal(a.runs, 1);
    assert_memory_equal(a.workload, key, 32);
    waits_for_its_run(h);
    run_ends(h, key, now_ms);
}

static inline void replays(struct host *h, const struct asked *a)
{
    const uint64_t time_ms = chain.time_ms;
    assert_int_not_equal(a->replays, 0);
    chain.time_ms = 0; /* run_states takes it for the node's ticks */
    run_states(h, &(struct dsdn_node_out){.workload = a->workload, .question = a->question});
    chain.time_ms = time_ms;
}

/* The bundle that is ready at tick 0 has its nonce used, and changes nothing: to a node that is a refusal.
 * It says the same again after a pause, which begins when it learns of it, and runs nothing for that. */
static inline void is_refused_once(struct host *h, uint32_t event)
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

static inline void finish(struct host *h)
{
    host_close(h);
    end();
}

#endif
