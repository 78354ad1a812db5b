/* sessions.h: the work of the QUIC thread: its sockets, its connections, and who may begin one.  One thread at a time. */
#ifndef DSDN_NET_LINK_QUIC_SESSIONS_H
#define DSDN_NET_LINK_QUIC_SESSIONS_H

#include "net/link/quic/endpoint.h"
#include "net/link/quic/udp.h"

struct sessions;

/* sessions_turn also returns when wake_fd, an eventfd, is written to.  NULL: no memory or descriptors. */
struct sessions *sessions_new(const struct identity *identity, int wake_fd);
/* sessions_free closes what is still open. */
void sessions_free(struct sessions *all);

/* These own the descriptors that they are given. */
void sessions_listen(struct sessions *all, const struct udp *port, int arrivals_fd);
void sessions_dial(struct sessions *all, int fd, const struct ip_port *to, enum connection_protocol protocol);
void sessions_punch(struct sessions *all, const struct ip_port *caller);

/* sessions_turn waits for input or a timer, at most wait_ms, and does what is due. */
void sessions_turn(struct sessions *all, uint32_t wait_ms);
/* Whether a connection that its owner has closed still has bytes to deliver. */
bool sessions_are_lingering(const struct sessions *all);
/* Any thread may call this. */
struct quic_counters sessions_counters(const struct sessions *all);

/* sessions_pair makes the socket pair of a connection.  False: errno says why not. */
bool sessions_pair(int pair[2]);

#endif
