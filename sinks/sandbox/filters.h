/* filters.h: the seccomp filters of all sandboxes.  rules.c has their rules, and the reason for each.
 *
 * libseccomp compiles them during the build, because it allocates memory, which the clone of a process with
 * threads must not do.  So installing a filter is one system call, and no program loads that library.
 *
 * Each filter ends a process that uses the calls of another processor, such as the 32-bit ones.  Filters add
 * up: a call must pass all, and if several refuse it, it gets the errno of the one that was installed last.
 */
#ifndef DSDN_SINKS_SANDBOX_FILTERS_H
#define DSDN_SINKS_SANDBOX_FILTERS_H

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>

extern const struct sock_fprog dsdn_filter_program, dsdn_filter_program_with_pairs, dsdn_filter_one_process;
/* The command of an image gets the first, and then one of the others. */
extern const struct sock_fprog dsdn_filter_image_sockets, dsdn_filter_image, dsdn_filter_image_counted;
/* It shows each connect call to a listener. */
extern const struct sock_fprog dsdn_filter_connects;
extern const struct sock_fprog dsdn_filter_lan;

/* dsdn_filter_install returns 0, or -1 and errno. */
static inline int dsdn_filter_install(const struct sock_fprog *filter)
{
#if defined(__x86_64__) || defined(__aarch64__)
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, filter, 0, 0);
#else
    (void)filter;
    errno = ENOSYS; /* nobody has looked at the system calls of this processor */
    return -1;
#endif
}

#endif
