/* stories.c: workloads: submitted, computed, and now and then not. */
#include "roles/generator/model.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"

static const uint8_t zero[32];

/* Workloads go only to nodes that take them: now and then there is one more.  False: the log is complete. */
static bool declare(struct generator *g, bool *ready)
{
    struct node *n = active_node(g);
    *ready = false;
    if (!n || dsdn_node_find(world(g), n->author.key.public_key) == DSDN_NO_ROW) return true;
    struct dsdn_ev_worker_declared e = {
        .node_id = n->author.key.public_key, .slots = 4, .programs = 1, .cpu = 4, .memory_mb = 2048};
    *ready = true;
    return dsdn_worker_said(world(g), &e) || put(g, &n->author, dsdn_EVENT_worker_declared, &e);
}

static bool submit(struct generator *g)
{
    struct author *a = &g->owners[below(g, OWNER_CNT)];
    const struct group *group = any_group(g);
    struct story_program run;
    uint8_t name[32], module[32];
    uint64_t fee = 10000 + below(g, 1000000), number = g->fact_cnt++;
    if (!group || dsdn_object_gone(world(g), dsdn_object_at(world(g), group->row)) || !can_pay(g, a, fee, 1)) return true;
    memcpy(module, dsdn_object_at(world(g), group->row)->object, 32);
    content_hash("dsdn/generate/workload/1", g->options.seed, number, name);
    story_program(&run);
    bool wasm = below(g, 4) != 0, ready;
    if (!declare(g, &ready)) return false;
    if (!ready) return true;
    struct dsdn_ev_workload_submitted e = {.workload = name,
                                           .kind = wasm ? DSDN_WORK_WASM : DSDN_WORK_VM,
                                           .module = module,
                                           .input = zero,
                                           .store = zero,
                                           .program = wasm ? run.program : zero,
                                           .input_hash = run.input_hash,
                                           .state_root_before = run.store_hash,
                                           .steps_max = wasm ? 1ull << 32 : 0,
                                           .cpu = 1,
                                           .memory_mb = 1u << below(g, 12),
                                           .deadline = g->time_ms + 100000,
                                           .max_fee = {0, fee},
                                           .replicas = below(g, 4) ? 0 : (uint8_t)(2 + below(g, 2))};
    return put(g, a, dsdn_EVENT_workload_submitted, &e);
}

static bool assign(struct generator *g, const struct dsdn_row_workload *w, uint32_t node)
{
    if (node == DSDN_NO_ROW || w->deadline <= g->time_ms) return true;
    struct dsdn_ev_workload_assigned e = {w->workload, g->nodes[node].author.key.public_key, w->deadline};
    return put(g, NULL, dsdn_EVENT_workload_assigned, &e);
}

/* Whoever computes a workload finds the same. */
static void result_of(struct generator *g, const struct dsdn_row_workload *w, uint8_t output[32], uint8_t trace[32],
                      struct dsdn_ev_execution_committed *e)
{
    uint64_t number = dsdn_load64(w->workload);
    content_hash("dsdn/generate/output/1", g->options.seed, number, output);
    *e = (struct dsdn_ev_execution_committed){.workload = w->workload,
                                              .input_hash = w->input_hash,
                                              .output_hash = output,
                                              .state_root_before = w->state_root_before,
                                              .state_root_after = output,
                                              .trace_root = zero,
                                              .output_bytes = number % 65536,
                                              .instructions = (1 << 20) + number % (15 << 20),
                                              .runtime = 1};
    if (w->kind == DSDN_WORK_WASM) story_trace(w, e, trace);
}

/* Those that compute it too say so first. */
static bool seal_results(struct generator *g, const struct dsdn_row_workload *w, const struct dsdn_ev_execution_committed *e)
{
    const struct dsdn_work_found found = {e->output_hash, e->state_root_after, e->trace_root,
                                          e->output_bytes, e->instructions};
    uint32_t nodes[2], cnt = dsdn_work_further(world(g), dsdn_workload_find(world(g), w->workload), g->time_ms, nodes);
    for (uint32_t i = 0; i < cnt; i++) {
        struct author *a = &g->nodes[nodes[i]].author;
        uint8_t result[32];
        if (dsdn_work_drawn(world(g), w) && w->replicas == 3 && i == 1 && below(g, 4) == 0)
            return put(g, a, dsdn_EVENT_workload_failed, &(struct dsdn_ev_workload_failed){w->workload, 1});
        dsdn_work_seal(a->key.public_key, w->workload, &found, result);
        struct dsdn_ev_redundant_result_posted posted = {w->workload, result,
                                                         dsdn_work_counted(w) ? 0 : e->instructions};
        if (!put(g, a, dsdn_EVENT_redundant_result_posted, &posted)) return false;
    }
    return true;
}

/* The node is done, or gives up. */
static bool compute(struct generator *g, const struct dsdn_row_workload *w, struct author *node)
{
    uint8_t output[32], trace[32];
    struct dsdn_ev_workload_failed failed = {w->workload, 1};
    struct dsdn_ev_execution_committed e;
    if (below(g, 16) == 0) return put(g, below(g, 2) ? node : NULL, dsdn_EVENT_workload_failed, &failed);
    if (w->assigned_ms >= g->time_ms) return true; /* nothing is done at once */
    result_of(g, w, output, trace, &e);
    return seal_results(g, w, &e) && put(g, node, dsdn_EVENT_execution_committed, &e);
}

static bool use(struct generator *g, const struct dsdn_row_workload *w, struct author *node)
{
    uint32_t execution = dsdn_execution_find(world(g), w->workload);
    uint64_t reward, seconds = (w->done_ms - w->assigned_ms) / 1000;
    struct dsdn_ev_usage_proof_submitted e = {.workload = w->workload,
                                              .period_start = w->assigned_ms,
                                              .period_end = w->done_ms,
                                              .cycles = seconds * 1000000000,
                                              .memory_byte_s = seconds * ((uint64_t)w->memory_mb << 20)};
    if (execution == DSDN_NO_ROW) return true;
    e.network_out = dsdn_execution_at(world(g), execution)->output_bytes;
    if (w->kind == DSDN_WORK_WASM) e.cycles = dsdn_execution_at(world(g), execution)->instructions;
    return dsdn_work_reward(world(g), node->key.public_key, &e, &reward) || put(g, node, dsdn_EVENT_usage_proof_submitted, &e);
}

/* What comes next for a workload; false: the log is complete. */
static bool go_on(struct generator *g, uint32_t row)
{
    const struct dsdn_row_workload w = *dsdn_workload_at(world(g), row);
    uint32_t node = dsdn_node_find(world(g), w.node);
    struct author *has = node == DSDN_NO_ROW ? NULL : &g->nodes[node].author;
    struct dsdn_ev_workload_cancelled cancelled = {w.workload};
    switch (w.state) {
    case DSDN_WORK_QUEUED:
        for (uint32_t i = 0, tired = below(g, 32) == 0 && !w.pricing; tired && i < OWNER_CNT; i++)
            if (dsdn_equal32(g->owners[i].key.public_key, w.submitter))
                return put(g, &g->owners[i], dsdn_EVENT_workload_cancelled, &cancelled);
        return assign(g, &w, dsdn_work_planned(world(g), row, g->time_ms));
    case DSDN_WORK_ASSIGNED: return compute(g, &w, has);
    case DSDN_WORK_DONE: return use(g, &w, has);
    default: return true;
    }
}

void story_work(struct generator *g)
{
    const struct dsdn_table *t = &world(g)->tables[dsdn_TABLE_workload];
    for (uint32_t i = 0; i < 4; i++)
        if (!submit(g)) return;
    uint32_t end = t->row_end;
    for (uint32_t row = 0; row < end; row++)
        if (dsdn_table_live(t, row) && !go_on(g, row)) return;
}
