/* service_costs.h: the keys and leases of the services that a home knows.
 *
 * The home has a note for each name that it has seen (deploy/service/reminders.c). */
#ifndef DSDN_CLIENT_SERVICE_COSTS_H
#define DSDN_CLIENT_SERVICE_COSTS_H

#include "client/agent.h"

#define CLIENT_SERVICE_NOTES "services" /* a folder of the home, with the files KEY:LABEL:note */

void client_service_labels(const struct dsdn *a, void (*each)(void *self, const char *label), void *self);

/* /data moves to the key with the next number when its nodes are locked out. */
void client_service_key(const struct dsdn *a, const char *label, uint32_t number, struct dsdn_sign_key *key);

/* Calls `each` for the leases of noted services that renew from the key's account.  `number` is the key's. */
void client_service_leases(const struct dsdn *a,
                           void (*each)(void *self, uint32_t number, const uint8_t owner[32]), void *self);

/* Makes sure that the forecast sees all services, even if a light client's peers cannot list them. */
int client_services_fetch(struct dsdn *a, struct dsdn_error *error);

#endif
