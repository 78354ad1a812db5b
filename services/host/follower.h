/* follower.h: what every program that lives by a log does first: read the primary of its network into a log
 * directory, and have the state that follows from it.
 *
 *     dir/log       the log, and checkpoints of the state (statemachine/follow.h)
 *     dir/primary   headers that were verified (adapters/primary.h)
 *     dir/heights   heights that are not final yet, so that a restart does not download them again (height_cache.h)
 *
 * One thread.  One process has a directory open at a time. */
#ifndef DSDN_SERVICES_HOST_FOLLOWER_H
#define DSDN_SERVICES_HOST_FOLLOWER_H

#include "adapters/primary.h"
#include "services/host/backlog.h"
#include "services/host/fallback.h"
#include "services/host/height_cache.h"
#include "services/host/join.h"
#include "log/genesis.h"
#include "statemachine/retention.h"

#include <signal.h>

struct checkpoints;
struct dsdn_lines;
struct light;
struct p2p;

struct follower_options {
    const char *dir;        /* made when it is not there; its parent must be */
    const char *genesis;    /* file */
    const char *reading_key; /* file, for a private ledger; NULL: the key in use (log/reading_key.h) */
    const char *url;        /* of the node of the primary; without a namespace: that is the genesis' */
    struct p2p *p2p;        /* the peer network, which must outlive the follower; NULL: none.  Without a url, the log comes from it */
    const char *token_file; /* NULL: from the environment's DA_AUTH_TOKEN */
    bool without_token;     /* send none */
    bool without_tuning;    /* as in adapters/primary.h */
    uint64_t pin_height;    /* a header to trust; 0: the one that the log begins with */
    uint8_t pin_hash[32];
    const char *trusted; /* "ROOT:FILE": the state to begin behind (statemachine/follow.h); NULL: genesis */
    /* Who reports the fallback layers and is asked for a checkpoint when Celestia has pruned, and who hears of the switch
     * (join.h); may be NULL. */
    const struct coordinators *coordinators;
    void (*switching)(void *self, const char *notice);
    struct join_start start;         /* with p2p: where an empty log begins */
    struct checkpoints *kept;        /* served to peers; may be NULL */
    struct dsdn_retention retention; /* zero: keep the whole log */
    bool any_catalogue; /* false: the program reads the tables of the default catalogue (views/catalogues.h) */
    bool compares_roots; /* the owner does so, in place of declared_root.h */
    struct dsdn_origin header; /* a header that a coordinator supplied before the follower was reopened; height 0: none */
    const char *history_from;  /* a copy of the history, as a further source of heights (adapters/days/keep/copy.h); may be NULL */
    bool keeps_proofs;         /* of all heights, in dir/proofs, although it has no peers */
    const struct dsdn_lines *lines; /* needed for either */
    bool keep_direct;          /* keep forced-inclusion transactions, to put them into batches (statemachine/follow.h) */
    bool routes;               /* the owner alone decides when the fallback layers are used, with prefer_fallback */
    bool subscribe;            /* adapters/primary.h, as is the next */
    uint32_t timeout_ms;
    bool attests; /* this program declares roots (statemachine/follow.h) */
    bool short_lived; /* as in statemachine/follow.h */
    uint32_t poll_ms; /* 0: 1,000 */
    const char *fallback; /* layers to read from while the primary is away (layer.h); NULL: those of `coordinators` */
    struct dsdn_shelf *shelf; /* for their certificates; NULL: they are not kept */
    /* Called for each event of dsdn_follow_event, in order; may be NULL. */
    void (*event)(void *self, const struct dsdn_follow_event *event);
    /* Called for each height that was read, for a submitter; may be NULL. */
    void (*height)(void *self, const struct dsdn_da_height *height);
    /* Called at each turn: why nothing can be read now, or NULL; may be NULL. */
    void (*waits)(void *self, const struct dsdn_error *why);
    /* Called behind each batch that is applied (statemachine/follow.h); may be NULL. */
    void (*applied)(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p);
    bool changes; /* `applied` calls dsdn_engine_changes */
    /* Called after the history before batch `first` was deleted; may be NULL. */
    void (*trimmed)(void *self, uint64_t first);
    /* Called after a damaged log was set aside (log_damage.h).  NULL: the log may be the only copy, and damage is an error. */
    void (*replaced)(void *self, const char *notice);
    /* The on_replay of statemachine/behind.h; may be NULL. */
    void (*replaying)(void);
    /* Called after each turn of follower_catch_up; true ends it, with the state as it is.  May be NULL. */
    bool (*catching_up)(void *self);
    void *self;
    const volatile sig_atomic_t *stopped; /* once it is set follower_catch_up ends with INTERRUPTED; may be NULL */
};

struct follower {
    struct follower_options options;
    struct dsdn_genesis genesis;
    struct dsdn_router router;
    struct dsdn_da *da; /* the router's primary; the same object until follower_close */
    struct p2p *keeper; /* for history_from or keeps_proofs without a peer network (p2p/heights.h); otherwise NULL */
    struct dsdn_follow *follow;
    struct light *light; /* not NULL: rows are read by proof (light.h), and there is no `da`, `follow` or `fallback` */
    struct dsdn_follow_report report; /* of opening the log */
    struct host_backlog backlog;      /* as of the last turn */
    bool unsynced;
    bool lent; /* a job is using the log, so it is not read for peers */
    struct height_cache *cache; /* a private ledger's heights are kept opened */
    struct dsdn_buffer opened;  /* the batches of the height that was read last */
    struct dsdn_da_head beyond_key; /* a height that the reading key could not open; zero: none */
    bool is_past_key;           /* that one is the next, so nothing more is read; `why` says so */
    bool reading;         /* the last height came, or the next one will come, from the reader and not from the cache */
    uint64_t synced_at;   /* the wanted height at the last sync */
    uint64_t pruned_at;   /* the wanted height when the cache was pruned last */
    bool prefer_fallback; /* set by the owner: use the fallback layers as if the primary were unavailable */
    bool hold_fallback;   /* set by the owner: do not open the fallback layers yet */
    char layers[COORDINATORS_FALLBACK_CAP]; /* the start of what `fallback` was opened with */
    struct dsdn_error why; /* reading fails; code 0: it does not */
    struct dsdn_error damage; /* damage that follower_read has found; code 0: none */
    struct join join;
    struct fallback fallback;
};

int follower_open(struct follower *f, const struct follower_options *options, struct dsdn_error *error);
/* Also after a failed open.  What is not durable is read again. */
void follower_close(struct follower *f);

/* follower_turn reads what there is, 64 heights at most, waiting at most wait_ms for the first.  Trouble that
 * may pass by itself (the node is gone, late, or answers falsely) is AGAIN, with the reason in *error, until a height
 * was read or the node says that there is none: call again. */
int follower_turn(struct follower *f, uint32_t wait_ms, struct dsdn_error *error);

/* follower_layers: the fallback layers of the options, or else those that a coordinator has reported; "": none. */
const char *follower_layers(const struct follower *f);

/* follower_open_layers brings f->fallback in line with follower_layers and hold_fallback.  Every turn does so. */
void follower_open_layers(struct follower *f);

/* follower_away: the primary does not answer, or has made no block for half a minute. */
bool follower_away(const struct follower *f);

/* follower_behind: the primary has heights that were not read, or nobody told yet how many it has. */
bool follower_behind(const struct follower *f);

/* follower_catch_up turns until it is not behind.  After patience_ms without a height it fails with the
 * reason. */
int follower_catch_up(struct follower *f, uint32_t patience_ms, struct dsdn_error *error);

/* follower_read is dsdn_store_read for callers that can do without the batch.  Damage is marked, and kept in f->damage. */
bool follower_read(struct follower *f, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record);

/* follower_status is dsdn_follow_status, also for a follower that reads rows by proof. */
void follower_status(const struct follower *f, struct dsdn_follow_status *status);

/* The applied state, until the next turn. */
const struct dsdn_state *follower_state(const struct follower *f);
/* follower_address writes where that state says a node can be reached.  False: it does not, or cap is too small. */
bool follower_address(const struct follower *f, const uint8_t node[32], char *out, size_t cap);

#endif
