/* sequencer.h: takes transactions, signs batches and posts them (docs/explanation/publishing.md).
 *
 * It is not a service by itself.  A service embeds it as its first member, and is then its *owner*:
 *
 *     struct owner {
 *         struct sequencer seq;      `self` of every callback, hook and route handler
 *         ...
 *     };
 *
 * The owner opens and closes the parts in the order of their declarations below, with its own steps between
 * them.  Once they run, the sequencer is in charge: sequencer_tick is the only tick, and it reaches the owner
 * through the hooks.  So a check that is added to the tick holds for every owner. */
#ifndef DSDN_SERVICES_SEQUENCER_SEQUENCER_H
#define DSDN_SERVICES_SEQUENCER_SEQUENCER_H

#include "adapters/account.h"
#include "adapters/submit.h"
#include "services/host/host.h"
#include "services/sequencer/backfill.h"
#include "services/sequencer/condition.h"
#include "services/sequencer/days.h"
#include "services/sequencer/fees.h"
#include "services/sequencer/intake.h"
#include "services/sequencer/joining_routes.h"
#include "services/sequencer/options.h"
#include "services/sequencer/outage.h"
#include "services/sequencer/rival.h"
#include "services/sequencer/serve.h"
#include "sinks/publish/publisher.h"

/* `status` and `metrics` are required.  Any other may be NULL, which does nothing, and answers false, 0 or
 * NULL unless its comment says otherwise. */
struct sequencer_hooks {
    /* The tick.  An error stops the daemon. */
    int (*begin)(void *self, struct dsdn_error *error);   /* first; host.reopen ends the tick */
    int (*prepare)(void *self, struct dsdn_error *error); /* before batches are made */
    void (*signs)(void *self);                            /* right before; it may change `key` */
    void (*has_signed)(void *self);                       /* before they go anywhere */
    bool (*holds_submission)(void *self);                 /* one that is ready is not sent yet */
    int (*posted)(void *self, struct dsdn_error *error);  /* once they are on their way */
    void (*looked)(void *self, uint64_t now_ms);          /* `condition` is new, and may be amended */
    bool (*is_unfinished)(const void *self);              /* --once must not end yet */

    /* Transactions. */
    void (*accepted)(void *self, const uint8_t *bundle, const uint8_t id[32]);
    void (*share)(void *self, const uint8_t *bundle, size_t len); /* accepted or known; not from a member */
    /* After each turn of judging.  True: what was accepted is durable without a sync of the pool. */
    bool (*judged)(void *self);
    /* Whether a transaction that the pool has forgotten has an outcome. */
    bool (*has_outcome)(const void *self, const uint8_t id[32]);
    uint64_t (*pending_nonce)(const void *self, const uint8_t key[32]);

    /* Whose turn it is. */
    bool (*may_sign)(const void *self);  /* NULL: if the log names `key`, now or next */
    bool (*stands_by)(const void *self); /* it is meant not to sign for now */
    bool (*forwards)(const void *self);  /* others publish what it accepts */

    /* A group that signs and posts in turns. */
    const struct dsdn_sign_key *(*member_key)(const void *self); /* NULL: `key` signs alone */
    bool (*leads)(const void *self);
    bool (*posts_backlog)(const void *self); /* NULL: always */
    bool (*others_post)(const void *self);
    bool (*add_blob)(void *self, struct dsdn_view *blob); /* to a submission; at most 4 KiB */

    /* Outages. */
    bool (*is_drill)(const void *self);
    bool (*log_has_outage)(const struct dsdn_state *s); /* one that is recorded and has not ended */

    /* What people and clients are told. */
    void (*health)(const void *self, struct health *h);                     /* why nothing can be signed */
    void (*status)(const void *self, struct dsdn_text *t);                  /* see status_begin */
    void (*metrics)(const void *self, struct dsdn_text *t);                 /* see metrics_put_log */
    void (*add_to_probe)(const void *self, struct dsdn_text *t, bool good); /* /health and /ready */
    void (*add_to_acceptance)(const void *self, struct dsdn_text *t);       /* members, each after a comma */
    void (*nodes)(void *self, struct dsdn_text *t);                         /* these two: dashboard_options */
    void (*margins)(void *self, struct dsdn_text *t);
};

struct sequencer {
    struct host host;
    struct sequencer_hooks hooks;
    const struct coordinator_options *options;
    const struct dsdn_lines *lines; /* the host's, as are the next two */
    struct dsdn_follow *follow;
    struct dsdn_da *da;
    struct dsdn_genesis genesis;   /* loaded before the log is opened */
    struct dsdn_text genesis_json; /* as GET /genesis sends it */
    const struct dsdn_catalogue *catalogue;
    struct dsdn_origin header; /* a Celestia header that came with a checkpoint; height 0: none */
    struct dsdn_sign_key key;  /* of a group only the public half */
    struct dsdn_submitter *submitter;
    struct dsdn_pool *pool;
    struct dsdn_pool_report kept; /* what its journal held at the start */
    struct dsdn_signer_file *signer;
    bool is_lock_fresh; /* the signer's journal is new */
    struct dsdn_publisher *publisher;
    struct dsdn_publisher_once once;
    struct dsdn_trouble posting, keeping;
    struct intake file; /* --bundles */
    struct serve serve;
    struct outage outage;
    struct backfill backfill;
    struct days days;
    struct rival rival;
    struct dsdn_celestia_account account;
    struct fees fees;
    struct condition condition;
    uint64_t probe_ms;   /* when Celestia may be probed again (publish.c) */
    bool probed_account; /* since it was last seen with funds */
    char follow_dir[4096], pool_path[4096], signer_path[4096], scratch_path[4096], submit_path[4096];
    uint64_t evidence; /* proofs of the sequencer's misbehaviour since the start */
    /* Celestia's newest height at the start: what is above is newer than this process; 0: not known yet */
    uint64_t first_head;
    uint64_t first_head_ms; /* when it became known, by clock_ticks */
    uint64_t saw_height;    /* the highest height that was read since the start */
    uint64_t pool_sound_ms; /* when the pool last had no failed sync */
    uint64_t origin_lag;    /* origin_lag_max in the state before the next height */
    bool finished;          /* options->once: everything is in the log */
};

static inline const struct dsdn_sign_key *sequencer_member_key(const struct sequencer *seq)
{
    return seq->hooks.member_key ? seq->hooks.member_key(seq) : nullptr;
}

static inline bool sequencer_forwards(const struct sequencer *seq)
{
    return seq->hooks.forwards && seq->hooks.forwards(seq);
}

/* What keeps the proofs of Celestia's heights; NULL: nothing does. */
static inline struct p2p *sequencer_keeper(const struct sequencer *seq)
{
    return seq->host.p2p ? seq->host.p2p : seq->host.follower.keeper;
}

/* ---- sequencer.c ---- */

/* What every owner's struct service begins with. */
#define SEQUENCER_SERVICE                                                                                    \
    .name = "coordinator", .ready_help = "1 if a transaction that is submitted now will be published soon",  \
    .needs_disk = true, .reopens = true, .attests = true, .lags = sequencer_lags, .tick = sequencer_tick

struct sequencer_owner {
    const struct service *service;
    const struct sequencer_hooks *hooks;
    size_t size; /* so much of its object is zeroed before each opening */
};

/* sequencer_run returns when the daemon is stopped or fails.  *seq is zeroed at first. */
int sequencer_run(struct sequencer *seq, struct sequencer_owner owner, const struct coordinator_options *o,
                  struct dsdn_error *error);

bool sequencer_lags(const void *self);
int sequencer_tick(void *self, struct dsdn_error *error);

/* The owner's callbacks of these names call them, and its `height` calls publish_saw. */
void sequencer_event(struct sequencer *seq, const struct dsdn_follow_event *e);
int sequencer_io(struct sequencer *seq, struct dsdn_error *error);
void sequencer_health(const struct sequencer *seq, struct health *h, bool reading);

/* sequencer_start follows the steps of open.c.  Then come serve_open, with --listen, and
 * sequencer_announce.  sequencer_stop precedes the steps that close. */
int sequencer_start(struct sequencer *seq, struct dsdn_error *error);
void sequencer_announce(struct sequencer *seq);
void sequencer_stop(struct sequencer *seq);

/* ---- open.c ---- */

int sequencer_load_key(struct sequencer *seq, struct dsdn_error *error);
/* Also finds the catalogue, refuses options that do not fit it, and creates the data directory. */
int sequencer_load_genesis(struct sequencer *seq, struct dsdn_error *error);
/* Follows joining_routes_open.  `others` are asked for checkpoints, and may be NULL. */
int sequencer_open_log(struct sequencer *seq, struct coordinators *others, struct dsdn_error *error);
int sequencer_open_pool(struct sequencer *seq, struct dsdn_error *error);
int sequencer_open_signer(struct sequencer *seq, struct dsdn_error *error);
/* `authority` adds events to the batches, and may be NULL. */
int sequencer_open_publisher(struct sequencer *seq, struct dsdn_authority *authority,
                             struct dsdn_error *error);
int sequencer_open_posting(struct sequencer *seq, struct dsdn_error *error);

/* Call all three, however far the opening got.  The first also closes pool, signer and posting. */
void sequencer_close_publisher(struct sequencer *seq);
void sequencer_close_log(struct sequencer *seq);
void sequencer_unload(struct sequencer *seq);

/* ---- publish.c ---- */

/* publish_saw is told of every height that was read. */
void publish_saw(struct sequencer *seq, const struct dsdn_da_height *height);
/* publish_turn makes the batches that are due and submits them.  It is called in every phase: the publisher
 * keeps its journals in step with the log, and signs nothing while it is catching up. */
int publish_turn(struct sequencer *seq, struct dsdn_error *error);
/* publish_promises gossips a promise for each batch that was signed here and is not applied yet. */
void publish_promises(struct sequencer *seq);
/* Whether the publisher waits for heights or for certified batches that are applied again. */
bool publish_lags(const struct sequencer *seq);
/* Whether everything that was accepted is in the log. */
bool publish_done(const struct sequencer *seq);

/* ---- health.c ---- */

/* Whether its Celestia node refuses blobs, as far as the latest attempts show. */
bool sequencer_is_refused(const struct sequencer *seq);
/* Its own Celestia node is down, while heights arrive from other sources. */
bool sequencer_lacks_node(const struct sequencer *seq);
/* Adds the reasons why a transaction that is submitted now would not be published soon. */
void publish_health(const struct sequencer *seq, struct health *h);

/* ---- status.c ---- */

/* The hook `status` writes one JSON object with these three, and its own members between them. */
void status_begin(const struct sequencer *seq, struct dsdn_text *t);
void status_work(const struct sequencer *seq, struct dsdn_text *t);
void status_end(const struct sequencer *seq, struct dsdn_text *t);

/* ---- metrics.c ---- */

enum metric_kind { METRIC_GAUGE, METRIC_COUNTER };

/* A family of one figure. */
void metrics_put(struct dsdn_text *t, enum metric_kind kind, const char *name, const char *help,
                 uint64_t value);

/* The hook `metrics` calls all of these, and writes its own families between them. */
void metrics_put_log(const struct sequencer *seq, const struct figure *common, uint32_t cnt,
                     uint64_t self_dealing, struct dsdn_text *t);
void metrics_put_pool(const struct sequencer *seq, struct dsdn_text *t);
void metrics_put_publisher(const struct sequencer *seq, struct dsdn_text *t);
void metrics_put_node(const struct sequencer *seq, struct dsdn_text *t);
void metrics_put_http(const struct sequencer *seq, struct dsdn_text *t);
void metrics_end(const struct sequencer *seq, struct dsdn_text *t);

#endif
