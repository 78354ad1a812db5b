/* wrong_leaf.c: preloaded into a node, it changes the text "true leaf" in what the node sends, after the node's own checks.  Each change
 * appends a byte to the file WRONG_LEAF_LOG. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

int SSL_write_ex(void *tls, const void *bytes, size_t len, size_t *written);

static void alter(void *bytes, size_t len)
{
    static const char mark[] = "true leaf";
    char *found = len ? memmem(bytes, len, mark, sizeof mark - 1) : NULL;
    const char *path = getenv("WRONG_LEAF_LOG");
    if (!found || !path) return;
    *found = 'T';
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0 || write(fd, ".", 1) != 1) abort();
    close(fd);
}

int SSL_write_ex(void *tls, const void *bytes, size_t len, size_t *written)
{
    int (*next)(void *, const void *, size_t, size_t *);
    *(void **)&next = dlsym(RTLD_NEXT, "SSL_write_ex");
    alter((void *)(uintptr_t)bytes, len);
    return next(tls, bytes, len, written);
}

/* For releases without TLS. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    ssize_t (*next)(int, const struct msghdr *, int);
    *(void **)&next = dlsym(RTLD_NEXT, "sendmsg");
    for (size_t i = 0; i < message->msg_iovlen; i++) alter(message->msg_iov[i].iov_base, message->msg_iov[i].iov_len);
    return next(fd, message, flags);
}
