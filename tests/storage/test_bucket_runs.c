/* Runs against a sorted array, and against trees that no writer makes.  DSDN_RUN_KEYS=1000000 prints the speed for that many keys. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/storage/files/format/format.h"
#include "tests/support/random.h"
#include "tests/support/run_store.h"
#include "tests/support/scale.h"

#include <sodium.h>
#include <stdio.h>
#include <time.h>
#include <zstd.h>

static struct dsdn_error error;
static struct run_store store;
static struct run_source source = {NULL, run_store_read, &store};
static const struct run_sink sink = {run_store_append, &store};
static uint8_t noise[BUCKET_ENTRY_MAX];
static struct dsdn_view key, value;
static int rc;

/* Repeats a call while it returns AGAIN, and fails if it makes no progress. */
#define SETTLE(call) for (int tries = 0; (rc = (call)) == DSDN_E_AGAIN; tries++) assert_true(tries <= RUN_LEVELS)

static int start(void **state)
{
    (void)state;
    source.cache = run_cache_new(0);
    return !source.cache;
}

static int stop(void **state)
{
    (void)state;
    run_cache_free(source.cache);
    run_store_free(&store);
    return 0;
}

static void empty_cache(void)
{
    run_cache_free(source.cache);
    start(NULL);
}

static void assert_view(struct dsdn_view got, struct dsdn_view want)
{
    assert_int_equal(bucket_key_compare(got, want), 0);
}

static struct bucket_run run_of_one(uint8_t enc, const char *name, size_t len)
{
    struct bucket_run run;
    struct run_writer *writer = run_writer_new(&sink, enc);
    assert_int_equal(run_writer_add(writer, bucket_key_of(name), (struct dsdn_view){noise, len}, &error), 0);
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    run_writer_free(writer);
    return run;
}

/* ---- the model: key number n has the value model[n], or none ---- */

enum { KEYS = 4000 };
static struct dsdn_view model[KEYS];
static size_t key_len;

static struct dsdn_view key_number(uint32_t number)
{
    static char text[BUCKET_RAW_KEY_MAX + 1];
    memset(text, 'k', key_len);
    snprintf(text + key_len - 8, 9, "%08u", number % 100000000);
    return (struct dsdn_view){(const uint8_t *)text, key_len};
}

static struct bucket_run random_run(uint64_t *seed, uint8_t enc, uint32_t one_in)
{
    struct run_writer *writer = run_writer_new(&sink, enc);
    uint64_t cnt = 0, bytes = 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        if (test_random(seed) % one_in) continue;
        uint64_t kind = test_random(seed) % 400;
        size_t len = !kind ? 33000 + test_random(seed) % 110000 : kind == 1 ? RUN_TEXT_MAX - key_len - 30 + test_random(seed) % 70
                                                                            : BUCKET_VALUE_MIN + test_random(seed) % 200;
        model[i] = (struct dsdn_view){noise + test_random(seed) % 4096, len};
        assert_int_equal(run_writer_add(writer, key_number(i), model[i], &error), 0);
        cnt++;
        bytes += key_len + len;
    }
    struct bucket_run run;
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    run_writer_free(writer);
    assert_int_equal(run.entry_cnt, cnt);
    assert_int_equal(run.bytes, bytes);
    return run;
}

static void expect_from(struct run_cursor *cursor, uint32_t number, uint32_t steps)
{
    for (; steps; steps--, number++) {
        while (number < KEYS && !model[number].len) number++;
        SETTLE(run_cursor_peek(cursor, &key, &value, &error));
        assert_int_equal(rc, number < KEYS ? 0 : DSDN_E_NOT_FOUND);
        if (rc) return;
        assert_view(key, key_number(number));
        assert_view(value, model[number]);
        if (steps > 1) run_cursor_skip(cursor);
    }
}

static void probe(const struct bucket_run *runs, uint32_t cnt, uint64_t *seed)
{
    struct run_cursor *cursor = run_cursor_new(&source, runs, cnt);
    expect_from(cursor, 0, KEYS + 1);
    for (uint32_t i = 0, number = 0; i < 150; i++) {
        number = (uint32_t)(i % 2 ? test_random(seed) : number + KEYS - 3 + test_random(seed) % 9) % KEYS;
        uint8_t longer[2000] = {0};
        memcpy(longer, key_number(number).bytes, key_len);
        size_t extra = (size_t[]){0, 1, sizeof longer - key_len}[i % 3];
        run_cursor_seek(cursor, (struct dsdn_view){longer, key_len + extra});
        expect_from(cursor, number + (extra != 0), 1 + i % 7);

        SETTLE(run_find(&source, runs, cnt, key_number(number), &value, &error));
        assert_int_equal(rc, model[number].len ? 0 : DSDN_E_NOT_FOUND);
        if (!rc) assert_view(value, model[number]);
        SETTLE(run_find(&source, runs, cnt, (struct dsdn_view){longer, key_len + 1}, &value, &error));
        assert_int_equal(rc, DSDN_E_NOT_FOUND);
    }
    run_cursor_seek(cursor, bucket_key_of("z"));
    expect_from(cursor, KEYS, 1);
    run_cursor_seek(cursor, (struct dsdn_view){NULL, 0});
    expect_from(cursor, 0, 3);
    run_cursor_free(cursor);
}

static void count_block(void *self, struct bucket_span span)
{
    assert_int_equal(span.len, store.blocks[span.pack].len);
    ((bool *)self)[span.pack] = true;
}

static void against_model(void **state)
{
    (void)state;
    for (uint64_t round = 0, seed = 27; round < 3 * test_scale(); round++) {
        struct bucket_run runs[BUCKET_RUNS_MAX];
        uint32_t cnt = (uint32_t[]){1, 4, BUCKET_RUNS_MAX}[round % 3];
        key_len = (size_t[]){8, BUCKET_RAW_KEY_MAX, 40}[round % 3];
        memset(model, 0, sizeof model);
        run_store_free(&store);
        for (uint32_t i = 0; i < cnt; i++) runs[i] = random_run(&seed, (uint8_t)((round + i) % 3), 2 + i);
        store.slow = round != 0;
        probe(runs, cnt, &seed);

        empty_cache();
        bool *listed = calloc(store.cnt, 1);
        store.reads = 0;
        for (uint32_t i = 0; i < cnt; i++) {
            SETTLE(run_blocks(&source, &runs[i], count_block, listed, &error));
            assert_int_equal(rc, 0);
        }
        assert_null(memchr(listed, 0, store.cnt));
        assert_true(store.reads <= cnt + store.cnt / 10);
        free(listed);
    }
}

static void sizes_at_the_limits(void **state)
{
    (void)state;
    static const size_t sizes[] = {BUCKET_VALUE_MIN, 32762, 32763, 32773, 32774, 32793, 32794, 65513, 65514, BUCKET_ENTRY_MAX};
    for (size_t i = 0; i < 2 * sizeof sizes / sizeof *sizes; i++) {
        struct bucket_run run = run_of_one(i % 2, "k", sizes[i / 2]);
        assert_int_equal(run_find(&source, &run, 1, bucket_key_of("k"), &value, &error), 0);
        assert_view(value, (struct dsdn_view){noise, sizes[i / 2]});
    }
}

static void writer_refuses(void **state)
{
    (void)state;
    struct bucket_run run;
    struct dsdn_view good = {noise, BUCKET_VALUE_MIN};
    struct run_writer *writer = run_writer_new(&sink, DSDN_FILE_AES);
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    assert_int_equal(run.entry_cnt + store.cnt, 0);
    assert_int_equal(run_writer_add(writer, bucket_key_of("a"), good, &error), DSDN_E_USAGE);
    run_writer_free(writer);

    writer = run_writer_new(&sink, DSDN_FILE_PLAIN);
    assert_int_equal(run_writer_add(writer, bucket_key_of(""), good, &error), DSDN_E_USAGE);
    assert_int_equal(run_writer_add(writer, bucket_key_of("b"), good, &error), 0);
    assert_int_equal(run_writer_add(writer, bucket_key_of("b"), good, &error), DSDN_E_USAGE);
    assert_int_equal(run_writer_add(writer, bucket_key_of("a"), good, &error), DSDN_E_USAGE);
    assert_int_equal(run_writer_add(writer, bucket_key_of("c"), (struct dsdn_view){noise, 24}, &error), DSDN_E_USAGE);
    run_writer_free(writer);
}

static void every_run_has_its_own_key(void **state)
{
    (void)state;
    for (uint8_t enc = 1; enc < 3; enc++) {
        const struct bucket_run a = run_of_one(enc, "a", 30), b = run_of_one(enc, "a", 30);
        for (int at = 0; at < 32; at += 8) assert_memory_not_equal(a.key + at, b.key + at, 8);
    }
}

/* A block's number is its nonce, and a reader accepts any. */
static void no_two_blocks_of_a_run_share_a_nonce(void **state)
{
    struct run_writer *writer = run_writer_new(&sink, 1);
    struct bucket_run run;
    (void)state;
    key_len = 8;
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(
            run_writer_add(writer, key_number(i), (struct dsdn_view){noise, RUN_TEXT_MAX}, &error), 0);
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    run_writer_free(writer);
    assert_int_equal(store.cnt, 4);
    for (uint32_t i = 0; i < store.cnt; i++) assert_int_equal(dsdn_load32(store.blocks[i].bytes), i);
}

static void waits_overlap(void **state)
{
    (void)state;
    struct bucket_run runs[] = {run_of_one(1, "a", 30), run_of_one(1, "b", 30), run_of_one(1, "c", 30)};
    store.slow = true;
    assert_int_equal(run_find(&source, runs, 3, bucket_key_of("a"), &value, &error), DSDN_E_AGAIN);
    assert_int_equal(run_find(&source, runs, 3, bucket_key_of("a"), &value, &error), 0);
    empty_cache();
    struct run_cursor *cursor = run_cursor_new(&source, runs, 3);
    assert_int_equal(run_cursor_peek(cursor, &key, &value, &error), DSDN_E_AGAIN);
    assert_int_equal(run_cursor_peek(cursor, &key, &value, &error), 0);
    assert_int_equal(store.waits, 6);
    run_cursor_free(cursor);
}

static void hidden_large_entry_is_not_read(void **state)
{
    (void)state;
    struct bucket_run runs[] = {run_of_one(1, "a", 100000), run_of_one(1, "a", 30)};
    struct run_cursor *cursor = run_cursor_new(&source, runs, 2);
    assert_int_equal(run_cursor_peek(cursor, &key, &value, &error), 0);
    run_cursor_skip(cursor);
    assert_int_equal(run_cursor_peek(cursor, &key, &value, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(run_find(&source, runs, 1, bucket_key_of("b"), &value, &error), DSDN_E_NOT_FOUND);
    assert_int_equal(store.reads, 2);
    run_cursor_free(cursor);
}

/* The cursor's blocks outlive their eviction. */
static void cache_evicts(void **state)
{
    (void)state;
    struct bucket_run first = run_of_one(0, "first", 30);
    struct run_cursor *cursor = run_cursor_new(&source, &first, 1);
    assert_int_equal(run_cursor_peek(cursor, &key, &value, &error), 0);
    for (int i = 0; i < BUCKET_RUNS_MAX * RUN_LEVELS; i++) {
        struct bucket_run run = run_store_forge(&store, store.blocks[0].bytes, store.blocks[0].len);
        assert_int_equal(run_find(&source, &run, 1, bucket_key_of("first"), &value, &error), 0);
    }
    assert_view(key, bucket_key_of("first"));
    store.reads = 0;
    for (int i = 0; i < 2; i++) assert_int_equal(run_find(&source, &first, 1, key, &value, &error), 0);
    assert_int_equal(store.reads, 1);
    run_cursor_free(cursor);
}

static void cached_block_needs_its_key(void **state)
{
    (void)state;
    struct bucket_run run = run_of_one(DSDN_FILE_XCHACHA, "secret", 30), wrong[] = {run, run, run};
    assert_int_equal(run_find(&source, &run, 1, bucket_key_of("secret"), &value, &error), 0);
    wrong[0].key[31] ^= 1;
    wrong[1].enc = DSDN_FILE_AES;
    wrong[2].enc = DSDN_FILE_PLAIN;
    for (int i = 0; i < 3; i++) assert_int_equal(run_find(&source, &wrong[i], 1, bucket_key_of("secret"), &value, &error), DSDN_E_MALFORMED);
}

static void missing_and_damaged_blocks(void **state)
{
    (void)state;
    struct bucket_run runs[] = {run_of_one(0, "a", 30), run_of_one(0, "a", 31)};
    store.blocks[1].bytes[9] ^= 1;
    assert_int_equal(run_find(&source, runs, 2, bucket_key_of("a"), &value, &error), DSDN_E_CHECKSUM);
    runs[1].root.pack = 99;
    assert_int_equal(run_find(&source, runs, 2, bucket_key_of("a"), &value, &error), DSDN_E_IO);
    assert_int_equal(error.code, DSDN_E_IO);
}

/* ---- forged trees; each character of `keys` is a key ---- */

static struct bucket_run leaf(const char *keys, size_t value_len)
{
    static uint8_t bytes[100000] = {RUN_RAW, 0};
    uint8_t *out = bytes + 2;
    for (; *keys; keys++) {
        out = dsdn_varint_put(dsdn_varint_put(out, 1), (uint32_t)value_len);
        bytes_put(&out, keys, 1);
        bytes_put(&out, noise, value_len);
    }
    return run_store_forge(&store, bytes, (size_t)(out - bytes));
}

static struct bucket_run branch(uint8_t level, const char *keys, struct bucket_run first, struct bucket_run second)
{
    uint8_t bytes[200] = {RUN_RAW, level}, *out = bytes + 2;
    for (int i = 0; keys[i]; i++) run_put_link(&out, (struct dsdn_view){(const uint8_t *)keys + i, 1}, i ? &second : &first);
    return run_store_forge(&store, bytes, (size_t)(out - bytes));
}

static struct bucket_run compressed_leaf(size_t text_len)
{
    static uint8_t text[40000];
    uint8_t bytes[200] = {RUN_ZSTD};
    *dsdn_varint_put(dsdn_varint_put(text + 1, 1), (uint32_t)text_len - 6) = 'a';
    return run_store_forge(&store, bytes, 1 + ZSTD_compress(bytes + 1, sizeof bytes - 1, text, text_len, 1));
}

static int scan(struct bucket_run run)
{
    struct run_cursor *cursor = run_cursor_new(&source, &run, 1);
    while (!(rc = run_cursor_peek(cursor, &key, &value, &error))) run_cursor_skip(cursor);
    run_cursor_free(cursor);
    return rc == DSDN_E_NOT_FOUND ? 0 : rc;
}

static void forged_trees(void **state)
{
    (void)state;
    struct bucket_run ab = leaf("ab", 25), cd = leaf("cd", 25), deep = ab, too_long = ab;
    for (uint8_t level = 1; level < RUN_LEVELS; level++) deep = branch(level, "a", deep, deep);
    too_long.root.len = BUCKET_PACK_MAX;
    assert_int_equal(scan(branch(1, "ac", ab, cd)), 0);
    assert_int_equal(scan(deep), 0);
    assert_int_equal(scan(compressed_leaf(RUN_TEXT_MAX)), 0);
    const struct bucket_run bad[] = {
        leaf("", 25),
        leaf("ba", 25),
        leaf("aa", 25),
        leaf("a", 24),
        leaf("a", 40000),                                                   /* a large root */
        branch(1, "a", leaf("ab", 20000), ab),                              /* a large block with two keys */
        branch(1, "ac", ab, ab),                                            /* one child twice */
        branch(1, "ca", cd, ab),                                            /* children out of order */
        branch(1, "b", cd, cd),                                             /* not the first key */
        branch(1, "ac", leaf("ac", 25), cd),                                /* reaches into its neighbour */
        branch(2, "ac", branch(1, "a", leaf("ad", 25), ab), branch(1, "c", cd, cd)), /* into its parent's neighbour */
        branch(2, "a", ab, ab),                                             /* skips a level */
        branch(1, "a", branch(1, "a", ab, ab), ab),                         /* stays on its level */
        branch(RUN_LEVELS, "a", deep, deep),
        branch(1, "a", too_long, ab),
        compressed_leaf(RUN_TEXT_MAX + 1),
    };
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (scan(bad[i]) != DSDN_E_MALFORMED) fail_msg("tree %zu gives %s", i, dsdn_error_name(rc));

    bool listed[100];
    struct bucket_run twice = branch(1, "a", ab, ab);
    twice = branch(2, "ac", twice, twice);
    assert_int_equal(run_blocks(&source, &twice, count_block, listed, &error), DSDN_E_MALFORMED);
    assert_int_equal(run_find(&source, &twice, 1, bucket_key_of("c"), &value, &error), DSDN_E_MALFORMED);
}

/* ---- many keys ---- */

static double lap(void)
{
    static clock_t last;
    clock_t before = last;
    last = clock();
    return (double)(last - before) / CLOCKS_PER_SEC;
}

static struct dsdn_view photo(uint64_t number)
{
    static char text[64];
    snprintf(text, sizeof text, "photos/%06u/IMG_%03u.jpg", (unsigned)(number / 1000), (unsigned)(number % 1000));
    return bucket_key_of(text);
}

static void many_keys(void **state)
{
    (void)state;
    uint64_t asked = test_environment("DSDN_RUN_KEYS"), cnt = asked > 1 ? asked : 2000, seed = 1;
    struct bucket_span span = {7, 0, 4096 + DSDN_FILE_TAG};
    struct bucket_extent extent = {.size = 4096, .enc = DSDN_FILE_AES, .span_cnt = 1, .spans = &span};
    struct bucket_attribute type = {"content-type", "image/jpeg"};
    struct bucket_entry entry = {.kind = BUCKET_OBJECT, .size = 4096, .attribute_cnt = 1, .attributes = &type, .extent_cnt = 1, .extents = &extent};
    struct bucket_run run;
    lap();
    struct run_writer *writer = run_writer_new(&sink, DSDN_FILE_AES);
    for (uint64_t i = 0; i < cnt; i++) {
        uint8_t bytes[200];
        size_t len;
        entry.key = photo(i);
        entry.time_ms = entry.version.serial = i;
        span.offset = (uint32_t)(i % 4000) * span.len;
        memcpy(extent.key, noise + i * 48 % (sizeof noise - 48), 32);
        memcpy(entry.md5, noise + i * 48 % (sizeof noise - 48) + 32, 16);
        assert_int_equal(bucket_entry_len(&entry, &len, &error), 0);
        bucket_entry_encode(&entry, bytes);
        assert_int_equal(run_writer_add(writer, entry.key, (struct dsdn_view){bytes, len}, &error), 0);
    }
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    run_writer_free(writer);
    assert_true(store.bytes < run.bytes / 2);
    double building = lap();

    struct run_cursor *cursor = run_cursor_new(&source, &run, 1);
    uint64_t seen = 0;
    for (; !run_cursor_peek(cursor, &key, &value, &error); run_cursor_skip(cursor)) assert_int_equal(bucket_value_version(value.bytes).serial, seen++);
    run_cursor_free(cursor);
    assert_int_equal(seen, cnt);
    assert_int_equal(store.reads, store.cnt);
    double scanning = lap();

    for (uint64_t i = 0; i < cnt / 100; i++) assert_int_equal(run_find(&source, &run, 1, photo(test_random(&seed) % cnt), &value, &error), 0);
    if (asked > 1)
        printf("build %.2f s, scan %.2f s, lookup %.0f us; %u blocks, %.0f bytes a key\n", building, scanning, lap() * 1e8 / (double)cnt, store.cnt,
               (double)store.bytes / (double)cnt);
}

static int scan_block(const uint8_t *bytes, size_t len)
{
    return scan(run_store_forge(&store, bytes, len));
}

static void forged_blocks(void **state)
{
    static const struct {
        uint32_t level, key_len, value_len, cut;
        const char *reason; /* NULL: it is valid */
    } items[] = {{0, 1280, 25, 0, NULL},        {0, 1281, 25, 0, "wrong length"},
                 {0, 0, 25, 0, "empty"},        {0, 1, 26, 1, "truncated"},
                 {0, 1, 25, 27, "truncated"},   {1, 1, 47, 0, "wrong length"},
                 {1, 1, 49, 0, "wrong length"}, {1, 1, 48, 0, "out of range"}};
    (void)state;
    for (size_t i = 0; i < sizeof items / sizeof *items; i++) {
        uint8_t bytes[1400] = {RUN_RAW, (uint8_t)items[i].level};
        uint8_t *end = dsdn_varint_put(dsdn_varint_put(bytes + 2, items[i].key_len), items[i].value_len);
        end += items[i].key_len + items[i].value_len;
        assert_int_equal(scan_block(bytes, (size_t)(end - bytes) - items[i].cut),
                         items[i].reason ? DSDN_E_MALFORMED : 0);
        if (items[i].reason) assert_non_null(strstr(error.message, items[i].reason));
    }

    uint8_t text[29] = {0, 1, 25, 'a'}, payload[200] = {RUN_ZSTD};
    size_t len = 1 + ZSTD_compress(payload + 1, 99, text, sizeof text, 1);
    size_t empty_frame = ZSTD_compress(payload + len, 100, text, 0, 1);
    assert_int_equal(scan_block(payload, len), 0);
    assert_int_equal(scan_block(payload, len + empty_frame), DSDN_E_MALFORMED);
    assert_int_equal(scan_block(payload, 4), DSDN_E_MALFORMED);
    payload[0] = 2;
    assert_int_equal(scan_block(payload, len), DSDN_E_MALFORMED);

    for (len = 3; len <= 5; len++) { /* around the length of an encrypted block's number */
        struct bucket_run run = run_store_forge(&store, text, len);
        run.enc = DSDN_FILE_AES;
        assert_int_equal(scan(run), DSDN_E_MALFORMED);
        assert_non_null(strstr(error.message, "decrypted"));
    }
}

static int append_nothing(void *self, struct dsdn_view bytes, struct bucket_span *span,
                          struct dsdn_error *why)
{
    (void)self, (void)bytes, (void)span;
    return dsdn_fail(why, DSDN_E_NO_SPACE, "the disk is full");
}

static void a_failed_append_closes_the_writer(void **state)
{
    (void)state;
    struct run_writer *writer = run_writer_new(&(struct run_sink){append_nothing, NULL}, 0);
    struct bucket_run run;
    const struct dsdn_view large = {noise, 2 * RUN_TEXT_MAX};
    assert_int_equal(run_writer_add(writer, (struct dsdn_view){noise, BUCKET_RAW_KEY_MAX + 1}, large, NULL),
                     DSDN_E_USAGE);
    assert_int_equal(
        run_writer_add(writer, bucket_key_of("a"), (struct dsdn_view){noise, BUCKET_ENTRY_MAX + 1}, NULL),
        DSDN_E_USAGE);
    assert_int_equal(run_writer_add(writer, bucket_key_of("a"), large, NULL), DSDN_E_NO_SPACE);
    assert_int_equal(run_writer_finish(writer, &run, NULL), DSDN_E_USAGE);
    run_writer_free(writer);
}

static void lengths_and_ciphers_of_blocks_are_checked(void **state)
{
    (void)state;
    static uint8_t bytes[BUCKET_ENTRY_MAX + 16] = {RUN_RAW, 0, 0x80};
    bool seen[8];
    assert_int_equal(scan_block(bytes, 3), DSDN_E_MALFORMED);
    for (uint32_t over = 0; over < 2; over++) {
        uint8_t *out = dsdn_varint_put(dsdn_varint_put(bytes + 2, 1), BUCKET_ENTRY_MAX + over);
        *out = 'a';
        struct bucket_run large =
            run_store_forge(&store, bytes, (size_t)(out - bytes) + 1 + BUCKET_ENTRY_MAX + over);
        assert_int_equal(scan(branch(1, "a", large, large)), over ? DSDN_E_MALFORMED : 0);
    }
    struct bucket_run run = leaf("a", BUCKET_VALUE_MIN);
    run.enc = DSDN_FILE_AES + 1;
    assert_int_equal(scan(run), DSDN_E_MALFORMED);
    run.root.len = 0;
    run = branch(1, "a", run, run);
    assert_int_equal(run_blocks(&source, &run, count_block, seen, NULL), DSDN_E_MALFORMED);
}

static void only_a_single_uncompressed_entry_may_exceed_a_block(void **state)
{
    (void)state;
    static uint8_t bytes[RUN_SMALL_MAX + 64];
    for (uint32_t over = 0; over < 2; over++) {
        struct run_writer *writer = run_writer_new(&sink, DSDN_FILE_PLAIN);
        struct bucket_run run;
        /* The level, and two items with their lengths and keys. */
        const struct dsdn_view rest = {noise, RUN_TEXT_MAX - 1 - (3 + 100) - 5 + over};
        assert_int_equal(run_writer_add(writer, bucket_key_of("a"), (struct dsdn_view){noise, 100}, &error),
                         0);
        assert_int_equal(run_writer_add(writer, bucket_key_of("b"), rest, &error), 0);
        assert_int_equal(run_writer_finish(writer, &run, &error), 0);
        run_writer_free(writer);
        assert_int_equal(run.root.pack, over ? 3 : 0); /* one block, and then three */
        assert_int_equal(scan(run), 0);
    }
    bytes[0] = RUN_RAW;
    bytes[1] = 1;
    const struct bucket_run large = run_store_forge(&store, bytes, sizeof bytes);
    assert_int_equal(scan(branch(2, "a", large, large)), DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "level is too high"));
}

static void large_entries_may_follow_each_other(void **state)
{
    (void)state;
    static const size_t lengths[] = {100, 40000, 40001};
    struct run_writer *writer = run_writer_new(&sink, DSDN_FILE_PLAIN);
    struct bucket_run run;
    key_len = 8;
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(run_writer_add(writer, key_number(i), (struct dsdn_view){noise, lengths[i]}, &error),
                         0);
    assert_int_equal(run_writer_finish(writer, &run, &error), 0);
    run_writer_free(writer);
    for (uint32_t i = 0; i < 3; i++)
        assert_true(!run_find(&source, &run, 1, key_number(i), &value, &error) && value.len == lengths[i]);
}

int main(void)
{
    if (sodium_init() < 0) return 1;
    randombytes_buf_deterministic(noise, sizeof noise, (const uint8_t[32]){1});
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(against_model),
        TEST(sizes_at_the_limits),
        TEST(writer_refuses),
        TEST(waits_overlap),
        TEST(hidden_large_entry_is_not_read),
        TEST(cache_evicts),
        TEST(cached_block_needs_its_key),
        TEST(missing_and_damaged_blocks),
        TEST(forged_trees),
        TEST(many_keys),
        TEST(every_run_has_its_own_key),
        TEST(no_two_blocks_of_a_run_share_a_nonce),
        TEST(forged_blocks),
        TEST(a_failed_append_closes_the_writer),
        TEST(lengths_and_ciphers_of_blocks_are_checked),
        TEST(only_a_single_uncompressed_entry_may_exceed_a_block),
        TEST(large_entries_may_follow_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
