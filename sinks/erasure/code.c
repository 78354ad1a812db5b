#include "sinks/erasure/code.h"

#include <isa-l/erasure_code.h>

/* With k = 1 every piece is a plain copy. */
static uint8_t coefficient(uint32_t k, uint32_t row, uint32_t column)
{
    if (row < k) return row == column;
    return k == 1 ? 1 : gf_inv((uint8_t)(row ^ column));
}

void dsdn_erasure_encoder(struct dsdn_erasure *e, uint32_t k, uint32_t n)
{
    uint8_t matrix[sizeof e->tables / 32];
    for (uint32_t row = k; row < n; row++)
        for (uint32_t column = 0; column < k; column++) matrix[(row - k) * k + column] = coefficient(k, row, column);
    e->input_cnt = (uint8_t)k;
    e->output_cnt = (uint8_t)(n - k);
    ec_init_tables(e->input_cnt, e->output_cnt, matrix, e->tables);
}

/* The outputs are the cnt pieces from row `first` on. */
static void make_decoder(struct dsdn_erasure *e, uint32_t k, const uint8_t *rows, uint32_t first, uint32_t cnt)
{
    uint8_t matrix[DSDN_STRIPE_MAX * DSDN_STRIPE_MAX], inverse[DSDN_STRIPE_MAX * DSDN_STRIPE_MAX], combinations[sizeof e->tables / 32] = {0};
    for (uint32_t i = 0; i < k; i++)
        for (uint32_t column = 0; column < k; column++) matrix[i * k + column] = coefficient(k, rows[i], column);
    (void)gf_invert_matrix(matrix, inverse, (int)k); /* any k rows of this code are independent */
    for (uint32_t out = 0; out < cnt; out++)
        for (uint32_t i = 0; i < k; i++)
            for (uint32_t j = 0; j < k; j++) combinations[out * k + i] ^= gf_mul(coefficient(k, first + out, j), inverse[j * k + i]);
    e->input_cnt = (uint8_t)k;
    e->output_cnt = (uint8_t)cnt;
    ec_init_tables(e->input_cnt, e->output_cnt, combinations, e->tables);
}

void dsdn_erasure_decoder(struct dsdn_erasure *e, uint32_t k, const uint8_t *rows, uint32_t target)
{
    make_decoder(e, k, rows, target, 1);
}

void dsdn_erasure_reverser(struct dsdn_erasure *e, uint32_t k, uint32_t n)
{
    uint8_t rows[DSDN_STRIPE_MAX] = {0};
    for (uint32_t i = 0; i < k; i++) rows[i] = (uint8_t)(n - k + i);
    make_decoder(e, k, rows, 0, n - k);
}

void dsdn_erasure_apply(const struct dsdn_erasure *e, uint8_t **inputs, uint32_t len, uint8_t **outputs)
{
    ec_encode_data((int)len, e->input_cnt, e->output_cnt, (uint8_t *)(uintptr_t)e->tables, inputs, outputs);
}

void dsdn_erasure_add(const struct dsdn_erasure *e, uint32_t input, const uint8_t *bytes, uint32_t len, uint8_t **outputs)
{
    /* ISA-L only reads the tables and the input, but does not declare them const. */
    ec_encode_data_update((int)len, e->input_cnt, e->output_cnt, (int)input, (uint8_t *)(uintptr_t)e->tables,
                          (uint8_t *)(uintptr_t)bytes, outputs);
}
