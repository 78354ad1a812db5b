/* Locks and seals on the fake network. */
#include "products/storage/buckets/upkeep.h"
#include "tests/support/bucket_invariants.h"
#include "tests/support/lock_rig.h"
#include "tests/support/scale.h"

#include <sodium.h>

static bool version_is_sealed(struct bucket *b, const char *key, const struct version_id *id)
{
    struct bucket_entry *e;
    RIG_OK(version_get(b, bucket_key_of(key), id, &e, &rig.error));
    RIG_OK(lock_follow(b, &rig.error));
    bool sealed = lock_is_sealed(b, e);
    free(e);
    return sealed;
}

static bool is_sealed(const struct side *s, const char *key)
{
    return version_is_sealed(s->bucket, key, NULL);
}

struct held {
    uint64_t volumes, bytes, seals;
};

/* What the log holds for more than this time. */
static struct held held_for(uint64_t ms)
{
    struct held held = {0};
    for (size_t i = 0; i < rig.net->state.cnt; i++) {
        const struct fake_row *row = &rig.net->state.rows[i];
        held.seals += row->seal.locked_ms > rig.net->time_ms + ms;
        if (row->volume.locked_ms <= rig.net->time_ms + ms) continue;
        held.volumes++;
        held.bytes += row->volume.size;
    }
    return held;
}

static int try_put_zeros(struct bucket *b, const char *key, size_t len)
{
    static const uint8_t zeros[2 << 20];
    return rig_try_put(b, key, (struct dsdn_view){zeros, len}, (struct bucket_change){0}, 0, NULL);
}

static struct lock_census census_of(struct bucket *b)
{
    struct lock_counting *counting = NULL;
    struct lock_census census;
    RIG_OK(lock_census_step(b, &counting, &census, &rig.error));
    lock_counting_free(counting);
    return census;
}

static int try_delete_bucket(struct bucket *b)
{
    int rc;
    RIG_AWAIT(rc, bucket_configure(b, BUCKET_SET_DELETED, bucket_settings(b), NULL, &rig.error));
    return rc;
}

static void compact(struct side *s)
{
    struct upkeep_report report;
    RIG_OK(space_upkeep(s->space, "test", UPKEEP_COMPACT, &report, &rig.error));
}

/* ---- rules ---- */

static void only_governance_can_be_bypassed(void **state)
{
    (void)state;
    struct bucket *b = locked_start(0, 0, false)->bucket;
    uint64_t until_ms = rig.net->time_ms + DAY;
    const struct version_lock governed = {BUCKET_LOCK_GOVERNANCE, until_ms, false},
                              kept = {BUCKET_LOCK_COMPLIANCE, until_ms, false};
    rig_put(b, "a", "text");
    const struct version_id id = latest_id(b, "a");
    RIG_OK(try_edit(b, "a", id, &(struct version_lock){.hold = true}, false));
    assert_int_equal(try_edit(b, "a", id, NULL, true), DSDN_E_LOCKED);
    assert_int_equal(try_delete_bucket(b), DSDN_E_LOCKED);
    assert_int_equal(census_of(b).holds.cnt, 1);
    RIG_OK(try_edit(b, "a", id, &governed, false));
    assert_int_equal(census_of(b).governance.cnt, 1);
    RIG_OK(try_seal(&rig.sides[0]));
    assert_int_equal(rig.net->count.locks, 0);
    assert_int_equal(try_edit(b, "a", id, NULL, false), DSDN_E_LOCKED);
    assert_int_equal(try_edit(b, "a", id, &kept, false), DSDN_E_LOCKED);
    RIG_OK(try_edit(b, "a", id, &kept, true));
    assert_int_equal(try_edit(b, "a", id, &governed, true), DSDN_E_LOCKED);
    assert_int_equal(
        try_edit(b, "a", id, &(struct version_lock){BUCKET_LOCK_COMPLIANCE, until_ms - 1, false}, true),
        DSDN_E_LOCKED);
    assert_int_equal(try_retain(b, "a", 367 * DAY), DSDN_E_TOO_LARGE);

    (void)space_step(rig.sides[0].space, rig.now_ms, until_ms + DAY); /* a wrong clock */
    assert_int_equal(try_edit(b, "a", id, NULL, true), DSDN_E_LOCKED);
    pass(DAY);
    RIG_OK(try_edit(b, "a", id, NULL, false));
    RIG_OK(try_delete_bucket(b));
}

static void a_change_to_compliance_is_limited_and_paid_like_a_new_lock(void **state)
{
    (void)state;
    struct bucket *b = locked_start(0, 0, false)->bucket;
    const struct version_lock governed = {BUCKET_LOCK_GOVERNANCE, rig.net->time_ms + 1000 * DAY, false};
    struct version_lock kept = {BUCKET_LOCK_COMPLIANCE, governed.until_ms, false};
    rig_put(b, "a", "text");
    const struct version_id id = latest_id(b, "a");
    RIG_OK(try_edit(b, "a", id, &governed, false));
    assert_int_equal(try_edit(b, "a", id, &kept, true), DSDN_E_TOO_LARGE);
    kept.until_ms = rig.net->time_ms + DAY;
    rig.net->lock_funds = 1;
    assert_int_equal(try_edit(b, "a", id, &kept, true), DSDN_E_INCOMPLETE);
}

static void a_conditional_removal_spares_a_version_that_has_changed(void **state)
{
    (void)state;
    struct bucket *b = locked_start(0, 0, false)->bucket;
    struct bucket_entry *seen;
    rig_put(b, "a", "text");
    RIG_OK(version_get(b, bucket_key_of("a"), NULL, &seen, &rig.error));
    struct version_edit edit = {.action = VERSION_REMOVE,
                                .id = version_id_of(seen),
                                .change = {.entry = seen, .conditional = true, .expected = seen->version},
                                .privileged = true};
    const struct version_lock governed = {BUCKET_LOCK_GOVERNANCE, rig.net->time_ms + DAY, false};
    RIG_OK(try_edit(b, "a", edit.id, &governed, false));
    RIG_OK(versions_edit(b, &edit, 1, 0, NULL, &rig.error));
    free(seen);
    assert_int_equal(edit.refused, DSDN_E_EXISTS);
    rig_expect(b, "a", "text");
}

/* The second writer edits a version before it has seen its lock.  wanted NULL: it removes the version. */
static bool survives_late_edit(struct version_lock lock, const struct version_lock *wanted, bool privileged)
{
    struct side *first = &rig.sides[0], *late = &rig.sides[1];
    struct bucket_entry *e = NULL;
    int rc;
    rig_put(first->bucket, "a", "text");
    side_flush(first);
    const struct version_id id = latest_id(late->bucket, "a");
    RIG_OK(try_edit(late->bucket, "a", id, wanted, privileged));
    late->writer->held_back = true;
    RIG_OK(try_edit(first->bucket, "a", id, &lock, false));
    side_flush(first);
    late->writer->held_back = false;
    side_flush(late);
    RIG_AWAIT(rc, version_get(first->bucket, bucket_key_of("a"), &id, &e, &rig.error));
    if (rc == DSDN_E_NOT_FOUND) return false;
    RIG_OK(rc);
    const struct version_lock found = lock_of(e);
    free(e);
    return found.mode == lock.mode && found.until_ms == lock.until_ms && found.hold == lock.hold;
}

static void a_late_writer_bypasses_only_governance_and_only_if_it_may(void **state)
{
    (void)state;
    side_flush(locked_start(0, 0, false));
    side_start(1);
    uint64_t until_ms = rig.net->time_ms + 2 * DAY;
    const struct version_lock shorter = {BUCKET_LOCK_GOVERNANCE, until_ms - DAY, false};
    const struct version_lock locks[] = {
        {BUCKET_LOCK_GOVERNANCE, until_ms, false}, {BUCKET_LOCK_COMPLIANCE, until_ms, false}, {.hold = true}};
    for (size_t i = 0; i < sizeof locks / sizeof *locks; i++)
        for (int privileged = 0; privileged < 2; privileged++) {
            bool holds = !privileged || locks[i].mode != BUCKET_LOCK_GOVERNANCE;
            assert_int_equal(survives_late_edit(locks[i], NULL, privileged), holds);
            assert_int_equal(survives_late_edit(locks[i], &shorter, privileged), holds);
        }
}

static void accepted_locks_count_against_the_balance(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 100, true);
    struct seal_status status;
    rig.net->lock_funds = 3000; /* a seal needs 2,160, and each of these 600 */
    RIG_OK(try_put_zeros(s->bucket, "a", 512 << 10));
    side_flush(s);
    assert_int_equal(try_put_zeros(s->bucket, "b", 512 << 10), DSDN_E_INCOMPLETE);

    rig.net->lock_funds = 500;
    assert_int_equal(try_seal(s), DSDN_E_INCOMPLETE);
    seal_status(s->space, &status);
    assert_int_equal(status.trouble.code, DSDN_E_INCOMPLETE);
    assert_int_equal(rig.net->count.locks, 0);
    assert_false(is_sealed(s, "a"));
    side_stop(s);
    side_start(0);
    rig_turns(20);
    assert_in_range(s->writer->reserved, 600, 610);

    rig.net->lock_funds = 3000;
    rig_turns(5);
    assert_true(is_sealed(s, "a"));
    assert_int_equal(s->writer->reserved, 0);
    RIG_OK(try_put_zeros(s->bucket, "b", 512 << 10));
}

/* ---- versions ---- */

static void a_gateway_seals_after_a_thousandth_of_the_retention(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 30, true);
    struct lock_census census;
    for (char key[] = "a"; *key < 'g'; ++*key) {
        rig_put(s->bucket, key, key);
        side_flush(s);
    }
    pass(40 * MINUTE);
    rig_turns(30);
    lock_census_of_space(s->space, &census);
    assert_int_equal(census.unsealed.cnt, 6);
    pass(3 * MINUTE);
    rig_turns(30);
    lock_census_of_space(s->space, &census);
    assert_int_equal(census.sealed.cnt, 6);
    assert_int_equal(held_for(29 * DAY).volumes, 1);
    assert_int_equal(held_for(30 * DAY).volumes, 0);

    const struct version_id id = latest_id(s->bucket, "a");
    rig_delete(s->bucket, "a");
    rig_put(s->bucket, "b", "new");
    side_flush(s);
    assert_true(version_is_sealed(s->bucket, "a", &id));
    assert_false(is_sealed(s, "b"));
    assert_true(is_sealed(side_start(1), "c"));
    for (int day = 0; day < 3; day++) pass(DAY), rig_turns(30);
    assert_int_equal(held_for(0).seals, 2);
    assert_true(is_sealed(&rig.sides[1], "b"));

    pass(28 * DAY);
    rig_turns(5);
    lock_census_of_space(s->space, &census);
    assert_int_equal(census.outlived.cnt, 5);
    assert_false(is_sealed(s, "c"));
    lock_snapshot(s, "all", DAY);
    assert_int_equal(census_of(s->bucket).outlived.cnt, 0);
}

static void a_later_lock_covers_only_a_copy_of_its_version(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 0, false);
    rig_put(s->bucket, "a", "locked");
    RIG_OK(try_put_zeros(s->bucket, "free", 100000));
    side_flush(s);
    RIG_OK(try_retain(s->bucket, "a", 10 * DAY));
    RIG_OK(try_seal(s));
    assert_true(is_sealed(s, "a"));
    assert_in_range(held_for(0).bytes, 1, 100);
    rig_expect(side_start(1)->bucket, "a", "locked");
    lose_everything();
    rig_expect(recovered(UINT64_MAX, true), "a", "locked");
    rig_expect(rescue.state, "free", NULL);
}

static void versions_that_share_a_volume_last_until_the_latest_date(void **state)
{
    for (char longest[] = "a"; *longest <= 'c'; ++*longest, lock_teardown(state), lock_setup(state)) {
        struct side *s = locked_start(0, 10, false);
        for (char key[] = "a"; *key <= 'c'; ++*key) rig_put(s->bucket, key, key);
        RIG_OK(try_retain(s->bucket, longest, 10 * DAY + 60 * MINUTE));
        RIG_OK(try_seal(s));
        assert_int_equal(held_for(0).volumes, 1);
        side_stop(s);
        pass(10 * DAY + 50 * MINUTE);
        lose_everything();
        rig_expect(recovered(UINT64_MAX, false), longest, longest);
    }
}

static void an_extension_takes_the_volume_or_a_copy_whichever_is_cheaper(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "small", "text");
    RIG_OK(try_put_zeros(s->bucket, "large", 100000));
    RIG_OK(try_seal(s));
    RIG_OK(try_retain(s->bucket, "large", 50 * DAY));
    side_flush(s);
    assert_false(is_sealed(s, "large"));
    RIG_OK(try_seal(s));
    assert_int_equal(rig.net->count.volumes, 1);
    assert_int_equal(held_for(49 * DAY).volumes, 1);
    RIG_OK(try_retain(s->bucket, "small", 300 * DAY));
    RIG_OK(try_seal(s));
    assert_in_range(held_for(50 * DAY).bytes, 1, 100);
    pass(299 * DAY);
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "small", "text");
}

static void put_noise(struct bucket *b, unsigned cnt, size_t len)
{
    static uint8_t noise[1 << 15];
    static char value[2 * sizeof noise + 1];
    char key[32];
    const struct bucket_attribute attribute = {"x-amz-meta-noise", value};
    for (unsigned i = 0; i < cnt; i++) {
        randombytes_buf(noise, len);
        dsdn_hex_encode(noise, len, value);
        (void)snprintf(key, sizeof key, "key%u", i);
        const struct bucket_entry e = {
            .key = bucket_key_of(key), .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &attribute};
        RIG_OK(bucket_write(b, &(struct bucket_change){.entry = &e}, 1, 0, NULL, &rig.error));
    }
}

static void a_large_round_has_several_seals_and_the_next_does_not_read_it(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    put_noise(s->bucket, 140, 1 << 15);
    RIG_OK(try_seal(s));
    assert_int_equal(held_for(0).seals, 2);
    side_stop(s);
    s = side_start(1);
    rig_put(s->bucket, "one", "more");
    RIG_OK(try_seal(s));
    assert_in_range(space_index_bytes(s->space), 0, 1 << 20);
    assert_int_equal(held_for(0).seals, 3);
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "key0", "");
    rig_expect(rescue.state, "key99", "");
    rig_expect(rescue.state, "one", "more");
}

static void one_bad_holder_does_not_prevent_a_seal(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 1, true);
    rig.net->checks_fail = true;
    rig.net->live_max = 2;
    rig.net->turn_ms = 5000;
    rig_put(s->bucket, "a", "text");
    rig_turns(80);
    assert_true(is_sealed(s, "a"));
}

/* Returns once the log has made one more change of the kind that *counter counts. */
static struct side *seal_until_next(const uint64_t *counter)
{
    struct side *s = locked_start(0, 10, false);
    uint64_t serial = rig_put(s->bucket, "a", "text");
    side_flush(s);
    for (uint64_t before = *counter; *counter == before; rig_turn())
        assert_int_equal(space_reached(s->space, NULL, serial, BUCKET_SEALED, NULL), DSDN_E_AGAIN);
    return s;
}

static void a_seal_with_one_of_three_copies_is_not_locked(void **state)
{
    (void)state;
    struct side *s = seal_until_next(&rig.net->count.declares);
    rig.net->live_max = 1;
    for (int i = 0; i < 10; i++) pass(MINUTE);
    assert_false(rig.net->count.locks || is_sealed(s, "a"));
    rig.net->live_max = 0;
    RIG_OK(try_seal(s));
    assert_true(is_sealed(s, "a"));
}

static void a_rollback_between_the_two_locks_leaves_no_volume_unlocked(void **state)
{
    (void)state;
    rig.net->settle_lag = 50;
    struct side *s = seal_until_next(&rig.net->count.locks);
    while (held_for(0).volumes) assert_int_equal(fake_rollback(rig.net, 1), 1);
    RIG_OK(try_seal(s));
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "a", "text");
}

static void a_locked_seal_does_not_count_without_the_lock_of_its_volume(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "a", "text");
    RIG_OK(try_seal(s));
    side_stop(s);
    for (size_t i = 0; i < rig.net->state.cnt; i++) rig.net->state.rows[i].volume.locked_ms = 0;
    s = side_start(1);
    assert_false(is_sealed(s, "a"));
    RIG_OK(try_seal(s));
    assert_int_equal(held_for(9 * DAY).volumes, 1);
}

static void a_wait_for_seals_covers_what_another_writer_has_left(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "own", "text");
    RIG_OK(try_seal(s));
    struct side *other = side_start(1);
    rig_put(other->bucket, "left", "text");
    side_flush(other);
    side_stop(other);
    assert_false(is_sealed(s, "left"));
    RIG_OK(try_seal(s));
    assert_true(is_sealed(s, "left"));
}

static void a_writer_that_was_taken_over_does_not_call_its_locks_sealed(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, true);
    uint64_t serial = rig_put(s->bucket, "a", "text");
    int rc;
    side_flush(s);
    struct side *next = side_start(1);
    const struct bucket_settings claim = {.writer = next->options.writer};
    RIG_OK(bucket_configure(next->bucket, BUCKET_SET_WRITER, &claim, NULL, &rig.error));
    side_flush(next);
    RIG_AWAIT(rc, space_reached(s->space, s->bucket, serial, BUCKET_SEALED, &rig.error));
    assert_true(rc && strstr(rig.error.message, "host-b"));
    assert_false(is_sealed(s, "a"));
}

static void a_lost_version_is_reported_and_holds_up_no_other(void **state)
{
    (void)state;
    rig.loses_data = true;
    struct side *s = locked_start(0, 1, false);
    rig_put(s->bucket, "lost", "text");
    side_flush(s);
    side_stop(s);
    for (size_t i = rig.net->state.cnt; i--;)
        if (rig.net->state.rows[i].key.kind == FAKE_VOLUME) fake_erase(rig.net, &rig.net->state.rows[i]);
    s = side_start(1);
    rig_put(s->bucket, "kept", "text");
    assert_int_equal(try_seal(s), DSDN_E_IO);
    assert_non_null(strstr(rig.error.message, "lost the data of 1"));
    s = side_start(2);
    assert_true(is_sealed(s, "kept"));
    assert_false(is_sealed(s, "lost"));
}

/* The log keeps such replicas for ever, whether or not their nodes come back. */
static void set_suspect(bool suspect)
{
    for (size_t i = 0; i < rig.net->state.cnt; i++) rig.net->state.rows[i].lost_leaf = suspect;
    rig_turn();
}

static void a_version_with_suspect_holders_holds_up_no_other_and_is_sealed_when_they_return(void **state)
{
    for (int as_gateway = 0; as_gateway < 2; as_gateway++, lock_teardown(state), lock_setup(state)) {
        struct side *s = locked_start(0, 30, as_gateway);
        rig_put(s->bucket, "away", "text");
        side_flush(s);
        set_suspect(true);
        rig_put(s->bucket, "kept", "text");
        assert_int_equal(try_seal(s), DSDN_E_IO);
        assert_true(is_sealed(s, "kept") && !is_sealed(s, "away"));

        uint64_t submits = rig.net->count.submits;
        for (int returned = 0; returned < 2; returned++) {
            assert_int_equal(rig.net->count.submits, submits);
            if (returned) set_suspect(false);
            if (!as_gateway) side_stop(s);
            pass(DAY);
            if (!as_gateway) assert_int_equal(try_seal(side_start(0)), DSDN_OK);
            rig_turns(20);
            assert_int_equal(is_sealed(s, "away"), returned);
        }
        lose_everything();
        rig_expect(recovered(UINT64_MAX, false), "away", "text");
        rig_expect(rescue.state, "kept", "text");
    }
}

static void the_seals_of_an_earlier_bucket_do_not_count_for_a_new_one(void **state)
{
    (void)state;
    struct side *s = locked_start(0, 10, false);
    rig_put(s->bucket, "old", "text");
    RIG_OK(try_seal(s));
    lose_everything();
    s = locked_start(1, 10, false);
    rig_put(s->bucket, "new", "text");
    side_flush(s);
    assert_false(is_sealed(s, "new"));
    RIG_OK(try_seal(s));
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "new", "text");
    rig_expect(rescue.state, "old", "text");
}

static void locked_writes_of_a_spool_are_sealed_after_the_lease_has_ended(void **state)
{
    for (int turns = 0; turns < 6; turns++, lock_teardown(state), lock_setup(state)) {
        struct side *s = locked_start(0, 10, true);
        rig_put(s->bucket, "old", "text");
        RIG_OK(try_seal(s));
        rig.net->settle_lag = 50;
        rig_put(s->bucket, "new", "text");
        rig_step();
        rig_turns(turns);
        lose_everything();
        s = side_start(0);
        RIG_OK(try_seal(s));
        assert_int_equal(bucket_settings(s->bucket)->features.lock.days, 10);
        lose_everything();
        rig_expect(recovered(UINT64_MAX, false), "new", "text");
        rig_expect(rescue.state, "old", "text");
    }
}

/* ---- snapshots ---- */

static void a_snapshot_of_an_earlier_run_is_sealed_again_after_a_rollback(void **state)
{
    (void)state;
    struct side *s = side_start(0);
    rig.net->settle_lag = 50;
    rig_put(s->bucket, "a", "text");
    lock_snapshot(s, "night", 10 * DAY);
    side_stop(s);
    s = side_start(0);
    assert_int_equal(try_seal(s), DSDN_OK);
    while (held_for(0).seals) assert_int_equal(fake_rollback(rig.net, 1), 1);
    assert_int_equal(try_seal(s), DSDN_OK);
    assert_int_equal(held_for(0).seals, 1);
}

static void a_gateway_seals_the_snapshot_of_another_machine(void **state)
{
    (void)state;
    struct bucket_snapshot snapshot;
    int rc;
    rig.sides[0].options.seals = rig.sides[0].options.claims = true;
    struct side *gateway = side_start(0);
    rig_put(gateway->bucket, "a", "text");
    side_flush(gateway);
    struct side *s = side_start(1);
    RIG_OK(bucket_snapshot_create_locked(s->bucket, "night", rig.net->time_ms + DAY, NULL, &rig.error));
    side_flush(s);
    RIG_OK(bucket_snapshot_find(s->bucket, "night", &snapshot, &rig.error));
    assert_false(seal_holds_snapshot(s->bucket, &snapshot));
    rig_turns(30);
    assert_true(seal_holds_snapshot(s->bucket, &snapshot));
    RIG_AWAIT(rc, bucket_snapshot_delete(s->bucket, "night", NULL, &rig.error));
    assert_int_equal(rc, DSDN_E_LOCKED);
    assert_int_equal(try_delete_bucket(gateway->bucket), DSDN_E_LOCKED);
    pass(DAY);
    RIG_OK(bucket_snapshot_delete(s->bucket, "night", NULL, &rig.error));
}

static void nightly_snapshots_keep_rows_and_locks_few(void **state)
{
    enum { NIGHTS = 70, DAYS = 24 };
    (void)state;
    struct side *s = side_start(0);
    char name[16];
    RIG_OK(try_put_zeros(s->bucket, "large", 2 << 20));
    side_flush(s);
    for (int night = 0; night < NIGHTS; night++) {
        (void)snprintf(name, sizeof name, "n%d", night - DAYS);
        if (night >= DAYS) RIG_OK(bucket_snapshot_delete(s->bucket, name, NULL, &rig.error));
        (void)snprintf(name, sizeof name, "n%d", night);
        rig_put(s->bucket, name, name);
        if (night == 1) rig_delete(s->bucket, "large");
        lock_snapshot(s, name, DAYS * DAY);
        if (night % 10 == 9) compact(s);
        pass(DAY);
    }
    const struct held held = held_for(0);
    assert_in_range(held.volumes, 1, DAYS + 20);
    assert_in_range(held.bytes, 1, 1 << 20);
    assert_in_range(rig.net->count.locks, 1, NIGHTS * 6);
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "n0", "n0");
    rig_expect(rescue.state, "n69", "n69");
    RIG_OK(try_recover(UINT64_MAX, (struct recover_options){.snapshot = "n50"}));
    rig_expect(rescue.state, "n50", "n50");
    rig_expect(rescue.state, "n51", NULL);
}

/* ---- faults ---- */

enum fault { KILL, NEW_DISK, ROLLBACK, ROLLBACK_WHILE_STOPPED, FAULTS };

static struct side *suffer(struct side *s, enum fault fault, uint32_t depth)
{
    if (fault != ROLLBACK) side_stop(s);
    if (fault >= ROLLBACK) fake_rollback(rig.net, depth);
    if (fault == ROLLBACK) return s;
    struct side *next = s + (fault == NEW_DISK);
    next->options.writer = s->options.writer;
    next->options.seals = true;
    return side_start((int)(next - rig.sides));
}

static void check_claim(const struct side *s, const char *key)
{
    struct bucket_entry *e;
    if (bucket_get(s->bucket, bucket_key_of(key), &e, NULL)) return;
    if (lock_is_sealed(s->bucket, e)) assert_true(held_for(9 * DAY).seals && held_for(9 * DAY).volumes);
    free(e);
}

/* It copies a version, joins volumes and locks a snapshot.  Returns false if that was over before the fault.
 */
static bool survive(enum fault fault, int turns, uint32_t depth)
{
    rig.net->settle_lag = 100;
    struct side *s = locked_start(0, 0, true);
    rig_put(s->bucket, "late", "locked later");
    rig_put(s->bucket, "free", "only in the snapshot");
    const struct bucket_settings rule = {.features.lock = {true, BUCKET_LOCK_COMPLIANCE, 10, 0}};
    RIG_OK(bucket_configure(s->bucket, BUCKET_SET_LOCK, &rule, NULL, &rig.error));
    for (char key[] = "a"; *key < 'e'; ++*key) {
        rig_put(s->bucket, key, key);
        side_flush(s);
    }
    RIG_OK(try_retain(s->bucket, "late", 10 * DAY));
    RIG_OK(bucket_snapshot_create_locked(s->bucket, "night", rig.net->time_ms + DAY, NULL, &rig.error));
    side_flush(s);
    assert_int_equal(space_reached(s->space, NULL, space_serial(s->space), BUCKET_SEALED, NULL),
                     DSDN_E_AGAIN);
    rig_turns(turns);
    bool was_under_way = held_for(0).seals < 2;
    s = suffer(s, fault, depth);
    for (int i = 0; held_for(0).seals < 2; i++, rig_turn()) {
        if (i == 300)
            fail_msg("fault %d of depth %u after %d turns: nobody finishes the seals", fault, depth, turns);
        check_claim(s, "late");
    }
    RIG_OK(try_seal(s));
    if (!is_sealed(s, "late") || !is_sealed(s, "a"))
        fail_msg("fault %d of depth %u after %d turns: not sealed", fault, depth, turns);
    rig_expect(side_start(2)->bucket, "late", "locked later");
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "free", "only in the snapshot");
    pass(9 * DAY);
    lose_everything();
    rig_expect(recovered(UINT64_MAX, false), "late", "locked later");
    for (char key[] = "a"; *key < 'e'; ++*key) rig_expect(rescue.state, key, key);
    return was_under_way;
}

static void a_kill_or_a_rollback_at_any_step_loses_nothing(void **state)
{
    enum { DEPTH_MAX = 12 };
    const char *given = getenv("DSDN_SEED");
    unsigned seed = given ? (unsigned)strtoul(given, NULL, 10) : 1;
    print_message("seed %u\n", seed);
    for (enum fault fault = KILL; fault < FAULTS; fault++)
        for (int turns = 0, more = 1; more; turns += (int)test_stride()) {
            lock_setup(state);
            more = survive(fault, turns, 1 + (uint32_t)rand_r(&seed) % DEPTH_MAX);
            lock_teardown(state);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LOCK_TEST(only_governance_can_be_bypassed),
        LOCK_TEST(a_change_to_compliance_is_limited_and_paid_like_a_new_lock),
        LOCK_TEST(a_conditional_removal_spares_a_version_that_has_changed),
        LOCK_TEST(a_late_writer_bypasses_only_governance_and_only_if_it_may),
        LOCK_TEST(accepted_locks_count_against_the_balance),
        LOCK_TEST(a_gateway_seals_after_a_thousandth_of_the_retention),
        LOCK_TEST(a_later_lock_covers_only_a_copy_of_its_version),
        LOCK_TEST(versions_that_share_a_volume_last_until_the_latest_date),
        LOCK_TEST(an_extension_takes_the_volume_or_a_copy_whichever_is_cheaper),
        LOCK_TEST(a_large_round_has_several_seals_and_the_next_does_not_read_it),
        LOCK_TEST(one_bad_holder_does_not_prevent_a_seal),
        LOCK_TEST(a_seal_with_one_of_three_copies_is_not_locked),
        LOCK_TEST(a_rollback_between_the_two_locks_leaves_no_volume_unlocked),
        LOCK_TEST(a_locked_seal_does_not_count_without_the_lock_of_its_volume),
        LOCK_TEST(a_wait_for_seals_covers_what_another_writer_has_left),
        LOCK_TEST(a_writer_that_was_taken_over_does_not_call_its_locks_sealed),
        LOCK_TEST(a_lost_version_is_reported_and_holds_up_no_other),
        LOCK_TEST(a_version_with_suspect_holders_holds_up_no_other_and_is_sealed_when_they_return),
        LOCK_TEST(locked_writes_of_a_spool_are_sealed_after_the_lease_has_ended),
        LOCK_TEST(the_seals_of_an_earlier_bucket_do_not_count_for_a_new_one),
        LOCK_TEST(a_snapshot_of_an_earlier_run_is_sealed_again_after_a_rollback),
        LOCK_TEST(a_gateway_seals_the_snapshot_of_another_machine),
        LOCK_TEST(nightly_snapshots_keep_rows_and_locks_few),
        cmocka_unit_test(a_kill_or_a_rollback_at_any_step_loses_nothing),
    };
    rig_check = check_bucket_invariants;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
