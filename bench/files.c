/* files.c: what it costs to make a file ready for storage nodes, on one core.
 *
 *     bench-files [MiB]        default 256
 *
 * An upload of random bytes in memory to nodes that take everything at once: every byte is encrypted, hashed as part of the file, of
 * its chunk and of a leaf, and looked at once more; of a public file it is hashed as part of a leaf again instead.  Beside
 * it the least that has to be done, encrypt each byte and hash it as part of the file and of its chunk, at the speed of OpenSSL's
 * ciphers and SHA-256 (what `openssl speed -evp` measures), in turns, so that other work on the machine hits
 * all alike; in processor time of this thread.  Exit 3 when the target is missed. */
#include "bench/workload.h"
#include "log/hash.h"
#include "sinks/erasure/code.h"
#include "products/storage/files/upload.h"

#include <limits.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS = 7, BLOCK = 65536, PEER_BYTES = 64 << 20 };
static const double target = 0.6;

static struct {
    uint8_t *bytes;
    uint64_t len;
    bool sent[4096];
    uint32_t flight[16], flight_cnt;
} net;

/* ---- a network that takes everything ---- */

static int size(void *self, uint64_t *out, struct dsdn_error *error)
{
    (void)self, (void)error;
    *out = net.len;
    return 0;
}

static int source(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *error)
{
    (void)self, (void)error;
    memcpy(bytes, net.bytes + offset, len);
    return 0;
}

static int look(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                struct dsdn_upload_seen *seen, struct dsdn_error *error)
{
    (void)self, (void)object, (void)error;
    seen->object = seen->declared = true;
    seen->live = net.sent[chunk->index];
    seen->planned = seen->node_cnt = 1;
    return 0;
}

static int nonce(void *self, uint64_t *out, struct dsdn_error *error)
{
    (void)self, (void)error;
    *out = 1;
    return 0;
}

static int submit(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *error)
{
    (void)self, (void)bundle, (void)len, (void)error;
    return 0;
}

static int deliver(void *self, const struct dsdn_upload_parcel *parcel, struct dsdn_error *error)
{
    (void)self, (void)error;
    net.sent[parcel->chunk.index] = true;
    net.flight[net.flight_cnt++] = parcel->chunk.index;
    return 0;
}

static double upload(uint8_t enc, const struct dsdn_sign_key *key, const char *journal)
{
    static const uint8_t genesis[32];
    const struct dsdn_upload_world world = {NULL, size, source, look, nonce, submit, deliver};
    const struct dsdn_upload_options options = {.io = &dsdn_io_system,
                                                .journal = journal,
                                                .genesis = genesis,
                                                .key = key,
                                                .name = "file",
                                                .enc = enc,
                                                .rf = 1};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_upload *u;
    enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
    memset(net.sent, 0, sizeof net.sent);
    double begin = workload_used();
    int rc = dsdn_upload_open(&options, &world, &u, &error);
    for (uint64_t now = 0; !rc && next != DSDN_UPLOAD_DONE; now++) {
        rc = dsdn_upload_step(u, now, &next, &error);
        while (net.flight_cnt) dsdn_upload_sent(u, net.flight[--net.flight_cnt], 0);
    }
    if (rc) {
        fprintf(stderr, "bench-files: %s\n", error.message);
        exit(2);
    }
    dsdn_upload_free(u);
    return (double)net.len / (workload_used() - begin);
}

/* ---- what OpenSSL does alone ---- */

static double cipher(const char *name)
{
    static uint8_t block[BLOCK + 16], key[32];
    EVP_CIPHER *kind = EVP_CIPHER_fetch(NULL, name, NULL);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int len;
    EVP_EncryptInit_ex2(ctx, kind, key, key, NULL);
    double begin = workload_used();
    for (uint64_t done = 0; done < PEER_BYTES; done += BLOCK)
        EVP_EncryptUpdate(ctx, block, &len, block, BLOCK);
    double rate = PEER_BYTES / (workload_used() - begin);
    EVP_CIPHER_CTX_free(ctx);
    EVP_CIPHER_free(kind);
    return rate;
}

static double sha256(void)
{
    static uint8_t block[BLOCK];
    uint8_t out[32];
    double begin = workload_used();
    for (uint64_t done = 0; done < PEER_BYTES; done += BLOCK) dsdn_sha256(block, BLOCK, out);
    return PEER_BYTES / (workload_used() - begin);
}

/* ---- erasure coding ---- */

/* Bytes of input a second, added leaf by leaf to outputs of 16 MiB, as an upload does it. */
static double coding(const struct dsdn_erasure *e)
{
    enum { PIECE = 16 << 20 };
    static uint8_t pieces[4][PIECE];
    uint64_t done = 0;
    double begin = workload_used();
    for (; done + DSDN_LEAF_BYTES <= net.len; done += DSDN_LEAF_BYTES) {
        size_t at = done % PIECE;
        uint8_t *outputs[] = {pieces[0] + at, pieces[1] + at, pieces[2] + at, pieces[3] + at};
        dsdn_erasure_add(e, (uint32_t)(done / PIECE % e->input_cnt), net.bytes + done, DSDN_LEAF_BYTES, outputs);
    }
    return (double)done / (workload_used() - begin);
}

static void print_coding(void)
{
    struct dsdn_erasure encoder, decoder;
    struct samples encodes = {.cnt = 0}, decodes = {.cnt = 0};
    dsdn_erasure_encoder(&encoder, 8, 12);
    dsdn_erasure_decoder(&decoder, 8, (const uint8_t[]){4, 5, 6, 7, 8, 9, 10, 11}, 0);
    for (int i = 0; i < ROUNDS; i++) {
        samples_add(&encodes, coding(&encoder));
        samples_add(&decodes, coding(&decoder) / 8);
    }
    printf("erasure code 8+4: encodes %.2f GB/s of a file, decodes %.2f GB/s of a lost piece\n", samples_median(&encodes) / 1e9,
           samples_median(&decodes) / 1e9);
}

int main(int argc, char **argv)
{
    static const char *const names[] = {"none", "ChaCha20-Poly1305", "AES-256-GCM"};
    unsigned long mib = argc > 1 ? strtoul(argv[1], NULL, 10) : 256;
    char journal[PATH_MAX];
    struct dsdn_sign_key key;
    int missed = 0;
    if (!mib || mib > 65536 || sodium_init() < 0) {
        fprintf(stderr, "usage: bench-files [MiB]\n");
        return 1;
    }
    char *dir = workload_directory();
    if (!dir) return perror("no scratch directory"), 2;
    snprintf(journal, sizeof journal, "%s/journal", dir);
    net.len = mib << 20;
    net.bytes = malloc(net.len);
    if (!net.bytes) return 2;
    randombytes_buf_deterministic(net.bytes, net.len, (uint8_t[32]){1});
    dsdn_sign_key_from_seed(&key, (uint8_t[32]){1});
    printf("%-18s %10s %10s %10s %10s %7s\n", "GB/s, one core", "upload", "cipher", "SHA-256", "least",
           "ratio");
    for (uint8_t enc = 0; enc <= 2; enc++) {
        struct samples uploads = {.cnt = 0}, ciphers = {.cnt = 0}, hashes = {.cnt = 0}, least = {.cnt = 0},
                       ratios = {.cnt = 0};
        for (int i = 0; i < ROUNDS; i++) {
            double hash = sha256(), crypt = enc ? cipher(names[enc]) : 1e30, up = upload(enc, &key, journal);
            double both = 1 / (1 / crypt + 2 / hash);
            samples_add(&hashes, hash);
            samples_add(&ciphers, crypt);
            samples_add(&uploads, up);
            samples_add(&least, both);
            samples_add(&ratios, up / both);
        }
        double ratio = samples_median(&ratios);
        missed |= enc && ratio < target;
        printf("%-18s %10.2f %10.2f %10.2f %10.2f %7.2f\n", names[enc], samples_median(&uploads) / 1e9,
               enc ? samples_median(&ciphers) / 1e9 : 0, samples_median(&hashes) / 1e9,
               samples_median(&least) / 1e9, ratio);
    }
    printf("target of the private ones: %.1f%s\n", target, missed ? ", missed" : "");
    print_coding();
    free(net.bytes);
    workload_remove(dir);
    free(dir);
    return missed ? 3 : 0;
}
