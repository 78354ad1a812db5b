/* The format of preconfirmations, against vectors from another implementation. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/json_value.h"
#include "log/preconfirmation.h"

#include <stdlib.h>

enum { LAG = 1200 };

static json_t *vectors;
static struct dsdn_sign_key key;
static struct dsdn_buffer outcomes;

static int read_vector(const json_t *vector, struct dsdn_preconfirmation *p)
{
    char *text = json_dumps(json_object_get(vector, "preconfirmation"), JSON_INDENT(1) | JSON_SORT_KEYS);
    assert_non_null(text);
    const int rc = dsdn_preconfirmation_read(text, strlen(text), p, &outcomes, NULL);
    free(text);
    return rc;
}

static void assert_written_as(const struct dsdn_preconfirmation *p, const json_t *vector)
{
    struct dsdn_text t;
    char *expected = json_dumps(json_object_get(vector, "preconfirmation"), JSON_COMPACT);
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_preconfirmation_write(&t, p);
    assert_string_equal(t.bytes, expected);
    dsdn_text_free(&t);
    free(expected);
}

static void valid_vectors_verify(void **state)
{
    const json_t *valid = json_object_get(vectors, "valid");
    (void)state;
    assert_true(json_array_size(valid) > 0);
    for (size_t i = 0; i < json_array_size(valid); i++) {
        struct dsdn_preconfirmation p;
        uint8_t digest[32], expected[32];
        assert_int_equal(read_vector(json_array_get(valid, i), &p), DSDN_OK);
        assert_true(dsdn_json_hex(json_object_get(json_array_get(valid, i), "digest"), expected, 32));
        dsdn_preconfirmation_digest(&p, digest);
        assert_memory_equal(digest, expected, 32);
        assert_true(dsdn_preconfirmation_is_signed(&p, NULL));
        assert_written_as(&p, json_array_get(valid, i));
    }
}

static void invalid_vectors_are_refused(void **state)
{
    const json_t *invalid = json_object_get(vectors, "invalid");
    (void)state;
    assert_true(json_array_size(invalid) > 0);
    for (size_t i = 0; i < json_array_size(invalid); i++) {
        const json_t *vector = json_array_get(invalid, i);
        struct dsdn_preconfirmation p;
        const char *fault = read_vector(vector, &p)                    ? "form"
                            : dsdn_preconfirmation_is_signed(&p, NULL) ? "none"
                                                                       : "signature";
        if (strcmp(fault, json_string_value(json_object_get(vector, "fault"))) != 0)
            fail_msg("%s: the fault is %s", json_string_value(json_object_get(vector, "name")), fault);
    }
}

static void a_group_gives_the_vectors(void **state)
{
    enum { FIRST = 1, CNT = 5 };
    const json_t *valid = json_object_get(vectors, "valid");
    struct dsdn_preconfirmation_group group = {0};
    struct dsdn_preconfirmation p;
    (void)state;
    for (size_t i = 0; i < CNT; i++) {
        assert_int_equal(read_vector(json_array_get(valid, FIRST + i), &p), DSDN_OK);
        assert_int_equal(dsdn_preconfirmation_group_add(&group, &p.entry, NULL), DSDN_OK);
    }
    struct dsdn_header open = {.sequence = p.terms.sequence,
                               .committee_epoch = p.terms.epoch,
                               .origin.height = p.terms.by_height - LAG};
    memcpy(open.genesis, p.terms.genesis, 32);
    memcpy(open.prev, p.terms.parent, 32);
    assert_int_equal(dsdn_preconfirmation_group_sign(&group, &open, LAG, &key, NULL), DSDN_OK);
    for (uint32_t i = 0; i < CNT; i++) {
        dsdn_preconfirmation_group_get(&group, i, &p);
        assert_written_as(&p, json_array_get(valid, FIRST + i));
    }
    dsdn_preconfirmation_group_free(&group);
}

static void every_path_leads_to_the_signed_root(void **state)
{
    struct dsdn_preconfirmation_group group = {0};
    (void)state;
    for (uint32_t cnt = 1; cnt <= 130; cnt++) {
        struct dsdn_preconfirmation p;
        uint8_t first[32], digest[32];
        dsdn_preconfirmation_group_clear(&group);
        for (uint32_t i = 0; i < cnt; i++) {
            const struct dsdn_preconfirmation_entry entry = {
                .bundle = i, .outcome_cnt = 1 + i % 2, .outcomes = (const uint32_t[]){cnt, i}};
            assert_int_equal(dsdn_preconfirmation_group_add(&group, &entry, NULL), DSDN_OK);
        }
        assert_int_equal(dsdn_preconfirmation_group_sign(&group, &(struct dsdn_header){0}, LAG, &key, NULL),
                         DSDN_OK);
        for (uint32_t i = 0; i < cnt; i++) {
            dsdn_preconfirmation_group_get(&group, i, &p);
            assert_true(p.entry.bundle == i && p.entry.outcomes[0] == cnt);
            dsdn_preconfirmation_digest(&p, i ? digest : first);
            if (i) assert_memory_equal(digest, first, 32);
        }
        assert_true(dsdn_preconfirmation_is_signed(&p, NULL));
    }
    dsdn_preconfirmation_group_free(&group);
}

static int set_up(void **state)
{
    uint8_t seed[32];
    (void)state;
    vectors = json_load_file(DSDN_SOURCE_DIR "/tests/log/preconfirmation_vectors.json", 0, NULL);
    if (dsdn_sign_self_test(NULL) || !dsdn_json_hex(json_object_get(vectors, "seed"), seed, 32)) return -1;
    dsdn_sign_key_from_seed(&key, seed);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_decref(vectors);
    dsdn_buffer_free(&outcomes);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(valid_vectors_verify),
        cmocka_unit_test(invalid_vectors_are_refused),
        cmocka_unit_test(a_group_gives_the_vectors),
        cmocka_unit_test(every_path_leads_to_the_signed_root),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
