#include "net/server/caller.h"

#include "log/array.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define PROMETHEUS "prometheus"

enum { ANSWER_BYTES = 32 << 10, NAME_CAP = 64, FACT_CAP = 512 };

struct known_socket {
    uint32_t inode, uid;
    uint64_t cgroup; /* 0: the kernel is older than 5.8 */
    uint16_t port;
    bool listens, stays_here; /* the second: its peer is on this host */
};

struct sockets {
    struct known_socket *items;
    size_t cnt, cap;
};

/* ---- the kernel's sockets ---- */

static bool has_peer_here(const struct inet_diag_msg *m)
{
    struct in6_addr peer;
    memcpy(&peer, m->id.idiag_dst, sizeof peer);
    const bool is_v4 = m->idiag_family == AF_INET;
    if (memcmp(m->id.idiag_src, &peer, is_v4 ? sizeof(struct in_addr) : sizeof peer) == 0) return true;
    if (!is_v4 && !IN6_IS_ADDR_V4MAPPED(&peer)) return IN6_IS_ADDR_LOOPBACK(&peer);
    return ntohl(m->id.idiag_dst[is_v4 ? 0 : 3]) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

static struct known_socket read_socket(const struct nlmsghdr *message)
{
    const struct inet_diag_msg *m = NLMSG_DATA(message);
    if (m->idiag_family == AF_UNIX) {
        const struct unix_diag_msg *local = NLMSG_DATA(message);
        return (struct known_socket){.inode = local->udiag_ino, .uid = UINT32_MAX, .listens = true};
    }
    struct known_socket s = {.inode = m->idiag_inode,
                             .uid = m->idiag_uid,
                             .port = m->id.idiag_sport,
                             .listens = m->idiag_state == TCP_LISTEN,
                             .stays_here = has_peer_here(m)};
    struct rtattr a;
    for (size_t at = NLMSG_SPACE(sizeof *m); at + sizeof a <= message->nlmsg_len;
         at += RTA_ALIGN(a.rta_len)) {
        const char *attribute = (const char *)message + at;
        memcpy(&a, attribute, sizeof a);
        if (a.rta_len < sizeof a) break;
        if (a.rta_type == INET_DIAG_CGROUP_ID) memcpy(&s.cgroup, attribute + sizeof a, sizeof s.cgroup);
    }
    return s;
}

static bool read_answer(int link, bool is_dump, struct sockets *found)
{
    struct nlmsghdr messages[ANSWER_BYTES / sizeof(struct nlmsghdr)];
    for (ssize_t len; (len = recv(link, messages, sizeof messages, MSG_DONTWAIT)) > 0;)
        for (size_t at = 0; at < (size_t)len;) {
            const struct nlmsghdr *m = (const void *)((const char *)messages + at);
            if (m->nlmsg_type == NLMSG_DONE) return *(const int *)NLMSG_DATA(m) == 0;
            if (m->nlmsg_type != SOCK_DIAG_BY_FAMILY) return false;
            if (!ARRAY_ADD(found->items, found->cnt, found->cap, read_socket(m))) return false;
            if (!is_dump) return true;
            at += NLMSG_ALIGN(m->nlmsg_len);
        }
    return false;
}

/* Adds the one socket that the request names, or all that it matches. */
static bool ask(const void *request, size_t len, bool is_dump, struct sockets *found)
{
    struct nlmsghdr head = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(len),
                            .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                            .nlmsg_flags = NLM_F_REQUEST | (is_dump ? NLM_F_DUMP : 0)};
    struct iovec parts[] = {{&head, sizeof head}, {(void *)request, len}};
    const int link = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (link < 0) return false;
    const bool is_answered = sendmsg(link, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0) > 0 &&
                             read_answer(link, is_dump, found);
    close(link);
    return is_answered;
}

union socket_name {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static void put_end(const union socket_name *name, uint32_t address[4], uint16_t *port)
{
    const bool is_v4 = name->any.sa_family == AF_INET;
    *port = is_v4 ? name->v4.sin_port : name->v6.sin6_port;
    if (is_v4)
        memcpy(address, &name->v4.sin_addr, sizeof name->v4.sin_addr);
    else
        memcpy(address, &name->v6.sin6_addr, sizeof name->v6.sin6_addr);
}

/* A socket that its process has closed has no inode, and passes for root's.  For one that is gone, the kernel
 * gives a listener on its port. */
static bool find_peer(int fd, struct known_socket *peer)
{
    union socket_name ours = {}, theirs = {};
    struct sockets found = {};
    if (getsockname(fd, &ours.any, &(socklen_t){sizeof ours}) ||
        getpeername(fd, &theirs.any, &(socklen_t){sizeof theirs}))
        return false;
    struct inet_diag_req_v2 request = {.sdiag_family = (uint8_t)ours.any.sa_family,
                                       .sdiag_protocol = IPPROTO_TCP,
                                       .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
    put_end(&theirs, request.id.idiag_src, &request.id.idiag_sport);
    put_end(&ours, request.id.idiag_dst, &request.id.idiag_dport);
    const bool exists = ask(&request, sizeof request, false, &found) && found.cnt;
    if (exists) *peer = *found.items;
    free(found.items);
    return exists && peer->inode && !peer->listens;
}

/* A kernel may lack IPv6, or be unable to list UNIX sockets. */
static bool list_sockets(struct sockets *all)
{
    struct inet_diag_req_v2 tcp = {.sdiag_family = AF_INET6,
                                   .sdiag_protocol = IPPROTO_TCP,
                                   .idiag_states =
                                       ((2u << TCP_CLOSING) - 1) & ~(1u << TCP_TIME_WAIT | 1u << TCP_CLOSE)};
    const struct unix_diag_req local = {.sdiag_family = AF_UNIX, .udiag_states = 1u << TCP_LISTEN};
    (void)ask(&tcp, sizeof tcp, true, all);
    (void)ask(&local, sizeof local, true, all);
    tcp.sdiag_family = AF_INET;
    return ask(&tcp, sizeof tcp, true, all);
}

/* ---- processes ---- */

/* 0: it is no socket. */
static uint32_t inode_of(int descriptors, const char *number)
{
    static const char start[] = "socket:[";
    char target[NAME_CAP] = "";
    if (readlinkat(descriptors, number, target, sizeof target - 1) < 0) return 0;
    return strncmp(target, start, strlen(start)) == 0 ? (uint32_t)strtoul(target + strlen(start), NULL, 10)
                                                      : 0;
}

static DIR *open_descriptors(long pid)
{
    char path[NAME_CAP];
    (void)snprintf(path, sizeof path, "/proc/%ld/fd", pid);
    return opendir(path);
}

static bool holds(long pid, uint32_t inode)
{
    DIR *descriptors = open_descriptors(pid);
    bool found = false;
    for (const struct dirent *d; descriptors && !found && (d = readdir(descriptors));)
        found = inode_of(dirfd(descriptors), d->d_name) == inode;
    if (descriptors) closedir(descriptors);
    return found;
}

/* 0: none that this process may look into. */
static long find_holder(uint32_t inode)
{
    DIR *all = opendir("/proc");
    long holder = 0;
    for (const struct dirent *d; all && !holder && (d = readdir(all));) {
        const long pid = isdigit((unsigned char)*d->d_name) ? strtol(d->d_name, NULL, 10) : 0;
        if (pid && holds(pid, inode)) holder = pid;
    }
    if (all) closedir(all);
    return holder;
}

static bool is_udp(long pid, const char *number)
{
    char path[NAME_CAP + NAME_MAX], protocol[NAME_CAP] = "";
    (void)snprintf(path, sizeof path, "/proc/%ld/fd/%s", pid, number);
    (void)getxattr(path, "system.sockprotoname", protocol, sizeof protocol - 1);
    return strstr(protocol, "UDP");
}

static bool lets_others_in(const struct sockets *all, const struct known_socket *s)
{
    bool is_accepted = false;
    for (size_t i = 0; i < all->cnt; i++)
        is_accepted |= all->items[i].listens && all->items[i].port == s->port;
    return s->listens || is_accepted || !s->stays_here;
}

/* A TCP socket that is not listed is not connected, or is another thread's newest.  False also if the process
 * is gone. */
static bool lets_nobody_in(const struct sockets *all, long pid)
{
    DIR *descriptors = open_descriptors(pid);
    bool is_closed = descriptors;
    for (const struct dirent *d; is_closed && (d = readdir(descriptors));) {
        const uint32_t inode = inode_of(dirfd(descriptors), d->d_name);
        size_t at = 0;
        if (!inode) continue;
        while (at < all->cnt && all->items[at].inode != inode) at++;
        is_closed = at < all->cnt ? !lets_others_in(all, &all->items[at]) : !is_udp(pid, d->d_name);
    }
    if (descriptors) closedir(descriptors);
    return is_closed;
}

/* The text is empty if the file cannot be read. */
static const char *read_fact(long pid, const char *name, char text[FACT_CAP])
{
    char path[NAME_CAP];
    (void)snprintf(path, sizeof path, "/proc/%ld/%s", pid, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t len = fd < 0 ? 0 : read(fd, text, FACT_CAP - 1);
    if (fd >= 0) close(fd);
    text[len > 0 ? len : 0] = 0;
    return text;
}

static bool stat_program(long pid, struct stat *st)
{
    char path[NAME_CAP];
    (void)snprintf(path, sizeof path, "/proc/%ld/exe", pid);
    return stat(path, st) == 0;
}

/* The parent, if it runs the same program, and otherwise 0. */
static long forked_from(long pid)
{
    char text[FACT_CAP];
    struct stat own, other;
    const char *line = strstr(read_fact(pid, "status", text), "\nPPid:");
    const long parent = line ? strtol(line + strlen("\nPPid:"), NULL, 10) : 0;
    const bool is_same = parent && stat_program(pid, &own) && stat_program(parent, &other) &&
                         own.st_dev == other.st_dev && own.st_ino == other.st_ino;
    return is_same ? parent : 0;
}

/* A client can reset its connection to a relay that forks, which leaves only the parent's listener to see.  A
 * process that has meanwhile dropped the caller's socket may have dropped the others too. */
static bool relays_nothing(const struct sockets *all, long pid, uint32_t inode)
{
    const long parent = forked_from(pid);
    return lets_nobody_in(all, pid) && (!parent || lets_nobody_in(all, parent)) && holds(pid, inode);
}

static bool group_listens(const struct sockets *all, const struct known_socket *peer)
{
    for (size_t i = 0; i < all->cnt; i++) {
        const struct known_socket *s = &all->items[i];
        if (s->listens && s->cgroup == peer->cgroup && (!s->uid || s->uid == peer->uid)) return true;
    }
    return false;
}

/* ---- Prometheus ---- */

/* In the sandbox of a systemd unit, all other users look alike.  The ID of a control group is its inode. */
static bool is_prometheus_service(const struct known_socket *peer)
{
    char text[1024];
    struct passwd entry, *user = NULL;
    struct stat st;
    if (!stat("/sys/fs/cgroup/system.slice/" PROMETHEUS ".service", &st) && st.st_ino == peer->cgroup)
        return true;
    return !getpwnam_r(PROMETHEUS, &entry, text, sizeof text, &user) && user && user->pw_uid == peer->uid;
}

/* ---- the decision ---- */

/* The user comes first, so the requests of a packaged proxy cost no search. */
bool caller_is_direct(int fd)
{
    struct known_socket peer;
    struct sockets all = {};
    if (!find_peer(fd, &peer)) return false;
    if (is_prometheus_service(&peer)) return true;
    if (peer.uid && peer.uid != geteuid()) return false;
    const long holder = find_holder(peer.inode);
    char name[FACT_CAP];
    if (holder && strcmp(read_fact(holder, "comm", name), PROMETHEUS "\n") == 0) return true;
    const bool is_direct = list_sockets(&all) &&
                           (holder ? relays_nothing(&all, holder, peer.inode) : !group_listens(&all, &peer));
    free(all.items);
    return is_direct;
}
