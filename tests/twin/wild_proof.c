/* wild_proof.c: events of matrix products, attestation and benchmarks.  The engine's library builds the proofs. */
#include "roles/attestation/bench.h"
#include "tests/support/gpu_bench.h"
#include "tests/twin/wild_v5.h"

enum { BYTES_MOST = 16384, BENCH_SIDE_MOST = 64 };

/* ---- matrix products ---- */

/* Either the rows of the factors or the product cross the border of a block. */
static struct dsdn_matrix_sides sides_of(const struct wild *w)
{
    return w->seed % 3 ? (struct dsdn_matrix_sides){4, 700, 2} : (struct dsdn_matrix_sides){30, 9, 20};
}

static struct wild_chunk factor_chunk(struct wild *w, uint32_t i)
{
    struct dsdn_matrix_sides sides = sides_of(w);
    return (struct wild_chunk){thing(w, "factor", 2 * w->seed + i), (i ? sides.n : sides.m) * sides.k, 1024};
}

const uint8_t *script_object(struct wild *w, uint64_t number)
{
    uint8_t *key = room(w, 32);
    twin_object_key(w->twin, id_of(WALLETS), thing(w, "object", number), key);
    return key;
}

/* The objects of both factors, and then their chunks. */
bool scene_factor(struct wild *w, struct draft *d, uint32_t i)
{
    struct wild_chunk c = factor_chunk(w, i % 2);
    if (i < 2) {
        scene_object(w, d, FACTOR_A + i);
        EVENT_OF(d, object_declared)->chunk_count = 1;
        EVENT_OF(d, object_declared)->size = c.size;
        return true;
    }
    uint8_t *root = room(w, 32);
    wild_tree(&c, root);
    wild_empty(w, d, dsdn_EVENT_chunk_declared);
    d->author = WALLETS;
    *EVENT_OF(d, chunk_declared) = (struct dsdn_ev_chunk_declared){
        .chunk = c.content, .object = thing(w, "object", FACTOR_A + i % 2), .size = c.size, .leaf_size = 1024, .leaf_root = root};
    return true;
}

void fill_factors(struct wild *w, struct dsdn_ev_workload_submitted *e)
{
    e->module = script_object(w, FACTOR_A);
    e->input = script_object(w, FACTOR_A + 1);
    e->rows = (uint16_t)sides_of(w).m;
    e->inner = (uint16_t)(one_in(w, 12) ? near(w, 4096 * below(w, 2)) : sides_of(w).k);
    e->columns = (uint16_t)sides_of(w).n;
}

static void multiply(struct dsdn_matrix_sides sides, const uint8_t *a, const uint8_t *bt, uint8_t *c)
{
    for (uint32_t i = 0; i < sides.m * sides.n; i++)
        dsdn_store32(c + 4 * i, (uint32_t)dsdn_matrix_entry(a + i / sides.n * sides.k, bt + i % sides.n * sides.k, sides.k));
}

/* A wrong product differs in its last entry. */
static struct dsdn_matrices product(struct wild *w, bool wrong, uint8_t root[32])
{
    static uint8_t factors[2][BYTES_MOST], c[BYTES_MOST];
    struct dsdn_matrix_sides sides = sides_of(w);
    for (uint32_t i = 0; i < 2; i++) {
        struct wild_chunk chunk = factor_chunk(w, i);
        for (uint64_t block = 0; 1024 * block < chunk.size; block++) wild_block(&chunk, block, factors[i] + 1024 * block);
    }
    multiply(sides, factors[0], factors[1], c);
    c[4 * sides.m * sides.n - 1] ^= wrong;
    dsdn_matrix_root(c, 4 * sides.m * sides.n, root);
    return (struct dsdn_matrices){sides, factors[0], factors[1], c};
}

void fill_product(struct wild *w, struct dsdn_ev_execution_committed *e)
{
    uint8_t *root = room(w, 32);
    struct dsdn_matrix_sides sides = product(w, is_careless(w) || one_in(w, 2), root).sides;
    e->output_hash = root;
    e->output_bytes = 4 * sides.m * sides.n + one_in(w, 16);
}

/* Now and then a proof has a wrong bit, or a byte too few or too many. */
static struct dsdn_view perhaps_spoilt(struct wild *w, uint8_t *proof, uint32_t len)
{
    proof[len] = 0;
    if (one_in(w, 16)) proof[below(w, len)] ^= 1;
    return (struct dsdn_view){proof, one_in(w, 16) ? len - 1 + 2 * (uint32_t)below(w, 2) : len};
}

static const struct fact *task_with_result(struct wild *w)
{
    const struct fact *task = some_with(w, "matrix_task", "stage", 2);
    return task && (get(task, "stage") != 2 || one_in(w, 4)) ? some_with(w, "matrix_task", "stage", 1 + 2 * below(w, 2)) : task;
}

void make_entry_refuted(struct wild *w, struct draft *d)
{
    struct dsdn_ev_entry_refuted *e = EVENT_OF(d, entry_refuted);
    const struct fact *task = task_with_result(w);
    const struct fact *execution = task ? facts_by_id(twin_facts(w->twin), "execution", task->key.bytes) : NULL;
    uint8_t root[32], *proof = room(w, DSDN_REFUTATION_MAX);
    d->author = one_in(w, 2) ? (int)a_wallet(w) : who(some_node(w));
    if (!execution) return;
    struct dsdn_matrices x = product(w, true, root);
    if (!same(root, get_bytes(execution, "output_hash"))) product(w, false, root);
    e->workload = row_id(w, task->key.bytes);
    e->row = one_in(w, 4) ? (uint32_t)below(w, x.sides.m) : x.sides.m - 1;
    e->column = one_in(w, 4) ? (uint32_t)below(w, x.sides.n) : x.sides.n - 1;
    e->proof = perhaps_spoilt(w, proof, dsdn_refutation_build(&x, e->row, e->column, proof));
}

void make_result_held(struct wild *w, struct draft *d)
{
    const struct fact *task = task_with_result(w);
    d->author = who(some_node(w));
    if (!task) return;
    EVENT_OF(d, result_held)->workload = row_id(w, task->key.bytes);
    if (get_len(task, "keepers")) d->author = who(get_bytes(task, "keepers") + 32 * below(w, get_len(task, "keepers") / 32));
    if (one_in(w, 6)) d->author = who(get_bytes(facts_by_id(twin_facts(w->twin), "workload", task->key.bytes), "submitter"));
}

/* ---- attestation ---- */

void make_attestation_submitted(struct wild *w, struct draft *d)
{
    struct dsdn_ev_attestation_submitted *e = EVENT_OF(d, attestation_submitted);
    d->author = who(some_node(w));
    e->device = text(w, one_in(w, 8) ? "" : "gpu");
    e->vram_mb = one_in(w, 4) ? (uint32_t)near(w, 1024) : 1024;
    e->driver = thing(w, "driver", 10 + one_in(w, 6));
    e->pci_device = 1 + one_in(w, 6);
    e->pci_bus = 1;
}

void make_whitelist_updated(struct wild *w, struct draft *d)
{
    struct dsdn_ev_whitelist_updated *e = EVENT_OF(d, whitelist_updated);
    uint32_t drivers = (uint32_t)below(w, 2), devices = (uint32_t)below(w, 3);
    uint8_t *records = room(w, 16);
    for (uint32_t i = 0; i < devices; i++) {
        dsdn_store32(records + 8 * i, (uint32_t)below(w, 3));
        dsdn_store32(records + 8 * i + 4, 150 * (uint32_t)below(w, 3));
    }
    e->listed = !one_in(w, 4);
    e->drivers = (struct dsdn_list){thing(w, "driver", 9 + below(w, 3)), drivers, 32 * drivers};
    e->devices = (struct dsdn_list){records, devices, 8 * devices};
    e->approvals = founders_say(w, &d->author);
}

void make_bench_challenge_issued(struct wild *w, struct draft *d)
{
    const struct fact *a = some_with(w, "device", "stage", 0);
    EVENT_OF(d, bench_challenge_issued)->node = a ? row_id(w, a->key.bytes) : some_node(w);
}

/* One in five leaves out a round. */
static void gpu_product(const uint8_t seed[32], const struct fact *a, uint8_t *c)
{
    gpu_bench_result(seed, (uint32_t)get(a, "gpu_side"), (uint32_t)get(a, "gpu_rounds") - (seed[0] % 5 == 0), c);
}

static void answer_with_gpu(struct wild *w, struct draft *d, const struct fact *a)
{
    static uint8_t c[BYTES_MOST];
    uint8_t *seed = room(w, 32), *root = room(w, 32);
    dsdn_bench_gpu_seed(get_bytes(a, "seed"), seed);
    gpu_product(seed, a, c);
    dsdn_matrix_root(c, 4 * get(a, "gpu_side") * get(a, "gpu_side"), root);
    *EVENT_OF(d, bench_result_submitted) = (struct dsdn_ev_bench_result_submitted){seed, root};
}

/* The product of a benchmark in this stage, whose node becomes the author; NULL if there is none.  One in five is wrong throughout. */
static const uint8_t *bench_product(struct wild *w, struct draft *d, uint64_t stage, const struct fact **row)
{
    static uint8_t a[BYTES_MOST], bt[BYTES_MOST], c[BYTES_MOST];
    *row = some_with(w, "device", "stage", stage);
    d->author = who(*row ? (*row)->key.bytes : some_node(w));
    uint32_t side = *row ? (uint32_t)get(*row, "side") : 0;
    if (side == 0 || side > BENCH_SIDE_MOST) return NULL;
    if (get(*row, "rounds")) {
        gpu_product(get_bytes(*row, "seed"), *row, c);
        return c;
    }
    dsdn_bench_matrices(get_bytes(*row, "seed"), side, a, bt);
    multiply((struct dsdn_matrix_sides){side, side, side}, a, get_bytes(*row, "seed")[0] % 5 ? bt : a, c);
    return c;
}

void make_bench_result_submitted(struct wild *w, struct draft *d)
{
    const struct fact *a;
    const uint8_t *c = bench_product(w, d, 1, &a);
    uint8_t *root = room(w, 32);
    if (!c) return;
    dsdn_matrix_root(c, 4 * get(a, "side") * get(a, "side"), root);
    *EVENT_OF(d, bench_result_submitted) = (struct dsdn_ev_bench_result_submitted){row_id(w, get_bytes(a, "seed")), root};
    if (get(a, "stage") == 1 && get(a, "gpu_rounds") && get(a, "gpu_side") <= GPU_BENCH_SIDE_MAX && one_in(w, 2)) answer_with_gpu(w, d, a);
}

void make_bench_opened(struct wild *w, struct draft *d)
{
    const struct fact *a;
    const uint8_t *c = bench_product(w, d, 3, &a);
    uint8_t *proof = room(w, DSDN_BENCH_OPENING_MAX);
    if (!c) return;
    EVENT_OF(d, bench_opened)->seed = row_id(w, get_bytes(a, "seed"));
    EVENT_OF(d, bench_opened)->proof = perhaps_spoilt(w, proof, dsdn_bench_opening_build(get_bytes(a, "draw"), (uint32_t)get(a, "side"), c, proof));
}

void make_miner_weight_submitted(struct wild *w, struct draft *d)
{
    const uint8_t *node = some_node(w);
    d->author = who(node);
    EVENT_OF(d, miner_weight_submitted)->weight = twin_weight(w->twin, w->now, node);
}
