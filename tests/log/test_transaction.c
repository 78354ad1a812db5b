/* Signing one transaction. */
#include "log/external_key.h"
#include "log/transaction.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t genesis[32] = {7};
static struct dsdn_sign_key key;
static struct dsdn_batch_builder *builder;

static int set_up(void **unused)
{
    (void)unused;
    dsdn_sign_key_from_seed(&key, (const uint8_t[32]){1});
    builder = dsdn_batch_builder_new();
    return dsdn_sign_self_test(NULL);
}

static int tear_down(void **unused)
{
    (void)unused;
    dsdn_batch_builder_free(builder);
    return 0;
}

static void begin(void)
{
    assert_int_equal(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key.public_key, 5, 9, NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_batch_builder_event(builder, 300, 1, (const uint8_t *)"abc", 3, NULL), DSDN_OK);
}

static void assert_signed(struct dsdn_view transaction)
{
    const uint8_t *at = transaction.bytes, *end = at + transaction.len;
    struct dsdn_bundle b;
    uint8_t message[32];
    assert_int_equal(dsdn_bundle_next(transaction.bytes, &at, end, &b, NULL), DSDN_OK);
    assert_true(at == end && b.nonce == 5 && b.valid_until == 9 && b.event_count == 1);
    dsdn_bundle_message(genesis, &b, message);
    assert_true(dsdn_verify(NULL, key.public_key, message, b.signature));
}

static void it_has_the_bytes_that_a_batch_would_hold(void **unused)
{
    struct dsdn_view transaction, batch;
    uint8_t copy[256];
    (void)unused;
    begin();
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &key, &transaction, NULL), DSDN_OK);
    assert_signed(transaction);
    memcpy(copy, transaction.bytes, transaction.len);

    dsdn_batch_builder_reset(builder);
    begin();
    assert_int_equal(dsdn_batch_builder_end(builder, genesis, &key, NULL), DSDN_OK);
    assert_int_equal(dsdn_batch_builder_finish(builder, &(struct dsdn_header){}, NULL, &batch, NULL),
                     DSDN_OK);
    assert_int_equal(batch.len, DSDN_BATCH_FIXED_LEN + transaction.len);
    assert_memory_equal(batch.bytes + DSDN_BATCH_FIXED_LEN, copy, transaction.len);
}

static void it_needs_one_transaction_of_this_key(void **unused)
{
    struct dsdn_sign_key other;
    struct dsdn_view transaction;
    (void)unused;
    dsdn_sign_key_from_seed(&other, (const uint8_t[32]){2});
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &key, &transaction, NULL), DSDN_E_USAGE);
    begin();
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &other, &transaction, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &key, &transaction, NULL), DSDN_OK);
    begin();
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &key, &transaction, NULL), DSDN_E_USAGE);

    dsdn_batch_builder_reset(builder);
    assert_int_equal(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, NULL), DSDN_OK);
    assert_int_equal(dsdn_batch_builder_event(builder, 300, 1, NULL, 0, NULL), DSDN_OK);
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &key, &transaction, NULL), DSDN_E_USAGE);
}

static bool is_plugged_in;

static int sign_outside(struct dsdn_external_signer *signer, const uint8_t public_key[32],
                        struct dsdn_view message, uint8_t signature[64], struct dsdn_error *error)
{
    (void)signer, (void)public_key;
    return is_plugged_in ? dsdn_sign_message(&key, message.bytes, message.len, signature, error)
                         : dsdn_fail(error, DSDN_E_IO, "the token is unplugged");
}

static void an_external_signers_failure_is_reported(void **unused)
{
    struct dsdn_external_signer signer = {sign_outside};
    struct dsdn_sign_key external;
    struct dsdn_view transaction = {};
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)unused;
    dsdn_external_key_init(&external, key.public_key, (const uint8_t[32]){3}, &signer);
    begin();
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &external, &transaction, &error), DSDN_E_IO);
    assert_string_equal(error.message, "the token is unplugged");
    assert_null(transaction.bytes);

    is_plugged_in = true;
    assert_int_equal(dsdn_transaction_sign(builder, genesis, &external, &transaction, &error), DSDN_OK);
    assert_signed(transaction);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_has_the_bytes_that_a_batch_would_hold, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_needs_one_transaction_of_this_key, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_external_signers_failure_is_reported, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
