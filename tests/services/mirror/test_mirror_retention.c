/* link: --wrap=host_run */
/* The mirror tells its host to keep every batch that the tables or the stream still lack. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "services/mirror/private.h"

enum sink { ABSENT, UNREACHED, REACHED }; /* UNREACHED: its position is not known, or is out of date */

static const struct situation {
    enum sink tables, stream;
    uint64_t tables_next, stream_next, kept_from;
} situations[] = {
    {REACHED, ABSENT, 7, 0, 7},   {ABSENT, REACHED, 0, 5, 5},   {REACHED, REACHED, 7, 5, 5},   {REACHED, REACHED, 5, 7, 5},
    {UNREACHED, ABSENT, 7, 0, 0}, {ABSENT, UNREACHED, 0, 5, 0}, {UNREACHED, REACHED, 7, 5, 0}, {REACHED, UNREACHED, 7, 5, 0},
}, *now;

int __wrap_host_run(const struct service *service, struct host *host, const struct host_options *options, struct dsdn_error *error);

int __wrap_host_run(const struct service *service, struct host *host, const struct host_options *options, struct dsdn_error *error)
{
    struct mirror *m = (struct mirror *)host;
    (void)options, (void)error;
    m->has_database = now->tables != ABSENT;
    m->shown.begun = now->tables == REACHED;
    m->shown.tables.next = now->tables_next;
    m->nats.begun = now->stream == REACHED;
    m->nats.shown.next = now->stream_next;
    assert_non_null(service->oldest_unread);
    assert_int_equal(service->oldest_unread(m), now->kept_from);
    return DSDN_E_INTERRUPTED;
}

static void test_the_slower_sink_decides(void **state)
{
    (void)state;
    for (now = situations; now < situations + sizeof situations / sizeof *situations; now++) {
        struct mirror_options options = {.nats.urls = now->stream == ABSENT ? NULL : "nats://127.0.0.1"};
        assert_int_equal(mirror_run(&options, NULL), DSDN_E_INTERRUPTED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_slower_sink_decides)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
