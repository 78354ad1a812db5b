/* The state's arrays take few more addresses than they use, and none more where addresses are limited. */
#include "tests/support/scratch.h"
#include "tests/support/skip.h"

#include "statemachine/state_dir.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define MIB ((size_t)1 << 20)

static size_t addresses_used(void)
{
    char text[64] = "";
    FILE *status = fopen("/proc/self/statm", "re");
    assert_true(status && fgets(text, sizeof text, status));
    (void)fclose(status);
    return strtoull(text, NULL, 10) * (size_t)sysconf(_SC_PAGESIZE);
}

/* Grows an array by halves to about 40 MiB.  It keeps its bytes, and its range is at most `times` its length plus `slack`. */
static void grow(struct dsdn_pages *p, size_t times, size_t slack)
{
    enum { STEP = 65521 };
    for (size_t want = 1000, used = 0; want < 48 * MIB; used = want, want += want / 2) {
        assert_int_equal(dsdn_pages_grow(p, want, "an array", NULL), DSDN_OK);
        assert_in_range(p->range + 1, want, times * p->len + slack + 1);
        uint8_t *bytes = p->start;
        for (size_t i = 0; i < want; i += STEP) {
            assert_int_equal(bytes[i], i < used ? i % 251 + 1 : 0);
            bytes[i] = (uint8_t)(i % 251 + 1);
        }
    }
}

static void a_range_is_a_small_multiple_of_its_array(void **unused)
{
    struct dsdn_pages p = {0};
    (void)unused;
    size_t before = addresses_used();
    grow(&p, 4, 2 * MIB);
    assert_true(p.range == p.len || (uintptr_t)p.start % (2 * MIB) == 0); /* for huge pages */
    dsdn_pages_free(&p);
    assert_true(addresses_used() < before + 4 * MIB);

    struct path dir = scratch_make();
    assert_int_equal(dsdn_pages_use_files(dir.text, DSDN_PAGES_FILES_FROM, NULL), DSDN_OK);
    grow(&p, 8, 0);
    dsdn_pages_free(&p);
    assert_int_equal(dsdn_pages_use_files(NULL, 0, NULL), DSDN_OK);
    scratch_remove(&dir);
}

/* Whatever the limit is, what the array does not use is left to the rest of the program.  So a larger limit never hurts. */
static void assert_the_rest_is_free(size_t room)
{
    struct rlimit before;
    struct dsdn_pages p = {0};
    assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
    if (before.rlim_max != RLIM_INFINITY) skip_without("an unlimited address space");
    assert_int_equal(setrlimit(RLIMIT_AS, &(struct rlimit){addresses_used() + room, RLIM_INFINITY}), 0);
    grow(&p, 1, 0);
    size_t rest = room - p.len - 4 * MIB;
    void *other = mmap(NULL, rest, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
    assert_true(other != MAP_FAILED);
    munmap(other, rest);
    dsdn_pages_free(&p);
}

static void under_a_limit_nothing_is_reserved(void **unused)
{
    static const size_t rooms_mib[] = {100, 1024, 32800, 65900};
    struct path dir = scratch_make();
    (void)unused;
    for (size_t i = 0; i < sizeof rooms_mib / sizeof *rooms_mib; i++) assert_the_rest_is_free(rooms_mib[i] * MIB);
    assert_int_equal(dsdn_pages_use_files(dir.text, DSDN_PAGES_FILES_FROM, NULL), DSDN_OK);
    assert_the_rest_is_free(32800 * MIB);
    assert_int_equal(dsdn_pages_use_files(NULL, 0, NULL), DSDN_OK);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_is_a_small_multiple_of_its_array),
        cmocka_unit_test(under_a_limit_nothing_is_reserved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
