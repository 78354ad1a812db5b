/* kernels.h: the kernels behind dsdn_product_compute.  Each takes a valid product. */
#ifndef DSDN_COMPUTE_RUNTIMES_MATRIX_KERNELS_H
#define DSDN_COMPUTE_RUNTIMES_MATRIX_KERNELS_H

#include "products/compute/runtimes/matrix/matrix.h"

int dsdn_product_portable(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error);
int dsdn_product_opencl(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error);
#if defined(__x86_64__)
int dsdn_product_avx2(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error);
#endif

static inline const int8_t *dsdn_product_row(const struct dsdn_product *p, uint32_t row)
{
    return (const int8_t *)p->a.bytes + (size_t)row * p->inner;
}

static inline const int8_t *dsdn_product_column(const struct dsdn_product *p, uint32_t column)
{
    return (const int8_t *)p->b_transposed.bytes + (size_t)column * p->inner;
}

#endif
