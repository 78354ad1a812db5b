/* wallet_vectors.h: reads the published vectors of the wallet's standards. */
#ifndef TESTS_PHANTOM_WALLET_VECTORS_H
#define TESTS_PHANTOM_WALLET_VECTORS_H

#include "log/base.h"
#include "tests/support/vectors.h"

#include <jansson.h>

#define GET json_object_get

/* Runs `check` on every case of a file and asserts their number.  Without the folder of vectors it skips the test. */
static inline void each_case(const char *name, size_t expected, void (*check)(json_t *context, json_t *c))
{
    struct vector_files files = vector_files_list("phantom/as_tested", name, ".json");
    json_t *file = json_load_file(files.paths[0], 0, NULL), *cases = GET(file, "cases");
    vector_files_free(&files);
    assert_int_equal(json_array_size(cases), expected);
    for (size_t i = 0; i < expected; i++) check(GET(file, "context"), json_array_get(cases, i));
    json_decref(file);
}

/* Decodes a hexadecimal string into `bytes`.  The view of null or of a missing member has no bytes. */
static inline struct dsdn_view unhex(const json_t *value, uint8_t *bytes)
{
    if (!json_is_string(value)) return (struct dsdn_view){0};
    size_t len = json_string_length(value) / 2;
    assert_true(dsdn_hex_decode(json_string_value(value), len, bytes));
    return (struct dsdn_view){bytes, len};
}

static inline void assert_hex(const uint8_t *bytes, const json_t *expected)
{
    uint8_t buffer[128];
    struct dsdn_view view = unhex(expected, buffer);
    assert_true(view.len > 0);
    assert_memory_equal(bytes, buffer, view.len);
}

#endif
