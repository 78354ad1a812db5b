#include "sinks/schedule/schedule.h"

#include "roles/rent/queries.h"
#include "roles/storage/placement.h"

enum { MIB_PER_GB = 1024 };

struct search {
    const struct dsdn_schedule *request;
    struct dsdn_row_workload job;
    bool paid;      /* nodes declare in the log what they can run */
    bool any_known; /* some node's cores and memory are known */
    struct dsdn_scheduled best;
};

static double known(double value)
{
    return value > 0 ? value : 0;
}

static double score_of(const double *weights, const double *values)
{
    double latency = values[DSDN_STAT_LATENCY];
    double closeness = latency < 0 ? 0 : latency < 1 ? 1 : 1 / latency;
    return weights[DSDN_STAT_CPU] * known(values[DSDN_STAT_CPU]) +
           weights[DSDN_STAT_RAM] * known(values[DSDN_STAT_RAM]) / MIB_PER_GB +
           weights[DSDN_STAT_GPU] * known(values[DSDN_STAT_GPU]) + weights[DSDN_STAT_LATENCY] * closeness -
           weights[DSDN_STAT_IO] * known(values[DSDN_STAT_IO]);
}

static bool is_available(const struct search *q, const struct dsdn_row_node *n)
{
    const struct dsdn_schedule *r = q->request;
    return n->status == DSDN_NODE_ACTIVE && n->tls_not_after > r->time_ms && n->binding_expiry > r->time_ms &&
           (q->paid || n->on_ring);
}

/* Applies the limits that the log knows. */
static bool log_allows(const struct search *q, const struct dsdn_row_node *n)
{
    const struct dsdn_schedule *r = q->request;
    if (!q->paid) return n->used_bytes + (r->disk_gb << 30) <= (uint64_t)n->capacity_gb << 30;
    uint32_t worker = dsdn_worker_find(r->state, n->id);
    return worker != DSDN_NO_ROW && dsdn_worker_fits(dsdn_worker_at(r->state, worker), &q->job) &&
           r->disk_gb <= n->capacity_gb;
}

static bool is_better(const struct dsdn_scheduled *a, const struct dsdn_scheduled *b)
{
    if (b->node == DSDN_NO_ROW) return true;
    if (a->checked != b->checked) return a->checked;
    return a->reported != b->reported ? a->reported : a->score > b->score;
}

static void consider(struct search *q, uint32_t row)
{
    const struct dsdn_schedule *r = q->request;
    const struct dsdn_row_node *n = dsdn_node_at(r->state, row);
    struct dsdn_scheduled candidate = {.node = row, .planned = q->best.planned};
    double values[DSDN_STAT_CNT];
    if (!is_available(q, n)) return;
    for (int i = 0; i < DSDN_STAT_CNT; i++) values[i] = DSDN_STAT_UNKNOWN;
    r->stats(r->self, n->id, values);
    for (int i = 0; i < DSDN_STAT_CNT; i++) candidate.reported |= values[i] >= 0;
    candidate.score = score_of(r->weights, values);
    double cpu = values[DSDN_STAT_CPU], ram = values[DSDN_STAT_RAM];
    if (cpu < 0 && r->assumed_cpu) cpu = (double)r->assumed_cpu;
    if (ram < 0 && r->assumed_memory_gb) ram = (double)(r->assumed_memory_gb * MIB_PER_GB);
    candidate.checked = q->paid || (cpu >= 0 && ram >= 0);
    q->any_known |= candidate.checked;
    if ((cpu >= 0 && cpu < (double)r->cpu) || (ram >= 0 && ram < (double)(r->memory_gb * MIB_PER_GB))) return;
    if (log_allows(q, n) && is_better(&candidate, &q->best)) q->best = candidate;
}

static struct dsdn_row_workload job_of(const struct dsdn_schedule *r)
{
    uint64_t memory_mb = r->memory_gb * MIB_PER_GB;
    struct dsdn_row_workload job = {.kind = DSDN_WORK_VM,
                                    .steps_max = 1,
                                    .cpu = (uint16_t)(r->cpu < UINT16_MAX ? r->cpu : UINT16_MAX),
                                    .memory_mb = memory_mb < UINT32_MAX ? (uint32_t)memory_mb : UINT32_MAX,
                                    .disk_gb = (uint32_t)r->disk_gb};
    memcpy(job.workload, r->workload, 32);
    return job;
}

struct dsdn_scheduled dsdn_schedule_choose(const struct dsdn_schedule *request)
{
    const struct dsdn_state *s = request->state;
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    struct search q = {.request = request,
                       .job = job_of(request),
                       .paid = dsdn_rent_known(s),
                       .best = {.node = DSDN_NO_ROW, .planned = DSDN_NO_ROW}};
    struct dsdn_placement ring;
    /* A later node must be strictly better, so this order breaks ties. */
    uint32_t worker = q.paid ? dsdn_work_plan(s, &q.job, request->time_ms, NULL) : DSDN_NO_ROW;
    if (worker != DSDN_NO_ROW) {
        q.best.planned = dsdn_node_find(s, dsdn_worker_at(s, worker)->node);
        consider(&q, q.best.planned);
    }
    dsdn_placement_of(s, request->time_ms, request->workload, DSDN_PLACEMENT_MAX, &ring);
    for (uint32_t i = 0; i < ring.cnt; i++) consider(&q, ring.node[i]);
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) consider(&q, row);
    if (q.any_known && !q.best.checked) q.best.node = DSDN_NO_ROW;
    q.best.checked |= q.any_known || q.paid;
    return q.best;
}
