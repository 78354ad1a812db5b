/* processes.c: signals groups of processes, and freezes them all. */
#include "products/compute/guest/service/service.h"

#include "log/array.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { FREEZE_MS = 10000, PAUSE_US = 500 };

size_t signal_program(const struct service *s, int signal)
{
    size_t cnt = 0;
    DIR *proc = must(opendir("/proc"));
    for (pid_t pid; (pid = process_next(proc));)
        cnt += !exec_has_session(s, getsid(pid)) && kill(pid, signal) == 0;
    closedir(proc);
    return cnt;
}

size_t signal_session(pid_t session, int signal)
{
    size_t cnt = 0;
    DIR *proc = must(opendir("/proc"));
    for (pid_t pid; (pid = process_next(proc));) cnt += getsid(pid) == session && kill(pid, signal) == 0;
    closedir(proc);
    return cnt;
}

/* A thread stops only between system calls, so none is in the middle of a write. */
static bool is_still(pid_t pid)
{
    static const char key[] = "\nState:\t";
    char status[256];
    bool still = true;
    DIR *threads = process_threads(pid);
    for (pid_t thread; threads && still && (thread = process_next(threads));) {
        const char *state =
            process_read(thread, "status", status, sizeof status) ? strstr(status, key) : NULL;
        still = !state || strchr("TZX", state[strlen(key)]);
    }
    if (threads) closedir(threads);
    return still;
}

static void stop_process(struct frozen *frozen, pid_t pid)
{
    kill(pid, SIGSTOP);
    for (size_t i = 0; i < frozen->cnt; i++)
        if (frozen->pids[i] == pid) return;
    must_fit(ARRAY_ADD(frozen->pids, frozen->cnt, frozen->cap, pid));
}

/* A child is stopped after its parent and continued before it, so that no shell sees its job stop.  Returns
 * whether all were still. */
static bool stop_next_generation(struct frozen *frozen)
{
    char status[256];
    bool all_still = true;
    DIR *proc = must(opendir("/proc"));
    for (pid_t pid; (pid = process_next(proc));) {
        if (is_still(pid)) continue;
        all_still = false;
        pid_t parent =
            process_read(pid, "status", status, sizeof status) ? (pid_t)number_after(status, "\nPPid:") : 0;
        if (parent == 1 || is_still(parent)) stop_process(frozen, pid);
    }
    closedir(proc);
    return all_still;
}

/* One quiet pass could have missed a child that was born during it. */
bool freeze(struct frozen *frozen)
{
    int quiet_passes = 0;
    for (int64_t deadline = now_ms() + FREEZE_MS; quiet_passes < 2 && now_ms() < deadline;) {
        quiet_passes = stop_next_generation(frozen) ? quiet_passes + 1 : 0;
        if (!quiet_passes) usleep(PAUSE_US);
    }
    return quiet_passes == 2;
}

void thaw(struct frozen *frozen)
{
    while (frozen->cnt) kill(frozen->pids[--frozen->cnt], SIGCONT);
    free(frozen->pids);
    *frozen = (struct frozen){0};
}
