/* References: the vectors that all clients share, external signers, and the event in a transaction. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/external_key.h"
#include "log/reference.h"
#include "log/transaction.h"

#include <jansson.h>
#include <string.h>

static void hex_member(const json_t *object, const char *name, uint8_t out[32])
{
    assert_true(dsdn_hex_decode(json_string_value(json_object_get(object, name)), 32, out));
}

static void test_the_shared_vectors(void **)
{
    json_t *file = json_load_file(DSDN_SOURCE_DIR "/tests/references.json", JSON_ALLOW_NUL, NULL), *item;
    json_t *hashes = json_object_get(file, "hashes"), *refused = json_object_get(file, "refused");
    struct dsdn_error error;
    struct dsdn_view trimmed;
    size_t i;
    assert_true(json_array_size(hashes) && json_array_size(refused));
    json_array_foreach(hashes, i, item)
    {
        uint8_t seed[32], genesis[32], expected[32], hash[32];
        struct dsdn_sign_key key;
        hex_member(item, "seed", seed);
        hex_member(item, "genesis", genesis);
        hex_member(item, "hash", expected);
        dsdn_sign_key_from_seed(&key, seed);
        const char *text = json_string_value(json_object_get(item, "text"));
        assert_int_equal(dsdn_reference_from_text(&key, genesis, text, hash, &error), DSDN_OK);
        assert_memory_equal(hash, expected, 32);
    }
    json_array_foreach(refused, i, item)
    {
        assert_int_equal(
            dsdn_reference_trim(json_string_value(item), json_string_length(item), &trimmed, &error),
            DSDN_E_USAGE);
    }
    assert_int_equal(dsdn_reference_trim("caf\xC2", 4, &trimmed, &error), DSDN_E_USAGE);
    json_decref(file);
}

struct module {
    struct dsdn_external_signer signer;
    struct dsdn_sign_key key;
    uint8_t drift, calls; /* with a drift, no two signatures are the same */
};

static int module_sign(struct dsdn_external_signer *signer, const uint8_t[32], struct dsdn_view message,
                       uint8_t signature[64], struct dsdn_error *error)
{
    struct module *m = (struct module *)signer;
    int rc = dsdn_sign_message(&m->key, message.bytes, message.len, signature, error);
    signature[0] ^= (uint8_t)(m->drift * m->calls++);
    return rc;
}

static void test_an_external_key_agrees_or_is_refused(void **)
{
    struct module m = {.signer.sign = module_sign};
    struct dsdn_sign_key external;
    struct dsdn_error error;
    uint8_t genesis[32] = {7}, expected[32], hash[32];
    dsdn_sign_key_from_seed(&m.key, (uint8_t[32]){1});
    dsdn_external_key_init(&external, m.key.public_key, (uint8_t[32]){2}, &m.signer);
    assert_int_equal(dsdn_reference_from_text(&m.key, genesis, "a", expected, &error), DSDN_OK);
    assert_int_equal(dsdn_reference_from_text(&external, genesis, "a", hash, &error), DSDN_OK);
    assert_memory_equal(hash, expected, 32);
    m.drift = 1;
    assert_int_equal(dsdn_reference_from_text(&external, genesis, "a", hash, &error), DSDN_E_SIGNATURE);
}

enum { OFFER = 0x080F, PAYMENT = 0x0101, REFERENCE = DSDN_TYPE_REFERENCE };

/* The types end with 0.  The bundle is valid until the builder is used again. */
static struct dsdn_bundle transaction(struct dsdn_batch_builder *b, const uint16_t *types)
{
    static const uint8_t genesis[32], payload[32] = {9};
    struct dsdn_sign_key key;
    struct dsdn_error error;
    struct dsdn_view bytes;
    struct dsdn_bundle bundle;
    dsdn_sign_key_from_seed(&key, (uint8_t[32]){1});
    dsdn_batch_builder_reset(b);
    assert_int_equal(dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, key.public_key, 1, 0, &error), DSDN_OK);
    for (; *types; types++)
        assert_int_equal(*types == REFERENCE ? dsdn_reference_append(b, payload, &error)
                                             : dsdn_batch_builder_event(b, *types, 1, payload, 32, &error),
                         DSDN_OK);
    assert_int_equal(dsdn_transaction_sign(b, genesis, &key, &bytes, &error), DSDN_OK);
    const uint8_t *p = bytes.bytes;
    assert_int_equal(dsdn_bundle_next(bytes.bytes, &p, p + bytes.len, &bundle, &error), DSDN_OK);
    return bundle;
}

static void test_the_event_is_found_only_at_the_end(void **)
{
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    struct dsdn_bundle bundle = transaction(b, (uint16_t[]){REFERENCE, PAYMENT, 0});
    assert_null(dsdn_reference_find(&bundle));

    bundle = transaction(b, (uint16_t[]){OFFER, PAYMENT, REFERENCE, 0});
    assert_ptr_equal(dsdn_reference_find(&bundle), bundle.events + bundle.events_len - DSDN_REFERENCE_LEN);
    struct dsdn_view frames = dsdn_reference_frames(&bundle, OFFER);
    assert_int_equal(frames.len, 36);
    assert_int_equal(dsdn_load16(frames.bytes), PAYMENT);
    assert_int_equal(dsdn_reference_frames(&bundle, 0).len, 72);
    dsdn_batch_builder_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_shared_vectors),
        cmocka_unit_test(test_an_external_key_agrees_or_is_refused),
        cmocka_unit_test(test_the_event_is_found_only_at_the_end),
    };
    struct dsdn_error error;
    return dsdn_sign_self_test(&error) || cmocka_run_group_tests(tests, NULL, NULL);
}
