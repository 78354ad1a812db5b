/* services.h: dsdn-svc/1 on the port of a carrier (carrier.h). */
#ifndef DSDN_NET_RPC_SERVICES_H
#define DSDN_NET_RPC_SERVICES_H

struct connection;
struct dsdn_carry;

/* As listener_handle with CONNECTION_SERVICE, for the listeners that the carrier has now, whether its own or shared. */
void dsdn_carry_handle_services(struct dsdn_carry *carrier, void (*take)(void *self, struct connection *c), void *self);

#endif
