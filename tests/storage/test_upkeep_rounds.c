/* link: --wrap=statvfs */
/* Rounds of upkeep: what they look up, download and take of the disk, and their lifecycle rules.
 */
#include "tests/support/merge_rig.h"

#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/private.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/volume_brief.h"

#include <sys/statvfs.h>
#include <unistd.h>

static uint64_t free_bytes = UINT64_C(1) << 40;

int __wrap_statvfs(const char *path, struct statvfs *disk);
int __wrap_statvfs(const char *path, struct statvfs *disk)
{
    (void)path;
    *disk = (struct statvfs){.f_frsize = 1, .f_blocks = UINT64_C(1) << 40, .f_bavail = free_bytes};
    return 0;
}

static void pass_hours(unsigned cnt)
{
    while (cnt--) pass_time(DAY / 24);
}

static struct pack_place place_of(struct side *s, unsigned number)
{
    struct bucket_entry *e;
    struct pack_place place;
    RIG_OK(bucket_get(s->bucket, bucket_key_of(model_key(number)), &e, &rig.error));
    RIG_OK(bucket_locate(s->bucket, e->extents[0].spans[0].pack, &place, &rig.error));
    free(e);
    return place;
}

/* ---- a remote that reads rows by proof ---- */

enum { OLD_VOLUMES = 2000 };

static struct {
    struct bucket_remote whole;
    void (*each)(void *user, const struct remote_volume *volume);
    unsigned old_lookups, head_lists, seal_lists;
} light;

static void shorten(void *user, const struct remote_volume *row)
{
    const struct remote_volume brief = {.id = row->id,
                                        .size = row->size,
                                        .wanted = row->wanted,
                                        .declared = true,
                                        .declared_ms = row->declared_ms,
                                        .locked_ms = row->locked_ms};
    light.each(user, row->declared ? &brief : row);
}

static void list_briefly(void *self, const struct bucket_id *id,
                         void (*each)(void *user, const struct remote_volume *volume), void *user)
{
    light.each = each;
    light.whole.volumes(self, id, shorten, user);
}

static bool look_up(void *self, const struct bucket_id *bucket, uint64_t id, struct remote_volume *row)
{
    light.old_lookups += id <= 2 * OLD_VOLUMES;
    return light.whole.volume(self, bucket, id, row);
}

static void list_heads(void *self, const uint8_t owner[32],
                       void (*each)(void *user, const struct bucket_id *bucket), void *user)
{
    light.head_lists++;
    light.whole.heads(self, owner, each, user);
}

static void list_seals(void *self, const struct bucket_id *id,
                       void (*each)(void *user, const struct remote_seal *seal), void *user)
{
    light.seal_lists++;
    light.whole.seals(self, id, each, user);
}

static struct side *make_light(struct side *s)
{
    memset(&light, 0, sizeof light);
    light.whole = s->writer->remote;
    s->writer->remote.volumes = list_briefly;
    s->writer->remote.volume = look_up;
    s->writer->remote.heads = list_heads;
    s->writer->remote.seals = list_seals;
    return s;
}

static void a_merge_looks_up_no_full_volume_and_a_round_a_few_at_a_time(void **state)
{
    (void)state;
    struct upkeep_report report;
    rig.sides[0].options.upkeep_every_ms = UPKEEP_EVERY_MS;
    struct side *s = make_light(start_small(DAY));
    put(s, 100, 3 * MIB);
    side_flush(s);
    const struct fake_row full =
        *fake_find(rig.net, FAKE_VOLUME, bucket_id(s->bucket), place_of(s, 100).volume);
    for (uint64_t id = 2; id <= 2 * OLD_VOLUMES; id += 2) {
        struct fake_row *row = fake_put(rig.net, FAKE_VOLUME, bucket_id(s->bucket), id);
        *row = (struct fake_row){.key = row->key, .volume = full.volume, .pushed = full.pushed};
        row->volume.id = id;
    }
    commit_each(s, 0, 20, 100);
    upkeep(s, "test", UPKEEP_MERGE);
    assert_true(place_of(s, 0).volume && fake_pack_cnt(rig.net, NULL, NULL) < 16);
    assert_int_equal(light.old_lookups, 0);

    assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_E_AGAIN);
    rig_step();
    assert_in_range(light.old_lookups, 1, VOLUME_CHUNKS_AHEAD);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_int_equal(light.old_lookups, OLD_VOLUMES);
    assert_int_equal(rig.net->count.volume_deletes, 0);
    expect_model();
}

static void a_brief_volume_counts_neither_as_absent_nor_as_healthy(void **state)
{
    (void)state;
    struct side *s = start_small(30 * DAY);
    put(s, 100, 3 * MIB);
    side_flush(s);
    commit_each(s, 0, 17, 200 * KIB);
    rig.net->settle_lag = 50;
    upkeep(s, NULL, UPKEEP_COMPACT);
    fake_lose_pieces(rig.net, bucket_id(s->bucket), place_of(s, 8).volume, 1);
    side_stop(s);
    pass_time(2 * DAY);
    rig.net->settle_lag = 0;
    s = make_light(side_start(1));
    struct upkeep_report report;
    (void)try_upkeep(s, "test", UPKEEP_MERGE, &report);
    upkeep(s, "test", UPKEEP_COMPACT);
    expect_model();
}

static void a_gateway_lists_its_heads_only_as_often_as_it_has_rounds(void **state)
{
    (void)state;
    rig.sides[0].options.upkeep_every_ms = UPKEEP_EVERY_MS;
    make_light(start_small(DAY));
    pass_hours(24);
    assert_in_range(light.head_lists, 4, 5);
}

static void commits_beside_a_locked_snapshot_do_not_list_the_seals(void **state)
{
    (void)state;
    struct lock_census census;
    rig.sides[0].options.seals = true;
    struct side *s = make_light(
        start_bucket((struct bucket_settings){.writer = rig.sides[0].options.writer}));
    commit_each(s, 0, 1, 100);
    RIG_OK(bucket_snapshot_create_locked(s->bucket, "kept", rig.net->time_ms + 9 * DAY, NULL, &rig.error));
    RIG_OK(space_reached(s->space, s->bucket, space_serial(s->space), BUCKET_SEALED, &rig.error));
    pass_time(600000);
    light.seal_lists = 0;
    commit_each(s, 1, 10, 100);
    lock_census_of_space(s->space, &census);
    assert_int_equal(census.sealed_snapshots.cnt, 1);
    assert_int_equal(light.seal_lists, 0);
}

/* ---- paid downloads ---- */

/* A download costs two months of rent. */
static uint64_t paid_reads(void *self, uint32_t size)
{
    uint64_t rent_per_day, fees;
    scaled_prices(self, size, 3, &rent_per_day, &fees);
    return 60 * rent_per_day;
}

static void a_volume_is_not_downloaded_before_its_dead_part_is_worth_that(void **state)
{
    (void)state;
    struct side *s = start_small(0);
    commit_each(s, 0, 17, 200 * KIB);
    upkeep(s, "test", UPKEEP_COMPACT);
    s->writer->remote.prices = scaled_prices;
    s->writer->remote.read_price = paid_reads;
    const uint64_t volume = place_of(s, 10).volume;
    for (unsigned i = 0; i < 7; i++) drop(s, i);
    side_flush(s);
    pass_time(40 * DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_int_equal(place_of(s, 10).volume, volume);
    pass_time(100 * DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_int_not_equal(place_of(s, 10).volume, volume);
    expect_model();
}

static uint64_t rounds_in_an_hour(const struct side *s)
{
    const uint64_t before = s->bucket->merging.turn;
    for (int i = 0; i < 60; i++) pass_time(60000);
    return s->bucket->merging.turn - before;
}

static void a_long_history_is_read_less_often_if_that_costs(void **state)
{
    (void)state;
    rig.sides[0].options.upkeep_every_ms = 60000;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 60, 100);
    assert_in_range(rounds_in_an_hour(s), 30, 61);
    s->writer->remote.prices = scaled_prices;
    s->writer->remote.read_price = paid_reads;
    assert_in_range(rounds_in_an_hour(s), 4, 7);
}

/* ---- the disk ---- */

static void a_full_disk_fails_the_merge_and_not_the_writes(void **state)
{
    (void)state;
    struct upkeep_report report;
    rig.sides[0].options.spool_max = 64 * MIB;
    struct side *s = start_small(DAY);
    commit_each(s, 0, 17, 20 * KIB);
    free_bytes = 100 * KIB;
    assert_int_equal(try_upkeep(s, "test", UPKEEP_COMPACT, &report), DSDN_E_NO_SPACE);
    assert_non_null(strstr(rig.error.message, "too full to merge"));
    assert_int_not_equal(access(sub(&s->dir, "merging").text, F_OK), 0);
    commit_each(s, 17, 1, 20 * KIB);
    assert_int_equal(rig.net->count.volumes, 0);
    free_bytes = UINT64_C(1) << 40;
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).merged_volumes, 1);
    expect_model();
}

/* ---- lifecycle rules ---- */

static struct side *start_with_object_that_expires_in_two_days(void)
{
    const struct bucket_attribute rules = {
        ":value", "[{\"id\":\"old\",\"enabled\":1,\"form\":1,\"prefix\":\"o00000\",\"days\":2}]"};
    const struct bucket_entry setting = {.key = bucket_key_of("\377c" LIFECYCLE_SETTING),
                                         .kind = BUCKET_OBJECT,
                                         .attribute_cnt = 1,
                                         .attributes = &rules};
    struct side *s = start_small(0);
    s->writer->remote.prices = scaled_prices;
    commit_each(s, 0, 1, 500 * KIB);
    commit_each(s, 1, 1, 100);
    RIG_OK(bucket_write(s->bucket, &(struct bucket_change){.entry = &setting}, 1, 0, NULL, &rig.error));
    side_flush(s);
    return s;
}

static void the_round_of_a_command_applies_lifecycle_rules(void **state)
{
    (void)state;
    struct side *s = start_with_object_that_expires_in_two_days();
    pass_time(DAY);
    assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).expired_objects, 0);
    pass_time(2 * DAY);
    restart(s);
    assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).expired_objects, 1);
    model[0].seed = 0;
    expect_model();
}

static void a_gateway_applies_lifecycle_rules_to_an_idle_bucket(void **state)
{
    (void)state;
    rig.sides[0].options.upkeep_every_ms = UPKEEP_EVERY_MS;
    start_with_object_that_expires_in_two_days();
    pass_hours(47);
    expect_model();
    pass_hours(36);
    model[0].seed = 0;
    expect_model();
    pass_hours(48);
    assert_in_range(stored_bytes(), 1, 100 * KIB);
}

/* ---- a long upload ---- */

static void a_command_commits_its_closed_volumes_after_twelve_gib(void **state)
{
    (void)state;
    enum { SIZE = 256 * KIB, CNT = 60 };
    rig.sides[0].options.flushes = true;
    struct side *s = start_small(DAY);
    const uint64_t moves = rig.net->count.moves;
    s->bucket->filling.committed_bytes -=
        (UINT64_C(12) << 30) - 8 * MIB; /* as if all but two volumes had been sent */
    for (unsigned i = 0; i < CNT; i++) {
        put(s, i, SIZE);
        packs_new_container(s->space->packs, bucket_id(s->bucket)); /* ends the pack */
        rig_turn();
        if (i == 30) assert_int_equal(rig.net->count.moves, moves);
    }
    assert_int_equal(rig.net->count.moves, moves + 1);
    assert_int_equal(rig.net->count.volumes, 3); /* none was closed early */
    struct side *r = start_reader();
    const uint64_t published = usage_of(r).objects;
    assert_in_range(published, 30, 32);
    for (unsigned i = 0; i < published; i++) expect_object(r->bucket, i);
    side_stop(r);
    restart(s);
    side_flush(s);
    expect_model();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_merge_looks_up_no_full_volume_and_a_round_a_few_at_a_time),
        RIG_TEST(a_brief_volume_counts_neither_as_absent_nor_as_healthy),
        RIG_TEST(a_gateway_lists_its_heads_only_as_often_as_it_has_rounds),
        RIG_TEST(commits_beside_a_locked_snapshot_do_not_list_the_seals),
        RIG_TEST(a_volume_is_not_downloaded_before_its_dead_part_is_worth_that),
        RIG_TEST(a_long_history_is_read_less_often_if_that_costs),
        RIG_TEST(a_full_disk_fails_the_merge_and_not_the_writes),
        RIG_TEST(the_round_of_a_command_applies_lifecycle_rules),
        RIG_TEST(a_gateway_applies_lifecycle_rules_to_an_idle_bucket),
        RIG_TEST(a_command_commits_its_closed_volumes_after_twelve_gib),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
