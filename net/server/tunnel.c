/* tunnel.c: the connection of a suspended request, which libmicrohttpd does not touch.
 *
 * Its own upgrades are of no use with TLS: version 0.9.75 copies four bytes at a time, and does not report
 * that the client has gone. */
#include "net/server/private.h"
#include "net/server/proxying.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <netinet/tcp.h>

struct dsdn_tunnel dsdn_request_tunnel(const struct dsdn_request *r)
{
    const struct connection *c = ((const struct request *)r)->connection;
    struct dsdn_tunnel t = {
        .fd = MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd};
    if (c->certificate)
        t.tls = MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
    (void)setsockopt(t.fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return t;
}

static ssize_t outcome(const struct dsdn_tunnel *t, ssize_t len)
{
    if (len >= 0) return len ? len : -1;
    bool later =
        t->tls ? len == GNUTLS_E_AGAIN || len == GNUTLS_E_INTERRUPTED : errno == EAGAIN || errno == EINTR;
    return later ? 0 : -1;
}

ssize_t dsdn_tunnel_read(const struct dsdn_tunnel *t, void *out, size_t cap)
{
    return outcome(t, t->tls ? gnutls_record_recv(t->tls, out, cap) : recv(t->fd, out, cap, MSG_DONTWAIT));
}

ssize_t dsdn_tunnel_write(const struct dsdn_tunnel *t, const void *bytes, size_t len)
{
    return outcome(t, t->tls ? gnutls_record_send(t->tls, bytes, len)
                             : send(t->fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL));
}
