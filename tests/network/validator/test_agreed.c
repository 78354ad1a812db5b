/* link: --wrap=dsdn_io_sync_parent */
/* An operator agrees to a quorum set as a whole: a part of it, or more, he never saw. */
#include "tests/support/scratch.h"

#include "products/network/validator/private.h"
#include "tests/support/fail_call.h"

static void agreed_to_all_or_none(void **state)
{
    struct path dir = scratch_make();
    struct validator_options o = {.host.data = dir.text, .members = {{3}, {1}, {2}}, .member_cnt = 3};
    uint8_t keys[4][32] = {{1}, {2}, {3}, {4}}; /* as an event has them: ascending */
    struct dsdn_list members = {.items = keys[0], .count = 3, .len = 96};
    (void)state;
    assert_false(members_agreed(&o, &members)); /* to nothing yet */
    assert_int_equal(validator_agree(&o, NULL), 0);
    for (members.count = 1; members.count <= 4; members.count++)
        assert_int_equal(members_agreed(&o, &members), members.count == 3);
    members.count = 3;
    keys[2][31] = 1;
    assert_false(members_agreed(&o, &members));
    keys[2][31] = 0;
    o.member_cnt = 0; /* he takes it back */
    assert_int_equal(validator_agree(&o, NULL), 0);
    assert_false(members_agreed(&o, &members));
    scratch_remove(&dir);
}

static void an_heir(void **state)
{
    struct path dir = scratch_make();
    struct validator_options o = {.host.data = dir.text, .authority = "0700000000000000000000000000000000000000000000000000000000000009"};
    uint8_t key[32];
    (void)state;
    assert_false(heir_agreed(&o, key));
    assert_int_equal(validator_agree(&o, NULL), 0);
    assert_true(heir_agreed(&o, key) && key[0] == 7 && key[31] == 9);
    o.authority = "07";
    assert_int_not_equal(validator_agree(&o, NULL), 0);
    o.authority = NULL; /* he takes it back */
    assert_int_equal(validator_agree(&o, NULL), 0);
    assert_false(heir_agreed(&o, key));
    scratch_remove(&dir);
}

static void named_twice(void **state)
{
    struct path dir = scratch_make();
    struct validator_options o = {.host.data = dir.text, .members = {{1}, {2}, {1}}, .member_cnt = 3};
    (void)state;
    assert_int_equal(validator_agree(&o, NULL), DSDN_E_USAGE);
    scratch_remove(&dir);
}

INSTEAD(int, dsdn_io_sync_parent, (const struct dsdn_io *io, const char *path, ERROR))
{
    return (void)io, access(path, F_OK) == 0 ? DSDN_OK : call_fails(strrchr(path, '/'), why);
}

/* Otherwise a power cut could bring the approval back. */
static void a_withdrawal_is_synced(void **state)
{
    struct path dir = scratch_make();
    struct validator_options o = {.host.data = dir.text};
    (void)state;
    for (int i = 0; i < 2; i++) {
        const char *name = i ? "/heir" : "/agreed";
        spew_private(sub(&dir, name).text, "");
        fail_named(name, DSDN_E_IO);
        assert_int_equal(validator_agree(&o, NULL), DSDN_E_IO);
    }
    assert_true(!mkdir(sub(&dir, "heir").text, 0700) && validator_agree(&o, NULL));
    scratch_remove(&dir);
}

static void a_damaged_file_names_no_heir(void **state)
{
    struct path dir = scratch_make();
    struct validator_options o = {.host.data = dir.text};
    uint8_t text[65], key[32];
    (void)state;
    for (size_t len = 64; len <= 65; len++) {
        spew(sub(&dir, "heir").text, memset(text, len == 64 ? '1' : 'g', len), len);
        assert_false(heir_agreed(&o, key));
    }
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(agreed_to_all_or_none), cmocka_unit_test(an_heir), cmocka_unit_test(named_twice),
        cmocka_unit_test(a_withdrawal_is_synced), cmocka_unit_test(a_damaged_file_names_no_heir)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
