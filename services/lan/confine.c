/* confine.c: the process runs as the daemon's user, so it gives up every way to a key: it cannot open files or Unix sockets, run
 * programs, or signal or trace another process. */
#include "services/lan/lan.h"

#include "sinks/sandbox/filters.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

enum { DESCRIPTORS_MAX = 32, MEMORY_MAX = 64 << 20, STACK_MAX = 8 << 20 };

/* It fails only if the limit is lower already. */
static void lower_limit(int resource, rlim_t value)
{
    (void)setrlimit(resource, &(struct rlimit){value, value});
}

bool confine(void)
{
    lower_limit(RLIMIT_CORE, 0);
    lower_limit(RLIMIT_NOFILE, DESCRIPTORS_MAX);
#ifndef DSDN_SANITIZED /* a sanitizer maps terabytes */
    struct rlimit stack; /* that of a thread counts as data */
    if (getrlimit(RLIMIT_STACK, &stack) == 0) lower_limit(RLIMIT_DATA, MEMORY_MAX + (stack.rlim_cur == RLIM_INFINITY ? STACK_MAX : stack.rlim_cur));
#endif
    return chdir("/") == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && dsdn_filter_install(&dsdn_filter_lan) == 0;
}
