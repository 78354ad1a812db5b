/* A cached height is exactly what was read, or it is absent (services/host/height_cache.h); and the copies of the log that
 * concurrent commands make of each other (client/log_copy.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "client/log_copy.h"
#include "services/host/height_cache.h"
#include "log/hash.h"
#include "log/io.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const uint8_t genesis[32] = {1}, other_genesis[32] = {2};
static char dir[64];

static int make_dir(void **unused)
{
    (void)unused;
    (void)snprintf(dir, sizeof dir, "/tmp/dsdn-heights-XXXXXX");
    return !mkdtemp(dir);
}

static int remove_entry(const char *path, const struct stat *st, int flag, struct FTW *walk)
{
    (void)st, (void)flag, (void)walk;
    return remove(path);
}

static int remove_dir(void **unused)
{
    (void)unused;
    return nftw(dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* Up to three blobs: one with bytes, one that is unreadable, one that is empty. */
static struct dsdn_da_height sample(uint64_t height)
{
    static const uint8_t bytes[] = "a batch, a rival or a direct bundle";
    static struct dsdn_da_blob blobs[3];
    blobs[0] = (struct dsdn_da_blob){.bytes = bytes + height % 5, .len = 20, .commitment = {(uint8_t)height, [31] = 1}};
    blobs[1] = (struct dsdn_da_blob){.index = 1};
    blobs[2] = (struct dsdn_da_blob){.index = 2, .bytes = bytes};
    return (struct dsdn_da_height){
        .height = height, .time_ms = height * 2600, .hash = {(uint8_t)height, [31] = 9}, .blobs = blobs, .blob_cnt = height % 4};
}

static bool has(struct height_cache *c, uint64_t height)
{
    struct dsdn_da_height got, want = sample(height);
    if (!height_cache_get(c, height, &got)) return false;
    assert_true(got.height == height && got.time_ms == want.time_ms && got.blob_cnt == want.blob_cnt);
    assert_memory_equal(got.hash, want.hash, 32);
    for (uint32_t i = 0; i < got.blob_cnt; i++) {
        const struct dsdn_da_blob *a = &got.blobs[i], *b = &want.blobs[i];
        assert_true(a->index == b->index && a->len == b->len && !a->bytes == !b->bytes);
        assert_memory_equal(a->commitment, b->commitment, 32);
        if (a->bytes && b->bytes) assert_memory_equal(a->bytes, b->bytes, a->len);
    }
    return true;
}

static void fill(const char *path, uint64_t first, uint64_t last, uint64_t max_bytes)
{
    (void)mkdir(path, 0700);
    struct height_cache *c = height_cache_open(path, genesis, max_bytes);
    for (uint64_t height = first; height <= last; height++) {
        struct dsdn_da_height h = sample(height);
        if (!has(c, height)) height_cache_put(c, &h);
    }
    height_cache_close(c);
}

static uint32_t count(const uint8_t network[32], uint64_t first, uint64_t last)
{
    struct height_cache *c = height_cache_open(dir, network, HEIGHT_CACHE_BYTES);
    uint32_t cnt = 0;
    for (uint64_t height = last; height >= first; height--) cnt += has(c, height);
    height_cache_close(c);
    return cnt;
}

static void a_fork_window_survives_a_restart(void **unused)
{
    (void)unused;
    fill(dir, 5, 2004, HEIGHT_CACHE_BYTES);
    assert_int_equal(count(genesis, 1, 2100), 2000);
    assert_int_equal(count(other_genesis, 1, 2100), 0);
    assert_int_equal(height_cache_top(dir, genesis), 2004);
    struct height_cache *c = height_cache_open(dir, genesis, HEIGHT_CACHE_BYTES);
    height_cache_prune(c, 1023);
    height_cache_close(c);
    assert_int_equal(count(genesis, 1023, 2004), 982);
    assert_int_equal(count(genesis, 1, 767), 0);
}

static void damage_costs_only_a_download(void **unused)
{
    char path[128];
    uint8_t *bytes;
    size_t len;
    (void)unused;
    fill(dir, 1, 4, HEIGHT_CACHE_BYTES);
    (void)snprintf(path, sizeof path, "%s/heights/000000000000", dir);
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, path, 4096, &bytes, &len, NULL), 0);
    for (size_t i = 0; i < 2 * len; i++) { /* each byte flipped, then each length cut off */
        FILE *file = fopen(path, "wb");
        assert_non_null(file);
        bytes[i % len] ^= i < len;
        (void)fwrite(bytes, 1, i < len ? len : i - len, file);
        bytes[i % len] ^= i < len;
        assert_int_equal(fclose(file), 0);
        assert_true(count(genesis, 1, 4) < 4);
        fill(dir, 1, 4, HEIGHT_CACHE_BYTES);
        fill(dir, 1, 4, HEIGHT_CACHE_BYTES); /* a wrong length may have misplaced the first replacements */
        assert_int_equal(count(genesis, 1, 4), 4);
    }
    free(bytes);
}

static void blobs_stay_within_the_limit(void **unused)
{
    (void)unused;
    fill(dir, 1, 100, 200);
    assert_int_equal(count(genesis, 1, 100), 1 + 25); /* the first, and those without blobs */
}

static bool never_cancelled(void *self)
{
    (void)self;
    return false;
}

static void a_second_command_starts_from_the_first(void **unused)
{
    struct log_copy first, second;
    (void)unused;
    assert_int_equal(client_log_copy_claim(&first, dir, 0, NULL), 0);
    fill(first.dir, 1, 300, HEIGHT_CACHE_BYTES);
    client_log_copy_leave(&first);
    assert_int_equal(client_log_copy_claim(&second, dir, 0, NULL), DSDN_E_LOCKED);
    client_log_copy_release(&second);
    assert_int_equal(client_log_copy_claim(&second, dir, 1, NULL), 0);
    client_log_copy_refresh(&second, other_genesis, never_cancelled, NULL);
    assert_int_not_equal(access(second.dir, F_OK), 0);
    client_log_copy_refresh(&second, genesis, never_cancelled, NULL);
    assert_int_equal(height_cache_top(second.dir, genesis), 300);

    fill(second.dir, 301, 400, HEIGHT_CACHE_BYTES); /* and the other way round, when the second gets ahead */
    assert_int_equal(height_cache_top(first.dir, genesis), 300);
    client_log_copy_release(&second);
    client_log_copy_refresh(&first, genesis, never_cancelled, NULL);
    assert_int_equal(height_cache_top(first.dir, genesis), 400);
    client_log_copy_release(&first);
}

static void the_limit_may_be_reached_and_a_repeat_takes_no_room(void **unused)
{
    struct height_cache *c = height_cache_open(dir, genesis, 2 * (60 + 40 + 20));
    static const uint64_t heights[] = {1, 1, 5, 9};
    (void)unused;
    for (size_t i = 0; i < 4; i++) {
        struct dsdn_da_height h = sample(heights[i]);
        height_cache_put(c, &h);
        assert_int_equal(has(c, h.height), h.height != 9);
    }
    height_cache_prune(c, HEIGHT_CACHE_SPAN - 1);
    assert_true(has(c, 1));
    height_cache_prune(c, HEIGHT_CACHE_SPAN);
    assert_false(has(c, 1));
    height_cache_close(c);
}

static void an_unusable_directory_caches_nothing(void **unused)
{
    static char too_long[4096];
    const char *const paths[] = {"/dev/null", memset(too_long, 'a', sizeof too_long - 1)};
    (void)unused;
    for (size_t i = 0; i < 2; i++) {
        struct height_cache *c = height_cache_open(paths[i], genesis, HEIGHT_CACHE_BYTES);
        struct dsdn_da_height h = sample(1);
        height_cache_put(c, &h);
        height_cache_prune(c, 0);
        assert_false(has(c, 1) || height_cache_top(paths[i], genesis));
        height_cache_close(c);
    }
}

/* The checksum is right in each case. */
static void the_lengths_of_a_record_must_agree(void **unused)
{
    static const struct {
        uint8_t len, blob_cnt, blob_len;
    } cases[] = {{120, 1, 20}, {120, 1, 19}, {120, 1, 21}, {120, 2, 20}, {120, 4, 20}, {0, 1, 20}};
    struct dsdn_da_height h;
    char path[128];
    (void)unused;
    fill(dir, 1, 1, HEIGHT_CACHE_BYTES);
    (void)snprintf(path, sizeof path, "%s/heights/000000000000", dir);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t record[120] = {cases[i].len, [8] = 1, [56] = cases[i].blob_cnt, [64] = cases[i].blob_len};
        dsdn_store32(record + 4, dsdn_crc32c(dsdn_crc32c(0, genesis, 32), record + 8, sizeof record - 8));
        assert_int_equal(dsdn_io_write_file(&dsdn_io_system, path, record, sizeof record, NULL), 0);
        struct height_cache *c = height_cache_open(dir, genesis, HEIGHT_CACHE_BYTES);
        assert_int_equal(height_cache_get(c, 1, &h), i == 0);
        height_cache_close(c);
    }
}

static void deferred_heights_are_written_only_if_they_are_still_needed(void **unused)
{
    (void)unused;
    struct height_cache *c = height_cache_open(dir, genesis, HEIGHT_CACHE_BYTES);
    for (uint64_t height = 5; height <= 2000; height++) {
        struct dsdn_da_height h = sample(height);
        height_cache_defer(c, &h, height < 1500 ? height - 3 : 1500);
    }
    height_cache_flush(c);
    assert_int_equal(count(genesis, 1, 2100), 0);
    struct dsdn_da_height last = sample(2001);
    height_cache_put(c, &last);
    height_cache_flush(c);
    assert_int_equal(count(genesis, 1, 1499), 0);
    assert_int_equal(count(genesis, 1500, 2100), 502);
    last = sample(2002);
    height_cache_defer(c, &last, 1500);
    height_cache_close(c);
    assert_int_equal(height_cache_top(dir, genesis), 2002);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_fork_window_survives_a_restart, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(deferred_heights_are_written_only_if_they_are_still_needed, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(damage_costs_only_a_download, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(blobs_stay_within_the_limit, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(a_second_command_starts_from_the_first, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(the_limit_may_be_reached_and_a_repeat_takes_no_room, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(an_unusable_directory_caches_nothing, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(the_lengths_of_a_record_must_agree, make_dir, remove_dir),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
