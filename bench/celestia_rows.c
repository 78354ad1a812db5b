/* celestia_rows.c: what a wide square costs a reader.
 *
 *     bench-celestia-rows
 *
 * A devnet that acts as a light node makes squares of width 256 with more and more of the namespace in them.  Each is read
 * and verified, proof bytes included, by a new process that has read one empty height before.  Printed are its requests,
 * its processor time (the best of five), and how far its peak memory grew, also as a multiple of the bytes of the rows
 * (512 shares each).  Exit 3 when a square costs other requests than one for each row, or more than four times the bytes. */
#include "bench/celestia.h"

#include "adapters/celestia/reader.h"
#include "tests/support/devnet_util.h"

#include <sys/mman.h>

enum { BLOB_BYTES = 64000, ROW_BYTES = 2 * 256 * 512, WIDE_BLOBS = 130, ROUNDS = 5 };

struct cost {
    uint64_t rows, wholes, bytes;
    size_t memory;
    double seconds;
};

/* A line of /proc/self/status, in bytes. */
static size_t status_bytes(const char *name)
{
    char line[128];
    size_t kilobytes = 0;
    FILE *file = fopen("/proc/self/status", "re");
    while (file && fgets(line, sizeof line, file))
        if (strncmp(line, name, strlen(name)) == 0) kilobytes = strtoul(line + strlen(name), NULL, 10);
    if (file) fclose(file);
    return kilobytes << 10;
}

/* Resident memory without the program's own code, which is paged in as it first runs. */
static size_t data_bytes(const char *name)
{
    return status_bytes(name) - status_bytes("RssFile:");
}

static int read_height(const char *url, const uint8_t *ns, uint64_t height, struct cost *cost, struct dsdn_error *error)
{
    const struct dsdn_endpoint_options node = {.url = url, .without_token = true};
    struct dsdn_reader_options o = {.endpoints = &node, .endpoint_cnt = 1, .from = height - 1, .to = height,
                                    .pin_height = height - 1, .ahead = 1, .proofs = true};
    struct dsdn_reader *reader = NULL;
    struct dsdn_da_height h;
    enum dsdn_da_answer answer;
    memcpy(o.ns, ns, sizeof o.ns);
    int rc = celestia_header_hash(url, height - 1, o.pin_hash, error);
    if (!rc) rc = dsdn_reader_new(&o, &reader, error);
    if (!rc) rc = dsdn_reader_next(reader, 60000, &h, &answer, error);
    size_t before = data_bytes("VmRSS:");
    double begun = celestia_processor();
    if (!rc) rc = dsdn_reader_next(reader, 60000, &h, &answer, error);
    if (!rc) {
        const struct dsdn_endpoint_metrics *m = &dsdn_reader_endpoint(reader, 0)->metrics;
        *cost = (struct cost){.rows = m->operations[DSDN_CELESTIA_ROW].calls,
                              .wholes = m->operations[DSDN_CELESTIA_NAMESPACE_DATA].calls,
                              .seconds = celestia_processor() - begun,
                              .memory = data_bytes("VmHWM:") - before};
        for (uint32_t i = 0; i < h.blob_cnt; i++) cost->bytes += h.blobs[i].len;
    }
    dsdn_reader_free(reader);
    return rc;
}

static bool measure(const char *url, const uint8_t *ns, uint64_t height, struct cost *shared, struct cost *best)
{
    for (int round = 0; round < ROUNDS; round++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        int status;
        fflush(NULL);
        pid_t child = fork();
        if (child == 0) {
            if (read_height(url, ns, height, shared, &error)) fprintf(stderr, "bench-celestia-rows: %s\n", error.message);
            _exit(error.code != 0);
        }
        if (child < 0 || waitpid(child, &status, 0) != child || status) return false;
        if (!round) *best = *shared;
        if (shared->seconds < best->seconds) best->seconds = shared->seconds;
        if (shared->memory > best->memory) best->memory = shared->memory;
    }
    return true;
}

static bool post(const struct devnet *d, const uint8_t *ns, uint32_t cnt)
{
    char params[128], text[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1] = "";
    dsdn_base64_encode(ns, DSDN_NAMESPACE_LEN, text);
    snprintf(params, sizeof params, "[\"%s\",%u,\"blobs\",%d]", text, cnt, BLOB_BYTES);
    return !cnt || devnet_number(d, "devnet.Garbage", params) > 0;
}

int main(int argc, char **argv)
{
    static const uint32_t blob_counts[] = {0, 1, 6, 24, 110, 470};
    uint8_t ns[DSDN_NAMESPACE_LEN] = {[27] = 1}, other[DSDN_NAMESPACE_LEN] = {[27] = 2};
    struct cost *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct devnet d;
    int status = 0;
    (void)argv;
    if (argc > 1) return fputs("usage: bench-celestia-rows\n", stderr), 1;
    if (shared == MAP_FAILED || dsdn_sign_self_test(NULL) ||
        devnet_start(&d, &(struct devnet_options){.blocks = DEVNET_ON_DEMAND, .first_blocks = 1, .skip_auth = true}))
        return fputs("bench-celestia-rows: no devnet could be started\n", stderr), 2;
    printf("%12s%14s%14s%14s%14s\n", "blob bytes", "row requests", "processor ms", "memory KiB", "of the rows");
    for (size_t i = 0; status != 2 && i < sizeof blob_counts / sizeof *blob_counts; i++) {
        struct cost cost = {.rows = 0};
        uint32_t cnt = blob_counts[i];
        bool posted = post(&d, ns, cnt) && post(&d, other, cnt < WIDE_BLOBS ? WIDE_BLOBS - cnt : 0);
        uint64_t height = posted ? devnet_produce(&d, 2) - 1 : 0;
        if (!posted || !measure(d.url, ns, height, shared, &cost) || !cost.rows) {
            status = 2;
            continue;
        }
        double ratio = (double)cost.memory / (double)(cost.rows * ROW_BYTES);
        printf("%12llu%14llu%14.1f%14zu%14.2f\n", (unsigned long long)cost.bytes, (unsigned long long)cost.rows,
               1e3 * cost.seconds, cost.memory >> 10, ratio);
        if (cost.wholes || (!cnt && cost.rows != 1) || ratio > 4) status = 3;
    }
    devnet_stop(&d);
    return status;
}
