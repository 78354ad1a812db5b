/* absent.c: stands in for this folder in a build without ngtcp2. */
#include "net/link/quic/endpoint.h"

#include <errno.h>

bool quic_is_built(void)
{
    return false;
}

int quic_dial(const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
              struct connection **connection, struct dsdn_error *error)
{
    (void)address, (void)protocol, (void)identity;
    *connection = NULL;
    return dsdn_fail(error, DSDN_E_IO, "this program was built without QUIC");
}

void quic_punch(struct identity *identity, const struct ip_port *caller)
{
    (void)identity, (void)caller;
}

struct quic_counters quic_counters(struct identity *identity)
{
    (void)identity;
    return (struct quic_counters){0};
}

int quic_listen(struct identity *identity, const struct ip_port *address)
{
    (void)identity, (void)address;
    return -EPROTONOSUPPORT;
}

struct quic *quic_hold(struct quic *q)
{
    return q;
}

void quic_release(struct quic *q)
{
    (void)q;
}
