/* matrix.h: exact products of int8 matrices, and a fast check of somebody else's product.
 *
 *     C = A B      A   rows x inner,     int8, row by row
 *                  B   inner x columns,  int8, given as its transpose: column by column
 *                  C   rows x columns,   int32, little-endian, row by row
 *
 * Every int8 value is allowed.  No sum exceeds 2^26 in magnitude, so all kernels write the same bytes.  No buffer needs any
 * alignment.  All functions are thread safe. */
#ifndef DSDN_COMPUTE_RUNTIMES_MATRIX_MATRIX_H
#define DSDN_COMPUTE_RUNTIMES_MATRIX_MATRIX_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_PRODUCT_SIDE_MAX 4096u

struct dsdn_product {
    uint32_t rows, inner, columns; /* 1 to DSDN_PRODUCT_SIDE_MAX each */
    struct dsdn_view a, b_transposed;
};

/* The length of C in bytes. */
static inline size_t dsdn_product_bytes(const struct dsdn_product *p)
{
    return 4 * (size_t)p->rows * p->columns;
}

/* dsdn_product_validate fails with MALFORMED if a side is out of range or a matrix does not have the length that its sides
 * imply.  The functions below that can fail call it first. */
int dsdn_product_validate(const struct dsdn_product *p, struct dsdn_error *error);

/* dsdn_product_entry computes one entry of a valid product. */
int32_t dsdn_product_entry(const struct dsdn_product *p, uint32_t row, uint32_t column);

enum dsdn_kernel {
    DSDN_KERNEL_CPU,      /* "cpu": the fastest C kernel that log/cpu.h allows, on one thread */
    DSDN_KERNEL_PORTABLE, /* "portable": the C kernel that needs no processor feature */
    DSDN_KERNEL_OPENCL,   /* "opencl": the first GPU, or else the first device of any type */
    DSDN_KERNELS
};

/* dsdn_kernel_parse reads the name of a kernel; NULL means "cpu".  Fails with USAGE. */
int dsdn_kernel_parse(const char *name, enum dsdn_kernel *kernel, struct dsdn_error *error);
const char *dsdn_kernel_name(enum dsdn_kernel kernel);

/* dsdn_product_compute writes dsdn_product_bytes(p) bytes to `c`.  Fails with NO_MEMORY; the OpenCL kernel also with NOT_FOUND
 * (no library or no device) or IO.  That kernel loads a driver into the process for good, so a daemon runs it in a child. */
int dsdn_product_compute(const struct dsdn_product *p, enum dsdn_kernel kernel, uint8_t *c, struct dsdn_error *error);

/* The rounds of a GPU benchmark (docs/formats/matrix.md). */
struct dsdn_rounds {
    struct dsdn_view masks; /* `inner` bytes for each round */
    uint64_t allowed_ms;    /* 0: no limit */
};

/* dsdn_product_rounds computes them with the OpenCL kernel.  It also fails with IO, after about a tenth of the time allowed, if the
 * device will not finish in that time. */
int dsdn_product_rounds(const struct dsdn_product *p, const struct dsdn_rounds *rounds, uint8_t *c, struct dsdn_error *error);

/* dsdn_opencl_memory gives the size of the memory of that kernel's device.  It loads the driver too, and fails as the kernel does. */
int dsdn_opencl_memory(uint64_t *bytes, struct dsdn_error *error);

struct dsdn_wrong_entry {
    uint32_t row, column; /* from 0 */
    int32_t claimed, correct;
};

/* dsdn_product_check is Freivalds' check with a fresh secret vector: its cost grows with the size of the matrices, not with
 * that of the multiplication.  It never refuses a correct C, and accepts a wrong one with a probability of at most 2^-33.
 *
 * Fails with PROOF if C is wrong: then *wrong (may be NULL) and the message name its first wrong entry.  Also fails with
 * MALFORMED (a length), NO_MEMORY or IO (no random bytes). */
int dsdn_product_check(const struct dsdn_product *p, struct dsdn_view c, struct dsdn_wrong_entry *wrong, struct dsdn_error *error);

#endif
