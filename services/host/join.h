/* join.h: how every follower gets past heights that Celestia has pruned, or a trusted header that has expired
 * (docs/explanation/checkpoints.md).  The reader's failure starts a job that asks peers and coordinators; the caller's thread then
 * switches the log to the verified checkpoint.  A new follower is just one that fails at its first height, unless it has peers: then it
 * asks before it reads anything. */
#ifndef DSDN_SERVICES_HOST_JOIN_H
#define DSDN_SERVICES_HOST_JOIN_H

#include "adapters/primary.h"
#include "services/host/coordinators.h"
#include "services/host/join_peers.h"
#include "statemachine/follow.h"

struct join_job;
struct p2p;
struct ticket_signers;

/* Where an empty log of a joined process begins.  Zeroed: at the newest declared checkpoint, or else at the genesis. */
struct join_start {
    struct dsdn_declared pinned;     /* trusted without declarations, and preferred; a root of zero: none */
    const uint8_t (*validators)[32]; /* whose declarations count, in place of those in the genesis; must outlive the follower */
    uint32_t validator_cnt;
    bool whole_history; /* at the genesis, unless nobody has its heights any more */
    const struct ticket_signers *signers; /* whose roots a light follower accepts at first; may be NULL */
};

/* Zeroed, with the first six set. */
struct join {
    const char *dir;                         /* for the download */
    const struct coordinators *coordinators; /* NULL, or none in it: nobody is asked */
    /* Called before the log or the trusted header is replaced, with a sentence on what is trusted.  May be NULL. */
    void (*switching)(void *self, const char *notice);
    void *self;
    struct p2p *p2p; /* NULL: no peer is asked */
    struct join_start start;

    bool starting;        /* nothing is read until it is known whether there is a checkpoint to begin with */
    uint64_t starting_ms; /* when it stops waiting for a peer's list; 0: no peer has been connected yet */
    uint64_t links_ms;    /* when it stops waiting for further links; 0: likewise */
    bool doubted;         /* the first peers had no checkpoint, and others were still being dialled */
    struct join_patience patience;
    bool blocked, pruned;
    char cause[128];
    struct dsdn_error refusal; /* of the last attempt; code 0: none has failed */
    struct join_job *job;      /* NULL: no attempt is running */
    uint64_t retry_ms, pause_ms;
    struct dsdn_origin header; /* to trust from now on; height 0: none */
};

/* join_failed takes note of a failure of the reader.  True: a coordinator may help, and the caller keeps turning.
 * If only a coordinator is missing, advice is added to *why. */
bool join_failed(struct join *j, enum dsdn_da_answer answer, struct dsdn_error *why);

/* join_begin sets `starting` if the log is empty and should begin at a checkpoint.  own_node: heights do not depend on peers. */
void join_begin(struct join *j, struct dsdn_follow *follow, bool own_node);

/* join_wait serves a download from peers for up to wait_ms, and returns how long the caller should still wait. */
uint32_t join_wait(struct join *j, uint32_t wait_ms);

/* join_reset: a height was read.  An attempt that is running is cancelled, and what it has downloaded is deleted. */
void join_reset(struct join *j);
/* join_close cancels it too, but leaves that for the next start. */
void join_close(struct join *j);

/* join_turn starts and finishes attempts.  *moved: the log or the trusted header is new, so the caller opens its
 * reader again.  An error is a local one, such as a full disk. */
int join_turn(struct join *j, struct dsdn_follow *follow, bool *moved, struct dsdn_error *error);

/* join_explain says why a blocked follower is waiting. */
void join_explain(const struct join *j, struct dsdn_error *why);

/* join_trusted returns the newest trusted Celestia header: the log's, or the one from a coordinator. */
struct dsdn_origin join_trusted(const struct join *j, const struct dsdn_follow *follow);

#endif
