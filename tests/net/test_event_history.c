/* The history of a feed: which IDs it knows and what follows them, over restarts, crashes and a full disk. */
#include "net/server/event_history.h"
#include "tests/support/store_util.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SEGMENT = 1000, EVENTS = 60 };

static char folder[64], path[80], old_path[96], rest[4 * SEGMENT];
static char ids[EVENTS][EVENT_ID_LEN + 1];

static int set_up(void **state)
{
    (void)state;
    snprintf(folder, sizeof folder, "/tmp/dsdn-events-XXXXXX");
    if (!mkdtemp(folder)) return -1;
    snprintf(path, sizeof path, "%s/events", folder);
    snprintf(old_path, sizeof old_path, "%s.old", path);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    unlink(path);
    unlink(old_path);
    return rmdir(folder);
}

static void append(struct event_history *h, int number)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 256, 0);
    dsdn_text_format(&text, "data: %02d\n", number);
    event_history_append(h, &text, 0);
    dsdn_text_free(&text);
    memcpy(ids[number], event_history_last_id(h), sizeof ids[number]);
}

/* The data and the gaps after an ID, such as "04 gap 05 ". */
static const char *after(const struct event_history *h, const char *id)
{
    static char found[512];
    uint64_t position;
    size_t len = 0, used = 0;
    if (!event_history_find(h, id, &position)) return "unknown";
    for (size_t got; position < event_history_end(h); position += got, len += got) assert_true(got = event_history_read(h, position, rest + len, 7));
    rest[len] = found[0] = 0;
    for (const char *at = rest; (at = strstr(at, "data: ")); at++) used += (size_t)sprintf(found + used, at[6] == '{' ? "gap " : "%.2s ", at + 6);
    return found;
}

static void resumes_until_an_id_is_too_old(void **state)
{
    struct event_history *h = event_history_open(&dsdn_io_system, path, SEGMENT, 1);
    (void)state;
    for (int i = 0; i < 4; i++) append(h, i);
    assert_string_equal(after(h, ids[1]), "02 03 ");
    assert_string_equal(after(h, ids[3]), "");
    for (int i = 4; i < EVENTS; i++) {
        event_history_close(h);
        h = event_history_open(&dsdn_io_system, path, SEGMENT, (uint64_t)i);
        append(h, i);
        char expected[40];
        snprintf(expected, sizeof expected, "%02d %02d %02d ", i - 2, i - 1, i);
        assert_string_equal(after(h, ids[i - 3]), expected);
    }
    assert_string_equal(after(h, ids[1]), "unknown");
    event_history_close(h);
}

static void knows_only_its_own_ids(void **state)
{
    struct event_history *h = event_history_open(&dsdn_io_system, path, SEGMENT, 1);
    char id[EVENT_ID_LEN + 2];
    (void)state;
    append(h, 0);
    append(h, 1);
    for (size_t i = 0; i <= EVENT_ID_LEN; i++) {
        snprintf(id, sizeof id, "%s%c", ids[0], 0);
        id[i] = id[i] == '7' ? '8' : '7';
        assert_string_equal(after(h, id), "unknown");
        id[i] = 0;
        assert_string_equal(after(h, id), i < EVENT_ID_LEN ? "unknown" : "01 ");
    }
    event_history_close(h);
}

/* Whatever length a crash leaves the file with, a client gets either what was kept and a gap, or is told that its ID is unknown. */
static void a_lost_tail_is_a_gap(void **state)
{
    (void)state;
    for (off_t lost = 1; lost < 110; lost += 3) {
        struct stat file;
        unlink(path);
        struct event_history *h = event_history_open(&dsdn_io_system, path, SEGMENT, 1);
        for (int i = 0; i < 3; i++) append(h, i);
        uint64_t end = event_history_end(h);
        event_history_close(h);
        assert_int_equal(stat(path, &file), 0);
        assert_int_equal(truncate(path, file.st_size - lost), 0);
        bool kept = (uint64_t)(file.st_size - lost) >= end;
        h = event_history_open(&dsdn_io_system, path, SEGMENT, 2);
        append(h, 3);
        assert_string_equal(after(h, ids[2]), kept ? "gap 03 " : "unknown");
        assert_string_equal(after(h, ids[0]), kept ? "01 02 gap 03 " : (uint64_t)(file.st_size - lost) >= end - 40 ? "01 gap 03 " : "gap 03 ");
        event_history_close(h);
    }
}

static ssize_t no_space(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    (void)self, (void)fd, (void)bytes, (void)len, (void)offset;
    errno = ENOSPC;
    return -1;
}

static void a_failed_write_is_not_skipped_silently(void **state)
{
    struct dsdn_io io = dsdn_io_system;
    struct event_history *h = event_history_open(&io, path, SEGMENT, 1);
    (void)state;
    append(h, 0);
    io.pwrite = no_space;
    append(h, 1);
    assert_string_equal(after(h, ids[1]), "");
    io.pwrite = dsdn_io_system.pwrite;
    append(h, 2);
    append(h, 3);
    event_history_close(h);
    h = event_history_open(&io, path, SEGMENT, 2);
    assert_string_equal(after(h, ids[0]), "unknown");
    assert_string_equal(after(h, ids[2]), "03 ");
    event_history_close(h);
}

static struct dsdn_io watched;
static char calls[16], failing_call;

static bool call_fails(char letter)
{
    size_t len = strlen(calls);
    snprintf(calls + len, sizeof calls - len, "%c", letter);
    errno = EIO;
    return letter == failing_call;
}

static int watch_sync(void *self, int fd)
{
    (void)self, (void)fd;
    return call_fails('s') ? -1 : 0;
}

static int watch_rename(void *self, const char *from, const char *to)
{
    return call_fails('m') ? -1 : dsdn_io_system.rename(self, from, to);
}

static ssize_t watch_write(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    return call_fails('w') ? -1 : dsdn_io_system.pwrite(self, fd, bytes, len, offset);
}

/* The start (38 bytes) and events 0 to 3 (40 bytes each) fill the old file exactly.  Events 4 and 5 are in
 * the current one. */
static struct event_history *two_files(char failing)
{
    watched = dsdn_io_system;
    watched.fsync = watch_sync;
    watched.rename = watch_rename;
    watched.pwrite = watch_write;
    failing_call = failing;
    *calls = 0;
    unlink(path);
    unlink(old_path);
    struct event_history *h = event_history_open(&watched, path, 198, 1);
    for (int i = 0; i < 6; i++) append(h, i);
    return h;
}

static void expect_after_restart(int number, const char *expected)
{
    struct event_history *h = event_history_open(&dsdn_io_system, path, SEGMENT, 2);
    assert_string_equal(after(h, ids[number]), expected);
    event_history_close(h);
}

static void both_files_are_synced_before_the_stop_is_written(void **state)
{
    (void)state;
    event_history_close(two_files(0));
    assert_string_equal(calls, "wswwwwmwwssw");
    expect_after_restart(2, "03 04 05 ");

    struct event_history *h = two_files(0);
    failing_call = 's';
    event_history_close(h);
    expect_after_restart(4, "unknown");
}

static void a_file_that_cannot_be_renamed_or_read_is_not_served(void **state)
{
    struct event_history *h = two_files('m');
    (void)state;
    assert_string_equal(after(h, ids[3]), "unknown");
    event_history_close(h);
    h = two_files(0);
    assert_int_equal(truncate(old_path, 0), 0);
    assert_int_equal(event_history_read(h, 0, rest, 10), 0);
    event_history_close(h);
}

static void the_old_file_is_kept_only_if_no_event_is_missing_unnoticed(void **state)
{
    static const char *const damaged[] = {
        "", "data: 04\nid: 000000000001-0000000000ee\n.", "data: 04\nid: 000000000001+0000000000ee\n\n",
        "data: 04\nid: 000000000001-000000000ee.\n\n", "data: 04\nid: 000000000001-000000000027\n\n"};
    (void)state;
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        event_history_close(two_files(0));
        spew_private(path, damaged[i]);
        expect_after_restart(2, "03 gap ");
    }
    event_history_close(two_files(0));
    assert_int_equal(truncate(old_path, 197), 0);
    expect_after_restart(1, "unknown");
    expect_after_restart(4, "05 ");
}

static void the_file_is_private_and_ids_hold_the_run_and_the_position(void **state)
{
    static const char expected[] =
        ":start\nid: 456789abcdef-000000000026\n\ndata: 00\nid: 456789abcdef-00000000004e\n\n"
        "\n:stop\nid: 456789abcdef-000000000074\n\n"
        ":start\nid: 000000000002-00000000009a\n\n";
    struct event_history *h = event_history_open(&dsdn_io_system, path, SEGMENT, 0x0123456789abcdef);
    struct stat file;
    (void)state;
    append(h, 0);
    assert_string_equal(after(h, "456789abcdef-000000000001"), "unknown");
    event_history_close(h);
    assert_true(!stat(path, &file) && (file.st_mode & 0777) == 0600 && !truncate(path, 900));
    h = event_history_open(&dsdn_io_system, path, SEGMENT, 2);
    assert_true(!stat(path, &file) && file.st_size == sizeof expected - 1);
    assert_int_equal(event_history_read(h, 0, rest, sizeof rest), sizeof expected - 1);
    assert_memory_equal(rest, expected, sizeof expected - 1);
    event_history_close(h);
}

static void an_old_file_that_overlaps_the_current_one_is_removed(void **state)
{
    (void)state;
    event_history_close(two_files(0));
    spew_private(old_path, "data: 04\nid: 000000000001-0000000000ee\n\n");
    expect_after_restart(4, "05 ");
    assert_int_equal(access(old_path, F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(resumes_until_an_id_is_too_old, set_up, tear_down),
        cmocka_unit_test_setup_teardown(knows_only_its_own_ids, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lost_tail_is_a_gap, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failed_write_is_not_skipped_silently, set_up, tear_down),
        cmocka_unit_test_setup_teardown(both_files_are_synced_before_the_stop_is_written, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_cannot_be_renamed_or_read_is_not_served, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_old_file_is_kept_only_if_no_event_is_missing_unnoticed, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_file_is_private_and_ids_hold_the_run_and_the_position, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_old_file_that_overlaps_the_current_one_is_removed, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
