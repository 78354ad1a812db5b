/* outlook.h: what a coordinator adds to the view of the network: its abilities, free capacity, and whom it reaches. */
#ifndef DSDN_NETWORK_COORDINATOR_OUTLOOK_H
#define DSDN_NETWORK_COORDINATOR_OUTLOOK_H

#include "products/network/coordinator/coordinator.h"

void outlook_metrics(const struct coordinator *c, struct dsdn_text *t);
/* outlook_vitals is service.vitals. */
void outlook_vitals(const void *self, struct dsdn_text *t);
/* outlook_margins writes the value of the dashboard's member "margins", and then the member "hosts". */
void outlook_margins(void *self, struct dsdn_text *t);

#endif
