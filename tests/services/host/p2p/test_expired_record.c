/* link: --wrap=heights_open_peers_da --wrap=heights_accept_expired --wrap=heights_recall_expired
   --wrap=heights_status --wrap=clock_ticks --wrap=clock_time */
/* The file that records, across restarts, which headers rest on an expired one. */
#include "tests/support/host_says.h"

#include "adapters/p2p/heights.h"
#include "services/host/p2p/heights.h"

static struct path dir, file;
static struct p2p p2p;
static struct heights_status status;
static uint64_t recalled;
static bool accepted;

INSTEAD(int, heights_open_peers_da,
        (struct heights * h, const struct dsdn_primary_options *options, struct dsdn_da **da, ERROR))
{
    return (void)h, (void)options, (void)da, (void)why, DSDN_OK;
}

INSTEAD(void, heights_accept_expired, (struct heights * h))
{
    (void)h;
    accepted = true;
}

INSTEAD(bool, heights_recall_expired, (struct heights * h, uint64_t expired_to, uint64_t pin_height))
{
    (void)h;
    recalled = expired_to;
    return pin_height < expired_to;
}

INSTEAD(void, heights_status, (const struct heights *h, struct heights_status *out))
{
    (void)h;
    *out = status;
}

/* Returns the recorded height; 0: none. */
static uint64_t restart(uint64_t pin_height)
{
    const struct dsdn_primary_options options = {
        .chain_id = "test", .state_dir = dir.text, .pin.height = pin_height};
    struct dsdn_da *da;
    p2p = (struct p2p){.lines = noted_lines()};
    recalled = 0;
    accepted = false;
    forget_lines();
    assert_int_equal(p2p_open_primary(&p2p, &options, &da, NULL), 0);
    assert_int_equal(count_in(said, "rest on an expired one"), pin_height < recalled);
    return recalled;
}

static int begin(void **unused)
{
    (void)unused;
    dir = scratch_make();
    file = sub(&dir, "expired");
    return restart(1) != 0;
}

static int end(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    return 0;
}

static void the_record_is_completed_once_and_removed_by_a_new_pin(void **unused)
{
    (void)unused;
    assert_int_equal(p2p_accept_expired(&p2p, dir.text, NULL), 0);
    assert_true(accepted && p2p.expired_open);
    assert_has(said, "has expired");
    status.expired_to = 50;
    p2p_record_expired(&p2p, dir.text);
    assert_true(restart(1) == UINT64_MAX && p2p.expired_open);
    for (status.current = true; status.expired_to < 52; status.expired_to++)
        p2p_record_expired(&p2p, dir.text);
    assert_true(restart(49) == 50 && !p2p.expired_open);
    assert_int_equal(restart(50), 50);
    assert_int_equal(restart(1), 0);
}

static void a_damaged_record_covers_every_header(void **unused)
{
    static const uint8_t bytes[9] = {5}, lengths[] = {0, 7, 9};
    (void)unused;
    for (size_t i = 0; i < sizeof lengths; i++) {
        spew(file.text, bytes, lengths[i]);
        assert_true(restart(9) == UINT64_MAX && p2p.expired_open);
    }
    assert_true(restart(UINT64_MAX) && !p2p.expired_open);
}

static void nothing_is_accepted_without_a_record(void **unused)
{
    (void)unused;
    assert_int_equal(p2p_accept_expired(&p2p, sub(&dir, "absent").text, NULL), DSDN_E_NOT_FOUND);
    assert_false(accepted);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(the_record_is_completed_once_and_removed_by_a_new_pin),
        TEST(a_damaged_record_covers_every_header),
        TEST(nothing_is_accepted_without_a_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
