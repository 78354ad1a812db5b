/* processors.c: in the sandbox, binds the workload to as many processors as it was given.  The kernel cannot
 * move it then, so the guest does: otherwise two workloads could share a processor while others are idle. */
#include "products/compute/guest/private.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

enum { BALANCE_MS = 500, TICK_MS = 10 /* the unit of /proc/stat */, BUSY_PERCENT = 10, IDLE_PERCENT = 50 };

static cpu_set_t allowed, chosen;
static FILE *load; /* the host's /proc/stat; NULL: the workload is not bound */
static uint64_t idle_ticks[CPU_SETSIZE];
static int64_t measured_ms;

int processors_choose(uint32_t wanted)
{
    int first = sched_getcpu();
    if (first < 0 || sched_getaffinity(0, sizeof allowed, &allowed) != 0) return 0;
    for (size_t i = 0; i < CPU_SETSIZE && wanted; i++) {
        size_t cpu = ((size_t)first + i) % CPU_SETSIZE;
        if (!CPU_ISSET(cpu, &allowed)) continue;
        CPU_SET(cpu, &chosen);
        wanted--;
    }
    if (!CPU_EQUAL(&allowed, &chosen) && !(load = fopen("/proc/stat", "re"))) return 0;
    return CPU_COUNT(&chosen);
}

bool processors_bind(pid_t thread)
{
    return !load || sched_setaffinity(thread, sizeof chosen, &chosen) == 0;
}

static void bind_all(void)
{
    DIR *proc = opendir("/proc");
    for (pid_t pid; proc && (pid = process_next(proc));) {
        DIR *threads = process_threads(pid);
        for (pid_t thread; threads && (thread = process_next(threads));) (void)processors_bind(thread);
        if (threads) closedir(threads);
    }
    if (proc) closedir(proc);
}

/* Finds a busy processor of ours and an idle one among the others. */
static bool find_exchange(uint64_t elapsed_ms, size_t *busy, size_t *idle)
{
    char line[256], *at;
    *busy = *idle = CPU_SETSIZE;
    if (fflush(load) != 0 || fseek(load, 0, SEEK_SET) != 0 || !fgets(line, sizeof line, load))
        return false; /* the sum */
    while (fgets(line, sizeof line, load) && strncmp(line, "cpu", 3) == 0) {
        size_t cpu = strtoul(line + 3, &at, 10);
        uint64_t ticks = 0;
        if (cpu >= CPU_SETSIZE || !CPU_ISSET(cpu, &allowed)) continue;
        for (int column = 0; column < 4; column++)
            ticks = strtoull(at, &at, 10); /* user, nice, system, idle */
        uint64_t percent = (ticks - idle_ticks[cpu]) * TICK_MS * 100 / elapsed_ms;
        idle_ticks[cpu] = ticks;
        if (CPU_ISSET(cpu, &chosen) && percent < BUSY_PERCENT) *busy = cpu;
        if (!CPU_ISSET(cpu, &chosen) && percent > IDLE_PERCENT) *idle = cpu;
    }
    return *busy < CPU_SETSIZE && *idle < CPU_SETSIZE;
}

void processors_balance(void)
{
    int64_t elapsed_ms = now_ms() - measured_ms;
    size_t busy, idle;
    uint8_t coin; /* two workloads that always moved would stay together */
    if (!load || elapsed_ms < BALANCE_MS) return;
    measured_ms += elapsed_ms;
    if (find_exchange((uint64_t)elapsed_ms, &busy, &idle) && getrandom(&coin, 1, 0) == 1 && coin % 2) {
        CPU_CLR(busy, &chosen);
        CPU_SET(idle, &chosen);
    }
    bind_all(); /* also a thread that was born during the last move */
}
