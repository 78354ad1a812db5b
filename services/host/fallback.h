/* fallback.h: the fallback layers of a program that follows the log: while the primary is away it reads certified batches
 * from them, and has those certified that only it has.  What comes in goes through the follower (statemachine/follow.h),
 * which believes no more of it than the signatures say.
 *
 * Who was restarted meanwhile stands at the newest settled batch, and what the primary included after it cannot be read
 * there: each such batch is certified again, by witnesses that have it in their logs. */
#ifndef DSDN_SERVICES_HOST_FALLBACK_H
#define DSDN_SERVICES_HOST_FALLBACK_H

#include "adapters/p2p/certified.h"
#include "adapters/router.h"
#include "sinks/fallback/shelf.h"
#include "statemachine/follow.h"

struct fallback {
    struct dsdn_router *router; /* has the layers */
    const uint8_t *genesis;     /* hash */
    struct dsdn_follow *follow;
    struct dsdn_shelf *shelf; /* NULL: certificates are not kept, and members not brought up to date */
    uint32_t cnt;             /* of layers */
    bool away;                /* as given to fallback_turn ... */
    uint64_t next;            /* ... and the next batch of the log when a layer's turn began */
    uint8_t percent_min; /* a quorum certificate made here has this share of signatures, or the log's if that is higher */
    struct dsdn_buffer blob;
    uint64_t read, certified; /* batches that came from a layer; that were certified here */
    uint64_t compared, differ; /* batches that both have; of them other ones than here ... */
    uint64_t differ_at;        /* ... the lowest sequence of these */
    bool resuming;    /* fallback_resume is not through */
    uint64_t blocked; /* sequence + 1 of a batch that it could not apply; 0: none */
    bool peers_current; /* peers have supplied the newest batch (p2p/certified.h) */
    bool peers_ahead;   /* batches from peers are arriving */
};

/* fallback_open adds `layers` to the router, as dsdn_router_open_fallback does; fallback_close removes them again. */
int fallback_open(struct fallback *f, struct dsdn_router *router, const char *layers, const uint8_t *genesis,
                  struct dsdn_follow *follow, struct dsdn_shelf *shelf, struct dsdn_error *error);
void fallback_close(struct fallback *f);

/* fallback_resume applies again, after a restart, what the log and the shelf have beyond the state: certified batches that the
 * primary may lack.  Nobody may publish before it is through (`resuming`), or another batch would take their place. */
int fallback_resume(struct fallback *f, struct dsdn_error *error);

/* fallback_turn moves everything on.  away: the primary is.  Events of the follower may wait afterwards. */
int fallback_turn(struct fallback *f, bool away, struct dsdn_error *error);

/* fallback_take_relayed checks a blob that a peer sent as batch `sequence`, and gives it to the follower.  An error is a local one. */
int fallback_take_relayed(struct fallback *f, uint64_t sequence, struct dsdn_view blob, enum certified_verdict *verdict, const char **why,
                          struct dsdn_error *error);
/* fallback_describe updates *log with what peers can be offered, and what is wanted from them. */
int fallback_describe(struct fallback *f, struct certified_log *log, struct dsdn_error *error);

/* fallback_offer has a batch certified by a layer, which is applied then; called until it is. */
int fallback_offer(struct fallback *f, bool quorum, struct dsdn_view batch, struct dsdn_error *error);
/* fallback_recall: this is the next batch of the authority.  Another one that was offered is not certified any more, because its
 * certificate would contradict those that stand on this one. */
void fallback_recall(struct fallback *f, struct dsdn_view batch);

/* The quorum layer; NULL: none. */
struct dsdn_da *fallback_quorum(const struct fallback *f);

/* fallback_petition has members of the quorum sign a bundle (sinks/fallback/petition.h); NULL: no more. */
struct dsdn_petition;
void fallback_petition(struct fallback *f, struct dsdn_petition *petition);

/* fallback_members writes the keys of the quorum's members that answer, cnt at most; returns how many there are. */
uint32_t fallback_members(const struct fallback *f, uint8_t (*keys)[32], uint32_t cnt);

/* The share of the quorum, in percent, that must sign the next batch. */
uint8_t fallback_quorum_percent(const struct fallback *f);

/* Do enough members of that layer answer? */
bool fallback_works(const struct fallback *f, bool quorum);

/* Has the follower all that the members which answer have, or the newest batch from peers? */
bool fallback_current(const struct fallback *f);

/* fallback_write writes an array of the layers and their members. */
void fallback_write(const struct fallback *f, struct dsdn_text *t);

#endif
