/* Which files in DSDN_NETWORKS count as networks. */
#include "tests/support/scratch.h"

#include "services/host/p2p/networks.h"

static void a_name_has_at_most_64_plain_characters(void **unused)
{
    static struct config network;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct path dir = scratch_make();
    char name[80];
    (void)unused;
    assert_int_equal(setenv("DSDN_NETWORKS", dir.text, 1), 0);
    spew_private(sub(&dir, "a.toml").text, "");
    spew_private(sub(&dir, "b.toml.old").text, "");
    spew_private(sub(&dir, "b.md").text, "");
    spew_private(sub(&dir, "c.toml").text, "");
    assert_int_equal(networks_find("./a", &network, &why), DSDN_E_NOT_FOUND);
    assert_non_null(strstr(why.message, "the known ones are a, c"));

    (void)snprintf(name, sizeof name, "%064d.toml", 0);
    spew_private(sub(&dir, name).text, "");
    (void)snprintf(name, sizeof name, "%065d", 0);
    assert_int_equal(networks_find(name, &network, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(networks_find(name + 1, &network, &why), DSDN_E_USAGE);
    assert_non_null(strstr(why.message, "has no genesis"));
    config_free(&network);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_has_at_most_64_plain_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
