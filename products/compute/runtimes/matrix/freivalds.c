/* freivalds.c: compares A (B r) with C r for a random vector r, modulo 2^64.
 *
 * An entry of C differs from the correct one by less than 2^32, so the difference is not divisible by 2^32.  Its product with a
 * uniform 64-bit number therefore takes at least 2^33 values with equal probability, and only one of them hides the error. */
#include "products/compute/runtimes/matrix/kernels.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

static int fill_random(uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    for (size_t done = 0; done < len;) {
        ssize_t got = getrandom(bytes + done, len - done, 0);
        if (got < 0 && errno != EINTR) return dsdn_fail_errno(error, errno, "getting random bytes");
        if (got > 0) done += (size_t)got;
    }
    return DSDN_OK;
}

static int32_t claimed_entry(const struct dsdn_product *p, const uint8_t *c, uint32_t row, uint32_t column)
{
    return (int32_t)dsdn_load32(c + 4 * ((size_t)row * p->columns + column));
}

/* Returns the first row in which the two sides differ, or p->rows.  b_r is zeroed and has p->inner places. */
static uint32_t find_wrong_row(const struct dsdn_product *p, const uint8_t *c, const uint64_t *r, uint64_t *restrict b_r)
{
    const uint32_t inner = p->inner;
    for (uint32_t j = 0; j < p->columns; j++) {
        const int8_t *column = dsdn_product_column(p, j);
        for (uint32_t k = 0; k < inner; k++) b_r[k] += (uint64_t)column[k] * r[j];
    }
    for (uint32_t i = 0; i < p->rows; i++) {
        const int8_t *row = dsdn_product_row(p, i);
        uint64_t difference = 0;
        for (uint32_t k = 0; k < inner; k++) difference += (uint64_t)row[k] * b_r[k];
        for (uint32_t j = 0; j < p->columns; j++) difference -= (uint64_t)claimed_entry(p, c, i, j) * r[j];
        if (difference) return i;
    }
    return p->rows;
}

/* The row must contain a wrong entry. */
static struct dsdn_wrong_entry find_wrong_entry(const struct dsdn_product *p, const uint8_t *c, uint32_t row)
{
    struct dsdn_wrong_entry found = {.row = row};
    for (;; found.column++) {
        found.claimed = claimed_entry(p, c, row, found.column);
        found.correct = dsdn_product_entry(p, row, found.column);
        if (found.claimed != found.correct) return found;
    }
}

int dsdn_product_check(const struct dsdn_product *p, struct dsdn_view c, struct dsdn_wrong_entry *wrong, struct dsdn_error *error)
{
    int rc = dsdn_product_validate(p, error);
    if (rc) return rc;
    if (c.len != dsdn_product_bytes(p))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the product has %zu bytes, but %u x %u entries need %zu", c.len, p->rows, p->columns,
                         dsdn_product_bytes(p));
    uint64_t *vectors = calloc((size_t)p->columns + p->inner, sizeof *vectors);
    if (!vectors) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to check a matrix product");
    rc = fill_random((uint8_t *)vectors, p->columns * sizeof *vectors, error);
    uint32_t row = rc ? p->rows : find_wrong_row(p, c.bytes, vectors, vectors + p->columns);
    free(vectors);
    if (row == p->rows) return rc;
    struct dsdn_wrong_entry found = find_wrong_entry(p, c.bytes, row);
    if (wrong) *wrong = found;
    return dsdn_fail(error, DSDN_E_PROOF, "the product is wrong: the entry in row %u, column %u is %d instead of %d", found.row,
                     found.column, found.claimed, found.correct);
}
