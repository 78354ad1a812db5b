/* A follower that is far behind (statemachine/behind.h), beside one that is never told so. */
#include "tests/support/follow_one.h"

#include "statemachine/behind.h"
#include "statemachine/settled.h"

#include <sys/stat.h>

enum { EVERY = 4, BATCHES = 200, LAST = START + BATCHES };

static struct fol current;
static uint64_t replays;

static void on_replay(void)
{
    replays++;
}

static struct path checkpoint_of(const struct fol *f, uint64_t sequence)
{
    char name[64];
    (void)snprintf(name, sizeof name, "checkpoints/%012llu.checkpoint", (unsigned long long)sequence);
    return sub(&f->dir, name);
}

static uint64_t size_of(uint64_t sequence)
{
    struct stat info;
    return stat(checkpoint_of(&fol, sequence).text, &info) ? 0 : (uint64_t)info.st_size;
}

static void expect_same_file(uint64_t sequence)
{
    size_t len, own_len;
    uint8_t *bytes = slurp(checkpoint_of(&current, sequence).text, &len);
    uint8_t *own = slurp(checkpoint_of(&fol, sequence).text, &own_len);
    assert_int_equal(len, own_len);
    assert_memory_equal(bytes, own, len);
    free(bytes);
    free(own);
}

static void open_attesting(struct fol *f)
{
    fol_open(f, &net);
    f->options.attested = f->options.attests = true;
    f->options.checkpoint_small = 1;
    fol_restart(f);
}

/* The log grows, and the state does not. */
static void fill(struct net *n)
{
    need(dsdn_batch_builder_begin(n->builder, DSDN_BUNDLE_POOL, n->user[0].public_key, ++n->nonce[0], 0,
                                  &error));
    for (int i = 0; i < 8; i++) net_object(n, 0, 1);
    need(dsdn_batch_builder_end(n->builder, n->genesis.hash, &n->user[0], &error));
}

/* Batch n is at height START + 1 + n. */
static int set_up(void **unused)
{
    (void)unused;
    net_open(&net, true, (const struct net_parameter[]){{"attest_every", EVERY}, {NULL, 0}});
    for (int tip = GENESIS, height = START + 1; height <= LAST; height++)
        tip = post_at((uint64_t)height, MAKE(.parent = tip, .origin = (uint64_t)height - 1, .fill = fill),
                      false);
    open_attesting(&fol);
    open_attesting(&current);
    replays = 0;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    fol_close(&current);
    end();
    return 0;
}

/* Both declare the same root after every height. */
static void read_both(uint64_t until)
{
    for (uint64_t height = dsdn_follow_want(fol.f); height <= until; height++) {
        uint64_t sequences[2] = {0};
        uint8_t roots[2][32] = {};
        fol_read(&fol, height);
        fol_read(&current, height);
        assert_int_equal(dsdn_follow_attestable(fol.f, &sequences[0], roots[0]),
                         dsdn_follow_attestable(current.f, &sequences[1], roots[1]));
        assert_int_equal(sequences[0], sequences[1]);
        assert_memory_equal(roots[0], roots[1], 32);
    }
}

static uint64_t newest_settled(void)
{
    uint64_t sequence;
    uint8_t root[32];
    assert_true(dsdn_follow_attestable(fol.f, &sequence, root));
    return sequence;
}

static void the_log_outweighs_its_checkpoints_and_the_last_ones_are_there(void **unused)
{
    uint64_t log_bytes = 0, written = 0, cnt = 0;
    (void)unused;
    dsdn_follow_fall_behind(fol.f, LAST, on_replay);
    for (uint64_t sequence = 0; sequence < BATCHES - WINDOW - (2 * EVERY); sequence++) {
        read_both(START + 1 + sequence);
        log_bytes += net.nodes[sequence].len;
        written += size_of(sequence);
        cnt += size_of(sequence) != 0;
    }
    assert_true(cnt >= 2 && written <= log_bytes / 2);
    read_both(LAST);
    for (uint64_t sequence = newest_settled(); sequence < BATCHES; sequence += EVERY)
        expect_same_file(sequence);
    need(dsdn_follow_draw_near(fol.f, &error));
    assert_false(dsdn_follow_is_far_behind(fol.f));
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_in_range(fol.report.replayed, 0, EVERY);
}

static void a_cheap_checkpoint_is_not_skipped(void **unused)
{
    (void)unused;
    fol.options.checkpoint_small = 0;
    fol_restart(&fol);
    dsdn_follow_fall_behind(fol.f, LAST, NULL);
    read_both(START + 1 + (2 * EVERY));
    expect_same_file(EVERY);
    expect_same_file(2 * EVERY);
}

/* The batches end long before the head, or the head was a lie. */
static void what_was_skipped_in_error_is_written_at_the_head(void **unused)
{
    (void)unused;
    dsdn_follow_fall_behind(fol.f, LAST + 1000, on_replay);
    read_both(START + 20);
    while (size_of(newest_settled()) || size_of(newest_settled() + EVERY) ||
           size_of(newest_settled() - EVERY))
        read_both(dsdn_follow_want(fol.f));
    const uint64_t settled = newest_settled();
    need(dsdn_follow_draw_near(fol.f, &error));
    expect_same_file(settled);
    expect_same_file(settled + EVERY);
    assert_true(!size_of(settled - EVERY) && !fol.seen[DSDN_FOLLOW_ALARM]);
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_int_equal(newest_settled(), settled);
}

static void a_skipped_checkpoint_can_be_asked_for(void **unused)
{
    uint8_t root[32];
    (void)unused;
    dsdn_follow_fall_behind(fol.f, LAST + 1000, on_replay);
    for (uint64_t sequence = 40; sequence < BATCHES - 40; sequence += 40) {
        fol_read(&current, START + 1 + sequence);
        fol_read(&fol, START + 1 + sequence + WINDOW + (3 * EVERY));
        assert_true(size_of(sequence) || dsdn_follow_skipped_root(fol.f, sequence, root));
        assert_false(dsdn_follow_skipped_root(fol.f, sequence - 32, root));
        need(dsdn_follow_write_skipped(fol.f, sequence, &error));
        expect_same_file(sequence);
    }
    assert_int_equal(dsdn_follow_write_skipped(fol.f, BATCHES, &error), DSDN_E_NOT_FOUND);
    assert_in_range(replays, 1, BATCHES / 2); /* each from the checkpoint before it */
    fol_read(&fol, LAST);
    fol_is_at(&fol, BATCHES - 1);
}

static void write_an_earlier_one(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    const uint64_t sequence = p->batch.header.sequence;
    (void)self, (void)e;
    if (sequence % 40 != 39) return;
    need(dsdn_follow_write_skipped(fol.f, sequence - 3, &error));
    expect_same_file(sequence - 3);
}

static void one_can_be_written_while_a_batch_is_applied(void **unused)
{
    (void)unused;
    fol.options.applied = write_an_earlier_one;
    fol_restart(&fol);
    dsdn_follow_fall_behind(fol.f, LAST + 1000, on_replay);
    read_both(LAST);
    fol_is_at(&fol, BATCHES - 1);
    assert_true(replays && !fol.seen[DSDN_FOLLOW_ALARM]);
}

static void a_rollback_forgets_skipped_roots_and_is_followed_by_a_checkpoint(void **unused)
{
    uint8_t root[32];
    (void)unused;
    const int undone = chain_of(BATCHES - 1, LAST + 1, LAST + 1); /* batch 200 */
    const int rival = post_at(LAST + 2, MAKE(.parent = BATCHES - 2, .origin = LAST + 1, .pool = 1), true);
    const int tip = chain_of(rival, LAST + 3, LAST + 3);
    dsdn_follow_fall_behind(fol.f, LAST + 1000, NULL);
    read_both(LAST + 1);
    fol_is_at(&fol, undone);
    assert_true(dsdn_follow_skipped_root(fol.f, BATCHES, root));
    read_both(LAST + 3);
    fol_is_at(&fol, tip);
    assert_false(dsdn_follow_skipped_root(fol.f, BATCHES, root));
    expect_same_file(BATCHES);
}

static void a_restart_has_the_newest_settled_root_again(void **unused)
{
    uint64_t skipped_cnt = 0;
    (void)unused;
    for (uint64_t height = START + 20; height < START + 60; height += EVERY + 1) {
        dsdn_follow_fall_behind(fol.f, LAST + 1000, NULL);
        fol_read(&fol, height);
        fol_read(&current, height);
        const uint64_t settled = newest_settled();
        skipped_cnt += !size_of(settled);
        need(dsdn_follow_sync(fol.f, &error));
        fol_restart(&fol);
        assert_int_equal(newest_settled(), settled);
        expect_same_file(settled);
    }
    assert_true(skipped_cnt > 1);
}

static void an_earlier_run_leaves_no_file_in_place_of_a_skipped_one(void **unused)
{
    uint8_t root[32];
    (void)unused;
    fol_read(&fol, START + 1 + (3 * EVERY));
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_true(fol.next < 3 * EVERY && size_of(3 * EVERY));
    dsdn_follow_fall_behind(fol.f, LAST + 1000, NULL);
    fol_read(&fol, START + 1 + (3 * EVERY));
    assert_true(dsdn_follow_skipped_root(fol.f, 3 * EVERY, root) && !size_of(3 * EVERY));
}

static uint64_t recorded_as_settled(const struct fol *f)
{
    uint64_t next;
    need(dsdn_settled_read(f->dir.text, &next, &error));
    return next;
}

static void the_number_of_batches_causes_no_sync(void **unused)
{
    (void)unused;
    (void)chain_of(BATCHES - 1, LAST + 1, LAST + 60);
    dsdn_follow_fall_behind(fol.f, LAST + 1000, NULL);
    read_both(LAST + 60);
    assert_true(recorded_as_settled(&current) > BATCHES);
    assert_int_equal(recorded_as_settled(&fol), 0);
}

static void no_height_is_given_up_that_a_restart_at_the_head_wants(void **unused)
{
    uint64_t highest = 0;
    (void)unused;
    dsdn_follow_fall_behind(fol.f, LAST, NULL);
    for (uint64_t height = START; height <= LAST; height++) {
        fol_read(&fol, height);
        if (dsdn_follow_needed_from(fol.f) > highest) highest = dsdn_follow_needed_from(fol.f);
    }
    need(dsdn_follow_sync(fol.f, &error));
    fol_restart(&fol);
    assert_in_range(dsdn_follow_want(fol.f), highest, highest + LAG + 3);
    assert_int_equal(dsdn_follow_needed_from(fol.f), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_log_outweighs_its_checkpoints_and_the_last_ones_are_there),
        TEST(a_cheap_checkpoint_is_not_skipped),
        TEST(what_was_skipped_in_error_is_written_at_the_head),
        TEST(a_skipped_checkpoint_can_be_asked_for),
        TEST(one_can_be_written_while_a_batch_is_applied),
        TEST(a_rollback_forgets_skipped_roots_and_is_followed_by_a_checkpoint),
        TEST(a_restart_has_the_newest_settled_root_again),
        TEST(an_earlier_run_leaves_no_file_in_place_of_a_skipped_one),
        TEST(the_number_of_batches_causes_no_sync),
        TEST(no_height_is_given_up_that_a_restart_at_the_head_wants),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
