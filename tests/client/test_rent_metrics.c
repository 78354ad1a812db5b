/* link: --wrap=client_rent_outlook --wrap=client_rent_loss_pending --wrap=client_spaces_each */
/* The file of `dsdn rent --metrics`.  An owner is known by the first byte of its key. */
#include "products/storage/client/buckets/space.h"
#include "client/money/rent.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <stdlib.h>

enum { OWN, SPACE, STRANGER, OWNERS };

static const uint8_t keys[OWNERS][32] = {{OWN}, {SPACE}, {STRANGER}};
static const struct dsdn_rent_outlook outlooks[OWNERS] = {{.deletion_ms = 12345, .lost_cnt = 2, .debt = 3},
                                                          {.deletion_ms = UINT64_MAX, .lost_cnt = 4},
                                                          {.deletion_ms = 7000, .lost_cnt = 5, .debt = 6}};
static bool pending[OWNERS];
static struct dsdn agent;

INSTEAD(struct dsdn_rent_outlook, client_rent_outlook, (const struct dsdn *a, const uint8_t owner[32]))
{
    (void)a;
    return outlooks[*owner];
}

INSTEAD(bool, client_rent_loss_pending, (const struct dsdn *a, const uint8_t owner[32]))
{
    (void)a;
    return pending[*owner];
}

INSTEAD(void, client_spaces_each, (const struct dsdn *a, void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self))
{
    (void)a;
    each(self, 0, keys[SPACE]);
}

/* The samples in the file, without the prefix of their names and with two digits of each key. */
static const char *samples(int owner)
{
    static char found[1024];
    char line[256], name[64], key[3], value[32];
    struct path dir = scratch_make(), path = sub(&dir, "rent.prom");
    assert_int_equal(client_rent_write_metrics(&agent, keys[owner], path.text, NULL), 0);
    FILE *f = fopen(path.text, "re");
    for (*found = 0; fgets(line, sizeof line, f);) {
        if (*line == '#') continue;
        assert_int_equal(sscanf(line, "dsdn_rent_%63[a-z_]{owner=\"%2s%*62[0]\"} %31s", name, key, value), 3);
        (void)snprintf(found + strlen(found), sizeof found - strlen(found), "%s %s=%s, ", name, key, value);
    }
    fclose(f);
    scratch_remove(&dir);
    return found;
}

static void each_space_has_its_own_samples(void **state)
{
    (void)state;
    pending[OWN] = pending[SPACE] = true;
    assert_string_equal(samples(OWN), "deletion_timestamp_seconds 00=12, deletion_timestamp_seconds 01=+Inf, "
                                      "expired_files 00=2, expired_files 01=4, debt_units 00=3, debt_units 01=0, ");
}

static void a_dismissed_loss_is_not_counted(void **state)
{
    (void)state;
    pending[OWN] = false, pending[SPACE] = true;
    assert_non_null(strstr(samples(OWN), "expired_files 00=0, expired_files 01=4, "));
    pending[OWN] = true, pending[SPACE] = false;
    assert_non_null(strstr(samples(OWN), "expired_files 00=2, expired_files 01=0, "));
}

static void another_owner_has_neither_dismissals_nor_spaces(void **state)
{
    (void)state;
    assert_string_equal(samples(STRANGER), "deletion_timestamp_seconds 02=7, expired_files 02=5, debt_units 02=6, ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_space_has_its_own_samples), cmocka_unit_test(a_dismissed_loss_is_not_counted),
                                       cmocka_unit_test(another_owner_has_neither_dismissals_nor_spaces)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
