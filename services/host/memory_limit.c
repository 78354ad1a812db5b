#include "services/host/memory_limit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void lower_to_file(const char *path, uint64_t *limit)
{
    char text[32];
    FILE *f = fopen(path, "re");
    if (!f) return;
    uint64_t value = fgets(text, sizeof text, f) ? strtoull(text, NULL, 10) : 0; /* "max" gives 0 */
    (void)fclose(f);
    if (value && value < *limit) *limit = value;
}

/* The root counts too: a container has its own group mounted there. */
static void lower_to_group(const char *mount, const char *group, const char *file, uint64_t *limit)
{
    char path[2 * PATH_MAX];
    for (int len = (int)strlen(group); len >= 0; len--) {
        if (group[len] && group[len] != '/') continue;
        (void)snprintf(path, sizeof path, "%s%.*s/%s", mount, len, group, file);
        lower_to_file(path, limit);
    }
}

uint64_t memory_limit_bytes(void)
{
    uint64_t limit = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    char line[PATH_MAX];
    FILE *groups = fopen("/proc/self/cgroup", "re");
    if (!groups) return limit;
    while (fgets(line, sizeof line, groups)) { /* NUMBER:CONTROLLERS:PATH */
        char *rest = line;
        (void)strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":"), *group = strsep(&rest, "\n");
        if (!group) continue;
        if (!*controllers) {
            lower_to_group("/sys/fs/cgroup", group, "memory.max", &limit);
            lower_to_group("/sys/fs/cgroup", group, "memory.high", &limit);
        } else if (strstr(controllers, "memory")) {
            lower_to_group("/sys/fs/cgroup/memory", group, "memory.limit_in_bytes", &limit);
        }
    }
    (void)fclose(groups);
    return limit;
}
