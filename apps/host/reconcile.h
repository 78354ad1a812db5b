/* reconcile.h: the one routine that brings the log in line with the machines that a command wants.
 *
 * It shows the cost, and prints the invitations.  Then each round asks every machine once, so that an absent
 * one holds up no other, plans (client/wallet/hosts.h), and makes a payment or waits.  The wallet's other
 * hosts are wanted too, if they are in jail and answer. */
#ifndef DSDN_APPS_HOST_RECONCILE_H
#define DSDN_APPS_HOST_RECONCILE_H

#include "apps/host/invitee.h"

struct wanted {
    struct organizer *organizer;
    struct host_wishes wishes;
    struct invitee *hosts[HOSTS_CAP]; /* the machine of each host in `wishes` */
    struct invitee *nodes;
    uint32_t node_cnt;
};

/* The organizer is connected. */
struct wanted wanted_nothing(struct organizer *g);
struct wanted_host *want_host(struct wanted *w, struct invitee *v);

/* With --dry-run it only shows the cost. */
int reconcile(struct wanted *w, struct dsdn_error *error);
/* Names each validator that has the wallet's tokens, is no leaver, and does not answer. */
void tell_of_silent_hosts(const struct wanted *w);

/* ---- adopt.c: the steps for a storage node ---- */

void node_tell_cost(const struct invitee *v);
/* One attempt.  When the node is registered, its invitation ends. */
int node_advance(struct invitee *v, struct dsdn_error *error);

#endif
