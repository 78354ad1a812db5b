/* coordinator.h: the coordinator's object, shared by the files of this folder.  service.h is the interface for others. */
#ifndef DSDN_SERVICES_COORDINATOR_COORDINATOR_H
#define DSDN_SERVICES_COORDINATOR_COORDINATOR_H

#include "adapters/account.h"
#include "adapters/submit.h"
#include "roles/authority/authority.h"
#include "services/sequencer/backfill.h"
#include "services/coordinator/committee.h"
#include "services/sequencer/days.h"
#include "services/coordinator/drills.h"
#include "services/coordinator/faucet.h"
#include "services/sequencer/fees.h"
#include "services/coordinator/fitness.h"
#include "services/coordinator/handoff.h"
#include "services/sequencer/intake.h"
#include "services/coordinator/joining.h"
#include "services/coordinator/markers.h"
#include "services/sequencer/outage.h"
#include "services/coordinator/peers.h"
#include "services/coordinator/prober.h"
#include "services/coordinator/recovery.h"
#include "services/sequencer/rival.h"
#include "services/sequencer/serve.h"
#include "services/coordinator/service.h"
#include "services/coordinator/validating.h"
#include "services/host/host.h"
#include "sinks/publish/publisher.h"

struct coordinator {
    struct host host;
    const struct coordinator_options *options;
    const struct dsdn_lines *lines; /* the host's, as are the next two */
    struct dsdn_follow *follow;
    struct dsdn_da *da;
    struct dsdn_genesis genesis;    /* loaded before the log is opened */
    struct dsdn_sign_key key;       /* the sequencer's; of a committee only the public half */
    struct committee *committee;    /* NULL: this is not a member of a committee */
    struct committee *courier;      /* of a former single sequencer: forwards transactions to the committee */
    struct dsdn_submitter *submitter;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_authority *authority;
    struct dsdn_publisher *publisher;
    struct dsdn_publisher_once once;
    struct dsdn_trouble posting, keeping;
    struct intake file; /* --bundles */
    struct serve serve;
    struct api *api;        /* NULL without options->api */
    char url[PEER_URL_CAP]; /* where clients reach it; "": unknown */
    struct outage outage;
    struct backfill backfill;
    struct recovery recovery;
    struct markers markers;
    struct days days;
    struct drills drills;
    struct rival rival;
    struct handoff handoff;
    struct joining joining;
    struct prober prober;
    struct faucet faucet;
    struct receipt_server receipt_server;
    struct validating validating;
    const struct dsdn_catalogue *catalogue;
    struct ledger *ledger; /* NULL: the catalogue is the storage network's (ledger.h) */
    struct dsdn_celestia_account account;
    struct fees fees;
    struct fitness fitness;
    uint64_t probe_ms;    /* when Celestia may be probed again (publish.c) */
    bool probed_account;  /* since it was last seen with funds */
    char follow_dir[4096], pool_path[4096], signer_path[4096], scratch_path[4096], submit_path[4096];
    uint64_t evidence;   /* proofs of the sequencer's misbehaviour since the start */
    uint64_t self_dealing; /* suspected receipts since the start */
    uint64_t first_head; /* Celestia's newest height at the start: what is above is newer than this process; 0: not known yet */
    uint64_t first_head_ms; /* when it became known, by clock_ticks */
    uint64_t saw_height; /* the highest height that was read since the start */
    uint64_t pool_sound_ms; /* when the pool last had no failed sync */
    uint64_t origin_lag; /* origin_lag_max in the state before the next height */
    uint8_t receipt_signature[64]; /* of the receipt that was signed last */
    bool advised;                  /* tuning.h */
    bool finished;                 /* options->once: everything is in the log */
};

/* ---- open.c ---- */

/* coordinator_open opens or creates everything in the data directory.  Call coordinator_close even if it fails. */
int coordinator_open(struct coordinator *c, struct dsdn_error *error);
void coordinator_close(struct coordinator *c);

/* ---- publish.c ---- */

/* publish_saw is told of every height that was read. */
void publish_saw(struct coordinator *c, const struct dsdn_da_height *height);
/* publish_turn makes the batches that are due and submits them.  It is called in every phase: the publisher keeps its journals
 * in step with the log, and signs nothing while it is catching up. */
int publish_turn(struct coordinator *c, struct dsdn_error *error);
/* publish_promises gossips a promise for each batch that was signed here and is not applied yet. */
void publish_promises(struct coordinator *c);
/* Whether the publisher waits for heights or for certified batches that are applied again. */
bool publish_lags(const struct coordinator *c);
/* Whether everything that was accepted is in the log. */
bool publish_done(const struct coordinator *c);

/* ---- health.c, metrics.c, status.c ---- */

/* Whether its Celestia node refuses blobs, as far as the latest attempts show. */
bool coordinator_is_refused(const struct coordinator *c);
/* Its own Celestia node is down, while heights arrive from other sources. */
bool coordinator_lacks_node(const struct coordinator *c);
/* Adds the reasons why a transaction that is submitted now would not be published soon. */
void coordinator_health(const struct coordinator *c, struct health *h);
void coordinator_metrics(const struct coordinator *c, struct dsdn_text *t);
/* Writes one JSON object. */
void coordinator_status(const struct coordinator *c, struct dsdn_text *t);

/* Who speaks with the members of a committee here; NULL: nobody. */
static inline struct committee *coordinator_members(const struct coordinator *c)
{
    return c->committee ? c->committee : c->courier;
}

#endif
