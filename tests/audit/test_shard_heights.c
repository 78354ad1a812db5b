/* The merge reads the heights of all tasks in any order, as a follower does that goes back for a fork or for fallback
 * batches, and notices a file that changes meanwhile. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/audit/shard/shard.h"

enum { FIRST = 5, PER_TASK = 40, TASKS = 2, END = FIRST + TASKS * PER_TASK, BLOB_BYTES = 60000 };

static struct plan plan;
static char dir[INPUT_DIR_MAX];

/* Every third height has an unreadable blob, an empty one and a large one, so each file has several blocks. */
static void write_task(uint32_t task, uint8_t salt, struct result *result)
{
    static uint8_t bytes[BLOB_BYTES];
    char path[SHARD_PATH];
    struct dsdn_buffer file = {0};
    struct range *range = &result->range;
    *result = (struct result){.task = task, .range.done.first = FIRST + task * PER_TASK};
    for (range->done.next = range->done.first; range->done.next < range->done.first + PER_TASK; range->done.next++) {
        const struct dsdn_da_blob blobs[] = {{0, NULL, 0, {1}}, {1, bytes, 0, {2}}, {2, bytes, BLOB_BYTES, {3}}};
        struct dsdn_da_height h = {.height = range->done.next, .time_ms = 7 * range->done.next, .hash = {(uint8_t)range->done.next, salt},
                                   .blobs = blobs, .blob_cnt = range->done.next % 3 ? 0 : 3};
        bytes[BLOB_BYTES - 1] = (uint8_t)range->done.next;
        assert_int_equal(height_encode(&h, &file, NULL), 0);
        range_digest(range->digest, &(struct dsdn_record){.batch = file.bytes + range->done.bytes, .len = file.len - range->done.bytes});
        range->done.bytes = file.len;
    }
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, task_path(&plan, task, "heights", path), file.bytes, file.len, NULL), 0);
    dsdn_buffer_free(&file);
}

static void expect(struct heights *all, uint64_t height)
{
    struct dsdn_da_height h;
    assert_int_equal(heights_get(all, &plan, height, &h, NULL), 0);
    assert_true(h.height == height && h.time_ms == 7 * height && h.hash[0] == height);
    assert_int_equal(h.blob_cnt, height % 3 ? 0 : 3);
    if (!h.blob_cnt) return;
    assert_true(!h.blobs[0].bytes && h.blobs[1].bytes && !h.blobs[1].len);
    assert_true(h.blobs[2].index == 2 && h.blobs[2].commitment[0] == 3 && h.blobs[2].len == BLOB_BYTES);
    assert_int_equal(h.blobs[2].bytes[BLOB_BYTES - 1], height);
}

static void any_order(void **state)
{
    struct heights all = {0};
    struct result results[TASKS], other;
    struct dsdn_da_height h;
    (void)state;
    assert_int_equal(temporary_directory(dir, sizeof dir, NULL), 0);
    plan.dir = dir;
    for (uint32_t task = 0; task < TASKS; task++) {
        write_task(task, 0, &results[task]);
        assert_int_equal(heights_add(&all, &plan, &results[task], NULL), 0);
    }
    assert_true(all.block_cnt > 2 * TASKS);
    for (uint64_t height = FIRST; height < END; height++) expect(&all, height);
    for (uint64_t height = END; height-- > FIRST;) expect(&all, height);
    expect(&all, FIRST);
    expect(&all, FIRST + 4);

    write_task(1, 1, &other);
    assert_int_equal(heights_get(&all, &plan, END - 1, &h, NULL), DSDN_E_CHECKSUM);
    assert_int_equal(heights_add(&all, &plan, &results[1], NULL), DSDN_E_CHECKSUM);
    heights_release(&all);
    temporary_remove(dir);
}

static void a_file_must_match_its_result(void **state)
{
    static const uint32_t false_lengths[] = {3, UINT32_MAX};
    struct result result;
    struct dsdn_da_height h;
    char path[SHARD_PATH];
    (void)state;
    assert_int_equal(temporary_directory(dir, sizeof dir, NULL), 0);
    plan.dir = dir;
    write_task(0, 0, &result);
    for (uint64_t i = 0; i < 2; i++) {
        struct heights all = {0};
        struct result shifted = result, resized = result;
        shifted.range.done.first = FIRST - 1 + 2 * i;
        shifted.range.done.next = shifted.range.done.first + PER_TASK;
        resized.range.done.bytes = result.range.done.bytes - 1 + 2 * i;
        assert_int_equal(heights_add(&all, &plan, &shifted, NULL), 0);
        assert_int_equal(heights_get(&all, &plan, shifted.range.done.first, &h, NULL), DSDN_E_MALFORMED);
        assert_int_equal(heights_add(&all, &plan, &resized, NULL), DSDN_E_CHECKSUM);
        heights_release(&all);
    }
    for (size_t i = 0; i < 2; i++) {
        struct heights all = {0};
        uint8_t bytes[100] = {0};
        dsdn_store32(bytes, false_lengths[i]);
        assert_int_equal(dsdn_io_write_file(&dsdn_io_system, task_path(&plan, 0, "heights", path), bytes,
                                            sizeof bytes, NULL),
                         0);
        assert_int_equal(heights_add(&all, &plan, &result, NULL), DSDN_E_CHECKSUM);
        assert_int_equal(all.loaded.cap, 0);
        heights_release(&all);
    }
    temporary_remove(dir);
}

static void a_record_can_end_with_an_unreadable_blob(void **state)
{
    const struct dsdn_da_blob blob = {4, NULL, 0, {1}};
    struct dsdn_da_height h = {.blobs = &blob, .blob_cnt = 1};
    struct dsdn_buffer file = {0}, blobs = {0};
    (void)state;
    assert_int_equal(height_encode(&h, &file, NULL), 0);
    for (size_t len = 0; len <= file.len; len++)
        assert_int_equal(height_decode(&(struct dsdn_view){file.bytes, len}, &blobs, &h, NULL),
                         len < file.len ? DSDN_E_MALFORMED : DSDN_OK);
    assert_true(h.blobs != &blob && h.blobs[0].index == 4 && !h.blobs[0].bytes);
    dsdn_buffer_free(&file);
    dsdn_buffer_free(&blobs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_file_must_match_its_result),
                                       cmocka_unit_test(a_record_can_end_with_an_unreadable_blob),
                                       cmocka_unit_test(any_order)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
