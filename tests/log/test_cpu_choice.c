/* link: --wrap=dsdn_cpu_offered --wrap=dsdn_cpu_has --wrap=dsdn_sha256_self_test --wrap=execv */
/* What is chosen and masked on x86-64 processors other than the one that runs the test. */
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include "log/cpu.h"
#include "log/hash/plan.h"

#include <errno.h>
#include <sys/wait.h>

enum {
    SHA = DSDN_CPU_SHA,
    AVX2 = DSDN_CPU_AVX2,
    AVX512 = AVX2 | DSDN_CPU_AVX512,
    ALL = SHA | AVX512 | DSDN_CPU_IFMA | DSDN_CPU_CRC
};

static unsigned offered, tried_cnt, restarts;
static const struct dsdn_sha256_backend *tried[2];

INSTEAD(unsigned, dsdn_cpu_offered, (void))
{
    return offered;
}

INSTEAD(bool, dsdn_cpu_has, (unsigned features))
{
    return (offered & features) == features;
}

/* Refuses each back end, so that none of its instructions run. */
INSTEAD(bool, dsdn_sha256_self_test, (const struct dsdn_sha256_backend *backend))
{
    tried[tried_cnt++] = backend;
    return false;
}

INSTEAD(int, execv, (const char *path, char *const argv[]))
{
    (void)path, (void)argv;
    restarts++;
    return errno = EIO, -1;
}

static void test_which_hash_backends_are_tried(void **unused)
{
    static const struct {
        unsigned offered;
        const struct dsdn_sha256_backend *tried[2];
    } cases[] = {
        {0, {NULL}},
#if defined(__x86_64__)
        {AVX2, {&dsdn_sha256_avx2}},
        {SHA | AVX2, {&dsdn_sha256_shani}},
        {AVX512, {&dsdn_sha256_avx512}},
        {ALL, {&dsdn_sha256_shani, &dsdn_sha256_avx512}},
#endif
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int status;
        offered = cases[i].offered;
        pid_t child = fork(); /* a process chooses once */
        if (!child)
            _exit(dsdn_hash_plan()->crc != (offered == ALL) ||
                  memcmp(tried, cases[i].tried, sizeof tried) != 0 ||
                  strcmp(dsdn_hash_backend_name(), dsdn_sha256_openssl.name) != 0);
        assert_int_equal(waitpid(child, &status, 0), child);
        if (status) fail_msg("case %zu", i);
    }
}

/* The masks are bits of CPUID leaf 7, register EBX. */
static void test_what_is_masked_in_openssl(void **unused)
{
    static const struct {
        unsigned offered;
        const char *setting, *mask;
    } cases[] = {
        {AVX2, "-avx512", NULL},
#if defined(__x86_64__)
        {ALL, "-ifma", ":~0x200000"},
        {AVX512, "-avx512", ":~0xc0030000"},
        {ALL, "-sha,-avx2", ":~0xe0230020"},
#endif
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        offered = cases[i].offered;
        restarts = 0;
        unsetenv("OPENSSL_ia32cap");
        setenv("DSDN_CPU", cases[i].setting, 1);
        assert_int_equal(dsdn_cpu_start((char *[]){NULL}, NULL) != DSDN_OK, cases[i].mask != NULL);
        assert_int_equal(restarts, cases[i].mask && access("/proc/self/exe", F_OK) == 0);
        if (cases[i].mask) assert_string_equal(getenv("OPENSSL_ia32cap"), cases[i].mask);
    }
}

#if defined(__x86_64__)
/* A copy of cpu.c whose processor lacks one feature. */
#include <cpuid.h>
static const char *lacking;
__typeof__(dsdn_cpu_offered) copied_offered;
__typeof__(dsdn_cpu_parse) copied_parse;
__typeof__(dsdn_cpu_has) copied_has;
#define dsdn_cpu_offered             copied_offered
#define dsdn_cpu_parse               copied_parse
#define dsdn_cpu_has                 copied_has
#define __builtin_cpu_supports(name) (strcmp(name, lacking) != 0)
#define __get_cpuid_count            copied_cpuid

static bool copied_cpuid(unsigned leaf, unsigned part, unsigned *a, unsigned *b, unsigned *c, unsigned *d)
{
    *a = *c = *d = 0;
    *b = strcmp(lacking, "sha") != 0 ? 1u << 29 : ~(1u << 29);
    return leaf == 7 && part == 0 && strcmp(lacking, "leaf 7") != 0;
}

#include "log/cpu.c" /* NOLINT(bugprone-suspicious-include) */
#endif

static void test_a_feature_needs_all_of_its_instructions(void **state)
{
    (void)state;
#if defined(__x86_64__)
    enum { CRC = DSDN_CPU_CRC, IFMA = DSDN_CPU_IFMA, WIDE = DSDN_CPU_AVX512 | IFMA };
    static const struct {
        const char *lacking;
        unsigned lost;
    } cases[] = {{"sse4.2", CRC},
                 {"pclmul", CRC},
                 {"sse4.1", SHA},
                 {"sha", SHA},
                 {"leaf 7", SHA},
                 {"avx2", AVX2 | WIDE},
                 {"fma", AVX2 | WIDE},
                 {"avx512f", WIDE},
                 {"avx512bw", WIDE},
                 {"avx512dq", WIDE},
                 {"avx512vl", WIDE},
                 {"avx512ifma", IFMA},
                 {"", 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        lacking = cases[i].lacking;
        assert_int_equal(copied_offered(), ALL & ~cases[i].lost);
    }
    setenv("DSDN_CPU", "-sha", 1);
    assert_true(copied_has(CRC | AVX2) && !copied_has(CRC | SHA));
#endif
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_hash_backends_are_tried),
        cmocka_unit_test(test_what_is_masked_in_openssl),
        cmocka_unit_test(test_a_feature_needs_all_of_its_instructions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
