/* matrix_run.c: what `dsdn-node compute FOLDER` does with matrices: a workload, the check of another node's result, or a benchmark. */
#include "products/compute/node/compute.h"

#include "roles/attestation/bench.h"
#include "products/compute/runtimes/matrix/matrix.h"
#include "sinks/node/results.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static const struct dsdn_view nothing;

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a matrix");
}

static int write_proof(const char *folder, const uint8_t *proof, size_t len, struct dsdn_error *error)
{
    char path[4096];
    compute_path(folder, COMPUTE_PROOF, path);
    return dsdn_io_write_file(&dsdn_io_system, path, proof, len, error);
}

static int write_answer(const char *folder, struct dsdn_view c, struct dsdn_error *error)
{
    char path[4096];
    compute_path(folder, "answer", path);
    return dsdn_result_write(path, nothing, c, error);
}

static bool has_root(struct dsdn_view matrix, const uint8_t root[32])
{
    uint8_t found[32];
    if (!matrix.len) return false;
    dsdn_matrix_root(matrix.bytes, matrix.len, found);
    return dsdn_equal32(found, root);
}

static bool has_factors(const struct compute_order *order, const struct dsdn_product *p)
{
    return !dsdn_product_validate(p, NULL) && has_root(p->a, order->program) && has_root(p->b_transposed, order->input_hash);
}

/* The process has no environment, but drivers cache compiled kernels and run a linker. */
static void prepare_for_driver(const char *folder)
{
    char cache[4096];
    snprintf(cache, sizeof cache, "%s/../cache", folder);
    (void)setenv("XDG_CACHE_HOME", cache, 0);
    (void)setenv("PATH", "/usr/bin:/bin", 0);
}

/* One wrong bit costs stake, so the node checks its own product, and does not depend on a driver that fails. */
static int multiply(const char *folder, enum dsdn_kernel kernel, const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error)
{
    if (kernel == DSDN_KERNEL_OPENCL) prepare_for_driver(folder);
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_product_compute(p, kernel, c, &why);
    if (!rc) rc = dsdn_product_check(p, (struct dsdn_view){c, dsdn_product_bytes(p)}, NULL, &why);
    if (!rc) return DSDN_OK;
    if (kernel != DSDN_KERNEL_OPENCL) return dsdn_fail(error, rc, "%s", why.message);
    fprintf(stderr, "dsdn-node: warning: the opencl kernel failed, so the cpu kernel is used: %s\n", why.message);
    rc = dsdn_product_compute(p, DSDN_KERNEL_CPU, c, error);
    return rc ? rc : dsdn_product_check(p, (struct dsdn_view){c, dsdn_product_bytes(p)}, NULL, error);
}

static int run_workload(const char *folder, const struct compute_order *order, const struct dsdn_product *p,
                        struct dsdn_node_computed *said, struct dsdn_error *error)
{
    struct timespec used = {0};
    if (!has_factors(order, p)) {
        said->failed = DSDN_NODE_ROOT_DIFFERS;
        return DSDN_OK;
    }
    size_t len = dsdn_product_bytes(p);
    uint8_t *c = malloc(len);
    if (!c) return no_memory(error);
    int rc = multiply(folder, order->kernel, p, c, error);
    if (!rc) rc = write_answer(folder, (struct dsdn_view){c, len}, error);
    if (!rc) dsdn_matrix_root(c, len, said->output_hash);
    free(c);
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    said->output_bytes = len;
    said->steps = (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
    return rc;
}

/* said->output_hash is set once the product is stored, even if it cannot be checked because a factor is missing. */
static int run_check(const char *folder, const struct compute_order *order, const struct dsdn_product *p, struct dsdn_view c,
                     struct dsdn_node_computed *said, struct dsdn_error *error)
{
    static uint8_t proof[8 + DSDN_REFUTATION_MAX];
    struct dsdn_wrong_entry wrong;
    struct dsdn_error why = DSDN_ERROR_INIT;
    said->failed = DSDN_NODE_UNREADABLE;
    if (!has_root(c, order->state_root)) return DSDN_OK;
    int rc = write_answer(folder, c, error);
    memcpy(said->output_hash, order->state_root, 32);
    if (rc || !has_factors(order, p)) return rc;
    said->failed = 0;
    rc = dsdn_product_check(p, c, &wrong, &why);
    if (rc != DSDN_E_PROOF) return rc ? dsdn_fail(error, rc, "%s", why.message) : DSDN_OK;
    const struct dsdn_matrices matrices = {order->sides, p->a.bytes, p->b_transposed.bytes, c.bytes};
    dsdn_store32(proof, wrong.row);
    dsdn_store32(proof + 4, wrong.column);
    return write_proof(folder, proof, 8 + dsdn_refutation_build(&matrices, wrong.row, wrong.column, proof + 8), error);
}

/* ---- benchmarks ---- */

struct benchmark {
    const uint8_t *seed;
    uint32_t side, rounds; /* 0 rounds: the basic benchmark */
    uint32_t allowed_ms;   /* for the rounds; 0: no limit */
    enum dsdn_kernel kernel;
};

static int multiply_rounds(const char *folder, const struct benchmark *b, const struct dsdn_product *p, uint8_t *c,
                           struct dsdn_error *error)
{
    size_t len = (size_t)b->rounds * b->side;
    uint8_t *masks = malloc(len);
    if (!masks) return no_memory(error);
    for (uint32_t round = 0; round < b->rounds; round++) dsdn_bench_mask(b->seed, b->side, round, masks + (size_t)round * b->side);
    prepare_for_driver(folder);
    int rc = dsdn_product_rounds(p, &(struct dsdn_rounds){{masks, len}, b->allowed_ms}, c, error);
    free(masks);
    return rc;
}

/* Writes the root, or with a draw the opening.  The product is computed again for the opening, which is not timed.  That is cheaper
 * than 64 MiB on disk in the timed part. */
static int answer(const char *folder, const struct benchmark *b, const uint8_t draw[32], uint8_t root[32], struct dsdn_error *error)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    size_t entries = (size_t)b->side * b->side;
    uint8_t *a = malloc(6 * entries);
    if (!a) return no_memory(error);
    uint8_t *bt = a + entries, *c = bt + entries;
    dsdn_bench_matrices(b->seed, b->side, a, bt);
    const struct dsdn_product p = {b->side, b->side, b->side, {a, entries}, {bt, entries}};
    int rc = b->rounds ? multiply_rounds(folder, b, &p, c, error) : multiply(folder, b->kernel, &p, c, error);
    if (!rc && dsdn_zero32(draw))
        dsdn_matrix_root(c, 4 * entries, root);
    else if (!rc)
        rc = write_proof(folder, proof, dsdn_bench_opening_build(draw, b->side, c, proof), error);
    free(a);
    return rc;
}

/* A node that is offered a GPU benchmark tries it whatever its kernel is, and falls back on the basic one. */
static int run_benchmark(const char *folder, const struct compute_order *order, struct dsdn_node_computed *said, struct dsdn_error *error)
{
    const uint8_t *draw = order->state_root;
    struct benchmark b = {order->program, order->sides.m, order->gpu.rounds, 0, order->kernel};
    if (!b.rounds || !dsdn_zero32(draw)) return answer(folder, &b, draw, said->output_hash, error);

    struct dsdn_error why = DSDN_ERROR_INIT;
    dsdn_bench_gpu_seed(order->program, said->input_hash);
    const struct benchmark gpu = {said->input_hash, order->gpu.side, order->gpu.rounds, order->gpu.allowed_ms, DSDN_KERNEL_OPENCL};
    if (!answer(folder, &gpu, draw, said->output_hash, &why)) return DSDN_OK;
    fprintf(stderr, "dsdn-node: warning: the GPU benchmark failed, so this node's GPU will not count: %s\n", why.message);
    memset(said->input_hash, 0, 32);
    b.rounds = 0;
    b.kernel = DSDN_KERNEL_CPU;
    return answer(folder, &b, draw, said->output_hash, error);
}

int compute_matrix(const char *folder, const struct compute_order *order, const struct dsdn_view parts[COMPUTE_PARTS],
                   struct dsdn_node_computed *said, struct dsdn_error *error)
{
    struct dsdn_product p = {order->sides.m, order->sides.k, order->sides.n, parts[COMPUTE_MODULE], parts[COMPUTE_INPUT]};
    if (!dsdn_matrix_sides_valid(order->sides) || order->kernel >= DSDN_KERNELS || order->gpu.side > DSDN_MATRIX_SIDE_MAX ||
        order->gpu.rounds > DSDN_BENCH_ROUNDS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the order in %s is damaged", folder);
    if (order->kind == COMPUTE_BENCHMARK) return run_benchmark(folder, order, said, error);
    if (order->kind == COMPUTE_CHECK) return run_check(folder, order, &p, parts[COMPUTE_STORE], said, error);
    return run_workload(folder, order, &p, said, error);
}
