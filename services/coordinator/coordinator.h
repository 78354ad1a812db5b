/* coordinator.h: what dsdn-coordinator joins: reader and submitter of the primary, follower, pool, signer,
 * publisher. One thread; coordinator_turn does a little of everything and never waits longer than it is told.
 */
#ifndef DSDN_SERVICES_COORDINATOR_COORDINATOR_H
#define DSDN_SERVICES_COORDINATOR_COORDINATOR_H

#include "adapters/primary.h"
#include "adapters/submit.h"
#include "services/coordinator/backfill.h"
#include "services/coordinator/committee.h"
#include "services/coordinator/drills.h"
#include "services/coordinator/health.h"
#include "services/coordinator/joining.h"
#include "services/coordinator/service.h"
#include "services/coordinator/markers.h"
#include "services/coordinator/outage.h"
#include "services/coordinator/peers.h"
#include "services/coordinator/prober.h"
#include "services/coordinator/recovery.h"
#include "services/coordinator/rival.h"
#include "log/genesis.h"
#include "log/json.h"
#include "net/loop.h"
#include "roles/authority/authority.h"
#include "sinks/publish/publisher.h"
#include "statemachine/follow.h"

struct coordinator {
    const struct coordinator_options *options;
    const struct dsdn_lines *lines; /* what people are told */
    struct dsdn_trouble reading, posting, keeping;
    struct health health;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key key;    /* the authority's; of a committee the public half alone */
    struct committee *committee; /* whose member this is; NULL: the authority is one key ... */
    struct committee *courier;   /* ... or was: speaks with the members that followed */
    struct dsdn_da *da;
    struct dsdn_submitter *submitter;
    struct dsdn_follow *follow;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_authority *authority;
    struct dsdn_publisher *publisher;
    char url[PEER_URL_CAP]; /* where clients reach it; "": unknown */
    struct outage outage;
    struct backfill backfill;
    struct recovery recovery;
    struct markers markers;
    struct drills drills;
    struct rival rival;
    struct joining joining;
    struct prober prober;
    char follow_dir[4096], pool_path[4096], signer_path[4096], scratch_path[4096], submit_path[4096],
        da_dir[4096];
    uint64_t evidence;   /* proofs that the authority did what it may not, since the start */
    uint64_t first_head; /* of the primary when this program first read: what is above is newer than it; 0: not yet */
    bool caught_up;      /* has been at the primary's head once: the state is good enough to judge bundles, and to be shown */
    bool unsynced;       /* the follower has something to make durable */
    uint64_t saw_height; /* newest height that the submitter was told */
    struct dsdn_publisher_once once;
    uint64_t events_applied;
    uint8_t receipt_signature[64]; /* of the receipt that was signed last */
    /* Called for each bundle that came in and was kept, with its id; NULL: nobody asks. */
    void (*took)(void *self, const uint8_t *bundle, const uint8_t id[32]);
    void *took_self;
};

/* coordinator_open takes up what the data directory holds, or makes it. */
int coordinator_open(struct coordinator *c, const struct coordinator_options *o, const struct dsdn_lines *lines,
                     struct dsdn_error *error);
void coordinator_close(struct coordinator *c);

/* coordinator_turn reads what there is of the primary (waiting at most wait_ms for it), makes batches, posts
 * them. Trouble that may pass is printed and tried again; what comes back as an error ends the program. */
int coordinator_turn(struct coordinator *c, uint32_t wait_ms, struct dsdn_error *error);

/* There are heights that the follower has not read. */
bool coordinator_behind(const struct coordinator *c);

/* Everything accepted is in the log as the follower applied it, and nothing is under way. */
bool coordinator_done(const struct coordinator *c);

/* Unix time in ms, for what others read; and a clock that nobody sets, for pauses. */
uint64_t coordinator_now(void);
uint64_t coordinator_ticks(void);

/* coordinator_write_ready writes the members "ready" and "reason" into an open object. */
void coordinator_write_ready(const struct coordinator *c, struct dsdn_text *t);
/* Who speaks with the members of a committee here; NULL: nobody. */
static inline struct committee *coordinator_members(const struct coordinator *c)
{
    return c->committee ? c->committee : c->courier;
}

/* One JSON object. */
void coordinator_status(const struct coordinator *c, struct dsdn_text *t);

#endif
