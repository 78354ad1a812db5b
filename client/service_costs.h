/* service_costs.h: what a key's services take from its account, for the deletion date of its other data.
 *
 * The log names the buyer of each renewal, but only a service's name leads to the lease of its /data.  The
 * home has a note for each name that it has seen (deploy/service/reminders.c). */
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

/* Appends a struct dsdn_rent_charge for each of the account's renewals; false: out of memory.  A light client
 * must fetch everybody's renewals to find them, so it does that only if the home has a note, or after
 * client_services_fetch. */
bool client_service_charges(const struct dsdn *a, const uint8_t account[32], struct dsdn_buffer *charges);
int client_services_fetch(struct dsdn *a, struct dsdn_error *error);

/* What the key's renewals cost in 720 hours of a contract, in base units. */
uint64_t client_services_per_month(const struct dsdn *a);

#endif
