/* WebAssembly beside wabt's interpreter and native code: three kernels (bench/wasm/), each in turn on all
 * three.
 *
 * Times are of the processor, so other work on the machine counts less; the best of all rounds.  A trace is
 * compared with the run beside it, by the median: a machine's speed drifts by more than a trace costs.  The
 * thread that hashes is not counted: what counts is how much later the run ends.  Exit 3 when a target is
 * missed.  `bench-wasm native` is a short run that compares only with native code. */
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>

#include "bench/workload.h"
#include "sinks/wasm/wasm.h"

enum { ROUNDS = 41, SHORT_ROUNDS = 3, TIMES = 22, TRACE_PERCENT = 5 };

int32_t native_sha256(void), native_matrix(void), native_sort(void);

static const struct kernel {
    const char *name;
    int32_t (*native)(void);
} kernels[] = {{"sha256", native_sha256}, {"matrix", native_matrix}, {"sort", native_sort}};

static double seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

static void must(bool ok, const char *what)
{
    if (ok) return;
    (void)fprintf(stderr, "bench-wasm: %s\n", what);
    exit(2);
}

/* One run; the result must be that of native code. */
static double run(const struct dsdn_wasm_program *program, bool trace, uint32_t expected, uint64_t *steps)
{
    struct dsdn_wasm_options options = {.steps_max = DSDN_WASM_STEPS_MAX, .trace = trace, .beside = trace};
    struct dsdn_wasm_run *run;
    struct dsdn_wasm_image end;
    must(!dsdn_wasm_begin(program, &options, &run, NULL), "no memory");
    double before = seconds();
    must(!dsdn_wasm_go(run, UINT64_MAX, NULL), "no memory");
    double took = seconds() - before;
    dsdn_wasm_look(run, &end);
    must(end.status == DSDN_WASM_RETURNED && end.code == expected, "another result than native code");
    *steps = end.step;
    dsdn_wasm_end(run);
    return took;
}

/* The whole program of wabt, which reads the module in a millisecond. */
static double wabt(const char *path)
{
    extern char **environ;
    char program[] = "wasm-interp", option[] = "--run-all-exports",
         *argv[] = {program, strdup(path), option, NULL};
    posix_spawn_file_actions_t quiet;
    struct rusage used;
    pid_t pid;
    int status;
    (void)posix_spawn_file_actions_init(&quiet);
    (void)posix_spawn_file_actions_addopen(&quiet, 1, "/dev/null", 1, 0);
    must(!posix_spawnp(&pid, program, &quiet, NULL, argv, environ), "no wasm-interp (Debian's package wabt)");
    must(wait4(pid, &status, 0, &used) == pid && !status, "wasm-interp failed");
    (void)posix_spawn_file_actions_destroy(&quiet);
    free(argv[1]);
    return (double)used.ru_utime.tv_sec + 1e-6 * (double)used.ru_utime.tv_usec;
}

static double least(double a, double b)
{
    return a < b ? a : b;
}

static bool measure(const struct kernel *kernel, bool only_native)
{
    static uint8_t module[1 << 20];
    char path[512];
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)snprintf(path, sizeof path, "%s/%s.wasm", DSDN_WASM_KERNELS, kernel->name);
    FILE *file = fopen(path, "rb");
    must(file, "no kernels");
    size_t len = fread(module, 1, sizeof module, file);
    (void)fclose(file);
    must(!dsdn_wasm_load(module, len, &program, &error), error.message);
    double native = 1e9, plain = 1e9, other = 1e9;
    struct samples traced = {.cnt = 0};
    uint64_t steps = 0;
    for (int i = 0; i < (only_native ? SHORT_ROUNDS : ROUNDS); i++) {
        double before = seconds();
        uint32_t expected = (uint32_t)kernel->native();
        native = least(native, seconds() - before);
        double took[2]; /* without a trace, and with one; each is first in turn */
        for (int k = i; k < i + 2; k++) took[k % 2] = run(program, k % 2, expected, &steps);
        plain = least(plain, took[0]);
        samples_add(&traced, took[1] / took[0]);
        if (!only_native && i == ROUNDS / 2) other = wabt(path); /* once: it takes thirty times as long */
    }
    dsdn_wasm_unload(program);
    printf("`%s` | Instructions = %.0f million | Native = %.1f ms | DSDN = %.1f ms | Ratio = %.1f\n", kernel->name,
           1e-6 * (double)steps, 1e3 * native, 1e3 * plain, plain / native);
    if (only_native) return true;
    double trace = 100 * (samples_median(&traced) - 1);
    printf("`%s` | A trace adds = %.1f %% | wasm-interp = %.0f ms\n", kernel->name, trace, 1e3 * other);
    return other / plain >= TIMES && trace < TRACE_PERCENT;
}

int main(int argc, char **argv)
{
    bool met = true, only_native = argc == 2 && strcmp(argv[1], "native") == 0;
    must(argc == 1 || only_native, "usage: bench-wasm [native]");
    for (size_t i = 0; i < sizeof kernels / sizeof *kernels; i++) met &= measure(&kernels[i], only_native);
    if (!met)
        (void)printf("missed: %d times wasm-interp, less than %d %% for a trace\n", TIMES, TRACE_PERCENT);
    return met ? 0 : 3;
}
