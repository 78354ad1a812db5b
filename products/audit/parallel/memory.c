#include "products/audit/parallel/memory.h"

#include "log/machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_CAP = 1024 };

/* The number after `label` in the first line that has it, or 0. */
static uint64_t number_after(const char *path, const char *label)
{
    char line[LINE_CAP];
    const char *found = NULL;
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    while (!found && fgets(line, sizeof line, file)) found = strstr(line, label);
    (void)fclose(file);
    return found ? strtoull(found + strlen(label), NULL, 10) : 0;
}

uint64_t memory_for_ranges(void)
{
    uint64_t bytes = number_after("/proc/meminfo", "MemAvailable:") << 10;
    if (!bytes) bytes = (uint64_t)sysconf(_SC_AVPHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t limit = dsdn_machine_memory_bytes();
    return (limit < bytes ? limit : bytes) / 4 * 3;
}

uint64_t memory_of_process(pid_t pid)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%ld/status", (long)pid);
    return number_after(path, "RssAnon:") << 10;
}
