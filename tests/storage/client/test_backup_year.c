/* link: dsdn_deploy dsdn_folders */
/* A year of nights in the plain mode. */
#include "tests/storage/client/backup_year.h"

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(whatever_passes_the_check_is_restored, backup_setup, rig_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
