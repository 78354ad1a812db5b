/* Removal of a directory tree. */
#include "tests/support/scratch.h"

#include "log/store/system/remove_tree.h"

#include <sys/stat.h>

static void a_tree_goes_but_not_what_its_links_point_to(void **state)
{
    (void)state;
    const struct path dir = scratch_make();
    assert_false(chdir(dir.text) || mkdir("outside", 0700) || mkdir("outside/kept", 0700) || mkdir("tree", 0700) ||
                 mkdir("tree/locked", 0700) || symlink("../../outside", "tree/locked/link") ||
                 chmod("tree/locked", 0500) || symlink("outside", "link"));
    assert_int_equal(dsdn_remove_tree("tree", NULL), DSDN_OK);
    assert_int_equal(dsdn_remove_tree("link", NULL), DSDN_OK);
    assert_true(access("tree", F_OK) && access("link", F_OK));
    assert_int_equal(dsdn_remove_tree("tree", NULL), DSDN_OK);
    assert_int_equal(dsdn_remove_tree("", NULL), DSDN_OK);
    assert_false(access("outside/kept", F_OK) || chdir("/"));
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_tree_goes_but_not_what_its_links_point_to)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
