/* link: dsdn_deploy dsdn_folders */
/* Each path of a backup has one writer: what counts as another machine, and what as the same one. */
#include "products/storage/client/backup/containers.h"
#include "tests/support/backup_rig.h"
#include "tests/support/skip.h"

#include <poll.h>
#include <sched.h>
#include <sqlite3.h>
#include <sys/mount.h>

/* The clock of files has ticks of some milliseconds. */
static void tick(void)
{
    (void)poll(NULL, 0, 12);
}

static int set_up_server(void **state)
{
    int rc = backup_setup(state);
    for (char name[] = "a/pages/a"; name[8] <= 'h'; name[8]++) put(name, name);
    tick();
    put("a/orders", "order 1\n");
    tick();
    return rc || mkdir("other", 0755) || back_up(BACKUP_EDIT, "a");
}

static void night(void)
{
    tick();
    pass_hours(24);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
    tick();
}

static void renew_home(void)
{
    SHELL("rm -r home && mkdir home");
}

static void assert_goes_on(enum backup_kind kind)
{
    tick();
    pass_hours(24);
    RIG_OK(back_up(kind, kind == BACKUP_PLANNED ? "" : "a"));
    RIG_OK(check());
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree("a"));
    tick();
}

static void assert_disputed(const char *why)
{
    FAILS(INCOMPLETE, "two machines", check());
    if (!strstr(b.said, why)) fail_msg("it says: %s", b.said);
    FAILS(INCOMPLETE, "nothing was restored", restore());
}

/* Leaves the head and the home as release 0.4.0 does.  A rival of that release has another directory. */
static void pretend_old_release(bool is_rival)
{
    struct backup_record record = {0};
    struct folder_place top;
    struct timespec now;
    open_in_bucket("", &top);
    RIG_OK(backup_record_read(&t.f, top.bucket, &record, &rig.error));
    clock_gettime(CLOCK_REALTIME_COARSE, &now);
    struct backup_result *r = record.results;
    r->run = r->writer = r->begun_ms = r->arrival = 0;
    r->identity += is_rival;
    r->time_ms =
        (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000; /* it is compared with files */
    word_list_free(&record.disputes);
    RIG_OK(backup_record_replace(&t.f, top.bucket, &record, NULL, &rig.error));
    backup_record_free(&record);
    RIG_OK(end(&top, DSDN_OK));
    if (!is_rival) SHELL("rm home/backups/*.runs-*");
    tick();
}

/* ---- the same machine ---- */

static void a_container_with_a_volume_may_do_anything(void **state)
{
    (void)state;
    SHELL("cp -a home image && mkdir old && echo old >old/a && touch -d 2001-01-01 old/a");
    const char *const changes[] = {
        "rm a/orders",          "mv a/pages/h a/orders",         "cp -p old/a a/orders",
        "cp -a a/pages a/more", "rm -r a/more && mv old a/more", ": >a/pages/b"};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        SHELL(changes[i]);
        SHELL(i % 2 ? "rm -r home && mkdir home" : "rm -r home && cp -a image home");
        tick();
        RIG_OK(back_up(i % 2 ? BACKUP_ONCE : BACKUP_PLANNED, i % 2 ? "a" : ""));
        tick();
    }
}

static void a_database_may_be_smaller_than_its_copy(void **state)
{
    sqlite3 *db;
    (void)state;
    assert_false(sqlite3_open("a/db", &db) ||
                 sqlite3_exec(db, "PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT zeroblob(99999)", NULL,
                              NULL, NULL));
    tick();
    put("a/orders", "order 2\n");
    night();
    renew_home();
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    sqlite3_close(db);
}

static void a_container_may_make_its_files_anew(void **state)
{
    (void)state;
    SHELL("cp -a home image");
    for (char dump[] = "a/dump-1"; dump[7] <= '3'; dump[7]++) {
        SHELL("mv a old && mv home old && cp -r old a && rm -rf old a/home a/dump-* && cp -a image home");
        put(dump, "rows");
        assert_goes_on(BACKUP_PLANNED);
    }
}

static void a_container_may_check_out_fewer_files(void **state)
{
    (void)state;
    SHELL("cp -a home image");
    for (int nights = 0; nights < 3; nights++) {
        SHELL("mv a old && mv home old && cp -r old a && rm -rf old a/home && cp -a image home");
        if (nights) assert_false(unlink(nights == 1 ? "a/pages/a" : "a/pages/b"));
        assert_goes_on(BACKUP_PLANNED);
    }
    SHELL("mv a old && mkdir a && cp old/orders a && rm -r home && cp -a image home");
    FAILS(INCOMPLETE, "two machines", back_up(BACKUP_PLANNED, ""));
}

/* The first such night looks like a clone's. */
static void a_home_may_be_handed_on_with_its_files(void **state)
{
    (void)state;
    for (int nights = 0; nights < 3; nights++) {
        SHELL("mkdir old && mv a home old && cp -a old/a old/home . && rm -r old && echo order >>a/orders");
        if (nights == 2) assert_false(unlink("a/orders"));
        t.options.force = !nights;
        night();
    }
}

static void a_new_release_of_the_files_survives_the_upgrade(void **state)
{
    (void)state;
    pretend_old_release(false);
    SHELL("mv a old && cp -r old a && rm a/pages/b");
    assert_goes_on(BACKUP_PLANNED);
}

static void a_restored_folder_may_be_moved_into_place(void **state)
{
    (void)state;
    RIG_OK(restore());
    assert_false(rename("a", "lost") || rename(RESTORED("a"), "a") || unlink("a/orders"));
    SHELL("rm -r home && mv new home && mkdir new");
    assert_goes_on(BACKUP_EDIT);
}

static void a_restored_server_goes_on(void **state)
{
    (void)state;
    assert_false(rename("a", "lost"));
    RIG_OK(restore_part(FULL("a") + 1, "a"));
    renew_home();
    assert_false(unlink("a/pages/c"));
    put("a/new", "new");
    assert_goes_on(BACKUP_EDIT);

    /* Only the home that has restored it knows that it has had the newest file. */
    assert_false(rename("a", "lost again"));
    RIG_OK(restore_part(FULL("a") + 1, "a"));
    SHELL("rm -r home a/new && mv new home && mkdir new");
    assert_goes_on(BACKUP_EDIT);
}

static void a_killed_night_is_no_fork(void **state)
{
    (void)state;
    for (int waits = 1, rc = DSDN_E_INTERRUPTED; rc; waits += 2) {
        SHELL("mv a old && cp -a old a && rm -r old && echo order >>a/orders");
        b.waits_left = waits;
        rc = back_up(BACKUP_PLANNED, "");
        assert_true(!rc || rc == DSDN_E_INTERRUPTED);
    }
    RIG_OK(check());
}

/* ---- another machine ---- */

/* Both have written since the other's night, so the files show nothing. */
static void a_clone_forks_the_chain(void **state)
{
    (void)state;
    SHELL("cp -a a home other");
    night();
    put("other/a/orders", "order 1\nof the clone\n");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_PLANNED, ""));
    assert_disputed("did not make the last backup");

    t.options.force = true;
    night();
    t.options.force = false;
    FAILS(INCOMPLETE, "--force", check());
    RIG_OK(accept_backup());
    assert_goes_on(BACKUP_PLANNED);
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_PLANNED, ""));
}

static void a_clone_that_runs_first_is_noticed(void **state)
{
    (void)state;
    SHELL("cp -a a home other && echo of the clone >>other/a/orders");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_PLANNED, ""));
    assert_disputed("as on a clone");
}

/* Neither home lists a run, and the clone's files look like those of a restored server. */
static void a_clone_from_before_the_upgrade_is_noticed(void **state)
{
    (void)state;
    pretend_old_release(false);
    SHELL("cp -a a home other");
    night();
    SHELL("echo of the clone >>other/a/orders");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_PLANNED, ""));
    assert_disputed("did not make the last backup");
}

/* Its set-up has made files of the same names, which are newer and not much smaller. */
static void a_rebuilt_server_is_noticed_by_its_new_files(void **state)
{
    (void)state;
    SHELL("cp -r a other && mkdir other/home && echo header >other/a/orders");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_EDIT, "a"));
    assert_disputed("orders is smaller");

    assert_false(rig_teardown(state) || set_up_server(state));
    night();
    RIG_OK(restore()); /* a restore elsewhere vouches for nothing */
    SHELL("cp -r a other && mv new other/home && mkdir new");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_ONCE, "a"));
    assert_disputed("not restored yet");
}

/* Its directories have the same inodes as the server's. */
static void a_copy_of_the_whole_disk_forks_it_too(void **state)
{
    (void)state;
    SHELL("cp -a home/backups before");
    night();
    SHELL("cp -a before/. home/backups");
    FAILS(INCOMPLETE, "two machines", back_up(BACKUP_PLANNED, ""));
    assert_disputed("did not make the last backup");
}

static void a_new_home_is_judged_by_its_files(void **state)
{
    static const char *const cases[][2] = {
        {"cp -a before other/a", "orders is older than its stored copy"},
        {"cp -a a other && : >other/a/orders", "orders is missing or has lost"},
        {"cp -r a other && rm other/a/pages/b", "pages/b is missing"},
        {"mkdir other/a && cp -p a/orders other/a && echo own >other/a/letter", "is missing"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_false(rig_teardown(state) || set_up_server(state));
        SHELL("cp -a a before && mkdir other/home && echo order 2 >>a/orders");
        night();
        SHELL(cases[i][0]);
        FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_ONCE, "a"));
        assert_disputed(cases[i][1]);
    }
}

/* Its newer file was there when the server's night ran, so that night has seen another tree. */
static void an_untouched_difference_gives_a_tree_away(void **state)
{
    (void)state;
    SHELL("cp -a a other && mkdir other/home && echo order 2 >>other/a/orders");
    tick();
    put("a/late", "late");
    night();
    SHELL("cp -p a/late other/a");
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_ONCE, "a"));
    assert_disputed("nothing has changed it since");
}

static void a_folder_in_a_path_has_its_writer(void **state)
{
    (void)state;
    SHELL("mkdir other/home other/a other/a/pages && echo own >other/a/pages/a");
    word_list_add(&rival.request.named.paths, "%s", FULL("a/pages"));
    FAILS(INCOMPLETE, "two machines", back_up_other(BACKUP_ONCE, ""));
    assert_disputed("/a/pages/");
}

/* ---- nights at the same time ---- */

static void back_up_clone(void)
{
    (void)back_up_other(BACKUP_PLANNED, "");
}

static void back_up_neighbour(void)
{
    RIG_OK(back_up_other(BACKUP_EDIT, "d"));
}

/* False: the server's night has fewer waits. */
static bool overlap_at(int waits, void (*meanwhile)(void), int *rc)
{
    b.meanwhile = meanwhile;
    b.waits_left = waits;
    *rc = back_up(BACKUP_PLANNED, "");
    return !b.meanwhile;
}

static void assert_snapshot_has(const char *snapshot, const char *tree)
{
    b.at_name = snapshot;
    RIG_OK(restore());
    assert_int_equal(hash_tree(RESTORED("a")), hash_tree(tree));
}

static void no_snapshot_mixes_two_machines(void **state)
{
    for (int waits = 1, rc;; waits++) {
        assert_false(rig_teardown(state) || set_up_server(state));
        SHELL("cp -a a home other && rm a/pages/a other/a/pages/b && echo 2 >>a/orders && : >other/a/own");
        if (!overlap_at(waits, back_up_clone, &rc)) break;
        assert_true(rc == DSDN_E_INCOMPLETE || rival.rc == DSDN_E_INCOMPLETE);
        assert_snapshot_has(b.taken, "a");
        assert_snapshot_has(rival.taken, "other/a");
        FAILS(INCOMPLETE, "two machines", check());
    }
}

/* The clone may have replaced the server's first attempt, and must not take the second for the same run. */
static void both_are_kept_after_overlapping_nights(void **state)
{
    char kept[sizeof b.taken];
    for (int waits = 1, rc;; waits++) {
        assert_false(rig_teardown(state) || set_up_server(state));
        SHELL("cp -a a home other && echo 2 >>a/orders && : >other/a/own");
        if (!overlap_at(waits, back_up_clone, &rc)) break;
        memcpy(kept, b.taken, sizeof kept);
        for (int nights = 0; nights < 2; nights++) {
            pass_hours(24 * 60);
            back_up_clone();
            assert_int_equal(rival.rc, DSDN_E_INCOMPLETE);
        }
        assert_snapshot_has(kept, "a");
    }
}

static void neighbours_both_succeed(void **state)
{
    for (int waits = 1, rc;; waits++) {
        assert_false(rig_teardown(state) || set_up_server(state));
        SHELL("mkdir d other/a other/home && echo own >d/own && echo 2 >>a/orders");
        if (!overlap_at(waits, back_up_neighbour, &rc)) break;
        RIG_OK(rc);
        RIG_OK(check());
        RIG_OK(restore());
        assert_true(hash_tree(RESTORED("a")) == hash_tree("a") && hash_tree(RESTORED("d")) == hash_tree("d"));
    }
}

static void neighbours_may_have_other_terms(void **state)
{
    (void)state;
    SHELL("mkdir d other/a other/home && echo own >d/own");
    word_list_add(&rival.request.named.excludes, "*.tmp");
    rival.request.named.days = 90;
    back_up_neighbour();
    for (int nights = 0; nights < 2; nights++) {
        RIG_OK(check());
        night();
        RIG_OK(check());
        RIG_OK(back_up_other(BACKUP_PLANNED, ""));
    }
}

/* ---- mounts ---- */

static void only_the_root_of_a_container_is_its_own(void **state)
{
    (void)state;
    assert_true(backup_is_container_path("/var/lib/docker/overlay2/0a1b/merged"));
    assert_true(backup_is_container_path("/home/ann/.local/share/containers/storage/overlay/0a1b/merged"));
    assert_true(backup_is_container_path("/var/lib/docker/btrfs/subvolumes/0a1b"));
    assert_false(backup_is_container_path("/var/lib/docker/overlay2/0a1b/merged/share"));
    assert_false(backup_is_container_path("/var/lib/docker/volumes/share/_data"));
    assert_false(backup_is_container_path("/media/ann/disk") || backup_is_overlay("a"));
}

static void remove_mount(const char *path)
{
    assert_false(umount2(path, MNT_DETACH) || rmdir(path));
}

static void a_vanished_mount_is_a_deletion_only_for_a_container(void **state)
{
    (void)state;
    SHELL("mkdir -p a/overlay2/0a1b/merged a/sandbox a/disk layer blank && echo file >layer/file");
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("overlay", "a/sandbox", "overlay", MS_RDONLY, "lowerdir=layer:blank"))
        skip_without("mounts");
    assert_false(mount("layer", "a/overlay2/0a1b/merged", NULL, MS_BIND, NULL) ||
                 mount("layer", "a/disk", NULL, MS_BIND, NULL));
    night();
    RIG_OK(check());
    remove_mount("a/overlay2/0a1b/merged");
    remove_mount("a/sandbox");
    assert_goes_on(BACKUP_PLANNED);
    remove_mount("a/disk");
    FAILS(INCOMPLETE, "1 of the files", back_up(BACKUP_PLANNED, ""));
    assert_non_null(strstr(b.said, "/a/disk: a file system was mounted here"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_server, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_container_with_a_volume_may_do_anything),
        TEST(a_database_may_be_smaller_than_its_copy),
        TEST(a_container_may_make_its_files_anew),
        TEST(a_container_may_check_out_fewer_files),
        TEST(a_home_may_be_handed_on_with_its_files),
        TEST(a_new_release_of_the_files_survives_the_upgrade),
        TEST(a_restored_folder_may_be_moved_into_place),
        TEST(a_restored_server_goes_on),
        TEST(a_killed_night_is_no_fork),
        TEST(a_clone_forks_the_chain),
        TEST(a_clone_that_runs_first_is_noticed),
        TEST(a_clone_from_before_the_upgrade_is_noticed),
        TEST(a_rebuilt_server_is_noticed_by_its_new_files),
        TEST(a_copy_of_the_whole_disk_forks_it_too),
        TEST(a_new_home_is_judged_by_its_files),
        TEST(an_untouched_difference_gives_a_tree_away),
        TEST(a_folder_in_a_path_has_its_writer),
        TEST(no_snapshot_mixes_two_machines),
        TEST(both_are_kept_after_overlapping_nights),
        TEST(neighbours_both_succeed),
        TEST(neighbours_may_have_other_terms),
        TEST(only_the_root_of_a_container_is_its_own),
        TEST(a_vanished_mount_is_a_deletion_only_for_a_container),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
