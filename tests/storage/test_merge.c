/* The upkeep of a bucket: what is merged, and when the old chunks go. */
#include "tests/support/bucket_invariants.h"
#include "tests/support/merge_rig.h"

#include "products/storage/buckets/merge.h"

#include <unistd.h>

static struct bucket_span span_of(struct side *s, unsigned number)
{
    struct bucket_entry *e;
    RIG_OK(bucket_get(s->bucket, bucket_key_of(model_key(number)), &e, &rig.error));
    struct bucket_span span = e->extents[0].spans[0];
    free(e);
    return span;
}

static struct pack_place place_of(struct side *s, unsigned number)
{
    struct pack_place place;
    RIG_OK(bucket_locate(s->bucket, span_of(s, number).pack, &place, &rig.error));
    return place;
}

static struct fake_row *volume_of(struct side *s, unsigned number)
{
    return fake_find(rig.net, FAKE_VOLUME, bucket_id(s->bucket), place_of(s, number).volume);
}

static bool is_on_nodes(struct model_object o)
{
    for (const struct fake_row *row = rig.net->state.rows; row < rig.net->state.rows + rig.net->state.cnt;
         row++)
        if (row->blob && memmem(row->blob->bytes, row->pack.size + row->volume.size, &o.seed, 8)) return true;
    return false;
}

static void configure(struct side *s, unsigned which, struct bucket_settings settings)
{
    RIG_OK(bucket_configure(s->bucket, which, &settings, NULL, &rig.error));
    side_flush(s);
    pass_time(60000);
}

static void a_gateway_merges_sixteen_packs_from_its_own_disk(void **state)
{
    (void)state;
    rig.sides[0].options.upkeep_every_ms = 100 * DAY;
    rig.net->settle_lag = 40;
    struct side *s = start_small(DAY);
    commit_each(s, 0, 15, 100);
    rig_turns(20);
    assert_int_equal(rig.net->count.volumes, 0);
    commit_each(s, 15, 4, 100);
    rig_turns(20);
    assert_true(rig.net->count.volumes == 1 && !rig.net->count.deletes);
    rig_turns(100);
    assert_in_range(chunk_cnt(), 2, 6);
    assert_int_equal(rig.net->count.fetches, 0);
    uint64_t submits = rig.net->count.submits;
    rig_turns(100);
    assert_int_equal(rig.net->count.submits, submits);
    assert_int_equal(expect_model().commits, 21);
}

static void commands_merge_without_a_daily_round(void **state)
{
    (void)state;
    struct side *s = start_small(DAY);
    unsigned rounds = 0;
    for (unsigned i = 0; i < 48; i++) {
        restart(s);
        assert_false(space_wants_merge(s->space));
        commit_each(s, i, 1, 100);
        if (space_wants_merge(s->space) && ++rounds) upkeep(s, NULL, UPKEEP_MERGE);
        assert_in_range(chunk_cnt(), 1, 26);
    }
    assert_int_equal(rounds, 6);
    assert_true(row_cnt(FAKE_CONTAINER) <= chunk_cnt());
    expect_model();
}

static void a_later_run_releases_what_has_settled_meanwhile(void **state)
{
    (void)state;
    struct space_status status;
    rig.net->settle_lag = 50;
    struct side *s = start_small(DAY);
    commit_each(s, 0, 1, 2 * MIB);
    for (int settled = 0; settled < 2; settled++) {
        side_stop(s);
        if (settled) pass_time(DAY);
        side_start(0);
        rig_turn();
        space_status(s->space, NULL, &status);
        assert_true(settled ? !status.packs.spool_bytes && !s->bucket->first
                            : status.packs.spool_bytes > 2 * MIB && s->bucket->first);
    }
}

/* Each run commits first, so its own head is never settled. */
static void old_chunks_wait_for_settlement_copies_and_checks(void **state)
{
    (void)state;
    struct upkeep_report report;
    rig.net->settle_lag = 100;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 17, 100);
    assert_true(upkeep(s, NULL, UPKEEP_COMPACT).replaced_bytes);
    restart(s);
    assert_true(upkeep(s, NULL, UPKEEP_COMPACT).replaced_bytes);
    side_stop(s);
    pass_time(DAY);
    for (int fault = 0; fault < 3; fault++) {
        assert_int_equal(rig.net->count.deletes, 0);
        restart(s);
        commit_each(s, 20, 1, 100);
        rig.net->checks_fail = fault == 0;
        rig.net->live_max = fault == 1 ? 2 : 0;
        rig_turn();
        assert_int_equal(try_upkeep(s, NULL, UPKEEP_COMPACT, &report), fault < 2 ? DSDN_E_IO : DSDN_OK);
        rig.net->live_max = 0;
    }
    assert_true(report.deleted_packs == 17 && !report.replaced_bytes);
    expect_model();
}

static enum fake_kind failing_kind;

static void check_fails_for_one_kind(void *self, struct remote_check *check)
{
    if (failing_kind == (check->volume ? FAKE_VOLUME : FAKE_PACK))
        check->code = dsdn_fail(&check->error, DSDN_E_IO, "a holder failed its challenge");
    else
        fake_check(self, check);
}

/* Unlike a compaction, these rounds remember which volumes have passed. */
static void expect_rounds_without_deletions(struct side *s, int code)
{
    struct upkeep_report report;
    for (int round = 0; round < 2; round++, pass_time(60000)) {
        assert_int_equal(try_upkeep(s, "test", UPKEEP_MERGE, &report), code);
        assert_int_equal(rig.net->count.deletes + rig.net->count.volume_deletes, 0);
    }
}

static void each_fault_alone_keeps_the_old_chunks_of_a_running_writer(void **state)
{
    (void)state;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 1, 2 * MIB);
    commit_each(s, 1, 3, 100);
    configure(s, BUCKET_SET_ERASURE, (struct bucket_settings){.features.erasure = {4, 3}});
    s->writer->remote.check = check_fails_for_one_kind;
    failing_kind = FAKE_VOLUME;
    struct upkeep_report report;
    assert_int_equal(try_upkeep(s, "test", UPKEEP_COMPACT, &report), DSDN_E_IO);
    expect_rounds_without_deletions(s, DSDN_E_IO);
    failing_kind = FAKE_PACK;
    expect_rounds_without_deletions(s, DSDN_E_IO);

    /* The new volume has passed its check, and then loses a piece. */
    s->writer->remote.check = fake_check;
    fake_lose_pieces(rig.net, bucket_id(s->bucket), place_of(s, 0).volume, 1);
    expect_rounds_without_deletions(s, DSDN_OK);
    volume_of(s, 0)->pushed |= 1;
    rig_turn();
    report = upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(report.deleted_volumes == 1 && report.deleted_packs);
    expect_model();
}

static void another_machine_deletes_nothing_before_settlement(void **state)
{
    (void)state;
    struct side *s = start_bucket((struct bucket_settings){.keep_ms = 30 * DAY});
    commit_each(s, 0, 17, 100);
    upkeep(s, "test", UPKEEP_COMPACT);
    commit_each(s, 17, 17, 100);
    pass_time(2 * DAY);
    rig.net->settle_lag = 100;
    assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).merged_volumes, 1);
    side_stop(s);
    s = side_start(1);
    assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).deleted_bytes, 0);
    pass_time(1000);
    assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).deleted_volumes, 1);
    expect_model();
}

/* Only the past needs objects 0 and 1 afterwards, and later commits stay unsettled. */
static void drop_and_age(struct side *s)
{
    drop(s, 0);
    drop(s, 1);
    RIG_OK(bucket_write(s->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
    side_flush(s);
    pass_time(3 * DAY);
    rig.net->settle_lag = 100;
}

static void expect_deletion_only_after_settlement(struct side *s, const struct model_object dropped[2])
{
    side_flush(s);
    side_stop(s);
    s = side_start(1);
    for (int settled = 0; settled < 2; settled++) {
        upkeep(s, NULL, UPKEEP_COMPACT);
        pass_time(1000);
        for (int i = 0; i < 2; i++) assert_int_equal(is_on_nodes(dropped[i]), !settled);
    }
}

static void a_shorter_history_frees_nothing_before_settlement(void **state)
{
    (void)state;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 1, 2 * MIB);
    commit_each(s, 1, 1, 100);
    const struct model_object dropped[] = {model[0], model[1]};
    drop_and_age(s);
    const struct bucket_settings shorter = {.keep_ms = DAY};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_KEEP, &shorter, NULL, &rig.error));
    expect_deletion_only_after_settlement(s, dropped);
}

static void a_replaced_snapshot_frees_nothing_before_settlement(void **state)
{
    (void)state;
    struct side *s = start_small(DAY);
    commit_each(s, 0, 1, 2 * MIB);
    commit_each(s, 1, 1, 100);
    RIG_OK(bucket_snapshot_create(s->bucket, "weekly", NULL, &rig.error));
    side_flush(s);
    const struct model_object dropped[] = {model[0], model[1]};
    drop_and_age(s);
    RIG_OK(bucket_snapshot_delete(s->bucket, "weekly", NULL, &rig.error));
    RIG_OK(bucket_snapshot_create(s->bucket, "weekly", NULL, &rig.error));
    expect_deletion_only_after_settlement(s, dropped);
}

static void a_merge_is_taken_back_if_its_volume_is_lost_early(void **state)
{
    for (int erased = 0; erased < 2; erased++, rig_teardown(state), rig_setup(state)) {
        struct side *s = start_bucket((struct bucket_settings){.keep_ms = 30 * DAY});
        commit_each(s, 0, 17, 100);
        upkeep(s, "test", UPKEEP_COMPACT);
        commit_each(s, 17, 17, 100);
        rig.net->settle_lag = 50;
        upkeep(s, NULL, UPKEEP_COMPACT);
        commit_each(s, 40, 2, 100);
        struct fake_row *row = volume_of(s, 0);
        fake_lose_pieces(rig.net, bucket_id(s->bucket), row->volume.id, 1);
        if (erased) fake_erase(rig.net, row);
        side_stop(s);
        pass_time(DAY);
        rig.net->settle_lag = 0;
        upkeep(side_start(1), "test", UPKEEP_COMPACT);
        expect_model();
    }
}

/* Ends the walk at the file that has object 0. */
static int damage_first_object(const char *path, const struct stat *status, int kind)
{
    size_t len;
    if (kind != FTW_F || !status->st_size) return 0;
    uint8_t *bytes = slurp(path, &len), *at = memmem(bytes, len, &model[0].seed, 8);
    bool found = at != NULL;
    if (found) {
        *at ^= 1;
        spew(path, bytes, len);
    }
    free(bytes);
    return found;
}

static void a_merge_does_not_copy_damage_from_the_local_disk(void **state)
{
    (void)state;
    struct side *s = start_small(DAY);
    commit_each(s, 0, 17, 100);
    assert_int_equal(ftw(s->dir.text, damage_first_object, 4), 1);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(place_of(s, 0).volume);
    expect_model();
}

static void a_merge_waits_for_every_piece_of_a_code(void **state)
{
    (void)state;
    struct upkeep_report report;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 1, 2 * MIB);
    configure(s, BUCKET_SET_ERASURE, (struct bucket_settings){.features.erasure = {4, 3}});
    rig.net->pieces_refused = 1;
    rig.net->turn_ms = 5000;
    for (int turn = 0; turn < 80; turn++, rig_turn())
        assert_int_equal(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, &rig.error), DSDN_E_AGAIN);
    assert_int_equal(volume_of(s, 0)->volume.code.k, 0);
    rig.net->pieces_refused = 0;
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_int_equal(volume_of(s, 0)->volume.live, 7);
}

static void a_volume_is_rewritten_once_a_quarter_is_dead_and_that_pays(void **state)
{
    (void)state;
    struct side *s = start_small(0);
    commit_each(s, 0, 17, 200 * KIB);
    upkeep(s, "test", UPKEEP_COMPACT);
    s->writer->remote.prices = scaled_prices;
    uint64_t volume = place_of(s, 8).volume;
    for (unsigned i = 0; i < 5; i++) {
        drop(s, i);
        side_flush(s);
        pass_time(DAY);
        if (i == 3) s->writer->remote.prices = fake_prices;
        if (i == 4) s->writer->remote.prices = scaled_prices;
        upkeep(s, "test", UPKEEP_COMPACT);
        assert_int_equal(place_of(s, 8).volume != volume, i == 4);
    }
    assert_in_range(stored_bytes(), 12 * 200 * KIB, 13 * 200 * KIB);
    expect_model();
    for (unsigned i = 5; i < 17; i++) drop(s, i);
    side_flush(s);
    pass_time(DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(!fake_volume_cnt(rig.net, NULL, NULL, NULL) && !s->bucket->commit.map_cnt);
}

static void everything_is_recoded_after_the_settings_change(void **state)
{
    (void)state;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 1, 2 * MIB);
    commit_each(s, 1, 3, 100);
    configure(s, BUCKET_SET_ERASURE, (struct bucket_settings){.features.erasure = {4, 3}});
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(volume_of(s, 0)->volume.code.k == 4 && fake_volume_cnt(rig.net, NULL, NULL, NULL) == 1);
    rig.net->operators = 5; /* too few for a stripe */
    pass_time(DAY);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).merged_bytes, 0);
    configure(s, BUCKET_SET_ERASURE | BUCKET_SET_COPIES, (struct bucket_settings){.copies = 2});
    upkeep(s, "test", UPKEEP_COMPACT);
    for (const struct fake_row *row = rig.net->state.rows; row < rig.net->state.rows + rig.net->state.cnt;
         row++)
        if (row->blob && !row->pack.deleted && !row->volume.deleted)
            assert_int_equal(row->pack.copies + row->volume.code.copies, 2);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).merged_bytes, 0);
    expect_model();
}

static void a_converted_bucket_moves_only_what_pays_and_within_a_budget(void **state)
{
    (void)state;
    struct side *s = start_bucket((struct bucket_settings){.keep_ms = 30 * DAY});
    commit_each(s, 0, 17, 250 * KIB);
    commit_each(s, 17, 8, 100);
    rig.net->limits = (struct remote_limits){.chunk_max = MIB, .volume_min = 64 * KIB};
    side_make_format_1(s, "test");
    assert_int_equal(upkeep(s, "test", UPKEEP_MERGE).merged_packs, 0);
    assert_false(bucket_settings(s->bucket)->format1);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).merged_packs, 9);
    assert_true(!place_of(s, 0).volume && place_of(s, 17).volume);
    configure(s, BUCKET_SET_COPIES, (struct bucket_settings){.copies = 2});
    restart(s);
    struct upkeep_report r = upkeep(s, NULL, UPKEEP_COMPACT);
    assert_true(r.merged_bytes <= 2 * MIB && r.deferred_bytes > 2 * MIB);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).merged_bytes, r.deferred_bytes);
    expect_model();
}

static void a_merge_stays_within_the_spool_and_cleans_up(void **state)
{
    (void)state;
    struct upkeep_report report;
    struct space_status status;
    rig.sides[0].options.spool_max = 3 * MIB;
    rig.net->settle_lag = 200;
    struct side *s = start_small(DAY);
    const struct path scratch = sub(&s->dir, "merging");
    commit_each(s, 0, 17, 200 * KIB);
    rig.net->too_poor = true;
    assert_int_equal(try_upkeep(s, NULL, UPKEEP_COMPACT, &report), DSDN_E_INCOMPLETE);
    assert_true(report.planned_bytes > 2 * MIB && access(scratch.text, F_OK));
    rig.net->too_poor = false;
    while (space_upkeep(s->space, NULL, UPKEEP_COMPACT, &report, &rig.error) == DSDN_E_AGAIN) {
        rig_turn();
        space_status(s->space, NULL, &status);
        assert_in_range(status.packs.spool_bytes, 0, 3 * MIB + 210 * KIB);
    }
    assert_int_equal(report.merged_volumes, 2);
    RIG_OK(dsdn_io_write_file(&dsdn_io_system, scratch.text, "x", 1, &rig.error));
    restart(s);
    assert_true(access(scratch.text, F_OK));
}

static void a_sparse_pack_is_compacted_only_under_a_series_of_snapshots(void **state)
{
    (void)state;
    struct side *s = start_small(0);
    s->writer->remote.prices = scaled_prices;
    put(s, 0, 100 * KIB);
    commit_each(s, 1, 1, 2 * MIB);
    drop(s, 1);
    RIG_OK(bucket_write(s->bucket, NULL, 0, BUCKET_MERGE_ALL, NULL, &rig.error));
    volume_of(s, 0)->volume.locked_ms = rig.net->time_ms + 30 * DAY;
    for (char name[] = "a"; *name <= 'c'; ++*name) {
        RIG_OK(bucket_snapshot_create(s->bucket, name, NULL, &rig.error));
        side_flush(s);
        pass_time(DAY);
        assert_int_equal(upkeep(s, NULL, UPKEEP_COMPACT).moved_bytes, *name == 'c' ? 100 * KIB : 0);
    }
    expect_model();
}

static void orphans_and_empty_containers_go(void **state)
{
    (void)state;
    const struct volume_chunk chunk = {{1}, {1}};
    struct side *s = start_small(DAY);
    const struct bucket_id *id = bucket_id(s->bucket);
    fake_declare_volume(
        rig.net,
        &(struct remote_change){.bucket = *id, .volume = 2, .size = 9, .code.copies = 3, .chunks = &chunk});
    fake_put(rig.net, FAKE_CONTAINER, id, BUCKET_SLOTS)->seal.first_pack = BUCKET_SLOTS;
    commit_each(s, 0, 1, 100);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).spared_bytes, 9);
    assert_null(fake_find(rig.net, FAKE_CONTAINER, id, BUCKET_SLOTS));
    pass_time(DAY);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).deleted_volumes, 1);
}

static void the_merge_of_another_writer_stays_until_the_head_moves_without_it(void **state)
{
    enum { MERGED_ID = 3 };
    (void)state;
    struct side *s = start_small(DAY);
    pass_time(60000);
    fake_declare_volume(rig.net, &(struct remote_change){.bucket = *bucket_id(s->bucket),
                                                         .volume = MERGED_ID,
                                                         .size = 9,
                                                         .code.copies = 3,
                                                         .chunks = &(struct volume_chunk){{1}, {1}}});
    pass_time(60000);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).deleted_volumes, 0);
    commit_each(s, 0, 1, 100);
    assert_int_equal(upkeep(s, "test", UPKEEP_COMPACT).deleted_volumes, 1);
}

static void locked_volumes_and_seals_stay_until_their_locks_end(void **state)
{
    (void)state;
    struct side *s = start_small(0);
    const struct bucket_id *id = bucket_id(s->bucket);
    commit_each(s, 0, 17, 100);
    upkeep(s, "test", UPKEEP_COMPACT);
    uint64_t volume = place_of(s, 0).volume, until_ms = rig.net->time_ms + 5 * DAY;
    volume_of(s, 0)->volume.locked_ms = until_ms;
    fake_apply(rig.net, &(struct remote_change){
                            .bucket = *id, .pack = BUCKET_SLOTS, .size = 9, .copies = 3, .seal_slots = 1});
    fake_find(rig.net, FAKE_PACK, id, BUCKET_SLOTS)->pack.locked_ms = until_ms;
    const struct model_object secret = drop(s, 1);
    commit_each(s, 17, 17, 100);
    pass_time(2 * DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    struct upkeep_report r = upkeep(s, "test", UPKEEP_PURGE);
    assert_true(r.locked_bytes && !r.spared_packs && place_of(s, 0).volume == volume && is_on_nodes(secret));
    assert_true(fake_find(rig.net, FAKE_PACK, id, BUCKET_SLOTS) && !rig.net->count.rejects);
    rig.net->outage_ms = DAY;
    pass_time(3 * DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(upkeep(s, "test", UPKEEP_PURGE).locked_bytes && !rig.net->count.rejects);
    pass_time(DAY);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_true(!upkeep(s, "test", UPKEEP_PURGE).locked_bytes && !is_on_nodes(secret));
    assert_null(fake_find(rig.net, FAKE_PACK, id, BUCKET_SLOTS));
    expect_model();
}

static void a_purge_leaves_no_deleted_byte_and_knows_its_work(void **state)
{
    (void)state;
    rig.net->settle_lag = 5;
    struct side *s = start_small(30 * DAY);
    commit_each(s, 0, 17, 30 * KIB);
    for (unsigned i = 17; i < 23; i++) put(s, i, 400 * KIB);
    side_flush(s);
    commit_each(s, 23, 1, 2 * MIB);
    upkeep(s, "test", UPKEEP_COMPACT);
    uint64_t untouched = place_of(s, 23).volume;
    const struct model_object secrets[] = {drop(s, 3), drop(s, 19)};
    side_flush(s);
    assert_true(is_on_nodes(secrets[0]) && is_on_nodes(secrets[1]));
    side_stop(s);
    s = side_start(1);
    uint64_t estimate = usage_of(s).purge_bytes;
    struct upkeep_report r = upkeep(s, "test", UPKEEP_PURGE);
    assert_true(!is_on_nodes(secrets[0]) && !is_on_nodes(secrets[1]) && !r.spared_packs);
    assert_in_range(r.moved_bytes + r.merged_bytes, estimate * 9 / 10, estimate * 11 / 10);
    assert_int_equal(place_of(s, 23).volume, untouched);
    expect_model();
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_DELETED, bucket_settings(s->bucket), NULL, &rig.error));
    assert_int_equal(upkeep(s, "test", UPKEEP_PURGE).spared_packs, 0);
    assert_int_equal(chunk_cnt(), 1);
}

static struct gathering *gather(struct side *s, const struct pack_set *packs, uint64_t leave)
{
    struct gathering *g = gathering_new(s->bucket, packs, &(struct pack_set){&leave, 1, 1});
    RIG_OK(gathering_step(g, &rig.error));
    return g;
}

static void a_purge_finds_a_moved_pack_in_what_looks_like_padding(void **state)
{
    (void)state;
    struct side *s = start_small(DAY);
    configure(s, BUCKET_SET_ERASURE, (struct bucket_settings){.features.erasure = {2, 2}});
    commit_each(s, 0, 1, MIB + KIB);
    commit_each(s, 1, 1, 100);
    uint64_t packs[] = {span_of(s, 0).pack, span_of(s, 1).pack};
    gathering_free(gather(s, &(struct pack_set){packs, 2, 2}, place_of(s, 0).volume));
    assert_int_equal(place_of(s, 0).volume, place_of(s, 1).volume);
    gathering_free(gather(s, &(struct pack_set){packs + 1, 1, 1}, place_of(s, 0).volume));
    const struct model_object secret = drop(s, 1);
    assert_int_equal(upkeep(s, "test", UPKEEP_PURGE).spared_packs, 0);
    assert_false(is_on_nodes(secret));
    expect_model();
}

static void upkeep_leaves_a_gathering_alone_and_a_sick_holder_does_not_stop_it(void **state)
{
    (void)state;
    struct commit_walk *walk = NULL;
    struct pack_set packs = {0};
    struct side *s = start_small(0);
    commit_each(s, 0, 3, 100);
    RIG_OK(commit_packs_step(s->bucket, &s->bucket->commit, &walk, &packs, &rig.error));
    commit_walk_free(walk);
    assert_int_equal(packs.cnt, 3);
    rig.net->live_max = 2;
    struct gathering *g = gather(s, &packs, 0);
    rig.net->live_max = 0;
    uint64_t volume = gathering_volumes(g)->ids[0];
    commit_each(s, 1, 20, 100);
    pass_time(2 * DAY);
    assert_true(upkeep(s, "test", UPKEEP_COMPACT).merged_volumes);
    assert_true(!gathering_step(g, &rig.error) && place_of(s, 0).volume == volume);
    gathering_free(g);
    free(packs.ids);
}

static void a_lost_leaf_costs_only_the_objects_in_it(void **state)
{
    (void)state;
    struct upkeep_report report;
    struct side *s = start_small(0);
    for (unsigned i = 0; i < 4; i++) put(s, i, 256 * KIB);
    side_flush(s);
    commit_each(s, 4, 1, MIB);
    configure(s, BUCKET_SET_COPIES, (struct bucket_settings){.copies = 2});
    upkeep(s, "test", UPKEEP_PURGE);
    upkeep(s, "test", UPKEEP_COMPACT);
    const struct pack_place place = place_of(s, 2);
    assert_true(place.volume == place_of(s, 4).volume && !place.offset);
    volume_of(s, 2)->lost_leaf = 1 + 2;
    side_stop(s);
    pass_time(DAY);
    s = side_start(1);
    assert_int_equal(try_upkeep(s, "test", UPKEEP_COMPACT, &report), DSDN_E_INCOMPLETE);
    assert_non_null(strstr(rig.error.message, "1 of the objects cannot be read from any node (o00002)"));
    drop(s, 2);
    side_flush(s);
    upkeep(s, "test", UPKEEP_COMPACT);
    rig_turn();
    assert_null(fake_find(rig.net, FAKE_VOLUME, bucket_id(s->bucket), place.volume));
    expect_model();
}

static void a_gateway_surveys_a_large_bucket_in_slices(void **state)
{
    (void)state;
    rig.sides[1].options.upkeep_every_ms = 3600 * DAY;
    rig.sides[1].options.memory_max = KIB;
    rig.net->limits = (struct remote_limits){.chunk_max = 256 * KIB, .volume_min = 64 * KIB};
    struct side *s = start_bucket((struct bucket_settings){0});
    commit_each(s, 0, 24, 130 * KIB);
    for (unsigned i = 4; i < 24; i++) drop(s, i);
    side_flush(s);
    pass_time(DAY);
    s = side_start(1);
    uint64_t deleted = upkeep(s, NULL, UPKEEP_COMPACT).deleted_volumes;
    assert_in_range(deleted, 0, 15);
    upkeep(s, "test", UPKEEP_COMPACT);
    assert_in_range(stored_bytes(), 4 * 130 * KIB, 6 * 130 * KIB); /* the index may keep one */
    expect_model();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(a_gateway_merges_sixteen_packs_from_its_own_disk),
        RIG_TEST(commands_merge_without_a_daily_round),
        RIG_TEST(a_later_run_releases_what_has_settled_meanwhile),
        RIG_TEST(old_chunks_wait_for_settlement_copies_and_checks),
        RIG_TEST(each_fault_alone_keeps_the_old_chunks_of_a_running_writer),
        RIG_TEST(another_machine_deletes_nothing_before_settlement),
        RIG_TEST(a_shorter_history_frees_nothing_before_settlement),
        RIG_TEST(a_replaced_snapshot_frees_nothing_before_settlement),
        RIG_TEST(a_merge_is_taken_back_if_its_volume_is_lost_early),
        RIG_TEST(a_merge_does_not_copy_damage_from_the_local_disk),
        RIG_TEST(a_merge_waits_for_every_piece_of_a_code),
        RIG_TEST(a_volume_is_rewritten_once_a_quarter_is_dead_and_that_pays),
        RIG_TEST(everything_is_recoded_after_the_settings_change),
        RIG_TEST(a_converted_bucket_moves_only_what_pays_and_within_a_budget),
        RIG_TEST(a_merge_stays_within_the_spool_and_cleans_up),
        RIG_TEST(a_sparse_pack_is_compacted_only_under_a_series_of_snapshots),
        RIG_TEST(orphans_and_empty_containers_go),
        RIG_TEST(the_merge_of_another_writer_stays_until_the_head_moves_without_it),
        RIG_TEST(locked_volumes_and_seals_stay_until_their_locks_end),
        RIG_TEST(a_purge_leaves_no_deleted_byte_and_knows_its_work),
        RIG_TEST(a_purge_finds_a_moved_pack_in_what_looks_like_padding),
        RIG_TEST(upkeep_leaves_a_gathering_alone_and_a_sick_holder_does_not_stop_it),
        RIG_TEST(a_lost_leaf_costs_only_the_objects_in_it),
        RIG_TEST(a_gateway_surveys_a_large_bucket_in_slices),
    };
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    rig_check = check_bucket_invariants;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
