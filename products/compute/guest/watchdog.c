/* watchdog.c: measures the workload against its limits.  It runs in every mode, so that nodes agree on how a
 * run ended; the kernel's limits lie a little higher. */
#include "products/compute/guest/private.h"

#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

struct usage {
    uint64_t tasks, private_kb, shared_kb;
};

pid_t process_next(DIR *proc)
{
    for (const struct dirent *e; (e = readdir(proc));) {
        struct stat st;
        pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);
        if (pid > 1 && fstatat(dirfd(proc), e->d_name, &st, 0) == 0 && st.st_uid == DSDN_GUEST_USER)
            return pid;
    }
    return 0;
}

DIR *process_threads(pid_t pid)
{
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
    return opendir(path);
}

bool process_read(pid_t pid, const char *file, char *text, size_t cap)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, file);
    return read_text(path, text, cap);
}

/* After vfork, a child shows the memory of its parent. */
static bool borrows_memory(pid_t pid, const char *status)
{
    return syscall(SYS_kcmp, pid, (pid_t)number_after(status, "\nPPid:"), KCMP_VM, 0, 0) == 0;
}

/* The quick way counts a page once for each process that has it, as after a fork. */
static struct usage measure(bool precise)
{
    struct usage sum = {0};
    char status[4096], rollup[2048];
    DIR *proc = opendir("/proc");
    for (pid_t pid; proc && (pid = process_next(proc));) {
        if (!process_read(pid, "status", status, sizeof status)) continue;
        sum.tasks += number_after(status, "\nThreads:");
        if (precise &&
            (borrows_memory(pid, status) || !process_read(pid, "smaps_rollup", rollup, sizeof rollup)))
            continue;
        sum.private_kb += number_after(status, "\nVmPTE:");
        sum.private_kb += precise ? number_after(rollup, "\nPss_Anon:") + number_after(rollup, "\nSwapPss:")
                                  : number_after(status, "\nRssAnon:") + number_after(status, "\nVmSwap:");
        sum.shared_kb += precise ? number_after(rollup, "\nPss_Shmem:") : number_after(status, "\nRssShmem:");
    }
    if (proc) closedir(proc);
    return sum;
}

/* Shared memory is mostly files of the disk, which must not count twice. */
static uint64_t memory_of(struct usage usage, uint64_t disk_bytes)
{
    uint64_t shared = usage.shared_kb << 10;
    return (usage.private_kb << 10) + (shared > disk_bytes ? shared : disk_bytes);
}

/* The precise way walks the page tables.  It waits for some growth, or else for its turn. */
static uint64_t memory_now(struct guest *g, struct usage quick, uint64_t disk_bytes)
{
    enum { PRECISE_MS = 1000 };
    uint64_t bytes = memory_of(quick, disk_bytes), limit = g->job.memory_bytes;
    if (bytes <= limit) return bytes;
    if (now_ms() < g->precise_due_ms && bytes <= limit + g->overcounted) return limit;
    uint64_t precise = memory_of(measure(true), disk_bytes);
    if (precise > limit)
        precise = memory_of(measure(true), disk_bytes); /* shares move while processes come and go */
    g->overcounted = bytes > precise ? bytes - precise : 0;
    g->precise_due_ms = now_ms() + PRECISE_MS;
    return precise;
}

/* Without a kernel that limits them, segments count like files, even while no process has them attached. */
static uint64_t segment_bytes(const struct guest *g)
{
    struct shm_info all;
    if (g->own_kernel || g->job.flags & DSDN_GUEST_CGROUP || shmctl(0, SHM_INFO, (void *)&all) < 0) return 0;
    return (all.shm_rss + all.shm_swp) * (uint64_t)getpagesize();
}

void watchdog_free_segments(void)
{
    struct shm_info all;
    struct shmid_ds one;
    for (int index = shmctl(0, SHM_INFO, (void *)&all); index >= 0; index--)
        (void)shmctl(shmctl(index, SHM_STAT, &one), IPC_RMID, NULL); /* an index may be unused */
}

static bool kernel_has_killed(struct guest *g)
{
    char text[8192];
    uint64_t before = g->oom_kills;
    if (g->own_kernel && read_text("/proc/vmstat", text, sizeof text))
        g->oom_kills = number_after(text, "\noom_kill ");
    return g->oom_kills > before;
}

enum dsdn_guest_ending watchdog_check(struct guest *g, bool just_ended)
{
    struct statfs disk = {0};
    bool full = fstatfs(g->disk, &disk) == 0 && (!disk.f_bfree || !disk.f_ffree);
    struct usage usage = measure(false);
    if (usage.tasks + just_ended > g->job.tasks) return DSDN_GUEST_TOO_MANY_TASKS;
    uint64_t file_bytes = (disk.f_blocks - disk.f_bfree) * (uint64_t)disk.f_bsize;
    uint64_t bytes = memory_now(g, usage, file_bytes + segment_bytes(g));
    if (bytes > g->window->report.memory_bytes) g->window->report.memory_bytes = bytes;
    if (kernel_has_killed(g) || bytes > g->job.memory_bytes) return DSDN_GUEST_NO_MEMORY;
    return full ? DSDN_GUEST_DISK_FULL : DSDN_GUEST_RUNNING;
}
