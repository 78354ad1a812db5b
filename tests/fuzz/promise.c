/* Promises: the input is tried as one, and as a batch for which one is made. */
#include "tests/fuzz/fuzz.h"

#include "adapters/p2p/promise.h"

static void check_round_trip(const struct dsdn_batch *batch)
{
    struct dsdn_sign_key key;
    struct promise p;
    uint8_t head[PROMISE_MAX];
    dsdn_sign_key_from_seed(&key, (uint8_t[32]){1});
    size_t len = promise_make(batch, &key, head);
    CHECK((promise_decode((struct dsdn_view){head, len}, &p, NULL) == DSDN_OK) != dsdn_batch_takeover(batch->bytes));
    if (dsdn_batch_takeover(batch->bytes)) return;
    CHECK(dsdn_equal32(p.hash, batch->hash) && (p.group_signature || promise_is_signed(&p)));
    dsdn_body_hash(batch->body, batch->header.body_len, p.header.body_hash); /* so that the bundles are walked */
    (void)promise_fits_body(&p, (struct dsdn_view){batch->body, batch->header.body_len});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool started;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_batch batch;
    struct promise p;
    if (!started) CHECK(started = !dsdn_sign_self_test(NULL));
    int rc = promise_decode((struct dsdn_view){data, size}, &p, &error);
    CHECK(rc == error.code);
    if (!rc) {
        CHECK(size <= PROMISE_MAX && (uint64_t)p.piece_cnt * PROMISE_PIECE >= p.header.body_len);
        CHECK(p.hashes + 32 * (size_t)p.piece_cnt + (p.group_signature ? 64 : 0) == data + size);
        (void)promise_is_signed(&p);
    }
    if (!dsdn_batch_decode(data, size, &batch, NULL)) check_round_trip(&batch);
    return 0;
}
