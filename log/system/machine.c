#include "log/machine.h"

#include "log/cpu.h"

#include <limits.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

/* Here a limit of 0 is no limit. */
static uint64_t lower(uint64_t a, uint64_t b)
{
    return a && (!b || a < b) ? a : b;
}

/* The number in a column of a cgroup's file.  "max", "-1" and a missing file give 0. */
static uint64_t setting(const char *group, const char *name, unsigned column)
{
    char path[2 * PATH_MAX], text[64];
    (void)snprintf(path, sizeof path, "%s/%s", group, name);
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    char *rest = fgets(text, sizeof text, file);
    (void)fclose(file);
    while (column--) (void)strsep(&rest, " ");
    return rest && *rest != '-' ? strtoull(rest, NULL, 10) : 0;
}

static uint64_t memory_of(const char *group)
{
    return lower(lower(setting(group, "memory.max", 0), setting(group, "memory.high", 0)),
                 setting(group, "memory.limit_in_bytes", 0));
}

static uint64_t processors_of(const char *group)
{
    uint64_t quota = lower(setting(group, "cpu.max", 0), setting(group, "cpu.cfs_quota_us", 0));
    uint64_t period = lower(setting(group, "cpu.max", 1), setting(group, "cpu.cfs_period_us", 0));
    return period ? (quota + period - 1) / period : 0;
}

static bool is_listed(const char *controller, char *list)
{
    while (list)
        if (strcmp(strsep(&list, ","), controller) == 0) return true;
    return false;
}

/* The root counts too: a container has its own group mounted there. */
static uint64_t cgroup_limit(const char *controller, uint64_t limit_of(const char *group))
{
    uint64_t limit = 0;
    char line[PATH_MAX], group[PATH_MAX + 32];
    FILE *groups = fopen("/proc/self/cgroup", "re");
    if (!groups) return 0;
    while (fgets(line, sizeof line, groups)) { /* NUMBER:CONTROLLERS:PATH; version 2 lists no controllers */
        char *rest = line;
        (void)strsep(&rest, ":");
        char *list = strsep(&rest, ":");
        const char *path = strsep(&rest, "\n");
        if (!path || (*list && !is_listed(controller, list))) continue;
        for (int len = (int)strlen(path); len >= 0; len--) {
            if (path[len] && path[len] != '/') continue;
            (void)snprintf(group, sizeof group, "/sys/fs/cgroup/%s%.*s", *list ? controller : ".", len, path);
            limit = lower(limit, limit_of(group));
        }
    }
    (void)fclose(groups);
    return limit;
}

uint64_t dsdn_machine_memory_bytes(void)
{
    return lower((uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
                 cgroup_limit("memory", memory_of));
}

unsigned dsdn_cpu_usable(void)
{
    static atomic_uint usable;
    if (!usable) {
        cpu_set_t set;
        long cnt = sched_getaffinity(0, sizeof set, &set) ? sysconf(_SC_NPROCESSORS_ONLN) : CPU_COUNT(&set);
        usable = (unsigned)lower(cnt < 1 ? 1 : (uint64_t)cnt, cgroup_limit("cpu", processors_of));
    }
    return usable;
}

/* ---- address space ---- */

static uint64_t resource_limit(int resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) || limit.rlim_cur == RLIM_INFINITY ? 0 : limit.rlim_cur;
}

unsigned dsdn_machine_threads(unsigned wanted)
{
    /* A thread has a stack, an arena of malloc and a cache of keys.  An audit has up to two pools. */
    enum { STACK_BYTES = 8 << 20, OTHER_BYTES = 112 << 20, SHARES = 4 };
    uint64_t addresses = lower(resource_limit(RLIMIT_AS), resource_limit(RLIMIT_DATA));
    uint64_t stack = resource_limit(RLIMIT_STACK);
    uint64_t fitting = 1 + addresses / SHARES / ((stack ? stack : STACK_BYTES) + OTHER_BYTES);
    return addresses && fitting < wanted ? (unsigned)fitting : wanted;
}

enum { STACK_RESERVE = 1 << 20 };

__attribute__((noinline)) static void touch_stack(void)
{
    volatile char reserve[STACK_RESERVE];
    for (size_t at = sizeof reserve; at; at -= 4096) reserve[at - 1] = 0;
}

int dsdn_machine_reserve_stack(struct dsdn_error *error)
{
    uint64_t stack = resource_limit(RLIMIT_STACK);
    if (!resource_limit(RLIMIT_AS) || (stack && stack / 2 < STACK_RESERVE)) return DSDN_OK;
    void *room = mmap(NULL, STACK_RESERVE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (room == MAP_FAILED)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "`ulimit -v` leaves no room for the stack");
    (void)munmap(room, STACK_RESERVE);
    touch_stack();
    return DSDN_OK;
}
