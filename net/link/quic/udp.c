#include "net/link/quic/udp.h"

#include <errno.h>
#include <netinet/udp.h>
#include <time.h>
#include <unistd.h>

#include <linux/errqueue.h> /* needs time.h */

enum { KERNEL_BUFFER_LEN = 4 << 20 /* wished for; net.core.rmem_max and wmem_max limit it */, ERRORS_PER_CALL = 64 };

struct control {
    _Alignas(struct cmsghdr) uint8_t bytes[256];
};

static void set_option(int fd, int level, int name, int value)
{
    (void)setsockopt(fd, level, name, &value, sizeof value);
}

static bool is_unspecified(const struct ip_port *a)
{
    static const uint8_t zero[16];
    return ip_is_v4(a) ? memcmp(a->ip + 12, zero, 4) == 0 : memcmp(a->ip, zero, 16) == 0;
}

static void set_options(int fd, bool is_v4)
{
    set_option(fd, SOL_SOCKET, SO_RCVBUF, KERNEL_BUFFER_LEN);
    set_option(fd, SOL_SOCKET, SO_SNDBUF, KERNEL_BUFFER_LEN);
    set_option(fd, IPPROTO_UDP, UDP_GRO, 1);
    set_option(fd, IPPROTO_IP, IP_RECVERR, 1);
    set_option(fd, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE);
    if (is_v4) {
        set_option(fd, IPPROTO_IP, IP_PKTINFO, 1);
        return;
    }
    set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    set_option(fd, IPPROTO_IPV6, IPV6_RECVERR, 1);
    set_option(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_PROBE);
    set_option(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
}

int udp_open(struct udp *u, const struct ip_port *address)
{
    struct sockaddr_storage at;
    socklen_t len = ip_to_socket(address, &at);
    int fd = socket(at.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), no = 0;
    *u = (struct udp){.fd = fd};
    if (fd < 0) return errno;
    set_options(fd, ip_is_v4(address));
    if (bind(fd, (struct sockaddr *)&at, len) != 0 || getsockname(fd, (struct sockaddr *)&at, &len) != 0) {
        int failed = errno;
        udp_close(u);
        return failed;
    }
    u->address = ip_from_socket((struct sockaddr *)&at);
    u->segments = setsockopt(fd, IPPROTO_UDP, UDP_SEGMENT, &no, sizeof no) == 0;
    return 0;
}

void udp_close(struct udp *u)
{
    if (u->fd >= 0) (void)close(u->fd);
    u->fd = -1;
}

bool udp_reaches(const struct udp *u, const struct ip_port *to)
{
    if (u->fd < 0) return false;
    if (is_unspecified(&u->address)) return !ip_is_v4(&u->address) || ip_is_v4(to);
    return ip_is_v4(&u->address) == ip_is_v4(to) && (ip_scope(&u->address) == IP_LOOPBACK) == (ip_scope(to) == IP_LOOPBACK);
}

/* ---- sending ---- */

static void add_control(struct msghdr *m, int level, int type, const void *value, size_t len)
{
    const struct cmsghdr header = {.cmsg_len = CMSG_LEN(len), .cmsg_level = level, .cmsg_type = type};
    uint8_t *at = (uint8_t *)m->msg_control + m->msg_controllen;
    memcpy(at, &header, sizeof header);
    memcpy(at + CMSG_LEN(0), value, len);
    m->msg_controllen += CMSG_SPACE(len);
}

static void add_source(struct msghdr *m, const struct ip_port *source)
{
    struct in_pktinfo v4 = {0};
    struct in6_pktinfo v6 = {0};
    memcpy(&v4.ipi_spec_dst, source->ip + 12, 4);
    memcpy(&v6.ipi6_addr, source->ip, 16);
    if (ip_is_v4(source))
        add_control(m, IPPROTO_IP, IP_PKTINFO, &v4, sizeof v4);
    else
        add_control(m, IPPROTO_IPV6, IPV6_PKTINFO, &v6, sizeof v6);
}

static int send_message(const struct udp *u, const struct udp_path *path, const uint8_t *bytes, size_t len, uint16_t segment_len)
{
    struct sockaddr_storage to;
    struct control control = {{0}};
    struct iovec part = {(void *)(uintptr_t)bytes, len};
    struct msghdr m = {.msg_name = &to, .msg_namelen = ip_to_socket(&path->remote, &to), .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control};
    if (!is_unspecified(&path->local)) add_source(&m, &path->local);
    if (len > segment_len) add_control(&m, IPPROTO_UDP, UDP_SEGMENT, &segment_len, sizeof segment_len);
    /* The first failure may be the ICMP error of an earlier datagram, to anybody. */
    for (int i = 0; i < 2; i++)
        if (sendmsg(u->fd, &m, 0) >= 0) return 0;
    return errno;
}

int udp_send(struct udp *u, const struct udp_path *path, const uint8_t *bytes, size_t len, size_t segment_len)
{
    int failed = 0;
    if (u->segments) {
        failed = send_message(u, path, bytes, len, (uint16_t)segment_len);
        if (failed != EIO) return failed;
        u->segments = false; /* the device cannot compute checksums */
    }
    for (size_t at = 0; at < len; at += segment_len)
        failed = send_message(u, path, bytes + at, len - at < segment_len ? len - at : segment_len, (uint16_t)segment_len);
    return failed;
}

/* ---- receiving ---- */

static bool find_control(struct msghdr *m, int level, int type, void *value, size_t len)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c; c = CMSG_NXTHDR(m, c)) {
        if (c->cmsg_level != level || c->cmsg_type != type || c->cmsg_len < CMSG_LEN(len)) continue;
        memcpy(value, CMSG_DATA(c), len);
        return true;
    }
    return false;
}

static struct udp_path path_of(const struct udp *u, struct msghdr *m)
{
    struct udp_path path = {u->address, ip_from_socket(m->msg_name)};
    struct in_pktinfo v4;
    struct in6_pktinfo v6;
    if (find_control(m, IPPROTO_IPV6, IPV6_PKTINFO, &v6, sizeof v6))
        memcpy(path.local.ip, &v6.ipi6_addr, 16);
    else if (find_control(m, IPPROTO_IP, IP_PKTINFO, &v4, sizeof v4))
        memcpy(path.local.ip + 12, &v4.ipi_addr, 4);
    return path;
}

static struct msghdr prepare(struct sockaddr_storage *name, struct iovec *part, struct control *control)
{
    return (struct msghdr){
        .msg_name = name, .msg_namelen = sizeof *name, .msg_iov = part, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof *control};
}

bool udp_receive(struct udp *u, struct udp_buffers *buffers, void (*take)(void *self, struct udp *u, const struct udp_datagram *d), void *self)
{
    struct mmsghdr messages[UDP_BATCH];
    struct sockaddr_storage names[UDP_BATCH];
    struct iovec parts[UDP_BATCH];
    struct control controls[UDP_BATCH];
    for (int i = 0; i < UDP_BATCH; i++) {
        parts[i] = (struct iovec){buffers->bytes[i], sizeof buffers->bytes[i]};
        messages[i].msg_hdr = prepare(&names[i], &parts[i], &controls[i]);
    }
    int cnt = recvmmsg(u->fd, messages, UDP_BATCH, 0, NULL);
    for (int i = 0; i < cnt; i++) {
        struct udp_datagram d = {path_of(u, &messages[i].msg_hdr), buffers->bytes[i], 0};
        int joined = 0; /* the length of datagrams that the kernel has joined (GRO) */
        (void)find_control(&messages[i].msg_hdr, IPPROTO_UDP, UDP_GRO, &joined, sizeof joined);
        for (size_t left = messages[i].msg_len; left; left -= d.len, d.bytes += d.len) {
            d.len = joined > 0 && (size_t)joined < left ? (size_t)joined : left;
            take(self, u, &d);
        }
    }
    return cnt == UDP_BATCH;
}

void udp_receive_errors(struct udp *u, void (*take)(void *self, const struct udp_datagram *d, int error_number), void *self)
{
    for (int i = 0; i < ERRORS_PER_CALL; i++) {
        uint8_t bytes[64];
        struct sockaddr_storage name = {.ss_family = AF_UNSPEC};
        struct control control;
        struct sock_extended_err error;
        struct iovec part = {bytes, sizeof bytes};
        struct msghdr m = prepare(&name, &part, &control);
        ssize_t len = recvmsg(u->fd, &m, MSG_ERRQUEUE);
        if (len < 0) return;
        if (!find_control(&m, IPPROTO_IP, IP_RECVERR, &error, sizeof error) && !find_control(&m, IPPROTO_IPV6, IPV6_RECVERR, &error, sizeof error))
            continue;
        const struct udp_datagram d = {{u->address, ip_from_socket((struct sockaddr *)&name)}, bytes, (size_t)len};
        if (error.ee_errno != EMSGSIZE) take(self, &d, (int)error.ee_errno);
    }
}
