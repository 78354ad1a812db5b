/* caller.h: asks the kernel who holds the other end of a connection within this host.
 *
 * Neither the address nor the headers of a request can show that it is the local administrator's: nginx and
 * HAProxy add no header by default, and pass on or invent any Host.  But whatever relays a request has
 * another socket, on which it got it.  So a caller counts as direct if
 *
 *   - its socket belongs to root or to this process's user, and
 *   - its process has no socket that listens, was accepted, or leads to another host.
 *
 * A daemon cannot look into the processes of root, nor into any from a sandbox.  Then root and the caller's
 * user must not listen in the caller's control group, as they do in that of a proxy's service.
 * Prometheus listens, but relays nothing, and is known by its user, its service or its program. */
#ifndef DSDN_NET_SERVER_CALLER_H
#define DSDN_NET_SERVER_CALLER_H

/* `fd` is an accepted TCP socket.  False also if the kernel does not tell. */
bool caller_is_direct(int fd);

#endif
