/* The chunks that `serve --mock-da` declares for an object. */
#include "tests/support/scratch.h"

#include "log/chunk_tree.h"
#include "services/coordinator/mock.h"

static void expect_hash(const char *event, const uint8_t hash[32])
{
    char hex[65];
    dsdn_hex_encode(hash, 32, hex);
    assert_non_null(strstr(event, hex));
}

static void the_last_chunk_has_the_hashes_of_its_own_bytes(void **state)
{
    static const uint64_t sizes[] = {32, 32, DSDN_CHUNK_MAX + 32};
    struct mock *m = mock_new(NULL);
    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        uint8_t object[32] = {(uint8_t)i}, bytes[32], hash[32];
        struct dsdn_text t;
        dsdn_text_init(&t, 4096, 0);
        dsdn_text_open(&t, '[');
        mock_chunks(m, object, sizes[i], &t);
        const char *last = strrchr(t.bytes, '{');
        assert_non_null(strstr(last, sizes[i] > DSDN_CHUNK_MAX ? "\"index\":1," : "\"index\":0,"));
        dsdn_tagged("dsdn/mock/bytes/1", object, 32, bytes);
        dsdn_sha256(bytes, sizeof bytes, hash);
        expect_hash(last, hash);
        dsdn_leaf_hash(bytes, sizeof bytes, hash);
        expect_hash(last, hash);
        dsdn_text_free(&t);
    }
    mock_free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_chunk_has_the_hashes_of_its_own_bytes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
