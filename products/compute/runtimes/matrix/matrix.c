#include "products/compute/runtimes/matrix/kernels.h"

#include "log/cpu.h"

static const char *const kernel_names[DSDN_KERNELS] = {"cpu", "portable", "opencl"};

int dsdn_kernel_parse(const char *name, enum dsdn_kernel *kernel, struct dsdn_error *error)
{
    for (*kernel = DSDN_KERNEL_CPU; *kernel < DSDN_KERNELS; ++*kernel)
        if (!name || strcmp(name, kernel_names[*kernel]) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "unknown matrix kernel \"%.40s\"; use cpu, portable or opencl", name);
}

const char *dsdn_kernel_name(enum dsdn_kernel kernel)
{
    return kernel_names[kernel];
}

static int validate_length(const char *name, struct dsdn_view matrix, uint32_t lines, uint32_t inner, struct dsdn_error *error)
{
    if (matrix.len == (size_t)lines * inner) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "%s has %zu bytes, but %u x %u entries need %zu", name, matrix.len, lines, inner,
                     (size_t)lines * inner);
}

int dsdn_product_validate(const struct dsdn_product *p, struct dsdn_error *error)
{
    const uint32_t sides[] = {p->rows, p->inner, p->columns};
    for (size_t i = 0; i < sizeof sides / sizeof *sides; i++)
        if (!sides[i] || sides[i] > DSDN_PRODUCT_SIDE_MAX)
            return dsdn_fail(error, DSDN_E_MALFORMED, "a side of a matrix must be 1 to %u, not %u", DSDN_PRODUCT_SIDE_MAX, sides[i]);
    int rc = validate_length("matrix A", p->a, p->rows, p->inner, error);
    return rc ? rc : validate_length("the transpose of matrix B", p->b_transposed, p->columns, p->inner, error);
}

int32_t dsdn_product_entry(const struct dsdn_product *p, uint32_t row, uint32_t column)
{
    const int8_t *a = dsdn_product_row(p, row), *b = dsdn_product_column(p, column);
    int32_t sum = 0;
    for (uint32_t k = 0; k < p->inner; k++) sum += a[k] * b[k];
    return sum;
}

int dsdn_product_compute(const struct dsdn_product *p, enum dsdn_kernel kernel, uint8_t *c, struct dsdn_error *error)
{
    int rc = dsdn_product_validate(p, error);
    if (rc) return rc;
    if (kernel == DSDN_KERNEL_OPENCL) return dsdn_product_opencl(p, c, error);
#if defined(__x86_64__)
    if (kernel == DSDN_KERNEL_CPU && dsdn_cpu_has(DSDN_CPU_AVX2)) return dsdn_product_avx2(p, c, error);
#endif
    return dsdn_product_portable(p, c, error);
}
