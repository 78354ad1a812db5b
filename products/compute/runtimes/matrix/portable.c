/* portable.c: the kernel in plain C.  Its inner loop is a set of int16 dot products, which compilers turn into the baseline
 * vector instructions of x86-64 and ARMv8. */
#include "products/compute/runtimes/matrix/kernels.h"

#include <stdlib.h>

enum {
    TILE_ROWS = 2,
    TILE_COLUMNS = 4,
    BLOCK_COLUMNS = 32, /* at most 256 KiB, which stay in the second-level cache while all rows pass */
    LANES = 16          /* lines are padded to a multiple of this, so the inner loop has no remainder */
};

/* Copies `cnt` lines into `places` lines of `stride` entries, padded with zeros. */
static void widen(const int8_t *lines, uint32_t cnt, uint32_t inner, int16_t *restrict out, uint32_t places, size_t stride)
{
    memset(out, 0, places * stride * sizeof *out);
    for (size_t line = 0; line < cnt; line++)
        for (size_t k = 0; k < inner; k++) out[line * stride + k] = (int16_t)lines[line * inner + k];
}

static void multiply_tile(const int16_t *a, const int16_t *b, size_t stride, int32_t out[TILE_ROWS][TILE_COLUMNS])
{
    int32_t sums[TILE_ROWS][TILE_COLUMNS] = {{0}};
    for (size_t k = 0; k < stride / LANES * LANES; k++)
        for (size_t i = 0; i < TILE_ROWS; i++)
            for (size_t j = 0; j < TILE_COLUMNS; j++) sums[i][j] += a[i * stride + k] * b[j * stride + k];
    memcpy(out, sums, sizeof sums);
}

static uint32_t at_most(uint32_t value, uint32_t limit)
{
    return value < limit ? value : limit;
}

int dsdn_product_portable(const struct dsdn_product *p, uint8_t *c, struct dsdn_error *error)
{
    size_t stride = ((size_t)p->inner + LANES - 1) / LANES * LANES;
    int16_t *a = malloc((TILE_ROWS + BLOCK_COLUMNS) * stride * sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to multiply matrices");
    int16_t *b = a + TILE_ROWS * stride;
    for (uint32_t first = 0; first < p->columns; first += BLOCK_COLUMNS) {
        uint32_t columns = at_most(p->columns - first, BLOCK_COLUMNS);
        widen(dsdn_product_column(p, first), columns, p->inner, b, BLOCK_COLUMNS, stride);
        for (uint32_t row = 0; row < p->rows; row += TILE_ROWS) {
            uint32_t rows = at_most(p->rows - row, TILE_ROWS);
            widen(dsdn_product_row(p, row), rows, p->inner, a, TILE_ROWS, stride);
            for (uint32_t column = 0; column < columns; column += TILE_COLUMNS) {
                int32_t sums[TILE_ROWS][TILE_COLUMNS];
                multiply_tile(a, b + column * stride, stride, sums);
                for (size_t i = 0; i < rows; i++)
                    for (size_t j = 0; j < at_most(columns - column, TILE_COLUMNS); j++)
                        dsdn_store32(c + 4 * ((row + i) * p->columns + first + column + j), (uint32_t)sums[i][j]);
            }
        }
    }
    free(a);
    return DSDN_OK;
}
