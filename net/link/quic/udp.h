/* udp.h: a UDP socket that sends and receives in batches, and knows which of its addresses each datagram came to. */
#ifndef DSDN_NET_LINK_QUIC_UDP_H
#define DSDN_NET_LINK_QUIC_UDP_H

#include "net/link/ip.h"

enum { UDP_BATCH = 8, UDP_BURST_MAX = 65000 /* bytes of one udp_send */, UDP_SEGMENTS_MAX = 64 };

struct udp {
    int fd;                 /* -1: not open */
    struct ip_port address; /* as bound */
    bool segments;          /* the kernel splits a burst into datagrams (GSO) */
};

struct udp_path {
    struct ip_port local, remote; /* local may be unspecified: the kernel chooses */
};

struct udp_datagram {
    struct udp_path path;
    const uint8_t *bytes;
    size_t len;
};

struct udp_buffers {
    uint8_t bytes[UDP_BATCH][65536];
};

/* udp_open returns 0 or an error number.  The address :: also serves IPv4. */
int udp_open(struct udp *u, const struct ip_port *address);
void udp_close(struct udp *u);
/* Whether the socket's address can be the source of a datagram to there. */
bool udp_reaches(const struct udp *u, const struct ip_port *to);

/* udp_send sends bytes as datagrams of segment_len; the last may be shorter.  It returns 0 or an error number. */
int udp_send(struct udp *u, const struct udp_path *path, const uint8_t *bytes, size_t len, size_t segment_len);

/* udp_receive gives one batch to `take`.  True: more may be waiting. */
bool udp_receive(struct udp *u, struct udp_buffers *buffers, void (*take)(void *self, struct udp *u, const struct udp_datagram *d), void *self);

/* udp_receive_errors reports datagrams of ours that ICMP says were not delivered; d holds their first bytes. */
void udp_receive_errors(struct udp *u, void (*take)(void *self, const struct udp_datagram *d, int error_number), void *self);

#endif
