/* link: --wrap=link */
/* A log that takes whole segments from another one (log/linked_segments.h). */
#include "tests/support/io_calls.h"
#include "tests/support/store_util.h"

#include "log/linked_segments.h"
#include "log/trim.h"

#include <sys/stat.h>

static struct path other_dir;
static struct dsdn_store *store, *other;
static bool refuses_links;
static const struct dsdn_store_options options = {.io = &calls_io, .write = true};

typeof(link) __wrap_link, __real_link;
int __wrap_link(const char *from, const char *to)
{
    return refuses_links ? -1 : __real_link(from, to);
}

/* The other log has the closed segments 0, 3, 6 and 9, and batch 12 in its tail.  This one has `own` batches.
 */
static void begin(uint64_t own, uint64_t salt)
{
    other_dir = scratch_make();
    log_create(&other_dir);
    other = log_open(&other_dir, true, 0, true, NULL);
    for (uint64_t first = 0; first < 12; first += 3) {
        log_fill(other, first, first + 3, 0, 0);
        must(dsdn_store_split(other, test_error()));
    }
    log_fill(other, 12, 13, 0, 0);
    dsdn_store_close(other);
    calls.dir = scratch_make();
    calls_begin(0);
    must(dsdn_store_open(other_dir.text, &(struct dsdn_store_options){.io = &calls_io}, &other, NULL,
                         test_error()));
    log_create(&calls.dir);
    must(dsdn_store_open(calls.dir.text, &options, &store, NULL, test_error()));
    for (uint64_t i = 0; i < own; i++) must(batch_append(store, i, salt, 0, test_error()));
    calls_begin(0);
}

static uint64_t next_sequence(void)
{
    struct dsdn_store_info info;
    dsdn_store_info(store, &info);
    return info.next_sequence;
}

/* The log goes on from wherever it is, and is whole without the other one. */
static void finish(void)
{
    uint64_t next;
    dsdn_store_close(other);
    scratch_remove(&other_dir);
    log_fill(store, next_sequence(), 15, 0, 0);
    must(dsdn_store_verify(store, &next, test_error()));
    dsdn_store_close(store);
    must(log_check(&calls.dir, 0, UINT64_MAX, 0, &next, test_error()));
    assert_int_equal(next, 15);
    scratch_remove(&calls.dir);
}

static void only_closed_segments_between_the_two_ends_are_taken(void **state)
{
    static const struct {
        uint64_t own, end, next;
        bool refuses_links;
    } cases[] = {{0, 13, 12, false}, {3, 9, 9, false},    {3, 8, 6, false}, {3, 5, 3, false},
                 {4, 13, 4, false},  {12, 13, 12, false}, {3, 13, 3, true}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin(cases[i].own, 0);
        refuses_links = cases[i].refuses_links;
        must(dsdn_store_link_segments(store, other, cases[i].end, test_error()));
        refuses_links = false;
        assert_int_equal(next_sequence(), cases[i].next);
        finish();
    }
}

static void a_segment_is_shared_indexed_and_durable_before_it_counts(void **state)
{
    struct stat file;
    struct dsdn_position position;
    (void)state;
    begin(0, 0);
    must(dsdn_store_link_segments(store, other, 3, test_error()));
    assert_string_equal(calls.done,
                        "sync 000000000000.seg, rename linked, names segments, make 000000000003.seg, "
                        "write 000000000003.seg, sync 000000000003.seg, names segments, write durable, "
                        "sync durable");
    assert_int_equal(stat(sub(&calls.dir, "segments/000000000000.seg").text, &file), 0);
    assert_int_equal(file.st_nlink, 2);
    must(dsdn_index_position(dsdn_store_index(store), 2, &position, test_error()));
    must(dsdn_store_position(store, 2, &position, test_error()));
    finish();
}

static void another_history_is_refused(void **state)
{
    (void)state;
    begin(3, 1);
    assert_int_equal(dsdn_store_link_segments(store, other, 13, test_error()), DSDN_E_CHAIN);
    must(dsdn_store_cut(store, 0, test_error()));
    finish();
}

static void any_failure_leaves_a_log_that_opens(void **state)
{
    (void)state;
    for (unsigned at = 1, failed = 1; failed; at++) {
        begin(3, 0);
        calls_begin(at);
        failed = dsdn_store_link_segments(store, other, 9, test_error()) != DSDN_OK;
        assert_int_equal(failed, calls.refused[0] != 0);
        calls_begin(0);
        dsdn_store_close(store);
        must(dsdn_store_open(calls.dir.text, &options, &store, NULL, test_error()));
        assert_true(failed || next_sequence() == 9);
        must(dsdn_store_link_segments(store, other, 13, test_error()));
        finish();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_closed_segments_between_the_two_ends_are_taken),
        cmocka_unit_test(a_segment_is_shared_indexed_and_durable_before_it_counts),
        cmocka_unit_test(another_history_is_refused),
        cmocka_unit_test(any_failure_leaves_a_log_that_opens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
