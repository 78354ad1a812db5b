/* What copies and codes survive, and which of them a backup gets. */
#include "products/storage/files/durability.h"

#include "products/storage/buckets/redundancy.h"
#include "tests/support/fake_remote.h"
#include "tests/support/random.h"

enum { OPERATORS = 7 };
static const uint8_t keys[OPERATORS][32] = {{0}, {1}, {2}, {3}, {4}, {5}, {6}};

static struct durability try_all_losses(const uint8_t *const *operators, uint32_t cnt, uint32_t needed)
{
    struct durability d = {.may_vanish = OPERATORS};
    for (unsigned gone = 0; gone < 1U << OPERATORS; gone++) {
        uint32_t left = 0;
        double chance = 1;
        for (uint32_t i = 0; i < cnt; i++) left += !(gone >> *operators[i] & 1);
        if (left >= needed) continue;
        for (unsigned i = 0; i < OPERATORS; i++) chance *= gone >> i & 1 ? 0.1 : 0.9;
        d.loss += chance;
        if (__builtin_popcount(gone) <= d.may_vanish) d.may_vanish = __builtin_popcount(gone) - 1;
    }
    return d;
}

static void it_agrees_with_trying_every_set_of_operators(void **state)
{
    uint64_t seed = 1;
    (void)state;
    for (uint32_t cnt = 0; cnt <= DURABILITY_PIECES_MAX; cnt++)
        for (uint32_t needed = 1; needed <= cnt + 1; needed++) {
            const uint8_t *operators[DURABILITY_PIECES_MAX];
            for (uint32_t i = 0; i < cnt; i++) operators[i] = keys[test_random(&seed) % OPERATORS];
            const struct durability got = durability_of(operators, cnt, needed),
                                    wanted = try_all_losses(operators, cnt, needed);
            assert_int_equal(got.may_vanish, wanted.may_vanish);
            assert_true(got.loss > wanted.loss * 0.999999 && got.loss < wanted.loss * 1.000001);
        }
}

static void a_code_can_survive_more_losses_and_still_be_weaker(void **state)
{
    const struct bucket_settings three = {.copies = 3}, narrow = {.copies = 3, .features.erasure = {8, 4}},
                                 wide = {.copies = 3, .features.erasure = {8, 8}};
    const struct durability both = durability_weakest(durability_of(NULL, 3, 1), durability_of(NULL, 12, 8));
    (void)state;
    assert_true(both.may_vanish == 2 && (int)(1 / both.loss + 0.5) == 231);
    assert_true(bucket_is_weaker(&narrow, &three) && bucket_is_weaker(&three, &narrow));
    assert_false(bucket_is_weaker(&wide, &three) || bucket_is_weaker(&three, &three));
    assert_string_equal(bucket_redundancy_option(&narrow).text, "--erasure 8+4");
}

static void backups_are_coded_from_twenty_operators_on(void **state)
{
    struct fake_net *net = fake_new();
    const struct bucket_remote *remote = &fake_join(net, NULL)->remote;
    (void)state;
    net->operators = 20;
    assert_true(bucket_backup_code(remote, 20).data == 6 && bucket_backup_code(remote, 20).parity == 10);
    net->operators = 18;
    assert_int_equal(bucket_backup_code(remote, 19).data, 0);
    assert_int_equal(bucket_backup_code(remote, 20).data, 6); /* two are away */
    net->operators = 17;
    assert_int_equal(bucket_backup_code(remote, 20).data, 0);
    fake_free(net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_agrees_with_trying_every_set_of_operators),
                                       cmocka_unit_test(a_code_can_survive_more_losses_and_still_be_weaker),
                                       cmocka_unit_test(backups_are_coded_from_twenty_operators_on)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
