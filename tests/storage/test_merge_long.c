/* A bucket after long use: its chunks, its size and the traffic stay bounded. */
#include "tests/support/merge_rig.h"

#include "tests/support/scale.h"

static void ten_thousand_small_commits_come_to_rest_below_fifty_chunks(void **state)
{
    (void)state;
    static uint8_t roots[OBJECTS_MAX][32];
    const unsigned cnt = (unsigned)(OBJECTS_MAX / test_stride());
    struct space_status status;
    rig.sides[0].options.upkeep_every_ms = UPKEEP_EVERY_MS;
    rig.net->settle_lag = 30;
    struct side *s = start_bucket(
        (struct bucket_settings){.enc = DSDN_FILE_XCHACHA, .keep_ms = 30 * DAY});
    for (unsigned i = 0; i < cnt; i++) {
        commit_each(s, i, 1, 1000);
        space_status(s->space, s->bucket, &status);
        memcpy(roots[i], status.root, 32);
        assert_in_range(chunk_cnt(), 1, 120);
    }
    rig_turns(300);
    print_message("%" PRIu64 " chunks with %" PRIu64 " bytes; sent %" PRIu64 ", fetched %" PRIu64 "\n",
                  chunk_cnt(), stored_bytes(), rig.net->count.pushed_bytes, rig.net->count.fetched_bytes);
    assert_in_range(chunk_cnt(), 1, 49);
    assert_true(expect_model().commits > cnt);
    struct side *r = start_reader();
    for (unsigned i = 0; i < cnt; i++) {
        struct bucket *past;
        RIG_OK(space_visit(r->space, bucket_id(r->bucket), roots[i], &past, &rig.error));
        expect_object(past, i);
        bucket_release(past);
    }
}

static void rotate_snapshots(struct side *s, unsigned night)
{
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", night % 7);
    if (night >= 7) RIG_OK(bucket_snapshot_delete(s->bucket, name, NULL, &rig.error));
    RIG_OK(bucket_snapshot_create(s->bucket, name, NULL, &rig.error));
    side_flush(s);
}

/* As on a public network, a download costs two months of rent for three copies. */
static uint64_t paid_reads(void *self, uint32_t size)
{
    uint64_t rent_per_day, fees;
    scaled_prices(self, size, 3, &rent_per_day, &fees);
    return 63 * rent_per_day;
}

/* Each night a new process replaces a fiftieth of the files, and exits long before that is settled. */
static void sync_for_a_year(uint64_t keep_days, bool with_snapshots, bool reads_cost)
{
    enum { FILES = 400, NIGHTLY = 8, FILE_SIZE = 24 * KIB };
    const uint64_t nights = 365 / test_stride(), written = (FILES + nights * NIGHTLY) * FILE_SIZE;
    const uint64_t needed = (FILES + (keep_days + 7u * with_snapshots) * NIGHTLY) * FILE_SIZE;
    uint64_t seed = 1, most_chunks = 0, most_bytes = 0, byte_days = 0, copied = 0;
    rig.net->settle_lag = 100;
    rig.sides[0].options.cache_max = MIB;
    struct side *s = start_small(keep_days * DAY);
    for (unsigned i = 0; i < FILES; i++) {
        put(s, i, FILE_SIZE);
        if (i % 10 == 9) side_flush(s);
    }
    for (unsigned night = 0; night < nights; night++) {
        side_stop(s);
        pass_time(DAY);
        side_start(0);
        s->writer->remote.prices = scaled_prices;
        if (reads_cost) s->writer->remote.read_price = paid_reads;
        for (unsigned i = 0; i < NIGHTLY; i++) put(s, (unsigned)(test_random(&seed) % FILES), FILE_SIZE);
        side_flush(s);
        if (with_snapshots) rotate_snapshots(s, night);
        const struct upkeep_report report = upkeep(s, NULL, UPKEEP_COMPACT);
        copied += report.merged_bytes + report.moved_bytes;
        byte_days += stored_bytes();
        if (chunk_cnt() > most_chunks) most_chunks = chunk_cnt();
        if (stored_bytes() > most_bytes) most_bytes = stored_bytes();
    }
    print_message(
        "at most %" PRIu64
        " chunks and %.2f times the needed bytes, at the end %.2f; sent %.2f and fetched %.2f times the written bytes\n",
        most_chunks, (double)most_bytes / (double)needed, (double)stored_bytes() / (double)needed,
        (double)rig.net->count.pushed_bytes / (double)written,
        (double)rig.net->count.fetched_bytes / (double)written);
    print_message(
        "on average %.2f times the needed bytes; copied %.2f times the written bytes; other fetches: %.1f leaves a night\n",
        (double)byte_days / (double)(nights * needed), (double)copied / (double)written,
        ((double)rig.net->count.fetched_bytes - (double)copied) / (double)(nights * DSDN_LEAF_BYTES));
    assert_in_range(most_chunks, 1, 80);
    assert_in_range(row_cnt(FAKE_CONTAINER), 1, 40);
    assert_in_range(most_bytes, 1, 3 * needed);
    assert_in_range(rig.net->count.pushed_bytes, written, (reads_cost ? 5 : 8) * written);
    assert_in_range(rig.net->count.fetched_bytes, 0,
                    8 * written + nights * 64 * DSDN_LEAF_BYTES); /* the kept commits */
    expect_model();
}

static void a_year_of_nightly_syncs_with_a_month_of_history(void **state)
{
    (void)state;
    sync_for_a_year(30, false, false);
}

static void a_year_with_paid_downloads_copies_less(void **state)
{
    (void)state;
    sync_for_a_year(30, false, true);
}

static void a_year_of_nightly_snapshots_without_history(void **state)
{
    (void)state;
    sync_for_a_year(0, true, false);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(ten_thousand_small_commits_come_to_rest_below_fifty_chunks),
        RIG_TEST(a_year_of_nightly_syncs_with_a_month_of_history),
        RIG_TEST(a_year_with_paid_downloads_copies_less),
        RIG_TEST(a_year_of_nightly_snapshots_without_history),
    };
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
