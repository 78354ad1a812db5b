/* Refutations and benchmark openings.  An honest proof gives the true verdict, and no other bytes give any verdict. */
#include "tests/fuzz/fuzz.h"

#include "roles/attestation/bench.h"

enum { SIDE_MAX = 24, INNER_MAX = 700 };

static uint8_t a[SIDE_MAX * INNER_MAX], bt[SIDE_MAX * INNER_MAX], c[4 * SIDE_MAX * SIDE_MAX], proof[DSDN_BENCH_OPENING_MAX];

/* Changes one byte or the length of the proof. */
static struct dsdn_view damage(struct input *in, uint32_t len)
{
    uint32_t at = take16(in) % (len + 1);
    uint8_t bits = take8(in);
    if (at == len) return (struct dsdn_view){proof, len + 1u + bits};
    proof[at] ^= bits;
    return (struct dsdn_view){proof, bits ? len : at};
}

static void refutation(struct input *in)
{
    struct dsdn_matrix_sides s;
    s.m = 1u + take8(in) % SIDE_MAX;
    s.k = 1u + take16(in) % INNER_MAX;
    s.n = 1u + take8(in) % SIDE_MAX;
    uint32_t i = take8(in) % s.m, j = take8(in) % s.n, noise = take16(in);
    uint8_t error = take8(in), roots[3][32];
    for (uint32_t t = 0; t < s.m * s.k; t++) a[t] = (uint8_t)((noise = noise * 1664525 + 1013904223) >> 24);
    for (uint32_t t = 0; t < s.n * s.k; t++) bt[t] = (uint8_t)((noise = noise * 1664525 + 1013904223) >> 24);
    memset(c, 0, sizeof c);
    dsdn_store32(c + 4 * (i * s.n + j), (uint32_t)dsdn_matrix_entry(a + i * s.k, bt + j * s.k, s.k) + error);
    dsdn_matrix_root(a, s.m * s.k, roots[0]);
    dsdn_matrix_root(bt, s.n * s.k, roots[1]);
    dsdn_matrix_root(c, 4 * s.m * s.n, roots[2]);
    const struct dsdn_matrix_roots r = {roots[0], roots[1], roots[2]};
    uint32_t len = dsdn_refutation_build(&(struct dsdn_matrices){s, a, bt, c}, i, j, proof);
    enum dsdn_entry_verdict truth = error ? DSDN_ENTRY_WRONG : DSDN_ENTRY_CORRECT;
    CHECK(dsdn_refutation_judge(s, &r, i, j, (struct dsdn_view){proof, len}) == truth);
    CHECK(dsdn_refutation_judge(s, &r, i, j, damage(in, len)) == DSDN_ENTRY_UNPROVEN);
}

static void benchmark(struct input *in)
{
    uint32_t side = 1u + take8(in) % SIDE_MAX;
    uint8_t seed[32] = {take8(in)}, draw[32] = {take8(in)}, error = take8(in), root[32];
    dsdn_bench_matrices(seed, side, a, bt);
    for (uint32_t t = 0; t < side * side; t++)
        dsdn_store32(c + 4 * t, (uint32_t)dsdn_matrix_entry(a + t / side * side, bt + t % side * side, side) + error);
    dsdn_matrix_root(c, 4 * side * side, root);
    uint32_t len = dsdn_bench_opening_build(draw, side, c, proof);
    CHECK(dsdn_bench_opening_judge(seed, draw, side, root, (struct dsdn_view){proof, len}) == (error ? DSDN_ENTRY_WRONG : DSDN_ENTRY_CORRECT));
    CHECK(dsdn_bench_opening_judge(seed, draw, side, root, damage(in, len)) == DSDN_ENTRY_UNPROVEN);
}

/* Any sides and bytes, against a root that nothing hashes to. */
static void raw(struct input *in, const uint8_t *end)
{
    static const uint8_t root[32];
    uint32_t numbers[5];
    for (int t = 0; t < 5; t++) numbers[t] = take16(in) % (DSDN_MATRIX_SIDE_MAX + 2);
    const struct dsdn_view bytes = {end - in->left, in->left};
    const struct dsdn_matrix_sides s = {numbers[0], numbers[1], numbers[2]};
    CHECK(dsdn_refutation_judge(s, &(struct dsdn_matrix_roots){root, root, root}, numbers[3], numbers[4], bytes) == DSDN_ENTRY_UNPROVEN);
    CHECK(dsdn_bench_opening_judge(root, root, s.m, root, bytes) == DSDN_ENTRY_UNPROVEN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    switch (take8(&in) % 3) {
    case 0: refutation(&in); break;
    case 1: benchmark(&in); break;
    default: raw(&in, data + size);
    }
    return 0;
}
