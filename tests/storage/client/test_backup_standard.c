/* link: dsdn_deploy dsdn_folders */
/* The standard against which the owner checks the backup of an enrolled server.  backup_year.h tries each
 * option of a thief. */
#include "products/storage/client/backup/stock.h"
#include "roles/duties/tier.h"
#include "tests/support/backup_rig.h"

#define SILENT(call)                                                                                         \
    do {                                                                                                     \
        RIG_OK(call);                                                                                        \
        assert_string_equal(b.said, "");                                                                     \
    } while (0)

#define WARNS(text, call)                                                                                    \
    do {                                                                                                     \
        RIG_OK(call);                                                                                        \
        if (!strstr(b.said, text)) fail_msg("it says: %s", b.said);                                          \
    } while (0)

#define LOCK_S (2 * DAY_S)

static int enrol(void **state)
{
    int rc = backup_setup(state);
    put("a/notes", "some notes that are longer than the orders");
    put("a/shop/orders", "orders");
    put("b/mail", "mail");
    b.enrolled_ms = rig.net->time_ms;
    return rc;
}

static void lock_up(enum backup_kind kind, const char *names)
{
    b.request.named.lock_s = LOCK_S;
    b.request.named.keep_ms = LOCK_S * 1000;
    b.request.has_keep = true;
    RIG_OK(back_up(kind, names));
}

static void night_after(uint64_t days)
{
    pass_hours(24 * days);
    RIG_OK(back_up(BACKUP_PLANNED, ""));
}

static void drop(const char *name)
{
    word_list_add(&b.request.drops, "%s", FULL(name));
    RIG_OK(back_up(BACKUP_EDIT, ""));
}

static void lose_everything(void)
{
    for (size_t i = 0; i < rig.net->state.cnt; i++)
        if (rig.net->state.rows[i].blob) lose(&rig.net->state.rows[i]);
    empty_cache();
}

/* ---- where it comes from ---- */

static void the_first_check_remembers_the_locked_plans(void **state)
{
    (void)state;
    lock_up(BACKUP_EDIT, "ab");
    b.request.no_lock = true;
    drop("b");
    FAILS(INCOMPLETE, "below your standard", check());
    night_after(9);
    FAILS(INCOMPLETE, "the lock has fallen", check());
    assert_non_null(strstr(b.said, "/b is no longer backed up"));
    b.is_broke = true;
    FAILS(INCOMPLETE, "too low", accept_backup());
    b.is_broke = false;
    RIG_OK(accept_backup());
    SILENT(check());
}

static void an_outdated_bucket_does_not_undo_an_acceptance(void **state)
{
    (void)state;
    lock_up(BACKUP_EDIT, "ab");
    SILENT(check());
    struct fake_row first[64];
    const size_t first_cnt = rig.net->state.cnt;
    assert_true(first_cnt <= sizeof first / sizeof *first);
    memcpy(first, rig.net->state.rows, first_cnt * sizeof *first);
    lose_everything();
    night_after(1);
    assert_string_not_equal(b.used, "safe");
    drop("b");
    RIG_OK(accept_backup());

    lose_everything();
    for (size_t i = 0; i < first_cnt; i++)
        for (size_t k = 0; first[i].blob && k < rig.net->state.cnt; k++)
            if (!memcmp(&rig.net->state.rows[k].key, &first[i].key, sizeof first->key))
                rig.net->state.rows[k] = first[i];
    pass_hours(1);
    (void)check();
    lose_everything();
    night_after(1);
    RIG_OK(check());
}

static void a_late_first_check_is_not_silent(void **state)
{
    (void)state;
    lock_up(BACKUP_EDIT, "ab");
    drop("b");
    night_after(9);
    b.is_broke = true;
    WARNS("is not stored", check());
    b.is_broke = false;
    WARNS("make sure that the plan is yours", check());
    night_after(1);
    SILENT(check());
    assert_int_equal(b.saves, 1);
}

static void it_rises_between_checks(void **state)
{
    (void)state;
    RIG_OK(back_up(BACKUP_ONCE, "b"));
    lock_up(BACKUP_EDIT, "a");
    SILENT(check());
    lock_up(BACKUP_EDIT, "ab");
    drop("b");
    FAILS(INCOMPLETE, "below your standard", check());
    pass_hours(37);
    FAILS(INCOMPLETE, "nothing was accepted", accept_backup());
    lock_up(BACKUP_EDIT, "ab");
    SILENT(check());
}

static void a_server_without_a_plan_has_one_too(void **state)
{
    (void)state;
    lock_up(BACKUP_ONCE, "ab");
    SILENT(check());
    word_list_add(&b.request.named.excludes, "orders");
    lock_up(BACKUP_ONCE, "a");
    lock_up(BACKUP_ONCE, "b");
    FAILS(INCOMPLETE, "below your standard", check());
    assert_non_null(strstr(b.said, "with other patterns"));
    RIG_OK(accept_backup());
    SILENT(check());
    pass_hours(37);
    b.request.no_lock = true;
    RIG_OK(back_up(BACKUP_ONCE, "b"));
    FAILS(INCOMPLETE, "the lock has fallen", check());
    assert_non_null(strstr(b.said, "/a is no longer backed up"));
}

static void a_damaged_standard_is_never_a_weaker_one(void **state)
{
    (void)state;
    word_list_add(&b.request.named.excludes, "orders");
    lock_up(BACKUP_EDIT, "ab");
    SILENT(check());
    for (size_t len = 1; len < b.standard_len; len++)
        FAILS(MALFORMED, "damaged",
              standard_decode((struct dsdn_view){b.standard, len}, &(struct backup_standard){0}, &rig.error));
    b.standard_len--;
    FAILS(INCOMPLETE, "damaged", check());
    RIG_OK(accept_backup());
    SILENT(check());
}

/* ---- terms ---- */

static int check_list(const char *text)
{
    put("list", text);
    RIG_OK(backup_plan_name_list(&b.request.named, "list", &rig.error));
    lock_up(BACKUP_EDIT, "ab");
    return check();
}

static void patterns_may_only_leave_out_less(void **state)
{
    (void)state;
    SILENT(check_list("/orders\no*\n!orders\ntmp\n"));
    FAILS(INCOMPLETE, "now leaves out o* (a new pattern, or one with other exceptions)",
          check_list("/orders\n!orders\no*\n"));
    SILENT(check_list("# comment\no*\n!orders\ntmp\n"));
    FAILS(INCOMPLETE, "now leaves out /orders", check_list("/orders\n"));
    RIG_OK(accept_backup());

    pass_hours(24);
    word_list_add(&b.request.named.paths, "%s", FULL("a/shop"));
    put("a/shop/other", "other");
    RIG_OK(backup_plan_name_list(&b.request.named, "list", &rig.error));
    lock_up(BACKUP_ONCE, "");
    RIG_OK(restore());
    assert_string_equal(content(RESTORED("a/shop/orders")), "orders");
}

static void patterns_stay_in_their_folder(void **state)
{
    (void)state;
    word_list_add(&b.request.named.paths, "%s", FULL("a/shop"));
    word_list_add(&b.request.named.excludes, "/notes");
    lock_up(BACKUP_EDIT, "");
    SILENT(check());
    lock_up(BACKUP_EDIT, "a");
    FAILS(INCOMPLETE, "below your standard", check());
    assert_non_null(strstr(b.said, "now apply from a folder above it"));
}

static void a_backup_by_hand_needs_the_planned_retention(void **state)
{
    (void)state;
    b.request.named.lock_s = LOCK_S;
    RIG_OK(back_up(BACKUP_EDIT, "ab"));
    pass_hours(37);
    lock_up(BACKUP_ONCE, "ab");
    FAILS(INCOMPLETE, "kept for a shorter time", check());
}

static void a_lock_can_be_demanded(void **state)
{
    (void)state;
    b.enrolled_ms = 0;
    RIG_OK(back_up(BACKUP_EDIT, "ab"));
    b.demanded_s = 60;
    FAILS(INCOMPLETE, "no lock", check());
    lock_up(BACKUP_EDIT, "");
    b.demanded_s = LOCK_S + DAY_S;
    FAILS(INCOMPLETE, "shorter lock than --lock", check());
    b.demanded_s = LOCK_S;
    SILENT(check());
    assert_int_equal(b.restored_files, 3);
    b.request.no_lock = true;
    RIG_OK(back_up(BACKUP_EDIT, ""));
    b.demanded_s = LOCK_S;
    FAILS(INCOMPLETE, "the plan has no lock", check());
}

static void back_up_with(uint8_t copies, uint8_t tier)
{
    b.copies = copies;
    b.features.tier = tier;
    b.which = BUCKET_SET_COPIES | BUCKET_SET_TIER;
    lock_up(BACKUP_EDIT, "ab");
}

static void the_log_tells_the_copies(void **state)
{
    (void)state;
    back_up_with(tier_copies(TIER_SILVER), TIER_SILVER);
    back_up_with(tier_copies(TIER_SILVER), TIER_BRONZE);
    FAILS(INCOMPLETE, "from silver to bronze", check());
    back_up_with(3, TIER_NONE);
    RIG_OK(accept_backup());
    write_at("a/new", 0, 1200000, 'n');
    set_redundancy(1, (struct bucket_erasure){0});
    night_after(0);
    set_redundancy(tier_copies(TIER_SILVER), (struct bucket_erasure){0});
    FAILS(INCOMPLETE, "the loss of only 0 nodes", check());
}

/* ---- sizes ---- */

static void slow_shrinking_is_noticed(void **state)
{
    for (int is_enrolled = 0; is_enrolled < 2; is_enrolled++) {
        assert_false(rig_teardown(state) || enrol(state));
        if (!is_enrolled) b.enrolled_ms = 0;
        write_at("b/mail", 0, 1000, 'm');
        lock_up(BACKUP_EDIT, "ab");
        for (off_t size = 900; size >= 500; size -= 100) {
            SILENT(check());
            assert_false(truncate("b/mail", size));
            night_after(1);
        }
        FAILS(INCOMPLETE, "/b has shrunk by half or more: from 1000 B to 500 B", check());
        night_after(9);
        FAILS(INCOMPLETE, "has shrunk", check());
        WARNS("has shrunk", restore());
        RIG_OK(accept_backup());
        SILENT(check());
    }
}

/* No snapshot from the time of the peak is left, and the bytes hardly change. */
static void the_most_files_are_remembered(void **state)
{
    (void)state;
    write_at("b/mail", 0, 1000, 'm');
    lock_up(BACKUP_EDIT, "ab");
    SILENT(check());
    for (char name[] = "b/1"; name[2] <= '3'; name[2]++) put(name, "x");
    night_after(1);
    SILENT(check());
    assert_false(unlink("b/1") || unlink("b/2"));
    night_after(9);
    FAILS(INCOMPLETE, "from 4 to 2 files", check());
}

static void an_emptied_path_fails_after_the_forced_night_has_expired(void **state)
{
    (void)state;
    lock_up(BACKUP_EDIT, "ab");
    SILENT(check());
    assert_false(unlink("b/mail"));
    t.options.force = true;
    night_after(1);
    t.options.force = false;
    night_after(9);
    FAILS(INCOMPLETE, "below your standard", check());
    assert_true(strstr(b.said, "from 1 to 0 files") && !strstr(b.said, "--force"));
}

/* Nobody has checked before the restore, so the peak is only in the earlier snapshot. */
static void a_restore_warns_of_a_halved_snapshot(void **state)
{
    (void)state;
    b.enrolled_ms = 0;
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    SILENT(restore());
    put("a/notes", "short");
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    WARNS("/a has shrunk by half", restore());
}

/* ---- keys ---- */

static void a_new_link_fails_the_check_with_any_key(void **state)
{
    enum { DELEGATED, OWN, OWN_BY_HAND, OF_SERVER, KEYS };
    for (int key = 0; key < KEYS; key++) {
        const enum backup_kind kind = key == OWN_BY_HAND ? BACKUP_ONCE : BACKUP_EDIT;
        assert_false(rig_teardown(state) || enrol(state));
        if (key != DELEGATED) b.enrolled_ms = 0;
        b.has_server_key = key == OF_SERVER;
        lock_up(kind, "ab");
        SILENT(check());
        assert_false(rename("a/shop", "disk") || symlink(FULL("disk"), "a/shop"));
        pass_hours(24);
        lock_up(kind, "ab");
        FAILS(INCOMPLETE, "/a/shop is not stored", check());
        pass_hours(24 * 4);
        lock_up(kind, "ab");
        if (key != OF_SERVER) FAILS(INCOMPLETE, "/a/shop is not stored", check());
        if (key != OF_SERVER) RIG_OK(accept_backup());
        SILENT(check());
    }
}

static void the_owners_own_commands_need_no_acceptance(void **state)
{
    (void)state;
    b.enrolled_ms = 0;
    lock_up(BACKUP_ONCE, "ab");
    SILENT(check());
    pass_hours(37);
    b.request.no_lock = true;
    word_list_add(&b.request.named.excludes, "orders");
    RIG_OK(back_up(BACKUP_ONCE, "a"));
    SILENT(check());
    pass_hours(1);
    RIG_OK(back_up(BACKUP_EDIT, "b"));
    SILENT(check());
}

/* ---- a thief's own program ---- */

static void forge_with_true_digests(uint64_t time_ms)
{
    struct backup_record record = {0};
    struct folder_place top;
    open_in_bucket("", &top);
    RIG_OK(backup_record_read(&t.f, top.bucket, &record, &rig.error));
    for (size_t i = 0; i < record.result_cnt; i++)
        RIG_OK(backup_digest(&t.f, &top, record.results[i].path, &record.results[i].digest, &rig.error));
    RIG_OK(end(&top, backup_record_replace(&t.f, top.bucket, &record, NULL, &rig.error)));
    backup_record_free(&record);
    forge_snapshot(LOCK_S, time_ms);
}

static void a_record_is_not_believed(void **state)
{
    (void)state;
    struct bucket_entry *entry;
    struct folder_place top;
    lock_up(BACKUP_EDIT, "ab");
    pass_hours(37);
    forge_with_true_digests(rig.net->time_ms + 99 * BACKUP_DAY_MS);
    FAILS(INCOMPLETE, "in the future", check());
    remove_from_bucket("a/notes");
    forge_with_true_digests(rig.net->time_ms);
    FAILS(INCOMPLETE, "/a has shrunk", check());

    write_at("b/mail", 0, 9000, 'm');
    night_after(0);
    open_in_bucket("", &top);
    RIG_OK(bucket_get(top.bucket, bucket_key_of(FULL("b/mail") + 1), &entry, &rig.error));
    ((struct bucket_span *)entry->extents->spans)->offset++;
    RIG_OK(
        end(&top, bucket_write(top.bucket, &(struct bucket_change){.entry = entry}, 1, 0, NULL, &rig.error)));
    free(entry);
    forge_with_true_digests(rig.net->time_ms);
    FAILS(INCOMPLETE, "cannot be restored", check());
}

static void a_seal_without_its_data_is_no_lock(void **state)
{
    (void)state;
    lock_up(BACKUP_EDIT, "ab");
    side_stop(t.side);
    rig_check = NULL;
    for (size_t i = 0; i < rig.net->state.cnt; i++) rig.net->state.rows[i].volume.locked_ms = 0;
    FAILS(INCOMPLETE, "no lock", check());
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, enrol, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_first_check_remembers_the_locked_plans),
        TEST(an_outdated_bucket_does_not_undo_an_acceptance),
        TEST(a_late_first_check_is_not_silent),
        TEST(it_rises_between_checks),
        TEST(a_server_without_a_plan_has_one_too),
        TEST(a_damaged_standard_is_never_a_weaker_one),
        TEST(patterns_may_only_leave_out_less),
        TEST(patterns_stay_in_their_folder),
        TEST(a_backup_by_hand_needs_the_planned_retention),
        TEST(a_lock_can_be_demanded),
        TEST(the_log_tells_the_copies),
        TEST(slow_shrinking_is_noticed),
        TEST(the_most_files_are_remembered),
        TEST(an_emptied_path_fails_after_the_forced_night_has_expired),
        TEST(a_restore_warns_of_a_halved_snapshot),
        TEST(a_new_link_fails_the_check_with_any_key),
        TEST(the_owners_own_commands_need_no_acceptance),
        TEST(a_record_is_not_believed),
        TEST(a_seal_without_its_data_is_no_lock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
