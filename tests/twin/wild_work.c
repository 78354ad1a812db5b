/* wild_work.c: events of workloads. */
#include "tests/twin/wild_v5.h"

#include "tests/twin/wild_v6.h"

enum { QUEUED, ASSIGNED, DONE };

static const uint8_t *object_key(struct wild *w)
{
    const struct fact *object = one_in(w, 24) ? NULL : some(w, "object");
    return object ? row_id(w, object->key.bytes) : random_hash(w);
}

bool with_images(struct wild *w)
{
    return at_6(w) && w->seed / 2 % 2 && !one_in(w, 10);
}

void maybe_image(struct wild *w, struct dsdn_ev_workload_submitted *e)
{
    if (e->kind != 2 || !with_images(w)) return;
    e->kind = 5;
    if (one_in(w, 3)) return;
    e->program = thing(w, "machine", 0);
    if (!one_in(w, 8)) e->cpu = 1, e->steps_max = 1000;
}

void make_workload_submitted(struct wild *w, struct draft *d)
{
    struct dsdn_ev_workload_submitted *e = EVENT_OF(d, workload_submitted);
    uint64_t latest = w->now + parameter(w, "claim_ms");
    d->author = (int)a_wallet(w);
    e->workload = thing(w, "workload", below(w, 11));
    e->kind = (uint8_t)(one_in(w, 24) ? 4 * below(w, 2) : 1 + below(w, 3));
    e->module = object_key(w);
    if (one_in(w, 3)) e->input = object_key(w);
    if (one_in(w, 3)) e->store = object_key(w);
    e->input_hash = wild_bytes(w, below(w, 2));
    e->state_root_before = wild_bytes(w, 2 + below(w, 2));
    if (!one_in(w, 3)) e->replicas = (uint8_t)below(w, 4);
    if (e->replicas == 3) e->consensus = (uint8_t)below(w, 2);
    if (e->kind == 1) {
        e->program = wild_program(w);
        e->steps_max = near(w, 1ull << below(w, 36));
    } else if (!one_in(w, 3)) {
        e->steps_max = near(w, 60000000000 / (1 + below(w, 4)));
    }
    e->cpu = (uint16_t)(1 + below(w, 4));
    e->memory_mb = 1u << below(w, 14);
    e->disk_gb = (uint32_t)below(w, 3);
    if (e->kind == 3) e->gpu = (uint8_t)(1 + below(w, 3));
    if (one_in(w, 6))
        e->cpu = UINT16_MAX, e->memory_mb = UINT32_MAX; /* whose use in days has 64 bits and more */
    if (one_in(w, 24)) e->gpu ^= 1;
    if (one_in(w, 24)) e->cpu = 0;
    e->deadline = one_in(w, 3) ? near(w, latest) : w->now + 40000 + below(w, 20000);
    if (one_in(w, 24)) e->deadline = w->now;
    e->max_fee.units = (1ull << below(w, 20)) + one_in(w, 2) * parameter(w, "receipt_min");
    if (one_in(w, 12)) e->max_fee.units = near(w, parameter(w, "receipt_min"));
    if (one_in(w, 12))
        e->max_fee.units = near(w, twin_spendable(w->twin, w->now, id_of((uint32_t)d->author)));
    if (one_in(w, 24)) e->max_fee.asset = 1;
    maybe_image(w, e);
}

static void fill_hiring(struct wild *w, struct draft *d, const struct fact *workload)
{
    struct dsdn_ev_workload_assigned *e = EVENT_OF(d, workload_assigned);
    uint8_t *node = room(w, 32);
    e->workload = workload ? row_id(w, workload->key.bytes) : random_hash(w);
    e->node =
        workload && !one_in(w, 12) && twin_worker(w->twin, w->now, workload, node) ? node : some_node(w);
    if (!workload) return;
    uint64_t latest = get(workload, "deadline");
    e->deadline = w->now + 1 + below(w, 20000);
    if (e->deadline > latest || !one_in(w, 3)) e->deadline = one_in(w, 6) ? near(w, latest) : latest;
    if (get(workload, "state") != ASSIGNED || one_in(w, 2)) return;
    e->node = row_id(w, get_bytes(workload, "node")); /* once more */
    e->deadline = get(workload, "due_ms");
}

void make_workload_assigned(struct wild *w, struct draft *d)
{
    const struct fact *workload = NULL; /* one that failed before goes first */
    for (uint64_t tries = 3; tries-- && !(workload && get(workload, "state") == QUEUED);)
        workload = some_with(w, "workload", "tries", tries);
    fill_hiring(w, d, one_in(w, 24) ? NULL : workload);
}

/* Something that the node of a workload says about it; false when there is none. */
static bool by_its_node(struct wild *w, struct draft *d, const struct fact *workload, const uint8_t **key)
{
    *key = workload ? row_id(w, workload->key.bytes) : random_hash(w);
    d->author = workload && !one_in(w, 16) ? who(get_bytes(workload, "node")) : who(some_node(w));
    return workload != NULL;
}

void make_workload_failed(struct wild *w, struct draft *d)
{
    struct dsdn_ev_workload_failed *e = EVENT_OF(d, workload_failed);
    const struct fact *workload = one_in(w, 24) ? NULL : some_with(w, "workload", "state", ASSIGNED);
    by_its_node(w, d, workload ? workload : some_with(w, "workload", "state", QUEUED), &e->workload);
    if (one_in(w, 2)) d->author = NOBODY;
}

void make_worker_declared(struct wild *w, struct draft *d)
{
    struct dsdn_ev_worker_declared *e = EVENT_OF(d, worker_declared);
    e->node_id = some_node(w);
    d->author = who(e->node_id);
    e->slots = (uint8_t)(one_in(w, 12) ? 0 : 1 + below(w, 2));
    e->programs = !one_in(w, 6);
    e->images = with_images(w);
    e->cpu = one_in(w, 16) ? (uint16_t)below(w, 5) : UINT16_MAX;
    e->memory_mb = one_in(w, 16) ? 1u << below(w, 14) : UINT32_MAX;
    e->gpu = one_in(w, 16) ? (uint8_t)below(w, 3) : 3;
    if (w->theme == WILD_BOOK && e->slots) e->slots *= 3;
    if (w->theme == WILD_SCORES) e->cpu = (uint16_t)(1 + below(w, 24)), e->memory_mb = 1u << (10 + below(w, 8));
}

bool scene_offer(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact_table *nodes = facts_table(twin_facts(w->twin), "node");
    if (i >= nodes->cnt) return false;
    wild_empty(w, d, dsdn_EVENT_worker_declared);
    make_worker_declared(w, d);
    EVENT_OF(d, worker_declared)->node_id = row_id(w, nodes->rows[i]->key.bytes);
    d->author = who(nodes->rows[i]->key.bytes);
    return at_2(w);
}

void make_workload_cancelled(struct wild *w, struct draft *d)
{
    struct dsdn_ev_workload_cancelled *e = EVENT_OF(d, workload_cancelled);
    const struct fact *workload = one_in(w, 24) ? NULL : some_with(w, "workload", "state", QUEUED);
    e->workload = workload ? row_id(w, workload->key.bytes) : random_hash(w);
    d->author = workload && !one_in(w, 8) ? who(get_bytes(workload, "submitter")) : (int)a_wallet(w);
}

static void fill_result(struct wild *w, struct draft *d, const struct fact *workload)
{
    struct dsdn_ev_execution_committed *e = EVENT_OF(d, execution_committed);
    if (!by_its_node(w, d, workload, &e->workload)) return;
    wild_result(w, workload, e);
    if (get(workload, "kind") == 4) fill_product(w, e);
    if (one_in(w, 24)) e->trace_root = get(workload, "kind") == 1 ? thing(w, "trace", 11) : thing(w, "trace", 0);
}

void make_execution_committed(struct wild *w, struct draft *d)
{
    fill_result(w, d,
                one_in(w, 24) ? NULL : some_with(w, "workload", "state", one_in(w, 6) ? DONE : ASSIGNED));
}

/* a · b, at most that much and often exactly. */
static uint64_t some_of(struct wild *w, uint64_t a, uint64_t b)
{
    uint64_t most;
    if (__builtin_mul_overflow(a, b, &most)) most = UINT64_MAX;
    return one_in(w, 6) ? near(w, most) : below(w, most) + (most != 0);
}

static void fill_use(struct wild *w, struct draft *d, const struct fact *workload)
{
    struct dsdn_ev_usage_proof_submitted *e = EVENT_OF(d, usage_proof_submitted);
    if (!by_its_node(w, d, workload, &e->workload)) return;
    e->period_start = get(workload, "assigned_ms");
    e->period_end = get(workload, "done_ms");
    if (one_in(w, 8)) e->period_start += below(w, 3) - 1;
    if (one_in(w, 8)) e->period_end += below(w, 3) - 1;
    uint64_t ms = e->period_end - e->period_start;
    if (ms >> 50) return; /* it ends before it begins */
    const struct fact *execution = facts_by_id(twin_facts(w->twin), "execution", workload->key.bytes);
    e->cycles = some_of(w, get(workload, "cpu") * ms, 10000000);
    if (execution && (get(workload, "kind") == 1 || get(workload, "kind") == 5)) e->cycles = get(execution, "instructions") + one_in(w, 24);
    e->memory_byte_s = some_of(w, get(workload, "memory_mb") << 20, (ms + 999) / 1000);
    if (get(workload, "kind") != 1 && get(workload, "steps_max") && one_in(w, 2))
        e->cycles = some_of(w, get(workload, "cpu"), get(workload, "steps_max"));
    if (execution) e->network_out = some_of(w, 1, get(execution, "output_bytes") >> 24 ? 1 << 24 : get(execution, "output_bytes"));
    e->gpu_cycles = some_of(w, get(workload, "gpu") * ms, 100000000);
}

void make_usage_proof_submitted(struct wild *w, struct draft *d)
{
    const struct fact *workload = some_with(w, "workload", "state", DONE);
    for (unsigned i = 0; i < 4 && workload && get_len(workload, "receipt");
         i++) /* it has a receipt already */
        workload = some_with(w, "workload", "state", DONE);
    fill_use(w, d, one_in(w, 24) ? NULL : workload);
}

/* ---- scenes ---- */

/* One wallet pays another so much that both belong together: neither computes for the other. */
bool scene_link(struct wild *w, struct draft *d, uint32_t i)
{
    uint32_t first = (uint32_t)(w->seed / 2 % WALLET_CNT), step = 1 + (uint32_t)(w->seed / 180 % 4);
    const uint8_t *from = id_of(WALLETS + first), *to = id_of(WALLETS + (first + step) % WALLET_CNT);
    wild_empty(w, d, i ? dsdn_EVENT_wallet_affinity_declared : dsdn_EVENT_transfer);
    d->author = who(from);
    if (i) {
        struct dsdn_ev_wallet_affinity_declared *e = EVENT_OF(d, wallet_affinity_declared);
        e->a = from;
        e->b = to;
        e->kind = 2;
        return true;
    }
    struct dsdn_ev_transfer *e = EVENT_OF(d, transfer);
    e->to = to;
    e->amount.units = parameter(w, "affinity_transfer_min");
    e->max_fee.units = 1000000;
    return true;
}

bool scene_submit(struct wild *w, struct draft *d, uint32_t i)
{
    wild_empty(w, d, dsdn_EVENT_workload_submitted);
    make_workload_submitted(w, d);
    EVENT_OF(d, workload_submitted)->workload = thing(w, "workload", i);
    return at_2(w);
}

typedef void filling(struct wild *w, struct draft *d, const struct fact *workload);

static bool about_workload(struct wild *w, struct draft *d, int event, filling *fill, uint32_t i,
                           uint64_t state)
{
    const struct fact_table *workloads = facts_table(twin_facts(w->twin), "workload");
    if (i >= workloads->cnt || get(workloads->rows[i], "state") != state) return false;
    wild_empty(w, d, event);
    fill(w, d, workloads->rows[i]);
    return true;
}

bool scene_hire(struct wild *w, struct draft *d, uint32_t i)
{
    return about_workload(w, d, dsdn_EVENT_workload_assigned, fill_hiring, i, QUEUED);
}

bool scene_commit(struct wild *w, struct draft *d, uint32_t i)
{
    return about_workload(w, d, dsdn_EVENT_execution_committed, fill_result, i, ASSIGNED);
}

static void fill_failure(struct wild *w, struct draft *d, const struct fact *workload)
{
    EVENT_OF(d, workload_failed)->workload = row_id(w, workload->key.bytes);
}

bool scene_fail(struct wild *w, struct draft *d, uint32_t i)
{
    return about_workload(w, d, dsdn_EVENT_workload_failed, fill_failure, i, ASSIGNED);
}

bool scene_use(struct wild *w, struct draft *d, uint32_t i)
{
    return about_workload(w, d, dsdn_EVENT_usage_proof_submitted, fill_use, i, DONE);
}
