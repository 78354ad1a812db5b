/* link: --wrap=fopen --wrap=sched_getaffinity */
/* An audit keeps to the processors and the memory that it may use of a machine with many. */
#include "products/audit/options.h"
#include "products/audit/parallel/memory.h"
#include "log/machine.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/wait.h>

static const struct machine {
    unsigned affinity, jobs;
    uint64_t memory; /* 0: not limited */
    const char *groups, *files[4][2];
} machines[] = {
    {3, 3, 0, NULL, {{0}}},
    {200, JOBS_MAX, 0, "0::/\n", {{"./cpu.max", "max 100000\n"}, {"./memory.max", "max\n"}}},
    {48, 2, 4000, "0::/\n", {{"./cpu.max", "150000 100000\n"}, {"./memory.max", "4000\n"}}},
    {2, 2, 0, "0::/\n", {{"./cpu.max", "800000 100000\n"}}},
    {48,
     1,
     400,
     "0::/a/b\n",
     {{"./a/b/cpu.max", "9000 1000\n"},
      {"./a/cpu.max", "10 1000\n"},
      {"./a/b/memory.max", "800\n"},
      {"./a/memory.high", "400\n"}}},
    {48,
     5,
     4000,
     "4:memory:/docker/a\n2:cpu,cpuacct:/docker/a\n",
     {{"cpu/cpu.cfs_quota_us", "5000\n"},
      {"cpu/cpu.cfs_period_us", "1000\n"},
      {"memory/memory.limit_in_bytes", "4000\n"}}},
    {48,
     48,
     0,
     "3:cpuset:/a\n2:cpu:/\n",
     {{"cpu/cpu.cfs_quota_us", "-1\n"},
      {"cpu/cpu.cfs_period_us", "1000\n"},
      {"cpu/a/cpu.cfs_quota_us", "1000\n"},
      {"cpu/a/cpu.cfs_period_us", "1000\n"}}},
};
static const struct machine *machine = machines;

static const char *content_of(const char *path)
{
    static const char mount[] = "/sys/fs/cgroup/";
    if (strcmp(path, "/proc/meminfo") == 0) return "MemAvailable: 1024 kB\n";
    if (strcmp(path, "/proc/self/cgroup") == 0) return machine->groups;
    if (strncmp(path, mount, strlen(mount)) != 0) return NULL;
    for (size_t i = 0; i < 4 && machine->files[i][0]; i++)
        if (strcmp(path + strlen(mount), machine->files[i][0]) == 0) return machine->files[i][1];
    return NULL;
}

INSTEAD(FILE *, fopen, (const char *path, const char *mode))
{
    const char *text = content_of(path);
    return text ? fmemopen((void *)text, strlen(text), mode) : NULL;
}

INSTEAD(int, sched_getaffinity, (pid_t pid, size_t len, cpu_set_t *set))
{
    (void)pid;
    memset(set, 0, len);
    for (size_t i = 0; i < machine->affinity; i++) CPU_SET(2 * i, set);
    return 0;
}

static void threads_follow_the_affinity_and_the_quota(void **state)
{
    (void)state;
    for (machine = machines; machine < machines + sizeof machines / sizeof *machines; machine++) {
        int status;
        pid_t child = fork(); /* a process reads its limits once */
        if (!child) _exit((int)options_jobs(&(struct audit_options){0}));
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WEXITSTATUS(status), machine->jobs);
    }
}

static void ranges_keep_to_the_lowest_limit_on_memory(void **state)
{
    (void)state;
    for (machine = machines; machine < machines + sizeof machines / sizeof *machines; machine++)
        assert_int_equal(memory_for_ranges(), (machine->memory ? machine->memory : 1 << 20) / 4 * 3);
}

static bool lower_limit(int resource, rlim_t bytes)
{
    return setrlimit(resource, &(struct rlimit){bytes, bytes}) == 0;
}

/* A thread with a stack of 1 MiB counts as 113 MiB, so four of them fit into a quarter of 2 GiB. */
static void further_threads_get_a_quarter_of_the_addresses(void **state)
{
    const int resources[] = {RLIMIT_AS, RLIMIT_DATA};
    (void)state;
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
        int status;
        pid_t child = fork();
        if (!child) {
            const bool is_limited = lower_limit(RLIMIT_STACK, 1 << 20) && lower_limit(resources[i], 2u << 30);
            _exit(is_limited ? (int)dsdn_machine_threads(64) : 0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WEXITSTATUS(status), 1 + 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(threads_follow_the_affinity_and_the_quota),
                                       cmocka_unit_test(ranges_keep_to_the_lowest_limit_on_memory),
                                       cmocka_unit_test(further_threads_get_a_quarter_of_the_addresses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
