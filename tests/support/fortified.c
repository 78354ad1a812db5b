/* fortified.c: for programs that replace these functions with --wrap.  Under _FORTIFY_SOURCE, some calls have
 * other names and would pass the replacement by.  This leads them back, after the same check of sizes. */
#undef _FORTIFY_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

/* Hidden, so that shared libraries keep the C library's functions. */
#define FORTIFIED(type, name, parameters)                                                                    \
    __attribute__((visibility("hidden"))) type fortified_##name parameters __asm__("__" #name);              \
    type fortified_##name parameters

FORTIFIED(int, open_2, (const char *path, int flags))
{
    assert(!(flags & O_CREAT));
    return open(path, flags);
}

FORTIFIED(int, openat_2, (int folder, const char *path, int flags))
{
    assert(!(flags & O_CREAT));
    return openat(folder, path, flags);
}

FORTIFIED(int, poll_chk, (struct pollfd * fds, nfds_t cnt, int timeout_ms, size_t cap))
{
    assert(cnt <= cap / sizeof *fds);
    return poll(fds, cnt, timeout_ms);
}

FORTIFIED(ssize_t, recv_chk, (int fd, void *bytes, size_t len, size_t cap, int flags))
{
    assert(len <= cap);
    return recv(fd, bytes, len, flags);
}
