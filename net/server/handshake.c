/* handshake.c: HTTPS connections whose TLS handshake waits for the client.
 *
 * With epoll, libmicrohttpd 0.9.75 takes such a connection for ready and retries it without pause, so one silent client would occupy
 * a processor.  The connection is therefore suspended, and the loop watches its socket. */
#include "net/server/private.h"

#include <stdlib.h>

static gnutls_session_t session_of(const struct connection *c)
{
    return MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
}

void handshake_begin(struct connection *c)
{
    c->certificate = certificate_attach(c->server->tls.current, session_of(c));
    c->in_handshake = c->server->handshakes_moved = true;
}

void handshake_resume(struct connection *c)
{
    if (!c->waiting) return;
    handle_close(c->server, (uv_handle_t *)c->waiting);
    c->waiting = NULL;
    c->server->handshakes_moved = true;
    MHD_resume_connection(c->mhd);
    server_again(c->server);
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    handshake_resume(poll->data);
}

static void suspend(struct connection *c)
{
    struct dsdn_server *s = c->server;
    uv_poll_t *poll = malloc(sizeof *poll);
    if (!poll || uv_poll_init(s->options.loop, poll, MHD_get_connection_info(c->mhd, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd)) {
        free(poll);
        connection_end(c);
        return;
    }
    s->handles++;
    poll->data = c;
    c->waiting = poll;
    MHD_suspend_connection(c->mhd);
    (void)uv_poll_start(poll, gnutls_record_get_direction(session_of(c)) ? UV_WRITABLE : UV_READABLE, on_socket);
}

void handshakes_suspend(struct dsdn_server *s)
{
    if (!s->handshakes_moved) return;
    s->handshakes_moved = false;
    for (struct connection *c = s->connections; c; c = c->next) {
        if (!c->in_handshake || c->waiting) continue;
        char *agreed = gnutls_session_get_desc(session_of(c)); /* NULL until the handshake is complete */
        c->in_handshake = !agreed;
        free(agreed); /* gnutls_free is a variable for this, which cannot be loaded lazily */
        if (c->in_handshake) suspend(c);
    }
}
