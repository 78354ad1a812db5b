/* matrix_run.c: what `dsdn-node compute FOLDER` does with matrices: a workload, the check of another node's result, or a benchmark. */
#include "services/node/compute.h"

#include "roles/attestation/bench.h"
#include "sinks/exec/matrix/matrix.h"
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

/* One wrong bit costs stake, so the node checks its own product, and does not depend on a driver that fails. */
static int multiply(const char *folder, enum dsdn_kernel kernel, const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error)
{
    if (kernel == DSDN_KERNEL_OPENCL) { /* the process has no environment, but drivers cache compiled kernels and run a linker */
        char cache[4096];
        snprintf(cache, sizeof cache, "%s/../cache", folder);
        (void)setenv("XDG_CACHE_HOME", cache, 0);
        (void)setenv("PATH", "/usr/bin:/bin", 0);
    }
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

/* The product is computed again for the opening, which is not timed.  That is cheaper than 64 MiB on disk in the timed part. */
static int run_benchmark(const char *folder, const struct compute_order *order, struct dsdn_product *p,
                         struct dsdn_node_computed *said, struct dsdn_error *error)
{
    static uint8_t proof[DSDN_BENCH_OPENING_MAX];
    size_t entries = (size_t)p->rows * p->rows;
    uint8_t *a = malloc(6 * entries);
    if (!a) return no_memory(error);
    uint8_t *b = a + entries, *c = b + entries;
    dsdn_bench_matrices(order->program, p->rows, a, b);
    p->a = (struct dsdn_view){a, entries};
    p->b_transposed = (struct dsdn_view){b, entries};
    int rc = multiply(folder, order->kernel, p, c, error);
    if (!rc && dsdn_zero32(order->state_root))
        dsdn_matrix_root(c, 4 * entries, said->output_hash);
    else if (!rc)
        rc = write_proof(folder, proof, dsdn_bench_opening_build(order->state_root, p->rows, c, proof), error);
    free(a);
    return rc;
}

int compute_matrix(const char *folder, const struct compute_order *order, const struct dsdn_view parts[COMPUTE_PARTS],
                   struct dsdn_node_computed *said, struct dsdn_error *error)
{
    struct dsdn_product p = {order->sides.m, order->sides.k, order->sides.n, parts[COMPUTE_MODULE], parts[COMPUTE_INPUT]};
    if (!dsdn_matrix_sides_valid(order->sides) || order->kernel >= DSDN_KERNELS)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the order in %s is damaged", folder);
    if (order->kind == COMPUTE_BENCHMARK) return run_benchmark(folder, order, &p, said, error);
    if (order->kind == COMPUTE_CHECK) return run_check(folder, order, &p, parts[COMPUTE_STORE], said, error);
    return run_workload(folder, order, &p, said, error);
}
