/* Heights that were read on the way to a trusted header count only once they have led to it, also across runs. */
#include "tests/audit/commands/rig.h"

#include "products/audit/heights/ascent.h"
#include "products/audit/heights/trust_file.h"
#include "statemachine/follow.h"

enum { HONEST = 1, FORK = 2 };

static struct dsdn_follow *follow;
static struct ascent ascent;
static struct dsdn_genesis genesis;
static uint64_t start;

/* Heights are counted from the start of the log. */
static int begin_run(uint64_t trusted, uint8_t branch)
{
    ascent_close(&ascent);
    ascent = (struct ascent){.named = {{.height = start + trusted, .hash = {branch, (uint8_t)trusted}}, ANCHOR_USER}};
    return ascent_begin(&ascent, &genesis, follow, "followed", NULL);
}

static int read_heights(uint64_t from, uint64_t to, uint8_t branch)
{
    int rc = DSDN_OK;
    for (uint64_t at = from; at <= to && !rc; at++)
        rc = ascent_pass(&ascent, &(struct dsdn_da_height){.height = start + at, .hash = {branch, (uint8_t)at}}, NULL);
    return rc;
}

/* The trusted header that the saved progress rests on; 0: none. */
static uint64_t saved_trust(void)
{
    struct trust saved;
    assert_int_equal(trust_file_load("followed", &saved, NULL), TRUST_FILE_READ);
    return saved.anchor.kind ? saved.anchor.header.height - start : 0;
}

static void only_the_trusted_header_ends_the_way(void **state)
{
    (void)state;
    assert_int_equal(begin_run(10, HONEST), DSDN_OK);
    assert_int_equal(read_heights(1, 9, HONEST), DSDN_OK);
    assert_int_equal(read_heights(10, 10, FORK), DSDN_E_CHAIN);
    assert_int_equal(saved_trust(), 0);
    assert_int_equal(read_heights(10, 10, HONEST), DSDN_OK);
    assert_int_equal(saved_trust(), 10);
    assert_int_equal(begin_run(10, HONEST), DSDN_OK);
    assert_int_equal(saved_trust(), 10);
    assert_int_equal(begin_run(10, FORK), DSDN_OK);
    assert_int_equal(saved_trust(), 0);
}

static void a_lower_header_does_not_vouch_for_what_was_read_above_it(void **state)
{
    (void)state;
    assert_int_equal(begin_run(20, HONEST), DSDN_OK);
    assert_int_equal(read_heights(1, 15, FORK), DSDN_OK);
    assert_int_equal(begin_run(10, HONEST), DSDN_OK);
    assert_int_equal(read_heights(1, 15, HONEST), DSDN_E_CHAIN);
    assert_int_equal(saved_trust(), 0);
    assert_int_equal(begin_run(10, FORK), DSDN_OK);
    assert_int_equal(read_heights(1, 15, FORK), DSDN_OK);
    assert_int_equal(saved_trust(), 10);
}

static void a_damaged_record_is_not_built_upon(void **state)
{
    (void)state;
    assert_int_equal(begin_run(10, HONEST), DSDN_OK);
    ascent_close(&ascent);
    flip("followed/ascent", 48);
    assert_int_equal(begin_run(10, HONEST), DSDN_E_CHECKSUM);
    flip("followed/ascent", 48);
    flip("followed/trust", 48);
    assert_int_equal(begin_run(10, HONEST), DSDN_E_CHECKSUM);
}

static int open_follower(void **state)
{
    struct log l;
    struct dsdn_follow_report report;
    (void)state;
    log_open(&l, &(struct log_options){.catalogue = &dsdn_catalogue, .primary = true});
    const struct dsdn_follow_options options = {
        .dir = "followed", .catalogue = &dsdn_catalogue, .genesis = {l.genesis.bytes, l.genesis.len}};
    assert_int_equal(mkdir("followed", 0700), 0);
    log_must(&l, dsdn_follow_open(&options, &follow, &report, &l.error));
    start = dsdn_follow_want(follow);
    log_must(&l, dsdn_genesis_decode(&genesis, l.genesis.bytes, l.genesis.len, &l.error));
    log_close(&l);
    return 0;
}

static int close_follower(void **state)
{
    (void)state;
    ascent_close(&ascent);
    dsdn_follow_close(follow);
    dsdn_genesis_free(&genesis);
    scratch_remove(&(struct path){"followed"});
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_follower, close_follower)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_trusted_header_ends_the_way),
        TEST(a_lower_header_does_not_vouch_for_what_was_read_above_it),
        TEST(a_damaged_record_is_not_built_upon),
    };
    return cmocka_run_group_tests(tests, rig_open, rig_close);
}
