/* link: dsdn_folders --wrap=renameat2 */
/* Single keys, streams, sharing and payments of products/storage/client/folders/, and its patterns, addresses and progress
 * bar. */
#include "products/storage/client/folders/measure.h"
#include "products/storage/client/folders/meter.h"
#include "tests/support/fail_call.h"
#include "tests/support/folders_rig.h"

#include <sys/file.h>

#define COUNT(a) (sizeof(a) / sizeof *(a))

static struct folder_place place;

static void a_move_that_loses_is_a_conflict(void **state)
{
    struct folder_place to;
    (void)state;
    put("in/d/a", "a");
    put("in/d/b", "b");
    RIG_OK(up("in", "dsdn://test"));
    rig_put(side_start(1)->bucket, "d/a", "theirs");
    t.side->writer->held_back = true;
    RIG_OK(begin("dsdn://test/e", 0, &to));
    RIG_OK(begin("dsdn://test/d", 0, &place));
    RIG_OK(folder_move(&t.f, &place, &to, &rig.error));
    side_flush(&rig.sides[1]);
    t.side->writer->held_back = false;
    folder_release(&to);
    RIG_OK(end(&place, 0));
    assert_int_equal(t.f.totals.conflicts, 1);
    assert_string_equal(list("dsdn://test", true), "d/a e/b ");
    RIG_OK(move("dsdn://test/d/a", "dsdn://test/e"));
    assert_true(t.f.totals.moved == 1 && t.f.totals.conflicts == 0);
}

static int get(const char *address, uint64_t offset, uint64_t len, const char *path)
{
    RIG_OK(begin(address, 0, &place));
    return end(&place, folder_get(&t.f, &place, offset, len, path, -1, &rig.error));
}

static void a_range_ends_with_the_file_and_has_no_attributes(void **state)
{
    static const struct {
        uint64_t offset, len;
        const char *text;
    } ranges[] = {{1, 3, "ell"}, {1, 5, "ello"}, {0, 4, "hell"}, {5, 1, ""}, {0, UINT64_MAX, "hello"}};
    uint8_t *bytes;
    size_t len;
    (void)state;
    put("in/a", "hello");
    set_time("in/a", 1000, 0);
    RIG_OK(up("in", "dsdn://test"));
    for (size_t i = 0; i < COUNT(ranges); i++) {
        bool whole = strlen(ranges[i].text) == 5;
        RIG_OK(get("dsdn://test/a", ranges[i].offset, ranges[i].len, "out"));
        assert_string_equal(content("out"), ranges[i].text);
        assert_int_equal(t.f.totals.bytes, strlen(ranges[i].text));
        assert_int_equal(status_of("out").st_mode & 0777, whole ? 0644 : 0600);
        assert_int_equal(status_of("out").st_mtim.tv_sec == 1000, whole);
        RIG_OK(begin("dsdn://test/a", 0, &place));
        RIG_OK(end(&place, folder_get_bytes(&t.f, &place, ranges[i].offset, ranges[i].len, &bytes, &len,
                                            &rig.error)));
        assert_true(len == strlen(ranges[i].text) && !memcmp(bytes, ranges[i].text, len));
        free(bytes);
    }
    assert_int_equal(get("dsdn://test/a", 6, 1, "out"), DSDN_E_USAGE);
    t.options.replaces = false;
    assert_int_equal(get("dsdn://test/a", 0, 1, "out"), DSDN_E_EXISTS);
    t.options.dry_run = true;
    RIG_OK(get("dsdn://test/a", 0, 1, "other"));
    assert_string_equal(content("other"), "(missing)");
    assert_string_equal(content("out"), "hello");
}

static char payments[256];

static int note_payment(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    (void)self, (void)error;
    (void)snprintf(strchr(payments, 0), 64, "%u %u %u;", (unsigned)bytes, (unsigned)files, settings->copies);
    return DSDN_OK;
}

static int send_one(struct folder_source source)
{
    *payments = 0;
    RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
    t.f.host.fund = note_payment;
    return end(&place, folder_send(&t.f, &source, 1, &place, &t.bucket, &rig.error));
}

static void only_changes_are_paid_for(void **state)
{
    const struct folder_source folder = {"in", "", -1};
    (void)state;
    put("in/a", "1");
    put("in/b", "22");
    RIG_OK(send_one(folder));
    assert_string_equal(payments, "3 2 3;");
    t.bucket.settings.copies = 5; /* only for a new bucket */
    RIG_OK(send_one(folder));
    assert_string_equal(payments, "");
    put("in/b", "4444");
    assert_int_equal(unlink("in/a"), 0);
    t.options.deletes = true;
    RIG_OK(send_one(folder));
    assert_string_equal(payments, "4 2 3;");
    t.bucket.which = BUCKET_SET_COPIES | BUCKET_SET_ENC;
    t.bucket.settings.enc = DSDN_FILE_AES;
    RIG_OK(send_one(folder));
    assert_string_equal(payments, "0 0 5;");
    const struct bucket_settings *settings = bucket_settings(side_start(1)->bucket);
    assert_true(settings->copies == 5 && settings->enc == DSDN_FILE_AES);
}

static unsigned copies_after_upload(uint8_t copies, struct bucket_erasure code)
{
    t.bucket.which = code.data ? BUCKET_SET_ERASURE : BUCKET_SET_COPIES;
    t.bucket.settings.copies = copies;
    t.bucket.settings.features.erasure = code;
    RIG_OK(up("in", "dsdn://test"));
    unsigned now = bucket_copies(bucket_settings(side_start(1)->bucket));
    side_stop(&rig.sides[1]);
    return now;
}

static void an_upload_never_weakens_stored_data(void **state)
{
    const struct bucket_erasure none = {0};
    (void)state;
    side_flush(side_start(1));
    side_stop(&rig.sides[1]);
    put("in/a", "1");
    assert_int_equal(copies_after_upload(2, none), 2); /* it was empty */
    assert_int_equal(copies_after_upload(1, none), 2);
    assert_non_null(strstr(t.events, "W:test"));
    assert_int_equal(copies_after_upload(3, none), 3);
    assert_non_null(strstr(t.events, "W:test"));
    assert_int_equal(copies_after_upload(3, (struct bucket_erasure){8, 4}), 3);
    assert_int_equal(copies_after_upload(3, (struct bucket_erasure){8, 8}), 9);
    assert_int_equal(copies_after_upload(3, none), 9);
}

static void a_stream_is_stored_whole_or_not_at_all(void **state)
{
    static const off_t sizes[] = {0, BUCKET_FEED_MAX - 1, BUCKET_FEED_MAX, BUCKET_FEED_MAX + 1};
    int fd = open("stream", O_RDWR | O_CREAT, 0600);
    (void)state;
    for (size_t i = 0; i < COUNT(sizes); i++) {
        assert_true(ftruncate(fd, sizes[i]) == 0 && lseek(fd, 0, SEEK_SET) == 0);
        RIG_OK(send_one((struct folder_source){NULL, "whole", fd}));
        assert_true(t.f.totals.copied == 1 && t.f.totals.bytes == (uint64_t)sizes[i]);
        assert_true(strtol(payments, NULL, 10) >= sizes[i]);
    }
    assert_true(lseek(fd, -10, SEEK_END) > 0);
    t.turns_left = 1;
    assert_int_equal(send_one((struct folder_source){NULL, "cancelled", fd}), DSDN_E_INTERRUPTED);
    close(fd);
    fd = open(".", O_RDONLY);
    assert_int_not_equal(send_one((struct folder_source){NULL, "unreadable", fd}), DSDN_OK);
    close(fd);
    assert_string_equal(list("dsdn://test", true), "whole ");
}

static void expect_type(const char *key, const char *type)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(t.side->bucket, bucket_key_of(key), &e, &rig.error));
    assert_string_equal(bucket_entry_attribute(e, "content-type"), type);
    assert_int_equal(e->attribute_cnt, 3);
    free(e);
}

static void a_given_type_replaces_the_guess_and_outlasts_a_new_mode(void **state)
{
    (void)state;
    open_test_bucket();
    put("in/a.png", "a");
    RIG_OK(up("in", "dsdn://test"));
    expect_type("a.png", "image/png");
    t.options.type = "text/x";
    RIG_OK(up("in", "dsdn://test"));
    assert_true(t.f.totals.copied == 1 && t.f.totals.unchanged == 0);
    t.options.type = NULL;
    assert_int_equal(chmod("in/a.png", 0600), 0);
    RIG_OK(up("in", "dsdn://test"));
    assert_int_equal(t.f.totals.updated, 1);
    expect_type("a.png", "text/x");
}

static void a_removal_takes_only_what_it_names(void **state)
{
    static const char *const keys[] = {"a", "a.b", "a/x", "a0", "ab/y"};
    static const struct {
        const char *address, *events;
    } cases[] = {{"dsdn://test/a", "X:a "},
                 {"dsdn://test/a", "X:a/x "},
                 {"dsdn://test/a", ""},
                 {"dsdn://test/a0/", ""},
                 {"dsdn://test", "X:a.b X:a0 X:ab/y "}};
    (void)state;
    open_test_bucket();
    for (size_t i = 0; i < COUNT(keys); i++) plant(keys[i], "x", NULL);
    for (size_t i = 0; i < 2 * COUNT(cases); i++) {
        t.options.dry_run = i % 2 == 0;
        RIG_OK(begin(cases[i / 2].address, 0, &place));
        assert_int_equal(end(&place, folder_remove(&t.f, &place, &rig.error)),
                         *cases[i / 2].events ? DSDN_OK : DSDN_E_NOT_FOUND);
        assert_string_equal(t.events, cases[i / 2].events);
    }
}

static int share(const char *address, const uint8_t reader[32])
{
    RIG_OK(begin(address, 0, &place));
    return end(&place, folder_share(&t.f, &place, reader, &rig.error));
}

static void only_a_whole_bucket_is_shared(void **state)
{
    struct dsdn_sign_key reader;
    (void)state;
    dsdn_sign_key_from_seed(&reader, (uint8_t[32]){7});
    open_test_bucket();
    plant("d/a", "a", NULL);
    assert_int_equal(share("dsdn://test/d", reader.public_key), DSDN_E_USAGE);
    assert_int_equal(share("dsdn://test", (uint8_t[32]){0}), DSDN_E_USAGE);
    uint64_t serial = space_serial(t.side->space);
    for (int i = 0; i < 2; i++) RIG_OK(share("dsdn://test", reader.public_key));
    assert_int_equal(space_serial(t.side->space), serial + 1);
    assert_int_equal(bucket_settings(t.side->bucket)->reader_cnt, 1);
    assert_memory_equal(bucket_settings(t.side->bucket)->readers[0], reader.public_key, 32);
}

static void refused_commands_change_nothing(void **state)
{
    static const struct folder_source twins[] = {{"in/a", "x", -1}, {"in", "x", -1}};
    (void)state;
    put("in/a", "a");
    put("out/" FOLDER_PART "1-0", "in use");
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(up("in", "dsdn://other"));
    uint64_t serial = space_serial(t.side->space);
    assert_int_equal(move("dsdn://test/a", "dsdn://other/b"), DSDN_E_USAGE);
    assert_int_equal(move("dsdn://test", "dsdn://test/b"), DSDN_E_USAGE);
    RIG_OK(begin("dsdn://test", 0, &place));
    assert_int_equal(folder_send(&t.f, twins, 2, &place, &t.bucket, &rig.error), DSDN_E_USAGE);
    place.foreign = true;
    assert_int_equal(end(&place, folder_remove(&t.f, &place, &rig.error)), DSDN_E_LOCKED);
    assert_int_equal(space_serial(t.side->space), serial);
    int lock = open("out", O_RDONLY);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    assert_int_equal(down("dsdn://test", "out"), DSDN_E_LOCKED);
    assert_string_equal(content("out/" FOLDER_PART "1-0"), "in use");
    close(lock);
}

static void lengths_of_addresses_and_names(void **state)
{
    static const struct {
        int first, second;
        bool valid;
    } parts[] = {{2, 1, false},   {3, 1024, true}, {3, 1025, false}, {63, 1, true},
                 {64, 63, false}, {64, 65, false}, {65, 64, false},  {64, 64, true}};
    struct folder_address a;
    char text[1200], name[BUCKET_NAME_MAX + 1];
    (void)state;
    for (size_t i = 0; i < COUNT(parts); i++) {
        (void)snprintf(text, sizeof text, "dsdn://%0*d/%0*d", parts[i].first, 1, parts[i].second, 2);
        assert_int_equal(folder_address_parse(text, &a, NULL) == DSDN_OK, parts[i].valid);
    }
    assert_true(!*a.name && !*a.key && a.id.owner[31] == 1 && a.id.head[31] == 2);
    (void)snprintf(text, sizeof text, "%0256d", 0);
    assert_true(folder_path_fault(text) && !folder_path_fault(text + 1) && !folder_path_fault(".../.a/b./"));
    assert_true(!folder_bucket_name(text, name, NULL) && strlen(name) == 63);
    assert_true(!folder_bucket_name("_AZ__az09", name, NULL) && !strcmp(name, "az-az09"));
    assert_true(!folder_bucket_name("a{b`c[d@e:f/g", name, NULL) && !strcmp(name, "a-b-c-d-e-f-g"));
    assert_true(!folder_bucket_name("ABC", name, NULL) && !strcmp(name, "abc"));
}

static void the_rate_is_that_of_the_last_seconds(void **state)
{
    static const struct {
        uint64_t ms, done, total;
        const char *end;
    } steps[] = {{0, 0, 2046, "] 0%"},
                 {999, 1023, 2046, "] 50%"},
                 {1000, 1023, 2046, "] 50% 1023 B/s ETA 0:01"},
                 {2000, 2048, 3601 << 10, "] 0% 1.0 KiB/s ETA 59:59"},
                 {2000, 2048, 3602 << 10, "] 0% 1.0 KiB/s ETA 1:00:00"},
                 {2000, 2048, 1 << 30, "] 0% 1.0 KiB/s ETA 99:59:59"},
                 {3000, 5000, 4000, "] 100%"},
                 {4000, 40, 4000, "] 1%"}};
    struct meter meter = {.cnt = 0};
    char bar[METER_CAP];
    (void)state;
    for (size_t i = 0; i < COUNT(steps); i++) {
        meter_draw(&meter, steps[i].ms, steps[i].done, steps[i].total, bar);
        assert_string_equal(strchr(bar, ']'), steps[i].end);
    }
    for (uint64_t i = 0; i < METER_SAMPLES; i++) {
        meter_draw(&meter, 5000 + 1000 * i, 2000 + 10 * i, 4000, bar);
        assert_int_equal(strstr(bar, " 10 B/s") != NULL, i == METER_SAMPLES - 1);
    }
}

static void measuring_counts_what_an_upload_stores(void **state)
{
    uint64_t bytes = 9, entries = 9;
    (void)state;
    put("in/group/a", "1");
    put("in/private/b", "22");
    put("in/home/key", "secret");
    put("in/" FOLDER_PART "1-0", "unfinished");
    assert_false(chmod("in/group", 0775) || chmod("in/private", 0750) || symlink("four", "in/link"));
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(folder_measure(&t.f, "in", &bytes, &entries, &rig.error));
    assert_true(bytes == 7 && entries == 4 && t.f.totals.bytes == 7 && t.f.totals.copied == 4);
    assert_string_equal(content("in/" FOLDER_PART "1-0"), "unfinished");
    assert_int_equal(folder_measure(&t.f, "in/home", &bytes, &entries, &rig.error), DSDN_E_USAGE);
}

static void keys_without_attributes_get_the_modes_of_their_bucket(void **state)
{
    (void)state;
    for (int is_public = 0; is_public < 2; is_public++) {
        const char *address = is_public ? "dsdn://open" : "dsdn://test";
        struct bucket_entry *e;
        if (is_public) t.bucket.settings.enc = DSDN_FILE_PLAIN;
        RIG_OK(begin(address, FOLDER_NEW, &place));
        *payments = 0;
        t.f.host.fund = note_payment;
        assert_int_not_equal(folder_send_bytes(&t.f, bucket_key_of("12"), "", &place, &t.bucket, &rig.error),
                             0);
        RIG_OK(folder_send_bytes(&t.f, bucket_key_of("12"), "a", &place, &t.bucket, &rig.error));
        assert_string_equal(payments, "2 1 3;");
        RIG_OK(folder_entry(&t.f, &place, "a", &e, &rig.error));
        e->time_ms = 5250;
        const struct folder_file file = folder_file_of_entry(&place, "a", e);
        assert_true(!file.has_mode && file.time.tv_sec == 5 && file.time.tv_nsec == 250000000);
        free(e);
        RIG_OK(end(&place, 0));
        for (int i = 0; i < 2; i++) RIG_OK(down(address, "out"));
        assert_int_equal(t.f.totals.unchanged, 1);
        assert_int_equal(status_of("out").st_mode & 0777, is_public ? 0755 : 0700);
        assert_int_equal(status_of("out/a").st_mode & 0777, is_public ? 0644 : 0600);
        assert_false(unlink("out/a") || rmdir("out"));
    }
}

static void a_download_changes_modes_only_if_it_may_replace(void **state)
{
    (void)state;
    open_test_bucket();
    plant("d/", "", "40550");
    plant("d/a", "a", "100640");
    t.options.dry_run = true;
    RIG_OK(down("dsdn://test", "out"));
    assert_string_equal(t.events, "D:d/ D:d/a ");
    assert_int_equal(access("out", F_OK), -1);
    t.options.dry_run = false;
    RIG_OK(down("dsdn://test", "out"));
    assert_int_equal(status_of("out/d").st_mode & 0777, 0750);
    assert_int_equal(chmod("out/d/a", 0600), 0);
    put("out/" FOLDER_PART "1-0", "");
    for (int step = 0; step < 3; step++) {
        t.options = (struct folder_options){.dry_run = step == 0, .replaces = step != 1};
        RIG_OK(down("dsdn://test", "out"));
        assert_string_equal(t.events, step == 1 ? "" : "T:d/a ");
        assert_int_equal(status_of("out/d/a").st_mode & 0777, step == 2 ? 0640 : 0600);
        assert_int_equal(count_entries("out"), step ? 1 : 2);
    }
    t.options.deletes = true; /* which spares the entry of the folder itself */
    RIG_OK(up("out/d", "dsdn://test/d"));
    assert_string_equal(t.events, "");
}

static void size_and_kind_count_at_the_same_time_stamp(void **state)
{
    (void)state;
    for (int step = 0; step < 3; step++) {
        put("in/a", step ? "22" : "1");
        if (step == 2) assert_false(unlink("in/a") || symlink("22", "in/a"));
        assert_int_equal(
            utimensat(AT_FDCWD, "in/a", (struct timespec[]){{9, 0}, {9, 0}}, AT_SYMLINK_NOFOLLOW), 0);
        RIG_OK(up("in", "dsdn://test"));
        assert_string_equal(t.events, "U:a ");
    }
}

static bool lacks_noreplace;

/* Another program creates the file "taken" just before it would get that name. */
INSTEAD(int, renameat2, (int from_dir, const char *from, int to_dir, const char *to, unsigned flags))
{
    if (!strcmp(to, "taken")) put("out/taken", "theirs");
    errno = EINVAL;
    return lacks_noreplace ? -1 : __real_renameat2(from_dir, from, to_dir, to, flags);
}

static void a_file_that_appears_during_a_download_stays(void **state)
{
    (void)state;
    put("in/free", "ours");
    put("in/taken", "ours");
    RIG_OK(up("in", "dsdn://test"));
    for (int i = 0; i < 2; i++) {
        lacks_noreplace = !i;
        assert_int_equal(down("dsdn://test", "out"), DSDN_E_INCOMPLETE);
        assert_string_equal(t.events, "D:free F:taken ");
        assert_string_equal(content("out/taken"), "theirs");
        assert_false(unlink("out/free") || unlink("out/taken") || rmdir("out"));
    }
}

static void a_full_disk_or_lack_of_memory_stops_the_other_files(void **state)
{
    (void)state;
    RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
    assert_int_equal(folder_excuse(&t.f, "a", DSDN_E_NO_SPACE, &rig.error), DSDN_E_NO_SPACE);
    assert_int_equal(folder_excuse(&t.f, "b", DSDN_E_NO_MEMORY, &rig.error), DSDN_E_NO_MEMORY);
    assert_int_equal(folder_excuse(&t.f, "c", DSDN_E_IO, &rig.error), DSDN_OK);
    t.turns_left = 1;
    RIG_OK(folder_work(&t.f, (1 << 20) - 1, &rig.error));
    assert_int_equal(folder_excuse(&t.f, "d", folder_work(&t.f, 1, &rig.error), &rig.error),
                     DSDN_E_INTERRUPTED);
    assert_string_equal(t.events, "F:c ");
}

static void folders_merge_and_a_refused_move_moves_nothing(void **state)
{
    static const char *const keys[] = {"d/", "d/a", "d/b", "to/d/", "to/d/b", "e\xcc\x81"};
    (void)state;
    open_test_bucket();
    for (size_t i = 0; i < COUNT(keys); i++) plant(keys[i], "", NULL);
    t.options.replaces = false;
    assert_int_equal(move("dsdn://test/d", "dsdn://test/to"), DSDN_E_EXISTS);
    assert_string_equal(t.events, "");
    RIG_OK(move("dsdn://test/d/b", "dsdn://test/d/bb"));
    RIG_OK(move("dsdn://test/d", "dsdn://test/to"));
    RIG_OK(move("dsdn://test/\xc3\xa9", "dsdn://test/\xc3\xa8"));
    assert_string_equal(list("dsdn://test", true), "to/d/ to/d/a to/d/b to/d/bb \xc3\xa8 ");
    assert_string_equal(list("dsdn://test/to/d/b", false), "b ");
}

static void the_origin_is_a_keyed_hash_of_the_host_and_the_path(void **unused)
{
    (void)unused;
    char input[46 + HOST_NAME_MAX + 1 + PATH_MAX] = "dsdn/folder/1", hex[33];
    struct bucket_entry *e;
    uint8_t hash[32];
    open_test_bucket();
    put("in/a", "a");
    put("other/b", "b");
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(up("other", "dsdn://test"));
    memcpy(input + 14, rig.key.secret, 32);
    assert_int_equal(gethostname(input + 46, HOST_NAME_MAX + 1), 0);
    char *path = strchr(input + 46, 0) + 1;
    assert_non_null(realpath("in", path));
    dsdn_sha256(input, (size_t)(path - input) + strlen(path) + 1, hash);
    dsdn_hex_encode(hash, 16, hex);
    RIG_OK(bucket_get(t.side->bucket,
                      (struct dsdn_view){(const uint8_t[]){BUCKET_INTERNAL, BUCKET_FOLDER}, 2}, &e,
                      &rig.error));
    assert_string_equal(bucket_entry_attribute(e, ":origin"), hex);
    free(e);
    t.bucket.exclusive = true;
    RIG_OK(up("other", "dsdn://test/below"));
    RIG_OK(send_one((struct folder_source){"other", "named", -1}));
}

static void a_long_stream_pays_ahead_in_growing_steps(void **unused)
{
    (void)unused;
    const int fd = open("stream", O_RDWR | O_CREAT, 0600);
    assert_int_equal(ftruncate(fd, (2 << 20) + 1), 0);
    t.bucket.settings.copies = 2;
    *payments = 0;
    RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
    t.f.host.fund = note_payment;
    t.f.done = 15 << 20;
    RIG_OK(end(&place,
               folder_send(&t.f, &(struct folder_source){NULL, "a", fd}, 1, &place, &t.bucket, &rig.error)));
    assert_string_equal(payments, "16777216 1 2;20971520 1 2;");
    close(fd);
}

static void moves_and_readers_are_paid_for_but_dry_runs_are_not(void **unused)
{
    (void)unused;
    struct folder_place to;
    struct dsdn_sign_key reader;
    put("in/d/a", "1");
    put("in/d/b", "2");
    t.bucket.settings.copies = 4;
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(begin("dsdn://test", 0, &to));
    RIG_OK(begin("dsdn://test/d", 0, &place));
    *payments = 0;
    t.f.host.fund = note_payment;
    for (uint8_t i = 1; i <= 2; i++) {
        dsdn_sign_key_from_seed(&reader, (uint8_t[32]){i});
        RIG_OK(folder_share(&t.f, &to, reader.public_key, &rig.error));
    }
    assert_int_equal(bucket_settings(to.bucket)->reader_cnt, 2);
    memcpy(to.key, "e/", 3);
    for (int i = 0; i < 2; i++) {
        t.f.options.dry_run = !i;
        RIG_OK(folder_move(&t.f, &place, &to, &rig.error));
    }
    assert_string_equal(payments, "0 1 4;0 1 4;0 2 4;");
    assert_int_equal(t.f.totals.bytes, 0);
    folder_release(&to);
    RIG_OK(end(&place, 0));
}

static uint64_t shown[2];

static void note_progress(void *self, uint64_t done, uint64_t total)
{
    (void)self;
    shown[0] = done;
    shown[1] = total;
}

static void expect_progress(uint64_t done, uint64_t total)
{
    t.f.host.progress = note_progress;
    RIG_OK(folder_work(&t.f, 1 << 20, &rig.error));
    assert_true(shown[0] == done && shown[1] == total && !t.f.work);
}

static void uploaded_bytes_count_once_they_are_stored(void **unused)
{
    (void)unused;
    put("in/a", "12345");
    for (int i = 0; i < 2; i++) {
        RIG_OK(begin("dsdn://test", FOLDER_NEW, &place));
        RIG_OK(
            i ? folder_send_bytes(&t.f, bucket_key_of("67890"), "b", &place, &t.bucket, &rig.error)
              : folder_send(&t.f, &(struct folder_source){"in", "", -1}, 1, &place, &t.bucket, &rig.error));
        expect_progress(0, 5);
        RIG_OK(end(&place, 0));
        expect_progress(5, 5);
    }
    RIG_OK(down("dsdn://test", "out"));
    expect_progress(10, 10);
    RIG_OK(get("dsdn://test/a", 2, 9, "part"));
    expect_progress(3, 3);
}

static void a_link_is_stored_without_a_type_and_saved_without_its_mode(void **unused)
{
    (void)unused;
    struct bucket_entry *e;
    open_test_bucket();
    assert_false(mkdir("in", 0755) || symlink("x", "in/a.png"));
    RIG_OK(up("in", "dsdn://test"));
    RIG_OK(bucket_get(t.side->bucket, bucket_key_of("a.png"), &e, &rig.error));
    assert_null(bucket_entry_attribute(e, "content-type"));
    assert_string_equal(bucket_entry_attribute(e, FOLDER_MODE), "41471");
    free(e);
    RIG_OK(get("dsdn://test/a.png", 0, UINT64_MAX, "out"));
    assert_string_equal(t.events, "W:a.png D:a.png ");
    assert_int_equal(status_of("out").st_mode, S_IFREG | 0600);
}

static void replace_in_the_same_pack(void)
{
    rig_put(t.side->bucket, "a", "2");
}

static void new_attributes_are_not_put_on_a_neighbour_in_the_pack(void **unused)
{
    (void)unused;
    open_test_bucket();
    rig_put(t.side->bucket, "a", "1");
    put("in/a", "1");
    t.options.checksum = true;
    t.on_fund = replace_in_the_same_pack;
    assert_int_equal(up("in", "dsdn://test"), DSDN_E_INCOMPLETE);
    assert_string_equal(t.events, "F:a ");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_move_that_loses_is_a_conflict),
        TEST(a_range_ends_with_the_file_and_has_no_attributes),
        TEST(only_changes_are_paid_for),
        TEST(a_stream_is_stored_whole_or_not_at_all),
        TEST(a_given_type_replaces_the_guess_and_outlasts_a_new_mode),
        TEST(a_removal_takes_only_what_it_names),
        TEST(an_upload_never_weakens_stored_data),
        TEST(only_a_whole_bucket_is_shared),
        TEST(refused_commands_change_nothing),
        cmocka_unit_test(lengths_of_addresses_and_names),
        cmocka_unit_test(the_rate_is_that_of_the_last_seconds),
        TEST(measuring_counts_what_an_upload_stores),
        TEST(keys_without_attributes_get_the_modes_of_their_bucket),
        TEST(a_download_changes_modes_only_if_it_may_replace),
        TEST(size_and_kind_count_at_the_same_time_stamp),
        TEST(a_file_that_appears_during_a_download_stays),
        TEST(a_full_disk_or_lack_of_memory_stops_the_other_files),
        TEST(folders_merge_and_a_refused_move_moves_nothing),
        TEST(the_origin_is_a_keyed_hash_of_the_host_and_the_path),
        TEST(a_long_stream_pays_ahead_in_growing_steps),
        TEST(moves_and_readers_are_paid_for_but_dry_runs_are_not),
        TEST(uploaded_bytes_count_once_they_are_stored),
        TEST(a_link_is_stored_without_a_type_and_saved_without_its_mode),
        TEST(new_attributes_are_not_put_on_a_neighbour_in_the_pack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
