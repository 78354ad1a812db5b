/* link: dsdn_deploy --wrap=space_step --wrap=client_space_open --wrap=client_space_close
 --wrap=client_space_wait --wrap=client_space_turn --wrap=client_space_progress --wrap=client_space_flush
 --wrap=client_space_fund --wrap=remote_calls --wrap=agent_now --wrap=clock_ticks
 --wrap=client_quote_placement --wrap=space_requests_ask --wrap=space_find --wrap=space_visit
 --wrap=space_create --wrap=bucket_configure --wrap=bucket_get --wrap=bucket_cursor_next --wrap=bucket_write
 --wrap=bucket_upload_new --wrap=bucket_upload_drain --wrap=bucket_upload_finish --wrap=bucket_download_read
 --wrap=bucket_history_read */
/* Commands on buckets when the space makes them wait or fails, and with content of more than one piece. */
#include "products/compute/client/deploy/store.h"
#include "products/storage/client/files/car.h"
#include "products/storage/formats/car/car.h"
#include "tests/support/client_space_rig.h"

#include <sys/resource.h>

/* ---- the calls of the space; those that it makes itself are left alone ---- */

static int depth;
static bool hesitates; /* each call returns AGAIN first */

static int interrupt(void *self, ERROR)
{
    (void)self;
    t.f.host.wait = on_wait;
    return dsdn_fail(why, DSDN_E_INTERRUPTED, "interrupted");
}

static int enter(const char *name, bool *repeated, ERROR)
{
    if (depth++) return DSDN_OK;
    *repeated = hesitates && !*repeated;
    if (*repeated) return dsdn_fail(why, DSDN_E_AGAIN, "%s", name);
    int rc = call_fails(name, why);
    if (rc == DSDN_E_AGAIN) t.f.host.wait = interrupt;
    return rc;
}

#define SPACE_CALL(name, parameters, arguments)                                                              \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        static bool repeated;                                                                                \
        int rc = enter(#name, &repeated, why);                                                               \
        if (!rc) rc = __real_##name arguments;                                                               \
        depth--;                                                                                             \
        return rc;                                                                                           \
    }

SPACE_CALL(space_find, (struct space * s, const char *name, struct bucket **b, ERROR), (s, name, b, why))
SPACE_CALL(space_visit,
           (struct space * s, const struct bucket_id *id, const uint8_t *root, struct bucket **b, ERROR),
           (s, id, root, b, why))
SPACE_CALL(space_create,
           (struct space * s, const struct bucket_settings *o, struct bucket **b, uint64_t *serial, ERROR),
           (s, o, b, serial, why))
SPACE_CALL(bucket_configure,
           (struct bucket * b, unsigned which, const struct bucket_settings *o, uint64_t *serial, ERROR),
           (b, which, o, serial, why))
SPACE_CALL(bucket_get, (struct bucket * b, struct dsdn_view key, struct bucket_entry **e, ERROR),
           (b, key, e, why))
SPACE_CALL(bucket_cursor_next, (struct bucket_cursor * c, struct bucket_entry **e, ERROR), (c, e, why))
SPACE_CALL(bucket_write,
           (struct bucket * b, const struct bucket_change *c, uint32_t cnt, unsigned flags, uint64_t *serial,
            ERROR),
           (b, c, cnt, flags, serial, why))
SPACE_CALL(bucket_upload_new, (struct bucket * b, uint64_t size, struct bucket_upload **u, ERROR),
           (b, size, u, why))
SPACE_CALL(bucket_upload_drain, (struct bucket_upload * u, ERROR), (u, why))
SPACE_CALL(bucket_upload_finish, (struct bucket_upload * u, struct bucket_entry *e, ERROR), (u, e, why))
SPACE_CALL(bucket_download_read, (struct bucket_download * d, struct dsdn_view *bytes, ERROR),
           (d, bytes, why))
SPACE_CALL(bucket_history_read, (struct bucket * b, struct bucket_history *h, ERROR), (b, h, why))

INSTEAD(bool, space_step, (struct space * s, uint64_t now_ms, uint64_t time_ms))
{
    depth++;
    bool changed = __real_space_step(s, now_ms, time_ms);
    depth--;
    return changed;
}

/* ---- sequences of commands, which check their results ---- */

/* The header, and the block "a" in a CID that contains it. */
static const char car[] = "\x1a\xa2\x65roots\x81\xd8\x2a\x46\0\1\x55\0\1a\x67version\1\6\1\x55\0\1aa";
enum { CAR_HEADER_LEN = 27 };

static void ignore_root(const char *cid)
{
    (void)cid;
}

static int import(const char *address, const char *path)
{
    return client_car_import(&w.space, &(struct car_job){address, path, true, ignore_root, false},
                             &t.bucket.settings, &rig.error);
}

static int export_to(const char *path)
{
    return client_car_export(&w.space, &(struct car_job){"dsdn://test", path, true, NULL, false}, &rig.error);
}

static void assert_file(const char *path, const void *expected, size_t expected_len)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    assert_true(len == expected_len && memcmp(bytes, expected, len) == 0);
    free(bytes);
}

static int import_and_export(void)
{
    spew("in.car", (const uint8_t *)car, sizeof car - 1);
    int rc = import("dsdn://test", "in.car");
    if (!rc) rc = import("dsdn://test", "in.car");
    if (!rc) rc = export_to("out.car");
    if (!rc) assert_file("out.car", car, sizeof car - 1);
    assert_int_equal(!status_of("out.car").st_mode, rc != 0);
    return rc;
}

static int deploy(const char *page)
{
    struct deploy_run run;
    put("site/index.html", page);
    return deploy_project(&w.client, "site", &w.options, &w.d, &run, &rig.error);
}

static int deploy_and_roll_back(void)
{
    int rc = deploy("longer");
    if (!rc) rc = deploy("two");
    if (!rc) rc = deploy_rollback(&w.client, &w.options, NULL, &w.d, &rig.error);
    assert_true(rc || w.d.bytes == 6);
    return rc;
}

static int sync_and_move(void)
{
    struct folder_place from, to;
    t.options.deletes = t.options.checksum = t.bucket.exclusive = true;
    put("in/a", "a");
    put("in/gone", "");
    int rc = up("in", "dsdn://test");
    assert_int_equal(unlink("in/gone"), 0);
    t.bucket.which = BUCKET_SET_COPIES;
    t.bucket.settings.copies = 4;
    if (rc || (rc = up("in", "dsdn://test"))) return rc;
    rc = begin("dsdn://test/a", 0, &from);
    to = (struct folder_place){.bucket = from.bucket, .id = from.id, .key = "d/b"};
    assert_true(rc || bucket_settings(from.bucket)->copies == 4);
    rc = end(&from, rc ? rc : folder_move(&t.f, &from, &to, &rig.error));
    if (!rc) rc = down("dsdn://test", "out");
    assert_true(rc || (count_entries("out") == 1 && strcmp(content("out/d/b"), "a") == 0));
    return rc;
}

static void restart(void)
{
    stop(NULL);
    start(NULL);
}

static void every_call_is_repeated_after_again(void **unused)
{
    int (*const sequences[])(void) = {import_and_export, deploy_and_roll_back, sync_and_move};
    (void)unused;
    hesitates = true;
    for (size_t i = 0; i < COUNT(sequences); i++, restart()) assert_int_equal(sequences[i](), DSDN_OK);
    hesitates = false;
}

static void no_failure_or_interruption_is_overlooked(void **unused)
{
    static const struct {
        int (*run)(void);
        int code, result;
    } cases[] = {{import_and_export, DSDN_E_IO, DSDN_E_IO},
                 {deploy_and_roll_back, DSDN_E_IO, DSDN_E_IO},
                 {sync_and_move, DSDN_E_AGAIN, DSDN_E_INTERRUPTED}};
    (void)unused;
    for (size_t i = 0; i < COUNT(cases); i++)
        for (unsigned n = 1;; n++) {
            restart();
            fail_call(n, cases[i].code);
            int rc = cases[i].run();
            if (!call_failed()) break;
            if (rc != cases[i].result)
                fail_msg("case %zu returned %d after call %u, of %s", i, rc, n, failed_name);
        }
}

static void a_failure_of_the_space_stops_the_other_files(void **unused)
{
    static const char *const names[] = {"bucket_upload_new", "bucket_upload_drain", "bucket_upload_finish",
                                        "bucket_write"};
    (void)unused;
    put_many(2);
    for (size_t i = 0; i < COUNT(names); i++) {
        fail_named(names[i], DSDN_E_IO);
        assert_int_equal(up("in", "dsdn://test/d"), DSDN_E_IO);
        assert_string_equal(t.events, "");
    }
}

/* ---- larger content ---- */

static uint8_t large[BUCKET_FEED_MAX + 1000];

static void fill_large(void)
{
    for (size_t i = 0; i < sizeof large; i += 499) large[i] = (uint8_t)(i % 251);
}

static void import_from_a_pipe(void)
{
    const int input = dup(STDIN_FILENO);
    int ends[2];
    assert_true(!pipe(ends) && write(ends[1], car, sizeof car - 1) > 0 && dup2(ends[0], STDIN_FILENO) >= 0 &&
                !close(ends[0]) && !close(ends[1]));
    RIG_OK(import("dsdn://test", "-"));
    assert_true(dup2(input, STDIN_FILENO) >= 0 && !close(input));
}

static void a_private_stream_is_paid_for_in_steps(void **unused)
{
    (void)unused;
    t.bucket.settings.enc = DSDN_FILE_XCHACHA;
    import_from_a_pipe();
    assert_int_equal(w.paid.bytes, (4 << 20) + CAR_HEADER_LEN - 1);
}

static void a_car_file_with_a_large_block_passes_the_standard_streams(void **unused)
{
    enum { START = CAR_HEADER_LEN + 3, BLOCK = START + 36, INDEX_BYTES = 1 << 20 };
    const int output = dup(STDOUT_FILENO);
    (void)unused;
    t.bucket.settings.enc = DSDN_FILE_PLAIN;
    w.space.client->options.home = "."; /* for the copy that is searched for secrets */
    import_from_a_pipe();
    assert_int_equal(w.paid.bytes, sizeof car - 2 + INDEX_BYTES);
    RIG_OK(export_to("out.car"));
    assert_int_equal(status_of("out.car").st_mode & 0777, 0644);
    assert_int_equal(import("dsdn://test", "missing"), DSDN_E_NOT_FOUND);

    fill_large();
    memcpy(large, car, CAR_HEADER_LEN);
    assert_int_equal(cid_varint_put(sizeof large - START, large + CAR_HEADER_LEN), 3);
    dsdn_store32(large + START, 0x20125501); /* CIDv1, raw, SHA-256 */
    dsdn_sha256(large + BLOCK, sizeof large - BLOCK, large + START + 4);
    spew("in.car", large, sizeof large);
    RIG_OK(import("dsdn://test", "in.car"));
    assert_int_equal(w.paid.bytes, sizeof large - 1 + INDEX_BYTES);
    int fd = open("out.car", O_WRONLY);
    assert_true(!fflush(stdout) && dup2(fd, STDOUT_FILENO) >= 0 && !close(fd));
    int rc = export_to("-");
    assert_true(dup2(output, STDOUT_FILENO) >= 0 && !close(output) && !rc);
    assert_file("out.car", large, sizeof large);

    fd = open("/dev/full", O_WRONLY);
    const int saved = dup(STDOUT_FILENO);
    assert_true(dup2(fd, STDOUT_FILENO) >= 0 && !close(fd));
    rc = export_to("-");
    assert_true(dup2(saved, STDOUT_FILENO) >= 0 && !close(saved));
    assert_true(rc && strstr(rig.error.message, "writing standard output"));
}

static void an_export_that_cannot_be_written_fails(void **unused)
{
    struct rlimit usual;
    (void)unused;
    RIG_OK(import_and_export());
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && !getrlimit(RLIMIT_FSIZE, &usual));
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){10, usual.rlim_max}), 0);
    int rc = export_to("out.car");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_true(rc && strstr(rig.error.message, "writing out.car"));
    assert_file("out.car", car, sizeof car - 1);
}

static uint64_t least_done;

static void note_progress(void *self, const struct dsdn_progress *p)
{
    (void)self;
    assert_true(p->done <= p->total);
    if (p->total >= sizeof large && p->done < least_done) least_done = p->done;
}

static void all_pieces_of_a_deployed_file_are_compared_and_read(void **unused)
{
    struct store s;
    struct bucket_entry *e;
    uint8_t *bytes;
    size_t len;
    bool same;
    (void)unused;
    fill_large();
    put("site/large", "");
    spew("site/large", large, sizeof large);
    w.client.options.progress = note_progress;
    least_done = sizeof large;
    RIG_OK(deploy("page"));
    assert_true(least_done < sizeof large / 2); /* bytes count once the nodes have them */
    RIG_OK(store_find(&s, &w.client, &w.options, false, &w.d, &rig.error));
    assert_int_equal(store_read(&s, s.bucket, "large", sizeof large - 1, &bytes, &len, &rig.error),
                     DSDN_E_TOO_LARGE);
    RIG_OK(store_read(&s, s.bucket, "large", sizeof large, &bytes, &len, &rig.error));
    assert_true(len == sizeof large && memcmp(bytes, large, len) == 0);
    RIG_OK(bucket_get(s.bucket, bucket_key_of("large"), &e, &rig.error));
    const struct store_content c = {"large", len, bytes, -1};
    for (int i = 0; i < 4; i++) {
        e->parts = i == 1;
        e->attribute_cnt = i == 2;
        bytes[len - 1] ^= i == 3;
        RIG_OK(store_is_same(&s, &c, e, &same, &rig.error));
        assert_int_equal(same, !i);
    }
    w.turn_rc = DSDN_E_INTERRUPTED;
    assert_int_equal(store_is_same(&s, &c, e, &same, &rig.error), DSDN_E_INTERRUPTED);
    for (int i = 1; i <= 64; i++)
        assert_int_equal(store_delete(&s, e->key, &rig.error), i < 64 ? DSDN_OK : DSDN_E_INTERRUPTED);
    free(e);
    free(bytes);
    RIG_OK(store_close(&s, DSDN_OK));
}

static void all_pieces_of_bytes_in_memory_are_stored_and_compared(void **unused)
{
    struct folder_place place;
    (void)unused;
    fill_large();
    for (int i = 0; i < 2; i++) {
        t.options.dry_run = !i;
        RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
        assert_null(place.bucket);
        RIG_OK(end(&place, folder_send_bytes(&t.f, (struct dsdn_view){large, sizeof large}, "a", &place,
                                             &t.bucket, &rig.error)));
        assert_int_equal(t.f.totals.bytes, sizeof large);
    }
    put("in/a", "");
    t.options.dry_run = t.options.checksum = true;
    for (int i = 0; i < 2; i++, large[sizeof large - 1]++) {
        spew("in/a", large, sizeof large);
        RIG_OK(up("in", "dsdn://test"));
        assert_string_equal(t.events, i ? "U:a " : "T:a ");
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_call_is_repeated_after_again),
        TEST(no_failure_or_interruption_is_overlooked),
        TEST(a_failure_of_the_space_stops_the_other_files),
        TEST(a_private_stream_is_paid_for_in_steps),
        TEST(a_car_file_with_a_large_block_passes_the_standard_streams),
        TEST(an_export_that_cannot_be_written_fails),
        TEST(all_pieces_of_a_deployed_file_are_compared_and_read),
        TEST(all_pieces_of_bytes_in_memory_are_stored_and_compared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
