/* The chunks that `serve --mock-da` declares for an object, and those of a sample. */
#include "tests/support/scratch.h"

#include "log/chunk_tree.h"
#include "products/network/coordinator/mock.h"
#include "products/network/coordinator/sample.h"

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

/* No two owners, objects, chunks or leaf roots are the same, even for different seeds. */
static void expect_new(const uint8_t id[32])
{
    static uint8_t seen[256][32];
    static size_t cnt;
    for (size_t i = 0; i < cnt; i++) assert_false(dsdn_equal32(seen[i], id));
    memcpy(seen[cnt++], id, 32);
}

static void expect_object(const struct dsdn_bundle *b)
{
    const uint8_t *at = b->events, *end = at + b->events_len;
    struct dsdn_ev_object_declared object = {0};
    struct dsdn_ev_chunk_declared chunk = {0};
    struct dsdn_frame f = {0};
    assert_int_equal(dsdn_frame_next(b->events, &at, end, &f, NULL), 0);
    assert_true(dsdn_decode_object_declared(f.payload, at, f.version, &object));
    assert_true(object.chunk_count + 1 == b->event_count && object.size == object.chunk_count << 20 &&
                object.rf == 3);
    expect_new(object.object);
    for (uint32_t i = 0; at < end; i++) {
        assert_int_equal(dsdn_frame_next(b->events, &at, end, &f, NULL), 0);
        assert_true(dsdn_decode_chunk_declared(f.payload, at, f.version, &chunk));
        assert_true(chunk.index == i && chunk.size == 1 << 20 && dsdn_equal32(chunk.object, object.object));
        expect_new(chunk.chunk);
        expect_new(chunk.leaf_root);
    }
}

static void a_sample_depends_on_its_seed(void **unused)
{
    (void)unused;
    static const struct dsdn_genesis genesis = {.event.version_major = 2};
    static uint8_t bytes[1 << 15];
    for (uint64_t seed = 1; seed <= 2; seed++) {
        FILE *out = fmemopen(bytes, sizeof bytes, "w");
        assert_int_equal(sample_write(&(struct sample_options){seed, 50, 3, NULL}, &genesis, out, NULL), 0);
        const uint8_t *at = bytes, *end = bytes + ftell(out);
        assert_int_equal(fclose(out), 0);
        for (int i = 0; i <= 16; i++) {
            struct dsdn_bundle b;
            assert_int_equal(dsdn_bundle_next(bytes, &at, end, &b, NULL), 0);
            assert_true(i < 16 ? b.nonce == 1 && b.event_count == 3 : b.nonce == 2 && b.event_count == 2);
            if (i < 16) expect_new(b.author);
            expect_object(&b);
        }
        assert_ptr_equal(at, end);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_chunk_has_the_hashes_of_its_own_bytes),
        cmocka_unit_test(a_sample_depends_on_its_seed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
