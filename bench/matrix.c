/* bench-matrix [SIDE...]: each matrix kernel and Freivalds' check beside OpenBLAS's single-precision product, on one core. */
#include "bench/workload.h"
#include "products/compute/runtimes/matrix/matrix.h"

#include <dlfcn.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 3, ROW_MAJOR = 101, PLAIN = 111, TRANSPOSED = 112, SLOW_SIDE_MAX = 2048 };
enum { FREIVALDS = DSDN_KERNELS, SGEMM, CONTESTANTS };

static void (*sgemm)(int, int, int, int, int, int, float, const float *, int, const float *, int, float, float *, int);

struct inputs {
    struct dsdn_product product;
    float *a, *b, *c;
    uint8_t *result;
};

static bool load_openblas(void)
{
    setenv("OPENBLAS_NUM_THREADS", "1", 1);
    void *library = dlopen("libopenblas.so.0", RTLD_NOW);
    void *product = library ? dlsym(library, "cblas_sgemm") : NULL, *describe = library ? dlsym(library, "openblas_get_config") : NULL;
    const char *(*config)(void);
    if (!product || !describe) return false;
    memcpy(&sgemm, &product, sizeof product);
    memcpy(&config, &describe, sizeof describe);
    puts(config());
    return true;
}

static int run(const struct inputs *in, int contestant, struct dsdn_error *error)
{
    const struct dsdn_product *p = &in->product;
    int side = (int)p->rows;
    if (contestant < DSDN_KERNELS) return dsdn_product_compute(p, (enum dsdn_kernel)contestant, in->result, error);
    if (contestant == FREIVALDS) return dsdn_product_check(p, (struct dsdn_view){in->result, dsdn_product_bytes(p)}, NULL, error);
    sgemm(ROW_MAJOR, PLAIN, TRANSPOSED, side, side, side, 1, in->a, side, in->b, side, 0, in->c, side);
    return DSDN_OK;
}

/* With entries within +-63, single precision is exact too. */
static bool agrees(const struct inputs *in)
{
    for (size_t i = 0; i < in->product.a.len; i++)
        if ((int32_t)dsdn_load32(in->result + 4 * i) != (int32_t)in->c[i]) return false;
    return true;
}

static bool compare(const struct inputs *in)
{
    struct samples times[CONTESTANTS] = {0};
    uint32_t side = in->product.rows;
    for (int round = 0; round < ROUNDS; round++)
        for (int i = 0; i < CONTESTANTS; i++) {
            struct dsdn_error error = DSDN_ERROR_INIT;
            int contestant = (i + SGEMM) % CONTESTANTS; /* the peer comes first, so that the kernels can be compared with it */
            bool is_slow = contestant == DSDN_KERNEL_PORTABLE || contestant == DSDN_KERNEL_OPENCL;
            if (is_slow && side > SLOW_SIDE_MAX && round) continue;
            double start = workload_now();
            int rc = run(in, contestant, &error);
            if (!rc) samples_add(&times[contestant], workload_now() - start);
            if (rc && !round) printf("%s\n", error.message);
            if (rc ? rc != DSDN_E_NOT_FOUND : contestant != SGEMM && !agrees(in)) return false;
        }
    for (int i = 0; i < CONTESTANTS; i++) {
        const char *name = i == SGEMM ? "OpenBLAS sgemm" : i == FREIVALDS ? "Freivalds" : dsdn_kernel_name((enum dsdn_kernel)i);
        double seconds = samples_best(&times[i]);
        if (times[i].cnt)
            printf("side %4u  %-14s %9.4f s %9.1f GOP/s %7.2f x OpenBLAS%s\n", side, name, seconds, 2e-9 * side * side * side / seconds,
                   samples_best(&times[SGEMM]) / seconds, i == DSDN_KERNEL_CPU ? "  (target 0.5)" : "");
    }
    return true;
}

static bool measure(uint32_t side)
{
    size_t entries = (size_t)side * side;
    uint8_t *bytes = malloc(6 * entries);
    float *floats = calloc(3 * entries, sizeof *floats);
    bool good = bytes && floats;
    uint64_t random = side;
    for (size_t i = 0; good && i < 2 * entries; i++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        int entry = (int)((random >> 32) % 127) - 63;
        bytes[i] = (uint8_t)entry;
        floats[i] = (float)entry;
    }
    good = good && compare(&(struct inputs){{side, side, side, {bytes, entries}, {bytes + entries, entries}},
                                            floats, floats + entries, floats + 2 * entries, bytes + 2 * entries});
    free(bytes);
    free(floats);
    return good;
}

static int fail(const char *message)
{
    fprintf(stderr, "bench-matrix: %s\n", message);
    return 1;
}

int main(int argc, char **argv)
{
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    if (sched_setaffinity(0, sizeof one, &one) != 0) return fail("cannot stay on one core");
    if (!load_openblas()) return fail("OpenBLAS is not installed (scripts/packages bench)");
    for (int i = argc > 1; i < argc; i++) {
        unsigned long side = i ? strtoul(argv[i], NULL, 10) : 1024;
        if (!side || side > DSDN_PRODUCT_SIDE_MAX) return fail("a side must be 1 to 4096");
        if (!measure((uint32_t)side)) return fail("a kernel failed, or the results differ");
    }
    return 0;
}
