/* bench-hashes: each back end of SHA-256 beside OpenSSL without the SHA instructions, on one core. */
#include "bench/workload.h"
#include "log/hash/plan.h"

#include <stdio.h>
#include <stdlib.h>

enum { BYTES = 1 << 19, MESSAGES_MAX = 4096, ROUNDS = 60 };

static const struct shape {
    const char *name;
    enum dsdn_hash_shape call;
    size_t head_len, body_len;
    double target[2]; /* times OpenSSL, for 8 and for 16 lanes; 0: none */
} shapes[] = {
    {"event ids, 48 B", DSDN_HASH_COUNTED, 0, 48, {0, 0}},
    {"tree nodes, 65 B", DSDN_HASH_NODES, 1, 64, {3, 5}},
    {"messages, 65 B", DSDN_HASH_MANY, 1, 64, {3, 5}},
    {"shares, 542 B", DSDN_HASH_MANY, 30, 512, {0, 0}},
    {"blocks, 1025 B", DSDN_HASH_MANY, 1, 1024, {0, 0}},
    {"messages, 16 KiB", DSDN_HASH_MANY, 0, 16384, {2.5, 6}},
};

static const struct dsdn_sha256_backend *const backends[] = {
    &dsdn_sha256_openssl,
#if defined(__x86_64__)
    &dsdn_sha256_avx2, &dsdn_sha256_avx512, &dsdn_sha256_shani,
#elif defined(__aarch64__)
    &dsdn_sha256_armv8,
#endif
};
enum { BACKENDS = sizeof backends / sizeof *backends };

static uint8_t bytes[BYTES], hashes[MESSAGES_MAX][32], *out[MESSAGES_MAX];
static const uint8_t *in[MESSAGES_MAX];
static struct dsdn_sha256_job jobs[MESSAGES_MAX];

static bool offered(const struct dsdn_sha256_backend *backend)
{
    return (dsdn_cpu_offered() & backend->needs) == backend->needs;
}

/* Returns the number of messages. */
static size_t prepare(const struct shape *shape)
{
    size_t cnt = BYTES / shape->body_len < MESSAGES_MAX ? BYTES / shape->body_len : MESSAGES_MAX;
    for (size_t i = 0; i < cnt; i++) {
        in[i] = bytes + i * shape->body_len;
        out[i] = hashes[i];
        jobs[i] = (struct dsdn_sha256_job){bytes, in[i], shape->head_len, shape->body_len, out[i]};
    }
    return cnt;
}

/* Returns the seconds of one call.  `digest` covers all its results. */
static double measure(const struct dsdn_sha256_backend *backend, const struct shape *shape, size_t cnt, uint8_t digest[32])
{
    uint8_t sum[32] = {0};
    memset(hashes, 0, 32 * cnt);
    double start = workload_used();
    if (shape->call == DSDN_HASH_MANY) backend->many(jobs, cnt, (struct dsdn_sha256_rest){0});
    if (shape->call == DSDN_HASH_NODES) backend->nodes(1, in, out, cnt);
    if (shape->call == DSDN_HASH_COUNTED) backend->counted(bytes, (uint32_t)shape->body_len, 0, (uint32_t)cnt, sum, hashes[0]);
    double took = workload_used() - start;
    dsdn_sha256(hashes, 32 * cnt, digest);
    return took;
}

/* Prints the rows of one shape.  Returns false if a target is missed or a result differs from OpenSSL's. */
static bool compare(const struct shape *shape)
{
    struct samples took[BACKENDS] = {0};
    uint8_t digests[BACKENDS][32];
    size_t cnt = prepare(shape);
    bool good = true;
    for (int round = 0; round < ROUNDS; round++)
        for (size_t b = 0; b < BACKENDS; b++)
            if (offered(backends[b])) samples_add(&took[b], measure(backends[b], shape, cnt, digests[b]));
    for (size_t b = 0; b < BACKENDS; b++) {
        if (!offered(backends[b])) continue;
        double each = samples_best(&took[b]) / (double)cnt, ratio = samples_best(&took[0]) / samples_best(&took[b]);
        double target = backends[b]->lanes < 8 ? 0 : shape->target[backends[b]->lanes == 16];
        bool equal = dsdn_equal32(digests[b], digests[0]);
        printf("%-18s %-8s %9.1f %7.0f %8.2f", b ? "" : shape->name, backends[b]->name, each * 1e9,
               (double)(shape->head_len + shape->body_len) / each / 1e6, ratio);
        if (target > 0) printf(" %7.1f %s", target, ratio >= target ? "met" : "MISSED");
        puts(equal ? "" : " WRONG RESULT");
        good = good && equal && ratio >= target;
    }
    return good;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (argc > 1) return fputs("usage: bench-hashes\n", stderr), 1;
    const char *mask = getenv("DSDN_CPU"); /* it only matters to OpenSSL, because the back ends are called directly */
    if (!mask || strcmp(mask, "-sha") != 0) unsetenv("OPENSSL_ia32cap");
    setenv("DSDN_CPU", "-sha", 1);
    if (dsdn_cpu_start(argv, &error)) return fprintf(stderr, "bench-hashes: %s\n", error.message), 1;
    for (size_t i = 0; i < BYTES; i++) bytes[i] = (uint8_t)(i * 167 + i / 251);
    for (size_t b = 0; b < BACKENDS; b++)
        if (!offered(backends[b])) printf("%s: not measured, because this processor lacks it\n", backends[b]->name);
    printf("%-18s %-8s %9s %7s %8s %7s\n", "", "back end", "ns each", "MB/s", "/openssl", "target");
    bool good = true;
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) good = compare(&shapes[i]) && good;
    return good ? 0 : 3;
}
