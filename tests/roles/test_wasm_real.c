/* Floating point by integers against the processor's.  DSDN_REALS=n draws so many pairs of operands instead
 * of the suite's. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/wasm/machine.h"
#include "roles/wasm/numeric.h"
#include "roles/wasm/real.h"
#include "tests/support/random.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

static uint64_t seed = 88172645463325252ull;

static double as_double(uint64_t bits)
{
    double v;
    memcpy(&v, &bits, 8);
    return v;
}

static float as_float(uint64_t bits)
{
    float v;
    memcpy(&v, &bits, 4);
    return v;
}

/* The bits of what the processor says, with the one NaN. */
static uint64_t of_double(double v)
{
    uint64_t bits;
    memcpy(&bits, &v, 8);
    return isnan(v) ? 0x7ff8000000000000 : bits;
}

static uint64_t of_float(float v)
{
    uint32_t bits;
    memcpy(&bits, &v, 4);
    return isnan(v) ? 0x7fc00000 : bits;
}

/* An operand where rounding can go wrong: exponents near 1, near the integer limits and at both ends;
 * mantissas of zeros, of ones, of one bit, and with a long tail of zeros. */
static uint64_t draw(struct dsdn_real form)
{
    uint64_t all = (1ull << form.mantissa) - 1, mantissa = test_random(&seed) & all, r = test_random(&seed);
    uint32_t top = (1u << form.exponent) - 1, bias = top / 2, exponent = (uint32_t)(r >> 32) % (top + 1);
    switch (r & 15) {
    case 0:
    case 1:
    case 2:
    case 3: exponent = bias - form.mantissa - 4 + (uint32_t)(r >> 32) % (2 * form.mantissa + 8); break;
    case 4: exponent = (uint32_t)(r >> 32) % 4; break;
    case 5: exponent = top - (uint32_t)(r >> 32) % 4; break;
    case 6: exponent = bias + 60 + (uint32_t)(r >> 32) % 6; break;
    case 7: exponent = bias + 28 + (uint32_t)(r >> 32) % 6; break;
    default: break;
    }
    uint64_t bit = 1ull << (r >> 16) % form.mantissa;
    switch (r >> 8 & 7) {
    case 0: mantissa = 0; break;
    case 1: mantissa = all; break;
    case 2: mantissa = bit; break;
    case 3: mantissa &= ~(bit - 1); break;
    case 4: mantissa &= 15; break;
    default: break;
    }
    return (r >> 12 & 1) << (form.mantissa + form.exponent) | (uint64_t)exponent << form.mantissa | mantissa;
}

/* A second operand: often the first one, or its opposite, with other low bits. */
static uint64_t draw_beside(struct dsdn_real form, uint64_t a)
{
    uint64_t r = test_random(&seed), sign = 1ull << (form.mantissa + form.exponent);
    return r % 8 == 0 ? a ^ (r >> 8 & 3) : r % 8 == 1 ? a ^ sign ^ (r >> 8 & 3) : draw(form);
}

static uint64_t a, b;

static void same(const char *what, uint64_t got, uint64_t expected)
{
    if (got != expected)
        fail_msg("%s of %016" PRIx64 " and %016" PRIx64 " is %016" PRIx64 ", not %016" PRIx64, what, a, b,
                 got, expected);
}

static int order(double x, double y)
{
    return x < y ? -1 : x > y ? 1 : x == y ? 0 : 2;
}

/* The smaller one as WebAssembly has it: fmin takes NaNs for missing values, and does not order zeros. */
static double smaller(double x, double y)
{
    if (isnan(x) || isnan(y)) return NAN;
    if (x == y) return signbit(x) ? x : y;
    return x < y ? x : y;
}

static void doubles(void)
{
    const struct dsdn_real form = DSDN_REAL_64;
    volatile double x = as_double(a), y = as_double(b); /* so that the processor computes, not the compiler */
    same("sum", dsdn_real_add(form, a, b), of_double(x + y));
    same("difference", dsdn_real_sub(form, a, b), of_double(x - y));
    same("product", dsdn_real_mul(form, a, b), of_double(x * y));
    same("quotient", dsdn_real_div(form, a, b), of_double(x / y));
    same("square root", dsdn_real_sqrt(form, a), of_double(sqrt(x)));
    same("order", (uint64_t)dsdn_real_compare(form, a, b), (uint64_t)order(x, y));
    same("minimum", dsdn_real_min(form, a, b), of_double(smaller(x, y)));
    same("maximum", dsdn_real_max(form, a, b), of_double(-smaller(-x, -y)));
    same("nearest", dsdn_real_round(form, a, DSDN_REAL_NEAREST), of_double(nearbyint(x)));
    same("trunc", dsdn_real_round(form, a, DSDN_REAL_TRUNC), of_double(trunc(x)));
    same("floor", dsdn_real_round(form, a, DSDN_REAL_FLOOR), of_double(floor(x)));
    same("ceil", dsdn_real_round(form, a, DSDN_REAL_CEIL), of_double(ceil(x)));
    same("demotion", dsdn_real_convert(DSDN_REAL_32, form, a), of_float((float)x));
}

static void floats(void)
{
    const struct dsdn_real form = DSDN_REAL_32;
    volatile float x = as_float(a), y = as_float(b);
    same("sum", dsdn_real_add(form, a, b), of_float(x + y));
    same("difference", dsdn_real_sub(form, a, b), of_float(x - y));
    same("product", dsdn_real_mul(form, a, b), of_float(x * y));
    same("quotient", dsdn_real_div(form, a, b), of_float(x / y));
    same("square root", dsdn_real_sqrt(form, a), of_float(sqrtf(x)));
    same("order", (uint64_t)dsdn_real_compare(form, a, b), (uint64_t)order(x, y));
    same("minimum", dsdn_real_min(form, a, b), of_float((float)smaller(x, y)));
    same("maximum", dsdn_real_max(form, a, b), of_float((float)-smaller(-x, -y)));
    same("nearest", dsdn_real_round(form, a, DSDN_REAL_NEAREST), of_float(nearbyintf(x)));
    same("trunc", dsdn_real_round(form, a, DSDN_REAL_TRUNC), of_float(truncf(x)));
    same("floor", dsdn_real_round(form, a, DSDN_REAL_FLOOR), of_float(floorf(x)));
    same("ceil", dsdn_real_round(form, a, DSDN_REAL_CEIL), of_float(ceilf(x)));
    same("promotion", dsdn_real_convert(DSDN_REAL_64, form, a), of_double((double)x));
}

/* What a conversion must say: the integer when x lies strictly between the limits, else the nearest, and
 * false. */
static void to_integer(struct dsdn_real form, double x, bool is_signed, uint32_t bits)
{
    double below = is_signed ? -ldexp(1, (int)bits - 1) : 0, above = ldexp(1, (int)bits - is_signed);
    uint64_t all = UINT64_MAX >> (64 - bits), got;
    bool fits = trunc(x) >= below && trunc(x) < above;
    uint64_t expected = fits        ? (is_signed ? (uint64_t)(int64_t)x : (uint64_t)x)
                        : isnan(x)  ? 0
                        : x > 0     ? (is_signed ? all / 2 : all)
                        : is_signed ? all / 2 + 1
                                    : 0;
    same("whether an integer fits", dsdn_real_to(form, a, is_signed, bits, &got), fits);
    same("integer", got, expected & all);
}

static void integers(void)
{
    const struct dsdn_real f32 = DSDN_REAL_32, f64 = DSDN_REAL_64;
    for (uint32_t kind = 0; kind < 4; kind++) {
        to_integer(f64, as_double(a), kind & 1, kind & 2 ? 64 : 32);
        a = draw(f32);
        to_integer(f32, (double)as_float(a), kind & 1, kind & 2 ? 64 : 32);
        a = draw(f64);
    }
    a = test_random(&seed) >> test_random(&seed) % 64;
    if (b & 1) a = ~a + (b >> 1 & 3);
    volatile uint64_t whole = a;
    volatile int64_t number = (int64_t)a;
    bool negative = number < 0;
    uint64_t magnitude = negative ? 0 - a : a;
    same("f64 of i64", dsdn_real_from(f64, negative, magnitude), of_double((double)number));
    same("f64 of u64", dsdn_real_from(f64, false, a), of_double((double)whole));
    same("f32 of i64", dsdn_real_from(f32, negative, magnitude), of_float((float)number));
    same("f32 of u64", dsdn_real_from(f32, false, a), of_float((float)whole));
}

static void as_the_processor(void **state)
{
    (void)state;
    const char *asked = getenv("DSDN_REALS");
    uint64_t rounds = asked ? strtoull(asked, NULL, 10) : 300000;
    for (uint64_t i = 0; i < rounds; i++) {
        a = draw(DSDN_REAL_64);
        b = draw_beside(DSDN_REAL_64, a);
        doubles();
        integers();
        a = draw(DSDN_REAL_32);
        b = draw_beside(DSDN_REAL_32, a);
        floats();
    }
}

static void truncation_traps_outside_the_range_of_its_result(void **unused)
{
    static const struct {
        uint16_t from_f32, from_f64;
        double least, limit;
        uint64_t half_limit;
    } cases[] = {{DSDN_WASM_i32_trunc_f32_s, DSDN_WASM_i32_trunc_f64_s, -0x1p31, 0x1p31, UINT64_C(1) << 30},
                 {DSDN_WASM_i32_trunc_f32_u, DSDN_WASM_i32_trunc_f64_u, -0.5, 0x1p32, UINT64_C(1) << 31},
                 {DSDN_WASM_i64_trunc_f32_s, DSDN_WASM_i64_trunc_f64_s, -0x1p63, 0x1p63, UINT64_C(1) << 62},
                 {DSDN_WASM_i64_trunc_f32_u, DSDN_WASM_i64_trunc_f64_u, -0.5, 0x1p64, UINT64_C(1) << 63}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const double values[] = {NAN, cases[i].limit, 2 * cases[i].least, cases[i].least, cases[i].limit / 2};
        uint64_t narrow = 0, wide = 0;
        for (size_t v = 0; v < sizeof values / sizeof *values; v++) {
            uint8_t trap = v < 3 ? DSDN_WASM_TRAP_CONVERSION : 0;
            assert_int_equal(dsdn_wasm_numeric(cases[i].from_f32, of_float((float)values[v]), 0, &narrow),
                             trap);
            assert_int_equal(dsdn_wasm_numeric(cases[i].from_f64, of_double(values[v]), 0, &wide), trap);
        }
        assert_true(narrow == cases[i].half_limit && wide == narrow);
    }
}

static void zero_times_infinity_is_nan_in_either_order(void **unused)
{
    const uint64_t factors[] = {0, of_double(INFINITY)};
    uint64_t product;
    (void)unused;
    for (int i = 0; i < 2; i++) {
        assert_int_equal(dsdn_wasm_numeric(DSDN_WASM_f64_mul, factors[i], factors[1 - i], &product), 0);
        assert_int_equal(product, of_double(NAN));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_the_processor),
        cmocka_unit_test(truncation_traps_outside_the_range_of_its_result),
        cmocka_unit_test(zero_times_infinity_is_nan_in_either_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
