/* link: dsdn_deploy dsdn_folders */
/* What a backup stores and restores, and which of its snapshots expire. */
#include "products/storage/client/backup/run.h"
#include "products/storage/client/backup/snapshots.h"
#include "tests/support/folders_rig.h"
#include "tests/support/skip.h"

#include <sys/prctl.h>
#include <sys/xattr.h>

enum { OWNER = 1234, GROUP = 5678, DAY_MS = 86400000 };

static char address[2 * PATH_MAX], last_snapshot[BUCKET_SNAPSHOT_NAME_MAX + 1];

static uint64_t time_of_log(void *self)
{
    (void)self;
    return rig.net->time_ms;
}

/* Returns how many files or paths have failed. */
static uint64_t back_up(const char *name)
{
    const struct folder_bucket bucket = {.settings = {.name = "safe", .enc = DSDN_FILE_XCHACHA, .copies = 3}};
    char here[PATH_MAX];
    (void)snprintf(address, sizeof address, "dsdn://safe%s/%s", getcwd(here, sizeof here), name);
    struct folder_place place;
    t.home = "home";
    (void)mkdir(t.home, 0700);
    RIG_OK(begin("dsdn://safe", FOLDER_NEW, &place));
    struct backup_request request = {0};
    struct backup_home home = {.dir = t.home, .bucket = "safe"};
    struct backup_job job = {.request = &request, .home = &home, .f = &t.f, .top = &place, .bucket = &bucket, .now_ms = time_of_log};
    word_list_add(&request.named.paths, "%s", address + strlen("dsdn://safe"));
    RIG_OK(backup_prepare(&job, &rig.error));
    RIG_OK(backup_run(&job, &rig.error));
    memcpy(last_snapshot, job.snapshot, sizeof last_snapshot);
    backup_job_free(&job);
    backup_request_free(&request);
    folder_release(&place);
    return t.f.totals.failed;
}

static struct stat stat_of(const char *path)
{
    struct stat st;
    assert_int_equal(lstat(path, &st), 0);
    return st;
}

static void special_bits_and_attributes_come_back(void **state)
{
    (void)state;
    char value[8];
    put("in/shared/tool", "text");
    assert_false(chmod("in/shared/tool", 0755) || chmod("in/shared", 01775) || chmod("in", 0710));
    assert_int_equal(back_up("in"), 0);

    assert_false(chmod("in/shared/tool", 04755));
    bool has_attributes = setxattr("in/shared/tool", "user.a b", "x\0=y", 4, 0) == 0;
    assert_int_equal(back_up("in"), 0);
    assert_true(t.f.totals.updated == 1 && !t.f.totals.copied);
    assert_int_equal(back_up("in"), 0);
    assert_int_equal(t.f.totals.updated + t.f.totals.copied, 0);

    assert_int_equal(down(address, "out"), DSDN_OK);
    assert_int_equal(stat_of("out").st_mode & ALLPERMS, 0710);
    assert_int_equal(stat_of("out/shared").st_mode & ALLPERMS, 01775);
    assert_int_equal(stat_of("out/shared/tool").st_mode & ALLPERMS, 04755);
    if (!has_attributes) return;
    assert_int_equal(getxattr("out/shared/tool", "user.a b", value, sizeof value), 4);
    assert_memory_equal(value, "x\0=y", 4);
}

static void a_file_that_another_user_has_put_there_gains_no_privilege(void **state)
{
    (void)state;
    put("in/tool", "text");
    put("in/note", "text");
    if (chown("in/tool", OWNER, GROUP) != 0) skip_without("the right to change a file's owner");
    assert_false(chmod("in/tool", 04755) || chown("in/note", OWNER, GROUP));
    assert_int_equal(back_up("in"), 0);
    assert_int_equal(down(address, "out"), DSDN_OK);
    const struct stat tool = stat_of("out/tool");
    assert_true(tool.st_uid == OWNER && tool.st_gid == GROUP && tool.st_mode & S_ISUID);

    assert_false(chown("out/tool", OWNER + 1, GROUP) || chown("out/note", 0, 0) ||
                 link("out/note", "secret"));
    assert_int_equal(down(address, "out"), DSDN_OK);
    assert_true(stat_of("out/tool").st_uid == OWNER + 1 && !(stat_of("out/tool").st_mode & S_ISUID));
    assert_int_equal(stat_of("secret").st_uid, 0);
}

static void an_older_file_wins_but_a_source_that_is_gone_does_not(void **state)
{
    (void)state;
    put("in/a", "new");
    put("in/b", "text");
    assert_int_equal(back_up("in"), 0);
    put("in/a", "older");
    set_time("in/a", 1000000000, 0);
    assert_false(unlink("in/b"));
    assert_int_equal(back_up("in"), 0);
    assert_null(strstr(list("dsdn://safe", true), "conflicts"));

    assert_false(unlink("in/a"));
    assert_int_equal(back_up("in"), 1);
    assert_false(rename("in", "away"));
    assert_int_equal(back_up("in"), 1);
    assert_false(mkdir("in", 0755));
    assert_int_equal(back_up("in"), 1);
    assert_int_equal(down(address, "out"), DSDN_OK);
    assert_string_equal(content("out/a"), "older");
    assert_int_equal(access("out/b", F_OK), -1);

    t.options.force = true;
    assert_int_equal(back_up("in"), 0);
    assert_int_equal(t.f.totals.deleted, 1);
}

/* ---- database servers ---- */

static bool is_gap(const char *folder)
{
    char event[2 * PATH_MAX];
    (void)snprintf(event, sizeof event, "F:%s/%s ", rig.dir.text, folder);
    return strstr(t.events, event);
}

/* A server that the backup can see only by its lock. */
static int lock_file(const char *path)
{
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}), 0);
    return fd;
}

static void a_running_database_keeps_its_last_copy(void **state)
{
    (void)state;
    put("in/mysql/ibdata1", "whole");
    put("in/mysql/ibtmp1", "of a crash");
    put("in/snapshot/ibdata1", "whole");
    put("in/pg/postmaster.pid", "1\n/");
    assert_int_equal(back_up("in"), 0);

    put("in/mysql/ibdata1", "in use");
    assert_false(unlink("in/mysql/ibtmp1"));
    put("in/note", "new");
    const int fd = lock_file("in/mysql/ibdata1");
    assert_true(back_up("in/mysql") == 1 && is_gap("in/mysql"));
    assert_true(back_up("in") == 1 && is_gap("in/mysql"));
    assert_int_equal(down(address, "out"), DSDN_OK);
    assert_string_equal(content("out/mysql/ibdata1"), "whole");
    assert_string_equal(content("out/mysql/ibtmp1"), "of a crash");
    assert_string_equal(content("out/note"), "new");
    close(fd);

    const int reader = open("in/mysql/ibdata1", O_RDONLY | O_CLOEXEC);
    assert_int_equal(back_up("in"), 0);
    const int writer = open("in/mysql/ibdata1", O_WRONLY | O_CLOEXEC);
    assert_true(back_up("in") == 1 && is_gap("in/mysql"));
    assert_false(close(reader) || close(writer));
}

static void a_tablespace_of_a_running_server_is_a_gap(void **state)
{
    (void)state;
    put("in/ts/PG_17_202406281/5/16385", "whole");
    put("in/other/PG_17_202406281/5/16385", "of a stopped server");
    put("in/ts/PG_17_notes/a", "a");
    assert_false(mkdir("pg_tblspc", 0700) || symlink("../in/ts", "pg_tblspc/16384"));
    assert_int_equal(back_up("in"), 0);
    assert_false(prctl(PR_SET_NAME, "postgres"));
    const bool has_gap = back_up("in") == 1 && is_gap("in/ts/PG_17_202406281");
    assert_false(prctl(PR_SET_NAME, "test"));
    assert_true(has_gap);
}

static void write_checkpoint(void)
{
    put("in/pg/base/1/new", "of a checkpoint");
    set_time("in/pg/base/1", 1000000000 + (time_t)rig.net->state.sequence, 0);
}

static bool has_snapshot(const char *name)
{
    struct bucket_history h = {0};
    struct folder_place place;
    int rc;
    RIG_OK(begin("dsdn://safe", 0, &place));
    FOLDER_AWAIT(rc, &t.f, &rig.error, bucket_history_read(place.bucket, &h, &rig.error));
    const bool has = !rc && backup_snapshot_at(&h, name, 0);
    bucket_history_free(&h);
    folder_release(&place);
    return has;
}

/* The night with the whole copy is incomplete for another reason, so only the database keeps it. */
static void nights_in_which_a_database_changes_do_not_displace_its_whole_copy(void **state)
{
    char whole[sizeof last_snapshot], mixed[sizeof last_snapshot];
    (void)state;
    put("in/pg/global/pg_control", "whole");
    put("in/pg/base/1/table", "rows");
    put("in/mysql/ibdata1", "in use");
    const int fd = lock_file("in/mysql/ibdata1");
    assert_true(back_up("in") == 1 && !is_gap("in/pg"));
    memcpy(whole, last_snapshot, sizeof whole);

    t.on_fund = write_checkpoint;
    for (int night = 0; night < 3; night++) {
        rig.net->time_ms += UINT64_C(40) * DAY_MS;
        put("in/pg/base/1/table", &"more rows"[night]);
        assert_true(back_up("in") == 2 && is_gap("in/pg"));
        if (!night) memcpy(mixed, last_snapshot, sizeof mixed);
    }
    assert_true(has_snapshot(whole) && !has_snapshot(mixed));

    t.on_fund = NULL;
    assert_true(back_up("in") == 1 && !is_gap("in/pg"));
    assert_false(has_snapshot(whole));
    close(fd);
}

static void only_old_unlocked_backups_with_a_successor_expire(void **state)
{
    (void)state;
    const struct {
        const char *name;
        uint64_t locked_days;
        bool expires;
    } cases[] = {{"backup-19700101T000000Z-10d", 9, true},
                 {"backup-19700101T000000Z-11d", 0, false},
                 {"backup-19700101T000000Z-90s-incomplete", 0, true},
                 {"backup-19700101T000000Z-1d", 11, false},
                 {"backup-19700101T000000Z-1d-mine", 0, false},
                 {"backup-monday", 0, false},
                 {"backup-19700101T000001Z-1d", 0, false},
                 {"backup-19700101T000002Z-1d-incomplete", 0, false}};
    enum { CNT = sizeof cases / sizeof *cases };
    struct bucket_snapshot snapshots[CNT];
    const struct bucket_history history = {.snapshots = snapshots, .snapshot_cnt = CNT};
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    for (size_t i = 0; i < CNT; i++) {
        snapshots[i] =
            (struct bucket_snapshot){.commit.generation = i + 1, .locked_ms = cases[i].locked_days * DAY_MS};
        (void)snprintf(snapshots[i].name, sizeof snapshots[i].name, "%s", cases[i].name);
    }
    for (size_t i = 0; i < CNT; i++)
        assert_int_equal(backup_has_expired(&history, &snapshots[i], UINT64_C(10) * DAY_MS),
                         cases[i].expires);
    assert_ptr_equal(backup_newest_complete(&history), &snapshots[CNT - 2]);
    backup_name_write(999, (struct backup_label){90000, false}, name);
    assert_string_equal(name, cases[2].name);
    backup_name_write(1000, (struct backup_label){DAY_MS, true}, name);
    assert_string_equal(name, cases[CNT - 2].name);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(special_bits_and_attributes_come_back),
        TEST(a_file_that_another_user_has_put_there_gains_no_privilege),
        TEST(an_older_file_wins_but_a_source_that_is_gone_does_not),
        TEST(a_running_database_keeps_its_last_copy),
        TEST(a_tablespace_of_a_running_server_is_a_gap),
        TEST(nights_in_which_a_database_changes_do_not_displace_its_whole_copy),
        cmocka_unit_test(only_old_unlocked_backups_with_a_successor_expire),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
