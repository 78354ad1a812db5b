/* proc.c: in the sandbox, /proc shows only the workload's processes.  Every other entry is covered, because
 * programs expect some of them: with the workload's own limits, or else with nothing. */
#include "products/compute/guest/private.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static bool write_memory(uint64_t kb)
{
    char text[320];
    (void)snprintf(text, sizeof text,
                   "MemTotal: %" PRIu64 " kB\nMemFree: %" PRIu64 " kB\nMemAvailable: %" PRIu64
                   " kB\nBuffers: 0 kB\nCached: 0 kB\n"
                   "Active: 0 kB\nInactive: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\nShmem: 0 kB\n",
                   kb, kb, kb);
    return write_text("meminfo", text);
}

/* Keeps the lines about the first processor that the instruction CPUID would reveal too. */
static void describe_processor(char *text, size_t cap)
{
    static const char *const keys[] = {"vendor_id", "cpu family", "model", "flags", "Features", "CPU "};
    char *end = text;
    (void)read_text("/proc/cpuinfo", text, cap);
    for (char *line = text, *next; *line != '\n' && (next = strchr(line, '\n')); line = next + 1) {
        bool kept = false;
        for (size_t i = 0; i < COUNT(keys); i++) kept |= strncmp(line, keys[i], strlen(keys[i])) == 0;
        if (!kept) continue;
        memmove(end, line, (size_t)(next + 1 - line));
        end += next + 1 - line;
    }
    *end = 0;
}

static bool write_processors(int cnt)
{
    char description[8192], text[sizeof description + 128];
    describe_processor(description, sizeof description);
    if (!write_text("stat", "cpu  0 0 0 0 0 0 0 0 0 0\n")) return false;
    for (int i = 0; i < cnt; i++) {
        (void)snprintf(text, sizeof text,
                       "processor\t: %d\n%sphysical id\t: 0\ncore id\t\t: %d\ncpu cores\t: %d\n\n", i,
                       description, i, cnt);
        if (!write_text("cpuinfo", text)) return false;
        (void)snprintf(text, sizeof text, "cpu%d 0 0 0 0 0 0 0 0 0 0\n", i);
        if (!write_text("stat", text)) return false;
    }
    (void)snprintf(text, sizeof text, "btime %" PRId64 "\n", (int64_t)time(NULL) - now_ms() / 1000);
    return write_text("stat", text);
}

static bool write_masks(const struct dsdn_guest_job *job)
{
    static const char *const folders[] = {"empty-folder", "sys/kernel", "sys/net/core"};
    static const char *const files[][2] = {{"empty-file", ""},
                                           {"uptime", "1.00 0.00\n"},
                                           {"loadavg", "0.00 0.00 0.00 1/1 1\n"},
                                           {"sys/kernel/hostname", "dsdn\n"},
                                           {"sys/kernel/osrelease", "5.12.0\n"},
                                           {"sys/kernel/pid_max", "4194304\n"},
                                           {"sys/net/core/somaxconn", "4096\n"}};
    for (size_t i = 0; i < COUNT(folders); i++)
        if (!make_directories(folders[i])) return false;
    for (size_t i = 0; i < COUNT(files); i++)
        if (!write_text(files[i][0], files[i][1])) return false;
    return write_memory(job->memory_bytes >> 10) && write_processors((int)job->processors);
}

bool proc_mask(const struct dsdn_guest_job *job, const char *masks)
{
    if (!make_directories(masks) || chdir(masks) != 0 || !write_masks(job)) return false;
    DIR *proc = opendir("/proc");
    bool done = proc;
    for (const struct dirent *e; done && (e = readdir(proc));) {
        char path[NAME_MAX + sizeof "/proc/"];
        if (e->d_name[0] == '.' || isdigit((unsigned char)e->d_name[0]) || e->d_type == DT_LNK) continue;
        (void)snprintf(path, sizeof path, "/proc/%s", e->d_name);
        const char *empty = e->d_type == DT_DIR ? "empty-folder" : "empty-file";
        done = bind_mount(access(e->d_name, F_OK) == 0 ? e->d_name : empty, path, true);
    }
    if (proc) closedir(proc);
    return done;
}
