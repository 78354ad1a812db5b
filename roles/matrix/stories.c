/* stories.c: a stored chunk is multiplied with itself, as one row and one column.  Some results are wrong, and some lapse. */
#include "roles/generator/model.h"
#include "roles/matrix/queries.h"
#include "roles/work/queries.h"

enum { FEE = 1000000, TASKS_MAX = 64 };

static const uint8_t zero[32];

static struct author *node_author(struct generator *g, const uint8_t id[32])
{
    return &g->nodes[dsdn_node_find(world(g), id)].author;
}

/* The functions below return false when the log is complete. */
static bool confirm_results(struct generator *g)
{
    const struct dsdn_table *t = &world(g)->tables[dsdn_TABLE_matrix_task];
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(&world(g)->tables[dsdn_TABLE_matrix_task], row)) continue;
        const struct dsdn_row_matrix_task task = *dsdn_matrix_task_at(world(g), row);
        for (uint32_t at = 0; at < task.keepers_len; at += 32)
            if (dsdn_matrix_keeper_due(&task, task.keepers + at) && below(g, 4) &&
                !put(g, node_author(g, task.keepers + at), dsdn_EVENT_result_held, &(struct dsdn_ev_result_held){task.workload}))
                return false;
    }
    return true;
}

static bool compute(struct generator *g, const uint8_t key[32], struct author *node, const struct content *content)
{
    uint8_t vector[DSDN_MATRIX_SIDE_MAX], c[4], root[32], proof[DSDN_REFUTATION_MAX];
    bool wrong = below(g, 8) == 0;
    for (uint32_t block = 0; block * DSDN_BLOCK < content->size; block++) content_block(content, block, vector + block * DSDN_BLOCK);
    dsdn_store32(c, (uint32_t)dsdn_matrix_entry(vector, vector, content->size) + wrong);
    dsdn_matrix_root(c, sizeof c, root);
    struct dsdn_ev_execution_committed committed = {.workload = key, .input_hash = zero, .output_hash = root, .state_root_before = zero,
                                                    .state_root_after = zero, .trace_root = zero, .output_bytes = sizeof c};
    if (!put(g, node, dsdn_EVENT_execution_committed, &committed)) return false;
    if (!wrong) return true;
    const struct dsdn_matrices matrices = {{1, content->size, 1}, vector, vector, c};
    struct dsdn_ev_entry_refuted refuted = {key, 0, 0, {proof, dsdn_refutation_build(&matrices, 0, 0, proof)}};
    return put(g, &g->owners[below(g, OWNER_CNT)], dsdn_EVENT_entry_refuted, &refuted);
}

static bool multiply(struct generator *g, const struct group *group)
{
    struct author *owner = &g->owners[group->owner];
    struct content content;
    uint8_t name[32], object[32], key[32];
    content_of(g, group->object, group->first_chunk, &content);
    if (content.size > DSDN_MATRIX_SIDE_MAX || !can_pay(g, owner, FEE, 1)) return true;
    memcpy(object, dsdn_object_at(world(g), group->row)->object, 32);
    content_hash("dsdn/generate/matrix/1", g->options.seed, g->fact_cnt++, name);
    dsdn_work_key(owner->key.public_key, name, key);
    struct dsdn_ev_workload_submitted e = {.workload = name, .kind = DSDN_WORK_MATRIX, .module = object, .input = object, .store = zero,
                                           .program = zero, .input_hash = zero, .state_root_before = zero, .cpu = 1, .memory_mb = 64,
                                           .deadline = g->time_ms + 100000, .max_fee = {0, FEE},
                                           .rows = 1, .inner = (uint16_t)content.size, .columns = 1};
    if (dsdn_matrix_refusal(world(g), &e)) return true;
    if (!put(g, owner, dsdn_EVENT_workload_submitted, &e)) return false;
    uint32_t row = dsdn_workload_find(world(g), key);
    if (row == DSDN_NO_ROW) return true;
    uint32_t planned = dsdn_work_planned(world(g), row, g->time_ms);
    if (planned == DSDN_NO_ROW) return put(g, owner, dsdn_EVENT_workload_cancelled, &(struct dsdn_ev_workload_cancelled){key});
    struct author *node = &g->nodes[planned].author;
    if (!put(g, NULL, dsdn_EVENT_workload_assigned, &(struct dsdn_ev_workload_assigned){key, node->key.public_key, e.deadline})) return false;
    time_pass(g, 1);
    return compute(g, key, node, &content);
}

void story_matrix(struct generator *g)
{
    for (uint32_t i = 0; i < 4; i++) {
        const struct group *group = any_group(g);
        if (group && world(g)->tables[dsdn_TABLE_matrix_task].live_cnt < TASKS_MAX && !multiply(g, group)) return;
    }
    confirm_results(g);
}
