/* The JSON of errors, names, bytes and audit trails. */
#include "tests/support/scratch.h"

#include "client/describe.h"
#include "client/explain.h"
#include "client/trail.h"
#include "statemachine/prepare.h"

#include <jansson.h>
#include <sodium.h>

static struct dsdn_text text;

static struct dsdn_text *begin(void)
{
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_text_open(&text, '{');
    return &text;
}

static json_t *end(void)
{
    dsdn_text_close(&text, '}');
    json_t *object = json_loads(text.bytes, JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(object);
    dsdn_text_free(&text);
    return object;
}

static const char *string(const json_t *object, const char *key)
{
    assert_true(json_is_string(json_object_get(object, key)));
    return json_string_value(json_object_get(object, key));
}

static void every_code_has_its_own_texts(void **state)
{
#define X(code, name, exit_status, meaning, advice) code,
    static const int codes[] = {DSDN_ERROR_LIST(X)};
#undef X
    (void)state;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        const struct explanation *e = client_explain_code(codes[i]);
        if (e == client_explain_code(-1)) fail_msg("client/explain.c has no texts for %s", dsdn_error_name(codes[i]));
        for (int language = 0; language < EXPLAIN_LANGUAGES; language++) assert_true(*e->message[language] && *e->suggestion[language]);
        assert_string_not_equal(e->message[EXPLAIN_ENGLISH], e->message[EXPLAIN_INDONESIAN]);
        assert_string_not_equal(e->suggestion[EXPLAIN_ENGLISH], e->suggestion[EXPLAIN_INDONESIAN]);
    }
}

static void an_error_has_its_place(void **state)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    (void)state;
    dsdn_fail_at(&error, DSDN_E_WRONG_GENESIS, "a\"b", 7, "why\n");
    client_explain_error(begin(), &error, true);
    json_t *e = end();
    assert_string_equal(string(e, "code"), "WRONG_GENESIS");
    assert_string_equal(string(e, "docs_link"), "docs/reference/troubleshooting.md#wrong_genesis");
    assert_string_equal(string(e, "cause"), error.message);
    assert_string_equal(string(e, "file"), "a\"b");
    assert_int_equal(json_integer_value(json_object_get(e, "offset")), 7);
    assert_int_equal(json_integer_value(json_object_get(e, "exit_status")), 3);
    assert_null(json_object_get(e, "batch"));
    json_decref(e);
}

static void no_byte_is_lost(void **state)
{
    static const size_t lengths[] = {1, 2, 3, 3071, 3072, 3073, 10000};
    static uint8_t bytes[10000], decoded[10000];
    (void)state;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 7);
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        size_t len = 0;
        client_describe_bytes(begin(), "data", bytes, lengths[i]);
        client_describe_bytes(&text, "empty", NULL, 0);
        client_describe_name(&text, "latin", "caf\xe9");
        client_describe_name(&text, "utf8", "caf\xc3\xa9");
        json_t *o = end();
        const char *encoded = string(o, "data_base64");
        assert_true(json_is_null(json_object_get(o, "data")));
        assert_int_equal(sodium_base642bin(decoded, sizeof decoded, encoded, strlen(encoded), NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL), 0);
        assert_int_equal(len, lengths[i]);
        assert_memory_equal(decoded, bytes, len);
        assert_string_equal(string(o, "empty"), "");
        assert_string_equal(string(o, "latin_base64"), "Y2Fm6Q==");
        assert_null(json_object_get(o, "utf8_base64"));
        json_decref(o);
    }
}

static void apply(struct trail *trail, uint64_t sequence, uint8_t hash, const uint8_t *author)
{
    static const uint8_t ours[32] = {1};
    dsdn_outcome outcomes[] = {DSDN_OUTCOME_OK, DSDN_OUTCOME_DUPLICATE};
    struct dsdn_prepared_bundle bundle = {.bundle = {.author = author ? author : ours, .nonce = sequence}, .op_cnt = 2};
    struct dsdn_prepared batch = {.batch = {.header.sequence = sequence, .hash = {hash}}, .bundles = &bundle, .bundle_cnt = 1, .outcomes = outcomes};
    client_trail_add_batch(trail, &batch, ours);
}

static void a_trail_forgets_what_was_rolled_back(void **state)
{
    static const uint8_t theirs[32] = {2};
    static struct trail trail;
    (void)state;
    for (uint8_t i = 1; i <= 3; i++) apply(&trail, i, i, NULL);
    assert_int_equal(trail.transaction_cnt, 3);
    assert_int_equal(trail.transactions[0].rejected_cnt, 1);
    apply(&trail, 2, 9, theirs);
    assert_int_equal(trail.transaction_cnt, 1);
    for (uint64_t i = 0; i < TRAIL_TRANSACTIONS; i++) apply(&trail, 3 + i, 0, NULL);
    assert_int_equal(trail.transaction_cnt, TRAIL_TRANSACTIONS);
    assert_int_equal(trail.omitted, 1);
}

static void a_path_stays_one_word_of_a_command(void **state)
{
    static const struct trail trail = {.has_log = true, .head.sequence = 4, .dir = "/it's $(here)"};
    (void)state;
    client_trail_describe(&trail, TRAIL_PROOFS, begin());
    json_t *audit = end();
    assert_string_equal(json_string_value(json_array_get(json_object_get(audit, "commands"), 0)),
                        "dsdn-replay --verify '/it'\\''s $(here)/log' --to seq:4");
    json_decref(audit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_has_its_own_texts),         cmocka_unit_test(an_error_has_its_place), cmocka_unit_test(no_byte_is_lost),
        cmocka_unit_test(a_trail_forgets_what_was_rolled_back), cmocka_unit_test(a_path_stays_one_word_of_a_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
