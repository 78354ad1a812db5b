/* private.h: the parts of a light follower. */
#ifndef DSDN_SERVICES_HOST_LIGHT_PRIVATE_H
#define DSDN_SERVICES_HOST_LIGHT_PRIVATE_H

#include "net/clock.h"
#include "services/host/light.h"
#include "services/host/light_trips.h"
#include "services/host/p2p/rows.h"
#include "sinks/rows/evidence.h"
#include "services/host/seen.h"
#include "sinks/rows/view.h"

enum { LIGHT_AUTHORS = 64 };

/* Time comes first, because a rollback lowers the sequence. */
struct position {
    uint64_t time_ms, sequence;
};

static inline bool is_before(struct position a, struct position b)
{
    return a.time_ms != b.time_ms ? a.time_ms < b.time_ms : a.sequence < b.sequence;
}

static inline struct position position_of(const struct dsdn_sys_row_head *head)
{
    return (struct position){head->time_ms, head->sequence};
}

/* The signers of the newest state that this machine has accepted. */
struct trust {
    struct position at;
    struct dsdn_signers signers;
    uint64_t unbonding_ms; /* of that state; 0: not known */
};

struct server {
    struct rows_offer offer, tried; /* the latest, and the one whose root was last asked for */
    uint64_t rests_ms;              /* it has failed, so others are preferred until then */
    uint64_t climbs_ms;             /* its checkpoints are not asked for before then */
};

struct author {
    uint8_t key[32];
    uint64_t highest; /* nonce, at the view's first root */
};

struct expected {
    uint8_t author[32];
    uint64_t nonce, deadline_ms;
    bool any_nonce, ended;
    bool missed; /* its nonce is used, and no batch has shown how */
};

struct light {
    struct rows_view view;
    struct rows_source source;
    struct light_options options;
    struct follower *follower;
    struct p2p *p2p;
    struct dsdn_engine *genesis; /* the state until there is a root */
    struct dsdn_io io;
    bool is_lost; /* atomic: `io` is used by other threads */

    struct trust trust;
    struct seen_wait bound;    /* at the start */
    bool remembered;           /* the trust is from an earlier run, or from a ticket */
    struct rows_signed root;   /* of the view, if it has facts */
    struct position fetching;  /* the root of its facts */
    struct dsdn_error refusal; /* of the last root that was offered */
    bool current, declined;
    uint64_t goal;      /* batches that the peers had applied when they were first heard */
    uint64_t linked_ms; /* since when it has had a peer with a log; 0: it has none */
    uint64_t waiting_ms; /* since when a lookup is failing, or 0 */
    uint64_t opened_ms, looked_ms, retry_ms, adopted_ms;
    enum light_haste haste;
    struct dsdn_error doubt; /* why expired validators are not believed; code 0: no reason */

    uint64_t awaited, awaited_ms; /* batches whose root is not signed yet, and since when; 0 ms: none */
    bool is_overdue;
    uint64_t signed_cnt, timely_cnt; /* batches of the last root; roots in a row that were not overdue */
    uint32_t returns;                /* from the log to proofs */
    bool is_aside;                   /* the owner follows the log for now, so it is not `current` */
    struct {
        struct follower *log; /* while it catches up */
        char dir[4200];
        uint64_t retry_ms;
        bool is_removed;
    } standby;

    struct author authors[LIGHT_AUTHORS];
    uint32_t author_cnt; /* all that were ever added; the oldest are replaced */
    struct rows_out expected;

    /* The one request that is open. */
    struct {
        bool open;
        enum swarm_status status;
        uint32_t retry_ms;
        struct rows_out body;
    } call;
    uint32_t timeout_ms, rounds;
    uint64_t trip_ms;   /* of the fastest answer, plus 1; 0: there was none */
    uint64_t preferred; /* the id of the peer that answered last */
};

static inline struct light *light_aside(const struct follower *f)
{
    struct light *l = f && f->follow && f->options.p2p ? f->options.p2p->light : NULL;
    return l && l->is_aside ? l : NULL;
}

/* ---- light.c ---- */

/* light_resume makes a follower that is aside `current`, if a peer has a signed root that is no older than the
 * owner's log. */
int light_resume(struct light *l, struct dsdn_error *error);

/* ---- votes.c ---- */

void votes_watch(struct light *l, uint64_t signed_cnt);
bool votes_are_steady(const struct light *l);

/* ---- servers.c ---- */

/* The batches that at least half of the ready servers claim. */
struct progress {
    uint64_t applied, signed_cnt;
};
struct progress servers_progress(const struct light *l);

extern const struct swarm_protocol light_protocol;

struct server *server_of(const struct swarm_peer *peer);
/* servers_ask is rows_source.ask.  servers_ask_one asks the peer with that id, and bans it if the check
 * returns PROOF. */
int servers_ask(void *light, struct dsdn_view question, rows_check *check, void *user,
                struct dsdn_error *error);
int servers_ask_one(struct light *l, uint64_t id, struct dsdn_view question, rows_check *check, void *user,
                    struct dsdn_error *error);
void servers_pause(const struct light *l, uint64_t ms);
void servers_rest(const struct light *l, uint64_t id);
/* servers_look_further has discovery try another peer, every few seconds at most. */
void servers_look_further(struct light *l);

/* ---- trust.c ---- */

/* trust_open begins with the validators that were remembered, or else with those of the network's settings or
 * its genesis. */
int trust_open(struct light *l, struct dsdn_error *error);
/* trust_state goes on with the validators of a state that was accepted. */
int trust_state(struct light *l, const struct dsdn_state *s, struct dsdn_error *error);
/* trust_is_doubted: the validators may have withdrawn their stake, and the peers of the settings do not vouch for
 * the network.  `doubt` then says so. */
bool trust_is_doubted(struct light *l);
/* trust_find_root gets a signed root that is later than `after`.  False: no peer has one that the trusted
 * validators have signed. */
bool trust_find_root(struct light *l, struct position after, struct rows_signed *root);
/* trust_forget_offers makes trust_find_root ask again for roots that it has seen. */
void trust_forget_offers(const struct light *l);

/* ---- writing.c ---- */

/* writing_prepare is rows_view_prepare, with the nonces of the authors and the outcomes of their expected
 * transactions. */
int writing_prepare(struct light *l, const struct rows_signed *root, struct rows_facts *facts,
                    struct rows_out *outcomes, struct dsdn_error *error);
/* writing_report follows the switch to that root. */
int writing_report(struct light *l, struct dsdn_view outcomes, struct dsdn_error *error);
/* writing_follow_log forgets the transactions that the owner's log has decided. */
void writing_follow_log(struct light *l);
void writing_open_io(struct light *l);

#endif
