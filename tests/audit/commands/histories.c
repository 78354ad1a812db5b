/* `why`: the order of events, and the histories of earnings and receipts. */
#include "tests/audit/commands/rig.h"

#include "audit/refusal.h"

static void event_places_are_sorted_newest_first(void **state)
{
    static const struct event_place places[] = {{2, 0, 0}, {1, 2, 0}, {1, 1, 2}, {1, 1, 1}};
    (void)state;
    for (size_t i = 0; i < COUNT(places); i++)
        for (size_t k = 0; k < COUNT(places); k++)
            assert_int_equal(newest_first(&places[i], &places[k]), (i > k) - (i < k));
}

/* Copies the key of the first row that a table has after any batch. */
static void first_key(const char *source, const char *table, char key[65])
{
    unsigned batch = 0;
    do
        succeeds(audit_query,
                 ON(source, .table = table, .at = formatted("seq:%u", batch++), .format = "json"));
    while (!member("0"));
    (void)snprintf(key, 65, "%s", json_string_value(json_object_iter_value(json_object_iter(member("0")))));
}

static void a_history_follows_money_to_its_source_and_a_row_to_its_end(void **state)
{
    char key[65];
    (void)state;
    succeeds(audit_export, ON(FIXTURE("v3-claim-late"), .output = "earned"));
    first_key("earned", "earning", key);
    succeeds(audit_why, ON("earned", .table = "earning", .key = key, .format = "story"));
    says("for this receipt:");
    assert_int_equal(sscanf(strstr(last.out, "for this receipt:"),
                            "for this receipt: dsdn-replay why 'earned' --table receipt --key %64s", key),
                     1);
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key, .format = "story"));
    says("earned by these:");

    succeeds(audit_export, ON(FIXTURE("v3-receipt-period"), .output = "earned", .force = true));
    first_key("earned", "receipt", key);
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key, .format = "story"));
    says("the row was deleted\n");
    succeeds(audit_why, ON("earned", .table = "receipt", .key = key));
    assert_int_equal(count_of(last.out, "\"row\":null"), 1);
}

int test_histories(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(event_places_are_sorted_newest_first),
        cmocka_unit_test(a_history_follows_money_to_its_source_and_a_row_to_its_end),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("histories", tests, rig_open, rig_close);
}
