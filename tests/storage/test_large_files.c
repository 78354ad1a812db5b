/* Files of manifest version 3: where their bytes lie, and streaming them up and down. */
#include "tests/support/scratch.h"

#include "log/chunk_sections.h"
#include "products/storage/files/pace.h"
#include "sinks/erasure/code.h"
#include "products/storage/files/download.h"
#include "products/storage/files/make.h"
#include "tests/support/random.h"

enum { MIB = 1 << 20, LEAF = DSDN_LEAF_BYTES, CHUNKS = 8 };

static struct dsdn_error error;
static uint64_t seed = 1;

/* ---- places ---- */

static struct dsdn_file cut(uint64_t size, uint8_t enc, struct dsdn_file_erasure erasure, uint32_t layout)
{
    struct dsdn_file f = {.size = size, .enc = enc, .erasure = erasure, .name = "n"};
    assert_int_equal(dsdn_file_cut_as(&f, layout, &error), 0);
    return f;
}

static void files_take_the_fewest_equal_chunks(void **state)
{
    (void)state;
    static const struct {
        uint64_t size;
        uint8_t enc;
        struct dsdn_file_erasure erasure;
        uint32_t layout, chunks, chunk_bytes;
        bool large;
    } cases[] = {{16 * MIB, 0, {0, 0}, 7, 2, 16 * MIB, false},
                 {16 * MIB + 1, 0, {0, 0}, 0, 3, 16 * MIB, false},
                 {16 * MIB + 1, 0, {0, 0}, 1, 2, 16 * MIB + LEAF, true},
                 {300 * MIB, 0, {0, 0}, 2, 4, 100 * MIB, true},
                 {DSDN_CHUNK_LARGE_MAX, 0, {0, 0}, 7, 2, DSDN_CHUNK_LARGE_MAX, true},
                 {DSDN_CHUNK_LARGE_MAX, 1, {0, 0}, 7, 3, 8194u * LEAF, true},
                 {DSDN_CHUNK_LARGE_MAX + 1ull, 0, {0, 0}, 7, 3, 2048u * MIB, true},
                 {128 * MIB, 0, {8, 4}, 7, 17, 16 * MIB, false},
                 {128 * MIB + 1, 0, {8, 4}, 7, 17, 16 * MIB + LEAF, true},
                 {32ull << 30, 0, {8, 4}, 7, 29, 2048u * MIB, true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_file f = cut(cases[i].size, cases[i].enc, cases[i].erasure, cases[i].layout);
        assert_int_equal(dsdn_file_chunks(&f), cases[i].chunks);
        assert_int_equal(f.chunk_bytes, cases[i].chunk_bytes);
        assert_int_equal(f.large, cases[i].large);
    }
    assert_int_equal(dsdn_file_cut_as(&(struct dsdn_file){.size = UINT64_MAX}, 7, &error), DSDN_E_TOO_LARGE);
}

static void every_byte_is_where_the_format_says(void **state)
{
    (void)state;
    for (uint32_t round = 0; round < 500; round++) {
        uint8_t k = (uint8_t)(round % 13), m = k ? 1 + round % 4 : 0;
        struct dsdn_file f = cut((1ull << 30) + test_random(&seed) % (1ull << 37), (uint8_t)(round % 3),
                                 (struct dsdn_file_erasure){k, m}, 2 + round % 6);
        uint64_t text = f.enc ? 262080 : 262144, width = k ? k : 1, leaves = f.chunk_bytes / LEAF, held = 0;
        uint64_t x = test_random(&seed) % f.size, i = x / text;
        struct dsdn_file_place place = dsdn_file_place(&f, x);
        assert_int_equal(place.index, 1 + m + i / (width * leaves) * (width + m) + i % width);
        assert_int_equal(place.at, i / width % leaves * text + x % text);
        assert_int_equal(dsdn_file_held_before(&f, place.index, x), place.at);
        for (uint32_t index = 1u + m; index < dsdn_file_chunks(&f); index++)
            held += dsdn_file_part(&f, index).len;
        assert_int_equal(held, f.size);
    }
}

static void a_large_manifest_needs_whole_leaves(void **state)
{
    (void)state;
    static uint8_t head[DSDN_FILE_HEAD_MAX], manifest[DSDN_FILE_MANIFEST_MAX];
    struct dsdn_file f = cut(100 * MIB, 0, (struct dsdn_file_erasure){0, 0}, 7), back;
    struct dsdn_view inside;
    uint32_t head_len = dsdn_file_head(0, NULL, NULL, NULL, 0, head);
    dsdn_file_head_set_layout(head, &f);
    assert_int_equal(head[8], 3);
    const uint32_t sizes[] = {100 * MIB, 100 * MIB + 1, UINT32_MAX};
    for (int i = 0; i < 3; i++) {
        f.chunk_bytes = sizes[i];
        uint32_t len = dsdn_file_manifest(&f, head, head_len, NULL, NULL, manifest);
        assert_int_equal(dsdn_file_read_manifest(manifest, len, 2, NULL, &back, &inside, &error),
                         i ? DSDN_E_MALFORMED : 0);
    }
}

/* ---- one node that takes every chunk ---- */

static struct {
    struct dsdn_sign_key key;
    struct path folder;
    char journal[PATH_MAX + 16];
    struct dsdn_upload_options options;
    struct dsdn_upload *upload;
    uint8_t *file, *stored[CHUNKS];
    uint64_t size, at; /* at: of the next byte that a download writes */
    uint32_t reads, failing_read;
    struct dsdn_upload_parcel parcels[CHUNKS]; /* by index */
    uint8_t hashes[CHUNKS][32 * DSDN_LEAVES_MAX];
    bool under_way[CHUNKS];
    struct dsdn_download_want wants[32];
    uint32_t want_cnt;
    struct dsdn_upload_status status;
} t;

static int size_of(void *self, uint64_t *size, struct dsdn_error *e)
{
    return (void)self, (void)e, *size = t.size, 0;
}

static int read_file(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *e)
{
    (void)self;
    if (++t.reads == t.failing_read) return dsdn_fail(e, DSDN_E_IO, "bad sector");
    assert_true(offset + len <= t.size);
    memcpy(bytes, t.file + offset, len);
    return 0;
}

static int look(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                struct dsdn_upload_seen *seen, struct dsdn_error *e)
{
    (void)self, (void)object, (void)e;
    *seen = (struct dsdn_upload_seen){.object = true,
                                      .declared = true,
                                      .live = t.stored[chunk->index] != NULL,
                                      .assigned = 1,
                                      .node_cnt = 1};
    return 0;
}

static int send_parcel(void *self, const struct dsdn_upload_parcel *p, struct dsdn_error *e)
{
    (void)self, (void)e;
    t.parcels[p->chunk.index] = *p;
    t.under_way[p->chunk.index] = true;
    return 0;
}

static void open_upload(void)
{
    const struct dsdn_upload_world world = {
        .size = size_of, .read = read_file, .look = look, .send = send_parcel};
    dsdn_upload_free(t.upload);
    memset(t.under_way, 0, sizeof t.under_way);
    assert_int_equal(dsdn_upload_open(&t.options, &world, &t.upload, &error), 0);
}

static void begin(uint64_t size, uint8_t enc, struct dsdn_file_erasure erasure)
{
    memset(&t, 0, sizeof t);
    dsdn_sign_key_from_seed(&t.key, (const uint8_t[32]){1});
    t.folder = scratch_make();
    snprintf(t.journal, sizeof t.journal, "%s/journal", t.folder.text);
    t.size = size;
    t.file = calloc(1, size + 8);
    for (uint64_t at = 0; at < size; at += 509) dsdn_store64(t.file + at, test_random(&seed));
    t.options = (struct dsdn_upload_options){.io = &dsdn_io_system,
                                             .journal = t.journal,
                                             .genesis = t.key.public_key,
                                             .key = &t.key,
                                             .name = "disk",
                                             .enc = enc,
                                             .rf = 1,
                                             .erasure = erasure,
                                             .layout = 7};
    open_upload();
}

static int end(void **state)
{
    (void)state;
    dsdn_upload_free(t.upload);
    for (int i = 0; i < CHUNKS; i++) free(t.stored[i]);
    free(t.file);
    scratch_remove(&t.folder);
    return 0;
}

static int work(void)
{
    enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
    int rc = 0;
    while (!rc && next == DSDN_UPLOAD_WORK) rc = dsdn_upload_step(t.upload, 1, &next, &error);
    dsdn_upload_status(t.upload, &t.status);
    return rc;
}

static void deliver(uint32_t index)
{
    static uint8_t hashes[32 * DSDN_LARGE_LEAVES_MAX];
    const struct dsdn_upload_parcel *p = &t.parcels[index];
    uint8_t *bytes = t.stored[index] = malloc(p->chunk.size), hash[32];
    assert_int_equal(p->bytes != NULL, index <= t.options.erasure.parity);
    if (p->bytes) memcpy(bytes, p->bytes, p->chunk.size);
    for (uint32_t leaf = 0; !p->bytes && leaf < p->leaf_cnt; leaf++)
        assert_int_equal(dsdn_upload_leaf(t.upload, index, leaf, bytes + (size_t)leaf * LEAF, &error), 0);
    assert_int_equal(dsdn_make_hashes(bytes, p->chunk.size, hashes), p->leaf_cnt);
    assert_memory_equal(hashes, p->hashes, 32 * p->leaf_cnt);
    memcpy(t.hashes[index], hashes, sizeof *t.hashes);
    dsdn_sections_root(hashes, p->leaf_cnt, hash);
    assert_memory_equal(hash, p->chunk.leaf_root, 32);
    dsdn_sha256(bytes, p->chunk.size, hash);
    assert_memory_equal(hash, p->chunk.content, 32);
    t.under_way[index] = false;
    dsdn_upload_sent(t.upload, index, 0);
}

static void finish_upload(void)
{
    for (int round = 0; round < CHUNKS; round++) {
        assert_int_equal(work(), 0);
        for (uint32_t i = 0; i < CHUNKS; i++)
            if (t.under_way[i]) deliver(i);
    }
    assert_true(t.status.phase == DSDN_UPLOAD_STORED && !t.status.changed && t.status.delivered == t.size);
}

static int count_chunks(void *self, uint32_t *cnt, struct dsdn_error *e)
{
    return (void)self, (void)e, *cnt = t.status.chunks, 0;
}

static int describe(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32],
                    struct dsdn_error *e)
{
    return (void)self, (void)key, (void)e, *chunk = t.parcels[index].chunk, 0;
}

static int fetch(void *self, const struct dsdn_download_want *want, struct dsdn_error *e)
{
    uint32_t leaves = 0;
    (void)self, (void)e;
    t.wants[t.want_cnt++] = *want;
    for (uint32_t i = 0; i < t.want_cnt; i++) leaves += t.wants[i].leaf_cnt;
    assert_true(leaves <= 32 * MIB / LEAF);
    return 0;
}

static int compare(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *e)
{
    (void)self, (void)e;
    assert_true(memcmp(bytes, t.file + t.at, len) == 0);
    t.at += len;
    return 0;
}

/* In any order, and some first attempts fail. */
static void serve_one(struct dsdn_download *d)
{
    if (!t.want_cnt) fail_msg("the download wants nothing");
    uint64_t pick = test_random(&seed) % t.want_cnt;
    const struct dsdn_download_want w = t.wants[pick];
    uint32_t from = w.first * LEAF, len = w.leaf_cnt * LEAF;
    bool fails = !w.attempt && test_random(&seed) % 4 == 0;
    t.wants[pick] = t.wants[--t.want_cnt];
    if (!fails)
        memcpy(w.bytes, t.stored[w.chunk.index] + from,
               len < w.chunk.size - from ? len : w.chunk.size - from);
    if (w.hashes) memcpy(w.hashes, t.hashes[w.chunk.index], sizeof *t.hashes);
    (!fails && t.options.erasure.data && from > 4 * MIB ? dsdn_download_decoded
                                                        : dsdn_download_got)(d, w.id, fails ? DSDN_E_IO : 0);
}

static void read_range(uint64_t offset, uint64_t len, uint32_t parallel)
{
    const struct dsdn_download_world world = {NULL, count_chunks, describe, fetch, compare};
    struct dsdn_download_options o = {.reader = &t.key, .offset = offset, .len = len, .parallel = parallel};
    struct dsdn_download *d;
    memcpy(o.object, t.status.object, 32);
    t.at = offset;
    assert_int_equal(dsdn_download_open(&o, &world, &d, &error), 0);
    for (enum dsdn_download_next next = DSDN_DOWNLOAD_WORK; next != DSDN_DOWNLOAD_DONE;) {
        assert_int_equal(dsdn_download_step(d, &next, &error), 0);
        dsdn_download_widen(d);
        if (next == DSDN_DOWNLOAD_WAIT) serve_one(d);
    }
    assert_int_equal(t.at, offset + len);
    dsdn_download_free(d);
}

static void read_back(void)
{
    read_range(0, t.size, 0);
    read_range(t.size - 1, 1, 0);
    for (uint32_t i = 0; i < 12; i++)
        read_range(test_random(&seed) % (t.size - 3 * MIB), test_random(&seed) % (3 * MIB), 1 + i);
}

/* ---- streaming ---- */

static void a_stripe_survives_failed_reads_and_a_restart(void **state)
{
    (void)state;
    static uint8_t decoded[LEAF];
    struct dsdn_erasure decoder;
    begin(32 * MIB + 5, DSDN_FILE_AES, (struct dsdn_file_erasure){2, 2});
    t.failing_read = 4; /* in the middle of a band */
    assert_int_equal(work(), DSDN_E_IO);
    assert_int_equal(work(), 0);
    t.failing_read = t.reads + 1;
    assert_int_equal(dsdn_upload_leaf(t.upload, 3, 0, decoded, &error), DSDN_E_INTERRUPTED);
    assert_true(work() == DSDN_E_IO && strstr(error.message, "bad sector"));
    deliver(3);
    t.options.layout = 0;
    open_upload();
    finish_upload();
    assert_true(t.status.resumed && t.status.chunks == 7);
    read_back();
    dsdn_erasure_decoder(&decoder, 2, (const uint8_t[]){2, 3}, 1);
    for (size_t at = 0; at < t.parcels[4].chunk.size; at += LEAF) {
        uint8_t *output = memset(decoded, 0, LEAF);
        for (uint32_t i = 0; i < 2; i++) dsdn_erasure_add(&decoder, i, t.stored[5 + i] + at, LEAF, &output);
        assert_true(memcmp(decoded, t.stored[4] + at, LEAF) == 0);
    }
}

static void a_changed_leaf_is_not_sent(void **state)
{
    (void)state;
    static uint8_t leaf[LEAF], zeros[LEAF];
    begin(64 * MIB + 77, DSDN_FILE_AES, (struct dsdn_file_erasure){0, 0});
    assert_int_equal(work(), 0);
    t.file[3 * LEAF + 9] ^= 1;
    assert_int_equal(dsdn_upload_leaf(t.upload, 1, 2, leaf, &error), 0);
    assert_int_equal(dsdn_upload_leaf(t.upload, 1, 3, leaf, &error), DSDN_E_INTERRUPTED);
    assert_true(memcmp(leaf, zeros, LEAF) == 0);
    assert_true(!work() && t.status.changed == 1);
    t.file[3 * LEAF + 9] ^= 1;
    open_upload();
    finish_upload();
    read_back();
}

static void a_piece_waits_only_for_one_that_is_fast_and_near(void **unused)
{
    struct dsdn_pace fast = dsdn_pace_begin(0), slow = fast;
    (void)unused;
    for (uint32_t leaf = 0; leaf < 1000; leaf++) dsdn_pace_sent(&fast, leaf, leaf);
    assert_false(dsdn_pace_holds(&fast, 1003, 1000));
    assert_true(dsdn_pace_holds(&fast, 1004, 1000));
    assert_false(dsdn_pace_holds(&fast, 2000, 1000));
    assert_false(dsdn_pace_holds(&fast, 1004, 1500));
    for (uint32_t leaf = 0; leaf < 10; leaf++) dsdn_pace_sent(&slow, leaf, 100 * (uint64_t)leaf);
    assert_false(dsdn_pace_holds(&slow, 14, 900));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_take_the_fewest_equal_chunks),
        cmocka_unit_test(every_byte_is_where_the_format_says),
        cmocka_unit_test(a_large_manifest_needs_whole_leaves),
        cmocka_unit_test_teardown(a_stripe_survives_failed_reads_and_a_restart, end),
        cmocka_unit_test_teardown(a_changed_leaf_is_not_sent, end),
        cmocka_unit_test(a_piece_waits_only_for_one_that_is_fast_and_near),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
