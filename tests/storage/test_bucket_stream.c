/* The bytes of objects, through a space with a network in memory. */
#include "products/storage/buckets/packs_volumes.h"
#include "products/storage/buckets/stream.h"

#include "products/storage/buckets/packs_peek.h"
#include "products/storage/files/format/format.h"
#include "tests/support/fake_remote.h"
#include "tests/support/store_util.h"

#include <openssl/evp.h>

enum { MIB = 1 << 20, TEXT = DSDN_FILE_TEXT };

static uint8_t *data;
static size_t large = 18 * MIB;

static struct {
    struct path dir;
    struct dsdn_sign_key key;
    struct fake_net *net;
    struct space *space;
    struct bucket *bucket;
    uint64_t now_ms, waits;
} w;

static void turn(void)
{
    assert_in_range(++w.waits, 0, 2000);
    fake_turn(w.net);
    space_step(w.space, w.now_ms += 100, w.net->time_ms);
}

#define AWAIT(call)                                                                                          \
    do {                                                                                                     \
        int awaited;                                                                                         \
        while ((awaited = (call)) == DSDN_E_AGAIN) turn();                                                   \
        must_(awaited, #call, __FILE__, __LINE__);                                                           \
    } while (0)

static void begin(uint8_t enc, uint64_t spool_max, uint64_t cache_max)
{
    static const uint8_t seed[32] = {7};
    w.dir = scratch_make();
    w.waits = 0;
    dsdn_sign_key_from_seed(&w.key, seed);
    struct bucket_id id;
    bucket_id_of(&w.key, "stream", &id);
    w.net = fake_new();
    struct space_options options = {.io = &dsdn_io_system, .remote = &fake_join(w.net, id.owner)->remote, .genesis = test_genesis_hash,
                                    .key = &w.key, .dir = w.dir.text, .spool_max = spool_max, .cache_max = cache_max};
    must(space_open(&options, &w.space, test_error()));
    struct bucket_settings settings = {.name = "stream", .enc = enc, .copies = 1};
    AWAIT(space_create(w.space, &settings, &w.bucket, NULL, test_error()));
}

static void end(void)
{
    bucket_release(w.bucket);
    space_close(w.space);
    fake_free(w.net);
    scratch_remove(&w.dir);
}

static void feed(struct bucket_upload *u, size_t from, size_t len, size_t piece)
{
    for (size_t at = 0; at < len; at += piece) {
        bucket_upload_feed(u, (struct dsdn_view){data + from + at, len - at < piece ? len - at : piece});
        AWAIT(bucket_upload_drain(u, test_error()));
    }
}

static struct bucket_upload *put(size_t from, size_t len, size_t piece, uint64_t expected, struct bucket_entry *entry)
{
    struct bucket_upload *u;
    AWAIT(bucket_upload_new(w.bucket, expected, &u, test_error()));
    feed(u, from, len, piece);
    AWAIT(bucket_upload_finish(u, entry, test_error()));
    assert_int_equal(entry->size, len);
    return u;
}

static void expect(const struct bucket_entry *entry, size_t from, size_t len)
{
    struct bucket_download *d;
    must(bucket_download_new(w.bucket, entry, from, len, &d, test_error()));
    struct dsdn_view bytes;
    size_t at = from;
    do {
        AWAIT(bucket_download_read(d, &bytes, test_error()));
        assert_true(!memcmp(bytes.bytes, data + at, bytes.len));
        at += bytes.len;
    } while (bytes.len);
    assert_int_equal(at, from + len);
    bucket_download_free(d);
}

static void objects_and_ranges_come_back(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, TEXT - 1, TEXT, TEXT + 1, 3 * TEXT, MIB + 1}, pieces[] = {1000, TEXT, BUCKET_FEED_MAX};
    uint64_t seed = 3;
    for (uint8_t enc = DSDN_FILE_PLAIN; enc <= DSDN_FILE_AES; enc++) {
        begin(enc, 0, 0);
        for (size_t i = 0; i < 21; i++) {
            size_t len = sizes[i / 3], from = test_random(&seed) % (len + 1), encoded;
            const uint64_t expected[] = {len, BUCKET_SIZE_UNKNOWN, 5};
            struct bucket_entry entry;
            struct bucket_upload *u = put(0, len, pieces[i % 3], expected[(i + enc) % 3], &entry);
            uint8_t md5[16];
            assert_int_equal(EVP_Digest(data, len, md5, NULL, EVP_md5(), NULL), 1);
            assert_memory_equal(entry.md5, md5, 16);
            assert_int_equal(entry.extents[0].span_cnt, len != 0);
            entry.key = bucket_key_of("a");
            must(bucket_entry_len(&entry, &encoded, test_error()));
            expect(&entry, 0, len);
            expect(&entry, from, test_random(&seed) % (len - from + 1));
            struct bucket_download *d;
            assert_int_equal(bucket_download_new(w.bucket, &entry, from, len - from + 1, &d, NULL), DSDN_E_USAGE);
            bucket_upload_free(u);
        }
        end();
    }
}

static void segments_follow_the_format_and_are_checked(void **state)
{
    (void)state;
    static uint8_t segment[DSDN_FILE_SEGMENT];
    static const uint8_t zeros[32];
    begin(DSDN_FILE_XCHACHA, 0, 0);
    struct bucket_entry entry;
    struct bucket_upload *u = put(0, TEXT + 10, MIB, TEXT + 10, &entry);
    struct bucket_extent extent = entry.extents[0];
    struct bucket_span span = {extent.spans[0].pack, extent.spans[0].offset + DSDN_FILE_SEGMENT, 26};
    must(packs_read(bucket_packs(w.bucket), bucket_id(w.bucket), span, 0, segment, test_error()));
    struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(extent.enc, extent.key, zeros);
    assert_true(dsdn_file_open(cipher, 0, 1, false, segment, 26));
    assert_memory_equal(segment, data + TEXT, 10);
    dsdn_file_cipher_free(cipher);

    extent.key[0] ^= 1;
    entry.extents = &extent;
    struct bucket_download *d;
    struct dsdn_view bytes;
    must(bucket_download_new(w.bucket, &entry, 0, 1, &d, test_error()));
    for (int i = 0; i < 2; i++) assert_true(bucket_download_read(d, &bytes, NULL) == DSDN_E_CHECKSUM && !bytes.len);
    bucket_download_free(d);
    bucket_upload_free(u);
    end();
}

/* The pack is intact, so only the segment's tag can tell that the key is wrong. */
static void a_fetched_segment_in_memory_is_checked_too(void **state)
{
    (void)state;
    begin(DSDN_FILE_AES, 0, 1);
    struct packs *packs = bucket_packs(w.bucket);
    struct bucket_entry entry;
    struct bucket_upload *u = put(0, TEXT, TEXT, TEXT, &entry);
    struct bucket_extent extent = entry.extents[0];
    const struct bucket_span span = extent.spans[0];
    packs_keep_loose(packs, bucket_id(w.bucket), span.pack);
    packs_seal(packs, bucket_id(w.bucket), span.pack);
    while (packs_place(packs, bucket_id(w.bucket), span.pack) != PACKS_ELSEWHERE) turn();
    expect(&entry, 0, TEXT);
    assert_non_null(packs_peek(packs, bucket_id(w.bucket), span));

    extent.key[0] ^= 1;
    entry.extents = &extent;
    struct bucket_download *d;
    struct dsdn_view bytes;
    must(bucket_download_new(w.bucket, &entry, 0, TEXT, &d, test_error()));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(bucket_download_read(d, &bytes, NULL), DSDN_E_CHECKSUM);
        assert_int_equal(bytes.len, 0);
    }
    bucket_download_free(d);
    bucket_upload_free(u);
    end();
}

/* Nonces count from zero in every extent, so each needs a key of its own. */
static void equal_segments_are_never_stored_alike(void **state)
{
    (void)state;
    enum { SAMPLE = 32 };
    for (uint8_t enc = DSDN_FILE_XCHACHA; enc <= DSDN_FILE_AES; enc++) {
        uint8_t keys[2][32], stored[6][SAMPLE];
        begin(enc, 0, 0);
        for (uint32_t i = 0; i < 2; i++) {
            struct bucket_upload *u;
            struct bucket_entry entry;
            AWAIT(bucket_upload_new(w.bucket, 2 * TEXT + SAMPLE, &u, test_error()));
            feed(u, 0, TEXT, TEXT);
            feed(u, 0, TEXT, 1000);
            feed(u, 0, SAMPLE, SAMPLE);
            AWAIT(bucket_upload_finish(u, &entry, test_error()));
            const struct bucket_extent *x = entry.extents;
            assert_int_equal(x->enc, enc);
            memcpy(keys[i], x->key, 32);
            for (uint32_t n = 0; n < 3; n++) {
                const struct bucket_span span = {x->spans[0].pack, x->spans[0].offset + n * DSDN_FILE_SEGMENT, SAMPLE};
                must(packs_read(bucket_packs(w.bucket), bucket_id(w.bucket), span, 0, stored[3 * i + n], test_error()));
            }
            bucket_upload_free(u);
        }
        for (int at = 0; at < 32; at += 8) assert_memory_not_equal(keys[0] + at, keys[1] + at, 8);
        for (int i = 0; i < 6; i++) {
            assert_memory_not_equal(stored[i], data, SAMPLE);
            for (int j = 0; j < i; j++) assert_memory_not_equal(stored[i], stored[j], SAMPLE);
        }
        end();
    }
}

static void parts_pass_a_small_spool_and_are_fetched_once(void **state)
{
    (void)state;
    begin(DSDN_FILE_AES, 17 * MIB, 1);
    struct bucket_upload *stalled, *parts[3];
    AWAIT(bucket_upload_new(w.bucket, large, &stalled, test_error()));
    feed(stalled, 0, 3 * MIB, MIB);
    const size_t starts[] = {0, 70000, 70000, large};
    struct bucket_entry entry;
    struct bucket_extent extents[3];
    for (int i = 0; i < 3; i++) {
        parts[i] = put(starts[i], starts[i + 1] - starts[i], MIB, starts[i + 1] - starts[i], &entry);
        extents[i] = entry.extents[0];
    }
    assert_in_range(extents[2].span_cnt, 2, 2 + large / (8 * MIB));
    entry.size = large;
    entry.extents = extents;
    entry.extent_cnt = 3;
    for (int i = 0; i < 5; i++) turn();
    uint64_t waits = w.waits;
    expect(&entry, 0, large);
    assert_in_range(w.net->count.fetched_bytes, large / 2, large + large / 64 + MIB);
    assert_in_range(w.waits - waits, 1, 2 + large / (4 * MIB));
    expect(&entry, 69990, 20);
    for (int i = 0; i < 3; i++) bucket_upload_free(parts[i]);
    bucket_upload_free(stalled);
    end();
}

static void an_upload_remembers_a_misuse(void **state)
{
    (void)state;
    struct bucket_entry entry;
    begin(DSDN_FILE_AES, 0, 0);
    struct bucket_upload *u = put(0, 5, 5, 5, &entry);
    bucket_upload_feed(u, (struct dsdn_view){data, 0});
    must(bucket_upload_drain(u, test_error()));
    bucket_upload_feed(u, (struct dsdn_view){data, 1});
    assert_int_equal(bucket_upload_drain(u, NULL), DSDN_E_USAGE);
    bucket_upload_free(u);
    AWAIT(bucket_upload_new(w.bucket, 5, &u, test_error()));
    bucket_upload_feed(u, (struct dsdn_view){data, BUCKET_FEED_MAX + 1});
    bucket_upload_feed(u, (struct dsdn_view){data, 5});
    assert_int_equal(bucket_upload_finish(u, &entry, NULL), DSDN_E_USAGE);
    bucket_upload_free(u);
    end();
}

static void a_download_stays_within_its_entry(void **state)
{
    (void)state;
    static const struct {
        uint64_t extent_size;
        struct bucket_span span;
    } cases[] = {{4, {1, 0, 5}}, {5, {1, 0, 4}}, {5, {1, UINT32_MAX - 4, 5}}};
    struct bucket_download *d;
    struct dsdn_view bytes;
    begin(DSDN_FILE_PLAIN, 0, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct bucket_extent x = {.size = cases[i].extent_size, .spans = &cases[i].span, .span_cnt = 1};
        const struct bucket_entry entry = {.size = 5, .extents = &x, .extent_cnt = 1};
        assert_int_equal(bucket_download_new(w.bucket, &entry, 6, 0, &d, NULL), DSDN_E_USAGE);
        must(bucket_download_new(w.bucket, &entry, 4, 1, &d, test_error()));
        assert_int_equal(bucket_download_read(d, &bytes, NULL), DSDN_E_MALFORMED);
        bucket_download_free(d);
    }
    end();
}

/* With all 64 lanes taken, two large uploads alternate within the shared pack. */
static void interleaved_uploads_keep_their_own_spans(void **state)
{
    (void)state;
    struct bucket_upload *u[2];
    struct bucket_entry entry;
    struct bucket_span span;
    begin(DSDN_FILE_PLAIN, 0, 0);
    for (int i = 0; i < 64; i++)
        must(packs_append(bucket_packs(w.bucket), bucket_id(w.bucket), &(struct packs_lane){0},
                          (struct dsdn_view){data, 1}, PACKS_WHOLE, &span, test_error()));
    for (int i = 0; i < 2; i++) AWAIT(bucket_upload_new(w.bucket, 2 * MIB, &u[i], test_error()));
    for (size_t i = 0; i < 4; i++) feed(u[i % 2], i / 2 * 300000, 300000, 300000);
    for (int i = 0; i < 2; i++) {
        AWAIT(bucket_upload_finish(u[i], &entry, test_error()));
        expect(&entry, 0, 600000);
        bucket_upload_free(u[i]);
    }
    end();
}

int main(void)
{
    const char *mib = getenv("DSDN_STREAM_MIB");
    if (mib) large = strtoul(mib, NULL, 10) * MIB;
    if (!(data = malloc(large))) return 1;
    uint64_t seed = 1;
    for (size_t i = 0; i < large; i += 8) dsdn_store64(data + i, test_random(&seed));
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(objects_and_ranges_come_back),
        cmocka_unit_test(segments_follow_the_format_and_are_checked),
        cmocka_unit_test(a_fetched_segment_in_memory_is_checked_too),
        cmocka_unit_test(equal_segments_are_never_stored_alike),
        cmocka_unit_test(parts_pass_a_small_spool_and_are_fetched_once),
        cmocka_unit_test(an_upload_remembers_a_misuse),
        cmocka_unit_test(a_download_stays_within_its_entry),
        cmocka_unit_test(interleaved_uploads_keep_their_own_spans),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(data);
    return failed;
}
