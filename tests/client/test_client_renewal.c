/* link: --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open
 --wrap=follower_close
 --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
 --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 */
/* Automatic renewal and the one date, against what the reducers then do.  A copy of a small file costs one
 * base unit a second. */
#include "tests/support/client_rig.h"

#include "products/storage/client/buckets/space.h"
#include "client/money/funds.h"
#include "client/money/renewal.h"
#include "client/money/rent.h"
#include "products/storage/remote/read_days.h"
#include "products/storage/files/renewal.h"

enum { DAY_S = 86400, COPIES = 3, DAILY_RENT = DAY_S * COPIES, SPACE = CAROL };

/* BOB has a file, and his space 0 has three.  Neither lease has a payer. */
static void open_with_files(uint8_t version)
{
    static struct file file;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = version});
    chain_set(&chain, "clock_step_ms", NEVER_LATE);
    chain_set(&chain, "liveness_timeout_ms", NEVER_LATE);
    chain_set(&chain, "storage_price", PRICE);
    rig_become(BOB);
    bucket_space_key(&chain.keys[BOB], 0, &chain.keys[SPACE]);
    rig_transfer(ALICE, rig_key(SPACE), TOKEN);
    gives(OK, rent_pay(&chain, ALICE, BOB, 20 * DAILY_RENT));
    gives(OK, rent_pay(&chain, ALICE, SPACE, 3 * 31 * DAILY_RENT));
    for (uint32_t i = 0; i < 4; i++) file_store(&chain, &file, i ? SPACE : BOB, i + 1, COPIES);
}

static struct dsdn_funds funds(void)
{
    struct dsdn_funds f = {.struct_size = sizeof f};
    succeeds(dsdn_get_funds(rig.client, &f, no_error()));
    return f;
}

static const struct dsdn_row_lease *lease_of(int person)
{
    return dsdn_lease_at(rig_state(), dsdn_lease_find(rig_state(), rig_key(person)));
}

static void leave_for_rent(uint64_t units)
{
    rig_transfer(BOB, rig_key(ALICE), chain_balance(&chain, BOB) - 2 * TOKEN - units);
    rig_transfer(BOB, rig_key(ALICE), chain_balance(&chain, BOB) - TOKEN - units);
}

static void a_write_sets_every_payer_once(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    assert_false(funds().renews);
    succeeds(dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    assert_int_equal(rig.submitted_cnt, 1);
    assert_memory_equal(lease_of(BOB)->payer, rig_key(BOB), 32);
    assert_memory_equal(lease_of(SPACE)->payer, rig_key(BOB), 32);
    assert_int_equal(lease_of(SPACE)->limit, 1000 * TOKEN);
    assert_has(rig.notices, "[warning] the rent of your files now renews");
    assert_has(rig.notices, "[warning] the rent of space 0 now renews");
    assert_true(funds().renews);
    uint64_t all = chain_balance(&chain, BOB) + chain_balance(&chain, SPACE) + lease_of(BOB)->funds +
                   lease_of(SPACE)->funds;
    assert_in_range(funds().total, all - DAILY_RENT / 24, all);

    *rig.notices = 0;
    succeeds(dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    assert_string_equal(rig.notices, "");
}

static void renewal_stays_off_until_it_is_turned_on(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    succeeds(dsdn_set_renewal(rig.client, true, no_error()));
    for (int i = 0; i < 2; i++) succeeds(dsdn_set_renewal(rig.client, false, no_error()));
    assert_has(rig.notices, "[warning] warning: your data is now deleted earlier");
    succeeds(dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    assert_true(dsdn_zero32(lease_of(BOB)->payer) && dsdn_zero32(lease_of(SPACE)->payer));
    assert_in_range(funds().deletion_ms - chain.time_ms, 19 * DAY_MS, 21 * DAY_MS);
    bucket_space_key(&chain.keys[BOB], 1, &chain.keys[DAVE]);
    const struct renewal_write to_new_space = {.owner = &chain.keys[DAVE], .space = 1, .bytes = 1};
    assert_false(client_renewal_is_due(rig.client, &to_new_space));
    succeeds(dsdn_set_renewal(rig.client, true, no_error()));
    assert_true(funds().renews);
}

static void an_older_network_has_no_renewal(void **unused)
{
    (void)unused;
    open_with_files(5);
    succeeds(dsdn_pay_rent(rig.client, NULL, 1, no_error()));
    assert_string_equal(rig.notices, "");
    fails(USAGE, "must upgrade", dsdn_set_renewal(rig.client, true, no_error()));
}

static void the_first_lease_ends_on_the_date(void **unused)
{
    for (uint64_t days = 0; days < 330; days += 47) {
        if (days) rig_end(unused);
        open_with_files(NEWEST_MAJOR);
        succeeds(dsdn_set_renewal(rig.client, true, no_error()));
        leave_for_rent(days * DAILY_RENT);
        uint64_t date_ms = funds().deletion_ms;
        while (!lease_of(BOB)->over && !lease_of(SPACE)->over) rig_pass(6 * HOUR_MS);
        assert_in_range(chain.time_ms, date_ms, date_ms + 4 * DAY_MS);
    }
}

/* Transfers stand in for the contracts that a service's renewal buys. */
static void the_date_allows_for_recurring_charges(void **unused)
{
    for (uint64_t days = 40; days < 500; days += 110) {
        if (days > 40) rig_end(unused);
        open_with_files(NEWEST_MAJOR);
        succeeds(dsdn_set_renewal(rig.client, true, no_error()));
        gives(OK, rent_pay(&chain, ALICE, SPACE, 3000 * DAILY_RENT));
        leave_for_rent(days * DAILY_RENT);
        struct dsdn_rent_charge charge = {100 * DAILY_RENT, chain.time_ms + 25 * DAY_MS, 30 * DAY_MS, 0};
        const struct dsdn_rent_view view = client_rent_view(rig.client, rig_key(BOB));
        const uint64_t date_ms = dsdn_renewal_until(&view, &(struct dsdn_rent_pool){.charges = &charge, .charge_cnt = 1}) +
                                 (uint64_t)DSDN_SETTING(rig_state(), rent_grace_ms);
        for (; !lease_of(BOB)->over; rig_pass(6 * HOUR_MS)) {
            const uint64_t available = dsdn_payer_available(rig_state(), rig_key(BOB), chain.time_ms);
            if (chain.time_ms < charge.first_ms || !available) continue;
            rig_transfer(BOB, rig_key(ALICE), available < charge.amount ? available : charge.amount);
            charge.first_ms += charge.period_ms;
        }
        assert_in_range(chain.time_ms, date_ms, date_ms + 4 * DAY_MS);
    }
}

static void lock_file(int owner, uint32_t number, uint64_t days)
{
    static struct file file;
    file_make(&file, owner, number);
    gives(OK, chain_event(&chain, owner, dsdn_EVENT_object_locked,
                         &(struct dsdn_ev_object_locked){.object = file.id, .until = chain.time_ms + days * DAY_MS, .max_fee = {0, 9 * TOKEN}}));
}

/* The rounds differ in which files are locked, in the balance, and in whether the rent renews. */
static void the_date_allows_for_the_ends_of_locks(void **unused)
{
    static const struct {
        uint64_t own_days, space_days[3], balance_days;
        bool renews;
    } cases[] = {{0, {40, 40, 40}, 500, true}, {50, {30, 90, 150}, 400, true}, {0, {0, 20, 3000}, 400, true},
                 {60, {90, 90, 90}, 0, true},  {3000, {10, 10, 45}, 0, false}, {25, {3000, 3000, 3000}, 0, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (i) rig_end(unused);
        open_with_files(NEWEST_MAJOR);
        rig_transfer(ALICE, rig_key(SPACE), 30 * TOKEN);
        if (cases[i].own_days) lock_file(BOB, 1, cases[i].own_days);
        for (uint32_t k = 0; k < 3; k++)
            if (cases[i].space_days[k]) lock_file(SPACE, k + 2, cases[i].space_days[k]);
        rig_transfer(SPACE, rig_key(ALICE), chain_balance(&chain, SPACE) - TOKEN);
        succeeds(dsdn_set_renewal(rig.client, cases[i].renews, no_error()));
        leave_for_rent(cases[i].balance_days * DAILY_RENT);
        uint64_t date_ms = funds().deletion_ms;
        struct dsdn_rent_info own = {.struct_size = sizeof own}, space = own;
        succeeds(dsdn_get_rent(rig.client, NULL, &own, no_error()));
        succeeds(dsdn_get_rent(rig.client, rig_key(SPACE), &space, no_error()));
        assert_int_equal(date_ms, own.deletion_ms < space.deletion_ms ? own.deletion_ms : space.deletion_ms);
        while (!lease_of(BOB)->over && !lease_of(SPACE)->over) rig_pass(12 * HOUR_MS);
        assert_in_range(chain.time_ms, date_ms, date_ms + 30 * DAY_MS);
    }
}

static void a_space_lasts_on_its_own_tokens_after_the_account(void **unused)
{
    for (uint64_t days = 0; days < 200; days += 90) {
        if (days) rig_end(unused);
        open_with_files(NEWEST_MAJOR);
        succeeds(dsdn_set_renewal(rig.client, true, no_error()));
        gives(OK, rent_pay(&chain, ALICE, BOB, 1000 * DAILY_RENT));
        rig_transfer(ALICE, rig_key(SPACE), 3 * 100 * DAILY_RENT);
        leave_for_rent(3 * days * DAILY_RENT);
        uint64_t date_ms = funds().deletion_ms;
        assert_true(date_ms > chain.time_ms + (days + 100) * DAY_MS);
        while (!lease_of(SPACE)->over) rig_pass(DAY_MS);
        assert_in_range(chain.time_ms, date_ms, date_ms + 4 * DAY_MS);
        assert_int_equal(chain_balance(&chain, SPACE), TOKEN);
    }
}

static void a_loss_is_reported_without_the_rows_of_its_files(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    while (!lease_of(BOB)->over) rig_pass(DAY_MS);
    dsdn_object_edit(rig_state(), 0)->deleted = 1; /* as good as erased */
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    client_rent_warn(rig.client);
    assert_has(rig.notices, "all files without a lock were deleted");
    succeeds(client_rent_dismiss_loss(rig.client, no_error()));
    assert_false(client_rent_loss_pending(rig.client, rig_key(BOB)));
}

static void a_warning_of_deletion_exempts_locked_files(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    rig_pass(15 * DAY_MS);
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    client_rent_warn(rig.client);
    assert_has(rig.notices, "all files will be deleted");
    assert_lacks(rig.notices, "locked");
    dsdn_lease_edit(rig_state(), dsdn_lease_find(rig_state(), rig_key(BOB)))->locked = 1;
    client_rent_warn(rig.client);
    assert_has(rig.notices, "locked files are exempt");
}

static void tokens_that_lie_in_a_space_are_pointed_out(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    succeeds(dsdn_set_renewal(rig.client, true, no_error()));
    rig_transfer(BOB, rig_key(SPACE), 10 * TOKEN);
    succeeds(agent_begin(rig.client, AGENT_READS, no_error()));
    client_rent_warn(rig.client);
    assert_lacks(rig.notices, "renew only its own rent");
    leave_for_rent(TOKEN);
    client_rent_warn(rig.client);
    assert_has(rig.notices, "tokens in space 0 renew only its own rent");
}

static void a_transfer_that_brings_the_date_closer_says_so(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    succeeds(dsdn_set_renewal(rig.client, true, no_error()));
    leave_for_rent(10 * TOKEN);
    succeeds(dsdn_transfer_tokens(rig.client, rig_key(ALICE), 4 * TOKEN, NULL, no_error()));
    assert_true(funds().deletion_ms > chain.time_ms + 365 * DAY_MS);
    assert_has(rig.notices, "your balance now keeps your data until");
    assert_lacks(rig.notices, "[warning]");
    succeeds(dsdn_transfer_tokens(rig.client, rig_key(ALICE), 4 * TOKEN, NULL, no_error()));
    assert_has(rig.notices, "[warning] warning: your data is now deleted earlier");
    assert_true(funds().deletion_ms < chain.time_ms + 365 * DAY_MS);
    *rig.notices = 0;
    succeeds(dsdn_transfer_tokens(rig.client, rig_key(ALICE), TOKEN / 10, NULL, no_error()));
    assert_has(rig.notices, "your balance now keeps your data until");
    assert_lacks(rig.notices, "[warning]");
    succeeds(dsdn_transfer_tokens(rig.client, rig_key(ALICE), TOKEN, NULL, no_error()));
    assert_has(rig.notices, "[warning] warning: your data is now deleted earlier");
}

static void downloads_count_once_they_recur(void **unused)
{
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    succeeds(dsdn_set_renewal(rig.client, true, no_error()));
    leave_for_rent(100 * TOKEN);
    read_days_add(rig.home.text, rig_key(BOB), chain.time_ms, 50 * TOKEN);
    assert_int_equal(funds().fees_per_day, 0);
    for (int day = 0; day < 3; day++) {
        rig_pass(DAY_MS);
        read_days_add(rig.home.text, rig_key(BOB), chain.time_ms, TOKEN);
    }
    assert_int_equal(funds().fees_per_day, TOKEN);
    assert_in_range(funds().deletion_ms - chain.time_ms, 100 * DAY_MS, 135 * DAY_MS);
    rig_pass(30 * DAY_MS);
    assert_int_equal(funds().fees_per_day, 0);
}

/* Returns the fees. */
static uint64_t upload_files(uint32_t cnt)
{
    static struct file file;
    static uint32_t number = 10;
    const uint64_t before = chain_balance(&chain, BOB);
    while (cnt--) file_store(&chain, &file, BOB, number++, 1);
    return before - chain_balance(&chain, BOB);
}

static void uploads_count_while_they_recur(void **unused)
{
    for (uint64_t pause_ms = DAY_MS; pause_ms < 30 * DAY_MS; pause_ms *= 5) {
        if (pause_ms > DAY_MS) rig_end(unused);
        open_with_files(NEWEST_MAJOR);
        chain_set(&chain, "row_fee", TOKEN / 100);
        gives(OK, rent_pay(&chain, ALICE, BOB, 100 * TOKEN));
        uint64_t per_day = upload_files(1) * DAY_MS / pause_ms;
        assert_int_equal(funds().fees_per_day, 0);
        for (int round = 0; round < 9; round++) {
            rig_pass(pause_ms);
            (void)upload_files(1);
            assert_int_equal(funds().fees_per_day, per_day);
        }
        (void)upload_files(20); /* one busy day */
        assert_in_range(funds().fees_per_day, per_day, 3 * per_day);
        rig_pass(4 * pause_ms);
        assert_int_equal(funds().fees_per_day, 0);
    }
}

static void a_nightly_backup_counts_from_the_first_day_until_it_is_stopped(void **unused)
{
    struct bucket_id id;
    uint8_t container[32];
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    chain_set(&chain, "row_fee", TOKEN / 100);
    bucket_id_of(&chain.keys[SPACE], "web", &id);
    bucket_container_name(&id, 0, container);
    rig_event(SPACE, dsdn_EVENT_object_declared,
              &(struct dsdn_ev_object_declared){.object = container, .owner = id.owner, .size = 1, .chunk_count = 1, .rf = 1});
    rig_event(SPACE, dsdn_EVENT_object_declared, &(struct dsdn_ev_object_declared){.object = id.head, .owner = id.owner, .rf = 1});
    const struct path script = sub(&rig.home, "backups/web.sh");
    assert_int_equal(mkdir(sub(&rig.home, "backups").text, 0700), 0);
    spew(script.text, (const uint8_t *)"", 0);
    assert_in_range(funds().fees_per_day, TOKEN / 20, TOKEN / 5);
    assert_int_equal(unlink(script.text), 0);
    assert_int_equal(funds().fees_per_day, 0);
}

static void a_limit_is_warned_of_and_raised_for_own_data(void **unused)
{
    enum { MONTHLY_RENT = 3 * 30 * DAILY_RENT };
    (void)unused;
    open_with_files(NEWEST_MAJOR);
    succeeds(agent_begin(rig.client, AGENT_WRITES, no_error()));
    succeeds(client_renewal_set_limit(rig.client, 0, MONTHLY_RENT / 79 * 100, no_error()));
    client_rent_warn(rig.client);
    assert_lacks(rig.notices, "its limit");
    succeeds(client_renewal_set_limit(rig.client, 0, MONTHLY_RENT / 81 * 100, no_error()));
    client_rent_warn(rig.client);
    assert_has(rig.notices, "space 0 is near or at its limit");
    const uint64_t limit = lease_of(SPACE)->limit;
    const struct renewal_write note = {.owner = &chain.keys[SPACE], .bytes = 5};
    succeeds(client_renewal_send(rig.client, &note, no_error()));
    assert_int_equal(lease_of(SPACE)->limit, limit);
    const struct renewal_write write = {.owner = &chain.keys[SPACE], .bytes = lease_of(SPACE)->declared};
    succeeds(client_renewal_send(rig.client, &write, no_error()));
    assert_int_equal(lease_of(SPACE)->limit, limit + UINT64_C(2) * MONTHLY_RENT);
    succeeds(client_renewal_set_limit(rig.client, 0, MONTHLY_RENT / 2, no_error()));
    assert_false(client_renewal_is_due(rig.client, &note));
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_write_sets_every_payer_once),
        TEST(renewal_stays_off_until_it_is_turned_on),
        TEST(an_older_network_has_no_renewal),
        TEST(the_first_lease_ends_on_the_date),
        TEST(the_date_allows_for_recurring_charges),
        TEST(the_date_allows_for_the_ends_of_locks),
        TEST(a_space_lasts_on_its_own_tokens_after_the_account),
        TEST(a_loss_is_reported_without_the_rows_of_its_files),
        TEST(a_warning_of_deletion_exempts_locked_files),
        TEST(tokens_that_lie_in_a_space_are_pointed_out),
        TEST(a_transfer_that_brings_the_date_closer_says_so),
        TEST(downloads_count_once_they_recur),
        TEST(uploads_count_while_they_recur),
        TEST(a_nightly_backup_counts_from_the_first_day_until_it_is_stopped),
        TEST(a_limit_is_warned_of_and_raised_for_own_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
