/* The extensions of a service's description, and its schedule. */
#include "products/storage/buckets/entry.h"
#include "products/compute/service/description.h"
#include "products/compute/service/schedule.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t genesis[32];
static struct dsdn_sign_key key;
static uint8_t bytes[SERVICE_DESCRIPTION_MAX];
static size_t len;

static int seal(const struct service_body *body)
{
    struct service_header header = {.name = "a", .generation = 1, .place_cnt = 1};
    memcpy(header.places[0].node, key.public_key, 32);
    return service_description_seal(&header, body, genesis, &key, bytes, &len, NULL);
}

static void extensions_come_back_and_take_no_room_unless_they_are_set(void **unused)
{
    enum { LEN_IN_0_2_0 = 419 };
    const struct service_body plain = {.memory_mb = 64};
    struct service_body body = plain;
    struct service_description *d;
    (void)unused;
    body.speaks_http = 1;
    assert_true(service_same_program(&plain, &body));
    body.health = bucket_key_of("/up");
    body.release = bucket_key_of("a\nb");
    body.schedule = bucket_key_of("@daily a\n1 2 3 4 5 b");
    assert_int_equal(seal(&body), 0);
    assert_int_equal(service_description_open((struct dsdn_view){bytes, len}, genesis, &key, &d, NULL), 0);
    assert_true(d->body.speaks_http && !d->body.workers.len && service_same_program(&d->body, &body));
    body.release.len--;
    assert_false(service_same_program(&d->body, &body));
    service_description_free(d);

    body = plain;
    assert_int_equal(seal(&body), 0);
    assert_int_equal(len, LEN_IN_0_2_0);
}

static void bad_extensions_are_refused(void **unused)
{
    struct service_body bodies[] = {{.health = bucket_key_of("/a\r\nb")},
                                    {.health = bucket_key_of("up")},
                                    {.health = bucket_key_of("/"), .has_no_port = 1},
                                    {.release = {(const uint8_t *)"a\0b", 3}},
                                    {.workers = bucket_key_of("a\n\nb")},
                                    {.workers = bucket_key_of("1\n2\n3\n4\n5\n6\n7\n8\n9")},
                                    {.schedule = bucket_key_of("@daily a\nb")}};
    (void)unused;
    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        bodies[i].memory_mb = 64;
        assert_int_equal(seal(&bodies[i]), DSDN_E_USAGE);
    }
}

static void a_schedule_is_due_as_in_a_crontab(void **unused)
{
    enum { DAY = 1440, YEAR_2024 = 19723 * DAY }; /* a leap year that begins on a Monday */
    static const struct {
        const char *line;
        unsigned runs, first;
    } cases[] = {{"@hourly x", 366 * 24, 0},
                 {"@weekly x", 52, 6 * DAY},
                 {"*/20 9-17 * * mon-FRI x", 3 * 9 * 262, 9 * 60},
                 {"5/30,7 3 1 *  * \tx", 3 * 12, 3 * 60 + 5},
                 {"0 0 29 feb * x", 1, 59 * DAY},
                 {"0 0 13 * 5 x", 12 + 52 - 2, 4 * DAY},
                 {"0 0 * * 7 x", 52, 6 * DAY},
                 {"0 0 * * sat-sun x", 104, 5 * DAY}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct service_schedule s;
        unsigned runs = 0, first = 0;
        assert_true(service_schedule_parse(bucket_key_of(cases[i].line), &s));
        assert_true(s.command.len == 1 && *s.command.bytes == 'x');
        for (unsigned minute = 0; minute < 366 * DAY; minute++)
            if (service_schedule_is_due(&s, YEAR_2024 + minute) && !runs++) first = minute;
        if (runs != cases[i].runs || first != cases[i].first)
            fail_msg("%s runs %u times from minute %u on", cases[i].line, runs, first);
    }
}

static void a_malformed_schedule_is_refused(void **unused)
{
    static const char *const lines[] = {"",
                                        "@daily ",
                                        "@reboot x",
                                        "* * * * x",
                                        "* * * * * ",
                                        "60 * * * * x",
                                        "* 24 * * * x",
                                        "* * 0 * * x",
                                        "* * * 13 * x",
                                        "* * * * 8 x",
                                        "*/0 * * * * x",
                                        "*/90 * * * * x",
                                        "5-1 * * * * x",
                                        "1, * * * * x",
                                        "0 0 30 2 * x",
                                        "4294967297 * * * * x"};
    struct service_schedule s;
    (void)unused;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        if (service_schedule_parse(bucket_key_of(lines[i]), &s)) fail_msg("\"%s\" was accepted", lines[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(extensions_come_back_and_take_no_room_unless_they_are_set),
        cmocka_unit_test(bad_extensions_are_refused),
        cmocka_unit_test(a_schedule_is_due_as_in_a_crontab),
        cmocka_unit_test(a_malformed_schedule_is_refused),
    };
    if (dsdn_sign_self_test(NULL)) return 2;
    dsdn_sign_key_from_seed(&key, genesis);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
