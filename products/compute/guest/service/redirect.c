/* redirect.c: leads the TCP connections that commands make to other hosts to the proxy's port.
 *
 * A seccomp filter shows each connect call of a command to process 1.  If the address is another host's,
 * process 1 connects the command's socket itself, to the address that addresses.c has for that host and port.
 * Listening on the called ports instead would take them from the program, and could not cover all of them.
 *
 * This grants nothing: a command can use the proxy's port anyway, and the node checks every call.  So it does
 * no harm that a command can change a call's arguments after they were read.
 *
 * A process can have only one such filter, so it also shows sync and syncfs, which Linux keeps from FUSE. */
#include "products/compute/guest/service/service.h"

#include "products/compute/guest/disk/disk.h"
#include "sinks/sandbox/filters.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    WAIT_KILLABLE = 1 << 5, /* SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, of Linux 5.19 */
    V4_IN_V6_AT = 12,
};

union descriptor_message {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

/* Each command sends its filter's descriptor from the second to the first. */
static int filters[2] = {-1, -1};
static const struct guest *guest;

/* ---- in a command, before it is executed ---- */

static int install_filter(void)
{
    const struct sock_fprog *program = &dsdn_filter_connects;
    const unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER;
    long fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags | WAIT_KILLABLE, program);
    return (int)(fd < 0 && errno == EINVAL ? syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, program)
                                           : fd);
}

/* Linux allows a process one such filter, which a container around the node may have taken. */
static bool intercept(void)
{
    union descriptor_message control = {
        .header = {.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    const struct msghdr message = {.msg_control = &control, .msg_controllen = sizeof control};
    const int filter = install_filter();
    if (filter < 0)
        return dprintf(STDERR_FILENO,
                       "dsdn: on this node, only clients that use HTTP_PROXY reach other hosts\n") > 0;
    memcpy(CMSG_DATA(&control.header), &filter, sizeof filter);
    return sendmsg(filters[1], &message, 0) == 0;
}

/* ---- in process 1 ---- */

static bool read_address(const struct seccomp_notif *call, union socket_address *to)
{
    const socklen_t len = (socklen_t)call->data.args[2];
    const struct iovec ours = {to, len < sizeof *to ? len : sizeof *to},
                       theirs = {(void *)(uintptr_t)call->data.args[1], ours.iov_len};
    if (process_vm_readv((pid_t)call->pid, &ours, 1, &theirs, 1, 0) != (ssize_t)ours.iov_len) return false;
    return (len >= sizeof to->v4 && to->any.sa_family == AF_INET) ||
           (len >= offsetof(struct sockaddr_in6, sin6_scope_id) && to->any.sa_family == AF_INET6);
}

/* Returns false if the address is within the guest, or stands for a name that has been forgotten. */
static bool find_host(const union socket_address *to, char host[HOST_CAP])
{
    const struct in6_addr *v6 = &to->v6.sin6_addr;
    char text[INET6_ADDRSTRLEN];
    uint32_t v4 = to->v4.sin_addr.s_addr;
    if (to->any.sa_family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(v6))
        return !IN6_IS_ADDR_LOOPBACK(v6) && !IN6_IS_ADDR_UNSPECIFIED(v6) &&
               inet_ntop(AF_INET6, v6, text, sizeof text) && snprintf(host, HOST_CAP, "[%s]", text) > 0;
    if (to->any.sa_family == AF_INET6) memcpy(&v4, v6->s6_addr + V4_IN_V6_AT, sizeof v4);
    if (!v4 || ntohl(v4) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET) return false;
    if (!address_is_name(v4)) return inet_ntop(AF_INET, &v4, host, HOST_CAP);
    const char *name = address_meaning(v4).host;
    return name && snprintf(host, HOST_CAP, "%s", name) > 0;
}

static int socket_option(int fd, int name)
{
    int value = -1;
    return getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value}) == 0 ? value : -1;
}

/* Returns a duplicate of the call's socket, or -1 unless it is a TCP socket of that family. */
static int take_socket(const struct seccomp_notif *call, int family)
{
    char status[512];
    if (!process_read((pid_t)call->pid, "status", status, sizeof status)) return -1;
    int process = (int)syscall(SYS_pidfd_open, (pid_t)number_after(status, "\nTgid:"), 0);
    int fd = process < 0 ? -1 : (int)syscall(SYS_pidfd_getfd, process, (int)call->data.args[0], 0);
    close_fd(&process);
    if (socket_option(fd, SO_PROTOCOL) != IPPROTO_TCP || socket_option(fd, SO_DOMAIN) != family)
        close_fd(&fd);
    return fd;
}

static union socket_address proxy_address(int family, uint32_t address)
{
    union socket_address at = {.v6 = {.sin6_family = (sa_family_t)family, .sin6_port = htons(PROXY_PORT)}};
    if (family == AF_INET) {
        at.v4.sin_addr.s_addr = address;
    } else {
        memset(at.v6.sin6_addr.s6_addr + V4_IN_V6_AT - 2, 0xff, 2);
        memcpy(at.v6.sin6_addr.s6_addr + V4_IN_V6_AT, &address, sizeof address);
    }
    return at;
}

/* Returns 0 or an errno value.  Process 1 must not wait, so a command that would is left to its own call:
 * the kernel then waits for the connection that is under way, whatever address that call names. */
static int start_connecting(int fd, const union socket_address *to, bool *finished)
{
    const int flags = fcntl(fd, F_GETFL);
    if (to->any.sa_family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) != 0) return errno;
    const int result = connect(fd, &to->any, sizeof *to) == 0 ? 0 : errno;
    *finished = flags & O_NONBLOCK || (result != EINPROGRESS && result != EALREADY);
    return fcntl(fd, F_SETFL, flags) == 0 ? result : errno;
}

static struct seccomp_notif_resp decide(int filter, const struct seccomp_notif *call)
{
    const struct seccomp_notif_resp go_on = {.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    union socket_address to = {.v6 = {0}};
    char host[HOST_CAP];
    if (call->data.nr != SYS_connect)
        return disk_sync_all(guest) ? go_on : (struct seccomp_notif_resp){.id = call->id, .error = -errno};
    if (!read_address(call, &to) || !to.v4.sin_port || !find_host(&to, host)) return go_on;
    int fd = take_socket(call, to.any.sa_family);
    if (fd >= 0 && ioctl(filter, SECCOMP_IOCTL_NOTIF_ID_VALID, &call->id) != 0) close_fd(&fd);
    if (fd < 0) return go_on;
    const union socket_address proxy =
        proxy_address(to.any.sa_family, address_of((struct target){host, ntohs(to.v4.sin_port)}));
    bool finished = true;
    const int result = start_connecting(fd, &proxy, &finished);
    close_fd(&fd);
    return finished ? (struct seccomp_notif_resp){.id = call->id, .error = -result} : go_on;
}

/* The descriptor hangs up when the command and all its children have ended. */
static void on_call(void *self, bool readable)
{
    struct pollfd filter = {(int)(intptr_t)self, POLLIN, 0};
    struct seccomp_notif call;
    memset(&call, 0, sizeof call);
    if (!readable || poll(&filter, 1, 0) != 1) return; /* receiving would block */
    if (!(filter.revents & POLLIN)) {
        if (filter.revents & POLLHUP) loop_close_fd(&filter.fd);
    } else if (ioctl(filter.fd, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
        struct seccomp_notif_resp response = decide(filter.fd, &call);
        (void)ioctl(filter.fd, SECCOMP_IOCTL_NOTIF_SEND, &response); /* the caller may have been killed */
    }
}

static void on_filter(void *self, bool readable)
{
    union descriptor_message control;
    struct msghdr message = {.msg_control = &control, .msg_controllen = sizeof control};
    int filter;
    (void)self;
    if (!readable || recvmsg(filters[0], &message, MSG_CMSG_CLOEXEC) < 0 || !CMSG_FIRSTHDR(&message)) return;
    memcpy(&filter, CMSG_DATA(&control.header), sizeof filter);
    loop_watch(filter, POLLIN, on_call, (void *)(intptr_t)filter);
}

bool redirect_start(struct guest *g)
{
    if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, filters) != 0) return false;
    loop_watch(filters[0], POLLIN, on_filter, NULL);
    g->prepare_command = intercept;
    guest = g;
    return true;
}
