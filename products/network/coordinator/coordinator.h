/* coordinator.h: the coordinator's object, shared by the files of this folder.  service.h is the interface for others. */
#ifndef DSDN_NETWORK_COORDINATOR_COORDINATOR_H
#define DSDN_NETWORK_COORDINATOR_COORDINATOR_H

#include "roles/authority/authority.h"
#include "products/network/coordinator/committee.h"
#include "products/network/coordinator/drills.h"
#include "products/network/coordinator/faucet.h"
#include "products/network/coordinator/fitness.h"
#include "products/network/coordinator/handoff.h"
#include "products/network/coordinator/joining.h"
#include "products/network/coordinator/markers.h"
#include "products/network/coordinator/peers.h"
#include "products/network/coordinator/prober.h"
#include "products/network/coordinator/recovery.h"
#include "products/network/coordinator/service.h"
#include "products/network/coordinator/validating.h"
#include "services/sequencer/sequencer.h"

struct coordinator {
    struct sequencer seq;
    struct committee *committee; /* NULL: this is not a member of a committee */
    struct committee *courier;   /* of a former single sequencer: forwards transactions to the committee */
    struct dsdn_authority *authority;
    struct api *api;          /* NULL without options->api */
    char url[PUBLIC_URL_CAP]; /* where clients reach it; "": unknown */
    struct recovery recovery;
    struct markers markers;
    struct drills drills;
    struct joining joining;
    struct prober prober;
    struct faucet faucet;
    struct receipt_server receipt_server;
    struct validating validating;
    struct fitness fitness;
    uint64_t self_dealing;         /* suspected receipts since the start */
    uint8_t receipt_signature[64]; /* of the receipt that was signed last */
    bool advised;                  /* tuning.h */
    struct handoff handoff;        /* last, because only this outlasts a reopening */
};

extern const struct sequencer_hooks coordinator_hooks;

/* ---- open.c ---- */

/* coordinator_open opens or creates everything in the data directory.  Call coordinator_close even if it fails. */
int coordinator_open(struct coordinator *c, struct dsdn_error *error);
void coordinator_close(struct coordinator *c);

/* ---- intake_peers.c ---- */

/* intake_member takes bundles that another member of the committee took, and syncs them.  If one cannot be taken yet, its
 * author's key is added to `deferred`, and the author's later bundles are left out.  False: all must be sent again. */
bool intake_member(struct coordinator *c, struct dsdn_view bundles, struct dsdn_buffer *deferred);

/* intake_from_peers makes the pool the end of the peers' routes, and has beacons signed while it takes bundles. */
void intake_from_peers(struct coordinator *c, bool on);

/* ---- http.c ---- */

int coordinator_listen(struct coordinator *c, struct dsdn_error *error);
/* serve_refuse is service.refuse (services/host/host.h). */
bool serve_refuse(struct dsdn_request *r);
serve_handler serve_peers, serve_node_health, serve_delegator;

/* routes.c: the basic routes, and with `api` those of api.h too. */
const struct dsdn_route *serve_routes(struct openapi *openapi, bool api, bool mock);

/* ---- report.c ---- */

void coordinator_status(const void *self, struct dsdn_text *t);
void coordinator_metrics(const void *self, struct dsdn_text *t);

/* The key that this process holds: as a member its own, and not the group's. */
static inline const struct dsdn_sign_key *coordinator_own_key(const struct coordinator *c)
{
    return c->committee ? committee_member_key(c->committee) : &c->seq.key;
}

/* Who speaks with the members of a committee here; NULL: nobody. */
static inline struct committee *coordinator_members(const struct coordinator *c)
{
    return c->committee ? c->committee : c->courier;
}

#endif
