/* volume.c: the processor time to hash a 6+10 volume, and to make and check its parity.
 *
 *     bench-volume [ROUNDS]
 *
 * Each round measures the writer's code, and then a plain loop that takes one piece at a time.  They must
 * get the same hashes.  The medians are printed with their ratio.  Exit 3 when that is below its target,
 * which is for a processor with AVX-512 and no SHA-NI; DSDN_CPU=-sha masks the latter. */
#include "bench/timing.h"
#include "log/cpu.h"
#include "sinks/buckets/volume_bytes.h"
#include "sinks/erasure/code.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { DATA = 6, PARITY = 10, PIECES = DATA + PARITY, BANDS = 20, JOB_BANDS = 10, ROUNDS_MAX = 99 };
enum { VOLUME_BYTES = BANDS * DATA * DSDN_LEAF_BYTES };

static char path[] = "/tmp/bench-volume.XXXXXX";
static uint8_t band[PIECES][DSDN_LEAF_BYTES], decoded[DSDN_LEAF_BYTES];

static void require(bool condition, const char *failure)
{
    if (condition) return;
    (void)fprintf(stderr, "bench-volume: %s\n", failure);
    unlink(path);
    exit(2);
}

static uint64_t cpu_ns(void)
{
    return (uint64_t)clock() * (1000000000 / CLOCKS_PER_SEC);
}

static struct volume_part *make_pack(void)
{
    struct volume_part *part = calloc(1, sizeof *part + sizeof path);
    const int fd = mkstemp(path);
    require(part && fd >= 0, "cannot create a file in /tmp");
    for (; part->size < VOLUME_BYTES; part->size += DSDN_LEAF_BYTES) {
        uint8_t seed[randombytes_SEEDBYTES] = {0};
        dsdn_store32(seed, part->size);
        randombytes_buf_deterministic(decoded, DSDN_LEAF_BYTES, seed);
        require(write(fd, decoded, DSDN_LEAF_BYTES) == DSDN_LEAF_BYTES, "cannot write a file in /tmp");
    }
    close(fd);
    memcpy(part->path, path, sizeof path);
    return part;
}

static uint64_t time_writer(const struct volume_bytes *volume, struct volume_chunk chunks[PIECES])
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct volume_hashes hashes = {0};
    const uint64_t start = cpu_ns();
    for (uint32_t end = JOB_BANDS; end <= BANDS; end += JOB_BANDS)
        require(!volume_hashes_extend(&hashes, volume, end, &error), error.message);
    for (uint32_t i = 0; i < PIECES; i++) volume_hashes_result(&hashes, i, &chunks[i]);
    volume_hashes_free(&hashes);
    return cpu_ns() - start;
}

static void plain_parity(void)
{
    struct dsdn_erasure code;
    uint8_t *parity[PARITY], last_rows[DATA];
    dsdn_erasure_encoder(&code, DATA, PIECES);
    for (uint32_t i = 0; i < PARITY; i++) parity[i] = memset(band[DATA + i], 0, DSDN_LEAF_BYTES);
    for (uint32_t i = 0; i < DATA; i++) {
        dsdn_erasure_add(&code, i, band[i], DSDN_LEAF_BYTES, parity);
        last_rows[i] = (uint8_t)(PARITY + i);
    }
    for (uint32_t row = 0; row < PARITY; row++) {
        uint8_t *out = memset(decoded, 0, DSDN_LEAF_BYTES);
        dsdn_erasure_decoder(&code, DATA, last_rows, row);
        for (uint32_t i = 0; i < DATA; i++)
            dsdn_erasure_add(&code, i, band[PARITY + i], DSDN_LEAF_BYTES, &out);
        require(memcmp(decoded, band[row], DSDN_LEAF_BYTES) == 0, "the parity does not decode");
    }
}

static uint64_t time_plain(const struct volume_bytes *volume, struct volume_chunk chunks[PIECES])
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_sha256 contents[PIECES];
    uint8_t leaves[PIECES][BANDS][32];
    const uint64_t start = cpu_ns();
    for (uint32_t i = 0; i < PIECES; i++) dsdn_sha256_init(&contents[i]);
    for (uint32_t number = 0; number < BANDS; number++) {
        for (uint32_t i = 0; i < DATA; i++)
            require(!volume_bytes_read(volume, i, number, 1, band[i], &error), error.message);
        plain_parity();
        for (uint32_t i = 0; i < PIECES; i++)
            dsdn_leaf_hash_on(band[i], DSDN_LEAF_BYTES, leaves[i][number], &contents[i]);
    }
    for (uint32_t i = 0; i < PIECES; i++) {
        dsdn_sha256_final(&contents[i], chunks[i].content);
        dsdn_leaves_root(leaves[i][0], BANDS, chunks[i].leaf_root);
    }
    return cpu_ns() - start;
}

static double median_per_byte(uint64_t *times, size_t cnt)
{
    qsort(times, cnt, sizeof *times, by_value);
    const uint64_t median = times[cnt / 2];
    return (double)median / VOLUME_BYTES;
}

int main(int argc, char **argv)
{
    const size_t rounds = argc > 1 ? strtoul(argv[1], NULL, 10) : 7;
    require(argc <= 2 && rounds && rounds <= ROUNDS_MAX, "usage: bench-volume [ROUNDS], from 1 to 99");
    struct volume_part *pack = make_pack();
    const struct volume_bytes volume = {&dsdn_io_system, {.k = DATA, .m = PARITY, .copies = 1}, pack, pack};
    uint64_t writer_ns[ROUNDS_MAX], plain_ns[ROUNDS_MAX];
    for (size_t i = 0; i < rounds; i++) {
        struct volume_chunk found[PIECES] = {0}, expected[PIECES] = {0};
        writer_ns[i] = time_writer(&volume, found);
        plain_ns[i] = time_plain(&volume, expected);
        require(memcmp(found, expected, sizeof found) == 0, "the hashes differ");
    }
    unlink(path);
    free(pack);
    const double writer = median_per_byte(writer_ns, rounds), plain = median_per_byte(plain_ns, rounds);
    const double target = dsdn_cpu_has(DSDN_CPU_AVX512) && !dsdn_cpu_has(DSDN_CPU_SHA) ? 3 : 1;
    const bool is_met = plain / writer >= target;
    printf("6+10 volume (%s): %.2f CPU s/GB, one piece at a time %.2f; ratio %.2f, target %.0f %s\n",
           dsdn_hash_backend_name(), writer, plain, plain / writer, target, is_met ? "met" : "missed");
    return is_met ? 0 : 3;
}
