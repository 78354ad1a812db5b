/* The format of a promise: its length, what its signatures cover, and which bodies fit it. */
#include "adapters/p2p/promise.h"
#include "log/hash.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct dsdn_sign_key publisher, member;
static struct dsdn_batch_builder *builder;
static uint8_t bytes[PROMISE_MAX + 1];

/* It is valid until the next call. */
static struct dsdn_batch batch_of(uint32_t bundles, uint32_t payload_len)
{
    static const uint8_t payload[2 * PROMISE_PIECE] = {1, 2, 3};
    struct dsdn_header h = {.genesis = {1}, .sequence = 7};
    struct dsdn_batch batch = {.len = 0};
    struct dsdn_view whole;
    if (builder) dsdn_batch_builder_free(builder);
    builder = dsdn_batch_builder_new();
    memcpy(h.publisher, publisher.public_key, 32);
    for (uint32_t i = 0; i < bundles; i++)
        assert_false(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, NULL) ||
                     dsdn_batch_builder_event(builder, 1, 1, payload, payload_len, NULL) || dsdn_batch_builder_end(builder, NULL, NULL, NULL));
    assert_false(dsdn_batch_builder_finish(builder, &h, &publisher, &whole, NULL) || dsdn_batch_decode(whole.bytes, whole.len, &batch, NULL));
    return batch;
}

static struct promise promise_of(const struct dsdn_batch *batch, const struct dsdn_sign_key *key)
{
    struct promise p;
    assert_int_equal(promise_decode((struct dsdn_view){bytes, promise_make(batch, key, bytes)}, &p, NULL), DSDN_OK);
    return p;
}

static void each_piece_has_its_hash(void **state)
{
    const uint32_t overhead = batch_of(1, 30000).header.body_len - 30000;
    (void)state;
    for (uint32_t len = PROMISE_PIECE - 1; len <= PROMISE_PIECE + 1; len++) {
        const struct dsdn_batch batch = batch_of(1, len - overhead);
        const struct promise p = promise_of(&batch, &publisher);
        const size_t last = len > PROMISE_PIECE;
        uint8_t hash[32];
        assert_int_equal(batch.header.body_len, len);
        assert_int_equal(p.piece_cnt, last + 1);
        dsdn_sha256(batch.body + last * PROMISE_PIECE, len - last * PROMISE_PIECE, hash);
        assert_memory_equal(p.hashes + 32 * last, hash, 32);
    }
}

static void no_byte_can_be_changed_added_or_removed(void **state)
{
    const struct dsdn_batch batch = batch_of(1, PROMISE_PIECE);
    struct promise p;
    (void)state;
    for (int by_member = 0; by_member < 2; by_member++) {
        p = promise_of(&batch, by_member ? &member : &publisher);
        const size_t len = p.bytes.len;
        assert_true(promise_is_signed(&p));
        assert_int_equal(p.group_signature != NULL, by_member);
        for (size_t other = 0; other <= len + 1; other++)
            assert_int_equal(promise_decode((struct dsdn_view){bytes, other}, &p, NULL) == DSDN_OK, other == len);
        for (size_t i = 0; i < len; i++) {
            bytes[i] ^= 1;
            if (!promise_decode((struct dsdn_view){bytes, len}, &p, NULL) && promise_is_signed(&p)) fail_msg("byte %zu is not signed", i);
            bytes[i] ^= 1;
        }
    }
}

static void a_member_needs_the_signature_of_the_committee(void **state)
{
    struct dsdn_batch batch = batch_of(1, 10);
    (void)state;
    batch.signature = batch.bytes;
    const struct promise p = promise_of(&batch, &member);
    assert_false(promise_is_signed(&p));
}

static void a_body_fits_with_its_length_hash_and_number_of_bundles(void **state)
{
    (void)state;
    for (uint32_t bundles = 0; bundles <= 2; bundles++) {
        const struct dsdn_batch batch = batch_of(bundles, 10);
        const struct dsdn_view body = {bundles ? batch.body : NULL, batch.header.body_len};
        const struct promise p = promise_of(&batch, &publisher);
        struct promise wrong[4] = {p, p, p, p};
        wrong[0].header.body_len++;
        wrong[1].header.body_hash[31] ^= 1;
        wrong[2].header.bundle_count++;
        wrong[3].header.bundle_count--;
        assert_true(promise_fits_body(&p, body));
        struct promise shorter = p;
        shorter.header.body_len--;
        assert_false(promise_fits_body(&shorter, body));
        for (size_t i = 0; i < (bundles ? 4 : 2); i++) assert_false(promise_fits_body(&wrong[i], body));
    }
}

static void a_takeover_cannot_be_promised(void **state)
{
    const struct dsdn_batch batch = batch_of(1, 10);
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct promise p = promise_of(&batch, &member);
    (void)state;
    memset(bytes + 153, 0, 32); /* the publisher */
    assert_int_equal(promise_decode(p.bytes, &p, &error), DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "cannot be promised"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_piece_has_its_hash), cmocka_unit_test(no_byte_can_be_changed_added_or_removed),
        cmocka_unit_test(a_member_needs_the_signature_of_the_committee),
        cmocka_unit_test(a_takeover_cannot_be_promised),
        cmocka_unit_test(a_body_fits_with_its_length_hash_and_number_of_bundles)};
    if (dsdn_sign_self_test(NULL)) return 1;
    dsdn_sign_key_from_seed(&publisher, (uint8_t[32]){1});
    dsdn_sign_key_from_seed(&member, (uint8_t[32]){2});
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    dsdn_batch_builder_free(builder);
    return failed;
}
