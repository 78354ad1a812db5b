/* sealing.c: what a private ledger adds to a payment (docs/formats/private-ledger.md#costs).
 *
 *     bench-sealing
 *
 * It seals and opens batches of 1,000 payments, and prints the median CPU time for one payment. */
#include "bench/timing.h"
#include "log/batch.h"
#include "log/reading_key.h"

#include <stdio.h>
#include <stdlib.h>

enum { PAYMENTS = 1000, PAYMENT_LEN = 140, BODY_LEN = PAYMENTS * PAYMENT_LEN, ROUNDS = 501 };

static struct dsdn_error error;

static void require(int rc)
{
    if (!rc) return;
    (void)fprintf(stderr, "bench-sealing: %s\n", error.message);
    _Exit(2);
}

static uint64_t cpu_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return ((uint64_t)t.tv_sec * 1'000'000'000) + (uint64_t)t.tv_nsec;
}

static double per_payment(uint64_t ns[ROUNDS])
{
    qsort(ns, ROUNDS, sizeof *ns, by_value);
    const uint64_t median = ns[ROUNDS / 2];
    return (double)median / PAYMENTS / 1000;
}

int main(void)
{
    static uint8_t batch[DSDN_BATCH_FIXED_LEN + BODY_LEN];
    static uint64_t sealing[ROUNDS];
    static uint64_t opening[ROUNDS];
    struct dsdn_genesis genesis = {.is_private = true};
    struct dsdn_buffer sealed = {};
    struct dsdn_buffer room = {};
    require(dsdn_reading_key_draw(0, &genesis.reading_key, &error));
    struct dsdn_header header = {.bundle_count = PAYMENTS, .body_len = BODY_LEN};
    dsdn_body_hash(batch + DSDN_BATCH_FIXED_LEN, BODY_LEN, header.body_hash);
    dsdn_header_encode(&header, batch);
    for (int i = 0; i < ROUNDS; i++) {
        const uint64_t begun = cpu_ns();
        sealed.len = 0;
        require(dsdn_batch_seal(&genesis, (struct dsdn_view){batch, sizeof batch}, &sealed, &error));
        const uint64_t posted = cpu_ns();
        const struct dsdn_da_blob blob = {.bytes = sealed.bytes, .len = sealed.len};
        struct dsdn_da_height height = {.blobs = &blob, .blob_cnt = 1};
        require(dsdn_height_open(&genesis, &height, &room, &height, &error));
        opening[i] = cpu_ns() - posted;
        sealing[i] = posted - begun;
        if (height.blobs->len != sizeof batch)
            require(dsdn_fail(&error, DSDN_E_MALFORMED, "a batch does not open"));
    }
    printf("A payment of %d bytes | Sealing = %.3f µs | Opening = %.3f µs\n", PAYMENT_LEN,
           per_payment(sealing), per_payment(opening));
    dsdn_buffer_free(&sealed);
    dsdn_buffer_free(&room);
    return 0;
}
