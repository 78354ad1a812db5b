/* The matrix kernels against the definition of a product, and Freivalds' check. */
#include "roles/attestation/bench.h"
#include "products/compute/runtimes/matrix/matrix.h"
#include "tests/support/skip.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { RANDOM = 1000 };

/* PoCL keeps its compiler until the process ends.  LeakSanitizer calls this function. */
const char *leaks_of_pocl(void) __asm__("__lsan_default_suppressions");
const char *leaks_of_pocl(void)
{
    return "leak:libpocl\nleak:libLLVM\nleak:libclang-cpp\n";
}

static uint32_t draw(void)
{
    static uint64_t state = 1;
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(state >> 32);
}

static struct dsdn_view matrix(size_t len, int entry)
{
    uint8_t *bytes = malloc(len);
    assert_non_null(bytes);
    for (size_t i = 0; i < len; i++) bytes[i] = entry == RANDOM ? (uint8_t)draw() : (uint8_t)entry;
    return (struct dsdn_view){bytes, len};
}

static struct dsdn_product product(uint32_t rows, uint32_t inner, uint32_t columns, int a, int b)
{
    return (struct dsdn_product){rows, inner, columns, matrix((size_t)rows * inner, a), matrix((size_t)columns * inner, b)};
}

static void release(struct dsdn_product *p)
{
    free((void *)p->a.bytes);
    free((void *)p->b_transposed.bytes);
}

/* The reference is the reducer's own arithmetic.  C is misaligned on purpose. */
static void compare(enum dsdn_kernel kernel, struct dsdn_product p)
{
    size_t len = dsdn_product_bytes(&p);
    uint8_t *memory = malloc(len + 1), *c = memory + 1;
    assert_non_null(memory);
    memset(c, 0xA5, len);
    assert_int_equal(dsdn_product_compute(&p, kernel, c, NULL), DSDN_OK);
    for (size_t i = 0; i < p.rows; i++)
        for (size_t j = 0; j < p.columns; j++)
            assert_int_equal((int32_t)dsdn_load32(c + 4 * (i * p.columns + j)),
                             dsdn_matrix_entry(p.a.bytes + i * p.inner, p.b_transposed.bytes + j * p.inner, p.inner));
    assert_int_equal(dsdn_product_check(&p, (struct dsdn_view){c, len}, NULL, NULL), DSDN_OK);
    free(memory);
    release(&p);
}

static void compare_edges(enum dsdn_kernel kernel)
{
    static const uint32_t shapes[][3] = {{1, 1, 1}, {133, 515, 35}, {5, 7, 4096}, {4096, 3, 1}, {3, 1027, 2067}, {64, 64, 64}};
    static const int extremes[][2] = {{-128, -128}, {-128, 127}, {127, 127}};
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) compare(kernel, product(shapes[i][0], shapes[i][1], shapes[i][2], RANDOM, RANDOM));
    for (size_t i = 0; i < sizeof extremes / sizeof *extremes; i++) compare(kernel, product(5, 4096, 17, extremes[i][0], extremes[i][1]));
}

static void the_c_kernels_are_exact(void **unused)
{
    (void)unused;
    for (enum dsdn_kernel kernel = DSDN_KERNEL_CPU; kernel <= DSDN_KERNEL_PORTABLE; kernel++) {
        compare_edges(kernel);
        for (int i = 0; i < 300; i++) compare(kernel, product(1 + draw() % 10, 1 + draw() % 40, 1 + draw() % 40, RANDOM, RANDOM));
    }
}

static void the_opencl_kernel_is_exact(void **unused)
{
    (void)unused;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t one = 1, c[4];
    int rc = dsdn_product_compute(&(struct dsdn_product){1, 1, 1, {&one, 1}, {&one, 1}}, DSDN_KERNEL_OPENCL, c, &error);
    if (rc) puts(error.message);
    if (rc == DSDN_E_NOT_FOUND) skip_without("OpenCL");
    compare_edges(DSDN_KERNEL_OPENCL);
}

/* The side needs padding, and two bands. */
static void the_rules_accept_the_rounds_of_the_opencl_kernel(void **unused)
{
    enum { SIDE = 601, ROUNDS = 3 };
    static uint8_t a[SIDE * SIDE], bt[SIDE * SIDE], c[4 * SIDE * SIDE], masks[ROUNDS][SIDE], proof[DSDN_BENCH_OPENING_MAX];
    uint8_t seed[32] = {1}, root[32];
    (void)unused;
    dsdn_bench_matrices(seed, SIDE, a, bt);
    for (uint32_t round = 0; round < ROUNDS; round++) dsdn_bench_mask(seed, SIDE, round, masks[round]);
    const struct dsdn_product p = {SIDE, SIDE, SIDE, {a, sizeof a}, {bt, sizeof bt}};
    int rc = dsdn_product_rounds(&p, &(struct dsdn_rounds){{masks[0], sizeof masks}, 0}, c, NULL);
    if (rc == DSDN_E_NOT_FOUND) skip_without("OpenCL");
    assert_int_equal(rc, DSDN_OK);
    dsdn_matrix_root(c, sizeof c, root);
    const struct dsdn_view opening = {proof, dsdn_bench_opening_build(seed, SIDE, c, proof)};
    assert_int_equal(dsdn_bench_rounds_judge(seed, seed, SIDE, ROUNDS, root, opening), DSDN_ENTRY_CORRECT);
    assert_int_equal(dsdn_bench_rounds_judge(seed, seed, SIDE, ROUNDS + 1, root, opening), DSDN_ENTRY_WRONG);
}

static void every_changed_entry_is_found_and_refuted(void **unused)
{
    (void)unused;
    static uint8_t c[4 * 19 * 17], proof[DSDN_REFUTATION_MAX];
    uint8_t a_root[32], b_root[32], c_root[32];
    struct dsdn_product p = product(19, 23, 17, RANDOM, RANDOM);
    const struct dsdn_matrices x = {{19, 23, 17}, p.a.bytes, p.b_transposed.bytes, c};
    assert_int_equal(dsdn_product_compute(&p, DSDN_KERNEL_CPU, c, NULL), DSDN_OK);
    dsdn_matrix_root(x.a, p.a.len, a_root);
    dsdn_matrix_root(x.bt, p.b_transposed.len, b_root);
    for (uint32_t trial = 0; trial < 10000; trial++) {
        struct dsdn_wrong_entry wrong;
        uint32_t row = draw() % p.rows, column = draw() % p.columns, change = trial % 2 ? 1u << trial / 2 % 32 : draw() | 1;
        uint8_t *entry = c + 4 * (size_t)(row * p.columns + column);
        uint32_t correct = dsdn_load32(entry);
        dsdn_store32(entry, correct ^ change);
        assert_int_equal(dsdn_product_check(&p, (struct dsdn_view){c, sizeof c}, &wrong, NULL), DSDN_E_PROOF);
        assert_true(wrong.row == row && wrong.column == column);
        assert_true(wrong.correct == (int32_t)correct && wrong.claimed == (int32_t)(correct ^ change));
        dsdn_matrix_root(c, sizeof c, c_root);
        const struct dsdn_view refutation = {proof, dsdn_refutation_build(&x, row, column, proof)};
        assert_int_equal(dsdn_refutation_judge(x.sides, &(struct dsdn_matrix_roots){a_root, b_root, c_root}, row, column, refutation),
                         DSDN_ENTRY_WRONG);
        dsdn_store32(entry, correct);
        assert_int_equal(dsdn_product_check(&p, (struct dsdn_view){c, sizeof c}, NULL, NULL), DSDN_OK);
    }
    release(&p);
}

static void malformed_matrices_are_refused(void **unused)
{
    (void)unused;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t bytes[16] = {0};
    enum dsdn_kernel kernel;
    struct dsdn_product p = {2, 3, 2, {bytes, 6}, {bytes, 5}};
    assert_int_equal(dsdn_product_compute(&p, DSDN_KERNEL_CPU, bytes, &error), DSDN_E_MALFORMED);
    assert_string_equal(error.message, "the transpose of matrix B has 5 bytes, but 2 x 3 entries need 6");
    p.b_transposed.len = 6;
    assert_int_equal(dsdn_product_check(&p, (struct dsdn_view){bytes, 15}, NULL, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_product_validate(&(struct dsdn_product){.rows = 0}, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_product_validate(&(struct dsdn_product){4097, 1, 1, {bytes, 4097}, {bytes, 1}}, NULL), DSDN_E_MALFORMED);
    assert_int_equal(dsdn_product_check(&p, (struct dsdn_view){(uint8_t[17]){0}, 17}, NULL, NULL),
                     DSDN_E_MALFORMED);
    assert_int_equal(dsdn_kernel_parse("portable", &kernel, NULL), DSDN_OK);
    assert_string_equal(dsdn_kernel_name(kernel), "portable");
    assert_int_equal(dsdn_kernel_parse("cuda", &kernel, NULL), DSDN_E_USAGE);
}

static void a_matrix_with_surplus_bytes_is_refused(void **state)
{
    (void)state;
    struct dsdn_product p = product(2, 2, 2, 1, 1);
    p.rows--;
    assert_int_equal(dsdn_product_validate(&p, NULL), DSDN_E_MALFORMED);
    release(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_c_kernels_are_exact),
                                       cmocka_unit_test(the_opencl_kernel_is_exact),
        cmocka_unit_test(the_rules_accept_the_rounds_of_the_opencl_kernel),
                                       cmocka_unit_test(every_changed_entry_is_found_and_refuted),
                                       cmocka_unit_test(malformed_matrices_are_refused),
                                       cmocka_unit_test(a_matrix_with_surplus_bytes_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
