/* Which catalogue a genesis or a proof selects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "roles/dsdn.h"
#include "roles/neutral/neutral.h"
#include "views/catalogues.h"

static struct dsdn_genesis genesis_with(const char *network_id, const char *profile)
{
    return (struct dsdn_genesis){.event = {.network_id = {(const uint8_t *)network_id, strlen(network_id)},
                                           .profile = {(const uint8_t *)profile, strlen(profile)}}};
}

static void test_existing_logs_keep_their_catalogue(void **unused)
{
    (void)unused;
    static const struct {
        const char *network_id, *profile;
        const struct dsdn_catalogue *expected;
    } cases[] = {{"dsdn-mainnet", "", &dsdn_catalogue},
                 {"dsdn-mainnet", "DSDNBEV1", &dsdn_catalogue},
                 {"neutral-bunch", "", &dsdn_catalogue},
                 {"neutral-bench-2", "", &dsdn_catalogue},
                 {"neutral", "", &dsdn_catalogue},
                 {"neutral-bench", "", &neutral_catalogue},
                 {"neutral-bench", "DSDNBEV1", &neutral_catalogue}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_genesis genesis = genesis_with(cases[i].network_id, cases[i].profile);
        assert_ptr_equal(catalogue_of_genesis(&genesis), cases[i].expected);
    }
}

static void test_profile_selects_a_row(void **unused)
{
    (void)unused;
    static const struct catalogue_entry list[] = {{.catalogue = &dsdn_catalogue, .profile = ""},
                                                  {.catalogue = &neutral_catalogue, .profile = "LEDGER1"},
                                                  {.catalogue = NULL}};
    static const struct {
        const char *profile;
        size_t row;
    } cases[] = {{"LEDGER1", 1}, {"LEDGER1 and constants", 1}, {"LEDGER", 0}, {"LEDGER2", 0}, {"", 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_genesis genesis = genesis_with("any", cases[i].profile);
        assert_ptr_equal(catalogue_choose(list, &genesis), &list[cases[i].row]);
    }
}

/* Fails if two catalogues share a table id. */
static void test_every_table_leads_to_its_catalogue(void **unused)
{
    (void)unused;
    uint8_t proof[10] = "DSDNPRF1";
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++)
        for (uint32_t i = 0; i < entry->catalogue->table_cnt; i++) {
            dsdn_store16(proof + 8, entry->catalogue->tables[i].id);
            assert_ptr_equal(catalogue_of_proof(proof, sizeof proof), entry->catalogue);
            assert_ptr_equal(catalogue_of_proof(proof, sizeof proof - 1), catalogue_default());
        }
}

static void at_most_eight_catalogues_are_known(void **unused)
{
    (void)unused;
    static struct dsdn_catalogue more[8];
    size_t cnt = 0;
    while (catalogues[cnt].catalogue) cnt++;
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(catalogue_add(&(struct catalogue_entry){.catalogue = &more[i], .profile = "x"}),
                         cnt + i < 8);
    assert_true(catalogues[7].catalogue && !catalogues[8].catalogue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_existing_logs_keep_their_catalogue),
                                       cmocka_unit_test(test_profile_selects_a_row),
                                       cmocka_unit_test(test_every_table_leads_to_its_catalogue),
                                       cmocka_unit_test(at_most_eight_catalogues_are_known)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
